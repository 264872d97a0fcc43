/* flow/list/cloud_list.c: listing a bucket that lives in a cloud: what the cloud has, and which of it lies here.
 *
 * Page by page: the cloud's names, and beside them those of the targets, both in order. What only lies here was deleted in the cloud by somebody else, and is not
 * shown, unless differences are asked for. */
#include "flow/list/merge.h"

#include "backend/archived.h"
#include "flow/list/scoped.h"
#include "flow/own/alias.h"
#include "flow/own/begin.h"
#include "meta/validation.h"

#define PAGE_BYTES_MAX ((size_t)64 << 20) /* of a cloud's page: 10,000 names, and what is told of each */

struct both {
        const struct flow_list_options *o;
        void (*visit)(void *arg, const struct flow_list_entry *e);
        void *arg;
        enum provider provider;
        const struct backend_entry *there; /* a page of the cloud: */
        unsigned n, at;
        bool validated;  /* reads check the cloud, so a stale copy must not be listed */
        bool more;       /* there are others behind it */
        size_t count;
        bool stopped;
        struct buf last; /* the name that was given last */
};

static void give(struct both *l, const struct flow_list_entry *e)
{
        l->visit(l->arg, e);
        l->count++;
        l->stopped = l->count == l->o->page_size || (l->o->stop != NULL && l->o->stop(l->arg));
        if (l->stopped)
                buf_adds(&l->last, e->name);
}

/* Attached clusters have no ETags; their checksum takes that place. */
static struct str tag_of(const struct backend_entry *e)
{
        return e->etag.n > 0 ? e->etag : e->cksum;
}

static void give_absent(struct both *l)
{
        const struct backend_entry *e = &l->there[l->at];
        AUTO_BUF struct buf pairs = BUF_INIT; /* as they are kept beside an object (backend/pairs.c) */
        if (tag_of(e).n > 0) {
                buf_add_lstr(&pairs, STR("ETag"));
                buf_add_lstr(&pairs, tag_of(e));
        }
        if (e->archive_class != NULL) {
                buf_add_lstr(&pairs, STR(BACKEND_PAIR_ARCHIVE_CLASS));
                buf_add_lstr(&pairs, str_of(e->archive_class));
        }
        if (tag_of(e).n > 0) {
                buf_add_lstr(&pairs, STR("source"));
                buf_add_lstr(&pairs, str_of(provider_name(l->provider)));
        }
        if (e->version.n > 0) {
                buf_add_lstr(&pairs, STR("version"));
                buf_add_lstr(&pairs, e->version);
        }
        struct obj_meta m = { .size = e->size, .mtime_ns = e->mtime_ns, .atime_ns = e->atime_ns, .cksum = e->cksum,
                              .custom = pairs.bad ? STR_NONE : buf_str(&pairs) };
        m.cksum_type = e->etag.n > 0 && e->cksum.n > 0 ? CKSUM_MD5 : CKSUM_NONE;
        l->at++;
        if (l->o->present || (e->dir && l->o->no_dirs))
                return;
        give(l, &(struct flow_list_entry){ .name = e->name, .dir = e->dir, .meta = e->dir ? NULL : &m });
}

/* By whatever the cloud tells of its objects in a list. */
static enum flow_there compare(const struct obj_meta *here, const struct backend_entry *there)
{
        struct str tag = tag_of(there);
        bool same = here->size == there->size && (tag.n == 0 || str_eq(tag, store_custom_get(here->custom, STR("ETag"))));
        return same ? FLOW_THERE_SAME : FLOW_THERE_CHANGED;
}

static void visit_here(void *arg, const struct flow_list_entry *e)
{
        struct both *l = arg;
        struct flow_list_entry shown = *e;
        while (!l->stopped && l->at < l->n && str_cmp(l->there[l->at].name, e->name) < 0)
                give_absent(l);
        if (l->stopped || e->dir || (l->at == l->n && l->more))
                return;
        bool both = l->at < l->n && str_eq(l->there[l->at].name, e->name);
        if (both && l->validated && compare(e->meta, &l->there[l->at]) == FLOW_THERE_CHANGED) {
                give_absent(l);
                return;
        }
        if (l->o->diff)
                shown.there = both ? compare(e->meta, &l->there[l->at]) : FLOW_THERE_GONE;
        l->at += both;
        if (both || l->o->diff)
                give(l, &shown);
}

/* Behind the cloud's last name others may lie here. */
static bool is_done(void *arg)
{
        const struct both *l = arg;
        return l->stopped || (l->at == l->n && (l->more || !l->o->diff));
}

static struct err *one_page(struct node *n, const struct bucket *b, struct both *l, struct str after, struct arena *a)
{
        struct flow_list_options here = *l->o;
        struct str last;
        bool more;
        here.present = true;
        here.start_after = after;
        here.page_size = SIZE_MAX;
        here.stop = is_done;
        here.diff = false;
        here.full |= l->validated;
        bool any = b->bid != 0 && (l->n > 0 || l->o->diff); /* 0: it is only looked at */
        struct err *e = any ? flow_list(n, b, &here, visit_here, l, a, &more, &last) : NULL;
        if (err_code(e) != ERR_UNAVAILABLE)
                TRY(e);
        err_free(e); /* a target is down: what lies there is shown as if it did not */
        while (!l->stopped && l->at < l->n)
                give_absent(l);
        return NULL;
}

struct err *flow__cloud_list(struct node *n, const struct bucket *b, const struct flow_list_options *o, void (*visit)(void *arg, const struct flow_list_entry *e), void *arg,
                             struct arena *a, bool *ret_more, struct str *ret_last)
{
        AUTO_ARENA struct arena page;
        AUTO_BUF struct buf after = BUF_INIT;
        struct both l = { .o = o, .visit = visit, .arg = arg, .provider = b->bck.provider, .more = true, .last = BUF_INIT };
        l.validated = bucket_validates_reads(&b->props) && !o->diff;
        arena_init(&page, 64 * 1024, PAGE_BYTES_MAX);
        buf_adds(&after, o->start_after);
        struct err *e = buf_err(&after);
        while (e == NULL && l.more && !l.stopped) {
                struct backend_list ask = { .prefix = o->prefix, .after = buf_str(&after), .one_level = o->no_recursion, .full = o->full,
                                            .version_ids = o->version_ids,
                                            .max = (unsigned)MIN(o->page_size - l.count, (size_t)UINT32_MAX) };
                struct backend_entry *there;
                arena_reset(&page);
                e = backend_list(n->backends, b, &ask, &page, &there, &l.n, &l.more);
                l.there = there;
                l.at = 0;
                if (e == NULL)
                        e = one_page(n, b, &l, buf_str(&after), &page);
                if (e == NULL && l.at > 0) {
                        buf_clear(&after);
                        buf_adds(&after, l.there[l.at - 1].name);
                        e = buf_err(&after);
                }
        }
        if (e == NULL)
                e = buf_err(&l.last);
        *ret_more = l.stopped && (l.more || l.at < l.n || o->diff);
        *ret_last = e == NULL && *ret_more ? str_arena(a, buf_str(&l.last)) : STR_NONE;
        buf_fini(&l.last);
        return e;
}

#define ALIASES_PAGE 1000u

struct alias_page {
        struct arena *arena;
        struct backend_entry *entries;
        unsigned n;
        bool full;
};

static void add_alias(void *arg, const struct flow_list_entry *e)
{
        struct alias_page *p = arg;
        p->entries[p->n] = (struct backend_entry){ .name = str_arena(p->arena, e->name), .size = e->meta->size };
        p->full |= p->entries[p->n++].name.p == NULL;
}

/* backend_list() of names and sizes. */
static struct err *list_there(struct node *n, const struct bucket *b, const struct backend_list *l, struct arena *a, struct backend_entry **ret,
                              unsigned *ret_n, bool *ret_more)
{
        if (!bck_is_hub(&b->bck))
                return backend_list(n->backends, b, l, a, ret, ret_n, ret_more);
        struct flow_list_options o = { .prefix = l->prefix, .start_after = l->after, .page_size = MIN(l->max, ALIASES_PAGE) };
        struct alias_page p = { .arena = a, .entries = arena_alloc(a, o.page_size * sizeof(*p.entries)) };
        struct str last;
        if (p.entries == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow__aliases(n)->list(n, b, &o, false, add_alias, &p, a, ret_more, &last));
        *ret = p.entries;
        *ret_n = p.n;
        return p.full ? err_static(ERR_NO_MEMORY) : NULL;
}

struct err *flow_cloud_entries(struct node *n, const struct bucket *b, const struct flow_list_options *o, struct arena *a,
                               struct backend_entry **ret, unsigned *ret_n, bool *ret_more)
{
        struct backend_list ask = { .prefix = o->prefix, .after = o->start_after, .max = (unsigned)MIN(o->page_size, (size_t)UINT32_MAX) };
        return list_there(n, b, &ask, a, ret, ret_n, ret_more);
}

struct err *flow_cloud_summary(struct node *n, const struct bucket *b, struct str prefix, bool (*go_on)(void *arg, const struct flow_summary *so_far), void *arg,
                               struct flow_summary *sum)
{
        AUTO_BUF struct buf after = BUF_INIT;
        bool more = bck_is_remote(&b->bck);
        while (more) {
                AUTO_ARENA struct arena a;
                struct backend_list ask = { .prefix = prefix, .after = buf_str(&after), .max = UINT32_MAX };
                struct backend_entry *there;
                unsigned count;
                arena_init(&a, 64 * 1024, 0);
                TRY(list_there(n, b, &ask, &a, &there, &count, &more));
                for (unsigned i = 0; i < count; i++)
                        sum->cloud_bytes += there[i].size;
                sum->cloud_objects += count;
                if (go_on != NULL && !go_on(arg, sum))
                        return err_static(ERR_CANCELLED);
                buf_clear(&after);
                if (count > 0)
                        buf_adds(&after, there[count - 1].name);
                TRY(buf_err(&after));
        }
        return NULL;
}

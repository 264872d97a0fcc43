/* api/s3/uploads.c: the uploads in progress of a bucket. With one copy, each target sends its part of
 * the page. Uploads are not stored by name, so all are read, and only the candidates for the page are kept.
 * A listing with a prefix first tries the targets' indexes (flow/object/upload_index.h). */
#include "api/request/ask.h"
#include "api/request/request.h"
#include "api/s3/headers.h"
#include "api/s3/keys.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "base/json.h"
#include "flow/object/upload_index.h"
#include "flow/object/upload_list.h"
#include "net/rpc.h"
#include "os/clock.h"
#include "s3/page.h"
#include "s3/write.h"

#define UPLOADS_MAX 1000u
#define OWNED_IN                                                                                   \
        "owned-in" /* between members: list the uploads that the target owns in this epoch */
#define APPENDS "x-orlop-appends" /* list unflushed appends instead */

struct one {
        struct str key, id, by;
        int64_t created_ns;
        char *memory; /* of the three strings */
};
struct all {
        struct s3_req *q;
        const struct s3_list_head *page;
        bool appends;
        struct one *list;
        size_t n, cap;
};

static void all_fini(struct all *l)
{
        for (size_t i = 0; i < l->n; i++)
                free(l->list[i].memory);
        free(l->list);
}
#define AUTO_ALL __attribute__((cleanup(all_fini)))

static int by_key(const void *a, const void *b)
{
        const struct one *x = a, *y = b;
        int c = str_cmp(x->key, y->key);
        return c != 0 ? c : str_cmp(x->id, y->id);
}

/* Whether the page may have it: those of the marker's key are told apart by their ids. */
static bool is_behind(const struct s3_list_head *h, const struct one *u)
{
        int c = str_cmp(u->key, h->marker);
        return c > 0 || h->marker.n == 0 ||
               (c == 0 && h->id_marker.n > 0 && str_cmp(u->id, h->id_marker) > 0);
}

/* Sorts the uploads, and keeps one for each entry of the page, and the first that does not fit. */
static void keep_page(struct all *l)
{
        const struct s3_list_head *h = l->page;
        if (l->n == 0)
                return;
        struct s3_page p = { .prefix = h->prefix, .delimiter = h->delimiter, .max = h->max_keys };
        size_t kept = 0;
        qsort(l->list, l->n, sizeof(*l->list), by_key);
        s3_page_begin(&p, h->marker);
        for (size_t i = 0; i < l->n; i++) {
                if (kept <= h->max_keys && s3_page_take(&p, l->list[i].key) != S3_PAGE_PASS)
                        l->list[kept++] = l->list[i];
                else
                        free(l->list[i].memory);
        }
        l->n = kept;
}

static struct err *make_room(struct all *l)
{
        keep_page(l);
        if (l->n < l->cap / 2)
                return NULL;
        size_t cap = MAX(2 * l->cap, (size_t)64);
        struct one *more = realloc(l->list, cap * sizeof(*more));
        if (more == NULL)
                return err_static(ERR_NO_MEMORY);
        l->list = more;
        l->cap = cap;
        return NULL;
}

/* Makes *s a copy at `to`, and returns its end. */
static char *copy_to(char *to, struct str *s)
{
        if (s->n > 0)
                memcpy(to, s->p, s->n);
        s->p = to;
        return to + s->n;
}

static struct err *add(struct all *l, struct one one)
{
        if (!str_starts(one.key, l->page->prefix) || !is_behind(l->page, &one))
                return NULL;
        if (l->n == l->cap)
                TRY(make_room(l));
        one.memory = malloc(one.key.n + one.id.n + one.by.n + 1);
        if (one.memory == NULL)
                return err_static(ERR_NO_MEMORY);
        copy_to(copy_to(copy_to(one.memory, &one.key), &one.id), &one.by);
        l->list[l->n++] = one;
        return NULL;
}

static struct err *add_listed(void *all, const struct upload_info *u)
{
        return add(all, (struct one){ .key = u->name,
                                      .id = u->id,
                                      .by = store_custom_get(u->custom, STR(S3_PAIR_BY)),
                                      .created_ns = u->created_ns });
}

static struct err *add_scope(struct all *l, enum upload_scope scope)
{
        return (l->appends ? flow_appends_each : flow_uploads_each)(l->q->r->node, l->q->r->bucket,
                                                                    scope, add_listed, l);
}

static void add_param(struct buf *b, const char *name, struct str value)
{
        if (value.n == 0)
                return;
        buf_printf(b, "&%s=", name);
        buf_add_percent(b, value, false);
}

static struct err *add_indexed(struct all *l, const struct s3_list_head *h, uint64_t epoch)
{
        return flow_uploads_find(l->q->r->node, l->q->r->bucket, epoch, h->prefix, add_listed, l);
}

/* The local uploads of another member, or those of its index. */
static struct err *add_from(struct all *l, const struct s3_list_head *h,
                            const struct cluster_member *m, bool indexed)
{
        struct rpc_client *c = cluster_rpc(l->q->r->node->cluster);
        const struct rpc_peer peer = cluster_peer_of(m);
        json_t *doc;
        AUTO_BUF struct buf target = BUF_INIT;
        buf_adds(&target, STR("/s3/"));
        buf_add_percent(&target, l->q->t.bucket, false);
        buf_printf(&target, "?uploads&max-uploads=%u", h->max_keys);
        add_param(&target, "prefix", h->prefix);
        add_param(&target, "delimiter", h->delimiter);
        add_param(&target, "key-marker", h->marker);
        add_param(&target, "upload-id-marker", h->id_marker);
        if (l->appends)
                add_param(&target, APPENDS, STR("true"));
        if (indexed)
                buf_printf(&target, "&" OWNED_IN "=%lu",
                           (unsigned long)l->q->r->snap->placement.epoch);
        if (c == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        if (buf_cstr(&target) == NULL)
                return err_static(ERR_NO_MEMORY);
        if (!m->up)
                return err_new(ERR_UNAVAILABLE, "cannot list uploads: target %s is down", m->target);
        struct err *e = rpc_call_json(c, &peer, "GET", target.p, NULL, clock_mono_ns() + API_CALL_NS, &doc);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, "cannot list the uploads of target %s", m->target);
        e = json_is_array(doc) ? NULL : err_new(ERR_UNAVAILABLE, "node %s did not report its uploads", m->id);
        for (size_t i = 0; e == NULL && i < json_array_size(doc); i++) {
                const json_t *j = json_array_get(doc, i);
                e = add(l, (struct one){ .key = json_str(json_object_get(j, "key")),
                                         .id = json_str(json_object_get(j, "id")),
                                         .by = json_str(json_object_get(j, "by")),
                                         .created_ns = json_integer_value(
                                                 json_object_get(j, "created")) });
        }
        json_decref(doc);
        return e;
}

/* What a member tells another. */
static struct err *tell(struct s3_req *q, const struct all *l)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_array(&w, NULL);
        for (size_t i = 0; i < l->n; i++) {
                jw_object(&w, NULL);
                jw_str(&w, "key", l->list[i].key);
                jw_str(&w, "id", l->list[i].id);
                jw_str(&w, "by", l->list[i].by);
                jw_int(&w, "created", l->list[i].created_ns);
                jw_object_end(&w);
        }
        jw_array_end(&w);
        return s3_reply_xml(q, &b);
}

static void write_page(struct s3_req *q, const struct all *l, const struct s3_list_head *h,
                       const struct s3_owner *owner, struct buf *b)
{
        struct s3_page p = { .prefix = h->prefix, .delimiter = h->delimiter, .max = h->max_keys };
        struct s3_list_tail t = { .truncated = false };
        s3_page_begin(&p, h->marker);
        s3_write_list_begin(b, h);
        for (size_t i = 0; i < l->n && !p.full; i++) {
                const struct one *u = &l->list[i];
                enum s3_page_step step = s3_page_take(&p, u->key);
                const struct s3_owner by = u->by.n > 0 ? s3_named(q, u->by) : *owner;
                const struct s3_list_entry e = { .key = u->key,
                                                 .upload_id = u->id,
                                                 .modified_ns = u->created_ns,
                                                 .owner = owner,
                                                 .by = &by };
                if (step == S3_PAGE_PREFIX)
                        s3_write_list_prefix(b, h, s3_page_last(&p));
                if (step == S3_PAGE_ENTRY)
                        s3_write_list_entry(b, h, &e);
                if (step == S3_PAGE_PREFIX || step == S3_PAGE_ENTRY)
                        t.next_id_marker = step == S3_PAGE_ENTRY ? u->id : STR_NONE;
        }
        t.truncated = p.full;
        t.count = p.count;
        t.next_marker = p.count > 0 ? s3_page_last(&p) : STR_NONE;
        s3_write_list_end(b, h, &t);
}

static struct err *unless_unavailable(struct err *e, bool tolerated)
{
        if (!tolerated || err_code(e) != ERR_UNAVAILABLE)
                return e;
        err_free(e);
        return NULL;
}

static struct err *gather_indexed(struct all *l, const struct s3_list_head *h)
{
        const struct snapshot *s = l->q->r->snap;
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++)
                if (m->target[0] != '\0' && strcmp(m->id, s->member_id) != 0)
                        TRY(add_from(l, h, m, true));
        return l->q->r->node->store != NULL ? add_indexed(l, h, s->placement.epoch) : NULL;
}

static bool all_targets_are_up(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].target[0] != '\0' && !s->members[i].up)
                        return false;
        return s->placement.n > 0;
}

/* False: nothing was added, and all uploads must be read. */
static bool try_indexes(struct all *l, const struct s3_list_head *h)
{
        const struct snapshot *s = l->q->r->snap;
        if (l->appends || h->prefix.n == 0 || !all_targets_are_up(s) ||
            !flow_uploads_can_be_found(s))
                return false;
        AUTO_ERR struct err *e = gather_indexed(l, h);
        if (e != NULL) {
                all_fini(l);
                *l = (struct all){ .q = l->q, .page = l->page };
        }
        return e == NULL;
}

/* A replicated bucket has local uploads only from before it was replicated, so a lost target or disk fails no listing. */
static struct err *add_local(struct all *l)
{
        bool replicated = flow_uploads_are_replicated(l->q->r->snap, l->q->r->bucket);
        return l->q->r->node->store != NULL
                       ? unless_unavailable(add_scope(l, UPLOADS_LOCAL), replicated)
                       : NULL;
}

static struct err *gather_all(struct all *l, const struct s3_list_head *h)
{
        const struct snapshot *s = l->q->r->snap;
        bool replicated = flow_uploads_are_replicated(s, l->q->r->bucket);
        TRY(add_local(l));
        TRY(add_scope(l, UPLOADS_REPLICATED));
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].target[0] != '\0' && strcmp(s->members[i].id, s->member_id) != 0)
                        TRY(unless_unavailable(add_from(l, h, &s->members[i], false), replicated));
        return NULL;
}

static struct str own_param(const struct s3_req *q, const char *name)
{
        for (struct str rest = q->r->rq->query, key, value; http_query_next(&rest, &key, &value);)
                if (str_eq(key, str_of(name)))
                        return value;
        return STR_NONE;
}

struct err *s3__list_uploads(struct s3_req *q)
{
        AUTO_ALL struct all l = { .q = q, .appends = str_eq(own_param(q, APPENDS), STR("true")) };
        uint64_t epoch;
        AUTO_BUF struct buf b = BUF_INIT;
        struct str prefix = s3_param(q, S3_P_PREFIX), encoding = s3_param(q, S3_P_ENCODING_TYPE);
        struct s3_list_head h = { .kind = S3_LIST_UPLOADS, .bucket = q->t.bucket, .prefix = prefix.p != NULL ? prefix : STR(""),
                                  .delimiter = s3_param(q, S3_P_DELIMITER), .marker = s3_param(q, S3_P_KEY_MARKER),
                                  .id_marker = s3_param(q, S3_P_UPLOAD_ID_MARKER), .url = str_eq(encoding, STR("url")) };
        struct s3_owner owner;
        h.appends = l.appends;
        TRY(s3_judge(q, s3_target_count(&q->t, S3_P_MAX_UPLOADS, UPLOADS_MAX, UPLOADS_MAX,
                                        &h.max_keys, &q->fault)));
        l.page = &h;
        if (q->passed_on) {
                TRY(str_u64(own_param(q, OWNED_IN), &epoch) ? add_indexed(&l, &h, epoch)
                                                            : add_local(&l));
                keep_page(&l);
                return tell(q, &l);
        }
        if (!try_indexes(&l, &h))
                TRY(gather_all(&l, &h));
        keep_page(&l);
        TRY(s3_rules_owner(q, &owner));
        write_page(q, &l, &h, &owner, &b);
        return s3_reply_xml(q, &b);
}

/* store/put_group.c: see put_group.h. */
#include "store/put_group.h"

#include "store/commit/staged.h"
#include "store/describe.h"
#include "store/disks/groups.h"
#include "store/page.h"
#include "store/put.h"
#include "store/upload/upload.h"

static_assert(STORE_PAGE_MAX <= CONTENT_GROUP_MAX, "a page's files are one group on each disk");

uint64_t store_grouped_max(const struct store *s)
{
        return MIN(32 * (uint64_t)s->o.small_max, CONTENT_GROUPED_BYTES_MAX);
}

bool store_takes_groups(struct store *s)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        for (unsigned i = 0; i < set->nall; i++)
                if (!content_takes_groups(set->mp[i]->contents))
                        return false;
        return true;
}

void store_pause_groups(struct store *s)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        for (unsigned i = 0; i < set->nall; i++)
                disk_pause_groups(set->mp[i]);
}

struct err *store_put_begin_grouped(struct store *s, const struct obj_key *key, struct str data,
                                    struct put **ret)
{
        struct put *p;
        TRY(store_put_begin(s, key, (int64_t)data.n, SPACE_FOR_CLIENT, &p));
        struct err *e = NULL;
        if (data.n <= s->o.small_max) {
                e = store_put_write(p, data.p, data.n);
        } else {
                p->grouped = PUT_GROUP_AWAITED;
                p->borrowed = data;
                p->size = data.n;
                p->lost = true; /* for store_put_read() */
        }
        if (e == NULL)
                *ret = p;
        else
                store_put_abort(p);
        return e;
}

/* Takes one of the disk's inodes. A file whose footer cannot describe it needs a second file after the
 * commit, with syncs of its own, and is left to a single write. */
static struct grouped_file draft_of(struct put *p, const struct put_attrs *a)
{
        struct grouped_file f = {};
        bool gets_chunks = p->plan.from > 0 && p->size >= p->plan.from;
        bool is_described = a->keep == VERSIONS_OFF && !a->rewrites && a->layout == 0 &&
                            !store__footer_may_lack(a->custom);
        ASSERT(p->grouped == PUT_GROUP_AWAITED);
        p->grouped = PUT_GROUP_ENDED;
        if (gets_chunks || !is_described)
                return f;
        AUTO_ERR struct err *e = store__put_describe(p, a, &f.self);
        if (e != NULL || (e = reservation_begin_file(&p->space, p->mp)) != NULL)
                return f;
        f.mp = p->mp;
        f.data = p->borrowed;
        return f;
}

static void write_drafts(struct store_grouped *list, struct grouped_file *files, unsigned n,
                         bool fast)
{
        disk_write_groups(files, n, fast);
        for (unsigned i = 0; i < n; i++) {
                struct put *p = list[i].put;
                list[i].is_stored = files[i].is_stored;
                if (files[i].mp != NULL)
                        reservation_end_file(&p->space, p->mp);
                if (!files[i].is_stored)
                        continue;
                reservation_spend(&p->space, p->mp, p->size, NULL);
                p->grouped = PUT_GROUP_STORED;
                p->file = files[i].id;
        }
}

void store_put_group(struct store_grouped *list, unsigned n)
{
        struct grouped_file files[STORE_PAGE_MAX] = {};
        bool fast = true;
        ASSERT(n <= STORE_PAGE_MAX);
        for (unsigned i = 0; i < n; i++)
                if (list[i].put != NULL) {
                        files[i] = draft_of(list[i].put, list[i].attrs);
                        fast &= list[i].attrs->fast;
                }
        write_drafts(list, files, n, fast);
}

/* Null: the file stays the put's. */
static struct staged *staged_of(struct put *p)
{
        struct staged *d = calloc(1, sizeof(*d));
        if (d == NULL || !mountpath_enter(p->mp)) {
                free(d);
                return NULL;
        }
        d->mp = p->mp;
        d->id = p->file;
        p->grouped = PUT_GROUP_ENDED;
        return d;
}

void store_stage_group(struct store_grouped *list, unsigned n)
{
        struct grouped_file files[STORE_PAGE_MAX] = {};
        ASSERT(n <= STORE_PAGE_MAX);
        for (unsigned i = 0; i < n; i++)
                if (list[i].put != NULL) {
                        const struct put_attrs a = store__attrs_of_replica(list[i].meta);
                        files[i] = draft_of(list[i].put, &a);
                }
        write_drafts(list, files, n, false);
        for (struct store_grouped *x = list; x < list + n; x++) {
                x->staged = x->is_stored ? staged_of(x->put) : NULL;
                x->is_stored = x->staged != NULL;
                store_put_abort(x->put);
        }
}

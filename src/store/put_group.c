/* store/put_group.c: see put_group.h. */
#include "store/put_group.h"

#include "store/commit/staged.h"
#include "store/describe.h"
#include "store/disks/groups.h"
#include "store/find.h"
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
                                    enum space_purpose purpose, struct put **ret)
{
        struct put *p;
        TRY(store_put_begin(s, key, (int64_t)data.n, purpose, &p));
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

/* Takes one of the disk's inodes. A file whose metadata is too long for its footer is left to a single write. */
static struct grouped_file draft_of(struct put *p, const struct put_attrs *a)
{
        struct grouped_file f = {};
        bool gets_chunks = p->plan.from > 0 && p->size >= p->plan.from;
        bool is_described = !a->rewrites && a->layout == 0 && !store__footer_may_lack(a->custom);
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
                if (p == NULL || files[i].mp == NULL)
                        continue;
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
                x->staged = x->put != NULL && x->is_stored ? staged_of(x->put) : NULL;
                x->is_stored = x->staged != NULL;
                store_put_abort(x->put);
        }
}

/* ---- the descriptions of versions ---- */

/* A later write may have made it an older version. NOT_FOUND: it is gone. */
static struct err *draft_description(struct mp_set *set, const struct store_change *c,
                                     struct obj_key *key, char memory[static OBJECT_KEY_MAX],
                                     struct stamp *ret_stamp, struct grouped_file *ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        uint64_t born = c->result.stamp.hlc;
        struct mountpath *mp;
        struct record r;
        *key = c->key;
        TRY(store__record_get(set, key, true, &text, &r, &mp));
        if (record_born(&r) != born) {
                key->name = object_version_key(c->key.name, born, memory);
                buf_clear(&text);
                TRY(store__record_get(set, key, false, &text, &r, &mp));
        }
        if (r.where != RECORD_FILE)
                return err_static(ERR_NOT_FOUND);
        store__description(key, &r, &ret->self);
        TRY(buf_err(&ret->self));
        *ret_stamp = r.stamp;
        ret->mp = mp;
        ret->id = r.id;
        return NULL;
}

void store_describe_group(struct store *s, struct store_change *const *changes, unsigned n)
{
        struct grouped_file files[STORE_PAGE_MAX] = {};
        struct described {
                struct obj_key key;
                struct stamp stamp;
                char memory[OBJECT_KEY_MAX];
        };
        unsigned lacking = 0;
        ASSERT(n <= STORE_PAGE_MAX);
        for (unsigned i = 0; i < n; i++)
                lacking += changes[i]->lacks_description;
        AUTO_FREE struct described *list = lacking > 0 ? calloc(n, sizeof(*list)) : NULL;
        if (list == NULL)
                return;
        struct mp_set *set = store__set_enter(s);
        for (unsigned i = 0; i < n; i++)
                if (changes[i]->lacks_description)
                        upload_note_undescribed(draft_description(set, changes[i], &list[i].key,
                                                                  list[i].memory, &list[i].stamp,
                                                                  &files[i]));
        disk_describe_groups(files, n);
        store__set_leave(set);
        for (unsigned i = 0; i < n; i++)
                if (files[i].mp != NULL && !files[i].is_stored)
                        upload_describe(s, &list[i].key, list[i].stamp, files[i].id, false);
}

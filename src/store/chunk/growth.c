/* store/chunk/growth.c: see growth.h. The versions of one name go to the same disk, so a file needs one copy for each name
 * that has it, and at most one for each disk. In a mirrored bucket, it needs one for each record. */
#include "store/chunk/growth.h"
#include "store/chunk/plan.h"
#include "store/chunk/sharing.h"
#include "store/disks/calls.h"
#include "store/mirror/mirror.h"
#include "store/shared.h"
#include "store/upload/upload.h"

#define USES_MAX (1u << 19) /* 24 MiB; further uses count as copies */

struct use {
        struct content_id id; /* without `disk` and `home` */
        uint64_t name, size;
};
struct counting {
        struct mountpath *disk;
        struct buf uses;
        uint64_t bytes;
};

static bool is_mirrored(struct store *s, uint64_t bid)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        return mirror__number(set, bid).most > 1;
}

static void count_record(struct counting *c, const struct obj_key *key, const struct record *r)
{
        AUTO_BUF struct buf memory = BUF_INIT;
        struct store *s = c->disk->store;
        struct record_chunk file;
        bool mirrored = is_mirrored(s, key->bid);
        if (!mirrored && (record_is_spread(r) || chunk_links_anywhere(s, key, r->size)))
                return;
        for (struct str rest = record_files(r, &memory); record_chunk_next(&rest, &file);) {
                unsigned links = 0;
                if (!file.id.disk)
                        err_free(disk_links(c->disk, file.id, &links));
                if (links <= 1)
                        continue;
                if (mirrored || c->uses.n / sizeof(struct use) == USES_MAX)
                        c->bytes += file.size - file.size / links;
                else
                        buf_add(&c->uses, &(struct use){ file.id, obj_key_digest(key), file.size },
                                sizeof(struct use));
        }
}

static int by_file_and_name(const void *a, const void *b)
{
        const struct use *x = a, *y = b;
        if (!content_id_is_link_of(x->id, y->id))
                return x->id.hi != y->id.hi ? (x->id.hi > y->id.hi ? 1 : -1)
                                            : (x->id.lo > y->id.lo ? 1 : -1);
        return (x->name > y->name) - (x->name < y->name);
}

static void count_uses(struct counting *c)
{
        struct use *all = (struct use *)c->uses.p;
        size_t n = c->uses.n / sizeof(*all);
        unsigned copies = 1, disks = 0;
        for (unsigned i = 0; i < atomic_load(&c->disk->store->nmp); i++)
                disks += c->disk->store->mp[i] != c->disk &&
                         atomic_load(&c->disk->store->mp[i]->state) == MOUNTPATH_ACTIVE;
        if (n > 0)
                qsort(all, n, sizeof(*all), by_file_and_name);
        for (size_t i = 1; i < n; i++) {
                if (!content_id_is_link_of(all[i].id, all[i - 1].id))
                        copies = 1;
                else if (all[i].name != all[i - 1].name && ++copies <= disks)
                        c->bytes += all[i].size;
        }
}

/* A damaged record cannot move, which the detach reports. */
static void count_row(struct counting *c, struct str k, struct str v)
{
        struct obj_key key;
        struct record r;
        AUTO_ERR struct err *e = record_decode_brief(k, v, &r);
        if (e || r.size < STORE_SHARED_MIN)
                return;
        if (!(e = record_decode(k, v, &r)) && !(e = record_key_parse(k, &key)))
                count_record(c, &key, &r);
}

struct err *shared_growth(struct mountpath *leaving, uint64_t *ret)
{
        AUTO_MOUNTPATH struct mountpath *disk = mountpath_enter(leaving) ? leaving : NULL;
        struct counting c = { .disk = disk };
        struct records_iter *it;
        if (!disk)
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled",
                               leaving->path);
        TRY(records_iter_new(disk->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); records_iter_valid(it); records_iter_next(it))
                count_row(&c, records_iter_key(it), records_iter_value(it));
        struct err *e = err_first(records_iter_error(it), buf_err(&c.uses));
        records_iter_free(it);
        if (!e) {
                count_uses(&c);
                *ret = c.bytes;
        }
        buf_fini(&c.uses);
        return e;
}

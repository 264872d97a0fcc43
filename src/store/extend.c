/* store/extend.c: see extend.h.
 *
 * No file is changed. The new version gets a link to each old file up to some point, and new files from there on.
 * That point is before the file that `keep` cuts, and before the small files that are merged with the added bytes. */
#include "store/extend.h"

#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/put.h"
#include "store/upload/upload.h"

#define MERGE_MAX                                                                                  \
        ((uint64_t)8 << 20) /* old bytes that one append writes again in order to merge files */
#define MERGE_ALWAYS ((uint64_t)16 << 10) /* a smaller file costs more to link than to copy */
#define BUFFER_MAX ((size_t)256 << 10)
#define SPREAD_CHUNK ((uint64_t)8 << 20)
#define ADDED_CHUNK ((uint64_t)64 << 20) /* of a large addition that stays on one disk */
#define NEW_CHUNKS_MAX 2048u
#define LINKS_MAX (STORE_CHUNKS_MAX / 2)

/* How the new files of an object of this size are stored. A chunk size of 0 means one file. */
static struct chunk_plan plan_for(const struct put *p, uint64_t size)
{
        const struct chunk_policy policy = chunk_policy_of(p->store, &p->key, (int64_t)size);
        bool asked = policy.limit > 0 && size >= policy.limit;
        struct chunk_plan plan = {
                .spreads = policy.may_spread && atomic_load(&p->store->nmp) > 1 &&
                           (asked || (policy.replicated && size >= STORE_SPREAD_MIN)),
        };
        if (asked || plan.spreads)
                plan.chunk_size = asked ? policy.chunk_size : SPREAD_CHUNK;
        return plan;
}

/* A small addition will be copied into a merged file. A large one is written as chunks, which are then linked. */
struct err *store_put_begin_addition(struct store *s, const struct obj_key *key, uint64_t keep,
                                     int64_t size, struct put **ret)
{
        struct put *p;
        uint64_t known = size > 0 ? (uint64_t)size : 0;
        TRY(store_put_begin(s, key, size, SPACE_FOR_CLIENT, &p));
        if (known <= BUFFER_MAX)
                p->small_max = MAX(p->small_max, BUFFER_MAX);
        if (size < 0 || (p->plan.from == 0 && known >= MERGE_MAX)) {
                p->plan = plan_for(p, keep + known);
                p->plan.size = size;
                p->plan.from = size < 0 ? MERGE_MAX : 1;
                p->plan.chunk_size = MAX(p->plan.chunk_size > 0 ? p->plan.chunk_size : ADDED_CHUNK,
                                         known / NEW_CHUNKS_MAX);
        }
        *ret = p;
        return NULL;
}

uint64_t store_extension_size(const struct store_extension *x)
{
        return x->keep + x->added->size + x->zeros;
}

struct err *store_extension_read(const struct store_extension *x, uint64_t offset, void *p,
                                 size_t n)
{
        const uint64_t end = offset + n, added_end = x->keep + x->added->size;
        const uint64_t added_from = MAX(offset, x->keep), zeros_from = MAX(offset, added_end);
        char *to = p;
        ASSERT(end <= store_extension_size(x));
        if (offset < MIN(end, x->keep))
                TRY(content_read(x->old, offset, to, (size_t)(MIN(end, x->keep) - offset)));
        if (added_from < MIN(end, added_end))
                TRY(store_put_read(x->added, added_from - x->keep, to + (added_from - offset),
                                   (size_t)(MIN(end, added_end) - added_from)));
        if (zeros_from < end)
                memset(to + (zeros_from - offset), 0, (size_t)(end - zeros_from));
        return NULL;
}

/* The number of old files that are linked. A file is merged if it has less than twice the bytes that follow it. The
 * small files at the end thus halve in size, and each rewrite moves a byte into a file that is half as large again. */
static unsigned count_links(const struct store_extension *x, uint64_t merge_max)
{
        unsigned n = x->keep > 0 ? x->old->nslots : 0;
        while (n > 0 && x->old->slots[n - 1].offset + x->old->slots[n - 1].size > x->keep)
                n--;
        for (; n > 0 && x->added->chunks == NULL; n--) {
                const struct content_slot *last = &x->old->slots[n - 1];
                uint64_t following = x->keep - last->offset - last->size + x->added->size;
                if (x->keep - last->offset > merge_max ||
                    last->size >= MAX(2 * following, MERGE_ALWAYS))
                        break;
        }
        return n;
}

struct building {
        const struct store_extension *of;
        struct put *put; /* its size is that of the files so far */
        uint64_t copied; /* bytes of the old data */
};

static struct err *read_new(void *building, uint64_t offset, void *p, size_t n)
{
        struct building *b = building;
        if (offset < b->of->keep)
                b->copied += MIN((uint64_t)n, b->of->keep - offset);
        return b->copied <= b->of->copy_max ? store_extension_read(b->of, offset, p, n)
                                            : err_static(ERR_UNSUPPORTED);
}

/* Adds the next file: a link to one on `disk`, or a new one if that is null or the link fails. */
static struct err *add_file(struct building *b, struct mountpath *disk, struct record_chunk file)
{
        struct put *p = b->put;
        TRY(joined_add(&p->joined, p->mp, &p->key, disk, file,
                       &(struct chunk_source){ read_new, b, p->size }));
        p->size += file.size;
        return NULL;
}

static struct err *link_old(struct building *b, unsigned n)
{
        const struct content *old = b->of->old;
        /* Chunks are always synced, but the one file of an object in a `fast` bucket may not be yet. */
        b->put->joined.syncs = n > 0 && old->record.where == RECORD_FILE;
        for (unsigned i = 0; i < n; i++) {
                const struct content_slot *s = &old->slots[i];
                AUTO_MOUNTPATH struct mountpath *disk = chunk_disk_enter(old->mp, s->id);
                TRY(add_file(b, disk, (struct record_chunk){ s->id, s->size }));
        }
        b->put->joined.syncs = false;
        return NULL;
}

static struct err *write_until(struct building *b, uint64_t end, uint64_t chunk_size)
{
        uint64_t step = MAX(chunk_size, (end - b->put->size) / NEW_CHUNKS_MAX);
        while (b->put->size < end) {
                uint64_t left = end - b->put->size;
                const struct record_chunk file = { .size = chunk_size > 0 ? MIN(left, step)
                                                                          : left };
                TRY(add_file(b, NULL, file));
        }
        return NULL;
}

static struct err *link_added(struct building *b)
{
        struct put *added = b->of->added;
        struct record_chunk file;
        TRY(chunk_writer_finish(added->chunks));
        for (struct str rest = buf_str(&added->joined.chunks); record_chunk_next(&rest, &file);)
                TRY(add_file(b, joined_disk(&added->joined, added->mp, file.id), file));
        return NULL;
}

static struct err *build(const struct store_extension *x, struct put *p)
{
        const uint64_t size = store_extension_size(x);
        const struct chunk_plan plan = plan_for(p, size);
        const unsigned links =
                count_links(x, plan.chunk_size > 0 ? MIN(plan.chunk_size, MERGE_MAX) : MERGE_MAX);
        struct building b = { .of = x, .put = p };
        if (links > LINKS_MAX)
                return err_static(ERR_UNSUPPORTED);
        p->joined.spreads =
                (plan.spreads || x->added->joined.spreads || (x->keep > 0 && x->old->spread)) &&
                chunk_policy_of(p->store, &p->key, (int64_t)size).may_spread;
        TRY(link_old(&b, links));
        if (x->keep - p->size > x->copy_max - b.copied)
                return err_static(ERR_UNSUPPORTED);
        if (x->added->chunks != NULL) {
                TRY(write_until(&b, x->keep, plan.chunk_size));
                TRY(link_added(&b));
        }
        TRY(write_until(&b, size - x->zeros, plan.chunk_size));
        TRY(write_until(&b, size, 0));
        ASSERT(p->size == size && p->joined.n > 0);
        return NULL;
}

struct err *store_put_extend(const struct store_extension *x, struct put **ret)
{
        struct put *p;
        ASSERT(x->keep == 0 || x->keep <= x->old->record.size);
        ASSERT(x->zeros <= STORE_EXTEND_ZEROS_MAX);
        if ((x->keep > 0 && x->old->nslots == 0) ||
            store_extension_size(x) <= store_small_max(x->added->store))
                return err_static(ERR_UNSUPPORTED);
        TRY(store_put_begin(x->added->store, &x->added->key, 0, SPACE_FOR_CLIENT, &p));
        struct err *e = build(x, p);
        if (e != NULL)
                store_put_abort(p);
        else
                *ret = p;
        return e;
}

/* store/disks/reclaim.c: see reclaim.h.
 *
 * A compaction removes deleted keys, and the blob files that hold nothing else. The other blob
 * files are then rewritten from the oldest to the newest, in steps that fit into the free space. */
#include "store/disks/reclaim.h"

#include "os/backoff.h"
#include "store/disks/reserve.h"
#include "store/records/gaps.h"

#define MIB (UINT64_C(1) << 20)
#define STEP_BYTES (1024 * MIB)
#define GAP_REST_MAX_NS (3600 * NS_PER_SEC)
#define COMPACTION_BYTES (2048 * MIB) /* RocksDB divides a larger compaction */

/* How much of `all` bytes must be garbage before the rest is copied for it. */
static uint64_t threshold(enum space_state state, uint64_t all)
{
        if (state == SPACE_OUT)
                return MAX(all / 50, MIB / 4);
        if (state == SPACE_OK)
                return MAX(all / 2, 64 * MIB);
        return MAX(all / (state == SPACE_HIGH ? 10 : 4), MIB);
}

bool reclaim_is_due(struct mountpath *mp)
{
        struct records_space small = records_space(mp->records, RECORDS_SMALL);
        return atomic_load(&mp->dead_bytes) + small.garbage >=
               threshold(SPACE_OUT, small.blobs + small.tables);
}

static uint64_t free_bytes(struct mountpath *mp)
{
        struct fs_usage fs;
        AUTO_ERR struct err *e = fs_usage(mp->orlop_fd, &fs);
        if (e != NULL || (atomic_load(&mp->starved) && !store__has_storage(mp)))
                return 0;
        return fs.avail;
}

/* A compaction that runs out of space stops the database. */
bool reclaim_may_compact(struct mountpath *mp, enum records_family f, uint64_t dead)
{
        uint64_t tables = records_space(mp->records, f).tables;
        return MIN(tables - MIN(tables, dead), COMPACTION_BYTES) + records_postponed(mp->records) <
               free_bytes(mp);
}

static bool compact(struct mountpath *mp, enum records_family f, uint64_t dead)
{
        if (!reclaim_may_compact(mp, f, dead))
                return false;
        records_compact(mp->records, f, STR_NONE, STR_NONE);
        return true;
}

static void remove_keys(struct reclaim *r, struct mountpath *mp, enum space_state state)
{
        struct records_space small = records_space(mp->records, RECORDS_SMALL);
        uint64_t all =
                small.blobs + small.tables + records_space(mp->records, RECORDS_OBJECTS).tables;
        uint64_t dead = atomic_load(&mp->dead_bytes), least = threshold(state, all);
        bool unknown = !r->compacted && state == SPACE_OUT;
        if (!unknown && (dead + small.garbage < least || dead < least / 4))
                return;
        /* The delete of an object's data must not survive a power cut that brings its record back. */
        AUTO_ERR struct err *e = records_sync(mp->records);
        if (e != NULL || !compact(mp, RECORDS_SMALL, dead) ||
            (state >= SPACE_HIGH && !compact(mp, RECORDS_OBJECTS, dead)))
                return;
        atomic_fetch_sub(&mp->dead_bytes, dead);
        r->compacted = true;
}

/* Returns whether the family had a gap, and the disk has space to compact it. */
static bool close_gap(struct mountpath *mp, enum records_family f)
{
        AUTO_BUF struct buf from = BUF_INIT, to = BUF_INIT;
        struct gaps *gaps = records_gaps(mp->records, f);
        if (gaps == NULL || !gaps_take(gaps, &from, &to))
                return false;
        uint64_t tables = records_space(mp->records, f).tables;
        if (MIN(tables, COMPACTION_BYTES) + records_unflushed(mp->records) >= free_bytes(mp))
                return false;
        AUTO_ERR struct err *e = records_sync(mp->records);
        if (e == NULL)
                records_compact(mp->records, f, buf_str(&from), buf_str(&to));
        return true;
}

/* Compacts the deleted keys that slow down listings, in about a fiftieth of the time. */
static void close_gaps(struct reclaim *r, struct mountpath *mp)
{
        int64_t began = clock_mono_ns();
        if (began < r->gap_due_ns)
                return;
        bool objects = close_gap(mp, RECORDS_OBJECTS), uploads = close_gap(mp, RECORDS_UPLOADS);
        int64_t now = clock_mono_ns();
        if (objects || uploads)
                r->gap_due_ns = now + backoff_rest(now - began, 49, GAP_REST_MAX_NS);
}

uint64_t reclaim_rewrite(struct mountpath *mp)
{
        struct records_space small = records_space(mp->records, RECORDS_SMALL);
        uint64_t spare = free_bytes(mp);
        spare -= MIN(spare, MIN(small.tables, COMPACTION_BYTES) + records_unflushed(mp->records));
        /* Each step also rewrites all keys. Under a quota, the free space is less than it seems. */
        uint64_t wanted =
                atomic_load(&mp->starved) ? 0 : MIN(spare / 3, MAX(STEP_BYTES, 8 * small.tables));
        return records_rewrite(mp->records, wanted,
                               small.blobs - small.garbage < spare ? UINT64_MAX : spare);
}

bool reclaim_step(struct reclaim *r, struct mountpath *mp, enum space_state state)
{
        bool starved = atomic_load(&mp->starved);
        if (atomic_load(&mp->state) == MOUNTPATH_FAILED)
                return false;
        if (!starved && records_postponed(mp->records) > free_bytes(mp))
                (void)store__reserve_spend(mp); /* nothing can be freed before that flush */
        state = starved ? SPACE_OUT : state;
        remove_keys(r, mp, state);
        if (state != SPACE_OUT)
                close_gaps(r, mp);
        struct records_space small = records_space(mp->records, RECORDS_SMALL);
        if (r->to_rewrite == 0 && small.garbage >= threshold(state, small.blobs))
                r->to_rewrite = small.blobs;
        if (small.garbage < threshold(SPACE_OUT, small.blobs) / 2)
                r->to_rewrite = 0;
        if (r->to_rewrite == 0)
                return false;
        uint64_t done = reclaim_rewrite(mp);
        r->to_rewrite -= MIN(r->to_rewrite, done);
        return done > 0 && r->to_rewrite > 0;
}

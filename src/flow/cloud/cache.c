/* flow/cloud/cache.c: see cache.h. */
#define LOG_FOLDER "flow"
#include "flow/cloud/cache.h"

#include "base/log.h"
#include "flow/layout/layout.h"
#include "flow/cloud/holders.h"
#include "flow/cloud/pieces.h"
#include "flow/own/limits.h"
#include "flow/own/limits_priv.h"
#include "flow/replica/holders.h"
#include "flow/work.h"
#include "meta/evictable.h"
#include "meta/hub.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/fault.h"
#include "os/stop.h"
#include "store/space.h"
#include "store/unstored.h"
#include "store/waits.h"

#define BELOW_HIGH_PCT 2   /* a full cache must not raise the alarms of space.highwm */
#define YIELD_PCT 4        /* below the limit for writes */
#define INODES_FREE_PCT 12 /* these two leave as many inodes as the default marks leave bytes */
#define INODES_YIELD_PCT 9
#define TIGHT ((uint64_t)32 << 20)

bool flow_is_cache(const struct bucket *b)
{
        return bucket_is_cache(b);
}

static struct flow_cache_use *use_of(struct node *n, const struct bucket *b)
{
        return &n->work->caches[b->bid % ARRAY_LEN(n->work->caches)];
}

static uint64_t on_disks(const struct bucket *b, uint64_t size)
{
        return size * (b->props.mirror.enabled ? (uint64_t)b->props.mirror.copies : 1);
}

/* An estimate of the bytes that evicting all of a bucket frees on this target. Pieces and other
 * owners' copies are not counted anywhere, so they may be all that the disks hold. */
static uint64_t evictable_bytes(struct node *n, const struct bucket *b, uint64_t used)
{
        struct store_held held;
        if (!bucket_is_evictable_cache(b))
                return 0;
        store_held(n->store, b->bid, &held);
        if (flow__has_pieces(n, b) || (held.objects == 0 && flow_cache_holds_for_others(n, b)))
                return used;
        return on_disks(b, held.bytes) * bucket_copies(&b->props);
}

static uint64_t all_evictable_bytes(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct store_usage u;
        uint64_t sum = 0;
        store_usage(n->store, &u);
        for (size_t i = 0; i < s->bucket_count && sum < u.used; i++)
                sum += evictable_bytes(n, snapshot_bucket_at(s, i), u.used);
        return MIN(sum, u.used);
}

bool flow_cache_can_yield(struct node *n, const struct bucket *b)
{
        return evictable_bytes(n, b, 1) > 0;
}

/* The room beside the waiting writes, or a refused one, and `pct` percent of each disk. A write that
 * no eviction could make room for does not count. */
static int64_t room_beside_write(struct node *n, int pct)
{
        uint64_t wanted = store_room_wanted(n->store), awaited = store_room_awaited(n->store);
        if (wanted > 0 && store_room_below(n->store, 0, wanted) + (int64_t)all_evictable_bytes(n) <
                                  (int64_t)wanted)
                wanted = 0;
        wanted = MAX(wanted, awaited);
        return wanted == 0 ? INT64_MAX : store_room_below(n->store, pct, wanted) - (int64_t)wanted;
}

/* The room on the disks for copies. It is exact unless it is far above `wanted`. */
static int64_t disk_room(struct node *n, uint64_t wanted)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        int64_t gap =
                config_int(s->config, "space.out_of_space") - config_int(s->config, "space.highwm");
        int64_t room = store_room_below(n->store,
                                        (int)MAX(gap, (int64_t)YIELD_PCT) + BELOW_HIGH_PCT, wanted);
        int64_t beside_write = room_beside_write(n, YIELD_PCT);
        return MIN(room, beside_write);
}

/* Small objects are stored in the database, and take no inode. */
static int64_t files_of(struct node *n, const struct bucket *b, uint64_t size)
{
        return size > store_small_max(n->store) ? (int64_t)on_disks(b, 1) : 0;
}

/* Whether a copy has no inodes beside the `reserved` ones. */
static bool lacks_inodes(struct node *n, int64_t files, int64_t reserved)
{
        return files > 0 && flow_cache_inode_room(n) < reserved + files;
}

/* The room in this target's equal share of the bucket's quota. */
static int64_t quota_room(struct node *n, const struct bucket *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct flow_amount most, held;
        if (!flow_is_limited(n, s, b->bid, STR_NONE, LIMITED_SPACE))
                return INT64_MAX;
        err_free(flow__limits_follow(n)); /* the last known quota applies */
        if (!flow_quota_of(n, b->bid, &most, &held) || most.bytes == 0)
                return INT64_MAX;
        /* With redundancy, the share of a target that is down stays cached. */
        unsigned shares = flow__is_replicated(s, b) ? flow__expected_targets(s) : s->placement.n;
        return (int64_t)(most.bytes / MAX(shares, 1u)) - (int64_t)held.bytes;
}

/* The job lru counts an object with the space that it takes in the whole cluster. */
static uint64_t on_all_targets(struct node *n, const struct bucket *b, uint64_t size)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        uint64_t shape = flow__shape_for_write(s, b, size, store_small_max(n->store));
        if (shape != 0)
                return size / MAX(layout_data(shape), 1u) * layout_width(shape);
        return on_disks(b, size) * MIN(bucket_copies(&b->props), flow__expected_targets(s));
}

bool flow__cache_is_tight(struct node *n, const struct bucket *b)
{
        if (!flow_is_cache(b))
                return false;
        if (b->props.redundancy > 1 && atomic_load(&use_of(n, b)->refusals) > 0)
                return true; /* another holder may be full */
        uint64_t size = MAX(atomic_load(&use_of(n, b)->refused_size), TIGHT);
        return quota_room(n, b) < (int64_t)size || disk_room(n, size) < (int64_t)size ||
               lacks_inodes(n, files_of(n, b, size), n->work->cache_files);
}

bool flow__cache_is_bypassed(const struct bucket *b, const struct err *e)
{
        bool lacks_holders = err_code(e) == ERR_UNAVAILABLE && b->props.redundancy > 1;
        return flow_is_cache(b) &&
               (err_code(e) == ERR_NO_SPACE || lacks_holders || store_is_unstored(e));
}

bool flow__cache_fits(struct node *n, const struct bucket *b, uint64_t size)
{
        uint64_t wanted = atomic_load(&n->work->cache_reserved) + on_disks(b, size);
        return disk_room(n, wanted) >= (int64_t)wanted &&
               !lacks_inodes(n, files_of(n, b, size), n->work->cache_files);
}

struct err *flow__cache_reserve(struct node *n, const struct bucket *b, struct str name,
                                uint64_t size)
{
        struct flow_cache_use *use = use_of(n, b);
        uint64_t of_all =
                atomic_fetch_add(&n->work->cache_reserved, on_disks(b, size)) + on_disks(b, size);
        uint64_t of_bucket = atomic_fetch_add(&use->reserved, size) + size;
        int64_t files = files_of(n, b, size);
        int64_t other_files = atomic_fetch_add(&n->work->cache_files, files);
        bool by_quota = quota_room(n, b) < (int64_t)of_bucket;
        bool by_inodes = !by_quota && lacks_inodes(n, files, other_files);
        if (!by_quota && !by_inodes && disk_room(n, of_all) >= (int64_t)of_all &&
            (name.n == 0 || flow__holders_have_room(n, b, name, size)))
                return NULL;
        flow__cache_release(n, b, size);
        atomic_store(&use->refused_size, size);
        atomic_store(&use->refused_bid, b->bid);
        atomic_fetch_add(&use->refusals, 1);
        if (!by_inodes)
                atomic_fetch_add(by_quota ? &use->for_quota : &use->for_disks,
                                 by_quota ? size : on_all_targets(n, b, size));
        atomic_store(&n->work->cache_refused, true);
        if (by_inodes)
                return err_new(ERR_NO_SPACE, "the cache has no room: a disk has few inodes left; "
                                             "evict objects, or add disks");
        return err_new(ERR_NO_SPACE, "the cache has no room for %llu bytes: %s",
                       (unsigned long long)size,
                       by_quota ? "raise the bucket's quota, or evict objects"
                                : "a disk is near space.highwm; evict objects, or add disks");
}

void flow__cache_release(struct node *n, const struct bucket *b, uint64_t size)
{
        atomic_fetch_sub(&n->work->cache_reserved, on_disks(b, size));
        atomic_fetch_sub(&n->work->cache_files, files_of(n, b, size));
        atomic_fetch_sub(&use_of(n, b)->reserved, size);
}

void flow__cache_hit(struct node *n, const struct bucket *b, struct str name,
                     const struct obj_meta *m)
{
        int64_t limit = b->props.lru.dont_evict_time_ns;
        if (!flow_is_cache(b) || date_latest_ns() - m->atime_ns < limit)
                return;
        AUTO_ARENA struct arena a;
        struct flow_cache_use *use = use_of(n, b);
        struct obj_meta now; /* `m` lacks the reads since the object was loaded into memory */
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *e = store_head(n->store, &(struct obj_key){ b->bid, name }, &a, &now);
        int64_t idle = e == NULL ? date_latest_ns() - now.atime_ns : 0;
        if (idle < limit)
                return;
        atomic_fetch_add(&use->idle_hits, 1);
        if (idle > atomic_load(&use->longest_idle_ns))
                atomic_store(&use->longest_idle_ns, idle);
}

struct flow_cache_demand flow_cache_take_demand(struct node *n, const struct bucket *b)
{
        struct flow_cache_use *use = use_of(n, b);
        struct flow_cache_demand d = { .idle_hits = atomic_exchange(&use->idle_hits, 0),
                                       .longest_idle_ns =
                                               atomic_exchange(&use->longest_idle_ns, 0) };
        atomic_store(&n->work->cache_refused, false);
        if (atomic_load(&use->refused_bid) != b->bid)
                return d;
        d.for_disks = atomic_exchange(&use->for_disks, 0);
        d.for_quota = atomic_exchange(&use->for_quota, 0);
        d.refusals = atomic_exchange(&use->refusals, 0);
        return d;
}

bool flow_cache_has_refused(struct node *n)
{
        return atomic_load(&n->work->cache_refused);
}

uint64_t flow_cache_excess(struct node *n)
{
        return (uint64_t)-MIN(disk_room(n, 0), (int64_t)0);
}

bool flow_cache_must_yield(struct node *n)
{
        return store_room_below(n->store, YIELD_PCT, 0) < 0 || room_beside_write(n, 0) < 0;
}

int64_t flow_cache_inode_room(struct node *n)
{
        return store_inodes_below(n->store, INODES_FREE_PCT);
}

bool flow_cache_must_yield_inodes(struct node *n)
{
        return store_inodes_below(n->store, INODES_YIELD_PCT) < 0;
}

bool flow_cache_is_short(struct node *n)
{
        return flow_cache_must_yield(n) || flow_cache_must_yield_inodes(n);
}

/* A number that changes with the cached data, and with the kind of the shortage. It is never 0. */
static uint64_t situation(struct node *n)
{
        return all_evictable_bytes(n) << 2 | (flow_cache_must_yield_inodes(n) ? 3u : 1u);
}

bool flow_cache_judge_waits(struct node *n)
{
        uint64_t evictable = n->work->cache_stuck != situation(n) ? all_evictable_bytes(n) : 0;
        uint64_t coming = evictable + store_held_by_readers(n->store);
        int64_t room = coming > 0 ? store_room_below(n->store, 0, 0) + (int64_t)coming : -1;
        if (n->work->cache_yielding) /* the space of evicted copies may be in none of the numbers */
                return false;
        store_judge_waits(n->store, room);
        return evictable > 0 && store_room_awaited(n->store) > 0 && flow_cache_is_short(n);
}

bool flow_cache_begin_yield(struct node *n)
{
        if (!flow_cache_is_short(n) || atomic_exchange(&n->work->cache_yielding, true))
                return false;
        uint64_t served = store_waits_served(n->store);
        n->work->cache_served = store_room_awaited(n->store) > 0 ? served : UINT64_MAX;
        return true;
}

/* Writes can take the space as fast as it returns, also during the eviction. Another eviction
 * follows for those that wait then, and for those that this eviction did not count. */
static bool has_freed(void *node)
{
        struct node *n = node;
        return !flow_cache_is_short(n) || (store_waits_served(n->store) != n->work->cache_served &&
                                           store_has_waits(n->store) && all_evictable_bytes(n) > 0);
}

void flow_cache_end_yield(struct node *n, bool evicted, bool of_all)
{
        STOP_CHILD(stop_current(), STOP_UNNEEDED, has_freed, n);
        if (evicted) {
                err_free(fault_on ? fault_point("cache.evicted") : NULL);
                store_await_freeing(n->store);
                log_debug("an eviction ends: %s", !flow_cache_is_short(n) ? "its space has returned"
                                                  : has_freed(n) ? "writes have taken its space"
                                                                 : "its space has not returned");
        }
        if (of_all)
                n->work->cache_stuck = !evicted && flow_cache_is_short(n) ? situation(n) : 0;
        n->work->cache_yielding = false;
}

uint64_t flow_cache_beyond_quota(struct node *n, const struct bucket *b)
{
        int64_t room = bucket_is_evictable_cache(b) ? quota_room(n, b) : 0;
        if (room >= 0)
                return 0;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return snapshot_bucket_is_settled(s, b->bid) ? (uint64_t)-room : 0;
}

struct err *flow_cache_check_cloud(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        struct backend_object unused;
        struct str region;
        arena_init(&a, 4096, 0);
        if (!flow_is_cache(b) || b->props.redundancy <= 1)
                return NULL;
        struct err *e = name.n > 0 ? backend_head(n->backends, b, name, &a, &unused)
                                   : backend_bucket_head(n->backends, b, &a, &region);
        if (err_code(e) == ERR_UNAVAILABLE || err_code(e) == ERR_TIMEOUT ||
            err_code(e) == ERR_RATE_LIMIT)
                return e;
        err_free(e);
        return NULL;
}

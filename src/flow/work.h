/* flow/work.h (inside flow): what a node's flow keeps in memory: flights of settling (single/settle.c), what is due
 * (on_change.c), and whether clients are at work (own/pace.c). */
#ifndef ORLOP_FLOW_WORK_H
#define ORLOP_FLOW_WORK_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/hash.h"
#include "base/list.h"
#include "flow/repair/position.h"
#include "flow/replica/link.h"
#include "flow/shard/cache.h"
#include "os/background.h"

/* What own/pace.c knows of the clients; times are clock_mono. */
struct flow_pace {
        _Atomic int64_t looked_ns, requests, active_until_ns;
};
struct bucket;
struct confirmed;
struct flow_aliases;
struct flow_heat;
struct flow_hub;
struct host_peers;
struct flow_pins;
struct flow_predecessor;
struct flow_protocol;
struct snapshot;
struct flow_limits;
struct change_subscriber;
struct layout_queues;
struct list_cursors;
struct owner_runs;
struct upload_index;
struct upload_sweep;
struct flow_sites;
#define FLOW_KEY_LISTS 256u
#define FLOW_GRANTS 512u
/* What this node may send to a holder without asking (replica/admit.c). */
struct flow_grant {
        _Atomic uint64_t holder; /* its digest */
        _Atomic int64_t bytes, expires_ns, used_ns;
        atomic_bool renewing;
};
struct flow_work {
        int64_t started_ns; /* clock_mono */
        _Atomic int64_t
                running_ns; /* cluster time: a target that is down from later on had started; 0: not known yet */
        uint64_t name_bytes_max; /* replica/name_limit.h */
        struct flow_pace pace;
        atomic_int stream_slots; /* replica/chain.h */
        _Atomic uint64_t range_bytes; /* in buffers of cloud/read.c */
        struct flow_grant grants[FLOW_GRANTS]; /* by the index in the placement */
        struct task grant_renewal;
        _Atomic uint64_t cache_reserved; /* cloud/cache.c, as are the next six members */
        _Atomic int64_t cache_files;     /* the inodes of those reservations */
        atomic_bool cache_refused;
        atomic_bool cache_yielding;   /* copies are being evicted for writes */
        _Atomic uint64_t cache_served; /* waits served before that; UINT64_MAX: none waited */
        _Atomic uint64_t cache_stuck; /* the situation in which that last evicted nothing, or 0 */
        struct flow_cache_use {
                _Atomic uint64_t reserved, refused_bid, refused_size;
                _Atomic uint64_t for_disks, for_quota, refusals, idle_hits; /* see struct flow_cache_demand */
                _Atomic int64_t longest_idle_ns;
        } caches[256]; /* by bucket ID; buckets may share an entry */
        struct shard_cache shards;
        struct flow_heat *heat;             /* read/heat.h */
        struct host_peers *peers;           /* host/choice.h */
        struct host_cache *target_cache;    /* read/cached.c */
        bool shares_memory;                 /* with the store */
        _Atomic int64_t balanced_until_ns;  /* replica/choice.c; clock_mono_coarse */
        struct confirmed *confirmed;        /* replica/confirmed.h */
        struct flow_hub *hub;               /* hub/hub.h */
        const struct flow_aliases *aliases; /* own/alias.h */
        const struct flow_protocol *(*protocol_of)(const struct snapshot *s, const struct bucket *b); /* protocol/table.h */
        const struct flow_predecessor *predecessor; /* replica/predecessor.h */
        struct flow_pins *pins;     /* own/pins.h */
        struct flow_limits *limits; /* own/limits.h */
        const struct change_subscriber *_Atomic subscriber; /* changes/log.h; null: none */
        _Atomic int64_t change_warning_ns;                  /* clock_mono of the next warning about the change log */
        _Atomic uint64_t replication_news;                  /* counts the changes that were logged for replication */
        struct flow_sites *_Atomic sites; /* site/sites.h; null: not started */
        struct list_cursors *cursors;  /* list/cursors.h */
        struct owner_runs *owner_runs; /* list/by_owner.h */
        struct layout_queues *layouts; /* layout/later.c */
        struct upload_sweep *uploads;  /* object/upload_sweep.c */
        struct upload_index *upload_index; /* object/upload_index.h */
        struct flow_upkeep *upkeep;    /* on_change.c */
        _Atomic int64_t lacked_key_ns;           /* clock_mono of the last failure to unwrap an object's key, or 0 */
        _Atomic uint64_t repair_bid;             /* flow__repair_soon(); 0: none */
        _Atomic uint64_t stuck_bid, stuck_epoch; /* a replicated bucket in which the last pass of that rebalance left objects */
        struct flow_baseline {
                _Atomic uint64_t epoch, disks_joined;
                _Atomic uint64_t void_through; /* no epoch up to this one is a baseline */
                _Atomic uint64_t passed;       /* the last epoch in which a pass has left nothing */
        } baseline;                            /* replica/baseline.c */
        /* Operations in progress, spread over many locks by flow__stripe(). */
        struct flow_stripe {
                struct mutex lock;         /* RANK_FLOW */
                struct cond ended;         /* a claim, a flight or a question has ended */
                struct list claims;        /* struct flow_claim of own/claim.h, by key */
                struct list flights;       /* struct flight of single/settle.c, by key */
                struct list questions;     /* struct flow_question of read/version.c, by key */
                struct list staged;        /* struct staged_put of replica/stage.c, by ticket */
                struct list layout_writes; /* struct layout_write of layout/write.h, by layout */
                struct list write_ids;     /* struct open_write of write/owner.c, by id */
                struct list changes;       /* struct flow_change of changes/record.h, by name; oldest first */
                struct list append_states; /* of object/append_state.c, by key */
                atomic_uint nchanges;      /* may be read without the lock */
                _Atomic uint64_t full_name; /* the digest of a name at its limit (replica/name_limit.c) */
        } stripes[FLOW_KEY_LISTS];

        struct mutex lock;   /* RANK_FLOW; guards all below */
        struct list arrivals[FLOW_KEY_LISTS]; /* struct flow_arrival of cloud/arrival.c, by digest */
        struct buf sizes[8]; /* layout/sizes.c */
        unsigned next_sizes;
        struct repair_memory repair; /* repair/pass.c */
        struct {
                atomic_bool any; /* may be read without the lock */
                struct watched_link {
                        char target[NODE_ID_MAX + 1];
                        struct link link;
                        int64_t reported_ns; /* clock_mono; 0: never */
                } links[8];
                uint64_t epoch; /* in which they have failed */
        } failing; /* replica/failing.c */

        int64_t tombstones_off_ns; /* clock_mono when deletes need no tombstones any more; 0: nothing is due */
        int64_t purge_ns;          /* clock_mono of the next purge; 0: none */
        uint64_t purge_hlc;        /* what it removes */
        uint64_t purged_hlc;       /* what the last one removed */
        _Atomic uint64_t held_since; /* these two: flow_hold_tombstones(); may be read without the lock */
        atomic_bool held_unreplicated;
        int64_t settled_ns;        /* clock_mono when the cluster last became settled; INT64_MAX: it is not */
        struct buf codings;        /* ids (u64) of slices that are to go */
        int64_t codings_ns;        /* clock_mono when they do */
};

static inline struct flow_stripe *flow__stripe(struct flow_work *w, uint64_t id)
{
        return &w->stripes[hash_mix(id) % FLOW_KEY_LISTS];
}

#endif

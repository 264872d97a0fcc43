/* flow/on_change.c: what this node's store does when the cluster changes.
 *
 * With a snapshot: the epoch that changes record, tombstones, buckets that were destroyed. Half a minute after all is
 * settled: deletes leave no tombstones any more, those that there are go, and moved markers with them. The delay covers
 * copies that are being installed at this moment; what arrives later is refused, since its sender is not pending any
 * more (answer.c). */
#define LOG_FOLDER "flow"
#include "base/log.h"
#include "cluster/buckets.h"
#include "cluster/migration.h"
#include "cluster/unknown.h"
#include "flow/bucket_changes.h"
#include "flow/cloud/fence.h"
#include "flow/cloud/object.h"
#include "flow/hub/hub.h"
#include "flow/layout/later.h"
#include "flow/list/by_owner.h"
#include "flow/list/cursors.h"
#include "flow/object/append_state.h"
#include "flow/object/chunks.h"
#include "flow/object/upload_index.h"
#include "flow/object/upload_sweep.h"
#include "flow/own/begin.h"
#include "flow/own/kept_index.h"
#include "flow/own/limits.h"
#include "flow/own/owner.h"
#include "flow/own/pins.h"
#include "flow/own/tombstones.h"
#include "flow/protocol/table.h"
#include "flow/read/cached.h"
#include "flow/read/heat.h"
#include "flow/repair/lost_chunks.h"
#include "flow/repair/pass.h"
#include "flow/repair/purge_schedule.h"
#include "flow/repair/slices.h"
#include "flow/replica/access_times.h"
#include "flow/replica/baseline.h"
#include "flow/replica/calls.h"
#include "flow/replica/choice.h"
#include "flow/replica/confirmed.h"
#include "flow/replica/stage.h"
#include "flow/single/lost_disks.h"
#include "flow/site/sites.h"
#include "flow/work.h"
#include "flow/write/held_body.h"
#include "flow/write/owner.h"
#include "meta/evictable.h"
#include "os/clock.h"
#include "os/memory_shares.h"
#include "os/stop.h"
#include "store/atime.h"
#include "store/interrupt.h"
#include "store/disks/homes.h"
#include "store/faults.h"
#include "store/bucket_names.h"
#include "store/lost.h"
#include "store/purge.h"

#define SETTLED_DELAY_NS (30 * NS_PER_SEC)
#define PURGE_AGAIN_NS (60 * NS_PER_SEC) /* after one that failed */
/* A new primary has by then declared all missing targets down. */
#define DECLARED_DOWN_NS (15 * NS_PER_SEC)
#define TEND_EVERY_NS (30 * NS_PER_SEC)
#define REPAIR_REST_MAX_NS (3600 * NS_PER_SEC)
#define FENCE_GRACE_NS (2 * NS_PER_SEC) /* how long slow work may delay an epoch */
#define FENCE_LOOK_NS (200 * NS_PER_MS)
#define LOST_CHUNKS_EVERY_NS (2 * NS_PER_SEC)
#define SWEEP_EVERY_NS (6 * NS_PER_SEC * 3600)
#define SWEEP_AGAIN_NS (300 * NS_PER_SEC) /* after one that failed */
_Static_assert(SETTLED_DELAY_NS > UPDATE_AGE_MAX_NS, "a tombstone outlives the updates that it must reject");

/* ---- the tasks ---- */

/* The members after each task are its own. Times are clock_mono. */
struct flow_upkeep {
        struct bucket_changes *buckets;
        struct task expiry;
        struct task fence;
        int64_t unopened_ns; /* since when the newest epoch has not been open; 0: it is */
        struct task tombstones;
        struct purge_schedule names;
        struct task repair;
        int64_t repair_ns;
        struct task lost_chunks;
        int64_t lost_chunks_ns;
        struct task access_times;
        struct buf unreported_reads;
        struct task sweep;
        struct slice_sweep {
                int64_t next_ns, settled_ns;
        } slices;
};

static int64_t settled_since(struct node *n)
{
        LOCK_SCOPE(&n->work->lock);
        return n->work->settled_ns;
}

static struct err *purge(struct node *n, uint64_t hlc)
{
        struct flow_work *w = n->work;
        uint64_t removed = 0;
        uint64_t held = w->held_since;
        struct err *e =
                held != 0 && held < hlc ? TASK_SKIPPED : store_purge(n->store, hlc, &removed);
        mutex_lock(&w->lock);
        if (e == NULL)
                w->purged_hlc = MAX(w->purged_hlc, hlc);
        else if (w->purge_ns == 0) {
                w->purge_hlc = hlc;
                w->purge_ns = clock_mono_ns() + PURGE_AGAIN_NS;
        }
        mutex_unlock(&w->lock);
        if (e == NULL && removed > 0)
                log_info("%lu tombstones and markers of moved objects removed", (unsigned long)removed);
        return e;
}

/* In a replicated bucket every delete leaves a tombstone, so these are purged regularly. None goes while
 * a target may still have an older copy of its object. */
static struct err *purge_names(struct node *n, struct purge_schedule *s, int64_t settled_ns)
{
        int64_t began = clock_mono_ns();
        struct purge_figures figures = store_purge_figures(n->store);
        struct purge_facts f = { .now_ns = cluster_time_ns(n->cluster),
                                 .tombstones = store_name_tombstones(n->store),
                                 .held_since = n->work->held_since,
                                 .pending = figures.pending,
                                 .records = figures.records };
        f.last_stamp = store_clock_now(n->store);
        uint64_t before = flow__purge_due(s, &f), removed;
        if (before == 0 || began - SETTLED_DELAY_NS < settled_ns)
                return TASK_SKIPPED;
        struct err *e = store_purge_names(n->store, before, &removed);
        flow__purge_done(s, &f, clock_mono_ns() - began, e == NULL);
        return e;
}

static bool go_on_sweeping(void *arg, const struct flow_moved *so_far)
{
        (void)arg;
        (void)so_far;
        return !stop_requested();
}

/* Most garbage comes from a target's absence, so a sweep follows each rebalance. */
static struct err *sweep_slices(void *arg)
{
        struct node *n = arg;
        struct slice_sweep *p = &n->work->upkeep->slices;
        int64_t settled_ns = settled_since(n);
        if (n->store == NULL || settled_ns == INT64_MAX || (settled_ns == p->settled_ns && clock_mono_ns() < p->next_ns))
                return TASK_SKIPPED;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct flow_moved removed = { 0, 0, 0 };
        struct err *e = NULL;
        for (size_t i = 0; i < s->bucket_count && err_code(e) != ERR_CANCELLED; i++)
                e = err_first(flow_slices_sweep(n, s, snapshot_bucket_at(s, i), go_on_sweeping, n, &removed), e);
        *p = (struct slice_sweep){ clock_mono_ns() + (e != NULL ? SWEEP_AGAIN_NS : SWEEP_EVERY_NS), settled_ns };
        if (removed.objects > 0)
                log_info("removed %lu slices that no object uses", (unsigned long)removed.objects);
        return e;
}

/* Readers have found these copies corrupt while no intact one was available. */
static struct err *repair_corrupt(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return snapshot_misses_target(s) ? NULL : store_repair_postponed(n->store);
}

/* A repair that keeps failing rests nine times as long as it works. */
static struct err *repair_copies(void *arg)
{
        struct node *n = arg;
        int64_t began = clock_mono_ns(), *next_ns = &n->work->upkeep->repair_ns;
        if (n->store == NULL || began < *next_ns)
                return TASK_SKIPPED;
        struct err *e = flow__repair_due(n, go_on_sweeping, n);
        e = err_first(e, repair_corrupt(n));
        int64_t now = clock_mono_ns();
        *next_ns = e != NULL ? now + backoff_rest(now - began, 9, REPAIR_REST_MAX_NS) : 0;
        return e;
}

/* Chunks that must stay are looked at again and again, so the task then rests nine times as long as it has worked. */
static struct err *share_access_times(void *arg)
{
        struct node *n = arg;
        return flow__share_access_times(n, &n->work->upkeep->unreported_reads);
}

static struct err *free_lost_chunks(void *arg)
{
        struct node *n = arg;
        int64_t began = clock_mono_ns(), *next_ns = &n->work->upkeep->lost_chunks_ns;
        uint64_t files = 0;
        if (n->store == NULL || began < *next_ns || !flow__lost_chunks_are_in_the_way(n))
                return TASK_SKIPPED;
        struct err *e = flow__release_useless_chunks(n, &files);
        int64_t now = clock_mono_ns();
        if (err_code(e) == ERR_CANCELLED) /* the cluster has changed */
                return TASK_SKIPPED;
        *next_ns = files == 0 ? now + backoff_rest(now - began, 9, REPAIR_REST_MAX_NS) : 0;
        return e;
}

/* Whether the time has come; it is cleared then. A later time wakes the task. */
static bool take_due_locked(struct task *t, int64_t *due_ns)
{
        bool due = *due_ns != 0 && clock_mono_ns() >= *due_ns;
        if (due)
                *due_ns = 0;
        else if (*due_ns != 0)
                task_wake_at(t, *due_ns);
        return due;
}

/* Keeps the earliest time. */
static void note_running(struct node *n, int64_t in_ns)
{
        int64_t at = cluster_time_ns(n->cluster) + in_ns, known = atomic_load(&n->work->running_ns);
        while ((known == 0 || at < known) &&
               !atomic_compare_exchange_weak(&n->work->running_ns, &known, at))
                continue;
}

static struct err *expire(void *arg)
{
        struct node *n = arg;
        struct flow_work *w = n->work;
        AUTO_BUF struct buf codings = BUF_INIT;
        struct err *e = NULL;
        mutex_lock(&w->lock);
        if (take_due_locked(&w->upkeep->expiry, &w->codings_ns)) {
                codings = w->codings;
                w->codings = (struct buf)BUF_INIT;
        }
        mutex_unlock(&w->lock);
        for (size_t at = 0; at < codings.n; at += sizeof(uint64_t)) {
                uint64_t id;
                memcpy(&id, codings.p + at, sizeof(id));
                e = err_first(e, store_slices_drop(n->store, id));
        }
        if (cluster_has_lease(n->cluster, clock_mono_ns()))
                note_running(n, DECLARED_DOWN_NS);
        flow__baseline_renew(n);
        flow__list_cursors_expire(w->cursors, clock_mono_ns());
        flow__owner_runs_expire(w->owner_runs, clock_mono_ns());
        flow__staged_expire(n, clock_mono_ns());
        flow__write_ids_expire(n, clock_mono_ns());
        buffers_trim(flow_held_buffers());
        return e;
}

static struct err *purge_tombstones(void *arg)
{
        struct node *n = arg;
        struct flow_work *w = n->work;
        mutex_lock(&w->lock);
        bool off = take_due_locked(&w->upkeep->tombstones, &w->tombstones_off_ns);
        uint64_t hlc = take_due_locked(&w->upkeep->tombstones, &w->purge_ns) ? w->purge_hlc : 0;
        mutex_unlock(&w->lock);
        if (off) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                if (!s->tombstones && !w->held_unreplicated)
                        store_set_tombstones(n->store, false);
                /* A snapshot that wants them again may have come just now: it must not be the one that loses. */
                AUTO_SNAPSHOT const struct snapshot *again = cluster_pin(n->cluster);
                if (again->tombstones || w->held_unreplicated)
                        store_set_tombstones(n->store, true);
        }
        if (hlc != 0)
                return purge(n, hlc);
        return n->store != NULL ? purge_names(n, &w->upkeep->names, settled_since(n)) : TASK_SKIPPED;
}

/* All writes wait until an epoch opens, so work inside the fence must not wait for a cloud, or for an eviction, which
 * needs that epoch itself. */
static struct err *make_way_for_epoch(void *arg)
{
        struct node *n = arg;
        struct flow_upkeep *u = n->work->upkeep;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        int64_t now = clock_mono_ns();
        if (cluster_open_epoch(n->cluster) >= s->placement.epoch) {
                u->unopened_ns = 0;
                return TASK_SKIPPED;
        }
        task_wake_at(&u->fence, now + FENCE_LOOK_NS);
        if (u->unopened_ns == 0)
                u->unopened_ns = now;
        if (now - u->unopened_ns < FENCE_GRACE_NS)
                return TASK_SKIPPED;
        flow__cloud_make_way(n, s);
        store_interrupt_waits(n->store);
        return NULL;
}

/* The soak test shortens it. A tombstone must still outlive the updates that it rejects. */
static int64_t tombstone_age_ns(void)
{
        const char *text = getenv("ORLOP_TEST_TOMBSTONE_AGE");
        int64_t ns;
        return text != NULL && str_duration(str_of(text), &ns) ? MAX(ns, SETTLED_DELAY_NS)
                                                               : TOMBSTONE_AGE_NS;
}

static struct err *start_tasks(struct node *n)
{
        struct flow_upkeep *u = n->work->upkeep = calloc(1, sizeof(*u));
        if (u == NULL)
                return err_static(ERR_NO_MEMORY);
        u->sweep.quiet = true;
        u->names.age_ns = tombstone_age_ns();
        if (n->store != NULL)
                TRY(flow__bucket_changes_start(n->store, &u->buckets));
        TRY(flow__protocols_start(n));
        TRY(flow__upload_sweep_start(n));
        TRY(flow__heat_start(n));
        TRY(task_start(&u->expiry, "expiry", TEND_EVERY_NS, expire, n));
        if (n->store != NULL)
                TRY(task_start(&u->fence, "fence", 0, make_way_for_epoch, n));
        TRY(task_start(&u->tombstones, "tombstones", MIN(TEND_EVERY_NS, u->names.age_ns / 10),
                       purge_tombstones, n));
        TRY(task_start(&u->repair, "copy-repair", TEND_EVERY_NS, repair_copies, n));
        TRY(task_start(&u->lost_chunks, "lost-chunks", LOST_CHUNKS_EVERY_NS, free_lost_chunks, n));
        if (n->store != NULL)
                TRY(task_start(&u->access_times, "access-times", NS_PER_SEC, share_access_times, n));
        return task_start(&u->sweep, "slice-sweep", TEND_EVERY_NS, sweep_slices, n);
}

static void stripe_init(struct flow_stripe *s)
{
        mutex_init(&s->lock, "flow.stripe", RANK_FLOW);
        cond_init(&s->ended);
        list_init(&s->claims);
        list_init(&s->flights);
        list_init(&s->questions);
        list_init(&s->staged);
        list_init(&s->layout_writes);
        list_init(&s->write_ids);
        list_init(&s->append_states);
        list_init(&s->changes);
}

struct err *flow_start(struct node *n)
{
        struct flow_work *w = calloc(1, sizeof(*w));
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&w->lock, "flow", RANK_FLOW);
        w->started_ns = clock_mono_ns();
        w->settled_ns = INT64_MAX;
        flow__shard_cache_init(&w->shards);
        for (unsigned i = 0; i < FLOW_KEY_LISTS; i++) {
                stripe_init(&w->stripes[i]);
                list_init(&w->arrivals[i]);
        }
        w->aliases = &flow__hub_aliases;
        n->work = w;
        w->heat = flow__heat_new();
        w->peers = host_peers_new();
        w->confirmed = flow__confirmed_new(memory_share(MEMORY_CONFIRMED_VERSIONS));
        w->upload_index = flow__upload_index_new(memory_share(MEMORY_UPLOAD_INDEX));
        bool allocated = w->heat != NULL && w->peers != NULL && w->confirmed != NULL &&
                         w->upload_index != NULL;
        struct err *e = allocated ? flow__limits_new(&w->limits) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = flow__target_cache_start(n);
        if (e == NULL)
                e = flow__hub_new(&w->hub);
        if (e == NULL)
                e = flow__list_cursors_new(memory_share(MEMORY_LISTING_CURSORS), &w->cursors);
        if (e == NULL)
                e = flow__owner_runs_new(memory_share(MEMORY_OWNER_RUNS), &w->owner_runs);
        if (e == NULL)
                e = start_tasks(n);
        if (e != NULL)
                flow_stop(n);
        return e;
}

void flow_release_store(struct node *n)
{
        struct flow_work *w = n->work;
        if (w == NULL || w->upkeep == NULL)
                return;
        task_stop(&w->upkeep->expiry);
        task_stop(&w->upkeep->fence);
        task_stop(&w->upkeep->tombstones);
        task_stop(&w->upkeep->repair);
        task_stop(&w->upkeep->lost_chunks);
        task_stop(&w->upkeep->sweep);
        task_stop(&w->upkeep->access_times);
        buf_fini(&w->upkeep->unreported_reads);
        flow__bucket_changes_stop(w->upkeep->buckets);
        flow__heat_stop(n);
        flow__target_cache_stop(n);
        flow__upload_sweep_stop(n);
        flow__protocols_stop(n);
        flow__staged_expire(n, INT64_MAX);
        flow__write_ids_expire(n, INT64_MAX);
}

static void end_work(struct node *n, struct flow_work *w)
{
        flow_sites_free(n);
        flow_release_store(n);
        flow__append_states_free(n);
        for (unsigned i = 0; i < FLOW_KEY_LISTS; i++) {
                ASSERT(list_empty(&w->arrivals[i]));
                ASSERT(list_empty(&w->stripes[i].flights));
                cond_fini(&w->stripes[i].ended);
                mutex_fini(&w->stripes[i].lock);
        }
        flow__layouts_free(n);
        flow__upload_sweep_free(n);
        flow__pins_free(n);
        flow__target_cache_free(n);
        n->work = NULL;
        flow__shard_cache_fini(&w->shards);
        buf_fini(&w->codings);
        for (size_t i = 0; i < ARRAY_LEN(w->sizes); i++)
                buf_fini(&w->sizes[i]);
        flow__limits_free(w->limits);
        flow__hub_free(w->hub);
        flow__heat_free(w->heat);
        free(w->peers);
        free(w->confirmed);
        flow__upload_index_free(w->upload_index);
        flow__list_cursors_free(w->cursors);
        flow__owner_runs_free(w->owner_runs);
        if (w->upkeep != NULL)
                flow__bucket_changes_free(w->upkeep->buckets);
        free(w->upkeep);
        mutex_fini(&w->lock);
        free(w);
}

void flow_stop(struct node *n)
{
        if (n->work != NULL)
                end_work(n, n->work);
        stat_series_end(&n->stats);
}

/* ---- following ---- */

static void follow_tombstones(struct node *n, const struct snapshot *after)
{
        struct flow_work *w = n->work;
        if (after->tombstones)
                store_set_tombstones(n->store, true);
        if (w == NULL)
                return;
        int64_t due = clock_mono_ns() + SETTLED_DELAY_NS;
        LOCK_SCOPE(&w->lock);
        w->settled_ns = after->tombstones ? INT64_MAX : MIN(w->settled_ns, clock_mono_ns());
        if (after->tombstones)
                w->tombstones_off_ns = 0;
        else if (w->tombstones_off_ns == 0)
                w->tombstones_off_ns = due;
        if (after->settled_hlc > MAX(w->purged_hlc, w->purge_hlc)) {
                w->purge_hlc = after->settled_hlc;
                w->purge_ns = due;
        }
        task_wake_at(&w->upkeep->tombstones, due);
        if (after->earlier_count == 0 && after->placement.epoch != w->baseline.epoch)
                task_wake(&w->upkeep->expiry);
}

void flow_hold_tombstones(struct node *n, uint64_t since, bool unreplicated)
{
        struct flow_work *w = n->work;
        w->held_since = since;
        if (atomic_exchange(&w->held_unreplicated, unreplicated) == unreplicated)
                return;
        if (unreplicated) {
                store_set_tombstones(n->store, true);
                return;
        }
        uint64_t now = store_clock_now(n->store);
        LOCK_SCOPE(&w->lock);
        if (w->settled_ns == INT64_MAX) /* the end of the rebalance does the same */
                return;
        w->tombstones_off_ns = MAX(clock_mono_ns(), w->settled_ns + SETTLED_DELAY_NS);
        if (w->purge_ns == 0) { /* a purge reads all records, so a series of jobs shares one */
                w->purge_hlc = now + 1;
                w->purge_ns = clock_mono_ns() + TOMBSTONE_AGE_NS;
        }
}

/* The old slices of a converted bucket are deleted after a while, because reads may still use them. What a restart
 * forgets here is found by flow_keep_buckets(). */
static void drop_later(struct node *n, uint64_t coding)
{
        struct flow_work *w = n->work;
        if (w == NULL)
                return;
        LOCK_SCOPE(&w->lock);
        buf_add(&w->codings, &coding, sizeof(coding));
        w->codings_ns = clock_mono_ns() + SETTLED_DELAY_NS;
        task_wake_at(&w->upkeep->expiry, w->codings_ns);
}

struct following {
        struct node *node;
        const struct snapshot *before, *after; /* before is null at the start */
};

static struct bucket_changes *changes_of(const struct node *n)
{
        return n->work != NULL ? n->work->upkeep->buckets : NULL;
}

bool flow_buckets_are_late(struct node *n)
{
        return changes_of(n) != NULL && flow__bucket_changes_are_late(changes_of(n));
}

static void drop_destroyed(struct node *n, const struct bucket *old, const struct snapshot *after)
{
        uint64_t coding = old->coding.id;
        if (snapshot_bucket_by_id(after, old->bid) == NULL)
                flow__bucket_changes_apply(changes_of(n), n->store, (struct bucket_change){ .bid = old->bid });
        const struct bucket *b = snapshot_bucket_by_id(after, coding);
        if (coding != 0 && (b == NULL || b->coding.id != coding))
                drop_later(n, coding);
}

/* How many copies the objects of the bucket have from now on; store_mirror() sees to those that are there. */
static void follow_copies(struct node *n, const struct snapshot *before, const struct bucket *b)
{
        const struct bucket *old = before ? snapshot_bucket_by_id(before, b->bid) : NULL;
        const struct bucket_props *p = &b->props;
        if (old != NULL && old->props.mirror.enabled == p->mirror.enabled && old->props.mirror.copies == p->mirror.copies)
                return;
        unsigned copies = p->mirror.enabled ? (unsigned)MAX(p->mirror.copies, 1) : 1;
        /* At the start nothing is served yet, so there is no hurry. */
        flow__bucket_changes_apply(before != NULL ? changes_of(n) : NULL, n->store, (struct bucket_change){ b->bid, copies, old == NULL });
}

static void follow_redundancy(struct node *n, const struct snapshot *after, uint64_t bid)
{
        const struct bucket *b = snapshot_bucket_by_id(after, bid);
        log_err(LOG_ERROR, LOG_FOLDER, store_bucket_replicated(n->store, bid, b != NULL && flow__is_replicated(after, b)),
                "redundancy of bucket %lu", (unsigned long)bid);
}

static void follow_verification(struct node *n, const struct snapshot *after, const struct bucket *changed)
{
        if (changed == NULL || !changed->props.checksum.validate_warm_get)
                return;
        const struct bucket *b = snapshot_bucket_by_id(after, changed->bid);
        log_err(LOG_ERROR, LOG_FOLDER, store_bucket_verifies(n->store, changed->bid, b != NULL && b->props.checksum.validate_warm_get),
                "checksum.validate_warm_get of bucket %s", changed->bck.name);
}

static bool evicts(const struct bucket *b)
{
        return b != NULL && bucket_tracks_reads(b);
}

static void follow_eviction(struct node *n, const struct snapshot *after, const struct bucket *changed)
{
        if (!evicts(changed))
                return;
        struct err *e = store_bucket_evicts(n->store, changed->bid, evicts(snapshot_bucket_by_id(after, changed->bid)));
        if (e == NULL) /* the cached pieces of cloud objects */
                e = store_bucket_evicts(n->store, FLOW_SHARD_BID, true);
        log_err(LOG_ERROR, LOG_FOLDER, e, "access times of bucket %s", changed->bck.name);
}

static void follow_refetching(struct node *n, const struct snapshot *after, const struct bucket *changed)
{
        if (changed == NULL || !bucket_refetches(changed))
                return;
        const struct bucket *b = snapshot_bucket_by_id(after, changed->bid);
        log_err(LOG_ERROR, LOG_FOLDER, store_bucket_refetches(n->store, changed->bid, b != NULL && bucket_refetches(b)),
                "cache of bucket %s", changed->bck.name);
}

static struct err *follow_bucket(void *arg, const struct bucket *old, const struct bucket *now)
{
        const struct following *f = arg;
        if (old != NULL) {
                drop_destroyed(f->node, old, f->after);
                follow_redundancy(f->node, f->after, old->bid);
        }
        if (now != NULL)
                follow_copies(f->node, f->before, now);
        if (now != NULL && f->before != NULL)
                follow_redundancy(f->node, f->after, now->bid);
        follow_verification(f->node, f->after, old);
        follow_verification(f->node, f->after, now);
        follow_eviction(f->node, f->after, old);
        follow_eviction(f->node, f->after, now);
        follow_refetching(f->node, f->after, old);
        follow_refetching(f->node, f->after, now);
        return NULL;
}

static bool has_one_target(const struct snapshot *s)
{
        return s->placement.n <= 1 && s->earlier_count == 0;
}

/* At the start, and when the second target comes or goes. Otherwise follow_bucket() sees each change. */
static struct err *follow_replicated(struct node *n, const struct snapshot *before, const struct snapshot *after)
{
        if (before != NULL && has_one_target(before) == has_one_target(after))
                return NULL;
        unsigned count = 0;
        AUTO_FREE uint64_t *bids = calloc(after->bucket_count + 1, sizeof(*bids));
        if (bids == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < after->bucket_count; i++)
                if (flow__is_replicated(after, snapshot_bucket_at(after, i)))
                        bids[count++] = snapshot_bucket_at(after, i)->bid;
        return store_set_replicated(n->store, bids, count);
}

/* A disk that is away may have objects of a bucket that is being converted from one copy. */
static void follow_first_copies(struct node *n, const struct snapshot *s)
{
        bool needed = false, away = s->earlier_count > 0 && store_lacks(n->store).may_return;
        for (size_t i = 0; away && !needed && i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                needed = b->props.redundancy > 1 && bucket_copies_at(b, s->earlier[s->earlier_count - 1].epoch) == 1;
        }
        store_set_needs_away(n->store, needed);
}

static bool bucket_name(void *node, uint64_t bid, struct buf *out)
{
        const struct node *n = node;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        char uri[192];
        if (b != NULL)
                buf_printf(out, "%s", bck_text(&b->bck, uri));
        return b != NULL;
}

void flow_follow(struct node *n, const struct snapshot *before, const struct snapshot *after)
{
        if (n->store == NULL)
                return;
        if (before == NULL) {
                store_set_mend(n->store, flow__mend, n);
                flow__chunks_connect(n);
                store_set_bucket_names(n->store, bucket_name, n);
        }
        store_set_epoch(n->store, after->placement.epoch);
        if (n->work != NULL && before != NULL && before->placement.epoch != after->placement.epoch)
                task_wake_at(&n->work->upkeep->fence, clock_mono_ns() + FENCE_LOOK_NS);
        if (!snapshot_needs_migration(after)) /* until then, an earlier release may open these disks again */
                store_note_homes(n->store);
        if (n->work != NULL && before != NULL && before->earlier_count > 0 &&
            after->earlier_count == 0)
                note_running(n, 0);
        follow_tombstones(n, after);
        follow_first_copies(n, after);
        log_err(LOG_ERROR, LOG_FOLDER, flow__note_new_owners(n, after), "disks that were declared lost");
        err_free(snapshot_buckets_diff(before, after, follow_bucket, &(struct following){ n, before, after })); /* it cannot fail */
        log_err(LOG_ERROR, LOG_FOLDER, follow_replicated(n, before, after), "replicated buckets");
}

static struct err *note_bucket(void *arg, uint64_t bid)
{
        struct buf *ids = arg;
        buf_add(ids, &bid, sizeof(bid));
        return buf_err(ids);
}

static int by_id(const void *a, const void *b)
{
        uint64_t x, y;
        memcpy(&x, a, sizeof(x));
        memcpy(&y, b, sizeof(y));
        return (x > y) - (x < y);
}

/* What lies here is listed before the state is brought up to date: whatever it belongs to was made before, so that the
 * state that comes next knows it, or it was destroyed. */
struct err *flow_keep_buckets(struct node *n, int64_t deadline_mono_ns)
{
        AUTO_BUF struct buf ids = BUF_INIT;
        if (n->store == NULL)
                return NULL;
        TRY(store_buckets_each(n->store, note_bucket, &ids));
        TRY(cluster_sync(n->cluster, deadline_mono_ns));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (ids.n > 0)
                qsort(ids.p, ids.n / sizeof(uint64_t), sizeof(uint64_t), by_id);
        for (size_t at = 0; at < ids.n; at += sizeof(uint64_t)) {
                uint64_t bid;
                memcpy(&bid, ids.p + at, sizeof(bid));
                bool again = at > 0 && by_id(ids.p + at - sizeof(bid), &bid) == 0; /* on several disks */
                if (bid != FLOW_SHARD_BID && (bid & BID_LAYOUTS)) /* they go with their bucket */
                        bid &= ~(BID_SLICES | BID_LAYOUTS);
                uint64_t id = bid & ~BID_SLICES;
                const struct bucket *b = snapshot_bucket_by_id(s, id);
                if (again || bid == FLOW_SHARD_BID || (b != NULL && (bid == id ? b->bid : b->coding.id) == id))
                        continue;
                bool keep = false;
                if (b == NULL)
                        TRY(cluster_unknown_report(n->cluster, id, &keep));
                if (keep)
                        continue;
                if (bid != id) {
                        TRY(store_slices_drop(n->store, id));
                        continue;
                }
                log_info("bucket %016lx was deleted while this node was down: deleting its objects", (unsigned long)bid);
                TRY(store_bucket_drop(n->store, bid));
        }
        return NULL;
}

/* flow/repair/pass.c: see pass.h and docs/design/redundancy.md.
 *
 * An attempt walks the buckets for last copies, runs the main walk, and decides whether this target is clean. A walk
 * moves a cursor through phases: first all buckets with one copy, and then the names and the slices of each replicated
 * bucket. The job's backlog says what is still due. Only the main walk shortens the backlog: a phase is due until that
 * walk has covered all of it, and a name is due until all of its holders have it. */
#define LOG_FOLDER "flow"
#include "flow/repair/pass.h"

#include <stdatomic.h>

#include "base/log.h"
#include "flow/repair/copies.h"
#include "flow/repair/count.h"
#include "flow/repair/peers.h"
#include "flow/repair/policy.h"
#include "flow/repair/single.h"
#include "flow/repair/slices.h"
#include "flow/replica/baseline.h"
#include "flow/replica/mend.h"
#include "flow/replica/spare.h"
#include "flow/single/lost_disks.h"
#include "flow/work.h"
#include "store/names.h"
#include "store/slices.h"

#define REPAIR_WORKERS 4u
#define OPEN_WAIT_NS (10 * NS_PER_SEC)
#define LEFT_BYTES_MAX ((size_t)16 << 20) /* of the names in a backlog */
#define PEERS_WAIT_NS (5 * NS_PER_SEC)    /* targets begin a rebalance at different times */
#define REST_FACTOR 9
/* If the two walks must share the time, the walk for last copies gets so many times as much. */
#define LAST_COPIES_FACTOR 3

struct backlog_bucket {
        uint64_t bid;
        struct repair_due names, slices;
};

/* One phase of a walk. The cursor is at its end if `bucket` is the backlog's count. */
struct cursor {
        enum repair_phase phase;
        size_t bucket; /* an index in the backlog; unused in PHASE_SINGLE */
};

struct pass {
        struct node *node;
        const struct snapshot *snap;
        struct repair_backlog *backlog;
        struct repair_step step; /* what all steps share */
        struct repair_memory memory;
        struct roll_call roll;
        struct flow_moved sum;
        uint64_t single_left; /* of sum.left, in buckets with one copy */
        bool stuck;           /* a repair has failed */
};

static bool is_replicated(const struct pass *p, const struct bucket *b)
{
        return p->snap->target != NULL && flow__is_replicated(p->snap, b);
}

static bool is_delayed(struct node *n, const struct snapshot *s, const struct bucket *b,
                       const struct roll_call *roll)
{
        return !roll->doubtful && flow_repair_begins_in(n, s, b) > 0;
}

/* The conversion of the old erasure coding needs every placement in which that was not repaired. */
static bool awaits_conversion(const struct bucket *b)
{
        return bucket_is_coded(b);
}

/* For the health report. */
static void note_stuck(struct node *n, const struct snapshot *s, uint64_t bid)
{
        atomic_store(&n->work->stuck_bid, bid);
        atomic_store(&n->work->stuck_epoch, s->placement.epoch);
}

/* The other targets' passes restore what this node has lost, but only the names that they have. */
static bool awaits_target(const struct snapshot *s, const struct bucket *b,
                          const struct roll_call *roll)
{
        const char *missing = roll->reports[0].doubtful
                                      ? flow__uncovered(s, b, roll->reports, roll->targets)
                                      : NULL;
        if (missing != NULL)
                log_warn("the repair of bucket %s waits for target %s or its disk: some objects "
                         "may have no other copy",
                         b->bck.name, missing);
        return missing != NULL;
}

/* ---- what is due ---- */

static void free_buckets(struct repair_backlog *backlog)
{
        for (size_t i = 0; i < backlog->count; i++) {
                buf_fini(&backlog->buckets[i].names.names);
                buf_fini(&backlog->buckets[i].slices.names);
        }
        /* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the only pointer to it is cleared below */
        free(backlog->buckets);
        backlog->buckets = NULL;
        backlog->count = 0;
}

void flow_backlog_fini(struct repair_backlog *backlog)
{
        free_buckets(backlog);
        memset(backlog, 0, sizeof(*backlog));
}

static int by_bid(const void *a, const void *b)
{
        uint64_t x = ((const struct backlog_bucket *)a)->bid,
                 y = ((const struct backlog_bucket *)b)->bid;
        return (x > y) - (x < y);
}

/* Gives the backlog the buckets of the snapshot. Everything is due in a bucket that is new to the backlog. */
static struct err *list_buckets(struct pass *p)
{
        struct repair_backlog *c = p->backlog;
        size_t count = p->snap->bucket_count;
        struct backlog_bucket *buckets = calloc(count + 1, sizeof(*buckets));
        if (buckets == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < count; i++) {
                const struct bucket *b = snapshot_bucket_at(p->snap, i);
                struct backlog_bucket fresh = { b->bid, { .all = true }, { .all = true } };
                struct backlog_bucket *known =
                        c->count > 0 ? bsearch(&fresh, c->buckets, c->count, sizeof(fresh), by_bid)
                                     : NULL;
                buckets[i] = known != NULL ? *known : fresh;
                if (known != NULL)
                        *known = fresh;
                else if (!is_replicated(p, b))
                        c->single_done = false;
        }
        qsort(buckets, count, sizeof(*buckets), by_bid);
        free_buckets(c);
        c->buckets = buckets;
        c->count = count;
        return NULL;
}

static struct err *read_basis(struct pass *p, struct backlog_basis *ret)
{
        struct store *store = p->node->store;
        char path[STORE_PATH_MAX];
        *ret = (struct backlog_basis){ .epoch = p->snap->placement.epoch,
                                       .losses = store_losses(store),
                                       .lacks = store_lacks(store).losses,
                                       .joined = store_disks_joined(store),
                                       .away = store_away(store, path) };
        if (p->node->work != NULL)
                TRY(flow__baseline_begin(p->node, p->snap, &ret->baseline));
        for (size_t i = 0; i < p->snap->bucket_count && p->roll.reports == NULL; i++)
                if (is_replicated(p, snapshot_bucket_at(p->snap, i)))
                        TRY(flow__roll_call(p->node, p->snap, snapshot_bucket_at(p->snap, i),
                                            &p->roll));
        for (unsigned i = 0; p->roll.reports != NULL && i < p->roll.targets; i++)
                if (p->roll.reports[i].doubtful)
                        ret->doubts += placement_digest(str_of(p->roll.reports[i].target)) +
                                       p->roll.reports[i].disk_away;
        return NULL;
}

/* No other rebalance starts while this one runs, so it must also repair a disk that any target has lost meanwhile. A
 * roll call does not show the second lost disk of one target, so the backlog is then renewed by time. */
static struct err *renew_backlog(struct pass *p)
{
        struct repair_backlog *c = p->backlog;
        struct backlog_basis now;
        TRY(read_basis(p, &now));
        if (memcmp(&now, &c->basis, sizeof(now)) != 0 ||
            (now.doubts != 0 && clock_mono_ns() >= c->expires_ns)) {
                flow_backlog_fini(c);
                c->basis = now;
                if (now.baseline != 0)
                        log_info("the rebalance compares only the objects that changed after epoch "
                                 "%lu",
                                 (unsigned long)now.baseline);
        }
        return list_buckets(p);
}

/* ---- the cursor ---- */

static const struct cursor first_phase = { .phase = PHASE_SINGLE };

static bool is_at_end(const struct pass *p, struct cursor c)
{
        return c.phase != PHASE_SINGLE && c.bucket == p->backlog->count;
}

static struct cursor next_phase(struct cursor c)
{
        if (c.phase == PHASE_NAMES)
                return (struct cursor){ PHASE_SLICES, c.bucket };
        return (struct cursor){ PHASE_NAMES, c.phase == PHASE_SINGLE ? 0 : c.bucket + 1 };
}

/* Returns the first phase in place of the end. */
static struct cursor wrap(const struct pass *p, struct cursor c)
{
        return is_at_end(p, c) ? first_phase : c;
}

static size_t count_phases(const struct pass *p)
{
        return 1 + 2 * p->backlog->count;
}

static struct repair_position start_of(const struct pass *p, struct cursor c)
{
        uint64_t bid = c.phase == PHASE_SINGLE ? 0 : p->backlog->buckets[c.bucket].bid;
        return (struct repair_position){ .phase = c.phase, .bid = bid };
}

/* Returns the cursor of a saved position. If the position's bucket is gone, both move to the next bucket. After the
 * last bucket, the cursor is at its end and the position is the beginning. */
static struct cursor seek(const struct pass *p, struct repair_position *at)
{
        const struct repair_backlog *backlog = p->backlog;
        struct cursor c = { .phase = PHASE_NAMES };
        if (at->phase == PHASE_SINGLE)
                return first_phase;
        while (!is_at_end(p, c) && backlog->buckets[c.bucket].bid < at->bid)
                c.bucket++;
        if (!is_at_end(p, c) && backlog->buckets[c.bucket].bid == at->bid)
                c.phase = at->phase;
        else
                *at = start_of(p, wrap(p, c));
        return c;
}

/* Returns the bucket with this index in the backlog if that bucket is replicated, and otherwise null. */
static const struct bucket *replicated_bucket(const struct pass *p, size_t index)
{
        const struct bucket *b = snapshot_bucket_by_id(p->snap, p->backlog->buckets[index].bid);
        return b != NULL && is_replicated(p, b) ? b : NULL;
}

static struct repair_due *due_at(const struct pass *p, struct cursor c)
{
        ASSERT(c.phase != PHASE_SINGLE && !is_at_end(p, c));
        struct backlog_bucket *b = &p->backlog->buckets[c.bucket];
        return c.phase == PHASE_NAMES ? &b->names : &b->slices;
}

static bool is_due(const struct repair_due *due)
{
        return due->all || due->names.n > 0;
}

/* Walks a range of a replicated bucket's names or slices. The step's position, if any, follows the walk. */
static struct err *run_step(struct pass *p, struct cursor c, struct repair_step *step)
{
        if (step->position != NULL) {
                *step->position = start_of(p, c);
                flow__step_advance(step, step->range.from);
        }
        return c.phase == PHASE_NAMES ? flow__copies_step(step) : flow__slices_step(step);
}

/* ---- last copies ---- */

/* A digest of the targets that are down, lost or doubtful, or 0 if there are fewer than two. */
static uint64_t digest_failures(const struct pass *p)
{
        const struct snapshot *s = p->snap;
        uint64_t failed[64], sum = 0; /* further ones do not change the digest */
        unsigned count = 0;
        for (unsigned i = 0; i < p->roll.targets && count < ARRAY_LEN(failed); i++)
                if (p->roll.reports[i].doubtful)
                        failed[count++] = placement_digest(str_of(p->roll.reports[i].target));
        for (const struct placement *e = s->earlier; e < s->earlier + s->earlier_count; e++)
                for (unsigned k = 0; k < e->n && count < ARRAY_LEN(failed); k++) {
                        const struct cluster_member *m = snapshot_member(s, str_of(e->ids[k]));
                        bool counts = m != NULL ? !m->up && e->pending[k]
                                                : e->departed == NULL || !e->departed[k];
                        for (unsigned seen = 0; counts && seen < count; seen++)
                                counts = failed[seen] != e->digests[k];
                        if (counts)
                                failed[count++] = e->digests[k];
                }
        for (unsigned i = 0; i < count; i++)
                sum += failed[i];
        return count > 1 ? sum : 0;
}

/* Walks from the saved position to the last phase. Names that fail are left to the main walk. */
static struct err *walk_last_copies(struct pass *p)
{
        struct repair_position from = p->memory.last_copies.at;
        for (struct cursor c = seek(p, &from); !is_at_end(p, c); c = next_phase(c), from.n = 0) {
                struct repair_step step = p->step;
                step.bucket = c.phase != PHASE_SINGLE ? replicated_bucket(p, c.bucket) : NULL;
                step.range.from = (struct str){ from.key, from.n };
                step.position = &p->memory.last_copies.at;
                step.last_copies = true;
                if (step.bucket != NULL && !is_delayed(p->node, p->snap, step.bucket, &p->roll))
                        TRY(run_step(p, c, &step));
        }
        p->memory.last_copies.at = start_of(p, first_phase);
        p->sum.left = 0;
        return NULL;
}

/* The walk for last copies runs once for each set of failures, however many epochs that takes. If that walk began again
 * in each epoch, the main walk might never run. The end of a bucket's delay counts like a further failure. */
static void plan_last_copies(struct pass *p)
{
        struct last_copies *walk = &p->memory.last_copies;
        uint64_t failures = p->roll.reports != NULL ? digest_failures(p) : 0;
        for (size_t i = 0; failures != 0 && i < p->backlog->count; i++) {
                const struct bucket *b = replicated_bucket(p, i);
                failures += b != NULL && is_delayed(p->node, p->snap, b, &p->roll);
        }
        if (failures == 0 || walk->walks_left == 0)
                *walk = (struct last_copies){ .failures = walk->failures };
        if (failures != 0 && failures != walk->failures) {
                walk->prolonged = walk->walks_left > 0;
                /* A walk that is under way has passed names which the new failure may concern. */
                walk->walks_left = walk->at.phase == PHASE_SINGLE ? 1 : 2;
        }
        walk->failures = failures;
}

static struct err *repair_last_copies(struct pass *p)
{
        struct last_copies *walk = &p->memory.last_copies;
        int64_t began = clock_mono_ns();
        bool walks = walk->walks_left > 0;
        struct err *e = NULL;
        while (walk->walks_left > 0 && (e = walk_last_copies(p)) == NULL)
                walk->walks_left--;
        if (walk->prolonged)
                walk->owed_ns += (clock_mono_ns() - began) / LAST_COPIES_FACTOR;
        TRY(e);
        mutex_lock(&p->node->work->lock);
        p->memory.last_copies_epoch = p->snap->placement.epoch;
        p->node->work->repair = p->memory;
        mutex_unlock(&p->node->work->lock);
        /* This target's other copies would compete with the last copies of slower targets. */
        int64_t now = clock_mono_ns();
        return walks ? flow__await_last_copies(&p->step, now + (now - began) + PEERS_WAIT_NS)
                     : NULL;
}

/* ---- the main walk ---- */

/* Objects that have moved are gone, so the walk from the beginning needs no end before `from`. */
static struct err *visit_single(struct pass *p, const struct repair_position *from)
{
        struct repair_step step = p->step;
        uint64_t before = p->sum.left;
        bool whole = from->bid == 0 && from->n == 0;
        if (p->backlog->single_done)
                return NULL;
        p->memory.main_walk = *from;
        step.position = &p->memory.main_walk;
        step.range.from = (struct str){ from->key, from->n };
        TRY(flow__single_step(&step));
        p->single_left += p->sum.left - before;
        p->backlog->single_done = whole && p->sum.left == before;
        return NULL;
}

/* Walks the due names in a range of a phase, and adds those that fail to *left. *ret_walked is false if nothing was due,
 * or if the bucket's repair is delayed. */
static struct err *visit(struct pass *p, struct cursor c, struct walk_range range,
                         struct repair_due *left, bool *ret_walked)
{
        struct repair_step step = p->step;
        const struct bucket *b = replicated_bucket(p, c.bucket);
        const struct repair_due *due = due_at(p, c);
        *ret_walked = false;
        if (b == NULL || !is_due(due))
                return NULL;
        if (c.phase == PHASE_NAMES)
                TRY(flow__roll_call(p->node, p->snap, b, &p->roll));
        if (is_delayed(p->node, p->snap, b, &p->roll))
                return NULL;
        step.bucket = b;
        step.range = due->all ? range : (struct walk_range){ .only = buf_str(&due->names) };
        if (b->redundancy_before[0].epoch <= p->backlog->basis.baseline)
                step.range.baseline = p->backlog->basis.baseline;
        step.position = due->all ? &p->memory.main_walk : NULL;
        step.left = left;
        step.left_max = LEFT_BYTES_MAX / count_phases(p);
        TRY(run_step(p, c, &step));
        if (step.failures > 0)
                note_stuck(p->node, p->snap, b->bid);
        p->stuck |= step.failures > 0;
        *ret_walked = true;
        return NULL;
}

static void due_fini(struct repair_due *due)
{
        buf_fini(&due->names);
}
#define AUTO_DUE __attribute__((cleanup(due_fini)))

/* Visits the last or only range of a phase. Afterwards only *left is due in that phase. */
static struct err *finish_phase(struct pass *p, struct cursor c, struct str to,
                                struct repair_due *left)
{
        bool walked;
        TRY(visit(p, c, (struct walk_range){ .to = to }, left, &walked));
        if (walked) {
                struct repair_due old = *due_at(p, c);
                *due_at(p, c) = *left;
                *left = old;
        }
        return NULL;
}

static struct err *visit_whole(struct pass *p, struct cursor c)
{
        AUTO_DUE struct repair_due left = { .all = false };
        const struct repair_position beginning = start_of(p, first_phase);
        return c.phase == PHASE_SINGLE ? visit_single(p, &beginning)
                                       : finish_phase(p, c, STR_NONE, &left);
}

/* Visits every phase, from the saved position on, and wraps around. If the position is inside a phase, that phase is
 * visited in two parts: the names from the position on come first, and the names before the position come last. */
static struct err *run_main_walk(struct pass *p)
{
        AUTO_DUE struct repair_due left = { .all = false };
        struct repair_position start = p->memory.main_walk;
        const struct cursor first = wrap(p, seek(p, &start));
        const struct str key = { start.key, start.n };
        bool single = first.phase == PHASE_SINGLE, walked = false;
        bool split = single ? start.bid != 0 : key.n > 0 && due_at(p, first)->all;
        if (!split)
                TRY(visit_whole(p, first));
        else if (single)
                TRY(visit_single(p, &start));
        else
                TRY(visit(p, first, (struct walk_range){ .from = key }, &left, &walked));
        struct cursor c = first;
        for (size_t i = 1; i < count_phases(p); i++) {
                c = wrap(p, next_phase(c));
                TRY(visit_whole(p, c));
        }
        if (split && single)
                TRY(visit_whole(p, first));
        return walked ? finish_phase(p, first, key, &left) : NULL;
}

/* A time slice of the main walk. The slice ends when its time is up and the walk has made progress. */
struct time_slice {
        struct pass *pass;
        struct repair_step step; /* the pass's own */
        struct repair_position from;
        int64_t end_ns;
        bool over;
};

static bool slice_goes_on(void *arg, const struct flow_moved *so_far)
{
        struct time_slice *t = arg;
        const struct repair_position *a = &t->from, *b = &t->pass->memory.main_walk;
        if (t->step.go_on != NULL && !t->step.go_on(t->step.arg, so_far))
                return false;
        t->over = clock_mono_ns() >= t->end_ns &&
                  (a->phase != b->phase || a->bid != b->bid ||
                   !str_eq((struct str){ a->key, a->n }, (struct str){ b->key, b->n }));
        return !t->over;
}

/* Gives the main walk the time that is owed to it. Otherwise the main walk would never begin while the failures change
 * faster than the walk for last copies ends. */
static struct err *run_main_walk_briefly(struct pass *p)
{
        int64_t *owed_ns = &p->memory.last_copies.owed_ns, began = clock_mono_ns();
        struct time_slice t = { p, p->step, p->memory.main_walk, began + *owed_ns, false };
        if (*owed_ns <= 0)
                return NULL;
        p->step.go_on = slice_goes_on;
        p->step.arg = &t;
        struct err *e = run_main_walk(p);
        p->step = t.step;
        p->sum.left = p->single_left = 0; /* the full main walk counts those names again */
        *owed_ns = e != NULL ? *owed_ns - (clock_mono_ns() - began) : 0;
        if (!t.over || err_code(e) != ERR_CANCELLED)
                return e;
        err_free(e);
        return NULL;
}

/* ---- clean or not ---- */

/* Counts the reasons why the repair of replicated buckets is incomplete. Names that failed in this attempt are counted
 * elsewhere. */
static uint64_t count_waiting(struct pass *p)
{
        uint64_t waiting = 0;
        bool unwalked = false;
        for (size_t i = 0; i < p->backlog->count; i++) {
                const struct backlog_bucket *due = &p->backlog->buckets[i];
                const struct bucket *b = replicated_bucket(p, i);
                if (b == NULL)
                        continue;
                unwalked |= due->names.all || due->slices.all;
                waiting += awaits_target(p->snap, b, &p->roll) || is_due(&due->names) ||
                           is_due(&due->slices);
        }
        if (!unwalked)
                p->memory.main_walk = start_of(p, first_phase);
        for (size_t i = 0; i < p->snap->bucket_count; i++)
                waiting += awaits_conversion(snapshot_bucket_at(p->snap, i));
        return waiting;
}

/* What lies on a disk that is away belongs elsewhere now, and others keep tombstones until it has come back or was given up. */
static struct err *account_for_disks(struct pass *p)
{
        char path[STORE_PATH_MAX];
        const struct cluster_node *own = p->snap->target;
        if (own == NULL || !snapshot_is_pending(p->snap, str_of(own->id)))
                return NULL;
        if (store_away(p->node->store, path)) {
                if (p->sum.left == 0 && flow_repairs_a_disk(p->node, p->snap))
                        return err_static(ERR_MOUNTPATH_NOT_FOUND);
                p->sum.left++;
                log_warn("the rebalance waits for the disk at %s: bring it back, or declare it "
                         "lost (orlop mountpath detach %s)",
                         path, path);
        }
        TRY(flow__note_new_owners(p->node, p->snap));
        struct err *e = p->sum.left == 0
                                ? store_rebalanced(p->node->store, p->backlog->basis.joined)
                                : NULL;
        if (err_code(e) != ERR_BUSY)
                return e;
        err_free(e);
        flow_backlog_fini(p->backlog);
        p->sum.left++;
        return NULL;
}

/* A target is clean when all names that it has of replicated buckets are on their holders. What lost disks held of its
 * own keys in those buckets is here again then. */
static struct err *conclude(struct pass *p)
{
        const struct backlog_basis basis = p->backlog->basis;
        uint64_t waiting = count_waiting(p);
        p->sum.left = MAX(p->sum.left, p->single_left + waiting);
        if (p->node->work != NULL && p->sum.left == 0) {
                struct err *e =
                        flow__baseline_end(p->node, p->snap, basis.baseline, p->step.go_on != NULL);
                if (e != NULL) {
                        flow_backlog_fini(p->backlog);
                        return e;
                }
        }
        if (basis.losses != 0 && p->sum.left == p->single_left)
                store_losses_whole(p->node->store, basis.losses);
        return account_for_disks(p);
}

static struct err *run_attempt(struct pass *p)
{
        int64_t began = clock_mono_ns();
        TRY(flow__space_limit_new(p->snap, &p->step.limit));
        TRY(renew_backlog(p));
        if (p->node->work != NULL) {
                plan_last_copies(p);
                TRY(run_main_walk_briefly(p));
                TRY(repair_last_copies(p));
        }
        TRY(run_main_walk(p));
        if (p->backlog->expires_ns == 0)
                p->backlog->expires_ns = clock_mono_ns() + REST_FACTOR * (clock_mono_ns() - began);
        if (p->node->work != NULL && !p->stuck)
                note_stuck(p->node, p->snap, 0);
        return conclude(p);
}

struct err *flow_rebalance_attempt(struct node *n, struct repair_backlog *backlog, uint64_t epoch,
                                   unsigned workers, flow_go_on_fn *go_on, void *arg,
                                   struct flow_moved *ret)
{
        if (n->store == NULL) {
                *ret = (struct flow_moved){ 0, 0, 0 };
                return NULL;
        }
        /* Open: every gate of an older epoch is closed and empty, here too, so the walk meets all there is. */
        TRY(cluster_wait_open(n->cluster, epoch, clock_mono_ns() + OPEN_WAIT_NS));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (s->placement.epoch != epoch)
                return err_new(ERR_CONFLICT, "epoch %lu is outdated", (unsigned long)epoch);
        struct pass p = { .node = n, .snap = s, .backlog = backlog };
        p.step = (struct repair_step){ .node = n,
                                       .snap = s,
                                       .workers = MAX(1u, MIN(workers, STEP_WORKERS_MAX)),
                                       .go_on = go_on,
                                       .arg = arg,
                                       .sum = &p.sum };
        if (n->work != NULL) {
                LOCK_SCOPE(&n->work->lock);
                p.memory = n->work->repair;
        }
        struct err *e = run_attempt(&p);
        if (n->work != NULL) {
                LOCK_SCOPE(&n->work->lock);
                if (p.memory.last_copies_epoch >=
                    n->work->repair.last_copies_epoch) /* a later rebalance may have begun */
                        n->work->repair = p.memory;
        }
        free(p.step.limit);
        flow_roll_call_fini(&p.roll);
        if (e == NULL)
                *ret = p.sum;
        return e;
}

struct err *flow_rebalance_pass(struct node *n, uint64_t epoch, unsigned workers,
                                flow_go_on_fn *go_on, void *arg, struct flow_moved *ret)
{
        AUTO_BACKLOG struct repair_backlog backlog = { .count = 0 };
        return flow_rebalance_attempt(n, &backlog, epoch, workers, go_on, arg, ret);
}

/* ---- outside a rebalance ---- */

struct err *flow_code_bucket(struct node *n, const struct snapshot *s, const struct bucket *b,
                             struct roll_call *roll, unsigned workers, flow_go_on_fn *go_on,
                             void *arg, struct flow_moved *ret)
{
        AUTO_FREE struct space_limit *limit = NULL;
        *ret = (struct flow_moved){ .left = awaits_conversion(b) };
        if (n->store == NULL || s->target == NULL || !flow__is_replicated(s, b))
                return NULL;
        TRY(flow__roll_call(n, s, b, roll));
        ret->left = is_delayed(n, s, b, roll);
        if (ret->left > 0)
                return NULL;
        TRY(flow__space_limit_new(s, &limit));
        struct repair_step step = { .node = n,
                                    .snap = s,
                                    .bucket = b,
                                    .workers = workers,
                                    .go_on = go_on,
                                    .arg = arg,
                                    .limit = limit,
                                    .sum = ret };
        TRY(flow__copies_step(&step));
        TRY(flow__slices_step(&step));
        if (step.failures > 0 || atomic_load(&n->work->stuck_bid) == b->bid)
                note_stuck(n, s, step.failures > 0 ? b->bid : 0);
        ret->left += awaits_target(s, b, roll);
        return NULL;
}

struct err *flow_replica_repair(struct node *n, uint64_t bid, flow_go_on_fn *go_on, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ROLL_CALL struct roll_call roll = { 0 };
        struct err *left = NULL;
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                struct flow_moved moved = { 0, 0, 0 };
                if ((bid != 0 && b->bid != bid) || !flow__is_replicated(s, b) ||
                    !snapshot_bucket_is_settled(s, b->bid))
                        continue;
                struct err *e =
                        flow_code_bucket(n, s, b, &roll, REPAIR_WORKERS, go_on, arg, &moved);
                if (err_code(e) == ERR_CONFLICT) { /* the next epoch's rebalance does it */
                        err_free(err_first(e, left));
                        return NULL;
                }
                if (e != NULL)
                        return err_first(e, left);
                if (moved.left > 0)
                        flow__repair_soon(n, s, b);
                if (moved.left > 0 && left == NULL)
                        left = err_new(ERR_UNAVAILABLE,
                                       "copies of %lu objects in bucket %s could not be repaired: "
                                       "see the log",
                                       (unsigned long)moved.left, b->bck.name);
        }
        return left;
}

struct err *flow__repair_due(struct node *n, flow_go_on_fn *go_on, void *arg)
{
        uint64_t bid = atomic_exchange(&n->work->repair_bid, 0);
        return bid != 0 ? flow_replica_repair(n, bid == SEVERAL_BUCKETS ? 0 : bid, go_on, arg)
                        : NULL;
}

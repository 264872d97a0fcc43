/* flow/repair/copies.c: see copies.h.
 *
 * Revisions are compared in batches, so a name that is in order costs no write and no call of its own.
 * For any other name the owner does the work (sync.c), whichever holder noticed it. Small objects
 * are repaired in bulk, so that they share their calls. */
#define LOG_FOLDER "flow"
#include "flow/repair/copies.h"

#include <stdatomic.h>

#include "base/log.h"
#include "flow/layout/calls.h"
#include "flow/own/bulk.h"
#include "flow/own/claim.h"
#include "flow/own/gate.h"
#include "flow/own/pace.h"
#include "flow/repair/peers.h"
#include "flow/repair/walk.h"
#include "flow/replica/grouped.h"
#include "flow/replica/install.h"
#include "flow/replica/placeholder.h"
#include "flow/replica/predecessor.h"
#include "flow/replica/sources.h"
#include "flow/replica/sync.h"
#include "flow/work.h"
#include "net/rpc_bulk_wire.h"
#include "os/clock.h"
#include "store/put_group.h"

#define LOCK_WAIT_NS (10 * NS_PER_SEC)
#define REPORT_NS (200 * NS_PER_MS)
#define BULK_NAMES RPC_BULK_MAX
#define BULK_NAMES_BESIDE_CLIENTS 8u
/* The files of one bulk. Their bytes follow its duration, because many targets may be sending to one slow disk. */
#define BULK_BYTES_LEAST ((uint64_t)256 << 10)
#define BULK_BYTES_FIRST ((uint64_t)4 << 20)
#define BULK_BYTES_BESIDE_CLIENTS ((uint64_t)1 << 20)
#define BULK_SLOW_NS (2 * NS_PER_SEC)
#define LOGGED_MAX 5u /* failures of one pass */

enum action {
        SYNC = 1,    /* a holder lacks the revision, or it is not confirmed */
        DROP = 2,    /* this node is no holder */
        RECOUNT = 4, /* the owner has changed, and quotas count an object at its owner */
        CONVERT = 8, /* a version is not in the shape that the bucket asks for */
        CLEAR = 16,  /* this node has a placeholder */
        LAST = 32,   /* one copy is left, so no limit holds the repair back */
};

struct pass {
        struct repair_step *step;
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        bool recount;      /* no target is down: the share of one that is stays in the quotas */
        bool old_slices;   /* the names come from there, not from records */
        int64_t report_ns; /* clock_mono of the next call of go_on */
        uint64_t bulk_bytes;

        /* A chunk of the batch; its workers share it. */
        const struct walk_name *names;
        unsigned n;
        unsigned char actions[STEP_CHUNK];
        bool is_left[STEP_CHUNK];
        unsigned due[STEP_CHUNK]; /* the names that have actions */
        const unsigned *bulk;     /* those that are being repaired in bulk */
        atomic_bool cancelled;
        _Atomic uint64_t objects, bytes, left, failures;
};

/* ---- one name ---- */

/* Whether all current holders have one confirmed revision that is at least as high as this node's. */
static bool is_in_order(const struct pass *p, const struct walk_name *name, uint64_t digest)
{
        const struct placement *now = &p->snap->placement;
        const struct replica_report *own = name->reports, *first = NULL;
        struct holders h = flow__holders(now, p->bucket, digest);
        for (unsigned k = 0; k < h.n; k++) {
                const struct replica_report *r = flow__walk_report(name, now->ids[h.at[k]]);
                if (first == NULL)
                        first = r;
                if (r == NULL || r->unconfirmed || r->deferred ||
                    revision_cmp(r->revision, first->revision) != 0 || r->rows != first->rows)
                        return false;
        }
        return first != NULL && revision_cmp(first->revision, own->revision) >= 0;
}

static bool is_at_owner(const struct pass *p, const struct walk_name *name, uint64_t digest)
{
        const struct placement *now = &p->snap->placement;
        const struct replica_report *r =
                flow__walk_report(name, now->ids[placement_owner(now, digest)]);
        return r != NULL && r->revision.stamp.hlc != 0;
}

static const struct replica_report *highest(const struct walk_name *name)
{
        const struct replica_report *best = name->reports;
        for (unsigned k = 1; k < name->targets; k++)
                if (revision_cmp(name->reports[k].revision, best->revision) > 0)
                        best = &name->reports[k];
        return best;
}

static bool is_copy_of(const struct replica_report *r, const struct replica_report *best)
{
        return r != NULL && !r->deferred &&
               stamp_cmp(r->revision.stamp, best->revision.stamp) == 0 && r->rows == best->rows;
}

static bool has_last_copy(const struct walk_name *name)
{
        const struct replica_report *best = highest(name);
        unsigned copies = 0;
        for (unsigned k = 0; k < name->targets; k++)
                copies += is_copy_of(&name->reports[k], best);
        return copies <= 1;
}

static unsigned plan(const struct pass *p, const struct walk_name *name, bool outdated)
{
        const struct snapshot *s = p->snap;
        uint64_t digest = snapshot_digest(p->bucket, name->name);
        unsigned actions = is_in_order(p, name, digest) ? 0
                           : has_last_copy(name)        ? SYNC | LAST
                                                        : SYNC;
        if (p->step->last_copies)
                return actions & LAST ? actions : 0;
        if (p->old_slices)
                return actions == 0 && is_at_owner(p, name, digest) ? 0 : actions | SYNC | CONVERT;
        if (name->reports->placeholder)
                return actions | SYNC | CLEAR;
        if (name->misshapen)
                actions |= CONVERT;
        if (!flow__holds(&s->placement, p->bucket, digest, s->target->id))
                return actions | DROP | (outdated ? SYNC : 0);
        bool miscounted = snapshot_owns(s, digest) ? name->backup : name->counted;
        return actions | (miscounted && p->recount ? RECOUNT : 0);
}

/* Whether the repair would bring data to a target that takes only last copies. */
static bool is_held_back(const struct pass *p, const struct walk_name *name, unsigned actions)
{
        const struct placement *now = &p->snap->placement;
        if (p->step->limit == NULL || (actions & (SYNC | LAST)) != SYNC)
                return false;
        const struct replica_report *best = highest(name);
        struct holders h = flow__holders(now, p->bucket, snapshot_digest(p->bucket, name->name));
        for (unsigned k = 0; k < h.n && !best->tombstone; k++)
                if (!is_copy_of(flow__walk_report(name, now->ids[h.at[k]]), best) &&
                    flow__is_at_limit(p->step, now->ids[h.at[k]]))
                        return true;
        return false;
}

/* Installing a copy over itself marks its rows as the owner's or as a backup. */
static struct err *recount(struct node *n, const struct snapshot *s, const struct bucket *b,
                           struct str name)
{
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(flow__local_rows(n, b->bid, name, bucket_versions(&b->props) == VERSIONS_OFF, &a,
                             &state));
        const struct obj_meta *head = &state.rows[0].meta;
        struct install_options o = { .unconfirmed = head->unconfirmed, .checked = head->epoch };
        return head->stamp.hlc != 0 ? flow__replica_install(n, s, b, &state, &o) : NULL;
}

/* `own` is the revision that this node had when the actions were chosen. See flow__replica_sync() for ret_copied. */
static struct err *act(struct node *n, const struct snapshot *s, const struct bucket *b,
                       struct str name, struct revision own, unsigned actions, bool *ret_copied)
{
        struct revision placed = own;
        struct flow_claim claim;
        if (actions & SYNC)
                TRY(flow__replica_sync(n, s, b, name, &placed, ret_copied));
        if (revision_cmp(placed, own) < 0)
                return err_new(ERR_UNAVAILABLE, "the owner has not seen this target's copy");
        if (actions & CONVERT)
                TRY(flow__ask_conversion(n, s, b, name));
        if (!(actions & (DROP | RECOUNT | CLEAR)))
                return NULL;
        if ((actions & DROP) && flow__is_losing_copies(s, b))
                TRY(flow__verify_holders(n, s, b, name));
        TRY(flow__claim(n, b->bid, name, clock_mono_ns() + LOCK_WAIT_NS, &claim));
        struct err *e = actions & CLEAR  ? flow__placeholder_clear(n, s, b->bid, name)
                        : actions & DROP ? flow__replica_drop(n, s, b, name, own)
                                         : recount(n, s, b, name);
        flow__unclaim(n, &claim);
        return e;
}

struct err *flow__replica_place(struct node *n, const struct snapshot *s, const struct bucket *b,
                                struct str name)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 512, 0);
        TRY(flow__local_row(n, b->bid, name, &a, &head));
        bool holder = flow__holds(&s->placement, b, snapshot_digest(b, name), s->target->id);
        return act(n, s, b, name, obj_revision(&head), holder ? SYNC : SYNC | DROP, NULL);
}

/* ---- a pass ---- */

static bool is_current(const struct pass *p)
{
        return flow__is_newest_epoch(p->node, p->snap->placement.epoch);
}

static struct flow_moved so_far(struct pass *p)
{
        return (struct flow_moved){ atomic_load(&p->objects), atomic_load(&p->bytes),
                                    atomic_load(&p->left) };
}

static void report(struct pass *p)
{
        struct flow_moved moved = so_far(p);
        if (p->step->go_on != NULL && !p->step->go_on(p->step->arg, &moved))
                atomic_store(&p->cancelled, true);
        p->report_ns = clock_mono_ns() + REPORT_NS;
}

static void repair_name(struct pass *p, unsigned i)
{
        const struct walk_name *name = &p->names[i];
        const struct replica_report *own = name->reports;
        bool copied = false; /* all holders come across a name, and only one of them counts it */
        p->is_left[i] = true;
        if (atomic_load(&p->cancelled) || !is_current(p) || is_held_back(p, name, p->actions[i]))
                return;
        struct err *e =
                act(p->node, p->snap, p->bucket, name->name, own->revision, p->actions[i], &copied);
        if ((copied || (e == NULL && p->actions[i] & CONVERT)) && own->object) {
                atomic_fetch_add(&p->objects, 1);
                atomic_fetch_add(&p->bytes, own->size);
        }
        p->is_left[i] = e != NULL;
        if (e != NULL && atomic_fetch_add(&p->failures, 1) < LOGGED_MAX && is_current(p))
                log_err(LOG_WARN, LOG_FOLDER, e, "%s/" STR_FMT " is not on all of its targets yet",
                        p->bucket->bck.name, STR_ARG(name->name));
        else
                err_free(e);
}

static void work(void *arg, unsigned k, bool first)
{
        struct pass *p = arg;
        if (first && clock_mono_ns() >= p->report_ns) /* a batch of large objects takes minutes */
                report(p);
        repair_name(p, p->due[k]);
}

static void work_in_bulk(void *arg, unsigned k)
{
        struct pass *p = arg;
        repair_name(p, p->bulk[k]);
}

static uint64_t largest_size(const struct walk_name *name)
{
        uint64_t size = 0;
        for (unsigned k = 0; k < name->targets; k++)
                size = MAX(size, name->reports[k].size);
        return size;
}

/* Whether one message carries the whole name, whichever target has its latest revision. */
static bool is_small(const struct pass *p, unsigned i)
{
        const struct walk_name *name = &p->names[i];
        for (unsigned k = 0; k < name->targets; k++)
                if (name->reports[k].rows != 0)
                        return false;
        return (p->actions[i] & (SYNC | CONVERT)) == SYNC &&
               largest_size(name) <= flow__bulk_repair_max(p->node, p->snap);
}

/* How many of these names are repaired together. */
static unsigned bulk_length(const struct pass *p, const unsigned *names, unsigned count)
{
        bool beside_clients = flow_clients_active(p->node);
        uint64_t in_files = 0, in_records = 0;
        uint64_t most = MIN(p->bulk_bytes, beside_clients ? BULK_BYTES_BESIDE_CLIENTS : UINT64_MAX);
        count = MIN(count, beside_clients ? BULK_NAMES_BESIDE_CLIENTS : BULK_NAMES);
        for (unsigned i = 0; i < count; i++) {
                uint64_t size = largest_size(&p->names[names[i]]);
                *(size > store_small_max(p->node->store) ? &in_files : &in_records) += size;
                if (i > 0 && (in_files > most || in_records > RPC_BULK_RECORDS_MAX))
                        return i;
        }
        return count;
}

/* Names of one kind are repaired together, so that the files for one target make large groups. */
enum kind { OWNED, OWNER_LACKS, OWNER_HAS };

static enum kind kind_of(const struct pass *p, const struct walk_name *name)
{
        uint64_t digest = snapshot_digest(p->bucket, name->name);
        return snapshot_owns(p->snap, digest) ? OWNED
               : is_at_owner(p, name, digest) ? OWNER_HAS
                                              : OWNER_LACKS;
}

/* Repairs the small names of one kind, and clears their actions. */
static void repair_small(struct pass *p, enum kind kind)
{
        unsigned names[STEP_CHUNK], count = 0;
        for (unsigned i = 0; i < p->n; i++)
                if (is_small(p, i) && kind_of(p, &p->names[i]) == kind)
                        names[count++] = i;
        for (unsigned at = 0, n; at < count && !atomic_load(&p->cancelled); at += n) {
                n = bulk_length(p, names + at, count - at);
                p->bulk = names + at;
                int64_t began = clock_mono_ns();
                flow_bulk_run(p->node, n, n, work_in_bulk, p);
                p->bulk_bytes = store_group_was_slow(began, BULK_SLOW_NS)
                                        ? MAX(p->bulk_bytes / 4, BULK_BYTES_LEAST)
                                        : MIN(p->bulk_bytes * 2, (uint64_t)RPC_BULK_FILES_MAX);
                if (clock_mono_ns() >= p->report_ns)
                        report(p);
        }
        p->bulk = NULL;
        for (unsigned k = 0; k < count; k++)
                p->actions[names[k]] = 0;
}

static struct err *run_chunk(struct pass *p, int64_t asked_ns)
{
        unsigned due = 0;
        uint64_t bytes = 0;
        report(p);
        bool outdated = clock_mono_ns() - asked_ns > STEP_REPORT_AGE_NS;
        for (unsigned i = 0; i < p->n; i++) {
                p->actions[i] = (unsigned char)plan(p, &p->names[i], outdated);
                p->is_left[i] = false;
        }
        /* This node's names come first, so that the holders of a name do not all work on it at once. */
        for (enum kind kind = OWNED; kind <= OWNER_HAS; kind++)
                repair_small(p, kind);
        for (unsigned i = 0; i < p->n; i++) {
                if (p->actions[i] != 0)
                        p->due[due++] = i;
                if (p->actions[i] & (SYNC | CONVERT))
                        bytes += p->names[i].reports->size;
        }
        if (due > 0)
                flow__paced_each(p->node, flow__step_workers(p->step, bytes / due),
                                 flow__workers_beside_clients(p->node, bytes / due), due, work, p);
        for (unsigned i = 0; i < p->n; i++)
                if (p->is_left[i]) {
                        atomic_fetch_add(&p->left, 1);
                        flow__step_leave(p->step, p->names[i].name);
                }
        return atomic_load(&p->cancelled) ? err_static(ERR_CANCELLED) : flow__step_check(p->step);
}

static struct err *run_batch(void *arg, const struct walk_batch *batch)
{
        struct pass *p = arg;
        unsigned at = 0;
        do {
                p->n = MIN(batch->n - at, STEP_CHUNK);
                p->names = p->n > 0 ? &batch->names[at] : NULL;
                TRY(run_chunk(p, batch->asked_ns));
                at += p->n;
                if (!p->old_slices)
                        flow__step_advance(p->step,
                                           at < batch->n ? batch->names[at].name : batch->next);
        } while (at < batch->n);
        return NULL;
}

/* A name that is only in the old slices has no record, by which a later attempt could find it. */
static struct err *walk_old_slices(struct pass *p)
{
        uint64_t before = atomic_load(&p->left);
        p->old_slices = true;
        TRY(p->node->work->predecessor->walk(p->node, p->snap, p->bucket, run_batch, p));
        if (atomic_load(&p->left) > before && p->step->left != NULL)
                p->step->left->all = true;
        return NULL;
}

struct err *flow__copies_step(struct repair_step *step)
{
        const struct walk_range *range = &step->range;
        struct pass p = { .step = step,
                          .node = step->node,
                          .snap = step->snap,
                          .bucket = step->bucket,
                          .recount = !snapshot_misses_target(step->snap),
                          .bulk_bytes = BULK_BYTES_FIRST,
                          .objects = step->sum->objects,
                          .bytes = step->sum->bytes,
                          .left = step->sum->left };
        struct err *e = flow__replica_walk(p.node, p.snap, p.bucket, range, run_batch, &p);
        bool reached_end = e == NULL && range->to.n == 0 && range->only.n == 0;
        if (reached_end && !step->last_copies && flow__needs_old_slices(p.snap, p.bucket))
                e = walk_old_slices(&p);
        *step->sum = so_far(&p);
        step->failures += atomic_load(&p.failures);
        return e;
}

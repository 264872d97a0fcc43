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
#include "flow/repair/slices.h"
#include "flow/replica/health.h"
#include "flow/replica/install.h"
#include "flow/replica/placeholder.h"
#include "flow/replica/predecessor.h"
#include "flow/replica/sources.h"
#include "flow/replica/sync.h"
#include "flow/replica/walk.h"
#include "flow/work.h"
#include "os/clock.h"

#define LOCK_WAIT_NS (10 * NS_PER_SEC)
#define REPORT_NS (200 * NS_PER_MS)
#define BULK_NAMES 64u
#define BULK_NAMES_BESIDE_CLIENTS 8u
#define LOGGED_MAX 5u /* failures of one pass */

enum action {
        SYNC = 1,    /* a holder lacks the revision, or it is not confirmed */
        DROP = 2,    /* this node is no holder */
        RECOUNT = 4, /* the owner has changed, and quotas count an object at its owner */
        CONVERT = 8, /* a version is not in the shape that the bucket asks for */
        CLEAR = 16,  /* this node has a placeholder */
};

struct pass {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        unsigned workers;
        flow_go_on_fn *go_on;
        void *arg;
        bool recount; /* no target is down: the share of one that is stays in the quotas */
        bool old_slices; /* the names come from there, not from records */
        int64_t report_ns; /* clock_mono of the next call of go_on */

        /* The batch; its workers share it. */
        const struct walk_batch *batch;
        unsigned char actions[SURVEY_NAMES_MAX];
        unsigned due[SURVEY_NAMES_MAX]; /* the names that have actions */
        const unsigned *bulk;           /* those that are being repaired in bulk */
        atomic_bool cancelled;
        _Atomic uint64_t objects, bytes, left;
};

/* ---- one name ---- */

/* Whether all current holders have one confirmed revision that is at least as high as this node's. */
static bool is_in_order(const struct pass *p, const struct survey *survey, unsigned i, uint64_t digest)
{
        const struct placement *now = &p->snap->placement;
        const struct replica_report *own = flow__reports(survey, i), *first = NULL;
        struct holders h = flow__holders(now, p->bucket, digest);
        for (unsigned k = 0; k < h.n; k++) {
                const struct replica_report *r = flow__report_from(survey, i, now->ids[h.at[k]]);
                if (first == NULL)
                        first = r;
                if (r == NULL || r->unconfirmed || r->deferred || revision_cmp(r->revision, first->revision) != 0 ||
                    r->rows != first->rows)
                        return false;
        }
        return first != NULL && revision_cmp(first->revision, own->revision) >= 0;
}

static bool is_at_owner(const struct pass *p, const struct survey *survey, unsigned i, uint64_t digest)
{
        const struct placement *now = &p->snap->placement;
        const struct replica_report *r = flow__report_from(survey, i, now->ids[placement_owner(now, digest)]);
        return r != NULL && r->revision.stamp.hlc != 0;
}

static unsigned plan(const struct pass *p, const struct walk_batch *batch, unsigned i)
{
        const struct snapshot *s = p->snap;
        uint64_t digest = snapshot_digest(p->bucket, batch->names[i]);
        unsigned actions = is_in_order(p, &batch->survey, i, digest) ? 0 : SYNC;
        if (p->old_slices)
                return actions == 0 && is_at_owner(p, &batch->survey, i, digest) ? 0 : SYNC | CONVERT;
        if (flow__reports(&batch->survey, i)->placeholder)
                return SYNC | CLEAR;
        if (batch->misshapen[i])
                actions |= CONVERT;
        if (!flow__holds(&s->placement, p->bucket, digest, s->target->id))
                return actions | DROP;
        bool miscounted = snapshot_owns(s, digest) ? batch->backup[i] : batch->counted[i];
        return actions | (miscounted && p->recount ? RECOUNT : 0);
}

/* Installing a copy over itself marks its rows as the owner's or as a backup. */
static struct err *recount(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        struct name_state state;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(flow__local_rows(n, b->bid, name, bucket_versions(&b->props) == VERSIONS_OFF, &a, &state));
        const struct obj_meta *head = &state.rows[0].meta;
        struct install_options o = { .unconfirmed = head->unconfirmed, .checked = head->epoch };
        return head->stamp.hlc != 0 ? flow__replica_install(n, s, b, &state, &o) : NULL;
}

/* `own` is the revision that this node had when the actions were chosen. See flow__replica_sync() for ret_copied. */
static struct err *act(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                       struct revision own, unsigned actions, bool *ret_copied)
{
        struct revision placed = own;
        struct flow_claim claim;
        if (actions & SYNC)
                TRY(flow__replica_sync(n, s, b, name, NULL, &placed, ret_copied));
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

struct err *flow__replica_place(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name)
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
        return (struct flow_moved){ atomic_load(&p->objects), atomic_load(&p->bytes), atomic_load(&p->left) };
}

static void report(struct pass *p)
{
        struct flow_moved moved = so_far(p);
        if (p->go_on != NULL && !p->go_on(p->arg, &moved))
                atomic_store(&p->cancelled, true);
        p->report_ns = clock_mono_ns() + REPORT_NS;
}

static void repair_name(struct pass *p, unsigned i)
{
        const struct replica_report *own = flow__reports(&p->batch->survey, i);
        bool copied = false; /* all holders come across a name, and only one of them counts it */
        if (atomic_load(&p->cancelled))
                return;
        struct err *e = is_current(p) ? act(p->node, p->snap, p->bucket, p->batch->names[i], own->revision, p->actions[i], &copied)
                                      : err_static(ERR_CONFLICT);
        if ((copied || (e == NULL && p->actions[i] & CONVERT)) && own->object) {
                atomic_fetch_add(&p->objects, 1);
                atomic_fetch_add(&p->bytes, own->size);
        }
        if (e != NULL && atomic_fetch_add(&p->left, 1) < LOGGED_MAX && is_current(p))
                log_err(LOG_WARN, LOG_FOLDER, e, "%s/" STR_FMT " is not on all of its targets yet",
                        p->bucket->bck.name, STR_ARG(p->batch->names[i]));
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

/* Whether one message carries the whole name, whichever target has its latest revision. */
static bool is_small(const struct pass *p, unsigned i)
{
        const struct replica_report *r = flow__reports(&p->batch->survey, i);
        for (unsigned k = 0; k < p->batch->survey.targets; k++)
                if (r[k].size > store_small_max(p->node->store) || r[k].rows != 0)
                        return false;
        return (p->actions[i] & (SYNC | CONVERT)) == SYNC;
}

/* Repairs the small names that this node owns, or the other small names, and clears their actions. */
static void repair_small(struct pass *p, bool owned)
{
        unsigned names[SURVEY_NAMES_MAX], count = 0;
        for (unsigned i = 0; i < p->batch->n; i++)
                if (is_small(p, i) && snapshot_owns(p->snap, snapshot_digest(p->bucket, p->batch->names[i])) == owned)
                        names[count++] = i;
        for (unsigned at = 0, n; at < count && !atomic_load(&p->cancelled); at += n) {
                n = MIN(count - at, flow_clients_active(p->node) ? BULK_NAMES_BESIDE_CLIENTS : BULK_NAMES);
                p->bulk = names + at;
                flow_bulk_run(p->node, n, n, work_in_bulk, p);
                if (clock_mono_ns() >= p->report_ns)
                        report(p);
        }
        p->bulk = NULL;
        for (unsigned k = 0; k < count; k++)
                p->actions[names[k]] = 0;
}

static struct err *run_batch(void *arg, const struct walk_batch *batch)
{
        struct pass *p = arg;
        unsigned due = 0;
        uint64_t bytes = 0;
        report(p);
        p->batch = batch;
        for (unsigned i = 0; i < batch->n; i++)
                p->actions[i] = (unsigned char)plan(p, batch, i);
        repair_small(p, true); /* first, so that the holders of a name do not all work on it at once */
        repair_small(p, false);
        for (unsigned i = 0; i < batch->n; i++) {
                if (p->actions[i] != 0)
                        p->due[due++] = i;
                if (p->actions[i] & (SYNC | CONVERT))
                        bytes += flow__reports(&batch->survey, i)->size;
        }
        if (due > 0)
                flow__paced_each(p->node, p->workers, flow__workers_beside_clients(p->node, bytes / due), due, work, p);
        if (atomic_load(&p->cancelled))
                return err_static(ERR_CANCELLED);
        return is_current(p) ? NULL : err_new(ERR_CONFLICT, "the set of targets has changed");
}

/* For the health report. */
static void note_left(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t left)
{
        if (left == 0 && atomic_load(&n->work->stuck_bid) != b->bid)
                return;
        atomic_store(&n->work->stuck_bid, left > 0 ? b->bid : 0);
        atomic_store(&n->work->stuck_epoch, s->placement.epoch);
}

struct err *flow__replica_pass(struct node *n, const struct snapshot *s, const struct bucket *b, struct roll_call *roll,
                               unsigned workers, flow_go_on_fn *go_on, void *arg, struct flow_moved *ret)
{
        struct pass p = { .node = n, .snap = s, .bucket = b, .workers = workers, .go_on = go_on, .arg = arg,
                          .recount = !snapshot_misses_target(s) };
        TRY(flow__roll_call(n, s, b, roll));
        if (!roll->doubtful && flow_repair_begins_in(n, s, b) > 0) {
                *ret = (struct flow_moved){ .left = 1 };
                return NULL;
        }
        bool same_redundancy = b->redundancy_before[0].epoch <= roll->baseline;
        TRY(flow__replica_walk(n, s, b, same_redundancy ? roll->baseline : 0, run_batch, &p));
        p.old_slices = flow__needs_old_slices(s, b);
        if (p.old_slices)
                TRY(n->work->predecessor->walk(n, s, b, run_batch, &p));
        *ret = so_far(&p);
        TRY(flow__slices_pass(n, s, b, workers, go_on, arg, ret));
        note_left(n, s, b, ret->left);
        /* The other targets' passes restore what this node has lost, but only the names that they have. */
        const char *missing = roll->reports[0].doubtful ? flow__uncovered(s, b, roll->reports, roll->targets) : NULL;
        if (missing != NULL) {
                ret->left++;
                log_warn("the repair of bucket %s waits for target %s or its disk: some objects may have no other copy",
                         b->bck.name, missing);
        }
        return NULL;
}

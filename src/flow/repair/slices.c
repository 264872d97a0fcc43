/* flow/repair/slices.c: see slices.h. Slices are compared in batches, so one that is in order costs no
 * call of its own. Each batch has its own scan, because an open scan keeps old records alive. */
#define LOG_FOLDER "flow"
#include "flow/repair/slices.h"

#include <stdatomic.h>

#include "base/log.h"
#include "flow/layout/calls.h"
#include "flow/own/gate.h"
#include "flow/own/pace.h"
#include "flow/own/pins.h"
#include "flow/repair/findings.h"
#include "flow/repair/peers.h"

#define LOGGED_MAX 5u /* failures of one pass */

struct sweep;
struct sweep_kind {
        /* Adds the batch's i-th slice to its scatter. */
        void (*add)(struct sweep *w, struct slice_finding *f, unsigned i);
        struct err *(*run)(struct sweep *w, struct str next);
};
struct sweep {
        const struct sweep_kind *kind;
        struct repair_step *step;
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        _Atomic uint64_t objects, bytes, failures;

        /* The batch; its workers share it. */
        unsigned n;
        struct buf findings, sizes; /* struct slice_finding; uint64_t */
        struct arena arena;
        size_t name_bytes;
        struct scatter scatter;
        /* Its current chunk. */
        unsigned first;
        bool outdated, is_left[STEP_CHUNK];
};

static struct slice_finding *finding(const struct sweep *w, unsigned i)
{
        return (struct slice_finding *)(void *)w->findings.p + i;
}

static uint64_t size_of(const struct sweep *w, unsigned i)
{
        return ((const uint64_t *)(const void *)w->sizes.p)[i];
}

static struct err *batch_begin(struct sweep *w)
{
        w->n = 0;
        w->name_bytes = 0;
        w->findings = w->sizes = (struct buf)BUF_INIT;
        arena_init(&w->arena, (size_t)64 * 1024, 0);
        return flow__scatter_init(&w->scatter, w->snap);
}

/* Runs the batch unless `e` is set, and frees it. */
static struct err *batch_end(struct sweep *w, struct err *e, struct str next)
{
        if (e == NULL && w->n > 0)
                e = w->kind->run(w, next);
        flow__scatter_fini(&w->scatter);
        arena_fini(&w->arena);
        buf_fini(&w->findings);
        buf_fini(&w->sizes);
        return e;
}

static bool is_full(const struct sweep *w)
{
        return w->n >= SCATTER_ITEMS_MAX || w->name_bytes >= SCATTER_BYTES_MAX ||
               (w->n >= SCATTER_CALL_MAX && flow__scatter_is_full(&w->scatter));
}

static struct err *add_slice(struct sweep *w, const struct store_slice *x)
{
        struct slice_finding f = { .ref = { str_arena(&w->arena, x->name), x->write } };
        if (f.ref.name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        w->kind->add(w, &f, w->n++);
        w->name_bytes += x->name.n;
        buf_add(&w->findings, &f, sizeof(f));
        buf_add(&w->sizes, &x->size, sizeof(x->size));
        return err_first(buf_err(&w->findings), buf_err(&w->sizes));
}

/* Reads the slices from the key `from` on, and below `to` unless that is empty. Afterwards `from` is the first key of
 * the next batch, or empty. With `name`, it reads only that object's slices, from its key `from` on. */
static struct err *read_slices(struct sweep *w, struct buf *from, struct str to, struct str name)
{
        char memory[SLICE_NAME_MAX];
        struct slices *it;
        struct store_slice x;
        struct err *e = NULL;
        TRY(store_slices_open(w->node->store, w->bucket->bid | BID_LAYOUTS,
                              from->n > 0 ? buf_str(from) : name, false, &it));
        buf_clear(from);
        while (e == NULL && store_slices_next(it, &x) && (name.n == 0 || str_eq(x.name, name))) {
                const struct layout_ref ref = { x.name, x.write };
                if ((e = flow__layout_ref_check(&ref)) != NULL)
                        break;
                struct str key = flow__slice_key(w->bucket->bid, &ref, memory).name;
                if (to.n > 0 && str_cmp(key, to) >= 0)
                        break;
                if (is_full(w)) {
                        buf_adds(from, key);
                        e = buf_err(from);
                        break;
                }
                e = add_slice(w, &x);
        }
        return err_first(e, store_slices_close(it));
}

static struct err *walk_range(struct sweep *w, const struct walk_range *range)
{
        AUTO_BUF struct buf from = BUF_INIT;
        buf_adds(&from, range->from);
        TRY(buf_err(&from));
        do {
                struct err *e = batch_begin(w);
                if (e == NULL)
                        e = read_slices(w, &from, range->to, STR_NONE);
                TRY(batch_end(w, e, buf_str(&from)));
        } while (from.n > 0);
        return NULL;
}

static struct err *walk_list(struct sweep *w, struct str list)
{
        AUTO_BUF struct buf from = BUF_INIT;
        struct buf_reader in = buf_reader_of(list);
        struct str name = STR_NONE;
        while (in.p != in.end || from.n > 0) {
                struct err *e = batch_begin(w);
                while (e == NULL && (in.p != in.end || from.n > 0) && !is_full(w)) {
                        if (from.n == 0)
                                name = buf_get_lstr(&in);
                        ASSERT(!in.bad);
                        e = read_slices(w, &from, STR_NONE, name);
                }
                TRY(batch_end(w, e, STR_NONE));
        }
        return NULL;
}

static struct err *walk(struct repair_step *step, const struct sweep_kind *kind)
{
        struct sweep w = { .kind = kind,
                           .step = step,
                           .node = step->node,
                           .snap = step->snap,
                           .bucket = step->bucket };
        struct err *e = step->range.only.n > 0 ? walk_list(&w, step->range.only)
                                               : walk_range(&w, &step->range);
        step->sum->objects += atomic_load(&w.objects);
        step->sum->bytes += atomic_load(&w.bytes);
        step->failures += atomic_load(&w.failures);
        return e;
}

static bool is_current(const struct sweep *w)
{
        return flow__is_newest_epoch(w->node, w->snap->placement.epoch);
}

/* Reports the progress, and returns whether the walk may go on. */
static struct err *report(struct sweep *w)
{
        const struct repair_step *step = w->step;
        step->sum->objects += atomic_exchange(&w->objects, 0);
        step->sum->bytes += atomic_exchange(&w->bytes, 0);
        return step->go_on == NULL || step->go_on(step->arg, step->sum) ? NULL
                                                                        : err_static(ERR_CANCELLED);
}

/* What was decided under one epoch does not hold under the next. */
static struct err *remove_slice(struct sweep *w, unsigned i)
{
        struct gate_pass pass;
        TRY(flow__enter_epoch(w->node, w->snap->placement.epoch, &pass));
        return flow__end(w->node, pass,
                         flow__slice_remove(w->node, w->bucket->bid, &finding(w, i)->ref));
}

static void count(struct sweep *w, unsigned i)
{
        atomic_fetch_add(&w->objects, 1);
        atomic_fetch_add(&w->bytes, size_of(w, i));
}

/* ---- rebalance and repair ---- */

static bool belongs_here(const struct sweep *w, const struct slice_targets *t)
{
        for (unsigned k = 0; k < t->n; k++)
                if (flow__is_self(w->snap, t->at[k]->target))
                        return true;
        return false;
}

static bool has_none_to_spare(const struct slice_finding *f)
{
        return slices_in(f->anywhere) <= layout_data(f->ref.layout);
}

/* Whether the repair would bring a slice to a target that takes only the most urgent ones. */
static bool is_held_back(const struct sweep *w, const struct slice_finding *f)
{
        for (unsigned k = 0; k < f->targets.n && !has_none_to_spare(f); k++)
                if (!(f->filled & UINT32_C(1) << k) &&
                    flow__is_at_limit(w->step, f->targets.at[k]->target))
                        return true;
        return false;
}

static struct err *place(struct sweep *w, unsigned i)
{
        const struct slice_finding *f = finding(w, i);
        bool missing = slices_in(f->placed) < f->targets.n,
             complete = slices_in(f->placed) == layout_width(f->ref.layout);
        bool surplus = !w->step->last_copies && !belongs_here(w, &f->targets);
        if (missing || (surplus && w->outdated))
                TRY(is_current(w) ? flow__ask_repair(w->node, w->snap, w->bucket, &f->ref, false,
                                                     &complete)
                                  : err_static(ERR_CONFLICT));
        /* The slices of an abandoned write are not rebuilt. Counting them would reset the backoff between passes. */
        if (missing && (complete || f->targets.n < layout_width(f->ref.layout)))
                count(w, i);
        return complete && surplus ? remove_slice(w, i) : NULL;
}

/* An object that is lost for good must not keep the rebalance from ending; `orlop health` reports it. */
static void place_one(void *arg, unsigned k, bool first)
{
        struct sweep *w = arg;
        const struct slice_finding *f = finding(w, w->first + k);
        (void)first;
        w->is_left[k] = is_held_back(w, f);
        if (w->is_left[k] || (w->step->last_copies && !has_none_to_spare(f)))
                return;
        struct err *e = place(w, w->first + k);
        bool lost = err_code(e) == ERR_CORRUPT;
        w->is_left[k] = e != NULL && !lost;
        if (lost || (e != NULL && atomic_fetch_add(&w->failures, 1) < LOGGED_MAX && is_current(w)))
                log_err(lost ? LOG_ERROR : LOG_WARN, LOG_FOLDER, e,
                        "slices of %s/" STR_FMT " could not be rebuilt", w->bucket->bck.name,
                        STR_ARG(f->ref.name));
        else
                err_free(e);
}

static struct err *place_chunk(struct sweep *w, unsigned n)
{
        uint64_t bytes = 0; /* rebuilding a slice reads as much as the object has */
        for (unsigned i = w->first; i < w->first + n; i++)
                bytes += size_of(w, i) * layout_data(finding(w, i)->ref.layout);
        flow__paced_each(w->node, flow__step_workers(w->step, bytes / MAX(n, 1u)),
                         flow__workers_beside_clients(w->node, bytes / MAX(n, 1u)), n, place_one,
                         w);
        for (unsigned k = 0; k < n; k++)
                if (w->is_left[k]) {
                        w->step->sum->left++;
                        flow__step_leave(w->step, finding(w, w->first + k)->ref.name);
                }
        return flow__step_check(w->step);
}

static struct err *place_batch(struct sweep *w, struct str next)
{
        char memory[SLICE_NAME_MAX];
        int64_t asked_ns = clock_mono_ns();
        TRY(flow__findings_ask(w->node, &w->scatter, w->bucket, NULL, finding(w, 0), w->n));
        for (w->first = 0; w->first < w->n;) {
                unsigned n = MIN(w->n - w->first, STEP_CHUNK);
                TRY(report(w));
                w->outdated = clock_mono_ns() - asked_ns > STEP_REPORT_AGE_NS;
                TRY(place_chunk(w, n));
                w->first += n;
                flow__step_advance(w->step,
                                   w->first < w->n
                                           ? flow__slice_key(w->bucket->bid,
                                                             &finding(w, w->first)->ref, memory)
                                                     .name
                                           : next);
        }
        return NULL;
}

static void add_for_targets(struct sweep *w, struct slice_finding *f, unsigned i)
{
        flow__finding_add(&w->scatter, w->bucket, f, i);
}

struct err *flow__slices_step(struct repair_step *step)
{
        return walk(step, &(const struct sweep_kind){ add_for_targets, place_batch });
}

/* ---- garbage ---- */

static struct err *collect_part(struct sweep *w, const struct scatter_part *part)
{
        struct layout_ref refs[SCATTER_CALL_MAX];
        bool garbage[SCATTER_CALL_MAX];
        for (unsigned k = 0; k < part->count; k++)
                refs[k] = finding(w, part->items[k])->ref;
        TRY(report(w));
        TRY(flow__ask_garbage(w->node, w->snap, w->bucket, part->to, refs, part->count, garbage));
        for (unsigned k = 0; k < part->count; k++)
                if (garbage[k] && !flow__is_pinned(w->node, refs[k].layout)) {
                        TRY(remove_slice(w, part->items[k]));
                        count(w, part->items[k]);
                }
        return NULL;
}

static struct err *collect_batch(struct sweep *w, struct str next)
{
        (void)next;
        if (w->scatter.bad)
                return err_static(ERR_NO_MEMORY);
        for (unsigned member = 0; member < w->snap->member_count; member++) {
                struct scatter_part part;
                for (unsigned k = 0; (part = flow__scatter_part(&w->scatter, member, k)).count > 0;
                     k++)
                        TRY(collect_part(w, &part));
        }
        return flow__step_check(w->step);
}

static void add_for_owner(struct sweep *w, struct slice_finding *f, unsigned i)
{
        const struct cluster_member *owner = flow__layout_owner(w->snap, w->bucket, f->ref.name);
        if (owner != NULL)
                flow__scatter_add(&w->scatter, owner, i);
}

struct err *flow_slices_sweep(struct node *n, const struct snapshot *s, const struct bucket *b,
                              flow_go_on_fn *go_on, void *arg, struct flow_moved *sum)
{
        struct repair_step step = {
                .node = n, .snap = s, .bucket = b, .go_on = go_on, .arg = arg, .sum = sum
        };
        if (n->store == NULL || !flow__is_replicated(s, b) ||
            !snapshot_bucket_is_settled(s, b->bid))
                return NULL;
        return walk(&step, &(const struct sweep_kind){ add_for_owner, collect_batch });
}

/* flow/repair/slices.c: see slices.h. Slices are compared in batches, so one that is in order costs no
 * call of its own. Each batch has its own scan, because an open scan keeps old records alive. */
#define LOG_FOLDER "flow"
#include "flow/repair/slices.h"

#include <stdatomic.h>

#include "base/log.h"
#include "flow/layout/calls.h"
#include "flow/own/gate.h"
#include "flow/own/gate.h"
#include "flow/own/pace.h"
#include "flow/own/pins.h"

#define LOGGED_MAX 5u /* failures of one pass */

struct sweep {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        unsigned workers;
        /* The batch; its workers share it. */
        unsigned n;
        struct layout_ref refs[LAYOUT_REFS_MAX];
        uint64_t sizes[LAYOUT_REFS_MAX];
        struct slice_survey survey;
        _Atomic uint64_t objects, bytes, left;
};
typedef struct err *batch_fn(struct sweep *w, struct arena *a);

/* Reads the slices from the key `from` on. Afterwards `from` is the first key of the next batch, or empty. */
static struct err *read_batch(struct sweep *w, struct buf *from, struct arena *a)
{
        char memory[SLICE_NAME_MAX];
        struct slices *it;
        struct store_slice x;
        struct err *e = NULL;
        TRY(store_slices_open(w->node->store, w->bucket->bid | BID_LAYOUTS, buf_str(from), false, &it));
        buf_clear(from);
        for (w->n = 0; e == NULL && store_slices_next(it, &x); w->n++) {
                struct layout_ref ref = { str_arena(a, x.name), x.write };
                e = ref.name.p != NULL ? flow__layout_ref_check(&ref) : err_static(ERR_NO_MEMORY);
                if (e == NULL && w->n == LAYOUT_REFS_MAX) {
                        buf_adds(from, flow__slice_key(w->bucket->bid, &ref, memory).name);
                        e = buf_err(from);
                        break;
                }
                if (e == NULL) {
                        w->refs[w->n] = ref;
                        w->sizes[w->n] = x.size;
                }
        }
        return err_first(e, store_slices_close(it));
}

static bool is_current(const struct sweep *w)
{
        return flow__is_newest_epoch(w->node, w->snap->placement.epoch);
}

static struct err *walk(struct node *n, const struct snapshot *s, const struct bucket *b, unsigned workers, batch_fn *fn,
                        flow_go_on_fn *go_on, void *arg, struct flow_moved *sum)
{
        AUTO_BUF struct buf from = BUF_INIT;
        AUTO_FREE struct sweep *w = malloc(sizeof(*w));
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        *w = (struct sweep){ .node = n, .snap = s, .bucket = b, .workers = workers,
                             .objects = sum->objects, .bytes = sum->bytes, .left = sum->left };
        do {
                AUTO_ARENA struct arena a;
                arena_init(&a, (size_t)64 * 1024, 0);
                TRY(read_batch(w, &from, &a));
                if (w->n == 0)
                        break;
                if (go_on != NULL && !go_on(arg, sum))
                        return err_static(ERR_CANCELLED);
                TRY(fn(w, &a));
                *sum = (struct flow_moved){ atomic_load(&w->objects), atomic_load(&w->bytes), atomic_load(&w->left) };
                if (!is_current(w))
                        return err_new(ERR_CONFLICT, "the set of targets has changed");
        } while (from.n > 0);
        return NULL;
}

/* What was decided under one epoch does not hold under the next. */
static struct err *remove_slice(struct sweep *w, unsigned i)
{
        struct gate_pass pass;
        TRY(flow__enter_epoch(w->node, w->snap->placement.epoch, &pass));
        return flow__end(w->node, pass, flow__slice_remove(w->node, w->bucket->bid, &w->refs[i]));
}

static void count(struct sweep *w, unsigned i)
{
        atomic_fetch_add(&w->objects, 1);
        atomic_fetch_add(&w->bytes, w->sizes[i]);
}

/* ---- rebalance and repair ---- */

static struct slice_targets targets_of(const struct sweep *w, unsigned i)
{
        return flow__slice_targets(w->snap, &w->snap->placement, snapshot_digest(w->bucket, w->refs[i].name), w->refs[i].layout);
}

static bool belongs_here(const struct sweep *w, const struct slice_targets *t)
{
        for (unsigned k = 0; k < t->n; k++)
                if (flow__is_self(w->snap, t->at[k]->target))
                        return true;
        return false;
}

static struct err *place(struct sweep *w, unsigned i)
{
        struct slice_targets t = targets_of(w, i);
        unsigned placed = flow__slices_distinct(w->snap, flow__slices_found(&w->survey, i), &t);
        bool complete = placed == layout_width(w->refs[i].layout);
        if (placed < t.n) {
                TRY(is_current(w) ? flow__ask_repair(w->node, w->snap, w->bucket, &w->refs[i], false, &complete)
                                  : err_static(ERR_CONFLICT));
                count(w, i);
        }
        return complete && !belongs_here(w, &t) ? remove_slice(w, i) : NULL;
}

/* An object that is lost for good must not keep the rebalance from ending; `orlop health` reports it. */
static void place_one(void *arg, unsigned i, bool first)
{
        struct sweep *w = arg;
        struct err *e = place(w, i);
        bool lost = err_code(e) == ERR_CORRUPT;
        (void)first;
        if (lost || (e != NULL && atomic_fetch_add(&w->left, 1) < LOGGED_MAX && is_current(w)))
                log_err(lost ? LOG_ERROR : LOG_WARN, LOG_FOLDER, e, "slices of %s/" STR_FMT " could not be rebuilt",
                        w->bucket->bck.name, STR_ARG(w->refs[i].name));
        else
                err_free(e);
}

static struct err *place_batch(struct sweep *w, struct arena *a)
{
        TRY(flow__slice_survey(w->node, w->snap, w->bucket, w->refs, w->n, SURVEY_PLACED, a, &w->survey));
        uint64_t bytes = 0; /* rebuilding a slice reads as much as the object has */
        for (unsigned i = 0; i < w->n; i++)
                bytes += w->sizes[i] * layout_data(w->refs[i].layout);
        flow__paced_each(w->node, w->workers, flow__workers_beside_clients(w->node, bytes / MAX(w->n, 1u)), w->n, place_one, w);
        return NULL;
}

struct err *flow__slices_pass(struct node *n, const struct snapshot *s, const struct bucket *b, unsigned workers,
                              flow_go_on_fn *go_on, void *arg, struct flow_moved *sum)
{
        return walk(n, s, b, workers, place_batch, go_on, arg, sum);
}

/* ---- garbage ---- */

/* Asks the owner of the first slice that is not done yet about all of its slices in the batch. */
static struct err *collect_at(struct sweep *w, const struct cluster_member **owners, unsigned first)
{
        const struct cluster_member *owner = owners[first];
        struct layout_ref refs[LAYOUT_REFS_MAX];
        unsigned at[LAYOUT_REFS_MAX], n = 0;
        bool garbage[LAYOUT_REFS_MAX];
        for (unsigned i = first; i < w->n; i++)
                if (owners[i] == owner) {
                        owners[i] = NULL;
                        refs[n] = w->refs[i];
                        at[n++] = i;
                }
        TRY(flow__ask_garbage(w->node, w->snap, w->bucket, owner, refs, n, garbage));
        for (unsigned k = 0; k < n; k++)
                if (garbage[k] && !flow__is_pinned(w->node, refs[k].layout)) {
                        TRY(remove_slice(w, at[k]));
                        count(w, at[k]);
                }
        return NULL;
}

static struct err *collect_batch(struct sweep *w, struct arena *a)
{
        const struct cluster_member *owners[LAYOUT_REFS_MAX] = { NULL };
        (void)a;
        for (unsigned i = 0; i < w->n; i++)
                owners[i] = flow__layout_owner(w->snap, w->bucket, w->refs[i].name);
        for (unsigned i = 0; i < w->n; i++)
                if (owners[i] != NULL)
                        TRY(collect_at(w, owners, i));
        return NULL;
}

struct err *flow_slices_sweep(struct node *n, const struct snapshot *s, const struct bucket *b, flow_go_on_fn *go_on,
                              void *arg, struct flow_moved *sum)
{
        if (n->store == NULL || !flow__is_replicated(s, b) || !snapshot_bucket_is_settled(s, b->bid))
                return NULL;
        return walk(n, s, b, 1, collect_batch, go_on, arg, sum);
}

/* flow/layout/later.c: see later.h. */
#include "flow/layout/later.h"

#include "flow/layout/calls.h"
#include "flow/own/damage.h"
#include "flow/own/gate.h"
#include "flow/own/pins.h"
#include "flow/work.h"
#include "os/clock.h"

#define GATHER_NS (NS_PER_SEC / 4) /* releases that are due this soon after the first share its calls */
#define RELEASES_MAX 100000u
#define MENDS_MAX 256u
#define MEND_AGAIN_NS (60 * NS_PER_SEC)
#define TRIED_MAX (4 * MENDS_MAX)

struct item {
        struct list link;
        int64_t due_ns;
        uint64_t bid;
        struct layout_ref ref;
        char name[];
};
struct queue {
        struct list items;
        unsigned n;
        struct task task;
};
struct layout_queues {
        struct mutex lock; /* guards the members below it */
        struct queue releases, mends;
        /* A mend reads the damaged slices, which asks for the next mend. These are the running one and those that failed last. */
        struct {
                uint64_t layout;
                int64_t again_ns;
        } tried[TRIED_MAX];
        unsigned next_tried;
};

static void add(struct queue *to, uint64_t bid, const struct layout_ref *ref, int64_t due_ns)
{
        struct item *t = malloc(sizeof(*t) + ref->name.n);
        if (t == NULL)
                return;
        *t = (struct item){ .due_ns = due_ns, .bid = bid, .ref = { { t->name, ref->name.n }, ref->layout } };
        memcpy(t->name, ref->name.p, ref->name.n);
        list_append(&to->items, &t->link);
        if (to->n++ == 0)
                task_wake_at(&to->task, due_ns + GATHER_NS);
}

void flow__release_later(struct node *n, uint64_t bid, const struct layout_ref *ref)
{
        struct layout_queues *q = n->work->layouts;
        LOCK_SCOPE(&q->lock);
        if (q->releases.n < RELEASES_MAX)
                add(&q->releases, bid, ref, clock_mono_ns() + PIN_GRACE_NS);
}

void flow__mend_later(struct node *n, uint64_t bid, const struct layout_ref *ref)
{
        struct layout_queues *q = n->work->layouts;
        LOCK_SCOPE(&q->lock);
        LIST_FOREACH(at, &q->mends.items)
                if (LIST_ENTRY(at, struct item, link)->ref.layout == ref->layout)
                        return;
        int64_t now = clock_mono_ns();
        for (unsigned i = 0; i < TRIED_MAX; i++)
                if (q->tried[i].layout == ref->layout && now < q->tried[i].again_ns)
                        return;
        if (q->mends.n < MENDS_MAX)
                add(&q->mends, bid, ref, 0);
}

/* The slice of a deleted object is not rebuilt, and its damage is no loss. Otherwise the result is `damage`, which is taken. */
static struct err *remove_if_garbage(struct node *n, const struct snapshot *s, const struct bucket *b, const struct layout_ref *ref,
                                     struct err *damage)
{
        const struct cluster_member *owner = flow__layout_owner(s, b, ref->name);
        struct gate_pass pass;
        bool garbage = false;
        AUTO_ERR struct err *e = owner != NULL ? flow__ask_garbage(n, s, b, owner, ref, 1, &garbage) : NULL;
        if (e != NULL || !garbage)
                return damage;
        err_free(damage);
        TRY(flow__enter_epoch(n, s->placement.epoch, &pass));
        return flow__end(n, pass, flow__slice_remove(n, b->bid, ref));
}

static struct err *mend(struct node *n, uint64_t bid, const struct layout_ref *ref)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        char memory[SLICE_NAME_MAX];
        struct obj_key key = flow__slice_key(bid, ref, memory);
        bool complete;
        AUTO_ERR struct err *damage = store_check(n->store, &key);
        if (b == NULL || !flow__is_damage(damage))
                return NULL;
        TRY(flow__ask_repair(n, s, b, ref, true, &complete));
        struct err *e = store_check(n->store, &key);
        if (e == NULL || !complete)
                return e != NULL ? remove_if_garbage(n, s, b, ref, e) : NULL;
        err_free(e);
        return flow__slice_remove(n, bid, ref); /* the other targets have all slices */
}

struct err *flow__slice_mend(struct node *n, const struct obj_key *key)
{
        struct layout_ref ref;
        if (!store_slice_of(key, &ref.name, &ref.layout))
                return err_new(ERR_CORRUPT, "a slice has a malformed key");
        TRY(flow__layout_ref_check(&ref));
        return mend(n, key->bid & ~(BID_SLICES | BID_LAYOUTS), &ref);
}

/* ---- the tasks ---- */

static struct item *first(struct queue *from)
{
        return from->n > 0 ? LIST_ENTRY(from->items.next, struct item, link) : NULL;
}

static struct item *take(struct queue *from)
{
        struct item *t = first(from);
        list_remove(&t->link);
        ASSERT(from->items.next != &t->link);
        from->n--;
        return t;
}

/* Takes up to `max` due items of one bucket, and schedules the step for the rest. */
static unsigned take_due(struct layout_queues *q, struct queue *from, unsigned max, struct item **ret)
{
        LOCK_SCOPE(&q->lock);
        int64_t now = clock_mono_ns();
        unsigned count = 0;
        while (count < max && from->n > 0 && first(from)->due_ns <= now && (count == 0 || first(from)->bid == ret[0]->bid))
                ret[count++] = take(from);
        if (from->n > 0)
                task_wake_at(&from->task, first(from)->due_ns + GATHER_NS);
        return count;
}

static struct err *release_due(void *arg)
{
        struct node *n = arg;
        struct item *items[LAYOUT_REFS_MAX];
        unsigned count = take_due(n->work->layouts, &n->work->layouts->releases, LAYOUT_REFS_MAX, items);
        if (count == 0)
                return TASK_SKIPPED;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, items[0]->bid);
        struct layout_ref refs[LAYOUT_REFS_MAX];
        for (unsigned i = 0; i < count; i++)
                refs[i] = items[i]->ref;
        if (b != NULL)
                flow__slices_release(n, s, b, refs, count);
        for (unsigned i = 0; i < count; i++)
                free(items[i]);
        return NULL;
}

/* Unless `keep` is set, the next call overwrites the entry. */
static void note_tried(struct layout_queues *q, uint64_t layout, int64_t again_ns, bool keep)
{
        LOCK_SCOPE(&q->lock);
        q->tried[q->next_tried].layout = layout;
        q->tried[q->next_tried].again_ns = again_ns;
        q->next_tried = (q->next_tried + keep) % TRIED_MAX;
}

static struct err *mend_next(void *arg)
{
        struct node *n = arg;
        AUTO_FREE struct item *t = NULL;
        if (take_due(n->work->layouts, &n->work->layouts->mends, 1, &t) == 0)
                return TASK_SKIPPED;
        note_tried(n->work->layouts, t->ref.layout, INT64_MAX, false);
        struct err *e = mend(n, t->bid, &t->ref);
        note_tried(n->work->layouts, t->ref.layout, e != NULL ? clock_mono_ns() + MEND_AGAIN_NS : 0, e != NULL);
        return e != NULL ? err_wrap(e, "a damaged slice of " STR_FMT " could not be rebuilt", STR_ARG(t->ref.name)) : NULL;
}

struct err *flow__layouts_start(struct node *n)
{
        struct layout_queues *q = calloc(1, sizeof(*q));
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&q->lock, "layouts", RANK_LEAF);
        list_init(&q->releases.items);
        list_init(&q->mends.items);
        n->work->layouts = q;
        q->mends.task.retry.first_ns = 10 * NS_PER_MS; /* the next step repairs another slice */
        TRY(task_start(&q->releases.task, "slice-release", 0, release_due, n));
        return task_start(&q->mends.task, "slice-repair", 0, mend_next, n);
}

void flow__layouts_stop(struct node *n)
{
        struct layout_queues *q = n->work->layouts;
        if (q == NULL)
                return;
        task_stop(&q->releases.task);
        task_stop(&q->mends.task);
}

void flow__layouts_free(struct node *n)
{
        struct layout_queues *q = n->work->layouts;
        if (q == NULL)
                return;
        LIST_FOREACH_SAFE(at, next, &q->releases.items)
                free(LIST_ENTRY(at, struct item, link));
        LIST_FOREACH_SAFE(at, next, &q->mends.items)
                free(LIST_ENTRY(at, struct item, link));
        mutex_fini(&q->lock);
        free(q);
}

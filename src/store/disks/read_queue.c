/* store/disks/read_queue.c: see read_queue.h. */
#include "store/disks/read_queue.h"

#include <stdatomic.h>

#include "os/clock.h"

#define CHECK_STUCK_NS (NS_PER_SEC / 4)
#define REPAIR_EVERY 3u

struct waiter {
        struct list link;
        struct cond served;
        struct read_slot *slot;
        bool repairs;
};

static _Thread_local bool is_repairing;

static void class_init(struct read_class *c, struct read_slot *slots, unsigned depth)
{
        mutex_init(&c->lock, "read queue", RANK_LEAF);
        list_init(&c->free);
        list_init(&c->waiting);
        c->nwaiting = c->nrepairs = c->since_repair = 0;
        for (unsigned i = 0; i < depth; i++) {
                slots[i] = (struct read_slot){ .of = c };
                list_append(&c->free, &slots[i].link);
        }
}

void read_queue_init(struct read_queue *q)
{
        class_init(&q->small, q->slots, READ_SMALL_DEPTH);
        class_init(&q->large, q->slots + READ_SMALL_DEPTH, READ_LARGE_DEPTH);
        struct read_slot *runs = q->slots + READ_SMALL_DEPTH + READ_LARGE_DEPTH;
        class_init(&q->runs, runs, RUN_DEPTH);
        class_init(&q->writes, runs + RUN_DEPTH, RUN_DEPTH);
}

void read_queue_fini(struct read_queue *q)
{
        mutex_fini(&q->small.lock);
        mutex_fini(&q->large.lock);
        mutex_fini(&q->runs.lock);
        mutex_fini(&q->writes.lock);
}

static void dequeue_locked(struct read_class *c, struct waiter *w)
{
        list_remove(&w->link);
        c->nwaiting--;
        c->nrepairs -= w->repairs;
}

static struct read_slot *await_slot_locked(struct read_class *c, const _Atomic unsigned *stuck)
{
        struct waiter w = { .repairs = is_repairing };
        cond_init(&w.served);
        list_append(&c->waiting, &w.link);
        c->nwaiting++;
        c->nrepairs += w.repairs;
        while (w.slot == NULL && (stuck == NULL || atomic_load(stuck) == 0))
                (void)cond_wait_until(&w.served, &c->lock, clock_mono_ns() + CHECK_STUCK_NS);
        if (w.slot == NULL)
                dequeue_locked(c, &w);
        cond_fini(&w.served);
        return w.slot;
}

static struct read_slot *take(struct read_class *c, const _Atomic unsigned *stuck)
{
        LOCK_SCOPE(&c->lock);
        if (list_empty(&c->free))
                return await_slot_locked(c, stuck);
        ASSERT(list_empty(&c->waiting));
        struct read_slot *slot = LIST_ENTRY(c->free.next, struct read_slot, link);
        list_remove(&slot->link);
        return slot;
}

struct read_slot *read_queue_take(struct read_queue *q, uint64_t bytes,
                                  const _Atomic unsigned *stuck)
{
        if (bytes > READ_LARGE_MAX)
                return take(&q->runs, stuck);
        return take(bytes <= READ_SMALL_MAX ? &q->small : &q->large, stuck);
}

struct read_slot *read_queue_take_write(struct read_queue *q)
{
        return take(&q->writes, NULL);
}

bool read_queue_is_busy(const struct read_queue *q)
{
        return atomic_load(&q->large.nwaiting) + atomic_load(&q->runs.nwaiting) > 0;
}

void read_queue_set_repairing(bool repairing)
{
        is_repairing = repairing;
}

struct read_slot *read_queue_take_spare(struct read_queue *q)
{
        unsigned nfree = 0;
        LOCK_SCOPE(&q->large.lock);
        LIST_FOREACH (at, &q->large.free)
                nfree++;
        if (nfree <= READ_LARGE_DEPTH / 2)
                return NULL;
        struct read_slot *slot = LIST_ENTRY(q->large.free.next, struct read_slot, link);
        list_remove(&slot->link);
        return slot;
}

static struct waiter *next_waiter_locked(struct read_class *c)
{
        struct waiter *next = LIST_ENTRY(c->waiting.next, struct waiter, link);
        if (c->nrepairs > 0 && c->since_repair + 1 >= REPAIR_EVERY)
                while (!next->repairs)
                        next = LIST_ENTRY(next->link.next, struct waiter, link);
        c->since_repair = next->repairs ? 0 : c->since_repair + 1;
        return next;
}

void read_queue_give(struct read_slot *slot)
{
        struct read_class *c = slot->of;
        LOCK_SCOPE(&c->lock);
        if (!list_empty(&c->waiting)) {
                struct waiter *w = next_waiter_locked(c);
                dequeue_locked(c, w);
                w->slot = slot;
                cond_signal(&w->served);
        } else if (slot->last.length == 0) {
                list_prepend(&c->free, &slot->link);
        } else {
                list_append(&c->free, &slot->link);
        }
}

/* store/disks/read_queue.c: see read_queue.h. */
#include "store/disks/read_queue.h"

#include <stdatomic.h>

#include "os/clock.h"

#define CHECK_STUCK_NS (NS_PER_SEC / 4)

struct waiter {
        struct list link;
        struct cond served;
        struct read_slot *slot;
};

static void class_init(struct read_class *c, struct read_slot *slots, unsigned depth)
{
        mutex_init(&c->lock, "read queue", RANK_LEAF);
        list_init(&c->free);
        list_init(&c->waiting);
        for (unsigned i = 0; i < depth; i++) {
                slots[i] = (struct read_slot){ .of = c };
                list_append(&c->free, &slots[i].link);
        }
}

void read_queue_init(struct read_queue *q)
{
        class_init(&q->small, q->slots, READ_SMALL_DEPTH);
        class_init(&q->large, q->slots + READ_SMALL_DEPTH, READ_LARGE_DEPTH);
}

void read_queue_fini(struct read_queue *q)
{
        mutex_fini(&q->small.lock);
        mutex_fini(&q->large.lock);
}

static struct read_slot *await_slot_locked(struct read_class *c, const _Atomic unsigned *stuck)
{
        struct waiter w = { .slot = NULL };
        cond_init(&w.served);
        list_append(&c->waiting, &w.link);
        while (w.slot == NULL && atomic_load(stuck) == 0)
                (void)cond_wait_until(&w.served, &c->lock, clock_mono_ns() + CHECK_STUCK_NS);
        if (w.slot == NULL)
                list_remove(&w.link);
        cond_fini(&w.served);
        return w.slot;
}

struct read_slot *read_queue_take(struct read_queue *q, uint64_t bytes,
                                  const _Atomic unsigned *stuck)
{
        ASSERT(bytes <= READ_LARGE_MAX);
        struct read_class *c = bytes <= READ_SMALL_MAX ? &q->small : &q->large;
        LOCK_SCOPE(&c->lock);
        if (list_empty(&c->free))
                return await_slot_locked(c, stuck);
        ASSERT(list_empty(&c->waiting));
        struct read_slot *slot = LIST_ENTRY(c->free.next, struct read_slot, link);
        list_remove(&slot->link);
        return slot;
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

void read_queue_give(struct read_slot *slot)
{
        struct read_class *c = slot->of;
        LOCK_SCOPE(&c->lock);
        if (!list_empty(&c->waiting)) {
                struct waiter *w = LIST_ENTRY(c->waiting.next, struct waiter, link);
                list_remove(&w->link);
                w->slot = slot;
                cond_signal(&w->served);
        } else if (slot->last.length == 0) {
                list_prepend(&c->free, &slot->link);
        } else {
                list_append(&c->free, &slot->link);
        }
}

/* store/disks/read_queue.h (inside store): bounds the reads that one disk has in flight.
 *
 * A read requires a slot. Small and large reads have separate slots, so a small read never waits
 * for the slot of a large one. Readers get their slots in the order of their arrival,
 * except that repairs may take every third slot. A hard disk's long runs (runs.h) have few slots,
 * because every other request of that disk waits behind them.
 *
 * The kernel does not report when a read into the page cache ends. A slot therefore remembers such
 * a read, and its next holder waits for that read first. A stalled client holds no slot.
 * Threads: workers. */
#ifndef ORLOP_STORE_DISKS_READ_QUEUE_H
#define ORLOP_STORE_DISKS_READ_QUEUE_H

#include "base/list.h"
#include "os/thread.h"
#include "store/content/content.h"

#define READ_SMALL_MAX ((uint64_t)512 << 10)
#define READ_SMALL_DEPTH 128u
#define READ_LARGE_MAX ((uint64_t)2 << 20)
#define READ_LARGE_DEPTH 32u
#define RUN_DEPTH 2u

/* A read that may be in flight. Length 0: none. */
struct started_read {
        struct content_id file;
        int64_t offset, length;
};

struct read_slot {
        struct list link;
        struct read_class *of;
        struct started_read last; /* belongs to the slot's holder */
};

struct read_class {
        struct mutex lock;   /* guards the lists, of which at least one is empty */
        struct list free;    /* slots without a read come first, then the oldest read */
        struct list waiting; /* readers */
        _Atomic unsigned nwaiting;
        unsigned nrepairs;     /* among those */
        unsigned since_repair; /* slots that other waiting readers have got */
};

struct read_queue {
        struct read_class small, large, runs;
        struct read_class
                writes; /* runs; separate, because a disk whose writes hang may be readable */
        struct read_slot slots[READ_SMALL_DEPTH + READ_LARGE_DEPTH + 2 * RUN_DEPTH];
};

/* Makes all slots free. */
void read_queue_init(struct read_queue *q);
/* No slot may be held. */
void read_queue_fini(struct read_queue *q);
/* Waits for a slot for a read, which is a run above READ_LARGE_MAX. Returns null if it would have to
 * wait while *stuck is not 0. The caller holds no other slot. */
struct read_slot *read_queue_take(struct read_queue *q, uint64_t bytes,
                                  const _Atomic unsigned *stuck);
/* A slot for a large read that nobody waits for yet, or null. It leaves half of the slots to readers
 * that wait, because only those notice a disk that hangs. The caller may hold other slots. */
struct read_slot *read_queue_take_spare(struct read_queue *q);
/* Waits for a slot for a run of writes. */
struct read_slot *read_queue_take_write(struct read_queue *q);
/* Whether large reads or runs wait for a slot. */
bool read_queue_is_busy(const struct read_queue *q);
/* Sets whether this thread's reads belong to a scrub or a rebuild. */
void read_queue_set_repairing(bool repairing);
/* Returns a slot, whose `last` the caller has set. */
void read_queue_give(struct read_slot *slot);

#endif

/* store/disks/handover.h (inside store): calls that stop waiting when their disk hangs.
 *
 * A thread that waits inside the kernel cannot release the set of mountpaths, its key's write lock
 * or its epoch fence, so its whole node would have to leave service. Where a disk can be taken out
 * alone, a helper thread therefore waits instead. calls.h has the writes, and reads.h the reads.
 * Threads: any that may block, with no lock of RANK_OS or above. */
#ifndef ORLOP_STORE_DISKS_HANDOVER_H
#define ORLOP_STORE_DISKS_HANDOVER_H

#include "store/engine.h"

/* A disk hangs if a call waits for this long without a sign of progress (os/progress.h). */
#define DISK_HANG_NS (20 * NS_PER_SEC)

/* The first member of a struct with the arguments and results of a call. The helper works on a
 * copy of that struct, which therefore must not point into the caller's memory. */
struct disk_call {
        struct mountpath *mp;
        struct err *(*perform)(void *call);
        /* Frees what an abandoned call owns after it has ended. */
        void (*discard)(void *call, bool succeeded);
        struct str bytes; /* borrowed: the helper gets a copy */
        const char *step; /* its name in a trace */
        bool reads;       /* it changes nothing */
        bool must_run;    /* it is handed over even if the disk already hangs */
        bool abandoned;   /* result: the helper keeps all that the call owns */
};

/* Creates the store's pool of helpers, which has no threads yet. */
MUST_CHECK struct err *disk_helpers_new(struct pool **ret);
/* Whether disk_run() would use a helper. */
bool disk_hands_over(const struct mountpath *mp);
/* The error of a call whose disk hangs. */
MUST_CHECK struct err *disk_hung(const struct mountpath *mp);
/* Performs a call whose struct has `size` bytes. UNAVAILABLE: the disk hangs. It counts as hung
 * until all abandoned calls have ended. */
MUST_CHECK struct err *disk_run(struct disk_call *c, size_t size);

struct handover;
/* Starts a call on a helper, on any node. Null: that is impossible, and the call keeps what it owns. */
struct handover *disk_start(const struct disk_call *c, size_t size);
/* Waits for a started call as disk_run() does, and copies its struct to c. Of an abandoned call, only
 * c->abandoned is valid. */
MUST_CHECK struct err *disk_finish(struct handover *h, struct disk_call *c, size_t size);
/* Whether disk_finish() would return at once. */
bool disk_is_done(struct handover *h);
/* Has a started call discarded when it ends. It does not count as hung. Loops may call it. */
void disk_forget(struct handover *h);

#endif

/* api/s3/sums.h (inside api): the MD5s of contents that have arrived, several at a time
 * (docs/design/s3.md).
 *
 * A worker offers his content, does what he has to do anyway, and then wants its sum. Who wants one
 * takes along all that are offered, in lanes that would else run empty; nobody waits for company.
 * Workers. */
#ifndef ORLOP_API_S3_SUMS_H
#define ORLOP_API_S3_SUMS_H

#include "base/digest.h"
#include "base/err.h"
#include "base/list.h"
#include "os/thread.h"

#define S3_SUM_STEP ((size_t)64 * 1024) /* contents are read so, from their first byte on */

/* Those of one node. Guarded by lock. */
struct s3_sums {
        struct mutex lock;
        struct list offered; /* and in nobody's lane; the oldest first */
        unsigned free_lanes; /* of workers who sum now: they are filled before their next step */
};
/* Ready for offers. */
void s3_sums_init(struct s3_sums *all);
/* None is offered any more. */
void s3_sums_fini(struct s3_sums *all);

/* One content. Its owner fills in the first four. */
struct s3_sum {
        /* Exactly n bytes of it. Any worker, one at a time. */
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        void *arg;
        uint64_t size;
        struct digest *md5; /* has taken nothing yet */
        uint64_t summed;    /* this, e and md5: of the worker in whose lane it is */
        struct err *e;
        bool in_lane;       /* this and the rest: guarded by the lock */
        struct list link;
        struct cond changed;
};
/* Others may sum it from now on. s3_sum_finish() must follow. */
void s3_sum_offer(struct s3_sums *all, struct s3_sum *s);
/* Returns when md5 has taken all of it, and nobody reads any more. NO_MEMORY, or what read says. */
MUST_CHECK struct err *s3_sum_finish(struct s3_sums *all, struct s3_sum *s);

#endif

/* api/s3/sums.h (inside api): the MD5s of uploads, several at a time (docs/design/s3.md).
 *
 * An upload may keep a backlog: a copy of its latest bytes, which are not hashed yet. A worker that
 * has to hash its own backlog hashes those of other uploads in the remaining vector lanes. No upload
 * waits for another's data. Threads: workers; each sum has one owner at a time. */
#ifndef ORLOP_API_S3_SUMS_H
#define ORLOP_API_S3_SUMS_H

#include "base/digest.h"
#include "base/list.h"
#include "os/buffers.h"
#include "os/thread.h"

#define S3_SUM_STEP ((size_t)64 * 1024) /* backlogs are hashed in such steps */
#define S3_SUM_BUFFERS 4u               /* of one backlog: it holds a usual part of 8 MiB */

/* Those of one node. */
struct s3_sums {
        struct buffers *pool;
        _Atomic int buffers_left; /* that backlogs may still take from the pool */
        struct mutex lock;        /* guards the rest */
        struct list waiting;      /* sums whose owners wait for a lane */
        struct list offered;      /* other sums that have a whole step, and are in no lane */
        unsigned free_lanes; /* of workers that hash now: they are filled before the next step */
};
/* All backlogs together take at most `most` buffers of the pool, which may be null. */
void s3_sums_init(struct s3_sums *all, struct buffers *pool, unsigned most);
/* All sums have ended. */
void s3_sums_fini(struct s3_sums *all);

/* The MD5 of one upload. It must not be moved. */
struct s3_sum {
        struct s3_sums *all;
        struct digest
                md5;   /* belongs to the worker in whose lane it is, and otherwise to the owner */
        uint64_t size; /* the owner's: all bytes so far */
        /* The backlog is a ring, and offsets count from its creation. The lock guards these fields.
         * The owner may read `buffers` and `filled` without it, because no other thread changes them. */
        char *buffers[S3_SUM_BUFFERS];
        unsigned nbuffers;
        uint64_t filled, summed;
        uint64_t wanted; /* the owner waits until `summed` has reached it */
        bool in_lane;
        struct list link;
        struct cond changed;
};
/* s3_sum_finish() or s3_sum_abort() must follow. */
void s3_sum_begin(struct s3_sums *all, struct s3_sum *s);
/* Adds bytes. With `defers` they go to the backlog, if there is memory. Otherwise all is hashed now. */
void s3_sum_add(struct s3_sum *s, const void *p, size_t n, bool defers);
/* Ends it, and returns the length of the MD5. */
size_t s3_sum_finish(struct s3_sum *s, unsigned char ret[static DIGEST_MAX]);
/* Ends it without hashing its backlog. */
void s3_sum_abort(struct s3_sum *s);

#endif

/* jobs/core/kind.h (inside jobs): what a kind of job brings with it. Each kind has one constant
 * struct job_work in its file, and its row of the table (jobs/table.c) names it; the core calls
 * kinds by that alone. All members may be null, or 0. */
#ifndef ORLOP_JOBS_CORE_KIND_H
#define ORLOP_JOBS_CORE_KIND_H

#include "jobs/core/plan.h"

struct http_resp;
/* Does what a message of another node says; the answer is appended to out. */
typedef struct err *jobs_peer_fn(struct jobs *js, struct str message, struct buf *out);
/* One question that targets ask each other: a path "/jobs/…" and who answers. */
struct job_route {
        const char *path; /* null ends a table */
        jobs_peer_fn *answer;
        /* in place of answer: the answer is a stream */
        struct err *(*stream)(struct jobs *js, struct str message, struct http_resp *rs);
        size_t max; /* bytes of a message; 0: 1 MiB */
};

/* The arguments of a start by name that a kind honors. */
struct job_takes {
        bool prefix, node, buckets; /* buckets: more than one */
        uint64_t flags;             /* enum job_flag */
};

struct job_work {
        /* A target's part: the argument is a struct job_plan. Null: the start has done all the
         * work. */
        job_fn *part;
        /* The start by name (wire: start); null: there is none. */
        struct err *(*start)(struct jobs *js, const struct job_start_args *a,
                             char ret_id[static 40]);
        struct job_takes takes;
        bool destroys; /* it deletes or replaces objects, so a limit that it lacks is refused */
        /* Whether a part can begin on this target. NOT_FOUND: it has nothing to do there. */
        struct err *(*check)(const struct job_plan *plan);
        const struct job_route *routes;
        const char *id_prefix; /* of its ids */
        bool once;     /* two of them between the same buckets must not overlap (jobs__overlap) */
        bool recounts; /* a repeated attempt counts all of its objects again */
        bool stores;   /* it creates objects, so deletes must leave tombstones while it runs */
        bool lockstep; /* its parts depend on each other's memory: if one is repeated, all are */
        bool needs_all_objects; /* it must report objects of its source that it cannot see (disks.h) */

        /* On every target, each look_every_ns: starts what is due by itself. It looks, and does
         * no work. */
        struct err *(*look)(struct jobs *js, const struct snapshot *snap);
        int64_t look_every_ns;
        bool evicts; /* writes that wait for space cause further looks (store/waits.h) */

        /* At the leader, by the thread of supervisor.c: after each change of the cluster's
         * state, starts what follows from it; */
        struct err *(*follow)(struct jobs *js, const struct snapshot *snap);
        /* does what must be done before a job that went well may count as ended; */
        struct err *(*end)(struct jobs *js, const struct job_plan *plan);
        /* tells how long follow() is to rest after a job that was stopped. */
        int64_t (*stopped)(const struct job_plan *plan);
};

/* The kind of this name, which must be in the table. */
const struct job_kind *jobs__kind(const struct jobs *js, const char *name);
/* A start by name of a kind that needs no more than its bucket, or none. */
struct err *jobs__start_plain(struct jobs *js, const struct job_start_args *a,
                              char ret_id[static 40]);

#endif

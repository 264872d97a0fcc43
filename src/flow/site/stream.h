/* flow/site/stream.h (inside flow): the task that replicates one bucket from this target. */
#ifndef ORLOP_FLOW_SITE_STREAM_H
#define ORLOP_FLOW_SITE_STREAM_H

#include "flow/changes/log.h"
#include "flow/site/link.h"
#include "os/background.h"

#define SITE_FAILED_MAX 64u
#define SITE_ERROR_MAX 512u

struct site_stream {
        struct node *node;
        uint64_t bid;
        int64_t changed_ns; /* of the configuration that it follows; it ends with that */
        struct site_flow flow;
        struct task task;
        struct running *running; /* the task's own */
        atomic_bool busy;
        _Atomic int64_t
                asked_ns; /* clock_mono of the oldest heartbeat without a response; 0: none */
        _Atomic uint64_t backlog; /* as last counted; set by sites.c */
        _Atomic uint64_t compared; /* names of the comparison that it is making; 0: none */

        struct mutex lock; /* RANK_LEAF; guards the rest */
        char error[SITE_ERROR_MAX]; /* why the last attempt failed as a whole */
        struct site_failure {
                uint64_t made, name; /* the time of its entry, and a hash */
                int64_t tried_ns;    /* clock_mono */
        } failed[SITE_FAILED_MAX];   /* names that the destination refuses; there may be more */
        unsigned nfailed;
        char refusal[SITE_ERROR_MAX]; /* of the last of them */
        char warning[SITE_ERROR_MAX]; /* a setting that the destination does not take, or why changes stay queued */
        struct site_waiting {
                uint64_t made; /* the time of its entry */
                char text[SITE_ERROR_MAX];
        } marker; /* a commit marker that has waited for long */
};
/* Starts the task. crashed_ns: when this target started after a crash, or 0. */
MUST_CHECK struct err *flow__stream_start(struct node *n, uint64_t bid, int64_t changed_ns, int64_t crashed_ns, struct site_stream **ret);
/* Has it stop, and does not wait. */
void flow__stream_cancel(struct site_stream *s);
/* Stops it, waits for it, and frees it. Null is fine. */
void flow__stream_free(struct site_stream *s);
/* For change_names_fn: every entry is deleted. */
change_names_fn flow__discard_names;

#endif

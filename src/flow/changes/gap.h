/* flow/changes/gap.h (inside flow): changes of a replicated bucket that are not in the change log, and the comparison of
 * the whole bucket that makes up for them. Both are documents of the cluster metadata. Times are the cluster's.
 * Threads: any that may block. */
#ifndef ORLOP_FLOW_CHANGES_GAP_H
#define ORLOP_FLOW_CHANGES_GAP_H

#include "base/json.h"
#include "flow/changes/log.h"
#include "os/clock.h"

#define LOSSES_DOC "replication-losses/all" /* written by site/losses.c */
#define REPLICATION_QUEUE "replication/"
/* A gap that reaches so far ahead also covers the changes of the next seconds, which then need no mark of their own. */
#define GAP_FOR_CHANGES_NS (10 * NS_PER_SEC)

/* The name of a bucket's queue, in buf. */
struct str flow__replication_queue(uint64_t bid, char buf[static CHANGE_QUEUE_MAX + 1]);
/* The document "PREFIX<bid>", or null. The caller json_decref()s. */
MUST_CHECK struct err *flow__bucket_doc_get(struct node *n, const char *prefix, uint64_t bid, json_t **ret);
/* Replaces it; a body of STR_NONE removes it. */
MUST_CHECK struct err *flow__bucket_doc_put(struct node *n, const char *prefix, uint64_t bid, struct str body);

/* Whether a target may lack entries that it owns, until a rebalance restores them from the other holders. */
bool flow__log_is_degraded(struct node *n);

struct flow_gap {
        int64_t since_ns, until_ns; /* changes between these may be missing from the log */
        int64_t clean_ns;           /* when the last complete comparison began */
        int64_t ended_ns; /* when it ended; the entries until then may stand for changes of any age */
        int64_t approved_ns;        /* the first comparison after this time may destroy what the source lacks */
        /* The comparison in progress: */
        int64_t started_ns; /* 0: none */
        uint64_t names;     /* compared so far */
        char after[OBJECT_NAME_MAX + 1];
};
static inline bool flow__gap_is_open(const struct flow_gap *g)
{
        return g->clean_ns <= g->until_ns;
}
/* Reads both documents. Cheap. */
MUST_CHECK struct err *flow__gap_get(struct node *n, uint64_t bid, struct flow_gap *ret);
/* Requires a comparison that begins at least ahead_ns / 2 from now. since_ns: the oldest missing change; 0: now. */
MUST_CHECK struct err *flow__gap_mark(struct node *n, uint64_t bid, int64_t ahead_ns, int64_t since_ns);
/* The same for a comparison that may destroy what the source lacks. */
MUST_CHECK struct err *flow__gap_approve(struct node *n, uint64_t bid, int64_t since_ns);
/* Saves the progress of the comparison. */
MUST_CHECK struct err *flow__gap_save(struct node *n, uint64_t bid, const struct flow_gap *g);

#endif

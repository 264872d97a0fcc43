/* flow/site/sites.h: a node's part in replication to other sites: it keeps a thread for each replicated bucket, and knows how
 * far all targets are (docs/design/recovery.md). Threads: workers, unless a comment says otherwise. */
#ifndef ORLOP_FLOW_SITE_SITES_H
#define ORLOP_FLOW_SITE_SITES_H

#include "base/json.h"
#include "flow/flow.h"
#include "net/rpc.h"

/* After flow_start(), and before any request. */
MUST_CHECK struct err *flow_sites_start(struct node *n);
/* Stops the threads. The functions below still work. Without a start it does nothing. */
void flow_sites_stop(struct node *n);
/* When no request is in progress. */
void flow_sites_free(struct node *n);

/* An array with the state of each bucket that is replicated, a replica or promoted, as docs/protect/site-replication.md describes it.
 * fresh: the targets are asked now; else it is a few seconds old. The caller json_decref()s. */
MUST_CHECK struct err *flow_sites_report(struct node *n, bool fresh, json_t **ret);
/* "PENDING", "COMPLETED", "FAILED" or "REPLICA"; null if the version is not replicated. Loops may call it. */
const char *flow_site_status(struct node *n, const struct snapshot *s, uint64_t bid, struct str name, const struct obj_meta *m);
/* {before, pending, deletes, config}: every change before that time has been replicated (0: the first copy
 * is incomplete), and so many are queued. UNAVAILABLE. The caller json_decref()s. */
MUST_CHECK struct err *flow__sites_progress(struct node *n, uint64_t bid, bool fresh, json_t **ret);
/* What this target has sent since it started. */
void flow_sites_sent(struct node *n, uint64_t *ret_changes, uint64_t *ret_bytes);

extern const struct rpc_route flow__site_routes[];

#endif

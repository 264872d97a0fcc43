/* flow/site/sites.h: a node's part in replication to other sites: it keeps a thread for each replicated bucket, and knows how
 * far all targets are (docs/design/recovery.md). Threads: workers, unless a comment says otherwise. */
#ifndef ORLOP_FLOW_SITE_SITES_H
#define ORLOP_FLOW_SITE_SITES_H

#include "base/json.h"
#include "flow/changes/log.h"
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
/* Why the name does not arrive, in words for any user; null if no failure is known. */
const char *flow__sites_trouble(struct node *n, uint64_t bid, struct str name);
/* Where this target's entries of the bucket's queue began when it last counted them. */
struct change_cursor flow__sites_cursor(struct node *n, uint64_t bid);
/* Sends a GET to each other target in service, and calls `own` if this node is one. Appends their
 * JSON responses to `shares`, and JSON null for each that fails. */
MUST_CHECK struct err *flow__sites_gather(struct node *n, const struct snapshot *s,
                                          const struct rpc_request *rq,
                                          struct err *(*own)(void *arg, struct buf *ret), void *arg,
                                          json_t *shares);
enum site_remover { REMOVER_LIFECYCLE, REMOVER_LRU, SITE_REMOVERS };
/* Reports what a job's walk of the bucket has held back at this target (hold.h). The report stands
 * until the next one, or until the present backlog has been sent. */
void flow_sites_note_held(struct node *n, uint64_t bid, enum site_remover by, uint64_t objects,
                          uint64_t bytes);
/* What this target has sent since it started. */
void flow_sites_sent(struct node *n, uint64_t *ret_changes, uint64_t *ret_bytes);

extern const struct rpc_route flow__site_routes[];

#endif

/* api/request/traffic.h (inside api): every request that is over, by who made it and for what: a
 * line in the log if it is to have one, another in the audit, and the tables of who does most.
 *
 * Each loop has a part of its own, which it alone writes, without a lock. Lines wait in a ring of
 * the loop for a thread that writes them: one that is full drops lines, which are counted, and
 * keeps no request waiting. */
#ifndef ORLOP_API_REQUEST_TRAFFIC_H
#define ORLOP_API_REQUEST_TRAFFIC_H

#include "api/request/request.h"
#include "base/heavy.h"

struct audit;
struct traffic;
struct traffic_loop;
enum traffic_by { TRAFFIC_USER, TRAFFIC_CLIENT, TRAFFIC_BUCKET, TRAFFIC_BY_COUNT };

/* Begins. audit null: none; it is the caller's. */
MUST_CHECK struct err *traffic_start(struct audit *audit, struct traffic **ret);
/* Writes what waits and ends; after all loops have. Null is fine. */
void traffic_stop(struct traffic *t);
/* Takes log.requests and log.slow_requests. Any thread. */
void traffic_follow(struct traffic *t, const struct config *c);
/* The part of a new loop, valid until traffic_stop(); null: out of memory. */
struct traffic_loop *traffic_loop_new(struct traffic *t);
/* Why a request must be refused at once: it would have no line in the audit, which is required (audit_is_ready()). Null:
 * it need not, as questions about the node's health. On its loop. */
const char *traffic_refusal(const struct http_req *rq);
/* Counts a request that is over. On its loop; l may be null. */
void traffic_count(struct traffic_loop *l, const struct http_req *rq, int status, uint64_t sent,
                   bool complete);

/* Why the server has failed a request. A client's own mistakes and failed health checks are not counted. */
enum traffic_failure {
        TRAFFIC_UNAVAILABLE, /* 503 */
        TRAFFIC_NO_SPACE,    /* 507: a disk or a quota is full */
        TRAFFIC_ERROR,       /* 500, 502 and 504 */
        TRAFFIC_FAILURES,
};
/* How many reads (GET and HEAD) or other requests have failed in that way. Any thread. */
uint64_t traffic_failed(const struct traffic *t, bool reads, enum traffic_failure why);

#define TRAFFIC_PERIOD_NS (5 * NS_PER_SEC)
/* Who was busy in this period of so many ns, and the one before it: in no order, with room for
 * `more`. The caller frees the list. Any thread. */
MUST_CHECK struct err *traffic_busiest(const struct traffic *t, enum traffic_by by, unsigned more,
                                       struct heavy_one **ret, unsigned *ret_n);

#endif

/* backend/common/outage.h: a circuit breaker, so that a cloud that hangs cannot occupy all workers.
 *
 * An outage of a bucket starts when a request times out and none has got a response for five
 * seconds. Then one request per second is sent, and the others are refused, until a request ends
 * without a timeout. Any thread. */
#ifndef ORLOP_BACKEND_COMMON_OUTAGE_H
#define ORLOP_BACKEND_COMMON_OUTAGE_H

#include "backend/backend.h"
#include "backend/pause.h"
#include "net/http_client.h"

/* An entry of a table of fixed size. An outage never refuses another bucket of the same entry. */
struct cloud_outage {
        struct backends *be;
        _Atomic uint64_t bucket; /* the hash of the bucket that has an outage, or 0 */
        _Atomic int64_t answered_ns, next_probe_ns;
};

/* UNAVAILABLE if the bucket has an outage and this request is not the next probe. */
MUST_CHECK struct err *cloud_outage_admit(struct backends *be, const struct bucket *b);
/* Makes a request time out after two seconds of silence once the thread's token is stopped. A read also times out
 * early if the bucket is silent while other requests wait for workers. */
void cloud_outage_watch(struct backends *be, const struct bucket *b,
                        struct http_client_request *rq);
/* Records how a request that was sent at began_ns has ended. */
void cloud_outage_note(struct backends *be, const struct bucket *b, int64_t began_ns,
                       bool timed_out);
/* Whether this thread has a fence (backend_set_fence()). */
bool cloud_is_fenced(void);
/* Calls that fence's function, if there is one. */
MUST_CHECK struct err *cloud_check_fence(bool may_wait);
/* The token that ends this thread's pauses (backend/pause.h). */
const struct stop *cloud_pause_token(void);
/* Records that a request of this thread has changed the cloud, or may have. */
void cloud_note_change(void);
/* Whether requests are waiting for this node's workers. */
bool cloud_workers_are_short(struct backends *be);

#endif

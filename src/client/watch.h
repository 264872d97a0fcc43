/* client/watch.h: noticing that a target to which a request was redirected is dead.
 *
 * A machine without power closes no connection. While a target is silent, the endpoint is therefore asked
 * whether the cluster map still has it. A slow target stays in the map, and gets the whole timeout.
 * A read that has not begun does not wait for that, because other holders can answer it. Any thread. */
#ifndef ORLOP_CLIENT_WATCH_H
#define ORLOP_CLIENT_WATCH_H

#include "client/priv.h"

/* The more it costs to abandon a request, the longer its target must be silent. */
enum watch_kind { WATCH_READ, WATCH_REPEATABLE, WATCH_OTHER };

/* Makes the request, and reads of its response, end with TIMEOUT when its target is dead. */
void client__watch(struct orlop *h, enum watch_kind kind, struct http_client_request *rq);
/* For a read that the endpoint can serve from another holder. */
struct hedge {
        struct watch *watch;
        bool is_batch;
        bool *ret_silent;
};
/* After client__watch(): makes the request end with TIMEOUT, and sets *ret_silent, if its response has not begun and the
 * target has stopped responding at all. `x` must outlive the call. If *ret_silent is set at once, nothing need be sent. */
void client__hedge(struct http_client_request *rq, struct hedge *x, bool is_batch,
                   bool *ret_silent);
/* After client__watch(): the response has begun, so the target is at most busy. */
void client__heard(const struct http_client_request *rq);
/* Whether the target is neither in the map nor responding. The answer may be half a second old. */
bool client__is_dead(struct orlop *h, const struct http_endpoint *target);
/* Frees what the handle knows about targets. */
void client__watches_free(struct orlop *h);

#endif

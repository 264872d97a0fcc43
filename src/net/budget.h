/* net/budget.h: the memory that all requests in progress hold, on the public ports and on the cluster port.
 *
 * A request reserves memory before it uses it, and has it until its response is sent. Threads: any; a charge belongs to
 * the thread that has its request. Errors: OVERLOAD, or TOO_LARGE for what could never fit. */
#ifndef ORLOP_NET_BUDGET_H
#define ORLOP_NET_BUDGET_H

#include <stdatomic.h>

#include "base/err.h"
#include "base/str.h"

/* Addresses with the same hash count as one. */
#define HTTP_BUDGET_CLIENTS 4096u

/* All zero: it has no limit and counts nothing. */
struct http_budget {
        atomic_size_t max, used;
        atomic_size_t held; /* the part of `used` that clients can keep for as long as they like */
        atomic_size_t held_by[HTTP_BUDGET_CLIENTS];
};
/* What one request has reserved. All zero: nothing. */
struct http_charge {
        struct http_budget *budget;
        size_t used, held;
        unsigned client;
};

/* Reserves n bytes that the request needs only while the node works on it. */
MUST_CHECK struct err *http_budget_take(struct http_budget *b, struct http_charge *c, size_t n);
/* Reserves n bytes that stay in use, like all of the request's, while the client at this address is slow. One address gets half of the budget, and
 * leaves room for the others. An empty address stands for another node that has not named its client. */
MUST_CHECK struct err *http_budget_hold(struct http_budget *b, struct http_charge *c,
                                        struct str address, size_t n);
/* The same for a list or another message, which gets an eighth more: a client whose transfers fill its half can still list. */
MUST_CHECK struct err *http_budget_hold_message(struct http_budget *b, struct http_charge *c,
                                                struct str address, size_t n);
/* Whether the address holds only a small part of what slow clients hold. */
bool http_budget_is_modest(struct http_budget *b, struct str address);
/* Returns all that a request has reserved. The server does this when the request ends. */
void http_budget_release(struct http_charge *c);

#endif

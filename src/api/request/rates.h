/* api/request/rates.h (inside api): counters of what has a limit of its rate.
 *
 * A table of fixed size: two limits that fall on the same place begin anew by turns, which errs on the client's side. */
#ifndef ORLOP_API_REQUEST_RATES_H
#define ORLOP_API_REQUEST_RATES_H

#include <stdatomic.h>

#include "base/err.h"
#include "os/thread.h"

#define RATE_SLOTS 1024u

/* Tokens of one kind of request: as many as came since the last one, at most `burst`. */
struct rate_tokens {
        double left;
        int64_t last_ns; /* monotonic; 0: never used */
};
/* Adds what came since the last time. Pure. */
void rate_refill(struct rate_tokens *t, double per_s, double burst, int64_t now_ns);
/* The same, and takes a token; false: there is none yet. Pure. */
bool rate_take(struct rate_tokens *t, double per_s, double burst, int64_t now_ns);

/* Takes as many as are wanted, but at most half of what is there. Pure. */
double rate_give(struct rate_tokens *t, double per_s, double burst, double wanted, int64_t now_ns);

struct rates {
        struct mutex lock;
        struct rate_slot {
                uint64_t key; /* whose they are, and of what */
                struct rate_tokens tokens;
                int64_t ask_ns; /* not before then are other nodes asked for some (lend.h) */
        } slots[RATE_SLOTS];
        _Atomic uint64_t refused; /* for the limits of buckets and users */
};
/* Makes and ends the counters of a node. */
MUST_CHECK struct err *rates_new(struct rates **ret);
/* See rates_new. Null is fine. */
void rates_free(struct rates *r);
/* The place of a key; lock held. */
struct rate_slot *rates_slot_locked(struct rates *r, uint64_t key);
/* So many bytes have passed for these (http_subject). Any thread. */
void rates_charge(struct rates *r, const uint64_t *of, unsigned n, uint64_t bytes);
/* Requests refused since the start for limits of buckets and users. */
uint64_t rates_refused(const struct rates *r);

#endif

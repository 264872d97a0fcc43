/* host/choice.h: which holder a read goes to, and when it moves on to the next
 * (docs/design/redundancy.md#the-choice-of-a-holder).
 *
 *   struct host_choice c = { .peers = peers, .by_load = true };
 *   host_choice_add(&c, holder, id, owner, near);     for each holder, in the order of preference
 *   while ((holder = host_choice_next(&c)) != NULL) {
 *           … call it, with host_choice_gives_up() …
 *           host_choice_done(&c, responded);
 *   }
 *
 * Only speed depends on the result. Threads: any; nothing waits. A choice belongs to one thread. */
#ifndef ORLOP_HOST_CHOICE_H
#define ORLOP_HOST_CHOICE_H

#include "os/clock.h"

#include <stdbool.h>
#include <stdint.h>

#define HOST_CANDIDATES_MAX 8u
#define HOST_PATIENCE_NS (200 * NS_PER_MS)

/* What this process has lately seen of the nodes. Null: out of memory. It ends with free(). */
struct host_peers *host_peers_new(void);
/* Whether a call to the node has lately failed or timed out. */
bool host_peer_is_avoided(struct host_peers *peers, const char *id);
/* Notes that a call outside a choice has failed. */
void host_peer_failed(struct host_peers *peers, const char *id);
/* Notes that such a call has taken too long. */
void host_peer_was_slow(struct host_peers *peers, const char *id);

/* Counts a long response of a node as load, until host_transfer_end(). */
struct host_peer *host_transfer_begin(struct host_peers *peers, const char *id);
/* Null is fine. */
void host_transfer_end(struct host_peer *p);

struct host_choice {
        struct host_peers *peers;
        bool by_load;          /* for data: prefers a near holder, and one that is much less busy */
        bool evenly;           /* with by_load: any difference of load counts */
        bool without_fallback; /* the caller does not ask the owner afterwards */
        int64_t first_patience_ns; /* 0: HOST_PATIENCE_NS */
        /* Set by the functions below, and zero at first: */
        unsigned n;
        struct host_candidate {
                const void *holder;
                uint64_t id;
                struct host_peer *peer;
                bool owner, near, used;
                unsigned timeouts; /* in this read */
        } all[HOST_CANDIDATES_MAX];
        struct host_candidate *current; /* of the call in progress */
        unsigned level;
        int64_t began_ns;
        bool timed_out;
};

/* Adds a candidate. `holder` is the caller's, and not null. `near`: it has this host's label. */
void host_choice_add(struct host_choice *c, const void *holder, const char *id, bool owner,
                     bool near);
/* Returns the next holder to call. Null: none is left except the owner, which the caller then asks
 * without a time limit. With `without_fallback`, the owner is returned like any other holder. */
const void *host_choice_next(struct host_choice *c);
/* The holder that host_choice_next() would return, without a call. */
const void *host_choice_peek(struct host_choice *c);
/* For `gives_up` of a request (net/http_client.h), with the choice as its argument. */
bool host_choice_gives_up(void *choice, int64_t waited_ns);
/* Ends the call. A holder is returned again only if the call was given up. */
void host_choice_done(struct host_choice *c, bool responded);

#endif

/* flow/read/holders.h: the one loop that takes a read from holder to holder. Threads: workers. */
#ifndef ORLOP_FLOW_READ_HOLDERS_H
#define ORLOP_FLOW_READ_HOLDERS_H

#include "flow/replica/choice.h"

/* One call of a read. */
struct holder_call {
        const struct cluster_member *member;
        struct host_choice
                *choice; /* for flow_choice_watch(); null in the last call, to the owner */
        bool is_owner;
        /* The callback sets these for an error: */
        bool responded; /* the error is the holder's own */
        bool is_final;  /* no other holder would do better */
};
typedef struct err *flow_holder_fn(void *arg, struct holder_call *call);

/* Calls the holders of a choice, and then the owner, until one succeeds. The choice may be all zero.
 * The owner is null if the callback knows whom to call last. */
MUST_CHECK struct err *flow_call_holders(struct host_choice *c, const struct cluster_member *owner,
                                         flow_holder_fn *fn, void *arg);

#endif

/* flow/own/pins.h (inside flow): keeps data on other targets readable while a reader here has it open.
 *
 * A target keeps replaced data for PIN_GRACE_NS in any case, so a short read costs no call. Once a second, each
 * node sends the ids of its older readers to their targets. These then keep the data until the id is no longer
 * sent, or the node has been silent for a minute. Any thread. */
#ifndef ORLOP_FLOW_OWN_PINS_H
#define ORLOP_FLOW_OWN_PINS_H

#include "base/list.h"
#include "flow/flow.h"
#include "net/rpc.h"

#define PIN_GRACE_NS (5 * NS_PER_SEC)

/* Starts the task. */
MUST_CHECK struct err *flow__pins_start(struct node *n);
/* Stops it, and releases all data. It need not have been started. */
void flow__pins_stop(struct node *n);
/* Frees the state, after the last reader is closed. */
void flow__pins_free(struct node *n);
extern const struct rpc_route flow__pin_routes[];

/* ---- the reader's side ---- */

/* Where a rebalance can move the data: to the first `width` targets of this digest. A width of 0 means any target. */
struct flow_pin_home {
        uint64_t digest;
        unsigned width;
};
/* The home of an object's copies and of so many slices. */
struct flow_pin_home flow__pin_home(const struct snapshot *s, const struct obj_key *key,
                                    unsigned slices);

/* Part of a reader. It starts as zeros. */
struct flow_pin {
        struct flow_pin_home home; /* the reader sets it before the first flow__pin() */
        struct list link;
        uint64_t id;      /* a layout, or flow__pin_id() */
        uint64_t targets; /* one bit for each, by its hash */
        uint64_t epoch;   /* after it, the data may have moved */
        int64_t since_ns;
        unsigned shard;
};
/* The id of a copy. */
static inline uint64_t flow__pin_id(struct stamp stamp)
{
        return hash_mix(stamp.hlc) ^ stamp.node;
}
/* Pins the data at one more target. */
void flow__pin(struct node *n, struct flow_pin *pin, uint64_t id, const struct cluster_member *at);
/* Ends all of that. */
void flow__unpin(struct node *n, struct flow_pin *pin);

/* ---- the target's side ---- */

/* Whether a reader on any node has this id open. */
bool flow__is_pinned(struct node *n, uint64_t id);
/* Has `release` called as soon as the id is not pinned. False: it was not queued. */
bool flow__after_unpin(struct node *n, uint64_t id, void (*release)(void *arg), void *arg);
/* The same, but not before PIN_GRACE_NS has passed. */
bool flow__after_grace(struct node *n, uint64_t id, void (*release)(void *arg), void *arg);
/* Keeps a copy open that another node begins to read, within a budget of descriptors and memory. */
void flow__pins_retain(struct node *n, struct content *c);
/* Returns a new reference to such a copy, or null. */
struct content *flow__pins_retained(struct node *n, struct stamp stamp);

#endif

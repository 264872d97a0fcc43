/* flow/replica/chain.h (inside flow): stages data (stage.h) along a chain of holders. Each one passes the bytes to the
 * next as they arrive, so no node sends them twice. A holder that fails ends the chain there. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_CHAIN_H
#define ORLOP_FLOW_REPLICA_CHAIN_H

#include "flow/flow.h"
#include "net/rpc.h"

/* Sets how many streams this node sends at a time. Each needs buffers and connections, and may block a worker. */
void flow__stream_slots_init(struct node *n);
/* Takes a slot, if one is free. */
bool flow__stream_slot_take(struct node *n);
/* Returns it. */
void flow__stream_slot_give(struct node *n);

/* This node's link. The caller sets the first four members, and the rest start as zeros. */
struct chain {
        struct node *node;
        uint64_t ticket, size;
        struct put *put;    /* this node's copy, which the chain ends; null if it is no holder */
        struct err *broken; /* why the next holder will not have the data */
        struct http_reply *call;
        struct rpc_peer peer;
        char next[NODE_ID_MAX + 1];
        uint32_t crc;
};
/* Connects to the first of `targets`, a list of ids with a comma after each. A failure sets `broken`. */
void flow__chain_connect(struct chain *c, const struct obj_key *key, struct str targets);
/* Adds bytes. Only a failure of this node's copy is an error. */
MUST_CHECK struct err *flow__chain_write(struct chain *c, const void *p, size_t n);
/* Ends the data. Returns how many of the targets, from the first on, have staged it. */
unsigned flow__chain_end(struct chain *c);
/* Then stages this node's copy, if it has one. */
MUST_CHECK struct err *flow__chain_keep(struct chain *c);
/* Drops what is not staged. All zero is fine. */
void flow__chain_fini(struct chain *c);

extern const struct rpc_route flow__chain_routes[];

#endif

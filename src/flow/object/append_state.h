/* flow/object/append_state.h (inside flow): what an owner remembers of its last append to an object, so that the next
 * one need not read the old data. A state outlasts changes of the metadata, and may be lost at any time. Threads: workers. */
#ifndef ORLOP_FLOW_OBJECT_APPEND_STATE_H
#define ORLOP_FLOW_OBJECT_APPEND_STATE_H

#include "flow/flow.h"
#include "s3/cksum.h"

/* The checksums of the first `offset` bytes of an object. */
struct append_state {
        uint64_t offset; /* less than the object's size only if a TAR's end marker follows */
        enum cksum_type type;
        struct cksum_ctx *sum; /* owned */
        struct s3_cksum_ctx s3_sum;
};

/* Copies the state of this version. The caller frees ret->sum. False: there is none. */
bool flow__append_state_get(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                            struct append_state *ret);
/* Replaces the object's state with a copy of this one. */
void flow__append_state_set(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                            const struct append_state *state);
/* Frees all states, when no append is running. */
void flow__append_states_free(struct node *n);

#endif

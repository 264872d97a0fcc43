/* flow/own/parts.h (inside flow): data that consists of objects which the targets store already: the parts of a
 * replicated upload (docs/design/redundancy.md). A target that has them joins them instead of receiving
 * their bytes. Threads: workers. */
#ifndef ORLOP_FLOW_OWN_PARTS_H
#define ORLOP_FLOW_OWN_PARTS_H

#include "flow/flow.h"
#include "meta/upload_key.h"
#include "net/rpc_fields.h"

#define JOINED_PARTS_MAX 10000u /* that can be joined */

struct flow_part_row {
        uint64_t number, size;
        uint64_t layout; /* 0: it is stored as copies */
        struct stamp stamp;
};
struct part_list {
        uint64_t bid;      /* of the system bucket */
        struct str prefix; /* of their names: UPLOAD_KEY_SIZE bytes */
        const struct flow_part_row *rows;
        unsigned n;
};
/* The name of a part, in `memory`. */
struct str flow__part_name(struct str prefix, uint64_t number, char memory[static UPLOAD_PART_KEY_SIZE + 1]);
/* Appends the list as the body of a call (docs/format/uploads.md). */
void flow__parts_encode(const struct part_list *parts, struct buf *b);
/* Reads such a body. The result is in the arena and borrows the body. MALFORMED. */
MUST_CHECK struct err *flow__parts_decode(struct str body, struct arena *a, struct part_list *ret);
/* Reads it from a call. */
MUST_CHECK struct err *flow__parts_receive(struct rpc_req *rq, struct arena *a, struct part_list *ret);
/* Sends it to a target. */
MUST_CHECK struct err *flow__parts_send(struct node *n, const struct cluster_member *to, struct rpc_args args,
                                        const struct part_list *parts);
/* Begins a put that consists of this target's copies of the parts. NOT_FOUND, PRECONDITION: it lacks one. */
MUST_CHECK struct err *flow__parts_join(struct node *n, const struct part_list *parts, const struct obj_key *key,
                                        struct put **ret);

#endif

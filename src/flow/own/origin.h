/* flow/own/origin.h: the stored version that a copy or rename reads. A target that has it links its files instead of
 * receiving the bytes. Threads: workers. */
#ifndef ORLOP_FLOW_OWN_ORIGIN_H
#define ORLOP_FLOW_OWN_ORIGIN_H

#include "flow/flow.h"
#include "net/rpc_fields.h"

struct flow_origin {
        struct obj_key key;
        struct stamp stamp;
        uint64_t size; /* 0: there is no origin */
};
/* Its parameters in a call. */
extern const struct rpc_field flow__origin_fields[];
/* Makes such a call, without a body. */
MUST_CHECK struct err *flow__origin_send(struct node *n, const struct cluster_member *to,
                                         struct rpc_args args);
/* Begins a put that consists of this target's files of the origin. The caller releases *ret_data, unless that is null. */
MUST_CHECK struct err *flow__origin_link(struct node *n, const struct flow_origin *origin,
                                         const struct obj_key *key, struct put **ret,
                                         struct content **ret_data);

#endif

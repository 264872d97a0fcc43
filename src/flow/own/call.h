/* flow/own/call.h (inside flow): makes a declared call (net/rpc_fields.h), and has the groups of
 * parameters that several calls share. tests/released/calls.txt records every call. Threads: workers. */
#ifndef ORLOP_FLOW_OWN_CALL_H
#define ORLOP_FLOW_OWN_CALL_H

#include "flow/flow.h"
#include "flow/own/cause.h"
#include "net/rpc_fields.h"

/* rpc_prepare(). The caller must have checked that the cluster has the call's feature level. */
MUST_CHECK struct err *flow__prepare(struct node *n, struct rpc_args args, struct buf *target,
                                     struct rpc_request *rq);
/* Prepares the call and makes it. `rq` has its body and timeouts. `response` may be null. */
MUST_CHECK struct err *flow__call(struct node *n, const struct cluster_member *to,
                                  struct rpc_args args, struct rpc_request rq,
                                  struct buf *response);

/* `bid` and `name`, of a struct obj_key. */
extern const struct rpc_field flow__key_fields[];
/* `hlc` and `node`, of a struct stamp. */
extern const struct rpc_field flow__stamp_fields[];

/* Of a struct change_cause, for the owner's change log. Its fence also stops a write that has waited
 * in the socket of a paused owner. */
extern const struct rpc_field flow__cause_fields[];
/* The cause that has arrived, without a `via` that another node may not claim. */
struct change_cause flow__cause_received(struct change_cause cause);

/* A write's condition as it travels. */
struct cond_args {
        bool absent, by_stamp, by_cksum;
        struct stamp stamp;
        struct str cksum;
};
/* Its timestamp. The calls differ in the other members. */
extern const struct rpc_field flow__if_stamp_fields[];
/* COND_PRESENT and COND_NOT_CKSUM cannot be sent. */
struct cond_args flow__cond_args(const struct obj_cond *cond);
/* The reverse. */
struct obj_cond flow__cond_received(const struct cond_args *args);

#endif

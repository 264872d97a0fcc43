/* flow/replica/specs.h (inside flow): the calls of replication (docs/format/replica.md). */
#ifndef ORLOP_FLOW_REPLICA_SPECS_H
#define ORLOP_FLOW_REPLICA_SPECS_H

#include "flow/own/specs.h"

/* These take a struct obj_key. */
extern const struct rpc_spec flow__name_spec, flow__check_spec, flow__last_read_spec;
/* These take a struct epoch_key. */
extern const struct rpc_spec flow__placeholder_spec, flow__copy_repair_spec;

/* ---- comparing and sending the states of names ---- */

/* The body lists the names. */
struct survey_args {
        uint64_t bid, epoch;
        bool has_deep, deep;
};
extern const struct rpc_spec flow__survey_spec;

/* The body is the state. After a copy call, the receiver reads the data from the sender. */
struct update_args {
        uint64_t epoch;
        struct str from;
        int64_t sent_ns;                      /* by the cluster's time */
        bool complete, may_defer, for_client; /* see struct data_policy */
};
extern const struct rpc_spec flow__update_spec, flow__copy_spec;

/* The body is the state. */
struct prefetch_args {
        uint64_t epoch;
        struct str from;
        uint64_t ticket;
};
extern const struct rpc_spec flow__prefetch_spec;

struct offer_args {
        struct obj_key key;
        uint64_t epoch;
        struct str from;
        uint64_t
                file; /* the birth of the sender's head, if its data suits a group of files; else 0 */
};
extern const struct rpc_spec flow__offer_spec;

/* ---- before a commit ---- */

struct admit_args {
        struct obj_key key;
        uint64_t size;
        bool repair; /* the size must fit the space for repairs, and nothing is granted */
};
extern const struct rpc_spec flow__admit_spec;

struct stage_args {
        struct obj_key key;
        uint64_t ticket, size;
        bool streamed;
        struct str next; /* of a stream: the rest of the chain, with a comma after each target */
};
extern const struct rpc_spec flow__stage_spec;

/* Without an origin, the body lists the parts. */
struct join_args {
        struct obj_key key;
        uint64_t ticket;
        bool has_origin;
        struct flow_origin origin;
};
extern const struct rpc_spec flow__join_spec;

/* The new data is the origin's first `keep` bytes, the `size` bytes of the body, and the zeros. */
struct extend_args {
        struct obj_key key;
        uint64_t ticket, keep, size, zeros;
        struct flow_origin origin;
};
extern const struct rpc_spec flow__extend_spec;

struct unstage_args {
        uint64_t ticket;
};
extern const struct rpc_spec flow__unstage_spec;

/* ---- reading a holder's data ---- */

struct version_args {
        struct obj_key key;
        struct stamp stamp;
};
extern const struct rpc_spec flow__files_spec;

/* Bytes of a version, or else of the data that is staged under the ticket. */
struct range_args {
        bool has_version;
        struct version_args version;
        uint64_t ticket, offset, length;
};
extern const struct rpc_spec flow__range_spec;

#endif

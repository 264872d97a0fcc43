/* flow/own/specs.h (inside flow): the calls about keys that ask.c makes and answer.c serves.
 * docs/format/parcel.md describes their bodies and responses. */
#ifndef ORLOP_FLOW_OWN_SPECS_H
#define ORLOP_FLOW_OWN_SPECS_H

#include "flow/own/call.h"
#include "flow/own/origin.h"

/* These take a struct obj_key. */
extern const struct rpc_spec flow__head_spec, flow__current_spec, flow__fetch_spec,
        flow__shard_index_spec;

/* A key, and the epoch that the caller has seen. */
struct epoch_key {
        struct obj_key key;
        uint64_t epoch;
};
extern const struct rpc_field flow__epoch_key_fields[];
/* Its record, as it is stored. */
extern const struct rpc_spec flow__record_spec;

/* Which bytes of a version another node wants, and for whom. */
struct wanted_bytes {
        uint64_t offset, length; /* the length may reach beyond the end */
        bool repair;             /* no client waits for them */
        struct str client;       /* the address that is charged for the memory (held.h) */
};
/* The data of a version (docs/format/reads.md). */
struct object_args {
        struct obj_key key;
        struct stamp stamp;
        struct wanted_bytes bytes;
        bool by_id; /* the next two also identify the version */
        uint64_t born, data_id;
        bool retain, plain, frames;
};
extern const struct rpc_spec flow__object_spec;
/* A shorter form of the same call, for all of the data. The handler reads it as the first. */
extern const struct rpc_spec flow__whole_object_spec;

/* Objects that a rebalance moves. */
struct objects_args {
        uint64_t epoch;
        struct str from; /* the sending target */
};
extern const struct rpc_spec flow__objects_spec;

/* An ordinary write, which the owner makes for another node. */
struct write_args {
        struct obj_key key;
        bool merge, moves;
        struct cond_args cond;
        struct change_cause cause;
        bool has_origin;
        struct flow_origin origin;
        bool encrypt; /* the owner creates a data key under this master key: */
        struct str master_key;
};
extern const struct rpc_spec flow__write_spec;
/* A page of such writes. The body has their names, and only the bucket, `merge`, cond.absent and the cause count. */
extern const struct rpc_spec flow__write_many_spec;

#endif

/* flow/own/specs.c: see specs.h. */
#include "flow/own/specs.h"

const struct rpc_spec flow__head_spec = {
        RPC_SPEC("GET", "/data/head", struct obj_key, flow__key_fields),
};
const struct rpc_spec flow__current_spec = {
        RPC_SPEC("GET", "/data/current", struct obj_key, flow__key_fields),
};
const struct rpc_spec flow__fetch_spec = {
        RPC_SPEC("POST", "/data/fetch", struct obj_key, flow__key_fields),
};
const struct rpc_spec flow__shard_index_spec = {
        RPC_SPEC("GET", "/data/shard-index", struct obj_key, flow__key_fields),
};

const struct rpc_field flow__epoch_key_fields[] = {
        { RPC_FIELDS(struct epoch_key, flow__key_fields, key) },
        { RPC_FIELD(struct epoch_key, "epoch", epoch) },
        { .key = NULL },
};
const struct rpc_spec flow__record_spec = {
        RPC_SPEC("GET", "/data/record", struct epoch_key, flow__epoch_key_fields),
};

static const struct rpc_field object_fields[] = {
        { RPC_FIELD(struct object_args, "bid", key.bid) },
        { RPC_FIELDS(struct object_args, flow__stamp_fields, stamp) },
        { RPC_FIELD(struct object_args, "offset", bytes.offset) },
        { RPC_FIELD(struct object_args, "length", bytes.length), .absent = INT64_MAX },
        { RPC_FIELD(struct object_args, "name", key.name) },
        { RPC_FIELD(struct object_args, "born", born), RPC_IF(struct object_args, by_id) },
        { RPC_FIELD(struct object_args, "id", data_id), RPC_IF(struct object_args, by_id) },
        { RPC_FIELD(struct object_args, "retain", retain), .optional = true },
        { RPC_FIELD(struct object_args, "plain", plain), .optional = true },
        { RPC_FIELD(struct object_args, "frames", frames), .optional = true },
        { RPC_FIELD(struct object_args, "repair", bytes.repair), .optional = true },
        { RPC_FIELD(struct object_args, "client", bytes.client), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__object_spec = {
        RPC_SPEC("GET", "/data/object", struct object_args, object_fields),
};

static const struct rpc_field whole_object_fields[] = {
        { RPC_FIELDS(struct object_args, flow__key_fields, key) },
        { RPC_FIELDS(struct object_args, flow__stamp_fields, stamp) },
        { RPC_FIELD(struct object_args, "repair", bytes.repair), .optional = true },
        { RPC_FIELD(struct object_args, "client", bytes.client), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__whole_object_spec = {
        RPC_SPEC("GET", "/data/object", struct object_args, whole_object_fields),
};

static const struct rpc_field objects_fields[] = {
        { RPC_FIELD(struct objects_args, "epoch", epoch) },
        { RPC_FIELD(struct objects_args, "from", from) },
        { .key = NULL },
};
const struct rpc_spec flow__objects_spec = {
        RPC_SPEC("PUT", "/data/objects", struct objects_args, objects_fields),
};

static const struct rpc_field write_fields[] = {
        { RPC_FIELDS(struct write_args, flow__key_fields, key) },
        { RPC_FIELD(struct write_args, "merge", merge) },
        { RPC_FIELD(struct write_args, "absent", cond.absent) },
        { RPC_FIELD(struct write_args, "moves", moves) },
        { RPC_FIELDS(struct write_args, flow__if_stamp_fields, cond) },
        { RPC_FIELD(struct write_args, "by_cksum", cond.by_cksum), .optional = true },
        { RPC_FIELD(struct write_args, "if_cksum", cond.cksum),
          RPC_IF(struct write_args, cond.by_cksum) },
        { RPC_FIELDS(struct write_args, flow__cause_fields, cause) },
        { RPC_FIELD(struct write_args, "sent", cause.sent) },
        { RPC_FIELDS(struct write_args, flow__origin_fields, origin),
          RPC_IF(struct write_args, has_origin) },
        { RPC_FIELD(struct write_args, "encrypt", encrypt), .optional = true },
        { RPC_FIELD(struct write_args, "key", master_key), RPC_IF(struct write_args, encrypt) },
        { .key = NULL },
};
/* A write that is made twice could undo another one. */
const struct rpc_spec flow__write_spec = {
        RPC_SPEC("POST", "/data/write", struct write_args, write_fields),
        .repeat = RPC_AT_MOST_ONCE,
};

static const struct rpc_field write_many_fields[] = {
        { RPC_FIELD(struct write_args, "bid", key.bid) },
        { RPC_FIELD(struct write_args, "merge", merge) },
        { RPC_FIELD(struct write_args, "absent", cond.absent) },
        { RPC_FIELDS(struct write_args, flow__cause_fields, cause) },
        { RPC_FIELD(struct write_args, "sent", cause.sent) },
        { .key = NULL },
};
const struct rpc_spec flow__write_many_spec = {
        RPC_SPEC("POST", "/data/write-many", struct write_args, write_many_fields),
        .repeat = RPC_AT_MOST_ONCE,
};

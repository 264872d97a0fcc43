/* flow/layout/specs.c: see specs.h. */
#include "flow/layout/specs.h"

static const struct rpc_field key_fields[] = {
        { RPC_FIELD(struct layout_key, "bid", bid) },
        { RPC_FIELD(struct layout_key, "name", ref.name) },
        { RPC_FIELD(struct layout_key, "layout", ref.layout) },
        { .key = NULL },
};

static const struct rpc_field store_fields[] = {
        { RPC_FIELDS(struct slice_store_args, key_fields, of) },
        { RPC_FIELD(struct slice_store_args, "index", index), .absent = UINT32_MAX },
        { RPC_FIELD(struct slice_store_args, "size", size) },
        { RPC_FIELD(struct slice_store_args, "epoch", epoch) },
        { RPC_FIELD(struct slice_store_args, "moves", moves), .optional = true },
        { RPC_FIELD(struct slice_store_args, "streamed", streamed), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__slice_store_spec = {
        RPC_SPEC("POST", "/data/layout/slice", struct slice_store_args, store_fields),
};

static const struct rpc_field read_fields[] = {
        { RPC_FIELDS(struct slice_read_args, key_fields, of) },
        { RPC_FIELD(struct slice_read_args, "index", index), .absent = UINT32_MAX },
        { RPC_FIELD(struct slice_read_args, "offset", offset) },
        { RPC_FIELD(struct slice_read_args, "length", length) },
        { RPC_FIELD(struct slice_read_args, "repair", repair), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__slice_read_spec = {
        RPC_SPEC("GET", "/data/layout/slice", struct slice_read_args, read_fields),
};

static const struct rpc_field join_fields[] = {
        { RPC_FIELDS(struct slice_join_args, key_fields, of) },
        { RPC_FIELD(struct slice_join_args, "index", index), .absent = UINT32_MAX },
        { .key = NULL },
};
const struct rpc_spec flow__slice_join_spec = {
        RPC_SPEC("POST", "/data/layout/join", struct slice_join_args, join_fields),
};

static const struct rpc_field patch_fields[] = {
        { RPC_FIELDS(struct slice_patch_args, key_fields, of) },
        { RPC_FIELD(struct slice_patch_args, "verify", verify), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__slice_patch_spec = {
        RPC_SPEC("PUT", "/data/layout/patch", struct slice_patch_args, patch_fields),
};

static const struct rpc_field repair_fields[] = {
        { RPC_FIELDS(struct layout_repair_args, key_fields, of) },
        { RPC_FIELD(struct layout_repair_args, "epoch", epoch) },
        { RPC_FIELD(struct layout_repair_args, "damaged", damaged) },
        { .key = NULL },
};
const struct rpc_spec flow__layout_repair_spec = {
        RPC_SPEC("PUT", "/data/layout/repair", struct layout_repair_args, repair_fields),
};

const struct rpc_spec flow__layout_convert_spec = {
        RPC_SPEC("PUT", "/data/layout/convert", struct epoch_key, flow__epoch_key_fields),
};

static const struct rpc_field list_fields[] = {
        { RPC_FIELD(struct layout_list_args, "bid", bid) },
        { RPC_FIELD(struct layout_list_args, "epoch", epoch) },
        { .key = NULL },
};
const struct rpc_spec flow__layout_survey_spec = {
        RPC_SPEC("PUT", "/data/layout/survey", struct layout_list_args, list_fields),
};
const struct rpc_spec flow__layout_release_spec = {
        RPC_SPEC("PUT", "/data/layout/release", struct layout_list_args, list_fields),
};
const struct rpc_spec flow__layout_garbage_spec = {
        RPC_SPEC("PUT", "/data/layout/garbage", struct layout_list_args, list_fields),
};

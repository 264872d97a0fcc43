/* flow/replica/specs.c: see specs.h. */
#include "flow/replica/specs.h"

const struct rpc_spec flow__name_spec = {
        RPC_SPEC("GET", "/data/replica/name", struct obj_key, flow__key_fields),
};
const struct rpc_spec flow__check_spec = {
        RPC_SPEC("GET", "/data/replica/check", struct obj_key, flow__key_fields),
};
const struct rpc_spec flow__last_read_spec = {
        RPC_SPEC("GET", "/data/replica/last-read", struct obj_key, flow__key_fields),
};
const struct rpc_spec flow__placeholder_spec = {
        RPC_SPEC("PUT", "/data/replica/placeholder", struct epoch_key, flow__epoch_key_fields),
};
const struct rpc_spec flow__copy_repair_spec = {
        RPC_SPEC("PUT", "/data/replica/repair", struct epoch_key, flow__epoch_key_fields),
};

static const struct rpc_field survey_fields[] = {
        { RPC_FIELD(struct survey_args, "bid", bid) },
        { RPC_FIELD(struct survey_args, "epoch", epoch) },
        { RPC_FIELD(struct survey_args, "deep", deep), RPC_IF(struct survey_args, has_deep) },
        { .key = NULL },
};
const struct rpc_spec flow__survey_spec = {
        RPC_SPEC("PUT", "/data/replica/survey", struct survey_args, survey_fields),
};

static const struct rpc_field update_fields[] = {
        { RPC_FIELD(struct update_args, "epoch", epoch) },
        { RPC_FIELD(struct update_args, "from", from) },
        { RPC_FIELD(struct update_args, "sent", sent_ns) },
        { RPC_FIELD(struct update_args, "complete", complete), .optional = true },
        { RPC_FIELD(struct update_args, "defer", may_defer), .optional = true },
        { RPC_FIELD(struct update_args, "client", for_client), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__update_spec = {
        RPC_SPEC("PUT", "/data/replica/update", struct update_args, update_fields),
};
const struct rpc_spec flow__copy_spec = {
        RPC_SPEC("PUT", "/data/replica/copy", struct update_args, update_fields),
};

static const struct rpc_field prefetch_fields[] = {
        { RPC_FIELD(struct prefetch_args, "epoch", epoch) },
        { RPC_FIELD(struct prefetch_args, "from", from) },
        { RPC_FIELD(struct prefetch_args, "ticket", ticket) },
        { .key = NULL },
};
const struct rpc_spec flow__prefetch_spec = {
        RPC_SPEC("PUT", "/data/replica/prefetch", struct prefetch_args, prefetch_fields),
};

static const struct rpc_field offer_fields[] = {
        { RPC_FIELDS(struct offer_args, flow__key_fields, key) },
        { RPC_FIELD(struct offer_args, "epoch", epoch) },
        { RPC_FIELD(struct offer_args, "from", from) },
        { RPC_FIELD(struct offer_args, "file", file), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__offer_spec = {
        RPC_SPEC("PUT", "/data/replica/offer", struct offer_args, offer_fields),
};

static const struct rpc_field admit_fields[] = {
        { RPC_FIELDS(struct admit_args, flow__key_fields, key) },
        { RPC_FIELD(struct admit_args, "size", size) },
        { RPC_FIELD(struct admit_args, "repair", repair), .optional = true },
        { .key = NULL },
};
const struct rpc_spec flow__admit_spec = {
        RPC_SPEC("GET", "/data/replica/admit", struct admit_args, admit_fields),
};

static const struct rpc_field stage_fields[] = {
        { RPC_FIELDS(struct stage_args, flow__key_fields, key) },
        { RPC_FIELD(struct stage_args, "ticket", ticket) },
        { RPC_FIELD(struct stage_args, "size", size) },
        { RPC_FIELD(struct stage_args, "streamed", streamed), .optional = true },
        { RPC_FIELD(struct stage_args, "next", next), RPC_IF(struct stage_args, streamed) },
        { .key = NULL },
};
const struct rpc_spec flow__stage_spec = {
        RPC_SPEC("POST", "/data/replica/stage", struct stage_args, stage_fields),
};

static const struct rpc_field join_fields[] = {
        { RPC_FIELDS(struct join_args, flow__key_fields, key) },
        { RPC_FIELD(struct join_args, "ticket", ticket) },
        { RPC_FIELDS(struct join_args, flow__origin_fields, origin),
          RPC_IF(struct join_args, has_origin) },
        { .key = NULL },
};
const struct rpc_spec flow__join_spec = {
        RPC_SPEC("POST", "/data/replica/join", struct join_args, join_fields),
};

static const struct rpc_field extend_fields[] = {
        { RPC_FIELDS(struct extend_args, flow__key_fields, key) },
        { RPC_FIELD(struct extend_args, "ticket", ticket) },
        { RPC_FIELD(struct extend_args, "keep", keep) },
        { RPC_FIELD(struct extend_args, "size", size) },
        { RPC_FIELD(struct extend_args, "zeros", zeros) },
        { RPC_FIELDS(struct extend_args, flow__origin_fields, origin) },
        { .key = NULL },
};
const struct rpc_spec flow__extend_spec = {
        RPC_SPEC("POST", "/data/replica/extend", struct extend_args, extend_fields),
};

static const struct rpc_field unstage_fields[] = {
        { RPC_FIELD(struct unstage_args, "ticket", ticket) },
        { .key = NULL },
};
const struct rpc_spec flow__unstage_spec = {
        RPC_SPEC("DELETE", "/data/replica/stage", struct unstage_args, unstage_fields),
};

static const struct rpc_field version_fields[] = {
        { RPC_FIELDS(struct version_args, flow__key_fields, key) },
        { RPC_FIELDS(struct version_args, flow__stamp_fields, stamp) },
        { .key = NULL },
};
const struct rpc_spec flow__files_spec = {
        RPC_SPEC("GET", "/data/replica/files", struct version_args, version_fields),
};

static const struct rpc_field range_fields[] = {
        { RPC_FIELDS(struct range_args, version_fields, version),
          RPC_IF(struct range_args, has_version) },
        { RPC_FIELD(struct range_args, "ticket", ticket), .optional = true },
        { RPC_FIELD(struct range_args, "offset", offset) },
        { RPC_FIELD(struct range_args, "length", length) },
        { .key = NULL },
};
const struct rpc_spec flow__range_spec = {
        RPC_SPEC("GET", "/data/replica/range", struct range_args, range_fields),
};

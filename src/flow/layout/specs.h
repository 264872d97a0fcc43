/* flow/layout/specs.h (inside flow): the calls about slices (docs/format/layout.md). */
#ifndef ORLOP_FLOW_LAYOUT_SPECS_H
#define ORLOP_FLOW_LAYOUT_SPECS_H

#include "flow/layout/local.h"
#include "flow/own/specs.h"

/* The slices of one version. */
struct layout_key {
        uint64_t bid;
        struct layout_ref ref;
};

struct slice_store_args {
        struct layout_key of;
        unsigned index;
        uint64_t size, epoch;
        bool moves, streamed;
};
extern const struct rpc_spec flow__slice_store_spec;

struct slice_read_args {
        struct layout_key of;
        unsigned index;
        uint64_t offset, length;
        bool repair; /* no client waits for the bytes */
};
extern const struct rpc_spec flow__slice_read_spec;

/* The body lists the parts. */
struct slice_join_args {
        struct layout_key of;
        unsigned index;
};
extern const struct rpc_spec flow__slice_join_spec;

struct slice_patch_args {
        struct layout_key of;
        bool verify;
};
extern const struct rpc_spec flow__slice_patch_spec;

struct layout_repair_args {
        struct layout_key of;
        uint64_t epoch;
        struct str damaged; /* the target whose slice is damaged, or empty */
};
extern const struct rpc_spec flow__layout_repair_spec;

/* It takes a struct epoch_key. */
extern const struct rpc_spec flow__layout_convert_spec;

/* The body lists the layouts. */
struct layout_list_args {
        uint64_t bid, epoch;
};
extern const struct rpc_spec flow__layout_survey_spec, flow__layout_release_spec,
        flow__layout_garbage_spec;

#endif

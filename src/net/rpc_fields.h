/* net/rpc_fields.h: a call between nodes, declared once for the caller and the handler.
 *
 * A spec has the call's method, its path, and a table that maps each key of the query to a member of
 * a struct. The caller fills that struct, and the handler gets it back. flow/single/release.c is a
 * short example. Threads: any; nothing blocks. */
#ifndef ORLOP_NET_RPC_FIELDS_H
#define ORLOP_NET_RPC_FIELDS_H

#include <stddef.h>

#include "net/rpc.h"

enum rpc_kind {
        RPC_U64 = 1,
        RPC_I64, /* never negative */
        RPC_U32, /* also an enum, whose range the handler checks */
        RPC_FLAG,
        RPC_TEXT, /* any bytes */
        RPC_GROUP
};

/* A row of a table. Keys are sent in the order of the rows. An empty row ends the table. */
struct rpc_field {
        const char *key;
        enum rpc_kind kind;
        size_t offset;
        const struct rpc_field *group;
        size_t condition;     /* 0, or see RPC_IF() */
        bool optional;        /* not sent if it is 0, false or empty */
        uint64_t absent;      /* the value of a number whose key is missing */
        const char *yes, *no; /* how a flag is spelled, if not "1" and "0" */
};
/* clang-format off */
/* The member's type selects the kind. */
#define RPC_FIELD(type, name, member)                                                              \
        .key = (name), .offset = offsetof(type, member),                                           \
        .kind = _Generic(((type *)NULL)->member, uint64_t: RPC_U64, int64_t: RPC_I64,              \
                         uint32_t: RPC_U32, bool: RPC_FLAG, struct str: RPC_TEXT)
/* The rows of another table, which describes the struct in `member`. */
#define RPC_FIELDS(type, table, member)                                                            \
        .kind = RPC_GROUP, .group = (table), .offset = offsetof(type, member)
/* The row is sent only if this bool member is true. The handler finds it true if the row has arrived. */
#define RPC_IF(type, member)                                                                       \
        .condition = _Generic(((type *)NULL)->member, bool: offsetof(type, member) + 1)
/* clang-format on */

/* Whether a call is sent again when a retained connection turns out to be closed. */
enum rpc_repeat {
        RPC_BY_METHOD, /* all but a POST */
        RPC_REPEATABLE,
        RPC_AT_MOST_ONCE
};

struct rpc_spec {
        char path[64], method[8]; /* arrays, so that a static table of routes can point to them */
        const struct rpc_field *fields;
        size_t size;    /* of the struct */
        unsigned level; /* the first feature level that has the call; 0: all */
        enum rpc_repeat repeat;
};
#define RPC_SPEC(verb, route, type, table)                                                         \
        .method = { verb }, .path = { route }, .fields = (table), .size = sizeof(type)
/* The method, path and spec in a struct rpc_route. */
#define RPC_ROUTE(call) .method = (call).method, .path = (call).path, .spec = &(call)

/* A call with its arguments, which are borrowed. */
struct rpc_args {
        const struct rpc_spec *spec;
        const void *values;
        size_t size;
};
#define RPC_ARGS(spec, values) ((struct rpc_args){ (spec), (values), sizeof(*(values)) })

/* Sets rq's method, target and rule for repeating. `target` is overwritten, and rq borrows it. NO_MEMORY. */
MUST_CHECK struct err *rpc_prepare(struct rpc_args args, struct buf *target,
                                   struct rpc_request *rq);

/* Overwrites *ret with the arguments of a call. Texts are in the request's arena. Unknown keys are
 * ignored, and a missing key gives 0, false or STR_NONE. MALFORMED names the key. */
#define RPC_READ(rq, spec, ret) rpc_read_fields((rq), (spec), (ret), sizeof(*(ret)))
/* RPC_READ() with the size of the struct. */
MUST_CHECK struct err *rpc_read_fields(const struct rpc_req *rq, const struct rpc_spec *spec,
                                       void *ret, size_t size);

#endif

/* flow/test_calls.h: all declared calls of a node, for calls_test.c and calls_fuzz.c. */
#ifndef ORLOP_FLOW_TEST_CALLS_H
#define ORLOP_FLOW_TEST_CALLS_H

#include "flow/own/owner.h"
#include "flow/own/specs.h"

static const struct rpc_spec *specs[256];
static size_t spec_count;

/* Room for the struct of any call. */
struct values {
        _Alignas(max_align_t) char bytes[1024];
};

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
struct err *__wrap_rpc_server_add(struct rpc_server *s, const struct rpc_route *routes, void *ctx);
struct err *__wrap_rpc_server_add(struct rpc_server *s, const struct rpc_route *routes, void *ctx)
{
        (void)s, (void)ctx;
        for (const struct rpc_route *r = routes; r->method != NULL; r++) {
                const struct rpc_spec *spec = r->spec;
                if (spec == NULL)
                        continue;
                ASSERT(spec_count < ARRAY_LEN(specs) && spec->size <= sizeof(struct values));
                specs[spec_count++] = spec;
        }
        return NULL;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void find_specs(void)
{
        if (spec_count > 0)
                return;
        specs[spec_count++] = &flow__whole_object_spec; /* no route points to a second form */
        ASSERT(flow_routes(NULL, NULL) == NULL);
}

/* Reads the query of a target as the call's handler does. */
static struct err *read_target(const struct rpc_spec *spec, struct str target, struct arena *a,
                               struct values *ret)
{
        (void)str_cut(&target, '?');
        struct http_req http = { .query = target, .arena = a };
        return rpc_read_fields(&(struct rpc_req){ .http = &http }, spec, ret, spec->size);
}

static struct rpc_request prepare(const struct rpc_spec *spec, const struct values *values,
                                  struct buf *target)
{
        struct rpc_request rq = { .method = NULL };
        ASSERT(rpc_prepare((struct rpc_args){ spec, values, spec->size }, target, &rq) == NULL);
        return rq;
}

#endif

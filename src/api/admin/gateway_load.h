/* api/admin/gateway_load.h (inside api): the requests that trusted gateways serve without a target,
 * such as batches, slices and parts. A gateway sends the growth of its counters to one target, which
 * shows the sums apart from its own counters. The sums decide nothing. Threads: any. */
#ifndef ORLOP_API_ADMIN_GATEWAY_LOAD_H
#define ORLOP_API_ADMIN_GATEWAY_LOAD_H

#include "base/json.h"
#include "os/background.h"

#define GATEWAY_LOAD_CALL "/cluster/gateway/load"
#define GATEWAY_LOAD_COUNTERS 11

struct node;

/* The struct starts as zeros. */
struct gateway_load {
        _Atomic uint64_t received[GATEWAY_LOAD_COUNTERS]; /* at a target */
        /* At a gateway; only the task uses `sent`. */
        struct task task;
        struct node *node;
        int64_t sent[GATEWAY_LOAD_COUNTERS];
};

/* At a trusted gateway: starts sending. The caller stops l->task before it frees the node. */
MUST_CHECK struct err *gateway_load_start(struct gateway_load *l, struct node *n);
/* Adds the body of a call. Members that are unknown or not positive integers are ignored. */
void gateway_load_add(struct gateway_load *l, const json_t *growth);
/* Calls fn for each sum, with a name such as "gateway.get.size". */
void gateway_load_each(struct gateway_load *l,
                       void (*fn)(void *arg, const char *name, const char *kind, int64_t value),
                       void *arg);
/* Appends the bytes that were read and written, in Prometheus's format. */
void gateway_load_metrics(struct gateway_load *l, struct buf *b);

#endif

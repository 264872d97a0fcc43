/* gateway/nodes.h (inside gateway): which addresses lead to the cluster, and which of them respond.
 *
 * A task sends the gateway's report to one node, the entry, and learns the proxies from the
 * response. It also probes the nodes that have failed, so that no request has to. Threads: any. */
#ifndef ORLOP_GATEWAY_NODES_H
#define ORLOP_GATEWAY_NODES_H

#include "gateway/clients.h"
#include "gateway/contact.h"

/* What the entry has last said. */
struct gateway_contact {
        struct node_url entry;
        uint64_t cluster;
        bool native_is_open, s3_is_open; /* no credentials are required */
};

struct gateway_nodes;
/* Both are borrowed for its life. INVALID: the endpoints. */
MUST_CHECK struct err *gateway__nodes_new(const struct gateway_options *o,
                                          const struct gateway_clients *clients,
                                          struct gateway_nodes **ret);
/* Starts the task, and waits some seconds at most for its first attempt. */
MUST_CHECK struct err *gateway__nodes_start(struct gateway_nodes *n);
/* Null is fine. */
void gateway__nodes_free(struct gateway_nodes *n);

/* UNAVAILABLE: no node is known to take requests, or the endpoints name another cluster. */
MUST_CHECK struct err *gateway__contact(struct gateway_nodes *n, struct gateway_contact *ret);
/* UNAVAILABLE: the same, or no node has responded to the last report. */
MUST_CHECK struct err *gateway__check_ready(struct gateway_nodes *n);
/* Returns the usable proxies in turn. False: there is none. */
bool gateway__next_proxy(struct gateway_nodes *n, struct node_url *ret);

/* False if the node has failed and not recovered, or lacks TLS although the endpoints have it. */
bool gateway__node_is_usable(struct gateway_nodes *n, const struct node_url *url);
/* Avoids the node until it is ready again. `why` is borrowed, for the log. */
void gateway__node_failed(struct gateway_nodes *n, const struct node_url *url,
                          const struct err *why);
/* After a response with 503: avoids the node if it is not ready, as in a partition. Workers. */
void gateway__node_refused(struct gateway_nodes *n, const struct node_url *url);
/* Whether the node leaves a probe unanswered for so long. Callers share probes. Workers. */
bool gateway__node_is_silent(struct gateway_nodes *n, const struct node_url *url, int64_t wait_ns);

#endif

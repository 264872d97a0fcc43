/* api/request/address.h (inside api): which of a node's client addresses a client is sent to
 * (docs/design/network.md#several-networks). Any thread; nothing blocks. */
#ifndef ORLOP_API_REQUEST_ADDRESS_H
#define ORLOP_API_REQUEST_ADDRESS_H

#include "cluster/control.h"
#include "net/http.h"

struct api;
/* Base URLs such as "http://host:port", borrowed from the node. There is at least one. */
struct node_urls {
        unsigned n;
        struct str at[CLUSTER_URLS_MAX];
};
/* All URLs of a node, in the order of its options. */
struct node_urls api__node_urls(const struct cluster_node *node);
/* Those that the sender of this request can be expected to reach. */
struct node_urls api__reachable_urls(const struct api *a, const struct snapshot *s,
                                     const struct http_req *rq, const struct cluster_node *node);
/* One of those, which varies from request to request. */
struct str api__node_url(const struct api *a, const struct snapshot *s, const struct http_req *rq,
                         const struct cluster_node *node);
/* The parts of such a URL. */
struct cluster_addr api__url_parts(struct str url);

#endif

/* gateway/request.h (inside gateway): the gateway's parts, and one request as they see it. */
#ifndef ORLOP_GATEWAY_REQUEST_H
#define ORLOP_GATEWAY_REQUEST_H

#include "gateway/body.h"
#include "gateway/gateway.h"
#include "gateway/map.h"
#include "gateway/nodes.h"
#include "gateway/subject.h"

struct forwarder {
        struct gateway_options o;
        struct gateway_port {
                struct forwarder *g;
                bool s3;
        } native_port, s3_port;
        struct gateway_clients *clients;
        struct host_peers *peers;
        struct gateway_nodes *nodes;
        struct gateway_map *map;
        struct gateway_downloads *downloads;
        struct gateway_versions *versions;
        struct buffer_pool buffers;
        struct http_budget memory; /* of batches */
        _Atomic uint64_t requests, calls, failures;
};

/* It is in the request's arena, and so lives until the response has been sent. */
struct gateway_req {
        struct forwarder *g;
        struct http_req *rq;
        struct http_resp *rs;
        struct gateway_subject subject;
        struct gateway_mark mark;
        struct kept_body body;
        struct host_cache *cache; /* null: this request does not use one */
        struct node_url entry;
        struct str commit; /* of a hub's file, if a redirect has named it */
        bool is_remote;    /* the client does not use loopback */
        bool has_begun;    /* the response's headers are final */
};

static inline bool gateway__is_read(const struct gateway_req *r)
{
        return r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD;
}

#endif

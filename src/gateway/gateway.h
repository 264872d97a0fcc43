/* gateway/gateway.h: the gateway without secrets (docs/design/gateway.md). It forwards its clients'
 * requests to the client ports of nodes, which decide each of them. Threads: the main thread. */
#ifndef ORLOP_GATEWAY_GATEWAY_H
#define ORLOP_GATEWAY_GATEWAY_H

#include "host/cache.h"
#include "net/server.h"

/* Everything is borrowed for the life of the gateway. */
struct gateway_options {
        struct str endpoints;     /* URLs of the cluster, joined by commas */
        struct tls_ctx *tls;      /* verifies the nodes */
        const struct pool *pool;  /* its workers */
        struct str label;         /* holders with this label are preferred */
        struct host_cache *cache; /* may be null */
        const char *state_dir;    /* for the proxies' addresses; null: they are not saved */
        const char *index_dir;    /* the same for the index of cached versions */
        size_t memory;            /* for request bodies, batches and the index of versions */
        bool insecure; /* it serves other hosts even if the nodes require no credentials */
};

struct forwarder;
/* It does not use the network or the disk yet. INVALID. */
MUST_CHECK struct err *gateway_new(const struct gateway_options *o, struct forwarder **ret);
/* The handlers of its listeners for the native API, and of those for S3. */
void gateway_apps(struct forwarder *g, struct http_app *ret_native, struct http_app *ret_s3);
/* Begins to follow the cluster, and waits for the first attempt, which may fail. */
MUST_CHECK struct err *gateway_start(struct forwarder *g);
/* After its server has stopped. Null is fine. */
void gateway_free(struct forwarder *g);

#endif

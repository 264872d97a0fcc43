/* daemon/forwarder.h: makes the gateway without secrets (gateway/gateway.h) from the options. Main thread. */
#ifndef ORLOP_DAEMON_FORWARDER_H
#define ORLOP_DAEMON_FORWARDER_H

#include "daemon/settings.h"
#include "gateway/gateway.h"

/* All zero at first. */
struct forwarder_parts {
        struct tls_ctx *tls;
        struct forwarder *gateway;
};

/* `cache` may be null. With --check, it creates no directory. */
MUST_CHECK struct err *forwarder_open(struct forwarder_parts *p, struct settings *s,
                                      struct host_cache *cache, const struct pool *pool,
                                      size_t memory);
/* Also after a failed open. */
void forwarder_close(struct forwarder_parts *p);

#endif

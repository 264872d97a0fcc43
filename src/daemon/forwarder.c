/* daemon/forwarder.c: see forwarder.h. */
#include "daemon/forwarder.h"

#include "daemon/gateway.h"

#include <stdlib.h>

struct err *forwarder_open(struct forwarder_parts *p, struct settings *s, struct host_cache *cache,
                           const struct pool *pool, size_t memory)
{
        struct str ca = s->ca_file.n > 0 ? s->ca_file : str_of(getenv("ORLOP_CA_FILE"));
        if (str_starts_nocase(s->endpoint, STR("https:")))
                TRY_WRAP(tls_client_new(ca.n > 0 ? ca.p : NULL, false, &p->tls), "--ca-file");
        else if (s->ca_file.n > 0)
                return err_new(ERR_INVALID, "--ca-file requires an --endpoint with https://");
        const struct gateway_options o = { .endpoints = s->endpoint,
                                           .tls = p->tls,
                                           .pool = pool,
                                           .label = s->label,
                                           .cache = cache,
                                           .state_dir = s->check ? NULL : gateway_open_state(s),
                                           .index_dir =
                                                   s->check ? NULL : gateway_dir_beside_cache(s),
                                           .memory = memory,
                                           .insecure = s->insecure };
        return gateway_new(&o, &p->gateway);
}

void forwarder_close(struct forwarder_parts *p)
{
        gateway_free(p->gateway);
        tls_ctx_free(p->tls);
}

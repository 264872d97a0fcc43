/* gateway/clients.c: see clients.h. */
#include "gateway/clients.h"

#include "net/http_retire.h"
#include "os/pool_groups.h"

#include <stdlib.h>

#define IDLE_CONNECTIONS 512u /* of all clients */
#define IDLE_LEAST 128u       /* of each */

struct gateway_clients {
        const struct pool *pool;
        unsigned n;
        struct http_client *each[];
};

struct err *gateway__clients_new(const struct gateway_options *o, struct gateway_clients **ret)
{
        unsigned n = pool_groups(o->pool);
        const struct http_client_options how = { .tls = o->tls,
                                                 .max_idle =
                                                         MAX(IDLE_CONNECTIONS / n, IDLE_LEAST) };
        struct gateway_clients *c = *ret = calloc(1, sizeof(*c) + n * sizeof(c->each[0]));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        for (c->pool = o->pool; c->n < n; c->n++)
                TRY(http_client_new(&how, &c->each[c->n]));
        return NULL;
}

void gateway__clients_free(struct gateway_clients *c)
{
        for (unsigned i = 0; c != NULL && i < c->n; i++)
                http_client_free(c->each[i]);
        free(c);
}

struct http_client *gateway__client(const struct gateway_clients *c)
{
        return c->each[pool_my_group(c->pool)];
}

void gateway__clients_retire(const struct gateway_clients *c)
{
        for (unsigned i = 0; i < c->n; i++)
                http_client_retire_connections(c->each[i]);
}

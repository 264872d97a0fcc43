/* gateway/clients.h (inside gateway): one HTTP client for each group of workers, so that they share
 * no lock. Threads: any. */
#ifndef ORLOP_GATEWAY_CLIENTS_H
#define ORLOP_GATEWAY_CLIENTS_H

#include "gateway/gateway.h"
#include "net/http_client.h"

struct gateway_clients;
/* After a failure, *ret must be freed too. */
MUST_CHECK struct err *gateway__clients_new(const struct gateway_options *o,
                                            struct gateway_clients **ret);
/* Null is fine. */
void gateway__clients_free(struct gateway_clients *c);
/* The client of the calling thread. */
struct http_client *gateway__client(const struct gateway_clients *c);
/* No client will use again a connection that is open now. */
void gateway__clients_retire(const struct gateway_clients *c);

#endif

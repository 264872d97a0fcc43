/* daemon/listeners.h: the client ports, each of which can have several addresses. Main thread. */
#ifndef ORLOP_DAEMON_LISTENERS_H
#define ORLOP_DAEMON_LISTENERS_H

#include "cluster/control.h"
#include "net/server.h"

/* Those of the native API, S3 and AuthN, and one for loopback (host_net.h). */
#define LISTENERS_MAX (3 * CLUSTER_URLS_MAX + 1)
struct listeners {
        unsigned n;
        struct http_listener at[LISTENERS_MAX];
};

/* The address of `told` ("host:port", with or without a scheme), else that of `bound`, with an address of this machine
 * in place of a wildcard. The host is one of buf or borrowed from the texts. INVALID. */
MUST_CHECK struct err *address_told(struct str told, struct str bound, char buf[static 64],
                                    struct str *ret_host, uint16_t *ret_port);
/* Checks a list of HOST:PORT that is separated by commas. It may be empty. INVALID. */
MUST_CHECK struct err *listeners_check(struct str list);
/* Whether an address of the list is not loopback. */
bool listeners_are_exposed(struct str list);
/* Adds a listener like this one for each address. Loopback addresses come last. */
MUST_CHECK struct err *listeners_add(struct listeners *l, struct arena *a, struct str list,
                                     struct http_listener like);
/* The addresses for the cluster map: those of `urls`, or else those of the server's first `n`
 * listeners. Loopback is left out if there are others. */
MUST_CHECK struct err *listeners_advertise(struct http_server *server, unsigned n, struct str urls,
                                           bool tls, struct cluster_opts *ret);

#endif

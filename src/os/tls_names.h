/* os/tls_names.h: the hosts for which a server's certificate is valid. Any thread. */
#ifndef ORLOP_OS_TLS_NAMES_H
#define ORLOP_OS_TLS_NAMES_H

#include "os/tls.h"

/* Whether a client accepts the current certificate for this host name or IP address. */
bool tls_server_has_name(struct tls_ctx *c, const char *host);

#endif

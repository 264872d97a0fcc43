/* os/tls_reload.h: new certificates for a client context that is in use. Any thread. */
#ifndef ORLOP_OS_TLS_RELOAD_H
#define ORLOP_OS_TLS_RELOAD_H

#include "os/tls.h"

/* Reads the files of tls_client_new() and tls_client_show() for new connections. Each may be null.
 * After an error, the previous certificates stay in use. */
MUST_CHECK struct err *tls_client_reload(struct tls_ctx *c, const char *ca_file,
                                         const char *cert_file, const char *key_file);
/* The file from which clients read the system's CA certificates. */
const char *tls_system_ca_file(void);

#endif

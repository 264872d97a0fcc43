/* daemon/https.h: TLS on the ports for clients. Main thread.
 *
 * Its settings come from the --tls-* options, and what those leave open from net.http of the cluster
 * configuration. A node must know them before it opens that configuration, so it keeps a copy in its
 * state directory. */
#ifndef ORLOP_DAEMON_HTTPS_H
#define ORLOP_DAEMON_HTTPS_H

#include "daemon/renewal.h"
#include "daemon/settings.h"
#include "meta/config.h"
#include "os/tls.h"

/* *ret is null for plain HTTP. Otherwise `renewal` is initialized with the files. */
MUST_CHECK struct err *https_open(const struct settings *s, const char *home,
                                  struct renewal *renewal, struct tls_ctx **ret);
/* Updates the copy. *ret_changed: https_open() would now do something else. */
MUST_CHECK struct err *https_save(const struct settings *s, const char *home,
                                  const struct config *c, bool *ret_changed);

/* Whether https_open() makes clients show a certificate. In both, `home` is null for a gateway, which has no copy. */
bool https_requires_certificates(const struct settings *s, const char *home);

#endif

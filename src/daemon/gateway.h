/* daemon/gateway.h: the parts of the start that are about gateways (cluster/gateway.h). Main thread. */
#ifndef ORLOP_DAEMON_GATEWAY_H
#define ORLOP_DAEMON_GATEWAY_H

#include "cluster/gateway.h"
#include "daemon/settings.h"

/* The rules that follow from this process's options. `home` is as for https_open(). */
unsigned gateway_rules_of(const struct settings *s, const char *home);
/* The directory for a gateway's temporary files. */
const char *gateway_scratch_dir(void);
/* Joins the cluster, and waits for it without a limit. *ret may be set after an error too. CANCELLED: a signal came. */
MUST_CHECK struct err *gateway_join(const struct settings *s, struct pool *pool,
                                    const struct gateway_terms *own, struct cluster **ret);

#endif

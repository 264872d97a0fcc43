/* daemon/host_net.h: the addresses in the "host_net" of AIStore's local configuration
 * (docs/design/network.md#several-networks). Main thread; it blocks as long as the resolver does. */
#ifndef ORLOP_DAEMON_HOST_NET_H
#define ORLOP_DAEMON_HOST_NET_H

#include "daemon/settings.h"

/* Sets the addresses that no option has set. The directories must be known already. INVALID. */
MUST_CHECK struct err *host_net_read(struct settings *s, const json_t *host_net);

#endif

/* daemon/gateway.h: the parts of the start that are about gateways (cluster/gateway.h). Main thread. */
#ifndef ORLOP_DAEMON_GATEWAY_H
#define ORLOP_DAEMON_GATEWAY_H

#include "cluster/gateway.h"
#include "daemon/settings.h"
#include "os/background.h"

/* The rules that follow from this process's options. `home` is as for https_open(). */
unsigned gateway_rules_of(const struct settings *s, const char *home);
/* The directory for a gateway's temporary files. */
const char *gateway_scratch_dir(void);
/* The directory of --state or its default from systemd, which the sandbox must permit. Null: none. */
const char *gateway_state_parent(const struct settings *s);
/* Creates the folder for a gateway's own files on its first usable cache disk. Null: there is none. */
const char *gateway_dir_beside_cache(struct settings *s);
/* The same, but it prefers gateway_state_parent(). */
const char *gateway_open_state(struct settings *s);

/* Saves the proxies' addresses for the next start of a trusted gateway. All zero at first. */
struct gateway_addresses {
        struct task task; /* to be woken when the map changes */
        struct cluster *cluster;
        const char *dir;
        struct str origin;
        uint64_t saved_version;
};
/* Joins the cluster, and waits for it without a limit. *ret may be set after an error too. CANCELLED: a signal came. */
MUST_CHECK struct err *gateway_join(struct settings *s, struct pool *pool,
                                    struct gateway_addresses *addresses,
                                    const struct gateway_terms *own, struct cluster **ret);

#endif

/* daemon/finding.h: --discover: what a node does that belongs to no cluster yet, or has left its one (cluster/discover.h). */
#ifndef ORLOP_DAEMON_FINDING_H
#define ORLOP_DAEMON_FINDING_H

#include "daemon/settings.h"
#include "os/pool.h"

/* Reads the file of --join-secret, if there is one, into s->join_secret_text. Checks what goes together. INVALID, FORBIDDEN. */
MUST_CHECK struct err *finding_secret(struct settings *s);
/* Sets s->join or s->init, if the state directory's node needs one of them. Waits for others as long as it takes. CANCELLED:
 * SIGTERM or SIGINT, which are blocked. */
MUST_CHECK struct err *finding_cluster(struct settings *s, const char *state_dir, struct pool *pool);
/* Checks --discover and --expect without a look-up. INVALID. */
MUST_CHECK struct err *finding_check(const struct settings *s);

/* Pauses before the next attempt to reach a cluster. False: the process is to end. */
bool finding_pause(void);

#endif

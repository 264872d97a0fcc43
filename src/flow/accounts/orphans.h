/* flow/accounts/orphans.h: reserves the names that have rights from before feature level 8, but no known
 * holder (docs/design/access.md).
 *
 * An identity provider that was removed before that level has left no record. After the migration, the
 * primary therefore searches all bucket settings and objects once. Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_ORPHANS_H
#define ORLOP_FLOW_ACCOUNTS_ORPHANS_H

#include "flow/flow.h"
#include "os/background.h"

struct orphan_search {
        struct task task; /* the owner stops it */
        struct node *node;
};

/* Starts the task, which searches this target's own uploads, and at the primary everything else. */
MUST_CHECK struct err *flow_orphans_start(struct node *n, struct orphan_search *s);

#endif

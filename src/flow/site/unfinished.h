/* flow/site/unfinished.h (inside flow): NeMo creates an empty flag NAME-unfinished before a save,
 * and deletes it afterwards. That delete commits the checkpoint, so a replication with commit
 * markers sends it, after all earlier writes. Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_UNFINISHED_H
#define ORLOP_FLOW_SITE_UNFINISHED_H

#include "flow/site/link.h"

/* Whether these rules apply to a name. */
bool flow__is_unfinished_flag(const struct site_config *c, struct str name);
/* As flow__site_rank(), but flags come after the commit markers. */
unsigned flow__site_order(const struct site_config *c, struct str name);
/* Whether a name is a deleted flag that must wait; it then sets `awaits`. Otherwise it may set
 * `clears`. It hides the old versions of a deleted flag, which must not be sent. */
bool flow__flag_waits(const struct site_link *l, struct site_name *name);
/* Deletes the destination's copy of a name that has `clears`, if that copy is empty. */
MUST_CHECK struct err *flow__flag_clear(const struct site_link *l, struct site_name *name);

#endif

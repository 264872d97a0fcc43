/* flow/site/marker.h (inside flow): keeps a commit marker away from the destination while the files
 * of its folder change there (docs/design/recovery.md). Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_MARKER_H
#define ORLOP_FLOW_SITE_MARKER_H

#include "flow/site/link.h"

/* Whether a marker that has its clearance must still wait for files that were written after it.
 * It may set `awaits` and `torn`. */
MUST_CHECK struct err *flow__marker_waits(const struct site_link *l, struct site_name *marker,
                                          bool *ret);
/* Withdraws a marker that has just been sent, if such a file may have been written meanwhile. */
MUST_CHECK struct err *flow__marker_confirm(const struct site_link *l,
                                            const struct site_name *marker);
/* Withdraws the markers that would be wrong while a file is sent, and queues them again.
 * copy: as from site_kind.current(). After an error the file must not be sent. */
MUST_CHECK struct err *flow__markers_withdraw(const struct site_link *l,
                                              const struct site_name *file, uint64_t copy);

#endif

/* flow/site/same.h (inside flow): compares the data of a version with the destination's copy.
 * Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_SAME_H
#define ORLOP_FLOW_SITE_SAME_H

#include "flow/site/link.h"

/* Whether the destination's current object has the bytes of this version. False if it has none, or
 * refuses the read. An error is worth a retry. */
MUST_CHECK struct err *flow__site_same_data(const struct site_link *l, struct str name,
                                            const struct s3_transfer *version, bool *ret);

#endif

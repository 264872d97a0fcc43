/* cluster/member/date.h (inside cluster): the date in heartbeats, and for the logical clock.
 * Without cluster_date_start(), it is the machine's clock. None of these functions uses a disk. */
#ifndef ORLOP_CLUSTER_MEMBER_DATE_H
#define ORLOP_CLUSTER_MEMBER_DATE_H

#include "base/json.h"

/* Before a node takes over as the primary: asks the voters, unless it knows the date. Blocks. */
void cluster__date_ensure(void);
/* Adds the primary's date to its response to a heartbeat. */
void cluster__date_tell(json_t *response);
/* Takes the date from the response to a heartbeat that was sent at this time (clock_mono). */
void cluster__date_hear(const json_t *response, int64_t sent_ns);
/* The date that the logical clock follows; 0: none is known. Takes no lock. */
int64_t cluster__date_steady_ns(void);

#endif

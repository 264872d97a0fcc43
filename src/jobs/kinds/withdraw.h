/* jobs/kinds/withdraw.h: takes this node out of service while it has a faulty disk that cannot be taken out alone
 * (docs/design/disks.md). */
#ifndef ORLOP_JOBS_KINDS_WITHDRAW_H
#define ORLOP_JOBS_KINDS_WITHDRAW_H

#include "flow/flow.h"

struct withdrawal;
/* Starts the thread that watches the disks of a target. */
MUST_CHECK struct err *jobs_withdrawal_start(struct node *n, struct withdrawal **ret);
/* Stops and frees it. Null is fine. */
void jobs_withdrawal_stop(struct withdrawal *w);

#endif

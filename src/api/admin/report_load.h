/* api/admin/report_load.h (inside api): the counters by which `orlop bench` finds slow nodes and
 * disks (docs/reference/report-formats.md). Threads: workers. */
#ifndef ORLOP_API_ADMIN_REPORT_LOAD_H
#define ORLOP_API_ADMIN_REPORT_LOAD_H

#include "api/request/request.h"

/* Adds the member "load" to a target's share of the health report. */
MUST_CHECK struct err *report_load_share(struct node *n, json_t *share);

#endif

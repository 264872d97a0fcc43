/* api/admin/report_time.h (inside api): clocks and periodic work in the health report. Workers. */
#ifndef ORLOP_API_ADMIN_REPORT_TIME_H
#define ORLOP_API_ADMIN_REPORT_TIME_H

#include "api/request/request.h"

/* Adds "time" to this node's share of the report. */
MUST_CHECK struct err *report_time_share(struct api *a, json_t *share);
/* Copies it to the node's row of the report, and appends the findings to the two arrays. */
void report_time_judge(const json_t *share, json_t *row, json_t *problems, json_t *warnings);

#endif

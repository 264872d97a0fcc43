/* api/admin/report_crash.h: a node's last crash (os/crash.h) in the health report. */
#ifndef ORLOP_API_ADMIN_REPORT_CRASH_H
#define ORLOP_API_ADMIN_REPORT_CRASH_H

#include "base/json.h"

/* Adds this node's last crash to its share, if it has had one. */
void report_crash_share(json_t *share);
/* Copies the crash from a share to the node's row of the report, and warns of a recent one. */
void report_crash_judge(const json_t *share, json_t *row, json_t *warnings);

#endif

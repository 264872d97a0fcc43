/* api/admin/report_metadata.h (inside api): the part of the health report about each node's state
 * directory, Raft log and cluster metadata. Threads: workers. */
#ifndef ORLOP_API_ADMIN_REPORT_METADATA_H
#define ORLOP_API_ADMIN_REPORT_METADATA_H

#include "base/json.h"
#include "cluster/control.h"

/* Adds this node's findings to its share of the report. */
void report_metadata_share(struct cluster *c, json_t *share);
/* Appends the findings of a member's share. */
void report_metadata_judge(const struct cluster_member *m, const json_t *share, json_t *problems,
                           json_t *warnings);

#endif

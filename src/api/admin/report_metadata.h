/* api/admin/report_metadata.h (inside api): the part of the health report about each node's state
 * directory, Raft log and cluster metadata. Threads: workers. */
#ifndef ORLOP_API_ADMIN_REPORT_METADATA_H
#define ORLOP_API_ADMIN_REPORT_METADATA_H

#include "base/json.h"
#include "cluster/control.h"

/* Adds this node's findings to its share of the report. */
void report_metadata_share(struct cluster *c, const struct snapshot *s, json_t *share);
/* Appends the findings about member i of `s`, which has responded. `shares` are those of report_gather(). */
void report_metadata_judge(const struct snapshot *s, const json_t *shares, unsigned i,
                           json_t *problems, json_t *warnings);
/* Whether member i is a proxy that responds, and could store a vote and an entry. */
bool report_can_vote(const struct snapshot *s, const json_t *shares, unsigned i);
/* {MEMBER: whether it stores entries} for the voters, from the primary's share. Null if there is none. */
const json_t *report_voters(const json_t *shares);

#endif

/* jobs/kinds/transform_report.h (inside jobs): what a target's part of etl-bck or etl-listrange has done: its counts,
 * and every failure with its reason.
 *
 * It is the result of the job, so it lasts until the job is forgotten or the node restarts. A repeated attempt starts a
 * new one. More than 4 KiB of failures are in a scratch file, which is lost when its disk leaves.
 * Threads: any worker. */
#ifndef ORLOP_JOBS_KINDS_TRANSFORM_REPORT_H
#define ORLOP_JOBS_KINDS_TRANSFORM_REPORT_H

#include "jobs/core/job.h"

enum transform_count {
        TRANSFORM_DONE,
        TRANSFORM_UNCHANGED, /* its result was up to date */
        TRANSFORM_DROPPED,   /* objects, or samples in shards */
        TRANSFORM_SKIPPED,   /* it is no shard, and the job is about samples */
        TRANSFORM_FAILED,    /* objects, or samples in shards */
        TRANSFORM_STALE,   /* results of this ETL that are stale, and were left (stale_results.h) */
        TRANSFORM_DELETED, /* stale results that were deleted */
        TRANSFORM_STALE_OTHER, /* stale results of other ETLs */
        TRANSFORM_EXCLUDED, /* results of this ETL that stay because the patterns leave their sources out */
        TRANSFORM_COUNTS,
};
struct transform_report;
/* Gives the job an empty report, which the job owns. prefix: all names that the job reads begin with it. */
MUST_CHECK struct err *transform_report_begin(struct job *j, struct str prefix,
                                              struct transform_report **ret);
/* Adds n to a count other than TRANSFORM_FAILED. */
void transform_report_count(struct transform_report *r, enum transform_count what, uint64_t n);
/* Records and counts a failure. name: an object, or OBJECT/SAMPLE. Errors of the disk. */
MUST_CHECK struct err *transform_report_failure(struct transform_report *r, struct str name,
                                                struct str reason);
/* Records that a dry run would write a result, or, if `source` is empty, delete it. Errors of the disk. */
MUST_CHECK struct err *transform_report_change(struct transform_report *r, struct str source,
                                               struct str result);
/* Writes the report of a job as the member "report" (docs/format/etl.md), if this target has one. It includes about
 * `most` bytes of failures and changes, from the position `from` on. */
MUST_CHECK struct err *transform_report_write(struct jobs *js, struct str id, uint64_t from,
                                              size_t most, struct json_w *w);

#endif

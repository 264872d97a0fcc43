/* jobs/core/counts.h (inside jobs): what one part of a job has done, as a target tells the primary and as the document of a
 * finished job keeps it. The JSON form is described in docs/format/jobs.md. Pure. */
#ifndef ORLOP_JOBS_CORE_COUNTS_H
#define ORLOP_JOBS_CORE_COUNTS_H

#include "base/json.h"
#include "jobs/core/jobs.h"

/* As in struct job_snap. */
struct job_counts {
        uint64_t objects, bytes, out_objects, out_bytes, in_objects, in_bytes;
};

/* Returns the counts of a snapshot. */
struct job_counts job__counts_of_snap(const struct job_snap *s);
/* Sets the counts of a snapshot, and leaves its other members unchanged. */
void job__counts_to_snap(const struct job_counts *c, struct job_snap *s);
/* An object without the counts that are 0. The caller json_decref()s. Null if memory is short. */
json_t *job__counts_json(const struct job_counts *c);
/* Null gives all zeros. MALFORMED. */
MUST_CHECK struct err *job__counts_read(const json_t *doc, struct job_counts *ret);

#endif

/* jobs/kinds/promote_preview.h: the files that a promote would find. Workers. */
#ifndef ORLOP_JOBS_KINDS_PROMOTE_PREVIEW_H
#define ORLOP_JOBS_KINDS_PROMOTE_PREVIEW_H

#include "jobs/kinds/kinds.h"

/* Appends {"TARGET": ["PATH", …], …} for all targets that are up. Paths are absolute and
 * percent-encoded; a target that lacks the source has null. PROMOTE_SOURCE, TOO_LARGE. */
MUST_CHECK struct err *job_promote_preview(struct jobs *js, struct str source, bool recursive,
                                           struct buf *out);

#endif

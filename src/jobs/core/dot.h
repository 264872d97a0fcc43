/* jobs/core/dot.h (inside jobs): the choice of a dot, in the jobs that group a shard's members. */
#ifndef ORLOP_JOBS_CORE_DOT_H
#define ORLOP_JOBS_CORE_DOT_H

#include "archive/sample_names.h"

struct jobs;

/* INVALID: a node of the previous release may take part, and would use the first dot instead. */
MUST_CHECK struct err *jobs__check_dot(struct jobs *js, enum archive_dot dot);

#endif

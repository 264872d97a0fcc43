/* etl/samples.h: applies ETLs to each sample of a WebDataset shard, and writes a new shard.
 *
 * A sample is a run of members whose names are equal up to the chosen dot of their last path element. A sample that is
 * dropped or fails is left out with all of its members.
 * Threads: workers. */
#ifndef ORLOP_ETL_SAMPLES_H
#define ORLOP_ETL_SAMPLES_H

#include "archive/archive.h"
#include "archive/sample_names.h"
#include "etl/etl.h"

struct etl_samples {
        struct str names, args; /* as for etl_transform() */
        const char *job;
        /* The extensions of the members to transform, separated by commas; the others are copied. Empty: the
         * transformer gets each sample as a TAR, and returns a TAR. */
        struct str members;
        enum archive_format from, to;
        bool allow_missing_end; /* the shard may lack its end marker */
        enum archive_dot dot;
        /* The name of a transformed member, in the arena. */
        struct str (*rename)(void *arg, struct str member, struct arena *a);
        /* Takes the error of a sample. It returns null to continue without the sample, or an error. */
        struct err *(*failed)(void *arg, struct str sample, struct err *e);
        void *arg;
        uint64_t kept, dropped; /* out: numbers of samples */
};
/* *ret is the new shard, and the caller's. INVALID: no member has one of the extensions. Errors of archive.h. */
MUST_CHECK struct err *etl_transform_samples(struct etls *t, struct etl_samples *s,
                                             const struct etl_input *shard, struct flow_spool **ret,
                                             uint64_t *ret_size);
/* Copies the current member of a reader into a new spool, which is the caller's. */
MUST_CHECK struct err *etl_spool_member(struct node *n, struct archive_reader *r,
                                        struct flow_spool **ret);

#endif

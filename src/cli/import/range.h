/* cli/import/range.h: a range of names, which one worker brings up to date. */
#ifndef ORLOP_CLI_IMPORT_RANGE_H
#define ORLOP_CLI_IMPORT_RANGE_H

#include "cli/import/import.h"

struct import_range {
        struct arena arena;
        struct str after, last; /* the names in (after, last]; last.p null: all after `after` */
        bool single;            /* only the name `last` */
        struct buf versions;    /* an array of all the source's versions in the range, by name, the newest first */
        uint64_t bytes;
};
static inline size_t import_range_count(const struct import_range *r)
{
        return r->versions.n / sizeof(struct import_version);
}
static inline struct import_version *import_range_at(const struct import_range *r, size_t i)
{
        return (struct import_version *)(void *)r->versions.p + i;
}
/* Compares the range with the cluster, sends what differs, and checks the result. Workers. */
void import_range_run(struct import_bucket *b, struct import_range *r);
/* Whether the cluster's bucket has versions from another source. Main thread, after the bucket's ranges have run. */
MUST_CHECK struct err *import_range_is_shared(struct import_bucket *b, bool *ret);
/* Lists a prefix in the cluster, and adds this source's versions to `digests` (cutover.c). *ret_written: a client has written
 * there since the first version came from this source, which ends the listing. Both may be null. */
MUST_CHECK struct err *import_range_survey(struct import_bucket *b, struct str prefix, json_t *digests, bool *ret_written);

#endif

/* store/content_load.h (inside store): opens the data of a record on one disk, without the cache. Threads: workers. */
#ifndef ORLOP_STORE_CONTENT_LOAD_H
#define ORLOP_STORE_CONTENT_LOAD_H

#include "store/cache.h"

struct load_options {
        bool may_pass, unshared; /* see struct content */
        bool by_address; /* small data may be read without the database, whose rows then stay unchecked */
};

/* Sets *ret, or sets *ret_stale if the data is missing or belongs to another version. */
MUST_CHECK struct err *content__load(struct mountpath *mp, const struct obj_key *key,
                                     const struct record *r, struct load_options o,
                                     struct content **ret, bool *ret_stale);
/* Counts missing data as corrupt, and returns the error for it. */
MUST_CHECK struct err *content__lost(struct mountpath *mp, const struct obj_key *key);

#endif

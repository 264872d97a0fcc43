/* store/mirror/table.h: the in-memory table of copies per bucket. set.c reads it, and numbers.c
 * loads, saves and changes it. */
#ifndef ORLOP_STORE_MIRROR_TABLE_H
#define ORLOP_STORE_MIRROR_TABLE_H

#include "store/mirror/mirror.h"

#define LOCKS 16384u /* keys share them by digest */

struct mirror_row {
        uint64_t bid;
        uint8_t want, most, least;
        uint64_t changed; /* mirror.changes when `want` was set; not stored */
};
struct mirror {
        struct mirror_row *rows; /* by bid; replaced while the set is withdrawn */
        unsigned nrows;
        uint64_t changes; /* counts the changes of `want`; changed like the rows */
        _Atomic uint8_t busy[LOCKS];
        _Atomic unsigned waiters;
        struct mutex lock; /* RANK_STORE_CACHE: for those who wait */
        struct cond freed;
        struct {
                const struct mp_set *set;
                uint64_t commits, hlc;
        } noted; /* the store when its objects last changed, for unmirrored.c; `lock` guards it */
};

/* The row of a bucket, or null if it has one copy. */
const struct mirror_row *mirror__row(const struct mirror *m, uint64_t bid);
/* Adds or replaces a row. No thread may be using the set of mountpaths. */
MUST_CHECK struct err *mirror__set_row(struct mirror *m, struct mirror_row row);

#endif

/* store/purge.h: how well the purge of tombstones keeps pace. store_purge() and store_purge_names()
 * run it. Any thread. */
#ifndef ORLOP_STORE_PURGE_H
#define ORLOP_STORE_PURGE_H

#include "store/store.h"

struct purge_figures {
        /* What the last purge has left, plus the tombstones that replicated buckets have made since.
         * A name that is written again counts until the next purge. */
        uint64_t backlog;
        uint64_t pending; /* the same, without those that were old enough and had to stay */
        uint64_t records; /* that the last purge has read */
        uint64_t purged;  /* since the store was opened */
};
/* Returns the current figures. */
struct purge_figures store_purge_figures(struct store *s);

#endif

/* os/limit.h: counts and logs the limits that this process reaches (docs/reference/limits.md).
 * Any thread, also a loop. */
#ifndef ORLOP_OS_LIMIT_H
#define ORLOP_OS_LIMIT_H

#include "base/buf.h"

enum limit {
        LIMIT_CONNECTIONS,
        LIMIT_ADDRESS_CONNECTIONS,
        LIMIT_WORKERS,
        LIMIT_THREADS,
        LIMIT_MEMORY,
        LIMIT_UPLOADS,
        LIMIT_DOWNLOADS,
        LIMIT_FORMS,
        LIMIT_STREAMS,
        LIMIT_CHUNK_SYNCS,
        LIMIT_RETAINED_COPIES,
        LIMIT_LISTINGS,
        LIMIT_LISTING_CURSORS,
        LIMIT_GATEWAY_BUFFERS,
        LIMIT_COUNT
};

/* Counts one event. Each limit is logged at most once a minute. */
void limit_reached(enum limit which);
/* Appends the metric orlop_limit_reached_total. */
void limit_add_metrics(struct buf *b);

#endif

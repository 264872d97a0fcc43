/* backend/patience.h: the long retries of a write, which would otherwise be discarded and sent again by its client.
 *
 * A step of a write whose short retries have failed is repeated for up to five minutes. That ends when the
 * thread's token is stopped (os/stop.h). Threads: workers; one thread owns a patience. */
#ifndef ORLOP_BACKEND_PATIENCE_H
#define ORLOP_BACKEND_PATIENCE_H

#include "backend/backend.h"

#define BACKEND_SMALL_WRITE ((uint64_t)16 << 20) /* up to this size, a write is one request */

struct backend_patience {
        struct backends *be;
        uint64_t
                size; /* of the object; a small one does not keep a worker that other requests need */
        bool is_part;        /* every transient failure is retried, and not only throttling */
        int64_t deadline_ns; /* 0 until the first failure */
};
/* Whether to repeat the step that has returned *e. If so, it has paused, and has freed and cleared *e.
 * It never waits while a fence is set, because that would delay a change of the cluster's targets. */
bool backend_retry(struct backend_patience *p, struct err **e);

#endif

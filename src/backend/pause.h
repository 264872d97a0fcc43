/* backend/pause.h: the pauses before a request to a cloud, for its rate limit or for a retry. Threads: workers. */
#ifndef ORLOP_BACKEND_PAUSE_H
#define ORLOP_BACKEND_PAUSE_H

#include "backend/backend.h"
#include "os/stop.h"

/* Replaces *limit with the present rate_limit.backend of that bucket, if it still exists. */
typedef void backend_limit_fn(void *arg, uint64_t bid, struct rate_limit *limit);
/* Sets the function by which a waiting request learns of a new limit. Call it before the first request; be may be null. */
void backends_follow_limits(struct backends *be, backend_limit_fn *fn, void *arg);

/* After backend_set_fence(): this token ends the thread's pauses in spite of its shield, until the cloud may have changed. */
void backend_set_pause_token(const struct stop *token);
/* Whether a request that was sent since backend_set_fence() has changed the cloud, or may have. */
bool backend_may_have_changed(void);

#endif

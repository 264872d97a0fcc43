/* os/backoff.h: the pauses between the attempts of one operation. Owned by one thread.
 * A pause ends when the thread's token is stopped (os/stop.h). */
#ifndef ORLOP_OS_BACKOFF_H
#define ORLOP_OS_BACKOFF_H

#include <stdint.h>

#include "base/err.h"

/* Only first_ns is required. */
struct backoff {
        int64_t first_ns, max_ns;     /* the pause doubles until it reaches max_ns */
        int64_t deadline_ns;          /* clock_mono; the last pause ends then */
        unsigned attempts;            /* their limit, including the first */
        bool jitter;                  /* each pause is up to a half shorter or longer */
        bool (*cancelled)(void *arg); /* polled during a pause */
        void *arg;
        unsigned failures; /* so far; 0 starts over */
        bool was_cancelled;
};

/* Counts a failure and returns the pause, for callers that wait in their own way. */
int64_t backoff_next(struct backoff *b);
/* Counts a failure and sleeps. False: no attempt or time is left, or it was cancelled. */
bool backoff_wait(struct backoff *b);
/* As backoff_wait(). If another attempt follows, it frees and clears *e. */
bool backoff_retry(struct backoff *b, struct err **e);

/* The rest after periodic work: `factor` times its duration, but at most max_ns. The duration includes
 * any time in which the machine was suspended or a disk hung, so every such rest requires a limit. */
int64_t backoff_rest(int64_t worked_ns, unsigned factor, int64_t max_ns);

#endif

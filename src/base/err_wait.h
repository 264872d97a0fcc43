/* base/err_wait.h: how long the caller must wait after ERR_RATE_LIMIT.
 *
 * The time is stored as a negative `sys`, which no errno equals and which err_wrap() preserves. Calls
 * between nodes preserve it too. Any thread. */
#ifndef ORLOP_BASE_ERR_WAIT_H
#define ORLOP_BASE_ERR_WAIT_H

#include <stdint.h>

#include "base/err.h"

#define ERR_WAIT_MAX_S UINT64_C(3600)

/* Adds the time to a RATE_LIMIT from err_new(), and leaves other errors alone. Returns e. */
static inline struct err *err_with_wait(struct err *e, uint64_t seconds)
{
        if (err_code(e) == ERR_RATE_LIMIT && e != err_static(ERR_RATE_LIMIT))
                e->sys = -(int)MIN(seconds, ERR_WAIT_MAX_S);
        return e;
}

/* The time in seconds, or 0 if the error has none. */
static inline unsigned err_wait_s(const struct err *e)
{
        return err_code(e) == ERR_RATE_LIMIT && e->sys < 0 ? (unsigned)-e->sys : 0;
}

#endif

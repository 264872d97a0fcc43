/* store/vanished.h: marks the error of a read whose disk is gone, but may return. Like damage, it calls for another copy.
 * Unlike damage, it is UNAVAILABLE if there is none. The mark is not sent to other nodes. Any thread. */
#ifndef ORLOP_STORE_VANISHED_H
#define ORLOP_STORE_VANISHED_H

#include <errno.h>

#include "base/err.h"

/* Takes e, and marks it. */
static inline MUST_CHECK struct err *store_vanished(struct err *e)
{
        e = err_recode(e, ERR_UNAVAILABLE, "a disk is unavailable");
        if (e != err_static(ERR_UNAVAILABLE))
                e->sys = ENODEV;
        return e;
}

/* `e` may be null. */
static inline bool store_is_vanished(const struct err *e)
{
        return e != NULL && e->code == ERR_UNAVAILABLE && e->sys == ENODEV;
}

#endif

/* store/unstored.h: marks the error of a write that has certainly stored nothing, so that a node which still has the
 * data can repeat it. The mark is not sent to other nodes. Any thread. */
#ifndef ORLOP_STORE_UNSTORED_H
#define ORLOP_STORE_UNSTORED_H

#include <errno.h>

#include "base/err.h"

/* Takes e, the error of a failing disk. */
static inline MUST_CHECK struct err *store_unstored(struct err *e)
{
        e = err_recode(e, ERR_UNAVAILABLE, "a disk is failing; repeat the request");
        if (e != err_static(ERR_UNAVAILABLE))
                e->sys = ERESTART;
        return e;
}

/* Removes the mark from the error of a later step, after an earlier step has stored the data. */
static inline MUST_CHECK struct err *store_partly_stored(struct err *e)
{
        if (e != NULL && e->sys == ERESTART)
                e->sys = 0;
        return e;
}

/* `e` may be null. */
static inline bool store_is_unstored(const struct err *e)
{
        return e != NULL && e->code == ERR_UNAVAILABLE && e->sys == ERESTART;
}

#endif

/* store/unstored.h: marks the UNAVAILABLE errors of a failing disk for which another node has a remedy.
 * The marks are not sent to other nodes. Any thread. */
#ifndef ORLOP_STORE_UNSTORED_H
#define ORLOP_STORE_UNSTORED_H

#include <errno.h>

#include "base/err.h"

static inline MUST_CHECK struct err *store__marked(struct err *e, int mark, const char *text)
{
        e = err_recode(e, ERR_UNAVAILABLE, "%s", text);
        if (e != err_static(ERR_UNAVAILABLE))
                e->sys = mark;
        return e;
}

/* Takes e, the error of a write that has certainly stored nothing. A node that still has the data can repeat it. */
static inline MUST_CHECK struct err *store_unstored(struct err *e)
{
        return store__marked(e, ERESTART, "a disk is failing; repeat the request");
}

/* Removes that mark from the error of a later step, after an earlier step has stored the data. */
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

/* Takes e, the error of a read whose disk is gone, but may return. Like damage, it calls for another copy. */
static inline MUST_CHECK struct err *store_vanished(struct err *e)
{
        return store__marked(e, ENODEV, "a disk is unavailable");
}

/* `e` may be null. */
static inline bool store_is_vanished(const struct err *e)
{
        return e != NULL && e->code == ERR_UNAVAILABLE && e->sys == ENODEV;
}

#endif

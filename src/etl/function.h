/* etl/function.h (inside etl): workers: processes that call the function of a shared library or a Python class (caller.h), and their trays.
 * A caller is one thread's at a time. */
#ifndef ORLOP_ETL_FUNCTION_H
#define ORLOP_ETL_FUNCTION_H

#include "etl/caller.h"
#include "etl/transformer.h"

struct caller {
        struct list link;
        struct etl_run run;
        bool apart;             /* it is an event loop's */
        bool used;              /* it has had an object */
        uint16_t port;          /* not 0: it takes objects by HTTP */
        struct buf room;        /* for objects that come alone */
        struct etl_tray *tray;
        uint32_t n;             /* objects on it */
        size_t filled;           /* of its half for them */
};
/* One that waits for an object, or a new one; TIMEOUT. */
MUST_CHECK struct err *etl__caller_get(struct transformer *t, int64_t deadline_ns, struct caller **ret);
/* Whether it answers within microseconds, as far as is known. */
bool etl__function_is_quick(const struct transformer *t);
/* It does not, or misbehaves: for a while its objects come one at a time. */
void etl__function_rest(struct transformer *t);
/* One for an event loop, until its end. Null: the function is not quick enough, or there are enough of them. */
struct caller *etl__caller_apart(struct transformer *t);
/* It can be asked again. */
void etl__caller_put(struct transformer *t, struct caller *c);
/* It can not: its process ends. Does not wait. */
void etl__caller_end(struct transformer *t, struct caller *c);

/* Where the object's bytes go, which must follow before the tray is sent. Null: there is no room for it. */
char *etl__tray_add(struct caller *c, struct str args, const struct bck *bck, struct str object, size_t size);
/* Has all on it transformed; does not wait. */
MUST_CHECK struct err *etl__tray_send(struct caller *c);
/* Whether all is done, without waiting: UNAVAILABLE: not yet. Then it is empty again, and the results stay until the next one
 * is sent. */
MUST_CHECK struct err *etl__tray_take(struct caller *c);
/* False: this one must be asked about alone. What it points at can still change: the process may be hostile. */
bool etl__tray_result(struct transformer *t, const struct caller *c, uint32_t i, struct str *ret);

#endif

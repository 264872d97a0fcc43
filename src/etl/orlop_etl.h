/* orlop_etl.h: a transformation as a C function (docs/train/etl.md).
 *
 * A shared library defines orlop_transform(). Nodes call it in a process of its own, from one thread, for one object
 * after the other. One may come again, when something has failed. What it prints goes to the ETL's log. */
#ifndef ORLOP_ETL_H
#define ORLOP_ETL_H

#include <stddef.h>

#ifdef __cplusplus
extern "C" {
#endif

/* One object. All is the caller's, and valid until the function returns. Later versions add members at the end. */
struct orlop_etl {
        const char *data;         /* its bytes */
        size_t size;
        const char *name;         /* BUCKET/OBJECT */
        const char *args;         /* etl_args of the request, or "" */
        const char *const *words; /* what follows the library in "orlop etl add", and a null */
        size_t result;            /* bytes of the result so far: the function adds what it has written */
        /* Where the next n bytes of the result can be written; null: there is no memory for them. Ends earlier ones. */
        char *(*room)(struct orlop_etl *e, size_t n);
};

/* Return this to drop the object: it has no result, and that is no failure. */
#define ORLOP_ETL_DROP "orlop:drop"

/* Null: the result is complete. Else why the object fails: a text that stays valid until the next call. */
const char *orlop_transform(struct orlop_etl *e);

#ifdef __cplusplus
}
#endif
#endif

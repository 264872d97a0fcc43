/* etl/quick.h: functions that answer within microseconds, asked by event loops themselves, so that no request changes
 * threads. Each loop has processes of its own for that, one for each ETL, and gives it all objects at once that have come
 * while it was busy.
 *
 * Only results come this way. Whatever else happens (a refusal, a crash, silence, a large result), the object is a worker's,
 * who asks about it alone and finds out what is wrong; and for a while all others are, too. */
#ifndef ORLOP_ETL_QUICK_H
#define ORLOP_ETL_QUICK_H

#include "etl/etl.h"

struct loop;
struct etl_quick;

/* A small object that is to be transformed. All is borrowed until done(). */
struct etl_quick_object {
        struct list link; /* etl's */
        struct str etl, args, user;
        const struct bck *bck;
        struct str object, data;
        /* On the loop, once, never before etl_quick_ask() has returned. result: valid until this returns; null: a worker must do it. */
        void (*done)(struct etl_quick_object *o, const struct str *result);
};
/* What one loop has; null: out of memory. */
struct etl_quick *etl_quick_new(void);
/* On the loop, when all is done. Null is fine. */
void etl_quick_free(struct etl_quick *q);
/* On the loop. False: a worker must do it; done() is not called. */
bool etl_quick_ask(struct etl_quick *q, struct loop *l, struct etl_quick_object *o);
/* On a worker, who has done what a loop did not: the loop gets a process, if it has missed one and this ETL answers quickly. */
void etl_quick_offer(struct etl_quick *q, struct etls *t, struct str etl);

#endif

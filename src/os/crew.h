/* os/crew.h: several threads that do the same work side by side, until there is none left. */
#ifndef ORLOP_OS_CREW_H
#define ORLOP_OS_CREW_H

#include "os/thread.h"
#include "os/trace.h"

#define CREW_MAX 256u
/* All-zero: nobody. */
struct crew {
        unsigned n;
        struct thread *threads[CREW_MAX];
        void (*fn)(void *arg);
        void *arg;
        struct trace_context trace; /* of the thread that started them */
        const struct stop *stop;    /* likewise; it must stay valid until crew_join() */
};
/* Starts n threads that run fn. Fewer do the same work: it fails only when there is not one. */
MUST_CHECK struct err *crew_start(struct crew *c, const char *name, unsigned n,
                                  void (*fn)(void *arg), void *arg);
/* Waits until all have returned. */
void crew_join(struct crew *c);
/* Has n threads run fn, the caller's among them, and waits for all. */
void crew_run(const char *name, unsigned n, void (*fn)(void *arg), void *arg);

#endif

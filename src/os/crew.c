/* os/crew.c: see crew.h. */
#include "os/crew.h"

#include "os/stop.h"

static void run(void *arg)
{
        const struct crew *c = arg;

        TRACE_SCOPE(c->trace);
        STOP_SCOPE(c->stop);
        c->fn(c->arg);
}

struct err *crew_start(struct crew *c, const char *name, unsigned n, void (*fn)(void *arg),
                       void *arg)
{
        struct err *e = NULL;

        ASSERT(n <= CREW_MAX);
        c->fn = fn;
        c->arg = arg;
        c->trace = trace_current();
        c->stop = stop_current();
        for (c->n = 0; c->n < n && !e; c->n += !e)
                e = thread_start(&c->threads[c->n], name, THREAD_WORKER, run, c);
        if (c->n == 0)
                return e;
        err_free(e);
        return NULL;
}

void crew_join(struct crew *c)
{
        while (c->n > 0)
                thread_join(c->threads[--c->n]);
}

void crew_run(const char *name, unsigned n, void (*fn)(void *arg), void *arg)
{
        struct crew others;

        err_free(crew_start(&others, name, n - 1, fn, arg)); /* then the caller works alone */
        fn(arg);
        crew_join(&others);
}

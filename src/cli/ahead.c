/* cli/ahead.c: see ahead.h. The window grows with each response that is used, so an early failure
 * wastes few requests. */
#include "cli/ahead.h"

#include <stdlib.h>

#include "os/crew.h"

struct slot {
        struct cli_fetched fetched;
        bool ready;
};

struct cli_ahead {
        cli_fetch_fn *fn;
        void *arg;
        size_t n, width;
        struct crew crew;
        struct mutex lock;   /* guards the members below */
        struct cond room;    /* for the workers */
        struct cond arrived; /* for the caller */
        size_t begun, asked; /* requests sent, and calls of cli_ahead_next() */
        bool stopped;
        struct slot slots[]; /* request i has slot i % width */
};

bool cli_fetched_write(void *fetched, const void *p, size_t n)
{
        struct buf *data = &((struct cli_fetched *)fetched)->data;
        buf_add(data, p, n);
        return !data->bad;
}

/* The caller still uses the slot of request `asked - 1`. */
static bool has_room(const struct cli_ahead *a)
{
        return a->asked > 0 && a->begun < a->asked - 1 + MIN(a->asked, a->width);
}

static void work(void *arg)
{
        struct cli_ahead *a = arg;
        mutex_lock(&a->lock);
        while (!a->stopped && a->begun < a->n) {
                if (!has_room(a)) {
                        cond_wait(&a->room, &a->lock);
                        continue;
                }
                size_t i = a->begun++;
                struct slot *s = &a->slots[i % a->width];
                s->ready = false;
                if (has_room(a))
                        cond_signal(&a->room);
                mutex_unlock(&a->lock);
                buf_clear(&s->fetched.data);
                a->fn(a->arg, i, &s->fetched);
                mutex_lock(&a->lock);
                s->ready = true;
                a->stopped = a->stopped || s->fetched.code != ORLOP_OK;
                cond_signal(&a->arrived);
        }
        mutex_unlock(&a->lock);
}

struct cli_ahead *cli_ahead_start(size_t n, unsigned width, size_t limit, cli_fetch_fn *fn,
                                  void *arg)
{
        if (n < 3 || width < 2)
                return NULL;
        width = (unsigned)MIN(n, (size_t)width);
        struct cli_ahead *a = calloc(1, sizeof(*a) + (width * sizeof(a->slots[0])));
        if (a == NULL)
                return NULL;
        a->fn = fn;
        a->arg = arg;
        a->n = n;
        a->width = width;
        for (unsigned i = 0; i < width; i++)
                a->slots[i].fetched.data.limit = limit;
        mutex_init(&a->lock, "cli.ahead", RANK_LEAF);
        cond_init(&a->room);
        cond_init(&a->arrived);
        AUTO_ERR struct err *e = crew_start(&a->crew, "orlop-ahead", width, work, a);
        if (e == NULL)
                return a;
        cli_ahead_end(a);
        return NULL;
}

const struct cli_fetched *cli_ahead_next(struct cli_ahead *a)
{
        if (a == NULL)
                return NULL;
        mutex_lock(&a->lock);
        size_t i = a->asked++;
        ASSERT(i < a->n);
        const struct slot *s = &a->slots[i % a->width];
        cond_signal(&a->room);
        while (i < a->begun ? !s->ready : !a->stopped)
                cond_wait(&a->arrived, &a->lock);
        bool usable = i < a->begun && s->fetched.code != ORLOP_CANCELLED;
        mutex_unlock(&a->lock);
        return usable ? &s->fetched : NULL;
}

void cli_ahead_end(struct cli_ahead *a)
{
        if (a == NULL)
                return;
        mutex_lock(&a->lock);
        a->stopped = true;
        cond_broadcast(&a->room);
        mutex_unlock(&a->lock);
        crew_join(&a->crew);
        for (size_t i = 0; i < a->width; i++)
                buf_fini(&a->slots[i].fetched.data);
        cond_fini(&a->room);
        cond_fini(&a->arrived);
        mutex_fini(&a->lock);
        free(a);
}

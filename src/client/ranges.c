/* client/ranges.c: see ranges.h. Each stream has one buffer, and takes the next range when that has been delivered. */
#include "client/ranges.h"

#include "os/clock.h"
#include "os/crew.h"

#define RANGE_SIZE ((uint64_t)16 << 20)
#define LOOK_NS (100 * NS_PER_MS) /* for an interruption */

struct reading {
        const struct ranges *r;
        uint64_t requested;
        atomic_bool stop;
        struct mutex lock; /* guards `done` of the streams */
        struct cond arrived;
};

/* Owned by its thread until `done`. */
struct stream {
        struct reading *of;
        struct crew thread;
        char *p;
        uint64_t offset;
        size_t n; /* 0: no range was left */
        bool done;
        enum orlop_code code;
        struct orlop_error error;
};

static void read_range(void *arg)
{
        struct stream *s = arg;
        client__stop = &s->of->stop;
        s->code = s->of->r->read(s->of->r->arg, s->offset, s->p, s->n, &s->error);
        LOCK_SCOPE(&s->of->lock);
        s->done = true;
        cond_signal(&s->of->arrived);
}

static enum orlop_code start_next(struct reading *x, struct stream *s,
                                  struct orlop_error *ret_error)
{
        *s = (struct stream){ .of = x,
                              .p = s->p,
                              .offset = x->requested,
                              .n = (size_t)MIN(x->r->length - x->requested, RANGE_SIZE) };
        x->requested += s->n;
        if (s->n == 0)
                return ORLOP_OK;
        if (!s->p)
                s->p = malloc(RANGE_SIZE);
        struct err *e = s->p ? crew_start(&s->thread, "range", 1, read_range, s)
                             : err_static(ERR_NO_MEMORY);
        return e ? client__error_of(ret_error, e) : ORLOP_OK;
}

static bool wait_briefly(struct stream *s)
{
        LOCK_SCOPE(&s->of->lock);
        if (!s->done)
                (void)cond_wait_until(&s->of->arrived, &s->of->lock, clock_mono_ns() + LOOK_NS);
        return s->done;
}

static enum orlop_code deliver(struct stream *s, struct orlop_error *ret_error)
{
        const struct ranges *r = s->of->r;
        while (!wait_briefly(s))
                if (client__interrupted(r->h))
                        return client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        crew_join(&s->thread);
        if (s->code && ret_error)
                *ret_error = s->error;
        if (s->code)
                return s->code;
        return r->deliver(r->arg, s->p, s->n)
                       ? start_next(s->of, s, ret_error)
                       : client__error(ret_error, ORLOP_CANCELLED, "cancelled");
}

enum orlop_code client__read_ranges(const struct ranges *r, struct orlop_error *ret_error)
{
        unsigned n = r->h->streams;
        ASSERT(n > 0);
        AUTO_FREE struct stream *streams = calloc(n, sizeof(*streams));
        struct reading x = { .r = r };
        enum orlop_code code = ORLOP_OK;
        if (!streams)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        mutex_init(&x.lock, "ranges", RANK_LEAF);
        cond_init(&x.arrived);
        for (unsigned i = 0; i < n && !code; i++)
                code = start_next(&x, &streams[i], ret_error);
        for (unsigned i = 0; !code && streams[i].n > 0; i = (i + 1) % n)
                code = deliver(&streams[i], ret_error);
        atomic_store(&x.stop, true);
        for (unsigned i = 0; i < n; i++) {
                crew_join(&streams[i].thread);
                free(streams[i].p);
        }
        cond_fini(&x.arrived);
        mutex_fini(&x.lock);
        return code;
}

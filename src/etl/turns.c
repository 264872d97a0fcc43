/* etl/turns.c: admits objects to a transformer in the order of their arrival.
 *
 * An object's timeout starts after its admission, so it measures work and not waiting. An object that is suspected of
 * having harmed a shared process gets the transformer for itself. */
#include <limits.h>

#include "etl/transformer.h"
#include "os/clock.h"

struct waiter {
        struct list link;
        struct cond woken;
};

/* Clients' reads are limited only by a class's workers; other transformers have limits of their own. */
static unsigned limit_of(const struct transformer *t, const struct etl_input *in)
{
        if (t->spec.is_class || (in->pace != NULL && in->pace->parallel == 0))
                return atomic_load(&t->workers);
        return in->pace != NULL ? in->pace->parallel : UINT_MAX;
}

static bool has_room_locked(const struct transformer *t, const struct etl_input *in, bool alone)
{
        return !t->exclusive && t->active < (alone ? 1 : limit_of(t, in));
}

static void wake_first_locked(struct transformer *t)
{
        if (!list_empty(&t->waiters))
                cond_signal(&LIST_ENTRY(t->waiters.next, struct waiter, link)->woken);
}

static struct err *wait_locked(struct transformer *t, const struct etl_input *in, bool alone)
{
        int64_t deadline = in->pace != NULL
                                   ? INT64_MAX
                                   : clock_mono_ns() + t->spec.init_ns + 2 * t->spec.object_ns;
        struct waiter w;
        struct err *e = NULL;
        cond_init(&w.woken);
        list_append(&t->waiters, &w.link);
        while (e == NULL && (t->waiters.next != &w.link || !has_room_locked(t, in, alone))) {
                if (!stop_cond_wait_until(&w.woken, &t->lock, deadline) && in->pace != NULL)
                        e = err_static(ERR_CANCELLED);
                else if (clock_mono_ns() > deadline)
                        e = err_new(ERR_OVERLOAD, "all workers of ETL \"" STR_FMT "\" are busy",
                                    STR_ARG(t->spec.name));
        }
        list_remove(&w.link);
        cond_fini(&w.woken);
        wake_first_locked(t);
        return e;
}

struct err *etl__turn_begin(struct transformer *t, struct etl_attempt *a)
{
        LOCK_SCOPE(&t->lock);
        if (!list_empty(&t->waiters) || !has_room_locked(t, a->in, a->alone))
                TRY(wait_locked(t, a->in, a->alone));
        a->number = ++t->admitted;
        a->solitary = t->active++ == 0;
        a->log_from = t->log_total;
        t->exclusive = a->alone;
        ASSERT(a->solitary || !a->alone);
        return NULL;
}

void etl__turn_end(struct transformer *t, struct etl_attempt *a)
{
        LOCK_SCOPE(&t->lock);
        ASSERT(t->active > 0 && t->exclusive == a->alone);
        a->solitary = a->solitary && t->admitted == a->number;
        t->active--;
        t->exclusive = false;
        wake_first_locked(t);
}

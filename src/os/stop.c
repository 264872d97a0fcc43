/* os/stop.c: see stop.h. A closed connection and a deadline wake nobody, so a wait polls its token. */
#include "os/stop.h"

#include <stdatomic.h>

#include "os/clock.h"
#include "os/thread.h"

#define POLL_NS (100 * NS_PER_MS)
#define SILENCE_NS (2 * NS_PER_SEC) /* a peer that responds can still finish its work */

static _Atomic int64_t node_deadline_ns; /* 0: no shutdown has begun */
static _Thread_local const struct stop *current = &stop_node;

void stop_node_at(int64_t deadline_ns)
{
        node_deadline_ns = deadline_ns;
}

bool stop_node_has_begun(void)
{
        return node_deadline_ns != 0;
}

bool stop_node_is_due(void)
{
        int64_t deadline = node_deadline_ns;
        return deadline != 0 && clock_mono_ns() >= deadline;
}

static bool node_is_due(void *unused)
{
        (void)unused;
        return stop_node_is_due();
}

const struct stop stop_node = { .reason = STOP_NODE, .check = node_is_due };
const struct stop stop_shield = { .reason = STOP_NONE };

enum stop_reason stop_reason_of(const struct stop *s)
{
        while (s != NULL && (s->check == NULL || !s->check(s->arg)))
                s = s->parent;
        return s != NULL ? s->reason : STOP_NONE;
}

const struct stop *stop_current(void)
{
        return current;
}

const struct stop *stop_swap(const struct stop *s)
{
        const struct stop *previous = current;
        current = s;
        return previous;
}

bool stop_requested(void)
{
        return stop_reason_of(current) != STOP_NONE;
}

bool stop_ends_silence(void *unused, int64_t waited_ns)
{
        (void)unused;
        return waited_ns >= SILENCE_NS && stop_requested();
}

bool stop_is_possible(enum stop_reason reason)
{
        const struct stop *s = current;
        while (s != NULL && s->reason != reason)
                s = s->parent;
        return s != NULL;
}

bool stop_sleep_ns(int64_t ns)
{
        for (; !stop_requested(); ns -= POLL_NS) {
                if (ns <= 0)
                        return true;
                clock_sleep_ns(MIN(ns, POLL_NS));
        }
        return false;
}

bool stop_cond_wait_until(struct cond *c, struct mutex *m, int64_t deadline_mono_ns)
{
        int64_t until = MIN(deadline_mono_ns, clock_mono_ns() + POLL_NS);
        if (!cond_wait_until(c, m, until) && until == deadline_mono_ns)
                return false;
        mutex_unlock(m); /* a check can take other locks */
        bool stopped = stop_requested();
        mutex_lock(m);
        return !stopped;
}

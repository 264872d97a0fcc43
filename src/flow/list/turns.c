/* flow/list/turns.c: see turns.h. The places belong to the process, as its CPUs do. */
#include "flow/list/turns.h"

#include "base/list.h"
#include "os/clock.h"
#include "os/limit.h"
#include "os/sysinfo.h"
#include "os/thread.h"

#define CPUS_PER_PLACE 2u
#define LEASE_NS (50 * NS_PER_MS) /* several times the CPU time of a turn */

struct turn {
        unsigned rows; /* since the last end */
        /* Guarded by the lock: */
        struct list link; /* in `waiting` or `running`, or in neither after its lease */
        bool has_place;
        int64_t since_ns;
        struct cond wake; /* valid during the wait */
};

static struct {
        struct mutex lock;            /* guards the rest */
        struct list waiting, running; /* the oldest first */
        unsigned places, taken;
        int64_t lease_ns;
} turns;
static _Thread_local struct turn own;

static void init(void)
{
        mutex_init(&turns.lock, "list turns", RANK_LEAF);
        list_init(&turns.waiting);
        list_init(&turns.running);
        turns.places = MAX(sysinfo_cpus() / CPUS_PER_PLACE, 1u);
        turns.lease_ns = LEASE_NS;
}

static struct mutex *the_lock(void)
{
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        (void)pthread_once(&once, init);
        return &turns.lock;
}

static struct turn *first_of(struct list *l)
{
        return list_empty(l) ? NULL : LIST_ENTRY(l->next, struct turn, link);
}

static void wake_first_locked(void)
{
        struct turn *first = first_of(&turns.waiting);
        if (first != NULL)
                cond_signal(&first->wake);
}

static void release_locked(struct turn *t)
{
        if (!t->has_place)
                return;
        t->has_place = false;
        list_remove(&t->link);
        turns.taken--;
}

/* Only the first in the queue watches the leases. */
static void wait_locked(void)
{
        while (first_of(&turns.waiting) != &own)
                cond_wait(&own.wake, &turns.lock);
        while (turns.taken >= turns.places) {
                struct turn *oldest = first_of(&turns.running);
                int64_t end = oldest->since_ns + turns.lease_ns;
                if (clock_mono_ns() >= end)
                        release_locked(oldest);
                else
                        (void)cond_wait_until(&own.wake, &turns.lock, end);
        }
}

/* Returns whether all places were taken. */
static bool take_place(void)
{
        LOCK_SCOPE(the_lock());
        bool were_taken = turns.taken >= turns.places;
        cond_init(&own.wake);
        list_append(&turns.waiting, &own.link);
        wait_locked();
        list_remove(&own.link);
        cond_fini(&own.wake);
        list_append(&turns.running, &own.link);
        own.has_place = true;
        own.since_ns = clock_mono_ns();
        turns.taken++;
        wake_first_locked();
        return were_taken;
}

void flow__list_turn_step(void)
{
        if (own.rows == LIST_FREE_ROWS + LIST_TURN_ROWS)
                flow_list_turn_end();
        if (own.rows++ == LIST_FREE_ROWS && take_place())
                limit_reached(LIMIT_LISTINGS);
}

void flow_list_turn_end(void)
{
        if (own.rows > LIST_FREE_ROWS) {
                LOCK_SCOPE(the_lock());
                release_locked(&own);
                wake_first_locked();
        }
        own.rows = 0;
}

void flow__list_turns_set(unsigned places, int64_t lease_ns)
{
        ASSERT(places > 0);
        LOCK_SCOPE(the_lock());
        turns.places = places;
        turns.lease_ns = lease_ns;
}

unsigned flow__list_turns_waiting(void)
{
        unsigned n = 0;
        LOCK_SCOPE(the_lock());
        LIST_FOREACH (at, &turns.waiting)
                n++;
        return n;
}

/* store/disks/waits.c: see store/waits.h. Space returns in the background, so all waits here poll. */
#include "store/waits.h"

#include "os/background.h"
#include "os/stop.h"
#include "store/disks/reclaim.h"
#include "store/disks/room.h"
#include "store/disks/trash.h"
#include "store/interrupt.h"

#define POLL_NS (20 * NS_PER_MS)
#define WAIT_NS (25 * NS_PER_SEC) /* another node ends a transfer after 30 s of silence */
/* This replaces STORE_FREEING_NS while small objects are being rewritten. */
#define RECLAIM_NS (60 * NS_PER_SEC)

/* Guarded by store.waits.lock. */
struct space_wait {
        struct list link;
        uint64_t room;
        enum wait_state { WAIT_NEW, WAIT_ACCEPTED, WAIT_REFUSED } state;
        atomic_bool interrupted; /* may be read without the lock */
};

/* ---- writes ---- */

/* Wakes the evictor by that time. Returns false if it has refused the wait, or if there is none. */
static bool remind(struct store *s, const struct space_wait *w, int64_t when_ns)
{
        LOCK_SCOPE(&s->waits.lock);
        if (w->state == WAIT_REFUSED || s->waits.evictor == NULL)
                return false;
        task_wake_at(s->waits.evictor, when_ns);
        return true;
}

/* A waiting write may be inside the set, and so hold up a change of disks and with it the eviction. */
static bool disks_are_changing(struct store *s)
{
        struct mp_set *set = store__set_try_enter(s);
        if (set != NULL)
                store__set_leave(set);
        return set == NULL;
}

static struct err *retry(struct store *s, const struct space_wait *w, space_attempt_fn *attempt,
                         void *arg)
{
        struct backoff pause = { .first_ns = NS_PER_MS,
                                 .max_ns = POLL_NS,
                                 .deadline_ns = clock_mono_ns() + WAIT_NS };
        for (bool hopeful = remind(s, w, clock_mono_ns()); backoff_wait(&pause);) {
                hopeful = hopeful && remind(s, w, clock_mono_ns() + POLL_NS);
                store__space_resample(s, clock_mono_ns() - POLL_NS);
                struct err *e = attempt(arg);
                if (e == NULL)
                        s->waits.served++;
                if (err_code(e) != ERR_NO_SPACE || !hopeful || s->starved != NULL)
                        return e;
                err_free(e);
                if (w->interrupted)
                        log_debug(
                                "a write stops waiting for an eviction, because an epoch is late");
                if (w->interrupted || disks_are_changing(s) || stop_node_has_begun())
                        break;
                store__trash_kick(s);
        }
        return err_new(ERR_OVERLOAD,
                       "node %s is still evicting cached objects to make room; repeat the request",
                       s->target_id);
}

struct err *store__wait_for_room(struct store *s, uint64_t room, struct err *refusal,
                                 space_attempt_fn *attempt, void *arg)
{
        if (err_code(refusal) != ERR_NO_SPACE || thread_role() == THREAD_LOOP ||
            s->nrefetching == 0 || s->starved != NULL)
                return refusal;
        err_free(refusal);
        struct space_wait w = { .room = room };
        mutex_lock(&s->waits.lock);
        list_append(&s->waits.list, &w.link);
        mutex_unlock(&s->waits.lock);
        log_debug("a write waits for an eviction");
        struct err *e = retry(s, &w, attempt, arg);
        LOCK_SCOPE(&s->waits.lock);
        list_remove(&w.link);
        return e;
}

void store_interrupt_waits(struct store *s)
{
        LOCK_SCOPE(&s->waits.lock);
        LIST_FOREACH (pos, &s->waits.list)
                LIST_ENTRY(pos, struct space_wait, link)->interrupted = true;
}

enum space_state store__space_urgency(struct store *s)
{
        enum space_state state = store_has_waits(s) ? SPACE_OUT : store__space_now(s);
        return s->waits.freeing > 0 && state < SPACE_HIGH ? SPACE_HIGH : state;
}

/* ---- the evictor ---- */

void store_set_evictor(struct store *s, struct task *evictor)
{
        LOCK_SCOPE(&s->waits.lock);
        s->waits.evictor = evictor;
}

bool store_has_waits(struct store *s)
{
        LOCK_SCOPE(&s->waits.lock);
        return !list_empty(&s->waits.list);
}

void store_judge_waits(struct store *s, int64_t room)
{
        LOCK_SCOPE(&s->waits.lock);
        LIST_FOREACH (pos, &s->waits.list) {
                struct space_wait *w = LIST_ENTRY(pos, struct space_wait, link);
                w->state = room >= 0 && w->room <= (uint64_t)room ? WAIT_ACCEPTED : WAIT_REFUSED;
        }
}

/* The most that admission counts as used on one disk, although its file system does not. */
static uint64_t most_pending(struct store *s)
{
        uint64_t most = 0;
        for (unsigned i = 0; i < s->nmp; i++)
                if (mountpath_enter(s->mp[i])) {
                        uint64_t pending = store__space_pending(s->mp[i]);
                        most = MAX(most, pending);
                        mountpath_leave(s->mp[i]);
                }
        return most;
}

uint64_t store_room_awaited(struct store *s)
{
        uint64_t sum = 0;
        mutex_lock(&s->waits.lock);
        LIST_FOREACH (pos, &s->waits.list) {
                const struct space_wait *w = LIST_ENTRY(pos, struct space_wait, link);
                if (w->state == WAIT_ACCEPTED)
                        sum = MIN(sum + w->room + 1, (uint64_t)INT64_MAX / 4);
        }
        mutex_unlock(&s->waits.lock);
        return sum > 0 ? sum + most_pending(s) * s->nmp : 0;
}

uint64_t store_waits_served(struct store *s)
{
        return s->waits.served;
}

static bool any_reclaim_is_due(struct store *s)
{
        bool due = false;
        for (unsigned i = 0; i < s->nmp && !due; i++)
                if (mountpath_enter(s->mp[i])) {
                        due = reclaim_is_due(s->mp[i]);
                        mountpath_leave(s->mp[i]);
                }
        return due;
}

void store_await_freeing(struct store *s)
{
        int64_t began = clock_mono_ns(), end = began + STORE_FREEING_NS;
        s->waits.freeing++;
        do {
                store__trash_kick(s);
                if (store_has_waits(s) && any_reclaim_is_due(s))
                        end = MIN(clock_mono_ns() + STORE_FREEING_NS, began + RECLAIM_NS);
        } while (stop_sleep_ns(POLL_NS) && clock_mono_ns() < end);
        s->waits.freeing--;
}

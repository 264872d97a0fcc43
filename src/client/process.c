/* client/process.c: what the handles of one process share: the memory of answers, used again, and what must happen when
 * the process forks.
 *
 * A child that went on with its parent's connections would read answers meant for the parent or for another child. So
 * each handle lets go of them at the moment of the fork, while nobody else holds its locks.
 * base/fork_guard.h does the same for the locks of other libraries. */
#include "base/fork_guard.h"
#include "client/priv.h"
#include "os/bulk.h"

/* Pieces of memory that are kept for the next answers: as many as an epoch of 32 targets reads ahead by itself, and
 * those being read. */
#define SPARES 128u
#define SPARES_BYTES ((size_t)1 << 30)
#define SIZE_MIN ((size_t)256 << 10)

static pthread_once_t once = PTHREAD_ONCE_INIT;
static struct mutex lock; /* all below, but for the count */
static struct list handles;
static struct buf spares[SPARES];
static atomic_uint forks;

static void before_fork(void)
{
        mutex_lock_for_fork(&lock);
        LIST_FOREACH(l, &handles) {
                mutex_lock_for_fork(&LIST_ENTRY(l, struct orlop, link)->lock);
                http_client_before_fork(LIST_ENTRY(l, struct orlop, link)->http);
        }
        fork_guard_before_fork(); /* last, since the holders of those locks may begin a scope */
}

static void after_fork(bool in_child)
{
        fork_guard_after_fork(in_child);
        LIST_FOREACH(l, &handles) {
                http_client_after_fork(LIST_ENTRY(l, struct orlop, link)->http, in_child);
                mutex_unlock_after_fork(&LIST_ENTRY(l, struct orlop, link)->lock);
        }
        mutex_unlock_after_fork(&lock);
}

static void in_parent(void)
{
        after_fork(false);
}

static void in_child(void)
{
        atomic_fetch_add(&forks, 1);
        after_fork(true);
}

static void begin(void)
{
        mutex_init(&lock, "liborlop", RANK_LEAF);
        list_init(&handles);
        int r = pthread_atfork(before_fork, in_parent, in_child);
        ASSERT(r == 0); /* it fails without memory alone */
        fork_guard_enable();
}

/* A handler that is registered while another thread forks would miss that fork. */
__attribute__((constructor)) static void on_load(void)
{
        (void)pthread_once(&once, begin);
}

struct mutex *client__process_lock(void)
{
        (void)pthread_once(&once, begin);
        return &lock;
}

void client__handle_add(struct orlop *h)
{
        LOCK_SCOPE(client__process_lock());
        list_append(&handles, &h->link);
}

void client__handle_remove(struct orlop *h)
{
        LOCK_SCOPE(&lock);
        list_remove(&h->link);
        for (unsigned i = 0; i < SPARES && list_empty(&handles); i++)
                buf_fini(&spares[i]);
}

unsigned client__process(void)
{
        return atomic_load(&forks);
}

static void take_spare(struct buf *b, size_t want)
{
        struct buf *best = NULL;
        LOCK_SCOPE(&lock);
        for (unsigned i = 0; i < SPARES; i++)
                if (spares[i].cap >= want && (!best || spares[i].cap < best->cap))
                        best = &spares[i];
        if (!best)
                return;
        b->p = best->p;
        b->cap = best->cap;
        *best = (struct buf)BUF_INIT;
}

/* Untouched memory costs nothing: its size is rounded up, so that answers of about the same length
 * can follow. */
void client__memory_take(struct buf *b, size_t want)
{
        size_t size = SIZE_MIN;
        if (!b->p)
                take_spare(b, want);
        if (b->cap >= want)
                return;
        while (size < want && size < b->limit)
                size *= 2;
        if (buf_reserve(b, MAX(size, want)))
                bulk_ask_huge(b->p, want);
}

void client__memory_give(struct buf *b)
{
        struct buf old = *b;
        *b = (struct buf)BUF_INIT;
        size_t kept = 0;
        mutex_lock(&lock);
        for (unsigned i = 0; i < SPARES; i++)
                kept += spares[i].cap;
        for (unsigned i = 0; i < SPARES && kept + old.cap <= SPARES_BYTES && !list_empty(&handles); i++)
                if (spares[i].cap < old.cap) { /* the larger piece stays */
                        struct buf smaller = spares[i];
                        spares[i] = (struct buf){ old.p, 0, old.cap, 0, false };
                        old = smaller;
                }
        mutex_unlock(&lock);
        buf_fini(&old);
}

_Thread_local const atomic_bool *client__stop;
_Thread_local bool client__nested;

bool client__interrupted(void *arg)
{
        const struct orlop *h = arg;
        if (client__stop)
                return atomic_load(client__stop);
        return !client__nested && h->interrupted && h->interrupted(h->interrupted_arg);
}

/* gateway/download.c: see download.h. */
#include "gateway/download.h"

#include "net/http_forward.h"

#include <stdlib.h>

#define SLOTS 4096u
#define ANNOUNCED_NS (3 * NS_PER_SEC) /* a read that has waited so long fetches for itself */

/* Downloads are hashed by their key, and announcements by their request. */
struct download_slot {
        struct mutex lock;  /* guards the rest */
        struct list shared; /* the oldest first */
        uint64_t announced; /* 0: no request is */
        struct cond changed;
        _Atomic unsigned ended; /* may be read without the lock */
};

struct gateway_downloads {
        struct download_slot slots[SLOTS];
};

struct gateway_downloads *gateway__downloads_new(void)
{
        struct gateway_downloads *all = calloc(1, sizeof(*all));
        for (unsigned i = 0; all != NULL && i < SLOTS; i++) {
                mutex_init(&all->slots[i].lock, "gateway.downloads", RANK_LEAF);
                cond_init(&all->slots[i].changed);
                list_init(&all->slots[i].shared);
        }
        return all;
}

void gateway__downloads_free(struct gateway_downloads *all)
{
        for (unsigned i = 0; all != NULL && i < SLOTS; i++) {
                ASSERT(list_empty(&all->slots[i].shared));
                cond_fini(&all->slots[i].changed);
                mutex_fini(&all->slots[i].lock);
        }
        free(all);
}

/* ---- readers ---- */

struct download *gateway__download_new(struct gateway_call **c, struct host_key key, uint64_t from,
                                       uint64_t to)
{
        ASSERT(from < to);
        struct download *d = calloc(1, sizeof(*d));
        if (d == NULL)
                return NULL;
        d->key = key;
        d->at = from;
        d->end = to;
        d->readers = 1;
        d->call = gateway__call_take(c);
        d->slot = &d->call->g->downloads->slots[key.low % SLOTS];
        list_init(&d->link);
        cond_init(&d->idle);
        return d;
}

void gateway__download_share(struct download *d)
{
        LOCK_SCOPE(&d->slot->lock);
        ASSERT(list_empty(&d->link));
        list_append(&d->slot->shared, &d->link);
}

struct download *gateway__download_join(struct gateway_downloads *all, struct host_key key,
                                        uint64_t from, uint64_t to)
{
        struct download_slot *slot = &all->slots[key.low % SLOTS];
        LOCK_SCOPE(&slot->lock);
        LIST_FOREACH (link, &slot->shared) {
                struct download *d = LIST_ENTRY(link, struct download, link);
                uint64_t at = d->at;
                if (host_key_eq(d->key, key) && from <= at && at < MIN(to, d->end)) {
                        d->readers++;
                        return d;
                }
        }
        return NULL;
}

void gateway__download_leave(struct download **download)
{
        struct download *d = *download;
        if (d == NULL)
                return;
        *download = NULL;
        mutex_lock(&d->slot->lock);
        bool is_last = --d->readers == 0;
        if (is_last)
                list_remove(&d->link);
        mutex_unlock(&d->slot->lock);
        if (!is_last)
                return;
        ASSERT(!d->is_busy);
        gateway__call_close(&d->call);
        cond_fini(&d->idle);
        free(d);
}

/* ---- bytes ---- */

/* A turn waits only for the node, never for a client, so the call's time limits bound this wait. */
static uint64_t begin_turn(struct download *d)
{
        LOCK_SCOPE(&d->slot->lock);
        while (d->is_busy)
                cond_wait(&d->idle, &d->slot->lock);
        d->is_busy = true;
        return d->at;
}

static void end_turn(struct download *d, uint64_t at)
{
        ASSERT(d->at <= at && at <= d->end);
        if (at == d->end)
                gateway__call_close(&d->call);
        LOCK_SCOPE(&d->slot->lock);
        d->at = at;
        d->is_busy = false;
        cond_signal(&d->idle);
}

struct err *gateway__download_read(struct download *d, uint64_t offset, char *p, size_t n,
                                   bool is_lean, size_t *ret_n)
{
        uint64_t at = begin_turn(d);
        struct err *e = NULL;
        *ret_n = 0;
        if (at == offset && is_lean && at + n < d->end) {
                e = gateway__call_read_lean(d->call, p, n);
                *ret_n = e == NULL ? n : 0;
        } else if (at == offset && at < d->end) {
                e = gateway__call_read(d->call, p, n, ret_n);
        }
        end_turn(d, e == NULL ? at + *ret_n : d->end);
        return e;
}

uint64_t gateway__download_skip(struct download *d, uint64_t offset)
{
        offset = MIN(offset, d->end);
        if (d->at >= offset)
                return 0;
        uint64_t at = begin_turn(d), n = offset - MIN(at, offset);
        AUTO_ERR struct err *e = gateway__call_skip(d->call, n);
        end_turn(d, e == NULL ? at + n : d->end);
        return e == NULL ? n : 0;
}

size_t gateway__download_splice(struct download *d, int pipe_fd, size_t n)
{
        uint64_t at = begin_turn(d);
        size_t moved = at < d->end ? http_reply_splice(d->call->reply, pipe_fd, n) : 0;
        end_turn(d, at + moved);
        return moved;
}

/* ---- announcements ---- */

struct announcement gateway__announcement_of(struct gateway_downloads *all, uint64_t request)
{
        struct download_slot *slot = &all->slots[request % SLOTS];
        return (struct announcement){ .slot = slot, .request = request | 1, .ended = slot->ended };
}

bool gateway__announce(struct announcement *a)
{
        struct download_slot *slot = a->slot;
        int64_t deadline = clock_mono_ns() + ANNOUNCED_NS;
        LOCK_SCOPE(&slot->lock);
        while (slot->ended == a->ended && slot->announced == a->request)
                if (!cond_wait_until(&slot->changed, &slot->lock, deadline))
                        return false;
        a->is_made = slot->ended == a->ended && slot->announced == 0;
        if (a->is_made)
                slot->announced = a->request;
        return slot->ended == a->ended;
}

void gateway__announcement_end(struct announcement *a)
{
        if (!a->is_made)
                return;
        a->is_made = false;
        LOCK_SCOPE(&a->slot->lock);
        a->slot->announced = 0;
        a->slot->ended++;
        cond_broadcast(&a->slot->changed);
}

/* flow/list/cursors.c: see cursors.h. A cursor in use is not in the table, so two requests never share one. */
#include "flow/list/cursors.h"

#include "os/clock.h"
#include "os/limit.h"
#include "os/thread.h"

#define AGE_MAX_NS (10 * NS_PER_SEC) /* of its oldest row, when a page begins */

struct cursor {
        uint64_t listing;
        size_t bytes;
        struct list_remotes *remotes;
};
struct list_cursors {
        size_t bytes_max;
        struct mutex lock; /* guards the rest */
        size_t bytes;
        unsigned n;
        struct cursor at[LIST_CURSORS_MAX]; /* least recently used first */
};

struct err *flow__list_cursors_new(size_t bytes, struct list_cursors **ret)
{
        struct list_cursors *c = calloc(1, sizeof(*c));
        if (!c)
                return err_static(ERR_NO_MEMORY);
        c->bytes_max = bytes;
        mutex_init(&c->lock, "list.cursors", RANK_FLOW);
        *ret = c;
        return NULL;
}

static struct list_remotes *remove_locked(struct list_cursors *c, unsigned i)
{
        struct list_remotes *r = c->at[i].remotes;
        c->bytes -= c->at[i].bytes;
        memmove(c->at + i, c->at + i + 1, (--c->n - i) * sizeof(c->at[0]));
        return r;
}

void flow__list_cursors_free(struct list_cursors *c)
{
        if (!c)
                return;
        for (unsigned i = 0; i < c->n; i++)
                flow__list_remotes_close(c->at[i].remotes);
        mutex_fini(&c->lock);
        free(c);
}

static bool is_old(const struct list_remotes *r, int64_t now_ns)
{
        return now_ns - flow__list_remotes_begun_ns(r) > AGE_MAX_NS;
}

static struct list_remotes *take_old(struct list_cursors *c, int64_t now_ns)
{
        LOCK_SCOPE(&c->lock);
        for (unsigned i = 0; i < c->n; i++)
                if (is_old(c->at[i].remotes, now_ns))
                        return remove_locked(c, i);
        return NULL;
}

void flow__list_cursors_expire(struct list_cursors *c, int64_t now_mono_ns)
{
        for (struct list_remotes *r; (r = take_old(c, now_mono_ns)) != NULL;)
                flow__list_remotes_close(r);
}

static struct list_remotes *take(struct list_cursors *c, uint64_t listing)
{
        LOCK_SCOPE(&c->lock);
        for (unsigned i = c->n; i-- > 0;)
                if (c->at[i].listing == listing)
                        return remove_locked(c, i);
        return NULL;
}

void flow__list_cursors_drop(struct list_cursors *c, uint64_t listing)
{
        for (struct list_remotes *r; (r = take(c, listing)) != NULL;)
                flow__list_remotes_close(r);
}

struct list_remotes *flow__list_cursors_take(struct list_cursors *c, uint64_t listing)
{
        flow__list_cursors_expire(c, clock_mono_ns());
        return take(c, listing);
}

/* Null: it is in the table. Else the one that had to go first. */
static struct list_remotes *insert(struct list_cursors *c, const struct cursor *x)
{
        LOCK_SCOPE(&c->lock);
        if (c->n == LIST_CURSORS_MAX || c->bytes + x->bytes > c->bytes_max) {
                limit_reached(LIMIT_LISTING_CURSORS);
                return remove_locked(c, 0);
        }
        c->at[c->n++] = *x;
        c->bytes += x->bytes;
        return NULL;
}

void flow__list_cursors_put(struct list_cursors *c, uint64_t listing, struct list_remotes *r)
{
        const struct cursor x = { listing, flow__list_remotes_pause(r), r };
        if (x.bytes > c->bytes_max) {
                flow__list_remotes_close(r);
                return;
        }
        for (struct list_remotes *old; (old = insert(c, &x)) != NULL;)
                flow__list_remotes_close(old);
}

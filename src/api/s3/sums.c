/* api/s3/sums.c: see sums.h.
 *
 * A sum with a whole step in its backlog is in a lane or in one of the two lists. An owner whose
 * ring is full hashes only enough to go on, so that the rest can still use another worker's lanes.
 * A worker hashes until its own sum is that far, and then offers the others again. */
#include "api/s3/sums.h"

#include <stdatomic.h>
#include <string.h>

#include "base/md5_lanes.h"

#define ROOM_STEP ((uint64_t)1 << 20) /* of a full ring: less would wake its owner more often */

/* What one worker hashes. */
struct lanes {
        struct s3_sum *of[MD5_LANES];
        unsigned n;
};

void s3_sums_init(struct s3_sums *all, struct buffers *pool, unsigned most)
{
        *all = (struct s3_sums){ .pool = pool, .buffers_left = pool != NULL ? (int)most : 0 };
        mutex_init(&all->lock, "s3 sums", RANK_LEAF);
        list_init(&all->waiting);
        list_init(&all->offered);
}

void s3_sums_fini(struct s3_sums *all)
{
        ASSERT(list_empty(&all->waiting) && list_empty(&all->offered));
        mutex_fini(&all->lock);
}

static char *address_of(const struct s3_sum *s, uint64_t offset)
{
        return s->buffers[offset / LARGE_IO_SIZE % s->nbuffers] + offset % LARGE_IO_SIZE;
}

/* ---- the lanes ---- */

static bool has_step_locked(const struct s3_sum *s)
{
        return s->filled >= s->summed + S3_SUM_STEP;
}

/* Puts a sum that is in no lane into the list where it belongs, if any. */
static void queue_locked(struct s3_sum *s)
{
        ASSERT(!s->in_lane);
        list_remove(&s->link);
        if (has_step_locked(s))
                list_append(s->summed < s->wanted ? &s->all->waiting : &s->all->offered, &s->link);
}

static void enter_locked(struct lanes *l, struct s3_sum *s)
{
        list_remove(&s->link);
        s->in_lane = true;
        l->of[l->n++] = s;
        s->all->free_lanes--;
}

static void leave_locked(struct lanes *l, unsigned i)
{
        struct s3_sum *s = l->of[i];
        l->of[i] = l->of[--l->n];
        s->all->free_lanes++;
        s->in_lane = false;
        queue_locked(s);
        cond_signal(&s->changed);
}

static void fill_locked(struct lanes *l, struct list *from)
{
        while (l->n < MD5_LANES && !list_empty(from))
                enter_locked(l, LIST_ENTRY(from->next, struct s3_sum, link));
}

/* Owners that have counted on a free lane look again. */
static void tell_waiting_locked(struct s3_sums *all)
{
        LIST_FOREACH (at, &all->waiting)
                cond_signal(&LIST_ENTRY(at, struct s3_sum, link)->changed);
}

/* The lock is released meanwhile. */
static void step_locked(struct s3_sums *all, struct lanes *l)
{
        struct digest *md5[MD5_LANES];
        const void *bytes[MD5_LANES];
        for (unsigned i = 0; i < l->n; i++) {
                md5[i] = &l->of[i]->md5;
                bytes[i] = address_of(l->of[i], l->of[i]->summed);
        }
        mutex_unlock(&all->lock);
        digest_update_many(md5, bytes, l->n, S3_SUM_STEP);
        mutex_lock(&all->lock);
        for (unsigned i = l->n; i-- > 0;) {
                struct s3_sum *s = l->of[i];
                s->summed += S3_SUM_STEP;
                if (!has_step_locked(s))
                        leave_locked(l, i);
                else if (s->summed == s->wanted)
                        cond_signal(&s->changed);
        }
}

static void lead_locked(struct s3_sum *own)
{
        struct s3_sums *all = own->all;
        struct lanes l = { .n = 0 };
        all->free_lanes += MD5_LANES;
        enter_locked(&l, own);
        while (own->summed < own->wanted) {
                fill_locked(&l, &all->waiting);
                fill_locked(&l, &all->offered);
                tell_waiting_locked(all);
                step_locked(all, &l);
        }
        while (l.n > 0)
                leave_locked(&l, 0);
        all->free_lanes -= MD5_LANES;
        tell_waiting_locked(all);
}

/* Returns when the backlog is hashed up to this offset, by this worker or in the lanes of others. */
static void sum_until_locked(struct s3_sum *s, uint64_t offset)
{
        ASSERT(offset % S3_SUM_STEP == 0 && offset <= s->filled);
        s->wanted = offset;
        if (!s->in_lane)
                queue_locked(s);
        while (s->summed < offset) {
                if (s->in_lane || s->all->free_lanes > 0)
                        cond_wait(&s->changed, &s->all->lock);
                else
                        lead_locked(s);
        }
}

/* ---- the backlog ---- */

static bool add_buffer(struct s3_sum *s)
{
        struct s3_sums *all = s->all;
        char *p = atomic_fetch_sub(&all->buffers_left, 1) > 0 ? buffers_take(all->pool) : NULL;
        if (p == NULL) {
                atomic_fetch_add(&all->buffers_left, 1);
                return false;
        }
        LOCK_SCOPE(&all->lock);
        s->buffers[s->nbuffers++] = p;
        return true;
}

/* No other worker uses the sum. */
static void free_backlog(struct s3_sum *s)
{
        atomic_fetch_add(&s->all->buffers_left, (int)s->nbuffers);
        while (s->nbuffers > 0)
                buffers_give(s->all->pool, s->buffers[--s->nbuffers]);
        s->filled = s->summed = s->wanted = 0;
}

/* Returns how many bytes fit at the ring's end, in one piece. A ring grows only before it wraps. */
static size_t make_room(struct s3_sum *s)
{
        if (s->nbuffers < S3_SUM_BUFFERS && s->filled == s->nbuffers * LARGE_IO_SIZE)
                (void)add_buffer(s);
        uint64_t capacity = s->nbuffers * LARGE_IO_SIZE;
        LOCK_SCOPE(&s->all->lock);
        if (s->filled - s->summed == capacity)
                sum_until_locked(s, s->summed + ROOM_STEP);
        return (size_t)MIN(s->summed + capacity - s->filled,
                           LARGE_IO_SIZE - s->filled % LARGE_IO_SIZE);
}

static void defer(struct s3_sum *s, const char *p, size_t n)
{
        while (n > 0) {
                size_t room = make_room(s), step = MIN(n, room);
                memcpy(address_of(s, s->filled), p, step);
                p += step;
                n -= step;
                LOCK_SCOPE(&s->all->lock);
                bool is_queued = has_step_locked(s);
                s->filled += step;
                if (!is_queued && !s->in_lane)
                        queue_locked(s);
        }
}

static void flush(struct s3_sum *s)
{
        if (s->nbuffers == 0)
                return;
        uint64_t whole = s->filled - s->filled % S3_SUM_STEP;
        mutex_lock(&s->all->lock);
        sum_until_locked(s, whole);
        ASSERT(!s->in_lane && s->summed == whole);
        mutex_unlock(&s->all->lock);
        digest_update(&s->md5, address_of(s, whole), (size_t)(s->filled - whole));
        free_backlog(s);
}

void s3_sum_begin(struct s3_sums *all, struct s3_sum *s)
{
        *s = (struct s3_sum){ .all = all };
        digest_init(&s->md5, DIGEST_MD5);
        list_init(&s->link);
        cond_init(&s->changed);
}

void s3_sum_add(struct s3_sum *s, const void *p, size_t n, bool defers)
{
        size_t now = 0;
        if (!defers)
                flush(s);
        if (s->nbuffers == 0) {
                now = (size_t)(-s->size % MD5_BLOCK); /* a backlog begins with a block */
                if (!defers || n <= now || !add_buffer(s))
                        now = n;
                digest_update(&s->md5, p, now);
        }
        s->size += n;
        if (now < n)
                defer(s, (const char *)p + now, n - now);
}

size_t s3_sum_finish(struct s3_sum *s, unsigned char ret[static DIGEST_MAX])
{
        flush(s);
        cond_fini(&s->changed);
        return digest_final(&s->md5, ret);
}

void s3_sum_abort(struct s3_sum *s)
{
        mutex_lock(&s->all->lock);
        s->filled = 0; /* it leaves its lane after this step */
        while (s->in_lane)
                cond_wait(&s->changed, &s->all->lock);
        list_remove(&s->link);
        mutex_unlock(&s->all->lock);
        free_backlog(s);
        cond_fini(&s->changed);
}

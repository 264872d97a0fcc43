/* api/s3/sums.c: see sums.h.
 *
 * A content is offered, in a lane, or has had all its whole steps; the rest is its owner's. A
 * worker sums until his own is that far, and offers again what else he has: its owner goes on with
 * it, or who comes next. A content that can not be read leaves its lane with the error. */
#include "api/s3/sums.h"

#include <stdlib.h>

#include "base/md5_lanes.h"
#include "os/clock.h"

#define PATIENCE_NS (50 * NS_PER_MS) /* for a free lane: its worker may read a disk that hangs */

/* What one worker sums. */
struct lanes {
        struct s3_sum *of[MD5_LANES];
        unsigned n;
        char *steps; /* room for one of each */
};

void s3_sums_init(struct s3_sums *all)
{
        mutex_init(&all->lock, "s3 sums", RANK_LEAF);
        list_init(&all->offered);
        all->free_lanes = 0;
}

void s3_sums_fini(struct s3_sums *all)
{
        ASSERT(list_empty(&all->offered));
        mutex_fini(&all->lock);
}

static bool has_steps(const struct s3_sum *s)
{
        return s->e == NULL && s->size - s->summed >= S3_SUM_STEP;
}

static void step(struct lanes *l)
{
        struct digest *md5[MD5_LANES];
        const void *bytes[MD5_LANES];
        unsigned n = 0;
        for (unsigned i = 0; i < l->n; i++) {
                struct s3_sum *s = l->of[i];
                char *to = l->steps + i * S3_SUM_STEP;
                s->e = s->read(s->arg, s->summed, to, S3_SUM_STEP);
                if (s->e != NULL)
                        continue;
                s->summed += S3_SUM_STEP;
                md5[n] = s->md5;
                bytes[n++] = to;
        }
        if (n > 0)
                digest_update_many(md5, bytes, n, S3_SUM_STEP);
}

static void enter_locked(struct s3_sums *all, struct lanes *l, struct s3_sum *s)
{
        list_remove(&s->link);
        s->in_lane = true;
        l->of[l->n++] = s;
        all->free_lanes--;
}

static void leave_locked(struct s3_sums *all, struct lanes *l, unsigned i)
{
        struct s3_sum *s = l->of[i];
        l->of[i] = l->of[--l->n];
        all->free_lanes++;
        s->in_lane = false;
        if (has_steps(s))
                list_prepend(&all->offered, &s->link);
        else
                cond_signal(&s->changed);
}

/* Owners who have counted on a free lane look again. */
static void tell_offered_locked(struct s3_sums *all)
{
        LIST_FOREACH(at, &all->offered)
                cond_signal(&LIST_ENTRY(at, struct s3_sum, link)->changed);
}

static void sum_locked(struct s3_sums *all, struct lanes *l, struct s3_sum *own)
{
        all->free_lanes += MD5_LANES;
        enter_locked(all, l, own);
        while (own->in_lane) {
                while (l->n < MD5_LANES && !list_empty(&all->offered))
                        enter_locked(all, l, LIST_ENTRY(all->offered.next, struct s3_sum, link));
                tell_offered_locked(all);
                mutex_unlock(&all->lock);
                step(l);
                mutex_lock(&all->lock);
                for (unsigned i = l->n; i-- > 0;)
                        if (!has_steps(l->of[i]))
                                leave_locked(all, l, i);
        }
        while (l->n > 0)
                leave_locked(all, l, 0);
        all->free_lanes -= MD5_LANES;
        tell_offered_locked(all);
}

/* Returns with s in nobody's lane. */
static void wait_for_others_locked(struct s3_sums *all, struct s3_sum *s)
{
        int64_t until = clock_mono_ns() + PATIENCE_NS;
        for (;;) {
                if (s->in_lane)
                        cond_wait(&s->changed, &all->lock);
                else if (has_steps(s) && all->free_lanes > 0 && clock_mono_ns() < until)
                        (void)cond_wait_until(&s->changed, &all->lock, until);
                else
                        return;
        }
}

void s3_sum_offer(struct s3_sums *all, struct s3_sum *s)
{
        s->summed = 0;
        s->e = NULL;
        s->in_lane = false;
        list_init(&s->link);
        cond_init(&s->changed);
        LOCK_SCOPE(&all->lock);
        if (has_steps(s))
                list_append(&all->offered, &s->link);
}

struct err *s3_sum_finish(struct s3_sums *all, struct s3_sum *s)
{
        AUTO_FREE char *steps = malloc(MD5_LANES * S3_SUM_STEP);
        mutex_lock(&all->lock);
        wait_for_others_locked(all, s);
        if (has_steps(s) && steps != NULL)
                sum_locked(all, &(struct lanes){ .steps = steps }, s);
        list_remove(&s->link);
        mutex_unlock(&all->lock);
        cond_fini(&s->changed);
        TRY(s->e);
        if (steps == NULL)
                return err_static(ERR_NO_MEMORY);
        size_t rest = (size_t)(s->size - s->summed);
        TRY(s->read(s->arg, s->summed, steps, rest));
        digest_update(s->md5, steps, rest);
        return NULL;
}

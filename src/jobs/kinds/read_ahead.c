/* jobs/kinds/read_ahead.c: a ring of objects. Openers take the next free place each; the reader goes round behind them.
 *
 * An opener reads an object into memory if the budget has room. A size is known only after the request, so an opener
 * first reserves the size of the object that was opened last. With that reservation, it sends a cloud a GET without a
 * HEAD. No transfer waits for the reader: an object that does not fit after all is requested again when it is due. */
#include "jobs/kinds/read_ahead.h"

#include "flow/object/input.h"
#include "flow/own/cause.h"
#include "flow/own/owner.h"
#include "flow/own/spare_memory.h"
#include "os/crew.h"

enum { RING = 64, OPENERS = 6, OPENERS_FAR = 32, STEP = 256 * 1024 };
#define NEAR_MAX ((uint64_t)64 << 10) /* a larger object of the cluster is streamed */
#define FAR_MAX ((uint64_t)32 << 20)  /* a larger object of a cloud comes in parallel ranges anyway */
#define BYTES_FREE ((size_t)2 << 20)  /* are not charged to the node's budget */
#define BYTES_GUESSED ((size_t)96 << 20) /* the rest of BYTES_MAX is for objects that are larger than expected */
#define BYTES_MAX ((size_t)128 << 20)

struct job_ahead {
        struct node *node;
        const struct bucket *bucket;
        const struct str *names;
        unsigned count;
        struct change_cause cause;
        struct crew openers;
        atomic_bool stop;
        struct mutex lock; /* RANK_LEAF; guards the rest, but what belongs to an opener or the reader */
        struct cond changed;
        unsigned opened, taken; /* names that an opener has begun, that the reader has got */
        bool has_guess;         /* the first object has been opened */
        uint64_t guess;         /* the size of the next one */
        size_t held;
        struct http_charge charge;
        struct job_ahead_object ring[RING];
};

/* Sets an object's part of the budget, unless all objects would then have more than `most`. */
static bool hold_locked(struct job_ahead *a, struct job_ahead_object *o, size_t size, size_t most)
{
        size_t all = a->held - o->held + size, granted = BYTES_FREE + a->charge.used;

        if (size > o->held && (all > most || (all > granted && !flow_take_spare_memory(a->node, &a->charge, all - granted))))
                return false;
        a->held = all;
        o->held = size;
        return true;
}

/* After an attempt to open: whether the object is to be read into memory. */
static bool admit(struct job_ahead *a, struct job_ahead_object *o)
{
        const struct obj_meta *m = &o->object.meta;
        bool wanted = !o->err && m->size <= (flow_input_is_remote(m) ? FAR_MAX : NEAR_MAX) &&
                      !(o->object.content && content_mem(o->object.content).p);

        LOCK_SCOPE(&a->lock);
        if (!o->err && flow_input_is_remote(m))
                a->guess = m->size;
        if (!a->has_guess)
                cond_broadcast(&a->changed);
        a->has_guess = true;
        if (wanted && hold_locked(a, o, (size_t)m->size, BYTES_MAX))
                return true;
        (void)hold_locked(a, o, 0, 0);
        return false;
}

static struct err *read_all(struct job_ahead *a, struct job_ahead_object *o)
{
        const struct obj_meta kept = { .size = o->object.meta.size, .mtime_ns = o->object.meta.mtime_ns };
        size_t n = (size_t)kept.size;
        char *p = malloc(n + 1);

        if (!p)
                return err_static(ERR_NO_MEMORY);
        o->bytes = p;
        for (size_t at = 0; at < n; at += STEP)
                TRY(a->stop ? err_static(ERR_CANCELLED) : flow_object_read(&o->object, at, p + at, MIN(n - at, (size_t)STEP)));
        flow_object_close(&o->object);
        o->object = (struct flow_object){ .meta = kept };
        return NULL;
}

static struct err *open_input(struct job_ahead *a, unsigned i, bool at_once, struct job_ahead_object *o)
{
        o->object = (struct flow_object){ .content = NULL };
        return flow_open_input(a->node, a->bucket, a->names[i], (struct flow_input){ .latest = true, .at_once = at_once },
                               &o->arena, &o->object);
}

static void open_one(struct job_ahead *a, unsigned i, bool at_once)
{
        struct job_ahead_object *o = &a->ring[i % RING];

        arena_init(&o->arena, 1024, 0);
        o->err = open_input(a, i, at_once, o);
        if (admit(a, o)) {
                o->err = read_all(a, o);
        } else if (!o->err && at_once && i > 0 && flow_input_is_remote(&o->object.meta)) {
                flow_object_close(&o->object);
                o->err = open_input(a, i, false, o);
        }
}

/* The object's part of the budget stays reserved. */
static void close_one(struct job_ahead_object *o)
{
        if (!o->done)
                return;
        flow_object_close(&o->object);
        err_free(o->err);
        free((char *)o->bytes);
        arena_fini(&o->arena);
        *o = (struct job_ahead_object){ .held = o->held };
}

/* *ret_at_once: it is expected to fit into memory. */
static bool may_open_locked(struct job_ahead *a, bool *ret_at_once)
{
        if (a->opened + 1 - a->taken >= RING || (a->opened > 0 && !a->has_guess)) /* the reader's object counts too */
                return false;
        *ret_at_once = a->guess <= FAR_MAX && hold_locked(a, &a->ring[a->opened % RING], (size_t)a->guess, BYTES_GUESSED);
        return *ret_at_once || a->guess > FAR_MAX || a->opened <= a->taken;
}

static void opener(void *arg)
{
        struct job_ahead *a = arg;
        CAUSE_SCOPE(a->cause);

        mutex_lock(&a->lock);
        for (;;) {
                bool at_once = false;

                while (!a->stop && a->opened < a->count && !may_open_locked(a, &at_once))
                        cond_wait(&a->changed, &a->lock);
                if (a->stop || a->opened == a->count)
                        break;
                unsigned i = a->opened++;

                mutex_unlock(&a->lock);
                open_one(a, i, at_once);
                mutex_lock(&a->lock);
                a->ring[i % RING].done = true;
                cond_broadcast(&a->changed);
        }
        mutex_unlock(&a->lock);
}

struct err *job__ahead_new(struct node *n, const struct bucket *b, const struct str *names, unsigned count, bool far, struct job_ahead **ret)
{
        struct job_ahead *a = calloc(1, sizeof(*a));
        struct err *e;

        if (!a)
                return err_static(ERR_NO_MEMORY);
        *a = (struct job_ahead){ .node = n, .bucket = b, .names = names, .count = count, .cause = flow_cause() };
        mutex_init(&a->lock, "objects ahead", RANK_LEAF);
        cond_init(&a->changed);
        e = crew_start(&a->openers, "ahead", MIN(far ? (unsigned)OPENERS_FAR : (unsigned)OPENERS, count), opener, a);
        if (e) {
                job__ahead_free(a);
                return e;
        }
        *ret = a;
        return NULL;
}

struct job_ahead_object *job__ahead_next(struct job_ahead *a)
{
        struct job_ahead_object *o = &a->ring[(a->taken - 1) % RING];

        if (a->taken > 0)
                close_one(o);
        mutex_lock(&a->lock);
        if (a->taken > 0)
                (void)hold_locked(a, o, 0, 0);
        ASSERT(a->taken < a->count);
        o = &a->ring[a->taken++ % RING];
        cond_broadcast(&a->changed);
        while (!o->done)
                cond_wait(&a->changed, &a->lock);
        mutex_unlock(&a->lock);
        return o;
}

void job__ahead_free(struct job_ahead *a)
{
        if (!a)
                return;
        mutex_lock(&a->lock);
        a->stop = true;
        cond_broadcast(&a->changed);
        mutex_unlock(&a->lock);
        crew_join(&a->openers);
        for (unsigned i = 0; i < RING; i++)
                close_one(&a->ring[i]);
        http_budget_release(&a->charge);
        cond_fini(&a->changed);
        mutex_fini(&a->lock);
        free(a);
}

/* jobs/kinds/read_ahead.c: a ring of objects. Openers take the next free place each; the reader goes round behind them. */
#include "jobs/kinds/read_ahead.h"

#include "flow/object/input.h"
#include "flow/own/owner.h"
#include "os/crew.h"

enum { RING = 32, OPENERS = 6, SMALL = 64 * 1024 };

struct job_ahead {
        struct node *node;
        const struct bucket *bucket;
        const struct str *names;
        unsigned count;
        struct crew openers;
        struct mutex lock; /* RANK_LEAF; guards the rest, but what belongs to an opener or the reader */
        struct cond changed;
        unsigned opened, taken; /* names that an opener has begun, that the reader has got */
        bool stop;
        struct job_ahead_object ring[RING];
};

static struct err *read_small(struct job_ahead_object *o)
{
        size_t n = (size_t)o->object.meta.size;

        if (n > SMALL || (o->object.content && content_mem(o->object.content).p))
                return NULL;
        o->small = malloc(n + 1);
        if (!o->small)
                return err_static(ERR_NO_MEMORY);
        return flow_object_read(&o->object, 0, o->small, n);
}

static void open_one(struct job_ahead *a, struct str name, struct job_ahead_object *o)
{
        arena_init(&o->arena, 1024, 0);
        o->err = flow_open_input(a->node, a->bucket, name, (struct flow_input){ .latest = true },
                                 &o->arena, &o->object);
        if (!o->err)
                o->err = read_small(o);
}

static void close_one(struct job_ahead_object *o)
{
        if (!o->done)
                return;
        flow_object_close(&o->object);
        err_free(o->err);
        free(o->small);
        arena_fini(&o->arena);
        *o = (struct job_ahead_object){ .done = false };
}

static void opener(void *arg)
{
        struct job_ahead *a = arg;

        mutex_lock(&a->lock);
        for (;;) {
                /* The one that the reader has in its hands counts too. */
                while (!a->stop && a->opened < a->count && a->opened + 1 - a->taken >= RING)
                        cond_wait(&a->changed, &a->lock);
                if (a->stop || a->opened == a->count)
                        break;
                unsigned i = a->opened++;
                struct job_ahead_object *o = &a->ring[i % RING];

                mutex_unlock(&a->lock);
                open_one(a, a->names[i], o);
                mutex_lock(&a->lock);
                o->done = true;
                cond_broadcast(&a->changed);
        }
        mutex_unlock(&a->lock);
}

struct err *job__ahead_new(struct node *n, const struct bucket *b, const struct str *names, unsigned count, struct job_ahead **ret)
{
        struct job_ahead *a = calloc(1, sizeof(*a));
        struct err *e;

        if (!a)
                return err_static(ERR_NO_MEMORY);
        *a = (struct job_ahead){ .node = n, .bucket = b, .names = names, .count = count };
        mutex_init(&a->lock, "objects ahead", RANK_LEAF);
        cond_init(&a->changed);
        e = crew_start(&a->openers, "ahead", MIN((unsigned)OPENERS, count), opener, a);
        if (e) {
                job__ahead_free(a);
                return e;
        }
        *ret = a;
        return NULL;
}

struct job_ahead_object *job__ahead_next(struct job_ahead *a)
{
        struct job_ahead_object *o;

        if (a->taken > 0)
                close_one(&a->ring[(a->taken - 1) % RING]);
        mutex_lock(&a->lock);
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
        cond_fini(&a->changed);
        mutex_fini(&a->lock);
        free(a);
}

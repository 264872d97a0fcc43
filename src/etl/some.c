/* etl/some.c: several small objects at a time, where a function answers quickly: one tray of them, one question, one answer.
 * Whatever does not come back that way is done alone, which finds out why. */
#include <poll.h>

#include "etl/function.h"
#include "os/clock.h"
#include "os/sock.h"

#define PATIENCE_NS (200 * NS_PER_MS)
#define SLOW_NS (2 * NS_PER_MS) /* for an object: several processes at a time are better */

/* The quick function that alone is named, or null. */
static struct transformer *quick_one(struct etls *t, struct str names)
{
        struct transformer *one = etl__transformer_find(t, names);
        if (one != NULL && etl__function_is_quick(one))
                return one;
        etl__transformer_unref(one);
        return NULL;
}

unsigned etl_at_once(struct etls *t, struct str names)
{
        struct transformer *one = quick_one(t, names);
        etl__transformer_unref(one);
        return one != NULL ? ETL_AT_ONCE : 1;
}

/* Puts as many on the tray as there is room for; place[i]: where i is, -1: nowhere. */
static void load(struct caller *c, struct str args, struct etl_object *list, unsigned n, int *place)
{
        for (unsigned i = 0; i < n; i++) {
                const struct etl_input *in = &list[i].in;
                char *p = list[i].err == NULL ? etl__tray_add(c, args, in->bck, in->object, (size_t)in->size) : NULL;
                place[i] = p != NULL ? (int)c->n - 1 : -1;
                if (p != NULL && in->size > 0)
                        list[i].err = in->read(in->arg, 0, p, (size_t)in->size);
        }
}

static struct err *wait(struct caller *c)
{
        TRY(etl__tray_send(c));
        TRY(sock_wait(c->run.out, POLLIN, clock_mono_ns() + PATIENCE_NS));
        return etl__tray_take(c);
}

static void take(struct transformer *t, const struct caller *c, int place, struct etl_object *o)
{
        struct str result;
        if (place < 0 || o->err != NULL || !etl__tray_result(t, c, (uint32_t)place, &result))
                return;
        o->err = flow_spool_new(t->all->node, -1, &o->out);
        if (o->err == NULL)
                o->err = flow_spool_write(o->out, result.p, result.n);
        if (o->err == NULL)
                o->err = flow_spool_done(o->out, &o->size);
        atomic_fetch_add(&t->objects, 1);
        atomic_fetch_add(&t->in_bytes, o->in.size);
        atomic_fetch_add(&t->out_bytes, result.n);
}

static void by_tray(struct transformer *t, struct str args, struct etl_object *list, unsigned n)
{
        struct caller *c;
        int place[ETL_AT_ONCE];
        int64_t since = clock_mono_ns();
        struct err *e = etl__caller_get(t, since + PATIENCE_NS, &c);
        if (e != NULL) {
                err_free(e);
                return;
        }
        load(c, args, list, n, place);
        e = wait(c);
        for (unsigned i = 0; i < n && e == NULL; i++)
                take(t, c, place[i], &list[i]);
        if (e != NULL || clock_mono_ns() - since > SLOW_NS * n)
                etl__function_rest(t);
        if (e == NULL)
                etl__caller_put(t, c);
        else
                etl__caller_end(t, c);
        err_free(e);
}

void etl_transform_some(struct etls *t, struct str names, struct str args, struct etl_object *list, unsigned n)
{
        struct transformer *one = n > 1 && str_find(args, '\0') < 0 ? quick_one(t, names) : NULL;
        if (one != NULL && etl__serves(one->owner, list[0].in.user))
                by_tray(one, args, list, n);
        etl__transformer_unref(one);
        for (unsigned i = 0; i < n; i++)
                if (list[i].err == NULL && list[i].out == NULL)
                        list[i].err = etl_transform(t, names, args, &list[i].in, "", &list[i].out, &list[i].size);
}

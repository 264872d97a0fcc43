/* etl/tray.c: several small objects on their way through a function: memory that its process shares (caller.h). Nothing in it
 * is believed: what is read from there is looked at once, and judged by its copy. */
#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "etl/function.h"

#define ALIGNED 64u

char *etl__tray_add(struct caller *c, struct str args, const struct bck *bck, struct str object, size_t size)
{
        struct str bucket = str_of(bck->name);
        size_t name = bucket.n + 1 + object.n + 1, all = size + name + args.n + 1;
        if (c->n == ETL_TRAY_OBJECTS || size > ETL_TRAY_EACH || all > ETL_TRAY_HALF - c->filled)
                return NULL;
        char *data = c->tray->in + c->filled, *p = data + size;
        c->tray->objects[c->n++] = (struct etl_tray_object){
                .at = (uint32_t)c->filled, .size = (uint32_t)size, .name = (uint32_t)name, .args = (uint32_t)args.n + 1
        };
        memcpy(p, bucket.p, bucket.n);
        p += bucket.n;
        *p++ = '/';
        memcpy(p, object.p, object.n);
        p += object.n;
        *p++ = '\0';
        if (args.n > 0)
                memcpy(p, args.p, args.n);
        p[args.n] = '\0';
        c->filled = MIN((c->filled + all + ALIGNED - 1) / ALIGNED * ALIGNED, ETL_TRAY_HALF);
        return data;
}

struct err *etl__tray_send(struct caller *c)
{
        const struct etl_question q = { .name = 0 };
        c->tray->n = c->n;
        c->used = true;
        return write(c->run.in, &q, sizeof(q)) == sizeof(q) ? NULL : err_static(ERR_CLOSED);
}

struct err *etl__tray_take(struct caller *c)
{
        struct etl_answer a;
        ssize_t n = read(c->run.out, &a, sizeof(a));
        if (n < 0 && (errno == EAGAIN || errno == EINTR))
                return err_static(ERR_UNAVAILABLE);
        c->n = 0;
        c->filled = 0;
        return n == sizeof(a) && a.size == 0 ? NULL : err_static(ERR_CLOSED);
}

bool etl__tray_result(struct transformer *t, const struct caller *c, uint32_t i, struct str *ret)
{
        const volatile struct etl_tray_object *o = &c->tray->objects[i];
        uint32_t at = o->result, size = o->result_size, done = o->done;
        if (done == ETL_TRAY_LARGE)
                etl__function_rest(t); /* its work was done in vain */
        if (done != ETL_TRAY_DONE || at > ETL_TRAY_HALF || size > ETL_TRAY_HALF - at)
                return false;
        *ret = (struct str){ c->tray->out + at, size };
        return true;
}

/* etl/quick.c: see quick.h. A line is the way to one process: objects on its tray, and those that wait for the next one. */
#include "etl/quick.h"

#include <sched.h>
#include <stdlib.h>

#include "etl/function.h"
#include "os/clock.h"
#include "os/loop.h"

#define STUCK_NS (200 * NS_PER_MS) /* a busy machine may let a process wait */
#define SLOW_NS (2 * NS_PER_MS)    /* for an object */
#define SLOW_ROW 8u                /* then several processes at a time are better */
#define WAITING_MAX 64u
#define LONE_ROW 64u /* then the process shares the loop's processor, see caller_main.c */

struct line {
        struct list link;
        struct loop_fd answers;
        struct loop_timer timer;
        struct loop *loop;
        struct transformer *t;
        struct caller *c;
        struct etl_quick_object *sent[ETL_TRAY_OBJECTS];
        unsigned nsent, nwaiting, nslow;
        unsigned lone; /* objects in a row, each of which was there alone */
        int64_t sent_ns;
        struct list waiting;
};
struct etl_quick {
        struct list lines;              /* the loop's own */
        struct mutex lock;              /* guards what follows */
        char missed[ETL_NAME_MAX + 1];  /* an ETL that has no line */
        struct line *offered;
};

/* ---- the end of a line ---- */

static void free_line(struct line *l)
{
        if (l == NULL)
                return;
        etl__caller_end(l->t, l->c);
        etl__transformer_unref(l->t);
        free(l);
}

static void end_line(struct line *l)
{
        struct list left;
        list_remove(&l->link);
        loop_fd_remove(l->loop, &l->answers);
        loop_timer_clear(l->loop, &l->timer);
        etl__function_rest(l->t);
        for (unsigned i = 0; i < l->nsent; i++)
                l->sent[i]->done(l->sent[i], NULL);
        list_take(&l->waiting, &left);
        LIST_FOREACH_SAFE (p, next, &left) {
                struct etl_quick_object *o = LIST_ENTRY(p, struct etl_quick_object, link);
                o->done(o, NULL);
        }
        free_line(l);
}

/* ---- objects ---- */

static bool add(struct line *l, struct etl_quick_object *o)
{
        char *p = etl__tray_add(l->c, o->args, o->bck, o->object, o->data.n);
        if (p == NULL)
                return false;
        if (o->data.n > 0)
                memcpy(p, o->data.p, o->data.n);
        l->sent[l->nsent++] = o;
        return true;
}

static bool send(struct line *l)
{
        if (l->lone % LONE_ROW == 0)
                l->c->tray->cpu = l->lone > 0 ? sched_getcpu() : -1;
        struct err *e = etl__tray_send(l->c);
        l->sent_ns = clock_mono_ns();
        loop_timer_set(l->loop, &l->timer, l->sent_ns + STUCK_NS);
        err_free(e);
        return e == NULL;
}

static bool send_waiting(struct line *l)
{
        while (!list_empty(&l->waiting)) {
                struct etl_quick_object *o = LIST_ENTRY(l->waiting.next, struct etl_quick_object, link);
                bool added = add(l, o);
                if (!added && l->nsent > 0)
                        break;
                list_remove(&o->link);
                l->nwaiting--;
                if (!added)
                        o->done(o, NULL);
        }
        return l->nsent == 0 || send(l);
}

static void give_results(struct line *l)
{
        struct transformer *t = l->t;
        for (unsigned i = 0; i < l->nsent; i++) {
                struct etl_quick_object *o = l->sent[i];
                struct str result;
                if (!etl__tray_result(t, l->c, i, &result)) {
                        o->done(o, NULL);
                        continue;
                }
                atomic_fetch_add(&t->objects, 1);
                atomic_fetch_add(&t->in_bytes, o->data.n);
                atomic_fetch_add(&t->out_bytes, result.n);
                o->done(o, &result);
        }
        l->nsent = 0;
}

static void on_answer(struct loop_fd *w, uint32_t events)
{
        struct line *l = CONTAINER_OF(w, struct line, answers);
        (void)events;
        struct err *e = etl__tray_take(l->c);
        bool not_yet = err_code(e) == ERR_UNAVAILABLE, broken = e != NULL || l->nsent == 0;
        err_free(e);
        if (not_yet)
                return;
        l->nslow = clock_mono_ns() - l->sent_ns > SLOW_NS * l->nsent ? l->nslow + 1 : 0;
        l->lone = l->nsent == 1 && l->nwaiting == 0 ? l->lone + 1 : 0;
        if (!broken)
                give_results(l);
        if (broken || l->nslow == SLOW_ROW || !etl__function_is_quick(l->t) || !send_waiting(l))
                end_line(l);
}

static void on_timer(struct loop_timer *timer)
{
        struct line *l = CONTAINER_OF(timer, struct line, timer);
        if (l->nsent > 0)
                end_line(l);
}

/* ---- lines ---- */

static struct line *find(struct etl_quick *q, struct str etl)
{
        LIST_FOREACH (p, &q->lines) {
                struct line *l = LIST_ENTRY(p, struct line, link);
                if (str_eq(l->t->spec.name, etl))
                        return l;
        }
        return NULL;
}

/* Takes over what a worker has offered. */
static void look_for_one(struct etl_quick *q, struct loop *loop, struct str etl)
{
        mutex_lock(&q->lock);
        struct line *l = q->offered;
        q->offered = NULL;
        if (l == NULL)
                (void)str_copy(q->missed, sizeof(q->missed), etl);
        mutex_unlock(&q->lock);
        if (l == NULL)
                return;
        l->loop = loop;
        struct err *e = find(q, l->t->spec.name) == NULL ? loop_fd_set(loop, &l->answers, EPOLLIN) : err_static(ERR_BUSY);
        if (e == NULL)
                list_append(&q->lines, &l->link);
        else
                free_line(l);
        err_free(e);
}

bool etl_quick_ask(struct etl_quick *q, struct loop *loop, struct etl_quick_object *o)
{
        struct line *l = find(q, o->etl);
        if (l == NULL) {
                look_for_one(q, loop, o->etl);
                l = find(q, o->etl);
        }
        if (l == NULL || atomic_load(&l->t->over) || l->nwaiting == WAITING_MAX ||
            !etl__serves(l->t->owner, o->user))
                return false;
        if (l->nsent > 0) {
                list_append(&l->waiting, &o->link);
                l->nwaiting++;
                return true;
        }
        if (!add(l, o))
                return false;
        if (send(l))
                return true;
        l->nsent = 0;
        end_line(l);
        return false;
}

static bool is_missed(struct etl_quick *q, struct str etl)
{
        LOCK_SCOPE(&q->lock);
        bool missed = q->offered == NULL && str_eq(str_of(q->missed), etl);
        if (missed)
                q->missed[0] = '\0';
        return missed;
}

void etl_quick_offer(struct etl_quick *q, struct etls *t, struct str etl)
{
        if (!is_missed(q, etl))
                return;
        struct transformer *one = etl__transformer_find(t, etl);
        struct caller *c = one != NULL ? etl__caller_apart(one) : NULL;
        struct line *l = c != NULL ? calloc(1, sizeof(*l)) : NULL;
        if (l == NULL) {
                if (c != NULL)
                        etl__caller_end(one, c);
                etl__transformer_unref(one);
                return;
        }
        *l = (struct line){ .t = one, .c = c, .answers = { .fd = c->run.out, .on_event = on_answer }, .timer = { .on_timer = on_timer } };
        list_init(&l->waiting);
        LOCK_SCOPE(&q->lock);
        q->offered = l;
}

/* ---- all of a loop ---- */

struct etl_quick *etl_quick_new(void)
{
        struct etl_quick *q = calloc(1, sizeof(*q));
        if (q != NULL) {
                list_init(&q->lines);
                mutex_init(&q->lock, "etl quick", RANK_LEAF);
        }
        return q;
}

void etl_quick_free(struct etl_quick *q)
{
        if (q == NULL)
                return;
        LIST_FOREACH_SAFE (p, next, &q->lines)
                end_line(LIST_ENTRY(p, struct line, link));
        free_line(q->offered);
        mutex_fini(&q->lock);
        free(q);
}

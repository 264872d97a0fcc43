/* flow/repair/scatter.c: see scatter.h. */
#include "flow/repair/scatter.h"

#include "net/rpc.h"
#include "os/clock.h"

#define WAVE_MAX 64u /* calls that run at once, and so share a deadline */

struct err *flow__scatter_init(struct scatter *x, const struct snapshot *s)
{
        *x = (struct scatter){ .snap = s, .lists = calloc(s->member_count + 1, sizeof(*x->lists)) };
        return x->lists != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

void flow__scatter_fini(struct scatter *x)
{
        for (unsigned i = 0; x->lists != NULL && i < x->snap->member_count; i++)
                buf_fini(&x->lists[i]);
        free(x->lists);
}

void flow__scatter_add(struct scatter *x, const struct cluster_member *to, unsigned item)
{
        struct buf *list = &x->lists[to - x->snap->members];
        if (list->n > 0 && memcmp(list->p + list->n - sizeof(item), &item, sizeof(item)) == 0)
                return;
        x->peers += list->n == 0;
        x->total++;
        buf_add(list, &item, sizeof(item));
        x->bad |= list->bad;
}

struct scatter_part flow__scatter_part(const struct scatter *x, unsigned member, unsigned k)
{
        const struct buf *list = &x->lists[member];
        size_t from = (size_t)k * SCATTER_CALL_MAX, length = list->n / sizeof(unsigned);
        struct scatter_part part = { .to = &x->snap->members[member] };
        if (from < length) {
                part.items = (const unsigned *)(const void *)list->p + from;
                part.count = (unsigned)MIN(length - from, (size_t)SCATTER_CALL_MAX);
        }
        return part;
}

struct wave {
        unsigned n;
        struct scatter_part parts[WAVE_MAX];
        struct buf bodies[WAVE_MAX];
        struct rpc_fan calls[WAVE_MAX];
        bool failed[]; /* for each member */
};

static struct err *run_wave(struct node *n, const struct scatter *x,
                            const struct scatter_call *call, struct wave *w)
{
        AUTO_BUF struct buf target = BUF_INIT;
        struct rpc_request rq = { .method = NULL };
        struct err *e = rpc_prepare(call->args, &target, &rq);
        for (unsigned i = 0; i < w->n; i++) {
                for (unsigned k = 0; k < w->parts[i].count; k++)
                        call->encode(call->arg, w->parts[i].items[k], &w->bodies[i]);
                e = err_first(e, buf_err(&w->bodies[i]));
                rq.body = buf_str(&w->bodies[i]);
                w->calls[i] = (struct rpc_fan){ .peer = cluster_peer_of(w->parts[i].to), .rq = rq };
        }
        if (e == NULL && w->n > 0)
                rpc_fanout(cluster_rpc(n->cluster), w->calls, w->n,
                           clock_mono_ns() + call->wait_ns);
        for (unsigned i = 0; i < w->n; i++) {
                if (w->calls[i].err != NULL)
                        w->failed[w->parts[i].to - x->snap->members] = true;
                else if (e == NULL)
                        e = call->take(call->arg, &w->parts[i], buf_str(&w->calls[i].body));
                err_free(w->calls[i].err);
                buf_fini(&w->calls[i].body);
                buf_fini(&w->bodies[i]);
                w->bodies[i] = (struct buf)BUF_INIT;
        }
        w->n = 0;
        return e;
}

struct err *flow__scatter_run(struct node *n, const struct scatter *x,
                              const struct scatter_call *call)
{
        AUTO_FREE struct wave *w =
                calloc(1, sizeof(*w) + x->snap->member_count * sizeof(w->failed[0]));
        if (w == NULL || x->bad)
                return err_static(ERR_NO_MEMORY);
        for (unsigned k = 0, calls = 1; calls > 0; k++) {
                calls = 0;
                for (unsigned member = 0; member < x->snap->member_count; member++) {
                        struct scatter_part part = flow__scatter_part(x, member, k);
                        if (part.count == 0 || w->failed[member])
                                continue;
                        calls++;
                        w->parts[w->n++] = part;
                        if (w->n == WAVE_MAX)
                                TRY(run_wave(n, x, call, w));
                }
                TRY(run_wave(n, x, call, w));
        }
        return NULL;
}

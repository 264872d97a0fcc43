/* flow/coded/cli.c: what targets are told of slices, many things in one call; and what they are asked: POST /data/slices/of, of all
 * of them at once, and this one's own rows. */
#include "flow/coded/coded.h"
#include "meta/placement.h"
#include "os/clock.h"

#define TELL_NS (30 * NS_PER_SEC) /* disks are written */
#define ASK_NS (5 * NS_PER_SEC)
#define PAGE_MAX ((size_t)16 << 20)

/* ---- telling ---- */

struct buf *flow__coded_lot_for(struct coded_lot *l, const struct cluster_member *m)
{
        for (unsigned i = 0; i < l->n; i++)
                if (l->list[i].at == m)
                        return &l->list[i].body;
        if (l->n == l->cap) {
                unsigned cap = MAX(2 * l->cap, 8u);
                struct coded_letter *more = realloc(l->list, cap * sizeof(*more));
                if (more == NULL)
                return NULL;
                l->list = more;
                l->cap = cap;
        }
        l->list[l->n] = (struct coded_letter){ .at = m, .body = BUF_INIT };
        return &l->list[l->n++].body;
}

size_t flow__coded_lot_bytes(const struct coded_lot *l)
{
        size_t sum = 0;
        for (unsigned i = 0; i < l->n; i++)
                sum += l->list[i].body.n;
        return sum;
}

struct err *flow__coded_lot_send(struct coded_lot *l, struct node *n, const char *method, struct str target)
{
        struct rpc_client *c = cluster_rpc(n->cluster);
        AUTO_FREE struct rpc_fan *calls = calloc(l->n + 1, sizeof(*calls));
        AUTO_FREE struct coded_letter **of = calloc(l->n + 1, sizeof(struct coded_letter *));
        struct err *first = NULL;
        unsigned count = 0;
        if (calls == NULL || of == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < l->n; i++) {
                struct coded_letter *x = &l->list[i];
                first = err_first(first, buf_err(&x->body));
                if (x->body.n == 0)
                        continue;
                of[count] = x;
                calls[count++] = (struct rpc_fan){
                        .peer = cluster_peer_of(x->at),
                        .rq = { .method = method, .target = target, .body = buf_str(&x->body), .replay_any = true }
                };
        }
        if (first == NULL && c == NULL && count > 0)
                first = err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        if (first != NULL)
                return first;
        rpc_fanout(c, calls, count, clock_mono_ns() + TELL_NS);
        for (unsigned i = 0; i < count; i++) {
                buf_fini(&calls[i].body);
                buf_clear(&of[i]->body);
                first = flow__coded_vaguer(first,
                                           flow__coded_way_err(calls[i].err, of[i]->at->target));
        }
        return first;
}

void flow__coded_lot_fini(struct coded_lot *l)
{
        for (unsigned i = 0; i < l->n; i++)
                buf_fini(&l->list[i].body);
        free(l->list);
        *l = (struct coded_lot){ .n = 0 };
}

struct err *flow__coded_vaguer(struct err *a, struct err *b)
{
        return err_code(b) == ERR_UNAVAILABLE ? err_first(b, a) : err_first(a, b);
}

struct err *flow__coded_way_err(struct err *e, const char *target)
{
        if (e == NULL || err_code(e) == ERR_NO_SPACE || err_code(e) == ERR_BUCKET_NOT_FOUND || err_code(e) == ERR_NO_MEMORY)
                return e;
        return err_recode(e, ERR_UNAVAILABLE, "slices at target %s", target);
}

/* ---- asking ---- */

/* Answers to one question, while they come in. */
struct asking {
        struct coded_doubt *doubt;
        struct arena *arena;
        const struct str *names;
        unsigned count;
        struct rows { /* of each name */
                struct coded_row *list;
                unsigned n, room;
        } *rows;
};

static struct err *add_row(struct asking *q, struct rows *r, const struct store_slice *s, const struct cluster_member *at)
{
        if (r->n == r->room) {
                unsigned room = MAX(2 * r->n, 8u);
                struct coded_row *more = arena_alloc(q->arena, room * sizeof(*more));
                if (more == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (r->n > 0)
                        memcpy(more, r->list, r->n * sizeof(*more));
                r->list = more;
                r->room = room;
        }
        r->list[r->n++] = (struct coded_row){ *s, at };
        return NULL;
}

static void doubt(struct coded_doubt *d, const struct cluster_member *m)
{
        if (d->n < ARRAY_LEN(d->of))
                d->of[d->n++] = m;
}

/* The page is copied: rows outlive it. They come in the order of the names. */
static struct err *add_page(struct asking *q, struct str page, const struct cluster_member *at)
{
        bool may_return;
        if (flow__coded_lacks_decode(&page, &may_return)) {
                doubt(q->doubt, at);
                q->doubt->lacking++;
                q->doubt->may_return |= may_return;
        }
        struct str mine = page.n > 0 ? str_arena(q->arena, page) : STR_NONE;
        if (page.n > 0 && mine.p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct buf_reader reader = buf_reader_of(mine);
        struct store_slice s;
        unsigned i = 0;
        for (bool any;;) {
                TRY(flow__coded_row(&reader, &any, &s));
                if (!any)
                        return NULL;
                while (i < q->count && !str_eq(s.name, q->names[i]))
                        i++;
                if (i == q->count)
                        return err_new(ERR_MALFORMED, "a slice of another object");
                TRY(add_row(q, &q->rows[i], &s, at));
        }
}

/* A target that was removed as lost stays pending while others are down that may know of its objects. With `given_up`
 * it also counts afterwards, until the placement is settled. */
static bool is_lost(const struct snapshot *s, const struct placement *p, unsigned i, bool given_up)
{
        const struct cluster_member *m = snapshot_member(s, str_of(p->ids[i]));
        return m != NULL ? !m->up : p->pending[i] || (given_up && (p->departed == NULL || !p->departed[i]));
}

/* Targets that are down, of all placements that are not settled. */
static unsigned all_lost(const struct snapshot *s, bool given_up)
{
        struct str seen[CODED_MAX + 1];
        unsigned n = 0;
        for (unsigned k = 0; k < s->earlier_count; k++)
                for (unsigned i = 0; i < s->earlier[k].n && n <= CODED_MAX; i++) {
                        struct str id = str_of(s->earlier[k].ids[i]);
                        bool lost = is_lost(s, &s->earlier[k], i, given_up);
                        for (unsigned j = 0; j < n && lost; j++)
                                lost = !str_eq(seen[j], id);
                        if (lost)
                                seen[n++] = id;
                }
        return n;
}

/* Where targets have labels, those of one label that are lost together may be many, but few of them kept something of the same key. All
 * of a write's slices were made where one placement wanted them, the current one or one that is not settled: the worst of these counts. */
static unsigned count_lost(const struct snapshot *s, const struct bucket *b, bool given_up)
{
        unsigned all = all_lost(s, given_up), most = 0, holders = (unsigned)(b->coding.data + b->coding.parity);
        bool labels = false;
        for (unsigned k = 0; k < s->earlier_count; k++)
                labels = labels || s->earlier[k].domains != NULL;
        if (!labels || all <= (unsigned)b->coding.parity)
                return all;
        for (unsigned k = 0; k < s->earlier_count; k++) {
                const struct placement *p = &s->earlier[k];
                AUTO_FREE bool *lost = calloc(p->n + 1, sizeof(*lost));
                if (lost == NULL)
                        return all;
                for (unsigned i = 0; i < p->n; i++)
                        lost[i] = is_lost(s, p, i, given_up);
                most = MAX(most, placement_spread_lost(p->domains, lost, p->n, holders));
        }
        return MIN(all, most);
}

unsigned flow__coded_lost(const struct snapshot *s, const struct bucket *b)
{
        return count_lost(s, b, false);
}

static unsigned count_given_up(const struct snapshot *s, const struct bucket *b, unsigned lost)
{
        unsigned all = count_lost(s, b, true);
        return all - MIN(all, lost);
}

static struct err *own_rows(struct node *n, const struct snapshot *s, uint64_t bid, struct str names, struct asking *q)
{
        AUTO_BUF struct buf page = BUF_INIT;
        if (n->store == NULL)
                return NULL;
        TRY(flow__coded_rows_of(n, bid, names, &page));
        return add_page(q, buf_str(&page), s->target != NULL ? snapshot_member(s, str_of(s->target->id)) : NULL);
}

static struct err *ask(struct node *n, const struct snapshot *s, uint64_t bid, struct str names, struct asking *q,
                       unsigned *ret_silent)
{
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count + 1, sizeof(*calls));
        AUTO_FREE const struct cluster_member **at = calloc(s->member_count + 1, sizeof(*at));
        struct rpc_client *c = cluster_rpc(n->cluster);
        char target[64];
        unsigned asked = 0;
        if (calls == NULL || at == NULL)
                return err_static(ERR_NO_MEMORY);
        snprintf(target, sizeof(target), "/data/slices/of?bid=%lu&lacks=1", (unsigned long)bid);
        for (unsigned i = 0; i < s->member_count && c != NULL; i++) {
                const struct cluster_member *m = &s->members[i];
                if (!m->up || m->target[0] == '\0' || (s->target != NULL && strcmp(m->target, s->target->id) == 0))
                        continue;
                at[asked] = m;
                calls[asked++] = (struct rpc_fan){
                        .peer = cluster_peer_of(m),
                        .rq = { .method = "POST", .target = str_of(target), .body = names, .replay_any = true, .max = PAGE_MAX }
                };
        }
        struct err *e = own_rows(n, s, bid, names, q);
        rpc_fanout(c, calls, asked, clock_mono_ns() + ASK_NS);
        for (unsigned i = 0; i < asked; i++) {
                if (e == NULL && calls[i].err == NULL)
                        e = add_page(q, buf_str(&calls[i].body), at[i]);
                if (calls[i].err != NULL) {
                        doubt(q->doubt, at[i]);
                        (*ret_silent)++;
                }
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        return e;
}

static bool own_may_return(struct node *n)
{
        struct store_lack here = { 0, false, 0 };
        if (n->store != NULL)
                here = store_lacks(n->store);
        return here.losses != 0 && here.may_return;
}

struct err *flow__coded_ask(struct node *n, const struct snapshot *s, const struct bucket *b, const struct str *names, unsigned count,
                            struct arena *a, struct coded_answer *ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_FREE struct rows *rows = calloc(count + 1, sizeof(*rows));
        struct coded_doubt *d = arena_alloc(a, sizeof(*d));
        struct asking q = { d, a, names, count, rows };
        unsigned silent = flow__coded_lost(s, b);
        if (rows == NULL || d == NULL)
                return err_static(ERR_NO_MEMORY);
        *d = (struct coded_doubt){ .removed = count_given_up(s, b, silent) };
        for (unsigned i = 0; i < count; i++)
                buf_add_lstr(&body, names[i]);
        TRY(buf_err(&body));
        TRY(ask(n, s, b->coding.id, buf_str(&body), &q, &silent));
        d->may_return |= silent > 0 || own_may_return(n);
        for (unsigned i = 0; i < count; i++)
                ret[i] = (struct coded_answer){ rows[i].list, rows[i].n, silent, d, s->placement.epoch };
        return NULL;
}

struct err *flow__coded_check_lost(struct node *n, const struct snapshot *s, const struct bucket *b)
{
        unsigned silent = flow__coded_lost(s, b);
        struct coded_doubt d = { .removed = count_given_up(s, b, silent) };
        struct asking q = { .doubt = &d };
        TRY(ask(n, s, b->coding.id, STR(""), &q, &silent));
        bool here = n->store != NULL && store_losses(n->store) != 0;
        if (silent + d.lacking + d.removed + here <= (unsigned)b->coding.parity)
                return NULL;
        return silent > 0 || d.may_return || own_may_return(n) ? flow__coded_doubtful(b, &d, here) : NULL;
}

/* flow/migrate/cli.c: asks all targets for their old slices of a name; srv.c responds. */
#include "flow/migrate/slices.h"
#include "meta/placement.h"
#include "os/clock.h"

#define ASK_NS (5 * NS_PER_SEC)
#define PAGE_MAX ((size_t)16 << 20)

struct asking {
        struct arena *arena;
        struct str name;
        struct coded_answer all;
        unsigned room; /* for rows */
};

static struct err *add_row(struct asking *q, const struct store_slice *s,
                           const struct cluster_member *at)
{
        if (q->all.n == q->room) {
                q->room = MAX(2 * q->room, 8u);
                struct coded_row *more = arena_alloc(q->arena, q->room * sizeof(*more));
                if (more == NULL)
                        return err_static(ERR_NO_MEMORY);
                if (q->all.n > 0)
                        memcpy(more, q->all.rows, q->all.n * sizeof(*more));
                q->all.rows = more;
        }
        q->all.rows[q->all.n++] = (struct coded_row){ *s, at };
        return NULL;
}

static void doubt(struct coded_doubt *d, const struct cluster_member *m)
{
        if (d->n < ARRAY_LEN(d->of))
                d->of[d->n++] = m;
}

/* The page is copied, because the rows outlive it. */
static struct err *add_page(struct asking *q, struct str page, const struct cluster_member *at)
{
        bool may_return;
        if (flow__coded_lacks_decode(&page, &may_return)) {
                doubt(&q->all.doubt, at);
                q->all.doubt.lacking++;
                q->all.doubt.may_return |= may_return;
        }
        struct str mine = page.n > 0 ? str_arena(q->arena, page) : STR_NONE;
        if (page.n > 0 && mine.p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct buf_reader reader = buf_reader_of(mine);
        struct store_slice s;
        for (bool any;;) {
                TRY(flow__coded_row(&reader, &any, &s));
                if (!any)
                        return NULL;
                if (!str_eq(s.name, q->name))
                        return err_new(ERR_MALFORMED, "a slice of another object");
                TRY(add_row(q, &s, at));
        }
}

/* A target that was removed as lost stays pending while others are down that may know of its objects. With `given_up`
 * it also counts afterwards, until the placement is settled. */
static bool is_lost(const struct snapshot *s, const struct placement *p, unsigned i, bool given_up)
{
        const struct cluster_member *m = snapshot_member(s, str_of(p->ids[i]));
        return m != NULL ? !m->up
                         : p->pending[i] || (given_up && (p->departed == NULL || !p->departed[i]));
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
        unsigned all = all_lost(s, given_up), most = 0,
                 holders = (unsigned)(b->coding.data + b->coding.parity);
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

static struct err *ask_others(struct node *n, const struct snapshot *s, uint64_t coding,
                              struct asking *q)
{
        AUTO_BUF struct buf target = BUF_INIT, body = BUF_INIT;
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count + 1, sizeof(*calls));
        AUTO_FREE const struct cluster_member **at = calloc(s->member_count + 1, sizeof(*at));
        struct rpc_client *c = cluster_rpc(n->cluster);
        unsigned asked = 0;
        struct err *e = NULL;
        buf_add_lstr(&body, q->name);
        if (calls == NULL || at == NULL || body.bad)
                return err_static(ERR_NO_MEMORY);
        const struct coded_rows_args args = { .coding = coding, .lacks = true };
        struct rpc_request rq = { .body = buf_str(&body), .max = PAGE_MAX };
        TRY(rpc_prepare(RPC_ARGS(&flow__coded_rows_spec, &args), &target, &rq));
        for (unsigned i = 0; i < s->member_count && c != NULL; i++) {
                const struct cluster_member *m = &s->members[i];
                if (!m->up || m->target[0] == '\0' || strcmp(m->id, s->member_id) == 0)
                        continue;
                at[asked] = m;
                calls[asked++] = (struct rpc_fan){ .peer = cluster_peer_of(m), .rq = rq };
        }
        rpc_fanout(c, calls, asked, clock_mono_ns() + ASK_NS);
        for (unsigned i = 0; i < asked; i++) {
                if (e == NULL && calls[i].err == NULL)
                        e = add_page(q, buf_str(&calls[i].body), at[i]);
                if (calls[i].err != NULL) {
                        doubt(&q->all.doubt, at[i]);
                        q->all.silent++;
                }
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        return e;
}

struct err *flow__coded_ask(struct node *n, const struct snapshot *s, const struct bucket *b,
                            struct str name, struct arena *a, struct coded_answer *ret)
{
        AUTO_BUF struct buf own = BUF_INIT;
        unsigned down = count_lost(s, b, false), gone = count_lost(s, b, true);
        struct asking q = { .arena = a,
                            .name = name,
                            .all = { .silent = down, .doubt.removed = gone - MIN(gone, down) } };
        TRY(flow__coded_rows_of(n, b->coding.id, name, &own));
        TRY(add_page(&q, buf_str(&own), snapshot_member(s, str_of(s->member_id))));
        TRY(ask_others(n, s, b->coding.id, &q));
        struct store_lack here = store_lacks(n->store);
        q.all.doubt.may_return |= q.all.silent > 0 || (here.losses != 0 && here.may_return);
        *ret = q.all;
        return NULL;
}

/* flow/batch/cli.c: items of a batch that other targets have; srv.c is the other end, docs/format/batch.md what
 * they say.
 *
 * Each target is asked once for all of its items (source.c). It answers when it has found them, first with what became of each,
 * then with their contents in one go. So all targets find, read and send at the same time, and what the reader is not
 * ready for waits in sockets. */
#include "flow/batch/batch_priv.h"
#include "flow/own/cause.h"
#include "host/cache.h"
#include "flow/read/heat.h"
#include "flow/replica/choice.h"
#include "os/clock.h"

#include <stdio.h>

#define TABLE_MAX ((uint32_t)64 << 20)

/* One question, and its answer. */
struct asking {
        struct batch_stream *stream;
        struct node *node;
        const struct cluster_member *member;
        bool has_others; /* some of its items can be read elsewhere */
        bool answered;
        struct buf items, table;
        struct buf_reader told;
        struct err *err;
};
/* All of a round: two for each target of the placement, the second for what it must settle first. */
struct round {
        const struct snapshot *snap;
        struct asking *slots;
        unsigned n;
        bool offers; /* the first questions have them */
        int64_t now_ns;
};

static struct err *read_full(struct http_reply *r, char *p, size_t n)
{
        for (size_t got; n > 0; p += got, n -= got) {
                TRY(http_reply_read(r, p, n, &got));
                if (got == 0)
                        return err_new(ERR_CLOSED, "the object data is cut off");
        }
        return NULL;
}

/* ---- asking ---- */

static struct err *add_item(struct flow_batch *b, const struct snapshot *s, struct round *r, unsigned target, unsigned i)
{
        const struct flow_batch_item *it = &b->items[i];
        struct batch_entry *x = &b->entries[i];
        bool unsettled = x->state == BATCH_UNSETTLED;
        struct asking *a = &r->slots[2 * target + unsettled];
        const struct cluster_member *m = snapshot_member(s, str_of(s->placement.ids[target]));
        if (!m)
                return err_new(ERR_UNAVAILABLE, "target %s is not known", s->placement.ids[target]);
        if (!a->stream) {
                a->stream = calloc(1, sizeof(*a->stream));
                if (!a->stream)
                        return err_static(ERR_NO_MEMORY);
                a->node = b->node;
                a->member = m;
                a->stream->peer = cluster_peer_of(m);
                a->stream->unsettled = unsettled;
                a->stream->next = b->streams;
                b->streams = a->stream;
        }
        struct batch_question q = { it->bucket->bid, it->name, it->member, it->start, it->length };
        flow__batch_ask(&a->items, &q);
        x->offer = BATCH_OFFER_NONE;
        if (r->offers && !unsettled) {
                x->offer = flow__batch_offer(b, s, i, r->now_ns);
                buf_addc(&a->items, (char)x->offer);
        }
        x->stream = a->stream;
        a->stream->n++;
        return NULL;
}

static struct err *gather(struct flow_batch *b, const struct snapshot *s, unsigned from, struct round *r)
{
        for (unsigned i = from; i < b->count; i++) {
                const struct flow_batch_item *it = &b->items[i];
                if (b->entries[i].state != BATCH_UNKNOWN && b->entries[i].state != BATCH_UNSETTLED)
                        continue;
                b->entries[i].digest = snapshot_digest(it->bucket, it->name);
                int owner = placement_owner(&s->placement, b->entries[i].digest);
                if (owner < 0)
                        return err_new(ERR_UNAVAILABLE, "no target is active");
                bool has_others;
                unsigned target = flow__batch_source(b, s, i, (unsigned)owner, &has_others);
                bool here = s->target && strcmp(s->placement.ids[target], s->target->id) == 0;
                b->entries[i].alone = here && target != (unsigned)owner;
                r->slots[2 * (size_t)target].has_others |= has_others;
                if (here)
                        b->entries[i].state = BATCH_UNKNOWN;
                else
                        TRY(add_item(b, s, r, target, i));
        }
        return NULL;
}

/* ---- answers ---- */

static struct err *read_table(struct asking *a, struct http_reply *reply)
{
        char head[4];
        TRY(read_full(reply, head, sizeof(head)));
        struct buf_reader r = buf_reader_of((struct str){ head, sizeof(head) });
        uint32_t n = buf_get_u32(&r);
        if (n > TABLE_MAX)
                return err_new(ERR_MALFORMED, "batch: a table of %u bytes", n);
        char *p = buf_reserve(&a->table, n);
        if (!p)
                return buf_err(&a->table);
        TRY(read_full(reply, p, n));
        a->table.n = n;
        a->told = buf_reader_of(buf_str(&a->table));
        return NULL;
}

/* What is done here while others are asked. */
struct beside {
        struct flow_batch *b;
        const struct snapshot *snap;
        unsigned from;
};

static void find_here(void *arg)
{
        const struct beside *x = arg;
        flow__batch_find_here(x->b, x->snap, x->from);
}

/* A target may rightly take seconds to find its items. */
static bool has_gone_silent(void *asking, int64_t waited_ns)
{
        const struct asking *a = asking;
        return flow__has_gone_silent(a->node, a->member, waited_ns);
}

static struct err *call_all(struct beside *x, struct rpc_client *c, struct round *r, struct rpc_fan *calls)
{
        AUTO_BUF struct buf quick_target = BUF_INIT, unsettled_target = BUF_INIT;
        unsigned n = 0;
        const struct batch_args q = { r->offers, true, flow_cause().address, x->b->o.mtimes };
        const struct batch_args unsettled_q = { .client = q.client, .mtimes = q.mtimes };
        struct rpc_request quick = { .contents = true, .idle_timeout_ns = x->b->o.wait_ns }, unsettled = quick;
        TRY(rpc_prepare(RPC_ARGS(&flow__batch_spec, &q), &quick_target, &quick));
        TRY(rpc_prepare(RPC_ARGS(&flow__batch_unsettled_spec, &unsettled_q), &unsettled_target, &unsettled));
        for (unsigned i = 0; i < r->n; i++) {
                struct asking *a = &r->slots[i];
                if (!a->stream)
                        continue;
                struct rpc_request rq = a->stream->unsettled ? unsettled : quick;
                rq.body = buf_str(&a->items);
                rq.gives_up = a->has_others ? has_gone_silent : NULL;
                rq.gives_up_arg = a;
                rq.ret_answered = &a->answered;
                a->err = a->items.bad ? err_static(ERR_NO_MEMORY) : NULL;
                calls[n++] = (struct rpc_fan){ .peer = a->stream->peer, .rq = rq, .stream = true };
        }
        rpc_fanout_beside(c, calls, n, 0, find_here, x);
        for (unsigned i = 0, k = 0; i < r->n; i++) {
                struct asking *a = &r->slots[i];
                if (!a->stream)
                        continue;
                a->stream->reply = calls[k].reply;
                if (calls[k].err && !a->answered && a->has_others) {
                        flow__avoid(a->node, a->member);
                        x->b->has_other_source = true;
                }
                a->err = err_first(a->err, calls[k].err);
                if (!a->err)
                        a->err = read_table(a, a->stream->reply);
                k++;
        }
        return NULL;
}

static void count_heat(struct flow_batch *b, unsigned i, uint64_t length, int64_t now_ns)
{
        const struct flow_batch_item *it = &b->items[i];
        uint64_t range = it->member.n > 0 ? hash_xxh64(it->member.p, it->member.n, it->start) : it->start;
        flow_heat_count(b->node, &(struct heat_read){ b->entries[i].digest, range, length, 0 }, now_ns + i);
}

/* An item that cannot be opened here stays unknown, and the owner sends it in the next round. */
static struct err *take_place(struct flow_batch *b, unsigned i, const struct batch_answer *t)
{
        struct batch_entry *x = &b->entries[i];
        struct flow_object o;
        if (x->offer == BATCH_OFFER_NONE)
                return err_new(ERR_MALFORMED, "batch: an item has no data");
        if (b->o.describe) {
                x->place = t->place;
                return flow__batch_note(x, t->size, t->stamp);
        }
        x->offer_failed = !flow__batch_open_offered(b, i, t, &o);
        if (x->offer_failed)
                return NULL;
        x->place = t->place;
        x->offset = t->place.offset;
        x->size = t->size;
        x->gathered = x->gathered || x->offer == BATCH_OFFER_HOST ||
                      (t->place.layout == BATCH_PLACE_ENCRYPTED && b->items[i].member.n > 0); /* as at its owner */
        flow__batch_adopt(b, i, &o);
        return flow__batch_note(x, t->size, t->stamp);
}

static bool is_owner(const struct snapshot *s, const struct cluster_member *m, uint64_t digest)
{
        return strcmp(s->placement.ids[placement_owner(&s->placement, digest)], m->target) == 0;
}

/* What a target said of one item. */
static struct err *take_answer(struct flow_batch *b, unsigned i, const struct round *r, struct asking *a)
{
        struct batch_entry *x = &b->entries[i];
        struct batch_answer t;
        TRY(flow__batch_told(&a->told, &t));
        switch (t.code) {
        case ERR_NONE:
                if (r->offers && !b->o.describe)
                        count_heat(b, i, t.size, r->now_ns);
                x->mtime_ns = t.mtime_ns;
                flow__batch_learn(b, r->snap, i, t.stamp);
                return t.place.object_size > 0 ? take_place(b, i, &t) : flow__batch_note(x, t.size, t.stamp);
        case ERR_NOT_OWNER:
                b->has_other_source |= !x->needs_owner && !is_owner(r->snap, a->member, x->digest);
                x->needs_owner = true;
                x->state = BATCH_UNKNOWN;
                return NULL;
        case ERR_BUSY:
                x->state = BATCH_UNSETTLED;
                return NULL;
        default:
                flow__batch_fail(x, err_new(t.code, STR_FMT, STR_ARG(t.why)));
                return NULL;
        }
}

static struct asking *asking_of(struct round *r, const struct batch_stream *s)
{
        for (unsigned i = 0; i < r->n; i++)
                if (r->slots[i].stream == s)
                        return &r->slots[i];
        return NULL;
}

/* Items that their target will not send are not of its stream. */
static struct err *take_answers(struct flow_batch *b, unsigned from, struct round *r)
{
        struct asking *a = NULL;
        for (unsigned i = from; i < b->count; i++) {
                struct batch_entry *x = &b->entries[i];
                if (!x->stream || x->state == BATCH_FOUND)
                        continue;
                if (!a || a->stream != x->stream)
                        a = asking_of(r, x->stream);
                ASSERT(a);
                struct err *e = a->err ? NULL : take_answer(b, i, r, a);
                if (err_code(e) == ERR_CONFLICT) {
                        flow__batch_fail(x, e);
                        e = NULL;
                }
                TRY(e);
                if (a->err && a->answered && !is_owner(r->snap, a->member, x->digest))
                        x->needs_owner = true;
                if (x->state == BATCH_FOUND && x->place.object_size == 0)
                        continue;
                flow__batch_stream_done(b, x->stream);
                x->stream = NULL;
        }
        return NULL;
}

static void end_round(struct round *r, struct err **ret_failed)
{
        for (unsigned i = 0; i < r->n; i++) {
                struct asking *a = &r->slots[i];
                buf_fini(&a->items);
                buf_fini(&a->table);
                if (a->err)
                        *ret_failed = err_first(*ret_failed, a->err);
        }
        free(r->slots);
}

struct err *flow__batch_ask_owners(struct flow_batch *b, const struct snapshot *s, unsigned from,
                                   struct err **ret_failed)
{
        struct rpc_client *c = cluster_rpc(b->node->cluster);
        if (!c)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        struct round r = { s, calloc(2 * (size_t)s->placement.n, sizeof(*r.slots)), 2 * s->placement.n,
                           b->o.describe || flow_can_spread(s) || host_cache_has_disk(b->node->host), clock_mono_ns() };
        AUTO_FREE struct rpc_fan *calls = calloc(r.n, sizeof(*calls));
        if (!r.slots || !calls) {
                free(r.slots);
                return err_static(ERR_NO_MEMORY);
        }
        struct err *e = gather(b, s, from, &r);
        if (!e)
                e = call_all(&(struct beside){ b, s, from }, c, &r, calls);
        if (!e)
                e = take_answers(b, from, &r);
        end_round(&r, ret_failed);
        return e;
}

/* ---- contents ---- */

static struct err *read_next(struct batch_stream *s, char *p, size_t n)
{
        for (; s->skip > 0; s->skip -= MIN(s->skip, (uint64_t)n))
                TRY(read_full(s->reply, p, (size_t)MIN(s->skip, (uint64_t)n)));
        return read_full(s->reply, p, n);
}

struct err *flow__batch_take_stream(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n)
{
        struct batch_entry *x = &b->entries[b->cur];
        size_t n = (size_t)MIN(x->size - b->at, (uint64_t)(FLOW_PARTS_ROOM - to->used));
        char *p = flow_parts_reserve(to, n);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        int64_t begun = clock_mono_ns();
        TRY_WRAP(read_next(x->stream, p, n), "%s", x->stream->peer.id);
        b->work.waited_ns += clock_mono_ns() - begun;
        flow_parts_commit(to, n);
        *ret_n = n;
        return NULL;
}

void flow__batch_stream_done(struct flow_batch *b, struct batch_stream *s)
{
        if (--s->n > 0)
                return;
        struct batch_stream **at = &b->streams;
        while (*at != s)
                at = &(*at)->next;
        *at = s->next;
        http_reply_close(s->reply);
        free(s);
}

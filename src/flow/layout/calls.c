/* flow/layout/calls.c: see calls.h. */
#include "flow/layout/calls.h"

#include "flow/layout/specs.h"
#include "flow/own/ask.h"
#include "flow/own/pins.h"
#include "os/clock.h"

#define ONE_WAIT_NS (2 * NS_PER_SEC) /* a reader waits; after that the other targets must do */
#define WAIT_NS (10 * NS_PER_SEC)
/* The owner is silent while it rebuilds. A call to a target that is declared down ends at once. */
#define REPAIR_WAIT_NS (3600 * NS_PER_SEC)

static void encode_refs(const struct layout_ref *refs, unsigned count, struct buf *b)
{
        ASSERT(count > 0 && count <= LAYOUT_REFS_MAX);
        for (unsigned i = 0; i < count; i++)
                flow__layout_ref_encode(&refs[i], b);
}

/* ---- one list to many targets ---- */

struct broadcast {
        unsigned n;
        struct rpc_fan *calls;
        const struct cluster_member **to;
        struct buf target, body;
};

static void broadcast_fini(struct broadcast *x)
{
        for (unsigned i = 0; i < x->n; i++) {
                err_free(x->calls[i].err);
                buf_fini(&x->calls[i].body);
        }
        buf_fini(&x->target);
        buf_fini(&x->body);
}
#define AUTO_BROADCAST __attribute__((cleanup(broadcast_fini)))

static void mark_targets(const struct snapshot *s, const struct bucket *b, const struct layout_ref *ref, bool *marked)
{
        uint64_t digest = snapshot_digest(b, ref->name);
        for (unsigned i = 0; i <= s->earlier_count; i++) {
                struct slice_targets t = flow__slice_targets(s, i == 0 ? &s->placement : &s->earlier[i - 1], digest, ref->layout);
                for (unsigned k = 0; k < t.n; k++)
                        marked[t.at[k] - s->members] = true;
        }
}

static struct err *broadcast(struct node *n, const struct snapshot *s, const struct bucket *b, const struct rpc_spec *spec,
                             const struct layout_ref *refs, unsigned count, enum survey_reach reach,
                             struct arena *a, struct broadcast *x)
{
        bool *marked = arena_zalloc(a, s->member_count + 1);
        x->calls = arena_zalloc(a, (s->member_count + 1) * sizeof(*x->calls));
        x->to = arena_alloc(a, (s->member_count + 1) * sizeof(const struct cluster_member *));
        encode_refs(refs, count, &x->body);
        if (marked == NULL || x->calls == NULL || x->to == NULL || x->body.bad)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < count && reach != SURVEY_ALL; i++)
                mark_targets(s, b, &refs[i], marked);
        const struct layout_list_args q = { b->bid, s->placement.epoch };
        struct rpc_request rq = { .body = buf_str(&x->body) };
        TRY(rpc_prepare(RPC_ARGS(spec, &q), &x->target, &rq));
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if ((!marked[i] && reach != SURVEY_ALL) || !m->up || m->target[0] == '\0' || flow__is_self(s, m->target))
                        continue;
                x->calls[x->n].peer = cluster_peer_of(m);
                x->calls[x->n].rq = rq;
                x->to[x->n++] = m;
        }
        if (x->n > 0)
                rpc_fanout(cluster_rpc(n->cluster), x->calls, x->n, clock_mono_ns() + (count == 1 ? ONE_WAIT_NS : WAIT_NS));
        return NULL;
}

static void note_found(struct slice_survey *survey, unsigned i, size_t member, uint64_t layout, int index)
{
        if (index < 0 || (index & ~SLICE_PARTIAL) >= (int)layout_width(layout))
                return;
        size_t at = (size_t)i * survey->members + member;
        survey->has_some[at] = (unsigned char)((index & ~SLICE_PARTIAL) + 1);
        survey->has[at] = index & SLICE_PARTIAL ? 0 : survey->has_some[at];
}

struct err *flow__slice_survey(struct node *n, const struct snapshot *s, const struct bucket *b,
                               const struct layout_ref *refs, unsigned count, enum survey_reach reach,
                               struct arena *a, struct slice_survey *ret)
{
        AUTO_BROADCAST struct broadcast x = { .body = BUF_INIT };
        size_t size = (size_t)count * s->member_count + 1;
        struct slice_survey survey = { count, s->member_count, arena_zalloc(a, size), arena_zalloc(a, size), NULL };
        if (survey.has == NULL || survey.has_some == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(broadcast(n, s, b, &flow__layout_survey_spec, refs, count, reach, a, &x));
        for (unsigned k = 0; k < x.n; k++) {
                bool responded = x.calls[k].err == NULL && x.calls[k].body.n == count;
                if (!responded)
                        survey.silent = x.to[k]->target;
                for (unsigned i = 0; i < count && responded; i++)
                        note_found(&survey, i, (size_t)(x.to[k] - s->members), refs[i].layout,
                                   (unsigned char)x.calls[k].body.p[i] - 1);
        }
        const struct cluster_member *self = s->target != NULL ? snapshot_member(s, str_of(s->target->id)) : NULL;
        for (unsigned i = 0; i < count && self != NULL && n->store != NULL && reach != SURVEY_PEERS; i++) {
                int index;
                TRY(flow__slice_index(n, b->bid, &refs[i], &index));
                note_found(&survey, i, (size_t)(self - s->members), refs[i].layout, index);
        }
        *ret = survey;
        return NULL;
}

unsigned flow__slices_distinct(const struct snapshot *s, const unsigned char *found, const struct slice_targets *on)
{
        uint32_t seen = 0;
        for (unsigned i = 0; i < (on != NULL ? on->n : s->member_count); i++)
                seen |= UINT32_C(1) << found[on != NULL ? (size_t)(on->at[i] - s->members) : i];
        return (unsigned)__builtin_popcount(seen >> 1);
}

struct pinned_slice {
        struct node *node;
        uint64_t bid;
        struct layout_ref ref;
        char name[];
};

static void remove_pinned(void *arg)
{
        struct pinned_slice *x = arg;
        err_free(flow__slice_remove(x->node, x->bid, &x->ref));
        free(x);
}

struct err *flow__slice_release(struct node *n, uint64_t bid, const struct layout_ref *ref)
{
        if (!flow__is_pinned(n, ref->layout))
                return flow__slice_remove(n, bid, ref);
        struct pinned_slice *x = malloc(sizeof(*x) + ref->name.n);
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        *x = (struct pinned_slice){ n, bid, { { x->name, ref->name.n }, ref->layout } };
        memcpy(x->name, ref->name.p, ref->name.n);
        if (!flow__after_unpin(n, ref->layout, remove_pinned, x)) /* the sweep finds it */
                free(x);
        return NULL;
}

void flow__slices_release(struct node *n, const struct snapshot *s, const struct bucket *b,
                          const struct layout_ref *refs, unsigned count)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        AUTO_BROADCAST struct broadcast x = { .body = BUF_INIT };
        err_free(broadcast(n, s, b, &flow__layout_release_spec, refs, count, SURVEY_PLACED, &a, &x));
        if (n->store == NULL) /* a trusted gateway writes slices, but stores none */
                return;
        for (unsigned i = 0; i < count; i++)
                err_free(flow__slice_release(n, b->bid, &refs[i]));
}

/* ---- requests to an owner, which may be this target ---- */

/* The response has one byte for each of `count` results. */
static struct err *ask_owner(struct node *n, const struct cluster_member *owner, struct rpc_args args, struct str body,
                             unsigned count, bool *ret)
{
        AUTO_BUF struct buf response = BUF_INIT;
        if (owner == NULL)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        const struct rpc_request rq = { .body = body, .idle_timeout_ns = REPAIR_WAIT_NS };
        TRY(flow__peer_err(flow__call(n, owner, args, rq, &response), owner->target));
        if (response.n != count)
                return err_new(ERR_UNAVAILABLE, "target %s sent a malformed response about slices", owner->target);
        for (unsigned i = 0; i < count; i++)
                ret[i] = response.p[i] == 1;
        return NULL;
}

struct err *flow__ask_repair(struct node *n, const struct snapshot *s, const struct bucket *b,
                             const struct layout_ref *ref, bool damaged, bool *ret_complete)
{
        const struct layout_repair_args q = { { b->bid, *ref }, s->placement.epoch, str_of(damaged ? s->target->id : "") };
        return ask_owner(n, flow__layout_owner(s, b, ref->name), RPC_ARGS(&flow__layout_repair_spec, &q), STR_NONE, 1, ret_complete);
}

struct err *flow__ask_conversion(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name)
{
        const struct epoch_key q = { { b->bid, name }, s->placement.epoch };
        return ask_owner(n, flow__layout_owner(s, b, name), RPC_ARGS(&flow__layout_convert_spec, &q), STR_NONE, 0, NULL);
}

struct err *flow__ask_garbage(struct node *n, const struct snapshot *s, const struct bucket *b,
                              const struct cluster_member *owner, const struct layout_ref *refs, unsigned count,
                              bool *ret_garbage)
{
        AUTO_BUF struct buf body = BUF_INIT;
        encode_refs(refs, count, &body);
        TRY(buf_err(&body));
        const struct layout_list_args q = { b->bid, s->placement.epoch };
        return ask_owner(n, owner, RPC_ARGS(&flow__layout_garbage_spec, &q), buf_str(&body), count, ret_garbage);
}

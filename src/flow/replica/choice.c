/* flow/replica/choice.c: see choice.h. */
#include "flow/replica/choice.h"

#include "cluster/gateway.h"
#include "flow/replica/holders.h"
#include "flow/work.h"
#include "net/load.h"
#include "os/clock.h"

#define QUESTION_PATIENCE_NS (HOST_PATIENCE_NS / 2) /* a relayed read may be waiting for it */
#define WITNESS_WAIT_NS (2 * NS_PER_SEC)
#define BUSY_LOAD 2u                 /* a lone client's last response may still be counted */
#define BALANCED_NS (20 * NS_PER_MS) /* limits the calls of a node whose peers are as busy */

_Static_assert(BUCKET_COPIES_MAX <= HOST_CANDIDATES_MAX, "a choice has room for all holders");

bool flow__is_avoided(struct node *n, const struct cluster_member *m)
{
        return host_peer_is_avoided(n->work->peers, m->id);
}

void flow__avoid(struct node *n, const struct cluster_member *m)
{
        host_peer_failed(n->work->peers, m->id);
}

/* ---- the candidates ---- */

/* Lists the other holders, beginning with the one at `first`. The owner is at 0. */
static void list_holders(struct node *n, const struct snapshot *s, const struct bucket *b,
                         uint64_t digest, uint64_t first, struct host_choice *ret)
{
        const struct cluster_member *self = snapshot_member(s, str_of(s->member_id));
        struct holders h = flow__is_replicated(s, b) ? flow__holders(&s->placement, b, digest)
                                                     : (struct holders){ 0 };
        *ret = (struct host_choice){ .peers = n->work->peers };
        for (unsigned i = 0; i < h.n; i++) {
                unsigned k = (unsigned)((first + i) % h.n);
                const struct cluster_member *m =
                        snapshot_member(s, str_of(s->placement.ids[h.at[k]]));
                if (m == NULL || !m->up || m == self)
                        continue;
                struct str label = snapshot_is_gateway(s)
                                           ? cluster_gateway_label(n->cluster)
                                           : str_of(self != NULL ? self->label : NULL);
                bool near = label.n > 0 && str_eq(label, str_of(m->label));
                host_choice_add(ret, m, m->id, k == 0, near);
        }
}

void flow_choice_begin(struct node *n, const struct snapshot *s, const struct bucket *b,
                       uint64_t digest, enum flow_preference preference, struct host_choice *ret)
{
        list_holders(n, s, b, digest, preference == PREFER_OTHERS ? 1 : 0, ret);
        ret->by_load = preference == PREFER_NEAR;
}

void flow__choice_of_block(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest, uint64_t turn, struct host_choice *ret)
{
        list_holders(n, s, b, digest, turn, ret);
        ret->by_load = ret->evenly = true;
}

/* A read often comes to another holder because the owner has failed, so the owner is last where one other call suffices. */
void flow__choice_of_witness(struct node *n, const struct snapshot *s, const struct bucket *b,
                             uint64_t digest, struct host_choice *ret)
{
        list_holders(n, s, b, digest, bucket_copies(&b->props) == 3 ? 1 : 0, ret);
        ret->first_patience_ns = QUESTION_PATIENCE_NS;
        ret->without_fallback = true;
}

/* ---- one call ---- */

void flow_choice_watch(struct host_choice *c, struct rpc_request *rq)
{
        if (c == NULL)
                return;
        if (c->without_fallback)
                rq->deadline_ns = clock_mono_ns() + WITNESS_WAIT_NS;
        rq->gives_up = host_choice_gives_up;
        rq->gives_up_arg = c;
}

bool flow__has_gone_silent(struct node *n, const struct cluster_member *m, int64_t waited_ns)
{
        struct rpc_peer peer = cluster_peer_of(m);
        if (waited_ns < HOST_PATIENCE_NS / 2)
                return false;
        AUTO_ERR struct err *e = rpc_call(cluster_rpc(n->cluster), &peer, "GET", "/data/probe",
                                          STR_NONE, clock_mono_ns() + HOST_PATIENCE_NS, 64, NULL);
        return err_code(e) == ERR_TIMEOUT;
}

/* ---- at an owner, for a client that can be redirected ---- */

bool flow_is_busy(struct node *n)
{
        return net_load() >= BUSY_LOAD && clock_mono_coarse_ns() >= n->work->balanced_until_ns;
}

const struct cluster_member *flow_less_busy_holder(struct node *n, const struct snapshot *s,
                                                   const struct bucket *b, uint64_t digest)
{
        struct rpc_fan calls[BUCKET_COPIES_MAX];
        const struct cluster_member *called[BUCKET_COPIES_MAX], *best = NULL;
        struct host_choice c;
        unsigned count = 0;
        list_holders(n, s, b, digest, 0, &c);
        for (const struct host_candidate *x = c.all; x < c.all + c.n; x++) {
                if (flow__is_avoided(n, x->holder))
                        continue;
                calls[count] =
                        (struct rpc_fan){ .peer = cluster_peer_of(x->holder),
                                          .rq = { .method = "GET", .target = STR("/data/probe") } };
                called[count++] = x->holder;
        }
        rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + HOST_PATIENCE_NS);
        /* An object that always comes from its owner is cached only once, so a small difference does not count. */
        uint64_t limit = (2 * (uint64_t)net_load() + 2) / 3, load;
        for (unsigned i = 0; i < count; i++) {
                if (calls[i].err != NULL) {
                        host_peer_was_slow(n->work->peers, called[i]->id);
                } else if (str_u64(buf_str(&calls[i].body), &load) && load < limit) {
                        best = called[i];
                        limit = load;
                }
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        if (best == NULL)
                n->work->balanced_until_ns = clock_mono_coarse_ns() + BALANCED_NS;
        return best;
}

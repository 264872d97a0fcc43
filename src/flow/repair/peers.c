/* flow/repair/peers.c: see peers.h. */
#include "flow/repair/peers.h"

#include "flow/repair/policy.h"
#include "flow/work.h"
#include "os/backoff.h"

#define STATE_PATH "/data/repair/state"
#define CALL_NS (2 * NS_PER_SEC)
#define KEEP_NS NS_PER_SEC

struct peer_state {
        uint64_t last_copies_epoch;
        bool limited;
};

static struct err *do_state(struct rpc_req *rq)
{
        AUTO_BUF struct buf out = BUF_INIT;
        struct node *n = rq->ctx;
        if (n->store == NULL || n->work == NULL)
                return err_static(ERR_NOT_OWNER);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        mutex_lock(&n->work->lock);
        uint64_t epoch = n->work->repair.last_copies_epoch;
        mutex_unlock(&n->work->lock);
        buf_add_u64(&out, epoch);
        buf_addc(&out, flow_repair_is_limited(n, s) ? 1 : 0);
        TRY(buf_err(&out));
        return rpc_reply_bytes(rq, buf_str(&out));
}

const struct rpc_route flow__repair_routes[] = {
        { .method = "GET", .path = STATE_PATH, .cls = POOL_PEER, .handle = do_state },
        { .method = NULL },
};

static struct peer_state ask(const struct repair_step *step, const struct cluster_member *m)
{
        AUTO_BUF struct buf body = BUF_INIT;
        const struct peer_state unknown = { .last_copies_epoch = UINT64_MAX };
        struct peer_state state;
        if (m == NULL || !m->up)
                return unknown;
        struct rpc_peer peer = cluster_peer_of(m);
        AUTO_ERR struct err *e =
                rpc_call(cluster_rpc(step->node->cluster), &peer, "GET", STATE_PATH, STR_NONE,
                         clock_mono_ns() + CALL_NS, 256, &body);
        struct buf_reader in = buf_reader_of(buf_str(&body));
        state.last_copies_epoch = buf_get_u64(&in);
        state.limited = buf_get_u8(&in) != 0;
        return e != NULL || in.bad ? unknown : state;
}

struct err *flow__await_last_copies(const struct repair_step *step, int64_t deadline)
{
        const struct snapshot *s = step->snap;
        struct backoff pause = { .first_ns = 20 * NS_PER_MS, .max_ns = NS_PER_SEC };
        for (unsigned i = 0; i < s->placement.n && clock_mono_ns() < deadline;) {
                const char *target = s->placement.ids[i];
                if (flow__is_self(s, target) ||
                    ask(step, snapshot_member(s, str_of(target))).last_copies_epoch >=
                            s->placement.epoch) {
                        i++;
                        continue;
                }
                if (!backoff_wait(&pause))
                        return err_static(ERR_CANCELLED);
                TRY(flow__step_check(step));
        }
        return NULL;
}

/* There is one for each member of the snapshot. */
struct space_limit {
        _Atomic int64_t expires_ns;
        atomic_bool reached;
};

struct err *flow__space_limit_new(const struct snapshot *s, struct space_limit **ret)
{
        *ret = NULL;
        if (flow_domain_down(s) == NULL)
                return NULL;
        *ret = calloc(s->member_count, sizeof(**ret));
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

bool flow__is_at_limit(const struct repair_step *step, const char *target)
{
        const struct snapshot *s = step->snap;
        const struct cluster_member *m =
                step->limit != NULL ? snapshot_member(s, str_of(target)) : NULL;
        if (m == NULL)
                return false;
        struct space_limit *limit = &step->limit[m - s->members];
        if (clock_mono_ns() >= limit->expires_ns) {
                limit->reached = flow__is_self(s, target) ? flow_repair_is_limited(step->node, s)
                                                          : ask(step, m).limited;
                limit->expires_ns = clock_mono_ns() + KEEP_NS;
        }
        return limit->reached;
}

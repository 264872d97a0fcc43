/* cluster/member/heir.c: who leads next. Of two proxies one votes, of four three: one without a vote gets it first (rules/voters.h), and the
 * next leader takes back what is one vote too many.
 *
 * So either of two proxies may be restarted as planned. One that ends with the only vote waits until the other has that alone: with two
 * votes, both would be needed. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"
#include "cluster/unreachable.h"
#include "os/clock.h"

#include <stdio.h>

#define INHERIT_WAIT_NS (5 * NS_PER_SEC)
#define LOOK_NS (20 * NS_PER_MS)
#define TRANSFER_NS (3 * NS_PER_SEC)

/* Of those that may be elected the one with the largest digest: clients of the wire expect that. */
uint64_t cluster__heir_next(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const unsigned never = NODE_NON_ELECTABLE | NODE_MAINTENANCE | NODE_DECOMMISSION;
        const struct cluster_node *next = NULL;
        for (unsigned i = 0; i < s->proxy_count; i++) {
                const struct cluster_node *n = &s->nodes[i];
                if (n != s->primary && !(n->flags & never) && (!next || n->digest > next->digest))
                        next = n;
        }
        LOCK_SCOPE(&c->publish);
        const struct member *m = next ? cluster__state_member(&c->state, str_of(next->member)) : NULL;
        return m ? m->voter_id : 0;
}

/* *ret_count: how many vote. */
static bool votes(struct many *m, uint64_t voter, unsigned *ret_count)
{
        uint64_t ids[RAFT_VOTERS_MAX];
        bool found = false;
        *ret_count = cluster__many_voting(m, ids);
        for (unsigned i = 0; i < *ret_count; i++)
                found |= ids[i] == voter;
        return found;
}

/* Whether it runs, by its beats, and is not about to end. */
static bool is_there(struct many *m, uint64_t voter)
{
        char id[NODE_ID_MAX + 1] = "";
        mutex_lock(&m->c->publish);
        for (unsigned i = 0; i < m->c->state.member_count; i++) {
                const struct member *x = &m->c->state.members[i];
                if (x->voter_id == voter && x->m.voter && x->m.up)
                        str_copy(id, sizeof(id), str_of(x->m.id));
        }
        mutex_unlock(&m->c->publish);
        LOCK_SCOPE(&m->lease);
        return id[0] && cluster__leases_heard(&m->leases, id, clock_mono_ns(), LEASE_DOWN_NS);
}

static struct err *handle_votes(struct rpc_req *rq)
{
        struct many *m = rq->ctx;
        uint64_t voter;
        unsigned n;
        if (!cluster__many_leads(m))
                return cluster__not_leader(m, rq);
        TRY(rpc_query_u64(rq, "voter", 0, &voter));
        return rpc_reply_json(rq, json_pack("{s:b}", "votes", votes(m, voter, &n)));
}

const struct rpc_route cluster__heir_routes[] = {
        { .method = "GET", .path = "/cluster/votes", .cls = POOL_CONTROL, .handle = handle_votes },
        { .method = NULL },
};

/* Nobody sends the entry that removes a voter to that voter: the next leader is asked. */
static struct err *wait_without_vote(struct many *m, int64_t deadline)
{
        char target[64];
        snprintf(target, sizeof(target), "/cluster/votes?voter=%llu", (unsigned long long)m->c->id.voter_id);
        for (;; clock_sleep_ns(LOOK_NS)) {
                AUTO_JSON json_t *out = NULL;
                struct rpc_peer peer;
                struct err *e = cluster__leader_peer(m->c, &peer) ? rpc_call_json(m->client, &peer, "GET", target, NULL, deadline, &out) :
                                                                    err_static(ERR_UNAVAILABLE);
                bool done = json_is_false(json_object_get(out, "votes"));
                if (!done && clock_mono_ns() > deadline)
                        return e ? e : err_new(ERR_UNAVAILABLE, "the previous voter still votes");
                err_free(e);
                if (done)
                        return NULL;
        }
}

struct err *cluster__heir_lead(struct many *m, uint64_t voter, int64_t deadline_ns)
{
        unsigned n;
        if (atomic_load(&m->log_lost))
                return err_new(ERR_CONFLICT, "the primary has lost its Raft log: restart it first");
        if (votes(m, voter, &n))
                return engine_transfer(m->engine, voter, deadline_ns);
        struct err *e = NULL;
        atomic_store(&m->heir, voter);
        cluster__duty_kick(m);
        while (!e && atomic_load(&m->led)) {
                if (!is_there(m, voter))
                        e = err_new(ERR_UNAVAILABLE, "the new primary does not respond, or cannot be a voter");
                else if (clock_mono_ns() > deadline_ns)
                        e = err_new(ERR_UNAVAILABLE, "the new primary did not become a voter in time");
                else
                        clock_sleep_ns(LOOK_NS);
        }
        atomic_store(&m->heir, 0);
        return e || n > 1 ? e : wait_without_vote(m, deadline_ns);
}

void cluster__heir_inherits(struct many *m)
{
        unsigned n;
        int64_t deadline = clock_mono_ns() + INHERIT_WAIT_NS;
        struct err *e = NULL;
        if (!m->engine || !votes(m, m->c->id.voter_id, &n) || n > 2)
                return;
        if (n == 2 && !atomic_load(&m->led)) {
                e = wait_without_vote(m, deadline); /* the next one has just taken over */
        } else if (n == 1 && cluster__many_leads(m)) {
                uint64_t next = cluster__heir_next(m->c);
                e = next && is_there(m, next) ? cluster__heir_lead(m, next, deadline) : NULL;
        }
        log_err(LOG_WARN, LOG_FOLDER, e, "the other proxy did not become the only voter: the cluster may have no primary until this node is back");
}

struct err *cluster__hand_over(struct many *m)
{
        uint64_t voters[RAFT_VOTERS_MAX];
        int64_t deadline = clock_mono_ns() + TRANSFER_NS;
        if (cluster__many_voting(m, voters) > 1)
                return engine_transfer(m->engine, 0, deadline);
        uint64_t next = cluster__heir_next(m->c);
        return next != 0 ? cluster__heir_lead(m, next, deadline) : err_new(ERR_CONFLICT, "no other proxy can become the primary");
}

struct err *cluster_withdraw(struct cluster *c, bool out)
{
        struct many *m = c->many;
        if (m == NULL)
                return NULL;
        atomic_store(&m->withdrawn, out);
        return out && atomic_load(&m->led) ? cluster__hand_over(m) : NULL;
}

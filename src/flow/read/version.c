/* flow/read/version.c: see version.h.
 *
 * A reader shares only a question that is sent after it arrived. An answer that is already in transit may
 * be older than a write that was acknowledged before the read began. */
#include "flow/read/version.h"

#include "flow/cloud/range.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/read/alone.h"
#include "flow/read/holders.h"
#include "flow/work.h"
#include "os/clock.h"

#define GATHER_NS                                                                                  \
        (2 *                                                                                       \
         NS_PER_MS) /* the longest wait for the previous question, while readers join the next */

/* A restored or imported version has its old ID and time, but may have another data key. The copy of
 * a cloud's object gets its checksum and time only when all of it has arrived. */
uint64_t flow_data_id(const struct obj_meta *stored)
{
        if (stored->born == 0 || (stored->stamp.hlc & FLOW_COLD_STAMP))
                return 0;
        struct str key = store_custom_get(stored->custom, STR(CUSTOM_SEALED));
        uint64_t id = hash_xxh64(key.p, key.n, stored->born);
        if (stored->version != 0 || store_custom_get(stored->custom, STR("source")).n == 0)
                id = hash_xxh64(stored->cksum.p, stored->cksum.n, id ^ (uint64_t)stored->mtime_ns);
        return id | 1;
}

struct asking {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct str name;
        enum current_use use;
        struct arena *arena;
        struct obj_meta *answer;
};

static struct err *ask_holder(void *asking, struct holder_call *call)
{
        const struct asking *x = asking;
        AUTO_BUF struct buf body = BUF_INIT;
        struct parcel p;
        if (call->member == NULL) {
                TRY(flow__owner_of(x->snap, x->bucket, x->name, &call->member));
                return (x->use == CURRENT_DATA ? flow__peer_current : flow__peer_stat)(
                        x->node, call->member, x->bucket, x->name, x->arena, x->answer);
        }
        const struct rpc_spec *spec =
                x->use == CURRENT_DATA ? &flow__current_spec : &flow__head_spec;
        const struct obj_key key = { x->bucket->bid, x->name };
        struct rpc_request rq = { .max = PARCEL_RECORD_MAX + 4, .ret_answered = &call->responded };
        flow_choice_watch(call->choice, &rq);
        struct err *e = flow__call(x->node, call->member, RPC_ARGS(spec, &key), rq, &body);
        call->is_final = err_code(e) == ERR_NOT_FOUND; /* only an owner says that */
        TRY(e);
        TRY(flow__peer_decode(buf_str(&body), x->arena, &p));
        *x->answer = p.meta;
        x->answer->copies = 1;
        return NULL;
}

struct err *flow__ask_current(struct node *n, const struct snapshot *s, const struct bucket *b,
                              struct str name, enum current_use use, struct arena *a,
                              struct obj_meta *ret)
{
        struct host_choice c = { .n = 0 };
        if (flow_holders_answer(s, b))
                flow_choice_begin(n, s, b, snapshot_digest(b, name), PREFER_OWNER, &c);
        return flow_call_holders(&c, NULL, ask_holder,
                                 &(struct asking){ n, s, b, name, use, a, ret });
}

/* ---- shared questions ---- */

/* Guarded by the stripe's lock. The sender fills in the answer before it sets ANSWERED. */
struct flow_question {
        struct list link;
        struct flow_stripe *stripe;
        struct obj_key key;
        enum { NEW, GATHERING, SENT, ANSWERED } state;
        unsigned readers;
        bool found;
        struct obj_meta answer;
        struct arena arena;
};

static struct flow_question *find_locked(struct flow_stripe *stripe, const struct obj_key *key,
                                         bool sent)
{
        LIST_FOREACH (at, &stripe->questions) {
                struct flow_question *q = LIST_ENTRY(at, struct flow_question, link);
                if ((q->state == SENT) == sent && q->key.bid == key->bid &&
                    str_eq(q->key.name, key->name))
                        return q;
        }
        return NULL;
}

struct flow_question *flow__question_join(struct node *n, const struct bucket *b, struct str name)
{
        struct obj_key key = { b->bid, name };
        struct flow_stripe *stripe = flow__stripe(n->work, obj_key_digest(&key));
        LOCK_SCOPE(&stripe->lock);
        struct flow_question *q = find_locked(stripe, &key, false);
        if (q == NULL) {
                q = malloc(sizeof(*q) + name.n);
                if (q == NULL)
                        return NULL;
                key.name.p = memcpy(q + 1, name.p, name.n);
                *q = (struct flow_question){ .stripe = stripe, .key = key };
                arena_init(&q->arena, 1024, 0);
                list_append(&stripe->questions, &q->link);
        }
        q->readers++;
        return q;
}

/* True: the caller must send the question now. False: it has been answered. */
static bool await_turn(struct flow_question *q)
{
        struct flow_stripe *stripe = q->stripe;
        LOCK_SCOPE(&stripe->lock);
        if (q->state != NEW) {
                while (q->state != ANSWERED)
                        cond_wait(&stripe->ended, &stripe->lock);
                return false;
        }
        q->state = GATHERING;
        int64_t deadline = clock_mono_ns() + GATHER_NS;
        while (find_locked(stripe, &q->key, true) != NULL)
                if (!cond_wait_until(&stripe->ended, &stripe->lock, deadline))
                        break;
        q->state = SENT;
        return true;
}

static void ask(struct node *n, const struct bucket *b, struct flow_question *q)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ERR struct err *e =
                flow__ask_current(n, s, b, q->key.name, CURRENT_DATA, &q->arena, &q->answer);
        LOCK_SCOPE(&q->stripe->lock);
        q->found = e == NULL;
        q->state = ANSWERED;
        list_remove(&q->link);
        cond_broadcast(&q->stripe->ended);
}

static void leave(struct flow_question *q)
{
        LOCK_SCOPE(&q->stripe->lock);
        if (--q->readers > 0)
                return;
        arena_fini(&q->arena);
        free(q);
}

bool flow__question_finish(struct node *n, const struct bucket *b, struct flow_question *q,
                           struct arena *a, struct obj_meta *ret)
{
        if (await_turn(q))
                ask(n, b, q);
        bool found = q->found;
        if (found) {
                *ret = q->answer;
                ret->cksum = str_arena(a, ret->cksum);
                ret->custom = str_arena(a, ret->custom);
        }
        leave(q);
        return found && ret->cksum.p != NULL && ret->custom.p != NULL;
}

/* flow/replica/choice.c: see choice.h.
 *
 * Each target has a level, which a timeout raises until it responds again, or for a few seconds. A read goes to a holder of the lowest level, and
 * waits four times as long at each level. So a slow target is avoided, but when all targets are slow, reads stop moving
 * on and add no load. A target that usually responds much later than the other holders gets the first level too. */
#include "flow/replica/choice.h"

#include "flow/replica/holders.h"
#include "flow/work.h"
#include "net/load.h"
#include "os/clock.h"

#define PEERS 1024u
#define PATIENCE_NS (200 * NS_PER_MS)
#define QUESTION_PATIENCE_NS (PATIENCE_NS / 2) /* a relayed read may be waiting for it */
#define WITNESS_WAIT_NS (2 * NS_PER_SEC)
#define REMEMBER_NS (3 * NS_PER_SEC) /* longer than a failover */
#define TRANSFER_LOAD 4u             /* a call that waits for its response counts 1 */
#define SAMPLES_MIN 16u              /* before a target's usual delay is compared */
#define SLOWER_TIMES 4               /* healthy targets differ less, even if their caches do */
#define SLOWER_BY_NS (5 * NS_PER_MS) /* less may be the scheduler's delay */
#define BUSY_LOAD 2u                 /* a lone client's last response may still be counted */
#define BALANCED_NS (20 * NS_PER_MS) /* limits the calls of a node whose peers are as busy */

enum { LEVEL_UNLIMITED = 2, LEVEL_FAILED };

/* Targets may share one. The level then belongs to the last one that has failed. */
struct flow_peer {
        atomic_uint load, level, samples;
        _Atomic uint64_t id;
        _Atomic int64_t usual_ns; /* a moving average of the time until its data begins */
        _Atomic int64_t until_ns; /* clock_mono_coarse */
        _Atomic int64_t since_ns; /* the same: the level ends if it is heard after that */
        _Atomic int64_t heard_ns; /* the same: when it last began or finished a response */
};
struct flow_peers {
        struct flow_peer of[PEERS];
        _Atomic int64_t balanced_until_ns; /* clock_mono_coarse */
};

struct flow_peers *flow__peers_new(void)
{
        return calloc(1, sizeof(struct flow_peers));
}

static uint64_t id_of(const struct cluster_member *m)
{
        return hash_xxh64(m->id, strlen(m->id), 0);
}

static struct flow_peer *peer_of(struct node *n, const struct cluster_member *m)
{
        return &n->work->peers->of[id_of(m) % PEERS];
}

static unsigned level_of(struct flow_peer *p, const struct cluster_member *m)
{
        bool lasts = clock_mono_coarse_ns() < p->until_ns && p->heard_ns <= p->since_ns;
        return lasts && p->id == id_of(m) ? p->level : 0;
}

static void set_level(struct flow_peer *p, const struct cluster_member *m, unsigned level)
{
        p->id = id_of(m);
        p->level = level;
        p->since_ns = clock_mono_coarse_ns();
        p->until_ns = p->since_ns + REMEMBER_NS;
}

bool flow__is_avoided(struct node *n, const struct cluster_member *m)
{
        return level_of(peer_of(n, m), m) > 0;
}

void flow__avoid(struct node *n, const struct cluster_member *m)
{
        set_level(peer_of(n, m), m, LEVEL_FAILED);
}

struct flow_peer *flow_transfer_begin(struct node *n, const struct cluster_member *from)
{
        struct flow_peer *p = peer_of(n, from);
        p->load += TRANSFER_LOAD;
        return p;
}

void flow_transfer_end(struct flow_peer *p)
{
        if (p == NULL)
                return;
        p->load -= TRANSFER_LOAD;
        p->heard_ns = clock_mono_coarse_ns();
}

/* ---- the candidates ---- */

/* Lists the other holders, beginning with the one at `first`. The owner is at 0. */
static void list_holders(struct node *n, const struct snapshot *s, const struct bucket *b,
                         uint64_t digest, uint64_t first, struct flow_choice *ret)
{
        const struct cluster_member *self = snapshot_member(s, str_of(s->member_id));
        struct holders h = flow__is_replicated(s, b) ? flow__holders(&s->placement, b, digest)
                                                     : (struct holders){ 0 };
        *ret = (struct flow_choice){ .node = n, .first_patience_ns = PATIENCE_NS };
        for (unsigned i = 0; i < h.n; i++) {
                unsigned k = (unsigned)((first + i) % h.n);
                const struct cluster_member *m =
                        snapshot_member(s, str_of(s->placement.ids[h.at[k]]));
                if (m == NULL || !m->up || m == self)
                        continue;
                bool near = self != NULL && self->label[0] != '\0' &&
                            strcmp(self->label, m->label) == 0;
                ret->all[ret->n++] = (struct flow_candidate){
                        .member = m, .peer = peer_of(n, m), .owner = k == 0, .near = near
                };
        }
}

void flow_choice_begin(struct node *n, const struct snapshot *s, const struct bucket *b,
                       uint64_t digest, enum flow_preference preference, struct flow_choice *ret)
{
        list_holders(n, s, b, digest, preference == PREFER_OTHERS ? 1 : 0, ret);
        ret->by_load = preference == PREFER_NEAR;
}

void flow__choice_of_block(struct node *n, const struct snapshot *s, const struct bucket *b,
                           uint64_t digest, uint64_t turn, struct flow_choice *ret)
{
        list_holders(n, s, b, digest, turn, ret);
        ret->by_load = ret->evenly = true;
}

/* A read often comes to another holder because the owner has failed, so the owner is last where one other call suffices. */
void flow__choice_of_witness(struct node *n, const struct snapshot *s, const struct bucket *b,
                             uint64_t digest, struct flow_choice *ret)
{
        list_holders(n, s, b, digest, bucket_copies(&b->props) == 3 ? 1 : 0, ret);
        ret->first_patience_ns = QUESTION_PATIENCE_NS;
        ret->without_fallback = true;
}

static unsigned level_in_read(const struct flow_candidate *x)
{
        return MAX(level_of(x->peer, x->member), x->timeouts);
}

/* Whether x, which comes later in the order, is chosen all the same. An object that always comes from its owner is cached
 * only once, so a small difference of load does not count. */
static bool is_better(const struct flow_choice *c, const struct flow_candidate *x,
                      const struct flow_candidate *best)
{
        unsigned level = level_in_read(x), best_level = level_in_read(best), load = x->peer->load;
        if (level != best_level || !c->by_load)
                return level < best_level;
        if (x->near != best->near)
                return x->near;
        return (c->evenly ? load : load + load / 2 + TRANSFER_LOAD) < best->peer->load;
}

static struct flow_candidate *best_of(struct flow_choice *c)
{
        struct flow_candidate *best = NULL;
        bool has_others = false;
        for (struct flow_candidate *x = c->all; x < c->all + c->n; x++) {
                if (x->used)
                        continue;
                has_others |= !x->owner;
                if (best == NULL || is_better(c, x, best))
                        best = x;
        }
        return has_others || c->without_fallback ? best : NULL;
}

const struct cluster_member *flow__choice_peek(struct flow_choice *c)
{
        const struct flow_candidate *x = best_of(c);
        return x != NULL ? x->member : NULL;
}

/* ---- one call ---- */

const struct cluster_member *flow_choice_next(struct flow_choice *c)
{
        ASSERT(c->current == NULL);
        c->current = best_of(c);
        if (c->current == NULL)
                return NULL;
        c->level = level_in_read(c->current);
        c->began_ns = clock_mono_coarse_ns();
        c->timed_out = false;
        c->current->peer->load++;
        return c->current->member;
}

/* A target that serves other reads meanwhile gets longer, because a full network card delays and drops packets. */
static bool has_waited_enough(void *choice, int64_t waited_ns)
{
        struct flow_choice *c = choice;
        int64_t patience = c->first_patience_ns << 2 * c->level;
        bool is_silent = clock_mono_coarse_ns() - c->current->peer->heard_ns >= patience;
        c->timed_out = waited_ns >= (is_silent ? patience : 4 * patience);
        return c->timed_out;
}

void flow_choice_watch(struct flow_choice *c, struct rpc_request *rq)
{
        if (c->without_fallback)
                rq->deadline_ns = clock_mono_ns() + WITNESS_WAIT_NS;
        if (c->level >= LEVEL_UNLIMITED)
                return;
        rq->gives_up = has_waited_enough;
        rq->gives_up_arg = c;
}

/* Threads may overwrite each other's samples. */
static void add_sample(struct flow_peer *p, int64_t took_ns)
{
        p->usual_ns = p->usual_ns + (took_ns - p->usual_ns) / (int64_t)SAMPLES_MIN;
        if (p->samples < SAMPLES_MIN)
                p->samples++;
}

/* This response must be late too, so that a target that has recovered is used again at once. */
static bool is_outlier(const struct flow_choice *c, const struct flow_candidate *x, int64_t took_ns)
{
        int64_t delay = MIN(took_ns, (int64_t)x->peer->usual_ns);
        for (const struct flow_candidate *other = c->all; other < c->all + c->n; other++)
                if (other != x && (other->peer->samples < SAMPLES_MIN ||
                                   delay < SLOWER_TIMES * other->peer->usual_ns + SLOWER_BY_NS))
                        return false;
        return c->n > 1 && x->peer->samples >= SAMPLES_MIN;
}

void flow_choice_done(struct flow_choice *c, bool responded)
{
        struct flow_candidate *x = c->current;
        int64_t took_ns = clock_mono_coarse_ns() - c->began_ns;
        c->current = NULL;
        x->peer->load--;
        x->used = !c->timed_out;
        if (responded)
                x->peer->heard_ns = c->began_ns + took_ns;
        if (c->timed_out) {
                x->timeouts = c->level + 1;
                set_level(x->peer, x->member, x->timeouts);
        } else if (!responded) {
                set_level(x->peer, x->member, LEVEL_FAILED);
        } else if (c->level > 0 && took_ns > c->first_patience_ns) {
                set_level(x->peer, x->member, MIN(c->level, (unsigned)LEVEL_UNLIMITED));
        } else if (c->by_load && x->peer->load < TRANSFER_LOAD) { /* or this node delays it */
                add_sample(x->peer, took_ns);
                if (is_outlier(c, x, took_ns)) {
                        set_level(x->peer, x->member, 1);
                        x->peer->since_ns = INT64_MAX;
                }
        }
}

bool flow__has_gone_silent(struct node *n, const struct cluster_member *m, int64_t waited_ns)
{
        struct rpc_peer peer = cluster_peer_of(m);
        if (waited_ns < PATIENCE_NS / 2)
                return false;
        AUTO_ERR struct err *e = rpc_call(cluster_rpc(n->cluster), &peer, "GET", "/data/probe",
                                          STR_NONE, clock_mono_ns() + PATIENCE_NS, 64, NULL);
        return err_code(e) == ERR_TIMEOUT;
}

/* ---- at an owner, for a client that can be redirected ---- */

bool flow_is_busy(struct node *n)
{
        return net_load() >= BUSY_LOAD &&
               clock_mono_coarse_ns() >= n->work->peers->balanced_until_ns;
}

const struct cluster_member *flow_less_busy_holder(struct node *n, const struct snapshot *s,
                                                   const struct bucket *b, uint64_t digest)
{
        struct rpc_fan calls[BUCKET_COPIES_MAX];
        const struct cluster_member *called[BUCKET_COPIES_MAX], *best = NULL;
        struct flow_choice c;
        unsigned count = 0;
        list_holders(n, s, b, digest, 0, &c);
        for (const struct flow_candidate *x = c.all; x < c.all + c.n; x++) {
                if (level_in_read(x) > 0)
                        continue;
                calls[count] =
                        (struct rpc_fan){ .peer = cluster_peer_of(x->member),
                                          .rq = { .method = "GET", .target = STR("/data/probe") } };
                called[count++] = x->member;
        }
        rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + PATIENCE_NS);
        /* An object that always comes from its owner is cached only once, so a small difference does not count. */
        uint64_t limit = (2 * (uint64_t)net_load() + 2) / 3, load;
        for (unsigned i = 0; i < count; i++) {
                if (calls[i].err != NULL) {
                        set_level(peer_of(n, called[i]), called[i], 1);
                } else if (str_u64(buf_str(&calls[i].body), &load) && load < limit) {
                        best = called[i];
                        limit = load;
                }
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        if (best == NULL)
                n->work->peers->balanced_until_ns = clock_mono_coarse_ns() + BALANCED_NS;
        return best;
}

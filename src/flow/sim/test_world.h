/* flow/sim/test_world.h: a simulated cluster for replica_test.c.
 *
 * Five targets run the real flow and store in one process. The control plane is a model around the real
 * rules of epochs: each target has its own, possibly old, snapshot, and acts only with a lease. Only one
 * thread runs product code at a time, so a seed repeats a run. Calls between targets are the points at
 * which other things happen (world_interleave); they can be lost, lose their response, or arrive again
 * much later. Time is virtual, and the targets' clocks differ by seconds. */
#ifndef ORLOP_FLOW_SIM_TEST_WORLD_H
#define ORLOP_FLOW_SIM_TEST_WORLD_H

#include <stdatomic.h>
#include <stdio.h>
#include <unistd.h>

#include "cluster/gateway.h"
#include "cluster/rules/epochs.h"
#include "flow/layout/join.h"
#include "flow/layout/routes.h"
#include "flow/list/merge.h"
#include "flow/migrate/convert.h"
#include "flow/object/upload_finished.h"
#include "flow/own/ask.h"
#include "flow/own/claim.h"
#include "flow/own/owner.h"
#include "flow/own/pins.h"
#include "flow/own/test_docs.h"
#include "flow/repair/pass.h"
#include "flow/repair/peers.h"
#include "flow/replica/chain.h"
#include "flow/replica/extend.h"
#include "flow/replica/ranges.h"
#include "flow/replica/routes.h"
#include "flow/replica/shared.h"
#include "flow/replica/stage.h"
#include "store/put_group.h"
#include "flow/single/corrupt.h"
#include "flow/write/calls.h"
#include "meta/placement.h"
#include "meta/upload_key.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/sock.h"
#include "os/thread.h"
#include "store/names.h"
#include "store/slices.h"
#include "store/space.h"

enum { TARGETS = 5, STORES = TARGETS + 2, SMALL_MAX = 64, LATE_MAX = 8, ROUTES_MAX = 64 };

struct view {
        struct snapshot pub; /* first */
        atomic_uint refs;
        struct bucket bucket, uploads;
        struct cluster_node nodes[TARGETS];
        struct cluster_member members[TARGETS];
        struct placement earlier[EPOCHS_EARLIER_HARD];
        struct {
                char ids[TARGETS][NODE_ID_MAX + 1];
                uint64_t digests[TARGETS];
                uint32_t weights[TARGETS];
                bool pending[TARGETS], departed[TARGETS], crashed[TARGETS];
        } sets[EPOCHS_EARLIER_HARD + 1];
};
struct cluster {
        struct node node;
        char id[8];
        struct view *view; /* under w.lock: the flow's own thread looks at it now and then */
        struct rpc_route routes[ROUTES_MAX];
        rpc_handler_fn *handlers[ROUTES_MAX];
        struct rpc_server *rpc;
        struct http_server *server;
        uint16_t port;
        bool member, up, running; /* in the cluster; not declared down; the process is alive */
        bool drained; /* in maintenance: it has a lease, but no place in the placement */
        bool doubtful, full;
        bool admits_nothing; /* not even the writes of clients */
        uint32_t weight; /* 0: no target has one */
        bool crashed;    /* and has not been started again */
        uint64_t since;  /* the epoch with which it came back */
        struct repair_backlog backlog; /* of a rebalance that has left something */
        unsigned busy;   /* requests in progress: it cannot restart before they have ended */
};
struct late_call {
        struct cluster *to;
        struct buf target, body;
};
struct transit {
        struct cluster *from, *to;
        struct rpc_request rq;
        bool virtual_time;
};
static struct {
        struct cluster t[TARGETS];
        struct store *stores[STORES];
        int64_t skew[STORES];
        unsigned stores_used;
        struct mutex lock;
        struct epochs epochs;
        uint64_t open_epoch, random;
        _Atomic uint64_t ids;
        struct bucket bucket;
        struct bucket uploads; /* the system bucket for its uploads; bid 0: there is none */
        struct config *config;
        unsigned level; /* the cluster's feature level */
        _Atomic int64_t elapsed; /* virtual */
        struct cluster *caller;
        struct cluster *sick;   /* null: none */
        struct cluster *behind; /* it keeps its lease and hears of no new epoch; null: none */
        enum { READS_FAIL, WRITES_FAIL, SLOW, HUNG, SICKNESSES } sickness;
        unsigned loss_pct;                          /* of calls */
        bool (*intercept)(const struct transit *t); /* if set, says which further calls are lost */
        bool cut_next;                 /* it may also set this for a stream that begins, */
        struct http_reply *cut;        /* which then breaks before its end */
        void (*during_response)(void); /* if set, runs once while the next response is in transit */
        struct late_call late[LATE_MAX];
        struct pool *pool;
        struct rpc_client *client;
        char root[128];
} w;
static _Thread_local bool scheduling;   /* this is the main thread */
static _Thread_local bool virtual_time; /* this thread runs a request of a client */
static _Thread_local bool handling;     /* this thread handles a call of another target */
static _Thread_local bool receiving;    /* it is an upload, which runs beside the schedule */
static _Thread_local int64_t waited_ns; /* by that handler */
static _Thread_local bool
        in_list; /* this thread's calls belong to a list, which may be reading ahead */

/* The test's: something else happens while a call is in transit, and while a request waits. */
static void world_interleave(void);
static void world_waiting(void);
/* Now and then, much happens. */
static void world_stall(void);
/* The same just before a target takes a name's lock, when a write's slices exist but its record does not. */
static void world_before_lock(struct cluster *c);

static unsigned rnd(unsigned n)
{
        return (unsigned)(hash_mix(w.random += UINT64_C(0x9e3779b97f4a7c15)) % n);
}

/* ---- the control plane ---- */

static struct placement placement_of(struct view *v, unsigned at, const struct epoch_set *set)
{
        for (unsigned i = 0; i < set->n; i++) {
                memcpy(v->sets[at].ids[i], set->targets[i].id, sizeof(set->targets[i].id));
                v->sets[at].digests[i] = placement_digest(str_of(set->targets[i].id));
                v->sets[at].weights[i] = set->targets[i].weight;
                v->sets[at].pending[i] = set->targets[i].pending;
                v->sets[at].departed[i] = set->targets[i].departed;
                v->sets[at].crashed[i] = set->targets[i].crashed;
        }
        return (struct placement){ .epoch = set->epoch,
                                   .n = set->n,
                                   .digests = v->sets[at].digests,
                                   .ids = (const char(*)[NODE_ID_MAX + 1]) v->sets[at].ids,
                                   .pending = v->sets[at].pending,
                                   .departed = v->sets[at].departed,
                                   .crashed = v->sets[at].crashed,
                                   .weights = v->sets[at].weights[0] != 0 ? v->sets[at].weights
                                                                          : NULL };
}

static bool is_gateway(const struct cluster *c)
{
        return c->node.store == NULL;
}

static struct view *view_of(const struct cluster *self)
{
        struct view *v = calloc(1, sizeof(*v));
        ASSERT(v != NULL);
        struct snapshot *s = &v->pub;
        v->refs = 1;
        v->bucket = w.bucket;
        v->uploads = w.uploads;
        *s = (struct snapshot){ .uuid = "uuid",
                                .config = w.config,
                                .nodes = v->nodes,
                                .members = v->members,
                                .feature_level = w.level,
                                .bucket_count = w.uploads.bid != 0 ? 2 : 1,
                                .member_id = is_gateway(self) ? GATEWAY_ID_PREFIX "1" : self->id,
                                .earlier = v->earlier,
                                .earlier_count = w.epochs.earlier_count,
                                .tombstones = w.epochs.earlier_count > 0 };
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                if (!c->member && (c != self || is_gateway(c)))
                        continue;
                struct cluster_member *m = &v->members[s->member_count++];
                struct cluster_node *n = &v->nodes[s->node_count++];
                *m = (struct cluster_member){ .port = c->port,
                                              .up = c->up,
                                              .target_flags = c->drained ? NODE_MAINTENANCE : 0 };
                *n = (struct cluster_node){ .target = true };
                char *ids[] = { m->id, m->target, n->id, n->member };
                for (size_t i = 0; i < ARRAY_LEN(ids); i++)
                        memcpy(ids[i], c->id, sizeof(c->id));
                if (c == self)
                        s->target = n;
        }
        s->placement = placement_of(v, 0, &w.epochs.current);
        for (unsigned i = 0; i < s->earlier_count; i++)
                v->earlier[i] = placement_of(v, i + 1, &w.epochs.earlier[i]);
        return v;
}

static void world_set_replicated(struct cluster *c)
{
        const uint64_t bids[] = { w.bucket.bid, w.uploads.bid };
        ASSERT(store_set_replicated(c->node.store, bids,
                                    w.uploads.bid != 0 ? 2 : w.bucket.props.redundancy > 1) ==
               NULL);
}

/* The target hears of the newest state. The epoch opens when all that are up have heard of it. */
static void world_inform(struct cluster *c)
{
        struct view *next = view_of(c);
        mutex_lock(&w.lock);
        struct view *old = c->view;
        c->view = next;
        mutex_unlock(&w.lock);
        cluster_unpin(old != NULL ? &old->pub : NULL);
        if (is_gateway(c))
                return;
        store_set_epoch(c->node.store, next->pub.placement.epoch);
        world_set_replicated(c);
        for (const struct cluster *x = w.t; x < w.t + TARGETS; x++)
                if (x->member && x->up &&
                    (x->view == NULL || x->view->pub.placement.epoch < w.epochs.current.epoch))
                        return;
        w.open_epoch = w.epochs.current.epoch;
}

/* As in the product, a target that was removed as lost stays pending while others are down. */
static void world_give_up_removed(void)
{
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member && !c->up && cluster__epochs_pending(&w.epochs, c->id))
                        return;
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (!c->member)
                        (void)cluster__epochs_strike(&w.epochs, c->id);
}

/* Begins an epoch with the members that are in service. */
static void world_place(void)
{
        const char *ids[TARGETS];
        uint32_t weights[TARGETS];
        unsigned n = 0;
        bool changed;
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->member && c->up && !c->drained) {
                        weights[n] = c->weight;
                        ids[n++] = c->id;
                }
        ASSERT((w.epochs.current.epoch == 0
                        ? cluster__epochs_first(&w.epochs, ids, n)
                        : cluster__epochs_change(&w.epochs, ids, n, NULL, weights, true,
                                                 &changed)) == NULL);
        world_give_up_removed();
}

static void world_inform_all(void)
{
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if ((is_gateway(c) || (c->member && c->up)) && c->running && c != w.behind)
                        world_inform(c);
}

const struct snapshot *cluster_pin(struct cluster *c)
{
        LOCK_SCOPE(&w.lock);
        return snapshot_ref(&c->view->pub);
}

const struct snapshot *snapshot_ref(const struct snapshot *s)
{
        atomic_fetch_add(&CONTAINER_OF(s, struct view, pub)->refs, 1);
        return s;
}

void cluster_unpin(const struct snapshot *s)
{
        if (s != NULL && atomic_fetch_sub(&CONTAINER_OF(s, struct view, pub)->refs, 1) == 1)
                free(CONTAINER_OF(s, struct view, pub));
}

bool cluster_has_lease(struct cluster *c, int64_t now_mono_ns)
{
        (void)now_mono_ns;
        return c->member && c->up && c->running && c->view->pub.placement.epoch >= c->since;
}

bool cluster_has_unrecorded_crash(struct cluster *c)
{
        return c->view->pub.placement.epoch < c->since;
}

bool cluster_is_ending(struct cluster *c)
{
        return !c->running;
}

int64_t cluster_time_ns(struct cluster *c)
{
        (void)c;
        return 1000 * NS_PER_SEC + atomic_load(&w.elapsed);
}

uint64_t cluster_open_epoch(struct cluster *c)
{
        return MIN(w.open_epoch, c->view->pub.placement.epoch);
}

/* No call is made inside a gate, so a gate is always empty when an epoch changes. */
bool cluster_gate_enter(struct cluster *c, uint64_t epoch, struct gate_pass *ret)
{
        ret->slot = 0;
        return cluster_has_lease(c, 0) && c->view->pub.placement.epoch == epoch;
}

void cluster_gate_leave(struct cluster *c, struct gate_pass pass)
{
        (void)c, (void)pass;
}

struct err *cluster_wait_open(struct cluster *c, uint64_t epoch, int64_t deadline_mono_ns)
{
        (void)deadline_mono_ns;
        if (cluster_open_epoch(c) < epoch)
                world_waiting();
        return cluster_open_epoch(c) >= epoch ? NULL
                                              : err_new(ERR_UNAVAILABLE, "the epoch is not open");
}

struct err *cluster_sync(struct cluster *c, int64_t deadline_mono_ns)
{
        (void)c, (void)deadline_mono_ns;
        return err_static(ERR_UNAVAILABLE);
}

/* The product asks for this right before each call, which tells the network who calls. */
struct rpc_client *cluster_rpc(struct cluster *c)
{
        if (!in_list)
                w.caller = c;
        return w.client;
}

struct rpc_peer cluster_peer_of(const struct cluster_member *m)
{
        return (struct rpc_peer){ .host = "127.0.0.1", .port = m->port };
}

const struct bucket *snapshot_bucket_at(const struct snapshot *s, size_t i)
{
        return i == 0 ? &((const struct view *)s)->bucket : &((const struct view *)s)->uploads;
}

const struct bucket *snapshot_bucket_by_id(const struct snapshot *s, uint64_t bid)
{
        for (size_t i = 0; i < s->bucket_count; i++)
                if (snapshot_bucket_at(s, i)->bid == bid)
                        return snapshot_bucket_at(s, i);
        return NULL;
}

const struct bucket *snapshot_bucket(const struct snapshot *s, const struct bck *bck)
{
        (void)bck;
        return snapshot_bucket_at(s, 0);
}

const struct cluster_node *snapshot_node(const struct snapshot *s, struct str id)
{
        for (unsigned i = 0; i < s->node_count; i++)
                if (str_eq(str_of(s->nodes[i].id), id))
                        return &s->nodes[i];
        return NULL;
}

/* ---- what the linker redirects here (CMakeLists.txt) ---- */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
#define WRAPPED(type, name, parameters)                                                            \
        type __real_##name parameters;                                                             \
        type __wrap_##name parameters;                                                             \
        type __wrap_##name parameters

WRAPPED(int64_t, clock_mono_ns, (void))
{
        return virtual_time ? atomic_load(&w.elapsed) : __real_clock_mono_ns() + waited_ns;
}

/* Grants of space expire by this clock, and their renewal is a call. */
WRAPPED(int64_t, clock_mono_coarse_ns, (void))
{
        return atomic_load(&w.elapsed);
}

WRAPPED(void, clock_sleep_ns, (int64_t ns))
{
        if (!virtual_time) {
                waited_ns += handling ? 3 * NS_PER_SEC : 0;
                __real_clock_sleep_ns(MIN(ns, NS_PER_MS / 10));
                return;
        }
        atomic_fetch_add(&w.elapsed, 3 * NS_PER_SEC);
        world_waiting();
}

/* The request that has the lock is further up the stack, so it cannot end while this one waits. */
WRAPPED(struct err *, flow__claim,
        (struct node * n, uint64_t bid, struct str name, int64_t deadline, struct flow_claim *ret))
{
        (void)deadline;
        world_before_lock(n->cluster);
        if (flow__try_claim(n, bid, name, ret))
                return NULL;
        atomic_fetch_add(&w.elapsed, 3 * NS_PER_SEC);
        waited_ns += handling ? 3 * NS_PER_SEC : 0;
        return err_new(ERR_UNAVAILABLE, "the name is locked");
}

WRAPPED(struct err *, flow__placeholder_check_list,
        (struct node * n, uint64_t bid, struct str name, bool doubts))
{
        bool was_virtual = virtual_time;
        virtual_time = false;
        in_list = true;
        struct err *e = __real_flow__placeholder_check_list(n, bid, name, doubts);
        in_list = false;
        virtual_time = was_virtual;
        return e;
}

/* Slices are visited in the order of their layout ids. A store's own threads draw at any time, so they have another sequence. */
WRAPPED(uint64_t, random_u64, (void))
{
        static _Atomic uint64_t others;
        return hash_mix(scheduling || handling ? atomic_fetch_add(&w.ids, 1)
                                               : ~atomic_fetch_add(&others, 1));
}

/* The ids of a target's disks decide which of them gets a name. */
WRAPPED(void, random_id, (char *out, size_t len))
{
        for (size_t i = 0; i < len; i++)
                out[i] = (char)('a' + __wrap_random_u64() % 26);
        out[len] = '\0';
}

WRAPPED(struct store_lack, store_lacks, (const struct store *s))
{
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->node.store == s && c->doubtful)
                        return (struct store_lack){ .losses = 1 };
        return __real_store_lacks(s);
}

WRAPPED(bool, store_home_survives, (struct store * s, const struct obj_key *key))
{
        for (const struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->node.store == s && c->doubtful)
                        return false;
        return __real_store_home_survives(s, key);
}

/* A gateway has no store that could tell. */
WRAPPED(uint64_t, flow__small_max, (const struct node *n))
{
        (void)n;
        return SMALL_MAX;
}

/* Null while the store is not in use. */
static struct cluster *target_with(const struct store *s)
{
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                if (c->node.store == s)
                        return c;
        return NULL;
}

static bool is_sick(const struct cluster *c, unsigned sickness)
{
        return w.sick != NULL && w.sick == c && w.sickness == sickness;
}

WRAPPED(struct err *, store_doubt, (struct store * s))
{
        target_with(s)->doubtful = true;
        return NULL;
}

static struct err *no_space(void)
{
        return err_new(ERR_NO_SPACE, "the disk is full");
}

WRAPPED(struct err *, store_put_begin,
        (struct store * s, const struct obj_key *key, int64_t size, enum space_purpose purpose,
         struct put **ret))
{
        return !receiving && target_with(s)->full ? no_space()
                                                  : __real_store_put_begin(s, key, size, purpose, ret);
}

/* Clients still get a grant, as if the disk had filled just afterwards, so that their writes meet a full holder. */
WRAPPED(struct err *, store_admit,
        (struct store * s, const struct obj_key *key, uint64_t size, enum space_purpose purpose))
{
        return (purpose == SPACE_FOR_REPAIR && target_with(s)->full) || target_with(s)->admits_nothing
                       ? no_space()
                       : __real_store_admit(s, key, size, purpose);
}

/* This write is not synced, so a crash may undo it. */
WRAPPED(struct err *, store_name_confirm,
        (struct store * s, const struct obj_key *key, struct revision r, uint64_t epoch))
{
        return rnd(100) < w.loss_pct ? NULL : __real_store_name_confirm(s, key, r, epoch);
}

/* Pins are sent and ended by a thread of their own. Without them, a read of replaced data may fail. */
WRAPPED(void, flow__pin,
        (struct node * n, struct flow_pin *pin, uint64_t id, const struct cluster_member *at))
{
        (void)n, (void)pin, (void)id, (void)at;
}

WRAPPED(void, flow__pins_retain, (struct node * n, struct content *c))
{
        (void)n, (void)c;
}

/* The schedule does their work. They would run beside it if a seed took long in real time. */
WRAPPED(struct err *, task_start,
        (struct task * t, const char *name, int64_t every_ns, task_step_fn *fn, void *arg))
{
        static const char *const periodic[] = { "expiry",      "tombstones",     "copy-repair",
                                                "slice-sweep", "upload-sweep",   "space-grants",
                                                "lost-chunks", "bucket-changes", "access-times",
                                                "fence" };
        for (size_t i = 0; i < ARRAY_LEN(periodic); i++)
                if (strcmp(name, periodic[i]) == 0)
                        return NULL;
        return __real_task_start(t, name, every_ns, fn, arg);
}

static bool is_commit(const struct rpc_request *rq)
{
        return str_starts(rq->target, STR("/data/stream/commit"));
}

static struct err *unreachable_error(void)
{
        return err_new(ERR_UNAVAILABLE, "the network lost a message");
}

static void keep_for_later(struct cluster *to, const struct rpc_request *rq)
{
        struct late_call *late = &w.late[rnd(LATE_MAX)];
        late->to = to;
        buf_clear(&late->target);
        buf_clear(&late->body);
        buf_adds(&late->target, rq->target);
        buf_adds(&late->body, rq->body);
}

/* Whether the request arrives. If it does, transit_end() follows the real call. */
static bool transit_begin(struct transit *t, struct cluster *from, const struct rpc_peer *peer,
                          const struct rpc_request *rq)
{
        *t = (struct transit){ .from = from, .to = w.t, .rq = *rq, .virtual_time = virtual_time };
        while (t->to->port != peer->port)
                t->to++;
        t->rq.deadline_ns = 0; /* after a timeout, two threads would run at once */
        t->rq.gives_up = NULL;
        t->rq.idle_timeout_ns = 600 * NS_PER_SEC;
        if (!receiving) /* a holder in a chain has an open put */
                world_interleave();
        w.caller = from;
        if (!from->running || (w.intercept != NULL && w.intercept(t)))
                return false;
        if (w.loss_pct > 0 &&
            (is_commit(rq) || str_starts(rq->target, STR("/data/replica/update"))) && rnd(3) == 0)
                keep_for_later(t->to, rq);
        if (is_sick(t->to, SLOW) || is_sick(t->to, HUNG))
                atomic_fetch_add(&w.elapsed, 2 * NS_PER_SEC);
        if (!t->to->running || is_sick(t->to, HUNG) || rnd(100) < w.loss_pct)
                return false;
        t->to->busy++;
        virtual_time = false;
        return true;
}

/* Whether the response arrives. */
static bool transit_end(struct transit *t)
{
        virtual_time = t->virtual_time;
        t->to->busy--;
        w.caller = t->from;
        return t->to->running && t->from->running && rnd(100) >= w.loss_pct;
}

WRAPPED(struct err *, rpc_call_with,
        (struct rpc_client * c, const struct rpc_peer *peer, const struct rpc_request *rq,
         struct buf *b))
{
        struct transit t;
        if (!transit_begin(&t, w.caller, peer, rq))
                return unreachable_error();
        struct err *e = __real_rpc_call_with(c, peer, &t.rq, b);
        if (!transit_end(&t))
                return err_first(unreachable_error(), e);
        void (*once)(void) = w.during_response;
        w.during_response = NULL;
        if (once != NULL)
                once();
        world_stall();
        w.caller = t.from;
        return e;
}

WRAPPED(struct err *, rpc_call,
        (struct rpc_client * c, const struct rpc_peer *peer, const char *method, const char *target,
         struct str body, int64_t deadline_ns, size_t max, struct buf *b))
{
        (void)deadline_ns;
        struct rpc_request rq = {
                .method = method, .target = str_of(target), .body = body, .max = max
        };
        return __wrap_rpc_call_with(c, peer, &rq, b);
}

/* One thread does all the work, so that the seed alone decides the order of its calls. */
WRAPPED(void, crew_run, (const char *name, unsigned n, void (*fn)(void *arg), void *arg))
{
        (void)name, (void)n;
        fn(arg);
}

WRAPPED(void, rpc_fanout,
        (struct rpc_client * c, struct rpc_fan *calls, size_t n, int64_t deadline_ns))
{
        if (in_list ||
            (n > 0 && !virtual_time && str_starts(calls[0].rq.target, STR("/data/list")))) {
                __real_rpc_fanout(c, calls, n,
                                  deadline_ns); /* a list reads ahead, on a thread of its own */
                return;
        }
        for (size_t i = 0, first = n > 0 ? rnd((unsigned)n) : 0; i < n; i++) {
                struct rpc_fan *call = &calls[(first + i) % n];
                call->err = __wrap_rpc_call_with(c, &call->peer, &call->rq, &call->body);
        }
}

typedef struct err *stream_fn(struct rpc_client *, const struct rpc_peer *,
                              const struct rpc_request *, struct http_reply **);

/* Nothing else happens while a stream is read, which takes real time only. */
static struct err *open_stream(stream_fn *real, struct rpc_client *c, const struct rpc_peer *peer,
                               const struct rpc_request *rq, struct http_reply **ret)
{
        struct transit t;
        if (!transit_begin(&t, w.caller, peer, rq))
                return unreachable_error();
        struct err *e = t.to->full && strcmp(rq->method, "POST") == 0 ? no_space()
                                                                      : real(c, peer, &t.rq, ret);
        (void)transit_end(&t);
        return e;
}

WRAPPED(struct err *, rpc_send,
        (struct rpc_client * c, const struct rpc_peer *peer, const struct rpc_request *rq,
         struct http_reply **ret))
{
        return open_stream(__real_rpc_send, c, peer, rq, ret);
}

/* It waits for the response, so that the receivers run one after the other. */
WRAPPED(struct err *, rpc_start,
        (struct rpc_client * c, const struct rpc_peer *peer, const struct rpc_request *rq,
         struct http_reply **ret))
{
        return open_stream(__real_rpc_send, c, peer, rq, ret);
}

WRAPPED(struct err *, rpc_begin,
        (struct rpc_client * c, const struct rpc_peer *peer, const struct rpc_request *rq,
         struct http_reply **ret))
{
        TRY(open_stream(__real_rpc_begin, c, peer, rq, ret));
        if (w.cut_next)
                w.cut = *ret;
        w.cut_next = false;
        return NULL;
}

/* A short body then leaves only in rpc_finish(), so its receivers run one after the other. */
WRAPPED(struct err *, http_client_end, (struct http_reply * r))
{
        (void)r;
        return NULL;
}

WRAPPED(struct err *, rpc_finish,
        (const struct rpc_peer *peer, struct http_reply *r, size_t max, struct buf *b))
{
        if (r != w.cut && (w.loss_pct == 0 || rnd(200) >= w.loss_pct))
                return __real_rpc_finish(peer, r, max, b);
        w.cut = NULL;
        http_reply_close(r);
        return unreachable_error();
}

/* An update or a commit that was sent earlier arrives, again or for the first time. */
static void deliver(const struct late_call *late)
{
        if (late->to == NULL || !late->to->running)
                return;
        struct rpc_peer peer = { .host = "127.0.0.1", .port = late->to->port };
        struct rpc_request rq = { .method = "PUT",
                                  .target = buf_str(&late->target),
                                  .body = buf_str(&late->body),
                                  .idle_timeout_ns = 600 * NS_PER_SEC };
        struct cluster *to = late->to;
        bool was_virtual = virtual_time;
        virtual_time = false;
        to->busy++;
        err_free(__real_rpc_call_with(w.client, &peer, &rq, NULL));
        to->busy--;
        virtual_time = was_virtual;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* ---- life ---- */

static int64_t store_time(void *skew)
{
        return cluster_time_ns(NULL) + *(const int64_t *)skew;
}

static struct store *open_store_on(unsigned i, const char **paths, unsigned npaths)
{
        struct store *store = NULL;
        struct store_options o = { .paths = paths,
                                   .npaths = npaths,
                                   .cluster_uuid = "uuid",
                                   .target_id = "target",
                                   .node = i + 1,
                                   .small_max = SMALL_MAX,
                                   .cache_bytes = 1 << 20,
                                   .clock = { store_time, &w.skew[i] } };
        assert_ok(store_open(&o, &store));
        return store;
}

static void open_store(unsigned i)
{
        char dir[160];
        snprintf(dir, sizeof(dir), "%s/%u", w.root, i);
        w.stores[i] = open_store_on(i, (const char *[]){ dir }, 1);
}

/* Handlers run in real time, but their waits pass at once, so that they retry a fixed number of times. */
static struct err *handle(struct rpc_req *rq)
{
        const struct cluster *c = ((struct node *)rq->ctx)->cluster;
        handling = true;
        receiving = strcmp(rq->route->method, "POST") == 0;
        struct err *e = c->handlers[rq->route - c->routes](rq);
        handling = receiving = false;
        waited_ns = 0;
        return e;
}

static void open_target(struct cluster *c)
{
        const struct rpc_route *const tables[] = {
                flow__peer_routes,   flow__replica_routes,        flow__stage_routes,
                flow__layout_routes, flow__list_routes,           flow__coded_routes,
                flow__join_routes,   flow__chain_routes,          flow__write_id_routes,
                flow__range_routes,  flow__upload_finished_routes, flow__repair_routes,
                flow__extend_routes, flow__shared_routes,         flow__corrupt_routes
        };
        char address[64];
        struct str host;
        unsigned n = 0;
        snprintf(c->id, sizeof(c->id), "t%d", (int)(c - w.t));
        c->node.cluster = c;
        for (size_t i = 0; i < ARRAY_LEN(tables); i++)
                for (const struct rpc_route *r = tables[i]; r->method != NULL; r++) {
                        ASSERT(n + 1 < ROUTES_MAX);
                        c->handlers[n] = r->handle;
                        c->routes[n] = *r;
                        c->routes[n].handle = handle;
                        c->routes[n++].anonymous = true;
                }
        assert_ok(rpc_server_new(&c->rpc));
        assert_ok(rpc_server_add(c->rpc, c->routes, &c->node));
        struct http_listener l = { .address = "127.0.0.1:0",
                                   .internal = true,
                                   .app = rpc_server_app(c->rpc) };
        struct http_server_options o = {
                .listeners = &l, .nlisteners = 1, .loops = 1, .pool = w.pool, .app = *l.app
        };
        assert_ok(http_server_new(&o, &c->server));
        assert_ok(http_server_start(c->server));
        assert_ok(sock_split_address(str_of(http_server_address(c->server, 0, address)), &host,
                                     &c->port));
}

static int world_open(void **state)
{
        struct pool_limits limits = { { 8, 8, 8, 32, 32, 32 }, { 100, 100, 100, 100, 100, 100 } };
        const char *tmp = getenv("TMPDIR");
        (void)state;
        snprintf(w.root, sizeof(w.root), "%s/orlop-sim-XXXXXX",
                 tmp != NULL                     ? tmp
                 : access("/dev/shm", W_OK) == 0 ? "/dev/shm"
                                                 : "/tmp");
        assert_non_null(mkdtemp(w.root));
        scheduling = true;
        mutex_init(&w.lock, "world", RANK_LEAF);
        w.config = config_new();
        assert_ok(config_set(w.config, STR("redundancy.repair_delay"), STR("0s"),
                             CONFIG_SCOPE_CLUSTER, NULL));
        assert_ok(pool_new(&limits, &w.pool));
        assert_ok(rpc_client_new(&(struct rpc_client_options){ .pool = NULL }, &w.client));
        for (unsigned i = 0; i < STORES; i++)
                open_store(i);
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                open_target(c);
        return 0;
}

static int world_close(void **state)
{
        (void)state;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                http_server_stop(c->server, clock_mono_ns() + NS_PER_SEC);
                http_server_free(c->server);
                rpc_server_free(c->rpc);
                flow_backlog_fini(&c->backlog);
                flow_stop(&c->node);
                cluster_unpin(c->view != NULL ? &c->view->pub : NULL);
        }
        for (unsigned i = 0; i < STORES; i++)
                store_close(w.stores[i]);
        for (unsigned i = 0; i < LATE_MAX; i++) {
                buf_fini(&w.late[i].target);
                buf_fini(&w.late[i].body);
        }
        cluster__epochs_fini(&w.epochs);
        config_free(w.config);
        rpc_client_free(w.client);
        pool_free(w.pool);
        mutex_fini(&w.lock);
        assert_ok(file_remove_tree(AT_FDCWD, w.root));
        return 0;
}

/* A new cluster of so many members with an empty bucket, on the same stores. */
static void world_reset(uint64_t seed, unsigned members, unsigned copies, bool versions)
{
        atomic_fetch_add(&w.elapsed, 3600 * NS_PER_SEC);
        w.bucket = (struct bucket){ .bid = UINT64_C(1) << 63 | (seed % (UINT64_C(1) << 48) + 1),
                                    .bck = { .provider = PROVIDER_AIS } };
        snprintf(w.bucket.bck.name, sizeof(w.bucket.bck.name), "b%llu", (unsigned long long)seed);
        w.bucket.origin = w.bucket.bck;
        w.uploads = (struct bucket){ .bid = 0 };
        w.bucket.props.checksum.type = CKSUM_XXHASH2;
        w.bucket.props.redundancy = copies;
        str_copy(w.bucket.props.versions, sizeof(w.bucket.props.versions),
                 str_of(versions ? "enabled" : ""));
        atomic_store(&w.ids, seed << 32);
        w.loss_pct = 0;
        w.level = seed % 4 == 0 ? FEATURE_LEVEL_OLDEST : FEATURE_LEVEL;
        old_slices_are_outdated = false;
        w.stores_used = TARGETS;
        for (unsigned i = 0; i < STORES; i++)
                w.skew[i] = (int64_t)rnd(100) * NS_PER_SEC;
        for (unsigned i = 0; i < LATE_MAX; i++)
                w.late[i].to = NULL;
        cluster__epochs_fini(&w.epochs);
        for (unsigned i = 0; i < TARGETS; i++) {
                struct cluster *c = &w.t[i];
                flow_stop(&c->node);
                flow_backlog_fini(&c->backlog);
                c->node.store = w.stores[i];
                c->member = c->up = c->running = i < members;
                c->doubtful = c->drained = c->crashed = false;
                c->since = c->weight = 0;
        }
        world_place();
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++) {
                world_inform(c);
                assert_ok(flow_start(&c->node));
        }
        w.open_epoch = 1;
}

/* Turns a target that is no member into a trusted gateway, or back. */
static void world_set_gateway(struct cluster *c, bool gateway)
{
        flow_stop(&c->node);
        c->node.store = gateway ? NULL : w.stores[c - w.t];
        c->running = gateway;
        world_inform(c);
        assert_ok(flow_start(&c->node));
}

/* Creates the system bucket for uploads with the bucket's present redundancy. */
static void world_add_uploads(void)
{
        char text[24];
        w.uploads = w.bucket;
        w.uploads.bid += UINT64_C(1) << 49;
        w.uploads.props.versions[0] = '\0';
        snprintf(w.uploads.bck.name, sizeof(w.uploads.bck.name), UPLOADS_BUCKET_PREFIX "%s",
                 bucket_redundancy_text(&w.bucket.props, text));
        if (w.bucket.props.data_slices > 0)
                *strchr(w.uploads.bck.name, '+') = '-';
        w.uploads.origin = w.uploads.bck;
        for (struct cluster *c = w.t; c < w.t + TARGETS; c++)
                world_inform(c);
}

#endif

/* flow/own/test_cluster.h: the model of the control plane for owner_test.c. */
#ifndef ORLOP_FLOW_OWN_TEST_CLUSTER_H
#define ORLOP_FLOW_OWN_TEST_CLUSTER_H

struct fake_placement {
        char ids[TARGETS][NODE_ID_MAX + 1];
        uint64_t digests[TARGETS];
        bool pending[TARGETS];
        unsigned domains[TARGETS];
};
struct fake_snapshot {
        struct snapshot pub; /* first */
        _Atomic unsigned refs;
        struct cluster_node nodes[TARGETS];
        struct cluster_member members[TARGETS];
        struct placement earlier[CLUSTER_EARLIER_MAX];
        struct fake_placement lists[CLUSTER_EARLIER_MAX + 1];
};
struct cluster {
        struct mutex lock;
        struct cond drained;
        struct fake_snapshot *snap;
        uint64_t gate; /* epoch that may enter */
        unsigned inside;
        bool leased;
};
struct world_placement {
        uint64_t epoch;
        bool in[TARGETS], pending[TARGETS], labels;
        unsigned label[TARGETS];
};
struct peer {
        struct node node;
        struct cluster cluster;
        char dir[160], other_disk[176], id[32];
        struct rpc_route routes[ROUTES_MAX];
        struct rpc_server *rpc;
        struct http_server *server;
        uint16_t port;
        struct thread *pass; /* of rebalance, beside the operations */
        struct flow_moved moved;
        enum err_code pass_result;
};
static struct {
        struct peer peer[TARGETS];
        bool up[TARGETS];
        int64_t down_ns[TARGETS];
        struct world_placement now, earlier[CLUSTER_EARLIER_MAX];
        unsigned nearlier;
        bool tombstones, labels;
        unsigned label[TARGETS]; /* from the next epoch on */
        uint64_t settled_hlc, random;
        struct bucket bucket;
        char root[128];
        unsigned counts[10];
} w;
static _Atomic uint64_t open_epoch;
static struct pool *pool;
static struct rpc_client *client;

static struct fake_snapshot *fake_of(const struct snapshot *s)
{
        return (struct fake_snapshot *)(uintptr_t)s;
}

const struct snapshot *cluster_pin(struct cluster *c)
{
        LOCK_SCOPE(&c->lock);
        atomic_fetch_add(&c->snap->refs, 1);
        return &c->snap->pub;
}

const struct snapshot *snapshot_ref(const struct snapshot *s)
{
        atomic_fetch_add(&fake_of(s)->refs, 1);
        return s;
}

void cluster_unpin(const struct snapshot *s)
{
        if (s != NULL && atomic_fetch_sub(&fake_of(s)->refs, 1) == 1)
                free(fake_of(s));
}

bool cluster_has_lease(struct cluster *c, int64_t now)
{
        (void)now;
        LOCK_SCOPE(&c->lock);
        return c->leased;
}

bool cluster_is_ending(struct cluster *c)
{
        return c->gate == 0;
}

int64_t cluster_time_ns(struct cluster *c)
{
        return (void)c, clock_wall_ns();
}

uint64_t cluster_open_epoch(struct cluster *c)
{
        LOCK_SCOPE(&c->lock);
        return MIN(atomic_load(&open_epoch), c->gate);
}

bool cluster_gate_enter(struct cluster *c, uint64_t epoch, struct gate_pass *ret)
{
        LOCK_SCOPE(&c->lock);
        ret->slot = 0;
        if (!c->leased || c->gate != epoch)
                return false;
        c->inside++;
        return true;
}

void cluster_gate_leave(struct cluster *c, struct gate_pass pass)
{
        (void)pass;
        LOCK_SCOPE(&c->lock);
        ASSERT(c->inside > 0);
        if (--c->inside == 0)
                cond_broadcast(&c->drained);
}

/* Whoever waits opens it: all gates are drained when an epoch is published here. */
struct err *cluster_wait_open(struct cluster *c, uint64_t epoch, int64_t deadline)
{
        (void)deadline;
        LOCK_SCOPE(&c->lock);
        ASSERT(epoch <= c->gate);
        if (epoch > atomic_load(&open_epoch))
                atomic_store(&open_epoch, epoch);
        return NULL;
}

struct rpc_client *cluster_rpc(struct cluster *c)
{
        (void)c;
        return client;
}

/* Everything is known at once here. */
struct err *cluster_sync(struct cluster *c, int64_t deadline)
{
        return (void)c, (void)deadline, NULL;
}

const struct bucket *snapshot_bucket_by_id(const struct snapshot *s, uint64_t bid)
{
        (void)s;
        return bid == BID ? &w.bucket : NULL;
}

const struct bucket *snapshot_bucket_at(const struct snapshot *s, size_t i)
{
        return (void)s, (void)i, &w.bucket;
}

const struct bucket *snapshot_bucket(const struct snapshot *s, const struct bck *bck)
{
        return (void)s, (void)bck, &w.bucket;
}

const struct cluster_node *snapshot_node(const struct snapshot *s, struct str id)
{
        for (unsigned i = 0; i < s->node_count; i++)
                if (str_eq(str_of(s->nodes[i].id), id))
                        return &s->nodes[i];
        return NULL;
}

/* ---- snapshots of the world ---- */

static void fill_placement(struct fake_placement *f, const struct world_placement *p,
                           struct placement *ret)
{
        unsigned n = 0;
        for (unsigned i = 0; i < TARGETS; i++) {
                if (!p->in[i])
                        continue;
                memcpy(f->ids[n], w.peer[i].id, sizeof(w.peer[i].id));
                f->digests[n] = placement_digest(str_of(w.peer[i].id));
                f->domains[n] = p->label[i];
                f->pending[n++] = p->pending[i];
        }
        *ret = (struct placement){ p->epoch,
                                   0,
                                   n,
                                   (const char(*)[NODE_ID_MAX + 1]) f->ids,
                                   f->digests,
                                   f->pending,
                                   p->labels ? f->domains : NULL,
                                   NULL,
                                   NULL,
                                   NULL };
}

static struct fake_snapshot *snapshot_for(unsigned self)
{
        struct fake_snapshot *f = calloc(1, sizeof(*f));
        assert_non_null(f);
        f->refs = 1;
        for (unsigned i = 0; i < TARGETS; i++) {
                struct cluster_member *m = &f->members[i];
                struct cluster_node *n = &f->nodes[i];
                str_copy(m->target, sizeof(m->target),
                         str_of(w.peer[i].id)); /* id "": nobody has a certificate */
                str_copy(m->host, sizeof(m->host), STR("127.0.0.1"));
                m->port = w.peer[i].port;
                m->up = w.up[i];
                m->down_ns = w.down_ns[i];
                str_copy(n->id, sizeof(n->id), str_of(w.peer[i].id));
                str_copy(n->member, sizeof(n->member), str_of(w.peer[i].id));
                n->target = true;
                n->digest = placement_digest(str_of(n->id));
        }
        struct snapshot *s = &f->pub;
        fill_placement(&f->lists[0], &w.now, &s->placement);
        for (unsigned i = 0; i < w.nearlier; i++)
                fill_placement(&f->lists[i + 1], &w.earlier[i], &f->earlier[i]);
        s->earlier = f->earlier;
        s->earlier_count = w.nearlier;
        s->nodes = f->nodes;
        s->node_count = s->target_count = TARGETS;
        s->members = f->members;
        s->member_count = TARGETS;
        s->member_id = f->members[self].id;
        s->target = &f->nodes[self];
        s->tombstones = w.tombstones;
        s->settled_hlc = w.settled_hlc;
        s->bucket_count = 1;
        s->bmd_version = 1;
        s->uuid = "uuid";
        return f;
}

/* As the cluster does: the snapshot, the watchers, the gate closes and drains; the epoch opens when all have done so, or
 * some time later. */
static void publish(bool open)
{
        for (unsigned i = 0; i < TARGETS; i++) {
                struct cluster *c = &w.peer[i].cluster;
                if (!w.up[i])
                        continue; /* knows nothing of it until it is back */
                struct fake_snapshot *next = snapshot_for(i);
                mutex_lock(&c->lock);
                struct fake_snapshot *old = c->snap;
                c->snap = next;
                bool moved = c->gate != w.now.epoch;
                c->gate = w.now.epoch;
                while (moved && c->inside > 0)
                        cond_wait(&c->drained, &c->lock);
                mutex_unlock(&c->lock);
                if (w.peer[i].node.store != NULL)
                        flow_follow(&w.peer[i].node, old != NULL ? &old->pub : NULL, &next->pub);
                if (old != NULL)
                        cluster_unpin(&old->pub);
        }
        if (open)
                atomic_store(&open_epoch, w.now.epoch);
}

static uint64_t rnd(uint64_t n)
{
        w.random ^= w.random << 13;
        w.random ^= w.random >> 7;
        w.random ^= w.random << 17;
        return w.random % n;
}

static unsigned count_in(const struct world_placement *p)
{
        unsigned n = 0;
        for (unsigned i = 0; i < TARGETS; i++)
                n += p->in[i];
        return n;
}

/* The set of targets is now this one. */
static void new_epoch(const bool in[TARGETS])
{
        ASSERT(w.nearlier < CLUSTER_EARLIER_MAX);
        memmove(w.earlier + 1, w.earlier, w.nearlier * sizeof(w.earlier[0]));
        w.nearlier++;
        w.earlier[0] = w.now;
        memcpy(w.earlier[0].pending, w.now.in, sizeof(w.now.in));
        w.now.epoch++;
        memcpy(w.now.in, in, sizeof(w.now.in));
        w.now.labels = w.labels;
        memcpy(w.now.label, w.label, sizeof(w.now.label));
        w.tombstones = true;
        publish(rnd(2));
}

#endif

/* flow/own/pins.c: see pins.h and docs/format/layout.md. Each call replaces the caller's earlier list of ids. */
#include "flow/own/pins.h"

#include <sys/resource.h>

#include "flow/work.h"
#include "meta/placement.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/lane.h"
#include "os/limit.h"
#include "os/pool_groups.h"

#define RENEW_NS NS_PER_SEC
#define CALL_NS (2 * NS_PER_SEC)
#define LEASE_NS (60 * NS_PER_SEC)
#define LIST_MAX ((size_t)16 << 20)
#define RETAINED_MAX 1024u /* copies for each group of workers; each has a descriptor or memory */
#define LARGE ((uint64_t)4 << 20) /* its reader needs several calls */

struct lease {
        struct list link;
        char member[NODE_ID_MAX + 1];
        int64_t until_ns;
        size_t n;
        uint64_t ids[]; /* sorted */
};
struct waiting {
        struct list link;
        uint64_t id;
        int64_t until_ns; /* it also waits until then if it is not pinned */
        void (*release)(void *arg);
        void *arg;
};
/* A reader is in the shard of the lane that has pinned it, and waiting data in the shard of its id. */
struct shard {
        struct mutex lock; /* guards the lists */
        struct list readers, waiting;
        char gap[LANE_GAP];
};
struct flow_pins {
        struct task task;
        uint64_t told;     /* the task's: the targets that got ids in the last round */
        struct mutex lock; /* guards the leases */
        struct list leases;
        atomic_int room; /* for retained copies */
        int reserved;    /* of that room, for large ones */
        atomic_bool stopped;
        struct shard shards[LANES];
};

static struct shard *shard_of(struct flow_pins *p, uint64_t id)
{
        return &p->shards[hash_mix(id) % LANES];
}

static void run_soon(struct flow_pins *p)
{
        task_wake_at(&p->task, clock_mono_ns() + RENEW_NS);
}

/* ---- the target's side ---- */

static int by_id(const void *a, const void *b)
{
        return memcmp(a, b, sizeof(uint64_t));
}

static struct err *set_lease(struct flow_pins *p, const char *member, struct str ids)
{
        struct buf_reader in = buf_reader_of(ids);
        if (ids.n % sizeof(uint64_t) != 0)
                return err_new(ERR_MALFORMED, "a list of open versions is cut off");
        struct lease *l = malloc(sizeof(*l) + ids.n);
        if (l == NULL)
                return err_static(ERR_NO_MEMORY);
        *l = (struct lease){ .until_ns = clock_mono_ns() + LEASE_NS,
                             .n = ids.n / sizeof(uint64_t) };
        str_copy(l->member, sizeof(l->member), str_of(member));
        for (size_t i = 0; i < l->n; i++)
                l->ids[i] = buf_get_u64(&in);
        qsort(l->ids, l->n, sizeof(uint64_t), by_id);
        LOCK_SCOPE(&p->lock);
        LIST_FOREACH_SAFE (at, next, &p->leases) {
                struct lease *old = LIST_ENTRY(at, struct lease, link);
                if (old->n == 0 || old->until_ns < l->until_ns - LEASE_NS ||
                    strcmp(old->member, member) == 0) {
                        list_remove(at);
                        free(old);
                }
        }
        list_append(&p->leases, &l->link);
        return NULL;
}

static struct err *serve(struct rpc_req *rq)
{
        const struct node *n = rq->ctx;
        struct str ids;
        TRY(http_req_read_all(rq->http, LIST_MAX, &ids));
        TRY(set_lease(n->work->pins, rq->peer_id, ids));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__pin_routes[] = {
        { .method = "PUT", .path = "/data/pins", .cls = POOL_PEER, .handle = serve },
        { .method = NULL },
};

static bool is_pinned(struct flow_pins *p, uint64_t id, int64_t now)
{
        LOCK_SCOPE(&p->lock);
        LIST_FOREACH (at, &p->leases) {
                const struct lease *l = LIST_ENTRY(at, struct lease, link);
                if (now < l->until_ns && bsearch(&id, l->ids, l->n, sizeof(id), by_id) != NULL)
                        return true;
        }
        return false;
}

bool flow__is_pinned(struct node *n, uint64_t id)
{
        return is_pinned(n->work->pins, id, clock_mono_ns());
}

static bool add_locked(struct flow_pins *p, struct waiting item)
{
        struct waiting *w = p->stopped ? NULL : malloc(sizeof(*w));
        if (w == NULL)
                return false;
        *w = item;
        list_append(&shard_of(p, item.id)->waiting, &w->link);
        run_soon(p);
        return true;
}

bool flow__after_unpin(struct node *n, uint64_t id, void (*release)(void *arg), void *arg)
{
        LOCK_SCOPE(&shard_of(n->work->pins, id)->lock);
        return add_locked(n->work->pins,
                          (struct waiting){ .id = id, .release = release, .arg = arg });
}

bool flow__after_grace(struct node *n, uint64_t id, void (*release)(void *arg), void *arg)
{
        const struct waiting item = {
                .id = id, .until_ns = clock_mono_ns() + PIN_GRACE_NS, .release = release, .arg = arg
        };
        LOCK_SCOPE(&shard_of(n->work->pins, id)->lock);
        return add_locked(n->work->pins, item);
}

static int files_of(struct content *c)
{
        return (int)MAX(content_meta(c)->chunks, 1u);
}

void flow__pins_retain(struct node *n, struct content *c)
{
        struct flow_pins *p = n->work->pins;
        const struct waiting item = { .id = flow__pin_id(content_meta(c)->stamp),
                                      .until_ns = clock_mono_ns() + PIN_GRACE_NS,
                                      .release = content_release,
                                      .arg = c };
        struct shard *shard = shard_of(p, item.id);
        int files = files_of(c), needed = files + (content_meta(c)->size > LARGE ? 0 : p->reserved);
        LOCK_SCOPE(&shard->lock);
        LIST_FOREACH (at, &shard->waiting) {
                struct waiting *w = LIST_ENTRY(at, struct waiting, link);
                if (w->arg == c) { /* the readers of a hot object must not use up the budget */
                        w->until_ns = item.until_ns;
                        return;
                }
        }
        int room = atomic_load(&p->room);
        while (room >= needed && !atomic_compare_exchange_weak(&p->room, &room, room - files))
                continue;
        if (room < needed)
                limit_reached(LIMIT_RETAINED_COPIES);
        else if (add_locked(p, item))
                (void)content_ref(c);
        else
                atomic_fetch_add(&p->room, files);
}

struct content *flow__pins_retained(struct node *n, struct stamp stamp)
{
        struct shard *shard = shard_of(n->work->pins, flow__pin_id(stamp));
        LOCK_SCOPE(&shard->lock);
        LIST_FOREACH (at, &shard->waiting) {
                const struct waiting *w = LIST_ENTRY(at, struct waiting, link);
                if (w->release == content_release &&
                    stamp_cmp(content_meta(w->arg)->stamp, stamp) == 0)
                        return content_ref(w->arg);
        }
        return NULL;
}

static void release_shard(struct flow_pins *p, struct shard *shard, int64_t now)
{
        struct list due;
        list_init(&due);
        mutex_lock(&shard->lock);
        LIST_FOREACH_SAFE (at, next, &shard->waiting) {
                const struct waiting *w = LIST_ENTRY(at, struct waiting, link);
                if (now < w->until_ns || is_pinned(p, w->id, now))
                        continue;
                if (w->release == content_release)
                        atomic_fetch_add(&p->room, files_of(w->arg));
                list_remove(at);
                list_append(&due, at);
        }
        if (!list_empty(&shard->waiting) || !list_empty(&shard->readers) || p->told != 0)
                run_soon(p);
        mutex_unlock(&shard->lock);
        LIST_FOREACH_SAFE (at, next, &due) {
                struct waiting *w = LIST_ENTRY(at, struct waiting, link);
                w->release(w->arg);
                free(w);
        }
}

static void release_due(struct flow_pins *p, int64_t now)
{
        for (unsigned i = 0; i < LANES; i++)
                release_shard(p, &p->shards[i], now);
}

/* ---- the reader's side ---- */

static uint64_t bit_of(const char *target)
{
        return UINT64_C(1) << hash_xxh64(target, strlen(target), 0) % 64;
}

struct flow_pin_home flow__pin_home(const struct snapshot *s, const struct obj_key *key,
                                    unsigned slices)
{
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        if (b == NULL)
                return (struct flow_pin_home){ .width = 0 };
        return (struct flow_pin_home){ snapshot_digest(b, key->name),
                                       MAX(slices, bucket_copies(&b->props)) };
}

/* The targets that a rebalance can have given the data. */
static uint64_t homes_in(const struct snapshot *s, struct flow_pin_home home)
{
        uint64_t targets = home.width == 0 ? UINT64_MAX : 0;
        for (unsigned k = 0; k <= s->earlier_count; k++) {
                const struct placement *p = k == 0 ? &s->placement : &s->earlier[k - 1];
                unsigned at[PLACEMENT_SPREAD_MAX];
                unsigned n = placement_spread(p->digests, p->weights, p->domains, p->n, home.digest,
                                              home.width, at);
                for (unsigned i = 0; i < n; i++)
                        targets |= bit_of(p->ids[at[i]]);
        }
        return targets;
}

void flow__pin(struct node *n, struct flow_pin *pin, uint64_t id, const struct cluster_member *at)
{
        struct flow_pins *p = n->work->pins;
        uint64_t epoch = cluster_open_epoch(n->cluster);
        unsigned shard = pin->targets == 0 ? lane_self() : pin->shard;
        LOCK_SCOPE(&p->shards[shard].lock);
        if (pin->targets == 0) {
                *pin = (struct flow_pin){ .home = pin->home,
                                          .epoch = epoch,
                                          .since_ns = clock_mono_ns(),
                                          .shard = shard };
                list_append(&p->shards[shard].readers, &pin->link);
                run_soon(p);
        }
        pin->id = id;
        pin->targets |= bit_of(at->target);
}

void flow__unpin(struct node *n, struct flow_pin *pin)
{
        if (pin->targets == 0)
                return;
        LOCK_SCOPE(&n->work->pins->shards[pin->shard].lock);
        list_remove(&pin->link);
}

/* Appends the ids of the older readers, and returns their targets. */
static uint64_t collect(struct shard *shard, const struct snapshot *s, struct buf *ids)
{
        int64_t before = clock_mono_ns() - RENEW_NS / 2;
        uint64_t targets = 0;
        LOCK_SCOPE(&shard->lock);
        LIST_FOREACH (at, &shard->readers) {
                const struct flow_pin *pin = LIST_ENTRY(at, struct flow_pin, link);
                if (pin->since_ns > before)
                        break;
                buf_add_u64(ids, pin->id);
                targets |= pin->targets;
                if (pin->epoch != s->placement.epoch || s->earlier_count > 0)
                        targets |= homes_in(s, pin->home);
        }
        return targets;
}

/* A target that misses a call gets the next one. */
static struct err *renew(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count + 1, sizeof(*calls));
        AUTO_BUF struct buf ids = BUF_INIT;
        struct flow_pins *p = n->work->pins;
        uint64_t targets = 0;
        size_t count = 0;
        for (unsigned i = 0; i < LANES; i++)
                targets |= collect(&p->shards[i], s, &ids);
        if (calls == NULL || ids.bad)
                return err_static(ERR_NO_MEMORY);
        TRY(set_lease(p, "", buf_str(&ids)));
        for (const struct cluster_member *m = s->members; m < s->members + s->member_count; m++) {
                if (!m->up || m->target[0] == '\0' || !((targets | p->told) & bit_of(m->target)) ||
                    strcmp(m->id, s->member_id) == 0)
                        continue;
                calls[count].peer = cluster_peer_of(m);
                calls[count++].rq =
                        (struct rpc_request){ .method = "PUT",
                                              .target = STR("/data/pins"),
                                              .body = targets & bit_of(m->target) ? buf_str(&ids)
                                                                                  : STR("") };
        }
        p->told = targets;
        if (count > 0)
                rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + CALL_NS);
        for (size_t i = 0; i < count; i++) {
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        return NULL;
}

/* ---- the task ---- */

static struct err *step(void *node)
{
        struct node *n = node;
        struct err *e = renew(n);
        release_due(n->work->pins, clock_mono_ns());
        return e;
}

struct err *flow__pins_start(struct node *n)
{
        struct flow_pins *p = calloc(1, sizeof(*p));
        struct rlimit files;
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&p->lock, "pins.leases", RANK_LEAF);
        list_init(&p->leases);
        for (struct shard *shard = p->shards; shard < p->shards + LANES; shard++) {
                mutex_init(&shard->lock, "pins", RANK_OS);
                list_init(&shard->readers);
                list_init(&shard->waiting);
        }
        p->room =
                getrlimit(RLIMIT_NOFILE, &files) == 0
                        ? (int)MIN(files.rlim_cur / 16, (rlim_t)RETAINED_MAX * pool_groups(n->pool))
                        : 0;
        p->reserved = p->room / 4;
        n->work->pins = p;
        return task_start(&p->task, "pins", 0, step, n);
}

void flow__pins_stop(struct node *n)
{
        struct flow_pins *p = n->work->pins;
        if (p == NULL)
                return;
        task_stop(&p->task);
        p->stopped = true;
        release_due(p, INT64_MAX);
}

void flow__pins_free(struct node *n)
{
        struct flow_pins *p = n->work->pins;
        if (p == NULL)
                return;
        LIST_FOREACH_SAFE (at, next, &p->leases)
                free(LIST_ENTRY(at, struct lease, link));
        for (unsigned i = 0; i < LANES; i++)
                mutex_fini(&p->shards[i].lock);
        mutex_fini(&p->lock);
        free(p);
}

/* flow/own/room.c: room for writes within quotas (limits.h).
 *
 * A write takes its room before its commit, and gives it back once the store has counted the object. What lies here and what is taken never
 * passes the target's grant. A cluster with one target has the whole quota for a grant. Of several, one whose grant is used up asks all others
 * what they keep, and has what is left:
 *
 *   POST /data/quota {"of": KEY, "all": BOOL} → {"bytes": N, "objects": N}
 *
 * Who is asked gives half of what he does not use, or, the second time, all of it. Of two who ask at the same time the one with the smaller id
 * goes first: his question ends that of the other, who asks again. So all grants together never pass the quota, but by what a
 * rebalance brings. Who does not answer keeps what he said last. */
#include "flow/own/begin.h"
#include "flow/own/limits_priv.h"
#include "flow/own/teams.h"
#include "flow/work.h"
#include "net/rpc.h"
#include "meta/evictable.h"
#include "os/clock.h"
#include "os/random.h"

#include <stdlib.h>

#define ASK_NS (5 * NS_PER_SEC)   /* for an answer */
#define WAIT_NS (10 * NS_PER_SEC) /* for writes under way, and others who ask */

static uint64_t minus(uint64_t a, uint64_t b)
{
        return a > b ? a - b : 0;
}

/* ---- here ---- */

/* Whether a limit leaves this much; beside: what is taken by others does not count. */
static bool leaves(struct node *n, const struct limit *x, struct flow_amount need, bool beside)
{
        struct flow_amount held = flow__limit_held(n, x), taken = beside ? (struct flow_amount){ 0, 0 } : x->taken;
        return (x->is.space.bytes == 0 || need.bytes == 0 || held.bytes + taken.bytes + need.bytes <= x->grant.bytes) &&
               (x->is.space.objects == 0 || need.objects == 0 || held.objects + taken.objects + need.objects <= x->grant.objects);
}

static bool is_alone(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].target[0] != '\0' && strcmp(s->members[i].id, s->member_id) != 0)
                        return false;
        return true;
}

/* The first limit without room; null: all have taken it. Lock held. */
static struct limit *take_locked(struct node *n, const struct snapshot *s, uint64_t bid, struct flow_amount need, struct flow_room *ret)
{
        struct flow_limits *l = n->work->limits;
        struct limit *x;
        bool alone = is_alone(s);
        for (size_t at = 0; (x = flow__limit_next(l, bid, &at)) != NULL;) {
                if (alone)
                        x->grant = x->is.space;
                if (!leaves(n, x, need, false))
                        return x;
        }
        *ret = (struct flow_room){ .taken = need };
        unsigned i = 0;
        for (size_t at = 0; i < ARRAY_LEN(ret->of) && (x = flow__limit_next(l, bid, &at)) != NULL; i++) {
                x->taken.bytes += need.bytes;
                x->taken.objects += need.objects;
                ret->of[i] = x->id;
        }
        return NULL;
}

bool flow_room_take_now(struct node *n, const struct snapshot *s, const struct bucket *b, uint64_t size, struct flow_room *ret)
{
        *ret = (struct flow_room){ .of = { 0 } };
        if (!flow_is_limited(n, s, b->bid, STR_NONE, LIMITED_SPACE))
                return true;
        struct flow_limits *l = n->work->limits;
        if (atomic_load(&l->seq) < s->seq)
                return false;
        LOCK_SCOPE(&l->lock);
        return take_locked(n, s, b->bid, (struct flow_amount){ size, 1 }, ret) == NULL;
}

void flow_room_give(struct node *n, struct flow_room *r)
{
        if (LIKELY(r->of[0] == 0))
                return;
        struct flow_limits *l = n->work->limits;
        LOCK_SCOPE(&l->lock);
        for (unsigned i = 0; i < ARRAY_LEN(r->of); i++) {
                struct limit *x = r->of[i] != 0 ? flow__limit_by_id(l, r->of[i]) : NULL;
                if (x == NULL) /* lifted meanwhile */
                        continue;
                x->taken.bytes = minus(x->taken.bytes, r->taken.bytes);
                x->taken.objects = minus(x->taken.objects, r->taken.objects);
        }
        *r = (struct flow_room){ .of = { 0 } };
        cond_broadcast(&l->changed);
}

/* ---- others ---- */

static struct limit_heard *heard_of(struct limit *x, const char *id)
{
        for (unsigned i = 0; i < x->nheard; i++)
                if (strcmp(x->heard[i].id, id) == 0)
                        return &x->heard[i];
        struct limit_heard *more = realloc(x->heard, (x->nheard + 1) * sizeof(*more));
        if (more == NULL)
                return NULL;
        x->heard = more;
        more = &x->heard[x->nheard++];
        *more = (struct limit_heard){ .kept = { 0, 0 } };
        str_copy(more->id, sizeof(more->id), str_of(id));
        return more;
}

/* Notes what a target answered. False: it asks as well, and goes first. */
static bool note_answer(struct limit *x, const struct rpc_fan *call)
{
        AUTO_JSON json_t *doc = NULL;
        struct limit_heard *h = heard_of(x, call->peer.id);
        if (err_code(call->err) == ERR_BUSY || h == NULL)
                return false;
        struct err *e = call->err == NULL ? json_parse(buf_str(&call->body), SIZE_MAX, &doc) : NULL;
        if (e == NULL && doc != NULL)
                h->kept = (struct flow_amount){ (uint64_t)json_integer_value(json_object_get(doc, "bytes")),
                                                (uint64_t)json_integer_value(json_object_get(doc, "objects")) };
        err_free(e);
        return true;
}

/* What all others keep is theirs, the rest is granted here. */
static void grant(struct limit *x, const struct snapshot *s)
{
        struct flow_amount kept = { 0, 0 };
        for (unsigned i = 0; i < x->nheard; i++)
                if (snapshot_member(s, str_of(x->heard[i].id)) != NULL) {
                        kept.bytes += x->heard[i].kept.bytes;
                        kept.objects += x->heard[i].kept.objects;
                }
        x->grant = (struct flow_amount){ minus(x->is.space.bytes, kept.bytes), minus(x->is.space.objects, kept.objects) };
}

static void call_all(struct node *n, struct str body, struct rpc_fan *calls, unsigned count)
{
        for (unsigned i = 0; i < count; i++)
                calls[i].rq = (struct rpc_request){ .method = "POST", .target = STR("/data/quota"), .body = body, .replay_any = true };
        rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + ASK_NS);
}

/* Asks all other targets. *ret_granted false: somebody else goes first. Lock held, and not in between. */
static struct err *ask_locked(struct node *n, struct limit *x, bool all, bool *ret_granted)
{
        struct flow_limits *l = n->work->limits;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count + 1, sizeof(*calls));
        AUTO_BUF struct buf body = BUF_INIT;
        struct json_w w;
        uint64_t id = x->id;
        unsigned count = 0;
        bool first = true;
        *ret_granted = false;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "of", x->of);
        jw_bool(&w, "all", all);
        jw_object_end(&w);
        if (calls == NULL || buf_err(&body) != NULL || cluster_rpc(n->cluster) == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].target[0] != '\0' && s->members[i].up && strcmp(s->members[i].id, s->member_id) != 0)
                        calls[count++].peer = cluster_peer_of(&s->members[i]);
        x->asking = true;
        x->lost = false;
        mutex_unlock(&l->lock);
        call_all(n, buf_str(&body), calls, count);
        mutex_lock(&l->lock);
        x = flow__limit_by_id(l, id);
        for (unsigned i = 0; i < count; i++) {
                first = x != NULL && note_answer(x, &calls[i]) && first;
                err_free(calls[i].err);
                buf_fini(&calls[i].body);
        }
        if (x != NULL) {
                x->asking = false;
                *ret_granted = first && !x->lost;
                if (*ret_granted)
                        grant(x, s);
        }
        cond_broadcast(&l->changed);
        if (!*ret_granted) /* the other is done in a moment */
                (void)cond_wait_until(&l->changed, &l->lock, clock_mono_ns() + (int64_t)(random_u64() % (20 * NS_PER_MS)));
        return NULL;
}

static bool is_known(struct flow_limits *l, struct str of)
{
        LOCK_SCOPE(&l->lock);
        return flow__limit_find(l, of) != NULL;
}

static struct err *answer_quota(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        AUTO_JSON json_t *ask = NULL;
        struct flow_amount keeps = { 0, 0 };
        TRY(rpc_read_json(rq, &ask));
        if (n->store == NULL || n->work == NULL)
                return err_static(ERR_NOT_OWNER);
        struct flow_limits *l = n->work->limits;
        struct str of = json_str(json_object_get(ask, "of"));
        TRY(flow__limits_follow(n));
        if (!is_known(l, of)) { /* laid down a moment ago */
                TRY(cluster_sync(n->cluster, clock_mono_ns() + ASK_NS / 2));
                TRY(flow__limits_follow(n));
        }
        {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                LOCK_SCOPE(&l->lock);
                struct limit *x = flow__limit_find(l, of);
                if (x == NULL)
                        return err_new(ERR_UNAVAILABLE, "the quota is not known here yet");
                if (x->asking && strcmp(s->member_id, rq->peer_id) < 0)
                        return err_static(ERR_BUSY);
                x->lost = true;
                struct flow_amount held = flow__limit_held(n, x);
                keeps = (struct flow_amount){ held.bytes + x->taken.bytes, held.objects + x->taken.objects };
                if (!json_is_true(json_object_get(ask, "all"))) {
                        keeps.bytes += minus(x->grant.bytes, keeps.bytes) / 2;
                        keeps.objects += minus(x->grant.objects, keeps.objects) / 2;
                }
                /* An object that is counted while its room is still taken is there twice for a moment: that grants nothing. */
                x->grant = (struct flow_amount){ MIN(x->grant.bytes, keeps.bytes), MIN(x->grant.objects, keeps.objects) };
                keeps = (struct flow_amount){ MAX(x->grant.bytes, held.bytes), MAX(x->grant.objects, held.objects) };
        }
        return rpc_reply_json(rq, json_pack("{sIsI}", "bytes", (json_int_t)keeps.bytes, "objects", (json_int_t)keeps.objects));
}

const struct rpc_route flow__room_routes[] = {
        { .method = "POST", .path = "/data/quota", .cls = POOL_PEER, .handle = answer_quota },
        { .method = NULL },
};

/* ---- a write ---- */

static struct err *used_up(const struct limit *x, const struct bucket *b)
{
        char text[192], bytes[32];
        bool user = str_starts(str_of(x->of), STR(LIMITS_USER));
        const char *whose = user ? x->of + sizeof(LIMITS_USER) - 1 : bck_text(&b->bck, text);
        if (flow_is_team(str_of(x->of)))
                whose = x->of;
        if (x->is.space.bytes == 0)
                return err_new(ERR_QUOTA, "the quota of %s%s is used up: %lu objects", user ? "user " : "", whose, (unsigned long)x->is.space.objects);
        if (x->is.space.objects == 0)
                return err_new(ERR_QUOTA, "the quota of %s%s is used up, or has too little left for this write: its limit is %s",
                               user ? "user " : "", whose, str_size_text(x->is.space.bytes, bytes));
        return err_new(ERR_QUOTA, "the quota of %s%s is used up, or has too little left for this write: its limits are %s and %lu objects",
                       user ? "user " : "", whose, str_size_text(x->is.space.bytes, bytes), (unsigned long)x->is.space.objects);
}

/* By how much a write makes what lies here more: what it replaces goes. */
static struct flow_amount growth(struct node *n, const struct bucket *b, struct str name, uint64_t size)
{
        struct flow_amount need = { size, 1 };
        struct obj_key key = { b->bid, name };
        AUTO_ARENA struct arena a;
        struct obj_meta old;
        arena_init(&a, 512, 0);
        if (bucket_versions(&b->props) != VERSIONS_OFF)
                return need;
        struct err *e = store_head(n->store, &key, &a, &old);
        if (e == NULL)
                need = (struct flow_amount){ minus(size, old.size), 0 };
        err_free(e);
        return need;
}

struct err *flow__room_take(struct node *n, const struct bucket *b, struct str name, uint64_t size, struct flow_room *ret)
{
        *ret = (struct flow_room){ .of = { 0 } };
        if (n->work == NULL || n->store == NULL)
                return NULL;
        struct flow_limits *l = n->work->limits;
        TRY(flow__limits_follow(n));
        if (!(atomic_load(&l->kinds) & LIMITED_SPACE))
                return NULL;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        int64_t deadline = clock_mono_ns() + WAIT_NS;
        if (bucket_is_evictable_cache(b)) /* the job lru evicts other copies instead */
                size = 0;
        struct flow_amount need = { size, 1 };
        bool exact = false, alone = is_alone(s);
        uint64_t of = 0;    /* the limit that others were asked for, */
        unsigned asked = 0; /* so often */
        LOCK_SCOPE(&l->lock);
        for (;;) {
                struct limit *x = take_locked(n, s, b->bid, need, ret);
                if (x == NULL)
                        return NULL;
                if (!exact) { /* only now that it matters */
                        mutex_unlock(&l->lock);
                        need = growth(n, b, name, size);
                        mutex_lock(&l->lock);
                        exact = true;
                        continue;
                }
                bool others = x->taken.bytes + x->taken.objects > 0 && leaves(n, x, need, true);
                bool late = clock_mono_ns() >= deadline;
                if ((others || x->asking) && !late) { /* they may fail, or replace something */
                        (void)cond_wait_until(&l->changed, &l->lock, deadline);
                        continue;
                }
                asked = x->id == of ? asked : 0;
                if (alone || late || asked == 2)
                        return used_up(x, b);
                bool granted;
                of = x->id;
                TRY(ask_locked(n, x, asked == 1, &granted));
                asked += granted;
        }
}

void flow__room_prepare(struct node *n)
{
        err_free(flow__limits_follow(n)); /* flow__room_take() reports it */
}

struct err *flow__room_check(struct node *n, const struct bucket *b, struct str name, uint64_t size)
{
        struct flow_room room;
        TRY(flow__room_take(n, b, name, size, &room));
        flow_room_give(n, &room);
        return NULL;
}

/* ---- unfinished uploads ---- */

#define MEASURE_NS (60 * NS_PER_SEC)

/* Each target may accept its share of what was free when it measured. Lock held, but not while it measures. */
static struct err *take_unfinished_locked(struct node *n, uint64_t id, uint64_t size,
                                          unsigned targets, flow_measure_fn *measure)
{
        struct flow_limits *l = n->work->limits;
        struct limit *x = flow__limit_by_id(l, id);
        uint64_t used = 0;
        char text[32];
        if (x == NULL)
                return NULL;
        if (size < x->unfinished_left && clock_mono_ns() < x->measured_ns + MEASURE_NS) {
                x->unfinished_left -= size;
                return NULL;
        }
        size_t count = x->nbids;
        AUTO_FREE uint64_t *bids = malloc(count * sizeof(*bids) + 1);
        if (bids == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < count; i++)
                bids[i] = x->bids[i];
        mutex_unlock(&l->lock);
        struct err *e = measure(n, bids, count, &used);
        mutex_lock(&l->lock);
        x = flow__limit_by_id(l, id);
        if (e != NULL || x == NULL || x->is.space.bytes == 0)
                return e;
        x->measured_ns = clock_mono_ns();
        x->unfinished_left = minus(x->is.space.bytes, used + size) / targets;
        if (used < x->is.space.bytes && size <= x->is.space.bytes)
                return NULL;
        return err_new(ERR_QUOTA,
                       "the quota of %s is used up, or has too little left for this write; "
                       "unfinished uploads and appends also count",
                       str_size_text(x->is.space.bytes, text));
}

struct err *flow__room_unfinished(struct node *n, uint64_t bid, uint64_t size,
                                  flow_measure_fn *measure)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        uint64_t ids[2]; /* the bucket's limit and its owner's */
        unsigned count = 0;
        struct limit *x;
        if (n->work == NULL || !flow_is_limited(n, s, bid, STR_NONE, LIMITED_SPACE))
                return NULL;
        TRY(flow__limits_follow(n));
        LOCK_SCOPE(&n->work->limits->lock);
        for (size_t at = 0;
             count < ARRAY_LEN(ids) && (x = flow__limit_next(n->work->limits, bid, &at)) != NULL;)
                if (x->is.space.bytes != 0)
                        ids[count++] = x->id;
        for (unsigned i = 0; i < count; i++)
                TRY(take_unfinished_locked(n, ids[i], size, MAX(s->target_count, 1u), measure));
        return NULL;
}

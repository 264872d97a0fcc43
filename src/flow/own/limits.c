/* flow/own/limits.c: see limits.h: the documents, as a table. */
#include "flow/own/limits_priv.h"

#include <stdio.h>
#include <stdlib.h>

#include "cluster/buckets.h"
#include "flow/own/teams.h"
#include "flow/work.h"

static struct err *number(const json_t *doc, const char *name, uint64_t *ret)
{
        const json_t *j = json_object_get(doc, name);
        if (j != NULL && (!json_is_integer(j) || json_integer_value(j) < 0))
                return err_new(ERR_INVALID, "%s: expecting a whole number, 0 or more", name);
        *ret = (uint64_t)json_integer_value(j);
        return NULL;
}

struct err *flow_limit_read(const json_t *doc, struct flow_limit *ret, struct str *ret_user)
{
        struct flow_limit x;
        if (!json_is_object(doc))
                return err_new(ERR_INVALID, "expecting an object");
        TRY(number(doc, "bytes", &x.space.bytes));
        TRY(number(doc, "objects", &x.space.objects));
        TRY(number(doc, "requests", &x.requests));
        TRY(number(doc, "traffic", &x.traffic));
        *ret_user = json_str(json_object_get(doc, "user"));
        *ret = x;
        return NULL;
}

/* ---- life ---- */

struct err *flow__limits_new(struct flow_limits **ret)
{
        struct flow_limits *l = calloc(1, sizeof(*l));
        if (l == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&l->lock, "limits", RANK_FLOW);
        mutex_init(&l->reading, "read the quotas", RANK_CLUSTER);
        cond_init(&l->changed);
        *ret = l;
        return NULL;
}

static void free_list(struct limit *list, size_t n)
{
        for (size_t i = 0; i < n; i++) {
                free(list[i].of);
                free(list[i].bids);
                free(list[i].heard);
        }
        free(list);
}

void flow__limits_free(struct flow_limits *l)
{
        if (l == NULL)
                return;
        free_list(l->list, l->n);
        free(l->buckets);
        cond_fini(&l->changed);
        mutex_fini(&l->reading);
        mutex_fini(&l->lock);
        free(l);
}

/* ---- look-ups ---- */

static int by_name(const void *name, const void *limit)
{
        const struct limit *x = limit;
        return str_cmp(*(const struct str *)name, str_of(x->of));
}

struct limit *flow__limit_find(struct flow_limits *l, struct str of)
{
        return l->n > 0 ? bsearch(&of, l->list, l->n, sizeof(*l->list), by_name) : NULL;
}

struct limit *flow__limit_by_id(struct flow_limits *l, uint64_t id)
{
        for (size_t i = 0; i < l->n; i++)
                if (l->list[i].id == id)
                        return &l->list[i];
        return NULL;
}

struct limit *flow__limit_next(struct flow_limits *l, uint64_t bid, size_t *at)
{
        if (*at == 0) { /* the first that is not smaller */
                size_t from = 0, to = l->nbuckets;
                while (from < to) {
                        size_t mid = (from + to) / 2;
                        if (l->buckets[mid].bid < bid)
                                from = mid + 1;
                        else
                                to = mid;
                }
                *at = from + 1;
        }
        if (*at > l->nbuckets || l->buckets[*at - 1].bid != bid)
                return NULL;
        return &l->list[l->buckets[(*at)++ - 1].at];
}

struct flow_amount flow__limit_held(struct node *n, const struct limit *x)
{
        struct flow_amount sum = { 0, 0 };
        for (size_t i = 0; i < x->nbids && n->store != NULL; i++) {
                struct store_held held;
                store_held(n->store, x->bids[i], &held);
                sum.bytes += held.bytes;
                sum.objects += held.objects;
        }
        return sum;
}

/* ---- reading ---- */

struct reading {
        const struct snapshot *snap;
        struct flow_limits new;
        json_t *owners; /* {ID: user}, as the documents of buckets name them */
        json_t *teams;  /* null until a team has a quota */
        unsigned kinds;
};

static bool has_space(const struct limit *x)
{
        return x->is.space.bytes != 0 || x->is.space.objects != 0;
}

static struct err *note_owner(struct reading *r, struct str id, struct str user)
{
        if (user.n == 0)
                return NULL;
        json_t *name = json_stringn(user.p, user.n);
        return json_object_setn_new(r->owners, id.p, id.n, name) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_limit(void *arg, struct str key, struct str body)
{
        struct reading *r = arg;
        struct flow_limits *l = &r->new;
        AUTO_JSON json_t *doc = NULL;
        struct limit x = { .of = NULL };
        struct str user = STR_NONE, of = str_skip(key, sizeof(LIMITS_DOC) - 1);
        struct err *e = json_parse(body, SIZE_MAX, &doc);
        if (e == NULL)
                e = flow_limit_read(doc, &x.is, &user);
        if (e != NULL) { /* of a newer program */
                err_free(e);
                return NULL;
        }
        if (!str_starts(of, STR(LIMITS_USER)))
                TRY(note_owner(r, of, user));
        struct limit *more = realloc(l->list, (l->n + 1) * sizeof(*more));
        if (more == NULL)
                return err_static(ERR_NO_MEMORY);
        l->list = more;
        x.of = str_dup(of);
        if (x.of == NULL)
                return err_static(ERR_NO_MEMORY);
        x.id = hash_xxh64(of.p, of.n, 0) | 1;
        r->kinds |= (has_space(&x) ? LIMITED_SPACE : 0) | (x.is.requests != 0 || x.is.traffic != 0 ? LIMITED_RATE : 0);
        l->list[l->n++] = x;
        return NULL;
}

/* The bucket counts for this limit, if there is one with space. */
static struct err *add_bucket(struct reading *r, uint64_t bid, struct str of)
{
        struct flow_limits *l = &r->new;
        struct limit *x = flow__limit_find(l, of);
        if (x == NULL || !has_space(x))
                return NULL;
        uint64_t *bids = realloc(x->bids, (x->nbids + 1) * sizeof(*bids));
        if (bids == NULL)
                return err_static(ERR_NO_MEMORY);
        x->bids = bids;
        x->bids[x->nbids++] = bid;
        struct limit_of_bucket *more = realloc(l->buckets, (l->nbuckets + 1) * sizeof(*more));
        if (more == NULL)
                return err_static(ERR_NO_MEMORY);
        l->buckets = more;
        l->buckets[l->nbuckets++] = (struct limit_of_bucket){ bid, (unsigned)(x - l->list) };
        return NULL;
}

static int by_bid(const void *a, const void *b)
{
        const struct limit_of_bucket *x = a, *y = b;
        return (x->bid > y->bid) - (x->bid < y->bid);
}

static bool exists(const struct snapshot *s, uint64_t bid)
{
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        return b != NULL && b->bid == bid && !bck_is_removed(&b->bck);
}

/* A bucket that has a document counts for its own limit, and for that of the user whom the document names. */
static struct err *add_limited_bucket(struct reading *r, const char *id)
{
        const char *named = json_string_value(json_object_get(r->owners, id));
        char user[300];
        uint64_t bid;
        if (!str_hex64(str_of(id), &bid) || !exists(r->snap, bid))
                return NULL;
        TRY(add_bucket(r, bid, str_of(id)));
        if (named == NULL)
                return NULL;
        snprintf(user, sizeof(user), LIMITS_USER "%s", named);
        return add_bucket(r, bid, str_of(user));
}

/* Any other bucket counts for its owner. */
static struct err *add_owned_buckets(struct reading *r, struct str of)
{
        const struct str user = str_skip(of, sizeof(LIMITS_USER) - 1);
        uint64_t bid;
        for (size_t i = 0; (bid = snapshot_owned_bucket(r->snap, user, i)) != 0; i++) {
                char id[20];
                snprintf(id, sizeof(id), "%016llx", (unsigned long long)bid);
                if (json_object_get(r->owners, id) == NULL && exists(r->snap, bid))
                        TRY(add_bucket(r, bid, of));
        }
        return NULL;
}

/* A team's quota covers its writable buckets, and those that count for its members. */
static struct err *add_team_buckets(struct node *n, struct reading *r, const char *of)
{
        if (r->teams == NULL)
                TRY(flow_teams_read(n->cluster, &r->teams));
        AUTO_JSON json_t *members = flow_team_members(r->teams, of), *ids = json_object();
        const char *key;
        json_t *value;
        uint64_t bid;
        char id[20];
        flow_team_buckets(r->teams, of, r->snap, ids);
        json_object_foreach (r->owners, key, value)
                if (json_object_get(members, json_string_value(value)) != NULL)
                        json_object_set(ids, key, json_true());
        json_object_foreach (members, key, value)
                for (size_t i = 0; (bid = snapshot_owned_bucket(r->snap, str_of(key), i)) != 0;
                     i++) {
                        snprintf(id, sizeof(id), "%016llx", (unsigned long long)bid);
                        if (json_object_get(r->owners, id) == NULL)
                                json_object_set(ids, id, json_true());
                }
        json_object_foreach (ids, key, value)
                if (str_hex64(str_of(key), &bid) && exists(r->snap, bid))
                        TRY(add_bucket(r, bid, str_of(of)));
        return NULL;
}

/* Looks only at the buckets that a limit applies to. */
static struct err *read_all(struct node *n, struct reading *r)
{
        TRY(cluster_doc_each(n->cluster, STR(LIMITS_DOC), read_limit, r));
        for (size_t i = 0; i < r->new.n && r->kinds & LIMITED_SPACE; i++) {
                const struct limit *x = &r->new.list[i];
                if (flow_is_team(str_of(x->of)))
                        TRY(add_team_buckets(n, r, x->of));
                else if (!str_starts(str_of(x->of), STR(LIMITS_USER)))
                        TRY(add_limited_bucket(r, x->of));
                else if (has_space(x))
                        TRY(add_owned_buckets(r, str_of(x->of)));
        }
        if (r->new.nbuckets > 0)
                qsort(r->new.buckets, r->new.nbuckets, sizeof(*r->new.buckets), by_bid);
        return NULL;
}

/* What is going on stays with limits that stay. A quota that has changed is granted anew. */
static void carry_over(struct node *n, struct flow_limits *old, struct flow_limits *new)
{
        for (size_t i = 0; i < new->n; i++) {
                struct limit *x = &new->list[i], *was = flow__limit_find(old, str_of(x->of));
                if (was != NULL) {
                        x->taken = was->taken;
                        x->asking = was->asking;
                        x->lost = true; /* the answers are to another quota, perhaps */
                        x->heard = was->heard;
                        x->nheard = was->nheard;
                        was->heard = NULL;
                }
                if (was != NULL && was->is.space.bytes == x->is.space.bytes && was->is.space.objects == x->is.space.objects &&
                    was->nbids == x->nbids) {
                        x->grant = was->grant;
                        x->lost = was->lost;
                } else {
                        x->grant = flow__limit_held(n, x);
                }
        }
}

struct err *flow__limits_follow(struct node *n)
{
        struct flow_limits *l = n->work->limits, old;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        if (atomic_load(&l->seq) >= s->seq)
                return NULL;
        LOCK_SCOPE(&l->reading);
        if (atomic_load(&l->seq) >= s->seq)
                return NULL;
        struct reading r = { .snap = s, .owners = json_object() };
        struct err *e = r.owners != NULL ? read_all(n, &r) : err_static(ERR_NO_MEMORY);
        json_decref(r.owners);
        json_decref(r.teams);
        if (e != NULL) {
                free_list(r.new.list, r.new.n);
                free(r.new.buckets);
                return e;
        }
        mutex_lock(&l->lock);
        carry_over(n, l, &r.new);
        old = (struct flow_limits){ .list = l->list, .n = l->n, .buckets = l->buckets };
        l->list = r.new.list;
        l->n = r.new.n;
        l->buckets = r.new.buckets;
        l->nbuckets = r.new.nbuckets;
        cond_broadcast(&l->changed);
        mutex_unlock(&l->lock);
        atomic_store(&l->kinds, r.kinds);
        atomic_store(&l->seq, s->seq);
        free_list(old.list, old.n);
        free(old.buckets);
        return NULL;
}

/* ---- asking ---- */

static struct limit *limit_of_user(struct flow_limits *l, struct str user)
{
        char of[300];
        if (user.n == 0 || user.n > sizeof(of) - sizeof(LIMITS_USER))
                return NULL;
        snprintf(of, sizeof(of), LIMITS_USER STR_FMT, STR_ARG(user));
        return flow__limit_find(l, str_of(of));
}

static struct limit *limit_of_bucket(struct flow_limits *l, uint64_t bid)
{
        char of[20];
        snprintf(of, sizeof(of), "%016llx", (unsigned long long)bid);
        return flow__limit_find(l, str_of(of));
}

bool flow_has_rate_limits(struct node *n, const struct snapshot *s)
{
        struct flow_limits *l = n->work != NULL ? n->work->limits : NULL;
        return l != NULL &&
               (atomic_load(&l->seq) < s->seq || (atomic_load(&l->kinds) & LIMITED_RATE) != 0);
}

bool flow_is_limited(struct node *n, const struct snapshot *s, uint64_t bid, struct str user, unsigned kinds)
{
        struct flow_limits *l = n->work != NULL ? n->work->limits : NULL;
        size_t at = 0;
        if (l == NULL)
                return false;
        if (atomic_load_explicit(&l->seq, memory_order_acquire) < s->seq)
                return true;
        kinds &= atomic_load_explicit(&l->kinds, memory_order_relaxed);
        if (LIKELY(kinds == 0))
                return false;
        LOCK_SCOPE(&l->lock);
        const struct limit *b = limit_of_bucket(l, bid), *u = limit_of_user(l, user);
        bool rate = (b != NULL && (b->is.requests | b->is.traffic) != 0) || (u != NULL && (u->is.requests | u->is.traffic) != 0);
        return (kinds & LIMITED_RATE && rate) || (kinds & LIMITED_SPACE && flow__limit_next(l, bid, &at) != NULL);
}

struct err *flow_rates_of(struct node *n, uint64_t bid, struct str user, struct flow_limit *ret_bucket, struct flow_limit *ret_user)
{
        *ret_bucket = *ret_user = (struct flow_limit){ .requests = 0 };
        if (n->work == NULL)
                return NULL;
        struct flow_limits *l = n->work->limits;
        TRY(flow__limits_follow(n));
        if (!(atomic_load(&l->kinds) & LIMITED_RATE))
                return NULL;
        LOCK_SCOPE(&l->lock);
        const struct limit *b = limit_of_bucket(l, bid), *u = limit_of_user(l, user);
        if (b != NULL)
                *ret_bucket = b->is;
        if (u != NULL)
                *ret_user = u->is;
        return NULL;
}

bool flow_quota_of(struct node *n, uint64_t bid, struct flow_amount *ret_most, struct flow_amount *ret_held)
{
        struct flow_limits *l = n->work != NULL ? n->work->limits : NULL;
        if (l == NULL || !(atomic_load(&l->kinds) & LIMITED_SPACE))
                return false;
        LOCK_SCOPE(&l->lock);
        const struct limit *x = limit_of_bucket(l, bid);
        if (x == NULL || !has_space(x))
                return false;
        *ret_most = x->is.space;
        *ret_held = flow__limit_held(n, x);
        return true;
}

struct err *flow_limit_used(struct node *n, struct str of, struct flow_amount *ret)
{
        *ret = (struct flow_amount){ 0, 0 };
        if (n->work == NULL)
                return NULL;
        TRY(flow__limits_follow(n));
        LOCK_SCOPE(&n->work->limits->lock);
        const struct limit *x = flow__limit_find(n->work->limits, of);
        if (x != NULL)
                *ret = flow__limit_held(n, x);
        return NULL;
}

static uint64_t left_of(uint64_t limit, uint64_t used)
{
        return limit == 0 ? UINT64_MAX : limit - MIN(limit, used);
}

struct err *flow_quota_left(struct node *n, uint64_t bid, flow_stored_fn *stored, const void *arg,
                            struct flow_amount *ret)
{
        *ret = (struct flow_amount){ UINT64_MAX, UINT64_MAX };
        if (n->work == NULL)
                return NULL;
        TRY(flow__limits_follow(n));
        LOCK_SCOPE(&n->work->limits->lock);
        size_t at = 0;
        for (const struct limit *x; (x = flow__limit_next(n->work->limits, bid, &at)) != NULL;) {
                struct flow_amount used = { 0, 0 };
                for (size_t i = 0; i < x->nbids; i++) {
                        struct flow_amount one = stored(arg, x->bids[i]);
                        used.bytes += one.bytes;
                        used.objects += one.objects;
                }
                ret->bytes = MIN(ret->bytes, left_of(x->is.space.bytes, used.bytes));
                ret->objects = MIN(ret->objects, left_of(x->is.space.objects, used.objects));
        }
        return NULL;
}

/* gateway/map.c: see map.h. */
#include "gateway/map.h"

#include "meta/placement.h"
#include "os/lane_lock.h"
#include "os/random.h"

#include <stdlib.h>

#define TARGETS_MAX 2048u /* more than fit into a header */
#define BUCKET_SLOTS 1024u
#define BUCKET_WAYS 4u /* slots in which one bucket can be */

struct targets {
        uint64_t tag;
        unsigned n;
        uint64_t digests[TARGETS_MAX];
        uint32_t weights[TARGETS_MAX];
        unsigned domains[TARGETS_MAX];
        struct gateway_target all[TARGETS_MAX];
        char text[]; /* from which `all` borrows */
};

struct gateway_map {
        uint64_t label;
        _Atomic uint64_t cluster;
        struct lane_lock lock;   /* guards the rest */
        struct targets *targets; /* null: unknown */
        unsigned replaced;
        struct known_bucket {
                uint64_t id;
                struct gateway_placement placement;
        } buckets[BUCKET_SLOTS];
};

struct gateway_map *gateway__map_new(struct str label)
{
        struct gateway_map *m = calloc(1, sizeof(*m));
        if (m != NULL) {
                m->label = gateway_tag(label);
                lane_lock_init(&m->lock, "gateway.map");
        }
        return m;
}

void gateway__map_free(struct gateway_map *m)
{
        if (m == NULL)
                return;
        lane_lock_fini(&m->lock);
        free(m->targets);
        free(m);
}

/* ---- learning ---- */

static bool read_targets(struct str rest, struct targets *t)
{
        if (!str_hex64(str_cut(&rest, ' '), &t->tag))
                return false;
        for (t->n = 0; rest.n > 0; t->n++) {
                if (t->n == TARGETS_MAX || !gateway_target_cut(&rest, &t->all[t->n]))
                        return false;
                t->digests[t->n] = placement_digest(t->all[t->n].id);
                t->weights[t->n] = t->all[t->n].weight;
                t->domains[t->n] = t->all[t->n].domain;
        }
        return true;
}

/* Takes t, which may be null. */
static void replace_targets(struct gateway_map *m, struct targets *t)
{
        WRITE_SCOPE(&m->lock);
        free(m->targets);
        m->targets = t;
}

static void learn_targets(struct gateway_map *m, struct str text)
{
        struct targets *t = malloc(sizeof(*t) + text.n);
        if (t != NULL && read_targets((struct str){ memcpy(t->text, text.p, text.n), text.n }, t))
                replace_targets(m, t);
        else
                free(t);
}

static struct known_bucket *find_locked(struct gateway_map *m, uint64_t id)
{
        for (unsigned i = 0; id != 0 && i < BUCKET_WAYS; i++)
                if (m->buckets[(id + i) % BUCKET_SLOTS].id == id)
                        return &m->buckets[(id + i) % BUCKET_SLOTS];
        return NULL;
}

void gateway__map_learn(struct gateway_map *m, const struct gateway_subject *s, struct str targets,
                        struct str placement)
{
        struct known_bucket fresh;
        if (targets.n > 0)
                learn_targets(m, targets);
        if (!gateway_placement_parse(placement, &fresh.placement))
                return;
        fresh.id = fresh.placement.by_host ? s->host_bucket : s->bucket;
        WRITE_SCOPE(&m->lock);
        struct known_bucket *slot = find_locked(m, fresh.id);
        if (slot == NULL)
                slot = &m->buckets[(fresh.id + m->replaced++ % BUCKET_WAYS) % BUCKET_SLOTS];
        *slot = fresh;
}

/* ---- routing ---- */

/* Chooses one of a node's usable addresses at random, or its first if none is usable. */
static bool choose_address(struct gateway_nodes *nodes, struct str urls, struct node_url *ret)
{
        struct str rest = urls, first = str_cut(&rest, '|');
        if (first.n == 0 || !str_copy(ret->text, sizeof(ret->text), first))
                return false;
        for (unsigned usable = 0; rest.n > 0 && urls.n > 0;) {
                struct node_url url;
                if (str_copy(url.text, sizeof(url.text), str_cut(&urls, '|')) &&
                    (nodes == NULL || gateway__node_is_usable(nodes, &url)) &&
                    random_u64() % ++usable == 0)
                        *ret = url;
        }
        return true;
}

static void add_holder(const struct gateway_map *m, unsigned index, struct gateway_route *route)
{
        const struct gateway_target *t = &m->targets->all[index];
        struct gateway_holder *h = &route->holders[route->n];
        h->near = m->label != 0 && t->label == m->label;
        if (choose_address(route->nodes, t->url, &h->url))
                route->n++;
        route->needs_redirect = route->n == 0;
}

static void route_batch_locked(const struct gateway_map *m, struct str target,
                               struct gateway_route *route)
{
        const struct targets *t = m->targets;
        route->needs_redirect = t->all[0].url.n == 0;
        for (unsigned i = 0; route->n == 0 && i < t->n; i++)
                if (str_eq(t->all[i].id, target))
                        add_holder(m, i, route);
}

void gateway__map_route(struct gateway_map *m, const struct gateway_subject *s, bool is_read,
                        struct gateway_mark *mark, struct gateway_route *ret)
{
        unsigned holders[HOST_CANDIDATES_MAX];
        ret->n = 0;
        ret->needs_redirect = s->kind == SUBJECT_HUB; /* a file is placed by its hash */
        if (m->cluster != mark->cluster && atomic_exchange(&m->cluster, mark->cluster) != 0)
                replace_targets(m, NULL);
        READ_SCOPE(&m->lock);
        const struct targets *t = m->targets;
        const struct known_bucket *by_host = find_locked(m, s->host_bucket);
        const struct known_bucket *b = by_host != NULL ? by_host : find_locked(m, s->bucket);
        struct str object = by_host != NULL ? s->host_object : s->object;
        mark->map = t != NULL ? t->tag : 0;
        mark->placement = b != NULL ? b->placement.tag : 0;
        if (t == NULL || t->n == 0)
                return;
        if (s->kind == SUBJECT_BATCH || s->kind == SUBJECT_PAGE)
                route_batch_locked(m, s->target, ret);
        if (b == NULL || object.n == 0 || object.n > OBJECT_NAME_MAX)
                return;
        uint64_t digest = placement_object_digest(&b->placement.origin, object);
        if (!is_read && s->part > 0 && b->placement.sliced) {
                add_holder(m, (unsigned)((digest + s->part) % t->n), ret);
                return;
        }
        unsigned wanted = is_read && !s->needs_owner ? b->placement.readers : 1;
        const unsigned *domains = t->domains[0] != 0 ? t->domains : NULL;
        unsigned n =
                placement_spread(t->digests, t->weights, domains, t->n, digest, wanted, holders);
        for (unsigned i = 0; i < n; i++)
                add_holder(m, holders[i], ret);
}

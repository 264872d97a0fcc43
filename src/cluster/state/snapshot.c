/* cluster/state/snapshot.c: immutable views of the state, and looking things up in them.
 *
 * A snapshot has its own arrays of nodes, and shares documents, configuration and buckets with its neighbours in time.
 * Nothing here fails but building (out of memory). */
#include <stdio.h>

#include "base/tree.h"
#include "cluster/coding.h"
#include "cluster/handover.h"
#include "cluster/member_url.h"
#include "cluster/notifications.h"
#include "cluster/replication.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"
#include "cluster/state/traits.h"
#include "meta/placement.h"

/* What readers hold. A snapshot has several views, so that threads do not all write to one reference count. */
struct view {
        struct snapshot pub; /* first: the two are the same address */
        struct full *full;   /* a further view holds a reference to the first one */
        atomic_uint refs;
};

struct full {
        struct view first;
        char uuid[CLUSTER_UUID_MAX + 1], creation_time[24], member_id[NODE_ID_MAX + 1];
        struct cluster_node *nodes;     /* of the map; behind them those of this process and the primary, if they are not in it */
        struct cluster_member *members;
        char **urls; /* by member, and then null */
        struct placement *earlier;
        void *sets;                     /* memory of all placements */
        struct cluster_key keys[SNAPSHOT_KEYS_MAX];
        struct shared_config *config;
        struct traits traits;
        struct state keep; /* mountpaths, buckets and documents only */
};

static struct view *view_of(const struct snapshot *s)
{
        return (struct view *)(uintptr_t)s;
}

static const struct bucket_set *buckets_of(const struct snapshot *s)
{
        return &view_of(s)->full->keep.buckets;
}

/* ---- nodes ---- */

const char *snapshot_member_url(const struct snapshot *s, const struct cluster_member *m)
{
        return view_of(s)->full->urls[m - s->members];
}

static bool is_set_aside(unsigned flags)
{
        return flags & (NODE_MAINTENANCE | NODE_DECOMMISSION);
}

static void node_fill(struct cluster_node *n, const struct member *m, bool target)
{
        const char *id = target ? m->m.target : m->m.proxy;
        memset(n, 0, sizeof(*n));
        str_copy(n->id, sizeof(n->id), str_of(id));
        str_copy(n->member, sizeof(n->member), str_of(m->m.id));
        n->target = target;
        n->flags = target ? m->m.target_flags : m->m.proxy_flags;
        if (target && member_is_stopping(&m->m)) /* clients that compute owners must skip it */
                n->flags |= NODE_MAINTENANCE;
        if (!target && !m->m.voter)
                n->flags |= NODE_NON_ELECTABLE;
        n->digest = placement_digest(str_of(n->id));
        n->weight = target ? m->m.weight : 0;
        memcpy(n->addr, m->addr, sizeof(n->addr));
        memcpy(n->more_urls, m->more_urls, sizeof(n->more_urls));
        for (unsigned i = CLUSTER_NET_DATA; m->m.port && i < CLUSTER_NETS; i++) {
                bool v6 = strchr(m->m.host, ':') != NULL;
                str_copy(n->addr[i].host, sizeof(n->addr[i].host), str_of(m->m.host));
                snprintf(n->addr[i].port, sizeof(n->addr[i].port), "%u", m->m.port);
                snprintf(n->addr[i].url, sizeof(n->addr[i].url), "https://%s%s%s:%u", v6 ? "[" : "", m->m.host,
                         v6 ? "]" : "", m->m.port);
        }
}

static int node_cmp(const void *a, const void *b)
{
        const struct cluster_node *x = a, *y = b;
        return x->target != y->target ? (x->target ? 1 : -1) : strcmp(x->id, y->id);
}

/* The entry of a member's node: in the map, or behind it when the member is down. */
static const struct cluster_node *node_of(struct full *f, const struct member *m, bool target, unsigned *extra)
{
        const char *id = target ? m->m.target : m->m.proxy;
        if (!id[0])
                return NULL;
        for (unsigned i = 0; i < f->first.pub.node_count; i++)
                if (strcmp(f->nodes[i].id, id) == 0)
                        return &f->nodes[i];
        struct cluster_node *n = &f->nodes[f->first.pub.node_count + (*extra)++];
        node_fill(n, m, target);
        return n;
}

/* The primary and two others keep the collective's information (wire: IC members). */
static void mark_ic(struct full *f)
{
        unsigned others = 2;
        for (unsigned i = 0; i < f->first.pub.proxy_count; i++) {
                struct cluster_node *n = &f->nodes[i];
                bool primary = n == f->first.pub.primary;
                if (primary || (others && !is_set_aside(n->flags))) {
                        n->flags |= NODE_IC;
                        others -= !primary;
                }
        }
}

/* Behind those of the map: the nodes of processes that were shut down, or went down in maintenance. */
static void fill_aside(struct full *f, const struct state *s)
{
        struct cluster_node *aside = &f->nodes[f->first.pub.node_count];
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct member *m = &s->members[i];
                if (!m->m.up && m->m.proxy[0] && (m->m.proxy_flags & NODE_MAINTENANCE))
                        node_fill(&aside[f->first.pub.aside_count++], m, false);
                if (!m->m.up && m->m.target[0] && (m->m.target_flags & NODE_MAINTENANCE))
                        node_fill(&aside[f->first.pub.aside_count++], m, true);
        }
        f->first.pub.aside = aside;
}

static bool fill_nodes(struct full *f, const struct state *s, const char *self)
{
        unsigned extra;
        f->nodes = calloc(2 * (size_t)s->member_count + 5, sizeof(*f->nodes));
        f->members = calloc((size_t)s->member_count + 1, sizeof(*f->members));
        f->urls = calloc((size_t)s->member_count + 1, sizeof(*f->urls));
        if (!f->nodes || !f->members || !f->urls)
                return false;
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct member *m = &s->members[i];
                f->members[i] = m->m;
                f->urls[i] = str_dup(str_of(m->addr[CLUSTER_NET_PUBLIC].url));
                if (!f->urls[i])
                        return false;
                for (unsigned target = 0; m->m.up && target < 2; target++) {
                        if (!(target ? m->m.target[0] : m->m.proxy[0]))
                                continue;
                        node_fill(&f->nodes[f->first.pub.node_count++], m, target);
                        *(target ? &f->first.pub.target_count : &f->first.pub.proxy_count) += 1;
                }
        }
        qsort(f->nodes, f->first.pub.node_count, sizeof(*f->nodes), node_cmp);
        fill_aside(f, s);
        extra = f->first.pub.aside_count;
        f->first.pub.nodes = f->nodes;
        f->first.pub.members = f->members;
        f->first.pub.member_count = s->member_count;
        f->first.pub.member_id = f->member_id;
        const struct member *me = cluster__state_member(s, str_of(self));
        const struct member *primary = cluster__state_member(s, str_of(s->primary));
        if (me) {
                f->first.pub.since_epoch = me->since;
                f->first.pub.proxy = node_of(f, me, false, &extra);
                f->first.pub.target = node_of(f, me, true, &extra);
        }
        if (primary)
                f->first.pub.primary = node_of(f, primary, false, &extra);
        if (!f->first.pub.primary) /* nobody has led yet, or it was removed: some proxy, for want of a better one */
                f->first.pub.primary = f->first.pub.proxy_count ? &f->nodes[0] : &f->nodes[f->first.pub.node_count + extra];
        mark_ic(f);
        for (unsigned i = 0; s->by_size && i < f->first.pub.node_count + extra; i++)
                f->nodes[i].weight = 0; /* AIStore before 5.2 cannot decode a map with weights */
        return true;
}

/* ---- placements ---- */

static struct placement set_fill(const struct epoch_set *s, char (**ids)[NODE_ID_MAX + 1], uint64_t **digests,
                                 unsigned **domains, uint32_t **weights, bool **pending)
{
        bool *departed = *pending + s->n, *crashed = departed + s->n;
        struct placement p = { s->epoch, 0, s->n, (const char (*)[NODE_ID_MAX + 1])*ids, *digests, *pending, NULL, departed, crashed, NULL };
        for (unsigned i = 0; i < s->n; i++) {
                memcpy((*ids)[i], s->targets[i].id, sizeof((*ids)[i]));
                (*digests)[i] = placement_digest(str_of(s->targets[i].id));
                (*pending)[i] = s->targets[i].pending;
                departed[i] = s->targets[i].departed;
                crashed[i] = s->targets[i].crashed;
                (*domains)[i] = s->targets[i].domain;
                if (s->targets[i].domain != i)
                        p.domains = *domains;
                (*weights)[i] = s->targets[i].weight;
                if (s->targets[i].weight != 0)
                        p.weights = *weights;
        }
        *ids += s->n;
        *digests += s->n;
        *domains += s->n;
        *weights += s->n;
        *pending = crashed + s->n;
        return p;
}

static bool fill_placements(struct full *f, const struct state *s)
{
        size_t n = s->epochs.current.n;
        for (unsigned i = 0; i < s->epochs.earlier_count; i++)
                n += s->epochs.earlier[i].n;
        f->sets = calloc(n + 1, sizeof(uint64_t) + sizeof(unsigned) + sizeof(uint32_t) + NODE_ID_MAX + 1 + 3 * sizeof(bool));
        f->earlier = calloc((size_t)s->epochs.earlier_count + 1, sizeof(*f->earlier));
        if (!f->sets || !f->earlier)
                return false;
        uint64_t *digests = f->sets;
        unsigned *domains = (void *)(digests + n);
        uint32_t *weights = (void *)(domains + n);
        char(*ids)[NODE_ID_MAX + 1] = (void *)(weights + n);
        bool *pending = (void *)(ids + n);
        f->first.pub.placement = set_fill(&s->epochs.current, &ids, &digests, &domains, &weights, &pending);
        for (unsigned i = 0; i < s->epochs.earlier_count; i++) {
                f->earlier[i] = set_fill(&s->epochs.earlier[i], &ids, &digests, &domains, &weights, &pending);
                f->earlier[i].until_bid = (i ? &s->epochs.earlier[i - 1] : &s->epochs.current)->first_bid;
        }
        f->first.pub.by_size = s->by_size;
        f->first.pub.renewals = s->epochs.current.renewals;
        f->first.pub.earlier = f->earlier;
        f->first.pub.earlier_count = s->epochs.earlier_count;
        f->first.pub.settled_hlc = s->settled_hlc;
        f->first.pub.tombstones = s->epochs.earlier_count > 0;
        for (unsigned i = 0; i < s->member_count; i++)
                f->first.pub.tombstones |= s->members[i].m.target[0] && !s->members[i].m.up;
        return true;
}

/* ---- life ---- */

/* before may be null. */
static struct err *fill_traits(struct full *f, const struct snapshot *before)
{
        const struct traits none = { .of = { NULL } };
        const struct docs empty = { .n = 0 };
        return cluster__traits_follow(before ? &view_of(before)->full->traits : &none,
                                      before ? cluster__snapshot_docs(before) : &empty, &f->keep.docs, &f->traits);
}

static void full_free(struct full *f)
{
        cluster__traits_fini(&f->traits);
        free(f->nodes);
        free(f->members);
        for (size_t i = 0; f->urls && f->urls[i]; i++)
                free(f->urls[i]);
        free(f->urls);
        free(f->earlier);
        free(f->sets);
        memset(f->keys, 0, sizeof(f->keys));
        cluster__state_config_unref(f->config);
        cluster__state_fini(&f->keep);
        free(f);
}

struct snapshot *cluster__snapshot_new(const struct cluster *c, const struct state *s, uint64_t seq, uint64_t index)
{
        struct full *f = calloc(1, sizeof(*f));
        if (!f)
                return NULL;
        atomic_init(&f->first.refs, 1);
        f->first.full = f;
        f->keep.docs = cluster__docs_clone(&s->docs);
        f->keep.buckets = cluster__buckets_clone(&s->buckets);
        str_copy(f->uuid, sizeof(f->uuid), str_of(s->uuid));
        str_copy(f->member_id, sizeof(f->member_id), str_of(c->id.member));
        cluster__time_text(s->created_ns, f->creation_time, sizeof(f->creation_time));
        struct err *e = cluster__state_mountpaths_set(&f->keep, s->mountpaths, s->mountpath_count);
        if (!e)
                e = fill_traits(f, c->current);
        if (e || !fill_nodes(f, s, c->id.member) || !fill_placements(f, s)) {
                err_free(e);
                full_free(f);
                return NULL;
        }
        f->config = cluster__state_config_ref(s->in_force);
        f->first.pub.bucket_count = s->buckets.n;
        f->first.pub.seq = seq;
        f->first.pub.index = c->many ? index : 0;
        f->first.pub.uuid = f->uuid;
        f->first.pub.creation_time = f->creation_time;
        f->first.pub.created_ns = s->created_ns;
        f->first.pub.smap_version = s->smap_version;
        f->first.pub.bmd_version = s->bmd_version;
        f->first.pub.config_version = s->config_version;
        f->first.pub.feature_level = (unsigned)s->feature_level;
        f->first.pub.config = f->config->c;
        f->first.pub.mountpaths = f->keep.mountpaths;
        f->first.pub.mountpath_count = f->keep.mountpath_count;
        f->first.pub.keys = f->keys;
        f->first.pub.key_count = cluster__keys_open(c, s, f->keys);
        return &f->first.pub;
}

const struct snapshot *cluster__snapshot_view(const struct snapshot *s)
{
        struct view *v = malloc(sizeof(*v) + LANE_GAP);
        if (!v)
                return snapshot_ref(s);
        v->pub = *s;
        v->full = view_of(s)->full;
        atomic_init(&v->refs, 1);
        (void)snapshot_ref(&v->full->first.pub);
        return &v->pub;
}

const struct snapshot *snapshot_ref(const struct snapshot *s)
{
        unsigned before = atomic_fetch_add_explicit(&view_of(s)->refs, 1, memory_order_relaxed);
        ASSERT(before > 0);
        return s;
}

static bool was_last(struct view *v)
{
        unsigned before = atomic_fetch_sub_explicit(&v->refs, 1, memory_order_acq_rel);
        ASSERT(before > 0);
        return before == 1;
}

void cluster_unpin(const struct snapshot *s)
{
        struct view *v = view_of(s);
        if (!v || !was_last(v))
                return;
        struct full *f = v->full;
        bool first = v == &f->first;
        if (!first)
                free(v);
        if (first || was_last(&f->first))
                full_free(f);
}

/* ---- look-ups ---- */

const struct docs *cluster__snapshot_docs(const struct snapshot *s)
{
        return &view_of(s)->full->keep.docs;
}

const struct bucket *snapshot_bucket_at(const struct snapshot *s, size_t i)
{
        return cluster__buckets_at(buckets_of(s), i);
}

size_t snapshot_bucket_position(const struct snapshot *s, const struct bck *bck)
{
        return cluster__buckets_position(buckets_of(s), bck);
}

const struct bucket *snapshot_bucket_with_coding(const struct snapshot *s, size_t i)
{
        return cluster__buckets_coded(buckets_of(s), i);
}

bool snapshot_any_lifecycle(const struct snapshot *s)
{
        return buckets_of(s)->expiring > 0;
}

struct err *snapshot_buckets_diff(const struct snapshot *before, const struct snapshot *after, bucket_change_fn *fn, void *arg)
{
        const struct bucket_set none = { .n = 0 };
        return cluster__buckets_diff(before ? buckets_of(before) : &none, buckets_of(after), fn, arg);
}

const struct bucket *snapshot_bucket(const struct snapshot *s, const struct bck *bck)
{
        return bck_is_removed(bck) ? NULL : cluster__buckets_get(buckets_of(s), bck);
}

const struct bucket *snapshot_bucket_ais(const struct snapshot *s, struct str name)
{
        struct bck bck = { .provider = PROVIDER_AIS };
        if (!str_copy(bck.name, sizeof(bck.name), name) || strlen(bck.name) != name.n)
                return NULL;
        return cluster__buckets_get(buckets_of(s), &bck);
}

const struct bucket *snapshot_bucket_s3(const struct snapshot *s, struct str name)
{
        const struct bucket *b = snapshot_bucket_s3_named(s, name);
        return b != NULL && b->props.backend_bck.name[0] != '\0' ? snapshot_bucket(s, &b->props.backend_bck) : b;
}

const struct bucket *snapshot_bucket_s3_named(const struct snapshot *s, struct str name)
{
        const struct bucket *b = snapshot_bucket_ais(s, name);
        struct bck cloud = { .provider = PROVIDER_AIS };
        if (b != NULL || name.n > BUCKET_NAME_MAX)
                return b;
        str_copy(cloud.name, sizeof(cloud.name), name);
        for (int p = PROVIDER_AIS + 1; b == NULL && p < PROVIDER_COUNT; p++) {
                cloud.provider = (enum provider)p;
                b = snapshot_bucket(s, &cloud);
        }
        return b;
}

const struct bucket *snapshot_bucket_by_id(const struct snapshot *s, uint64_t bid)
{
        const struct bucket *b = cluster__buckets_by_id(buckets_of(s), bid);
        return b ? b : cluster__buckets_by_coding(buckets_of(s), bid);
}

bool snapshot_slices_are_current(const struct snapshot *s, const struct bucket *b)
{
        char key[32];
        snprintf(key, sizeof(key), CODING_DOC "%016llx", (unsigned long long)b->bid);
        const struct doc_ref *d = cluster__docs_get(&view_of(s)->full->keep.docs, str_of(key));
        return d != NULL && str_eq(d->body, STR("final"));
}

const struct cluster_node *snapshot_node(const struct snapshot *s, struct str id)
{
        for (unsigned i = 0; i < s->node_count; i++)
                if (str_eq(id, str_of(s->nodes[i].id)))
                        return &s->nodes[i];
        return NULL;
}

/* ---- traits of buckets ---- */

static const struct trait_item *find_trait(const struct snapshot *s, enum trait trait, uint64_t bid)
{
        return tree_get(view_of(s)->full->traits.of[trait], &(struct tree_key){ .rank = bid });
}

const struct encryption *snapshot_encryption(const struct snapshot *s, uint64_t bid)
{
        const struct trait_item *item = find_trait(s, TRAIT_ENCRYPTED, bid);
        return item ? &item->by : NULL;
}

bool snapshot_any_notifies(const struct snapshot *s)
{
        return view_of(s)->full->traits.of[TRAIT_NOTIFIES] != NULL;
}

bool snapshot_notifies(const struct snapshot *s, uint64_t bid)
{
        return find_trait(s, TRAIT_NOTIFIES, bid) != NULL;
}

bool snapshot_may_have_policy(const struct snapshot *s, uint64_t bid)
{
        return find_trait(s, TRAIT_POLICY, bid) != NULL;
}

uint64_t snapshot_owned_bucket(const struct snapshot *s, struct str user, size_t i)
{
        return cluster__traits_owned(&view_of(s)->full->traits, user, i);
}

const char *snapshot_replicated_prefix(const struct snapshot *s, uint64_t bid)
{
        const struct trait_item *item = find_trait(s, TRAIT_SENDS, bid);
        return item ? item->prefix : NULL;
}

uint64_t snapshot_replicated_bucket(const struct snapshot *s, size_t i)
{
        const struct tree *all = view_of(s)->full->traits.of[TRAIT_SENDS];
        return i < tree_count(all) ? ((const struct trait_item *)tree_at(all, i))->bid : 0;
}

bool snapshot_is_replica(const struct snapshot *s, uint64_t bid)
{
        return find_trait(s, TRAIT_REPLICA, bid) != NULL;
}

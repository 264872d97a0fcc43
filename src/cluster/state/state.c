/* cluster/state/state.c: the state as a value: copied for each change, sharing buckets and configurations that stay.
 *
 * Fails only with ERR_NO_MEMORY, and ERR_INVALID for a list of mountpaths. A half-built copy is always safe to
 * cluster__state_fini. */
#include <stdio.h>

#include "cluster/handover.h"
#include "cluster/state/change_frame.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/state.h"
#include "cluster/state/weights.h"
#include "meta/weights.h"

struct shared_config *cluster__state_config_new(struct config *c)
{
        struct shared_config *s = c ? calloc(1, sizeof(*s)) : NULL;
        if (!s) {
                config_free(c);
                return NULL;
        }
        atomic_init(&s->refs, 1);
        s->c = c;
        return s;
}

struct shared_config *cluster__state_config_ref(struct shared_config *c)
{
        atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
        return c;
}

void cluster__state_config_unref(struct shared_config *c)
{
        if (!c || atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) != 1)
                return;
        config_free(c->c);
        free(c);
}

static void mountpaths_free(struct cluster_mountpath *mps, size_t n)
{
        for (size_t i = 0; i < n; i++) {
                free((void *)(uintptr_t)mps[i].path);
                free((void *)(uintptr_t)mps[i].label);
        }
        free(mps);
}

static struct err *mountpaths_copy(const struct cluster_mountpath *from, size_t n, struct cluster_mountpath **ret)
{
        struct cluster_mountpath *to = calloc(n + 1, sizeof(*to));
        if (!to)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++) {
                to[i].path = strdup(from[i].path);
                to[i].label = strdup(from[i].label ? from[i].label : "");
                to[i].enabled = from[i].enabled;
                if (!to[i].path || !to[i].label) {
                        mountpaths_free(to, i + 1);
                        return err_static(ERR_NO_MEMORY);
                }
        }
        *ret = to;
        return NULL;
}

static int mountpath_cmp(const void *a, const void *b)
{
        const struct cluster_mountpath *x = a, *y = b;
        return strcmp(x->path, y->path);
}

struct err *cluster__state_mountpaths_set(struct state *s, const struct cluster_mountpath *mps, size_t n)
{
        if (n > CLUSTER_MOUNTPATHS_MAX)
                return err_new(ERR_INVALID, "too many mountpaths: %zu, at most %d", n, CLUSTER_MOUNTPATHS_MAX);
        struct cluster_mountpath *copy;
        TRY(mountpaths_copy(mps, n, &copy));
        qsort(copy, n, sizeof(*copy), mountpath_cmp);
        for (size_t i = 1; i < n; i++) {
                if (strcmp(copy[i - 1].path, copy[i].path) == 0) {
                        struct err *e = err_new(ERR_INVALID, "mountpath %s is given twice", copy[i].path);
                        mountpaths_free(copy, n);
                        return e;
                }
        }
        mountpaths_free(s->mountpaths, s->mountpath_count);
        s->mountpaths = copy;
        s->mountpath_count = n;
        return NULL;
}

/* `members` has space for at least so many, so that adding many members copies few. */
static size_t member_room(size_t count)
{
        size_t room = 1;
        while (room < count)
                room *= 2;
        return room;
}

struct err *cluster__state_clone(const struct state *s, struct state *ret)
{
        struct state to = *s;
        to.members = NULL;
        to.mountpaths = NULL;
        to.config = to.own = to.in_force = NULL;
        to.overrides = NULL;
        to.epochs = (struct epochs){ .earlier_count = 0 };
        to.docs = cluster__docs_clone(&s->docs);
        to.buckets = cluster__buckets_clone(&s->buckets);
        struct err *e = cluster__epochs_clone(&s->epochs, &to.epochs);
        to.mountpath_count = 0;
        if (!e)
                e = mountpaths_copy(s->mountpaths, s->mountpath_count, &to.mountpaths);
        if (!e) {
                to.mountpath_count = s->mountpath_count;
                to.members = calloc(member_room(s->member_count), sizeof(*to.members));
                if (!to.members)
                        e = err_static(ERR_NO_MEMORY);
        }
        if (e) {
                cluster__state_fini(&to);
                return e;
        }
        if (s->member_count)
                memcpy(to.members, s->members, s->member_count * sizeof(*to.members));
        to.config = s->config ? cluster__state_config_ref(s->config) : NULL;
        to.own = s->own ? cluster__state_config_ref(s->own) : NULL;
        to.in_force = s->in_force ? cluster__state_config_ref(s->in_force) : NULL;
        to.overrides = s->overrides ? cluster__doc_ref(s->overrides) : NULL;
        *ret = to;
        return NULL;
}

void cluster__state_fini(struct state *s)
{
        cluster__buckets_fini(&s->buckets);
        cluster__state_config_unref(s->config);
        cluster__state_config_unref(s->own);
        cluster__state_config_unref(s->in_force);
        cluster__doc_unref(s->overrides);
        mountpaths_free(s->mountpaths, s->mountpath_count);
        cluster__epochs_fini(&s->epochs);
        free(s->members);
        cluster__docs_fini(&s->docs);
        memset(s, 0, sizeof(*s));
}

/* ---- members ---- */

static int member_cmp(const void *id, const void *member)
{
        return str_cmp(*(const struct str *)id, str_of(((const struct member *)member)->m.id));
}

struct member *cluster__state_member(const struct state *s, struct str id)
{
        return s->member_count ? bsearch(&id, s->members, s->member_count, sizeof(*s->members), member_cmp) : NULL;
}

struct member *cluster__state_member_of(const struct state *s, struct str id)
{
        for (unsigned i = 0; id.n && i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i].m;
                if (str_eq(id, str_of(m->id)) || str_eq(id, str_of(m->proxy)) || str_eq(id, str_of(m->target)))
                        return &s->members[i];
        }
        return NULL;
}

struct err *cluster__state_member_put(struct state *s, const struct member *m)
{
        struct member *have = cluster__state_member(s, str_of(m->m.id));
        if (have) {
                *have = *m;
                return NULL;
        }
        size_t room = member_room((size_t)s->member_count + 1);
        struct member *grown = s->members;
        if (!grown || room > member_room(s->member_count))
                grown = realloc(s->members, room * sizeof(*grown));
        if (!grown)
                return err_static(ERR_NO_MEMORY);
        s->members = grown;
        unsigned i = s->member_count++;
        for (; i > 0 && strcmp(grown[i - 1].m.id, m->m.id) > 0; i--)
                grown[i] = grown[i - 1];
        grown[i] = *m;
        return NULL;
}

void cluster__state_member_remove(struct state *s, struct str id)
{
        struct member *m = cluster__state_member(s, id);
        if (!m)
                return;
        size_t i = (size_t)(m - s->members);
        memmove(m, m + 1, (s->member_count - i - 1) * sizeof(*m));
        s->member_count--;
}

static int place_cmp(const void *a, const void *b)
{
        const struct cluster_member *const *x = a, *const *y = b;
        return strcmp((*x)->target, (*y)->target);
}

/* One that was removed before it had handed over all; null: there is none. */
static const char *gone_pending(const struct state *s)
{
        for (unsigned i = 0; i < s->epochs.earlier_count; i++)
                for (unsigned k = 0; k < s->epochs.earlier[i].n; k++) {
                        const struct epoch_target *t = &s->epochs.earlier[i].targets[k];
                        if (t->pending && !cluster__state_member_of(s, str_of(t->id)))
                                return t->id;
                }
        return NULL;
}

/* Who was removed as lost counts as lost as long as others are down: an erasure-coded object may come back with these, and
 * is not "not found" before. */
static void give_up_gone(struct state *s)
{
        char id[NODE_ID_MAX + 1];
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i].m;
                if (!m->up && m->target[0] && cluster__epochs_pending(&s->epochs, m->target))
                        return;
        }
        for (const char *gone; (gone = gone_pending(s)) != NULL;) {
                str_copy(id, sizeof(id), str_of(gone));
                (void)cluster__epochs_strike(&s->epochs, id);
        }
}

struct err *cluster__state_place(struct state *s, bool forced)
{
        const struct cluster_member *list[EPOCHS_TARGETS_MAX];
        const char *ids[EPOCHS_TARGETS_MAX];
        unsigned n = 0, domains[EPOCHS_TARGETS_MAX];
        uint32_t weights[EPOCHS_TARGETS_MAX] = { 0 };
        bool changed;
        TRY(cluster__weights_fit(s));
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i].m;
                if (!m->up || member_is_stopping(m) || !m->target[0] || (m->target_flags & (NODE_MAINTENANCE | NODE_DECOMMISSION)))
                        continue;
                if (n == ARRAY_LEN(list))
                        return err_new(ERR_INVALID, "more than %zu targets", ARRAY_LEN(list));
                list[n++] = m;
        }
        qsort(list, n, sizeof(list[0]), place_cmp);
        for (unsigned i = 0; i < n; i++) {
                ids[i] = list[i]->target;
                weights[i] = cluster__state_member(s, str_of(list[i]->id))->fitted;
                domains[i] = list[i]->label[0] ? 0 : i;
                while (strcmp(list[domains[i]]->label, list[i]->label) != 0)
                        domains[i]++;
        }
        TRY(cluster__epochs_change(&s->epochs, ids, n, domains, weights_differ(weights, n) ? weights : NULL, forced, &changed));
        if (changed)
                s->epochs.current.first_bid = s->next_bid;
        give_up_gone(s);
        return NULL;
}

struct err *cluster__state_found(struct state *s, const struct identity *id, uint64_t feature_level)
{
        struct member m;
        const char *const ids[] = { id->target };
        memset(&m, 0, sizeof(m));
        str_copy(m.m.id, sizeof(m.m.id), str_of(id->member));
        str_copy(m.m.proxy, sizeof(m.m.proxy), str_of(id->proxy));
        str_copy(m.m.target, sizeof(m.m.target), str_of(id->target));
        m.m.up = true;
        m.m.voter = id->proxy[0];
        m.m.joined_ns = id->created_ns;
        m.voter_id = id->voter_id;
        m.since = 1;
        m.feature_level = feature_level;
        str_copy(s->uuid, sizeof(s->uuid), str_of(id->uuid));
        str_copy(s->primary, sizeof(s->primary), str_of(id->member));
        s->created_ns = id->created_ns;
        s->generation = 1;
        s->feature_level = feature_level;
        TRY(cluster__state_member_put(s, &m));
        return cluster__epochs_first(&s->epochs, ids, id->target[0] ? 1 : 0);
}

/* ---- configuration ---- */

/* Transient values over the next configuration. */
static struct err *in_force_over(const struct state *s, struct shared_config *own, struct shared_config **ret)
{
        *ret = NULL;
        if (s->in_force && s->own && s->in_force != s->own) {
                struct config *c = config_rebase(s->own->c, s->in_force->c, own->c);
                struct err *e = c ? config_check(c) : err_static(ERR_NO_MEMORY);
                if (err_code(e) == ERR_NO_MEMORY)
                        return e;
                if (!e && !config_eq(c, own->c))
                        *ret = cluster__state_config_new(c);
                else
                        config_free(c); /* what was meant for a while does not fit any more */
                err_free(e);
        }
        if (!*ret)
                *ret = cluster__state_config_ref(own);
        return NULL;
}

struct err *cluster__state_config_take(struct state *s, struct shared_config *next)
{
        struct shared_config *own = NULL, *in_force = NULL;
        struct err *e = cluster__own_config(next, s->overrides, &own);
        if (!e)
                e = in_force_over(s, own, &in_force);
        if (e) {
                cluster__state_config_unref(own);
                cluster__state_config_unref(next);
                return e;
        }
        cluster__state_config_unref(s->config);
        cluster__state_config_unref(s->own);
        cluster__state_config_unref(s->in_force);
        s->config = next;
        s->own = own;
        s->in_force = in_force;
        return NULL;
}

struct err *cluster__state_config_stamp(struct state *s, int64_t now_ns)
{
        char when[48], time[24];
        const struct member *primary = cluster__state_member(s, str_of(s->primary));
        const char *url = primary ? primary->addr[CLUSTER_NET_PUBLIC].url : NULL;
        const char *first = config_str_at(s->config->c, CONFIG_O_PROXY_ORIGINAL_URL);
        struct config_stamp stamp = { s->uuid, url, first[0] ? NULL : url, NULL, s->config_version };
        if (now_ns) {
                cluster__time_text(now_ns, time, sizeof(time));
                snprintf(when, sizeof(when), "%s +0000 UTC", time);
                stamp.lastupdate_time = when;
        }
        struct config *c = config_clone(s->config->c);
        struct err *e = c ? config_set_stamp(c, &stamp) : err_static(ERR_NO_MEMORY);
        if (e) {
                config_free(c);
                return e;
        }
        struct shared_config *next = cluster__state_config_new(c);
        if (!next)
                return err_static(ERR_NO_MEMORY);
        return cluster__state_config_take(s, next);
}

struct err *cluster__config_base(struct cluster *c, struct config **ret)
{
        struct config *config = config_new();
        if (!config)
                return err_static(ERR_NO_MEMORY);
        struct err *e = c->config_base ? c->config_base(c->config_arg, config) : NULL;
        if (!e)
                e = config_check(config);
        if (e) {
                config_free(config);
                return err_wrap(e, "configuration");
        }
        *ret = config;
        return NULL;
}

/* flow/site/plan.c: see plan.h. Whenever the evidence is incomplete, a version is retained. */
#include "flow/site/plan.h"

#include "flow/changes/log.h"
#include "flow/site/version.h"

static int newest_first(const void *born, const void *version)
{
        uint64_t a = *(const uint64_t *)born, b = ((const struct s3_transfer *)version)->born;
        return (a < b) - (a > b);
}

const struct s3_transfer *flow__version_find(const struct site_versions *in,
                                             const struct s3_transfer *v)
{
        const struct s3_transfer *found =
                in->n > 0 ? bsearch(&v->born, in->list, in->n, sizeof(*v), newest_first) : NULL;
        bool same = found != NULL && found->has_id == v->has_id && found->marker == v->marker &&
                    found->size == v->size;
        return same ? found : NULL;
}

const struct s3_transfer *flow__version_rival(const struct site_versions *in,
                                              const struct s3_transfer *v)
{
        for (size_t i = 0; !v->has_id && i < in->n; i++)
                if (!in->list[i].has_id)
                        return &in->list[i];
        return NULL;
}

uint64_t flow__version_written(const struct s3_transfer *v)
{
        uint64_t time;
        return str_hex64(v->name, &time) ? time : v->born;
}

static bool selects(const struct site_config *c, struct str name, const struct s3_transfer *v)
{
        return flow__site_selects(c, name, v->born, v->marker, v->pairs);
}

static bool replicates_deletes(const struct site_config *c, struct str name, bool versioned)
{
        const struct s3_replication_rule *rule = s3_replication_rule(&c->rules, name, NULL);
        return rule != NULL && (versioned ? rule->deletes : rule->markers);
}

/* ---- the deletes of a backlog ---- */

static uint64_t bits_of(uint32_t hash)
{
        return UINT64_C(1) << (hash >> 8 & 63) | UINT64_C(1) << (hash >> 14 & 63) |
               UINT64_C(1) << (hash >> 20 & 63);
}

void flow__deletes_add(struct site_deletes *d, uint32_t hash)
{
        d->count++;
        d->bits[hash % ARRAY_LEN(d->bits)] |= bits_of(hash);
}

static bool has_delete(const struct site_deletes *d, struct str name, const struct s3_transfer *v)
{
        uint32_t hash = flow_change_delete_hash(name, v->has_id ? v->born : 0);
        return (bits_of(hash) & ~d->bits[hash % ARRAY_LEN(d->bits)]) == 0;
}

json_t *flow__deletes_json(const struct site_deletes *d)
{
        json_t *array = d->count > 0 ? json_pack("[I]", (json_int_t)d->count) : NULL;
        for (size_t i = 0; array != NULL && i < ARRAY_LEN(d->bits); i++)
                json_array_append_new(array, json_integer((json_int_t)d->bits[i]));
        return array;
}

void flow__deletes_merge(struct site_deletes *d, const json_t *array)
{
        d->count += (uint64_t)json_integer_value(json_array_get(array, 0));
        for (size_t i = 0; array != NULL && i < ARRAY_LEN(d->bits); i++)
                d->bits[i] |= (uint64_t)json_integer_value(json_array_get(array, i + 1));
}

/* ---- losses ---- */

static bool is_own(const struct site_losses *l, const struct s3_transfer *v)
{
        return l->claimed != 0 && flow__version_written(v) >= l->claimed;
}

/* Returns a bit for each kind of loss. */
static unsigned losses_of(const struct site_losses *l, const struct s3_transfer *v,
                          const struct s3_transfer *copy, bool removed)
{
        bool after_promotion = !l->going_back && l->promoted != 0 &&
                               flow__version_written(v) >= l->promoted && !is_own(l, v);
        if (is_own(l, v) &&
            (copy != NULL ? flow__version_written(copy) > flow__version_written(v) : !removed))
                return 0;
        if (copy == NULL && !removed)
                return l->going_back && v->born < (l->delivered != 0 ? l->delivered : l->promoted)
                               ? 1u << LOSS_REVIVED
                               : 0;
        if (l->going_back &&
            flow__version_written(v) < l->delivered) /* the promoted site has changed it */
                return 0;
        bool unlocked = flow_weakens_lock(v->pairs, copy != NULL ? copy->pairs : STR_NONE);
        if (copy != NULL && !unlocked &&
            (!after_promotion || flow__same_pairs(v->pairs, copy->pairs)))
                return 0;
        return 1u << LOSS_DESTROYED | (unlocked ? 1u << LOSS_LOCKED : 0) |
               (after_promotion ? 1u << LOSS_PROMOTED : 0);
}

bool flow__count_losses(struct site_losses *l, const struct site_config *c, bool versioned,
                        struct str name, const struct site_versions *here,
                        const struct site_versions *there)
{
        bool any = false, deletes = replicates_deletes(c, name, versioned);
        if (s3_replication_rule(&c->rules, name, NULL) == NULL)
                return false;
        atomic_fetch_add(&l->counts[LOSS_TOTAL], there->n);
        for (size_t i = 0; i < there->n; i++) {
                const struct s3_transfer *v = &there->list[i],
                                         *rival = flow__version_rival(here, v);
                if (is_own(l, v) && rival != NULL && rival->born > v->born) /* an overwrite */
                        continue;
                unsigned bits = losses_of(l, v, flow__version_find(here, v),
                                          deletes || (rival != NULL && selects(c, name, rival)));
                for (unsigned k = 0; k < LOSS_KINDS; k++)
                        atomic_fetch_add(&l->counts[k], bits >> k & 1);
                any = any || bits != 0;
        }
        for (size_t i = 0; l->promoted != 0 && l->claimed == 0 && i < here->n; i++) {
                const struct s3_transfer *v = &here->list[i];
                if (flow__version_find(there, v) != NULL)
                        continue;
                bool revived = l->going_back
                                       ? i == 0 && v->marker && there->n > 0 &&
                                                 !there->list[0].marker && !selects(c, name, v)
                                       : v->born < l->delivered &&
                                                 flow__version_rival(there, v) == NULL &&
                                                 selects(c, name, v);
                atomic_fetch_add(&l->counts[LOSS_REVIVED], revived);
                any = any || revived;
        }
        return any;
}

/* ---- failback ---- */

struct merging {
        const struct site_merge *m;
        struct str name;
        merge_step_fn *fn;
        void *arg;
        struct site_outcome *out;
        bool added_there; /* the other site has a new version of its own */
};

static bool changed_here(const struct merging *g, const struct s3_transfer *v)
{
        return flow__version_written(v) >= g->m->promoted;
}

/* Whether the other site's version may never have reached this one as it is. */
static bool is_unsent(const struct merging *g, const struct s3_transfer *v)
{
        return (g->m->rebuilt ? v->born : flow__version_written(v)) >= g->m->delivered ||
               !selects(&g->m->rules, g->name, v);
}

static struct err *merge_metadata(struct merging *g, const struct s3_transfer *v,
                                  const struct s3_transfer *other)
{
        if (v->marker)
                return NULL;
        if (flow__same_pairs(v->pairs, other->pairs))
                return flow__lacks_encryption(other->pairs, v->pairs)
                               ? g->fn(g->arg, MERGE_UPDATE, v)
                               : NULL;
        if (is_unsent(g, other) && !g->m->rebuilt && !changed_here(g, v)) {
                g->out->kept++;
                return NULL;
        }
        if (is_unsent(g, other) && flow_weakens_lock(other->pairs, v->pairs)) {
                if (flow_weakens_lock(v->pairs, other->pairs))
                        return err_new(ERR_CONFLICT,
                                       "each site has a lock on version %016lx that the other "
                                       "lacks: add the other site's lock here",
                                       (unsigned long)v->born);
                g->out->conflict = "both sites have changed its tags or locks; those with the "
                                   "stronger lock are used";
                return NULL;
        }
        if (is_unsent(g, other))
                g->out->conflict =
                        "both sites have changed its tags or locks; the promoted site's are used";
        g->out->updated++;
        return g->fn(g->arg, MERGE_UPDATE, v);
}

static struct err *merge_missing(struct merging *g, const struct s3_transfer *v,
                                 const struct s3_transfer *rival)
{
        bool unchanged = !changed_here(g, v);
        if (rival != NULL && unchanged && rival->born > v->born) {
                g->added_there = true;
                g->out->kept++;
                return NULL;
        }
        if (rival != NULL && !rival->marker && is_unsent(g, rival) && !unchanged) {
                g->out->conflict = "both sites have written it; the other site's data is saved as "
                                   "NAME.conflict-ID";
                TRY(g->fn(g->arg, MERGE_SAVE, rival));
        }
        if (rival == NULL && !g->m->rebuilt && v->born < g->m->promoted) {
                bool lost = g->m->rolled_back != 0 && flow__version_written(v) >= g->m->rolled_back;
                if (unchanged && !lost && g->m->rules.rules.n > 0 &&
                    !replicates_deletes(&g->m->rules, g->name, g->m->versioned))
                        return NULL;
                /* A backlog from a restored snapshot does not account for later versions. */
                bool deleted = unchanged && v->born < g->m->backlog_from &&
                               !flow_weakens_lock(v->pairs, STR_NONE) &&
                               has_delete(&g->m->deletes, g->name, v);
                g->out->absent += deleted;
                if (deleted && g->m->trust_deletes)
                        return NULL;
                g->out->conflict =
                        "the other site has deleted or lost a version, which is copied back";
        }
        g->out->copied++;
        return g->fn(g->arg, MERGE_COPY, v);
}

static struct err *merge_extra(struct merging *g, const struct s3_transfer *v)
{
        bool locked = g->m->rebuilt && flow_weakens_lock(v->pairs, STR_NONE);
        if (!is_unsent(g, v) && !locked && g->m->own_lifecycle) {
                g->out->kept++;
                g->out->conflict = "this site's own lifecycle rules may have expired a version; it "
                                   "is retained";
                return NULL;
        }
        if (!is_unsent(g, v) && !locked) {
                g->out->deleted++;
                return g->fn(g->arg, MERGE_DELETE, v);
        }
        if (g->m->rules.rules.n > 0 && !selects(&g->m->rules, g->name, v))
                return NULL;
        g->out->kept++;
        if (v->born < g->m->delivered)
                g->out->conflict = "this site lacks a version that the other site has changed or "
                                   "locked; it is retained";
        g->added_there = true;
        return NULL;
}

struct err *flow__merge_name(const struct site_merge *m, struct str name,
                             const struct site_versions *here, const struct site_versions *there,
                             merge_step_fn *fn, void *arg, struct site_outcome *ret)
{
        struct merging g = { m, name, fn, arg, ret, false };
        *ret = (struct site_outcome){ .total = (unsigned)there->n };
        for (size_t i = here->n; i-- > 0;) {
                const struct s3_transfer *v = &here->list[i], *other = flow__version_find(there, v);
                TRY(other != NULL ? merge_metadata(&g, v, other)
                                  : merge_missing(&g, v, flow__version_rival(there, v)));
        }
        for (size_t i = there->n; i-- > 0;)
                if (flow__version_find(here, &there->list[i]) == NULL &&
                    flow__version_rival(here, &there->list[i]) == NULL)
                        TRY(merge_extra(&g, &there->list[i]));
        if (g.added_there && ret->copied > 0 && ret->conflict == NULL)
                ret->conflict = "both sites have added versions; all are retained, and the "
                                "newest is current";
        return NULL;
}

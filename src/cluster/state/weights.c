/* cluster/state/weights.c: see weights.h. */
#include "cluster/state/weights.h"

#include "meta/weights.h"

#define RATIO_LIMIT 100u /* as in AIStore */

uint64_t cluster__weight_of_size(const struct state *s, uint64_t size)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (weights_alike(s->members[i].m.weight, size))
                        return s->members[i].m.weight;
        return size;
}

struct err *cluster__weight_check(const struct state *s, const char *target, uint64_t weight)
{
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i].m;
                if (m->weight != 0 && weight == 0)
                        return err_new(
                                ERR_INVALID,
                                "target %s has no weight: give a weight to all targets, or to none",
                                target);
                if (m->weight != 0 &&
                    MAX(m->weight, weight) / RATIO_LIMIT >= MIN(m->weight, weight))
                        return err_new(ERR_INVALID,
                                       "the weights of targets %s (%llu) and %s (%llu) must differ "
                                       "by a factor of less than %u",
                                       target, (unsigned long long)weight, m->target,
                                       (unsigned long long)m->weight, RATIO_LIMIT);
        }
        return NULL;
}

static uint64_t mean_weight(const struct state *s)
{
        uint64_t n = 0, whole = 0, rest = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                n += s->members[i].m.weight != 0;
        if (n == 0)
                return 0;
        for (unsigned i = 0; i < s->member_count; i++) {
                whole += s->members[i].m.weight / n;
                rest += s->members[i].m.weight % n;
        }
        return whole + (rest + n / 2) / n;
}

static bool has_other_target(const struct state *s, const struct member *m)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (&s->members[i] != m && s->members[i].m.target[0] != '\0')
                        return true;
        return false;
}

struct err *cluster__weights_admit(const struct state *s, struct member *m, uint64_t size,
                                   uint64_t wish)
{
        uint64_t mean = mean_weight(s);
        bool weighted = has_other_target(s, m) ? mean != 0 : s->by_size;
        m->m.weight = m->fitted = 0;
        m->size = m->m.target[0] != '\0' ? size : 0;
        if (m->m.target[0] == '\0' || !weighted)
                return NULL;
        if (wish != 0) {
                TRY(cluster__weight_check(s, m->m.target, wish));
                m->m.weight = wish;
        } else {
                m->m.weight = s->by_size && size != 0 ? cluster__weight_of_size(s, size) : mean;
        }
        return NULL;
}

void cluster__weight_follow(const struct state *s, struct member *m, uint64_t size)
{
        ASSERT(size != 0);
        if (weights_alike(m->size, size))
                return;
        if (m->size != 0 && m->m.weight != 0) {
                double scaled = (double)m->m.weight * (double)size / (double)m->size + 0.5;
                m->m.weight = cluster__weight_of_size(s, (uint64_t)MAX(1.0, MIN(scaled, 0x1p62)));
                m->fitted = 0;
        }
        m->size = size;
}

/* The number of targets per object in most buckets, or in new ones. */
static unsigned usual_width(const struct state *s)
{
        size_t buckets[PLACEMENT_SPREAD_MAX + 1] = { 0 };
        unsigned usual = (unsigned)config_int(s->config->c, "redundancy.copies");
        for (size_t i = 0; i < s->buckets.n; i++) {
                const struct bucket *b = cluster__buckets_at(&s->buckets, i);
                if (!bck_is_system(&b->bck))
                        buckets[b->props.data_slices > 0 ? bucket_width(&b->props)
                                                         : bucket_copies(&b->props)]++;
        }
        for (unsigned width = 1; width < ARRAY_LEN(buckets); width++)
                if (buckets[width] > buckets[usual])
                        usual = width;
        return usual;
}

static bool needs_fit(const struct state *s)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].m.up && s->members[i].m.weight != 0 && s->members[i].fitted == 0)
                        return true;
        return false;
}

static unsigned domain_of(const struct state *s, unsigned i)
{
        const char *label = s->members[i].m.label;
        unsigned first = label[0] != '\0' ? 0 : i;
        while (strcmp(s->members[first].m.label, label) != 0)
                first++;
        return first;
}

/* A node that has joined but never been up may not have reported its label yet. */
static bool takes_part(const struct member *m)
{
        return m->m.weight != 0 && (m->m.up || m->since != 0);
}

struct err *cluster__weights_fit(struct state *s)
{
        if (!needs_fit(s))
                return NULL;
        AUTO_FREE uint64_t *sizes = calloc(s->member_count, sizeof(*sizes));
        AUTO_FREE unsigned *domains = calloc(s->member_count, sizeof(*domains));
        AUTO_FREE uint32_t *fitted = calloc(s->member_count, sizeof(*fitted));
        unsigned n = 0;
        if (sizes == NULL || domains == NULL || fitted == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->member_count; i++)
                if (takes_part(&s->members[i])) {
                        sizes[n] = s->members[i].m.weight;
                        domains[n++] = domain_of(s, i);
                }
        weights_fit(sizes, domains, n, usual_width(s), fitted);
        for (unsigned i = 0, k = 0; i < s->member_count; i++)
                s->members[i].fitted = takes_part(&s->members[i]) ? fitted[k++] : 0;
        return NULL;
}

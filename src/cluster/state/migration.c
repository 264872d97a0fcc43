/* cluster/state/migration.c: see migration.h. */
#define LOG_FOLDER "cluster"
#include "cluster/state/migration.h"

#include <stdio.h>

#include "base/log.h"
#include "cluster/coding.h"
#include "cluster/state/instance.h"
#include "cluster/state/redundancy.h"

#define AUTO_BUCKETS __attribute__((cleanup(cluster__buckets_fini)))

/* ---- conversions ---- */

/* No rebalance ends while a bucket has the old erasure coding, so its conversion cannot wait for one. */
static struct err *begin_epoch(struct state *s, bool forced)
{
        TRY((forced ? cluster__epochs_renew_forced : cluster__epochs_renew)(&s->epochs));
        s->epochs.current.first_bid = s->next_bid;
        return NULL;
}

struct err *cluster__conversions_begin(struct state *s)
{
        AUTO_BUCKETS struct bucket_set before = cluster__buckets_clone(&s->buckets);
        bool alone = s->epochs.earlier_count == 0 && s->epochs.current.n <= 1, begun = false;
        const struct bucket *old;
        for (size_t i = 0; (old = cluster__buckets_coded(&before, i)) != NULL; i++) {
                bool may_begin = bucket_is_coded(old) ||
                                 !cluster__redundancy_is_rebalancing(&s->epochs, old);
                if (!bucket_awaits_conversion(old) || !may_begin)
                        continue;
                struct bucket b = *old;
                if (b.props.ec.enabled)
                        cluster__redundancy_from_ec(&b);
                else /* it was being switched off, and only a replicated bucket can restore objects from slices */
                        b.props.redundancy = 2;
                if (!alone && !begun)
                        TRY(begin_epoch(s, bucket_is_coded(old)));
                if (!alone)
                        cluster__redundancy_note(s, &b, 1);
                begun = true;
                TRY(cluster__buckets_put(&s->buckets, &b));
        }
        s->bmd_version += begun;
        return NULL;
}

struct err *cluster__conversions_end(struct state *s)
{
        AUTO_BUCKETS struct bucket_set before = cluster__buckets_clone(&s->buckets);
        const struct bucket *old;
        char key[32];
        for (size_t i = 0;
             s->epochs.earlier_count == 0 && (old = cluster__buckets_coded(&before, i)) != NULL;
             i++) {
                if (bucket_awaits_conversion(old))
                        continue;
                struct bucket b = *old;
                b.coding = (struct bucket_coding){ .id = 0 };
                snprintf(key, sizeof(key), CODING_DOC "%016llx", (unsigned long long)b.bid);
                TRY(cluster__docs_put(&s->docs, str_of(key), STR_NONE, 0));
                TRY(cluster__buckets_put(&s->buckets, &b));
                s->bmd_version++;
        }
        return NULL;
}

/* ---- the feature level ---- */

bool cluster__needs_migration(struct cluster *c)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        return snapshot_needs_migration(s);
}

struct err *cluster__migrate(struct cluster *c, struct state *s)
{
        AUTO_JSON json_t *docs = NULL;
        const char *key;
        json_t *body;
        ASSERT(s->feature_level < FEATURE_LEVEL_OLDEST);
        log_info("migrating the cluster from feature level %llu to %d",
                 (unsigned long long)s->feature_level, FEATURE_LEVEL_OLDEST);
        if (c->migrate != NULL)
                TRY(c->migrate(c, &docs));
        json_object_foreach (docs, key, body)
                TRY(cluster__docs_put(&s->docs, str_of(key), json_str(body), 0));
        s->feature_level = FEATURE_LEVEL_OLDEST;
        return cluster__conversions_begin(s);
}

/* flow/site/losses.c: see losses.h.
 *
 * One document lists the targets that lack a disk (docs/format/transfer.md). A target acts before
 * it swaps the document, so a crash only repeats the action, and the second of two targets that
 * lose a disk together counts both losses. */
#include "flow/site/losses.h"

#include "cluster/document.h"
#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/site/torn.h"
#include "meta/placement.h"
#include "store/slices.h"

#define SPREAD_NS (2 * NS_PER_SEC) /* for a gap to reach the target that compares */
#define ANY_AGE 1                  /* as the start of a gap */

struct damage {
        const struct snapshot *snap;
        json_t *record;
        const char *disk_at, *removed; /* IDs of targets that the record does not show yet, or "" */
};

/* ---- how far a loss reaches ---- */

static bool lacks_data(const struct damage *d, const struct bucket *b, const struct placement *p,
                       unsigned i)
{
        const char *id = p->ids[i];
        const struct cluster_member *m = snapshot_member(d->snap, str_of(id));
        const json_t *disks = json_object_get(json_object_get(d->record, "targets"), id);
        if (m == NULL)
                return p->departed == NULL || !p->departed[i];
        if (p != &d->snap->placement && !p->pending[i])
                return false;
        if (!m->up || strcmp(id, d->removed) == 0)
                return true;
        bool mirrored = b->props.mirror.enabled && b->props.mirror.copies > 1;
        return !mirrored && (strcmp(id, d->disk_at) == 0 || site_number(disks, "losses") != 0);
}

static bool exceeds_in(const struct damage *d, const struct bucket *b, const struct placement *p)
{
        AUTO_FREE bool *lacking = calloc(p->n + 1, sizeof(*lacking));
        bool any = false;
        if (lacking == NULL)
                return true;
        for (unsigned i = 0; i < p->n; i++) {
                lacking[i] = lacks_data(d, b, p, i);
                any |= lacking[i];
        }
        return any && placement_spread_lost(p->domains, lacking, p->n, bucket_width(&b->props)) >=
                              MIN(bucket_copies_at(b, p->epoch), p->n);
}

/* Whether the damage may exceed the redundancy of a bucket, which may be null. */
static bool exceeds(const struct damage *d, const struct bucket *b)
{
        const struct snapshot *s = d->snap;
        if (b == NULL)
                return false;
        for (unsigned i = 0; i < s->earlier_count; i++)
                if (placement_concerns(&s->earlier[i], b->bid) && exceeds_in(d, b, &s->earlier[i]))
                        return true;
        return exceeds_in(d, b, &s->placement);
}

static bool reaches_log(const struct damage *d)
{
        return exceeds(d, snapshot_bucket_ais(d->snap, STR(CHANGE_LOG_BUCKET)));
}

static struct err *compare_buckets(struct node *n, const struct snapshot *s)
{
        uint64_t bid;
        for (size_t i = 0; (bid = snapshot_replicated_bucket(s, i)) != 0; i++)
                TRY(flow__gap_mark(n, bid, SPREAD_NS, ANY_AGE));
        return NULL;
}

static struct err *withhold_markers(struct node *n, const struct damage *d)
{
        uint64_t bid;
        for (size_t i = 0; (bid = snapshot_replicated_bucket(d->snap, i)) != 0; i++) {
                AUTO_ARENA struct arena a;
                struct site_config config;
                arena_init(&a, 4096, 0);
                TRY(flow_site_config(n, bid, &a, &config));
                if (config.nlast > 0 && exceeds(d, snapshot_bucket_by_id(d->snap, bid)))
                        TRY(flow__torn_add_all(n, bid));
        }
        return NULL;
}

/* ---- the record ---- */

static struct err *read_record(struct node *n, struct arena *a, struct str *ret_text, json_t **ret)
{
        TRY(cluster_doc_get(n->cluster, STR(LOSSES_DOC), a, ret_text));
        return json_parse(ret_text->p != NULL ? *ret_text : STR("{\"targets\":{}}"), SIZE_MAX, ret);
}

/* How this target's view differs from the record. */
struct news {
        struct store_lack lack;
        bool disks;   /* a disk has left, returned, or been rebuilt */
        bool lost;    /* and its data will not return */
        bool compare; /* the log may be incomplete */
};

static struct news find_news(struct node *n, struct damage *d)
{
        const struct cluster_member *self = snapshot_member(d->snap, str_of(d->snap->member_id));
        struct news news = { .disks = false };
        if (n->store == NULL || self == NULL)
                return news;
        const json_t *was = json_object_get(json_object_get(d->record, "targets"), self->target);
        news.lack = store_lacks(n->store);
        bool lacks = news.lack.losses != 0, away = news.lack.may_return;
        news.disks = news.lack.losses != (uint64_t)site_number(was, "losses") ||
                     away != site_flag(was, "away");
        /* A rebalance resets `losses` while a disk is away, but restores no bucket with one copy. */
        news.lost = news.disks && !away &&
                    (lacks || (site_flag(was, "away") && store_has_absent(n->store)));
        if (news.disks)
                d->disk_at = self->target;
        bool new_epoch = d->snap->placement.epoch > (uint64_t)site_number(d->record, "epoch");
        news.compare = (news.disks || new_epoch) && reaches_log(d);
        return news;
}

static struct err *update_record(const struct damage *d, const struct news *news)
{
        json_t *targets = json_object_get(d->record, "targets"), *unused;
        const char *id;
        void *next;
        int failed = 0;
        json_object_foreach_safe(targets, next, id, unused)
        {
                if (strcmp(id, d->disk_at) == 0 || snapshot_member(d->snap, str_of(id)) == NULL)
                        json_object_del(targets, id);
        }
        if (news->disks && (news->lack.losses != 0 || news->lack.may_return))
                failed |= json_object_set_new(targets, d->disk_at,
                                              json_pack("{s:I, s:b}", "losses",
                                                        (json_int_t)news->lack.losses, "away",
                                                        news->lack.may_return));
        if (news->compare)
                failed |= json_object_set_new(d->record, "epoch",
                                              json_integer((json_int_t)d->snap->placement.epoch));
        return failed == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *record_once(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_JSON json_t *record = NULL;
        AUTO_ARENA struct arena a;
        struct str old;
        arena_init(&a, 256, 0);
        TRY(read_record(n, &a, &old, &record));
        struct damage d = { s, record, "", "" };
        const struct news news = find_news(n, &d);
        if (!news.disks && !news.compare)
                return NULL;
        ASSERT(!news.lost || d.disk_at[0] != '\0');
        if (news.lost)
                TRY(withhold_markers(n, &d));
        if (news.compare)
                TRY(compare_buckets(n, s));
        TRY(update_record(&d, &news));
        AUTO_FREE char *text = json_dumps(record, JSON_COMPACT);
        return text != NULL ? cluster_doc_swap(n->cluster, STR(LOSSES_DOC), old, str_of(text))
                            : err_static(ERR_NO_MEMORY);
}

struct err *flow_site_record_losses(struct node *n)
{
        unsigned tries = 0;
        struct err *e;
        do
                e = record_once(n);
        while (cluster_doc_retry(n->cluster, &tries, &e));
        return e;
}

struct err *flow__site_check_losses(struct node *n, bool degraded)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_JSON json_t *record = NULL;
        AUTO_ARENA struct arena a;
        struct str unused;
        arena_init(&a, 256, 0);
        TRY(read_record(n, &a, &unused, &record));
        const struct news news = find_news(n, &(struct damage){ s, record, "", "" });
        if (news.disks || news.compare || degraded != flow__log_is_degraded(n))
                return err_new(ERR_UNAVAILABLE, "a part of the change log may have been lost");
        return NULL;
}

static struct err *lose_target(struct node *n, const struct snapshot *s, const char *target)
{
        AUTO_JSON json_t *record = NULL;
        AUTO_ARENA struct arena a;
        struct str unused;
        arena_init(&a, 256, 0);
        TRY(read_record(n, &a, &unused, &record));
        const struct damage d = { s, record, "", target };
        TRY(withhold_markers(n, &d));
        return reaches_log(&d) ? compare_buckets(n, s) : NULL;
}

/* The removal can settle all placements, which leaves no trace of the loss. */
struct err *flow_member_remove(struct node *n, struct str id, bool lost)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *m = snapshot_member(s, id);
        if (lost && m != NULL && m->target[0] != '\0' && strcmp(m->proxy, s->primary->id) != 0)
                TRY(lose_target(n, s, m->target));
        return cluster_member_remove(n->cluster, id, lost);
}

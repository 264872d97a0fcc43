/* jobs/removed.c: see removed.h. */
#define LOG_FOLDER "jobs"
#include "jobs/removed.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "cluster/removed.h"
#include "cluster/unknown.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/date.h"

#define LOOK_NS NS_PER_SEC
#define FREED_NS (10 * NS_PER_SEC) /* for the space of a bucket to come back */
#define KEPT_MAX 256u /* of the cluster: the oldest go before their time */
#define COUNTED_MAX (KEPT_MAX + 24u)

struct counted {
        struct removed_size size;
        uint64_t epoch; /* objects move from one target to another */
        unsigned earlier;
};
struct removed_care {
        struct node *node;
        struct task task;
        struct mutex lock; /* rank LEAF; guards counted, ncounted */
        struct counted counted[COUNTED_MAX];
        unsigned ncounted;
        /* of the task alone */
        int64_t looked_ns, rest_until_ns;
        uint64_t avail;
};

/* ---- at the leader: what has come to its end ---- */

static struct err *purge(struct removed_care *c, const struct cluster_removed *r, const char *why)
{
        char text[192];
        struct err *e = cluster_bucket_purge(c->node->cluster, r->bid);
        if (e == NULL)
                log_info("removed bucket %s is permanently deleted: %s", bck_text(&r->bck, text), why);
        else if (e->code != ERR_BUCKET_NOT_FOUND && e->code != ERR_NOT_PRIMARY)
                return err_wrap(e, "purge %s", bck_text(&r->bck, text));
        err_free(e);
        return NULL;
}

static struct err *end_some(struct removed_care *c, const struct cluster_removed *list, unsigned n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
        int64_t keep = config_int_at(s->config, CONFIG_O_SPACE_KEEP_REMOVED);
        char why[160], time[32];
        struct err *e = NULL;
        for (unsigned i = 0; i < n; i++) {
                if (list[i].full[0] != '\0')
                        snprintf(why, sizeof(why), "a disk of %s is full", list[i].full);
                else if (i + KEPT_MAX < n)
                        snprintf(why, sizeof(why), "there are %u newer ones", KEPT_MAX);
                else if (keep == 0 || date_earliest_ns() - list[i].at_ns >= keep)
                        snprintf(why, sizeof(why), "it was retained for %s (space.keep_removed)",
                                 str_duration_text(keep, time));
                else
                        continue;
                e = err_first(e, purge(c, &list[i], why));
        }
        return e;
}

/* ---- at a target: full disks ---- */

static struct err *stop_at_bucket(void *wanted, uint64_t bid)
{
        return (bid & ~(BID_SLICES | BID_LAYOUTS)) == *(uint64_t *)wanted ? err_static(ERR_EXISTS) : NULL;
}

/* One that has nothing here would make no room. Its size omits replicas, slices and noncurrent versions. */
static bool is_here(struct removed_care *c, const struct snapshot *s, uint64_t bid)
{
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        struct removed_size size;
        if (!removed_size_of(c, bid, &size) || size.objects > 0)
                return true;
        if (b == NULL || (b->props.redundancy <= 1 && bucket_versions(&b->props) == VERSIONS_OFF))
                return false;
        AUTO_ERR struct err *e = store_buckets_each(c->node->store, stop_at_bucket, &bid);
        return err_code(e) == ERR_EXISTS;
}

/* The oldest goes first; the next one when its space has come back and does not do. */
static void make_room(struct removed_care *c, const struct cluster_removed *list, unsigned n)
{
        struct store_usage u;
        int64_t now = clock_mono_ns();
        store_usage(c->node->store, &u);
        if (u.state < SPACE_HIGH)
                c->rest_until_ns = 0;
        else if (u.avail > c->avail && c->rest_until_ns > 0)
                c->rest_until_ns = now + FREED_NS;
        c->avail = u.avail;
        if (u.state < SPACE_HIGH || now < c->rest_until_ns)
                return;
        for (unsigned i = 0; i < n; i++) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
                char text[192];
                if (s->target == NULL || !is_here(c, s, list[i].bid))
                        continue;
                log_warn("a disk is %d%% full: purging removed bucket %s", u.pct_max,
                         bck_text(&list[i].bck, text));
                log_err(LOG_WARN, LOG_FOLDER,
                        cluster_removed_make_room(c->node->cluster, &list[i], s->target->id),
                        "removed bucket %s", text);
                c->rest_until_ns = now + FREED_NS;
                return;
        }
}

/* ---- at a target: sizes ---- */

bool removed_size_of(struct removed_care *c, uint64_t bid, struct removed_size *ret)
{
        LOCK_SCOPE(&c->lock);
        for (unsigned i = 0; i < c->ncounted; i++)
                if (c->counted[i].size.bid == bid) {
                        *ret = c->counted[i].size;
                        return true;
                }
        return false;
}

void removed_size_of_all(struct removed_care *c, struct removed_size *ret)
{
        *ret = (struct removed_size){ .bid = 0 };
        LOCK_SCOPE(&c->lock);
        for (unsigned i = 0; i < c->ncounted; i++) {
                ret->objects += c->counted[i].size.objects;
                ret->bytes += c->counted[i].size.bytes;
        }
}

static bool is_kept(const struct cluster_removed *list, unsigned n, uint64_t bid)
{
        for (unsigned i = 0; i < n; i++)
                if (list[i].bid == bid)
                        return true;
        return false;
}

static void forget_others(struct removed_care *c, const struct cluster_removed *list, unsigned n)
{
        LOCK_SCOPE(&c->lock);
        for (unsigned i = c->ncounted; i-- > 0;)
                if (!is_kept(list, n, c->counted[i].size.bid))
                        c->counted[i] = c->counted[--c->ncounted];
}

static bool is_counted(struct removed_care *c, const struct counted *like)
{
        LOCK_SCOPE(&c->lock);
        for (unsigned i = 0; i < c->ncounted; i++)
                if (c->counted[i].size.bid == like->size.bid)
                        return c->counted[i].epoch == like->epoch &&
                               c->counted[i].earlier == like->earlier;
        return c->ncounted == COUNTED_MAX;
}

static void note(struct removed_care *c, const struct counted *new)
{
        LOCK_SCOPE(&c->lock);
        unsigned i = 0;
        while (i < c->ncounted && c->counted[i].size.bid != new->size.bid)
                i++;
        c->counted[i] = *new;
        c->ncounted = MAX(c->ncounted, i + 1);
}

static struct err *look(struct removed_care *c, bool count_too);

static bool go_on(void *arg, const struct flow_summary *so_far)
{
        struct removed_care *c = arg;
        (void)so_far;
        if (clock_mono_ns() - c->looked_ns >= LOOK_NS)
                err_free(look(c, false)); /* the next step reports it */
        return !task_is_stopping(&c->task);
}

static void count(struct removed_care *c, uint64_t bid)
{
        struct flow_summary sum;
        struct counted new = { .size.bid = bid };
        struct bucket b;
        {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c->node->cluster);
                const struct bucket *now = snapshot_bucket_by_id(s, bid);
                if (now == NULL)
                        return;
                b = *now;
                new.epoch = s->placement.epoch;
                new.earlier = s->earlier_count;
        }
        if (is_counted(c, &new))
                return;
        struct err *e = flow_summary(c->node, &b, STR(""), go_on, c, &sum);
        if (e != NULL) { /* tried again */
                err_free(e);
                return;
        }
        new.size.objects = sum.objects;
        new.size.bytes = sum.bytes;
        note(c, &new);
}

/* ---- the task ---- */

static struct err *look(struct removed_care *c, bool count_too)
{
        struct cluster_removed *list = NULL;
        unsigned n = 0;
        c->looked_ns = clock_mono_ns();
        TRY(cluster_removed_list(c->node->cluster, &list, &n));
        struct err *e = NULL;
        forget_others(c, list, n);
        if (cluster_is_leader(c->node->cluster))
                e = err_first(end_some(c, list, n), cluster_unknown_adopt(c->node->cluster));
        if (c->node->store != NULL)
                make_room(c, list, n);
        for (unsigned i = 0; i < n && count_too && c->node->store != NULL; i++)
                count(c, list[i].bid);
        free(list);
        return e;
}

static struct err *step(void *arg)
{
        return look(arg, true);
}

struct err *removed_care_start(struct node *n, struct removed_care **ret)
{
        struct removed_care *c = calloc(1, sizeof(*c));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        c->node = n;
        mutex_init(&c->lock, "removed buckets", RANK_LEAF);
        task_wake(&c->task);
        struct err *e = task_start(&c->task, "removed-buckets", LOOK_NS, step, c);
        if (e != NULL) {
                removed_care_stop(c);
                return e;
        }
        *ret = c;
        return NULL;
}

void removed_care_stop(struct removed_care *c)
{
        if (c == NULL)
                return;
        task_stop(&c->task);
        mutex_fini(&c->lock);
        free(c);
}

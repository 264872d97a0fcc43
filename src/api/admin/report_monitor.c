/* api/admin/report_monitor.c: the task that asks all targets for their counts regularly, on proxies, and that builds a
 * report for the metrics, on the primary. */
#define LOG_FOLDER "api"
#include "api/admin/report.h"
#include "api/state.h"
#include "base/log.h"
#include "os/background.h"
#include "os/clock.h"

#define POLL_NS (5 * NS_PER_SEC)
#define REPORT_NS (15 * NS_PER_SEC)
#define SCAN_NS NS_PER_SEC
#define IDLE_PER_BUSY 30 /* a report that took long is repeated that much later */
#define IDLE_PER_BUCKET_NS NS_PER_MS /* and so is one of many buckets */
#define POLLERS_MAX 7    /* in larger clusters only the voters poll */

struct report_monitor {
        struct api *api;
        struct task task;
        int64_t report_due_ns; /* the task's; clock_mono */
        struct mutex lock;     /* guards the rest */
        json_t *report; /* null: this node is not the primary */
};

/* ---- metrics ---- */

static void gauge_head(struct buf *b, const char *name, const char *help)
{
        buf_printf(b, "# HELP orlop_health_%s %s\n# TYPE orlop_health_%s gauge\n", name, help, name);
}

static void gauge(struct buf *b, const char *name, const char *help, bool known, long long value)
{
        gauge_head(b, name, help);
        if (known)
                buf_printf(b, "orlop_health_%s %lld\n", name, value);
}

static void bucket_samples(struct buf *b, const char *bucket, const long long counts[static CENSUS_CLASSES])
{
        for (unsigned k = 0; k < CENSUS_CLASSES; k++)
                if (counts[k] > 0)
                        buf_printf(b, "orlop_health_bucket_objects{bucket=\"%s\",state=\"%s\"} %lld\n", bucket, report_class_names[k], counts[k]);
}

static void by_bucket(struct buf *b, const json_t *buckets, bool (*may_name)(void *arg, uint64_t bid), void *arg)
{
        long long unnamed[CENSUS_CLASSES] = { 0 };
        gauge_head(b, "bucket_objects", "Objects of a bucket by their state of redundancy, if there are any; reported by the primary");
        for (size_t i = 0; i < json_array_size(buckets); i++) {
                const json_t *row = json_array_get(buckets, i), *uri = json_object_get(row, "bucket");
                uint64_t bid = (uint64_t)json_integer_value(json_object_get(row, "id"));
                long long named[CENSUS_CLASSES] = { 0 }, *counts = may_name(arg, bid) ? named : unnamed;
                for (unsigned k = 0; k < CENSUS_CLASSES; k++)
                        counts[k] += json_integer_value(json_object_get(row, report_class_names[k]));
                bucket_samples(b, json_string_value(uri), named);
        }
        bucket_samples(b, "", unnamed);
}

static void usable_gauge(struct buf *b, const char *name, const char *help, const json_t *rows,
                         const char *field)
{
        gauge_head(b, name, help);
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_t *row = json_array_get(rows, i), *bytes = json_object_get(row, field);
                if (json_is_integer(bytes))
                        buf_printf(b, "orlop_health_%s{redundancy=\"%s\",mirror=\"%lld\"} %lld\n",
                                   name, json_string_value(json_object_get(row, "redundancy")),
                                   json_integer_value(json_object_get(row, "mirror")),
                                   json_integer_value(bytes));
        }
}

/* Returns a copy, because threads cannot share the reference counts of Jansson. The caller json_decref()s. */
static json_t *newest_report(struct report_monitor *m)
{
        LOCK_SCOPE(&m->lock);
        return json_deep_copy(m->report);
}

void report_metrics(struct report_monitor *m, bool (*may_name)(void *arg, uint64_t bid), void *arg, struct buf *b)
{
        AUTO_JSON json_t *report = newest_report(m);
        const json_t *buckets = json_object_get(report, "buckets"), *repair = json_object_get(report, "repair");
        const json_t *seconds = json_object_get(repair, "seconds_left");
        long long incomplete = 0;
        for (size_t i = 0; i < json_array_size(buckets); i++)
                incomplete += json_is_true(json_object_get(json_array_get(buckets, i), "incomplete"));
        gauge_head(b, "objects", "Objects of the cluster by their state of redundancy; reported by the primary. "
                                 "While a bucket is incomplete, unavailable can be too low, and is absent instead of 0");
        for (unsigned k = 0; k < CENSUS_CLASSES && report != NULL; k++) {
                long long n = json_integer_value(json_object_get(json_object_get(report, "objects"), report_class_names[k]));
                if (k != CENSUS_UNAVAILABLE || n > 0 || incomplete == 0)
                        buf_printf(b, "orlop_health_objects{state=\"%s\"} %lld\n", report_class_names[k], n);
        }
        gauge(b, "incomplete_buckets", "Buckets with objects that cannot be counted, because all their targets may be down; reported by the primary",
              report != NULL, incomplete);
        by_bucket(b, buckets, may_name, arg);
        gauge(b, "repair_blockers", "Conditions that keep a repair, rebalance or decommission from completing; reported by the primary",
              report != NULL, (long long)json_array_size(json_object_get(repair, "blockers")));
        gauge(b, "repair_seconds_left", "Estimated time until the running repair is complete; reported by the primary",
              json_is_integer(seconds), json_integer_value(seconds));
        usable_gauge(b, "usable_bytes",
                     "Estimated bytes of new objects that fit until a target reaches "
                     "space.out_of_space; reported by the primary, unless a target does not report",
                     json_object_get(report, "usable"), "bytes");
        usable_gauge(b, "usable_below_highwm_bytes",
                     "Estimated bytes of new objects that fit until a target reaches "
                     "space.highwm; reported by the primary, unless a target does not report",
                     json_object_get(report, "usable"), "bytes_below_highwm");
}

/* ---- the task ---- */

static void publish(struct report_monitor *m, json_t *report)
{
        LOCK_SCOPE(&m->lock);
        json_decref(m->report);
        m->report = report;
}

static struct err *poll_once(void *arg)
{
        struct report_monitor *m = arg;
        struct cluster *c = m->api->node->cluster;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *shares = NULL;
        const struct cluster_member *self = snapshot_member(s, str_of(s->member_id));
        int64_t start = clock_mono_ns();
        bool leads = cluster_is_leader(c), reports = leads && start >= m->report_due_ns;
        bool polls = self != NULL && self->proxy[0] != '\0' && s->member_count > 1 &&
                     (s->member_count <= POLLERS_MAX || cluster_member_votes(c, self));
        const struct report_options o = { .scan_ns = reports ? SCAN_NS : 0, .brief = true, .task = &m->task };
        if (!leads)
                publish(m, NULL);
        struct err *e = reports || polls ? report_gather(m->api, s, &o, &shares) : NULL;
        if (reports) {
                json_t *report = NULL; /* after a failure the metrics are absent, not outdated */
                m->report_due_ns = start + MAX(REPORT_NS, IDLE_PER_BUSY * MIN(clock_mono_ns() - start, SCAN_NS)) +
                                   (int64_t)s->bucket_count * IDLE_PER_BUCKET_NS;
                if (e == NULL)
                        e = report_build(m->api, s, &o, shares, &report);
                publish(m, report);
        }
        TRY(e);
        return leads ? report_counts_save(m->api->counts, s) : NULL;
}

struct err *report_monitor_start(struct api *a)
{
        struct report_monitor *m = calloc(1, sizeof(*m));
        if (m == NULL)
                return err_static(ERR_NO_MEMORY);
        m->api = a;
        mutex_init(&m->lock, "api.health", RANK_LEAF);
        m->task.quiet = true;
        a->monitor = m;
        /* A node without peers has nothing to wait for, so its metrics are complete from the start. */
        if (cluster_rpc(a->node->cluster) == NULL)
                log_err(LOG_INFO, LOG_FOLDER, poll_once(m), "health check");
        return task_start(&m->task, "health", POLL_NS, poll_once, m);
}

void report_monitor_stop(struct report_monitor *m)
{
        if (m != NULL)
                task_stop(&m->task);
}

void report_monitor_free(struct report_monitor *m)
{
        if (m == NULL)
                return;
        json_decref(m->report);
        mutex_fini(&m->lock);
        free(m);
}

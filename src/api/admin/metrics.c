/* api/admin/metrics.c: GET /metrics: Prometheus text, with the wire's metric names for both roles
 * of this node, and our own (orlop_…) for what the wire has no name for. Latencies and throughput
 * are left out, as on the wire: they follow from totals and counters. */
#include <stdio.h>

#include "api/admin/admin.h"
#include "api/admin/gateway_list.h"
#include "api/admin/metrics_help.h"
#include "api/admin/report.h"
#include "api/admin/wire_json.h"
#include "api/request/access.h"
#include "api/request/redirect.h"
#include "api/request/tokens.h"
#include "api/request/audit.h"
#include "api/request/rate.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/traffic.h"
#include "api/state.h"
#include "cluster/date.h"
#include "cluster/gateway.h"
#include "flow/own/limits.h"
#include "flow/site/sites.h"
#include "jobs/kinds/lifecycle.h"
#include "jobs/removed.h"
#include "net/rpc_bulk.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/limit.h"
#include "os/memory_use.h"
#include "os/tls_kernel.h"
#include "os/trace.h"
#include "store/headroom.h"
#include "store/purge.h"
#include "store/upkeep.h"

/* Counters of one bucket, and its name. */
struct labelled {
        const struct stat_series *of;
        const char *bucket, *job;
        enum provider provider;
        const struct bucket *is; /* null: none */
};

struct out {
        struct api_req *r;
        struct buf *b;
        bool target;
        const char *id;
        struct labelled *list;
        unsigned n;
};

/* "get.n" → "get_count", "get.size" → "get_bytes", "x.ns.total" → "x_ns_total". */
static void prometheus_name(const char *name, const char *kind, char out[static VIEW_NAME_MAX + 8])
{
        struct str s = str_of(name);
        const char *ending = "";

        if (strcmp(kind, "counter") == 0) {
                s.n -= 2;
                ending = "_count";
        } else if (strcmp(kind, "size") == 0) {
                s.n -= 5;
                ending = "_bytes";
        }
        snprintf(out, VIEW_NAME_MAX + 8, STR_FMT "%s", STR_ARG(s), ending);
        for (char *p = out; *p; p++)
                if (*p == '.')
                        *p = '_';
}

static void sample(struct out *o, const char *name, const char *type, int64_t value)
{
        const char *role = o->target ? "target" : "proxy";

        api__metric_head(o->b, role, name, type);
        buf_printf(o->b, "ais_%s_%s{node_id=\"%s\"} %ld\n", role, name, o->id, (long)value);
}

static void histogram(struct out *o, const char *name)
{
        static const char *const bounds[] = { "0.05", "0.2", "5", "+Inf" };

        api__metric_head(o->b, "proxy", name, "histogram");
        for (size_t i = 0; i < ARRAY_LEN(bounds); i++)
                buf_printf(o->b, "ais_proxy_%s_bucket{node_id=\"%s\",le=\"%s\"} 0\n", name, o->id, bounds[i]);
        buf_printf(o->b, "ais_proxy_%s_sum{node_id=\"%s\"} 0\nais_proxy_%s_count{node_id=\"%s\"} 0\n", name, o->id,
                   name, o->id);
}

static const char *type_of(const char *kind)
{
        return strcmp(kind, "gauge") == 0 ? "gauge" : "counter";
}

static void labelled_sample(struct out *o, const char *text, enum metric_labels labels, const struct labelled *l, int64_t value)
{
        buf_printf(o->b, "ais_%s_%s{bucket=\"%s\",node_id=\"%s\"", o->target ? "target" : "proxy", text, l->bucket, o->id);
        if (labels == METRIC_BY_JOB)
                buf_printf(o->b, ",xkind=\"%s\"", l->job);
        buf_printf(o->b, "} %ld\n", (long)value);
}

/* One sample for each bucket of which there is something to tell; a family without any has one that
 * is 0. Series of one bucket stand side by side. */
static void by_bucket(struct out *o, const char *name, const char *text, enum metric_labels labels)
{
        static const struct labelled none = { .bucket = "", .job = "" };
        bool any = false;

        api__metric_head(o->b, o->target ? "target" : "proxy", text, "counter");
        for (unsigned i = 0; i < o->n;) {
                const struct labelled *l = &o->list[i];
                int64_t value = 0;

                do
                        value += api__metric_sum(NULL, o->list[i++].of, o->target, name);
                while (i < o->n && strcmp(o->list[i].bucket, l->bucket) == 0 &&
                       (labels == METRIC_BY_BUCKET || strcmp(o->list[i].job, l->job) == 0));
                if (value != 0)
                        labelled_sample(o, text, labels, l, value);
                any = any || value != 0;
        }
        if (!any)
                labelled_sample(o, text, labels, &none, 0);
}

static void metric(void *arg, const char *name, const char *kind)
{
        struct out *o = arg;
        char text[VIEW_NAME_MAX + 8];
        enum metric_labels labels;

        if (strcmp(kind, "latency") == 0 || strcmp(kind, "bw") == 0)
                return;
        if (strcmp(name, "up.ns.time") == 0) {
                sample(o, "uptime", "gauge", api__metric_value(o->r, o->target, name) / NS_PER_SEC);
                return;
        }
        prometheus_name(name, kind, text);
        labels = api__metric_labels(o->target, name);
        if (strcmp(kind, "histogram") == 0)
                histogram(o, text);
        else if (labels != METRIC_OF_NODE)
                by_bucket(o, name, text, labels);
        else
                sample(o, text, type_of(kind), api__metric_value(o->r, o->target, name));
}

struct gathering {
        struct api_req *r;
        struct labelled *list;
        unsigned n, room;
        bool full;
};

/* Where tokens are required, a bucket is named only to those who have rights in it. */
static bool may_name(struct api_req *r, const struct bucket *b)
{
        return r->may == ACCESS_ALL || (r->grant && api_has_business(r, &b->bck));
}

static bool gather(void *arg, const struct stat_series *of)
{
        struct gathering *g = arg;
        uint64_t bid = atomic_load_explicit(&of->bid, memory_order_relaxed);
        const char *job = atomic_load_explicit(&of->job, memory_order_relaxed);
        const struct bucket *b = bid != 0 ? snapshot_bucket_by_id(g->r->snap, bid) : NULL;
        char text[192] = "";

        if (bid != 0 && (!b || bck_is_removed(&b->bck)))
                return false; /* the bucket is gone */
        if (g->n == g->room) {
                unsigned room = MAX(2 * g->room, 64u);
                struct labelled *more = arena_alloc(g->r->arena, room * sizeof(*more));

                if (!more) {
                        g->full = true;
                        return true;
                }
                if (g->n > 0)
                        memcpy(more, g->list, g->n * sizeof(*more));
                g->list = more;
                g->room = room;
        }
        if (b)
                bck_text(&b->bck, text);
        g->list[g->n] = (struct labelled){ of, str_arena(g->r->arena, str_of(text)).p, job ? job : "",
                                            b ? b->bck.provider : PROVIDER_AIS, b };
        g->full = g->full || !g->list[g->n].bucket;
        g->n += g->list[g->n].bucket != NULL;
        return true;
}

/* Series without a name come first. The first of a provider gets the sum of all of them, the others 0. */
static int64_t unnamed_sum(const struct out *o, unsigned at, enum flow_stat id)
{
        int64_t sum = 0;

        for (unsigned i = 0; i < o->n && !o->list[i].bucket[0]; i++) {
                if (o->list[i].provider != o->list[at].provider)
                        continue;
                if (i < at)
                        return 0;
                sum += stat_get_of(o->list[i].of, id);
        }
        return sum;
}

/* What clouds and other clusters were asked for, by the kind of place, as the wire has it. */
static void clouds(struct out *o)
{
        static const struct {
                enum flow_stat id;
                const char *name, *roles;
        } rows[] = {
#define X(id, wire, kind, roles) { STAT_##id, wire, roles },
                FLOW_STATS(X)
#undef X
        };

        for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
                bool any = false;

                for (unsigned i = 0; rows[k].roles[0] == '\0' && i < o->n; i++) {
                        const struct labelled *l = &o->list[i];
                        int64_t value = l->bucket[0] ? stat_get_of(l->of, rows[k].id) :
                                                       unnamed_sum(o, i, rows[k].id);

                        if (value == 0)
                                continue;
                        if (!any)
                                api__metric_head(o->b, "target", rows[k].name, "counter");
                        any = true;
                        buf_printf(o->b, "ais_target_%s{backend=\"%s\",bucket=\"%s\",node_id=\"%s\"%s} %ld\n", rows[k].name,
                                   l->provider == PROVIDER_AIS ? "remais" : provider_name(l->provider), l->bucket, o->id,
                                   strstr(rows[k].name, "head") ? "" : ",xkind=\"\"", (long)value);
                }
        }
}

static int by_name(const void *a, const void *b)
{
        const struct labelled *x = a, *y = b;
        int order = strcmp(x->bucket, y->bucket);

        return order ? order : strcmp(x->job, y->job);
}

/* Counters by bucket, in order of names. */
static struct err *series(struct api_req *r, struct gathering *g)
{
        *g = (struct gathering){ .r = r };
        stat_series_each(&r->node->stats, gather, g);
        if (g->full)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < g->n; i++)
                if (g->list[i].is && !may_name(r, g->list[i].is))
                        g->list[i].bucket = ""; /* these are added up */
        qsort(g->list, g->n, sizeof(*g->list), by_name);
        return NULL;
}

/* A label's value, with what would end it escaped. */
static void label_text(struct buf *b, struct str s)
{
        for (size_t i = 0; i < s.n; i++) {
                if (s.p[i] == '"' || s.p[i] == '\\')
                        buf_adds(b, STR("\\"));
                buf_adds(b, s.p[i] == '\n' ? STR("\\n") : (struct str){ s.p + i, 1 });
        }
}

/* What a family of samples is, before them. */
static void own_head(struct buf *b, const char *name, const char *type, const char *help)
{
        buf_printf(b, "# HELP orlop_%s %s\n# TYPE orlop_%s %s\n", name, help, name, type);
}

/* Room on the file systems of the mountpaths, and which of these serve. */
static void mountpaths(struct buf *b, struct store *store, const struct mountpath_info *list, unsigned n)
{
        static const struct {
                const char *name, *help;
        } gauges[] = {
                { "mountpath_size_bytes", "Size of the mountpath's file system" },
                { "mountpath_used_bytes",
                  "Used bytes of the mountpath's file system, including other programs' files" },
                { "mountpath_available_bytes", "Available bytes of the mountpath's file system" },
                { "mountpath_inodes",
                  "Inodes of the mountpath's file system; 0 if it has no limit" },
                { "mountpath_free_inodes", "Free inodes of the mountpath's file system" },
                { "mountpath_active", "1 if the mountpath is in service" },
                { "mountpath_hangs_seconds", "How long the mountpath's disk has not responded" },
                { "mountpath_scrub_age_seconds",
                  "Time since the last whole scrub of the mountpath" }
        };

        for (size_t k = 0; k < ARRAY_LEN(gauges); k++) {
                own_head(b, gauges[k].name, "gauge", gauges[k].help);
                for (unsigned i = 0; i < n; i++) {
                        const uint64_t values[] = {
                                list[i].fs.total,
                                list[i].fs.used,
                                list[i].fs.avail,
                                list[i].fs.files,
                                list[i].fs.files_free,
                                list[i].state == MOUNTPATH_ACTIVE,
                                (uint64_t)(list[i].hangs_ns / NS_PER_SEC),
                                (uint64_t)(store_scrub_age_ns(store, list[i].index) / NS_PER_SEC)
                        };

                        buf_printf(b, "orlop_%s{mountpath=\"", gauges[k].name);
                        label_text(b, str_of(list[i].path));
                        buf_printf(b, "\"} %lu\n", (unsigned long)values[k]);
                }
        }
}

static struct err *disks(struct out *o)
{
        struct mountpath_info *mps = arena_alloc(o->r->arena, CLUSTER_MOUNTPATHS_MAX * sizeof(*mps));
        struct view_disk d[API_DISKS_MAX];
        unsigned n, nd;

        if (!mps)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(o->r->node->store, mps, CLUSTER_MOUNTPATHS_MAX, &n));
        nd = api__disks(o->r, mps, n, d);
        static const char *const names[] = { "disk_read_bps", "disk_write_bps", "disk_avg_rsize", "disk_avg_wsize",
                                             "disk_util" };
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
                api__metric_head(o->b, "target", names[k], "gauge");
                for (unsigned i = 0; i < nd; i++) {
                        const int64_t values[] = { d[i].rbps, d[i].wbps, d[i].ravg, d[i].wavg, d[i].util };

                        buf_printf(o->b, "ais_target_%s{disk=\"%s\",node_id=\"%s\"} %ld\n", names[k], d[i].name, o->id,
                                   (long)values[k]);
                }
        }
        mountpaths(o->b, o->r->node->store, mps, n);
        return NULL;
}

static void own(struct buf *b, const char *name, const char *type, const char *help, uint64_t value)
{
        own_head(b, name, type, help);
        buf_printf(b, "orlop_%s %lu\n", name, (unsigned long)value);
}

static void durations(struct buf *b, const struct http_server_stats *s)
{
        own_head(b, "http_request_duration_seconds", "histogram", "Time from a request's headers to the last byte of its response");
        for (unsigned m = 0; m < HTTP_OTHER; m++) {
                const struct http_took *t = &s->took[m];
                const char *method = http_method_name((enum http_method)m);
                uint64_t n = 0;

                for (unsigned i = 0; i < HTTP_TOOK_BOUNDS; i++) {
                        n += t->count[i];
                        buf_printf(b, "orlop_http_request_duration_seconds_bucket{method=\"%s\",le=\"%g\"} %lu\n", method, http_took_us[i] / 1e6, (unsigned long)n);
                }
                n += t->count[HTTP_TOOK_BOUNDS];
                buf_printf(b, "orlop_http_request_duration_seconds_bucket{method=\"%s\",le=\"+Inf\"} %lu\n"
                              "orlop_http_request_duration_seconds_sum{method=\"%s\"} %.9f\norlop_http_request_duration_seconds_count{method=\"%s\"} %lu\n",
                           method, (unsigned long)n, method, (double)t->sum_ns / 1e9, method, (unsigned long)n);
        }
}

static void write_failures(const struct traffic *t, struct buf *b)
{
        static const char *const reasons[TRAFFIC_FAILURES] = { [TRAFFIC_UNAVAILABLE] = "unavailable", [TRAFFIC_NO_SPACE] = "no_space", [TRAFFIC_ERROR] = "error" };
        own_head(b, "http_requests_failed_total", "counter",
                 "Reads and writes of both APIs that the server failed: unavailable (503), no_space (507, a disk or quota) or error (500, 502, 504)");
        for (unsigned reads = 0; reads < 2; reads++)
                for (unsigned why = 0; why < TRAFFIC_FAILURES; why++)
                        buf_printf(b, "orlop_http_requests_failed_total{access=\"%s\",reason=\"%s\"} %llu\n", reads ? "read" : "write", reasons[why],
                                   (unsigned long long)traffic_failed(t, reads, (enum traffic_failure)why));
}

static void write_events(struct api *a, struct buf *b)
{
        uint64_t delivered = 0, dropped = 0, lag_s = 0;
        for (unsigned i = 0; i < S3_HOOKS_MAX; i++) {
                int64_t failing = atomic_load(&a->webhooks[i].failing_ns);
                delivered += atomic_load(&a->webhooks[i].delivered);
                dropped += atomic_load(&a->webhooks[i].dropped);
                if (failing != 0)
                        lag_s = MAX(lag_s, (uint64_t)(MAX(date_now_ns() - failing, 0) / NS_PER_SEC));
        }
        own(b, "events_delivered_total", "counter", "Bucket notifications that a webhook accepted", delivered);
        own(b, "events_dropped_total", "counter", "Bucket notifications dropped because they were a day old or the backlog was full", dropped);
        own(b, "events_lag_seconds", "gauge", "Age of the oldest bucket notification that a webhook has failed to accept", lag_s);
}

static void write_transfers(struct flow_stats *stats, const struct store_stats *store, struct buf *b)
{
        static const struct {
                const char *name, *label, *help;
                struct {
                        const char *value;
                        enum flow_stat id;
                } rows[5];
        } families[] = {
                { "read_transfers_total", "path", "Reads that did not go straight from the owner to the client: hot, direct, planned or relayed",
                  { { "hot", STAT_READ_HOT }, { "direct", STAT_READ_DIRECT }, { "planned", STAT_READ_PLANNED }, { "relayed", STAT_READ_RELAYED } } },
                { "write_transfers_total", "path", "Writes that this node streamed to their holders (direct), or got from another node as their owner (relayed)",
                  { { "direct", STAT_WRITE_DIRECT }, { "relayed", STAT_WRITE_RELAYED } } },
                { "write_fallbacks_total", "reason", "Large writes that could not be streamed to their holders: busy, space, placement or peer",
                  { { "busy", STAT_FALLBACK_BUSY }, { "space", STAT_FALLBACK_SPACE }, { "placement", STAT_FALLBACK_PLACEMENT }, { "peer", STAT_FALLBACK_PEER } } },
        };
        for (size_t i = 0; i < ARRAY_LEN(families); i++) {
                own_head(b, families[i].name, "counter", families[i].help);
                for (size_t k = 0; families[i].rows[k].value != NULL; k++)
                        buf_printf(b, "orlop_%s{%s=\"%s\"} %lld\n", families[i].name, families[i].label, families[i].rows[k].value,
                                   (long long)stat_get(stats, families[i].rows[k].id));
        }
        own(b, "reads_continued_total", "counter", "Reads that continued from another source after theirs had failed",
            (uint64_t)stat_get(stats, STAT_READ_CONTINUED) + store->continued);
}

static void memory_metrics(struct api_req *r, struct buf *b)
{
        struct memory_use use = { .requests = r->node->memory.used,
                                  .connections = http_server_memory(r->api->server) };
        if (r->node->store != NULL)
                store_memory_use(r->node->store, &use);
        if (r->node->host != NULL)
                use.object_cache += host_cache_stats(r->node->host).memory_bytes;
        memory_use_add_metrics(&use, b);
}

static void own_metrics(struct api_req *r, struct buf *b)
{
        struct http_server_stats hs = { 0 };
        struct store_stats ss = { .continued = 0 };
        struct pool_stats ps;
        uint64_t exported, dropped;

        if (r->api->server)
                http_server_stats(r->api->server, &hs);
        pool_stats(r->api->pool, &ps);
        own(b, "bulk_calls_total", "counter", "Calls to other targets by bulk changes and repairs of small objects", rpc_bulk_stats().calls);
        own(b, "bulk_round_trips_total", "counter", "Round trips that carried the calls of bulk changes and repairs", rpc_bulk_stats().round_trips);
        own(b, "http_connections_accepted_total", "counter", "Connections accepted", hs.accepted);
        own(b, "http_connections_open", "gauge", "Open client connections", hs.open);
        own(b, "http_connections_idle", "gauge", "Client connections that are waiting for a request", hs.idle);
        own(b, "http_requests_total", "counter", "Requests completed or aborted", hs.requests);
        own(b, "http_requests_refused_total", "counter", "Connections and requests refused because a limit was reached", hs.refused);
        own(b, "http_received_bytes_total", "counter", "Bytes received from clients", hs.bytes_in);
        own(b, "http_sent_bytes_total", "counter", "Bytes sent to clients", hs.bytes_out);
        own(b, "http_tails_parked", "gauge", "Responses that are waiting for a slow client to read", hs.parked_tails);
        own(b, "kernel_tls_connections_total", "counter", TLS_KERNEL_USED_HELP,
            tls_kernel_stats().used);
        own(b, "kernel_tls_refused_total", "counter", TLS_KERNEL_REFUSED_HELP,
            tls_kernel_stats().refused);
        durations(b, &hs);
        write_failures(r->api->traffic, b);
        if (r->api->audit != NULL)
                own(b, "audit_lost_total", "counter", "Requests whose audit record could not be written", audit_lost(r->api->audit));
        write_events(r->api, b);
        if (r->node->store)
                store_stats(r->node->store, &ss);
        write_transfers(&r->node->stats, &ss, b);
        trace_totals(&exported, &dropped);
        own(b, "trace_spans_exported_total", "counter", "Spans that the receiver of traces accepted", exported);
        own(b, "trace_spans_dropped_total", "counter", "Spans lost because the receiver of traces was slow or unreachable, or refused them", dropped);
        own(b, "worker_threads", "gauge", "Threads that handle requests", ps.threads);
        own(b, "worker_tasks_total", "counter", "Requests handled by workers", ps.done);
        own(b, "worker_refused_total", "counter", "Requests refused because no worker was free", ps.refused);
        limit_add_metrics(b);
        memory_metrics(r, b);
        if (r->node->host != NULL)
                gateway_cache_metrics(r->node->host, b);
        if (!r->node->store)
                return;
        own(b, "store_cache_bytes", "gauge", "Memory used by the object cache", ss.cache_bytes);
        own(b, "store_cache_entries", "gauge", "Objects in the object cache", ss.cache_entries);
        own(b, "store_cache_hits_total", "counter", "Object reads served from the object cache", ss.cache_hits);
        own(b, "store_cache_misses_total", "counter", "Object reads that missed the object cache", ss.cache_misses);
        own(b, "store_passed_total", "counter", "Object reads that bypassed the page cache", ss.passed);
        own(b, "store_commits_total", "counter", "Changes committed to the metadata database", ss.commits);
        own(b, "store_commit_batches_total", "counter", "Commit batches; the changes in a batch share one sync", ss.batches);
        own(b, "store_skipped_records_total", "counter", "Deleted records that listings and other scans have stepped over", store_skipped_records());
        own(b, "store_reserved_bytes", "gauge", "Disk space that writes and repairs have reserved, and not used yet", store_reserved(r->node->store));
        struct purge_figures purge = store_purge_figures(r->node->store);
        own(b, "store_tombstones", "gauge",
            "Tombstones of deleted objects that wait for their purge; each purge corrects this "
            "estimate",
            purge.backlog);
        own(b, "store_purged_tombstones_total", "counter",
            "Tombstones and markers of moved objects that were purged", purge.purged);
        own(b, "lifecycle_age_seconds", "gauge", "Time since this target applied all lifecycle rules, at most since its start; 0 without rules",
            (uint64_t)(jobs_lifecycle_age_ns() / NS_PER_SEC));
        own(b, "store_io_errors_total", "counter", "Disk I/O errors", ss.io_errors);
        own(b, "store_corrupt_total", "counter", "Corrupt object data found", ss.corrupt);
        own(b, "store_verified_bytes_total", "counter", "Bytes verified against their checksums", ss.verify_bytes);
}

/* One sample for each kind of job that ever ran here; `member` is the offset of the number. */
static void jobs_family(struct buf *b, const struct job_totals *t, unsigned n, const char *name, const char *type, const char *help,
                        size_t member)
{
        if (n > 0)
                own_head(b, name, type, help);
        for (unsigned i = 0; i < n; i++) {
                uint64_t value;

                memcpy(&value, (const char *)&t[i] + member, sizeof(value));
                buf_printf(b, "orlop_%s{kind=\"%s\"} %lu\n", name, t[i].kind->display, (unsigned long)value);
        }
}

static struct err *job_metrics(struct api_req *r, struct buf *b)
{
        struct job_totals *t;
        unsigned n;

        TRY(jobs_totals(r->api->jobs, r->arena, &t, &n));
        jobs_family(b, t, n, "jobs_started_total", "counter", "Jobs started", offsetof(struct job_totals, started));
        jobs_family(b, t, n, "jobs_running", "gauge", "Jobs that are running", offsetof(struct job_totals, running));
        jobs_family(b, t, n, "jobs_aborted_total", "counter", "Jobs that were stopped or failed", offsetof(struct job_totals, aborted));
        jobs_family(b, t, n, "jobs_objects_total", "counter", "Objects processed by jobs", offsetof(struct job_totals, objects));
        jobs_family(b, t, n, "jobs_bytes_total", "counter", "Bytes processed by jobs", offsetof(struct job_totals, bytes));
        return NULL;
}

/* A clock that ends the service for all clients, or for this node among the others. */
static void certificates(struct api_req *r, struct buf *b)
{
        int64_t clients = r->api->tls != NULL ? tls_ctx_ends_s(r->api->tls) : 0,
                nodes = cluster_certificate_ends_s(r->node->cluster);

        if (clients == 0 && nodes == 0)
                return;
        own_head(b, "certificate_ends_seconds", "gauge", "When a certificate expires, as Unix time");
        if (clients != 0)
                buf_printf(b, "orlop_certificate_ends_seconds{of=\"clients\"} %lld\n", (long long)clients);
        if (nodes != 0)
                buf_printf(b, "orlop_certificate_ends_seconds{of=\"nodes\"} %lld\n", (long long)nodes);
}

/* Of this target, as far as it has counted them. */
static void removed_buckets(struct api_req *r, struct buf *b)
{
        struct removed_size all;
        if (r->node->store == NULL)
                return;
        removed_size_of_all(r->api->removed, &all);
        own(b, "removed_buckets_bytes", "gauge", "Bytes in deleted buckets that are retained on this node",
            all.bytes);
        own(b, "removed_buckets_objects", "gauge", "Objects in deleted buckets that are retained on this node", all.objects);
}

/* The primary reports for the cluster. Buckets that the client may not see are combined under an empty name. */
static void replication(struct api_req *r, struct buf *b)
{
        static const char *const names[][3] = {
                { "replication_lag_seconds", "lag_seconds", "Age of the oldest change that has not reached the other site; reported by the primary" },
                { "replication_backlog", "backlog", "Changes that have not reached the other site; reported by the primary" },
                { "replication_failed_objects", "failed", "Objects that the other site refuses, counted up to 64; reported by the primary" },
        };
        AUTO_JSON json_t *rows = NULL;
        uint64_t changes, bytes;
        flow_sites_sent(r->node, &changes, &bytes);
        own(b, "replication_sent_total", "counter", "Versions, metadata changes and deletes that this node has replicated", changes);
        own(b, "replication_sent_bytes_total", "counter", "Bytes that this node has sent to other sites", bytes);
        if (cluster_is_leader(r->node->cluster))
                err_free(flow_sites_report(r->node, false, &rows));
        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
                long long hidden = -1;
                own_head(b, names[k][0], "gauge", names[k][2]);
                for (size_t i = 0; i < json_array_size(rows); i++) {
                        const json_t *row = json_array_get(rows, i), *value = json_object_get(row, names[k][1]);
                        const struct bucket *x = snapshot_bucket_by_id(r->snap, strtoull(json_string_value(json_object_get(row, "id")), NULL, 16));
                        if (value != NULL && x != NULL && may_name(r, x))
                                buf_printf(b, "orlop_%s{bucket=\"%s\"} %lld\n", names[k][0], json_string_value(json_object_get(row, "bucket")),
                                           json_integer_value(value));
                        else if (value != NULL)
                                hidden = k == 0 ? MAX(hidden, json_integer_value(value)) : MAX(hidden, 0) + json_integer_value(value);
                }
                if (hidden >= 0)
                        buf_printf(b, "orlop_%s{bucket=\"\"} %lld\n", names[k][0], hidden);
        }
}

/* Of buckets that have one. What users may do is nobody's business here. */
static void quotas(struct api_req *r, struct buf *b)
{
        static const char *const names[][2] = { { "bucket_quota_bytes", "The bucket's cluster-wide quota in bytes; 0 means unlimited" },
                                                { "bucket_quota_objects", "The bucket's cluster-wide quota in objects; 0 means unlimited" },
                                                { "bucket_held_bytes", "Bytes on this node that count against the bucket's quota" },
                                                { "bucket_held_objects", "Objects on this node that count against the bucket's quota" } };

        for (size_t k = 0; k < ARRAY_LEN(names); k++) {
                own_head(b, names[k][0], "gauge", names[k][1]);
                for (size_t i = 0; i < r->snap->bucket_count; i++) {
                        const struct bucket *x = snapshot_bucket_at(r->snap, i);
                        struct flow_amount most, held;
                        char text[192];

                        if (!flow_quota_of(r->node, x->bid, &most, &held) || !may_name(r, x))
                                continue;
                        const uint64_t values[] = { most.bytes, most.objects, held.bytes, held.objects };
                        buf_printf(b, "orlop_%s{bucket=\"%s\"} %lu\n", names[k][0], bck_text(&x->bck, text), (unsigned long)values[k]);
                }
        }
        own(b, "rate_limited_total", "counter", "Requests refused by the rate limit of a bucket or user", rates_refused(r->api->rates));
}

/* AIStore's counters of batches have no bucket. Series without a name come first, and are added up. */
static void batches(const struct gathering *g, struct buf *b)
{
        own_head(b, "batch_bytes_total", "counter", "Bytes of a bucket's objects and archive members that this node has returned in batches");
        for (unsigned i = 0; i < g->n;) {
                const char *bucket = g->list[i].bucket;
                int64_t bytes = 0;
                for (; i < g->n && strcmp(g->list[i].bucket, bucket) == 0; i++)
                        bytes += stat_get_of(g->list[i].of, STAT_GETBATCH_OBJ_SIZE) + stat_get_of(g->list[i].of, STAT_GETBATCH_FILE_SIZE);
                if (bytes != 0 || bucket[0] == '\0')
                        buf_printf(b, "orlop_batch_bytes_total{bucket=\"%s\"} %lld\n", bucket, (long long)bytes);
        }
}

static bool may_name_id(void *arg, uint64_t bid)
{
        struct api_req *r = arg;
        const struct bucket *b = snapshot_bucket_by_id(r->snap, bid);
        return b != NULL && may_name(r, b);
}

static void cluster_metrics(struct api_req *r, struct buf *b)
{
        const struct snapshot *s = r->snap;
        unsigned down = 0;

        certificates(r, b);
        const struct cluster_date_status date = cluster_date_status();
        own(b, "clock_skew_seconds", "gauge", "Difference between this machine's clock and the cluster's date, in either direction",
            (uint64_t)llabs(date.skew_ns / NS_PER_SEC));
        own(b, "clock_deletions_held", "gauge", "1 while deletions by date are held back because the date is not confirmed", date.guessed || date.jump_ns != 0);
        for (unsigned i = 0; i < s->member_count; i++)
                down += !s->members[i].up && !((s->members[i].proxy_flags | s->members[i].target_flags) & NODE_MAINTENANCE);
        own(b, "cluster_members_down", "gauge", "Nodes that are down and not in maintenance", down);
        if (r->api->monitor != NULL)
                report_metrics(r->api->monitor, may_name_id, r, b);

        own(b, "cluster_members", "gauge", "Nodes in the cluster, including those that are down", s->member_count);
        own(b, "cluster_gateways", "gauge", "Approximate number of gateways that follow this node; the sum over all nodes counts them all",
            cluster_gateways_seen(r->node->cluster) + gateway_list_count_untrusted(r->api->gateways));
        if (r->may == ACCESS_ALL || (r->grant && api_may(r, NULL, STR_NONE, ACCESS_SHOW_CLUSTER)))
                gateway_list_metrics(r->api->gateways, b);
        own(b, "cluster_state_index", "counter", "Index of the newest change of cluster metadata that this node knows", s->index);
        own(b, "cluster_map_version", "counter", "Version of the cluster map", s->smap_version);
        own(b, "cluster_epoch", "counter", "Newest placement epoch that this node knows", s->placement.epoch);
        own(b, "cluster_epoch_open", "counter", "Newest placement epoch in which this node accepts writes", cluster_open_epoch(r->node->cluster));
        own(b, "cluster_placements_unsettled", "gauge", "Earlier placement epochs whose rebalance is not complete", s->earlier_count);
        own(b, "cluster_leads", "gauge", "1 if this node is the primary", cluster_is_leader(r->node->cluster));
        own(b, "cluster_lease_held", "gauge", "1 if this node has a lease from the primary and can serve requests", cluster_has_lease(r->node->cluster, clock_mono_ns()));
}

/* A scraper whose token is refused gets the public metrics, because a 401 would make every node appear to be down. */
static struct err *identify_scraper(struct api_req *r, bool *ret_refused)
{
        struct err *e = api__token_grant(r, &r->grant);
        *ret_refused = err_code(e) == ERR_UNAUTHORIZED;
        if (!*ret_refused)
                return e;
        err_free(e);
        return NULL;
}

struct err *api__metrics_get(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct snapshot *s = r->snap;
        struct gathering g;
        bool refused = false;

        if (r->internal || r->api->public_bucket_metrics || !api__tokens_asked(r->api->tokens, s))
                r->may = ACCESS_ALL;
        else if (http_req_header(r->rq, STR("Authorization")).n > 0)
                TRY(identify_scraper(r, &refused));
        TRY(series(r, &g));
        if (s->primary) {
                api__metric_head(&b, "node", "primary_info", "gauge");
                buf_printf(&b, "ais_node_primary_info{node_id=\"%s\",primary_id=\"%s\"} 1\n",
                           api__own_id(s), s->primary->id);
        }
        if (s->proxy || r->api->is_gateway) {
                struct out proxy = { r, &b, false, api__own_id(s), g.list, g.n };

                api__metric_names(false, metric, &proxy);
        }
        if (s->target) {
                struct out target = { r, &b, true, s->target->id, g.list, g.n };

                api__metric_names(true, metric, &target);
                clouds(&target);
                gateway_load_metrics(gateway_list_load(r->api->gateways), &b);
                TRY(disks(&target));
        }
        own(&b, "scrape_token_refused", "gauge", "1 if the token of this request was refused, so that the metrics name no buckets", refused);
        cluster_metrics(r, &b);
        removed_buckets(r, &b);
        quotas(r, &b);
        batches(&g, &b);
        if (!r->api->is_gateway)
                replication(r, &b);
        own_metrics(r, &b);
        TRY(job_metrics(r, &b));
        return api_reply_buf(r, "text/plain; version=0.0.4; charset=utf-8", &b);
}

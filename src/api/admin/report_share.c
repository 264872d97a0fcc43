/* api/admin/report_share.c: one node's share of the health report, and the call that fetches it from all nodes. */
#include <stdio.h>

#include "api/admin/gateway_list.h"
#include "api/admin/leave.h"
#include "api/admin/rebuilt_disk.h"
#include "api/admin/report.h"
#include "api/admin/report_certificate.h"
#include "api/admin/report_crash.h"
#include "api/admin/report_load.h"
#include "api/admin/report_metadata.h"
#include "api/admin/report_time.h"
#include "api/request/capacity.h"
#include "api/state.h"
#include "cluster/unreachable.h"
#include "flow/crypt/missing_key.h"
#include "flow/repair/policy.h"
#include "flow/replica/failing.h"
#include "flow/replica/spare.h"
#include "jobs/kinds/kinds.h"
#include "jobs/kinds/resilver.h"
#include "orlop_version.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/date.h"
#include "store/lost.h"
#include "store/upkeep.h"
#include "store/chunks.h"
#include "store/faults.h"
#include "store/headroom.h"
#include "store/resilver.h"
#include "store/slices.h"
#include "store/space.h"

#define CALL_NS (2 * NS_PER_SEC) /* in addition to the time for the scan */
#define DOWN_CALL_NS (NS_PER_SEC / 2)
#define SCANS_LEAST 1000u        /* buckets that are examined even after that time */
#define WAVE_MAX 64u             /* nodes that scan at once: as many as one fan-out calls at once */
#define BACKGROUND_WAVE_MIN 6u
#define BACKGROUND_WAVES 16u
#define SHARE_MAX ((size_t)64 << 20)

const char *const report_class_names[CENSUS_CLASSES] = {
        [CENSUS_HEALTHY] = "healthy",         [CENSUS_DEGRADED] = "degraded",       [CENSUS_AT_RISK] = "at_risk",
        [CENSUS_UNAVAILABLE] = "unavailable", [CENSUS_UNPROTECTED] = "unprotected", [CENSUS_UNCHECKED] = "unchecked",
};

static struct err *add_disks(struct store *store, const struct snapshot *s, json_t *share)
{
        AUTO_FREE struct mountpath_info *disks = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*disks));
        unsigned n;
        if (disks == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(store, disks, CLUSTER_MOUNTPATHS_MAX, &n));
        json_t *down = json_array(), *disabled = json_array(), *rebuilt = json_array();
        unsigned active = 0;
        uint64_t unrepaired = 0, by_scrub = store_scrub_postponed(store), by_reads = store_count_postponed(store);
        uint64_t postponed = MAX(by_scrub, by_reads); /* both may have found the same objects */
        for (unsigned i = 0; i < n; i++) {
                const struct mountpath_info *d = &disks[i];
                active += d->state != MOUNTPATH_DISABLED;
                enum disk_fault fault = d->unopened && d->hangs_ns > 0 ? DISK_HUNG : store_mountpath_fault(store, d->index);
                const char *state = d->full ? "full" : store_fault_text(fault != DISK_SOUND ? fault : DISK_FAILING);
                if (d->unopened || d->state == MOUNTPATH_FAILED || fault != DISK_SOUND)
                        json_array_append_new(down, json_pack("{s:s, s:s, s:b}", "path", d->path, "state", state, "away", d->unopened));
                else if (d->state == MOUNTPATH_ACTIVE)
                        unrepaired += d->unrepaired;
                else
                        json_array_append_new(disabled, json_string(d->path));
                if (disk_is_rebuilt(store, s, d))
                        json_array_append_new(rebuilt, json_string(d->path));
        }
        json_object_set_new(share, "rebuilt", rebuilt);
        json_object_set_new(share, "disks", down);
        json_object_set_new(share, "disabled", disabled);
        json_object_set_new(share, "disks_in_service", json_integer(active));
        json_object_set_new(share, "unrepaired", json_integer((json_int_t)unrepaired));
        json_object_set_new(share, "postponed", json_integer((json_int_t)postponed));
        json_object_set_new(share, "full", json_boolean(store_is_full(store)));
        json_object_set_new(share, "lacks_inodes", json_boolean(store_lacks_inodes(store)));
        json_object_set_new(share, "lost_chunks", json_boolean(store_has_homeless_chunks(store)));
        json_object_set_new(share, "refuses_moves", json_boolean(store_refuses_moves(store)));
        return NULL;
}

static void add_resilver(struct api *a, const struct snapshot *s, json_t *share)
{
        static const char *const names[] = { [RESILVER_RUNS] = "running",      [RESILVER_WAITS] = "waiting",
                                             [RESILVER_DISABLED] = "disabled", [RESILVER_LACKS_SPACE] = "full",
                                             [RESILVER_FAILED] = "failed" };
        char error[256];
        enum resilver_state state = jobs_resilver_state(a->jobs, s, error);
        if (state != RESILVER_NOT_DUE)
                json_object_set_new(share, "resilver", json_pack("{s:s, s:o?}", "state", names[state], "error", json_string(error)));
        else if (store_is_mixed(a->node->store))
                json_object_set_new(share, "resilver", json_pack("{s:s}", "state", "skipped"));
}

static const char *id_text(const struct bucket *b, char text[static 20])
{
        snprintf(text, 20, "%016llx", (unsigned long long)b->bid);
        return text;
}

/* A mirror hides a lost disk from the count of objects, because each object is still there. */
static void add_mirrors(struct api *a, const struct snapshot *s, const struct report_options *o, json_t *share)
{
        struct store *store = a->node->store;
        unsigned most = flow_mirror_copies_max(s);
        json_t *in_effect = json_object(), *due = json_object();
        char id[20], path[STORE_PATH_MAX];
        for (size_t i = 0; i < s->bucket_count && most > 1; i++) {
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (!b->props.mirror.enabled || bck_is_removed(&b->bck))
                        continue;
                if (store_mirror_is_due(store, b->bid))
                        json_object_set_new(due, id_text(b, id), json_true());
                if (o->scan_ns > 0)
                        json_object_set_new(in_effect, id_text(b, id), json_integer(store_mirror_copies(store, b->bid)));
        }
        bool repairs = most > 0 && store_has_absent(store) &&
                       (store_resilver_due(store) != 0 || jobs_disks_await_rebalance(a->jobs, s));
        json_object_set_new(share, "mirror_waits", json_boolean(json_object_size(due) > 0 && store_refuses_moves(store)));
        json_object_set_new(share, "mirror_is_degraded", json_boolean(repairs));
        json_object_set_new(share, "mirror_copies", json_integer(most));
        json_object_set_new(share, "mirrors", in_effect);
        json_object_set_new(share, "mirrors_due", due);
        if (!store_away(store, path))
                return;
        const struct bucket *needs = flow_any_needing_away(a->node, s);
        json_object_set_new(share, "needs_away", json_string(needs != NULL ? id_text(needs, id) : ""));
}

static void add_links(struct node *n, const struct snapshot *s, json_t *share)
{
        json_t *bad = json_array();
        for (unsigned i = 0; i < s->member_count && n->work != NULL; i++)
                if (flow_cannot_write_to(n, s->members[i].target))
                        json_array_append_new(bad, json_string(s->members[i].id));
        json_object_set_new(share, "bad_links", bad);
        json_object_set_new(share, "lacks_key", json_boolean(n->work != NULL && flow_lacks_key(n)));
}

static struct err *add_rebalance(struct api *a, const struct snapshot *s, const struct report_options *o, json_t *share)
{
        AUTO_ARENA struct arena arena;
        const struct job_query query = { .kind = STR("rebalance") };
        struct job_snap *newest;
        unsigned n;
        arena_init(&arena, 0, 0);
        json_object_set_new(share, "limits_repairs", json_boolean(a->node->store != NULL && flow_repair_is_limited(a->node, s)));
        json_object_set_new(share, "rebalance_due", json_boolean(jobs_disks_await_rebalance(a->jobs, s)));
        TRY(jobs_query(a->jobs, &query, &arena, &newest, &n));
        if (n == 0 || newest->epoch != s->placement.epoch)
                return NULL;
        bool running = newest->end_ns == 0 && !newest->aborted;
        double seconds = (double)MAX(date_now_ns() - newest->start_ns, NS_PER_SEC) / NS_PER_SEC;
        double rate = running ? (double)MAX(newest->objects, newest->out_objects) / seconds : 0;
        const char *error = newest->err[0] != '\0' ? newest->err : newest->abort_err;
        /* A report without a scan requires no administrator, so it names no bucket. */
        const struct bucket *stuck = running && o->scan_ns > 0 ? flow_repair_stuck_in(a->node, s) : NULL;
        char uri[192];
        json_object_set_new(share, "rebalance", json_pack("{s:b, s:f, s:s, s:s}", "running", running, "rate", rate, "error", error,
                                                          "stuck", stuck != NULL ? bck_text(&stuck->bck, uri) : ""));
        return NULL;
}

/* Null if there is nothing to report. */
static json_t *count_bucket(struct node *n, const struct snapshot *s, const struct bucket *b, const struct census_options *o)
{
        struct census sum = { .names = BUF_INIT };
        struct err *e = flow_census(n, s, b, o, &sum);
        uint64_t all = 0;
        for (unsigned i = 0; i < CENSUS_CLASSES; i++)
                all += sum.objects[i];
        if (e == NULL && all == 0 && !sum.estimated) {
                buf_fini(&sum.names);
                return NULL;
        }
        json_t *counts = json_object(), *names = json_array();
        char text[256];
        for (unsigned i = 0; i < CENSUS_CLASSES; i++)
                if (sum.objects[i] > 0)
                        json_object_set_new(counts, report_class_names[i], json_integer((json_int_t)sum.objects[i]));
        for (struct str rest = buf_str(&sum.names); rest.n > 0;) {
                struct str name = str_cut(&rest, '\0');
                json_array_append_new(names, json_stringn(name.p, name.n));
        }
        json_object_set_new(counts, "names", names);
        if (sum.at_most)
                json_object_set_new(counts, "at_most", json_true());
        if (sum.estimated)
                json_object_set_new(counts, "estimated", json_true());
        if (e != NULL)
                json_object_set_new(counts, "error", json_string(err_text(e, text, sizeof(text))));
        err_free(e);
        buf_fini(&sum.names);
        return counts;
}

/* Each bucket that needs a scan gets an equal part of the time that is left. Among many buckets even the shortest scans
 * take too long: when the time is up, the rest are reported as unchecked. The next scan begins with what this one left. */
static void add_buckets(struct api *a, const struct snapshot *s, const struct report_options *o,
                        json_t *share)
{
        struct node *n = a->node;
        AUTO_JSON json_t *positions = report_positions(a->counts), *next = json_object();
        size_t first = (size_t)json_integer_value(json_object_get(positions, "next_bucket")),
               reached = 0;
        json_t *held = json_object(), *buckets = json_object();
        int64_t end = clock_mono_ns() + o->scan_ns, scans = 0;
        for (size_t i = 0; o->scan_ns > 0 && i < s->bucket_count; i++)
                scans += !flow_census_is_unprotected(snapshot_bucket_at(s, i));
        for (size_t i = 0; i < s->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(s, (first + i) % s->bucket_count);
                AUTO_BUF struct buf position = BUF_INIT;
                struct store_held here;
                char id[20];
                store_held(n->store, b->bid, &here);
                if (here.objects > 0)
                        json_object_set_new(held, id_text(b, id), json_integer((json_int_t)here.objects));
                if (o->scan_ns == 0)
                        continue;
                int64_t now = clock_mono_ns();
                const struct census_options options = { o->without,
                                                        now + (end - now) / MAX(scans, 1),
                                                        &position };
                buf_adds(&position, json_str(json_object_get(positions, id_text(b, id))));
                bool in_time = (i < SCANS_LEAST || now < end) && !flow_census_must_end(n);
                reached += in_time;
                bool scan = !flow_census_is_unprotected(b);
                scans -= scan;
                if (bck_is_removed(&b->bck))
                        continue;
                json_t *counts = NULL;
                if (!scan || in_time)
                        counts = count_bucket(n, s, b, &options);
                else if (here.objects > 0)
                        counts = json_pack("{s:I}", report_class_names[CENSUS_UNCHECKED], (json_int_t)here.objects);
                if (counts != NULL)
                        json_object_set_new(buckets, id_text(b, id), counts);
                if (position.n > 0)
                        json_object_set_new(next, id_text(b, id),
                                            json_stringn_nocheck(position.p, position.n));
        }
        if (reached > 0) {
                json_object_set_new(
                        next, "next_bucket",
                        json_integer((json_int_t)((first + reached) % s->bucket_count)));
                report_set_positions(a->counts, next);
        }
        json_object_set_new(share, "held", held);
        json_object_set_new(share, "buckets", buckets);
}

static bool note_lost(void *share, struct str name)
{
        (void)name;
        json_object_set_new(share, "lost", json_true());
        return false;
}

/* This does not depend on how far a scan gets. */
static void add_lost(struct store *store, json_t *share)
{
        err_free(store_each_lost(store, 0, note_lost,
                                 share)); /* add_disks() reports a failing disk */
}

struct err *report_share(struct api *a, const struct report_options *o, json_t **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        AUTO_JSON json_t *share = json_pack("{s:s}", "version", ORLOP_VERSION);
        unsigned uploads = 0;
        if (share == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(report_time_share(a, share));
        report_crash_share(share);
        report_certificate_share(a, share);
        report_metadata_share(a->node->cluster, s, share);
        gateway_list_share(a->gateways, share);
        if (a->node->store != NULL && s->target != NULL) {
                TRY(add_disks(a->node->store, s, share));
                add_resilver(a, s, share);
                add_mirrors(a, s, o, share);
                add_links(a->node, s, share);
                TRY(add_rebalance(a, s, o, share));
                add_buckets(a, s, o, share);
                add_lost(a->node->store, share);
                if (s->target->flags & NODE_DECOMMISSION)
                        TRY(api__leave_uploads(a, s, &uploads));
                json_object_set_new(share, "uploads", json_integer(uploads));
                json_object_set_new(share, "space", capacity_share(a->node, s, o->measure));
                if (o->load)
                        TRY(report_load_share(a->node, share));
        }
        *ret = json_incref(share);
        return NULL;
}

struct err *report_share_serve(struct rpc_req *rq)
{
        struct api *a = rq->ctx;
        AUTO_FREE char *without = str_dup(rpc_query(rq, "without"));
        uint64_t scan_ms, measure, load;
        json_t *share;
        if (!atomic_load(&a->ready))
                return err_static(ERR_STARTING);
        TRY(rpc_query_u64(rq, "scan_ms", 0, &scan_ms));
        TRY(rpc_query_u64(rq, "measure", 0, &measure));
        TRY(rpc_query_u64(rq, "load", 0, &load));
        if (without == NULL)
                return err_static(ERR_NO_MEMORY);
        const struct report_options o = { .scan_ns = (int64_t)MIN(scan_ms, (uint64_t)INT32_MAX) * NS_PER_MS,
                                          .without = without[0] != '\0' ? without : NULL,
                                          .load = load != 0,
                                          .measure = measure != 0 };
        TRY(report_share(a, &o, &share));
        return rpc_reply_json(rq, share);
}

/* ---- from all nodes ---- */

struct own_share {
        struct api *api;
        const struct report_options *options;
        json_t *share;
        struct err *err;
};

static void make_own(void *arg)
{
        struct own_share *own = arg;
        own->err = report_share(own->api, own->options, &own->share);
}

/* Ends the call. */
static json_t *take_share(struct rpc_fan *call)
{
        json_t *share = NULL;
        if (call->err == NULL)
                call->err = json_parse(buf_str(&call->body), SHARE_MAX, &share);
        err_free(call->err);
        buf_fini(&call->body);
        return share != NULL ? share : json_false();
}

/* A scan calls all targets. If all nodes scanned at once in the background, each would get a burst of calls, and at first of
 * TLS handshakes, which delays heartbeats. */
static size_t wave_size(const struct report_options *o, size_t others)
{
        if (o->scan_ns == 0)
                return MAX(others, (size_t)1);
        if (o->task == NULL)
                return WAVE_MAX;
        return MIN(MAX((others + BACKGROUND_WAVES - 1) / BACKGROUND_WAVES, (size_t)BACKGROUND_WAVE_MIN), (size_t)WAVE_MAX);
}

/* Makes this node's share beside the first wave. */
static void call_in_waves(struct own_share *own, struct rpc_fan *calls, size_t n, size_t wave, int64_t wait_ns)
{
        const struct task *task = own->options->task;
        if (n == 0)
                make_own(own);
        for (size_t at = 0; at < n; at += wave) {
                if (at > 0 && (flow_census_must_end(own->api->node) || (task != NULL && task_is_stopping(task)))) {
                        own->err = err_first(own->err, err_new(ERR_UNAVAILABLE, "this node is stopping"));
                        for (; at < n; at++)
                                calls[at].err = err_static(ERR_CANCELLED);
                        return;
                }
                rpc_fanout_beside(cluster_rpc(own->api->node->cluster), calls + at, MIN(wave, n - at), clock_mono_ns() + wait_ns,
                                  at == 0 ? make_own : NULL, own);
        }
}

struct err *report_gather(struct api *a, const struct snapshot *s, const struct report_options *o, json_t **ret)
{
        AUTO_FREE struct rpc_fan *calls = calloc((size_t)s->member_count + 1, sizeof(*calls));
        AUTO_JSON json_t *shares = json_array();
        struct report_options each = *o;
        struct own_share own = { a, &each, NULL, NULL };
        AUTO_BUF struct buf target = BUF_INIT;
        size_t n = 0;
        if (calls == NULL || shares == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->member_count; i++)
                if (s->members[i].up && strcmp(s->members[i].id, s->member_id) != 0)
                        calls[n++].peer = cluster_peer_of(&s->members[i]);
        size_t wave = wave_size(o, n), waves = (n + wave - 1) / wave;
        if (o->task == NULL && waves > 1) /* the client waits only for the time that it has asked for */
                each.scan_ns = (o->scan_ns + (int64_t)waves - 1) / (int64_t)waves;
        buf_printf(&target, "/node/health?scan_ms=%lld&without=%s", (long long)((each.scan_ns + NS_PER_MS - 1) / NS_PER_MS),
                   o->without != NULL ? o->without : "");
        if (o->load)
                buf_adds(&target, STR("&load=1"));
        TRY(buf_err(&target));
        for (size_t i = 0; i < n; i++)
                calls[i].rq = (struct rpc_request){ .method = "GET", .target = buf_str(&target), .max = SHARE_MAX,
                                                    .idle_timeout_ns = each.scan_ns + CALL_NS };
        call_in_waves(&own, calls, n, wave, each.scan_ns + CALL_NS);
        n = 0;
        for (unsigned i = 0; i < s->member_count; i++)
                if (strcmp(s->members[i].id, s->member_id) == 0)
                        json_array_append(shares, own.share);
                else
                        json_array_append_new(shares, s->members[i].up ? take_share(&calls[n++]) : json_null());
        json_decref(own.share);
        TRY(own.err);
        if (json_array_size(shares) != s->member_count)
                return err_static(ERR_NO_MEMORY);
        report_remember(a->counts, s, shares);
        *ret = json_incref(shares);
        return NULL;
}

json_t *report_gather_down(struct api *a, const struct snapshot *s)
{
        AUTO_FREE struct rpc_fan *calls = calloc((size_t)s->member_count + 1, sizeof(*calls));
        const struct rpc_request rq = { .method = "GET", .target = STR("/node/health"), .max = SHARE_MAX };
        json_t *shares = json_object();
        size_t n = 0;
        for (unsigned i = 0; i < s->member_count && calls != NULL; i++)
                if (!s->members[i].up && strcmp(s->members[i].id, s->member_id) != 0)
                        calls[n++] = (struct rpc_fan){ .peer = cluster_peer_of(&s->members[i]), .rq = rq };
        if (n > 0)
                rpc_fanout(cluster_rpc(a->node->cluster), calls, n, clock_mono_ns() + DOWN_CALL_NS);
        for (size_t i = 0; i < n; i++)
                json_object_set_new(shares, calls[i].peer.id, take_share(&calls[i]));
        return shares;
}

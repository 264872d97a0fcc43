/* cli/membership.c: nodes that go into maintenance, leave or end, and the rebalance that follows: cluster maintenance,
 * decommission, remove, shutdown, rebalance.
 *
 * What follows a change is a job "g<number>"; --wait watches it, and until no target is waited for any more. How much
 * there is to move is an estimate: all objects, times the share of keys that have another owner now. */
#include <inttypes.h>
#include <string.h>

#include "cli/hosts.h"
#include "cli/placement.h"
#include "cli/priv.h"
#include "meta/rebalance.h"
#include "os/clock.h"

#define POLL_NS (500 * NS_PER_MS)
#define BLOCKERS_NS (15 * NS_PER_SEC) /* after that long, a command that waits says what blocks it */

/* ---- watching ---- */

struct moved {
        uint64_t objects, bytes;
        uint64_t epoch; /* of the rebalance */
        bool running, failed;
        char err[256];
};

static void add_snap(struct moved *m, const json_t *snap)
{
        const json_t *stats = json_object_get(snap, "stats");
        const char *end = json_string_value(json_object_get(snap, "end-time")), *err = json_string_value(json_object_get(snap, "err"));
        bool aborted = json_is_true(json_object_get(snap, "aborted"));
        m->objects += cli__number(stats, "out-objs");
        m->bytes += cli__number(stats, "out-bytes");
        m->running = m->running || (!aborted && (!end || !end[0] || strncmp(end, "0001-", 5) == 0));
        m->failed = m->failed || aborted || (err && err[0]);
        if (err && err[0])
                str_copy(m->err, sizeof(m->err), str_of(err));
}

/* Number of a rebalance's id, "g<number>": larger for a later one. */
static uint64_t number_of(const json_t *snap)
{
        uint64_t n;
        return str_u64(str_skip(str_of(cli__field(snap, "id")), 1), &n) ? n : 0;
}

static uint64_t newest_of(const json_t *nodes)
{
        uint64_t newest = 0;
        const char *node;
        json_t *snaps;
        json_object_foreach((json_t *)(uintptr_t)nodes, node, snaps)
                for (size_t i = 0; i < json_array_size(snaps); i++)
                        newest = MAX(newest, number_of(json_array_get(snaps, i)));
        return newest;
}

/* The rebalance of this id on all targets; "" the newest, which not all targets may have begun yet. CLI_NOT_FOUND, silently: there is none. */
static int read_moved(struct cli *c, const char *id, struct moved *m)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_JSON json_t *nodes = NULL;
        struct json_w w;
        const char *node;
        json_t *snaps;
        bool any = false;
        *m = (struct moved){ .objects = 0 };
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", id);
        jw_cstr(&w, "kind", "rebalance");
        jw_object_end(&w);
        int code = cli__find_json(c, "/v1/cluster", "what=qryxstats", NULL, buf_cstr(&body), &nodes);
        if (code)
                return code;
        uint64_t newest = newest_of(nodes);
        m->epoch = newest / JOB_REBALANCES_PER_EPOCH;
        json_object_foreach(nodes, node, snaps)
        {
                for (size_t i = 0; i < json_array_size(snaps); i++) {
                        const json_t *snap = json_array_get(snaps, i);
                        any = true;
                        if (id[0] || number_of(snap) == newest)
                                add_snap(m, snap);
                }
        }
        return any ? CLI_OK : CLI_NOT_FOUND;
}

static bool add_summary(void *arg, const struct orlop_summary *s)
{
        struct moved *all = arg;
        all->objects += s->objects;
        all->bytes += s->bytes;
        return !cli__interrupted();
}

static unsigned common(const json_t *a, const json_t *b)
{
        unsigned n = 0;
        for (size_t i = 0; i < json_array_size(a); i++)
                for (size_t k = 0; k < json_array_size(b); k++)
                        n += json_equal(json_array_get(a, i), json_array_get(b, k)) != 0;
        return n;
}

/* What has to move in all, about; nothing when it can not be told. */
static void estimate(struct cli *c, struct cli_progress *p)
{
        AUTO_JSON json_t *state = cli__cluster_state(c);
        const json_t *now = json_object_get(json_object_get(state, "placement"), "targets"),
                     *before = json_object_get(json_array_get(json_object_get(state, "earlier"), 0), "targets");
        struct moved all = { .objects = 0 };
        size_t most = MAX(json_array_size(now), json_array_size(before));
        struct orlop_error e;
        if (!p->shown || !json_array_size(before) || orlop_bucket_summary(c->h, NULL, NULL, add_summary, &all, &e))
                return;
        double share = 1.0 - (double)common(now, before) / (double)most;
        atomic_store(&p->total, (uint64_t)((double)all.objects * share));
        atomic_store(&p->bytes_total, (uint64_t)((double)all.bytes * share));
        atomic_store(&p->scanning, false);
}

static bool is_named(const json_t *member, const char *node)
{
        return strcmp(cli__field(member, "id"), node) == 0 || strcmp(cli__field(member, "proxy"), node) == 0 ||
               strcmp(cli__field(member, "target"), node) == 0;
}

/* A command about certain nodes does not wait for other targets that are down: those stay pending until they return. */
enum awaited { NAMED_NODES, ALSO_NODES_UP };

static bool is_awaited(const struct cli_args *a, enum awaited which, const json_t *members, const char *target)
{
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                if (!is_named(m, target))
                        continue;
                for (unsigned k = 0; k < a->npos; k++)
                        if (is_named(m, a->pos[k]))
                                return true;
                return which == ALSO_NODES_UP && json_is_true(json_object_get(m, "up"));
        }
        return false;
}

/* `if_unknown` is the result when the cluster's state cannot be read. */
static bool is_waiting(struct cli *c, const struct cli_args *a, enum awaited which, bool if_unknown)
{
        AUTO_JSON json_t *state = cli__cluster_state(c);
        if (!state)
                return if_unknown;
        const json_t *earlier = json_object_get(state, "earlier");
        for (size_t i = 0; i < json_array_size(earlier); i++) {
                const json_t *pending = json_object_get(json_array_get(earlier, i), "pending");
                for (size_t k = 0; k < json_array_size(pending); k++) {
                        const char *target = json_string_value(json_array_get(pending, k));
                        if (target && (a->npos == 0 || is_awaited(a, which, json_object_get(state, "members"), target)))
                                return true;
                }
        }
        return false;
}

/* Whether the health report has this flag for any node. */
static bool any_node_has(struct cli *c, const char *flag)
{
        AUTO_JSON json_t *health = cli__health_of_nodes(c);
        const json_t *nodes = json_object_get(health, "nodes");
        for (size_t i = 0; i < json_array_size(nodes); i++)
                if (json_is_true(json_object_get(json_array_get(nodes, i), flag)))
                        return true;
        return false;
}

/* Whether a rebalance is still to come. A command about certain nodes does not wait for the disks of others. */
static bool is_due(struct cli *c, const struct cli_args *a, bool is_orlop)
{
        return (is_orlop && a->npos == 0 && any_node_has(c, "rebalance_due")) || is_waiting(c, a, ALSO_NODES_UP, is_orlop);
}

/* Whether the set of targets has changed again, so that another rebalance takes over. */
static bool is_superseded(struct cli *c, const struct moved *m)
{
        AUTO_JSON json_t *state = cli__cluster_state(c);
        uint64_t epoch;
        return str_u64(str_of(cli__field(json_object_get(state, "placement"), "epoch")), &epoch) && epoch > m->epoch;
}

/* Until the rebalance, or one that takes over from it, has ended and nothing is waited for. */
static int wait_rebalance(struct cli *c, const struct cli_args *a, const char *id, struct moved *m)
{
        struct cli_progress p;
        int code = CLI_OK;
        AUTO_JSON json_t *first_state = cli__cluster_state(c); /* AIStore has none */
        cli__progress_init(c, a, &p);
        estimate(c, &p);
        for (int64_t tell_ns = clock_mono_ns() + BLOCKERS_NS;;) {
                if (clock_mono_ns() > tell_ns) {
                        cli__progress_end(&p);
                        AUTO_JSON json_t *blockers = cli__health_blockers(c);
                        tell_ns = json_array_size(blockers) > 0 ? INT64_MAX : clock_mono_ns() + BLOCKERS_NS;
                }
                code = read_moved(c, id, m);
                if (!code && (m->failed || id[0]) && !m->running && is_superseded(c, m)) {
                        id = "";
                        m->failed = false;
                }
                if (code == CLI_NOT_FOUND && is_due(c, a, first_state != NULL))
                        code = CLI_OK; /* the next part is about to start */
                else if (code || (!m->running && (m->failed || !is_due(c, a, first_state != NULL))))
                        break;
                atomic_store(&p.done, m->objects);
                atomic_store(&p.bytes, m->bytes);
                cli__progress_tick(&p);
                if (cli__interrupted()) {
                        code = CLI_INTERRUPTED;
                        break;
                }
                clock_sleep_ns(POLL_NS);
        }
        cli__progress_end(&p);
        if (code == CLI_NOT_FOUND)
                code = CLI_OK; /* nothing had to move */
        if (!code && m->failed) {
                cli__error("rebalance %s: %s", id, m->err[0] ? m->err : "aborted; the next rebalance continues where it stopped");
                code = CLI_FAILED;
        }
        return code;
}

int cli__wait_rebalance(struct cli *c, const struct cli_args *a)
{
        struct moved m = { .objects = 0 };
        return is_waiting(c, a, ALSO_NODES_UP, true) ? wait_rebalance(c, a, "", &m) : CLI_OK;
}

/* ---- what a change reports ---- */

static void report_json(const struct cli *c, const char *what, const char *id, bool done, const struct moved *m)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(c, &w, &b);
        jw_cstr(&w, "action", what);
        jw_cstr(&w, "rebalance", id);
        jw_bool(&w, "done", done);
        if (m) {
                jw_uint(&w, "objects", m->objects);
                jw_uint(&w, "bytes", m->bytes);
        }
        cli__json_end(&w);
}

/* Multipart uploads that keep decommissioned nodes in the cluster. */
static uint64_t uploads_awaited(struct cli *c)
{
        AUTO_JSON json_t *health = cli__health_of_nodes(c);
        const json_t *nodes = json_object_get(health, "nodes");
        uint64_t uploads = 0;
        for (size_t i = 0; i < json_array_size(nodes); i++)
                uploads += cli__number(json_array_get(nodes, i), "uploads");
        return uploads;
}

/* A script may switch the machine off when "decommission --wait" returns. */
static int wait_uploads(struct cli *c)
{
        uint64_t uploads = uploads_awaited(c);
        if (uploads > 0)
                cli__error("waiting for %" PRIu64 " appends or multipart uploads in progress: complete or abort them; an upload that "
                           "receives no part for an hour is dropped, and so is an append that began an hour ago", uploads);
        for (; uploads > 0 && !cli__interrupted(); uploads = uploads_awaited(c))
                clock_sleep_ns(POLL_NS);
        return uploads > 0 ? CLI_INTERRUPTED : CLI_OK;
}

/* Whether a decommissioned node stays in the cluster because it may store slices that are needed. */
static bool slices_awaited(struct cli *c)
{
        return any_node_has(c, "slices");
}

static int wait_slices(struct cli *c)
{
        for (bool told = false; slices_awaited(c); told = true) {
                if (!told)
                        cli__error("waiting until other targets have taken the node's slices; \"orlop health\" shows what blocks that");
                if (cli__interrupted())
                        return CLI_INTERRUPTED;
                clock_sleep_ns(POLL_NS);
        }
        return CLI_OK;
}

static bool is_in_service(const json_t *state, const char *node)
{
        const json_t *members = json_object_get(state, "members");
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                if (is_named(m, node))
                        return cli__field(m, "target")[0] != '\0' && (cli__number(m, "proxy_flags") | cli__number(m, "target_flags")) == 0;
        }
        return false;
}

/* Somebody may have undone the change while the command waited. */
static int check_out_of_service(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *state = cli__cluster_state(c);
        for (unsigned i = 0; i < a->npos; i++)
                if (is_in_service(state, a->pos[i])) {
                        cli__error("node %s was returned to service meanwhile", a->pos[i]);
                        return CLI_FAILED;
                }
        return CLI_OK;
}

int cli__report_rebalance(struct cli *c, const struct cli_args *a, const char *what, const char *id)
{
        struct moved m = { .objects = 0 };
        char count[32], bytes[32];
        bool decommission = strcmp(what, "decommission") == 0;
        bool drains = decommission || strcmp(what, "maintenance") == 0 ||
                      (strcmp(what, "shutdown") == 0 && a->npos > 0);
        /* No rebalance is named if it is disabled, if the node is down, or if the command is repeated. */
        bool unfinished = id[0] || (drains && !cli_has(a, "no-rebalance") && is_waiting(c, a, NAMED_NODES, false));
        bool wait = cli_has(a, "wait") && unfinished;
        int code = wait ? wait_rebalance(c, a, id, &m) : CLI_OK;
        bool leaves = cli_has(a, "wait") && decommission;
        if (!code && leaves)
                code = wait_uploads(c);
        if (!code && leaves)
                code = wait_slices(c);
        if (!code && wait && (leaves || strcmp(what, "maintenance") == 0))
                code = check_out_of_service(c, a);
        if (code)
                return code;
        if (c->json)
                report_json(c, what, id, wait || !unfinished, wait ? &m : NULL);
        else if (wait)
                cli__say(c, "%s: done, %s objects moved, %s\n", what, cli__count(m.objects, count), cli__bytes(m.bytes, bytes));
        else if (id[0])
                cli__say(c, "%s: rebalance %s is moving objects; follow it with \"orlop cluster rebalance status\"\n", what, id);
        else if (unfinished)
                cli__say(c, "%s: the node stays until its objects have moved; \"orlop cluster rebalance status\" shows the progress\n", what);
        else
                cli__say(c, "%s: done\n", what);
        return CLI_OK;
}

/* ---- changes ---- */

static int change(struct cli *c, const struct cli_args *a, const char *action, const char *what)
{
        AUTO_BUF struct buf value = BUF_INIT;
        AUTO_FREE char *id = NULL;
        struct json_w w;
        jw_init(&w, &value, false);
        jw_object(&w, NULL);
        jw_array(&w, "sids");
        for (unsigned i = 0; i < a->npos; i++)
                jw_cstr(&w, NULL, a->pos[i]);
        jw_array_end(&w);
        if (strcmp(action, "decommission-node") == 0) {
                jw_bool(&w, "rm_user_data", cli_has(a, "rm-data"));
                jw_bool(&w, "keep_initial_config", cli_has(a, "keep-config"));
                jw_bool(&w, "no_shutdown", cli_has(a, "no-shutdown"));
        }
        jw_bool(&w, "skip_rebalance", cli_has(a, "no-rebalance"));
        jw_object_end(&w);
        int code = cli__act(c, "PUT", "/v1/cluster", NULL, NULL, action, "", buf_cstr(&value), &id);
        return code ? code : cli__report_rebalance(c, a, what, id ? str_trim(str_of(id)).n ? id : "" : "");
}

int cli__run_maintenance(struct cli *c, const struct cli_args *a)
{
        bool start = strcmp(strrchr(a->command->name, ' ') + 1, "start") == 0;
        return change(c, a, start ? "start-maintenance" : "stop-maintenance", start ? "maintenance" : "back from maintenance");
}

static int cancel_decommission(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *id = NULL;
        if (cli_has(a, "rm-data") || cli_has(a, "no-rebalance") || cli_has(a, "keep-config") || cli_has(a, "no-shutdown"))
                return cli__usage(a, err_new(ERR_INVALID, "--cancel cannot be combined with the options of a decommission"));
        for (unsigned i = 0; i < a->npos; i++) {
                free(id);
                id = NULL;
                int code = cli__act(c, "POST", "/v1/orlop", NULL, NULL, "cancel-decommission", a->pos[i], NULL, &id);
                if (code)
                        return code;
        }
        return cli__report_rebalance(c, a, "cancel decommission", id ? id : "");
}

static void show_losses(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf nodes = BUF_INIT;
        for (unsigned i = 0; i < a->npos; i++)
                buf_printf(&nodes, "%s%s", i > 0 ? "," : "", a->pos[i]);
        AUTO_JSON json_t *losses = nodes.bad ? NULL : cli__health_loss(c, buf_cstr(&nodes));
        (void)fflush(stdout); /* the report comes before the question */
        if (losses == NULL)
                cli__error("the number of objects that would be lost is unknown");
}

int cli__run_decommission(struct cli *c, const struct cli_args *a)
{
        if (cli_has(a, "cancel"))
                return cancel_decommission(c, a);
        if (!cli_has(a, "force") && cli_has(a, "rm-data") && !cli__confirm("Delete the data of these nodes after it has been moved?")) {
                cli__error("nothing was changed: confirm on a terminal, or use --force");
                return CLI_FAILED;
        }
        if (!cli_has(a, "force") && cli_has(a, "no-rebalance"))
                show_losses(c, a);
        if (!cli_has(a, "force") && cli_has(a, "no-rebalance") && !cli__confirm("Objects that only these nodes store will be lost. Remove the nodes?")) {
                cli__error("nothing was changed: confirm on a terminal, or use --force");
                return CLI_FAILED;
        }
        return change(c, a, "decommission-node", "decommission");
}

int cli__run_cluster_remove(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        struct orlop_reply *r;
        struct orlop_error e;
        bool lost = cli_has(a, "lost");
        AUTO_JSON json_t *losses = lost ? cli__health_loss(c, a->pos[0]) : NULL;
        arena_init(&arena, 0, 0);
        (void)fflush(stdout); /* the report comes before the question */
        if (lost && !cli_has(a, "force") && !cli__confirm("Objects that only this node stores will be lost. Remove it?")) {
                cli__error("nothing was changed: confirm on a terminal, or use --force");
                return CLI_FAILED;
        }
        struct str id = str_percent_encode(&arena, str_of(a->pos[0]), false), path = str_printf(&arena, "/v1/orlop/members/" STR_FMT, STR_ARG(id));
        const struct orlop_call call = { .method = "DELETE", .path = path.p, .query = lost ? "lost=true" : NULL };
        if (!path.p)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (orlop_call(c->h, &call, &r, &e)) {
                int code = cli__fail(&e, "remove %s", a->pos[0]);
                if (e.status == 409 && !lost)
                        cli__error("\"orlop cluster rebalance status\" shows the progress; --lost permanently "
                                   "drops the objects that only this node stores");
                return code;
        }
        orlop_reply_free(r);
        AUTO_JSON json_t *done = json_pack("{s:s, s:s, s:b, s:O*}", "action", "remove", "rebalance", "", "done", 1, "lost", losses);
        if (c->json)
                cli__json_line(done);
        else
                cli__say(c, "%s removed\n", a->pos[0]);
        return CLI_OK;
}

int cli__run_cluster_shutdown(struct cli *c, const struct cli_args *a)
{
        if (a->npos)
                return change(c, a, "shutdown-node", "shutdown");
        if (!cli_has(a, "force") && !cli__confirm("Stop all nodes of the cluster?")) {
                cli__error("nothing was changed: confirm on a terminal, or use --force");
                return CLI_FAILED;
        }
        int code = cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "shutdown", "", NULL, NULL);
        return code ? code : cli__report_rebalance(c, a, "shutdown", "");
}

/* ---- rebalance ---- */

int cli__run_rebalance_start(struct cli *c, const struct cli_args *a)
{
        AUTO_FREE char *id = NULL;
        int code = cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "start", "", "{\"ID\":\"\",\"Kind\":\"rebalance\"}", &id);
        return code ? code : cli__report_rebalance(c, a, "rebalance", id ? id : "");
}

int cli__run_rebalance_stop(struct cli *c, const struct cli_args *a)
{
        (void)a;
        int code = cli__act(c, "PUT", "/v1/cluster", NULL, NULL, "stop", "", "{\"ID\":\"\",\"Kind\":\"rebalance\"}", NULL);
        if (!code && c->json)
                report_json(c, "rebalance stop", "", true, NULL);
        else if (!code)
                cli__say(c, "the rebalance is stopping; \"orlop cluster rebalance start\" resumes it\n");
        return code;
}

static void status_text(struct cli *c, const struct moved *m, const char *state, const json_t *cluster)
{
        AUTO_BUF struct buf names = BUF_INIT;
        char count[32], bytes[32];
        unsigned n;
        cli__cluster_pending(cluster, &names, &n);
        AUTO_JSON json_t *repair = m->running ? cli__health_repair(c) : NULL;
        uint64_t seconds = cli__number(repair, "seconds_left");
        bool waiting = (n > 0 && !m->running && !m->failed) || json_is_true(json_object_get(repair, "waiting"));
        if (c->json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                cli__json_begin(c, &w, &b);
                jw_cstr(&w, "state", state);
                jw_uint(&w, "objects", m->objects);
                jw_uint(&w, "bytes", m->bytes);
                jw_cstr(&w, "err", m->err);
                jw_bool(&w, "settled", n == 0);
                jw_bool(&w, "waiting", waiting);
                if (seconds > 0)
                        jw_uint(&w, "seconds_left", seconds);
                AUTO_JSON json_t *blockers = cli__health_blockers(c);
                jw_cstr(&w, "waits_for", buf_cstr(&names));
                if (blockers)
                        jw_json(&w, "blockers", blockers);
                cli__json_end(&w);
                return;
        }
        if (waiting)
                state = "waiting";
        cli__say(c, "%s: %s objects moved, %s%s%s\n", state, cli__count(m->objects, count), cli__bytes(m->bytes, bytes), m->err[0] ? "; " : "",
                 m->err);
        if (seconds > 0)
                cli__say(c, "repair: about %s left\n", cli__elapsed((int64_t)seconds * NS_PER_SEC, count));
        if (n)
                cli__say(c, "waits for %s%s\n", buf_cstr(&names), cli_hosts_in(c, buf_cstr(&names)));
        json_decref(cli__health_blockers(c));
}

int cli__run_rebalance_status(struct cli *c, const struct cli_args *a)
{
        struct moved m = { .objects = 0 };
        int code = cli_has(a, "wait") ? wait_rebalance(c, a, "", &m) : CLI_OK;
        if (!code)
                code = read_moved(c, "", &m);
        if (code && code != CLI_NOT_FOUND)
                return code;
        AUTO_JSON json_t *cluster = cli__cluster_state(c);
        bool any = code != CLI_NOT_FOUND;
        status_text(c, &m, !any ? "no rebalance" : m.running ? "running" : m.failed ? "failed" : "finished", cluster);
        return any && !m.running && m.failed ? CLI_FAILED : CLI_OK;
}

/* cli/cluster.c: commands on the cluster: status, configuration, mountpaths, logs. */
#include <inttypes.h>
#include <string.h>

#include "cli/hosts.h"
#include "cli/keys.h"
#include "cli/priv.h"
#include "cli/usable.h"
#include "os/clock.h"

/* ---- status ---- */

struct status {
        struct cli *cli;
        json_t *smap;   /* owned */
        json_t *nodes;  /* id → node_status, owned */
        json_t *state;  /* of /v1/orlop/cluster, owned; null: the server does not know it */
        json_t *removed; /* buckets that can be had back, owned; null: the server knows of none */
        json_t *health;  /* the health report without buckets, owned; null: the server has none */
        int64_t uptime_ns, cluster_uptime_ns;
        int failed;
};

static int status_health(struct status *s)
{
        const struct orlop_call call = { .method = "GET", .path = "/v1/health" };
        struct orlop_reply *r;
        struct orlop_error e;
        if (orlop_call(s->cli->h, &call, &r, &e))
                return cli__fail(&e, "%s", orlop_endpoint(s->cli->h));
        const char *v = orlop_reply_header(r, "Ais-Node-Uptime");
        if (v)
                (void)str_i64(str_of(v), &s->uptime_ns);
        v = orlop_reply_header(r, "Ais-Cluster-Uptime");
        if (v)
                (void)str_i64(str_of(v), &s->cluster_uptime_ns);
        orlop_reply_free(r);
        return CLI_OK;
}

static void status_nodes(struct status *s, const char *map)
{
        const char *id;
        json_t *snode;
        json_object_foreach(json_object_get(s->smap, map), id, snode)
        {
                json_t *status = NULL;
                int code = cli__get_json(s->cli, "/v1/reverse/daemon", "what=node_status", id, NULL, &status);
                if (code)
                        s->failed = code;
                json_object_set_new(s->nodes, id, status ? status : json_object());
        }
}

static int status_read(struct status *s)
{
        int code = status_health(s);
        if (!code)
                code = cli__get_json(s->cli, "/v1/daemon", "what=smap", NULL, NULL, &s->smap);
        if (code)
                return code;
        s->state = cli__cluster_state(s->cli);
        s->health = cli__health_of_nodes(s->cli);
        s->nodes = json_object();
        status_nodes(s, "pmap");
        status_nodes(s, "tmap");
        s->removed = cli__own_json(s->cli, "/v1/orlop/removed-buckets");
        return s->failed ? CLI_PARTIAL : CLI_OK;
}

static void uptime_text(int64_t ns, char buf[static 32])
{
        str_duration_text(ns / NS_PER_SEC * NS_PER_SEC, buf);
}

/* Orlop's own version, or that of the API if the health report lacks the node. */
static void version_text(const struct status *s, const char *role, const char *id, char buf[static 64])
{
        const json_t *nodes = json_object_get(s->health, "nodes");
        snprintf(buf, 64, "API %s", cli__field(json_object_get(s->nodes, id), "ais_version"));
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const json_t *n = json_array_get(nodes, i);
                if (strcmp(cli__field(n, role), id) == 0 && cli__field(n, "version")[0])
                        snprintf(buf, 64, "orlop %s", cli__field(n, "version"));
        }
}

static void print_down(const struct status *s)
{
        static const char *const roles[] = { "proxy", "target" };
        const json_t *members = json_object_get(s->state, "members");
        char when[32];
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                for (size_t k = 0; k < ARRAY_LEN(roles) && !json_is_true(json_object_get(m, "up")); k++)
                        if (cli__field(m, roles[k])[0])
                                printf("  %-16s %-8s down since %s (node %s) [%s]\n", cli__field(m, roles[k]), roles[k],
                                       cli__when((int64_t)cli__number(m, "down"), when), cli__field(m, "id"), cli_host_of(m));
        }
}

static void print_problems(const struct status *s)
{
        const json_t *problems = json_object_get(s->health, "problems");
        for (size_t i = 0; i < json_array_size(problems); i++)
                printf("problem    %s%s\n", json_string_value(json_array_get(problems, i)),
                       cli_hosts_in(s->cli, json_string_value(json_array_get(problems, i))));
        if (json_array_size(problems) > 0)
                printf("           \"orlop health\" shows which objects are affected\n");
}

static void print_nodes(const struct status *s, const char *map, const char *role)
{
        const char *id;
        json_t *snode;
        json_object_foreach(json_object_get(s->smap, map), id, snode)
        {
                const json_t *st = json_object_get(s->nodes, id);
                const json_t *sys = json_object_get(st, "sys_info");
                const char *state = cli__field(st, "status");
                char mem[32], version[64];
                version_text(s, role, id, version);
                bool primary = strcmp(cli__field(json_object_get(s->smap, "proxy_si"), "daemon_id"), id) == 0 && role[0] == 'p';
                printf("  %-16s %-8s %-8s %-24s %-18s memory %s\n", id, primary ? "primary" : role, state[0] ? state : "online",
                       cli__field(json_object_get(snode, "public_net"), "direct_url"), version,
                       cli__bytes(cli__number(json_object_get(json_object_get(sys, "proc"), "Mem"), "Resident"), mem));
        }
}

static void print_capacity(const struct status *s)
{
        const char *id, *path;
        json_t *snode, *mp;
        json_object_foreach(json_object_get(s->smap, "tmap"), id, snode)
        {
                const json_t *cap = json_object_get(json_object_get(s->nodes, id), "capacity");
                json_object_foreach(json_object_get(cap, "mountpaths"), path, mp)
                {
                        char used[32], avail[32];
                        const json_t *fs = json_object_get(mp, "fs");
                        printf("  %-16s %-32s %-8s used %10s  free %10s  %3" PRIu64 "%%\n", id, path, cli__field(fs, "FsType"),
                               cli__bytes(cli__number(mp, "used"), used), cli__bytes(cli__number(mp, "avail"), avail), cli__number(mp, "pct_used"));
                }
                if (cli__field(cap, "cs_err")[0])
                        printf("  %-16s %s\n", id, cli__field(cap, "cs_err"));
        }
}

static void print_removed(const struct status *s)
{
        uint64_t bytes = 0;
        char size[32];
        for (size_t i = 0; i < json_array_size(s->removed); i++)
                bytes += cli__number(json_array_get(s->removed, i), "bytes");
        if (json_array_size(s->removed) > 0)
                printf("removed    %zu buckets, %s (orlop bucket removed)\n",
                       json_array_size(s->removed), cli__bytes(bytes, size));
}

static void status_text(const struct status *s)
{
        char up[32], cluster_up[32];
        uptime_text(s->uptime_ns, up);
        uptime_text(s->cluster_uptime_ns, cluster_up);
        printf("endpoint   %s\n", orlop_endpoint(s->cli->h));
        if (cli__field(s->state, "s3")[0])
                printf("S3         %s\n", cli__field(s->state, "s3"));
        printf("cluster    %s, map version %" PRIu64 "\nup         %s (this node %s)\n",
               cli__field(s->smap, "uuid"), cli__number(s->smap, "version"), cluster_up, up);
        printf("nodes\n");
        print_nodes(s, "pmap", "proxy");
        print_nodes(s, "tmap", "target");
        print_down(s);
        printf("capacity\n");
        print_capacity(s);
        cli_usable_print_all(json_object_get(s->health, "usable"));
        print_removed(s);
        print_problems(s);
}

static void status_json(const struct status *s)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(s->cli, &w, &b);
        jw_cstr(&w, "endpoint", orlop_endpoint(s->cli->h));
        jw_cstr(&w, "s3", cli__field(s->state, "s3"));
        jw_int(&w, "node_uptime_ns", s->uptime_ns);
        jw_int(&w, "cluster_uptime_ns", s->cluster_uptime_ns);
        jw_json(&w, "smap", s->smap);
        jw_json(&w, "nodes", s->nodes);
        if (s->health)
                jw_json(&w, "members", json_object_get(s->health, "nodes"));
        if (json_object_get(s->health, "usable"))
                jw_json(&w, "usable", json_object_get(s->health, "usable"));
        if (s->removed)
                jw_json(&w, "removed_buckets", s->removed);
        cli__json_end(&w);
}

int cli__run_status(struct cli *c, const struct cli_args *a)
{
        struct status s = { .cli = c };
        (void)a;
        int code = status_read(&s);
        if (s.nodes && c->json)
                status_json(&s);
        else if (s.nodes && !c->quiet)
                status_text(&s);
        json_decref(s.smap);
        json_decref(s.nodes);
        json_decref(s.state);
        json_decref(s.removed);
        json_decref(s.health);
        return code;
}

/* ---- configuration ---- */

int cli__run_config_show(struct cli *c, const struct cli_args *a)
{
        const char *node = cli_opt(a, "node");
        const struct orlop_call cluster = { .method = "GET", .path = "/v1/cluster", .query = "what=cluster_config" };
        const struct orlop_call one = { .method = "GET", .path = "/v1/reverse/daemon", .query = "what=config", .node_id = node };
        struct orlop_reply *r;
        struct orlop_error e;
        if (orlop_call(c->h, node ? &one : &cluster, &r, &e))
                return cli__fail(&e, "configuration");
        int code = cli__print_settings(c, DESCRIBE_CONFIG, orlop_reply_body(r, NULL), a->npos ? a->pos[0] : NULL, cli_has(a, "all"));
        orlop_reply_free(r);
        return code;
}

/* "key=value&…" of the arguments, encoded. */
static struct err *config_query(const struct cli_args *a, struct buf *b)
{
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 0, 0);
        for (unsigned i = 0; i < a->npos; i++) {
                struct str value = str_of(a->pos[i]), key = str_cut(&value, '=');
                if (!strchr(a->pos[i], '=') || !key.n)
                        return err_new(ERR_INVALID, "expected KEY=VALUE, not \"%s\"", a->pos[i]);
                if (i)
                        buf_addc(b, '&');
                buf_adds(b, str_percent_encode(&arena, key, false));
                buf_addc(b, '=');
                buf_adds(b, str_percent_encode(&arena, value, false));
        }
        if (cli_has(a, "transient"))
                buf_adds(b, STR("&transient=true"));
        return buf_err(b);
}

int cli__run_config_set(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf q = BUF_INIT;
        const char *node = cli_opt(a, "node");
        struct orlop_reply *r;
        struct orlop_error error;
        struct err *e = config_query(a, &q);
        if (e)
                return cli__usage(a, e);
        const struct orlop_call call = { .method = "PUT", .path = node ? "/v1/reverse/daemon/set-config" : "/v1/cluster/set-config",
                                         .query = buf_cstr(&q), .node_id = node };
        if (orlop_call(c->h, &call, &r, &error)) {
                int code = cli__fail(&error, "configuration");
                if (error.code == ORLOP_INVALID)
                        cli__keys_suggest(DESCRIBE_CONFIG, a->pos, a->npos);
                return code;
        }
        orlop_reply_free(r);
        cli__keys_warn(DESCRIBE_CONFIG, a->pos, a->npos);
        cli__done(c, "configuration", "set");
        return CLI_OK;
}

int cli__run_config_reset(struct cli *c, const struct cli_args *a)
{
        const char *node = cli_opt(a, "node");
        int code = cli__act(c, "PUT", node ? "/v1/reverse/daemon" : "/v1/cluster", NULL, node, "reset-config", "", NULL, NULL);
        if (!code)
                cli__done(c, "configuration", "reset");
        return code;
}

/* ---- mountpaths ---- */

static void print_mountpaths(const struct cli *c, const char *node, const json_t *lists)
{
        static const struct {
                const char *key, *state;
        } states[] = { { "available", "enabled" }, { "waiting_dd", "leaving" }, { "disabled", "disabled" } };
        for (size_t i = 0; i < ARRAY_LEN(states); i++) {
                const json_t *paths = json_object_get(lists, states[i].key);
                for (size_t k = 0; k < json_array_size(paths); k++) {
                        const char *path = json_string_value(json_array_get(paths, k));
                        if (c->json) {
                                AUTO_BUF struct buf b = BUF_INIT;
                                struct json_w w;
                                jw_init(&w, &b, false);
                                jw_object(&w, NULL);
                                jw_cstr(&w, "node", node);
                                jw_cstr(&w, "path", path);
                                jw_cstr(&w, "state", states[i].state);
                                jw_object_end(&w);
                                printf("%s\n", buf_cstr(&b) ? buf_cstr(&b) : "");
                        } else {
                                /* Scripts take the rest of the line for the path. */
                                printf("%-16s %-9s %s%s\n", node, states[i].state, path ? path : "", c->tty_out ? cli_hosts_in(c, node) : "");
                        }
                }
        }
}

int cli__run_mountpath_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *all = NULL;
        const char *node, *only = cli_opt(a, "node");
        json_t *lists;
        bool found = !only;
        int code = cli__get_json(c, "/v1/cluster", "what=mountpaths", NULL, NULL, &all);
        if (code)
                return code;
        json_object_foreach(json_object_get(all, "targets"), node, lists)
        {
                if (only && strcmp(only, node) != 0)
                        continue;
                found = true;
                print_mountpaths(c, node, lists);
        }
        if (!only || !found)
                cli_warn_of_down_targets(c);
        if (!found)
                cli__error("there is no target \"%s\": \"orlop cluster nodes\" lists the IDs", only);
        return found ? CLI_OK : CLI_NOT_FOUND;
}

int cli__run_mountpath_change(struct cli *c, const struct cli_args *a)
{
        static const struct {
                const char *verb, *method, *action, *done;
        } changes[] = {
                { "attach", "PUT", "attach-mp", "attached" },
                { "detach", "DELETE", "detach-mp", "detached" },
                { "enable", "POST", "enable-mp", "enabled" },
                { "disable", "POST", "disable-mp", "disabled" },
        };
        AUTO_BUF struct buf path = BUF_INIT;
        char node[64];
        const char *verb = strrchr(a->command->name, ' ') + 1;
        int code = cli__target(c, a, node);
        if (code)
                return code;
        if (a->pos[0][0] != '/')
                return cli__usage(a, err_new(ERR_INVALID, "\"%s\": a mountpath must be an absolute path on the target", a->pos[0]));
        json_quote(&path, str_of(a->pos[0]));
        for (size_t i = 0; i < ARRAY_LEN(changes); i++) {
                if (strcmp(changes[i].verb, verb) != 0)
                        continue;
                bool give_up = cli_has(a, "give-up");
                bool leaves = strcmp(verb, "detach") == 0 || strcmp(verb, "disable") == 0;
                const char *query = !cli_has(a, "force") ? NULL : leaves ? "force=true" : "outdated=true";
                query = cli_has(a, "anew") ? "anew=true" : query;
                query = give_up ? "dntres=true" : query;
                code = cli__act(c, changes[i].method, "/v1/reverse/daemon/mountpaths", query, node,
                                changes[i].action, "", buf_cstr(&path), NULL);
                if (!code)
                        cli__done(c, a->pos[0], changes[i].done);
                if (code == CLI_CONNECTION && leaves)
                        cli__error("hint: after a timeout, the target goes on moving the disk's objects; repeat this command until it succeeds");
                if (!code && cli_has(a, "anew"))
                        cli__say(c, "objects that only the former disk at this path had are now lost; if that disk still works, "
                                    "\"orlop mountpath recover\" restores them\n");
                if (!code && give_up)
                        cli__say(c, "the target's log names the objects that were declared lost: orlop log\n");
        }
        return code;
}

/* ---- logs ---- */

static enum orlop_code read_log(struct cli *c, const char *node, const char *severity, uint64_t offset, struct orlop_reply **ret,
                                struct orlop_error *e)
{
        char query[96];
        snprintf(query, sizeof(query), "what=log%s%s&offset=%" PRIu64, severity ? "&severity=" : "", severity ? severity : "", offset);
        const struct orlop_call call = { .method = "GET", .path = "/v1/reverse/daemon", .query = query, .node_id = node };
        return orlop_call(c->h, &call, ret, e);
}

/* Whole lines, each as a document; what is left stays in b. */
static void log_json(const char *node, struct buf *b)
{
        struct str rest = buf_str(b);
        while (str_find(rest, '\n') >= 0) {
                struct str line = str_cut(&rest, '\n');
                struct buf out = BUF_INIT;
                struct json_w w;
                jw_init(&w, &out, false);
                jw_object(&w, NULL);
                jw_cstr(&w, "node", node);
                jw_str(&w, "line", line);
                cli__json_end(&w);
        }
        memmove(b->p, rest.p, rest.n);
        b->n = rest.n;
}

int cli__run_log(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf lines = BUF_INIT;
        char node[64];
        const char *severity = cli_opt(a, "severity");
        uint64_t offset = 0;
        if (severity && strcmp(severity, "info") != 0 && strcmp(severity, "warning") != 0 && strcmp(severity, "error") != 0)
                return cli__usage(a, err_new(ERR_INVALID, "--severity: expected info, warning or error"));
        int code = a->npos ? (str_copy(node, sizeof(node), str_of(a->pos[0])), CLI_OK) : cli__target(c, a, node);
        if (code)
                return code;
        do {
                struct orlop_reply *r;
                struct orlop_error e;
                size_t n;
                if (read_log(c, node, severity, offset, &r, &e))
                        return cli__fail(&e, "log of %s", node);
                const char *text = orlop_reply_body(r, &n);
                if (c->json && n) {
                        buf_add(&lines, text, n);
                        log_json(node, &lines);
                } else {
                        cli__write_lines(text, n);
                }
                fflush(stdout);
                offset += n;
                orlop_reply_free(r);
                if (cli_has(a, "follow") && !n)
                        clock_sleep_ns(NS_PER_SEC);
        } while (cli_has(a, "follow") && !cli__interrupted() && !ferror(stdout));
        return cli__interrupted() ? CLI_INTERRUPTED : CLI_OK;
}

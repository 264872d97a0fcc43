/* cli/nodes.c: who the cluster is: cluster show, nodes, primary.
 *
 * The map of the wire lists nodes that are up. Members that are down, and what is not settled yet, come from
 * /v1/orlop/cluster, which servers of other makes do not have: then only the map is shown. */
#include <inttypes.h>
#include <string.h>

#include "cli/hosts.h"
#include "cli/priv.h"
#include "os/clock.h"

enum { FLAG_NON_ELECTABLE = 1, FLAG_MAINTENANCE = 4, FLAG_DECOMMISSION = 8, FLAG_CLEAN = 16 };

struct view {
        struct cli *cli;
        json_t *smap;  /* owned */
        json_t *state; /* of /v1/orlop/cluster, owned; null: the server does not know it */
};
/* One line of the table. */
struct row {
        const char *id, *kind, *url, *member, *label;
        char state[64];
        const json_t *down; /* its member, if that is down */
        bool primary;
};

json_t *cli__cluster_state(struct cli *c)
{
        return cli__own_json(c, "/v1/orlop/cluster");
}

json_t *cli__own_json(struct cli *c, const char *path)
{
        const struct orlop_call call = { .method = "GET", .path = path, .header = { "Accept: application/json" } };
        struct orlop_reply *r;
        struct orlop_error e;
        json_t *state = NULL;
        size_t n;
        if (orlop_call(c->h, &call, &r, &e))
                return NULL;
        const char *text = orlop_reply_body(r, &n);
        err_free(json_parse((struct str){ text, n }, SIZE_MAX, &state));
        orlop_reply_free(r);
        return state;
}

static int view_read(struct view *v)
{
        int code = cli__get_json(v->cli, "/v1/daemon", "what=smap", NULL, NULL, &v->smap);
        if (!code)
                v->state = cli__cluster_state(v->cli);
        return code;
}

static void view_fini(struct view *v)
{
        json_decref(v->smap);
        json_decref(v->state);
}

static bool is_cut_off(const struct view *v)
{
        return json_is_false(json_object_get(v->state, "leased"));
}

/* ---- rows ---- */

static void state_text(uint64_t flags, char *buf, size_t size)
{
        const char *text = flags & FLAG_DECOMMISSION ? "decommission" : flags & FLAG_MAINTENANCE ? "maintenance" : "online";
        snprintf(buf, size, "%s%s", text, flags & FLAG_CLEAN ? ", empty" : flags & FLAG_NON_ELECTABLE ? ", not electable" : "");
}

/* The member that a node belongs to; null when it is not known. */
static const json_t *member_of(const struct view *v, const char *key, const char *id)
{
        const json_t *members = json_object_get(v->state, "members");
        for (size_t i = 0; i < json_array_size(members); i++)
                if (strcmp(cli__field(json_array_get(members, i), key), id) == 0)
                        return json_array_get(members, i);
        return NULL;
}

char *cli__role_of_node(struct cli *c, const char *id)
{
        struct view v = { .cli = c, .state = cli__cluster_state(c) };
        const json_t *m = member_of(&v, "id", id);
        char *role = m != NULL ? strdup(cli__field(m, cli__field(m, "target")[0] ? "target" : "proxy")) : NULL;
        view_fini(&v);
        return role;
}

static void each_in_map(const struct view *v, bool targets, void (*fn)(void *arg, const struct row *r), void *arg)
{
        const char *id, *kind = targets ? "target" : "proxy";
        const char *primary = cli__field(json_object_get(v->smap, "proxy_si"), "daemon_id");
        json_t *node;
        json_object_foreach(json_object_get(v->smap, targets ? "tmap" : "pmap"), id, node)
        {
                const json_t *m = member_of(v, kind, id);
                struct row r = { .id = id, .kind = kind, .url = cli__field(json_object_get(node, "public_net"), "direct_url"),
                                 .member = cli__field(m, "id"), .label = cli__field(m, "label"), .primary = !targets && strcmp(primary, id) == 0 };
                state_text(cli__number(node, "flags"), r.state, sizeof(r.state));
                fn(arg, &r);
        }
}

static void each_down(const struct view *v, void (*fn)(void *arg, const struct row *r), void *arg)
{
        static const char *const kinds[] = { "proxy", "target" };
        const json_t *members = json_object_get(v->state, "members");
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                char when[32];
                if (json_is_true(json_object_get(m, "up")))
                        continue;
                for (size_t k = 0; k < ARRAY_LEN(kinds); k++) {
                        struct row r = { .id = cli__field(m, kinds[k]), .kind = kinds[k], .url = "", .down = m,
                                         .member = cli__field(m, "id"), .label = cli__field(m, "label") };
                        if (!r.id[0])
                                continue;
                        snprintf(r.state, sizeof(r.state), "down since %s", cli__when((int64_t)cli__number(m, "down"), when));
                        fn(arg, &r);
                }
        }
}

static void each_node(const struct view *v, void (*fn)(void *arg, const struct row *r), void *arg)
{
        each_in_map(v, false, fn, arg);
        each_in_map(v, true, fn, arg);
        each_down(v, fn, arg);
}

static void row_text(void *arg, const struct row *r)
{
        (void)arg;
        printf("  %-16s %-8s %-28s %-28s %s%s%s", r->id, r->primary ? "primary" : r->kind, r->state, r->url, r->member, r->label[0] ? " " : "", r->label);
        if (r->down)
                printf(" [%s]", cli_host_of(r->down));
        putchar('\n');
}

static void row_members(struct json_w *w, const struct row *r)
{
        jw_cstr(w, "id", r->id);
        jw_cstr(w, "kind", r->kind);
        jw_bool(w, "primary", r->primary);
        jw_cstr(w, "state", r->state);
        jw_cstr(w, "url", r->url);
        if (r->down)
                jw_cstr(w, "address", cli_host_of(r->down));
        jw_cstr(w, "member", r->member);
        jw_cstr(w, "label", r->label);
}

static void row_in_array(void *arg, const struct row *r)
{
        jw_object(arg, NULL);
        row_members(arg, r);
        jw_object_end(arg);
}

static void row_line(void *arg, const struct row *r)
{
        struct json_w w;
        AUTO_BUF struct buf b = BUF_INIT;
        (void)arg;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        row_members(&w, r);
        jw_object_end(&w);
        printf("%s\n", buf_cstr(&b) ? buf_cstr(&b) : "");
}

int cli__run_cluster_nodes(struct cli *c, const struct cli_args *a)
{
        struct view v = { .cli = c };
        (void)a;
        int code = view_read(&v);
        if (!code)
                each_node(&v, c->json ? row_line : row_text, NULL);
        if (!code && is_cut_off(&v))
                cli__error("warning: this node cannot reach a primary, so this is the last known state; run \"orlop health\"");
        view_fini(&v);
        return code;
}

/* ---- show ---- */

void cli__cluster_pending(const json_t *state, struct buf *names, unsigned *ret_n)
{
        const json_t *earlier = json_object_get(state, "earlier");
        AUTO_JSON json_t *seen = json_object();
        unsigned n = 0;
        for (size_t i = 0; i < json_array_size(earlier); i++) {
                const json_t *pending = json_object_get(json_array_get(earlier, i), "pending");
                for (size_t k = 0; k < json_array_size(pending); k++) {
                        const char *id = json_string_value(json_array_get(pending, k));
                        if (!id || json_object_get(seen, id))
                                continue;
                        json_object_set_new(seen, id, json_true());
                        buf_printf(names, "%s%s", n ? ", " : "", id);
                        n++;
                }
        }
        *ret_n = n;
}

static void show_text(const struct view *v)
{
        AUTO_BUF struct buf pending = BUF_INIT;
        const json_t *primary = json_object_get(v->smap, "proxy_si"), *placement = json_object_get(v->state, "placement");
        unsigned n;
        if (is_cut_off(v))
                printf("NO MAJORITY: this node cannot reach a primary and serves no requests. This is the last known state.\n"
                       "Start the nodes that are down. If most voters are permanently lost, see \"orlop control recover --help\".\n\n");
        printf("cluster    %s, map version %" PRIu64 "\nprimary    %s %s\n", cli__field(v->smap, "uuid"), cli__number(v->smap, "version"),
               cli__field(primary, "daemon_id"), cli__field(json_object_get(primary, "public_net"), "direct_url"));
        if (placement) {
                cli__cluster_pending(v->state, &pending, &n);
                printf("placement  epoch %" PRIu64 ", %zu targets, ", cli__number(placement, "epoch"),
                       json_array_size(json_object_get(placement, "targets")));
                if (is_cut_off(v))
                        printf("rebalance state unknown\n");
                else if (json_is_true(json_object_get(v->state, "settled")))
                        printf("settled (rebalance complete)\n"); /* scripts wait for ", settled" */
                else
                        printf("not settled (rebalance not complete): waiting for objects from %s\n", n ? buf_cstr(&pending) : "targets");
        }
        printf("nodes\n");
        each_node(v, row_text, NULL);
}

static void show_json(const struct view *v)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(v->cli, &w, &b);
        jw_cstr(&w, "uuid", cli__field(v->smap, "uuid"));
        jw_uint(&w, "map_version", cli__number(v->smap, "version"));
        jw_cstr(&w, "primary", cli__field(json_object_get(v->smap, "proxy_si"), "daemon_id"));
        if (v->state) {
                jw_json(&w, "placement", json_object_get(v->state, "placement"));
                jw_json(&w, "earlier", json_object_get(v->state, "earlier"));
                jw_bool(&w, "settled", json_is_true(json_object_get(v->state, "settled")) && !is_cut_off(v));
                jw_bool(&w, "majority", !is_cut_off(v));
        }
        jw_array(&w, "nodes");
        each_node(v, row_in_array, &w);
        jw_array_end(&w);
        cli__json_end(&w);
}

int cli__run_cluster_show(struct cli *c, const struct cli_args *a)
{
        struct view v = { .cli = c };
        (void)a;
        int code = view_read(&v);
        if (!code && c->json)
                show_json(&v);
        else if (!code && !c->quiet)
                show_text(&v);
        if (!code && is_cut_off(&v)) {
                cli__error("the cluster has no majority, or this node is cut off from it");
                code = CLI_FAILED;
        }
        view_fini(&v);
        return code;
}

/* ---- primary ---- */

int cli__run_primary(struct cli *c, const struct cli_args *a)
{
        struct view v = { .cli = c };
        (void)a;
        int code = view_read(&v);
        const json_t *p = json_object_get(v.smap, "proxy_si");
        if (!code && c->json) {
                struct buf b = BUF_INIT;
                struct json_w w;
                cli__json_begin(c, &w, &b);
                jw_cstr(&w, "id", cli__field(p, "daemon_id"));
                jw_cstr(&w, "url", cli__field(json_object_get(p, "public_net"), "direct_url"));
                cli__json_end(&w);
        } else if (!code) {
                cli__say(c, "%s  %s\n", cli__field(p, "daemon_id"), cli__field(json_object_get(p, "public_net"), "direct_url"));
        }
        view_fini(&v);
        return code;
}

int cli__run_primary_set(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        struct orlop_reply *r;
        struct orlop_error e;
        arena_init(&arena, 0, 0);
        struct str id = str_percent_encode(&arena, str_of(a->pos[0]), false), path = str_printf(&arena, "/v1/cluster/proxy/" STR_FMT, STR_ARG(id));
        const struct orlop_call call = { .method = "PUT", .path = path.p };
        if (!path.p)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (orlop_call(c->h, &call, &r, &e))
                return cli__fail(&e, "primary %s", a->pos[0]);
        orlop_reply_free(r);
        cli__done(c, a->pos[0], "is the primary");
        return CLI_OK;
}

/* api/admin/cluster.c: /v1/cluster: questions about the whole cluster, and changes of it. Questions
 * are answered by the node that was asked: it asks the others for their part at the same time.
 * Changes are the leader's (NEED_PRIMARY); what each node does for itself, it does when the leader
 * asks it to. Nodes that come and go: members.c. */
#define LOG_FOLDER "api"
#include <limits.h>

#include "api/admin/admin.h"
#include "api/admin/weights.h"
#include "api/admin/wire_json.h"
#include "api/buckets/jobs.h"
#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/bucket_find.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/route.h"
#include "base/log.h"
#include "cluster/gateway.h"
#include "os/clock.h"
#include "store/upkeep.h"

#define TOKEN_TTL_NS (3600 * NS_PER_SEC)
#define TOKEN_USES_MAX 1000
#define SPREAD_NS (2 * NS_PER_SEC)
#define ANSWER_MAX ((size_t)1 << 20)

/* ---- reading ---- */

static struct err *get_cluster_config(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        api__json(r, &w, &b);
        jw_object(&w, NULL);
        config_json(&w, r->snap->config);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* Members of an object, one for each node that was asked. */
static void write_answers(struct json_w *w, const struct api_ask *list, unsigned n)
{
        for (unsigned i = 0; i < n; i++)
                jw_raw(w, list[i].node->id, list[i].answer);
}

/* This process's target too, if it has one. */
static struct err *write_own_target(struct api_req *r, struct json_w *w,
                                    void (*write)(struct json_w *w, const char *key, const struct view_node *v))
{
        struct view_node v;

        if (!r->snap->target)
                return NULL;
        r->role_target = true;
        TRY(api__view_gather(r, &v));
        write(w, v.self->id, &v);
        return NULL;
}

static void write_sysinfo(struct json_w *w, const char *key, const struct view_node *v)
{
        api__view_sysinfo(w, key, v, true);
}

/* wire: the answering proxy leaves itself out. */
static struct err *get_sysinfo(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct api_ask *proxies, *targets;
        unsigned nproxies, ntargets;
        struct json_w w;

        TRY(api__ask_others(r, false, "sysinfo", &proxies, &nproxies));
        TRY(api__ask_others(r, true, "sysinfo", &targets, &ntargets));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_object(&w, "proxy");
        write_answers(&w, proxies, nproxies);
        jw_object_end(&w);
        jw_object(&w, "target");
        write_answers(&w, targets, ntargets);
        TRY(write_own_target(r, &w, write_sysinfo));
        jw_object_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *get_node_stats(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct api_ask *targets;
        unsigned ntargets;
        struct view_node v;
        struct json_w w;

        TRY(api__ask_others(r, true, "node_stats", &targets, &ntargets));
        api__json(r, &w, &b);
        TRY(api__view_gather(r, &v));
        jw_object(&w, NULL);
        api__view_node_stats(&w, "proxy", &v);
        jw_object(&w, "target");
        write_answers(&w, targets, ntargets);
        TRY(write_own_target(r, &w, api__view_node_stats));
        jw_object_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *get_mountpaths(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct api_ask *targets;
        unsigned ntargets;
        struct json_w w;

        TRY(api__ask_others(r, true, "mountpaths", &targets, &ntargets));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_object(&w, "targets");
        write_answers(&w, targets, ntargets);
        TRY(write_own_target(r, &w, api__view_mountpaths));
        jw_object_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *get_backends(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;

        const char *sep = "";
        buf_addc(&b, '[');
        for (int p = PROVIDER_AIS + 1; p < PROVIDER_COUNT; p++)
                if (api__cloud_reaches(r, &(struct bck){ .provider = (enum provider)p })) {
                        buf_printf(&b, "%s\"%s\"", sep, provider_name((enum provider)p));
                        sep = ",";
                }
        buf_addc(&b, ']');
        return api_reply_json(r, &b);
}

static struct err *get_target_ips(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;

        for (unsigned i = 0; i < r->snap->node_count; i++) {
                const struct cluster_node *n = &r->snap->nodes[i];

                if (n->target)
                        buf_printf(&b, "%s%s,%s,%s", b.n ? "," : "", n->addr[CLUSTER_NET_PUBLIC].host,
                                   n->addr[CLUSTER_NET_CONTROL].host, n->addr[CLUSTER_NET_DATA].host);
        }
        TRY(buf_err(&b));
        api_reply_text(r, 200, buf_str(&b));
        return NULL;
}

static struct err *get(struct api_req *r)
{
        static const struct {
                const char *what;
                api_handler_fn *fn;
        } whats[] = {
                { "cluster_config", get_cluster_config }, { "sysinfo", get_sysinfo },
                { "node_stats", get_node_stats },         { "mountpaths", get_mountpaths },
                { "remote", api__reply_remote },          { "backends", get_backends },
                { "target_ips", get_target_ips },         { "status", api__job_status },
                { "status_all", api__job_status_all },    { "qryxstats", api__job_snaps },
                { "running_all", api__job_running },
        };
        struct str what = api_param(r, "what");
        bool done = false;

        /* These check it themselves: a job's ID is enough to follow that job. */
        if (!str_eq(what, STR("status")) && !str_eq(what, STR("qryxstats")))
                TRY(api_permit(r, NULL, ACCESS_SHOW_CLUSTER));
        if (r->nitems > 1)
                return api__bad_uri(r);
        TRY(api__common_what(r, what, &done));
        for (size_t i = 0; !done && i < ARRAY_LEN(whats); i++)
                if (str_eq(what, str_of(whats[i].what)))
                        return whats[i].fn(r);
        return done ? NULL : err_new(ERR_INVALID, "unexpected query [what=" STR_FMT "]", STR_ARG(what));
}

/* ---- changes by action ---- */

/* The same message to every other node, for itself. */
static struct err *tell_all(struct api_req *r)
{
        return api__ask_members(r, "PUT", STR("/v1/daemon"), r->body);
}

/* What is not written holds in each process by itself; what is, all nodes have before it is
 * answered. */
static struct err *spread_config(struct api_req *r)
{
        bool transient;

        TRY(api_param_bool(r, "transient", &transient));
        if (!transient) {
                cluster_spread(r->node->cluster, clock_mono_ns() + SPREAD_NS);
                return NULL;
        }
        struct str target = str_printf(r->arena, "/v1/daemon/set-cluster-config?" STR_FMT, STR_ARG(r->rq->query));
        if (!target.p)
                return err_static(ERR_NO_MEMORY);
        return api__ask_members(r, "PUT", target, r->body);
}

static struct err *set_config(struct api_req *r)
{
        TRY(api__config_set_value(r, CONFIG_SCOPE_CLUSTER));
        return spread_config(r);
}

static struct err *reset_config(struct api_req *r)
{
        TRY(cluster_config_reset(r->node->cluster));
        cluster_spread(r->node->cluster, clock_mono_ns() + SPREAD_NS);
        api_reply_empty(r, 200);
        return api__ask_members(r, "PUT", STR("/v1/daemon/reset-cluster-config"), STR_NONE);
}

static struct err *rotate_logs(struct api_req *r)
{
        TRY(logfile_rotate(r->api->log));
        TRY(tell_all(r));
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *reset_stats(struct api_req *r)
{
        TRY(api__reset_stats(r));
        return tell_all(r);
}

static struct err *reload_creds(struct api_req *r)
{
        enum provider p;

        if (r->env.name.n)
                TRY(provider_parse(r->env.name, &p));
        if (r->node->backends != NULL)
                TRY(backends_reload(r->node->backends));
        TRY(tell_all(r));
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *clear_lcache(struct api_req *r)
{
        if (r->env.name.n > 0) /* AIStore refuses this too */
                return err_new(ERR_UNSUPPORTED,
                               "cannot clear the metadata cache of node \"" STR_FMT "\" - operation not supported",
                               STR_ARG(r->env.name));
        if (r->node->store != NULL)
                store_drop_cache(r->node->store);
        TRY(tell_all(r));
        api_reply_empty(r, 200);
        return NULL;
}

/* ---- changes by path ---- */

/* All nodes, or the one that the path names. */
static struct err *load_x509(struct api_req *r)
{
        const struct cluster_node *n = r->nitems == 3 ? snapshot_node(r->snap, r->items[2]) : NULL;

        if (r->nitems == 3 && !n)
                return err_new(ERR_NODE_NOT_FOUND, "node " STR_FMT " not present in Smap v%lu", STR_ARG(r->items[2]),
                               (unsigned long)r->snap->smap_version);
        if (n && !api__is_own(r, n)) {
                struct api_ask one = { .node = n };

                TRY(api__ask(r, "PUT", STR("/v1/daemon/load-x509"), STR_NONE, &one, 1));
                api_reply_empty(r, 200);
                return NULL;
        }
        TRY(api__load_x509(r));
        return n ? NULL : api__ask_members(r, "PUT", STR("/v1/daemon/load-x509"), STR_NONE);
}

static struct err *set_config_query(struct api_req *r)
{
        TRY(api__config_set_query(r, CONFIG_SCOPE_CLUSTER));
        return spread_config(r);
}

static struct err *put_path(struct api_req *r)
{
        static const struct {
                const char *item;
                api_handler_fn *fn;
        } rows[] = {
                { "set-config", set_config_query }, { "attach", api__remote_attach },   { "detach", api__remote_detach },
                { "enable-bend", api__backend_toggle }, { "disable-bend", api__backend_toggle },
                { "load-x509", load_x509 },
                { "proxy", api__primary_set },
        };

        for (size_t i = 0; r->nitems > 1 && i < ARRAY_LEN(rows); i++)
                if (str_eq(r->items[1], str_of(rows[i].item)))
                        return rows[i].fn(r);
        if (r->nitems > 1)
                return api__bad_uri(r);
        if (!r->env.doc)
                return err_new(ERR_MALFORMED, "failed to unmarshal the request's message: EOF (the body is empty)");
        return err_new(ERR_INVALID, "invalid action \"" STR_FMT "\"", STR_ARG(r->env.action));
}

/* Actions come with the bare path; with a longer one the path decides. */
static struct err *put(struct api_req *r)
{
        static const struct {
                const char *action;
                api_handler_fn *fn;
        } rows[] = {
                { "set-config", set_config },
                { "reset-config", reset_config },
                { "rotate-logs", rotate_logs },
                { "reset-stats", reset_stats },
                { "reload-creds", reload_creds },
                { "clear-lcache", clear_lcache },
                { "shutdown", api__cluster_shutdown },
                { "decommission", api__cluster_decommission },
                { "start-maintenance", api__member_change },
                { "stop-maintenance", api__member_change },
                { "shutdown-node", api__member_change },
                { "decommission-node", api__member_change },
                { "rm-unsafe", api__member_change },
                { "set-placement-weights", api__weights_set },
                { "weigh-by-size", api__weigh_by_size },
                { "start", api__job_start },
        };

        for (size_t i = 0; r->nitems == 1 && i < ARRAY_LEN(rows); i++)
                if (str_eq(r->env.action, str_of(rows[i].action)))
                        return rows[i].fn(r);
        return put_path(r);
}

struct token_args {
        int64_t ttl_ns, uses;
        struct str role, revoke;
};

/* Every node must know the change before a gateway uses the token, or is expected to be shut out. */
static struct err *gateway_token(struct api_req *r, const struct token_args *a)
{
        AUTO_BUF struct buf text = BUF_INIT;
        unsigned count = 0;
        if (!str_eq(a->role, STR("gateway")))
                return err_new(ERR_INVALID, "the only role with a token of its own is \"gateway\", and only such tokens can be revoked");
        if (json_object_get(r->env.value, "uses") != NULL || a->ttl_ns < 0)
                return err_new(ERR_INVALID, "a gateway token has no limit of uses, and its lifetime cannot be negative");
        if (a->revoke.p != NULL) {
                TRY(cluster_gateway_token_revoke(r->node->cluster, a->revoke, &count));
                buf_printf(&text, "%u", count);
        } else {
                TRY(cluster_gateway_token_new(r->node->cluster, json_object_get(r->env.value, "ttl") != NULL ? a->ttl_ns : 0, &text));
        }
        TRY(buf_err(&text));
        cluster_spread(r->node->cluster, clock_mono_ns() + SPREAD_NS);
        api_reply_text(r, 200, buf_str(&text));
        return NULL;
}

/* Ours: a token by which new nodes join; its text. */
static struct err *new_token(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct token_args, "ttl", JSON_F_DURATION, ttl_ns),
                JSON_FIELD(struct token_args, "uses", JSON_F_INT, uses),
                JSON_FIELD(struct token_args, "role", JSON_F_STR, role),
                JSON_FIELD(struct token_args, "revoke", JSON_F_STR, revoke),
        };
        struct token_args a = { .ttl_ns = TOKEN_TTL_NS, .uses = 1 };
        AUTO_BUF struct buf text = BUF_INIT;

        TRY(api_value(r, fields, ARRAY_LEN(fields), "orlop-token", &a));
        if (a.role.p != NULL || a.revoke.p != NULL)
                return gateway_token(r, &a);
        if (a.ttl_ns <= 0 || a.uses < 1 || a.uses > TOKEN_USES_MAX)
                return err_new(ERR_INVALID, "a token needs a lifetime above 0, and 1 to %d uses", TOKEN_USES_MAX);
        TRY(cluster_token_new(r->node->cluster, a.ttl_ns, (unsigned)a.uses, &text));
        TRY(buf_err(&text));
        api_reply_text(r, 200, buf_str(&text));
        return NULL;
}

/* Messages come with the bare path alone. */
static struct err *post_action(struct api_req *r)
{
        bool done = false;

        TRY(api__read_envelope(r, CONTROL_BODY_MAX));
        if (!str_eq(r->env.action, STR("orlop-token")))
                return api__bad_uri(r);
        TRY(api__relay_primary(r, &done));
        return done ? NULL : new_token(r);
}

static struct err *post(struct api_req *r)
{
        if (r->nitems == 1)
                return post_action(r);
        if (r->nitems == 2 && str_eq(r->items[1], STR("join-by-admin")))
                return err_new(ERR_NOT_IMPLEMENTED,
                               "a node cannot be registered by another; it joins by itself with a token (orlop cluster token)");
        if (r->nitems == 2 && (str_eq(r->items[1], STR("autoreg")) || str_eq(r->items[1], STR("keepalive"))))
                return err_new(ERR_FORBIDDEN, "not expecting POST /v1/cluster/" STR_FMT " via pub-net",
                               STR_ARG(r->items[1]));
        return api__bad_uri(r);
}

static struct err *refuse_delete(struct api_req *r)
{
        (void)r;
        return err_new(ERR_FORBIDDEN, "not expecting DELETE /v1/cluster via pub-net");
}

const struct api_route api_routes_cluster[] = {
        { HTTP_GET, "cluster", NULL, NEED_TOKEN, 0, get, DOES_NO_DATA },
        { HTTP_PUT, "cluster", NULL, NEED_ENVELOPE | NEED_ANY_ACTION | NEED_PRIMARY, 0, put,
          DOES_NO_DATA },
        { HTTP_PUT, "cluster", "stop", NEED_TOKEN | NEED_PRIMARY, 0, api__job_stop, DOES_NO_DATA },
        { HTTP_POST, "cluster", NULL, NEED_NONE, 0, post, DOES_NO_DATA },
        { HTTP_DELETE, "cluster", NULL, NEED_NONE, 0, refuse_delete, DOES_NO_DATA },
        { .fn = NULL },
};

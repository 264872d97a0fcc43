/* api/admin/nodes.c: what the routes of the cluster and of its nodes have in common. */
#define LOG_FOLDER "api"
#include "api/admin/admin.h"
#include "api/admin/wire_json.h"
#include "api/authn/authn.h"
#include "api/request/access.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "base/log_limit.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/names.h"

struct err *api__common_what(struct api_req *r, struct str what, bool *ret_done)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;

        bool names_buckets = str_eq(what, STR("bmd")) || str_eq(what, STR("smapvote"));
        if (names_buckets &&
            api_lists_own_buckets(r,
                                  AUTH_NO_RIGHT)) /* else SHOW-CLUSTER is enough, as in AIStore */
                TRY(api_permit(r, NULL, ACCESS_LIST_BUCKETS));
        api__json(r, &w, &b);
        *ret_done = true;
        if (str_eq(what, STR("smap"))) {
                api__view_smap(&w, NULL, r->snap);
                return api_reply_json(r, &b);
        }
        if (str_eq(what, STR("bmd"))) {
                api__view_bmd(&w, NULL, r);
                return api_reply_json(r, &b);
        }
        if (str_eq(what, STR("snode"))) {
                api__view_snode(&w, NULL, api_self(r));
                return api_reply_json(r, &b);
        }
        if (str_eq(what, STR("smapvote"))) {
                jw_object(&w, NULL);
                api__view_smap(&w, "smap", r->snap);
                api__view_bmd(&w, "bmd", r);
                jw_null(&w, "rmd");
                jw_null(&w, "etlMD");
                jw_object(&w, "config");
                config_json(&w, r->snap->config);
                jw_object_end(&w);
                api__view_snode(&w, "si", api_self(r));
                jw_int(&w, "prime_time", r->snap->created_ns);
                jw_uint(&w, "flags", api__view_state_flags(r));
                jw_object_end(&w);
                return api_reply_json(r, &b);
        }
        *ret_done = false;
        return NULL;
}

struct config_change {
        struct api_req *r;
        enum config_scope scope;
        struct err *(*apply)(const struct config_change *ch, struct config *c);
        bool admin;
};

static bool is_option(struct str key)
{
        return !str_eq(key, STR("transient")) && !str_eq(key, STR("what"));
}

static struct err *apply_query(const struct config_change *ch, struct config *c)
{
        bool restart;

        for (unsigned i = 0; i < ch->r->nparams; i++)
                if (is_option(ch->r->params[i].key))
                        TRY(config_set(c, ch->r->params[i].key, ch->r->params[i].value, ch->scope, &restart));
        return NULL;
}

static struct err *apply_value(const struct config_change *ch, struct config *c)
{
        bool restart;

        return config_apply(c, ch->r->env.value, ch->scope, &restart);
}

static struct err *apply(void *arg, struct config *c)
{
        const struct config_change *ch = arg;
        bool asked = config_bool_at(c, CONFIG_O_AUTH_CLIENT_AUTH_REQUIRED);
        bool electable = !config_bool_at(c, CONFIG_O_PROXY_NON_ELECTABLE);
        const struct snapshot *s = ch->r->snap;

        TRY(ch->apply(ch, c));
        if (electable && config_bool_at(c, CONFIG_O_PROXY_NON_ELECTABLE) && strcmp(s->primary->member, s->member_id) == 0)
                return err_new(ERR_INVALID, "proxy.non_electable: node %s is the primary: make another proxy the primary first", s->primary->id);
        if (asked && !config_bool_at(c, CONFIG_O_AUTH_CLIENT_AUTH_REQUIRED))
                TRY(api__tokens_judge_opening(ch->r));
        return api__tokens_judge_config(ch->r, asked, ch->admin, c);
}

/* urls: the new auth.oidc.allowed_iss. Only its first issuer can be the default. */
static bool is_replaced(const void *urls, const struct issuer *issuer)
{
        for (size_t i = 0; i < json_array_size(urls) && (i == 0 || !issuer->is_default); i++)
                if (str_eq(json_str(json_array_get(urls, i)), issuer->url))
                        return false;
        return issuer->name.n == 0;
}

/* An edit of the configuration cannot change documents, so this tries the change on a copy first. */
static struct err *before_issuers_change(const struct config_change *ch)
{
        AUTO_JSON json_t *urls = NULL;
        const struct config *now = ch->r->snap->config;
        struct config *next = config_clone(now);
        if (next == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = ch->apply(ch, next);
        const char *list = config_str_at(next, CONFIG_O_AUTH_OIDC_ALLOWED_ISS);
        bool changes = strcmp(list, config_str_at(now, CONFIG_O_AUTH_OIDC_ALLOWED_ISS)) != 0;
        if (e == NULL && changes && list[0] != '\0')
                e = json_parse(str_of(list), SIZE_MAX, &urls);
        config_free(next);
        if (e != NULL || !changes || config_str_at(now, CONFIG_O_AUTH_OIDC_ALLOWED_ISS)[0] == '\0')
                return e;
        TRY(authn_check_issuer_loss(ch->r, is_replaced, urls));
        return flow_names_hold_groups(ch->r->node->cluster);
}

/* The only node's configuration is the cluster's; one of several keeps its own values beside it. */
static struct err *edit(struct api_req *r, enum config_scope scope, struct err *(*fn)(const struct config_change *ch, struct config *c))
{
        struct config_change ch = { r, scope, fn, api__tokens_is_admin(r) };
        bool transient;

        TRY(api_param_bool(r, "transient", &transient));
        if (scope == CONFIG_SCOPE_NODE && r->snap->member_count > 1 && !transient)
                return cluster_config_edit_own(r->node->cluster, apply, &ch);
        TRY(before_issuers_change(&ch));
        if (scope != CONFIG_SCOPE_NODE)
                TRY(flow_holders_note_listed(r->node->cluster));
        return cluster_config_edit(r->node->cluster, apply, &ch, transient);
}

struct err *api__config_set_query(struct api_req *r, enum config_scope scope)
{
        bool any = false;

        for (unsigned i = 0; i < r->nparams; i++)
                any = any || is_option(r->params[i].key);
        if (!any)
                return err_new(ERR_INVALID, "no properties to update");
        TRY(edit(r, scope, apply_query));
        api_reply_empty(r, 200);
        return NULL;
}

/* Where the primary is, the cluster knows better than who configures it: said, and passed over. */
static void drop_own(json_t *config, enum config_scope scope)
{
        static const char *const own[] = { "primary_url", "original_url", "discovery_url" };
        json_t *proxy = json_object_get(config, "proxy");
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                json_object_del(proxy, own[i]);
        if (scope == CONFIG_SCOPE_NODE)
                return;
        if (json_is_true(json_object_get(proxy, "non_electable")))
                log_limited(LOG_WARN, 0, "proxy.non_electable has no effect on the whole cluster: set it for one node");
        json_object_del(proxy, "non_electable");
}

struct err *api__config_set_value(struct api_req *r, enum config_scope scope)
{
        if (r->env.value && !json_is_object(r->env.value))
                return err_new(ERR_MALFORMED, "failed to unmarshal set-config: expecting an object");
        drop_own(r->env.value, scope);
        if (r->env.value)
                TRY(edit(r, scope, apply_value));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *api__reset_stats(struct api_req *r)
{
        bool errors_only = json_is_true(r->env.value);

        if (r->env.value && !json_is_boolean(r->env.value))
                return err_new(ERR_MALFORMED, "failed to unmarshal reset-stats: expecting true (errors only) or false");
        stat_reset(&r->node->stats, errors_only);
        api_reply_empty(r, 200);
        return NULL;
}

struct err *api__load_x509(struct api_req *r)
{
        if (!r->api->tls)
                return err_new(ERR_INVALID, "invalid request to reload X509 certs (running plain HTTP)");
        TRY(tls_server_reload(r->api->tls));
        api_reply_empty(r, 200);
        return NULL;
}

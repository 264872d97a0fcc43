/* api/admin/remote.c: other clusters that are attached to this one: their buckets are
 * ais://@ALIAS/bucket here. They stand in the configuration's "backend", under "ais". Also the switch for a cloud
 * provider, which is stored there as {"aws": {"disabled": true}}. */
#include "api/admin/admin.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "os/clock.h"

#define SPREAD_NS (2 * NS_PER_SEC)

struct attachment {
        struct str alias, url; /* url p null: it goes */
        bool known;            /* out */
};

static struct err *edit(void *arg, struct config *c)
{
        struct attachment *x = arg;
        AUTO_JSON json_t *backend = NULL, *patch = json_object();
        bool restart;
        TRY(json_parse(str_of(config_str(c, "backend")), SIZE_MAX, &backend));
        json_t *ais = json_object_get(backend, "ais");
        if (ais == NULL) {
                ais = json_object();
                json_object_set_new(backend, "ais", ais);
        }
        x->known = json_object_getn(ais, x->alias.p, x->alias.n) != NULL;
        if (x->url.p != NULL)
                json_object_setn_new(ais, x->alias.p, x->alias.n, json_pack("[s%]", x->url.p, x->url.n));
        else
                json_object_deln(ais, x->alias.p, x->alias.n);
        if (json_object_size(ais) == 0)
                json_object_del(backend, "ais");
        json_object_set(patch, "backend", backend);
        return config_apply(c, patch, CONFIG_SCOPE_CLUSTER, &restart);
}

static struct err *change(struct api_req *r, struct attachment *x)
{
        TRY(cluster_config_edit(r->node->cluster, edit, x, false));
        cluster_spread(r->node->cluster, clock_mono_ns() + SPREAD_NS);
        api_reply_empty(r, 200);
        return NULL;
}

static struct err *read_alias(struct api_req *r, struct str *ret)
{
        *ret = http_req_header(r->rq, STR("Ais-Remote-Ais-Alias"));
        if (!str_eq(api_param(r, "what"), STR("remote")))
                return err_new(ERR_INVALID, "unexpected query [what=" STR_FMT "]", STR_ARG(api_param(r, "what")));
        return NULL;
}

struct err *api__remote_attach(struct api_req *r)
{
        struct attachment x = { .url = http_req_header(r->rq, STR("Ais-Remote-Ais-Url")) };
        char uuid[NS_UUID_MAX + 1];
        TRY(read_alias(r, &x.alias));
        if (x.url.n == 0)
                return err_new(ERR_INVALID, "failed to attach remote cluster [alias " STR_FMT "]: empty url", STR_ARG(x.alias));
        if (!id_check(x.alias))
                return err_new(ERR_INVALID, "failed to attach remote cluster: invalid alias \"" STR_FMT "\"", STR_ARG(x.alias));
        if (r->node->backends == NULL)
                return err_new(ERR_MISSING_BACKEND, "this node could not determine its own identity for remote clusters: see its log");
        TRY_WRAP(backend_cluster_ask(r->node->backends, x.alias, x.url, uuid, NULL), "failed to attach remote cluster [alias " STR_FMT "]", STR_ARG(x.alias));
        if (strcmp(uuid, r->snap->uuid) == 0)
                return err_new(ERR_INVALID, "cannot attach the cluster to itself");
        return change(r, &x);
}

struct err *api__remote_detach(struct api_req *r)
{
        struct attachment x = { .url = STR_NONE };
        struct backend_cluster list[BACKEND_CLUSTERS_MAX];
        unsigned n = 0, i = 0;
        TRY(read_alias(r, &x.alias));
        if (r->node->backends != NULL)
                backend_clusters(r->node->backends, list, &n);
        if (n == 0)
                return err_new(ERR_INVALID, "remote cluster config is empty");
        while (i < n && !str_eq(str_of(list[i].alias), x.alias))
                i++;
        if (i == n)
                return err_new(ERR_INVALID, "remote cluster \"" STR_FMT "\" is not attached", STR_ARG(x.alias));
        return change(r, &x);
}

/* Wire: one that does not answer is "defunct". */
struct err *api__reply_remote(struct api_req *r)
{
        struct backend_cluster list[BACKEND_CLUSTERS_MAX];
        AUTO_BUF struct buf b = BUF_INIT;
        unsigned n = 0;
        struct json_w w;
        if (r->node->backends != NULL)
                backend_clusters(r->node->backends, list, &n);
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_array(&w, "a");
        for (unsigned i = 0; i < n; i++) {
                AUTO_BUF struct buf map = BUF_INIT;
                char uuid[NS_UUID_MAX + 1] = "defunct";
                struct err *e = backend_cluster_ask(r->node->backends, str_of(list[i].alias), str_of(list[i].url), uuid, &map);
                jw_object(&w, NULL);
                jw_raw(&w, "smap", e == NULL ? buf_str(&map) : STR("null"));
                jw_cstr(&w, "url", list[i].url);
                jw_cstr(&w, "alias", list[i].alias);
                jw_cstr(&w, "uuid", uuid);
                jw_object_end(&w);
                err_free(e);
        }
        jw_array_end(&w);
        jw_uint(&w, "ver", n > 0 ? r->snap->config_version : 0);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

/* ---- enabling and disabling a provider ---- */

struct toggle {
        enum provider provider;
        bool enable;
};

static struct err *edit_provider(void *arg, struct config *c)
{
        const struct toggle *t = arg;
        AUTO_JSON json_t *backend = NULL, *patch = json_object();
        const char *key;
        json_t *settings;
        bool restart, found = false;
        TRY(json_parse(str_of(config_str(c, "backend")), SIZE_MAX, &backend));
        json_object_foreach(backend, key, settings) {
                enum provider p = PROVIDER_AIS;
                err_free(provider_parse(str_of(key), &p));
                if (p != t->provider)
                        continue;
                found = true;
                if (t->enable)
                        json_object_del(settings, "disabled");
                else if (json_is_object(settings) ? json_object_set_new(settings, "disabled", json_true()) != 0 :
                                                    json_object_set_new(backend, key, json_pack("{sb}", "disabled", 1)) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        if (!found)
                return err_new(ERR_INVALID, "backend \"%s\" is not configured, cannot %s", provider_name(t->provider), t->enable ? "enable" : "disable");
        json_object_set(patch, "backend", backend);
        return config_apply(c, patch, CONFIG_SCOPE_CLUSTER, &restart);
}

struct err *api__backend_toggle(struct api_req *r)
{
        struct toggle t = { .provider = PROVIDER_AIS, .enable = str_eq(r->items[1], STR("enable-bend")) };
        struct str name = r->nitems == 3 ? r->items[2] : STR("");
        err_free(provider_parse(name, &t.provider));
        if (t.provider == PROVIDER_AIS)
                return err_new(ERR_INVALID, "can only %s cloud backend (have \"" STR_FMT "\")", t.enable ? "enable" : "disable", STR_ARG(name));
        TRY(cluster_config_edit(r->node->cluster, edit_provider, &t, false));
        cluster_spread(r->node->cluster, clock_mono_ns() + SPREAD_NS);
        api_reply_empty(r, 200);
        return NULL;
}

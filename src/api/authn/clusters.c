/* api/authn/clusters.c: the clusters that tokens are made for, and what they are told. This one needs no word: it
 * knows its own tokens, and which were revoked. */
#include "api/authn/authn.h"
#include "api/authn/tell.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "auth/role.h"

static json_t *wire_cluster(const char *id, json_t *doc)
{
        return json_pack("{s:s, s:O, s:O}", "id", id, "alias", json_object_get(doc, "alias"), "urls",
                         json_object_get(doc, "urls"));
}

static struct err *unknown(struct str name)
{
        return err_new(ERR_NOT_FOUND, "cluster " STR_FMT " does not exist", STR_ARG(name));
}

/* The UUID of the cluster that the path names by it or by its alias; in the arena. *ret_doc is borrowed from all. */
static struct err *find(struct api_req *r, const json_t *all, const char **ret, json_t **ret_doc)
{
        struct str name = str_arena(r->arena, r->items[2]);
        if (name.p == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = users_cluster_id(all, name.p);
        *ret_doc = json_object_get(all, *ret);
        return *ret_doc != NULL ? NULL : unknown(name);
}

struct err *authn_cluster_list(struct api_req *r)
{
        AUTO_JSON json_t *all = NULL, *out = json_object();
        const char *id, *only = NULL;
        json_t *doc;
        TRY(users_all(r->node->cluster, USERS_CLUSTER, &all));
        if (r->nitems == 3)
                TRY(find(r, all, &only, &doc));
        json_object_foreach(all, id, doc)
                if (only == NULL || strcmp(id, only) == 0)
                        json_object_set_new(out, id, wire_cluster(id, doc));
        return json_object_size(out) == 0 ? authn_reply(r, json_object()) : authn_reply(r, json_pack("{s:O}", "clusters", out));
}

/* ---- changes ---- */

static struct err *read_urls(struct api_req *r, json_t **ret)
{
        json_t *urls = json_get_nocase(r->env.doc, "urls"), *url;
        size_t i;
        *ret = NULL;
        if (urls != NULL && !json_is_array(urls))
                return err_new(ERR_MALFORMED, "\"urls\": expecting a list");
        json_array_foreach(urls, i, url)
                TRY(authn_check_url(json_str(url)));
        *ret = json_array_size(urls) > 0 ? urls : NULL;
        return NULL;
}

/* An alias is one cluster's, and no other's UUID. */
static struct err *check_alias(const json_t *all, const char *id, struct str alias)
{
        if (alias.n == 0)
                return NULL;
        TRY(authn_check_name("cluster", alias));
        AUTO_FREE char *text = str_dup(alias);
        const char *whose = text != NULL ? users_cluster_id(all, text) : id;
        return strcmp(whose, id) == 0 || json_object_get(all, whose) == NULL ? NULL :
               err_new(ERR_EXISTS, "cluster alias " STR_FMT " is in use by %s", STR_ARG(alias), whose);
}

/* Wire: a cluster comes with roles for its owners, the owners of buckets, and guests. */
static struct err *add_roles(struct cluster *c, const char *id, struct str alias)
{
        static const struct {
                const char *name, *desc;
                uint64_t perm;
        } roles[] = {
                { "ClusterOwner", "Full access to cluster", ACCESS_ALL },
                { "BucketOwner", "Full access to buckets of cluster", ACCESS_RW },
                { "Guest", "Read-only access to buckets of cluster", ACCESS_RO },
        };
        AUTO_ARENA struct arena a;
        arena_init(&a, 0, 0);
        for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
                AUTO_JSON json_t *known = NULL, *doc = NULL;
                struct str called = alias.n > 0 ? alias : str_of(id);
                struct str name = str_printf(&a, "%s-" STR_FMT, roles[i].name, STR_ARG(called)),
                           desc = str_printf(&a, "%s " STR_FMT, roles[i].desc, STR_ARG(called)),
                           perm = str_printf(&a, "%lu", (unsigned long)roles[i].perm);
                TRY(users_get(c, USERS_ROLE, name, &known));
                doc = json_pack("{s:s, s:[{s:s, s:s}], s:[]}", "desc", desc.p, "clusters", "id", id, "perm", perm.p, "buckets");
                if (known == NULL)
                        TRY(users_put(c, USERS_ROLE, name, doc));
        }
        return NULL;
}

static struct err *put(struct api_req *r, const char *id, const json_t *old, json_t *alias, json_t *urls)
{
        AUTO_JSON json_t *doc = json_object();
        json_object_set(doc, "alias", alias);
        json_object_set(doc, "urls", urls);
        TRY(authn_tell_cluster(r, id, doc));
        return users_swap(r->node->cluster, USERS_CLUSTER, str_of(id), old, doc);
}

struct err *authn_cluster_add(struct api_req *r)
{
        AUTO_JSON json_t *all = NULL, *none = json_array(), *unnamed = json_string("");
        json_t *urls;
        TRY(authn_body(r));
        json_t *id = json_get_nocase(r->env.doc, "id"), *alias = json_get_nocase(r->env.doc, "alias");
        if (json_string_length(id) == 0 || json_string_length(id) > NS_UUID_MAX)
                return err_new(ERR_INVALID, "the cluster's id (its UUID) is missing");
        TRY(users_all(r->node->cluster, USERS_CLUSTER, &all));
        if (json_object_get(all, json_string_value(id)) != NULL)
                return err_new(ERR_EXISTS, "cluster %s is already registered", json_string_value(id));
        TRY(check_alias(all, json_string_value(id), json_str(alias)));
        TRY(read_urls(r, &urls));
        TRY(put(r, json_string_value(id), NULL, json_is_string(alias) ? alias : unnamed, urls != NULL ? urls : none));
        TRY(add_roles(r->node->cluster, json_string_value(id), json_str(alias)));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *authn_cluster_set(struct api_req *r)
{
        AUTO_JSON json_t *all = NULL;
        const char *id;
        json_t *doc, *urls;
        TRY(authn_body(r));
        TRY(users_all(r->node->cluster, USERS_CLUSTER, &all));
        TRY(find(r, all, &id, &doc));
        json_t *alias = json_get_nocase(r->env.doc, "alias");
        TRY(check_alias(all, id, json_str(alias)));
        TRY(read_urls(r, &urls));
        TRY(put(r, id, doc, json_string_length(alias) > 0 ? alias : json_object_get(doc, "alias"),
                urls != NULL ? urls : json_object_get(doc, "urls")));
        api_reply_empty(r, 200);
        return NULL;
}

struct err *authn_cluster_remove(struct api_req *r)
{
        AUTO_JSON json_t *all = NULL;
        const char *id;
        json_t *doc;
        TRY(users_all(r->node->cluster, USERS_CLUSTER, &all));
        TRY(find(r, all, &id, &doc));
        TRY(users_put(r->node->cluster, USERS_CLUSTER, str_of(id), NULL));
        api_reply_empty(r, 200);
        return NULL;
}

/* Log-out. Who has the token may revoke it; once more is no fault. */
struct err *authn_token_revoke(struct api_req *r)
{
        TRY(authn_body(r));
        struct str token = str_trim(json_str(json_get_nocase(r->env.doc, "token")));
        if (token.n == 0)
                return err_new(ERR_INVALID, "empty token");
        TRY(api__token_revoke(r, token,
                              !json_is_true(json_object_get(r->env.doc, "keep_temporary_keys"))));
        TRY(authn_tell_revoked(r, token));
        api_reply_empty(r, 200);
        return NULL;
}

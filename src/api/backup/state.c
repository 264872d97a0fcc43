/* api/backup/state.c: the part of the cluster's state that another cluster may have: the
 * configuration without who may get in, users, their S3 keys and quotas, and keys for encryption.
 *
 * What makes a cluster that cluster stays: members, certificates, join tokens, the voters' log,
 * placements, ids of buckets. Two clusters that share it would take each other's place. */
#include "api/backup/accounts.h"
#include "api/backup/backup.h"
#include "api/request/ask.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "flow/accounts/accounts.h"
#include "flow/accounts/issuers.h"
#include "flow/accounts/names.h"
#include "flow/accounts/removals.h"
#include "flow/own/teams.h"

struct err *api__backup_state_get(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT, config = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct json_w w;
        AUTO_JSON json_t *documents = json_object(), *left = json_array();
        const char *key;
        json_t *one;
        char text[256];
        bool secrets;
        TRY(api_param_bool(r, "secrets", &secrets));
        TRY(flow_accounts_get(r->node, ACCOUNTS_STORED, documents));
        jw_init(&w, &config, false);
        jw_object(&w, NULL);
        config_json_private(&w, r->snap->config);
        jw_object_end(&w);
        TRY(buf_err(&config));
        TRY(json_parse(buf_str(&config), SIZE_MAX, &doc));
        json_object_del(doc, "auth");
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_cstr(&w, "cluster", r->snap->uuid);
        jw_json(&w, "config", doc);
        AUTO_JSON json_t *removals = NULL;
        TRY(flow_removals_get(r->node->cluster, &removals));
        jw_json(&w, "removals", removals);
        AUTO_JSON json_t *names = NULL;
        TRY(flow_names_of(r->node->cluster, true, &names));
        jw_json(&w, "names", names);
        jw_object(&w, "documents");
        json_object_foreach (documents, key, one)
                if (secrets || json_object_get(one, "secret") == NULL)
                        jw_json(&w, key, one);
                else
                        json_array_append_new(
                                left,
                                json_sprintf("%s of " STR_FMT, flow_account_text(key, text),
                                             STR_ARG(json_str(json_object_get(one, "user")))));
        jw_object_end(&w);
        jw_uint(&w, "left_out", json_array_size(left));
        jw_json(&w, "left_out_keys", left);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

static struct err *load(void *arg, struct config *c)
{
        return config_load_private(c, arg);
}

/* Hashes and encrypted secrets differ even for the same password or secret. */
static bool same_permissions(json_t *a, json_t *b)
{
        static const char *const ignored[] = { "password", "since",    "created",
                                               "sealed",   "secret",   "revived",
                                               "recorded", "released", "own_buckets" };
        AUTO_JSON json_t *x = json_copy(a), *y = json_copy(b);
        for (size_t i = 0; i < ARRAY_LEN(ignored); i++) {
                json_object_del(x, ignored[i]);
                json_object_del(y, ignored[i]);
        }
        return json_equal(x, y);
}

static void write_differences(struct json_w *w, json_t *have, const json_t *saved)
{
        const char *key;
        json_t *doc;
        char text[256];
        jw_array(w, "different");
        json_object_foreach (have, key, doc)
                if (json_object_get(saved, key) != NULL && !flow_account_is_person(key) &&
                    !same_permissions(doc, json_object_get(saved, key)))
                        jw_cstr(w, NULL, flow_account_text(key, text));
        jw_array_end(w);
        jw_array(w, "extra");
        json_object_foreach (have, key, doc)
                if (json_object_get(saved, key) == NULL && !str_starts(str_of(key), STR("user/")) &&
                    !str_starts(str_of(key), STR("authn/removed:")) && !flow_account_is_person(key))
                        jw_cstr(w, NULL, flow_account_text(key, text));
        jw_array_end(w);
}

/* This cluster may have accounts from an older backup that were removed before this one. */
static void take_deleted(json_t *have, const json_t *removals, json_t *names)
{
        const char *key;
        json_t *doc;
        void *next;
        char text[256];
        json_object_foreach_safe(have, next, key, doc)
        {
                if (!flow_removals_forbid(removals, key, doc))
                        continue;
                json_array_append_new(names, json_string(flow_account_text(key, text)));
                json_object_del(have, key);
        }
}

/* The saved roles can have plain groups of auth.oidc.allowed_iss, which is not restored. */
static struct err *check_groups(struct cluster *c, json_t *saved, const json_t *have, json_t *names)
{
        AUTO_JSON json_t *own = NULL, *issuers = flow_issuers_outline(saved);
        const char *key;
        json_t *doc;
        char text[256];
        TRY(flow_names_of(c, false, &own));
        if (json_object_update_missing(json_object_get(own, "issuers"), issuers) != 0)
                return err_static(ERR_NO_MEMORY);
        json_object_foreach (saved, key, doc)
                if (json_object_get(have, key) == NULL)
                        TRY_WRAP(flow_names_withhold(own, names, key, doc), "the backup's %s",
                                 flow_account_text(key, text));
        return NULL;
}

/* New accounts share their commits. Roles, issuers and policies decide what names mean, so each of
 * them is stored after all earlier accounts and before all later ones. */
static struct err *store_accounts(struct node *n, json_t *saved, const json_t *have, json_t *names)
{
        AUTO_JSON json_t *batch = json_object();
        const char *key;
        json_t *doc;
        json_object_foreach (saved, key, doc) {
                if (json_object_get(have, key) != NULL) {
                        if (flow_account_is_person(key) && json_is_object(doc))
                                TRY(flow_account_put(n, key, doc));
                        continue;
                }
                bool alone = str_starts(str_of(key), STR(ROLE_DOC)) || flow_is_issuer(key) ||
                             json_object_get(doc, "policy") != NULL;
                if (alone) {
                        TRY(flow_accounts_add(n, batch));
                        json_object_clear(batch);
                }
                if (names != NULL)
                        TRY(flow_names_hold(n->cluster, names, STR_NONE, doc));
                if (alone)
                        TRY(flow_account_put(n, key, doc));
                else if (json_object_set(batch, key, doc) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return flow_accounts_add(n, batch);
}

static bool has_credentials(json_t *documents)
{
        const char *key;
        json_t *doc;
        json_object_foreach (documents, key, doc)
                if (str_starts(str_of(key), STR(USER_DOC)) || str_starts(str_of(key), STR("user/")) ||
                    str_starts(str_of(key), STR("authn/removed:")))
                        return true;
        return false;
}

struct err *api__backup_state_put(struct api_req *r)
{
        struct wanted {
                json_t *config, *documents, *removals, *revive, *names;
                struct str cluster; /* the origin of a backup without records of removals */
                bool dry_run;
        } in = { .dry_run = false };
        static const struct json_field fields[] = {
                JSON_FIELD(struct wanted, "config", JSON_F_OBJECT, config),
                JSON_FIELD(struct wanted, "documents", JSON_F_OBJECT, documents),
                JSON_FIELD(struct wanted, "dry_run", JSON_F_BOOL, dry_run),
                JSON_FIELD(struct wanted, "removals", JSON_F_OBJECT, removals),
                JSON_FIELD(struct wanted, "revive", JSON_F_ARRAY, revive),
                JSON_FIELD(struct wanted, "names", JSON_F_OBJECT, names),
                JSON_FIELD(struct wanted, "cluster", JSON_F_STR, cluster),
        };
        AUTO_BUF struct buf b = BUF_INIT;
        const char *key;
        json_t *doc;
        unsigned made = 0, kept = 0;
        struct json_w w;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "restore-state", &in));
        if (has_credentials(in.documents))
                TRY(api__check_first_account(r));
        json_object_del(in.config, "auth");
        static const char *const tls[] = { "use_https",     "server_crt",      "server_key",
                                           "client_ca_tls", "client_auth_tls", "pub" };
        for (size_t i = 0; i < ARRAY_LEN(tls); i++) /* this cluster keeps its own */
                json_object_del(json_object_get(json_object_get(in.config, "net"), "http"), tls[i]);
        AUTO_JSON json_t *have = json_object();
        TRY(flow_accounts_get(r->node, ACCOUNTS_STORED, have));
        AUTO_JSON json_t *report =
                json_pack("{s:[], s:[], s:[], s:[]}", "removed", "revived", "deleted", "broken");
        TRY(backup_accounts_choose(r->node->cluster, in.documents, have, in.revive,
                                   str_eq(in.cluster, str_of(r->snap->uuid)), report));
        TRY(check_groups(r->node->cluster, in.documents, have, in.names));
        json_object_foreach (in.documents, key, doc)
                if (json_object_get(have, key) == NULL)
                        TRY(flow_account_check(r->node, ACCOUNTS_STORED, key, doc));
        if (in.config != NULL && !in.dry_run)
                TRY(cluster_config_edit(r->node->cluster, load, in.config, false));
        if (!in.dry_run)
                TRY(store_accounts(r->node, in.documents, have, in.names));
        json_object_foreach (in.documents, key, doc) {
                bool is_new = json_object_get(have, key) == NULL;
                made += is_new;
                kept += !is_new;
        }
        take_deleted(have, in.removals, json_object_get(report, "deleted"));
        if (!in.dry_run) {
                TRY(flow_removals_apply(r->node, in.removals));
                TRY(backup_accounts_test(r->node->cluster, in.documents,
                                         json_object_get(report, "broken")));
        }
        api__buckets_spread(r);
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_uint(&w, "made", made);
        jw_uint(&w, "kept", kept);
        json_object_foreach (report, key, doc)
                jw_json(&w, key, doc);
        write_differences(&w, have, in.documents);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

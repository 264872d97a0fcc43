/* api/backup/settings.c: checks that this cluster can take a saved bucket, and compares or applies
 * its settings. */
#include "flow/site/settings.h"

#include "api/backup/backup.h"
#include "api/request/author.h"
#include "api/request/reply.h"
#include "flow/accounts/arrivals.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/names.h"
#include "flow/crypt/data_key.h"

struct err *api__backup_check_key(struct node *n, struct str custom)
{
        AUTO_KEY struct data_key key = { .parts = false };
        struct encryption by = flow_object_encryption(custom);
        AUTO_ERR struct err *e =
                by.kind != ENCRYPTION_CUSTOMER ? flow_key_open(n, custom, NULL, &key) : NULL;
        if (e == NULL)
                return NULL;
        if (by.name[0] != '\0')
                return err_new(ERR_INVALID,
                               "this cluster lacks the original encryption key \"%s\": restore it "
                               "with --state and the original master keys",
                               by.name);
        return err_new(ERR_INVALID,
                       "objects are encrypted with a master key that this cluster lacks: add that "
                       "key to the file of --s3-seal-keys on every node");
}

struct request {
        json_t *about; /* as "backup-show" returned it */
        json_t *keys;  /* wrapped data keys to try */
        json_t *acls;  /* ACLs of objects to check */
        json_t *apply; /* names of settings */
        bool hold;     /* it is no dry run: reserve the names that get rights */
};

static struct err *check_keys(struct api_req *r, const json_t *keys)
{
        for (size_t i = 0; i < json_array_size(keys); i++) {
                AUTO_BUF struct buf custom = BUF_INIT;
                TRY(flow_pair_set(STR_NONE, CUSTOM_SEALED, json_str(json_array_get(keys, i)),
                                  &custom));
                TRY(api__backup_check_key(r->node, buf_str(&custom)));
        }
        return NULL;
}

static struct err *check_acls(json_t *own, json_t *saved, const json_t *acls)
{
        for (size_t i = 0; i < json_array_size(acls); i++) {
                struct err *e = flow_names_check_acl(own, saved, json_str(json_array_get(acls, i)));
                if (e != NULL)
                        return err_recode(e, ERR_INVALID, "the ACL of a saved object");
        }
        return NULL;
}

/* Whether the backup's names may mean other people here. `same` is the administrator's word that
 * they do not. An older backup may not tell its cluster, and then only the original bucket does. */
static bool is_foreign(const struct api_req *r, const json_t *names, bool original)
{
        struct str cluster = json_str(json_object_get(names, "cluster"));
        return !json_is_true(json_object_get(names, "same")) &&
               (cluster.n > 0 ? !str_eq(cluster, str_of(r->snap->uuid)) : !original);
}

static struct err *check_arrivals(struct api_req *r, json_t *names, const json_t *acls,
                                  json_t *settings)
{
        AUTO_JSON json_t *favored = json_object();
        const char *name;
        json_t *value;
        for (size_t i = 0; i < json_array_size(acls); i++)
                TRY(flow_arrivals_add_acl(favored, json_str(json_array_get(acls, i))));
        json_object_foreach (settings, name, value)
                TRY(flow_arrivals_add_setting(favored, value, json_object_get(names, "users")));
        return flow_arrivals_check(r->node->cluster, favored, api__asker(r));
}

static struct err *hold_names(struct cluster *c, json_t *saved, const json_t *acls,
                              json_t *settings)
{
        const char *name;
        json_t *value;
        for (size_t i = 0; i < json_array_size(acls); i++)
                TRY(flow_names_hold_acl(c, saved, STR_NONE, json_str(json_array_get(acls, i))));
        json_object_foreach (settings, name, value)
                TRY(flow_names_hold(c, saved, STR_NONE, value));
        return NULL;
}

static bool is_listed(const json_t *names, const char *name)
{
        for (size_t i = 0; i < json_array_size(names); i++)
                if (str_eq(json_str(json_array_get(names, i)), str_of(name)))
                        return true;
        return false;
}

/* The response has `missing` and `different`, which are names of settings, `original` (this is
 * the bucket that was saved) and `exact` (it can take version IDs and dates). */
struct err *api__backup_settings(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct request, "about", JSON_F_OBJECT, about),
                JSON_FIELD(struct request, "keys", JSON_F_ARRAY, keys),
                JSON_FIELD(struct request, "acls", JSON_F_ARRAY, acls),
                JSON_FIELD(struct request, "apply", JSON_F_ARRAY, apply),
                JSON_FIELD(struct request, "hold", JSON_F_BOOL, hold),
        };
        AUTO_JSON json_t *want = NULL, *have = NULL, *changes = json_object();
        AUTO_JSON json_t *missing = json_array(), *different = json_array();
        AUTO_BUF struct buf out = BUF_INIT;
        const struct bucket *b = snapshot_bucket(r->snap, &r->bck);
        struct request in = { .about = NULL };
        struct bucket saved;
        struct json_w w;
        const char *name;
        json_t *value;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "backup-settings", &in));
        if (json_object_get(in.about, "props") == NULL)
                return err_new(ERR_INVALID, "backup-settings: props are missing");
        TRY(bucket_from_json(json_object_get(in.about, "props"), &r->bck, &saved));
        TRY(check_keys(r, in.keys));
        AUTO_JSON json_t *own = NULL;
        json_t *names = json_object_get(in.about, "names");
        TRY(flow_names_of(r->node->cluster, false, &own));
        TRY(check_acls(own, names, in.acls));
        TRY(flow_settings_of(&saved.props, json_object_get(in.about, "s3"),
                             json_object_get(in.about, "quota"), &want));
        if (b != NULL)
                TRY(flow_settings_get(r->node, b, &have));
        bool exact = b == NULL || (b->coding.id == 0 && !api__backup_is_foreign(&b->bck) &&
                                   b->props.backend_bck.name[0] == '\0');
        json_object_foreach (want, name, value) {
                const json_t *now = json_object_get(have, name);
                if (json_equal(now, value))
                        continue;
                struct err *e = flow_setting_check(r->node, name, value);
                bool applies = b == NULL || is_listed(in.apply, name);
                if (e == NULL && applies)
                        e = flow_names_withhold(own, names, name, value);
                if (e == NULL && applies)
                        e = flow_denials_check_restored(own, names,
                                                        json_str(json_object_get(value, "policy")));
                if (e != NULL)
                        return err_recode(e, ERR_INVALID, "the saved setting %s", name);
                if (b != NULL && exact && is_listed(in.apply, name))
                        json_object_set(changes, name, value);
                else
                        json_array_append_new(now == NULL ? missing : different, json_string(name));
        }
        bool original = b != NULL && b->created_ns == saved.created_ns;
        if (is_foreign(r, names, original))
                TRY(check_arrivals(r, names, in.acls, b != NULL ? changes : want));
        if (in.hold && json_is_object(names))
                TRY(hold_names(r->node->cluster, names, in.acls, b != NULL ? changes : want));
        if (b != NULL)
                TRY(flow_settings_change(r->node, b, changes));
        api__json(r, &w, &out);
        jw_object(&w, NULL);
        jw_json(&w, "missing", missing);
        jw_json(&w, "different", different);
        jw_bool(&w, "original", original);
        jw_bool(&w, "exact", exact);
        jw_object_end(&w);
        return api_reply_json(r, &out);
}

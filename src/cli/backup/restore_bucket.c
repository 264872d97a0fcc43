/* cli/backup/restore_bucket.c: what happens to a bucket before and after its objects are restored.
 *
 * A new or empty bucket gets the saved settings. A bucket that is in use gets them only with
 * --settings, because an old policy or lifecycle rule could expose or expire its objects. */
#include "cli/backup/calls.h"
#include "cli/backup/pack.h"
#include "cli/backup/restore.h"

static struct str property(const json_t *about, const char *name)
{
        return json_str(json_object_get(json_object_get(about, "props"), name));
}

static int ask_settings(struct restoring *r, const char *name, json_t *checks, json_t *apply,
                        json_t **ret)
{
        AUTO_JSON json_t *about = json_deep_copy(r->from->about);
        struct orlop_error error;
        if (r->dry_run && r->state && r->is_new) /* a real run has restored the named key by now */
                json_object_del(json_object_get(about, "s3"), "kms");
        AUTO_JSON json_t *value =
                json_pack("{s:O, s:O*}", "about", about, "apply", r->dry_run ? NULL : apply);
        if (!r->dry_run)
                json_object_set_new(value, "hold", json_true());
        if (checks != NULL && json_object_update(value, checks) != 0)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        return call_bucket(r->cli->h, "POST", &r->to, "backup-settings", value, ret, &error)
                       ? cli__fail(&error, "%s", name)
                       : CLI_OK;
}

/* Has the cluster try the data key of every encrypted version, and check the names in every ACL. */
static int check_keys(struct restoring *r, const char *name)
{
        int code = CLI_OK;
        for (size_t i = 0; !code && i < r->from->n; i++) {
                AUTO_LIST struct list l;
                AUTO_JSON json_t *keys = json_array(), *acls = json_array();
                AUTO_JSON json_t *checks = json_pack("{s:O, s:O}", "keys", keys, "acls", acls);
                bool hurt;
                list_init(&l);
                if (str_cmp(r->from->lists[i].last, r->prefix) < 0)
                        continue;
                err_free(list_load(r->vault, r->from->lists[i].hash, &l,
                                   &hurt)); /* reported later */
                for (size_t k = 0; k < l.n; k++) {
                        json_t *key =
                                json_object_get(json_object_get(l.e[k].record, "custom"), "s3:sse");
                        bool comes_with_state =
                                r->dry_run && r->state && str_starts(json_str(key), STR("K:"));
                        if (key != NULL && !comes_with_state && str_starts(l.e[k].name, r->prefix))
                                json_array_append(keys, key);
                        json_t *acl =
                                json_object_get(json_object_get(l.e[k].record, "custom"), "s3:acl");
                        if (acl != NULL && str_starts(l.e[k].name, r->prefix))
                                json_array_append(acls, acl);
                }
                bool asks = json_array_size(keys) + json_array_size(acls) > 0;
                code = cli__interrupted() ? CLI_INTERRUPTED
                       : asks             ? ask_settings(r, name, checks, NULL, NULL)
                                          : CLI_OK;
                cli__progress_tick(&r->work.progress);
                reader_sign(r->vault, &r->reader);
                if (!str_starts(r->from->lists[i].last, r->prefix))
                        break;
        }
        return code;
}

static int create(struct restoring *r, const char *name)
{
        AUTO_JSON json_t *about = json_deep_copy(r->from->about);
        struct orlop_error error;
        r->to_versions = property(about, "versions").n > 0;
        if (!r->exact && r->to_versions) /* undated versions need that */
                json_object_set_new(json_object_get(about, "props"), "versions",
                                    json_string("enabled"));
        json_object_del(about, "names"); /* creating a bucket does not need them */
        r->adds_quota = r->exact && json_object_del(about, "quota") == 0;
        if (r->dry_run ||
            !call_bucket(r->cli->h, "POST", &r->to, "backup-create", about, NULL, &error))
                return CLI_OK;
        int code = cli__fail(&error, "create %s with its saved properties", name);
        cli__error("create it with other properties (orlop bucket create %s), and restore again",
                   name);
        return code;
}

static int check_quota(const struct restoring *r, const char *name, const json_t *quota)
{
        uint64_t bytes = cli__number(quota, "bytes"), objects = cli__number(quota, "objects");
        char size[32], count[32];
        if (r->prefix.n > 0 || ((bytes == 0 || r->from->bytes <= bytes) &&
                                (objects == 0 || r->from->objects <= objects)))
                return CLI_OK;
        cli__error(
                "%s: its quota is too small for %s objects with %s: raise it with orlop quota set",
                name, cli__count(r->from->objects, count), cli__bytes(r->from->bytes, size));
        return CLI_FAILED;
}

static int configure(struct restoring *r, const char *name, const json_t *now,
                     const json_t *compared)
{
        AUTO_JSON json_t *first = json_pack("{s:i}", "max", 1), *page = NULL, *apply = json_array();
        struct orlop_error error;
        if (call_bucket(r->cli->h, "GET", &r->to, "backup-list", first, &page, &error))
                return cli__fail(&error, "list %s", name);
        bool empty = json_array_size(json_object_get(page, "entries")) == 0;
        bool original = json_is_true(json_object_get(compared, "original"));
        int code = empty ? check_quota(r, name, json_object_get(now, "quota")) : CLI_OK;
        for (int missing = 0; missing < 2; missing++) {
                json_t *setting;
                size_t i;
                json_array_foreach (json_object_get(compared, missing ? "missing" : "different"), i,
                                    setting) {
                        bool quota = str_eq(json_str(setting), STR("quota"));
                        /* Enabled and suspended versioning hold the same versions. */
                        bool suspended = !missing && str_eq(json_str(setting), STR("versioning"));
                        bool applies = r->exact &&
                                       (r->settings || (missing && !original &&
                                                        (empty || (quota && r->prefix.n == 0))));
                        if (applies && quota)
                                r->adds_quota = true;
                        else if (applies)
                                json_array_append(apply, setting);
                        else
                                cli__error("%s: the setting %s differs from the backup: --settings "
                                           "restores it",
                                           name, json_string_value(setting));
                        if (str_eq(json_str(setting), STR("versioning")))
                                r->to_versions = r->to_versions || applies;
                        if (!applies && str_eq(json_str(setting), STR("object-lock")))
                                code = CLI_FAILED; /* its objects would lose their locks */
                        r->differences += !applies && !suspended && (r->prefix.n == 0 || !original);
                }
        }
        return code || json_array_size(apply) == 0 ? code
                                                   : ask_settings(r, name, NULL, apply, NULL);
}

int restore__open(struct restoring *r, const char *name)
{
        AUTO_JSON json_t *now = NULL, *compared = NULL;
        struct orlop_error error;
        enum orlop_code shown =
                call_bucket(r->cli->h, "GET", &r->to, "backup-show", NULL, &now, &error);
        r->is_new = shown == ORLOP_NOT_FOUND;
        r->adds_quota = false;
        if (shown && !r->is_new)
                return cli__fail(&error, "%s", name);
        bool checks = strcmp(r->to.provider, "ais") == 0;
        int code = checks ? ask_settings(r, name, NULL, NULL, &compared) : CLI_OK;
        if (!code && checks)
                code = check_keys(r, name);
        if (code)
                return code;
        r->exact = json_is_true(json_object_get(compared, "exact"));
        if (!r->exact) {
                cli__error("%s gets new dates and version IDs: an exact restore requires a bucket "
                           "without a cloud or the earlier erasure coding",
                           name);
                r->differences += r->from->versions;
        } else if (json_object_get(json_object_get(r->from->about, "s3"), "lifecycle") != NULL) {
                cli__error("%s: restored objects retain their dates, so lifecycle rules may expire "
                           "them soon",
                           name);
        }
        if (r->is_new)
                return create(r, name);
        r->to_versions = r->exact ? property(now, "versions").n > 0
                                  : str_eq(property(now, "versions"), STR("enabled"));
        return configure(r, name, now, compared);
}

int restore__close(struct restoring *r, const char *name)
{
        AUTO_JSON json_t *quota = json_pack("[s]", "quota");
        struct orlop_error error;
        if (r->dry_run)
                return CLI_OK;
        if (r->adds_quota)
                return ask_settings(r, name, NULL, quota, NULL);
        if (r->exact || !r->is_new ||
            !str_eq(property(r->from->about, "versions"), STR("suspended")))
                return CLI_OK;
        return call_bucket(r->cli->h, "POST", &r->to, "backup-suspend", NULL, NULL, &error)
                       ? cli__fail(&error, "%s", name)
                       : CLI_OK;
}

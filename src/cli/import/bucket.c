/* cli/import/bucket.c: creates a bucket, and copies its settings.
 *
 * Lifecycle rules and notifications wait for --final. Until then they would delete versions that the next run copies again,
 * and announce objects a second time. These and most other settings are left alone in a bucket that also has objects from
 * another source, which they could expire or expose. */
#include "cli/import/import.h"
#include "cli/import/policy.h"
#include "cli/import/range.h"
#include "net/http_client.h"
#include "s3/setting.h"

#define DOCUMENT_MAX ((size_t)8 << 20)

static const struct xml_limits limits = { .bytes = DOCUMENT_MAX, .depth = 16, .nodes = 100000 };

/* The text of a setting at the source; empty: it has none. */
static struct err *read_document(struct import_bucket *b, struct import_read rq, struct arena *a, struct str *ret)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_BUF struct buf text = BUF_INIT;
        *ret = STR("");
        struct err *e = import_read(b->import->source, &rq, a, &r);
        if (rq.status == 404 || rq.status == 405 || rq.status == 501) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        TRY(http_reply_read_all(r, DOCUMENT_MAX, &text));
        /* A service that does not know the parameter may list the bucket instead. */
        if (text.n > 0 && str_find_str((struct str){ text.p, MIN(text.n, (size_t)100) }, STR("<ListBucketResult")) < 0)
                *ret = str_arena(a, buf_str(&text));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *read_subresource(struct import_bucket *b, const char *name, struct arena *a, struct str *ret)
{
        return read_document(b, (struct import_read){ .bucket = b->from, .query = str_printf(a, "%s=", name) }, a, ret);
}

static void report(struct import_bucket *b, enum import_list list, const char *setting, const char *reason)
{
        char subject[160];
        snprintf(subject, sizeof(subject), "%s of bucket %s", setting, b->from);
        import_report(b->import, list, str_of(subject), STR_NONE, "%s", reason);
}

/* Takes e, which may be null. */
static void report_error(struct import_bucket *b, const char *setting, struct err *e)
{
        char text[1024];
        if (e != NULL)
                report(b, IMPORT_NOT_CARRIED, setting, err_text(e, text, sizeof(text)));
        err_free(e);
}

/* ---- from the source's document to the cluster's value ---- */

/* Appends the names of the elements with a value that the setting's value does not have, each once. The depth is bounded by `limits`. */
static void find_unknown(const struct xml_node *n, struct str understood, struct buf *names) /* NOLINT(misc-no-recursion) */
{
        for (const struct xml_node *x = n->first; x != NULL; x = x->next) {
                char tag[72];
                snprintf(tag, sizeof(tag), "<%.*s>", (int)MIN(x->name.n, (size_t)64), x->name.p);
                bool says_something = x->first != NULL || (str_trim(x->text).n > 0 && !str_eq(x->text, STR("false")));
                if (str_find_str(understood, str_of(tag)) >= 0)
                        find_unknown(x, understood, names);
                else if (says_something && str_find_str(buf_str(names), str_of(tag)) < 0)
                        buf_printf(names, " %s", tag);
        }
}

static struct err *report_unknown(struct import_bucket *b, const struct s3_setting *s, struct str document, const json_t *value, struct arena *a)
{
        AUTO_BUF struct buf understood = BUF_INIT, text = BUF_INIT;
        const struct xml_node *root;
        if (value != NULL)
                TRY(s3_setting_to_s3(s, value, &understood));
        TRY(xml_parse(a, document, &limits, &root));
        buf_adds(&text, STR("Orlop does not support these elements, which were left out:"));
        size_t empty = text.n;
        find_unknown(root, buf_str(&understood), &text);
        if (text.n > empty && buf_cstr(&text) != NULL)
                report(b, IMPORT_NOT_CARRIED, s->name, text.p);
        return buf_err(&text);
}

/* Without its transitions, a rule may have nothing left to do. */
static void drop_idle_rules(json_t *rules)
{
        static const char *const actions[] = { "Expiration", "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload" };
        for (size_t i = json_array_size(rules); i-- > 0;) {
                json_t *rule = json_array_get(rules, i);
                bool acts = false;
                for (size_t k = 0; k < ARRAY_LEN(actions); k++)
                        if (json_object_size(json_object_get(rule, actions[k])) > 0)
                                acts = true;
                        else
                                json_object_del(rule, actions[k]);
                if (!acts)
                        json_array_remove(rules, i);
        }
}

static struct err *translate_policy(struct import_bucket *b, json_t **value)
{
        struct import_policy p;
        TRY(import_policy_translate(*value, &(struct import_policy_how){ b->import->minio, b->from, b->to.name }, &p));
        json_decref(*value);
        *value = p.policy;
        if (p.dropped[0] != '\0')
                report(b, IMPORT_NOT_CARRIED, "policy", p.dropped);
        return NULL;
}

/* *ret null: the source has no such setting. The caller json_decref()s it, also after an error. */
static struct err *read_setting(struct import_bucket *b, const char *name, const char *subresource, json_t **ret)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *named = NULL;
        const struct s3_setting *s;
        struct str document;
        struct json_w w;
        arena_init(&a, 4096, (size_t)64 << 20);
        TRY(s3_setting_find(s3_bucket_settings, str_of(name), &s));
        TRY(read_subresource(b, subresource, &a, &document));
        if (document.n == 0)
                return NULL;
        jw_init(&w, &text, false);
        jw_object(&w, NULL);
        TRY(s3_setting_from_s3(s, &a, document, &w));
        jw_object_end(&w);
        TRY(json_parse(buf_str(&text), SIZE_MAX, &named));
        json_t *value = json_object_get(named, name);
        if (s->root != NULL)
                TRY(report_unknown(b, s, document, value, &a));
        if (strcmp(name, "lifecycle") == 0)
                drop_idle_rules(json_object_get(value, "Rules"));
        const json_t *first = json_object_iter_value(json_object_iter(value));
        bool empty = first == NULL || (json_object_size(value) == 1 && json_is_array(first) && json_array_size(first) == 0);
        *ret = empty ? NULL : json_incref(value);
        return *ret != NULL && s->root == NULL ? translate_policy(b, ret) : NULL;
}

static struct err *shared_error(const struct import_bucket *b)
{
        return err_new(ERR_EXISTS, "ais://%s also has objects from another source, so this setting is not changed; set it by hand", b->to.name);
}

/* value null: removes it. if_alone: only if the bucket has no objects from another source. */
static struct err *write_setting(struct import_bucket *b, const char *name, const json_t *value, bool if_alone)
{
        bool shared = false;
        AUTO_JSON json_t *now = NULL;
        char path[ORLOP_BUCKET_MAX + 16], query[64];
        snprintf(path, sizeof(path), "/v1/settings/%s", b->to.name);
        snprintf(query, sizeof(query), "provider=ais&name=%s", name);
        if (b->import->dry_run || (value == NULL && !b->import->delete))
                return NULL;
        TRY(import_call(b->import, (struct orlop_call){ .method = "GET", .path = path, .query = query }, NULL, &now));
        if (value == NULL ? json_object_get(now, name) == NULL : json_equal(json_object_get(now, name), value))
                return NULL;
        if (if_alone)
                TRY(import_range_is_shared(b, &shared));
        if (shared)
                return value != NULL ? shared_error(b) : NULL;
        if (strcmp(name, "policy") == 0 && !b->import->minio) /* MinIO's gives users no rights */
                snprintf(query, sizeof(query), "provider=ais&name=policy&imported=true%s",
                         cli_has(b->import->args, "same-names") ? "&same-names=true" : "");
        return import_call(b->import, (struct orlop_call){ .method = value != NULL ? "PUT" : "DELETE", .path = path, .query = query,
                                                           .action = value != NULL ? "set-setting" : NULL, .name = name }, value, NULL);
}

/* ---- before the objects ---- */

static struct err *create(struct import_bucket *b)
{
        AUTO_FREE char *props = NULL;
        struct orlop *h = b->import->cli->h;
        struct orlop_error error;
        enum orlop_code code = orlop_bucket_props(h, &b->to, &props, &error);
        b->exists = code == ORLOP_OK || !b->import->dry_run;
        if (code == ORLOP_NOT_FOUND)
                code = b->import->dry_run ? ORLOP_OK : orlop_bucket_create(h, &b->to, NULL, &error);
        return import_error(code, &error);
}

/* MinIO has no object ACLs, and Amazon S3 ignores them if the bucket's owner is enforced. That saves a request per version. */
static bool lacks_acls(struct import_bucket *b)
{
        AUTO_ARENA struct arena a;
        struct str document;
        arena_init(&a, 4096, (size_t)64 << 20);
        if (b->import->minio)
                return true;
        AUTO_ERR struct err *unknown = read_subresource(b, "ownershipControls", &a, &document);
        return unknown == NULL && str_find_str(document, STR(">BucketOwnerEnforced<")) >= 0;
}

struct err *import_bucket_prepare(struct import_bucket *b)
{
        AUTO_JSON json_t *versioning = NULL, *lock = NULL, *encryption = NULL;
        TRY_WRAP(read_setting(b, "versioning", "versioning", &versioning), "read its versioning");
        TRY_WRAP(read_setting(b, "object-lock", "object-lock", &lock), "read its Object Lock configuration");
        if (!b->import->plaintext)
                TRY_WRAP(read_setting(b, "encryption", "encryption", &encryption), "read its encryption");
        b->versioned = json_object_get(versioning, "Status") != NULL;
        b->locked = json_object_get(lock, "ObjectLockEnabled") != NULL;
        if (str_eq(json_str(json_object_get(versioning, "MFADelete")), STR("Enabled")))
                report(b, IMPORT_NOT_CARRIED, "versioning", "Orlop does not support MFA delete");
        json_object_del(versioning, "MFADelete");
        atomic_store(&b->no_acls, lacks_acls(b));
        TRY(create(b));
        TRY(import_cutover_begin(b));
        if (b->versioned)
                TRY(write_setting(b, "versioning", versioning, false));
        if (b->locked)
                TRY(write_setting(b, "object-lock", lock, false));
        if (encryption != NULL)
                TRY_WRAP(write_setting(b, "encryption", encryption, false), "set up encryption in Orlop first, or give --no-encryption");
        return NULL;
}

/* ---- after them ---- */

/* MinIO has one list of origins for all buckets, which allows every origin by default. */
static bool allows_any_origin(struct import_bucket *b)
{
        AUTO_ARENA struct arena a;
        AUTO_REPLY struct http_reply *r = NULL;
        const struct http_header headers[] = { { STR("origin"), STR("https://origin.invalid") },
                                               { STR("access-control-request-method"),
                                                 STR("PUT") } };
        struct import_read rq = {
                .bucket = b->from, .preflight = true, .headers = headers, .nheaders = 2
        };
        arena_init(&a, 4096, 0);
        AUTO_ERR struct err *e = import_read(b->import->source, &rq, &a, &r);
        return e == NULL && http_reply_header(r, STR("Access-Control-Allow-Origin")).n > 0;
}

/* Sets what MinIO does without a setting, unless the bucket has its own value. */
static struct err *keep_behaviour(struct import_bucket *b, const char *name, const char *json,
                                  const char *otherwise)
{
        AUTO_JSON json_t *value = NULL, *now = NULL;
        char path[ORLOP_BUCKET_MAX + 16], query[64];
        bool shared;
        snprintf(path, sizeof(path), "/v1/settings/%s", b->to.name);
        snprintf(query, sizeof(query), "provider=ais&name=%s", name);
        if (json != NULL)
                TRY(json_parse(str_of(json), SIZE_MAX, &value));
        if (b->exists)
                TRY(import_call(
                        b->import,
                        (struct orlop_call){ .method = "GET", .path = path, .query = query }, NULL,
                        &now));
        if (json_equal(json_object_get(now, name), value))
                return NULL;
        TRY(import_range_is_shared(b, &shared));
        if (value != NULL && json_object_get(now, name) == NULL && !shared)
                return write_setting(b, name, value, false);
        report(b, IMPORT_NOTE, name, otherwise);
        return NULL;
}

static const char ignore_acls[] = "{\"BlockPublicAcls\":false,\"IgnorePublicAcls\":true,"
                                  "\"BlockPublicPolicy\":false,\"RestrictPublicBuckets\":false}";
static const char any_origin[] =
        "{\"CORSRules\":[{\"AllowedOrigins\":[\"*\"],\"AllowedHeaders\":[\"*\"],"
        "\"AllowedMethods\":[\"GET\",\"HEAD\",\"PUT\",\"POST\",\"DELETE\"],"
        "\"ExposeHeaders\":[\"ETag\",\"Content-Range\",\"Content-Disposition\",\"x-amz-version-"
        "id\"]}]}";

static struct err *copy_setting(struct import_bucket *b, const char *name, const char *subresource, bool active)
{
        AUTO_JSON json_t *value = NULL;
        TRY(read_setting(b, name, subresource, &value));
        if (b->import->minio && value == NULL && strcmp(name, "public-access-block") == 0)
                return keep_behaviour(b, name, ignore_acls,
                                      "MinIO ignores ACL headers; here they publish uploads unless "
                                      "IgnorePublicAcls is set");
        if (b->import->minio && value == NULL && strcmp(name, "cors") == 0)
                return keep_behaviour(b, name, allows_any_origin(b) ? any_origin : NULL,
                                      "MinIO's allowed origins were not copied; check the bucket's "
                                      "CORS rules or net.http.cors_origins");
        if (b->import->minio && value != NULL && strcmp(name, "notifications") == 0)
                report(b, IMPORT_NOTE, name,
                       "events have Amazon S3's form: they lack MinIO's EventName, Key, "
                       "contentType and userMetadata, and eventName has no prefix \"s3:\"");
        if (!active || b->import->final)
                return write_setting(b, name, value, true);
        if (value != NULL)
                report(b, IMPORT_NOTE, name, "this setting is copied by the last run, with --final");
        return NULL;
}

/* Reports a setting that has at least `least` such elements in its root, or in its list of grants. */
static struct err *check_absent(struct import_bucket *b, const char *subresource, const char *element, unsigned least, const char *reason)
{
        AUTO_ARENA struct arena a;
        const struct xml_node *root;
        struct str document;
        unsigned n = 0;
        arena_init(&a, 4096, (size_t)64 << 20);
        TRY(read_subresource(b, subresource, &a, &document));
        if (document.n == 0)
                return NULL;
        TRY(xml_parse(&a, document, &limits, &root));
        if (xml_child(root, "AccessControlList") != NULL)
                root = xml_child(root, "AccessControlList");
        for (const struct xml_node *x = root->first; x != NULL; x = x->next)
                n += x->first != NULL && (element == NULL || str_eq(x->name, str_of(element)));
        return n >= least ? err_new(ERR_UNSUPPORTED, "%s", reason) : NULL;
}

static struct err *copy_quota(struct import_bucket *b)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *quota = NULL;
        struct str document;
        arena_init(&a, 4096, 0);
        const struct import_read rq = { .bucket = "minio", .by_path = true, .key = STR("admin/v3/get-bucket-quota"), .query = str_printf(&a, "bucket=%s", b->from) };
        TRY(read_document(b, rq, &a, &document));
        if (document.n > 0)
                TRY(json_parse(document, DOCUMENT_MAX, &quota));
        uint64_t bytes = MAX(cli__number(quota, "size"), cli__number(quota, "quota"));
        if (bytes == 0 || bytes > INT64_MAX || b->import->dry_run)
                return NULL;
        if (!b->import->final) { /* it would count versions that wait for --delete */
                report(b, IMPORT_NOTE, "quota", "this setting is copied by the last run, with --final");
                return NULL;
        }
        bool shared;
        TRY(import_range_is_shared(b, &shared));
        if (shared)
                return shared_error(b);
        AUTO_JSON json_t *value = json_pack("{s:{s:s, s:s}, s:I}", "bucket", "name", b->to.name, "provider", "ais", "bytes", (json_int_t)bytes);
        return import_call(b->import, (struct orlop_call){ .method = "POST", .path = "/v1/orlop", .action = "set-quota" }, value, NULL);
}

void import_bucket_finish(struct import_bucket *b)
{
        static const struct {
                const char *name, *subresource;
                bool active;
        } settings[] = {
                { "tags", "tagging", false },       { "cors", "cors", false },          { "policy", "policy", false },
                { "public-access-block", "publicAccessBlock", false },
                { "lifecycle", "lifecycle", true }, { "notifications", "notification", true },
        };
        static const struct {
                const char *subresource, *element;
                unsigned least;
                const char *reason;
        } others[] = {
                { "replication", "Rule", 1, "replication rules are not imported; set them up with \"orlop replication\"" },
                { "website", NULL, 1, "Orlop does not serve websites" },
                { "logging", "LoggingEnabled", 1, "access logging is not imported; enable it with PutBucketLogging" },
                { "inventory", "InventoryConfiguration", 1, "Orlop does not write S3 inventory reports" },
                { "analytics", "AnalyticsConfiguration", 1, "Orlop does not analyze storage classes" },
                { "acl", "Grant", 2, "grants to others than the owner are not imported; use a bucket policy" },
        };
        for (size_t i = 0; i < ARRAY_LEN(settings) && !import_stopped(b->import); i++)
                report_error(b, settings[i].name, copy_setting(b, settings[i].name, settings[i].subresource, settings[i].active));
        for (size_t i = 0; i < ARRAY_LEN(others) && !import_stopped(b->import); i++)
                report_error(b, others[i].subresource, check_absent(b, others[i].subresource, others[i].element, others[i].least, others[i].reason));
        AUTO_ERR struct err *uploads =
                import_stopped(b->import) ? NULL : check_absent(b, "uploads", "Upload", 1, "found");
        if (err_code(uploads) == ERR_UNSUPPORTED)
                report(b, IMPORT_NOTE, "unfinished uploads",
                       "they are not imported, and must start again after the cut-over");
        if (b->import->minio && !import_stopped(b->import))
                report_error(b, "quota", copy_quota(b));
}

/* api/s3/native_settings.c: the settings of buckets and objects in the native API (s3/setting.h).
 *
 *   GET    /v1/settings/BUCKET[?name=NAME]   {NAME: value, …}: those that are set
 *   PUT    /v1/settings/BUCKET               {"action": "set-setting", "name": NAME, "value": value}
 *   DELETE /v1/settings/BUCKET?name=NAME
 *
 * With ?object=NAME[&version=ID] they are about one version of an object. A bucket policy from another S3 service comes
 * with ?imported=true, which reserves the names of its users and roles. Names that exist here also require
 * ?same-names=true. */
#include "api/request/access.h"
#include "api/request/author.h"
#include "api/request/reply.h"
#include "api/route.h"
#include "api/s3/kms.h"
#include "api/s3/native.h"
#include "api/s3/native_folder.h"
#include "flow/accounts/arrivals.h"
#include "flow/accounts/names.h"
#include "flow/crypt/data_key.h"
#include "s3/setting.h"

static bool is_about_object(const struct api_req *r)
{
        return api_param(r, "object").p != NULL;
}

static const struct s3_setting *table_of(const struct api_req *r)
{
        return is_about_object(r) ? s3_object_settings : s3_bucket_settings;
}

static bool is_unset(const struct s3_req *q)
{
        enum s3_code code = q->fault.code;
        return code != S3_OK && s3_code_status(code) == 404 && code != S3_NO_SUCH_KEY && code != S3_NO_SUCH_VERSION &&
               code != S3_NO_SUCH_BUCKET;
}

static struct err *read_document(struct s3_req *q, void *ret_document)
{
        return s3_native_run(q, STR_NONE, ret_document);
}

static struct err *show_one(struct api_req *r, const struct s3_setting *s, struct json_w *w, bool *ret_done)
{
        struct s3_req *q;
        struct str document;
        TRY(s3_native_begin(r, s->get, &q));
        struct err *e = s3_native_do(q, read_document, &document, ret_done);
        if (e == NULL)
                return *ret_done ? NULL : s3_setting_from_s3(s, r->arena, document, w);
        if (!is_unset(q))
                return e;
        err_free(e);
        return NULL;
}

static struct err *show(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str name = api_param(r, "name");
        const struct s3_setting *only = NULL;
        struct json_w w;
        bool done = false;
        if (name.p != NULL || is_about_object(r)) /* each of an object's settings requires its own permission at the first node */
                TRY(s3_setting_find(table_of(r), name, &only));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        for (const struct s3_setting *s = table_of(r); s->name != NULL; s++)
                if (only == NULL || s == only)
                        TRY(show_one(r, s, &w, &done));
        jw_object_end(&w);
        return done ? NULL : api_reply_json(r, &b);
}

/* S3 accepts a default key that does not exist, and then refuses every write. */
static struct err *check_named_key(struct api_req *r, const json_t *value)
{
        const json_t *by = json_object_get(json_array_get(json_object_get(value, "Rules"), 0), "ApplyServerSideEncryptionByDefault");
        struct str name = s3_kms_name(json_str(json_object_get(by, "KMSMasterKeyID")));
        bool exists;
        TRY(flow_named_key_exists(r->node, name, &exists));
        return exists ? NULL : err_new(ERR_INVALID, "encryption key \"" STR_FMT "\" does not exist: create it with orlop s3 kms add",
                                       STR_ARG(name));
}

struct new_value {
        const char *name;
        const json_t *json;
};

static struct err *apply(struct s3_req *q, void *new_value)
{
        const struct new_value *v = new_value;
        struct str unused;
        if (q->t.op == S3_OP_PUT_ENCRYPTION)
                TRY(check_named_key(q->r, v->json));
        TRY_WRAP(s3_native_run(q, q->whole_body, &unused), "%s", v->name);
        api_reply_empty(q->r, 200);
        return NULL;
}

/* value null: the operation takes none. */
static struct err *change(struct api_req *r, const struct s3_setting *s, enum s3_op op, const json_t *value)
{
        AUTO_BUF struct buf document = BUF_INIT;
        struct s3_req *q;
        char what[64];
        bool done;
        struct str canned_acl = op == S3_OP_PUT_OBJECT_ACL ? json_str(json_object_get(value, "ACL")) : STR_NONE;
        if (value != NULL)
                TRY(s3_setting_to_s3(s, value, &document));
        TRY(s3_native_begin_change(r, op, canned_acl, buf_str(&document), &q));
        if (canned_acl.n > 0 && json_object_size(value) > 1)
                return err_new(ERR_INVALID, "acl: expecting either \"ACL\" or \"Grants\", but not both");
        TRY(s3_native_do(q, apply, &(struct new_value){ s->name, value }, &done));
        snprintf(what, sizeof(what), "changed (%s)", s->name);
        if (!r->internal && !is_about_object(r) && r->rs->status == 200)
                api__log_done(r, &r->bck, what);
        return NULL;
}

static struct err *take_imported_names(struct api_req *r)
{
        AUTO_JSON json_t *favored = json_object();
        bool same;
        TRY(api_permit(r, NULL, ACCESS_ADMIN));
        TRY(api_param_bool(r, "same-names", &same));
        if (!same)
                TRY(flow_arrivals_add_policy(favored, r->env.value, NULL));
        TRY(flow_arrivals_check(r->node->cluster, favored, api__asker(r)));
        return flow_names_hold_imported(r->node->cluster, r->env.value);
}

static struct err *set(struct api_req *r)
{
        const struct s3_setting *s;
        TRY(s3_setting_find(table_of(r), r->env.name, &s));
        if (r->env.value == NULL)
                return err_new(ERR_INVALID, "%s: the message has no value", s->name);
        bool imported;
        TRY(api_param_bool(r, "imported", &imported));
        if (imported && s->put == S3_OP_PUT_POLICY)
                TRY(take_imported_names(r));
        return change(r, s, s->put, r->env.value);
}

static struct err *unset(struct api_req *r)
{
        AUTO_JSON json_t *empty = NULL;
        const struct s3_setting *s;
        TRY(s3_setting_find(table_of(r), api_param(r, "name"), &s));
        if (s->remove != S3_OP_NONE)
                return change(r, s, s->remove, NULL);
        if (s->empty == NULL)
                return err_new(ERR_INVALID, "%s cannot be removed once it is set: set another value instead", s->name);
        TRY(json_parse(str_of(s->empty), SIZE_MAX, &empty));
        return change(r, s, s->put, empty);
}

const struct api_route api_routes_settings[] = {
        { HTTP_GET, "settings", NULL, NEED_TOKEN, 0, show, DOES_CONFIGURE },
        { HTTP_PUT, "settings", "set-setting", NEED_TOKEN, 0, set, DOES_CONFIGURE },
        { HTTP_DELETE, "settings", NULL, NEED_TOKEN, 0, unset, DOES_CONFIGURE },
        { HTTP_GET, "buckets", "show-folder", NEED_ENVELOPE | NEED_BUCKET_NAME | NEED_TOKEN, 0,
          api__folder_show, DOES_LIST },
        { .fn = NULL },
};

/* api/s3/native.c: see native.h. */
#include "api/s3/native.h"

#include <stdio.h>

#include "api/request/access.h"
#include "api/request/ask.h"
#include "api/request/bucket_find.h"
#include "api/request/effects.h"
#include "api/request/rate.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/s3/authorize.h"
#include "api/s3/find.h"
#include "api/s3/lock.h"
#include "api/s3/ops.h"

/* Turns S3's refusal into an error of the native API. Takes e. */
static struct err *native_error(const struct s3_req *q, struct err *e)
{
        enum s3_code code = q->fault.code;
        if (e == NULL || code == S3_OK)
                return e;
        err_free(e);
        if (code == S3_MALFORMED_XML || code == S3_MALFORMED_ACL) { /* the value was JSON, whose members have the names of the elements */
                const char *element = strrchr(q->fault.text, '<');
                return err_new(ERR_INVALID, "%.*s lacks a required member, or has a value that is not allowed",
                               element != NULL ? (int)strcspn(element + 1, ">") : 9, element != NULL ? element + 1 : "the value");
        }
        int status = s3_code_status(code);
        enum err_code as = status == 403 ? ERR_FORBIDDEN : status == 404 || status == 405 ? ERR_NOT_FOUND :
                           status == 501 ? ERR_UNSUPPORTED : status >= 500 ? ERR_UNAVAILABLE : ERR_INVALID;
        return err_new(as, "%s (%s)", q->fault.text[0] != '\0' ? q->fault.text : s3_code_text(code), s3_code_name(code));
}

static struct err *read_parameters(struct s3_req *q, struct str canned_acl)
{
        struct api_req *r = q->r;
        struct http_header *headers = arena_alloc(r->arena, 2 * sizeof(*headers));
        bool bypasses;
        if (headers == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(api_param_bool(r, "bypass-governance", &bypasses));
        q->t.headers = headers;
        if (bypasses)
                headers[q->t.nheaders++] = (struct http_header){ STR("x-amz-bypass-governance-retention"), STR("true") };
        if (canned_acl.n > 0)
                headers[q->t.nheaders++] = (struct http_header){ STR("x-amz-acl"), canned_acl };
        q->t.key = r->object = api_param(r, "object");
        q->t.level = q->t.key.p != NULL ? S3_OBJECT : S3_BUCKET;
        q->t.params[S3_P_PREFIX] = api_param(r, "prefix");
        if (q->t.op != S3_OP_PUT_OBJECT) /* a restore reads that version, and writes a new one */
                q->t.params[S3_P_VERSION_ID] = api_param(r, "version");
        return q->t.key.p != NULL ? object_stored_name_check(q->t.key) : NULL;
}

static struct err *permit(struct s3_req *q)
{
        struct api_req *r = q->r;
        struct auth_action action = s3_action_of(q->t.op, s3_param(q, S3_P_VERSION_ID).n > 0);
        uint64_t closed = action.rights & s3_rights_closed(r->bucket);
        char text[192];
        q->user = r->grant != NULL ? str_of(r->grant->user) : STR_NONE;
        q->auth = S3_AUTH_BEARER;
        bool open = r->internal || !api__tokens_asked(r->api->tokens, r->snap);
        if (open && s3_param(q, S3_P_VERSION_ID).n > 0)
                effects_note(r, &(struct effect){ action.name, &r->bck, r->object,
                                                  s3_param(q, S3_P_VERSION_ID), .allowed = true });
        struct err *e = open ? NULL : s3_authorize(q);
        if (e != NULL && q->fault.code == S3_ACCESS_DENIED) {
                err_free(e);
                TRY(api__bucket_allows(r, r->bucket, closed));  /* no permission would help */
                const char *cause = strchr(q->fault.text, ':'); /* "Access Denied: CAUSE" */
                struct str key = q->t.key.n > 0 ? q->t.key : STR("");
                return err_new(ERR_FORBIDDEN,
                               "user \"" STR_FMT "\" has no permission for %s%s" STR_FMT ": %s%s%s",
                               STR_ARG(q->user), bck_text(&r->bck, text), key.n > 0 ? "/" : "",
                               STR_ARG(key), action.name,
                               s3_lock_bypass(q) ? " or s3:BypassGovernanceRetention" : "",
                               cause != NULL ? cause : "");
        }
        TRY(native_error(q, e));
        q->open = s3_ops[q->t.op].where == S3_AT_LEADER; /* the requester does not become the owner of a bucket that has none */
        return api__bucket_allows(r, r->bucket, closed);
}

struct err *s3_native_begin(struct api_req *r, enum s3_op op, struct s3_req **ret)
{
        return s3_native_begin_change(r, op, STR_NONE, STR(""), ret);
}

struct err *s3_native_begin_change(struct api_req *r, enum s3_op op, struct str canned_acl,
                                   struct str document, struct s3_req **ret)
{
        struct s3_req *q = s3_request_new(r);
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        if (r->nitems != 2)
                return err_new(ERR_INVALID, "expecting /v1/" STR_FMT "/BUCKET, and an object's name in the parameter \"object\"",
                               STR_ARG(r->items[0]));
        q->t = (struct s3_target){ .op = op, .bucket = r->items[1] };
        TRY(read_parameters(q, canned_acl));
        TRY(api__parse_bucket(r));
        r->itself = s3_is_about_rights(op);
        TRY(api__find_bucket(r));
        q->whole_body = document.p != NULL ? document : STR("");
        TRY(permit(q));
        TRY(api__limit_check(r));
        if (op == S3_OP_GET_OBJECT)
                TRY(api__rate_check(r));
        TRY(native_error(q, s3_check_cloud(q, api_param(r, "version"))));
        *ret = q;
        return NULL;
}

struct performing {
        struct s3_req *q;
        s3_native_fn *perform;
        void *arg;
        bool *responded;
};

static struct err *try_owner(void *performing, bool *ret_again)
{
        const struct performing *p = performing;
        struct api_req *r = p->q->r;
        const struct cluster_node *owner = snapshot_owner_of(r->snap, snapshot_digest(r->bucket, r->object));
        const struct cluster_member *m = owner != NULL ? snapshot_member(r->snap, str_of(owner->member)) : NULL;
        if (m == NULL)
                return err_new(ERR_UNAVAILABLE, "no target is active");
        *p->responded = !api__is_own(r, owner);
        if (*p->responded)
                return api__relay_owner(r, m, ret_again);
        struct err *e = p->perform(p->q, p->arg);
        *ret_again = err_code(e) == ERR_NOT_OWNER;
        return e;
}

struct err *s3_native_do(struct s3_req *q, s3_native_fn *perform, void *arg, bool *ret_responded)
{
        struct api_req *r = q->r;
        *ret_responded = false;
        if (s3_ops[q->t.op].where == S3_AT_LEADER) {
                TRY(api__relay_primary(r, ret_responded));
                if (*ret_responded)
                        return NULL;
                TRY(api__find_bucket(r)); /* the request may have a newer snapshot now */
        } else if (s3_ops[q->t.op].where != S3_HERE && !r->internal) {
                return api__do_at(r, try_owner, &(struct performing){ q, perform, arg, ret_responded },
                                  "the object's owner does not respond");
        }
        struct err *e = perform(q, arg);
        if (err_code(e) == ERR_NOT_PRIMARY) {
                *ret_responded = true;
                return api__relay_again(r, e);
        }
        if (err_code(e) != ERR_NOT_OWNER)
                return e;
        /* The first node repeats the request. */
        api_reply_err(r, err_recode(e, ERR_UNAVAILABLE, "the cluster is changing: try again"));
        http_resp_headerf(r->rs, "Orlop-Not-Owner", "yes");
        *ret_responded = true;
        return NULL;
}

struct err *s3_native_run(struct s3_req *q, struct str body, struct str *ret)
{
        struct api_req *r = q->r;
        q->whole_body = body.p != NULL ? body : STR("");
        struct err *e = native_error(q, s3_handle(q));
        *ret = e == NULL ? str_arena(r->arena, r->rs->mem) : STR_NONE;
        http_resp_reset(r->rs);
        return e;
}

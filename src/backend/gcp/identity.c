/* backend/gcp/identity.c: tokens by what a file of Google's tools says. The file is read each time: what it says
 * may change, and a token lasts for an hour.
 *
 * A file decides where a secret is sent. Who runs the node may name any; one that a bucket names may lead to
 * Google alone. */
#include "backend/gcp/gcp.h"

#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "os/signing_key.h"
#include "s3/when.h"

#define FILE_MAX ((size_t)64 * 1024)
#define TOKEN_URL "https://oauth2.googleapis.com/token"
#define STS_URL "https://sts.googleapis.com/v1/token"
/* objects.patch does not accept devstorage.read_write. The account's roles still limit what a token can do. */
#define SCOPE "https://www.googleapis.com/auth/devstorage.full_control"
#define PLATFORM_SCOPE "https://www.googleapis.com/auth/cloud-platform" /* to impersonate an account */
#define HOUR_S 3600

static struct err *read_file(const char *path, json_t **ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        TRY_WRAP(file_read_all(AT_FDCWD, path, FILE_MAX, &text), "%s", path);
        struct err *e = json_parse_file(buf_str(&text), FILE_MAX, ret);
        explicit_bzero(text.p, text.n);
        return err_wrap(e, "%s", path);
}

/* ---- a service account ---- */

static struct str segment(struct buf *b, struct arena *a)
{
        struct str text = buf_err(b) == NULL ? str_base64url(a, b->p, b->n) : STR_NONE;
        buf_clear(b);
        return text;
}

struct err *gcp_assertion(const json_t *credentials, const char *scope, int64_t now_s, struct arena *a, struct str *ret)
{
        AUTO_SIGNING_KEY struct signing_key *key = NULL;
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "alg", "RS256");
        jw_cstr(&w, "typ", "JWT");
        jw_str(&w, "kid", gcp_member(credentials, "private_key_id"));
        jw_object_end(&w);
        struct str head = segment(&b, a);
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_str(&w, "iss", gcp_member(credentials, "client_email"));
        jw_cstr(&w, "scope", scope);
        jw_cstr(&w, "aud", TOKEN_URL);
        jw_int(&w, "iat", now_s);
        jw_int(&w, "exp", now_s + HOUR_S);
        jw_object_end(&w);
        struct str claims = segment(&b, a), text = str_printf(a, STR_FMT "." STR_FMT, STR_ARG(head), STR_ARG(claims));
        if (head.p == NULL || claims.p == NULL || text.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY_WRAP(signing_key_new(gcp_member(credentials, "private_key"), STR("RS256"), &key), "private_key");
        TRY(signing_key_sign(key, text, &b));
        struct str signature = segment(&b, a);
        *ret = str_printf(a, STR_FMT "." STR_FMT, STR_ARG(text), STR_ARG(signature));
        return signature.p != NULL && ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- the forms that are posted ---- */

static void add_field(struct buf *form, const char *name, struct str value)
{
        buf_printf(form, "%s%s=", form->n > 0 ? "&" : "", name);
        buf_add_percent(form, value, false);
}

/* be and trusted: as for gcp_subject(). */
static struct err *form_of(struct backends *be, const json_t *c, bool trusted, struct arena *a, struct buf *form, struct str *ret_url)
{
        const char *scope = SCOPE;
        if (str_eq(gcp_member(c, "type"), STR("impersonated_service_account"))) { /* written by gcloud; the caller exchanges the token afterwards */
                if (gcp_member(c, "service_account_impersonation_url").n == 0)
                        return err_new(ERR_INVALID, "service_account_impersonation_url is missing");
                c = json_object_get(c, "source_credentials");
                if (!str_eq(gcp_member(c, "type"), STR("authorized_user")) && !str_eq(gcp_member(c, "type"), STR("service_account")))
                        return err_new(ERR_INVALID, "source_credentials: only the types authorized_user and service_account are supported");
                scope = PLATFORM_SCOPE;
        }
        struct str type = gcp_member(c, "type"), text = STR("");
        *ret_url = backend__first(gcp_member(c, "token_uri"), STR(TOKEN_URL));
        if (str_eq(type, STR("service_account"))) {
                TRY(gcp_assertion(c, scope, date_now_ns() / NS_PER_SEC, a, &text));
                add_field(form, "grant_type", STR("urn:ietf:params:oauth:grant-type:jwt-bearer"));
                add_field(form, "assertion", text);
        } else if (str_eq(type, STR("authorized_user"))) {
                add_field(form, "grant_type", STR("refresh_token"));
                add_field(form, "client_id", gcp_member(c, "client_id"));
                add_field(form, "client_secret", gcp_member(c, "client_secret"));
                add_field(form, "refresh_token", gcp_member(c, "refresh_token"));
        } else if (str_eq(type, STR("external_account"))) {
                *ret_url = backend__first(gcp_member(c, "token_url"), STR(STS_URL));
                TRY(gcp_subject(be, c, trusted, a, &text));
                add_field(form, "grant_type", STR("urn:ietf:params:oauth:grant-type:token-exchange"));
                add_field(form, "audience", gcp_member(c, "audience"));
                add_field(form, "scope", STR(PLATFORM_SCOPE));
                add_field(form, "requested_token_type", STR("urn:ietf:params:oauth:token-type:access_token"));
                add_field(form, "subject_token", text);
                add_field(form, "subject_token_type", gcp_member(c, "subject_token_type"));
        } else {
                return err_new(ERR_INVALID, "credentials of type \"" STR_FMT "\" are not supported", STR_ARG(type));
        }
        return buf_err(form);
}

struct err *gcp_check(const char *file, struct arena *a, struct str *ret_project)
{
        AUTO_JSON json_t *c = NULL;
        AUTO_BUF struct buf form = BUF_INIT;
        struct str url;
        TRY(read_file(file, &c));
        *ret_project = str_arena(a, gcp_member(c, "project_id"));
        TRY_WRAP(form_of(NULL, c, true, a, &form, &url), "%s", file);
        return ret_project->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- asking ---- */

static bool is_google(struct str url)
{
        struct http_endpoint at;
        struct err *e = http_endpoint_parse(url, &at);
        err_free(e);
        return e == NULL && at.tls && str_ends(at.host, STR(".googleapis.com"));
}

static struct err *may_ask(const struct backends *be, const char *file, struct str url)
{
        if (strcmp(file, be->gcp->file) == 0 || is_google(url))
                return NULL;
        return err_new(ERR_FORBIDDEN, "%s sends secrets to " STR_FMT ", which is not Google's", file, STR_ARG(url));
}

/* The token of one account makes one of another. */
static struct err *impersonate(struct backends *be, struct str url, json_t *delegates, struct buf *text, int64_t *seconds)
{
        AUTO_REPLY struct http_reply *r = NULL;
        AUTO_JSON json_t *doc = NULL;
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *wanted = json_pack("{s:O*,s:[s],s:s}", "delegates", json_is_array(delegates) ? delegates : NULL, "scope", SCOPE, "lifetime", "3600s");
        AUTO_FREE char *body = json_dumps(wanted, JSON_COMPACT);
        struct http_client_request rq = { .method = "POST", .replay_any = true };
        int64_t ends_ns = 0;
        arena_init(&a, 1024, 0);
        if (body == NULL)
                return err_static(ERR_NO_MEMORY);
        rq.body = str_of(body);
        rq.head = str_printf(&a, "Content-Type: application/json\r\nAuthorization: Bearer " STR_FMT "\r\n",
                             STR_ARG(buf_str(text)));
        TRY(http_url_split(&a, url, &rq.endpoint, &rq.target));
        struct err *e = http_client_send(be->trusted, &rq, &r);
        if (e != NULL)
                return err_recode(e, ERR_UNAVAILABLE, STR_FMT " returned no token", STR_ARG(url));
        if (cloud_patience(r).again)
                return err_new(ERR_UNAVAILABLE, STR_FMT " responded with %d", STR_ARG(url), http_reply_status(r));
        TRY(cloud_read_json(r, &doc));
        struct str token = gcp_member(doc, "accessToken");
        if (token.n == 0 || !s3_when_iso(gcp_member(doc, "expireTime"), &ends_ns))
                return err_new(ERR_FORBIDDEN, STR_FMT " returned no token: %d " STR_FMT, STR_ARG(url), http_reply_status(r),
                               STR_ARG(gcp_member(json_object_get(doc, "error"), "message")));
        explicit_bzero(text->p, text->n);
        buf_clear(text);
        buf_adds(text, token);
        *seconds = (ends_ns - date_now_ns()) / NS_PER_SEC;
        return buf_err(text);
}

static struct err *ask_machine(struct backends *be, struct arena *a, struct buf *ret_text, int64_t *ret_seconds)
{
        struct str url = str_printf(a, "http://" STR_FMT "/computeMetadata/v1/instance/service-accounts/default/token?scopes=%s",
                                    STR_ARG(be->gcp->metadata), SCOPE);
        return url.p == NULL ? err_static(ERR_NO_MEMORY) :
                               token_of_machine(be->near, url, STR("Metadata-Flavor: Google\r\n"), ret_text, ret_seconds);
}

struct err *gcp_fetch(struct backends *be, const char *file, struct buf *ret_text, int64_t *ret_seconds)
{
        AUTO_JSON json_t *c = NULL;
        AUTO_BUF struct buf form = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct str url, then;
        arena_init(&a, 4096, 0);
        if (file[0] == '\0')
                return ask_machine(be, &a, ret_text, ret_seconds);
        TRY(read_file(file, &c));
        then = gcp_member(c, "service_account_impersonation_url");
        TRY_WRAP(form_of(be, c, strcmp(file, be->gcp->file) == 0, &a, &form, &url), "%s", file);
        TRY(may_ask(be, file, url));
        if (then.n > 0)
                TRY(may_ask(be, file, then));
        TRY(token_post(be->trusted, url, buf_str(&form), ret_text, ret_seconds));
        return then.n > 0 ? impersonate(be, then, json_object_get(c, "delegates"), ret_text, ret_seconds) : NULL;
}

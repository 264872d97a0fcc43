/* backend/aws/sso.c: keys of a role in IAM Identity Center, by the access token that `aws sso login` has cached. A token that is about
 * to expire is renewed with the cached refresh token, and written back as AWS's tools do. Sources: GetRoleCredentials in the
 * Access Portal API reference, CreateToken in the OIDC API reference. */
#include "backend/aws/aws.h"

#include "base/digest.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "s3/when.h"

#define FILE_MAX ((size_t)256 * 1024)
#define EARLY_NS (15 * NS_PER_SEC * 60) /* a token is renewed this long before it expires */

/* Returns `given`, or else the service's AWS endpoint in the profile's SSO region, without a final slash. */
static struct str endpoint_of(struct aws_fetch *q, struct str given, const char *service)
{
        if (given.n == 0)
                return str_printf(&q->arena, "https://%s." STR_FMT ".%s", service, STR_ARG(q->who->sso_region), aws_domain(q->who->sso_region));
        return (struct str){ given.p, given.n - str_ends(given, STR("/")) };
}

static bool expires_within(const json_t *doc, const char *member, int64_t ns)
{
        int64_t ends_ns;
        return s3_when_iso(json_str(json_object_get(doc, member)), &ends_ns) && ends_ns < date_now_ns() + ns;
}

static struct err *write_cache(const char *path, const json_t *doc)
{
        AUTO_FREE char *text = json_dumps(doc, JSON_COMPACT);
        return text != NULL ? file_replace(AT_FDCWD, path, str_of(text), 0600) : err_static(ERR_NO_MEMORY);
}

/* Puts a new access token into the cached document. */
static struct err *renew(struct aws_fetch *q, const char *path, json_t *cache)
{
        static const char *const sent[] = { "clientId", "clientSecret", "refreshToken" };
        AUTO_BUF struct buf body = BUF_INIT, text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct http_client_request rq = { .method = "POST", .head = STR("Content-Type: application/json\r\n") };
        struct json_w w;
        char when[25];
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "grantType", "refresh_token");
        for (size_t i = 0; i < ARRAY_LEN(sent); i++) {
                struct str value = json_str(json_object_get(cache, sent[i]));
                if (value.n == 0 || expires_within(cache, "registrationExpiresAt", 0))
                        return err_new(ERR_FORBIDDEN, "the cached token has expired and cannot be renewed");
                jw_str(&w, sent[i], value);
        }
        jw_object_end(&w);
        TRY(buf_err(&body));
        rq.body = buf_str(&body);
        struct str base = endpoint_of(q, q->be->o.sso_oidc, "oidc");
        TRY(aws_fetch_send(q, q->be->trusted, str_printf(&q->arena, STR_FMT "/token", STR_ARG(base)), &rq, &text));
        err_free(json_parse(buf_str(&text), FILE_MAX, &doc)); /* its message could quote the token */
        json_int_t seconds = json_integer_value(json_object_get(doc, "expiresIn"));
        if (!json_is_string(json_object_get(doc, "accessToken")) || seconds <= 0 || seconds > INT32_MAX)
                return err_new(ERR_MALFORMED, "the response has no access token");
        if (json_object_set(cache, "accessToken", json_object_get(doc, "accessToken")) != 0 ||
            json_object_set_new(cache, "expiresAt", json_string(s3_when_iso_text(date_now_ns() + seconds * NS_PER_SEC, when))) != 0 ||
            (json_is_string(json_object_get(doc, "refreshToken")) && json_object_set(cache, "refreshToken", json_object_get(doc, "refreshToken")) != 0))
                return err_static(ERR_NO_MEMORY);
        log_err(LOG_WARN, LOG_FOLDER, write_cache(path, cache), "cannot save the renewed SSO token in %s", path);
        return NULL;
}

/* The file is named after the SHA-1 of the session's name or, without a session, of the start URL. */
static struct err *cached_token(struct aws_fetch *q, struct str *ret)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct str of = backend__first(q->who->sso_session, q->who->sso_start_url);
        unsigned char sum[DIGEST_MAX];
        char hex[2 * DIGEST_MAX + 1];
        digest_of(DIGEST_SHA1, of.p, of.n, sum);
        str_to_hex(sum, digest_size(DIGEST_SHA1), hex);
        struct str path = str_printf(&q->arena, STR_FMT "/%s.json", STR_ARG(q->be->o.sso_cache), hex);
        if (path.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY_WRAP(file_read_all(AT_FDCWD, path.p, FILE_MAX, &text), "%s", path.p);
        err_free(json_parse(buf_str(&text), FILE_MAX, &doc)); /* its message could quote the token */
        if (json_str(json_object_get(doc, "accessToken")).n == 0)
                return err_new(ERR_MALFORMED, "%s has no access token", path.p);
        struct err *e = expires_within(doc, "expiresAt", EARLY_NS) ? renew(q, path.p, doc) : NULL;
        if (e != NULL && expires_within(doc, "expiresAt", 0))
                return e;
        err_free(e); /* the old token is still valid */
        *ret = str_arena(&q->arena, json_str(json_object_get(doc, "accessToken")));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *aws_sso_keys(struct aws_fetch *q, struct buf *ret_text, int64_t *ret_seconds)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        const struct profile *p = q->who;
        struct arena *a = &q->arena;
        struct http_client_request rq = { .method = "GET" };
        struct str token = STR(""), base = endpoint_of(q, q->be->o.sso, "portal.sso");
        struct err *e = cached_token(q, &token);
        if (err_code(e) == ERR_UNAVAILABLE)
                return e;
        if (e != NULL)
                return err_recode(e, ERR_FORBIDDEN, "profile \"" STR_FMT "\" needs `aws sso login`", STR_ARG(p->name));
        rq.head = str_printf(a, "x-amz-sso_bearer_token: " STR_FMT "\r\n", STR_ARG(token));
        struct str account = str_percent_encode(a, p->sso_account, false), role = str_percent_encode(a, p->sso_role, false);
        TRY(aws_fetch_send(q, q->be->trusted, str_printf(a, STR_FMT "/federation/credentials?account_id=" STR_FMT "&role_name=" STR_FMT,
                                                         STR_ARG(base), STR_ARG(account), STR_ARG(role)), &rq, &text));
        err_free(json_parse(buf_str(&text), FILE_MAX, &doc)); /* aws_pack_keys() reports the missing keys */
        const json_t *keys = json_object_get(doc, "roleCredentials");
        *ret_seconds = json_integer_value(json_object_get(keys, "expiration")) / 1000 - date_now_ns() / NS_PER_SEC;
        return aws_pack_keys(json_str(json_object_get(keys, "accessKeyId")), json_str(json_object_get(keys, "secretAccessKey")),
                             json_str(json_object_get(keys, "sessionToken")), ret_text);
}

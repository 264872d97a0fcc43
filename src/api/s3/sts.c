/* api/s3/sts.c: see sts.h. A temporary key has the present rights of its user or of one role, narrowed by its session
 * policy if it has one. Source: the AWS Security Token Service API reference. */
#include "api/s3/sts.h"

#include "api/request/ask.h"
#include "api/request/policies.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/s3/sts_xml.h"
#include "api/users/external.h"
#include "api/users/people.h"
#include "api/users/sessions.h"
#include "auth/token.h"
#include "base/digest.h"
#include "os/clock.h"
#include "os/date.h"

#define FORM_MAX ((size_t)64 * 1024)
#define LIFE_S 3600
#define SESSION_NAME_MAX 64

/* ---- the request ---- */

bool s3_sts_wants(const struct s3_req *q)
{
        struct http_req *rq = q->r->rq;
        struct str path = str_skip(rq->path, q->where->mount.n), rest = rq->query, key, value;
        if ((path.n > 0 && !str_eq(path, STR("/"))) || (rq->method != HTTP_POST && rq->method != HTTP_GET))
                return false;
        while (s3_bucket_of_host(q->where, rq->head->host).p == NULL && http_query_next(&rest, &key, &value))
                if (str_eq(key, STR("Action")))
                        return true;
        return rq->method == HTTP_POST && str_starts(http_req_header(rq, STR("Content-Type")), STR("application/x-www-form-urlencoded"));
}

/* The last part of "arn:aws:iam::1:role/NAME". MinIO's manual has clients that require an ARN send a placeholder. */
static struct str role_name(struct str arn)
{
        if (arn.n == 0 || str_eq(arn, STR("arn:xxx:xxx:xxx:xxxx")))
                return STR_NONE;
        while (str_find(arn, '/') >= 0)
                (void)str_cut(&arn, '/');
        return arn.p != NULL ? arn : STR("");
}

static struct err *read_life(struct s3_req *q, struct str text, int64_t *ret)
{
        if (str_i64(text, ret) && *ret >= SESSION_LEAST_S && *ret <= SESSION_MOST_S)
                return NULL;
        return s3_refuse(q, S3_INVALID_ARGUMENT, "DurationSeconds must be %d to %d", SESSION_LEAST_S, SESSION_MOST_S);
}

/* The name becomes part of an ARN. */
static struct err *read_session_name(struct s3_req *q, struct str text, struct str *ret)
{
        bool valid = text.n <= SESSION_NAME_MAX;
        for (size_t i = 0; valid && i < text.n; i++)
                valid = text.p[i] > ' ' && text.p[i] <= '~' && text.p[i] != '/';
        if (!valid)
                return s3_refuse(q, S3_INVALID_ARGUMENT,
                                 "RoleSessionName must have at most %d printable ASCII characters, "
                                 "and no space or slash",
                                 SESSION_NAME_MAX);
        *ret = text;
        return NULL;
}

static struct err *read_parameters(struct s3_req *q, struct str rest, struct s3_sts *ret)
{
        struct str key, value;
        while (http_query_next(&rest, &key, &value)) {
                TRY(str_percent_decode(q->r->arena, value, true, &value));
                if (str_eq(key, STR("Action")))
                        ret->action = value;
                else if (str_eq(key, STR("Version")))
                        ret->iam = str_eq(value, STR("2010-05-08"));
                else if (str_eq(key, STR("RoleArn")))
                        ret->role = role_name(value);
                else if (str_eq(key, STR("RoleSessionName")))
                        TRY(read_session_name(q, value, &ret->session));
                else if (str_eq(key, STR("TokenCode")))
                        return s3_refuse(q, S3_NOT_IMPLEMENTED, "Orlop cannot verify MFA codes: send the request without SerialNumber and TokenCode");
                else if (str_eq(key, STR("WebIdentityToken")))
                        ret->web_token = value;
                else if (str_eq(key, STR("Policy")))
                        ret->policy = value;
                else if (str_eq(key, STR("DurationSeconds")))
                        TRY(read_life(q, value, &ret->life_s));
                else if (str_starts(key, STR("PolicyArns.")))
                        return s3_refuse(q, S3_NOT_IMPLEMENTED, "There are no managed policies: send the policy itself as Policy");
        }
        return NULL;
}

static bool is(const struct s3_sts *ask, const char *action)
{
        return str_eq(ask->action, str_of(action));
}

struct err *s3_sts_read(struct s3_req *q, struct s3_sts *ret)
{
        struct str body;
        unsigned char digest[DIGEST_MAX];
        *ret = (struct s3_sts){ .life_s = LIFE_S };
        q->r->did = STR("STS"); /* for the audit, until the action is known */
        TRY(http_req_read_all(q->r->rq, FORM_MAX, &body));
        digest_of(DIGEST_SHA256, body.p != NULL ? body.p : "", body.n, digest);
        str_to_hex(digest, sizeof(digest), ret->sha256);
        TRY(read_parameters(q, q->r->rq->query, ret));
        TRY(read_parameters(q, body, ret));
        ret->form = body;
        if (ret->iam) {
                q->r->did = STR("IAM");
                return NULL;
        }
        ret->web = is(ret, "AssumeRoleWithWebIdentity");
        if (ret->web || is(ret, "AssumeRole") || is(ret, "GetSessionToken") || is(ret, "GetCallerIdentity")) {
                q->r->did = ret->action;
                return NULL;
        }
        q->sts_code = "InvalidAction";
        return s3_refuse(q, S3_INVALID_REQUEST, "Expecting the action GetSessionToken, AssumeRole, AssumeRoleWithWebIdentity or GetCallerIdentity");
}

/* ---- whose key it is ---- */

static struct err *no_role(struct s3_req *q, struct str role)
{
        return s3_refuse(q, S3_ACCESS_DENIED, "User %s has no role \"" STR_FMT "\"",
                         people_name(q->r->node->cluster, q->r->arena, q->user), STR_ARG(role));
}

/* holder: {"roles": […]} */
static struct err *assume(struct s3_req *q, struct str name, const json_t *holder, bool admin, json_t *description)
{
        AUTO_JSON json_t *role = NULL;
        TRY(users_role(q->r->node->cluster, name, &role));
        if (role == NULL || !(admin || users_has_role(holder, name)))
                return no_role(q, name);
        json_object_set(description, AUTH_CLAIM_ROLE, json_object_get(role, "name"));
        return NULL;
}

static struct err *describe_user(struct s3_req *q, const struct s3_sts *ask, json_t *description)
{
        AUTO_JSON json_t *user = NULL;
        TRY(users_get(q->r->node->cluster, USERS_USER, q->user, &user));
        if (user == NULL)
                return s3_refuse(q, S3_ACCESS_DENIED, "User " STR_FMT " does not exist any more", STR_ARG(q->user));
        credentials_bind(description, user);
        return ask->role.p != NULL ? assume(q, ask->role, user, users_is_admin(user), description) : NULL;
}

/* For somebody who is no user here. The description has the roles of their groups, and maybe rights from their token. */
static struct err *choose_role(struct s3_req *q, const struct s3_sts *ask, json_t *description,
                               bool *ret_own)
{
        AUTO_JSON json_t *named = NULL,
                         *holder = json_pack("{s:O}", "roles",
                                             json_object_get(description, AUTH_CLAIM_ROLES));
        bool admin = json_is_true(json_object_get(description, "admin"));
        *ret_own =
                admin || json_array_size(json_object_get(description, "clusters")) +
                                         json_array_size(json_object_get(description, "buckets")) >
                                 0;
        if (ask->role.p == NULL)
                return NULL;
        TRY(users_role(q->r->node->cluster, ask->role, &named));
        /* SDKs insist on a RoleArn. If it names no role, a token with rights of its own keeps what it has. */
        if (named == NULL && *ret_own)
                return NULL;
        *ret_own = admin && !users_has_role(holder, ask->role);
        return assume(q, ask->role, holder, admin || users_is_admin(holder), description);
}

static struct err *describe_external(struct s3_req *q, const struct s3_sts *ask,
                                     json_t *description, bool *ret_own)
{
        if (json_object_update_new(description, json_deep_copy(q->r->grant->external)) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(people_record(q->r->node->cluster, description, PEOPLE_KEY));
        TRY(credentials_add_roles(q->r->node->cluster, description));
        return choose_role(q, ask, description, ret_own);
}

static struct err *describe_self_signed(struct s3_req *q, const struct s3_sts *ask,
                                        const json_t *claims, json_t *description, bool *ret_own)
{
        static const char *const rights[] = { "admin", "clusters", "buckets", AUTH_CLAIM_POLICIES };
        json_t *roles;
        TRY(external_roles_of_groups(q->r->node->cluster, claims, &roles));
        json_object_set_new(description, AUTH_CLAIM_ROLES, roles);
        for (size_t i = 0; i < ARRAY_LEN(rights); i++)
                json_object_set(description, rights[i], json_object_get(claims, rights[i]));
        return choose_role(q, ask, description, ret_own);
}

/* Rights that the token itself carries end with it: then *expires_s is lowered. */
static struct err *describe_token(struct s3_req *q, const struct s3_sts *ask, json_t *description, int64_t *expires_s)
{
        struct auth_grant *g;
        struct auth_parts p;
        char text[200];
        bool own = true;
        struct err *e = api__token_judge(q->r, ask->web_token, &g);
        if (err_code(e) == ERR_UNAUTHORIZED) {
                err_text(e, text, sizeof(text));
                err_free(e);
                q->sts_code = strstr(text, auth_fault_text(AUTH_EXPIRED)) != NULL ? "ExpiredTokenException" : "InvalidIdentityToken";
                return s3_refuse(q, S3_ACCESS_DENIED, "%s", text);
        }
        TRY(e);
        q->r->grant = g;
        q->user = str_arena(q->r->arena, str_of(g->user));
        if (json_object_set_new(description, CLAIM_TOKEN,
                                json_string(api__token_keys_doc(q->r->arena, ask->web_token).p)) !=
            0)
                return err_static(ERR_NO_MEMORY);
        if (g->limit != NULL)
                return s3_refuse(q, S3_ACCESS_DENIED, "A token that is narrowed by a policy cannot get temporary keys");
        if (!auth_token_parse(q->r->arena, ask->web_token, &p))
                return err_static(ERR_NO_MEMORY);
        if (g->is_user)
                e = describe_user(q, ask, description);
        else if (g->external != NULL)
                e = describe_external(q, ask, description, &own);
        else
                e = describe_self_signed(q, ask, p.claims, description, &own);
        own = own || json_object_get(p.claims, CLAIM_LOGIN) != NULL;
        auth_parts_fini(&p);
        if (own)
                *expires_s = MIN(*expires_s, g->expires_s);
        return e;
}

struct err *s3_sts_policy(struct s3_req *q, struct str text, json_t **ret)
{
        char why[200];
        struct err *e = json_parse_file(text, S3_POLICY_MAX, ret);
        if (e == NULL)
                e = policies_check_identity(q->r, *ret);
        if (e == NULL)
                return NULL;
        enum s3_code code = err_code(e) == ERR_CONFLICT ? S3_NOT_IMPLEMENTED : S3_MALFORMED_POLICY;
        err_text(e, why, sizeof(why));
        err_free(e);
        return s3_refuse(q, code, "%s", why);
}

static struct err *add_policy(struct s3_req *q, struct str text, json_t *description)
{
        AUTO_JSON json_t *policy = NULL;
        TRY(s3_sts_policy(q, text, &policy));
        return json_object_set(description, AUTH_CLAIM_LIMIT, policy) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- the response ---- */

static void add_arn(struct buf *b, struct s3_req *q, struct str role, struct str session)
{
        struct arena *a = q->r->arena;
        session = session.n > 0 ? session : q->user;
        s3_sts_element(b, "Arn", role.n > 0 ? str_printf(a, "arn:aws:sts::" S3_ACCOUNT ":assumed-role/" STR_FMT "/" STR_FMT, STR_ARG(role), STR_ARG(session))
                                         : str_printf(a, "arn:aws:iam::" S3_ACCOUNT ":user/" STR_FMT, STR_ARG(q->user)));
}

static struct err *reply(struct s3_req *q, const struct s3_sts *ask, const struct buf *result)
{
        AUTO_BUF struct buf b = BUF_INIT;
        TRY(buf_err(result));
        buf_printf(&b, STS_XML_HEAD "<" STR_FMT "Response" STS_XMLNS "><" STR_FMT "Result>", STR_ARG(ask->action), STR_ARG(ask->action));
        buf_adds(&b, buf_str(result));
        buf_printf(&b, "</" STR_FMT "Result><ResponseMetadata><RequestId>%s</RequestId></ResponseMetadata></" STR_FMT "Response>\n",
                   STR_ARG(ask->action), q->id, STR_ARG(ask->action));
        http_resp_header(q->r->rs, "Cache-Control", STR("no-store"));
        return api_reply_buf(q->r, "text/xml", &b);
}

static struct err *reply_identity(struct s3_req *q, const struct s3_sts *ask)
{
        AUTO_BUF struct buf b = BUF_INIT;
        add_arn(&b, q, ask->role_in_use, ask->session_in_use);
        s3_sts_element(&b, "UserId", q->user);
        s3_sts_element(&b, "Account", STR(S3_ACCOUNT));
        return reply(q, ask, &b);
}

static struct err *reply_session(struct s3_req *q, const struct s3_sts *ask, const json_t *description, int64_t expires_s)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct cluster *c = q->r->node->cluster;
        struct session s;
        char when[40];
        if (!users_any(c, USERS_KEY)) { /* all people come from an issuer */
                TRY(token_keys_make(q->r->api->token_keys, c));
                api__buckets_spread(q->r);
        }
        TRY(session_make(q->r->api->token_keys, c, q->r->arena, description, expires_s, &s));
        if (!is(ask, "GetSessionToken")) {
                buf_printf(&b, "<AssumedRoleUser><AssumedRoleId>%s</AssumedRoleId>", s.access);
                add_arn(&b, q, json_str(json_object_get(description, AUTH_CLAIM_ROLE)), ask->session);
                buf_adds(&b, STR("</AssumedRoleUser>"));
        }
        if (ask->web)
                s3_sts_element(&b, "SubjectFromWebIdentityToken", q->user);
        buf_printf(&b, "<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey><SessionToken>" STR_FMT "</SessionToken>"
                       "<Expiration>%s</Expiration></Credentials>", s.access, s.secret, STR_ARG(s.token), clock_rfc3339(expires_s * NS_PER_SEC, when));
        explicit_bzero(s.secret, sizeof(s.secret));
        return reply(q, ask, &b);
}

struct err *s3_sts_answer(struct s3_req *q, const struct s3_sts *ask)
{
        AUTO_JSON json_t *description = json_object();
        int64_t expires_s = date_now_ns() / NS_PER_SEC + ask->life_s;
        if (is(ask, "GetCallerIdentity"))
                return reply_identity(q, ask);
        if (!ask->web && !ask->by_user)
                return s3_refuse(q, S3_ACCESS_DENIED, "Temporary keys require a user's permanent access key that has no policy of its own");
        if (ask->until_s != 0)
                expires_s = MIN(expires_s, ask->until_s);
        bool unused;
        if (ask->web)
                TRY(describe_token(q, ask, description, &expires_s));
        else if (q->r->grant->external != NULL)
                TRY(describe_external(q, ask, description, &unused));
        else
                TRY(describe_user(q, ask, description));
        json_object_set_new(description, "sub", json_stringn(q->user.p, q->user.n));
        if (!ask->web)
                TRY(credentials_bind_key(q->r->node->cluster, description, q->r->key));
        if (ask->session.n > 0)
                json_object_set_new(description, CLAIM_SESSION, json_stringn(ask->session.p, ask->session.n));
        if (ask->policy.p != NULL)
                TRY(add_policy(q, ask->policy, description));
        return reply_session(q, ask, description, expires_s);
}

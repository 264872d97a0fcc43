/* api/authn/routes.c: the table of the AuthN wire, and what is done for each of its rows: who may, the body, and, for
 * a change, the way to the leader and the news to all nodes before the answer. */
#include "api/authn/authn.h"
#include "api/request/ask.h"
#include "api/request/effects.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "api/route.h"
#include "auth/authorize.h"
#include "cluster/document.h"

enum who { ANYBODY, USER, ADMIN }; /* USER: the handler judges the rest */
struct row {
        enum http_method method;
        const char *what;
        bool named; /* the path has one more item */
        enum who who;
        bool changes;
        api_handler_fn *fn;
};
static const struct row rows[] = {
        { HTTP_POST, "users", true, ANYBODY, false, authn_login },
        { HTTP_GET, "users", false, ADMIN, false, authn_user_list },
        { HTTP_GET, "users", true, USER, false, authn_user_get },
        { HTTP_POST, "users", false, ADMIN, true, authn_user_add },
        { HTTP_PUT, "users", true, USER, true, authn_user_set },
        { HTTP_DELETE, "users", true, ADMIN, true, authn_user_remove },
        { HTTP_POST, "release", false, ADMIN, true, authn_name_release },
        { HTTP_GET, "login", false, ANYBODY, false, authn_sign_in_places },
        { HTTP_POST, "login", false, ANYBODY, true, authn_sign_in },
        { HTTP_GET, "recent-uses", false, ADMIN, false, authn_recent_uses },
        { HTTP_GET, "whoami", false, USER, false, authn_whoami },
        { HTTP_POST, "explain", false, ANYBODY, false, authn_explain },
        { HTTP_GET, "issuers", false, ADMIN, false, authn_issuer_list },
        { HTTP_POST, "issuers", true, ADMIN, true, authn_issuer_add },
        { HTTP_PUT, "issuers", true, ADMIN, true, authn_issuer_set },
        { HTTP_DELETE, "issuers", true, ADMIN, true, authn_issuer_remove },
        { HTTP_GET, "roles", false, ANYBODY, false, authn_role_list },
        { HTTP_GET, "roles", true, ANYBODY, false, authn_role_get },
        { HTTP_POST, "roles", false, ADMIN, true, authn_role_add },
        { HTTP_PUT, "roles", true, ADMIN, true, authn_role_set },
        { HTTP_DELETE, "roles", true, ADMIN, true, authn_role_remove },
        { HTTP_GET, "clusters", false, ANYBODY, false, authn_cluster_list },
        { HTTP_GET, "clusters", true, ANYBODY, false, authn_cluster_list },
        { HTTP_POST, "clusters", false, ADMIN, true, authn_cluster_add },
        { HTTP_PUT, "clusters", true, ADMIN, true, authn_cluster_set },
        { HTTP_DELETE, "clusters", true, ADMIN, true, authn_cluster_remove },
        { HTTP_DELETE, "tokens", false, ANYBODY, true, authn_token_revoke },
        { HTTP_GET, "daemon", false, ADMIN, false, authn_options },
        { HTTP_PUT, "daemon", false, ADMIN, true, authn_options_set },
        { HTTP_GET, "public-key", false, ANYBODY, false, authn_public_key },
        { HTTP_POST, "rotate-key", false, ADMIN, true, authn_rotate },
        { HTTP_GET, ".well-known/openid-configuration", true, ANYBODY, false, authn_discovery },
        { HTTP_GET, ".well-known/jwks.json", true, ANYBODY, false, authn_jwks },
};

/* "users", or both items of what is well known. */
static bool is_about(const struct api_req *r, const struct row *row)
{
        struct str rest = str_of(row->what), first = str_cut(&rest, '/');
        return r->nitems >= 2 && str_eq(r->items[1], first) &&
               (rest.n == 0 || (r->nitems == 3 && str_eq(r->items[2], rest)));
}

static struct err *reply_plain(struct api_req *r, int status, const char *text)
{
        http_resp_status(r->rs, status);
        http_resp_head_raw(r->rs, STR("Content-Type: text/plain; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"));
        http_resp_mem(r->rs, str_of(text), NULL, NULL);
        return NULL;
}

/* No row: the path is unknown, or it is known for other methods. */
static struct err *reply_none(struct api_req *r)
{
        AUTO_BUF struct buf allow = BUF_INIT;
        unsigned seen = 0;
        for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
                unsigned bit = 1u << rows[i].method;
                if (is_about(r, &rows[i]) && (seen & bit) == 0)
                        buf_printf(&allow, "%s%s", seen != 0 ? ", " : "", http_method_name(rows[i].method));
                if (is_about(r, &rows[i]))
                        seen |= bit;
        }
        if (seen == 0)
                return reply_plain(r, 404, "404 page not found\n");
        if (seen & 1u << r->rq->method)
                return err_new(ERR_INVALID, "invalid request URI: '" STR_FMT "'", STR_ARG(r->rq->path));
        http_resp_header(r->rs, "Allow", buf_str(&allow));
        return reply_plain(r, 405, "Method Not Allowed\n");
}

/* Another node has judged what it passed on. By the native API nobody is asked who he is where it asks nobody. */
static struct err *judge(struct api_req *r, enum who who)
{
        bool open = r->internal || (!r->by_authn && !api__tokens_asked(r->api->tokens, r->snap));
        if (open)
                r->may = ACCESS_ALL;
        if (open || who == ANYBODY)
                return NULL;
        TRY(api__token_grant(r, &r->grant));
        if (r->grant->admin)
                r->why = auth_reason_text(AUTH_GRANTED);
        return who == USER || r->grant->admin ? NULL : err_new(ERR_UNAUTHORIZED, "not authorized: requires admin");
}

static struct err *run(struct api_req *r, const struct row *row)
{
        bool done = false;
        TRY(judge(r, row->who));
        if (r->rq->body_length != 0)
                TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &r->body));
        if (row->fn == authn_user_add || row->fn == authn_role_add) { /* the path has no name */
                bool user = row->fn == authn_user_add;
                TRY(authn_body(r));
                effects_note_name(r, user ? "iam:CreateUser" : "iam:CreateRole",
                                  json_str(json_get_nocase(r->env.doc, user ? "id" : "name")));
        }
        if (row->fn == authn_user_add && !r->internal)
                TRY(authn_check_first_user(r));
        if (row->fn == authn_name_release) {
                TRY(authn_body(r));
                struct str role = json_str(json_object_get(r->env.doc, "role"));
                effects_note_name(r, role.n > 0 ? "iam:ReleaseRoleName" : "iam:ReleaseName",
                                  role.n > 0 ? role : json_str(json_object_get(r->env.doc, "name")));
        }
        if (row->fn == authn_user_set) /* what he may depends on what he wants */
                TRY(authn_user_may_set(r));
        if (row->fn == authn_user_remove) {
                authn_user_note(r, "iam:DeleteUser");
                TRY(authn_user_check_other(r));
        }
        if (row->changes)
                TRY(api__relay_primary(r, &done));
        if (done)
                return NULL;
        struct err *e = row->fn(r);
        for (unsigned tries = 0; row->changes && cluster_doc_retry(r->node->cluster, &tries, &e);)
                e = row->fn(r);
        if (row->changes && err_code(e) == ERR_NOT_PRIMARY)
                return api__relay_again(r, e);
        if (row->changes)
                api__buckets_spread(r);
        return e;
}

static struct err *answer(struct api_req *r)
{
        for (size_t i = 0; i < ARRAY_LEN(rows); i++)
                if (rows[i].method == r->rq->method && is_about(r, &rows[i]) && r->nitems == 2u + rows[i].named)
                        return run(r, &rows[i]);
        return reply_none(r);
}

const struct api_route api_routes_authn[] = {
        { HTTP_GET, "authn", NULL, NEED_NO_TOKEN, 0, answer, DOES_NO_DATA },
        { HTTP_POST, "authn", NULL, NEED_NO_TOKEN, 0, answer, DOES_NO_DATA },
        { HTTP_PUT, "authn", NULL, NEED_NO_TOKEN, 0, answer, DOES_NO_DATA },
        { HTTP_DELETE, "authn", NULL, NEED_NO_TOKEN, 0, answer, DOES_NO_DATA },
        { HTTP_PATCH, "authn", NULL, NEED_NO_TOKEN, 0, answer, DOES_NO_DATA },
        { .fn = NULL },
};

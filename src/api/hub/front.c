/* api/hub/front.c: a request to /hf: who sends it, which handler serves it, and errors in the hub's form.
 *
 * Clients have one token. It is the hub's, or Orlop's (a JWT or an access key), or both as "ORLOP+HUB". Orlop's token is never sent to the
 * hub. Orlop decides first whether the caller may read the bucket, and flow/hub then whether they may read the repository. */
#define LOG_FOLDER "api"
#include "api/hub/hub.h"

#include "api/request/access.h"
#include "api/request/browser.h"
#include "api/request/bucket_find.h"
#include "api/request/count.h"
#include "api/request/rate.h"
#include "api/request/redirect.h"
#include "api/request/reply.h"
#include "api/request/tokens.h"
#include "base/err_wait.h"
#include "base/log_limit.h"

#define TOKEN_MAX 8192u

static bool is_enabled(const struct snapshot *s)
{
        return config_has_backend(s->config, STR("hf"));
}

bool hub_wants(const struct snapshot *s, struct str path, bool s3)
{
        return str_starts(path, STR(HUB_MOUNT "/")) && (!s3 || is_enabled(s));
}

/* ---- the caller ---- */

/* The secret of an access key may contain '+', so only a final "+hf_…" is the hub's. */
static struct str cut_access_key(struct str *token)
{
        struct str key = *token;
        const char *plus = memrchr(key.p, '+', key.n);
        struct str hub = plus != NULL ? str_skip(key, (size_t)(plus - key.p) + 1) : STR("");
        *token = str_starts(hub, STR("hf_")) && str_find(hub, ':') < 0 ? hub : STR("");
        key.n -= token->n > 0 ? token->n + 1 : 0;
        return key;
}

static struct err *read_tokens(const struct api_req *r, struct str *ret_orlop, struct str *ret_hub)
{
        struct str header = http_req_header(r->rq, STR("Authorization")), token = header, scheme = str_cut(&token, ' ');
        token = str_trim(token);
        bool valid = header.n == 0 || (str_eq_nocase(scheme, STR("Bearer")) && token.n <= TOKEN_MAX);
        for (size_t i = 0; i < token.n; i++)
                valid = valid && token.p[i] > ' ' && token.p[i] < 0x7f;
        if (!valid)
                return err_new(ERR_INVALID, "invalid Authorization header: expecting \"Bearer\" and a token");
        if (str_find(token, ':') >= 0)
                *ret_orlop = cut_access_key(&token);
        else
                *ret_orlop = str_starts(token, STR("eyJ")) ? str_cut(&token, '+') : STR("");
        if (str_starts(token, STR("eyJ")) || str_find_str(token, STR("+eyJ")) >= 0)
                return err_new(ERR_INVALID, "invalid token: expecting Orlop's token first, then "
                                            "\"+\" and the hub's token");
        *ret_hub = token;
        return NULL;
}

static struct err *admit(struct hub_req *q)
{
        struct api_req *r = q->r;
        struct str own = STR_NONE;
        TRY(read_tokens(r, &own, &q->caller.token));
        if (!api__tokens_asked(r->api->tokens, r->snap)) {
                r->may = ACCESS_ALL;
                q->caller.trusted = true;
                return browser_check_host(r);
        }
        if (own.n == 0 && config_bool_at(r->snap->config, CONFIG_O_HUB_ALLOW_ANONYMOUS))
                return NULL;
        if (own.n == 0)
                return err_new(ERR_UNAUTHORIZED, "this cluster requires an Orlop token: put it in HF_TOKEN, or have the operator set "
                                                 "hub.allow_anonymous");
        TRY(api__bearer_judge(r, own, &r->grant));
        q->caller.trusted = true;
        return api_permit_object(r, &r->bck, r->object, ACCESS_GET);
}

/* The first request creates the bucket. The primary is asked for that by this node, without the caller's headers. */
static struct err *find_bucket(struct api_req *r)
{
        if (snapshot_bucket(r->snap, &r->bck) == NULL && api__cloud_reaches(r, &r->bck)) {
                struct http_req *whole = r->rq, bare = *whole;
                struct http_head head = *whole->head;
                head.nheaders = 0;
                bare.head = &head;
                r->rq = &bare;
                struct err *e = api__cloud_adopt(r, &r->bck);
                r->rq = whole;
                TRY(e);
        }
        TRY(api_find_bucket(r, &r->bck, &r->bucket));
        TRY(api__bucket_allows(r, r->bucket, ACCESS_GET));
        return api__limit_check(r);
}

/* ---- routes ---- */

static struct err *serve_auth_check(struct hub_req *q)
{
        api_reply_text(q->r, 200, STR("OK"));
        return NULL;
}

static struct err *serve_publisher(struct hub_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        q->r->judged = true;
        TRY(flow_hub_publisher(q->r->node, q->r->bucket, q->url.name.repo, &q->caller, &b));
        return api_reply_json(q->r, &b);
}

static hub_handler_fn *const handlers[] = {
        [HUB_INFO] = hub__serve_info,       [HUB_TREE] = hub__serve_tree,        [HUB_PATHS] = hub__serve_paths, [HUB_REFS] = hub__serve_refs,
        [HUB_COMMITS] = hub__serve_commits, [HUB_AUTH_CHECK] = serve_auth_check, [HUB_FILE] = hub__serve_download,
};

static struct err *serve_redirected(struct api_req *r)
{
        struct str name = str_skip(r->rq->path, strlen(HUB_PLACES)), bucket = str_cut(&name, '/');
        api__route_sender(r);
        bool is_permitted = r->relayed || (api__route_permits(r->api, r->snap, r->rq, &r->may) == SIGN_GOOD && r->may == ACCESS_GET);
        if (r->rq->method != HTTP_GET || !is_permitted)
                return err_new(ERR_DIRECT_ACCESS, "this URL was not signed by the cluster, or has expired");
        r->user = api__sign_user(r->arena, r->rq->query);
        r->why = ACCESS_BY_NODE;
        if (hub_type_of(bucket) == HUB_TYPES)
                return err_new(ERR_INVALID, "this URL names no bucket of the hub");
        r->bck = hub_bck(hub_type_of(bucket));
        r->object = name;
        r->op = API_OP_GET;
        TRY(find_bucket(r));
        r->judged = true;
        return hub__serve_place(r, name);
}

static struct err *serve(struct hub_req *q)
{
        struct api_req *r = q->r;
        enum http_method method = r->rq->method;
        if (!is_enabled(r->snap))
                return err_new(ERR_MISSING_BACKEND, "the backend hf is not enabled; an operator enables it with: orlop config set backend='{\"hf\": {}}'");
        if (str_starts(r->rq->path, STR(HUB_PLACES)))
                return serve_redirected(r);
        TRY(api__parse_query(r));
        TRY(hub_url_parse(r->arena, str_skip(r->rq->path, strlen(HUB_MOUNT)), &q->url));
        bool file = q->url.route == HUB_FILE;
        if (q->url.route == HUB_PATHS ? method != HTTP_POST : method != HTTP_GET && method != HTTP_HEAD)
                return err_new(ERR_NOT_IMPLEMENTED, HUB_ONLY_DOWNLOADS);
        r->bck = hub_bck(q->url.type);
        r->object = str_printf(r->arena, STR_FMT "/" STR_FMT, STR_ARG(q->url.name.repo), STR_ARG(file ? q->url.name.path : STR("")));
        if (r->object.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(admit(q));
        TRY(find_bucket(r));
        if (file) {
                r->op = api__op_of_method(method);
                TRY(api__rate_check(r));
                api__count_asked(r);
        }
        if (q->url.route == HUB_PUBLISHER)
                return serve_publisher(q);
        q->missing = "RevisionNotFound";
        TRY(flow_hub_open(r->node, r->bucket, q->url.name.repo, &q->caller, &q->repo));
        r->judged = true;
        struct err *e = handlers[q->url.route](q);
        if (q->repo.granted && (err_code(e) == ERR_UNAUTHORIZED || err_code(e) == ERR_FORBIDDEN))
                return err_wrap(e, "the repository is in hub.grants, but it does not exist or the nodes' HF_TOKEN cannot read it");
        return e;
}

/* ---- errors ---- */

/* Clients choose their exception by X-Error-Code. */
static const char *error_code(const struct hub_req *q, enum err_code code, int *status)
{
        bool anonymous = q->caller.token.n == 0;
        if (q->missing == NULL) /* Orlop's own refusal */
                return NULL;
        if (code == ERR_UNAUTHORIZED) {
                *status = anonymous ? 401 : 404;
                return "RepoNotFound";
        }
        if (code == ERR_FORBIDDEN) {
                *status = anonymous ? 401 : 403;
                return "GatedRepo";
        }
        return code == ERR_NOT_FOUND ? q->missing : NULL;
}

static void reply_error(struct hub_req *q, const struct err *e)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct api_req *r = q->r;
        int status = api_error_row(e->code)->status;
        const char *code = error_code(q, e->code, &status);
        unsigned retry_s = r->retry_s > 0 ? r->retry_s : err_wait_s(e) > 0 ? err_wait_s(e) : HUB_THROTTLED_S;
        bool close = r->rs->close;
        char message[1024];
        struct json_w w;
        err_text(e, message, sizeof(message));
        if (status == 500 || status == 503)
                log_limited(LOG_WARN, e->code, "request %lu: " STR_FMT ": %s", (unsigned long)r->rq->id, STR_ARG(r->rq->path), message);
        http_resp_reset(r->rs);
        r->rs->close = close;
        http_resp_status(r->rs, status);
        if (code != NULL)
                http_resp_header(r->rs, "X-Error-Code", str_of(code));
        if (status == 404 && q->repo.tree != NULL) /* clients remember that this commit lacks the file */
                http_resp_header(r->rs, "X-Repo-Commit", q->repo.commit);
        if (status == 429) {
                http_resp_headerf(r->rs, "Retry-After", "%u", retry_s);
                http_resp_headerf(r->rs, "RateLimit", "\"api\";r=0;t=%u", retry_s);
        }
        http_resp_header(r->rs, "X-Error-Message", str_of(message));
        http_resp_head_raw(r->rs, STR("Content-Type: application/json; charset=utf-8\r\nX-Content-Type-Options: nosniff\r\n"));
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "error", message);
        jw_object_end(&w);
        http_resp_mem(r->rs, b.bad ? STR_NONE : str_arena(r->arena, buf_str(&b)), NULL, NULL);
}

struct err *hub_serve(struct api_req *r)
{
        struct hub_req q = { .r = r };
        AUTO_ERR struct err *e = serve(&q);
        if (e != NULL) {
                api__refused(r, e);
                api__count_failed(r, e->code);
                reply_error(&q, e);
        }
        flow_hub_close(&q.repo);
        return NULL;
}

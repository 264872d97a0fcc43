/* api/s3/cors.c: the CORS rules of a bucket: shown, changed, and applied to the answers that pages
 * of other sites get. */
#include "api/s3/cors.h"

#include "api/request/browser.h"
#include "api/s3/body.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "base/log_limit.h"
#include "s3/cors.h"

#define CORS_MAX ((size_t)64 << 10)

/* The cluster's default, net.http.cors_origins, as one rule for all methods and headers; n 0: there is none. */
static struct err *default_cors(struct s3_req *q, struct s3_cors *ret)
{
        struct str rest = str_of(config_str_at(q->r->snap->config, CONFIG_O_NET_HTTP_CORS_ORIGINS));
        *ret = (struct s3_cors){ .n = 0 };
        if (rest.n == 0)
                return NULL;
        struct s3_cors_rule *rule = arena_new(q->r->arena, struct s3_cors_rule);
        struct str *texts = arena_alloc(q->r->arena, (rest.n / 2 + 3) * sizeof(*texts));
        if (rule == NULL || texts == NULL)
                return err_static(ERR_NO_MEMORY);
        texts[0] = STR("*");
        texts[1] = STR("ETag");
        *rule = (struct s3_cors_rule){ .headers = { texts, 1 }, .expose = { texts + 1, 1 }, .origins = { texts + 2, 0 }, .max_age_s = -1,
                                       .methods = 1u << HTTP_GET | 1u << HTTP_HEAD | 1u << HTTP_PUT | 1u << HTTP_POST | 1u << HTTP_DELETE };
        while (rest.n > 0)
                rule->origins.items[rule->origins.n++] = str_trim(str_cut(&rest, ','));
        *ret = (struct s3_cors){ rule, 1 };
        return NULL;
}

/* The bucket's own rules, or else the default; n 0: none. */
static struct err *load_cors(struct s3_req *q, const struct bucket *b, struct s3_cors *ret)
{
        struct s3_rules r;
        TRY(s3_rules_of(q, b->bid, &r));
        if (r.cors.n == 0)
                return default_cors(q, ret);
        if (r.parsed_cors == NULL)
                return err_new(ERR_CORRUPT, "the CORS rules cannot be read");
        *ret = *r.parsed_cors;
        return NULL;
}

struct err *s3__get_cors(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (r.cors.n == 0)
                return s3_refuse(q, S3_NO_SUCH_CORS, NULL);
        http_resp_status(q->r->rs, 200);
        http_resp_head_raw(q->r->rs, STR("Content-Type: application/xml\r\n"));
        http_resp_mem(q->r->rs, r.cors, NULL, NULL);
        return NULL;
}

struct err *s3__put_cors(struct s3_req *q)
{
        struct s3_rules r;
        struct s3_cors checked;
        struct str text;
        TRY(s3_read_all(q, CORS_MAX, &text));
        TRY(s3_judge(q, s3_cors_read(q->r->arena, text, &checked, &q->fault)));
        TRY(s3_rules_load(q, &r));
        r.cors = text;
        return s3_rules_lay_down(q, &r, 200);
}

struct err *s3__delete_cors(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (r.cors.n > 0) {
                r.cors = STR_NONE;
                TRY(s3_rules_store(q, &r));
        }
        s3_reply_empty(q, 204);
        return NULL;
}

struct err *s3__preflight(struct s3_req *q)
{
        struct s3_cors cors;
        AUTO_BUF struct buf lines = BUF_INIT;
        if (q->r->bucket == NULL)
                return s3_refuse(q, S3_ACCESS_DENIED, NULL);
        TRY(load_cors(q, q->r->bucket, &cors));
        TRY(s3_judge(q, s3_cors_preflight(cors.n == 0 ? NULL : &cors, s3_header(q, "origin"),
                                          s3_header(q, "access-control-request-method"),
                                          s3_header(q, "access-control-request-headers"), &lines,
                                          &q->fault)));
        TRY(buf_err(&lines));
        http_resp_head_raw(q->r->rs, buf_str(&lines));
        s3_reply_empty(q, 200);
        return NULL;
}

/* The rule of the named bucket that admits the request's origin and this method; *ret null: there is none. */
static struct err *find_rule(struct s3_req *q, struct str bucket, enum http_method method, const struct s3_cors_rule **ret)
{
        const struct bucket *b = bucket.n > 0 ? snapshot_bucket_s3_named(q->r->snap, bucket) : NULL;
        *ret = NULL;
        if (b == NULL)
                return NULL;
        if (q->cors == NULL || q->cors_bid != b->bid) {
                struct s3_cors *cors = arena_new(q->r->arena, struct s3_cors);
                if (cors == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY_WRAP(load_cors(q, b, cors), "bucket " STR_FMT, STR_ARG(bucket));
                q->cors = cors;
                q->cors_bid = b->bid;
        }
        *ret = s3_cors_match(q->cors, http_req_header(q->r->rq, STR("Origin")), method, STR_NONE);
        return NULL;
}

/* A bucket's rules must not let a page widen those rules, or reach another bucket. */
static struct err *find_admitting(struct s3_req *q, const struct s3_cors_rule **ret)
{
        struct str bucket, key, version;
        *ret = NULL;
        if (q->t.op == S3_OP_PUT_CORS || q->t.op == S3_OP_PUT_LOGGING)
                return NULL;
        if (q->t.op == S3_OP_COPY_OBJECT || q->t.op == S3_OP_UPLOAD_PART_COPY) {
                if (s3_copy_source_parse(q->r->arena, s3_header(q, "x-amz-copy-source"), &bucket, &key, &version))
                        TRY(find_rule(q, bucket, HTTP_GET, ret));
                if (*ret == NULL)
                        return NULL;
        }
        if (q->t.op == S3_OP_RENAME_OBJECT) { /* it removes the old name */
                TRY(find_rule(q, q->t.bucket, HTTP_DELETE, ret));
                if (*ret == NULL)
                        return NULL;
        }
        return find_rule(q, q->t.bucket, q->r->rq->method, ret);
}

struct err *s3_check_browser(struct s3_req *q)
{
        char text[sizeof(q->fault.text)];
        struct api_req *r = q->r;
        const struct s3_cors_rule *rule = NULL;
        if (browser_is_cross_origin(r->rq->head))
                TRY(find_admitting(q, &rule));
        if (rule != NULL)
                return NULL;
        struct err *e = browser_check_origin(r);
        if (e == NULL)
                e = browser_check_host(r);
        if (e == NULL)
                return NULL;
        err_text(e, text, sizeof(text));
        err_free(e);
        return s3_refuse(q, S3_ACCESS_DENIED, "%s", text);
}

/* The bucket is looked up here, because a request with a bad signature ends before that. */
void s3_cors_response_lines(struct s3_req *q, struct buf *ret)
{
        struct str origin = http_req_header(q->r->rq, STR("Origin"));
        if (origin.n == 0 || q->t.bucket.n == 0 || q->t.op == S3_OP_PREFLIGHT)
                return;
        const struct s3_cors_rule *rule;
        log_err_limited(LOG_WARN, "api", find_rule(q, q->t.bucket, q->r->rq->method, &rule), "a response has no CORS headers");
        if (rule != NULL)
                s3_cors_lines(ret, rule, origin, STR_NONE);
}

void s3_cors_answer(struct s3_req *q)
{
        AUTO_BUF struct buf lines = BUF_INIT;
        s3_cors_response_lines(q, &lines);
        http_resp_head_raw(q->r->rs, buf_str(&lines));
}

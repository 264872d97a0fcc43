/* api/s3/outside.c: what only the node that was asked sees: where a client is, and by which address it calls an object.
 * Who has the operation done elsewhere says so in header lines of the call (route.c). */
#include "api/s3/outside.h"

#include "api/request/author.h"
#include "api/s3/request.h"
#include "gateway/wire.h"

struct str s3_asker(const struct s3_req *q)
{
        struct str told = q->passed_on ? http_req_header(q->r->rq, STR("Orlop-S3-From")) : STR_NONE;
        return told.p != NULL ? told : api__asker_address(q->r);
}

static bool uses_https(const struct http_req *rq)
{
        struct gateway_mark mark;
        return gateway_mark_parse(http_req_header(rq, STR(GATEWAY_HEADER)), &mark) ? mark.tls : rq->secure;
}

struct str s3_bucket_url(const struct s3_req *q)
{
        struct arena *a = q->r->arena;
        struct str host = q->r->rq->head->host, name = str_percent_encode(a, q->t.bucket, false);
        if (q->passed_on)
                return http_req_header(q->r->rq, STR("Orlop-S3-Bucket-Url"));
        if (host.n == 0 || q->where == NULL)
                return STR_NONE;
        const char *scheme = uses_https(q->r->rq) ? "https" : "http";
        if (s3_bucket_of_host(q->where, host).p != NULL)
                return str_printf(a, "%s://" STR_FMT, scheme, STR_ARG(host));
        return str_printf(a, "%s://" STR_FMT STR_FMT "/" STR_FMT, scheme, STR_ARG(host), STR_ARG(q->where->mount), STR_ARG(name));
}

struct str s3_location(const struct s3_req *q)
{
        struct arena *a = q->r->arena;
        struct str bucket = s3_bucket_url(q), key = str_percent_encode(a, q->t.key, true);
        if (bucket.n == 0) /* of a program that did not tell */
                return str_printf(a, "/" STR_FMT "/" STR_FMT, STR_ARG(str_percent_encode(a, q->t.bucket, false)), STR_ARG(key));
        return str_printf(a, STR_FMT "/" STR_FMT, STR_ARG(bucket), STR_ARG(key));
}

/* net/sdk_probe.c: see sdk_probe.h. */
#include "net/sdk_probe.h"

#define MARK "orlop-body"
#define OWNER_MARK "pid" /* of a redirect to an object's owner */

static bool is_upload(const struct http_req *rq)
{
        return rq->method == HTTP_PUT && str_starts(rq->path, STR("/v1/objects/")) &&
               str_starts(http_req_header(rq, STR("User-Agent")), STR("ais/python"));
}

static bool has_parameter(struct str query, struct str wanted)
{
        struct str key, value;
        while (http_query_next(&query, &key, &value))
                if (str_eq(key, wanted))
                        return true;
        return false;
}

/* The scheme by which the client has reached the first proxy, or empty. Any sender is believed,
 * because the value only shapes that sender's own redirect. */
static struct str forwarded_scheme(const struct http_req *rq)
{
        struct str list = http_req_header(rq, STR("X-Forwarded-Proto"));
        return list.n > 0 ? str_trim(str_cut(&list, ',')) : STR("");
}

bool sdk_is_probe(const struct http_req *rq)
{
        if (rq->body_length < 0 || !is_upload(rq) || has_parameter(rq->query, STR(MARK)) ||
            has_parameter(rq->query, STR(OWNER_MARK)))
                return false;
        /* A proxy can hide TLS and "Connection: close". A missed probe with a length only times
         * out, whereas one with the length 0 would empty the object. */
        return rq->body_length == 0 || (rq->tls && !rq->head->keep_alive) ||
               str_eq_nocase(forwarded_scheme(rq), STR("https"));
}

bool sdk_needs_relay(const struct http_req *rq)
{
        /* A proxy that buffers requests gives a stream a length. */
        return is_upload(rq) && (rq->body_length < 0 || has_parameter(rq->query, STR(MARK)));
}

void sdk_redirect_back(const struct http_req *rq, struct http_resp *rs, struct str base)
{
        struct str scheme = forwarded_scheme(rq), host = rq->head->host;
        bool is_https = scheme.n > 0 ? str_eq_nocase(scheme, STR("https")) : rq->tls;
        if (host.n > 0)
                base = is_https ? STR("https://") : STR("http://");
        http_resp_status(rs, 307);
        http_resp_headerf(rs, "Location", STR_FMT STR_FMT STR_FMT "?" STR_FMT "%s" MARK "=1",
                          STR_ARG(base), STR_ARG(host), STR_ARG(rq->path), STR_ARG(rq->query),
                          rq->query.n > 0 ? "&" : "");
        rs->close = rq->body_length > 0;
}

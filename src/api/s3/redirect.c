/* api/s3/redirect.c: see redirect.h.
 *
 * Permissions can depend on an object's tags and ACL, so the URL is valid for only one version. A request is relayed as
 * usual if the edge has more to do than to authorize it. */
#include "api/s3/redirect.h"

#include "api/request/access.h"
#include "api/request/redirect.h"
#include "api/request/redirect_sign.h"
#include "api/request/relay.h"
#include "api/s3/authorize.h"
#include "flow/own/limits.h"
#include "flow/read/route.h"
#include "net/http_client.h"

#include <stdio.h>

#define HEADER "Orlop-S3-Redirect"
#define VERSION_SIZE 64u

static const struct cluster_node *target_of(const struct s3_req *q, const struct cluster_member *m)
{
        return snapshot_node(q->r->snap, str_of(m->target));
}

static struct str version_of(const struct s3_req *q, const struct obj_meta *m,
                             char memory[static VERSION_SIZE])
{
        snprintf(memory, VERSION_SIZE, "%llx.%llx.%x", (unsigned long long)q->r->bucket->bid,
                 (unsigned long long)m->stamp.hlc, m->stamp.node);
        return str_of(memory);
}

static bool may_redirect(struct s3_req *q, const struct cluster_node *target)
{
        struct api_req *r = q->r;
        if (target == NULL || r->snap->key_count == 0 || cluster_time_ns(r->node->cluster) == 0 ||
            api__relay_wanted(r->snap, r->rq) == RELAY_ALWAYS)
                return false;
        if (r->rq->secure &&
            !str_starts(str_of(target->addr[CLUSTER_NET_PUBLIC].url), STR("https:")))
                return false;
        /* A client's key must not travel further, and a browser loses its origin. */
        if (s3_header(q, "x-amz-server-side-encryption-customer-algorithm").p != NULL ||
            http_req_header(r->rq, STR("Origin")).p != NULL)
                return false;
        return !bck_is_remote(&r->bucket->bck) && q->logging.bucket.n == 0 &&
               !flow_is_limited(r->node, r->snap, r->bucket->bid, r->user, LIMITED_RATE) &&
               !s3_withholds_any(q);
}

void s3_redirect_offer(struct s3_req *q, const struct cluster_member *owner, struct buf *head)
{
        if (q->r->api->s3_redirect > 0 && may_redirect(q, target_of(q, owner)))
                buf_printf(head, HEADER ": %llu\r\n", (unsigned long long)q->r->api->s3_redirect);
}

bool s3_redirect_accept(struct s3_req *q, const struct obj_meta *m, uint64_t length)
{
        char memory[VERSION_SIZE];
        struct read_facts facts = { .length = length, .is_sliced = m->layout != 0 };
        if (!q->passed_on || !str_u64(http_req_header(q->r->rq, STR(HEADER)), &facts.s3_least) ||
            flow_read_route(&facts) != READ_TO_THIS_HOLDER)
                return false;
        http_resp_headerf(q->r->rs, HEADER, "%llu %s", (unsigned long long)length,
                          version_of(q, m, memory).p);
        s3_reply_empty(q, 200);
        return true;
}

bool s3_redirect_is_accepted(const struct http_reply *reply)
{
        return http_reply_header(reply, STR(HEADER)).n > 0;
}

/* The parameters that shape the response. The client's own signature is left out. */
static void copy_parameters(struct str query, struct buf *b)
{
        while (query.n > 0) {
                struct str item = str_cut(&query, '&');
                if (str_starts(item, STR("response-")) || str_starts(item, STR("partNumber=")))
                        buf_printf(b, STR_FMT "&", STR_ARG(item));
        }
}

struct err *s3_redirect(struct s3_req *q, const struct cluster_member *owner,
                        struct http_reply *reply)
{
        AUTO_REPLY struct http_reply *own = reply;
        AUTO_BUF struct buf path = BUF_INIT, query = BUF_INIT;
        struct api_req *r = q->r;
        const struct cluster_node *target = target_of(q, owner);
        struct str version = http_reply_header(own, STR(HEADER));
        uint64_t length;
        if (target == NULL || !str_u64(str_cut(&version, ' '), &length))
                return err_new(ERR_MALFORMED, "the owner's response has no version");
        buf_adds(&path, STR("/s3/"));
        buf_add_percent(&path, q->t.bucket, true);
        buf_addc(&path, '/');
        buf_add_percent(&path, q->t.key, true);
        copy_parameters(r->rq->query, &query);
        buf_printf(&query, S3_GRANT_KEY "=" STR_FMT, STR_ARG(version));
        TRY(err_first(buf_err(&path), buf_err(&query)));
        const struct redirect d = { .node = target,
                                    .target = target->id,
                                    .path = buf_str(&path),
                                    .query = buf_str(&query),
                                    .hops = 1,
                                    .may = ACCESS_GET,
                                    .user = r->user,
                                    .with_body = true };
        if (!api__redirect(r->api, r->snap, r->rq, r->rs, &d))
                return err_new(ERR_URI_TOO_LONG, "path and query are too long to be redirected");
        api__count_heat(r->api, r->snap, r->rq, r->bucket, r->object, length, 0);
        return NULL;
}

struct err *s3_redirect_verify(struct s3_req *q)
{
        struct api_req *r = q->r;
        uint64_t may;
        api__route_sender(r);
        enum sign_result sign = api__route_permits(r->api, r->snap, r->rq, &may);
        if (sign == SIGN_RETRY)
                return err_new(ERR_UNAVAILABLE, SIGN_RETRY_TEXT);
        /* Other redirects are signed for paths that would name a bucket at S3's own port. */
        if (sign != SIGN_GOOD || may != ACCESS_GET || q->t.op != S3_OP_GET_OBJECT ||
            !str_eq(q->where->mount, STR("/s3")))
                return s3_refuse(q, S3_ACCESS_DENIED, "This URL was not signed by the cluster");
        q->redirected = true;
        q->user = r->user = api__sign_user(r->arena, r->rq->query);
        r->why = ACCESS_BY_NODE;
        return NULL;
}

struct err *s3_redirect_check_version(const struct s3_req *q, const struct obj_meta *m)
{
        char memory[VERSION_SIZE];
        if (!q->redirected ||
            str_eq(api__query_value(q->r->rq->query, S3_GRANT_KEY), version_of(q, m, memory)))
                return NULL;
        return err_new(ERR_UNAVAILABLE,
                       "the object has changed since the redirect: repeat the original request");
}

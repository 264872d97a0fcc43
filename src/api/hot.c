/* api/hot.c: the two requests that training makes all day, answered without a worker.
 *
 * GET of an object, or of one range of it, that is in the cache: bytes or verified descriptors go out with header
 * lines that were rendered when the content entered the cache. PUT of a small object whose body has
 * arrived: checksum on the loop, then the mountpath's commit thread, which completes the request
 * (group commit). Anything unusual (other parameters, checksums of other algorithms,
 * metadata) goes to a worker and the full path of dispatch.c: the two must answer alike
 * (tests/blackbox/test_two_paths.py compares them).
 *
 * Both are answered here only where the key is this node's at once (flow_cached_now, flow_cached_alone, flow_enter_now).
 * Where it is another's, the redirect is made here too: it is all that a proxy does for most
 * requests.
 *
 * S3 reads of cached objects are passed to s3/cached.h.
 *
 * Loop threads; nothing here blocks. A snapshot reference is held per loop. */
#include "api/hot.h"
#include "api/hot_transform.h"

#include "api/console/serve.h"
#include "api/dispatch.h"
#include "api/hub/hub.h"
#include "api/objects/objects.h"
#include "api/request/body.h"
#include "api/request/count.h"
#include "api/request/loop.h"
#include "api/request/omit.h"
#include "api/request/placement.h"
#include "api/request/redirect.h"
#include "api/request/redirect_sign.h"
#include "api/request/relay.h"
#include "api/request/tokens.h"
#include "api/request/write_headers.h"
#include "api/s3/front.h"
#include "api/request/traffic.h"
#include "api/state.h"
#include "api/users/certificates.h"
#include "cluster/condition.h"
#include "cluster/encryption.h"
#include "etl/quick.h"
#include "flow/object/direct.h"
#include "flow/own/limits.h"
#include "flow/own/owner.h"
#include "flow/read/alone.h"
#include "meta/features.h"
#include "meta/validation.h"
#include "net/sdk_probe.h"
#include "os/clock.h"
#include "os/trace.h"

void *api__hot_loop_init(void *ctx)
{
        const struct api *a = ctx;
        struct api_loop *l = calloc(1, sizeof(*l));
        if (l != NULL) {
                l->traffic = traffic_loop_new(a->traffic);
                l->etl = etl_quick_new();
        }
        return l;
}

void api__hot_loop_fini(void *ctx, void *loop_ctx)
{
        (void)ctx;
        struct api_loop *h = loop_ctx;
        if (h != NULL) {
                etl_quick_free(h->etl);
                snapshot_cache_drop(&h->snap);
        }
        free(h);
}

void api__hot_flush(void *arg)
{
        struct api *a = arg;
        http_server_complete_flush(a->server);
}

/* Splits "/v1/objects/<bucket>/<object>" without escapes and doubled slashes before the object. */
static bool hot_path(struct str path, struct str *ret_bucket, struct str *ret_object)
{
        static const struct str prefix = { "/v1/objects/", 12 };
        if (!str_starts(path, prefix) || memchr(path.p, '%', path.n) != NULL)
                return false;
        struct str rest = str_skip(path, prefix.n);
        *ret_bucket = str_cut(&rest, '/');
        *ret_object = rest;
        return ret_bucket->n > 0 && rest.n > 0 && rest.n <= OBJECT_NAME_MAX && rest.p[0] != '/';
}

/* What a redirect adds to a query; which of it must be there, api__route() judges. */
static bool redirect_mark(struct str item)
{
        static const char *const marks[] = { "pid=", "utm=", "may=", "who=", "vpams=", "x=", "u=", ROUTE_HOT };
        for (unsigned i = 0; i < ARRAY_LEN(marks); i++)
                if (str_starts(item, str_of(marks[i])))
                        return true;
        return false;
}

/* What may stand in a query: a provider, for writes skip_vc=true, for reads a transformation. */
struct hot_query {
        enum provider provider;
        bool skip_vc, replaces_custom;
        struct str etl, etl_args;
};

static bool take_etl(struct str item, struct hot_query *q)
{
        struct str *to = str_starts(item, STR("etl_name=")) ? &q->etl : str_starts(item, STR("etl_args=")) ? &q->etl_args : NULL;
        if (to == NULL || to->p != NULL || memchr(item.p, '%', item.n) != NULL || memchr(item.p, '+', item.n) != NULL)
                return false;
        *to = str_skip(item, 9);
        return to == &q->etl_args || to->n > 0;
}

static bool hot_query(struct str query, struct hot_query *ret)
{
        bool told = false;
        *ret = (struct hot_query){ .provider = PROVIDER_AIS };
        while (query.n > 0) {
                struct str item = str_cut(&query, '&');
                if (str_eq(item, STR("skip_vc=true"))) {
                        ret->skip_vc = true;
                } else if (str_eq(item, STR("set-new-custom=true"))) {
                        ret->replaces_custom = true;
                } else if (str_starts(item, STR("provider=")) && !told) {
                        struct err *e = provider_parse(str_skip(item, 9), &ret->provider);
                        told = e == NULL;
                        err_free(e);
                        if (!told)
                                return false;
                } else if (item.n > 0 && !redirect_mark(item) && !take_etl(item, ret)) {
                        return false;
                }
        }
        return ret->etl_args.p == NULL || ret->etl.n > 0;
}

/* Of a cloud's bucket what lies here may be read at once; all else is for workers. */
static const struct bucket *find_bucket(const struct snapshot *s, struct str name, enum provider provider, uint64_t access)
{
        struct bck cloud = { .provider = provider };
        if (provider == PROVIDER_AIS)
                return snapshot_bucket_ais(s, name);
        if (access != ACCESS_GET || !str_copy(cloud.name, sizeof(cloud.name), name))
                return NULL;
        const struct bucket *b = snapshot_bucket(s, &cloud);
        return b != NULL && !bucket_validates_reads(&b->props) ? b : NULL;
}

static const struct bucket *hot_bucket(struct api *a, struct http_req *rq, struct str name,
                                       struct str object, enum provider provider, uint64_t access)
{
        struct api_loop *h = rq->loop_ctx;
        rq->about.bucket = name;
        rq->about.object = object;
        if (UNLIKELY(h == NULL))
                return NULL;
        const struct snapshot *s = cluster_snapshot_cached(a->node->cluster, &h->snap);
        const struct bucket *b = find_bucket(s, name, provider, access);
        if (b == NULL || b->props.backend_bck.name[0] != '\0' || b->props.rate_limit.frontend.enabled)
                return NULL;
        if ((b->props.access & access) != access || !api__permit_now(a, s, rq, b, access))
                return NULL;
        return flow_is_limited(a->node, s, b->bid, rq->about.user, LIMITED_RATE) ? NULL : b;
}

/* The snapshot by which hot_bucket() answered. */
static const struct snapshot *hot_snapshot(const struct http_req *rq)
{
        const struct api_loop *h = rq->loop_ctx;
        return h->snap.s;
}

/* All keys are this node's, whoever asks: a cluster of one. */
static bool owns_all(const struct snapshot *s)
{
        return s->proxy != NULL && s->target != NULL && s->placement.n == 1 && s->earlier_count == 0 &&
               strcmp(s->placement.ids[0], s->target->id) == 0 && s->key_count == 0;
}

static bool redirect_away(struct api *a, struct http_req *rq, struct http_resp *rs, const struct bucket *b,
                          const struct route *w, uint64_t access)
{
        struct redirect d = { .node = w->owner,
                              .target = w->owner->id,
                              .path = rq->path,
                              .query = rq->query,
                              .hops = w->hops + 1,
                              .may = api__tokens_asked(a->tokens, hot_snapshot(rq)) ? access : 0,
                              .user = rq->about.user,
                              .parameter = w->spread ? ROUTE_HOT : NULL };
        if (api__relay_wanted(hot_snapshot(rq), rq) != RELAY_NEVER)
                return false;
        if (memchr(rq->path.p, '+', rq->path.n) != NULL || !api__redirect(a, hot_snapshot(rq), rq, rs, &d))
                return false;
        api__count_hot_asked(a, rq, b, api__op_of_method(rq->method));
        api__count_heat(a, hot_snapshot(rq), rq, b, rq->about.object, 0, 0);
        return true;
}

/* Whether the request may be answered here, as far as its sender is concerned; else *ret_next tells
 * what becomes of it. */
static bool hot_route(struct api *a, struct http_req *rq, struct http_resp *rs, const struct bucket *b,
                      struct str object, uint64_t access, enum http_next *ret_next)
{
        const struct snapshot *s = hot_snapshot(rq);
        struct route w;
        *ret_next = HTTP_WORKER;
        if (LIKELY(owns_all(s)))
                return true;
        uint64_t digest = snapshot_digest(b, object);
        api__route(a, s, rq, digest, NULL, &w);
        bool is_late = access != ACCESS_GET && w.smap_version != 0 && w.smap_version < s->smap_version; /* flow_check_awaited() */
        if (route_is_ahead(&w, s) || is_late)
                return false;
        api__route_hot(a, s, rq, digest, &w);
        if (w.kind == ROUTE_AWAY && redirect_away(a, rq, rs, b, &w, access))
                *ret_next = HTTP_ANSWERED;
        return w.kind == ROUTE_HERE;
}

static bool hot_name(struct str object)
{
        struct err *e = object_name_check(object);
        err_free(e);
        return e == NULL;
}

/* Headers by which the full path refuses a request. */
static bool has_refused_header(const struct http_head *h)
{
        return http_head_find(h, STR("Ais-Caller-Id")).p != NULL || http_head_find(h, STR("Origin")).p != NULL;
}

/* The access that a request without a message asks for; 0: it is not for the loop. */
static uint64_t access_of(const struct http_req *rq)
{
        switch (rq->method) {
        case HTTP_GET:
                return ACCESS_GET;
        case HTTP_HEAD:
                return ACCESS_HEAD_OBJ;
        case HTTP_PUT:
                return ACCESS_PUT;
        case HTTP_DELETE:
                return rq->body_length == 0 ? ACCESS_DELETE_OBJ : 0;
        default:
                return 0;
        }
}

static bool api__hot_redirect(struct api *a, struct http_req *rq, struct http_resp *rs)
{
        struct api_loop *h = rq->loop_ctx;
        struct str bucket, object;
        struct route w;
        uint64_t access = access_of(rq);
        struct hot_query query;
        if (access == 0 || h == NULL || owns_all(cluster_snapshot_cached(a->node->cluster, &h->snap)) ||
            !hot_path(rq->path, &bucket, &object) || !hot_query(rq->query, &query) || query.etl.n > 0)
                return false;
        const struct bucket *b = hot_bucket(a, rq, bucket, object, query.provider, access);
        if (b == NULL || !hot_name(object) || has_refused_header(rq->head))
                return false;
        uint64_t digest = snapshot_digest(b, object);
        /* before the signature is looked at: that is for who answers */
        if (snapshot_owns(h->snap.s, digest))
                return false;
        api__route(a, h->snap.s, rq, digest, NULL, &w);
        api__route_hot(a, h->snap.s, rq, digest, &w);
        return w.kind == ROUTE_AWAY && !route_is_ahead(&w, h->snap.s) && redirect_away(a, rq, rs, b, &w, access);
}

/* Headers that change what a read means. */
static bool hot_get_headers(const struct http_head *h, struct str *ret_range)
{
        for (unsigned i = 0; i < h->nheaders; i++) {
                struct str n = h->headers[i].name;
                char c = (char)(n.p[0] | 0x20);
                if (c == 'r' && str_eq_nocase(n, STR("Range")) && ret_range->p == NULL)
                        *ret_range = h->headers[i].value;
                if ((c == 'o' && str_eq_nocase(n, STR("Origin"))) ||
                    (c == 'i' && (str_eq_nocase(n, STR("If-Range")) || str_eq_nocase(n, STR("If-Match")))))
                        return false;
                if (c == 'a' && n.n > 4 && n.p[3] == '-' && str_eq_nocase((struct str){ n.p, 4 }, STR("Ais-")))
                        return false;
        }
        return true;
}

static enum http_next hot_get(struct api *a, struct http_req *rq, struct http_resp *rs)
{
        struct str bucket, object, range = STR_NONE;
        struct hot_query query;
        if (rq->body_length != 0 || !hot_path(rq->path, &bucket, &object) || !hot_query(rq->query, &query) ||
            !hot_get_headers(rq->head, &range) || (range.p != NULL && query.etl.n > 0))
                return HTTP_WORKER;
        const struct bucket *b = hot_bucket(a, rq, bucket, object, query.provider, ACCESS_GET);
        enum http_next next;
        if (b == NULL || (range.p != NULL && b->props.checksum.enable_read_range))
                return HTTP_WORKER;
        if (!hot_route(a, rq, rs, b, object, ACCESS_GET, &next))
                return next;
        struct content *c = flow_cached_now(a->node, hot_snapshot(rq), b, object, clock_mono_ns());
        bool alone = c == NULL && query.etl.n == 0;
        if (alone)
                c = flow_cached_alone(a->node, hot_snapshot(rq), b, object);
        if (c == NULL)
                return HTTP_WORKER;
        if (query.etl.n > 0 && content_rendered(c).n > 0) /* else it is encrypted */
                return api__hot_transform(a, rq, rs, &(struct hot_transform){ hot_snapshot(rq), b, object, query.etl, query.etl_args, c });
        uint64_t size = content_meta(c)->size, offset = 0, length = size;
        if (content_rendered(c).n == 0 || (range.p != NULL && http_range(range, size, &offset, &length) != RANGE_ONE) ||
            api__may_pass_on(a, rq, length)) {
                content_unref(c);
                return HTTP_WORKER;
        }
        api__object_status(rs, range.p != NULL, offset, length, size);
        if (api__omits(rq))
                api__omit(&(struct api_req){ .node = a->node, .snap = hot_snapshot(rq), .rq = rq, .rs = rs, .bucket = b, .object = object },
                          content_meta(c), &offset, &length);
        if (api__object_body(rq, rs, c, offset, length) != NULL) {
                http_resp_reset(rs);
                content_unref(c);
                return HTTP_WORKER;
        }
        http_resp_head_raw(rs, content_rendered(c));
        content_touch(c);
        if (alone && !snapshot_owns(hot_snapshot(rq), snapshot_digest(b, object)))
                stat_add(&a->node->stats, STAT_READ_HOT, 1);
        api__count_hot_done(a, rq, b, API_OP_GET, length);
        api__count_heat(a, hot_snapshot(rq), rq, b, object, length, size);
        return HTTP_ANSWERED;
}

static bool hot_s3(struct api *a, struct http_req *rq, struct http_resp *rs)
{
        struct api_loop *h = rq->loop_ctx;
        const struct snapshot *s = h != NULL ? cluster_snapshot_cached(a->node->cluster, &h->snap) : NULL;
        return s != NULL && s3_wants(s, rq->path) && !console_wants(a, s, rq, true) && !hub_wants(s, rq->path, true) &&
               s3_mounted_cached(a, rq, rs);
}

/* A small write on its way through the commit thread; in the request's arena. */
struct hot_put {
        struct api *api;
        struct http_req *rq;
        struct http_resp *rs;
        enum cksum_type type;
        char cksum[CKSUM_HEX_MAX];
        size_t size;
        const struct snapshot *snap; /* for error texts */
        const struct bucket *bucket; /* its */
        struct gate_pass pass;
        struct flow_room room;
        struct trace_span span;
};

static void hot_put_done(void *arg, struct err *e, const struct put_result *r)
{
        struct hot_put *p = arg;
        struct api *a = p->api;
        trace_end_step(&p->span, "disk commit", e);
        struct err *lost = flow_leave(a->node, p->pass);
        flow_room_give(a->node, &p->room);
        if (e == NULL)
                e = lost; /* whether it counts is for others to say by now */
        else
                err_free(lost); /* nothing was changed */
        if (UNLIKELY(e != NULL)) {
                api__count_hot_asked(a, p->rq, p->bucket, API_OP_PUT);
                api__object_put_failed(a, p->rq, p->rs, p->snap, p->bucket, e);
        } else {
                struct obj_meta m = {
                        .version = r->version, .atime_ns = r->atime_ns, .cksum_type = p->type, .cksum = str_of(p->cksum)
                };
                http_resp_status(p->rs, 200);
                if (!r->same)
                        api__object_headers(&m, &p->rs->head);
                api__count_hot_done(a, p->rq, p->bucket, API_OP_PUT, p->size);
        }
        cluster_unpin(p->snap);
        http_server_complete_queue(p->rq);
}

/* The client's checksum, if it is of the bucket's algorithm; false sends the request to a
 * worker. */
static bool hot_put_headers(const struct http_head *h, struct str *ret_type, struct str *ret_value)
{
        for (unsigned i = 0; i < h->nheaders; i++) {
                struct str n = h->headers[i].name;
                char c = (char)(n.p[0] | 0x20);
                if ((c == 'i' && str_starts_nocase(n, STR("If-"))) || (c == 'o' && str_eq_nocase(n, STR("Origin"))) ||
                    (c == 'c' && str_eq_nocase(n, STR("Content-Range"))) ||
                    (c == 'x' && (str_starts_nocase(n, STR("x-amz-")) || str_starts_nocase(n, STR("x-minio-")))))
                        return false;
                if (c != 'a' || n.n < 4 || n.p[3] != '-')
                        continue;
                if (str_eq_nocase(n, STR("Ais-Checksum-Type")) && ret_type->p == NULL)
                        *ret_type = h->headers[i].value;
                else if (str_eq_nocase(n, STR("Ais-Checksum-Value")) && ret_value->p == NULL)
                        *ret_value = h->headers[i].value;
                else
                        return false;
        }
        return (ret_type->n > 0) == (ret_value->n > 0);
}

static enum http_next hot_put(struct api *a, struct http_req *rq, struct http_resp *rs)
{
        struct str bucket, object, type = STR_NONE, value = STR_NONE;
        struct hot_query query;
        if (a->node->store == NULL || rq->body_mem.p == NULL || rq->body_mem.n > store_small_max(a->node->store) ||
            !hot_path(rq->path, &bucket, &object) || !hot_query(rq->query, &query) || query.etl.n > 0 ||
            !hot_put_headers(rq->head, &type, &value))
                return HTTP_WORKER;
        const struct bucket *b = hot_bucket(a, rq, bucket, object, query.provider, ACCESS_PUT);
        enum http_next next;
        enum cksum_type t;
        if (b == NULL || b->coding.id != 0 || b->props.object_lock[0] != '\0' || (b->props.checksum.type != CKSUM_XXHASH2 && b->props.checksum.type != CKSUM_XXHASH) ||
            (type.n > 0 && (!cksum_type_parse(type, &t) || (t != CKSUM_XXHASH && t != CKSUM_XXHASH2))))
                return HTTP_WORKER;
        if (!hot_route(a, rq, rs, b, object, ACCESS_PUT, &next))
                return next;
        if (snapshot_encryption(hot_snapshot(rq), b->bid) != NULL)
                return HTTP_WORKER;
        struct hot_put *p = hot_name(object) ? arena_new(rq->arena, struct hot_put) : NULL;
        if (p == NULL)
                return HTTP_WORKER;
        struct put_attrs attrs;
        flow_put_attrs(b, &attrs);
        p->type = attrs.cksum_type;
        cksum_of(p->type, rq->body_mem.p, rq->body_mem.n, p->cksum);
        if (type.n > 0 && !str_eq(value, str_of(p->cksum)))
                return HTTP_WORKER; /* the full path makes the error */
        p->api = a;
        p->rq = rq;
        p->rs = rs;
        p->size = rq->body_mem.n;
        attrs.cksum = str_of(p->cksum);
        attrs.custom_mode = query.replaces_custom ? CUSTOM_REPLACE : CUSTOM_MERGE;
        attrs.same_keeps_version = type.n > 0 && !query.skip_vc && !(b->props.features & FEATURE_SKIP_VC);
        if (!flow_room_take_now(a->node, hot_snapshot(rq), b, p->size, &p->room))
                return HTTP_WORKER;
        if (!flow_enter_now(a->node, hot_snapshot(rq), b, object, clock_mono_ns(), &p->pass)) {
                flow_room_give(a->node, &p->room);
                return HTTP_WORKER;
        }
        p->snap = snapshot_ref(hot_snapshot(rq));
        p->bucket = b;
        p->span = trace_begin();
        if (flow_put_small_now(a->node, p->snap, b, object, rq->body_mem, &attrs, hot_put_done, p))
                return HTTP_PENDING;
        cluster_gate_leave(a->node->cluster, p->pass);
        flow_room_give(a->node, &p->room);
        cluster_unpin(p->snap);
        return HTTP_WORKER;
}

/* A body that is yet to come keeps its worker as long as the client likes: neither reads nor
 * control may wait for such a one. */
static enum pool_class class_of(const struct http_req *rq)
{
        if (rq->body_length != 0 && rq->body_mem.p == NULL)
                return POOL_UPLOAD;
        bool data = str_starts(rq->path, STR("/v1/objects/")) || str_starts(rq->path, STR("/v1/ml/")) ||
                    str_starts(rq->path, STR("/s3/")) || str_starts(rq->path, STR("/hf/")) ||
                    str_eq(rq->path, STR("/v1/pages"));
        return data ? POOL_DATA : POOL_CONTROL;
}

static enum http_next receive_message(struct api *a, struct http_req *rq, struct http_resp *rs)
{
        char text[256];
        struct api_loop *h = rq->loop_ctx;
        bool s3 = s3_wants(h != NULL ? cluster_snapshot_cached(a->node->cluster, &h->snap) : NULL, rq->path);
        /* refused before its message is read */
        if (h != NULL && !s3 &&
            api__comes_without(a, cluster_snapshot_cached(a->node->cluster, &h->snap), rq))
                return HTTP_WORKER;
        struct err *e = api__hot_message(a, rq);
        if (e == NULL)
                return HTTP_WORKER;
        api__core_refuse(a, rq, rs, err_code(e), err_text(e, text, sizeof(text)));
        err_free(e);
        return HTTP_ANSWERED;
}

/* A gateway answers the probes of its own clients. */
static bool redirect_probe(struct api *a, const struct http_req *rq, struct http_resp *rs)
{
        if (LIKELY(!sdk_is_probe(rq)) || api__is_forwarded(rq))
                return false;
        sdk_redirect_back(rq, rs, str_of(a->public_url));
        return true;
}

enum http_next api__hot_on_loop(void *ctx, struct http_req *rq, struct http_resp *rs, enum pool_class *ret_class)
{
        struct api *a = ctx;
        struct api_loop *h = rq->loop_ctx;
        enum http_next next = HTTP_WORKER;
        *ret_class = class_of(rq);
        api__loop_follow_rebalance(a, rq);
        const char *unrecorded = traffic_refusal(rq);
        if (UNLIKELY(unrecorded != NULL)) {
                api__core_refuse(a, rq, rs, ERR_UNAVAILABLE, unrecorded);
                return HTTP_ANSWERED;
        }
        /* A signed redirect would fix the length at 0, which a stream does not have. */
        if (rq->body_length == 0 && redirect_probe(a, rq, rs))
                return HTTP_ANSWERED;
        if (UNLIKELY(rq->client != NULL) && h != NULL)
                certificates_recall(a->certificates, cluster_snapshot_cached(a->node->cluster, &h->snap)->seq, rq);
        if (a->is_gateway || cluster_staleness(a->node->cluster) != NULL) /* it judges no request before api__admit() */
                return *ret_class == POOL_UPLOAD ? receive_message(ctx, rq, rs) : HTTP_WORKER;
        if (rq->method == HTTP_GET)
                next = hot_get(ctx, rq, rs);
        else if (rq->method == HTTP_PUT)
                next = hot_put(ctx, rq, rs);
        if (next == HTTP_WORKER && (api__hot_redirect(ctx, rq, rs) || hot_s3(a, rq, rs)))
                next = HTTP_ANSWERED;
        if (next == HTTP_WORKER && *ret_class == POOL_UPLOAD)
                next = receive_message(ctx, rq, rs);
        return next;
}

/* ---- before a body ---- */

bool api__redirect_before_body(void *ctx, struct http_req *rq, struct http_resp *rs)
{
        struct api *a = ctx;
        if (rq->method != HTTP_PUT || traffic_refusal(rq) != NULL)
                return false;
        return api__hot_redirect(a, rq, rs) || redirect_probe(a, rq, rs);
}

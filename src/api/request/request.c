/* api/request/request.c: from a request's head and body to path items, parameters, bucket and
 * envelope.
 *
 * Path: split at '/', empty items dropped, each item percent-decoded. For objects only the bucket
 * is split off: the rest of the path, decoded, is the name, inner "//" kept. Failures are INVALID,
 * MALFORMED, INVALID_NAME, BUCKET_NOT_FOUND, TOO_LARGE: all answered in the wire's form. */
#include "api/request/request.h"
#include "api/request/author.h"

#include "api/request/author.h"
#include "api/request/body.h"
#include "api/request/count.h"
#include "api/request/effects.h"
#include "api/request/message.h"
#include "api/request/placement.h"
#include "api/request/rates.h"
#include "api/request/reply.h"
#include "api/request/traffic.h"
#include "api/state.h"
#include "auth/authorize.h"
#include "cluster/gateway.h"
#include "meta/validation.h"
#include "os/clock.h"
#include "os/trace.h"

#define UNSHARED_MAX ((size_t)1 << 20) /* of a request's memory that counts for no address */
#define BODY_STEP ((size_t)256 * 1024)
/* For so long after an outage, requests from before it can still begin. They wait in sockets and queues, and Linux
 * retransmits the data of a closed connection at intervals of up to 51 s. */
#define BACKLOG_NS (60 * NS_PER_SEC)

struct api_req *api__request_new(struct api *a, struct http_req *rq, struct http_resp *rs, const struct snapshot *snap)
{
        struct api_req *r = arena_new(rq->arena, struct api_req);
        if (r == NULL) {
                http_resp_status(rs, 503);
                http_resp_mem(rs, STR_NONE, NULL, NULL);
                return NULL;
        }
        r->api = a;
        r->node = a->node;
        r->rq = rq;
        r->rs = rs;
        r->snap = snap;
        r->by_gateway = cluster_id_is_gateway(rq->peer_id);
        /* Around a gap in its lease the node may have been paused or cut off, so the request can be of any age. That
         * is always so for a gateway. */
        bool is_timely = !a->is_gateway && !r->by_gateway &&
                         cluster_has_steady_lease(a->node->cluster, clock_mono_ns(), BACKLOG_NS);
        r->map = is_timely ? snap->smap_version : 0;
        r->arena = rq->arena;
        r->caller = "";
        r->role_target = snap->proxy == NULL;
        r->op = API_OP_NONE;
        return r;
}

struct err *api__body_each(struct api_req *r, sink_fn *take, void *arg)
{
        if (r->rq->body_mem.p != NULL)
                return r->rq->body_mem.n > 0 ? take(arg, r->rq->body_mem.p, r->rq->body_mem.n) : NULL;
        AUTO_FREE char *step = malloc(BODY_STEP);
        if (step == NULL)
                return err_static(ERR_NO_MEMORY);
        for (;;) {
                size_t n;
                TRY(http_req_read(r->rq, step, BODY_STEP, &n));
                if (n == 0)
                        return NULL;
                TRY(take(arg, step, n));
        }
}

struct str api_param(const struct api_req *r, const char *key)
{
        struct str k = str_of(key);
        for (unsigned i = 0; i < r->nparams; i++)
                if (str_eq(r->params[i].key, k))
                        return r->params[i].value.p ? r->params[i].value : STR("");
        return STR_NONE;
}

struct err *api_param_bool(const struct api_req *r, const char *key, bool *ret)
{
        struct str v = api_param(r, key);
        bool b = false;
        if (v.p != NULL && !str_bool(v, &b))
                return err_new(ERR_INVALID,
                               "invalid value of query parameter %s: \"" STR_FMT "\" (expecting true or false)", key,
                               STR_ARG(v));
        *ret = b;
        return NULL;
}

/* Makes sure that r->params[r->nparams] exists. */
static struct err *reserve_param(struct api_req *r)
{
        if (r->nparams == API_QUERY_MAX)
                return err_new(ERR_INVALID, "too many query parameters (more than %d)", API_QUERY_MAX);
        if (r->params == NULL)
                r->params = arena_alloc(r->arena, API_QUERY_MAX * sizeof(*r->params));
        return r->params != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *api__parse_query(struct api_req *r)
{
        struct str rest = r->rq->query, key, value;
        while (http_query_next(&rest, &key, &value)) {
                TRY(reserve_param(r));
                struct api_param *p = &r->params[r->nparams];
                TRY_WRAP(str_percent_decode(r->arena, key, true, &p->key), "query");
                TRY_WRAP(str_percent_decode(r->arena, value, true, &p->value), "query parameter " STR_FMT,
                         STR_ARG(p->key));
                TRY(str_from_text(r->arena, p->value, &p->value)); /* names of members */
                r->nparams++;
        }
        return NULL;
}

/* Cuts the next non-empty raw item off *path. */
static bool next_item(struct str *path, struct str *ret)
{
        while (path->n > 0) {
                struct str item = str_cut(path, '/');
                if (item.n > 0) {
                        *ret = item;
                        return true;
                }
        }
        return false;
}

static struct err *add_item(struct api_req *r, struct str raw)
{
        if (r->nitems == ARRAY_LEN(r->items))
                return err_new(ERR_INVALID, "URL path has too many items");
        return str_percent_decode(r->arena, raw, false, &r->items[r->nitems++]);
}

/* "/ais/b/o" stands for "/v1/objects/b/o?provider=ais", "/ais/b" for "/v1/buckets/b". */
static bool easy_provider(struct str item, const char **ret_provider)
{
        static const char *const names[][2] = { { "ais", "ais" }, { "gs", "gcp" }, { "az", "azure" } };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(item, str_of(names[i][0]))) {
                        *ret_provider = names[i][1];
                        return true;
                }
        return false;
}

static struct err *parse_path(struct api_req *r)
{
        struct str path = r->rq->path, item;
        const char *easy = NULL;
        if (!next_item(&path, &item))
                return NULL;
        bool v1 = str_eq(item, STR("v1"));
        if (v1) {
                if (!next_item(&path, &item))
                        return NULL;
        } else if (easy_provider(item, &easy)) {
                TRY(reserve_param(r));
                r->params[r->nparams++] = (struct api_param){ STR("provider"), str_of(easy) };
                struct str rest = path, bucket, object;
                bool has_object = next_item(&rest, &bucket) && next_item(&rest, &object);
                item = has_object ? STR("objects") : STR("buckets");
        } else if (!str_eq(item, STR("metrics"))) {
                return err_new(ERR_INVALID, "invalid request URI: '" STR_FMT " " STR_FMT "' from %s",
                               STR_ARG(r->rq->head->method_text), STR_ARG(r->rq->path), r->rq->peer);
        }
        TRY(add_item(r, item));
        item = r->items[0]; /* judged as it will be routed: decoded */
        if (!str_eq(item, STR("objects")) && !str_eq(item, STR("buckets"))) {
                while (next_item(&path, &item))
                        TRY(add_item(r, item));
                return NULL;
        }
        if (!next_item(&path, &item))
                return NULL;
        TRY(add_item(r, item));
        bool buckets = str_eq(r->items[0], STR("buckets"));
        /* HEAD alone takes a prefix there */
        if (buckets && r->rq->method != HTTP_HEAD && next_item(&path, &item))
                return err_new(
                        ERR_INVALID_NAME,
                        "bucket name \"" STR_FMT "/" STR_FMT
                        "\" is invalid: may only contain letters, numbers, dashes (-), underscores (_), and dots (.)",
                        STR_ARG(r->items[1]), STR_ARG(item));
        TRY(str_percent_decode(r->arena, path, false, &r->object));
        return str_from_text(r->arena, r->object, &r->object);
}

struct err *api__parse_target(struct api_req *r)
{
        TRY(api__parse_query(r));
        return parse_path(r);
}

struct err *api__parse_bucket(struct api_req *r)
{
        if (r->nitems < 2)
                return err_new(ERR_INVALID, "URL '" STR_FMT "' is too short: expected %u items, got %u",
                               STR_ARG(str_skip(r->rq->path, 1)), 3u, r->nitems + 1);
        TRY(bck_make(r->items[1], api_param(r, "provider"), api_param(r, "namespace"), &r->bck));
        backend_cluster_name(r->node->backends, &r->bck);
        return NULL;
}

struct err *api_param_bck_to(struct api_req *r, struct bck *ret)
{
        struct str v = api_param(r, "bck_to");
        if (v.n == 0)
                return err_new(ERR_INVALID, "destination bucket is missing (query parameter bck_to)");
        TRY_WRAP(uname_parse(v, ret, NULL), "bck_to");
        backend_cluster_name(r->node->backends, ret);
        return NULL;
}

struct err *api_reserve(struct api_req *r, size_t n)
{
        /* A node must be able to report its state to the others, also when it is short of memory. */
        if (n == 0 || !r->rq->connected || (r->internal && n <= SMALL_BODY_MAX))
                return NULL;
        /* A long list takes long to work off, so it counts for its client's share. */
        struct str address = api__asker_address(r);
        if (r->rq->charge.used + n > UNSHARED_MAX && address.n > 0)
                return http_budget_hold_message(&r->node->memory, &r->rq->charge, address, n);
        return http_budget_take(&r->node->memory, &r->rq->charge, n);
}

struct err *api__reserve_held(struct api_req *r, size_t n)
{
        return r->rq->connected ? http_budget_hold(&r->node->memory, &r->rq->charge, api__asker_address(r), n) : NULL;
}

struct err *api__reserve_response(struct api_req *r, size_t n)
{
        if (n <= SMALL_BODY_MAX || r->rq->method != HTTP_GET || !r->rq->connected)
                return api_reserve(r, n);
        return http_budget_hold_message(&r->node->memory, &r->rq->charge, api__asker_address(r), n);
}

struct err *api__reserve_message(struct api_req *r, size_t n)
{
        return api_reserve(r, n * (r->rq->collect > 0 ? API_MESSAGE_COST - 1 : API_MESSAGE_COST));
}

struct err *api__read_envelope(struct api_req *r, size_t max)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct api_envelope, "action", JSON_F_STR, action),
                JSON_FIELD(struct api_envelope, "name", JSON_F_STR, name),
                JSON_FIELD(struct api_envelope, "value", JSON_F_ANY, value),
        };
        struct str body;
        if (r->rq->body_length < 0)
                max = MIN(max, CONTROL_BODY_MAX); /* how much it will be is not known: only what is cheap */
        else if ((uint64_t)r->rq->body_length <= max && (r->rq->body_length > CONTROL_BODY_MAX || r->rq->collect > 0))
                TRY(api__reserve_message(r, (size_t)r->rq->body_length));
        TRY(http_req_read_all(r->rq, max, &body));
        r->body = body;
        if (str_trim(body).n == 0)
                return NULL;
        TRY(api_reserve(r, api__json_cost(body)));
        TRY_WRAP(json_parse_file(body, max, &r->env.doc),
                 "failed to unmarshal the request's message");
        if (!json_is_object(r->env.doc))
                return err_new(ERR_MALFORMED, "failed to unmarshal the request's message: expecting an object");
        return json_decode(r->env.doc, fields, ARRAY_LEN(fields), false, "message", &r->env);
}

struct err *api_value(struct api_req *r, const struct json_field *f, size_t n, const char *what, void *out)
{
        return json_decode(r->env.value, f, n, true, what, out);
}

static bool is_here(struct api *a, uint64_t index)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->node->cluster);
        return s->index >= index;
}

struct err *api__wait_index(struct api *a, uint64_t index, int64_t deadline_mono_ns)
{
        if (is_here(a, index))
                return NULL;
        LOCK_SCOPE(&a->lock);
        while (a->index < index)
                if (!cond_wait_until(&a->changed, &a->lock, deadline_mono_ns))
                        return err_new(ERR_UNAVAILABLE, "version %lu of the cluster metadata has not reached this node yet",
                                       (unsigned long)index);
        return NULL;
}

/* Who was refused before his bucket was looked at is to be found by its name, too. */
static void name_bucket(struct api_req *r)
{
        if (r->bck.name[0] == '\0' && r->nitems > 1 &&
            (str_eq(r->items[0], STR("objects")) || str_eq(r->items[0], STR("buckets"))))
                str_copy(r->bck.name, sizeof(r->bck.name), r->items[1]);
}

/* What was decided, as far as the answer does not say otherwise: the leader's may. */
static void describe_decision(struct api_req *r)
{
        struct http_subject *about = &r->rq->about;
        bool known = r->grant != NULL || r->key.n > 0;
        bool none = r->why == NULL && r->why_not != NULL; /* of many that were judged by themselves */
        about->key = r->key;
        about->token = r->token;
        about->effects = effects_audit_text(r);
        about->op = r->did.n > 0 ? r->did : str_arena(r->arena, r->env.action);
        about->may = r->judged && !none && r->rs->status != 401 && r->rs->status != 403;
        if (about->may)
                about->why = r->why != NULL ? r->why : known ? "valid credentials are enough" : auth_reason_text(AUTH_VOUCHED);
        else
                about->why = r->why_not != NULL ? r->why_not : "another node has refused it";
}

void api__refused(struct api_req *r, const struct err *e)
{
        char text[256];
        if (r->api->audit == NULL || r->why_not != NULL)
                return;
        r->why_not = err_code_text(e->code);
        if (e->code == ERR_UNAUTHORIZED) /* says what is wrong with a token, never the token */
                r->why_not = str_arena(r->arena, str_of(err_text(e, text, sizeof(text)))).p;
}

/* For on_sent, when the request's own things are gone. */
static void describe(struct api_req *r)
{
        if (r->api->audit != NULL || trace_current().span != 0) {
                name_bucket(r);
                describe_decision(r);
        }
        struct http_subject *about = &r->rq->about;
        const struct bck *b = &r->bck;
        char text[192];
        bool plain = b->provider == PROVIDER_AIS && b->ns_uuid[0] == '\0' && b->ns_name[0] == '\0';
        about->user = r->grant != NULL ? str_arena(r->arena, api__asker(r)) : r->user;
        if (about->user.n == 0 && r->refused_user.n > 0 && r->rs->status >= 400)
                about->user = r->refused_user;
        about->bucket = plain ? str_of(b->name) : str_arena(r->arena, str_of(bck_text(b, text)));
        about->object = r->object;
        about->received = r->taken_bytes;
}

void api__request_end(struct api_req *r)
{
        describe(r);
        if (r->outer == NULL)
                api__tell_placement(r);
        json_decref(r->env.doc);
        r->env.doc = NULL;
        auth_grant_unref(r->grant);
        r->grant = NULL;
        cluster_unpin(r->snap);
        r->snap = NULL;
}

void api__wrap_response(struct api_req *r)
{
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(r->node->cluster);
        http_resp_headerf(r->rs, "Orlop-Status", "%d", r->rs->status);
        http_resp_headerf(r->rs, "Orlop-Index", "%lu", (unsigned long)after->index);
        http_resp_status(r->rs, 200);
}

static void finish_relayed(struct api_req *r, struct err *e)
{
        if (err_code(e) == ERR_NOT_OWNER) {
                err_free(e);
                http_resp_reset(r->rs);
                http_resp_status(r->rs, 503);
                http_resp_mem(r->rs, STR_NONE, NULL, NULL);
                http_resp_header(r->rs, "Orlop-Not-Owner", STR("yes"));
        } else if (e != NULL) {
                api__count_failed(r, e->code);
                api_reply_err(r, e);
        }
        api__wrap_response(r);
        api__request_end(r);
}

void api__core_finish(struct api_req *r, struct err *e)
{
        if (r->relayed) {
                finish_relayed(r, e);
                return;
        }
        r->judged = r->judged || e == NULL;
        if (e != NULL) {
                api__refused(r, e);
                api__count_failed(r, e->code);
                api_reply_err(r, e);
        }
        api__log_bucket_change(r);
        api__request_end(r);
}

#define PARALLEL_BODY_MIN ((int64_t)64 << 20) /* as RANGES_BODY_MIN in client/ranges.h */

/* A parallel download closes its first response when its ranges have delivered the data. */
static bool may_close_early(const struct http_req *rq, const struct http_resp *rs)
{
        return rs->length >= PARALLEL_BODY_MIN &&
               http_req_header(rq, STR("Orlop-Parallel")).p != NULL;
}

static void count_parts(struct traffic_loop *l, const struct http_req *outer,
                        const struct api_part *part, bool complete)
{
        static const struct http_head head = { .method = HTTP_PUT, .method_text = { "PUT", 3 } };
        struct http_req rq = *outer;
        rq.head = &head;
        rq.method = HTTP_PUT;
        for (; part != NULL; part = part->next) {
                rq.about = part->about;
                rq.body_length = part->length;
                traffic_count(l, &rq, part->status, 0, complete);
        }
}

void api__core_sent(void *ctx, struct http_req *rq, struct http_resp *rs, uint64_t bytes,
                    bool complete)
{
        struct api *api = ctx;
        const struct api_loop *l = rq->loop_ctx;
        if (UNLIKELY(rq->about.ncharge != 0))
                rates_charge(api->rates, rq->about.charge, rq->about.ncharge,
                             bytes + MAX(rq->about.received,
                                         (uint64_t)MAX(rq->body_length, (int64_t)0)));
        struct traffic_loop *traffic = l != NULL ? l->traffic : NULL;
        if (UNLIKELY(rs->user != NULL))
                count_parts(traffic, rq, rs->user, complete);
        if (LIKELY(rs->user == NULL || rs->status != 200))
                traffic_count(traffic, rq, rs->status, bytes, complete);
        if (!complete && rq->method == HTTP_GET && !may_close_early(rq, rs))
                stat_add(&api->node->stats, STAT_ERR_HTTP_WRITE_N, 1);
}

void api__repin(struct api_req *r)
{
        const struct snapshot *newer = cluster_pin(r->node->cluster);
        cluster_unpin(r->snap);
        r->snap = newer;
        r->bucket = NULL;
}

const struct api_front *api_front_of(const struct api_req *r, const struct bck *b)
{
        if (b == &r->bck)
                return r->front != NULL && bck_eq(b, &r->front->view.bck) ? r->front : NULL;
        for (const struct api_front *f = r->fronts; f != NULL; f = f->next)
                if (b == &f->view.bck)
                        return f;
        return NULL;
}

/* All fronts of a cloud bucket share its cache, so they differ only in what a request decides. */
static struct err *find_front(struct api_req *r, const struct bucket *front, const struct api_front **ret)
{
        const struct bucket *behind;
        for (*ret = r->fronts; *ret != NULL; *ret = (*ret)->next)
                if ((*ret)->bid == front->bid && (*ret)->seq == r->snap->seq)
                        return NULL;
        TRY(api_find_bucket(r, &front->props.backend_bck, &behind));
        struct api_front *f = arena_new(r->arena, struct api_front);
        if (f == NULL)
                return err_static(ERR_NO_MEMORY);
        *f = (struct api_front){ r->fronts, front->bck, front->bid, r->snap->seq, *behind };
        f->view.props.access &= front->props.access;
        f->view.props.versioning.validate_warm_get |= bucket_validates_reads(&front->props);
        *ret = r->fronts = f;
        return NULL;
}

struct err *api_find_bucket(struct api_req *r, const struct bck *bck, const struct bucket **ret)
{
        const struct api_front *f = api_front_of(r, bck);
        if (f != NULL) /* looked up again, in a newer snapshot */
                bck = &f->name;
        const struct bucket *b = snapshot_bucket(r->snap, bck);
        char text[192];
        if (b == NULL && bck->provider != PROVIDER_AIS && config_has_backend(r->snap->config, str_of(provider_name(bck->provider))) &&
            !r->api->is_gateway && !backends_has(r->node->backends, bck))
                return err_new(ERR_REMOTE_BUCKET_NOT_FOUND, "remote bucket \"%s\" cannot be reached: this node has no usable credentials for %s",
                               bck_text(bck, text), provider_name(bck->provider));
        if (b == NULL && bck->provider != PROVIDER_AIS && config_has_backend(r->snap->config, str_of(provider_name(bck->provider))))
                return err_new(ERR_REMOTE_BUCKET_NOT_FOUND, "remote bucket \"%s\" does not exist in the cluster (the cloud was not asked)",
                               bck_text(bck, text));
        if (b == NULL && bck_is_remote(bck))
                return err_new(ERR_REMOTE_BUCKET_NOT_FOUND,
                               "remote bucket \"%s\" does not exist (backend is not configured)",
                               bck_text(bck, text));
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist",
                               bck_text(bck, text));
        bool was_front = f != NULL;
        f = NULL;
        if (b->props.backend_bck.name[0] != '\0' && !r->itself) {
                TRY(find_front(r, b, &f));
                b = &f->view;
        }
        if (ret == &r->bucket && (f != NULL || was_front)) {
                r->bck = b->bck;
                r->front = f;
        }
        *ret = b;
        return NULL;
}

/* api/request/redirect.c: requests for objects go to the target that owns the key: by a redirect,
 * signed (redirect_sign.h).
 *
 * A process that owns the key answers. One that does not sends the client on, at most SIGN_HOPS_MAX
 * times in a row: the map may change under way. A process that is no proxy takes changes only from
 * redirects; reads it takes from anybody. */
#include "api/request/redirect.h"

#include <stdio.h>

#include "api/request/address.h"
#include "api/request/author.h"
#include "api/request/placement.h"
#include "api/request/redirect_sign.h"
#include "api/request/request.h"
#include "api/request/tokens.h"
#include "api/state.h"
#include "flow/flow.h"
#include "flow/read/alone.h"
#include "flow/read/heat.h"
#include "flow/read/route.h"
#include "flow/replica/choice.h"
#include "net/load.h"
#include "os/clock.h"
#include "os/date.h"

#define SENDER_WAIT_NS (2 * NS_PER_SEC) /* for the state that the sender of a request knew */
#define KEY_POLL_NS (20 * NS_PER_MS)
#define KEY_WAITERS_MAX 64u /* anybody can claim a new key */

/* ---- whose is it ---- */

static bool is_read(const struct http_req *rq)
{
        return rq->method == HTTP_GET || rq->method == HTTP_HEAD;
}

static bool is_this(const struct snapshot *s, const struct cluster_node *target)
{
        return s->target != NULL && strcmp(s->target->id, target->id) == 0;
}

static bool is_marked(const struct http_req *rq)
{
        return api__query_has(rq->query, "pid") && api__query_has(rq->query, "utm");
}

uint64_t api__route_may(const struct api_req *r)
{
        return api__tokens_asked(r->api->tokens, r->snap) ? r->asked : 0;
}

void api__route(struct api *a, const struct snapshot *s, const struct http_req *rq, uint64_t digest,
                const struct cluster_node *named, struct route *ret)
{
        struct sign_claims c = { .hops = 0 };
        enum sign_result sign = api__sign_of(a, s, rq, &c);
        *ret = (struct route){ .kind = ROUTE_HERE, .hops = c.hops, .smap_version = c.smap_version, .index = c.index };
        bool direct = s->proxy == NULL && !is_read(rq); /* a change, to what is no proxy */
        if (s->proxy == NULL && s->target == NULL) { /* this node was removed from the cluster, and is about to stop */
                ret->kind = ROUTE_LOST;
        } else if (sign == SIGN_BAD) { /* NOLINT(bugprone-branch-clone): the order counts */
                ret->kind = ROUTE_FORBIDDEN;
        } else if (sign == SIGN_RETRY) {
                ret->kind = ROUTE_RETRY;
        } else if (direct && !is_marked(rq)) {
                ret->kind = ROUTE_UNMARKED;
        } else if (direct && sign != SIGN_GOOD && s->key_count > 0) {
                ret->kind = ROUTE_FORBIDDEN;
        } else if (named != NULL ? !is_this(s, named) : !snapshot_owns(s, digest)) {
                ret->owner = named != NULL ? named : snapshot_owner_of(s, digest);
                /* A node that no primary has told the time yet would sign a redirect that has expired. */
                bool can_sign = cluster_time_ns(a->node->cluster) != 0;
                ret->kind = ret->owner == NULL || ret->hops >= SIGN_HOPS_MAX || !can_sign ? ROUTE_LOST : ROUTE_AWAY;
        }
}

/* ---- the answer ---- */

/* What a redirect adds to the query. */
static bool is_mark(struct str key)
{
        static const char *const marks[] = { "pid", "utm", "may", "who", "vpams", "x", "u" };
        for (size_t i = 0; i < ARRAY_LEN(marks); i++)
                if (str_eq(key, str_of(marks[i])))
                        return true;
        return false;
}

const char *api__own_id(const struct snapshot *s)
{
        return s->proxy != NULL ? s->proxy->id : s->target != NULL ? s->target->id : s->member_id;
}

static void add_query(const struct snapshot *s, const struct redirect *d, struct buf *url)
{
        char utm[16], may[16];
        if (d->parameter != NULL)
                buf_printf(url, "%s&", d->parameter);
        if (d->marked) {
                buf_adds(url, d->query);
                return;
        }
        struct str rest = d->query, key, value;
        for (const char *pair = rest.p; http_query_next(&rest, &key, &value); pair = rest.p) {
                while (pair < key.p)
                        pair++; /* empty items */
                if (is_mark(key))
                        continue;
                const char *end = key.p + key.n;
                if (value.p != NULL && value.p + value.n > end)
                        end = value.p + value.n;
                buf_add(url, pair, (size_t)(end - pair));
                buf_addc(url, '&');
        }
        buf_printf(url, "pid=%s&utm=%s", api__own_id(s),
                   str_base36((uint64_t)date_now_ns(), utm));
        if (d->may != 0)
                buf_printf(url, "&may=%s", str_base36(d->may, may));
        if (d->may != 0 && d->user.n > 0) {
                buf_adds(url, STR("&who="));
                buf_add_percent(url, d->user, false);
        }
}

static const char *html_escape(char c)
{
        switch (c) {
        case '&':
                return "&amp;";
        case '<':
                return "&lt;";
        case '>':
                return "&gt;";
        case '"':
                return "&#34;";
        case '\'':
                return "&#39;";
        default:
                return NULL;
        }
}

/* The link of the wire's tiny page, for clients that show it. */
static struct str link_page(struct arena *a, struct str url)
{
        static const char before[] = "<a href=\"", after[] = "\">Moved Permanently</a>.\n\n";
        /* "&#39;" is the longest, with room */
        size_t max = sizeof(before) + sizeof(after) + url.n * 6;
        char *p = arena_alloc(a, max), *to = p;
        if (p == NULL)
                return STR_NONE;
        memcpy(to, before, sizeof(before) - 1);
        to += sizeof(before) - 1;
        for (size_t i = 0; i < url.n; i++) {
                char c = url.p[i];
                const char *e = html_escape(c);
                if (e == NULL) {
                        *to++ = c;
                        continue;
                }
                size_t n = strlen(e);
                memcpy(to, e, n);
                to += n;
        }
        memcpy(to, after, sizeof(after) - 1);
        return (struct str){ p, (size_t)(to - p) + sizeof(after) - 1 };
}

static bool add_url(struct api *a, const struct snapshot *s, const struct http_req *rq, const struct redirect *d, struct buf *h)
{
        buf_adds(h, d->node != NULL ? api__node_url(a, s, rq, d->node) : d->base);
        buf_adds(h, d->path);
        buf_addc(h, '?');
        size_t query_at = h->n;
        add_query(s, d, h);
        struct sign_request sr = {
                .method = rq->method, .path = d->path, .length = rq->body_length, .target = d->target
        };
        return api__sign_add(s, &sr, d->hops, cluster_time_ns(a->node->cluster), h, query_at);
}

bool api__redirect(struct api *a, const struct snapshot *s, struct http_req *rq, struct http_resp *rs,
                   const struct redirect *d)
{
        struct buf *h = &rs->head; /* the line is written where it will be sent from */
        size_t start = h->n;
        buf_adds(h, STR("Location: "));
        size_t url_at = h->n;
        if (!add_url(a, s, rq, d, h)) {
                h->n = start;
                return false;
        }
        struct str page = STR_NONE;
        if (rq->method == HTTP_GET)
                page = link_page(rq->arena, (struct str){ h->p + url_at, h->n - url_at });
        buf_adds(h, STR("\r\n"));
        if (is_read(rq)) /* nobody may keep a redirect that soon leads nowhere */
                buf_adds(h, STR("Content-Type: text/html; charset=utf-8\r\nCache-Control: no-store\r\n"));
        http_resp_status(rs, rq->method == HTTP_GET && !d->with_body ? 301 : 307);
        http_resp_mem(rs, page, NULL, NULL);
        return true;
}

/* ---- hot objects ---- */

/* Archive members, transformations and the like are the owner's work. A browser loses its origin at a second redirect. */
static bool is_plain_get(const struct http_req *rq)
{
        struct str rest = rq->query, key, value;
        while (http_query_next(&rest, &key, &value))
                if (!is_mark(key) && !str_eq(key, STR("provider")) && !str_eq(key, STR("namespace")) && !str_eq(key, STR(ROUTE_HOT_KEY)))
                        return false;
        return rq->body_length == 0 && http_req_header(rq, STR("Origin")).p == NULL;
}

static unsigned hops_left(unsigned hops)
{
        return hops < SIGN_HOPS_MAX ? SIGN_HOPS_MAX - hops : 0;
}

void api__route_hot(struct api *a, const struct snapshot *s, const struct http_req *rq, uint64_t digest, struct route *w)
{
        if (rq->method != HTTP_GET || !flow_can_spread(s) || (w->kind != ROUTE_HERE && w->kind != ROUTE_AWAY))
                return;
        bool has_mark = api__query_has(rq->query, ROUTE_HOT_KEY);
        struct heat heat = flow_heat_of(a->node, digest, rq->start_ns);
        const struct read_facts facts = { .is_elsewhere = w->kind == ROUTE_AWAY,
                                          .needs_owner =
                                                  (has_mark || heat.hot) && !is_plain_get(rq),
                                          .was_spread =
                                                  has_mark && s->target != NULL &&
                                                  api__sign_number(rq->query, ROUTE_HOT_KEY) != 0,
                                          .hops_left = hops_left(w->hops),
                                          .length = heat.length,
                                          .is_hot = heat.hot && !has_mark };
        enum read_route route = flow_read_route(&facts);
        if (route == READ_HERE)
                w->kind = ROUTE_HERE;
        const struct cluster_node *next =
                route == READ_TO_NEXT_TARGET ? flow_heat_next_target(a->node, s, digest) : NULL;
        if (next == NULL)
                return;
        w->kind = ROUTE_AWAY;
        w->owner = next;
        w->spread = true;
}

void api__count_heat(struct api *a, const struct snapshot *s, const struct http_req *rq, const struct bucket *b,
                     struct str name, uint64_t length, uint64_t size)
{
        if (!flow_can_spread(s) || rq->method != HTTP_GET)
                return;
        struct str range = http_req_header(rq, STR("Range"));
        struct heat_read read = { snapshot_digest(b, name),
                                  range.n > 0 ? hash_xxh3(range.p, range.n) : api__sign_number(rq->query, "partNumber"), length, size };
        flow_heat_count(a->node, &read, rq->start_ns);
}

/* ---- on a worker ---- */

/* wire: where the decoded path has one of these, path and query are written anew, the parameters
 * sorted. */
static bool must_rewrite(const struct api_req *r)
{
        for (size_t i = 0; i < r->object.n; i++)
                if (strchr("%?# +", r->object.p[i]) != NULL && r->object.p[i] != '\0')
                        return true;
        return false;
}

static int by_key(const void *a, const void *b)
{
        const struct api_param *x = a, *y = b;
        int c = str_cmp(x->key, y->key);
        if (c == 0) /* in the order in which they came */
                c = x < y ? -1 : x > y;
        return c;
}

/* Path and query, encoded anew from what was understood; easy URLs become what they stand for. */
static struct err *rewrite(struct api_req *r, struct redirect *d)
{
        char utm[16], may[16];
        struct api_param *list = arena_alloc(r->arena, (r->nparams + 4) * sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        unsigned n = 0;
        for (unsigned i = 0; i < r->nparams; i++)
                if (!is_mark(r->params[i].key))
                        list[n++] = r->params[i];
        list[n++] = (struct api_param){ STR("pid"), str_of(api__own_id(r->snap)) };
        list[n++] = (struct api_param){ STR("utm"),
                                        str_arena(r->arena, str_of(str_base36((uint64_t)date_now_ns(), utm))) };
        if (d->may != 0)
                list[n++] = (struct api_param){ STR("may"), str_of(str_base36(d->may, may)) };
        if (d->may != 0 && d->user.n > 0)
                list[n++] = (struct api_param){ STR("who"), d->user };
        qsort(list, n, sizeof(*list), by_key);
        AUTO_BUF struct buf b = BUF_INIT;
        buf_adds(&b, STR("/v1/objects/"));
        buf_adds(&b, str_percent_encode(r->arena, r->items[1], false));
        buf_addc(&b, '/');
        buf_adds(&b, str_percent_encode(r->arena, r->object, true));
        size_t path_n = b.n;
        for (unsigned i = 0; i < n; i++) {
                if (i > 0)
                        buf_addc(&b, '&');
                buf_adds(&b, str_percent_encode(r->arena, list[i].key, false));
                buf_addc(&b, '=');
                buf_adds(&b, str_percent_encode(r->arena, list[i].value, false));
        }
        TRY(buf_err(&b));
        struct str all = str_arena(r->arena, buf_str(&b));
        if (all.p == NULL)
                return err_static(ERR_NO_MEMORY);
        d->path = (struct str){ all.p, path_n };
        d->query = str_skip(all, path_n);
        d->marked = true;
        return NULL;
}

static struct err *describe(struct api_req *r, const struct cluster_node *owner, unsigned hops, const char *parameter,
                            struct redirect *ret)
{
        struct redirect d = { .node = owner,
                              .target = owner->id,
                              .parameter = parameter,
                              .path = r->rq->path,
                              .query = r->rq->query,
                              .hops = hops + 1,
                              .may = api__route_may(r),
                              .user = api__asker(r) };
        if (r->outer != NULL && api__is_forwarded(r->rq)) /* the page returns to the gateway */
                d.node = NULL;
        if (must_rewrite(r) || !str_starts(r->rq->path, STR("/v1/objects/")))
                TRY(rewrite(r, &d));
        *ret = d;
        return NULL;
}

struct err *api__signed_url(struct api_req *r, const struct cluster_node *target, const char *parameter, struct buf *url)
{
        struct redirect d;
        TRY(describe(r, target, 0, parameter, &d));
        return add_url(r->api, r->snap, r->rq, &d, url) ? buf_err(url) : err_static(ERR_URI_TOO_LONG);
}

static struct err *redirect_to(struct api_req *r, const struct cluster_node *owner, unsigned hops, const char *parameter)
{
        struct redirect d;
        TRY(describe(r, owner, hops, parameter, &d));
        if (!api__redirect(r->api, r->snap, r->rq, r->rs, &d))
                return err_new(ERR_URI_TOO_LONG, "path and query are too long to be redirected");
        return NULL;
}

static bool is_target_down(const struct snapshot *s)
{
        for (unsigned i = 0; i < s->member_count; i++)
                if (!s->members[i].up && s->members[i].target[0] != '\0')
                        return true;
        return false;
}

/* Work that began at one target goes on there: append handles and upload ids name it. Null: the
 * owner's. One that can not be found may be at a target that is down: then it is not gone. */
static struct err *named_target(struct api_req *r, const struct cluster_node **ret)
{
        struct str upload = api_param(r, "uploadId"), handle = api_param(r, "append_handle");
        *ret = NULL;
        if (upload.n == 0 && handle.n == 0)
                return NULL;
        if (upload.n > 0)
                *ret = flow_upload_target(r->snap, r->bucket, r->object, upload);
        else
                TRY(flow_append_target(r->snap, r->bucket, r->object, handle, ret));
        if (*ret == NULL && is_target_down(r->snap))
                return err_new(ERR_UNAVAILABLE, "the target on which this operation began is not available");
        if (*ret == NULL && handle.n > 0)
                return err_new(ERR_NOT_FOUND, "append \"" STR_FMT "\" does not exist", STR_ARG(handle));
        return NULL;
}

struct err *api__target_of(struct api_req *r, const struct cluster_node **ret)
{
        TRY(named_target(r, ret));
        if (*ret == NULL)
                *ret = snapshot_owner_of(r->snap, snapshot_digest(r->bucket, r->object));
        return NULL;
}

bool api__any_holder_answers(const struct api_req *r)
{
        for (unsigned i = 0; i < r->nparams; i++) {
                struct str key = r->params[i].key;
                if (!is_mark(key) && !str_eq(key, STR("provider")) && !str_eq(key, STR("namespace")) && !str_eq(key, STR("props")) &&
                    !str_eq(key, STR(ROUTE_HOT_KEY)))
                        return false;
        }
        return is_read(r->rq) && r->rq->body_length == 0 && str_eq(r->items[0], STR("objects")) && flow_holders_answer(r->snap, r->bucket);
}

/* A client that asks for a plan reads at any target, and returns to the owner if that fails. */
bool api__may_pass_on(struct api *a, const struct http_req *rq, uint64_t length)
{
        return length >= (uint64_t)NET_LONG_BODY && flow_is_busy(a->node) && http_req_header(rq, STR("Orlop-Plan")).p != NULL &&
               !api__query_has(rq->query, ROUTE_HOT_KEY);
}

bool api__pass_on(struct api_req *r, const struct obj_meta *version, uint64_t length)
{
        struct sign_claims c = { .hops = 0 };
        if (!api__may_pass_on(r->api, r->rq, length) || r->relay != RELAY_NEVER || r->relayed ||
            r->internal)
                return false;
        (void)api__sign_of(r->api, r->snap, r->rq, &c); /* it was checked by the route */
        const struct read_facts facts = { .needs_owner = !is_plain_get(r->rq) ||
                                                         !api__any_holder_answers(r),
                                          .hops_left = hops_left(c.hops),
                                          .length = length,
                                          .is_busy = true,
                                          .is_rebalancing = r->snap->earlier_count > 0,
                                          .is_sliced = version->layout != 0 };
        if (flow_read_route(&facts) != READ_TO_IDLE_HOLDER)
                return false;
        const struct cluster_member *m = flow_less_busy_holder(r->node, r->snap, r->bucket, snapshot_digest(r->bucket, r->object));
        const struct cluster_node *holder = m != NULL ? snapshot_node(r->snap, str_of(m->target)) : NULL;
        if (holder == NULL)
                return false;
        AUTO_ERR struct err *e = redirect_to(r, holder, c.hops, ROUTE_HOT);
        return e == NULL;
}

/* The node that has relayed the request finds the right target itself. */
static struct err *check_relayed(struct api_req *r)
{
        const struct cluster_node *target;
        if (r->snap->target != NULL && api__any_holder_answers(r))
                return NULL;
        TRY(api__target_of(r, &target));
        return target != NULL && is_this(r->snap, target) ? NULL : err_static(ERR_NOT_OWNER);
}

static struct err *refusal(struct api_req *r, enum route_kind kind)
{
        char text[192];
        if (kind == ROUTE_UNMARKED)
                return err_new(ERR_INVALID, "t[%s]: " STR_FMT "(obj) is expected to be redirected", r->snap->target->id,
                               STR_ARG(r->rq->head->method_text));
        if (kind == ROUTE_FORBIDDEN)
                return err_new(ERR_DIRECT_ACCESS, "direct target access denied");
        if (kind == ROUTE_RETRY)
                return err_new(ERR_UNAVAILABLE, SIGN_RETRY_TEXT);
        if (api_self(r) == NULL)
                return err_new(ERR_UNAVAILABLE, "this node was removed from the cluster");
        if (cluster_time_ns(r->node->cluster) == 0)
                return err_new(ERR_UNAVAILABLE, "this node has not reached a primary since it started");
        return err_new(ERR_UNAVAILABLE, "%s/" STR_FMT ": no target of the cluster owns it at the moment",
                       bck_text(&r->bucket->bck, text), STR_ARG(r->object));
}

/* Its sender may know a newer map, or a bucket that was made just now. What does not come in time
 * is not needed to answer rightly: ownership is settled by epochs. */
static void catch_up(struct api_req *r, const struct route *w)
{
        int64_t deadline = clock_mono_ns() + SENDER_WAIT_NS;
        if (w->index > r->snap->index)
                err_free(api__wait_index(r->api, w->index, deadline));
        if (w->smap_version > r->snap->smap_version)
                err_free(cluster_wait_smap(r->node->cluster, w->smap_version, deadline));
        api__repin(r);
}

/* A new key comes with the cluster metadata, and a new pepper with the next heartbeat. */
static enum sign_result await_key(struct api_req *r, struct sign_claims *c)
{
        static atomic_uint waiters;
        enum sign_result sign = api__sign_of(r->api, r->snap, r->rq, c);
        if (!c->key_awaited)
                return sign;
        int64_t end = atomic_fetch_add(&waiters, 1) < KEY_WAITERS_MAX ? clock_mono_ns() + SENDER_WAIT_NS : 0;
        while (c->key_awaited && clock_mono_ns() < end) {
                clock_sleep_ns(KEY_POLL_NS);
                api__repin(r);
                sign = api__sign_of(r->api, r->snap, r->rq, c);
        }
        atomic_fetch_sub(&waiters, 1);
        return sign;
}

void api__route_sender(struct api_req *r)
{
        struct sign_claims c = { .hops = 0 };
        if (await_key(r, &c) != SIGN_GOOD)
                return; /* judged with the object, when it is known */
        r->map = MIN(r->map, c.smap_version);
        struct route w = { .smap_version = c.smap_version, .index = c.index };
        if (route_is_ahead(&w, r->snap))
                catch_up(r, &w);
}

static struct err *route_object(struct api_req *r, bool to_owner, bool *ret_done)
{
        const struct cluster_node *named;
        struct route w;
        if (api_param(r, ROUTE_SLICE_KEY).p != NULL) {
                enum sign_result sign = api__sign_of(r->api, r->snap, r->rq, &(struct sign_claims){ .hops = 0 });
                *ret_done = false;
                return sign == SIGN_GOOD && r->rq->method == HTTP_GET ? NULL : refusal(r, sign == SIGN_RETRY ? ROUTE_RETRY : ROUTE_FORBIDDEN);
        }
        TRY(named_target(r, &named));
        uint64_t digest = snapshot_digest(r->bucket, r->object);
        api__route(r->api, r->snap, r->rq, digest, named, &w);
        if (!to_owner)
                api__route_hot(r->api, r->snap, r->rq, digest, &w);
        *ret_done = w.kind == ROUTE_AWAY;
        switch (w.kind) {
        case ROUTE_HERE:
                return NULL;
        case ROUTE_AWAY:
                if (!to_owner && is_plain_get(r->rq))
                        api__count_heat(r->api, r->snap, r->rq, r->bucket, r->object, 0, 0);
                return redirect_to(r, w.owner, w.hops, w.spread ? ROUTE_HOT : NULL);
        case ROUTE_UNMARKED:
        case ROUTE_FORBIDDEN:
        case ROUTE_RETRY:
        case ROUTE_LOST:
                break;
        }
        return refusal(r, w.kind);
}

struct err *api__route_object(struct api_req *r, bool *ret_done)
{
        if (r->relayed)
                return check_relayed(r);
        return route_object(r, r->internal || !str_eq(r->items[0], STR("objects")), ret_done);
}

static struct err *api__route_again(struct api_req *r, struct err *e)
{
        bool done = false;
        api__repin(r);
        http_resp_reset(r->rs);
        r->bucket = snapshot_bucket(r->snap, &r->bck);
        if (r->bucket == NULL)
                return err_recode(e, ERR_UNAVAILABLE, "the bucket is being deleted");
        struct err *e2 = route_object(r, true, &done);
        if (e2 != NULL || done) {
                err_free(e);
                return e2;
        }
        return err_recode(e, ERR_UNAVAILABLE, "ownership is changing");
}

/* ---- before a body ---- */

struct err *api__core_outcome(struct api_req *r, struct err *e)
{
        if (err_code(e) != ERR_NOT_OWNER || r->object.n == 0 || r->relayed)
                return e;
        return r->relay == RELAY_NEVER ? api__route_again(r, e) : err_recode(e, ERR_UNAVAILABLE, "ownership is changing");
}

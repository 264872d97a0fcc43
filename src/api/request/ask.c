/* api/request/ask.c: see ask.h.
 *
 * Passing on: the headers that mean something to the answer go along, the body is what was read
 * already or is read now (control messages: bounded). A short answer is taken whole; of a long one
 * (logs) the head is passed back and the body streams. Failure: a call that certainly did nothing
 * is made again until the deadline; one whose outcome is not known is an error, which the client
 * may judge. */
#define LOG_FOLDER "api"
#include "api/request/ask.h"

#include <limits.h>

#include "api/request/author.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "base/log_limit.h"
#include "net/rpc.h"
#include "os/backoff.h"
#include "os/clock.h"

#define ELECTION_NS (8 * NS_PER_SEC) /* how long a request waits for a leader */
#define SUCCESSOR_NS (2 * NS_PER_SEC)
#define AGAIN_NS (50 * NS_PER_MS)
#define LONELY_NS (3 * NS_PER_SEC)   /* so long after the end of its lease a node does not hope for one any more */
#define NO_PRIMARY "the primary does not respond"
#define ASK_NS (5 * NS_PER_SEC)     /* one of several questions */
#define VISIBLE_NS (5 * NS_PER_SEC) /* until a change that the leader made is here too */
#define ANSWER_MAX ((size_t)1 << 20)

/* ---- the side that asks ---- */

bool api__is_own(const struct api_req *r, const struct cluster_node *n)
{
        return strcmp(n->member, r->snap->member_id) == 0;
}

bool api__goes_along(struct str name)
{
        /* who asks is judged there again */
        static const char *const names[] = {
                "Accept",        "Content-Type",         "Range",
                "Authorization", "X-Amz-Security-Token", "User-Agent",
                "Referer",       "Orlop-Edit",           "Idempotency-Key"
        };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq_nocase(name, str_of(names[i])))
                        return true;
        return (name.n > 4 && str_starts_nocase(name, STR("Ais-"))) || str_starts_nocase(name, STR("If-")) ||
               str_starts_nocase(name, STR("X-Amz-Meta-"));
}

static bool comes_back(struct str name)
{
        static const char *const own[] = { "Content-Length", "Transfer-Encoding", "Connection", "Keep-Alive", "Date" };
        static const char *const for_clients[] = { "Orlop-Copied-Bytes", "Orlop-Copy-Lost", "Orlop-Data-Id", "Orlop-Edit",
                                                   "Orlop-Replication-Status", "Orlop-Cached" };
        for (size_t i = 0; i < ARRAY_LEN(for_clients); i++)
                if (str_eq_nocase(name, str_of(for_clients[i])))
                        return true;
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return false;
        return name.n < 6 || !str_eq_nocase((struct str){ name.p, 6 }, STR("Orlop-"));
}

static void copy_headers(const struct http_head *h, struct buf *out)
{
        for (unsigned i = 0; i < h->nheaders; i++)
                if (api__goes_along(h->headers[i].name))
                        buf_printf(out, STR_FMT ": " STR_FMT "\r\n", STR_ARG(h->headers[i].name),
                                   STR_ARG(h->headers[i].value));
}

void api__add_client(const struct api_req *r, struct buf *head)
{
        bool secure = r->by_gateway ? str_eq(http_req_header(r->rq, STR("Orlop-Secure")), STR("true")) : r->rq->secure;
        buf_printf(head, "Orlop-From: " STR_FMT "\r\nOrlop-Secure: %s\r\n", STR_ARG(api__asker_address(r)), secure ? "true" : "false");
}

/* The request's body, as it was read for the envelope or is read now. */
static struct err *whole_body(struct api_req *r, struct str *ret)
{
        if (r->body.p == NULL && r->rq->body_length != 0)
                TRY(http_req_read_all(r->rq, CONTROL_BODY_MAX, &r->body));
        *ret = r->body;
        return NULL;
}

static struct err *stream_next(void *arg, struct buf *out, bool *ret_end)
{
        size_t n;
        char *p = buf_reserve(out, API_RELAY_STEP);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(http_reply_read(arg, p, API_RELAY_STEP, &n));
        out->n += n;
        *ret_end = n == 0;
        return NULL;
}

static void stream_end(void *arg)
{
        http_reply_close(arg);
}

struct err *api__take_answer(struct api_req *r, struct http_reply *reply, uint64_t *ret_index)
{
        uint64_t status = 0, index = 0;
        if (!str_u64(http_reply_header(reply, STR("Orlop-Status")), &status) || status < 200 || status > 599) {
                http_reply_close(reply);
                return err_new(ERR_MALFORMED, "a response has no status");
        }
        (void)str_u64(http_reply_header(reply, STR("Orlop-Index")), &index);
        *ret_index = index;
        return api__take_reply(r, (int)status, reply, false);
}

struct err *api__take_head(struct api_req *r, int status, const struct http_reply *reply)
{
        struct str name, value;
        http_resp_status(r->rs, status);
        for (unsigned i = 0; http_reply_header_at(reply, i, &name, &value); i++)
                if (comes_back(name)) {
                        struct str n = str_arena(r->arena, name);
                        if (n.p == NULL)
                                return err_static(ERR_NO_MEMORY);
                        http_resp_header(r->rs, n.p, value);
                }
        return NULL;
}

struct err *api__take_reply(struct api_req *r, int status, struct http_reply *reply, bool whole)
{
        AUTO_REPLY struct http_reply *own = reply;
        int64_t length = http_reply_length(reply);
        bool streams = !whole && (length < 0 || length > API_RELAY_WHOLE_MAX);
        if (streams && r->rq->method == HTTP_GET) /* a change has taken effect, and cannot be refused any more */
                TRY(api__reserve_held(r, API_RELAY_HELD));
        TRY(api__take_head(r, status, reply));
        if (r->rq->method == HTTP_HEAD) {
                http_resp_head_length(r->rs, MAX(length, 0));
                return NULL;
        }
        if (streams) {
                http_resp_gen(r->rs, stream_next, length, stream_end, own);
                own = NULL;
                return NULL;
        }
        AUTO_BUF struct buf b = BUF_INIT;
        struct err *e = http_reply_read_all(reply, (size_t)API_RELAY_WHOLE_MAX, &b);
        if (err_code(e) == ERR_CLOSED || err_code(e) == ERR_TIMEOUT) /* theirs, not the client's */
                return err_recode(e, ERR_UNAVAILABLE, "the other node's response was cut off");
        TRY(e);
        TRY(api__reserve_response(r, b.n));
        size_t n;
        char *p = buf_take(&b, &n);
        http_resp_mem(r->rs, (struct str){ p, n }, free, p);
        return NULL;
}

/* One call. *ret_answered: an error is the peer's own. */
static struct err *pass_on(struct api_req *r, const struct cluster_member *m, struct str target, bool *ret_answered,
                           uint64_t *ret_index)
{
        AUTO_BUF struct buf head = BUF_INIT;
        struct rpc_peer peer = cluster_peer_of(m);
        struct rpc_client *c = cluster_rpc(r->node->cluster);
        struct http_reply *reply;
        *ret_answered = false;
        if (c == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        api__add_client(r, &head);
        copy_headers(r->rq->head, &head);
        if (r->api->is_gateway)
                buf_adds(&head, STR("Orlop-Client: yes\r\n"));
        struct str path = str_printf(r->arena, "/api" STR_FMT, STR_ARG(target));
        /* A transformer may take minutes to start, and so may a restore or failback of many accounts. */
        bool slow = (r->nitems > 0 && str_eq(r->items[0], STR("etl"))) ||
                    str_eq(r->env.action, STR("restore-state")) ||
                    str_eq(r->env.action, STR("failback"));
        int64_t patience_ns = slow ? 30 * API_CALL_NS : API_CALL_NS;
        struct rpc_request rq = { .method = http_method_name(r->rq->method),
                                  .target = path,
                                  .at_most_once = r->rq->method != HTTP_GET && r->rq->method != HTTP_HEAD,
                                  .deadline_ns = clock_mono_ns() + patience_ns,
                                  .idle_timeout_ns = patience_ns,
                                  .ret_answered = ret_answered };
        if (path.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(whole_body(r, &rq.body));
        TRY(buf_err(&head));
        rq.head = buf_str(&head);
        TRY(rpc_send(c, &peer, &rq, &reply));
        *ret_answered = true;
        if (http_reply_header(reply, STR("Orlop-Not-Owner")).p == NULL)
                return api__take_answer(r, reply, ret_index);
        http_reply_close(reply);
        return err_static(ERR_NOT_OWNER);
}

static struct str own_target(const struct api_req *r)
{
        return str_skip(r->rq->head->target, r->by_gateway ? strlen("/api") : 0);
}

bool api__did_nothing(enum err_code code, bool answered)
{
        if (answered)
                return code == ERR_NOT_OWNER || code == ERR_NOT_PRIMARY || code == ERR_STARTING;
        /* refused, unreachable, somebody else by now */
        return code == ERR_IO || code == ERR_FOREIGN;
}

static bool has_new_map(const struct api_req *r)
{
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(r->node->cluster);
        return now->smap_version != r->snap->smap_version;
}

struct err *api__refresh(struct api_req *r)
{
        uint64_t bid = r->bucket != NULL ? r->bucket->bid : 0;
        char text[192];
        api__repin(r);
        if (bid == 0)
                return NULL;
        TRY(api_find_bucket(r, &r->bck, &r->bucket));
        if (r->bucket->bid != bid)
                return err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" was replaced during the request", bck_text(&r->bck, text));
        return NULL;
}

struct err *api__do_at(struct api_req *r, api_attempt_fn *attempt, void *arg, const char *nobody)
{
        int64_t began = clock_mono_ns();
        struct backoff retry = { .first_ns = AGAIN_NS, .deadline_ns = began + ELECTION_NS };
        for (bool extended = false;;) {
                bool again = false;
                struct err *e = attempt(arg, &again);
                if (e == NULL || !again)
                        return e;
                /* Waiting for a silent node can take all the time, and its successor must still be tried. */
                if (!extended && has_new_map(r)) {
                        retry.deadline_ns = MAX(retry.deadline_ns, clock_mono_ns() + SUCCESSOR_NS);
                        extended = clock_mono_ns() > began + ELECTION_NS;
                }
                if (!backoff_retry(&retry, &e))
                        return err_recode(e, ERR_UNAVAILABLE, "%s", nobody);
                http_resp_reset(r->rs);
                TRY(api__refresh(r));
        }
}

void api__wait_change(struct api_req *r, uint64_t index)
{
        if (index > r->snap->index && r->api->is_gateway) /* nobody tells it */
                err_free(cluster_sync(r->node->cluster, clock_mono_ns() + VISIBLE_NS));
        if (index > 0)
                log_err_limited(LOG_WARN, LOG_FOLDER,
                                api__wait_index(r->api, index, clock_mono_ns() + VISIBLE_NS),
                                "forward the change to the primary");
}

struct asking_primary {
        struct api_req *r;
        bool done;
};

static struct err *ask_primary(void *arg, bool *ret_again)
{
        struct asking_primary *a = arg;
        struct api_req *r = a->r;
        struct cluster *c = r->node->cluster;
        const struct cluster_member *m = cluster_leader(r->snap);
        bool answered = true;
        uint64_t index = 0;
        struct err *e = err_static(ERR_NOT_PRIMARY);
        if (cluster_is_leader(c))
                return NULL;
        if (m != NULL && strcmp(m->id, r->snap->member_id) != 0)
                e = pass_on(r, m, own_target(r), &answered, &index);
        if (e == NULL) {
                api__wait_change(r, index);
                a->done = true;
                return NULL;
        }
        http_resp_reset(r->rs);
        if (!api__did_nothing(err_code(e), answered))
                return err_recode(e, ERR_UNAVAILABLE,
                                  "the primary did not respond: the change may or may not have taken effect");
        if (!cluster_has_lease(c, clock_mono_ns() - LONELY_NS))
                return err_recode(e, ERR_UNAVAILABLE, NO_PRIMARY);
        *ret_again = true;
        return e;
}

struct err *api__relay_primary(struct api_req *r, bool *ret_done)
{
        struct asking_primary a = { .r = r };
        *ret_done = false;
        if (r->internal && !cluster_is_leader(r->node->cluster))
                return err_new(ERR_NOT_PRIMARY, "this node is not the primary");
        TRY(api__do_at(r, ask_primary, &a, NO_PRIMARY));
        *ret_done = a.done;
        return NULL;
}

struct err *api__relay_again(struct api_req *r, struct err *e)
{
        bool done = false;
        if (r->internal) /* the node that was asked first knows where to go on */
                return e;
        http_resp_reset(r->rs);
        struct err *e2 = api__relay_primary(r, &done);
        if (e2 != NULL || done) {
                err_free(e);
                return e2;
        }
        return err_recode(e, ERR_UNAVAILABLE, "the primary is changing");
}

struct err *api__relay_member(struct api_req *r, const struct cluster_member *m, struct str target)
{
        bool answered;
        uint64_t index;
        struct err *e = pass_on(r, m, target, &answered, &index);
        if (e == NULL || answered)
                return e;
        static const struct api_error_row bad_gateway = { 502, "", "InternalError" };
        api__reply_err_as(r,
                          err_wrap(e, "node %s did not respond, but may have received the request",
                                   m->target[0] != '\0' ? m->target : m->id),
                          &bad_gateway);
        return NULL;
}

/* *ret_lost: a change may or may not take effect. */
static struct err *attempt_at(struct api_req *r, const struct cluster_member *m, bool *ret_again, bool *ret_lost)
{
        bool answered;
        uint64_t index = 0;
        struct str target = str_printf(r->arena, STR_FMT "?" STR_FMT, STR_ARG(r->rq->path), STR_ARG(r->rq->query));
        if (target.p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = pass_on(r, m, target, &answered, &index);
        bool lost = !answered && (err_code(e) == ERR_CLOSED || err_code(e) == ERR_TIMEOUT);
        *ret_again = api__did_nothing(err_code(e), answered) || (lost && (r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD));
        *ret_lost = lost && !*ret_again;
        if (e == NULL && r->api->is_gateway && r->rq->method != HTTP_GET && r->rq->method != HTTP_HEAD)
                api__wait_change(r, index);
        return e;
}

struct err *api__relay_client(struct api_req *r, const struct cluster_member *m, bool *ret_again)
{
        bool lost = false;
        struct err *e = attempt_at(r, m, ret_again, &lost);
        return lost ? err_recode(e, ERR_UNAVAILABLE, "proxy %s does not respond, and the change may or may not take effect", m->proxy) : e;
}

struct err *api__relay_owner(struct api_req *r, const struct cluster_member *m, bool *ret_again)
{
        bool lost = false;
        struct err *e = attempt_at(r, m, ret_again, &lost);
        if (!lost)
                return e;
        return err_recode(e, ERR_UNAVAILABLE, "target %s does not respond, and the change may or may not take effect", m->target);
}

/* ---- the same question to several ---- */

static struct err *prepare_ask(struct api_req *r, const char *method, struct str path, struct str body,
                               const struct cluster_node *n, struct rpc_fan *ret)
{
        const struct cluster_member *m = snapshot_member(r->snap, str_of(n->member));
        if (m == NULL)
                return err_new(ERR_UNAVAILABLE, "node %s is not a member of the cluster", n->id);
        static const char lines[] = "Ais-Node-Id: %s\r\nOrlop-Plain: yes\r\nContent-Type: application/json\r\n";
        struct str head = str_printf(r->arena, lines, n->id);
        if (head.p == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret = (struct rpc_fan){ .peer = cluster_peer_of(m),
                                 .rq = { .method = method, .target = path, .head = head, .body = body } };
        return NULL;
}

struct err *api__ask(struct api_req *r, const char *method, struct str target, struct str body, struct api_ask *list,
                     unsigned n)
{
        struct rpc_client *c = cluster_rpc(r->node->cluster);
        struct rpc_fan *calls = arena_alloc(r->arena, (n + 1) * sizeof(*calls));
        struct str path = str_printf(r->arena, "/api" STR_FMT, STR_ARG(target));
        struct err *first = NULL;
        if (n == 0)
                return NULL;
        if (c == NULL)
                return err_new(ERR_UNAVAILABLE, "this node has no cluster port");
        if (calls == NULL || path.p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++)
                TRY(prepare_ask(r, method, path, body, list[i].node, &calls[i]));
        rpc_fanout(c, calls, n, clock_mono_ns() + ASK_NS);
        for (unsigned i = 0; i < n; i++) {
                struct err *e = calls[i].err;
                list[i].answer = str_arena(r->arena, str_trim(buf_str(&calls[i].body)));
                if (e == NULL && calls[i].body.n > 0 && list[i].answer.p == NULL)
                        e = err_static(ERR_NO_MEMORY);
                buf_fini(&calls[i].body);
                if (first == NULL)
                        first = e;
                else
                        err_free(e);
        }
        if (first == NULL || err_code(first) == ERR_INVALID)
                return first;
        if (r->api->is_gateway && (first->code == ERR_REMOTE_BUCKET_NOT_FOUND || first->code == ERR_FORBIDDEN)) /* bucket_find.c */
                return first;
        return err_recode(first, ERR_UNAVAILABLE, "a node does not respond");
}

struct err *api__other_members(struct api_req *r, struct api_ask **ret, unsigned *ret_n)
{
        struct api_ask *list = arena_alloc(r->arena, (r->snap->member_count + 1) * sizeof(*list));
        unsigned n = 0;
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < r->snap->member_count; i++) {
                const struct cluster_member *m = &r->snap->members[i];
                const struct cluster_node *node = snapshot_node(r->snap, str_of(m->proxy[0] ? m->proxy : m->target));
                if (m->up && node != NULL && !api__is_own(r, node))
                        list[n++] = (struct api_ask){ .node = node };
        }
        *ret = list;
        *ret_n = n;
        return NULL;
}

struct err *api__ask_members(struct api_req *r, const char *method, struct str target, struct str body)
{
        struct api_ask *list;
        unsigned n;
        TRY(api__other_members(r, &list, &n));
        return api__ask(r, method, target, body, list, n);
}

/* ---- the side that answers ---- */

/* longer than a lease: who has not answered by then serves nothing */
#define SPREAD_NS (2 * NS_PER_SEC)

void api__buckets_spread(struct api_req *r)
{
        cluster_spread(r->node->cluster, clock_mono_ns() + SPREAD_NS);
}

/* The other nodes of a kind, and what they say to `what`. */
struct err *api__ask_others(struct api_req *r, bool targets, const char *what, struct api_ask **ret,
                            unsigned *ret_n)
{
        struct api_ask *list = arena_alloc(r->arena, (r->snap->node_count + 1) * sizeof(*list));
        struct str target = str_printf(r->arena, "/v1/daemon?what=%s", what);
        unsigned n = 0;

        if (!list || !target.p)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < r->snap->node_count; i++) {
                const struct cluster_node *node = &r->snap->nodes[i];
                const struct cluster_member *m = snapshot_member(r->snap, str_of(node->member));

                if (node->target == targets && !api__is_own(r, node) && m && m->up)
                        list[n++] = (struct api_ask){ .node = node };
        }
        TRY(api__ask(r, "GET", target, STR_NONE, list, n));
        *ret = list;
        *ret_n = n;
        return NULL;
}

struct err *api__least_mountpaths(struct api_req *r, unsigned *ret)
{
        struct api_ask *targets;
        unsigned ntargets, least = UINT_MAX, own = 0;

        TRY(api__ask_others(r, true, "mountpaths", &targets, &ntargets));
        for (unsigned i = 0; i < ntargets; i++) {
                json_t *doc;

                TRY(json_parse(targets[i].answer, ANSWER_MAX, &doc));
                least = MIN(least, (unsigned)json_array_size(json_object_get(doc, "available")));
                json_decref(doc);
        }
        for (size_t i = 0; i < r->snap->mountpath_count; i++)
                own += r->snap->mountpaths[i].enabled;
        *ret = r->snap->target ? MIN(least, MAX(own, 1)) : least;
        return NULL;
}

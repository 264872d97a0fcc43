/* api/request/body.c: contents on their way from the client into the store.
 *
 * A handler looks at the head, begins what it has to begin, and returns; the server hands the body
 * over as it comes (http_req_receive), each piece on some worker, and the handler's second half
 * runs when all of it is there, or when it ended early. So an upload has a worker only while there
 * are bytes to work on. The request, its snapshot and its arena live until then.
 *
 * Once more than a few bytes have come, an upload may have a file, and keep a piece in the store
 * that is not full yet, and one more while a worker is at it. For files there is a share of the
 * descriptors (api_options.uploads), and the memory is reserved: more uploads than fit are refused
 * (OVERLOAD), and tried again by their clients. Before that it costs next to nothing, so clients
 * that only announce contents keep nobody out. */
#include "api/request/body.h"

#include "api/request/author.h"
#include "api/request/redirect.h"
#include "api/request/request.h"
#include "api/request/waiting.h"
#include "api/state.h"
#include "os/limit.h"

#define PIECE ((size_t)256 * 1024) /* of the store, and of the server */

#define FEW ((size_t)4 * 1024) /* bytes that may come before an upload counts */

static size_t kept(const struct http_req *rq)
{
        return 2 * (rq->body_length >= 0 ? (size_t)MIN((uint64_t)rq->body_length, (uint64_t)PIECE) : PIECE);
}

bool api__has_place(struct api_req *r, unsigned taken, unsigned places)
{
        return taken < places || (taken < places + places / 8 && http_budget_is_modest(&r->node->memory, api__asker_address(r)));
}

/* On success the upload counts. */
static struct err *admit(struct api_req *r)
{
        struct api *a = r->api;
        unsigned n = atomic_fetch_add_explicit(&a->uploads, 1, memory_order_relaxed);
        bool has_place = api__has_place(r, n, a->uploads_max);
        struct err *e = has_place ? api__reserve_held(r, kept(r->rq)) : err_new(ERR_OVERLOAD, "%u uploads are already in progress", n);
        if (!has_place)
                limit_reached(LIMIT_UPLOADS);
        if (e != NULL)
                atomic_fetch_sub_explicit(&a->uploads, 1, memory_order_relaxed);
        r->admitted = e == NULL;
        return e;
}

static struct err *take(void *arg, const void *p, size_t n)
{
        struct api_req *r = arg;
        r->taken_bytes += n;
        if (!r->admitted && r->taken_bytes > FEW && r->rq->body_mem.p == NULL && r->outer == NULL)
                TRY(admit(r));
        return r->take(r->take_arg, p, n);
}

static void end(void *arg, struct err *e)
{
        struct api_req *r = arg;
        CAUSE_SCOPE(r->cause);
        struct api_waiter w;
        r->take = NULL;
        api__waiter_begin(&w, r);
        e = r->taken(r, r->take_arg, e);
        (void)api__waiter_end(&w);
        if (r->admitted)
                atomic_fetch_sub_explicit(&r->api->uploads, 1, memory_order_relaxed);
        api__core_finish(r, api__core_outcome(r, e));
}

const struct http_sink api__body_sink = { take, end };

struct err *api__body_take(struct api_req *r, sink_fn *fn,
                           struct err *(*taken)(struct api_req *r, void *arg, struct err *e), void *arg)
{
        if (r->at_once)
                return taken(r, arg, api__body_each(r, fn, arg));
        r->take = fn;
        r->taken = taken;
        r->take_arg = arg;
        if (r->outer == NULL)
                http_req_receive(r->rq, &api__body_sink, r);
        return NULL;
}

/* Bytes of a message that is to come before anything can be done with it; 0: a content, or one that
 * is refused unread. */
static size_t message_length(const struct http_req *rq)
{
        /* "/ais/BUCKET/OBJECT" is for contents alone */
        bool own = str_starts(rq->path, STR("/v1/"));
        if (rq->method == HTTP_PUT && (!own || str_starts(rq->path, STR("/v1/objects/")) ||
                                       str_eq(rq->path, STR("/v1/pages"))))
                return 0;
        bool names = str_starts(rq->path, STR("/v1/buckets")) ||
                     str_starts(rq->path, STR("/v1/ml/")) || str_starts(rq->path, STR("/v1/orlop"));
        uint64_t max = names ? LIST_BODY_MAX : CONTROL_BODY_MAX;
        uint64_t n = rq->body_length < 0 ? CONTROL_BODY_MAX : (uint64_t)rq->body_length;
        return n <= max ? (size_t)n : 0;
}

struct err *api__hot_message(struct api *a, struct http_req *rq)
{
        size_t n = message_length(rq);
        if (n == 0)
                return NULL;
        /* A slow client holds only the text. What could never be parsed is refused at once. */
        struct http_budget *memory = &a->node->memory;
        TRY(n * API_MESSAGE_COST > atomic_load(&memory->max)
                    ? http_budget_take(memory, &rq->charge, n * API_MESSAGE_COST)
                    : http_budget_hold_message(memory, &rq->charge, api__bare_address(str_of(rq->peer)), n));
        rq->collect = n;
        return NULL;
}

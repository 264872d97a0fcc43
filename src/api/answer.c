/* api/answer.c: the other end of request/ask.h: answers requests that another node passed on. */
#include "api/admin/leave.h"
#include "api/admin/report.h"
#include "api/dispatch.h"
#include "api/hub/hub.h"
#include "api/machines.h"
#include "api/request/ask.h"
#include "api/request/lend.h"
#include "api/request/relay.h"
#include "api/request/reply.h"
#include "api/request/request.h"
#include "api/state.h"
#include "net/rpc.h"

static const char *caller_of(struct api_req *r, const char *peer)
{
        const struct cluster_member *m = snapshot_member(r->snap, str_of(peer));
        if (m == NULL)
                return "";
        bool proxy = m->proxy[0] != '\0';
        struct str text =
                str_printf(r->arena, "%c[%s]", proxy ? 'p' : 't', proxy ? m->proxy : m->target);
        return text.p != NULL ? text.p : "";
}

/* The asker goes by code and text of the call itself: it was not passed on, or it asks several. */
static bool is_error_of_call(struct api_req *r, const struct err *e)
{
        return err_code(e) == ERR_NOT_PRIMARY ||
               http_req_header(r->rq, STR("Orlop-Plain")).p != NULL;
}

/* Which of this member's two nodes is meant. */
static bool is_about_target(const struct api_req *r)
{
        const struct snapshot *s = r->snap;
        return s->target != NULL && !str_starts(r->rq->path, STR("/v1/cluster")) &&
               str_eq(http_req_header(r->rq, STR("Ais-Node-Id")), str_of(s->target->id));
}

/* A request for the path that follows the mount. */
static struct err *request_new(struct rpc_req *rq, const char *mount, struct api_req **ret)
{
        struct api *a = rq->ctx;
        if (!atomic_load(&a->ready))
                return err_static(ERR_STARTING);
        rq->http->path = str_skip(rq->http->path, strlen(mount));
        const struct snapshot *snap = cluster_pin(a->node->cluster);
        struct api_req *r = api__request_new(a, rq->http, rq->resp, snap);
        if (r == NULL) {
                cluster_unpin(snap);
                return err_static(ERR_NO_MEMORY);
        }
        r->caller = caller_of(r, rq->peer_id);
        *ret = r;
        return NULL;
}

/* See request/relay.h. */
static struct err *answer_relayed(struct rpc_req *rq)
{
        struct api_req *r = NULL;
        TRY(request_new(rq, RELAY_MOUNT, &r));
        r->internal = r->relayed = true;
        rq->http->patient = true; /* the other node judges its client */
        struct err *e = str_starts(rq->http->path, STR(HUB_PLACES)) ? hub_serve(r) : api__dispatch(r);
        if (e != NULL || r->take == NULL) /* else the rest is done when the body is here */
                api__core_finish(r, e);
        return NULL;
}

static struct err *answer(struct rpc_req *rq)
{
        struct api_req *r = NULL;
        TRY(request_new(rq, "/api", &r));
        r->internal = !r->by_gateway || http_req_header(rq->http, STR("Orlop-Client")).p == NULL;
        r->at_once = true;
        if (is_about_target(r))
                r->role_target = true;
        struct err *e = api__dispatch(r);
        if (e != NULL && is_error_of_call(r, e)) {
                api__request_end(r);
                return e;
        }
        if (e != NULL)
                api_reply_err(r, e);
        api__wrap_response(r);
        api__request_end(r);
        return NULL;
}

#define ROW(name, where, class)                                                                    \
        {                                                                                          \
                .method = name, .path = where, .prefix = true, .cls = class, .handle = answer      \
        }
#define METHODS(where, class)                                                                      \
        ROW("GET", where, class), ROW("HEAD", where, class), ROW("PUT", where, class),             \
                ROW("POST", where, class), ROW("PATCH", where, class), ROW("DELETE", where, class)

#define RELAYED(name, class) { .method = (name), .path = RELAY_MOUNT "/", .prefix = true, .cls = (class), .handle = answer_relayed }

/* What a node tells of itself needs no other node, and so must not wait behind what does. */
static const struct rpc_route routes[] = {
        METHODS("/api/", POOL_CONTROL),
        METHODS("/api/v1/daemon", POOL_PEER),
        METHODS("/api/v1/health", POOL_PEER),
        RELAYED("GET", POOL_PEER),
        RELAYED("HEAD", POOL_PEER),
        RELAYED("PUT", POOL_PEER),
        RELAYED("POST", POOL_PEER),
        RELAYED("PATCH", POOL_PEER),
        RELAYED("DELETE", POOL_PEER),
        { .method = "POST", .path = "/node/end", .cls = POOL_PEER, .handle = api__leave_end },
        { .method = "GET", .path = "/node/health", .cls = POOL_CONTROL, .handle = report_share_serve },
        { .method = "GET", .path = "/node/machine", .cls = POOL_CONTROL, .handle = machines_serve },
        { .method = "POST", .path = "/node/rate", .cls = POOL_PEER, .handle = api__rate_lend },
        { .method = NULL },
};

struct err *api__relay_routes(struct api *a, struct rpc_server *s)
{
        return rpc_server_add(s, routes, a);
}

/* gateway/forward.c: see forward.h.
 *
 * A request goes to the holders of its object, then to other proxies, and last to the entry, which
 * may be the only address that this host reaches. A read moves on after any failure. Another request
 * moves on only if its end was never sent, or if the node has redirected it. */
#include "gateway/forward.h"

#include "os/backoff.h"

#define REDIRECTS_MAX 4u
#define OTHER_PROXIES 2u
#define REFUSALS_MAX 2u            /* of a read with 503; the second is probably the cluster's */
#define AGAIN_NS (30 * NS_PER_SEC) /* covers a failover */

struct forwarding {
        struct gateway_req *r;
        struct str lines;
        bool relay;
        bool done; /* no further node may be tried */
        unsigned refusals;
        struct gateway_call *response; /* the last one, which counts more than a failure */
        struct err *failure;           /* the last one */
};

/* ---- one node ---- */

static struct err *call_node(struct forwarding *f, const struct gateway_attempt *a,
                             struct gateway_call **ret)
{
        struct gateway_req *r = f->r;
        AUTO_CALL struct gateway_call *c = NULL;
        bool sent = false;
        struct err *e = gateway__call(r, a, &sent, &c);
        if (e == NULL && http_reply_status(c->reply) == GATEWAY_MISDIRECTED) {
                e = err_new(ERR_FOREIGN, "the node belongs to another cluster");
                sent = false;
        }
        if (e == NULL) {
                gateway__map_learn(r->g->map, &r->subject,
                                   http_reply_header(c->reply, STR(GATEWAY_MAP_HEADER)),
                                   http_reply_header(c->reply, STR(GATEWAY_PLACEMENT_HEADER)));
                *ret = gateway__call_take(&c);
                return NULL;
        }
        f->done = r->body.failed || e->code == ERR_CANCELLED || e->code == ERR_NO_MEMORY;
        if (f->done)
                return e;
        if (a->choice == NULL || !a->choice->timed_out)
                gateway__node_failed(r->g->nodes, a->url, e);
        f->done = sent && !gateway__is_read(r);
        return err_recode(e, ERR_UNAVAILABLE, "%s does not respond%s", a->url->text,
                          f->done ? ", and the change may or may not take effect" : "");
}

/* Only a redirect that a node has made to another node has the parameter "pid". */
static bool is_redirect_to_node(const struct http_reply *reply, struct node_url *ret_url,
                                struct str *ret_target)
{
        if (!http_is_redirect(http_reply_status(reply)))
                return false;
        struct str location = http_reply_header(reply, STR("Location"));
        ptrdiff_t path = str_find(str_skip(location, strlen("https://")), '/');
        if (!str_starts(location, STR("http")) || path < 0 ||
            str_find_str(location, STR("pid=")) < 0)
                return false;
        *ret_target = str_skip(location, strlen("https://") + (size_t)path);
        location.n -= ret_target->n;
        return str_copy(ret_url->text, sizeof(ret_url->text), location);
}

/* The hub names a file's commit only in the redirect. */
static void keep_commit(struct gateway_req *r, const struct http_reply *redirect)
{
        struct str commit = http_reply_header(redirect, STR("X-Repo-Commit"));
        if (commit.n > 0 && !r->has_begun)
                r->commit = str_arena(r->rq->arena, commit);
}

/* Replaces a redirect in *c by the response at its end. */
static struct err *follow_redirects(struct forwarding *f, struct gateway_call **c)
{
        struct node_url url;
        struct gateway_attempt a = { .url = &url, .lines = f->lines };
        for (unsigned i = 0; is_redirect_to_node((*c)->reply, &url, &a.target); i++) {
                AUTO_CALL struct gateway_call *redirect = gateway__call_take(c);
                if (i == REDIRECTS_MAX || f->r->body.dropped)
                        return err_new(ERR_UNAVAILABLE, "the object's owner is changing");
                if (!gateway__node_is_usable(f->r->g->nodes, &url))
                        return err_new(ERR_UNAVAILABLE, "this gateway cannot reach %s", url.text);
                keep_commit(f->r, redirect->reply);
                bool s3 = f->r->mark.s3;
                f->r->mark.s3 = false; /* a redirect's path is one of the native port */
                struct err *e = call_node(f, &a, c);
                f->r->mark.s3 = s3;
                TRY(e);
        }
        return NULL;
}

/* Returns whether the node has responded. */
static bool try_node(struct forwarding *f, const struct node_url *url, struct host_choice *choice)
{
        const struct gateway_attempt a = { url, f->r->rq->head->target, f->lines, f->relay,
                                           choice };
        struct gateway_call *c = NULL;
        ASSERT(!f->done);
        struct err *e = call_node(f, &a, &c);
        if (e == NULL)
                e = follow_redirects(f, &c);
        f->relay = true;
        f->done |= f->r->body.dropped;
        if (e != NULL) {
                f->failure = err_first(e, f->failure);
                return false;
        }
        gateway__call_close(&f->response);
        f->response = c;
        bool is_refused = http_reply_status(c->reply) == 503;
        if (is_refused)
                gateway__node_refused(f->r->g->nodes, &c->url);
        f->done |= !is_refused || !gateway__is_read(f->r) || ++f->refusals == REFUSALS_MAX;
        return true;
}

/* ---- the order of nodes ---- */

static void try_holders(struct forwarding *f, const struct gateway_route *route)
{
        struct forwarder *g = f->r->g;
        struct host_choice c = { .peers = g->peers,
                                 .by_load = f->r->rq->method == HTTP_GET,
                                 .without_fallback = true };
        const struct gateway_holder *h;
        for (h = route->holders; h < route->holders + route->n; h++)
                if (gateway__node_is_usable(g->nodes, &h->url))
                        host_choice_add(&c, h, h->url.text, h == route->holders, h->near);
        if (c.n == 1) {
                h = host_choice_peek(&c);
                (void)try_node(f, &h->url, NULL);
                return;
        }
        ASSERT(c.n == 0 || gateway__is_read(f->r));
        while (!f->done && (h = host_choice_next(&c)) != NULL)
                host_choice_done(&c, try_node(f, &h->url, &c));
}

/* Requests without object data stay with one node, as they would without a gateway. */
static void try_proxies(struct forwarding *f, const struct node_url *entry)
{
        struct gateway_nodes *nodes = f->r->g->nodes;
        struct node_url url;
        if (f->r->subject.kind == SUBJECT_OTHER && gateway__node_is_usable(nodes, entry))
                (void)try_node(f, entry, NULL);
        for (unsigned i = 0; !f->done && i < OTHER_PROXIES && gateway__next_proxy(nodes, &url); i++)
                (void)try_node(f, &url, NULL);
        f->relay = true;
        if (!f->done)
                (void)try_node(f, entry, NULL);
}

struct err *gateway__forward(struct gateway_req *r, struct str lines, struct gateway_call **ret)
{
        struct gateway_route route = { .nodes = r->g->nodes };
        gateway__map_route(r->g->map, &r->subject, gateway__is_read(r), &r->mark, &route);
        struct forwarding f = { .r = r, .lines = lines, .relay = !route.needs_redirect };
        try_holders(&f, &route);
        if (!f.done)
                try_proxies(&f, &r->entry);
        ASSERT(f.response != NULL || f.failure != NULL);
        if (f.response == NULL)
                return f.failure;
        err_free(f.failure);
        *ret = f.response;
        return NULL;
}

struct err *gateway__forward_again(struct gateway_req *r, struct str lines,
                                   struct gateway_call **ret)
{
        struct backoff retry = { .first_ns = 100 * NS_PER_MS,
                                 .max_ns = NS_PER_SEC,
                                 .deadline_ns = clock_mono_ns() + AGAIN_NS };
        ASSERT(gateway__is_read(r));
        if (r->body.dropped)
                return err_new(ERR_UNAVAILABLE, "the request is too long to be repeated");
        for (;;) {
                AUTO_CALL struct gateway_call *c = NULL;
                struct err *e = gateway__forward(r, lines, &c);
                int status = e == NULL ? http_reply_status(c->reply) : 503;
                if (status / 100 == 2) {
                        *ret = gateway__call_take(&c);
                        return NULL;
                }
                if (e == NULL)
                        e = err_new(ERR_UNAVAILABLE,
                                    "%s has refused to continue a read: HTTP status %d",
                                    c->url.text, status);
                bool may_pass = e->code == ERR_UNAVAILABLE && (status == 503 || status == 429);
                if (!may_pass || http_req_is_abandoned(r->rq) || !backoff_retry(&retry, &e))
                        return e;
        }
}

/* gateway/call.c: see call.h.
 *
 * A client may have signed any header, so all of them pass unchanged, except those that are meant
 * for the gateway. A node may rightly be silent for hours, as in a large copy. So a call has no
 * time limit, but ends when its node fails a probe or its client leaves. */
#include "gateway/call.h"

#include "gateway/fields.h"
#include "net/http_forward.h"

#include <stdlib.h>

#define CONNECT_NS (3 * NS_PER_SEC)
#define SILENCE_MAX_NS (NS_PER_SEC * 6 * 3600)
#define QUIET_NS (2 * NS_PER_SEC)          /* before a probe */
#define BODY_SILENCE_NS (300 * NS_PER_SEC) /* no client is watched within a body */
#define READ_PROBE_NS (2 * NS_PER_SEC)
#define WRITE_PROBE_NS (6 * NS_PER_SEC) /* longer, because its failure reaches the client */

/* ---- the headers ---- */

/* A read plan would lead the client past the cache. */
static bool is_forwarded(const struct http_req *rq, struct str name)
{
        static const char *const own[] = {
                GATEWAY_HEADER, GATEWAY_CACHED_HEADER, GATEWAY_BATCH_HEADER, GATEWAY_COUNT_HEADER,
                "Orlop-Relay",  "Orlop-Plan",          "X-Forwarded-For",    "X-Forwarded-Proto",
                "Upgrade",      HTTP_PROCESSING_HEADER
        };
        for (size_t i = 0; i < ARRAY_LEN(own); i++)
                if (str_eq_nocase(name, str_of(own[i])))
                        return false;
        return !gateway__is_request_hop(rq->head, name) || gateway__is_signed(rq->head, name);
}

/* Whether the node must agree before it gets the body. */
static bool asks_first(const struct gateway_req *r, const struct gateway_attempt *a)
{
        if (r->rq->body_length == 0 || r->rq->body_mem.p != NULL)
                return false;
        return r->rq->head->expect_continue || !a->relay || !gateway__body_is_short(&r->body);
}

/* Whether the client is kept waiting once the node says that a change is slow. */
static bool keeps_waiting(const struct gateway_req *r)
{
        return !gateway__is_read(r) && http_req_accepts_interim(r->rq);
}

static void write_head(const struct gateway_req *r, const struct gateway_attempt *a, struct buf *b)
{
        const struct http_head *h = r->rq->head;
        gateway_mark_write(b, &r->mark); /* first: see HTTP_HEADERS_MAX */
        for (const struct http_header *x = h->headers; x < h->headers + h->nheaders; x++) {
                if (!is_forwarded(r->rq, x->name))
                        continue;
                buf_adds(b, x->name);
                buf_adds(b, STR(": "));
                buf_adds(b, x->value);
                buf_adds(b, STR("\r\n"));
        }
        if (h->minor == 0 && http_head_find(h, STR("Host")).p == NULL)
                buf_adds(b, STR("Host: localhost\r\n"));
        if (asks_first(r, a) && !h->expect_continue)
                buf_adds(b, STR("Expect: 100-continue\r\n"));
        if (r->is_remote) /* it counts only at nodes with --trusted-proxies */
                buf_printf(b, "X-Forwarded-For: %s\r\n", r->rq->peer);
        if (!gateway__is_signed(h, STR("Via")))
                buf_adds(b, h->minor == 0 ? STR("Via: 1.0 " GATEWAY_VIA "\r\n")
                                          : STR("Via: 1.1 " GATEWAY_VIA "\r\n"));
        if (keeps_waiting(r)) /* the marks are those that were just added */
                buf_printf(b, HTTP_PROCESSING_HEADER ": %u\r\n", 1u + r->is_remote);
        if (a->relay)
                buf_adds(b, STR("Orlop-Relay: always\r\n"));
        buf_adds(b, a->lines);
}

/* ---- waiting ---- */

static void on_processing(void *call)
{
        struct gateway_call *c = call;
        c->is_slow = true;
}

static void keep_waiting(struct gateway_call *c)
{
        if (c->client == NULL || !c->is_slow || !http_req_is_received(c->client) ||
            clock_mono_ns() < MAX(http_req_interim_due_ns(c->client), c->next_space_ns))
                return;
        http_req_extend_interim(c->client, &c->interim);
        c->next_space_ns = clock_mono_ns() + HTTP_INTERIM_EVERY_NS;
}

static bool times_out(void *call, int64_t waited_ns)
{
        struct gateway_call *c = call;
        keep_waiting(c);
        if (c->client != NULL ? http_req_is_abandoned(c->client) : waited_ns > BODY_SILENCE_NS)
                return true;
        if (c->choice != NULL && host_choice_gives_up(c->choice, waited_ns))
                return true;
        return waited_ns >= QUIET_NS && gateway__node_is_silent(c->g->nodes, &c->url, c->probe_ns);
}

/* ---- sending ---- */

/* A client that has left may have written again since, so its write must not arrive late. */
static struct err *send_body(struct gateway_req *r, struct http_reply *reply, bool *ret_sent)
{
        int64_t length = r->rq->body_length;
        struct str piece;
        for (uint64_t offset = 0; !http_reply_is_here(reply); offset += piece.n) {
                TRY(gateway__body_at(&r->body, offset, &piece));
                bool is_last = length < 0 ? piece.n == 0 : offset + piece.n == (uint64_t)length;
                if (!is_last) {
                        TRY(http_forward_send(reply, piece, length < 0));
                        continue;
                }
                if (!gateway__is_read(r) && http_req_is_abandoned(r->rq))
                        return err_static(ERR_CANCELLED);
                return http_forward_end(reply, piece, length < 0, ret_sent);
        }
        return NULL;
}

static struct err *exchange(struct gateway_req *r, const struct gateway_attempt *a,
                            struct gateway_call *c, bool *ret_sent)
{
        AUTO_BUF struct buf head = BUF_INIT;
        char method[32];
        (void)str_copy(method, sizeof(method), r->rq->head->method_text);
        write_head(r, a, &head);
        TRY(buf_err(&head));
        struct http_client_request rq = { .method = method,
                                          .target = a->target,
                                          .head = buf_str(&head),
                                          .expect_continue = asks_first(r, a),
                                          .needs_continue = true,
                                          .connect_timeout_ns = CONNECT_NS,
                                          .idle_timeout_ns = SILENCE_MAX_NS,
                                          .times_out = times_out,
                                          .times_out_arg = c,
                                          .gives_up = a->choice != NULL ? times_out : NULL,
                                          .gives_up_arg = c };
        TRY(http_endpoint_parse(str_of(c->url.text), &rq.endpoint));
        TRY(http_forward_begin(gateway__client(r->g->clients), &rq, &c->reply));
        struct err *e = send_body(r, c->reply, ret_sent);
        return r->body.failed ? e : http_forward_finish(c->reply, e);
}

struct err *gateway__call(struct gateway_req *r, const struct gateway_attempt *a, bool *ret_sent,
                          struct gateway_call **ret)
{
        ASSERT(!r->body.dropped && !r->body.failed);
        AUTO_CALL struct gateway_call *c = malloc(sizeof(*c));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        *c = (struct gateway_call){ .g = r->g,
                                    .url = *a->url,
                                    .choice = a->choice,
                                    .client = r->rq,
                                    .probe_ns =
                                            gateway__is_read(r) ? READ_PROBE_NS : WRITE_PROBE_NS };
        atomic_fetch_add_explicit(&r->g->calls, 1, memory_order_relaxed);
        struct http_watcher previous = http_watch_processing(
                (struct http_watcher){ keeps_waiting(r) ? on_processing : NULL, c });
        struct err *e = exchange(r, a, c, ret_sent);
        (void)http_watch_processing(previous);
        http_req_end_interim(r->rq, &c->interim);
        if (e != NULL && !r->body.failed && http_req_is_abandoned(r->rq))
                return err_recode(e, ERR_CANCELLED, "the client has closed the connection");
        TRY(e);
        c->choice = NULL;
        c->client = NULL;
        if (r->rq->method == HTTP_GET && http_reply_length(c->reply) > 0)
                c->transfer = host_transfer_begin(r->g->peers, c->url.text);
        *ret = gateway__call_take(&c);
        return NULL;
}

/* ---- the response's body ---- */

struct err *gateway__call_read(struct gateway_call *c, char *p, size_t n, size_t *ret_n)
{
        struct err *e = http_reply_read(c->reply, p, n, ret_n);
        if (e == NULL && *ret_n > 0)
                return NULL;
        e = e != NULL ? e : err_static(ERR_CLOSED);
        gateway__node_failed(c->g->nodes, &c->url, e);
        return err_recode(e, ERR_UNAVAILABLE, "the response of %s is cut off", c->url.text);
}

struct err *gateway__call_read_all(struct gateway_call *c, char *p, size_t n)
{
        for (size_t done = 0, got = 0; done < n; done += got)
                TRY(gateway__call_read(c, p + done, n - done, &got));
        return NULL;
}

struct err *gateway__call_read_lean(struct gateway_call *c, char *p, size_t n)
{
        const size_t tls_step = 8 << 10; /* TLS reads no further ahead than such a short read */
        size_t step = gateway__has_tls(&c->url) ? tls_step : n;
        for (size_t at = 0; at < n; at += step)
                TRY(gateway__call_read_all(c, p + at, MIN(n - at, step)));
        http_reply_shrink(c->reply);
        return NULL;
}

struct err *gateway__call_skip(struct gateway_call *c, uint64_t n)
{
        char unused[32768];
        for (size_t step = 0; n > 0; n -= step) {
                step = (size_t)MIN(n, (uint64_t)sizeof(unused));
                TRY(gateway__call_read_lean(c, unused, step));
        }
        return NULL;
}

void gateway__call_close(struct gateway_call **c)
{
        if (*c == NULL)
                return;
        host_transfer_end((*c)->transfer);
        http_reply_close((*c)->reply);
        free(gateway__call_take(c));
}

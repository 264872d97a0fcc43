/* Requests of the client, and its pool of idle connections.
 *
 * Happy path: take an idle connection of this host (youngest first, if it still looks open) or connect; send head
 * and body; read the head of the answer. The peer may answer before it has the whole body (a refusal, a redirect):
 * then sending stops, and the connection is not used again. When sending fails because the peer closed, its answer
 * may still be waiting, so it is looked for before the error is reported.
 *
 * An idle connection may be closed by the peer at the moment we use it. No byte of an answer means that the request
 * may be sent again, once, on a fresh connection, as the header says. */
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "net/chars.h"
#include "net/http_client_priv.h"
#include "net/http_duplex.h"
#include "net/http_forward.h"
#include "net/http_many.h"
#include "net/spans.h"
#include "net/http_retire.h"
#include "os/clock.h"
#include "os/sock.h"
#include "os/tls_plain.h"

#define MEMORY_SLICE ((size_t)8 << 20)
#define CONTINUE_WAIT_NS (1 * NS_PER_SEC)
#define FIRST_ATTEMPT_NS (200 * NS_PER_MS) /* to connect, with gives_up */
#define IDLE_MAX_NS (60 * NS_PER_SEC)

struct err *http_client_new(const struct http_client_options *o, struct http_client **ret)
{
        struct http_client *c = calloc(1, sizeof(*c));

        if (!c)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&c->lock, "http client", RANK_NET);
        list_init(&c->idle);
        list_init(&c->busy);
        if (o)
                c->o = *o;
        if (!c->o.connect_timeout_ns)
                c->o.connect_timeout_ns = 10 * NS_PER_SEC;
        if (!c->o.idle_timeout_ns)
                c->o.idle_timeout_ns = 60 * NS_PER_SEC;
        if (!c->o.max_idle)
                c->o.max_idle = 64;
        c->max_idle = c->o.max_idle;
        if (!c->o.user_agent)
                c->o.user_agent = "orlop";
        *ret = c;
        return NULL;
}

void http_client_set_duplex(struct http_client *c)
{
        c->duplex = true;
}

void http_client_free(struct http_client *c)
{
        if (!c)
                return;
        LIST_FOREACH_SAFE(l, tmp, &c->idle)
                client__conn_close(LIST_ENTRY(l, struct client_conn, link));
        tls_ctx_free(c->own_tls);
        mutex_fini(&c->lock);
        free(c);
}

void http_client_before_fork(struct http_client *c)
{
        mutex_lock_for_fork(&c->lock);
}

void http_client_after_fork(struct http_client *c, bool in_child)
{
        if (in_child) {
                LIST_FOREACH_SAFE(l, tmp, &c->idle) {
                        struct client_conn *conn = LIST_ENTRY(l, struct client_conn, link);

                        conn->client = NULL; /* the lock is held */
                        client__conn_abandon(conn);
                }
                list_init(&c->idle);
                list_init(&c->busy);
                c->idle_count = 0;
        }
        mutex_unlock_after_fork(&c->lock);
}

/* The pool. */

void http_client_keep(struct http_client *c, unsigned idle)
{
        LOCK_SCOPE(&c->lock);
        c->max_idle = MAX(idle, c->o.max_idle);
}

void client__pool_put(struct http_client *c, struct client_conn *conn)
{
        struct client_conn *drop = NULL;

        if (conn->tls)
                tls_take_clear(conn->tls, false);
        conn->sends_plain = false;
        conn->reused = true;
        conn->idle_since_ns = clock_mono_ns();
        mutex_lock(&c->lock);
        list_remove(&conn->link);
        list_prepend(&c->idle, &conn->link);
        if (++c->idle_count > c->max_idle) {
                drop = LIST_ENTRY(c->idle.prev, struct client_conn, link);
                list_remove(&drop->link);
                drop->client = NULL;
                c->idle_count--;
        }
        mutex_unlock(&c->lock);
        client__conn_close(drop);
}

/* Whether the one whom the caller wants to talk to is at the other end. */
static bool is_expected(const struct client_conn *conn, const char *peer_id)
{
        return !peer_id || !strcmp(conn->peer_id, peer_id);
}

static struct client_conn *pool_take_any(struct http_client *c, const struct http_endpoint *at, const char *peer_id)
{
        LOCK_SCOPE(&c->lock);
        LIST_FOREACH(l, &c->idle) {
                struct client_conn *conn = LIST_ENTRY(l, struct client_conn, link);

                if (conn->port != at->port || conn->is_tls != at->tls ||
                    !str_eq_nocase(str_of(conn->host), at->host) || !is_expected(conn, peer_id))
                        continue;
                list_remove(l);
                c->idle_count--;
                list_prepend(&c->busy, l);
                return conn;
        }
        return NULL;
}

/* A kept-alive connection that still looks open, or null. */
static struct client_conn *pool_take(struct http_client *c, const struct http_endpoint *at, const char *peer_id)
{
        struct client_conn *conn;

        while ((conn = pool_take_any(c, at, peer_id))) {
                if (conn->generation == c->generation &&
                    clock_mono_ns() - conn->idle_since_ns < IDLE_MAX_NS && client__conn_alive(conn))
                        return conn;
                client__conn_close(conn);
        }
        return NULL;
}

static struct err *tls_of(struct http_client *c, struct tls_ctx **ret)
{
        if (!c->o.tls) {
                LOCK_SCOPE(&c->lock);
                if (!c->own_tls)
                        TRY(tls_client_new(NULL, false, &c->own_tls));
        }
        *ret = c->o.tls ? c->o.tls : c->own_tls;
        return NULL;
}

/* Nobody is asked while a connection is made, so a request with gives_up makes several attempts, each twice as long. */
static struct err *open_conn(struct http_client *c, const struct http_client_request *rq, struct tls_ctx *tls,
                             int64_t deadline_ns, int64_t tls_deadline_ns, struct client_conn **ret)
{
        int64_t began = clock_mono_ns();

        for (int64_t step = FIRST_ATTEMPT_NS; rq->gives_up && clock_mono_ns() + 2 * step < deadline_ns; step *= 2) {
                int64_t until = clock_mono_ns() + step;
                struct err *e = client__conn_open(&c->o, &rq->endpoint, tls, until, until, ret);

                if (err_code(e) != ERR_TIMEOUT || rq->gives_up(rq->gives_up_arg, clock_mono_ns() - began))
                        return e;
                err_free(e);
        }
        return client__conn_open(&c->o, &rq->endpoint, tls, deadline_ns, tls_deadline_ns, ret);
}

static struct err *connect_fresh(struct http_client *c, const struct http_client_request *rq, int64_t total_deadline_ns,
                                 struct client_conn **ret)
{
        const struct http_endpoint *at = &rq->endpoint;
        int64_t deadline = clock_mono_ns() + (rq->connect_timeout_ns ? rq->connect_timeout_ns : c->o.connect_timeout_ns);
        int64_t tls_deadline = deadline + c->o.busy_timeout_ns;
        const unsigned generation = c->generation;
        struct tls_ctx *tls = NULL;
        struct client_conn *conn;

        if (at->tls)
                TRY(tls_of(c, &tls));
        struct trace_span span = trace_begin();
        struct err *failed = open_conn(c, rq, tls, MIN(deadline, total_deadline_ns), MIN(tls_deadline, total_deadline_ns), &conn);

        client__span_connected(&span, rq, failed);
        TRY(failed);
        if (!is_expected(conn, rq->peer_id)) {
                struct err *e = err_new(ERR_FOREIGN, STR_FMT ":%u is \"%s\", not \"%s\"", STR_ARG(at->host), at->port,
                                        conn->peer_id, rq->peer_id);

                client__conn_close(conn);
                return e;
        }
        mutex_lock(&c->lock);
        conn->client = c;
        conn->generation = generation;
        list_prepend(&c->busy, &conn->link);
        mutex_unlock(&c->lock);
        *ret = conn;
        return NULL;
}

static void cut(const struct list *conns, const char *peer_id)
{
        LIST_FOREACH(l, conns) {
                struct client_conn *conn = LIST_ENTRY(l, struct client_conn, link);

                if (strcmp(conn->peer_id, peer_id))
                        continue;
                atomic_store(&conn->cut, true);
                (void)shutdown(conn->fd, SHUT_RDWR); /* whoever uses it sees the end, and closes it */
        }
}

void http_client_retire_connections(struct http_client *c)
{
        c->generation++;
}

void http_client_cut(struct http_client *c, const char *peer_id)
{
        LOCK_SCOPE(&c->lock);
        cut(&c->busy, peer_id);
        cut(&c->idle, peer_id);
}

/* The request. */

static bool has_class(struct str s, uint8_t cls)
{
        for (size_t i = 0; i < s.n; i++)
                if (!(net__chars[(unsigned char)s.p[i]] & cls))
                        return false;
        return s.n > 0;
}

/* Header lines as the caller made them: whole lines, no empty one, no control bytes, none of those that we write. */
static bool head_is_clean(struct str head)
{
        static const char *const ours[] = { "host", "content-length", "transfer-encoding", "connection", "expect" };

        while (head.n > 0) {
                ptrdiff_t end = str_find_str(head, STR("\r\n"));
                struct str line = { head.p, end < 0 ? 0 : (size_t)end }, value = line, name = str_cut(&value, ':');

                if (end <= 0 || name.n == line.n || !has_class(name, CHAR_TOKEN) ||
                    (value.n && !has_class(value, CHAR_FIELD)))
                        return false;
                for (unsigned i = 0; i < ARRAY_LEN(ours); i++)
                        if (str_eq_nocase(name, str_of(ours[i])))
                                return false;
                head = str_skip(head, (size_t)end + 2);
        }
        return true;
}

static bool has_body(const struct http_client_request *rq)
{
        return rq->body_read || rq->body.p;
}

/* Asking is for bodies worth not sending. */
static bool asks_first(const struct http_client_request *rq)
{
        return rq->expect_continue && (rq->body_read ? rq->body_length != 0 : rq->body.n > 0);
}

static struct err *check_request(const struct http_client_request *rq)
{
        if (!has_class(str_of(rq->method), CHAR_TOKEN))
                return err_new(ERR_INVALID, "bad method");
        if (!has_class(rq->target, CHAR_TARGET) || (rq->target.p[0] != '/' && rq->target.p[0] != '*'))
                return err_new(ERR_INVALID, "bad request target \"" STR_FMT "\"", STR_ARG(rq->target));
        if (!head_is_clean(rq->head))
                return err_new(ERR_INVALID, "bad request headers");
        if (rq->endpoint.host.n == 0 || !has_class(rq->endpoint.host, CHAR_HOST))
                return err_new(ERR_INVALID, "bad host");
        return NULL;
}

static void build_head(const struct http_reply *r, const struct http_client_request *rq, const char *upgrade,
                       struct buf *b)
{
        const struct http_client *c = r->client;
        const struct http_endpoint *at = &rq->endpoint;
        const struct http_proxy *proxy = at->tls ? NULL : http_proxy_of(c->o.proxies, at); /* by TLS it does not see the head */

        buf_printf(b, "%s ", rq->method);
        if (proxy) {
                buf_adds(b, STR("http://"));
                client__write_host(at, false, b);
        }
        buf_printf(b, STR_FMT " HTTP/1.1\r\nHost: ", STR_ARG(rq->target));
        client__write_host(at, false, b);
        buf_adds(b, STR("\r\n"));
        if (!rq->own_agent)
                buf_printf(b, "User-Agent: %s\r\n", c->o.user_agent);
        if (proxy)
                buf_adds(b, proxy->head);
        client__span_header(r->span, rq, b);
        buf_adds(b, rq->head);
        if (rq->body_read && rq->body_length < 0)
                buf_adds(b, STR("Transfer-Encoding: chunked\r\n"));
        else if (has_body(rq) || !strcmp(rq->method, "PUT") || !strcmp(rq->method, "POST"))
                buf_printf(b, "Content-Length: %llu\r\n",
                           rq->body_read ? (unsigned long long)rq->body_length : (unsigned long long)rq->body.n);
        if (rq->clear)
                buf_adds(b, STR("Orlop-Clear: yes\r\n"));
        if (r->offers_plain)
                buf_adds(b, STR("Orlop-Clear-Body: yes\r\n"));
        if (rq->at_most_once)
                buf_adds(b, STR("Orlop-Once: yes\r\n"));
        if (upgrade)
                buf_printf(b, "Connection: Upgrade\r\nUpgrade: %s\r\n", upgrade);
        if (asks_first(rq))
                buf_adds(b, STR("Expect: 100-continue\r\n"));
        buf_adds(b, STR("\r\n"));
}

/* The peer said something while we were sending: true when it is a final answer, which ends the sending. */
static struct err *answered_early(struct http_reply *r, bool *ret)
{
        TRY(client__reply_fill(r));
        TRY(client__reply_advance(r, NULL));
        *ret = r->have_head;
        return NULL;
}

/* Sends n pieces, and uses them up; *ret_stop when a final answer came first. */
static struct err *send_pieces(struct http_reply *r, struct iovec *iov, unsigned n, bool more, bool *ret_stop)
{
        while (!*ret_stop) {
                bool readable = false;

                TRY(client__conn_send(r->conn, iov, n, more, &r->patience, &readable));
                if (!readable)
                        break;
                TRY(answered_early(r, ret_stop));
        }
        return NULL;
}

static struct err *send_all(struct http_reply *r, const char *p, size_t n, bool more, bool *ret_stop)
{
        struct iovec iov = client__iov(p, n);

        return send_pieces(r, &iov, 1, more, ret_stop);
}

/* Under TLS, an early response is noticed only between two slices. */
static struct err *send_memory(struct http_reply *r, struct str body, bool *ret_stop)
{
        while (body.n > 0 && !*ret_stop) {
                size_t n = MIN(body.n, MEMORY_SLICE);

                TRY(send_all(r, body.p, n, n < body.n, ret_stop));
                body = str_skip(body, n);
                if (body.n > 0 && !*ret_stop && client__conn_readable(r->conn))
                        TRY(answered_early(r, ret_stop));
        }
        return NULL;
}

/* A body from a callback, as it is or in chunks. 16 bytes before the piece and 8 behind it are room for the chunk's
 * framing. */
static struct err *send_stream(struct http_reply *r, const struct http_client_request *rq, bool *ret_stop)
{
        AUTO_FREE char *piece = malloc(16 + CLIENT_PIECE + 8);
        bool chunked = rq->body_length < 0, end = false;
        uint64_t total = 0;

        if (!piece)
                return err_static(ERR_NO_MEMORY);
        while (!end && !*ret_stop) {
                size_t n = 0;
                char *from = piece + 16;

                /* What answers an empty body is not early. */
                if (rq->body_length != 0 && client__conn_readable(r->conn)) {
                        TRY(answered_early(r, ret_stop));
                        continue;
                }
                TRY(rq->body_read(rq->body_arg, piece + 16, CLIENT_PIECE, &n));
                end = n == 0;
                total += n;
                if (!chunked && (total > (uint64_t)rq->body_length || (end && total < (uint64_t)rq->body_length)))
                        return err_new(ERR_INVALID, "body is not of the announced length");
                if (chunked) {
                        char size[17];
                        int digits = snprintf(size, sizeof(size), "%zx\r\n", n);

                        from -= digits;
                        memcpy(from, size, (size_t)digits);
                        memcpy(piece + 16 + n, "\r\n", 2); /* behind the last chunk: the end of no trailers */
                        n += (size_t)digits + 2;
                }
                TRY(send_all(r, from, n, !end && chunked, ret_stop));
                if (!chunked && total == (uint64_t)rq->body_length && rq->body_length > 0)
                        end = true;
        }
        return NULL;
}

/* After "Expect: 100-continue": waits until the peer agrees or refuses, by default for a second. */
static struct err *await_continue(struct http_reply *r, const struct http_client_request *rq, bool *ret_stop)
{
        struct client_patience all = r->patience;
        struct err *e = NULL;
        bool go = false;

        if (!rq->needs_continue)
                r->patience.total_deadline_ns = MIN(all.total_deadline_ns, clock_mono_ns() + CONTINUE_WAIT_NS);
        while (!e && !go && !r->have_head) {
                e = client__reply_fill(r);
                if (!e)
                        e = client__reply_advance(r, &go);
        }
        r->patience = all;
        *ret_stop = r->have_head;
        if (err_code(e) == ERR_TIMEOUT && !rq->needs_continue && clock_mono_ns() < all.total_deadline_ns) {
                err_free(e); /* RFC 9110 §10.1.1: a client should not wait indefinitely */
                return NULL;
        }
        return e;
}

static struct err *send_request(struct http_reply *r, const struct http_client_request *rq, const char *upgrade)
{
        AUTO_BUF struct buf head = BUF_INIT;
        bool stop = false, ask = asks_first(rq), together;
        /* The kernel holds a head back when more is announced: for 200 ms if nothing follows. */
        bool follows = rq->body_read ? rq->body_length != 0 : rq->body.n > 0;

        build_head(r, rq, upgrade, &head);
        together = !rq->body_read && !ask && rq->body.n <= CLIENT_PIECE;
        if (together)
                buf_adds(&head, rq->body);
        TRY(buf_err(&head));
        TRY(send_all(r, head.p, head.n, !together && !ask && follows, &stop));
        if (ask && !stop)
                TRY(await_continue(r, rq, &stop));
        if (!together && !stop && rq->body_read)
                TRY(send_stream(r, rq, &stop));
        else if (!together && !stop)
                TRY(send_memory(r, rq->body, &stop));
        r->all_sent = !stop;
        return NULL;
}

static struct err *read_head(struct http_reply *r)
{
        while (!r->have_head) {
                TRY(client__reply_fill(r));
                TRY(client__reply_advance(r, NULL));
        }
        return NULL;
}

/* Sends until the response begins. Reading the response sends the rest. */
static struct err *send_duplex(struct http_reply *r, const struct http_client_request *rq)
{
        struct client_upload *u = &r->patience.upload;

        ASSERT(!rq->endpoint.tls && !rq->expect_continue && rq->body_length >= 0);
        build_head(r, rq, NULL, &u->piece);
        u->read = rq->body_read;
        u->arg = rq->body_arg;
        if (rq->body_read)
                u->unread = (uint64_t)rq->body_length;
        else
                buf_adds(&u->piece, rq->body);
        TRY(buf_err(&u->piece));
        TRY(read_head(r));
        r->all_sent = client__upload_is_sent(u); /* otherwise the peer may leave input unread */
        return NULL;
}

/* Takes over the connection, also on error. */
static struct err *reply_new(struct http_client *c, const struct http_client_request *rq, struct client_conn *conn,
                             int64_t total_deadline_ns, struct http_reply **ret)
{
        struct http_reply *r = calloc(1, sizeof(*r));

        if (!r) {
                client__conn_close(conn);
                return err_static(ERR_NO_MEMORY);
        }
        r->client = c;
        r->conn = conn;
        r->patience.idle_ns = rq->idle_timeout_ns ? rq->idle_timeout_ns : c->o.idle_timeout_ns;
        r->patience.crawl_ns = c->o.crawl_timeout_ns;
        r->patience.total_deadline_ns = total_deadline_ns;
        r->patience.interrupted = c->o.interrupted;
        r->patience.interrupted_arg = c->o.interrupted_arg;
        r->patience.times_out = rq->gives_up ? rq->gives_up : rq->times_out;
        r->patience.times_out_arg = rq->gives_up ? rq->gives_up_arg : rq->times_out_arg;
        r->is_head = !strcmp(rq->method, "HEAD");
        r->span = client__span_begin(rq);
        *ret = r;
        return NULL;
}

static void set_fence(struct http_reply *r, struct err *(*fence)(bool may_wait))
{
        if (fence != r->patience.fence)
                sock_reset_on_close(r->conn->fd, fence != NULL);
        r->patience.fence = fence;
}

/* Takes over r and e, the result of sending the request. *ret_again: the connection was closed before any answer. */
static struct err *end_attempt(struct http_reply *r, const struct http_client_request *rq, struct err *e,
                               bool *ret_again, struct http_reply **ret)
{
        struct client_conn *conn = r->conn;

        if (!e || err_code(e) == ERR_CLOSED) {
                struct err *later = read_head(r); /* after CLOSED: a refusal may have been sent before */

                if (!later) {
                        err_free(e);
                        set_fence(r, NULL);
                        r->patience.times_out = rq->times_out;
                        r->patience.times_out_arg = rq->times_out_arg;
                        if (conn->tls && rq->clear)
                                tls_take_clear(conn->tls, true);
                        *ret = r;
                        return NULL;
                }
                e = err_first(e, later);
        }
        *ret_again = conn->reused && !r->got_bytes && err_code(e) == ERR_CLOSED && !atomic_load(&conn->cut);
        r->failed = true;
        client__span_end(r->span, 0, true, e);
        r->span = NULL;
        http_reply_close(r);
        return err_wrap(e, "%s " STR_FMT ":%u", rq->method, STR_ARG(rq->endpoint.host), rq->endpoint.port);
}

/* One attempt on one connection, which it owns from now on. */
static struct err *attempt(struct http_client *c, const struct http_client_request *rq, const char *upgrade,
                           struct client_conn *conn, int64_t total_deadline_ns, bool *ret_again,
                           struct http_reply **ret)
{
        struct http_reply *r;
        struct err *e;

        TRY(reply_new(c, rq, conn, total_deadline_ns, &r));
        r->upgrades = upgrade != NULL;
        set_fence(r, rq->fence);
        e = rq->fence ? rq->fence(true) : NULL;
        if (!e)
                e = c->duplex && has_body(rq) ? send_duplex(r, rq) : send_request(r, rq, upgrade);
        return end_attempt(r, rq, e, ret_again, ret);
}

static bool may_repeat(const struct http_client_request *rq)
{
        static const char *const idempotent[] = { "GET", "HEAD", "PUT", "DELETE", "OPTIONS" };
        bool ok = rq->replay_any;

        for (unsigned i = 0; i < ARRAY_LEN(idempotent) && !ok; i++)
                ok = !strcmp(rq->method, idempotent[i]);
        return ok && !rq->at_most_once && (!rq->body_read || rq->body_rewind);
}

static int64_t deadline_of(const struct http_client *c, const struct http_client_request *rq)
{
        int64_t total = rq->total_timeout_ns ? rq->total_timeout_ns : c->o.total_timeout_ns;

        return total ? clock_mono_ns() + total : INT64_MAX;
}

struct err *http_client_send(struct http_client *c, const struct http_client_request *rq, struct http_reply **ret)
{
        int64_t deadline = deadline_of(c, rq);
        struct client_conn *conn;
        AUTO_ERR struct err *unanswered = NULL;
        bool again = false;

        TRY(check_request(rq));
        conn = pool_take(c, &rq->endpoint, rq->peer_id);
        if (conn) {
                struct http_client_request first = *rq;

                if (rq->ask_after_idle_ns > 0 && clock_mono_ns() - conn->idle_since_ns < rq->ask_after_idle_ns)
                        first.expect_continue = false;
                struct err *e = attempt(c, &first, NULL, conn, deadline, &again, ret);

                if (!e || !again || !may_repeat(rq))
                        return e;
                unanswered = e;
                if (rq->body_read)
                        TRY(rq->body_rewind(rq->body_arg));
        }
        struct err *e = connect_fresh(c, rq, deadline, &conn);

        if (e && !unanswered && rq->ret_unsent)
                *rq->ret_unsent = true;
        /* A refused connection means that nothing was done, but the peer may have died after making the change. */
        if (e && unanswered && !rq->replay_any && (!strcmp(rq->method, "PUT") || !strcmp(rq->method, "DELETE")))
                return err_recode(e, ERR_CLOSED, "the connection was closed before the response");
        TRY(e);
        return attempt(c, rq, NULL, conn, deadline, &again, ret);
}

/* A request in two halves (http_many.h). */

static struct err *end_or_repeat(struct http_reply *r, const struct http_client_request *rq, struct err *sending,
                                 struct http_reply **ret)
{
        struct http_client *c = r->client;
        bool again = false;
        struct err *e = end_attempt(r, rq, sending, &again, ret);

        if (!e || !again)
                return e;
        err_free(e);
        return http_client_send(c, rq, ret);
}

struct err *http_client_start(struct http_client *c, const struct http_client_request *rq, struct http_reply **ret)
{
        int64_t deadline = deadline_of(c, rq);
        struct client_conn *conn;
        struct http_reply *r;

        ASSERT(!has_body(rq) && !rq->fence && may_repeat(rq));
        TRY(check_request(rq));
        conn = pool_take(c, &rq->endpoint, rq->peer_id);
        if (!conn)
                TRY(connect_fresh(c, rq, deadline, &conn));
        TRY(reply_new(c, rq, conn, deadline, &r));
        struct err *e = send_request(r, rq, NULL);

        if (e)
                return end_or_repeat(r, rq, e, ret);
        *ret = r;
        return NULL;
}

struct err *http_client_await(const struct http_client_request *rq, struct http_reply *started, struct http_reply **ret)
{
        return end_or_repeat(started, rq, NULL, ret);
}

/* A body that is pushed. */

static struct err *never_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        (void)arg, (void)p, (void)n;
        *ret_n = 0;
        return NULL;
}

static struct err *push_out(struct http_reply *r, bool more)
{
        bool stop = r->have_head;

        TRY(buf_err(&r->out));
        struct err *e = stop ? NULL : send_all(r, r->out.p, r->out.n, more, &stop);
        buf_clear(&r->out);
        r->all_sent = !more && !stop && !e;
        return e;
}

struct err *http_client_begin(struct http_client *c, const struct http_client_request *rq, struct http_reply **ret)
{
        struct http_client_request pushed = *rq;
        int64_t deadline = deadline_of(c, rq);
        struct client_conn *conn;

        pushed.body_read = never_read;
        pushed.body_length = rq->body_length > 0 ? rq->body_length : -1;
        pushed.clear = false;
        TRY(check_request(&pushed));
        conn = pool_take(c, &rq->endpoint, rq->peer_id);
        if (!conn)
                TRY(connect_fresh(c, rq, deadline, &conn));
        TRY(reply_new(c, rq, conn, deadline, ret));
        (*ret)->out_sized = rq->body_length > 0;
        (*ret)->out_left = (uint64_t)rq->body_length;
        (*ret)->offers_plain = rq->clear && rq->expect_continue && rq->body_length > 0 &&
                               tls_may_be_plain(conn->tls);
        pushed.needs_continue |= (*ret)->offers_plain;
        build_head(*ret, &pushed, NULL, &(*ret)->out);
        if (!rq->expect_continue)
                return NULL;
        struct err *e = push_out(*ret, true);
        bool answered = (*ret)->have_head;

        if (!e && !answered)
                e = await_continue(*ret, &pushed, &answered);
        if (e) {
                (*ret)->failed = true;
                http_reply_close(*ret);
        }
        return e;
}

bool http_reply_is_here(const struct http_reply *r)
{
        return r->have_head;
}

/* Sends what was gathered, and then a chunk's data straight from the caller's memory. */
static struct err *push_uncopied(struct http_reply *r, const void *p, size_t n)
{
        struct iovec iov[] = { client__iov(r->out.p, r->out.n), client__iov(p, n), client__iov("\r\n", 2) };
        bool stop = false;

        TRY(buf_err(&r->out));
        buf_clear(&r->out);
        return send_pieces(r, iov, r->out_sized ? 2 : 3, true, &stop);
}

/* The last byte waits for http_client_end(). As with chunks, the peer has no complete request before that. */
static struct err *push_sized(struct http_reply *r, const char *p, size_t n)
{
        if (n > r->out_left)
                return err_new(ERR_INVALID, "body is not of the announced length");
        r->out_left -= n;
        size_t now = r->out.n + n < CLIENT_PIECE ? 0 : n - (r->out_left == 0);
        if (now > 0)
                TRY(push_uncopied(r, p, now));
        buf_add(&r->out, p + now, n - now);
        return buf_err(&r->out);
}

struct err *http_client_push(struct http_reply *r, const void *p, size_t n)
{
        if (n == 0 || r->have_head)
                return NULL;
        if (r->out_sized)
                return push_sized(r, p, n);
        buf_printf(&r->out, "%zx\r\n", n);
        if (n >= CLIENT_PIECE)
                return push_uncopied(r, p, n);
        buf_add(&r->out, p, n);
        buf_add(&r->out, "\r\n", 2);
        return r->out.n < CLIENT_PIECE ? buf_err(&r->out) : push_out(r, true);
}

static bool has_hung_up(const struct client_conn *conn)
{
        short events = 0;
        AUTO_ERR struct err *e = sock_poll(conn->fd, POLLRDHUP, 0, &events);

        return !e && events != 0;
}

struct err *http_client_end(struct http_reply *r)
{
        if (r->out_ended)
                return NULL;
        r->out_ended = true;
        /* A peer that has closed since its "100 Continue" certainly never gets the end, although sending would succeed. */
        if (r->got_bytes && !r->have_head && has_hung_up(r->conn))
                TRY(answered_early(r, &(bool){ false }));
        if (!r->out_sized)
                buf_add(&r->out, "0\r\n\r\n", 5);
        else if (r->out_left > 0 && !r->have_head)
                return err_new(ERR_INVALID, "body is not of the announced length");
        return push_out(r, false);
}

struct err *http_client_finish(struct http_reply *r)
{
        struct err *e = http_client_end(r);

        if (!e || err_code(e) == ERR_CLOSED) {
                struct err *later = read_head(r); /* after CLOSED: a refusal may have been sent before */

                if (!later) {
                        err_free(e);
                        return NULL;
                }
                e = err_first(e, later);
        }
        r->failed = true;
        return e;
}

/* A request that is forwarded (http_forward.h). */

struct err *http_forward_begin(struct http_client *c, const struct http_client_request *rq, struct http_reply **ret)
{
        struct client_conn *conn;

        if (!has_class(rq->target, CHAR_TARGET))
                return err_new(ERR_INVALID, "bad request target");
        conn = pool_take(c, &rq->endpoint, NULL);
        if (!conn)
                TRY(connect_fresh(c, rq, INT64_MAX, &conn));
        TRY(reply_new(c, rq, conn, INT64_MAX, ret));
        struct http_reply *r = *ret;

        buf_printf(&r->out, "%s " STR_FMT " HTTP/1.1\r\n", rq->method, STR_ARG(rq->target));
        buf_adds(&r->out, rq->head);
        buf_adds(&r->out, STR("\r\n"));
        if (!rq->expect_continue)
                return NULL;
        TRY(http_forward_send(r, STR(""), false));
        return await_continue(r, rq, &(bool){ false });
}

struct err *http_forward_send(struct http_reply *r, struct str piece, bool as_chunk)
{
        bool stop = r->have_head;

        if (as_chunk)
                buf_printf(&r->out, "%zx\r\n", piece.n);
        TRY(buf_err(&r->out));
        struct iovec iov[] = { client__iov(r->out.p, r->out.n), client__iov(piece.p, piece.n), client__iov("\r\n", 2) };

        buf_clear(&r->out);
        return send_pieces(r, iov, as_chunk ? 3 : piece.n > 0 ? 2 : 1, false, &stop);
}

struct err *http_forward_end(struct http_reply *r, struct str piece, bool as_chunk, bool *ret_sent)
{
        if (r->out.n == 0 && has_hung_up(r->conn)) /* since the head was sent */
                return err_static(ERR_CLOSED);
        TRY(http_forward_send(r, piece, as_chunk));
        *ret_sent = true;
        r->all_sent = !r->have_head;
        return NULL;
}

struct err *http_forward_finish(struct http_reply *r, struct err *sending)
{
        if (sending && err_code(sending) != ERR_CLOSED)
                return sending;
        err_free(sending);
        return read_head(r);
}

struct err *http_client_upgrade(struct http_client *c, const struct http_client_request *rq, const char *protocol,
                                struct http_upgraded *ret, struct http_reply **ret_refusal)
{
        int64_t deadline = deadline_of(c, rq);
        struct http_reply *r;
        struct client_conn *conn;
        bool again;

        TRY(check_request(rq));
        if (!has_class(str_of(protocol), CHAR_TOKEN))
                return err_new(ERR_INVALID, "bad name of a protocol");
        TRY(connect_fresh(c, rq, deadline, &conn));
        TRY(attempt(c, rq, protocol, conn, deadline, &again, &r));
        if (r->head.status != 101) {
                *ret = (struct http_upgraded){ .fd = -1 };
                *ret_refusal = r;
                return NULL;
        }
        /* RFC 9110 §7.8: the server names the protocol that it switches to. */
        if (!str_eq_nocase(http_reply_header(r, STR("Upgrade")), str_of(protocol))) {
                http_reply_close(r);
                return err_new(ERR_MALFORMED, "the peer switched to another protocol than %s", protocol);
        }
        client__conn_untrack(conn);
        *ret = (struct http_upgraded){ .fd = conn->fd, .tls = conn->tls };
        buf_adds(&ret->early, r->rest);
        conn->fd = -1;
        conn->tls = NULL;
        http_reply_close(r);
        if (ret->early.bad) {
                http_upgraded_close(ret);
                return err_static(ERR_NO_MEMORY);
        }
        *ret_refusal = NULL;
        return NULL;
}

void http_upgraded_close(struct http_upgraded *u)
{
        tls_conn_free(u->tls);
        u->tls = NULL;
        if (u->fd >= 0)
                (void)close(u->fd);
        u->fd = -1;
        buf_fini(&u->early);
}

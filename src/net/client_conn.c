/* One connection of the client: bytes in and out, plain or TLS, with patience.
 *
 * The socket is non-blocking; every wait is bounded by the shorter of "no byte for so long" and the request's total.
 * A peer that resets or vanishes is CLOSED, whichever call notices. */
#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>

#include "net/http_client_priv.h"
#include "os/clock.h"
#include "os/congestion.h"
#include "os/file.h"
#include "os/sock.h"
#include "os/tls.h"

#define ASK_EACH_NS (100 * NS_PER_MS)

static bool is_gone(int errnum)
{
        return errnum == EPIPE || errnum == ECONNRESET || errnum == ENOTCONN;
}

/* What to wait for after a TLS call that could not go on. */
static short tls_events(enum tls_result r)
{
        return r == TLS_WANT_WRITE ? POLLOUT : POLLIN;
}

static int64_t next_deadline(const struct client_patience *w)
{
        return MIN(clock_mono_ns() + w->idle_ns, w->total_deadline_ns);
}

/* Waits with patience; between two pieces of waiting the client's owner may end the request.
 * On a slow link, the send buffer can take minutes to empty, so the wait begins again whenever the peer has taken bytes.
 * *since_ns then becomes that time; since_ns may be null. */
static struct err *wait_for(int fd, short events, const struct client_patience *w,
                            int64_t *since_ns, short *ret_events)
{
        int64_t deadline = next_deadline(w), usual = w->interrupted || w->times_out ? ASK_EACH_NS : CONGESTION_CHECK_NS;
        int64_t began = w->times_out ? clock_mono_ns() : 0;
        size_t undelivered = 0;

        for (int64_t pause = CONGESTION_URGENT_NS;; pause = congestion_retry(fd)) {
                int64_t until = MIN(deadline, clock_mono_ns() + (pause > 0 && pause < usual ? pause : usual));
                struct err *e = sock_poll(fd, events, until, ret_events);

                if (err_code(e) != ERR_TIMEOUT)
                        return e;
                size_t earlier = undelivered;
                undelivered = sock_undelivered(fd);
                if (undelivered < earlier) {
                        deadline = next_deadline(w);
                        if (since_ns)
                                *since_ns = clock_mono_ns();
                }
                if (until == deadline)
                        return e;
                err_free(e);
                if (w->interrupted && w->interrupted(w->interrupted_arg))
                        return err_static(ERR_CANCELLED);
                if (w->times_out && w->times_out(w->times_out_arg, clock_mono_ns() - began)) {
                        /* The close discards what is unsent, or the peer could get a request that has been repeated since. */
                        sock_reset_on_close(fd, true);
                        return err_static(ERR_TIMEOUT);
                }
                e = w->fence && undelivered > 0 ? w->fence(false) : NULL;
                if (e)
                        return err_recode(e, ERR_IO, "the request was withdrawn");
        }
}

static struct err *handshake(struct client_conn *c, struct tls_ctx *tls, int64_t deadline_ns)
{
        TRY(tls_conn_new(tls, c->fd, c->host, &c->tls));
        for (;;) {
                enum tls_result r = tls_handshake(c->tls);

                if (r == TLS_OK) {
                        char org[64];

                        tls_peer_id(c->tls, c->peer_id, org);
                        return NULL;
                }
                if ((r == TLS_FAILED || r == TLS_CLOSED) && tls_is_plain(c->tls))
                        return err_new(ERR_IO, "%s:%u speaks no TLS: its address begins with http://",
                                       c->host, (unsigned)c->port);
                if (r == TLS_FAILED || r == TLS_CLOSED)
                        return err_new(ERR_IO, "TLS with %s: %s", c->host, tls_failure(c->tls));
                TRY(sock_wait(c->fd, tls_events(r), deadline_ns));
        }
}

void client__write_host(const struct http_endpoint *at, bool port, struct buf *b)
{
        bool v6 = str_find(at->host, ':') >= 0;

        buf_printf(b, "%s" STR_FMT "%s", v6 ? "[" : "", STR_ARG(at->host), v6 ? "]" : "");
        if (port || at->port != (at->tls ? 443 : 80))
                buf_printf(b, ":%u", at->port);
}

/* Reads a head, byte by byte: what follows it is the tunnel's. */
static struct err *read_tunnel_head(struct client_conn *c, struct client_patience *w, struct http_response_head *ret)
{
        char text[4096];
        size_t n = 0, resume = 0, got, len;
        const char *why = "the response headers do not end";
        enum http_parse_result r = HTTP_PARSE_MORE;

        while (r == HTTP_PARSE_MORE && n < sizeof(text)) {
                TRY(client__conn_recv(c, text + n, 1, w, &got));
                if (got == 0)
                        return err_static(ERR_CLOSED);
                n += got;
                r = http_parse_response((struct str){ text, n }, &resume, ret, &len, &why);
        }
        return r == HTTP_PARSE_OK ? NULL : err_new(ERR_MALFORMED, "%s", why);
}

/* Has the proxy connect us with the host (RFC 9110 §9.3.6). */
static struct err *open_tunnel(struct client_conn *c, const struct http_endpoint *at, const struct http_proxy *proxy, int64_t deadline_ns)
{
        struct client_patience w = { .idle_ns = INT64_MAX / 2, .total_deadline_ns = deadline_ns };
        struct http_response_head head;
        AUTO_BUF struct buf b = BUF_INIT;

        buf_adds(&b, STR("CONNECT "));
        client__write_host(at, true, &b);
        buf_adds(&b, STR(" HTTP/1.1\r\nHost: "));
        client__write_host(at, true, &b);
        buf_adds(&b, STR("\r\n"));
        buf_adds(&b, proxy->head);
        buf_adds(&b, STR("\r\n"));
        TRY(buf_err(&b));
        TRY(client__conn_send(c, &(struct iovec){ b.p, b.n }, 1, false, &w, NULL));
        TRY(read_tunnel_head(c, &w, &head));
        if (head.status / 100 == 2)
                return NULL;
        return err_new(head.status >= 500 ? ERR_IO : ERR_FORBIDDEN, "the response has status %d", head.status);
}

struct err *client__conn_open(const struct http_client_options *o, const struct http_endpoint *at, struct tls_ctx *tls,
                              int64_t deadline_ns, int64_t tls_deadline_ns, struct client_conn **ret)
{
        const struct http_proxy *proxy = http_proxy_of(o->proxies, at);
        const struct http_endpoint *first = proxy ? &proxy->at : at;
        struct client_conn *c = calloc(1, sizeof(*c));
        struct err *e;

        if (!c)
                return err_static(ERR_NO_MEMORY);
        list_init(&c->link);
        c->fd = -1;
        c->port = at->port;
        c->is_tls = at->tls;
        if (!str_copy(c->host, sizeof(c->host), at->host))
                e = err_new(ERR_INVALID, "host name is too long");
        else if (o->dial)
                e = o->dial(o->dial_arg, at, &c->fd);
        else if (o->outside)
                e = sock_connect_outside(first->host, first->port, str_of(o->outside), deadline_ns, &c->fd);
        else
                e = sock_connect(first->host, first->port, deadline_ns, &c->fd);
        if (!e && o->urgent)
                congestion_prioritize(c->fd);
        if (!e && proxy && tls)
                e = open_tunnel(c, at, proxy, deadline_ns);
        if (proxy)
                e = err_wrap(e, "proxy " STR_FMT ":%u", STR_ARG(first->host), first->port);
        if (!e && tls)
                e = handshake(c, tls, tls_deadline_ns);
        if (e) {
                client__conn_close(c);
                return e;
        }
        *ret = c;
        return NULL;
}

void client__conn_close(struct client_conn *c)
{
        if (c && c->tls)
                tls_shutdown(c->tls);
        client__conn_abandon(c);
}

void client__conn_untrack(struct client_conn *c)
{
        if (!c->client)
                return;
        LOCK_SCOPE(&c->client->lock);
        list_remove(&c->link);
        c->client = NULL;
}

void client__conn_abandon(struct client_conn *c)
{
        if (!c)
                return;
        client__conn_untrack(c);
        tls_conn_free(c->tls);
        cleanup_fd(&c->fd);
        free(c);
}

bool client__conn_alive(struct client_conn *c)
{
        char byte;
        size_t got;
        ssize_t n = recv(c->fd, &byte, 1, MSG_PEEK | MSG_DONTWAIT);

        if (c->tls && tls_pending(c->tls))
                return false;
        if (n < 0)
                return errno == EAGAIN;
        if (n == 0 || !c->tls)
                return false; /* its end, or bytes that nobody asked for: an HTTP error before closing */
        /* Session tickets, or the session's end: reading tells. */
        return tls_read(c->tls, &byte, 1, &got) == TLS_WANT_READ;
}

bool client__conn_readable(const struct client_conn *c)
{
        short events = 0;
        struct err *e;

        if (c->is_tls)
                return tls_has_input(c->tls); /* a readable socket may be a session ticket only */
        e = sock_poll(c->fd, POLLIN, 0, &events);
        err_free(e); /* TIMEOUT: nothing there */
        return !e && events != 0;
}

/* One attempt; *ret_n = 0 with *ret_events set when it must be waited for. */
static struct err *send_some(struct client_conn *c, struct iovec *iov, unsigned n, bool more, size_t *ret_n,
                             short *ret_events)
{
        ssize_t r;

        *ret_n = 0;
        if (c->tls) {
                enum tls_result t = tls_writev(c->tls, iov, n, c->sends_plain, ret_n);

                *ret_events = tls_events(t);
                if (t == TLS_FAILED || t == TLS_CLOSED)
                        return err_new(ERR_CLOSED, "TLS: %s", tls_failure(c->tls));
                return NULL;
        }
        r = sendmsg(c->fd, &(struct msghdr){ .msg_iov = iov, .msg_iovlen = n }, MSG_NOSIGNAL | (more ? MSG_MORE : 0));
        *ret_events = POLLOUT;
        if (r >= 0)
                *ret_n = (size_t)r;
        else if (is_gone(errno))
                return err_static(ERR_CLOSED);
        else if (errno != EAGAIN && errno != EINTR)
                return err_sys(errno, "send");
        return NULL;
}

struct err *client__conn_send(struct client_conn *c, struct iovec *iov, unsigned n, bool more,
                              const struct client_patience *w, bool *ret_readable)
{
        for (size_t k = 0;;) {
                short events, got = 0;

                for (; n > 0 && k >= iov->iov_len; iov++, n--) {
                        k -= iov->iov_len;
                        iov->iov_len = 0;
                }
                if (n == 0)
                        return NULL;
                *iov = client__iov((const char *)iov->iov_base + k, iov->iov_len - k);
                TRY(send_some(c, iov, n, more, &k, &events));
                if (k > 0)
                        continue;
                if (ret_readable && !c->is_tls)
                        events |= POLLIN;
                TRY(wait_for(c->fd, events, w, NULL, &got));
                if (ret_readable && !c->is_tls && got & POLLIN) {
                        *ret_readable = true;
                        return NULL;
                }
        }
}

/* Sends at most one piece, without waiting. Adds POLLOUT to *events if more is left. */
static struct err *upload_some(struct client_conn *c, struct client_upload *u, short *events)
{
        size_t n;

        if (u->closed || client__upload_is_sent(u))
                return NULL;
        if (u->sent == u->piece.n) {
                buf_clear(&u->piece);
                u->sent = 0;
                if (!buf_reserve(&u->piece, CLIENT_PIECE))
                        return buf_err(&u->piece);
                TRY(u->read(u->arg, u->piece.p, (size_t)MIN(u->unread, (uint64_t)CLIENT_PIECE),
                            &n));
                if (n == 0)
                        return err_new(ERR_INVALID, "body is not of the announced length");
                u->piece.n = n;
                u->unread -= n;
        }
        ssize_t r = send(c->fd, u->piece.p + u->sent, u->piece.n - u->sent, MSG_NOSIGNAL);

        if (r >= 0) {
                u->sent += (size_t)r;
        } else if (is_gone(errno)) { /* a response may still be waiting */
                u->closed = true;
                u->reset = errno == ECONNRESET;
        } else if (errno != EAGAIN && errno != EINTR) {
                return err_sys(errno, "send");
        }
        if (!u->closed && !client__upload_is_sent(u))
                *events |= POLLOUT;
        return NULL;
}

static bool is_crawling(const struct client_patience *w)
{
        return w->crawl_ns && w->waited_ns > w->crawl_ns && w->got < (uint64_t)((w->waited_ns - w->crawl_ns) / NS_PER_SEC) * 1024;
}

struct err *client__conn_recv(struct client_conn *c, void *p, size_t n, struct client_patience *w, size_t *ret_n)
{
        for (;;) {
                int64_t before;
                short events = POLLIN, got;

                if (c->tls) {
                        size_t k;
                        enum tls_result t = tls_read(c->tls, p, n, &k);

                        if (t == TLS_OK || t == TLS_CLOSED) {
                                *ret_n = t == TLS_OK ? k : 0;
                                w->got += *ret_n;
                                return NULL;
                        }
                        if (t == TLS_FAILED) /* also an end without close_notify: a cut, not an end (RFC 8446 §6.1) */
                                return err_new(ERR_CLOSED, "TLS: %s", tls_failure(c->tls));
                        events = tls_events(t);
                } else {
                        ssize_t r = recv(c->fd, p, n, 0);

                        if (r == 0 && w->upload.reset) /* the kernel reports a reset only once */
                                return err_static(ERR_CLOSED);
                        if (r >= 0) {
                                *ret_n = (size_t)r;
                                w->got += *ret_n;
                                return NULL;
                        }
                        if (is_gone(errno))
                                return err_static(ERR_CLOSED);
                        if (errno != EAGAIN && errno != EINTR)
                                return err_sys(errno, "receive");
                        TRY(upload_some(c, &w->upload, &events));
                }
                if (w->got > 0 && w->got < CLIENT_PIECE)
                        sock_ack(c->fd);
                before = clock_mono_ns();
                TRY(wait_for(c->fd, events, w, &before, &got));
                w->waited_ns += clock_mono_ns() - before;
                if (is_crawling(w))
                        return err_new(ERR_TIMEOUT, "the response is too slow");
        }
}

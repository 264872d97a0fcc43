/* net/send.c: who moves the bytes of an answer, and how.
 *
 * Happy path: the thread that has the answer (loop or worker) writes head and memory body in one sendmsg, or the head
 * (MSG_MORE) and then the file by sendfile, until all is out. When the socket is full, the rest is the loop's: it goes
 * on when the socket is writable, at most NET_SLICE at a time, so that one large body does not starve the others. What
 * may block never runs on the loop: a generator's next piece and a file that is not in memory go to a worker
 * (NET_SENT_WORKER), who sends until the socket is full again. So a reader who stops reading holds a connection, and no
 * thread.
 *
 * Failure: once a byte of the head is out, the only way to tell the client is to close the connection (NET_SENT_LOST).
 * A generator that fails before that is answered with its error. */
#define LOG_FOLDER "net"
#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/uio.h>

#include "base/log_limit.h"
#include "net/http_forward.h"
#include "net/processing.h"
#include "net/priv.h"
#include "os/bulk.h"
#include "os/date.h"
#include "os/tls_kernel.h"
#include "os/tls_more.h"
#include "os/tls_plain.h"

#define CHUNK_HEAD 10u               /* "0001f3a0\r\n": room kept before a generated piece */
#define TLS_JOIN ((size_t)16 * 1024) /* head and body up to this leave as one record */

static const char *reason_of(int status)
{
        static const struct {
                int status;
                const char *reason;
        } table[] = {
                { 101, "Switching Protocols" },
                { 200, "OK" },
                { 201, "Created" },
                { 202, "Accepted" },
                { 204, "No Content" },
                { 206, "Partial Content" },
                { 301, "Moved Permanently" },
                { 302, "Found" },
                { 304, "Not Modified" },
                { 307, "Temporary Redirect" },
                { 308, "Permanent Redirect" },
                { 400, "Bad Request" },
                { 401, "Unauthorized" },
                { 403, "Forbidden" },
                { 404, "Not Found" },
                { 405, "Method Not Allowed" },
                { 406, "Not Acceptable" },
                { 408, "Request Timeout" },
                { 409, "Conflict" },
                { 410, "Gone" },
                { 411, "Length Required" },
                { 412, "Precondition Failed" },
                { 413, "Content Too Large" },
                { 414, "URI Too Long" },
                { 415, "Unsupported Media Type" },
                { 416, "Range Not Satisfiable" },
                { 417, "Expectation Failed" },
                { 429, "Too Many Requests" },
                { 431, "Request Header Fields Too Large" },
                { 500, "Internal Server Error" },
                { 501, "Not Implemented" },
                { 502, "Bad Gateway" },
                { 503, "Service Unavailable" },
                { 504, "Gateway Timeout" },
                { 505, "HTTP Version Not Supported" },
                { 507, "Insufficient Storage" },
        };
        for (unsigned i = 0; i < ARRAY_LEN(table); i++) {
                if (table[i].status == status)
                        return table[i].reason;
        }
        return "Status";
}

/* "Date: …\r\n" of this second; made once per second and thread. */
static struct str date_line(void)
{
        static _Thread_local char line[48];
        static _Thread_local size_t n;
        static _Thread_local int64_t second = -1;
        int64_t now = date_now_ns(), s = now / NS_PER_SEC;
        if (s != second) {
                char date[32];
                n = (size_t)snprintf(line, sizeof(line), "Date: %s\r\n", clock_http_date(now, date));
                second = s;
        }
        return (struct str){ line, n };
}

/* Default texts of refusals, for apps without refuse(). */
static int refusal_status(enum err_code code)
{
        switch (code) {
        case ERR_URI_TOO_LONG:
                return 414;
        case ERR_HEADERS_TOO_LARGE:
                return 431;
        case ERR_TOO_LARGE:
                return 413;
        case ERR_TIMEOUT:
                return 408;
        case ERR_OVERLOAD:
                return 503;
        case ERR_UNSUPPORTED:
                return 501;
        case ERR_INTERNAL:
        case ERR_NO_MEMORY:
        case ERR_IO:
                return 500;
        default:
                return 400;
        }
}

void net__refuse(struct conn *c, enum err_code code, const char *why, int status, bool close)
{
        struct exchange *x = c->x;
        const struct http_app *app = net__app(c);
        http_resp_reset(&x->rs);
        if (app->refuse) {
                app->refuse(app->ctx, &x->rq, &x->rs, code, why);
        } else {
                x->rs.status = refusal_status(code);
                http_resp_header(&x->rs, "Content-Type", STR("text/plain"));
                http_resp_mem(&x->rs, str_of(why), NULL, NULL);
        }
        if (status)
                x->rs.status = status;
        x->rs.close = x->rs.close || close;
        net__count_shared(&c->lp->refused, 1);
}

/* Whether the next request can follow: the rest of this one's body is known to be short, or was read. */
static bool body_permits_keep(const struct net_body *b)
{
        if (b->failed)
                return false;
        return b->ended || (!b->chunked && !b->expect && b->left <= NET_DROP_MAX);
}

/* RFC 9110 §6.4.1: no content in answers to HEAD and with 204 and 304. */
static void strip_body(struct http_resp *rs, bool head_method)
{
        if (!head_method && rs->status != 204 && rs->status != 304)
                return;
        rs->kind = BODY_NONE; /* the length stays, to be announced; release still gets its turn */
        if (!head_method)
                rs->length = 0;
}

static void render_framing(struct exchange *x, struct buf *b, bool head_method)
{
        const struct http_resp *rs = &x->rs;
        if (rs->status == 204 || rs->status == 304 || rs->status == 101)
                return;
        if (rs->length >= 0) {
                buf_adds(b, STR("Content-Length: "));
                buf_addu(b, (uint64_t)rs->length);
                buf_adds(b, STR("\r\n"));
        } else if (x->rq.head->minor > 0) {
                buf_adds(b, STR("Transfer-Encoding: chunked\r\n"));
                x->out.gen_chunked = !head_method;
        } else {
                x->keep = false; /* RFC 9112 §6.3: to a 1.0 client, the end of the connection is the end of the body */
        }
}

static void render_head(struct conn *c, bool head_method)
{
        struct exchange *x = c->x;
        struct http_resp *rs = &x->rs;
        struct buf *b = &x->out.head;
        if (LIKELY(rs->status == 200)) {
                buf_adds(b, STR("HTTP/1.1 200 OK\r\n"));
        } else {
                buf_adds(b, STR("HTTP/1.1 "));
                buf_addi(b, rs->status);
                buf_addc(b, ' ');
                buf_adds(b, str_of(reason_of(rs->status)));
                buf_adds(b, STR("\r\n"));
        }
        buf_adds(b, buf_str(&rs->head));
        if (!str_starts(buf_str(&rs->head), STR("Date: "))) /* a gateway passes on the node's */
                buf_adds(b, date_line());
        render_framing(x, b, head_method);
        if (rs->taker)
                buf_adds(b, STR("Connection: Upgrade\r\n"));
        else if (!x->keep)
                buf_adds(b, STR("Connection: close\r\n"));
        else if (x->rq.head->minor == 0)
                buf_adds(b, STR("Connection: keep-alive\r\n"));
        buf_adds(b, STR("\r\n"));
}

/* Whether so many responses wait, or are about to, that each should take little memory. */
static bool is_crowded(const struct conn *c)
{
        const struct http_server *s = c->lp->server;
        uint64_t tails = atomic_load_explicit(&c->lp->count[CONN_SEND], memory_order_relaxed);
        if (tails >= NET_TAILS_FEW)
                return true;
        if (c->tls == NULL || s->limits.tls_buffers == 0)
                return false;
        tails += atomic_load_explicit(&c->lp->count[CONN_WORKER], memory_order_relaxed);
        return tails * s->nloops * 2 * BULK_SIZE > s->limits.tls_buffers;
}

/* Readers who stop pin what the kernel holds for them, megabytes each, of memory that all connections of the machine
 * share. So when many have stopped, large answers are fed to the kernel in small pieces. */
static void share_kernel_memory(struct conn *c)
{
        const struct http_resp *rs = &c->x->rs;
        int most = NET_UNSENT;
        if (LIKELY(c->lean || (rs->length >= 0 && rs->length <= most)) || rs->kind == BODY_NONE ||
            !is_crowded(c))
                return;
        c->lean = true;
        (void)setsockopt(c->w.fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &most, sizeof(most));
}

void http_req_limit_unsent(struct http_req *rq, size_t bytes)
{
        const struct conn *c = CONTAINER_OF(rq, struct exchange, rq)->conn;
        int most = bytes == 0 && c->lean ? NET_UNSENT : (int)bytes;
        (void)setsockopt(c->w.fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &most, sizeof(most));
}

static void add_chunk(struct buf *b, struct str data)
{
        if (data.n == 0)
                return;
        buf_printf(b, "%zx\r\n", data.n);
        buf_adds(b, data);
        buf_adds(b, STR("\r\n"));
}

bool http_req_keep_alive(struct http_req *rq, struct str lines, struct str first, struct str filler)
{
        struct exchange *x = CONTAINER_OF(rq, struct exchange, rq);
        struct net_out *o = &x->out;
        if (rq->head->minor == 0)
                return false;
        if (!o->begun) {
                buf_adds(&o->head, STR("HTTP/1.1 200 OK\r\n"));
                buf_adds(&o->head, lines);
                buf_adds(&o->head, date_line());
                buf_adds(&o->head, STR("Transfer-Encoding: chunked\r\n\r\n"));
                add_chunk(&o->head, first);
                o->begun = true;
        } else if (o->head_off == o->head.n) {
                add_chunk(&o->head, filler);
        }
        size_t n = 0;
        struct iovec iov = { o->head.p + o->head_off, o->head.n - o->head_off };
        /* What the socket does not take goes out with the end. A lost client is noticed then, too. */
        if (!o->head.bad && iov.iov_len > 0 && net__write_some(x->conn, &iov, 1, 0, &n) == NET_SENT_ALL)
                o->head_off += n;
        return true;
}

/* Ends a response that http_req_keep_alive() has begun. Without the last chunk, the client sees a failure. */
static void end_begun(struct conn *c)
{
        struct exchange *x = c->x;
        bool whole = x->rs.kind == BODY_MEM;
        if (whole) {
                add_chunk(&x->out.head, x->rs.mem);
                buf_adds(&x->out.head, STR("0\r\n\r\n"));
                x->out.sent = x->rs.mem.n;
        }
        x->keep = whole && x->rq.head->keep_alive && !x->rs.close && body_permits_keep(&x->body);
        x->rs.kind = BODY_NONE;
        x->out.left = 0;
}

void net__answer_prepare(struct conn *c)
{
        struct exchange *x = c->x;
        struct http_resp *rs = &x->rs;
        bool head_method = x->rq.method == HTTP_HEAD;
        if (UNLIKELY(x->out.begun)) {
                end_begun(c);
                return;
        }
        if (UNLIKELY(rs->head.bad || rs->status < (rs->taker ? 101 : 200) || rs->status > (rs->taker ? 101 : 599)))
                net__refuse(c, ERR_INTERNAL, "the response could not be built", 0, true);
        if (UNLIKELY(rs->taker && (!x->body.ended || atomic_load(&c->lp->server->stopping))))
                net__refuse(c, ERR_CLOSED, "no upgrade now", 503, true);
        net__descriptors_admit(c);
        if (x->body.chunked && !x->body.ended && !x->body.failed && !x->body.expect && !rs->close)
                (void)net__drop_chunks(x);
        x->keep = x->rq.head->keep_alive && !rs->close && body_permits_keep(&x->body) &&
                  !atomic_load_explicit(&c->lp->server->stopping, memory_order_relaxed);
        if (c->tls && tls_kernel_owes_key(c->tls))
                x->keep = false;
        if (rs->kind == BODY_NONE && !head_method)
                rs->length = 0;
        strip_body(rs, head_method);
        render_head(c, head_method);
        x->out.left = rs->kind == BODY_NONE ? 0 : rs->length;
        net__exchange_count(x);
        share_kernel_memory(c);
        if (c->tls && rs->kind == BODY_MEM && rs->mem.n <= TLS_JOIN) {
                buf_adds(&x->out.head, rs->mem);
                x->out.mem_off = x->out.sent = rs->mem.n;
        }
}

/* Records that the socket does not take stay in memory, so a lean connection encrypts few at once. */
static enum tls_result write_records(struct conn *c, const struct iovec *iov, unsigned n,
                                     bool clear, bool more, size_t *ret_n)
{
        struct iovec first = { iov->iov_base, MIN(iov->iov_len, NET_LEAN_PIECE) };
        if (c->lean && !c->who && !tls_kernel_sends(c->tls)) {
                more = more || n > 1 || first.iov_len < iov->iov_len;
                iov = &first;
                n = 1;
        }
        return (more ? tls_writev_more : tls_writev)(c->tls, iov, n, clear, ret_n);
}

static enum net_sent write_tls(struct conn *c, struct iovec *iov, unsigned n, bool more,
                               size_t *ret_n)
{
        bool clear = c->x->out.head_off == c->x->out.head.n && c->x->rs.clear;
        size_t all = 0, done;
        enum net_sent r = NET_SENT_ALL;
        while (n > 0 && r == NET_SENT_ALL) {
                switch (write_records(c, iov, n, clear, more, &done)) {
                case TLS_OK:
                        all += done;
                        for (; n > 0 && done >= iov->iov_len; iov++, n--)
                                done -= iov->iov_len;
                        if (n > 0)
                                *iov = (struct iovec){ (char *)iov->iov_base + done, iov->iov_len - done };
                        break;
                case TLS_WANT_READ:
                case TLS_WANT_WRITE:
                        r = NET_SENT_FULL;
                        break;
                case TLS_CLOSED:
                case TLS_FAILED:
                        r = NET_SENT_LOST;
                        break;
                }
        }
        *ret_n = all;
        return all ? NET_SENT_ALL : r;
}

enum net_sent net__write_some(struct conn *c, struct iovec *iov, unsigned n, int flags, size_t *ret_n)
{
        enum net_sent r = NET_SENT_ALL;
        if (c->tls) {
                r = write_tls(c, iov, n, (flags & MSG_MORE) != 0, ret_n);
        } else {
                struct msghdr m = { .msg_iov = iov, .msg_iovlen = n };
                ssize_t k;
                do
                        k = sendmsg(c->w.fd, &m, MSG_NOSIGNAL | MSG_DONTWAIT | flags);
                while (k < 0 && errno == EINTR);
                if (k < 0)
                        return errno == EAGAIN ? NET_SENT_FULL : NET_SENT_LOST;
                *ret_n = (size_t)k;
        }
        if (r == NET_SENT_ALL)
                c->x->out.wire += *ret_n;
        return r;
}

/* The bytes in memory that go out next: of the body itself, or of the piece made last. */
static struct str memory_span(const struct exchange *x)
{
        if (x->rs.kind == BODY_MEM)
                return str_skip(x->rs.mem, x->out.mem_off);
        return str_skip(buf_str(&x->out.piece), x->out.piece_off);
}

static void memory_sent(struct exchange *x, size_t n)
{
        struct net_out *o = &x->out;
        if (x->rs.kind == BODY_MEM) {
                o->mem_off += n;
                o->sent += n;
                return;
        }
        o->piece_off += n;
        if (o->piece_off == o->piece.n) {
                o->sent += o->piece_content;
                o->piece_content = 0;
        }
}

/* Head and memory, as much as the socket takes at once. `budget`: what the loop may still send in this slice. */
static enum net_sent send_memory(struct conn *c, size_t *budget)
{
        struct exchange *x = c->x;
        struct net_out *o = &x->out;
        struct str head = str_skip(buf_str(&o->head), o->head_off), span = memory_span(x);
        struct iovec iov[2];
        unsigned n = 0;
        size_t want = head.n, done = 0;
        if (head.n)
                iov[n++] = (struct iovec){ (void *)(uintptr_t)head.p, head.n };
        if (span.n && !(head.n && x->rs.clear)) { /* a head is never in clear */
                iov[n] = (struct iovec){ (void *)(uintptr_t)span.p, MIN(span.n, *budget) };
                want += iov[n++].iov_len;
        }
        bool parts_follow = x->rs.kind == BODY_PARTS && o->left > 0 && (!c->tls || net__part(x));
        enum net_sent r = net__write_some(c, iov, n, parts_follow ? MSG_MORE : 0, &done);
        if (r != NET_SENT_ALL)
                return r;
        net__count_shared(&c->lp->bytes_out, done);
        size_t of_head = MIN(done, head.n);
        o->head_off += of_head;
        if (done > of_head)
                memory_sent(x, done - of_head);
        *budget -= MIN(*budget, done - of_head); /* a head counts for nothing: a body of a slice goes out whole */
        /* A plain socket that took less than offered is full, and will tell when it is not. */
        return done < want && !c->tls ? NET_SENT_FULL : NET_SENT_ALL;
}

/* Nothing was sent yet: the client can be told properly. */
static enum net_sent answer_error(struct conn *c, struct err *e)
{
        struct exchange *x = c->x;
        enum err_code code = err_code(e);
        char text[256];
        struct str why = str_arena(&x->arena, str_of(err_text(e, text, sizeof(text))));
        err_free(e);
        buf_clear(&x->out.head);
        buf_clear(&x->out.piece);
        x->out.piece_off = 0;
        x->out.gen_chunked = false;
        net__refuse(c, code, why.p ? why.p : err_code_text(code), 0, true);
        net__answer_prepare(c);
        return NET_SENT_ALL;
}

/* The rest of the body can not be made. */
static enum net_sent body_failed(struct conn *c, struct err *e)
{
        if (c->x->out.head_off == 0)
                return answer_error(c, e);
        log_err_limited(LOG_WARN, LOG_FOLDER, e, "request %llu: body ends early", (unsigned long long)c->x->rq.id);
        return NET_SENT_LOST;
}

/* Calls the generator for the next piece, and frames it. */
static enum net_sent fill_generated(struct conn *c)
{
        struct exchange *x = c->x;
        struct net_out *o = &x->out;
        size_t room = o->gen_chunked ? CHUNK_HEAD : 0;
        buf_clear(&o->piece);
        o->piece_off = 0;
        if (!buf_reserve(&o->piece, room))
                return NET_SENT_LOST;
        o->piece.n = room;
        struct err *e = x->rs.gen(x->rs.arg, &o->piece, &o->gen_end);
        if (!e)
                e = buf_err(&o->piece);
        size_t n = o->piece.n - room;
        if (!e && x->rs.length >= 0 && ((int64_t)n > o->left || (o->gen_end && (int64_t)n != o->left)))
                e = err_new(ERR_INTERNAL, "generated body has another length than announced");
        if (e)
                return body_failed(c, e);
        o->left -= x->rs.length >= 0 ? (int64_t)n : 0;
        o->piece_content = n;
        if (!o->gen_chunked)
                return NET_SENT_ALL;
        if (n) {
                char line[CHUNK_HEAD + 1];
                int k = snprintf(line, sizeof(line), "%zx\r\n", n);
                ASSERT(k > 0 && (size_t)k <= CHUNK_HEAD);
                o->piece_off = CHUNK_HEAD - (size_t)k;
                memcpy(o->piece.p + o->piece_off, line, (size_t)k);
                buf_adds(&o->piece, STR("\r\n"));
        } else {
                o->piece_off = CHUNK_HEAD;
        }
        if (o->gen_end)
                buf_adds(&o->piece, STR("0\r\n\r\n"));
        return o->piece.bad ? NET_SENT_LOST : NET_SENT_ALL;
}

/* Asks for the parts that come next. */
static enum net_sent next_parts(struct conn *c)
{
        struct exchange *x = c->x;
        struct http_resp *rs = &x->rs;
        x->out.part = rs->nparts = 0;
        x->out.part_off = 0;
        struct err *e = rs->more ? rs->more(rs->arg, &rs->parts, &rs->nparts) : NULL;
        int64_t sum = 0;
        for (unsigned i = 0; !e && i < rs->nparts; i++)
                sum += rs->parts[i].length;
        if (!e && (sum == 0 || sum > x->out.left))
                e = err_new(ERR_INTERNAL, "a body in parts has another length than announced");
        return e ? body_failed(c, e) : NET_SENT_ALL;
}

/* Makes the next bytes of the body ready, or moves them. ALL with *ret_end: there are none. */
static enum net_sent advance_body(struct conn *c, bool on_worker, size_t *budget, bool *ret_end)
{
        struct net_out *o = &c->x->out;
        *ret_end = false;
        switch (c->x->rs.kind) {
        case BODY_PARTS:
                if (o->left == 0)
                        break;
                if (net__part(c->x))
                        return net__send_parts(c, on_worker, budget);
                return on_worker ? next_parts(c) : NET_SENT_WORKER;
        case BODY_GEN:
                if (!o->gen_end)
                        return on_worker ? fill_generated(c) : NET_SENT_WORKER;
                break;
        case BODY_NONE:
        case BODY_MEM:
                break;
        }
        *ret_end = true;
        return NET_SENT_ALL;
}

/* Whether the first piece of the body is made before the head leaves: it travels with the head, and if it can not be
 * made there is an error to answer with. */
static bool begins_body(const struct exchange *x)
{
        if (x->out.head_off > 0)
                return false;
        return (x->rs.kind == BODY_GEN && x->out.piece.n == 0 && !x->out.gen_end) ||
               (x->rs.kind == BODY_PARTS && x->rs.more && x->rs.nparts == 0);
}

static enum net_sent send_until_full(struct conn *c, bool on_worker)
{
        struct exchange *x = c->x;
        size_t budget = on_worker ? SIZE_MAX / 2 : NET_SLICE;
        if (UNLIKELY(x->out.head.bad)) /* no memory even for the head of an error: the end of the connection tells as much */
                return NET_SENT_LOST;
        bool fill_first = begins_body(x);
        x->out.trusted = 0; /* pages may have been evicted while the connection waited */
        for (;;) {
                enum net_sent r;
                bool end = false;
                if (!fill_first && (x->out.head_off < x->out.head.n || memory_span(x).n))
                        r = send_memory(c, &budget);
                else
                        r = advance_body(c, on_worker, &budget, &end);
                fill_first = false;
                if (end && c->tls && tls_kernel_may_hold_data(c->tls))
                        return NET_SENT_FULL;
                if (r != NET_SENT_ALL || end)
                        return r;
                /* The last bytes of parts leave in this turn, unless (TLS) they are read and not sent. */
                if (budget == 0 && (x->rs.kind != BODY_PARTS || x->out.left > 0 || memory_span(x).n))
                        return NET_SENT_SLICE;
        }
}

/* A client that does not read costs only the records that the socket has not taken. */
static void shrink_buffers(struct conn *c)
{
        struct net_out *o = &c->x->out;
        size_t encrypted = tls_shrink(c->tls);
        if (encrypted == 0 || o->head_off < o->head.n || encrypted != o->piece.n - o->piece_off)
                return;
        o->encrypted = encrypted;
        net__drop_piece(o);
}

static enum net_sent send_encrypted(struct conn *c)
{
        struct net_out *o = &c->x->out;
        enum tls_result r = tls_flush(c->tls);
        if (r != TLS_OK)
                return r == TLS_WANT_WRITE ? NET_SENT_FULL : NET_SENT_LOST;
        net__count_shared(&c->lp->bytes_out, o->encrypted);
        o->wire += o->encrypted;
        o->sent += o->piece_content;
        o->encrypted = o->piece_content = 0;
        return NET_SENT_ALL;
}

enum net_sent net__send(struct conn *c, bool on_worker)
{
        enum net_sent r = c->x->out.encrypted > 0 ? send_encrypted(c) : NET_SENT_ALL;
        if (r != NET_SENT_ALL)
                return r;
        r = send_until_full(c, on_worker);
        if (r == NET_SENT_FULL && c->tls && (c->lean || is_crowded(c)))
                shrink_buffers(c);
        return r;
}

/* Whether another node has offered to send its body in plain records, and this node agrees. */
static bool takes_plain_body(const struct conn *c)
{
        return tls_may_be_plain(c->tls) && c->x->rq.body_length > 0 && !tls_pending(c->tls) &&
               http_req_header(&c->x->rq, STR("Orlop-Clear-Body")).n > 0;
}

bool net__send_continue(struct conn *c)
{
        static char usual[] = "HTTP/1.1 100 Continue\r\n\r\n",
                    plain[] = "HTTP/1.1 100 Continue\r\nOrlop-Clear-Body: yes\r\n\r\n";
        char *text = takes_plain_body(c) ? plain : usual;
        struct iovec iov = { text, strlen(text) };
        size_t n = 0;
        if (text == plain)
                tls_expect_plain(c->tls, (uint64_t)c->x->rq.body_length);
        return net__write_some(c, &iov, 1, 0, &n) == NET_SENT_ALL && n == strlen(text);
}

struct err *http_req_send_processing(struct http_req *rq)
{
        static char text[] = "HTTP/1.1 102 Processing\r\n\r\n";
        struct iovec iov = { text, sizeof(text) - 1 };
        size_t n = 0;
        if (!rq->connected)
                return NULL;
        struct exchange *x = CONTAINER_OF(rq, struct exchange, rq);
        ASSERT(!x->out.begun);
        if (net__write_some(x->conn, &iov, 1, 0, &n) == NET_SENT_ALL && n == sizeof(text) - 1)
                return NULL;
        return err_new(ERR_CLOSED, "the client does not accept the interim response");
}

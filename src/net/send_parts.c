/* net/send_parts.c: bodies made of ranges of files and pieces of memory (BODY_PARTS).
 *
 * Plain connections, and those with kernel TLS: the kernel moves the bytes of a file (sendfile), and neighbouring pieces of memory leave in one
 * sendmsg; MSG_MORE joins a piece of memory with the file behind it.
 * Other TLS connections: files and small parts are copied
 * into a piece, so that records are full. Larger parts in memory are encrypted where they are.
 *
 * A file that is not in memory is left to a worker; so is asking for the next parts (send.c).
 * Bytes that the file's guard does not trust are read and verified by that guard (os/guard.h). */
#define LOG_FOLDER "net"
#include <errno.h>
#include <fcntl.h>
#include <sys/sendfile.h>
#include <sys/uio.h>

#include "base/log_limit.h"
#include "net/http_forward.h"
#include "net/priv.h"
#include "net/raw.h"
#include "os/bulk.h"
#include "os/file.h"
#include "os/guard.h"
#include "os/missing.h"
#include "os/tls_kernel.h"
#include "os/tls_raw.h"

#define PARTS_IOV 512u                /* pieces of memory in one call */
#define TLS_ALONE ((int64_t)4 * 1024) /* a part of so many bytes is worth records of its own */
/* For a client: a shorter part is cheaper to copy than to send with a system call of its own. */
#define CLIENT_ALONE ((int64_t)32 * 1024)
#define CLIENT_PIECE ((size_t)128 * 1024) /* eight records, which leave in one system call */
/* Of a file for another node. With its TLS framing it fits two of the kernel's largest packets; 128 KiB would need three. */
#define NODE_PIECE ((size_t)124 * 1024)

const struct body_part *net__part(struct exchange *x)
{
        struct net_out *o = &x->out;
        while (o->part < x->rs.nparts && o->part_off == x->rs.parts[o->part].length) {
                o->part++;
                o->part_off = 0;
        }
        return o->part < x->rs.nparts ? &x->rs.parts[o->part] : NULL;
}

/* Whether the loop may send the next n bytes of this part: asked of the last of them, and of the first where the part
 * begins, since each slice goes on where the one before ended. */
static bool slice_is_warm(const struct exchange *x, const struct body_part *part, size_t n)
{
        int64_t at = part->offset + x->out.part_off;
        return (x->out.part_off > 0 || file_is_warm(part->fd, at)) && file_is_warm(part->fd, at + (int64_t)n - 1);
}

/* n bytes from the current part on are out. */
static void parts_sent(struct exchange *x, size_t n)
{
        struct net_out *o = &x->out;
        o->left -= (int64_t)n;
        o->trusted -= MIN(o->trusted, n);
        for (const struct body_part *p; n > 0 && (p = net__part(x)) != NULL;) {
                int64_t step = MIN((int64_t)n, p->length - o->part_off);
                o->part_off += step;
                n -= (size_t)step;
        }
}

static enum net_sent count_sent(struct conn *c, size_t n, size_t *budget)
{
        net__count_shared(&c->lp->bytes_out, (uint64_t)n);
        parts_sent(c->x, n);
        c->x->out.sent += n;
        *budget -= MIN(*budget, n);
        return NET_SENT_ALL;
}

static enum net_sent fill_piece(struct conn *c, bool on_worker);

static enum net_sent send_file(struct conn *c, const struct body_part *part, bool on_worker, size_t *budget)
{
        struct exchange *x = c->x;
        off_t at = part->offset + x->out.part_off;
        size_t n = (size_t)MIN(part->length - x->out.part_off, (int64_t)*budget);
        struct file_guard *guard = guard_of(part->fd);
        if (guard) {
                n = MIN(n, NET_SLICE);
                if (!guard_trusts(guard, (uint64_t)at, n))
                        return on_worker ? fill_piece(c, true) : NET_SENT_WORKER;
        } else if (!on_worker && !c->cold_ok && !slice_is_warm(x, part, n)) {
                return NET_SENT_WORKER;
        }
        ssize_t k;
        do
                k = sendfile(c->w.fd, part->fd, &at, n);
        while (k < 0 && errno == EINTR);
        if (k < 0)
                return errno == EAGAIN ? NET_SENT_FULL : NET_SENT_LOST;
        if (k == 0) {
                log_limited(LOG_WARN, 0, "request %llu: file is shorter than its announced body", (unsigned long long)x->rq.id);
                return NET_SENT_LOST;
        }
        x->out.wire += (uint64_t)k;
        return count_sent(c, (size_t)k, budget);
}

static enum net_sent send_pipe(struct conn *c, const struct body_part *part, size_t *budget)
{
        size_t n = MIN((size_t)(part->length - c->x->out.part_off), *budget);
        ssize_t k;
        ASSERT(!c->tls);
        do
                k = splice(part->fd, NULL, c->w.fd, NULL, n, SPLICE_F_NONBLOCK);
        while (k < 0 && errno == EINTR);
        if (k <= 0)
                return k < 0 && errno == EAGAIN ? NET_SENT_FULL : NET_SENT_LOST;
        c->x->out.wire += (uint64_t)k;
        return count_sent(c, (size_t)k, budget);
}

static bool can_sendfile(const struct conn *c)
{
        return !c->tls || tls_kernel_sends(c->tls);
}

bool http_req_can_sendfile(const struct http_req *rq)
{
        return rq->connected ? can_sendfile(CONTAINER_OF(rq, struct exchange, rq)->conn) : !rq->tls;
}

bool http_req_takes_raw(const struct http_req *rq)
{
        return rq->connected && tls_network_trusted() &&
               http_req_header(rq, STR("Orlop-Clear")).n > 0;
}

void http_req_send_raw(struct http_req *rq)
{
        struct exchange *x = CONTAINER_OF(rq, struct exchange, rq);
        ASSERT(rq->connected && x->rs.more != NULL);
        x->out.raw = x->rs.more;
}

static bool is_raw(const struct conn *c, const struct body_part *part)
{
        const struct exchange *x = c->x;
        return !part->mem && x->out.raw && x->out.raw == x->rs.more && x->rs.clear && c->tls &&
               tls_can_send_file(c->tls);
}

static enum net_sent send_raw(struct conn *c, const struct body_part *part, bool on_worker,
                              size_t *budget)
{
        struct exchange *x = c->x;
        ASSERT(part->length <= UINT32_MAX);
        uint32_t left = (uint32_t)(part->length - x->out.part_off);
        size_t n = MIN((size_t)left, *budget);
        if (!on_worker && !c->cold_ok && !slice_is_warm(x, part, n))
                return NET_SENT_WORKER;
        enum tls_result r =
                tls_send_file(c->tls, part->fd, part->offset + x->out.part_off, left, n, &n);
        if (r != TLS_OK)
                return r == TLS_WANT_WRITE ? NET_SENT_FULL : NET_SENT_LOST;
        x->out.wire += n;
        return count_sent(c, n, budget);
}

/* Whether a part leaves from where it lies. Never depends on how much of it is out: a TLS write that the socket did not take must be made again. */
static bool leaves_as_it_lies(const struct conn *c, const struct body_part *part)
{
        return can_sendfile(c) || is_raw(c, part) ||
               (part->mem && part->length >= (c->who ? TLS_ALONE : CLIENT_ALONE));
}

/* Whether a part can leave in the same call as the part in memory before it. */
static bool continues_run(const struct conn *c, const struct body_part *part)
{
        return part->mem && (!c->who || leaves_as_it_lies(c, part));
}

/* The pieces of memory from the current part on, up to the next part that leaves in another way. */
static enum net_sent send_memory_run(struct conn *c, size_t *budget)
{
        struct exchange *x = c->x;
        struct iovec iov[PARTS_IOV];
        unsigned n = 0, i = x->out.part;
        size_t off = (size_t)x->out.part_off, want = 0, done = 0;
        for (; i < x->rs.nparts && continues_run(c, &x->rs.parts[i]) && n < PARTS_IOV &&
               want < *budget;
             i++, off = 0) {
                const struct body_part *p = &x->rs.parts[i];
                size_t len = MIN((size_t)p->length - off, *budget - want);
                if (len == 0)
                        continue;
                iov[n++] = (struct iovec){ (void *)(uintptr_t)(p->mem + off), len };
                want += len;
        }
        bool file_follows = i < x->rs.nparts && !x->rs.parts[i].mem;
        enum net_sent r = net__write_some(c, iov, n, file_follows ? MSG_MORE : 0, &done);
        if (r != NET_SENT_ALL)
                return r;
        (void)count_sent(c, done, budget);
        return done < want && !c->tls ? NET_SENT_FULL : NET_SENT_ALL;
}

/* Whether the next n bytes of a guarded part may be read without verification. As for sendfile, one
 * look at the guard covers a slice, but only until the connection has to wait. */
static bool is_trusted(struct net_out *o, const struct body_part *part, struct file_guard *guard,
                       size_t n)
{
        uint64_t at = (uint64_t)(part->offset + o->part_off);
        size_t slice = (size_t)MIN(part->length - o->part_off, (int64_t)NET_SLICE);
        if (o->trusted < n)
                o->trusted = guard_trusts(guard, at, slice) ? slice : 0;
        return o->trusted >= n || (slice > n && guard_trusts(guard, at, n));
}

/* Reads up to n next bytes of a file part. 0: it would have to wait for the disk; -1: it can not be read. */
static ssize_t read_part(struct conn *c, const struct body_part *part, char *p, size_t n,
                         bool on_worker)
{
        int64_t off = c->x->out.part_off;
        struct iovec iov = { p, (size_t)MIN(part->length - off, (int64_t)n) };
        struct file_guard *guard = guard_of(part->fd);
        if (guard && !is_trusted(&c->x->out, part, guard, iov.iov_len)) {
                if (!on_worker)
                        return 0;
                struct err *e = guard->read(guard, (uint64_t)(part->offset + off), p, iov.iov_len);
                if (!e)
                        return (ssize_t)iov.iov_len;
                log_err_limited(LOG_WARN, LOG_FOLDER, e, "read the body of a response");
                return -1;
        }
        int flags = on_worker || c->cold_ok ? 0 : RWF_NOWAIT;
        ssize_t k;
        do {
                k = preadv2(part->fd, &iov, 1, part->offset + off, flags);
                if (k < 0 && errno == EOPNOTSUPP && flags) {
                        if (missing_nowait())
                                return 0;
                        flags = 0; /* tmpfs and others that never wait long */
                        errno = EINTR;
                }
        } while (k < 0 && errno == EINTR);
        if ((k < 0 && errno == EAGAIN) || (k == 0 && flags)) /* Linux 5.9 and 5.10 can return 0 instead of EAGAIN */
                return 0;
        return k > 0 ? k : -1;
}

static enum net_sent fill_piece(struct conn *c, bool on_worker)
{
        struct exchange *x = c->x;
        struct net_out *o = &x->out;
        buf_clear(&o->piece);
        o->piece_off = 0;
        const size_t most = c->who ? NODE_PIECE : c->lean ? NET_LEAN_PIECE : CLIENT_PIECE;
        if (!o->piece.p && (o->piece.p = bulk_take()) != NULL) {
                o->piece.cap = most; /* so it never grows */
                o->piece_is_bulk = true;
        }
        char *to = buf_reserve(&o->piece, most);
        if (!to)
                return NET_SENT_LOST;
        size_t n = 0;
        for (const struct body_part *p; n < most && (p = net__part(x)) != NULL && (n == 0 || !leaves_as_it_lies(c, p));) {
                ssize_t k = MIN((ssize_t)(most - n), (ssize_t)(p->length - o->part_off));
                if (p->mem)
                        memcpy(to + n, p->mem + o->part_off, (size_t)k);
                else
                        k = read_part(c, p, to + n, most - n, on_worker);
                if (k < 0) {
                        log_limited(LOG_WARN, 0, "request %llu: file body cannot be read", (unsigned long long)x->rq.id);
                        return NET_SENT_LOST;
                }
                if (k == 0)
                        break;
                n += (size_t)k;
                parts_sent(x, (size_t)k);
        }
        o->piece.n = o->piece_content = n;
        return n ? NET_SENT_ALL : NET_SENT_WORKER;
}

enum net_sent net__send_parts(struct conn *c, bool on_worker, size_t *budget)
{
        const struct body_part *part = net__part(c->x);
        ASSERT(part); /* who calls has looked */
        if (!part->mem && part->offset == BODY_PART_PIPE)
                return send_pipe(c, part, budget);
        if (!leaves_as_it_lies(c, part))
                return fill_piece(c, on_worker);
        if (is_raw(c, part))
                return send_raw(c, part, on_worker, budget);
        return part->mem ? send_memory_run(c, budget) : send_file(c, part, on_worker, budget);
}

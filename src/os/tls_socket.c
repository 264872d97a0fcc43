/* os/tls_socket.c: see tls_socket.h.
 *
 * OpenSSL's own buffers do not fit. BIO_f_buffer keeps its memory while a connection is idle, and
 * the read-ahead of OpenSSL 3.0 moves all unread bytes before each record.
 * Without memory for a buffer, each record takes its own system calls. */
#include "os/tls_socket.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "os/bulk.h"

/* The longest record (RFC 8446 §5.2), and a KeyUpdate that OpenSSL may put before it. */
#define RECORD_ROOM ((size_t)17 * 1024)

static void buffer_drop(struct tls_buffer *b)
{
        if (b->is_shrunk)
                free(b->p);
        else
                bulk_give(b->p);
        *b = (struct tls_buffer){ .p = NULL };
}

static size_t buffer_room(const struct tls_buffer *b)
{
        return b->is_shrunk ? 0 : BULK_SIZE - b->end;
}

static void buffer_shrink(struct tls_buffer *b)
{
        size_t n = b->end - b->at;
        char *p = n > 0 && !b->is_shrunk ? malloc(n) : NULL;
        if (p == NULL)
                return;
        memcpy(p, b->p + b->at, n);
        buffer_drop(b);
        *b = (struct tls_buffer){ .p = p, .end = n, .is_shrunk = true };
}

void os__socket_shrink(struct tls_socket *s)
{
        buffer_shrink(&s->in);
        buffer_shrink(&s->out);
}

static bool must_wait(void)
{
        return errno == EAGAIN || errno == EINTR;
}

bool os__socket_has_room(const struct tls_socket *s)
{
        return buffer_room(&s->out) >= RECORD_ROOM;
}

enum tls_result os__socket_flush(struct tls_socket *s, bool more)
{
        struct tls_buffer *out = &s->out;
        if (out->p == NULL)
                return TLS_OK;
        while (out->at < out->end) {
                ssize_t k = send(s->fd, out->p + out->at, out->end - out->at,
                                 MSG_NOSIGNAL | (more ? MSG_MORE : 0));
                if (k < 0 && errno != EINTR)
                        return errno == EAGAIN ? TLS_WANT_WRITE : TLS_FAILED;
                out->at += k > 0 ? (size_t)k : 0;
        }
        buffer_drop(out);
        return TLS_OK;
}

static int bio_write(BIO *b, const char *p, int n)
{
        struct tls_socket *s = BIO_get_data(b);
        struct tls_buffer *out = &s->out;
        BIO_clear_retry_flags(b);
        if (s->gathers && out->p == NULL)
                out->p = bulk_take();
        /* An alert must stay behind the records that wait for the socket. */
        if (out->p != NULL && (size_t)n <= buffer_room(out)) {
                memcpy(out->p + out->end, p, (size_t)n);
                out->end += (size_t)n;
                return n;
        }
        ssize_t k =
                os__socket_flush(s, true) == TLS_OK ? send(s->fd, p, (size_t)n, MSG_NOSIGNAL) : -1;
        if (k < 0 && must_wait())
                BIO_set_retry_write(b);
        return (int)k;
}

static ssize_t receive(BIO *b, struct tls_socket *s, char *p, size_t n)
{
        ssize_t k = recv(s->fd, p, n, 0);
        s->received += k > 0 ? (size_t)k : 0;
        if (k < 0 && must_wait())
                BIO_set_retry_read(b);
        if (k == 0)
                BIO_set_flags(b, BIO_FLAGS_IN_EOF);
        return k;
}

static int bio_read(BIO *b, char *p, int n)
{
        struct tls_socket *s = BIO_get_data(b);
        struct tls_buffer *in = &s->in;
        BIO_clear_retry_flags(b);
        if (in->p == NULL) {
                in->p = s->read_ahead > (size_t)n ? bulk_take() : NULL;
                if (in->p == NULL)
                        return (int)receive(b, s, p, (size_t)n);
                ssize_t k = receive(b, s, in->p, MIN(s->read_ahead, BULK_SIZE));
                if (k <= 0) {
                        int saved = errno;
                        buffer_drop(in);
                        errno = saved;
                        return (int)k;
                }
                in->end = (size_t)k;
        }
        size_t taken = MIN((size_t)n, in->end - in->at);
        memcpy(p, in->p + in->at, taken);
        in->at += taken;
        if (in->at == in->end)
                buffer_drop(in);
        return (int)taken;
}

static long bio_ctrl(BIO *b, int cmd, long num, void *ptr)
{
        (void)num;
        (void)ptr;
        if (cmd == BIO_CTRL_EOF)
                return BIO_test_flags(b, BIO_FLAGS_IN_EOF) != 0;
        return cmd == BIO_CTRL_FLUSH;
}

static BIO_METHOD *method;

static void make_method(void)
{
        BIO_METHOD *m = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "socket");
        if (m != NULL && BIO_meth_set_write(m, bio_write) && BIO_meth_set_read(m, bio_read) &&
            BIO_meth_set_ctrl(m, bio_ctrl))
                method = m;
}

BIO *os__socket_bio(struct tls_socket *s)
{
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        (void)pthread_once(&once, make_method);
        BIO *b = method != NULL ? BIO_new(method) : NULL;
        if (b == NULL)
                return NULL;
        BIO_set_data(b, s);
        BIO_set_init(b, 1);
        return b;
}

void os__socket_fini(struct tls_socket *s)
{
        buffer_drop(&s->in);
        buffer_drop(&s->out);
}

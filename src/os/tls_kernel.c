/* os/tls_kernel.c: see tls_kernel.h.
 *
 * OpenSSL passes keys to the kernel only through its own socket BIO. Only the writing side gets
 * one, so that records are received as usual.
 *
 * Data is then written to the socket directly, as SSL_sendfile() does. SSL_write() would make a
 * system call for each record. After a short write, it would also keep a pointer into the caller's
 * buffer, which may have moved by the next call. */
#define LOG_FOLDER "os"
#include "os/tls_kernel.h"

#include <errno.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/socket.h>

#include "base/log.h"
#include "os/file.h"
#include "os/tls_priv.h"

static atomic_bool enabled;
static _Atomic uint64_t used, refused;

void tls_kernel_enable(void)
{
        enabled = true;
}

const char *tls_kernel_problem(void)
{
        if (!enabled)
                return NULL;
#ifdef OPENSSL_NO_KTLS
        return "this OpenSSL was built without it";
#else
        /* A kernel that has the module objects only that this socket is not connected. */
        AUTO_FD int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd < 0 || setsockopt(fd, IPPROTO_TCP, TCP_ULP, "tls", sizeof("tls")) == 0 ||
            errno == ENOTCONN)
                return NULL;
        return errno == ENOENT ? "the kernel has not loaded the module tls"
                               : "the kernel refuses the socket option TCP_ULP";
#endif
}

void os__kernel_offer(struct tls_conn *c)
{
        BIO *out = enabled ? BIO_new_socket(c->socket.fd, BIO_NOCLOSE) : NULL;
        if (out == NULL)
                return;
        SSL_set0_wbio(c->ssl, out);
        (void)SSL_set_options(c->ssl, SSL_OP_ENABLE_KTLS);
        c->kernel = KERNEL_OFFERED;
}

/* The kernel attaches TLS only to a connection that neither side has begun to close. */
static bool is_established(int fd)
{
        struct tcp_info info;
        return getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &(socklen_t){ sizeof(info) }) == 0 &&
               info.tcpi_state == TCP_ESTABLISHED;
}

void os__kernel_begin(struct tls_conn *c)
{
        ASSERT(c->kernel == KERNEL_OFFERED);
        if (BIO_get_ktls_send(SSL_get_wbio(c->ssl))) {
                c->kernel = KERNEL_SENDS;
                used++;
                return;
        }
        BIO *own = SSL_get_rbio(c->ssl);
        if (BIO_up_ref(own) == 1)
                SSL_set0_wbio(c->ssl, own);
        (void)SSL_clear_options(c->ssl, SSL_OP_ENABLE_KTLS);
        c->kernel = KERNEL_UNUSED;
        if (is_established(c->socket.fd) && refused++ == 0)
                log_warn("kernel TLS was refused for a connection with %s and %s, so OpenSSL "
                         "encrypts it; orlop_kernel_tls_refused_total counts such connections",
                         SSL_get_version(c->ssl), SSL_get_cipher_name(c->ssl));
}

enum tls_result os__kernel_write(struct tls_conn *c, const struct iovec *iov, unsigned n, bool more,
                                 size_t *ret_n)
{
        const struct msghdr m = { .msg_iov = (void *)(uintptr_t)iov, .msg_iovlen = n };
        ssize_t k;
        ASSERT(c->kernel == KERNEL_SENDS);
        do
                k = sendmsg(c->socket.fd, &m, MSG_NOSIGNAL | (more ? MSG_MORE : 0));
        while (k < 0 && errno == EINTR);
        if (k < 0)
                return errno == EAGAIN ? TLS_WANT_WRITE : TLS_FAILED;
        *ret_n = (size_t)k;
        return TLS_OK;
}

bool tls_kernel_sends(const struct tls_conn *c)
{
        return c->kernel == KERNEL_SENDS;
}

bool tls_kernel_owes_key(const struct tls_conn *c)
{
        return tls_kernel_sends(c) && SSL_get_key_update_type(c->ssl) != SSL_KEY_UPDATE_NONE;
}

/* The kernel holds a record back only while the socket is full. */
bool tls_kernel_may_hold_data(const struct tls_conn *c)
{
        struct pollfd p = { .fd = c->socket.fd, .events = POLLOUT };
        return tls_kernel_sends(c) && poll(&p, 1, 0) == 0;
}

struct tls_kernel_stats tls_kernel_stats(void)
{
        return (struct tls_kernel_stats){ used, refused };
}

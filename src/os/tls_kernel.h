/* os/tls_kernel.h: kernel TLS for what a daemon sends on its public ports (docs/design/network.md).
 *
 * OpenSSL does the handshake, gives the kernel the sending key, and still decrypts what arrives. A
 * connection whose key the kernel refuses goes on like any other.
 * Threads: any; for a connection, its owner. */
#ifndef ORLOP_OS_TLS_KERNEL_H
#define ORLOP_OS_TLS_KERNEL_H

#include "os/tls.h"

#define TLS_KERNEL_ADVICE "Run `modprobe tls` on the host, or remove --kernel-tls."

/* Asks for it on all later connections of public server contexts. The process must ignore SIGPIPE. */
void tls_kernel_enable(void);
/* Why it was asked for and cannot be used now, or null. */
const char *tls_kernel_problem(void);

/* Whether the kernel encrypts what is written to this connection's socket, also by sendfile. */
bool tls_kernel_sends(const struct tls_conn *c);
/* Whether the client has asked for a new sending key. Most kernels cannot take one, so the
 * connection should end after the next response. */
bool tls_kernel_owes_key(const struct tls_conn *c);
/* Whether the kernel may have a record that it has accepted and not passed to TCP, which closing the
 * socket would drop. If so, the socket becomes writable later. */
bool tls_kernel_may_hold_data(const struct tls_conn *c);

/* Handshakes since tls_kernel_enable(). */
#define TLS_KERNEL_USED_HELP "Client connections whose responses the kernel encrypts (--kernel-tls)"
#define TLS_KERNEL_REFUSED_HELP "Client connections that OpenSSL encrypts despite --kernel-tls"
struct tls_kernel_stats {
        uint64_t used, refused;
};
/* The numbers of this moment. */
struct tls_kernel_stats tls_kernel_stats(void);

#endif

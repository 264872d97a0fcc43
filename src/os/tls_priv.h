/* os/tls_priv.h: what tls.c (contexts of the public, connections) and tls_nodes.c (contexts between nodes) share. */
#ifndef ORLOP_OS_TLS_PRIV_H
#define ORLOP_OS_TLS_PRIV_H

#include <openssl/ssl.h>

#include "os/pki_priv.h"
#include "os/thread.h"
#include "os/tls_records.h"
#include "os/tls_socket.h"

/* Whom a context is for: clients of the public, or nodes among themselves. */
enum ctx_kind { KIND_PUBLIC, KIND_MUTUAL, KIND_PINNED };
#define PIN_BYTES 32

struct tls_ctx {
        struct mutex lock;
        SSL_CTX *ssl; /* guarded by lock */
        char *cert_file, *key_file;
        char *clients_file; /* authorities of clients' certificates; null: they are not verified */
        enum tls_client_auth client_auth;
        bool stale; /* guarded by lock: they could not be used when they were read last */
        bool client, insecure;
        enum ctx_kind kind;
        unsigned char pin[PIN_BYTES]; /* KIND_PINNED */
};

/* Kernel TLS on one connection. It is offered until the end of the handshake. */
enum kernel_state { KERNEL_UNUSED, KERNEL_OFFERED, KERNEL_SENDS };

struct tls_conn {
        SSL *ssl;
        struct tls_socket socket;
        size_t encrypted; /* bytes of the caller's that it was not yet told are written */
        enum kernel_state kernel;
        bool failed;
        bool plain;                  /* it failed since the other end speaks no TLS */
        bool of_nodes;               /* its peer's certificate tells who it is */
        unsigned char pin[PIN_BYTES];
        char id[64], org[64];        /* that tells: once the handshake is done */
        struct tls_secrets secrets;  /* of nodes, until the end of the handshake */
        struct tls_records *records; /* of nodes, after it: ssl is null then */
        char failure[160];
};

/* A context without certificate; its lock is ready. */
MUST_CHECK struct err *os__tls_ctx_new(bool client, struct tls_ctx **ret);
/* OpenSSL's context with our parameters, ALPN http/1.1 included. */
MUST_CHECK struct err *os__ssl_ctx_new(bool client, SSL_CTX **ret);
/* The handshake is done: notes who the peer is, and goes on without OpenSSL if it has proved that. */
void os__nodes_begin(struct tls_conn *c);
/* Before a public server's handshake: asks for kernel TLS, if it is enabled. */
void os__kernel_offer(struct tls_conn *c);
/* After that handshake: notes whether the kernel has taken the key. */
void os__kernel_begin(struct tls_conn *c);
/* tls_writev() with kernel TLS. TLS_FAILED leaves errno set. */
enum tls_result os__kernel_write(struct tls_conn *c, const struct iovec *iov, unsigned n, bool more,
                                 size_t *ret_n);
/* New handshakes take the fresh one; connections hold on to theirs. */
void os__tls_ctx_swap(struct tls_ctx *c, SSL_CTX *fresh);

#endif

/* os/tls_socket.h (inside os): the BIO between OpenSSL's record layer and a non-blocking socket.
 *
 * OpenSSL makes one system call for each record that it writes, and two for each that it reads.
 * This BIO gathers records and reads ahead, in buffers that it holds only while they have bytes.
 * Unlike OpenSSL's socket BIO it never raises SIGPIPE, which would end programs that use liborlop.
 * Threads: the connection's owner. */
#ifndef ORLOP_OS_TLS_SOCKET_H
#define ORLOP_OS_TLS_SOCKET_H

#include <openssl/bio.h>

#include "os/tls.h"

struct tls_buffer {
        char *p; /* from os/bulk.h; null while it is empty */
        size_t at, end;
        bool is_shrunk; /* `p` is from malloc() instead, and has no room after `end` */
};

struct tls_socket {
        int fd;
        bool gathers;      /* records go to `out` until os__socket_flush() */
        size_t read_ahead; /* one receive may take so many bytes, if OpenSSL asks for fewer */
        size_t received;   /* bytes from the socket; the owner resets this */
        struct tls_buffer in, out;
};

/* A BIO that borrows s. Null: out of memory. */
BIO *os__socket_bio(struct tls_socket *s);
/* Whether another full record can be gathered. */
bool os__socket_has_room(const struct tls_socket *s);
/* Sends what was gathered. `more`: further bytes follow at once. TLS_FAILED leaves errno set. */
enum tls_result os__socket_flush(struct tls_socket *s, bool more);
/* Moves the bytes that wait into buffers of their own size. */
void os__socket_shrink(struct tls_socket *s);
/* Drops the buffers. */
void os__socket_fini(struct tls_socket *s);

#endif

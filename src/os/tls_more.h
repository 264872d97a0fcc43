/* os/tls_more.h: what a server needs to treat TLS like a plain socket. Threads: the connection's owner. */
#ifndef ORLOP_OS_TLS_MORE_H
#define ORLOP_OS_TLS_MORE_H

#include "os/tls.h"

/* tls_writev() for a caller whose next bytes are ready, so that they can fill the last TCP segment. */
enum tls_result tls_writev_more(struct tls_conn *c, const struct iovec *iov, unsigned n, bool clear,
                                size_t *ret_n);
/* Frees the unused part of the connection's buffers. After a write has returned TLS_WANT_WRITE, the result says how many
 * of its bytes are encrypted already. The caller may free them, and call tls_flush() instead of repeating the write. */
size_t tls_shrink(struct tls_conn *c);
/* Sends the bytes that tls_shrink() has reported. With TLS_OK, they count as written. */
enum tls_result tls_flush(struct tls_conn *c);
/* The bytes that the peer has sent since the previous call, even if they complete no record. `read`
 * is what tls_read() has returned meanwhile, and is the result between nodes. */
size_t tls_progress(struct tls_conn *c, size_t read);

#endif

/* os/tls_more.h: MSG_MORE for TLS connections. Threads: the connection's owner. */
#ifndef ORLOP_OS_TLS_MORE_H
#define ORLOP_OS_TLS_MORE_H

#include "os/tls.h"

/* tls_writev() for a caller whose next bytes are ready, so that they can fill the last TCP segment. */
enum tls_result tls_writev_more(struct tls_conn *c, const struct iovec *iov, unsigned n, bool clear,
                                size_t *ret_n);

#endif

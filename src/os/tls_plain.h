/* os/tls_plain.h: a request body in plain records, on a trusted network (docs/format/plain-record.md).
 * Threads: the connection's owner. */
#ifndef ORLOP_OS_TLS_PLAIN_H
#define ORLOP_OS_TLS_PLAIN_H

#include "os/tls.h"

/* Whether this process trusts the network, and the connection can carry plain records. Null is fine. */
bool tls_may_be_plain(const struct tls_conn *c);
/* Exactly the next n bytes must arrive in plain records, or the connection fails. Whoever modifies them can therefore
 * not move the end of a body, and so cannot add a request. */
void tls_expect_plain(struct tls_conn *c, uint64_t n);

#endif

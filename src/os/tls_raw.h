/* os/tls_raw.h: unprotected runs of a file between the records of a connection between nodes
 * (docs/format/plain-record.md). The peer takes them after tls_take_clear(). */
#ifndef ORLOP_OS_TLS_RAW_H
#define ORLOP_OS_TLS_RAW_H

#include "os/tls.h"

/* Whether this connection can send them. */
bool tls_can_send_file(const struct tls_conn *c);
/* Sends up to `most` of the n > 0 bytes at this offset. Nothing else may be written until all n are sent. */
enum tls_result tls_send_file(struct tls_conn *c, int fd, int64_t offset, uint32_t n, size_t most,
                              size_t *ret_n);

#endif

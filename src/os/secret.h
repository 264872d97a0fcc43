/* os/secret.h: the one reader of files that hold a password, a token or a secret key. It may block. */
#ifndef ORLOP_OS_SECRET_H
#define ORLOP_OS_SECRET_H

#include "base/buf.h"

/* Appends the value, without a byte-order mark and without the blanks and line ends around it. UTF-16 is converted.
 * The path "-" is standard input. INVALID: the value is empty. TOO_LARGE: the file has more than `max` bytes. */
MUST_CHECK struct err *secret_read(const char *path, size_t max, struct buf *ret);
/* The same for a key file, which must be unreadable for other users (else FORBIDDEN). "-" is an ordinary name. */
MUST_CHECK struct err *secret_read_private(const char *path, size_t max, struct buf *ret);
/* As secret_read_private(), for a shared secret, which may be random bytes that only look like UTF-16.
 * Only PEM text is converted. */
MUST_CHECK struct err *secret_read_shared(const char *path, size_t max, struct buf *ret);

#endif

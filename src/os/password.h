/* os/password.h: passwords as they are kept: by scrypt (RFC 7914), which takes long and much memory on purpose.
 *
 * Any thread that may block: one call takes about 32 MiB and a tenth of a second of CPU. OpenSSL
 * stays behind this header. */
#ifndef ORLOP_OS_PASSWORD_H
#define ORLOP_OS_PASSWORD_H

#include "base/buf.h"

#define PASSWORD_MAX 1024
#define PASSWORD_TEXT_MAX 128

/* UNSUPPORTED if OpenSSL is configured without scrypt. No password can then be stored or checked. */
MUST_CHECK struct err *password_require_support(void);
/* "$scrypt$ln=15,r=8,p=1$SALT$HASH", with a salt of its own each time. INVALID: empty or above
 * PASSWORD_MAX bytes. UNSUPPORTED, NO_MEMORY. */
MUST_CHECK struct err *password_hash(struct str password, char ret[static PASSWORD_TEXT_MAX]);
/* A random text of the same form, which no known password matches. It does not run scrypt. */
void password_unusable(char ret[static PASSWORD_TEXT_MAX]);
/* Whether the text was made of this password; in a time that tells nothing about it. A text that
 * is none is of no password, and takes as long: so does a user whom nobody knows. */
bool password_check(struct str password, struct str text);

#endif

/* client/attempts.h: for a program that measures requests. liborlop does not export it. */
#ifndef ORLOP_CLIENT_ATTEMPTS_H
#define ORLOP_CLIENT_ATTEMPTS_H

#include <stdint.h>

#include "client/orlop.h"

/* How many attempts of this process got no response, status 429 or a server error. A call that
 * succeeds has repeated those, and a node may have served both attempts. Any thread. */
uint64_t client_failed_attempts(void);
/* orlop_upload_abort(), which also returns whether the server has confirmed that the upload is gone. */
bool client_upload_abort(struct orlop_upload *u);

#endif

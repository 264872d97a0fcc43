/* os/inherited.h: listening sockets that a service manager has passed to this process (sd_listen_fds(3)).
 * They stay open between two runs, so clients wait instead of being refused. Main thread. */
#ifndef ORLOP_OS_INHERITED_H
#define ORLOP_OS_INHERITED_H

#include "base/err.h"
#include "base/str.h"

/* A new, non-blocking descriptor of the socket that listens on "host:port". -1: there is none. */
int inherited_listener(struct str address);
/* INVALID if a socket was not taken, so that its clients would wait forever. */
MUST_CHECK struct err *inherited_check_taken(void);

#endif

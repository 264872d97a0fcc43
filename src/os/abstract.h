/* os/abstract.h: abstract Unix sockets for packets. Their names require no file system, and vanish with their process. Any thread. */
#ifndef ORLOP_OS_ABSTRACT_H
#define ORLOP_OS_ABSTRACT_H

#include <stdbool.h>

/* A non-blocking socket that holds the name, or -1 with errno. */
int abstract_bind(const char *name);
/* A connection to the name's holder, or -1 with errno. */
int abstract_connect(const char *name);
/* Whether the other end belongs to this user. */
bool abstract_peer_is_own(int fd);

#endif

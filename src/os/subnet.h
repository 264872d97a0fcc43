/* os/subnet.h: the addresses of this machine, and the networks that they are in. Any thread. */
#ifndef ORLOP_OS_SUBNET_H
#define ORLOP_OS_SUBNET_H

#include "base/buf.h"

/* Appends the networks of all interfaces in the form of os/egress.h, as in
 * "127.0.0.0/8,10.0.1.0/24". It appends nothing where the kernel does not list them. */
void subnet_list(struct buf *ret);
/* Finds the first address of a host name that this machine has, as "ip:port". It blocks as long as
 * the resolver does. A name such as Debian's host name, which is loopback only here, has none. */
bool subnet_own_address(struct str address, char ret[static 64]);

#endif

/* os/supervised.h: how "orlop run" controls the gateway and the mounts that it starts.
 *
 * A scheduler may signal every process of a job, so they start with all signals blocked. */
#ifndef ORLOP_OS_SUPERVISED_H
#define ORLOP_OS_SUPERVISED_H

#include <signal.h>

/* If this variable is set, a process does not stop on SIGTERM or SIGINT. */
#define SUPERVISED_VARIABLE "ORLOP_SUPERVISED"
/* It stops on this signal instead, which is repeated until it has exited. */
#define SUPERVISED_STOP (SIGRTMAX - 3)

#endif

/* net/load.h: how busy this process's network card is, by the long responses that all its servers are sending.
 *
 * Threads: any. */
#ifndef ORLOP_NET_LOAD_H
#define ORLOP_NET_LOAD_H

#include <stdint.h>

#define NET_LONG_BODY ((int64_t)4 << 20) /* the smallest body of a long response */

/* The number of long responses in progress. */
unsigned net_load(void);

#endif

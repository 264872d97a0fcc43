/* Keeps TCP connections alive while the queue of this machine's network card overflows.
 *
 * If the queue drops a connection's only packet, Linux tries again twice a second. After tcp_retries2 failures, which
 * take eight seconds, it closes the connection without a reset, and the peer waits until its own timeout. A connection
 * that has packets in flight refills the queue with each acknowledgement, so the others rarely find room. The longer
 * one has waited, the more often it is retried here, so it gets the next free place. */
#ifndef ORLOP_OS_CONGESTION_H
#define ORLOP_OS_CONGESTION_H

#include "os/clock.h"

#define CONGESTION_CHECK_NS NS_PER_SEC /* from a send to the first call of congestion_retry() */
#define CONGESTION_URGENT_NS                                                                       \
        (100 * NS_PER_MS) /* the same for a connection that may have priority */

/* Tries to send if the queue has dropped the connection's next packet. Does not block. Returns when to call it again:
 * 0 if there is no unsent data, CONGESTION_CHECK_NS if nothing was dropped, and otherwise less. */
int64_t congestion_retry(int fd);
/* Asks the card's queue to send this connection's packets before bulk data, and retries them first. */
void congestion_prioritize(int fd);

#endif

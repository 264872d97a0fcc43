/* Keeps TCP connections alive while the queue of this machine's network card overflows.
 *
 * If the queue drops a connection's only packet, Linux tries again twice a second. After tcp_retries2 failures, which
 * take eight seconds, it closes the connection without a reset, and the peer waits until its own timeout. A connection
 * that has packets in flight refills the queue with each acknowledgement, so the others rarely find room. Sending more
 * often gives them their share. */
#ifndef ORLOP_OS_CONGESTION_H
#define ORLOP_OS_CONGESTION_H

#include "os/clock.h"

#define CONGESTION_CHECK_NS NS_PER_SEC /* between two calls for a connection that is sending */
#define CONGESTION_RETRY_NS (10 * NS_PER_MS) /* the same for one that is starved */

enum congestion {
        CONGESTION_NONE, /* no unsent data, or not a TCP socket */
        CONGESTION_SENDING, /* the kernel is sending, or waits for the peer to read */
        CONGESTION_STARVED, /* the queue has dropped the connection's next packet */
};

/* Returns the state of the connection. If it is starved, also tries to send. Does not block. */
enum congestion congestion_retry(int fd);
/* Asks the card's queue to send this connection's packets before bulk data. */
void congestion_prioritize(int fd);

#endif

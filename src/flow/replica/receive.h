/* flow/replica/receive.h (inside flow): receives a copy or a slice from another node. The body of such a call is the
 * data followed by its CRC32C. No worker is held while the sender waits for its client. Threads: workers. */
#ifndef ORLOP_FLOW_REPLICA_RECEIVE_H
#define ORLOP_FLOW_REPLICA_RECEIVE_H

#include "net/rpc.h"

struct put;

/* The options of a call that sends `size` bytes and their CRC32C with rpc_begin(). */
struct rpc_request flow__data_request(uint64_t size);

/* It lives in the call's arena. The handler sets the first six members, and the rest start as zeros. */
struct data_receiver {
        struct rpc_req *rq;
        uint64_t size;
        bool streamed; /* the sender may wait for its client */
        struct put *
                put; /* `write` ends by passing its bytes to this put, whose block checksums are then verified */
        struct err *(*write)(struct data_receiver *r, const void *p, size_t n);
        /* Called once, and responds like a handler. It takes e, which is null if all data has arrived intact. */
        struct err *(*end)(struct data_receiver *r, struct err *e);
        uint64_t received;
        uint32_t sent_crc;
};
/* The last action of a handler, which then returns null. */
void flow__receive_data(struct data_receiver *r);

#endif

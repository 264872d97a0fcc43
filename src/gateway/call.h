/* gateway/call.h (inside gateway): sends a client's request to one node. Threads: workers. */
#ifndef ORLOP_GATEWAY_CALL_H
#define ORLOP_GATEWAY_CALL_H

#include "gateway/request.h"
#include "net/processing.h"

struct gateway_attempt {
        const struct node_url *url;
        struct str target;          /* the client's, or that of a redirect */
        struct str lines;           /* further headers */
        bool relay;                 /* the node must not redirect */
        struct host_choice *choice; /* null, or it may give the call up for another holder */
};

/* A response whose headers have arrived. It does not depend on the client's request any more. */
struct gateway_call {
        struct forwarder *g;
        struct http_reply *reply;
        struct node_url url;
        /* Private: */
        struct host_peer *transfer;
        struct host_choice *choice;
        struct http_req *client;
        struct http_interim interim;
        bool is_slow; /* the node has sent 102 */
        int64_t next_space_ns;
        int64_t probe_ns;
};

/* *ret_sent is set, also after an error, if the node may have received the whole request. CANCELLED:
 * the client has gone. */
MUST_CHECK struct err *gateway__call(struct gateway_req *r, const struct gateway_attempt *a,
                                     bool *ret_sent, struct gateway_call **ret);
/* Reads 1 to n bytes of the response. After an error, which includes its end, the node is avoided. */
MUST_CHECK struct err *gateway__call_read(struct gateway_call *c, char *p, size_t n, size_t *ret_n);
/* The same for exactly n bytes. */
MUST_CHECK struct err *gateway__call_read_all(struct gateway_call *c, char *p, size_t n);
/* Reads exactly n bytes, and leaves no read-ahead buffer behind, for a client that may pause. */
MUST_CHECK struct err *gateway__call_read_lean(struct gateway_call *c, char *p, size_t n);
/* The same, but it discards them. */
MUST_CHECK struct err *gateway__call_skip(struct gateway_call *c, uint64_t n);
/* Ends *c, which may be null, and makes it null. Any thread. */
void gateway__call_close(struct gateway_call **c);
#define AUTO_CALL __attribute__((cleanup(gateway__call_close)))

/* Moves a call out of a variable. */
static inline struct gateway_call *gateway__call_take(struct gateway_call **c)
{
        struct gateway_call *taken = *c;
        *c = NULL;
        return taken;
}

#endif

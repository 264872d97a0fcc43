/* flow/read/forwarded.h: the data of a GET that one node has forwarded to another, in any API
 * (docs/format/reads.md#forwarded-reads).
 *
 * The holder makes the response's headers, and names the version. The first node then reads that
 * version: from the response, from other holders if that breaks, or through its cache.
 * Threads: workers, unless noted. */
#ifndef ORLOP_FLOW_READ_FORWARDED_H
#define ORLOP_FLOW_READ_FORWARDED_H

#include "flow/crypt/data_key.h"
#include "flow/own/parcel.h"
#include "net/rpc.h"

/* What the first node can take in place of a plain body. */
enum forwarded_wish { FORWARDED_PLAIN, FORWARDED_FRAMES, FORWARDED_NO_DATA };

/* ---- at the holder; loops too ---- */

/* The wish in a request of another node. */
enum forwarded_wish flow_forwarded_wish(const struct http_req *rq);
/* Names the version whose plaintext the response has from this offset on. False: that is impossible. */
bool flow_forwarded_describe(struct http_req *rq, struct http_resp *rs, const struct bucket *b,
                             struct str name, const struct flow_object *o, uint64_t offset);
/* Ends the response without the data, and retains the version for the other node. False: nothing was done. */
bool flow_forwarded_omit(struct node *n, struct http_req *rq, struct http_resp *rs,
                         const struct bucket *b, struct str name, const struct flow_object *o,
                         uint64_t offset, uint64_t length);

/* ---- at the first node ---- */

/* Adds the header with its wish. */
void flow_forwarded_ask(enum forwarded_wish wish, struct buf *head);

struct forwarded {
        struct parcel version;   /* its strings are in the arena */
        uint64_t offset, length; /* of the plaintext; the length is 0 if no version is named */
        enum forwarded_wish body;
};
/* Reads the headers of a response. MALFORMED. */
MUST_CHECK struct err *flow_forwarded_parse(const struct http_reply *reply, struct arena *a,
                                            struct forwarded *ret);
/* Opens the response's range, which is to be read in order. It takes the reply, also on error. */
MUST_CHECK struct err *flow_forwarded_open(struct node *n, const struct bucket *b,
                                           const struct cluster_member *from,
                                           struct http_reply *reply, const struct forwarded *f,
                                           const struct data_key *key, struct flow_object *ret);

#endif

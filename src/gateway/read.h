/* gateway/read.h (inside gateway): a GET that may return object data. Threads: workers. */
#ifndef ORLOP_GATEWAY_READ_H
#define ORLOP_GATEWAY_READ_H

#include "gateway/request.h"

/* Makes the response, from the cache as far as the node confirms the version. */
MUST_CHECK struct err *gateway__read(struct gateway_req *r);
/* Responds with how many bytes of the object are cached, if a node permits the read. */
MUST_CHECK struct err *gateway__count_cached(struct gateway_req *r);
/* A reader of the gateway's cache, without its `fetch`. It borrows the extent. */
struct host_reader gateway__reader_of(struct forwarder *g, const struct gateway_extent *x);
/* After a response that may say that the request's object is gone: deletes its cached files. */
void gateway__drop_if_gone(struct gateway_req *r);

#endif

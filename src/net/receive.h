/* net/receive.h: receives a request's body straight into the memory of its sink. Threads: workers. */
#ifndef ORLOP_NET_RECEIVE_H
#define ORLOP_NET_RECEIVE_H

#include "base/lend.h"
#include "net/http.h"

/* The cluster port collects a body with a length of up to this in memory, before its handler runs. */
#define RPC_COLLECTED_MAX ((size_t)1 << 20)

/* Applies to the next http_req_receive() of this request. Its sink must pass all bytes to `lender` unchanged, as the
 * last thing that it does with them. */
void http_req_borrow(struct http_req *rq, lend_fn *lend, void *lender);

/* Shorter than the time after which a disk counts as hung. */
#define HTTP_STALL_NS (10 * NS_PER_SEC)
/* Whether that much time has ever passed without a read of the request's body, also after its end. */
bool http_req_has_stalled(const struct http_req *rq);

#endif

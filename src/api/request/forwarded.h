/* api/request/forwarded.h (inside api): a GET that this node forwards, in any API
 * (flow/read/forwarded.h). api__object_respond() is the other end. Threads: workers. */
#ifndef ORLOP_API_REQUEST_FORWARDED_H
#define ORLOP_API_REQUEST_FORWARDED_H

#include "api/request/request.h"
#include "flow/read/forwarded.h"

/* At the holder: how the other node wants the data. Loops too. */
static inline enum forwarded_wish api__forwarded_wish(const struct api_req *r)
{
        return r->internal ? flow_forwarded_wish(r->rq) : FORWARDED_PLAIN;
}
/* Whether that node will probably read the slices itself, so that none is to be requested yet. */
static inline bool api__defers_selection(const struct api_req *r, const struct flow_object *o)
{
        return o->meta.layout != 0 && api__forwarded_wish(r) == FORWARDED_NO_DATA;
}

/* Adds the header that says how this node wants the data. */
void api__forwarded_ask(const struct api_req *r, struct buf *head);

/* Opens the key of an encrypted version with this metadata. */
typedef struct err *api_key_fn(void *arg, struct str custom, struct data_key *ret);
/* Passes on the response, which it takes. UNAVAILABLE: the client has got nothing, and the request
 * can be forwarded again. */
MUST_CHECK struct err *api__forwarded_take(struct api_req *r, const struct cluster_member *from,
                                           struct http_reply *reply, api_key_fn *open_key,
                                           void *arg);
/* Makes a range of an object without local data the response's body. On success it takes the object. */
MUST_CHECK struct err *api__remote_body(struct api_req *r, const struct flow_object *o,
                                        uint64_t offset, uint64_t length);

#endif

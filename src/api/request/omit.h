/* api/request/omit.h (inside api): leaves out of a response the bytes that a gateway without secrets
 * has cached (docs/design/gateway.md). Any client may ask for that. Threads: any. */
#ifndef ORLOP_API_REQUEST_OMIT_H
#define ORLOP_API_REQUEST_OMIT_H

#include "api/request/request.h"
#include "gateway/wire.h"

/* One version of an object, as clients see it. */
struct api_version {
        const struct bucket *bucket;
        struct str name;
        uint64_t data_id, size;
        bool encrypted;
};
/* Describes bytes of a version. With CACHING_ENCRYPTED, only their readers may see the result. */
struct gateway_extent api__extent_of(struct node *n, const struct snapshot *s,
                                     const struct api_version *v, uint64_t offset, uint64_t length);

/* Whether the request asks for any omission. */
bool api__omits(const struct http_req *rq);
/* For a permitted GET of this range of r->object. If the request asks for it, it adds the header
 * that names the version, and narrows the range, possibly to no bytes. It uses only `node`, `snap`,
 * `rq`, `rs`, `bucket` and `object` of r. */
void api__omit(const struct api_req *r, const struct obj_meta *stored, uint64_t *offset,
               uint64_t *length);
/* The same for an open object, in which it then selects the narrowed range. */
MUST_CHECK struct err *api__select(const struct api_req *r, struct flow_object *o, uint64_t *offset,
                                   uint64_t *length);

#endif

/* api/objects/edit.h (inside api): the conditional writes of the mount (docs/design/mount.md). */
#ifndef ORLOP_API_OBJECTS_EDIT_H
#define ORLOP_API_OBJECTS_EDIT_H

#include "api/request/request.h"

/* The ETag of a native HEAD, in the request's arena. */
struct str api__object_etag(struct api_req *r, const struct obj_meta *m);
/* Adds that ETag to the response of a write, if the write had If-Match or If-None-Match, or no checksum identifies the object. */
void api__written_etag(struct api_req *r, const struct obj_meta *m);
/* Describes the result of a completion with edit-if or Orlop-Edit, unless the object has changed since. */
void api__completed_etag(struct api_req *r, struct stamp stamp);
/* The rights that this edit requires. */
uint32_t api__edit_access(const struct api_req *r);
/* PUT with append_type=edit. */
MUST_CHECK struct err *api__object_edit(struct api_req *r);
/* The condition edit-if of a write that replaces the whole object. INVALID, PRECONDITION. */
MUST_CHECK struct err *api__replace_condition(struct api_req *r, struct obj_cond *ret);
/* The action delete-if. It is no DELETE, because older servers would ignore the condition. */
MUST_CHECK struct err *api__object_delete_if(struct api_req *r);
/* The condition and metadata of a completion that has the parameter edit-if. */
MUST_CHECK struct err *api__edit_completion(struct api_req *r, struct flow_put_options *ret);
/* Renames the request's object, on the conditions from-if and to-if. With from-if, the response has the new ETag. */
MUST_CHECK struct err *api__rename_if(struct api_req *r, struct str to);

#endif

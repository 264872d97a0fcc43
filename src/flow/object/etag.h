/* flow/object/etag.h: the ETag of an object. Pure. */
#ifndef ORLOP_FLOW_OBJECT_ETAG_H
#define ORLOP_FLOW_OBJECT_ETAG_H

#include "store/object.h"

#define CUSTOM_ETAG CUSTOM_CONTENT "etag"
#define FLOW_ETAG_MAX 72u
/* Writes it without quotes, and returns buf. */
const char *flow_etag(const struct obj_meta *m, char buf[static FLOW_ETAG_MAX]);
/* Whether the value of If-Match or If-None-Match is "*", or has this ETag with or without quotes. */
bool flow_etag_is_listed(struct str list, struct str etag);

#endif

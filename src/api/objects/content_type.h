/* api/objects/content_type.h (inside api): the Content-Type of an object in native responses. Pure;
 * any thread. */
#ifndef ORLOP_API_OBJECTS_CONTENT_TYPE_H
#define ORLOP_API_OBJECTS_CONTENT_TYPE_H

#include "base/buf.h"

/* The type in an object's metadata. Empty if there is none, or only one that means "any bytes". */
struct str api__stored_type(struct str custom);

/* Appends the header lines for such a type. A browser may show the object, but cannot run it in the
 * origin of the console. */
void api__type_headers(struct str type, struct buf *out);

#endif

/* base/content_type.h: media types by file extension. The table is built in, so that every machine stores the same type. Pure. */
#ifndef ORLOP_BASE_CONTENT_TYPE_H
#define ORLOP_BASE_CONTENT_TYPE_H

/* Null for an unknown extension. */
const char *content_type_of_name(const char *name);

#endif

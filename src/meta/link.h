/* meta/link.h: the object name that a download derives from a URL. Pure; any thread. */
#ifndef ORLOP_META_LINK_H
#define ORLOP_META_LINK_H

#include "base/arena.h"
#include "base/buf.h"

/* The last part of the URL's path, decoded. INVALID: the path is empty or ends in a slash. */
MUST_CHECK struct err *link_file_name(struct arena *a, struct str url, struct str *ret);

#endif

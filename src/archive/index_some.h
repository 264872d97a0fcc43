/* archive/index_some.h: an index of some members, for an archive that has too many for a whole one. */
#ifndef ORLOP_ARCHIVE_INDEX_SOME_H
#define ORLOP_ARCHIVE_INDEX_SOME_H

#include "archive/index.h"

/* As archive_index_build(), with only those members that archive_index_find() could return for one of these names. */
MUST_CHECK struct err *archive_index_build_some(enum archive_format f,
                                                const struct archive_source *src,
                                                const struct str *names, size_t n,
                                                struct archive_index **ret);

#endif

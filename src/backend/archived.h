/* backend/archived.h: objects in an archive tier, which the cloud lists but does not serve until they are restored.
 *
 * The `archive_class` of an entry or object is static text: "GLACIER" or "DEEP_ARCHIVE", which S3 clients know to
 * skip. It is null for every other storage class. Pure. */
#ifndef ORLOP_BACKEND_ARCHIVED_H
#define ORLOP_BACKEND_ARCHIVED_H

#include "base/str.h"

/* The pairs by which listings and HEAD requests describe an archived object that is not cached. They are never stored. */
#define BACKEND_PAIR_ARCHIVE_CLASS "s3:storage-class"
#define BACKEND_PAIR_RESTORE "s3:restore"

/* The `archive_class` for S3's storage class or Azure's access tier. */
const char *backend_archive_class(struct str name);

#endif

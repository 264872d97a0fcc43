/* store/records/manifest.h (inside store): whether RocksDB's MANIFEST is damaged in its middle.
 *
 * RocksDB may take a flipped length for the end of the file and forget the rest, although each record of it is synced. */
#ifndef ORLOP_STORE_RECORDS_MANIFEST_H
#define ORLOP_STORE_RECORDS_MANIFEST_H

#include "base/buf.h"
#include "base/err.h"
#include "base/str.h"

/* The MANIFEST grows with every flush. Above this size, RocksDB begins a new one that lists only the live files.
 * That list should be far smaller, or each flush would write it again. A table takes about 200 bytes. */
#define MANIFEST_RENEW_AT ((size_t)4 << 20)

/* Whether good records follow a bad one. Pure. */
bool manifest_is_cut(struct str manifest);
/* The same for the MANIFEST of a directory: CORRUPT. None there is fine. IO. */
MUST_CHECK struct err *manifest_check(const char *dir);
/* CORRUPT: the directory has data, but not the file CURRENT, which names the MANIFEST. IO. */
MUST_CHECK struct err *manifest_check_current(const char *dir);
/* Adds to a copy by what the file has grown since. True: more of that is whole than of the file.
 * Pure. */
bool manifest_join(struct str have, struct buf *copy);
/* Keeps a copy of the MANIFEST beside it, if it has grown since the last one. */
MUST_CHECK struct err *manifest_keep(const char *dir);
/* Before the database is opened: mends CURRENT and the MANIFEST from the copy, where that makes more of it whole. */
MUST_CHECK struct err *manifest_mend(const char *dir);

#endif

/* archive/index.h: where each member of an archive lies, so that one is read without what is before it.
 *
 * A member of a TAR, or one stored plain in a ZIP, is one range of the source; one packed in a ZIP is one range to inflate. In a packed TAR the index has places
 * where unpacking can begin, at most some MiB apart: what is read and unpacked for one member is bounded by that and its own size. Archives that
 * this library wrote have such places every 256 KiB or so.
 *
 * An index is one run of bytes, the same in memory and when it is stored (docs/format/shard-index.md), and never changes: any thread may read it; references count.
 * It says nothing about whether an archive is still the one it was made from: that is for who keeps it. Size: about 60 bytes and the name per member. */
#ifndef ORLOP_ARCHIVE_INDEX_H
#define ORLOP_ARCHIVE_INDEX_H

#include "archive/archive.h"

#define ARCHIVE_INDEX_MAX (64u << 20) /* bytes of an index: about 700,000 members; a larger archive can only be read in order */

enum { ARCHIVE_INDEX_HEAD = 32 };

struct archive_index;
/* Reads the archive through (of a TAR the headers and small members, of a ZIP the headers and the directory, of a packed TAR all).
 * TOO_LARGE: see above. One reference is the caller's. */
MUST_CHECK struct err *archive_index_build(enum archive_format f, const struct archive_source *src, struct archive_index **ret);
/* The same, for a source that is cheap to read: members of a plain TAR get a checksum up to 512 KiB instead of 64 KiB. */
MUST_CHECK struct err *archive_index_build_local(enum archive_format f, const struct archive_source *src, struct archive_index **ret);
/* Takes over bytes that archive_index_bytes() gave before, from malloc, also on error. CORRUPT: damaged, or of another version. */
MUST_CHECK struct err *archive_index_load(char *p, size_t n, struct archive_index **ret);
/* Whether a rebuild would give the same index. An index of an earlier release can be unverified, or
 * have the names of an old ZIP as bytes instead of UTF-8. */
bool archive_index_is_current(const struct archive_index *ix);
/* How many members an index has, by its first ARCHIVE_INDEX_HEAD bytes alone. False: it is none, or of another version. */
bool archive_index_peek(const char *p, uint32_t *ret);
/* Whether the index with these first bytes is of a TAR whose end or checksum an earlier release did not verify. */
bool archive_index_is_unverified(const char *p);
/* One more reference; returns ix. */
struct archive_index *archive_index_ref(struct archive_index *ix);
/* One less. Null is fine. */
void archive_index_unref(struct archive_index *ix);
/* All of it, to be stored. */
struct str archive_index_bytes(const struct archive_index *ix);
/* What it was made from. */
enum archive_format archive_index_format(const struct archive_index *ix);
/* Members, all occurrences of a name counted. */
uint32_t archive_index_count(const struct archive_index *ix);
/* The i-th member in the order of the archive; the name lives as long as the index. */
void archive_index_member(const struct archive_index *ix, uint32_t i, struct archive_member *ret);
/* The CRC32C of the i-th member's data. False: it has none, because it is not a small member of a plain
 * TAR, or because an earlier version built the index. */
bool archive_index_checksum(const struct archive_index *ix, uint32_t i, uint32_t *ret);
/* Whether the i-th member can be read: not if it is encrypted or packed in an unknown way
 * (UNSUPPORTED), or almost all holes (TOO_LARGE). */
MUST_CHECK struct err *archive_index_check(const struct archive_index *ix, uint32_t i);
/* The last member of this name; if there is none, one that differs only in a leading "/" or "./". False: none. */
bool archive_index_find(const struct archive_index *ix, struct str name, uint32_t *ret_i);
/* The i-th member in the order of names, bytewise, as a number for the functions above. */
uint32_t archive_index_sorted(const struct archive_index *ix, uint32_t i);
/* Begins to read the i-th member with archive_reader_read(); the reader holds a reference. src as it was when the index was made. */
MUST_CHECK struct err *archive_index_open(struct archive_index *ix, uint32_t i, const struct archive_source *src, struct archive_reader **ret);
/* Has that reader begin to read another member. In a packed TAR one that lies a little further on costs what lies between, not a new beginning. After an error it
 * can only be freed. */
MUST_CHECK struct err *archive_index_move(struct archive_reader *r, uint32_t i);

static inline void cleanup_archive_index(struct archive_index **ix)
{
        archive_index_unref(*ix);
}
#define AUTO_ARCHIVE_INDEX __attribute__((cleanup(cleanup_archive_index)))

#endif

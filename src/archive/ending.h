/* archive/ending.h: how a TAR ends.
 *
 * The reader and the index accept every ending, so that the members before a fault stay readable.
 * A caller whose result must have all members of a shard refuses the faults. */
#ifndef ORLOP_ARCHIVE_ENDING_H
#define ORLOP_ARCHIVE_ENDING_H

#include "archive/archive.h"

/* An index stores these numbers. */
enum archive_ending {
        ARCHIVE_END_UNKNOWN, /* an earlier release has built the index */
        ARCHIVE_END_WHOLE,   /* an end marker follows the last member, or the archive is a ZIP */
        ARCHIVE_END_MISSING, /* the last member is whole, but no end marker follows it */
        ARCHIVE_END_CUT,     /* the archive stops within the padding of its last member */
        ARCHIVE_END_JOINED,  /* further members follow the end marker */
};

struct archive_index;

/* Reads the bytes behind the end marker. archive_reader_next() must have reported the end. */
MUST_CHECK struct err *archive_reader_ending(struct archive_reader *r, enum archive_ending *ret);
enum archive_ending archive_index_ending(const struct archive_index *ix);
/* The cause and the remedy, or null if the ending is no fault. */
const char *archive_ending_fault(enum archive_ending ending);
/* INVALID if the ending is a fault. `allow_missing` accepts ARCHIVE_END_MISSING. */
MUST_CHECK struct err *archive_ending_check(enum archive_ending ending, bool allow_missing);
/* Both archive_reader_ending() and archive_ending_check(). */
MUST_CHECK struct err *archive_reader_check_end(struct archive_reader *r, bool allow_missing);

#endif

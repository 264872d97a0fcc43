/* archive/sample_names.h: which members of a shard form one sample.
 *
 * WebDataset ends a sample's name at the first dot, so a.jpg and a.seg.png are one sample. That
 * rule would also merge cat.7.jpg and cat.8.jpg. Two clips of 50 frames have the same form, so the
 * user must choose a dot for such names. */
#ifndef ORLOP_ARCHIVE_SAMPLE_NAMES_H
#define ORLOP_ARCHIVE_SAMPLE_NAMES_H

#include "base/buf.h"
#include "base/err.h"
#include "base/str.h"

enum archive_dot { ARCHIVE_DOT_UNCHOSEN, ARCHIVE_DOT_FIRST, ARCHIVE_DOT_LAST };

/* The text is "first", "last" or empty. INVALID for any other. */
MUST_CHECK struct err *archive_dot_parse(struct str text, enum archive_dot *ret);
/* The name of a member's sample. Without a choice, it ends at the first dot of the file name. */
struct str archive_sample_name(struct str member, enum archive_dot dot);
/* INVALID: these members may be separate samples, but the first dot would merge them. The caller
 * adds to the message how its user chooses a dot. */
MUST_CHECK struct err *archive_names_check(const char *const *names, size_t n);

/* Checks the names of a shard while it is read. It compares up to 1,024 consecutive names, so its
 * memory does not grow with the shard. Initialize it with `dot` and zeros. */
struct archive_names {
        enum archive_dot dot;
        struct buf text; /* the names that are not checked yet, each with a NUL */
        size_t count;
};
/* INVALID, with the remedy: separate files may become one sample. */
MUST_CHECK struct err *archive_names_add(struct archive_names *names, struct str member);
/* Checks the remaining names, after the last member. */
MUST_CHECK struct err *archive_names_flush(struct archive_names *names);
/* Frees the retained names. */
void archive_names_fini(struct archive_names *names);

#endif

/* meta/edit.h: the body of an edit (docs/design/mount.md), and the metadata of a mount's files.
 *
 * The body is a sequence of ranges in ascending order. Each has a header, followed by its data. */
#ifndef ORLOP_META_EDIT_H
#define ORLOP_META_EDIT_H

#include "base/err.h"
#include "base/str.h"

#define EDIT_ABSENT "absent"            /* the condition that no object has the name */
#define EDIT_UNKNOWN_ETAG "\"unknown\"" /* in a response: the object has changed again */
#define FILE_MTIME "x-amz-meta-mtime"   /* as in rclone and s3fs */
#define FILE_LINK "x-amz-meta-orlop-link"
#define ETL_ORIGIN "orlop-etl"               /* what a result was made from (docs/format/etl.md) */
#define ETL_ORIGIN_S3 "x-amz-meta-orlop-etl" /* as it comes back from a cloud */

/* Whether a metadata key describes the data, so that new data must not inherit it. */
static inline bool edit_key_is_of_data(struct str key)
{
        return str_eq(key, STR(FILE_MTIME)) || str_eq(key, STR(FILE_LINK)) ||
               str_eq(key, STR(ETL_ORIGIN)) || str_eq(key, STR(ETL_ORIGIN_S3));
}

struct edit_header {
        uint64_t offset_le, length_le;
};

struct edit_parser {
        uint64_t size; /* of the result */
        struct err *(*write)(void *arg, uint64_t offset, struct str data);
        void *arg;
        /* The rest starts as zero. */
        struct edit_header header;
        size_t header_bytes;
        uint64_t offset, left;
};
/* Parses more of the body. INVALID: a range is empty, out of order, or beyond the size. */
MUST_CHECK struct err *edit_parse(struct edit_parser *p, struct str bytes);
/* INVALID: the body ends inside a range. */
MUST_CHECK struct err *edit_parse_end(const struct edit_parser *p);

#endif

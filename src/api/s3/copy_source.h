/* api/s3/copy_source.h (inside api): what "+" means in x-amz-copy-source.
 *
 * As in Amazon S3 it is a space, but it stays a plus sign if no object has the name with spaces. Only the edge chooses.
 * An owner of any release reads "+" as a plus sign, so it copies the object that the edge has authorized. Workers. */
#ifndef ORLOP_API_S3_COPY_SOURCE_H
#define ORLOP_API_S3_COPY_SOURCE_H

#include "api/s3/request.h"

#define S3_COPY_SOURCE "x-amz-copy-source"

/* The header's value with "%20" for each "+" in its path. p null: it has none. */
MUST_CHECK struct err *s3_copy_source_with_spaces(struct s3_req *q, struct str *ret);
/* Makes that value the request's source, if its object or version exists in this bucket. */
MUST_CHECK struct err *s3_copy_source_prefer(struct s3_req *q, const struct bucket *b,
                                             struct str value);

#endif

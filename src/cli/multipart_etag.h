/* cli/multipart_etag.h: compares a file with an object from an S3 multipart upload, which has no checksum. Any thread. */
#ifndef ORLOP_CLI_MULTIPART_ETAG_H
#define ORLOP_CLI_MULTIPART_ETAG_H

#include "cli/priv.h"

/* Whether the object's ETag proves that it has the data of this file of its size. False proves nothing: the parts may have had
 * unequal sizes, or the ETag may be no MD5. */
bool cli_multipart_etag_matches(const struct cli *c, const struct orlop_bucket *b,
                                const char *object, const char *path, uint64_t size);

#endif

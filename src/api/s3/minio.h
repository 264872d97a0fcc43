/* api/s3/minio.h (inside api): requests that only MinIO understands (docs/migrate/importing-data.md). S3 ignores unknown headers and
 * parameters, so without this they would succeed as a different operation. Workers. */
#ifndef ORLOP_API_S3_MINIO_H
#define ORLOP_API_S3_MINIO_H

#include "api/s3/request.h"

/* After the target is parsed and before the signature is checked: answers a health probe, or refuses an extension with
 * an error that names the alternative. *ret_done false and no error: it is an ordinary S3 request. */
MUST_CHECK struct err *s3_minio_intercept(struct s3_req *q, bool *ret_done);

#endif

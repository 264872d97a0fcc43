/* s3/presign.h: presigned URLs with Signature Version 4. Pure. */
#ifndef ORLOP_S3_PRESIGN_H
#define ORLOP_S3_PRESIGN_H

#include "s3/sig.h"

/* Appends the query of a URL that is valid for life_s: the request's own parameters, and the signature.
 * The request's only header is Host. `session` is the token of a temporary key, or empty. */
MUST_CHECK struct err *s3_sig_presign(const struct s3_sig_signer *s,
                                      const struct s3_sig_request *rq, struct str session,
                                      int64_t now_s, int64_t life_s, struct arena *a,
                                      struct buf *query);

#endif

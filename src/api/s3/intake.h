/* api/s3/intake.h (inside api): a content on its way into the store.
 *
 * The bytes of a PUT pass, piece by piece:
 *   request/body.c  as the client sends them, on some worker
 *   s3/body.c       out of the client's encoding, and every promise about them is checked
 *   s3/intake.c     their entity tag is computed
 *   flow, store     they are encrypted if requested, and stay invisible until the commit
 * Each step is a sink_fn with its own state, which the step before it calls. Workers. */
#ifndef ORLOP_API_S3_INTAKE_H
#define ORLOP_API_S3_INTAKE_H

#include "api/s3/encrypt.h"
#include "api/s3/sums.h"
#include "s3/body.h"

/* An ETag is 32 hex digits. If it is not derived from the MD5 of the data, S3_NO_MD5 follows: clients that compare
 * an ETag with their own MD5 skip one with a dash, and no multipart upload has 0 parts. */
#define S3_NO_MD5 "-0"
#define S3_INTAKE_ETAG_MAX (32 + sizeof(S3_NO_MD5))

/* The data of one upload, and its ETag. The caller fills in `key` first. */
struct s3_intake {
        struct data_key key;
        struct api *api;
        sink_fn *sink;
        void *arg;
        struct s3_sum md5;
        bool skips_md5;                /* the ETag is random */
        const unsigned char *promised; /* the MD5 that the body checks; null: it is computed here */
        bool may_defer;                /* it is long enough to be hashed beside others */
};
/* Prepares to write the body that `rules` describe to `sink`, for the request's bucket.
 * The caller must call s3_intake_end(). */
void s3_intake_begin(struct s3_intake *in, const struct api_req *r,
                     const struct s3_body_rules *rules, sink_fn *sink, void *arg);
/* A sink_fn over a struct s3_intake. */
struct err *s3_intake_write(void *intake, const void *p, size_t n);
/* Ends it, unless e says that it failed, and wipes it; returns what went wrong first. ret_etag:
 * without quotes. */
MUST_CHECK struct err *s3_intake_end(struct s3_intake *in, struct err *e, char ret_etag[static S3_INTAKE_ETAG_MAX]);

#endif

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
#include "s3/body.h"

/* The data of one upload, and its ETag. The caller fills in `key` and `stream` first. */
struct s3_intake {
        struct data_key key;
        struct flow_stream *stream; /* null: the write is not streamed */
        sink_fn *sink;
        void *arg;
        struct digest md5;
        const unsigned char *promised; /* the MD5 that the body checks; null: it is computed here */
        struct s3_sums *sums;          /* not null: at the end, beside others (sums.h) */
        struct put *put;
};
/* Prepares to write the body that `rules` describe to `sink`. If `put` is not null, the data can be read back from it.
 * The caller must call s3_intake_end(). */
void s3_intake_begin(struct s3_intake *in, struct api *a, const struct s3_body_rules *rules, struct put *put,
                     sink_fn *sink, void *arg);
/* A sink_fn over a struct s3_intake. */
struct err *s3_intake_write(void *intake, const void *p, size_t n);
/* Ends it, unless e says that it failed, and wipes it; returns what went wrong first. ret_etag:
 * without quotes. */
MUST_CHECK struct err *s3_intake_end(struct s3_intake *in, struct err *e, char ret_etag[static 33]);

#endif

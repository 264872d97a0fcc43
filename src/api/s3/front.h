/* api/s3/front.h (inside api): the entries of S3: a path of the public port, and a listener of its
 * own. */
#ifndef ORLOP_API_S3_FRONT_H
#define ORLOP_API_S3_FRONT_H

#include "api/state.h"

struct http_app;
/* The application of a listener that speaks S3 alone. */
void s3_app(struct api *a, struct http_app *ret);
/* Whether a path of the public port is S3's: below "/s3", and, if the cluster's features say so
 * (S3-API-via-Root), all that nobody else knows. s may be null. Loops too. */
bool s3_wants(const struct snapshot *s, struct str path);
/* Answers such a request. */
void s3_mounted(struct api *a, struct http_req *rq, struct http_resp *rs);
/* The same on a loop, if it reads a cached object (cached.h). False: nothing was done. */
bool s3_mounted_cached(struct api *a, struct http_req *rq, struct http_resp *rs);
/* Responds with S3's error document to a request that has not been parsed. Takes e. */
void s3_refuse_with(struct api *a, struct http_req *rq, struct http_resp *rs, struct err *e);
/* Whether a client of S3 speaks at the root of the public port, and its answer: where S3 is. */
bool s3_astray(struct http_req *rq);
void s3_show_way(struct api *a, struct http_req *rq, struct http_resp *rs);

#endif

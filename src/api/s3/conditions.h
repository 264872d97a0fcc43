/* api/s3/conditions.h (inside api): the values that an S3 request gives to the conditions of
 * policies. Workers. */
#ifndef ORLOP_API_S3_CONDITIONS_H
#define ORLOP_API_S3_CONDITIONS_H

#include "api/request/policies.h"
#include "api/s3/ask.h"

/* The argument of s3_condition_value(). */
struct s3_asking {
        struct s3_req *q;
        struct str
                absent; /* the prefix of a listing that would show whether an object exists; or none */
};
/* value() of struct policies_question, from the request's head. */
bool s3_condition_value(void *arg, enum s3_condition c, struct str tag, unsigned i,
                        struct str *ret);
/* Describes what is in the request's body or upload (request/effects.h), if a policy that concerns
 * the question reads it. */
MUST_CHECK struct err *s3_conditions_prepare(struct s3_req *q,
                                             const struct policies_question *question);
/* Reads the request's document before the authorization is complete. */
MUST_CHECK struct err *s3_read_ahead(struct s3_req *q, struct str *ret);
/* What is known of the upload that q names; nothing, if there is none. */
MUST_CHECK struct err *s3_upload_ask_if_any(struct s3_req *q, struct s3_upload_told *ret);

#endif

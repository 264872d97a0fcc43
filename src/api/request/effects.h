/* api/request/effects.h (inside api): what a request does, whichever API carries it
 * (docs/design/access.md). Conditions of policies, the admission of a request (rate.h) and the
 * audit log read it. Workers.
 *
 * Each effect is one question to policies_decide(). This file holds what the questions share: the
 * details that are not in the request's head, but in its body, its source or its upload. */
#ifndef ORLOP_API_REQUEST_EFFECTS_H
#define ORLOP_API_REQUEST_EFFECTS_H

#include "api/request/request.h"
#include "s3/policy.h"

#define EFFECT_TAG_KEYS (S3_C_BIT(REQUEST_TAG) | S3_C_BIT(REQUEST_TAG_KEYS))
#define EFFECT_LOCK_KEYS                                                                           \
        (S3_C_BIT(LOCK_MODE) | S3_C_BIT(LOCK_UNTIL) | S3_C_BIT(LOCK_DAYS) | S3_C_BIT(LOCK_HOLD))
#define EFFECT_SSE_KEYS (S3_C_BIT(SSE) | S3_C_BIT(SSE_KMS_KEY) | S3_C_BIT(SSE_CUSTOMER))
#define EFFECT_UPLOAD_KEYS (EFFECT_TAG_KEYS | EFFECT_LOCK_KEYS | EFFECT_SSE_KEYS | S3_C_BIT(ACL))

/* ---- describing: texts are borrowed for the life of the request ---- */

/* Gives a condition key its value, in place of any header. p null: it has none. S3_C_REQUEST_TAG
 * takes all tags, as in x-amz-tagging. */
MUST_CHECK struct err *effects_set(struct api_req *r, enum s3_condition key, struct str value);
/* Sets these keys from the metadata that the written object will have. */
MUST_CHECK struct err *effects_set_metadata(struct api_req *r, uint64_t keys, struct str custom);

/* What a copy or a rename reads. */
struct effect_source {
        struct bck bck;
        struct str name, version; /* name p null: many objects, which may have any metadata */
        uint64_t carried;         /* the keys whose values come from it */
        struct bck
                to; /* with EFFECT_SSE_KEYS: the bucket whose default encryption takes precedence */
};
/* Says that the request writes what it reads there. */
MUST_CHECK struct err *effects_set_source(struct api_req *r, const struct effect_source *source);
/* Reads the source's metadata, once. A source that does not exist has none. */
MUST_CHECK struct err *effects_read_source(struct api_req *r);
/* After that: a pair of its metadata, or STR_NONE. */
struct str effects_source_pair(const struct api_req *r, const char *pair);

/* ---- for conditions ---- */

struct effect_keys {
        uint64_t known;   /* effects_value() has their values */
        uint64_t unread;  /* the same after effects_read_source() */
        uint64_t unknown; /* they may have any value */
};
/* What is described for this action, which may be null. */
struct effect_keys effects_keys(const struct api_req *r, const char *action);
/* As value() of struct s3_ask, for a known key. */
bool effects_value(const struct api_req *r, enum s3_condition key, struct str tag, unsigned i,
                   struct str *ret);
/* The value of s3:object-lock-remaining-retention-days for a retention until then. */
struct str effects_retention_days(struct arena *a, int64_t until_ns);
struct encryption;
/* The value of one of EFFECT_SSE_KEYS for this encryption. */
struct str effects_encryption(struct arena *a, enum s3_condition key, const struct encryption *by);

/* ---- for bucket rules and rate limits ---- */

/* A bucket other than the request's own whose objects it reads, writes or deletes. */
struct effect_bucket {
        struct effect_bucket *next;
        struct bck bck;
        uint64_t rights;
};
/* Records that the request uses these rights in a bucket, which may be null. */
MUST_CHECK struct err *effects_use(struct api_req *r, const struct bck *bck, uint64_t rights);
/* The list of what was recorded, or null. */
const struct effect_bucket *effects_buckets(const struct api_req *r);

/* ---- for the audit log ---- */

struct effect {
        const char *action;
        const struct bck *bck;
        struct str name, version; /* n 0: none */
        bool prefix, allowed;
};
/* Records an effect, unless the request's own bucket and object say as much. */
void effects_note(struct api_req *r, const struct effect *e);
/* Records an effect on a user, role or key. */
void effects_note_name(struct api_req *r, const char *action, struct str name);
/* What was recorded, as JSON members with a leading comma, in the arena; or null. */
const char *effects_audit_text(struct api_req *r);

#endif

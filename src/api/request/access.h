/* api/request/access.h (inside api): whether a request may do what it asks for. Workers. */
#ifndef ORLOP_API_REQUEST_ACCESS_H
#define ORLOP_API_REQUEST_ACCESS_H

#include "api/request/policies.h"
#include "api/request/request.h"

/* Questions with the same bucket and rights that were answered with yes. A job that the request starts is judged by them
 * again while it runs (buckets/job_rights.h). */
#define PERMITTED_NAMES_MAX 100u
struct api_permitted {
        struct api_permitted *next;
        struct bck bck; /* no name: the cluster */
        uint64_t bits;
        unsigned n;     /* further names of a long list are not noted */
        struct {
                struct str key, list_prefix; /* p null: none */
                bool is_prefix;
        } names[PERMITTED_NAMES_MAX];
};

/* Changes that a bucket's property `access` has allowed. A job is judged by them again too. */
struct api_written {
        struct api_written *next;
        uint64_t bid, bits;
};

/* The reason where a redirect says so. */
#define ACCESS_BY_NODE "another node has permitted it"
/* Whether who asks may do this to a bucket, or (null) to the cluster: FORBIDDEN. Before anybody
 * else is asked to do it. The bucket's policy is asked about the request's object, if it is about one in this bucket;
 * else about all that are there. */
MUST_CHECK struct err *api_permit(struct api_req *r, const struct bck *b, uint64_t bits);
/* The same about another object; p null: all. */
MUST_CHECK struct err *api_permit_object(struct api_req *r, const struct bck *b, struct str object, uint64_t bits);
/* The same for a listing of the names that start with this prefix. */
MUST_CHECK struct err *api_permit_list(struct api_req *r, const struct bck *b, struct str prefix);
/* The same for all objects whose names start with this prefix. ACCESS_LIST is asked for a listing of that prefix. */
MUST_CHECK struct err *api_permit_prefix(struct api_req *r, const struct bck *b, struct str prefix, uint64_t bits);
/* A copy or rename writes the tags, the retention and the legal hold of its source, which are actions of their own. */
struct api_copy {
        const struct bck *from, *to;
        struct str from_name, to_name; /* from_name p null: many objects, and to_name is their prefix */
        uint64_t bits;                 /* the rights that the copy itself requires */
};
/* Describes the copy for the conditions of policies (effects.h). It precedes every question about the destination. */
MUST_CHECK struct err *api_describe_copy(struct api_req *r, const struct api_copy *c);
/* FORBIDDEN if the copy would write what the requester may not. It reads the source's metadata only if that matters. */
MUST_CHECK struct err *api_permit_carried(struct api_req *r, const struct api_copy *c);
/* Before the bucket of this id, called `from`, gets another name: FORBIDDEN if that would give the requester a right to its
 * objects which they do not have now. */
MUST_CHECK struct err *api_permit_new_name(struct api_req *r, uint64_t bid, const struct bck *from, const struct bck *to);
/* FORBIDDEN if the removed bucket of this id, which was called `name`, has versions that the requester may not delete. */
MUST_CHECK struct err *api_permit_purge(struct api_req *r, uint64_t bid, const struct bck *name);
/* As api_permit_object(), but only tells: nothing is counted or noted. False also if it cannot be decided. */
bool api_may(struct api_req *r, const struct bck *b, struct str object, uint64_t bits);
/* Whether a Deny statement keeps the requester from this S3 action on the bucket. True also if that cannot be decided. */
bool api_is_denied(struct api_req *r, const struct bck *b, const char *action);
/* Whether the requester may read, list or change the bucket, and so may see its jobs. */
bool api_has_business(struct api_req *r, const struct bck *b);
/* Whether a requester who may not list all buckets, for this reason, gets a list of those that they can use. */
bool api_lists_own_buckets(const struct api_req *r, enum auth_reason why);
/* Whether a role of the requester has the right to define ETLs. */
bool api_role_defines_etls(const struct api_req *r);
/* Whether this bucket is on that list. */
bool api_sees_bucket(struct api_req *r, const struct bck *b);
/* FORBIDDEN unless the requester may list buckets. *ret_all false: only those of api_sees_bucket(). */
MUST_CHECK struct err *api_permit_bucket_list(struct api_req *r, bool *ret_all);
/* As api_may() for all objects whose names start with the prefix. */
bool api_may_prefix(struct api_req *r, const struct bck *b, struct str prefix, uint64_t bits);
/* The value of a condition key that follows from the default encryption of a bucket, which may be null. */
struct str api_encryption_value(const struct api_req *r, const struct bucket *b,
                                enum s3_condition c);
/* The value that a native request gives to a condition key; p null: none. */
struct str api_condition_value(const struct api_req *r, enum s3_condition c);
/* Decides for rights of the native API. q has all but the action; its key, if any, is an object or a prefix. */
MUST_CHECK struct err *api_decide_rights(struct api_req *r, struct policies_question q, uint64_t bits, struct auth_decision *ret);
/* The same as api_permit(), and whether the bucket allows it: ERR_ACCESS. */
MUST_CHECK struct err *api_check_access(struct api_req *r, const struct bucket *b, uint64_t bits);
/* What the bucket has to say about these access bits: ERR_ACCESS. */
MUST_CHECK struct err *api__bucket_allows(struct api_req *r, const struct bucket *b, uint64_t bits);

#endif

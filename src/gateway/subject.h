/* gateway/subject.h (inside gateway): guesses what a request is about. Only speed depends on the
 * guess, because the node parses the request itself. Pure. */
#ifndef ORLOP_GATEWAY_SUBJECT_H
#define ORLOP_GATEWAY_SUBJECT_H

#include "net/http_parse.h"

enum subject_kind {
        SUBJECT_OTHER,
        SUBJECT_NATIVE,
        SUBJECT_S3,
        SUBJECT_HUB,
        SUBJECT_BATCH,
        SUBJECT_PAGE /* a PUT of many objects */
};

struct gateway_subject {
        enum subject_kind kind;
        uint64_t bucket;      /* a hash of the bucket's name, provider and namespace */
        struct str object;    /* decoded; may be empty */
        uint64_t host_bucket; /* the same two if Host names the bucket; 0: it cannot */
        struct str host_object;
        uint64_t name;      /* a hash that all APIs give to the same object */
        uint64_t version;   /* the same, but with the version ID if the request has one */
        uint64_t part;      /* the number of an upload's part, or 0 */
        bool needs_owner;   /* no other holder serves this kind of read */
        bool is_about_part; /* of the object, such as a member, its tags or an upload */
        struct str target;  /* the ID of the target that a batch or a page names */
};

/* Its texts are borrowed from the head or the arena. */
struct gateway_subject gateway__subject_of(const struct http_head *h, bool s3_port,
                                           struct arena *a);

#endif

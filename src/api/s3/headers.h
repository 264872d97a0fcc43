/* api/s3/headers.h (inside api): an object's metadata as headers of requests and answers, and as
 * pairs of its record. Workers. */
#ifndef ORLOP_API_S3_HEADERS_H
#define ORLOP_API_S3_HEADERS_H

#include "api/s3/request.h"
#include "flow/object/etag.h"
#include "s3/grants.h"
#include "s3/read.h"

/* Pairs of a content that only S3's rules may change (CUSTOM_CONTENT). */
#define S3_PAIR_ETAG CUSTOM_ETAG
#define S3_PAIR_PARTS "s3:parts" /* sizes of parts, "N*size" joined by ',' */
/* of each, in base64, joined by ','; none when there are very many */
#define S3_PAIR_PART_CKSUMS "s3:part-checksums"
#define S3_PAIR_CKSUM "s3:checksum" /* "CRC32 FULL_OBJECT base64" */
#define S3_PAIR_UPLOAD "s3:upload"  /* of an upload in progress: "CRC32 COMPOSITE"; of its object: S3_COMPLETED and the ID */
#define S3_COMPLETED "completed "
#define S3_PAIR_BY "s3:by"          /* of an upload in progress: the user who began it */

/* That of the request's headers; *ret_any false: they say none. The users of its grants must exist. */
MUST_CHECK struct err *s3_acl_of_request(struct s3_req *q, struct s3_acl_list *ret, bool *ret_any);
/* InvalidArgument for a grant to nobody who is known. */
MUST_CHECK struct err *s3_grants_check(struct s3_req *q, struct str grants);
/* Reserves the names in an object's ACL (flow/accounts/holders.h), before it is stored. */
MUST_CHECK struct err *s3_acl_hold(struct s3_req *q, const struct s3_acl_list *l);
/* As a pair keeps it; p null: private. */
struct str s3_acl_text(const struct s3_acl_list *l);
/* The pairs that the request's headers ask for: content-type and its kin, x-amz-meta-*, and tags if
 * wanted. */
MUST_CHECK struct err *s3_pairs_of_request(struct s3_req *q, bool tags, struct buf *ret);
/* Sets one pair in sorted pairs; an empty value removes it. */
void s3_pair_set(struct buf *pairs, const char *name, struct str value);
/* Bytes of content, as clients know it. */
uint64_t s3_size(const struct obj_meta *m);
/* The entity tag, with its quotes; buf of 80; returns buf. */
const char *s3_etag(const struct obj_meta *m, char buf[static 80]);
/* A quoted text without its quotes. */
static inline struct str s3_bare(struct str quoted)
{
        return (struct str){ quoted.p + 1, quoted.n - 2 };
}
/* Header lines of an object: ETag, Last-Modified, all that was kept; the checksum too if `whole`
 * and asked for. */
void s3_object_headers(struct s3_req *q, const struct obj_meta *m, bool whole);
/* The checksum of an object. False: none is known. */
bool s3_object_cksum(const struct obj_meta *m, enum s3_cksum *ret_kind,
                     enum s3_cksum_type *ret_type, struct str *ret_text);
/* The checksum of one part, or STR_NONE. */
struct str s3_part_cksum(const struct obj_meta *m, unsigned number);
/* Judges If-Match, If-None-Match, If-Modified-Since, If-Unmodified-Since, each with this prefix (""
 * or "x-amz-copy-source-"). PreconditionFailed, NotModified. */
MUST_CHECK struct err *s3_judge_conditions(struct s3_req *q, const char *prefix,
                                           const struct obj_meta *m);
/* Whether a list of entity tags names this one. */
bool s3_names_etag(struct str list, struct str etag);

/* Whether the bucket keeps versions. */
bool s3_keeps_versions(const struct s3_req *q);
/* The header that tells a version's id, where the bucket keeps versions. */
void s3_version_header(struct s3_req *q, const struct obj_meta *m);
/* The same in the answer to a write. */
void s3_written_header(struct s3_req *q, const struct obj_meta *m);
/* Tells when the object will expire by the bucket's rules. */
void s3_expiration_header(struct s3_req *q, const struct obj_meta *m);
/* Tags as the header x-amz-tagging has them. */
void s3__tags_text(const struct s3_tags *tags, struct buf *ret);
/* Reads this part of an object's list of parts ("N*size,…"): where it lies and how many there are.
 * False: no such part. */
bool s3_part_of(struct str parts, unsigned number, uint64_t *ret_offset, uint64_t *ret_length,
                unsigned *ret_count);

#endif

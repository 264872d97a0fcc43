/* api/request/bucket_find.h (inside api): the bucket that a request names, also when it lives in a
 * cloud. Workers. */
#ifndef ORLOP_API_REQUEST_BUCKET_FIND_H
#define ORLOP_API_REQUEST_BUCKET_FIND_H

#include "api/request/request.h"

/* Looks r->bck up in the newest state; one that lives in a cloud is made known if the cloud has it.
 * BUCKET_NOT_FOUND, REMOTE_BUCKET_NOT_FOUND. */
MUST_CHECK struct err *api__find_bucket(struct api_req *r);
/* Whether only what the cluster has itself is asked about (wire: presence=2, 3 or 4): no cloud is
 * asked then. */
bool api__asks_presence(const struct api_req *r);
/* "Cloud" means another cluster, too. Makes a bucket of a cloud known to the cluster, if the cloud
 * has it, and pins the state that knows it. Any node. REMOTE_BUCKET_NOT_FOUND, MISSING_BACKEND, and
 * what the cloud says. */
MUST_CHECK struct err *api__cloud_adopt(struct api_req *r, const struct bck *bck);
/* The same for the destination of a copy, which may be of any kind: only an unknown bucket of a reachable cloud is added. */
MUST_CHECK struct err *api__cloud_adopt_if_new(struct api_req *r, const struct bck *bck);
/* Completes a name from the request's message or query: the ID of an attached cluster replaces its alias. */
void api__resolve_alias(const struct api_req *r, struct bck *bck);
/* As api_find_bucket() for such a name, after api__resolve_alias() and api__cloud_adopt_if_new(). Buckets that were
 * found earlier become invalid, except r->bucket. */
MUST_CHECK struct err *api__find_named(struct api_req *r, struct bck *bck,
                                       const struct bucket **ret);
/* Adds r->bck as api__cloud_adopt() does, with properties that the client wants (null: none). Leader.
 * BUCKET_EXISTS. */
MUST_CHECK struct err *api__cloud_create(struct api_req *r, const json_t *wanted);
/* Whether this node can reach clouds of the bucket's provider. */
bool api__cloud_reaches(const struct api_req *r, const struct bck *bck);
/* Buckets that live where `of` would (its provider, cluster and namespace count), and that this
 * cluster does not know yet: sorted, in the arena. name: only this one; may be empty. */
MUST_CHECK struct err *api__cloud_buckets(struct api_req *r, const struct bck *of, struct str name,
                                          struct bck **list, size_t *n);
/* NOT_REMOTE_BUCKET, naming the action, unless r's bucket lives in a cloud or another cluster. */
MUST_CHECK struct err *api__check_remote(const struct api_req *r, const char *action);

#endif

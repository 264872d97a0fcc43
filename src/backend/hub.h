/* backend/hub.h: a model hub with the protocol of Hugging Face. flow/hub stores what it returns.
 *
 * Threads: any worker; calls wait for the network. A token is sent only to the hub's own scheme, host and port.
 * Errors: UNAUTHORIZED (the repository does not exist, or is private), FORBIDDEN (it is gated), NOT_FOUND (the revision
 * does not exist), RATE_LIMIT (with err_wait_s()), UNAVAILABLE, MISSING_BACKEND (disabled), TOO_LARGE, ACCESS (the hub rejects this node's
 * HF_TOKEN, and the repository requires a token). */
#ifndef ORLOP_BACKEND_HUB_H
#define ORLOP_BACKEND_HUB_H

#include "backend/backend.h"
#include "meta/hub.h"

#define HUB_DOCUMENT_MAX ((size_t)48 << 20)
#define HUB_ENTRIES_MAX 200000u
#define HUB_THROTTLED_S 10u /* the wait after a rate limit whose end is unknown */

/* This node's HF_TOKEN; may be empty. */
struct str backend_hub_token(struct backends *be);
/* Whether a link leads to huggingface.co or to this node's hub. *ret_path: what follows the endpoint, without a query. */
bool backend_hub_link(struct backends *be, struct str url, struct arena *a, struct str *ret_path);

enum hub_kind {
        HUB_KIND_ACCESS,   /* empty: the token, or the lack of one, may read the repository */
        HUB_KIND_REVISION, /* the hub's JSON about the revision `what` */
        HUB_KIND_TREE,     /* the entries of the commit `what`, for hub_tree_read() */
        HUB_KIND_API,      /* the hub's JSON at the repository's URL followed by `what`; the pages of a list are joined */
        HUB_KIND_FILE,     /* a tree with only the file "COMMIT/PATH", or empty. UNSUPPORTED: the hub does not give its hash */
        HUB_KIND_PUBLISHER, /* the public part of the hub's JSON about the organization `repo` */
        HUB_KIND_COUNT
};
struct hub_request {
        enum hub_kind kind;
        struct str repo, what, token;
        bool brief; /* one try of a few seconds, and none if the hub has just failed */
};
/* Appends a document of the hub. */
MUST_CHECK struct err *backend_hub_get(struct backends *be, const struct bucket *b, const struct hub_request *rq, struct buf *ret);

struct hub_info {
        char commit[HUB_COMMIT_LENGTH + 1];
        char repo[HUB_REPO_MAX + 1]; /* its present name; "" if the hub does not say */
        int64_t mtime_ns;
        size_t files;   /* it has at least so many */
        bool is_public; /* it was neither private nor gated */
};
/* Reads a document of HUB_KIND_REVISION. Pure. MALFORMED. */
MUST_CHECK struct err *hub_info_read(struct str document, struct hub_info *ret);

struct hub_entry {
        struct str path;
        struct str oid;    /* git's ID; of a file in LFS, that of its pointer */
        struct str sha256; /* empty unless the file is in LFS */
        uint64_t size, pointer_size;
        bool dir;
};
/* The hash of a file's data, which is its ETag. */
static inline struct str hub_entry_hash(const struct hub_entry *e)
{
        return e->sha256.n > 0 ? e->sha256 : e->oid;
}
/* Reads a document of HUB_KIND_TREE into an array on the heap, sorted by path, whose texts are borrowed. Pure. MALFORMED. */
MUST_CHECK struct err *hub_tree_read(struct str document, struct hub_entry **ret, size_t *ret_n);

/* A file is stored under its hash, by which the hub cannot be asked. This says where backend_get() and backend_head() find
 * the stored name for some time: at "COMMIT/PATH" of its repository. All texts are copied. */
struct hub_source {
        struct str at, token;
        uint64_t size;
};
/* See struct hub_source. Does not wait. */
MUST_CHECK struct err *backend_hub_expect(struct backends *be, const struct bucket *b, struct str name, const struct hub_source *s);
/* The checksum whose value is in this stored name. Null: out of memory. */
struct cksum_ctx *backend_hub_hash_new(struct str name, uint64_t size);
/* Ends that checksum and compares it. UNAVAILABLE: it differs. */
MUST_CHECK struct err *backend_hub_verify(struct backends *be, const struct bucket *b, struct str name, struct cksum_ctx *sum);
/* Whether the hub has recently sent wrong data for this name. */
bool backend_hub_is_suspect(struct backends *be, const struct bucket *b, struct str name);

#endif

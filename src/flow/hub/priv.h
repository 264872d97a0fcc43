/* flow/hub/priv.h: what the files of flow/hub share. */
#ifndef ORLOP_FLOW_HUB_PRIV_H
#define ORLOP_FLOW_HUB_PRIV_H

#define LOG_FOLDER "flow"
#include "base/log.h"
#include "flow/hub/hub.h"
#include "flow/own/alias.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/call.h"
#include "os/clock.h"

#define HUB_FOREVER (INT64_MAX / 2)
#define HUB_REVISIONS "@revision/" /* in the name of a document, between its repository and its revision */

/* ---- parsed.c: documents as they are used ---- */

/* Immutable once it is remembered. */
struct hub_document {
        atomic_uint refs;
        int64_t checked_ns; /* wall clock when the hub last confirmed it */
        int64_t until_ns;   /* clock_mono until which it is used whatever its age, because the hub has just failed or refused */
        struct buf body;
        struct hub_info info;      /* HUB_KIND_REVISION */
        struct hub_entry *entries; /* HUB_KIND_TREE, HUB_KIND_FILE */
        size_t n;
        enum err_code code; /* not ERR_NONE: there is no document, for this reason */
        unsigned wait_s;    /* that error's err_wait_s() */
        char text[256];
};
/* Takes the body's memory. MALFORMED. */
MUST_CHECK struct err *hub__document_new(enum hub_kind kind, int64_t checked_ns, struct buf *body, struct hub_document **ret);
/* Null is fine. */
void hub__document_unref(struct hub_document *d);
static inline void cleanup_hub_document(struct hub_document **d)
{
        hub__document_unref(*d);
}
#define AUTO_DOCUMENT __attribute__((cleanup(cleanup_hub_document)))
/* Retains a reference under this stored name for a few minutes at most. d null: forgets the name. */
void hub__remember(struct node *n, const struct bucket *b, struct str name, struct hub_document *d);
/* A reference to what was remembered, if it was confirmed at this time or later, or is within its until_ns. Else null. */
struct hub_document *hub__recall(struct node *n, const struct bucket *b, struct str name, int64_t since_ns);

/* ---- documents.c ---- */

struct hub_ask {
        struct hub_request request;
        int64_t max_age_ns; /* an older document is revalidated; if the hub fails, it is returned anyway */
        bool offline;       /* as in struct hub_caller */
        bool pinned;        /* a stored document is used even if the hub refuses */
        struct str seed;    /* not empty: the document, so that the hub need not be asked */
};
/* A document, from the target that owns its name. The caller unrefs it. */
MUST_CHECK struct err *hub__document(struct node *n, const struct bucket *b, const struct hub_ask *ask, struct hub_document **ret);
/* Calls a route of flow/hub on another node. The token travels in a header.
 * NOT_OWNER: also if the node does not respond. */
MUST_CHECK struct err *hub__call(struct node *n, const struct cluster_member *m, struct rpc_args args, struct str token, struct str body,
                                 struct buf *ret);
/* The token of such a call. */
struct str hub__token_of(const struct rpc_req *rq);
/* Whether this is the node itself. */
bool hub__is_self(const struct snapshot *s, const struct cluster_member *m);
/* As flow__ask_again(), and also after CONFLICT. */
bool hub__again(int64_t *deadline, struct err **e);
extern const struct rpc_spec hub__document_spec;
rpc_handler_fn hub__serve_document;

/* ---- prefetched.c ---- */

/* Records that the branch or tag was prefetched at the selected commit. */
MUST_CHECK struct err *hub__note_prefetched(const struct hub_repo *r, struct str revision);
/* That commit, or an empty text. */
MUST_CHECK struct err *hub__prefetched(const struct hub_repo *r, struct str revision, char ret[static HUB_COMMIT_LENGTH + 1]);
/* True, with that commit, if the selected commit is another one and cannot be loaded without the hub. */
bool hub__stand_in(const struct hub_repo *r, struct str revision, char ret[static HUB_COMMIT_LENGTH + 1]);

/* ---- files.c ---- */

/* The stored name of a file. p null: out of memory. */
struct str hub__file_name(const struct hub_repo *r, const struct hub_entry *file, struct arena *a);
/* The metadata that clients see; `copies` is 0. */
MUST_CHECK struct err *hub__file_meta(const struct hub_repo *r, const struct hub_entry *file, struct arena *a, struct obj_meta *ret);
/* Whether any holder has it. */
MUST_CHECK struct err *hub__file_is_cached(const struct hub_repo *r, const struct hub_entry *file, bool *ret);
/* Caches it, and has all holders start their copies. o may be null. */
MUST_CHECK struct err *hub__file_fetch(const struct hub_repo *r, const struct hub_entry *file, const struct flow_fetch_options *o);
/* Drops a stored name at its owner. */
MUST_CHECK struct err *hub__file_drop(struct node *n, const struct bucket *b, struct str name);
extern const struct rpc_spec hub__file_spec;
rpc_handler_fn hub__serve_file;

/* ---- pins.c ---- */

/* Selects a revision without the hub or an access check. *ret is to be closed even after an error. NOT_FOUND: it is not cached. */
MUST_CHECK struct err *hub__select_cached(const struct hub_repo *r, struct str repo, struct str revision, struct hub_repo *ret);
/* Whether a pinned revision needs this stored name. */
MUST_CHECK struct err *hub__is_pinned(struct node *n, const struct bucket *b, struct str name, bool *ret);
/* Whether hub.pins names this revision of the repository; any revision, if that is empty. */
bool hub__has_pin(const struct hub_repo *r, struct str repo, struct str revision);
/* Whether a pinned revision of the repository was public when it was cached. The hub is not asked. */
bool hub__has_public_pin(const struct hub_repo *r, struct str repo);

/* ---- repo.c ---- */

/* Takes an error of opening a repository, and says it as the native API and S3 do. */
struct err *hub__native_err(struct err *e, const struct bucket *b, struct str repo);

/* ---- list.c ---- */

/* flow_aliases.list */
MUST_CHECK struct err *hub__list(struct node *n, const struct bucket *b, const struct flow_list_options *o, bool cached,
                                 void (*visit)(void *arg, const struct flow_list_entry *e), void *arg, struct arena *a, bool *ret_more,
                                 struct str *ret_last);
/* What is stored below a prefix, in order. */
struct hub_stored {
        struct str name, mountpath, disk;
        const char *target;
        struct obj_meta meta; /* without texts */
};
/* Lists it on all targets, into the arena. */
MUST_CHECK struct err *hub__list_stored(struct node *n, const struct bucket *b, struct str prefix, bool full, struct arena *a,
                                        struct hub_stored **ret, size_t *ret_n);

#endif

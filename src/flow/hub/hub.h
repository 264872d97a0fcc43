/* flow/hub/hub.h: the repositories of a model hub, cached in the buckets hf://models, hf://datasets and hf://kernels
 * (docs/design/clouds.md).
 *
 * A caller opens a repository, which decides their access, selects a revision, and finds files in its tree. A file is an
 * ordinary cached object whose name is its hash. Threads: workers, on any node. Errors: those of backend/hub.h and flow.h. */
#ifndef ORLOP_FLOW_HUB_HUB_H
#define ORLOP_FLOW_HUB_HUB_H

#include "backend/hub.h"
#include "flow/flow.h"

/* Files from this size on are worth a redirect, and further copies. */
#define HUB_LARGE ((uint64_t)1 << 20)

struct hub_caller {
        struct str token; /* for the hub; may be empty */
        bool trusted;     /* Orlop permits them to read the bucket, so hub.grants applies */
        bool latest;      /* the hub is asked even if its last response is recent */
        bool offline;     /* the hub is not asked; what is not stored is NOT_FOUND */
};
struct hub_document;
struct hub_repo {
        struct node *node;
        const struct bucket *bucket;
        struct hub_caller caller;
        struct str name;  /* as it was asked for */
        struct str token; /* for requests to the hub */
        bool granted;
        bool as_public;        /* the hub permits it without a token */
        int64_t permitted_ns;  /* wall clock when the hub last confirmed the access */
        bool pinned;           /* hub.pins names one of its revisions */
        enum err_code refusal; /* not ERR_NONE: the hub did not permit it, so only what was cached as public is served */
        /* After flow_hub_select(): */
        struct str id, commit; /* id: the repository's present name */
        struct str info;       /* the hub's JSON */
        int64_t mtime_ns;
        /* After flow_hub_read_tree(): */
        const struct hub_entry *entries; /* sorted by path */
        size_t n;
        struct hub_document *revision, *tree; /* inside */
};
/* Decides the caller's access. All arguments are borrowed. *ret is to be closed even after an error. UNAUTHORIZED, FORBIDDEN. */
MUST_CHECK struct err *flow_hub_open(struct node *n, const struct bucket *b, struct str repo, const struct hub_caller *caller, struct hub_repo *ret);
/* Selects a branch, a tag or a commit; once. NOT_FOUND. */
MUST_CHECK struct err *flow_hub_select(struct hub_repo *r, struct str revision);
/* Reads the entries of the selected revision; once. */
MUST_CHECK struct err *flow_hub_read_tree(struct hub_repo *r);
/* The index of the first entry whose path is not below this text. */
size_t flow_hub_seek(const struct hub_repo *r, struct str path);
/* The file or directory with this path, or null. */
const struct hub_entry *flow_hub_find(const struct hub_repo *r, struct str path);
/* Instead of the three above: finds a file without listing a large repository. NOT_FOUND: the file, if r->tree is set. */
MUST_CHECK struct err *flow_hub_find_file(struct hub_repo *r, struct str path, const struct hub_entry **ret_file);
/* Opens, selects and finds. NOT_FOUND: the revision or, if ret->tree is set, the file. */
MUST_CHECK struct err *flow_hub_look_up(struct node *n, const struct bucket *b, const struct hub_name *name, const struct hub_caller *caller,
                                        struct hub_repo *ret, const struct hub_entry **ret_file);
/* Appends any other JSON of the hub about the repository. rest: what follows its name in the URL, encoded. brief: as in
 * struct hub_request. */
MUST_CHECK struct err *flow_hub_api(struct hub_repo *r, struct str rest, bool brief, struct buf *ret);
/* Visits the default branch and the pinned branches and tags, as far as they are cached. The hub is not asked. */
MUST_CHECK struct err *flow_hub_cached_refs(const struct hub_repo *r, void (*visit)(void *arg, struct str name, struct str commit), void *arg);
/* All-zero is fine. */
void flow_hub_close(struct hub_repo *r);
#define AUTO_HUB_REPO __attribute__((cleanup(flow_hub_close)))

/* Appends the JSON that says whether the hub trusts an organization's kernels. Everybody may read it. */
MUST_CHECK struct err *flow_hub_publisher(struct node *n, const struct bucket *b, struct str organization, const struct hub_caller *caller,
                                          struct buf *ret);
/* On a job's thread, waits until the hub's rate limit in *e has expired. True: *e is freed and cleared, and the step is to be
 * repeated. A client is told the time instead (base/err_wait.h). */
bool flow_hub_job_waits(struct err **e);

/* Where a file is read. */
struct hub_place {
        struct str target, name; /* its ID, and the stored name; in the arena */
        bool here, cached;
};
enum hub_choice {
        HUB_OWNER,   /* the target that fetches it */
        HUB_NEAREST, /* this node, if it is one of the holders */
        HUB_ANY      /* one of the holders, at random */
};
/* Chooses a holder. A holder that lacks its copy starts to make it, and the owner is chosen meanwhile. The owner of a file
 * that is not cached is told where to fetch it. */
MUST_CHECK struct err *flow_hub_locate(const struct hub_repo *r, const struct hub_entry *file, enum hub_choice choice, struct arena *a,
                                       struct hub_place *ret);
/* Opens a file on any node. `how` is as flow_open_options.arriving, which applies only on its owner; null: it is cached first.
 * *ret_suspect (may be null): readers may recently have got wrong bytes of it. */
MUST_CHECK struct err *flow_hub_open_file(const struct hub_repo *r, const struct hub_entry *file, const struct flow_fetch_options *how,
                                          struct arena *a, struct flow_object *ret, bool *ret_suspect);

/* Whether the job lru must leave this stored name alone, which was last read so long ago. */
bool flow_hub_retains(struct node *n, const struct bucket *b, struct str name, int64_t age_ns);

/* ---- inside flow ---- */

struct flow_hub;
struct flow_aliases;
struct rpc_server;
/* A node's documents in memory. */
MUST_CHECK struct err *flow__hub_new(struct flow_hub **ret);
/* Null is fine. */
void flow__hub_free(struct flow_hub *h);
extern const struct flow_aliases flow__hub_aliases;
/* Adds the routes "/data/hub/…". */
MUST_CHECK struct err *flow__hub_routes(struct node *n, struct rpc_server *s);

#endif

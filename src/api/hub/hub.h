/* api/hub/hub.h (inside api): the download protocol of the Hugging Face hub, at /hf (docs/train/hugging-face.md). Workers. */
#ifndef ORLOP_API_HUB_HUB_H
#define ORLOP_API_HUB_HUB_H

#include "api/request/request.h"
#include "flow/hub/hub.h"

#define HUB_MOUNT "/hf"

/* Whether the request is for this front. s3: the S3 API would take it, as a request for a bucket named hf. */
bool hub_wants(const struct snapshot *s, struct str path, bool s3);
/* Leaves a complete response and returns null: errors have the hub's form. */
api_handler_fn hub_serve;

/* ---- inside api/hub ---- */

/* Only a redirect of this cluster leads here: HUB_PLACES "BUCKET/" and a stored name. */
#define HUB_PLACES HUB_MOUNT "/.stored/"

struct hub_req {
        struct api_req *r;
        struct hub_url url;
        struct hub_caller caller;
        struct hub_repo repo;
        const char *missing; /* the X-Error-Code of NOT_FOUND */
};
/* Handlers. The repository is open, except for hub__serve_place(). */
typedef struct err *hub_handler_fn(struct hub_req *q);
hub_handler_fn hub__serve_info, hub__serve_tree, hub__serve_paths, hub__serve_refs, hub__serve_commits, hub__serve_download;
/* Serves a stored name of r->bucket. */
MUST_CHECK struct err *hub__serve_place(struct api_req *r, struct str name);
/* For a pinned repository, these respond from what is cached if the hub does not. NOT_FOUND: that is not enough. */
hub_handler_fn hub__derive_info, hub__derive_refs;
/* Writes the member "lfs" of a file that has one. The hub's routes differ in the name of its hash. */
void hub__write_lfs(struct json_w *w, const struct hub_entry *e, const char *hash_key);

#endif

/* jobs/download/download.h (inside jobs): download: what links lead to, stored as objects.
 *
 * Each target fetches the objects that it owns, several at a time, and tells of them (info.c). What is there already as the server has it is left
 * alone, so that a part may begin anew after a restart or when owners change. The request (spec.c) travels as it came.
 *
 * Threads: the job's worker and those that it starts; what they share is under the report's lock (rank LEAF) or atomic. */
#ifndef ORLOP_JOBS_DOWNLOAD_DOWNLOAD_H
#define ORLOP_JOBS_DOWNLOAD_DOWNLOAD_H

#include "jobs/core/ask.h"
#include "os/thread.h"

/* ---- spec.c: what is asked for. Pure ---- */

struct download_link {
        struct str name, url; /* url empty: the object comes from the bucket's cloud */
};
/* Texts belong to the arena or to the request. */
struct download_spec {
        struct bck bck;
        struct str description;
        struct str etl, etl_args;       /* what comes is transformed by it (etl/etl.h); empty: by none */
        struct str headers;             /* for each request: lines that end with CRLF */
        int64_t timeout_ns;             /* of one request for a link, or of one object of a cloud; 0: no limit */
        int64_t connections;            /* of each target; 0: chosen here */
        int64_t bytes_per_hour;         /* of each target; 0: no limit */
        bool from_cloud;                /* the bucket's cloud is the source: of the one link, or, without links, of all objects */
        struct str prefix, suffix;      /* whose names have these */
        bool synchronize;               /* cached copies of objects that the cloud no longer has are dropped */
        bool overwrite;                 /* links also replace objects that no download has written */
        struct download_link *links;    /* by name */
        size_t n;
        struct arena arena;
};
#define DOWNLOAD_LINKS_MAX 100000u
/* Decodes and checks a request; it must live as long as *ret, which download_spec_fini() ends also after an error. MALFORMED, INVALID, INVALID_NAME,
 * UNSUPPORTED. */
MUST_CHECK struct err *download_spec_read(const json_t *request, struct download_spec *ret);
/* Frees. */
void download_spec_fini(struct download_spec *s);
/* A copy of a link or description without credentials (base/redact.h). p null: out of memory. */
struct str download__redact(struct arena *a, struct str text);

/* ---- info.c: what is told of a part: the job's result ---- */

#define DOWNLOAD_THREADS_MAX 32u
struct download_info;
enum download_outcome { DOWNLOAD_STORED, DOWNLOAD_SKIPPED, DOWNLOAD_FAILED, DOWNLOAD_POSTPONED };
/* For a part that has `total` objects. */
MUST_CHECK struct err *download__info_new(const struct download_spec *s, size_t total, struct download_info **ret);
/* The part has found n more objects. */
void download__info_add(struct download_info *i, size_t n);
/* For job__set_result. */
void download__info_free(void *info);
/* Thread t begins with an object; name must live until download__end(). */
void download__begin(struct download_info *i, unsigned t, struct str name);
/* How far it is. total: -1 unknown. */
void download__progress(struct download_info *i, unsigned t, int64_t done, int64_t total);
/* It is over. why: null unless it failed; stays the caller's. */
void download__end(struct download_info *i, unsigned t, enum download_outcome o, const struct err *why);
/* "/jobs/download/info": "<id>", or nothing for all: answers an array of reports. "<id> NUL": forgets it. */
struct err *download__peer_info(struct jobs *js, struct str message, struct buf *out);

#endif

/* jobs/core/options.h: what callers say of the objects and the ways of a job: plain values.
 *
 * Threads: any; a value belongs to one owner. */
#ifndef ORLOP_JOBS_CORE_OPTIONS_H
#define ORLOP_JOBS_CORE_OPTIONS_H

#include "base/err.h"
#include "base/str.h"

/* Which objects a job works on: its own copy of a list of names or of a template. */
struct job_names;
/* names (n > 0) win over the template. With neither: all objects. INVALID_NAME, INVALID (template),
 * NO_MEMORY. */
MUST_CHECK struct err *job_names_new(const struct str *names, size_t n, struct str template_text,
                                     struct job_names **ret);
/* All names that begin with this prefix, taken as it is. */
MUST_CHECK struct err *job_names_prefix(struct str prefix, struct job_names **ret);
/* Narrows a prefix, or all, to the names on its level, those with no slash behind the prefix (wire:
 * non-recursive). A list or a template stays what it is. *s may be null: all. */
MUST_CHECK struct err *job_names_one_level(struct job_names **s);
/* Ends it. Null is fine. */
void job_names_free(struct job_names *s);
/* "template: a-{1..3}", "list: 3 names": for control messages; buf of 128; returns buf. */
const char *job_names_text(const struct job_names *s, char buf[static 128]);

/* What all jobs over many objects take. */
struct job_limits {
        int64_t workers; /* 0 chosen here, -1 serial; below: INVALID */
        bool continue_on_error;
};

struct job_extension {
        struct str from, to; /* without the dot */
};
/* What a copy through ETLs takes besides. */
struct job_transform_options {
        struct str args;    /* for the first ETL */
        struct str members; /* in shards, the members with these extensions are transformed; separated by commas */
        bool samples;       /* in shards, each sample is transformed as a TAR */
        bool allow_missing_end; /* such a shard may lack its end marker */
        struct str dot;         /* where a sample's name ends: "first", "last", or empty */
        bool incremental;   /* objects whose results are up to date are skipped */
        bool may_delete;    /* the earlier result of an object that is dropped now */
        int64_t strip;      /* bytes at the start of a source's name that its result's name lacks */
        bool finds_stale; /* results whose source is gone, or has another result now, are counted */
        bool deletes_stale; /* they are also deleted */
        bool compares; /* a dry run looks at the destination, unless its ID is 0, and lists what it would do */
        struct json_t *include,
                *exclude; /* arrays of patterns for the names of sources; borrowed; may be null */
};
struct job_copy_options {
        struct str prepend;
        const struct job_extension *extensions;
        unsigned nextensions;
        bool dry_run;     /* count only */
        bool synchronize; /* also remove from the destination what the source lacks */
        struct str etl; /* names, separated by commas; empty: none. Not kept with a plan */
        struct job_transform_options transform; /* like `etl`, it is in the plan's args */
        bool latest; /* ask the cloud, if the source lives in one, whether what lies here is still the object */
        struct job_limits limits;
        struct str key; /* the request's Idempotency-Key, or empty. Not kept with a plan */
};

struct job_promote_options {
        struct str source; /* absolute path below PROMOTE_ROOT */
        struct str object; /* destination name or prefix; may be empty */
        struct str node;   /* the target whose files are meant; empty: each its own */
        bool recursive, overwrite, delete_source;
};

#endif

/* jobs/kinds/kinds.h: starting the kinds that this node can run. Each call checks what it can at
 * once and returns the id of a job that does the rest.
 *
 * Threads: workers. Errors of all: CONFLICT, OVERLOAD, NO_MEMORY, and those of each call. ret_id
 * holds at least 40 bytes. */
#ifndef ORLOP_JOBS_KINDS_KINDS_H
#define ORLOP_JOBS_KINDS_KINDS_H

#include "archive/archive.h"
#include "etl/etl.h"
#include "jobs/core/jobs.h"
#include "jobs/core/options.h"

/* Deletes the selected objects. Takes sel, also on error. */
MUST_CHECK struct err *job_start_delete(struct jobs *js, const struct bucket *b,
                                        struct job_names *sel, const struct job_limits *l,
                                        char ret_id[static 40]);

/* Brings the selected objects of a bucket that lives in a cloud here (sel null: all). latest:
 * those that have changed there, too. how: its numbers count. Takes sel, also on error. */
MUST_CHECK struct err *job_start_prefetch(struct jobs *js, const struct bucket *b,
                                          struct job_names *sel, const struct job_limits *l,
                                          const struct flow_fetch_options *how, bool latest,
                                          char ret_id[static 40]);
/* Brings the copies here of such a bucket up to date, and drops those that the cloud has no more. present: and nothing
 * else; else all others are brought, too. Takes sel, also on error. */
MUST_CHECK struct err *job_start_renew(struct jobs *js, const struct bucket *b,
                                       struct job_names *sel, const struct job_limits *l,
                                       bool present, char ret_id[static 40]);
struct flow_object;
/* If a GET has started a blob download of o, shows that as a job on this node. */
MUST_CHECK struct err *job_show_fetch(struct jobs *js, const struct bucket *b, struct str name, const struct flow_object *o);
/* Brings one object here (wire: "blob-download"). */
MUST_CHECK struct err *job_start_fetch(struct jobs *js, const struct bucket *b, struct str name,
                                       const struct flow_fetch_options *how, bool latest,
                                       char ret_id[static 40]);
/* Keeps what a bucket that lives in a cloud lists under a prefix, in the bucket `in`
 * (flow/inventory.h). name: what people call it; may be empty. full: with what is kept beside each
 * object. */
MUST_CHECK struct err *job_start_inventory(struct jobs *js, const struct bucket *of,
                                           const struct bucket *in, struct str name,
                                           struct str prefix, bool full, char ret_id[static 40]);
/* Drops what lies here of them; the cloud keeps them. Takes sel, also on error. */
MUST_CHECK struct err *job_start_evict(struct jobs *js, const struct bucket *b,
                                       struct job_names *sel, const struct job_limits *l,
                                       char ret_id[static 40]);
/* Records the eviction of a whole bucket as a finished job. */
MUST_CHECK struct err *job_note_bucket_evicted(struct jobs *js, const struct bck *bck, char ret_id[static 40]);
/* Starts cleanup-store on all targets. */
MUST_CHECK struct err *job_start_cleanup(struct jobs *js, char ret_id[static 40]);

/* The name of a copy: extension exchanged first, then prepended. In the arena. */
struct str job_copy_name(const struct job_copy_options *o, struct str name, struct arena *a);
/* The prefix that the copies of all names with this prefix have. In the arena. */
struct str job_copy_prefix(const struct job_copy_options *o, struct str prefix, struct arena *a);
/* Fails if job_start_copy() would be refused now. Call it before creating the destination. */
MUST_CHECK struct err *job_check_copy(struct jobs *js, bool list, const struct bck *from, const struct bck *to,
                                      const struct job_copy_options *o);
/* Copies what `sel` means from one bucket to another, through ETLs if o names any. list: the job is a
 * copy-listrange (else copy-bck), or etl-listrange (else etl-bck). Takes sel, also on error. INVALID: synchronize together with prepend or extensions. */
MUST_CHECK struct err *job_start_copy(struct jobs *js, bool list, const struct bucket *from,
                                      const struct bucket *to, struct job_names *sel,
                                      const struct job_copy_options *o, char ret_id[static 40]);

/* Has an ETL run on all targets (etl/etl.h), as the job that its record names. */
MUST_CHECK struct err *job_start_etl(struct jobs *js, const struct etl_record *r);
/* What each target tells of an ETL: an object of etl_tell()'s members. In the arena. UNAVAILABLE. */
MUST_CHECK struct err *job_etl_reports(struct jobs *js, struct str name, const char *job, bool log,
                                       struct arena *a, struct job_report **ret, unsigned *ret_n);

/* A place in the failures of a job, and how much is wanted from there on. */
struct job_etl_page {
        struct str target; /* targets with smaller IDs send no failures; empty: the start */
        uint64_t position; /* in that target's list */
        size_t bytes;      /* from each target */
};
/* The same for a job of kind etl-bck or etl-listrange: an object with the member "report", if the target has one. */
MUST_CHECK struct err *job_etl_job_reports(struct jobs *js, struct str job, const struct job_etl_page *page,
                                           struct arena *a, struct job_report **ret, unsigned *ret_n);

/* Has the contents of objects from `limit` bytes on lie in chunks of chunk_size, and those of
 * smaller ones as one; limit 0: all as one. Readers see no difference. INVALID: no chunk size,
 * or the bucket is mirrored. */
MUST_CHECK struct err *job_start_rechunk(struct jobs *js, const struct bucket *b, struct str prefix,
                                         uint64_t limit, uint64_t chunk_size,
                                         char ret_id[static 40]);
/* Starts a rechunk if the bucket's new properties ask for other chunks than b's. Otherwise ret_id stays. */
MUST_CHECK struct err *job_rechunk_of_change(struct jobs *js, const struct bucket *b,
                                             const struct bucket_props *after, char ret_id[static 40]);

/* Has every object of a bucket have its copies; the bucket's properties say how many already. */
MUST_CHECK struct err *job_start_mirror(struct jobs *js, const struct bucket *b, unsigned copies,
                                        char ret_id[static 40]);

/* Sees to it that every object of an erasure-coded bucket has its slices; repairs what is
 * missing. INVALID: it is none. */
MUST_CHECK struct err *job_start_ec_encode(struct jobs *js, const struct bucket *b,
                                           char ret_id[static 40]);

/* After erasure coding was switched off: a job that ends when the slices have become copies. */
MUST_CHECK struct err *job_start_ec_off(struct jobs *js, const struct bucket *b,
                                        char ret_id[static 40]);

/* Renames a bucket: done when the call returns; the job is its record. Errors of
 * cluster_bucket_rename. */
MUST_CHECK struct err *job_start_move(struct jobs *js, const struct bck *from, const struct bck *to,
                                      char ret_id[static 40]);

#define PROMOTE_ROOT "/var/lib/ais/promote" /* wire-level constant: clients put files there */
struct job_promoted {
        _Atomic uint64_t stored, skipped; /* a file is skipped if its object exists */
};
/* Stores files as objects: at once when there are at most 16 (then ret_id is empty, and `counts` is
 * increased), else, or with other nodes, as a job, whose total includes the skipped files.
 * PROMOTE_SOURCE; NOT_FOUND when the source does not exist. */
MUST_CHECK struct err *job_start_promote(struct jobs *js, const struct bucket *b,
                                         const struct job_promote_options *o,
                                         char ret_id[static 40], struct job_promoted *counts);

struct dsort_buckets {
        struct bck in, out;
        struct str map; /* URL of the external key map, or empty; borrowed from the request */
        bool dry_run;
        const json_t *
                names; /* of the input; null: in_template selects it. These three are borrowed too */
        struct str in_template, out_template;
};
/* Checks a request for a sort (the wire's) and tells what it needs. MALFORMED, INVALID. */
MUST_CHECK struct err *job_dsort_check(const json_t *request, struct dsort_buckets *ret);
/* Writes the members of input shards into new ones, in another order. out: null for a dry run.
 * map: the text of the external key map; p null: none. The request gets what the configuration
 * says about what it leaves open. */
MUST_CHECK struct err *job_start_dsort(struct jobs *js, const struct bucket *in,
                                       const struct bucket *out, json_t *request, struct str map,
                                       char ret_id[static 40]);
/* What each target tells of a sort, or, with an empty id, of all; in the arena. UNAVAILABLE. */
MUST_CHECK struct err *job_dsort_reports(struct jobs *js, struct str id, struct arena *a,
                                         struct job_report **ret, unsigned *ret_n);
/* Has no target tell of it any more. */
MUST_CHECK struct err *job_dsort_forget(struct jobs *js, struct str id);

#define DOWNLOAD_ABOUT_MAX 256
/* Checks a request for a download (the wire's) and tells into which bucket, whether from that bucket's cloud, and what is shown of it.
 * Errors as download_spec_read(). */
MUST_CHECK struct err *job_download_check(const json_t *request, struct bck *ret, bool *ret_from_cloud,
                                          char ret_about[static DOWNLOAD_ABOUT_MAX]);
/* Stores as objects what links lead to. TOO_LARGE: above 512 KiB. */
MUST_CHECK struct err *job_start_download(struct jobs *js, const struct bucket *b,
                                          const json_t *request, const char *about,
                                          char ret_id[static 40]);
/* As job_dsort_reports and job_dsort_forget, for downloads. */
MUST_CHECK struct err *job_download_reports(struct jobs *js, struct str id, struct arena *a,
                                            struct job_report **ret, unsigned *ret_n);
MUST_CHECK struct err *job_download_forget(struct jobs *js, struct str id);

/* Counts one bucket below a prefix, or all buckets (b null). clouds: of those that live in one
 * also what it has. */
MUST_CHECK struct err *job_start_summary(struct jobs *js, const struct bucket *b, struct str prefix,
                                         bool clouds, char ret_id[static 40]);
/* The objects of a bucket that one target owns. */
struct job_summary_share {
        struct job_summary_share *next;
        char target[NODE_ID_MAX + 1];
        struct flow_summary sum;
        uint64_t disks;
};
struct job_summary_row {
        struct bck bck;
        struct flow_summary sum;
        struct job_summary_share *shares;
        bool listed; /* one target has counted for all, so the shares mean nothing */
};
struct job_summary {
        struct job_summary_row *rows; /* in the arena */
        unsigned n;
        bool done;      /* complete */
        uint64_t disks; /* bytes of all disks of the targets that counted */
};
/* What a summary has found so far on all targets. JOB_NOT_FOUND; UNAVAILABLE; the job's own
 * error when it failed. per_target: the rows get their shares. */
MUST_CHECK struct err *job_summary_get(struct jobs *js, struct str id, bool per_target, struct arena *a,
                                       struct job_summary *ret);

struct job_archive_options {
        const struct bucket *from, *to;
        struct str name; /* of the shard; NUL-terminated */
        enum archive_format format;
        bool base_name; /* members are called by what follows the last slash of their object's name */
        bool bucket_name; /* …with the source bucket's name before it */
        bool append;      /* to the shard, if it exists */
        struct job_limits limits;
};
/* Makes a shard of the selected objects. Takes sel, also on error. */
MUST_CHECK struct err *job_start_archive(struct jobs *js, struct job_names *sel,
                                         const struct job_archive_options *o,
                                         char ret_id[static 40]);

/* Makes the indexes of a bucket's archives (below a prefix), where they are missing. workers: as
 * in job_limits. skip_verify: a stale or damaged index is left for the archive's next reader to replace.
 * cache: existing indexes are loaded into memory. */
MUST_CHECK struct err *job_start_index_shards(struct jobs *js, const struct bucket *b,
                                              struct str prefix, int64_t workers, bool skip_verify,
                                              bool cache, char ret_id[static 40]);
/* Counts archives and their indexes. */
MUST_CHECK struct err *job_start_shard_summary(struct jobs *js, const struct bucket *b,
                                               struct str prefix, char ret_id[static 40]);
struct job_shard_summary {
        uint64_t archives, bytes, indexed, indexed_bytes, members, stale, damaged;
};
/* What a summary has found; *ret_done: all of it. NOT_FOUND; CANCELLED; UNAVAILABLE. */
MUST_CHECK struct err *job_shard_summary_get(struct jobs *js, struct str id, struct arena *a,
                                             struct job_shard_summary *ret, bool *ret_done);

/* Keeps the rebalance that the next set of targets would bring about from starting by itself. To be
 * called before the change; off takes it back when there was no change after all. Leader. */
MUST_CHECK struct err *jobs_rebalance_skip(struct jobs *js, uint64_t next_epoch, bool off);
/* Whether a question means rebalances: by kind, or by the form of the id. */
bool job_query_means_rebalance(const struct job_query *q);
/* The id of the rebalance that the newest set of targets has brought about: "" if there is
 * nothing to move, or rebalance.enabled is false. Leader: NOT_PRIMARY. */
MUST_CHECK struct err *jobs_rebalance_of_change(struct jobs *js, char ret_id[static 40]);
/* Whether the loss or return of a disk of this node requires a rebalance that is not complete yet. */
bool jobs_disks_await_rebalance(struct jobs *js, const struct snapshot *snap);
/* Makes a resilver due here after a change of this node's mountpaths, and starts it as soon as it
 * may run, in place of one that runs. Nothing happens if this node is no target. */
MUST_CHECK struct err *jobs_resilver_of_change(struct jobs *js, const char *why);
/* Tests the disk of a mountpath, and takes it out of service if it fails (wire: fshc); a resilver
 * follows. MOUNTPATH_NOT_FOUND, BUSY: it is out already; INVALID: it is the last active one. */
MUST_CHECK struct err *jobs_check_disk(struct jobs *js, const struct snapshot *snap,
                                       const char *path, bool *ret_disabled);
/* Tests the disks that had errors of late. */
MUST_CHECK struct err *jobs_check_disks(struct jobs *js, const struct snapshot *snap);

#endif

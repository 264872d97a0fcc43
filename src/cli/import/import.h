/* cli/import/import.h: what the files of `orlop import` share (docs/migrate/importing-data.md, docs/design/recovery.md).
 *
 * The command records no progress. Each run compares the source's listing with the cluster's, and sends what differs.
 * Threads: the main thread lists the source; workers each take a range of names. */
#ifndef ORLOP_CLI_IMPORT_IMPORT_H
#define ORLOP_CLI_IMPORT_IMPORT_H

#include "cli/import/source.h"
#include "cli/import/version.h"
#include "cli/priv.h"
#include "os/thread.h"

#define IMPORT_SERVICE_MAX 262u /* a host name and a port */

/* X(name, key in JSON) */
#define IMPORT_COUNTS(X)                                                                              \
        X(LISTED, "listed") /* versions and delete markers at the source */                           \
        X(COPIED, "copied")                                                                           \
        X(BYTES, "bytes")                                                                             \
        X(UPDATED, "updated") /* tags, retention or hold */                                           \
        X(UNCHANGED, "unchanged")                                                                     \
        X(DELETED, "deleted")                                                                         \
        X(TO_DELETE, "to_delete")      /* gone at the source, but kept without --delete */            \
        X(OWN, "written_in_orlop")     /* versions in the cluster that were not imported */           \
        X(FOREIGN, "from_other_sources") /* versions in the cluster that another import brought */    \
        X(MOVING, "changed_meanwhile") /* replaced or deleted between the listing and the read */     \
        X(NO_MD5, "without_md5")       /* copied, but the ETag could not prove the data */            \
        X(COMPARED, "compared")        /* by --verify */
enum import_count {
#define X(name, key) IMPORT_##name,
        IMPORT_COUNTS(X)
#undef X
        IMPORT_COUNT_KINDS
};

enum import_list {
        IMPORT_NOT_CARRIED, /* the cluster lacks it */
        IMPORT_NOTE,        /* it was carried in another form, or deserves a look */
        IMPORT_LISTS
};

/* One run. Immutable after the start, except as noted. */
struct import {
        struct cli *cli;
        const struct cli_args *args;
        struct backends *source;
        struct str access_key, prefix;
        struct str service;   /* the source's "HOST:PORT" */
        struct buf addresses; /* the same, and those of --old-url, each with its length */
        unsigned jobs;
        bool dry_run, delete, final, verify, plaintext, allow_loss;
        bool shows_all;   /* the source hides no tags or locks from this key */
        bool minio;       /* main thread: the source has shown that it is MinIO */
        atomic_int fatal; /* the exit code of a failure that stops the run */
        atomic_uint failures_in_a_row;
        uint64_t totals[IMPORT_COUNT_KINDS]; /* main thread */
        unsigned buckets, users, roles, keys; /* main thread */
        struct mutex lock;                   /* guards the following */
        struct buf lists[IMPORT_LISTS];      /* repeated {subject, version, reason}, each with its length */
        uint64_t listed[IMPORT_LISTS];       /* also those that did not fit */
};

/* One bucket. Immutable while its workers run, except for the atomics. */
struct import_bucket {
        struct import *import;
        const char *from;
        char source[IMPORT_SERVICE_MAX + BUCKET_NAME_MAX + 2]; /* "HOST:PORT/BUCKET" */
        struct orlop_bucket to;
        bool exists; /* in the cluster; false only in a dry run */
        bool versioned, locked;
        bool searched;          /* main thread: IMPORT_FOREIGN also covers the names outside of the prefix */
        atomic_bool no_tagging; /* the source does not implement it */
        atomic_bool no_acls;    /* the source's objects have none, or they cannot be read */
        atomic_uint_fast64_t counts[IMPORT_COUNT_KINDS];
        struct buf deletes; /* deletes.c; guarded by the import's lock */
        uint64_t ndeletes, locked_deletes;
        struct cli_work work;
};

/* ---- address.c ---- */

/* Sets `service` and `addresses` from the arguments. INVALID. */
MUST_CHECK struct err *import_addresses_read(struct import *m);
/* Whether this "HOST:PORT" is the source's, or was according to --old-url. Any thread. */
bool import_is_service(const struct import *m, struct str address);
/* The same for a bucket's "HOST:PORT/BUCKET". */
bool import_is_source(const struct import_bucket *b, struct str source);

/* ---- call.c; any thread ---- */

/* The error of a call of liborlop; null for ORLOP_OK. */
struct err *import_error(enum orlop_code code, const struct orlop_error *error);
/* A request to the cluster with a JSON body, or with `body` as the value of an action. body and ret may be null. */
MUST_CHECK struct err *import_call(struct import *m, struct orlop_call call, const json_t *body, json_t **ret);

/* ---- report.c; any thread unless noted ---- */

/* Adds an entry to one of the final lists. */
void import_report(struct import *m, enum import_list list, struct str subject, struct str version, const char *format, ...) PRINTF_LIKE(5, 6);
/* Reports an object's version as not carried. Takes e. Many failures in a row that could pass stop the run. */
void import_report_version(struct import_bucket *b, struct str name, struct str id, struct err *e);
/* Prints the error and stops the run. Takes e. */
void import_fail(struct import *m, struct err *e);
/* Whether the run was stopped or interrupted. */
bool import_stopped(struct import *m);
/* Prints a bucket's counts, and adds them to the totals. Main thread. */
void import_report_bucket(struct import_bucket *b);
/* Prints the lists and the totals, and returns the exit code. Main thread. */
int import_report_end(struct import *m, int64_t elapsed_ns);

/* ---- deletes.c ---- */

/* Notes a version of the cluster that the source no longer has. Any thread. */
void import_delete_later(struct import_bucket *b, const struct import_version *have);
/* Deletes those versions, after the workers have ended. INVALID: that requires --allow-loss. */
MUST_CHECK struct err *import_deletes_run(struct import_bucket *b);

/* ---- cutover.c; main thread ---- */

/* CONFLICT: clients have changed the bucket in Orlop. */
MUST_CHECK struct err *import_cutover_check(struct import_bucket *b);
/* These enclose the run's own changes of a bucket. */
MUST_CHECK struct err *import_cutover_begin(struct import_bucket *b);
MUST_CHECK struct err *import_cutover_end(struct import_bucket *b);
/* Reads or changes the digests of a bucket, or of the users if b is null. changes and ret may be null. */
MUST_CHECK struct err *import_digests(struct import *m, const struct orlop_bucket *b, const json_t *changes, json_t **ret);
/* Adds an item to one digest, in which order does not matter. Takes the item. */
MUST_CHECK struct err *import_digest_add(json_t *digests, const char *key, json_t *item);

/* ---- minio.c; main thread ---- */

/* Whether MinIO confirms that the key may read everything. */
bool import_minio_shows_all(struct import *m);
/* Reports the objects on --minio-drives that MinIO does not list. */
MUST_CHECK struct err *import_minio_find_hidden(struct import_bucket *b);

/* ---- the steps; main thread ---- */

/* Creates the bucket, with the settings that its objects depend on. After an error its objects must not be copied. */
MUST_CHECK struct err *import_bucket_prepare(struct import_bucket *b);
/* Copies its other settings. */
void import_bucket_finish(struct import_bucket *b);
/* Copies its objects. An error means that the source could not be listed. */
MUST_CHECK struct err *import_objects(struct import_bucket *b);
/* Imports users, groups, policies and keys from MinIO's IAM export in a file, or from the source if path is null. */
MUST_CHECK struct err *import_iam(struct import *m, const char *path);

#endif

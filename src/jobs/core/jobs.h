/* jobs/core/jobs.h: the job core: kinds, identity, progress, abort, wait, history; and the same over all nodes (jobs_join).
 *
 * A job runs on a pool worker of class JOBS as a loop of bounded steps; it asks job_go_on() between steps. Where there
 * are other nodes, each target runs its part of a job under the job's id. Wire: xactions. Threads: any worker; nothing
 * here is for loops. */
#ifndef ORLOP_JOBS_CORE_JOBS_H
#define ORLOP_JOBS_CORE_JOBS_H

#include "flow/flow.h"
#include "os/pool.h"

enum job_scope { JOB_CLUSTER, JOB_BUCKET, JOB_BUCKET_OR_ALL, JOB_NODE };
/* What may run beside it. */
enum job_conflict {
        JOB_FREE,        /* everything */
        JOB_WALKS,       /* the job walks whole buckets, and does not start during a resilver */
        JOB_MOVES,       /* everything, but it moves objects */
        JOB_MOVES_ALONE, /* it moves objects, and starts beside no walk and no other of its kind */
};
/* What a change of the set of targets does to it. NOTHING is for kinds that work on their target's
 * own disks: they run without a fence. AGAIN: its parts are repeated (attempt.h). */
enum job_change { JOB_CHANGE_NOTHING, JOB_CHANGE_AGAIN };
/* How clients learn of it. */
enum job_trait {
        JOB_QUIET,    /* by questions to its targets */
        JOB_NOTIFIES, /* it appears in status and status_all, too (wire: IC) */
        JOB_DEMAND,   /* it is there as long as requests of it come */
        JOB_ASKED,    /* only its starter looks at it: it has no document */
};
struct job_work;
struct job_kind {
        const char *name, *display; /* "copy-bck", "copy-bucket" */
        enum job_scope scope;
        enum job_conflict conflict;
        enum job_change change;
        enum job_trait trait;
        const struct job_work *work; /* its functions: jobs/core/kind.h */
};
/* All kinds that the wire knows; a program has one table (jobs/table.h). */
struct job_table {
        const struct job_kind *kinds;
        unsigned n;
};
/* Finds a kind by name or display name; null if it is unknown. */
const struct job_kind *job_kind_find(const struct job_table *t, struct str name);

struct jobs;
struct job;
/* Makes the core over a node. The table must live as long. */
MUST_CHECK struct err *jobs_new(struct node *n, struct pool *p, const struct job_table *kinds,
                                struct jobs **ret);
/* The table that it was made with. */
const struct job_table *jobs_table(const struct jobs *js);
/* Aborts what runs here, waits, frees. Parts that did not end are started again by the next process of this node. */
void jobs_free(struct jobs *j);

#define JOB_USER_MAX 255
/* The prefixes of all names that a job reads and writes. All zero means every name. */
struct job_reach {
        char reads[256], writes[256]; /* a longer prefix is cut, which only widens it */
        bool dry_run;
};

/* What a job does; runs on a worker. Its error becomes the job's. `arg` is freed by `free_arg` at the end of the run.
 */
typedef struct err *job_fn(struct job *j, void *arg);
struct job_spec {
        const char *kind;
        struct bck bck, src, dst; /* empty names if none */
        /* null: generated (9 to 11 characters, optional prefix); known here: nothing happens */
        const char *id;
        bool again;               /* a known id that has ended runs again */
        uint64_t epoch;           /* see job_snap */
        struct str message;       /* the start message of a part without a document (refresh.h) */
        size_t held;              /* bytes that arg keeps in memory; of all jobs they are bounded */
        const char *id_prefix;    /* "tco-", …; null */
        job_fn *run;
        void *arg;
        void (*free_arg)(void *arg);
        uint64_t workers; /* that the client has asked for; 0: none */
        char ctlmsg[256]; /* free text shown in snapshots */
        struct str user;  /* see job_snap */
        uint64_t narrowing; /* see job_snap */
        struct job_reach reach;
};
/* Starts a job; CONFLICT when one that excludes it runs. ret_id: at least 40 bytes. On error arg is freed. */
MUST_CHECK struct err *jobs_start(struct jobs *js, const struct job_spec *spec, char ret_id[static 40]);
/* The node it works on. */
struct node *job_node(struct job *j);
/* False when it has been aborted or will be repeated: end soon. Called between bounded steps; sleeps in proportion to foreground load. */
bool job_go_on(struct job *j);
/* Adds to its counters. */
void job_progress(struct job *j, uint64_t objects, uint64_t bytes);
/* Notes an error that does not end it (continue-on-error). Takes e. */
void job_note_error(struct job *j, struct err *e);

/* A request of a demand kind was served here: counts it for the kind's record of this bucket (an empty name: none), which stays as long as requests come.
 * ret_id as in jobs_start(). */
MUST_CHECK struct err *jobs_demand(struct jobs *js, const char *kind, const char *id_prefix, const struct bck *bck, uint64_t objects, uint64_t bytes,
                                   char ret_id[static 40]);
/* CANCELLED when the record of this id has been stopped: answers that belong to it end. */
MUST_CHECK struct err *jobs_demand_check(struct jobs *js, const char *id);

struct job_snap {
        char id[40];
        const struct job_kind *kind;
        struct bck bck, src, dst;
        int64_t start_ns, end_ns; /* wall; end 0: running */
        uint64_t objects, bytes;
        uint64_t total_objects, total_bytes; /* when it will be done; 0: not known */
        uint64_t out_objects, out_bytes, in_objects, in_bytes; /* sent to and received from other targets */
        uint64_t epoch;           /* of the target set that the work was done under; 0: it does not matter */
        uint64_t workers;         /* as job_spec */
        bool aborted, idle;
        char abort_err[256], err[256], ctlmsg[256];
        char user[JOB_USER_MAX + 1]; /* who started it, if it is a job on one bucket; else empty */
        uint64_t narrowing;          /* of the grant with which they did (auth/grant.h) */
};
struct job_query {
        struct str id, kind;           /* empty: any; id may be several joined by commas */
        struct bck bck;                /* empty name: any */
        bool only_running, has_active; /* has_active: the query said show_active */
};
/* Copies matching snapshots, newest first, into an arena array. */
MUST_CHECK struct err *jobs_query(struct jobs *js, const struct job_query *q, struct arena *a, struct job_snap **ret,
                                  unsigned *ret_n);
/* Asks matching jobs to end (wire: stop). Nothing matching is fine. */
MUST_CHECK struct err *jobs_abort(struct jobs *js, const struct job_query *q, const char *why);
struct job_totals {
        const struct job_kind *kind;
        uint64_t started, running, aborted, objects, bytes;
};
/* Sums over this node's jobs since the process began, for each kind that ever ran, in the order of the table; in the
 * arena. */
MUST_CHECK struct err *jobs_totals(struct jobs *js, struct arena *a, struct job_totals **ret, unsigned *ret_n);
/* Waits for a job's end; TIMEOUT. For tests and synchronous callers. */
MUST_CHECK struct err *jobs_wait(struct jobs *js, const char *id, int64_t deadline_mono_ns, struct job_snap *ret);

/* ---- over all nodes; on a node without cluster port the same as above ---- */

struct rpc_server;
/* Makes the core one of a cluster's: adds the routes "/jobs/…", and watches the cluster's state. Once, at start, before
 * the cluster port is served. Does nothing without a cluster port. */
MUST_CHECK struct err *jobs_join(struct jobs *js, struct rpc_server *s);
/* From now on parts are run here, and jobs looked after while this node leads: once the store is open and the cluster
 * started. Until then calls of other nodes are refused (STARTING). */
MUST_CHECK struct err *jobs_begin(struct jobs *js);

struct job_target_snaps {
        char target[NODE_ID_MAX + 1];
        struct job_snap *snaps; /* newest first */
        unsigned n;
};
/* The matching snapshots of all targets in the map, in its order; in the arena. Asks them all. UNAVAILABLE when one
 * does not answer until it is out of the map. */
MUST_CHECK struct err *jobs_query_all(struct jobs *js, const struct job_query *q, struct arena *a,
                                      struct job_target_snaps **ret, unsigned *ret_n);
/* Jobs as wholes, of kinds that notify: newest first, in the arena. One is over when it is over on all targets. */
MUST_CHECK struct err *jobs_status(struct jobs *js, const struct job_query *q, struct arena *a, struct job_snap **ret,
                                   unsigned *ret_n);
/* Asks matching jobs to end, everywhere. Nothing matching is fine. Leader: NOT_PRIMARY elsewhere, when the question is
 * not about demand kinds alone. */
MUST_CHECK struct err *jobs_stop(struct jobs *js, const struct job_query *q, const char *why);

struct job_report {
        char target[NODE_ID_MAX + 1];
        struct str json; /* an array of the wire's reports, newest first */
};
/* {id: report} of what targets have told, in the order of the first that knows it; add() adds
 * that of a further target. The caller json_decref()s. */
MUST_CHECK struct err *job_reports_join(const struct job_report *list, unsigned n,
                                        void (*add)(json_t *sum, json_t *one), json_t **ret);

/* The flags of a start, with AIStore's values. */
enum job_flag {
        JOB_FLAG_ZERO_SIZE = 1,
        JOB_FLAG_LATEST = 2,
        JOB_FLAG_SYNC = 4,
        JOB_FLAG_KEEP_MISPLACED = 8,
        JOB_FLAG_REMOVE_MISPLACED = 16,
};
/* Arguments of a start by name. */
struct job_start_args {
        const struct job_kind *kind;
        const struct bucket *bucket; /* null: none */
        const struct bucket *const
                *buckets; /* all that were named, the one above too */
        unsigned nbuckets;
        struct str node; /* a target's id, or empty */
        struct str name; /* a prefix, or empty */
        uint64_t flags;  /* enum job_flag */
        bool force;
};
/* Starts a job of a kind that clients may start by its name alone. INVALID: it can not be, or a
 * bucket or a node is missing; and the errors of each kind. */
MUST_CHECK struct err *job_start_kind(struct jobs *js, const struct job_start_args *a,
                                      char ret_id[static 40]);

#endif

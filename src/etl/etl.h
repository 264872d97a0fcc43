/* etl/etl.h: transformations next to the data: bytes in, other bytes out.
 *
 * An ETL is a program, a transformer, that each target runs beside itself, shut in (warden.h). Its record is a document
 * of the cluster's state; its life on a target is the part of a job (jobs/kinds/etl.c), which calls etl_run(). Whoever
 * has bytes to be transformed calls etl_transform(): get, copies, jobs, downloads.
 * Threads: workers; calls wait for transformers, never longer than the ETL's own patience.
 * Errors of a transformer are INVALID, with its text: a client must not take them for the node's, and try again. */
#ifndef ORLOP_ETL_ETL_H
#define ORLOP_ETL_ETL_H

#include "base/digest.h"
#include "etl/launcher.h"
#include "flow/shard/spool.h"
#include "os/pool.h"

struct etls;
/* What this node lets run, by the file of --etl (docs/train/etl.md), which each start of an ETL reads again.
 * The launcher stays the caller's; it may be null if the
 * file is, too: then nothing runs here. */
MUST_CHECK struct err *etl_new(struct node *n, struct pool *p, const char *file, struct etl_launcher *l, struct etls **ret);
/* When nothing runs any more. Null is fine. */
void etl_free(struct etls *t);
/* Whether anything may run here. */
bool etl_is_on(const struct etls *t);

/* ---- transforming ---- */

#define ETL_TYPE_MAX 128u
/* How a job uses transformers. It waits for a worker until its token is stopped (os/stop.h). */
struct etl_pace {
        unsigned parallel; /* objects at a time; 0: as many as the transformer has workers */
};
/* Bytes that can be read more than once. */
struct etl_input {
        const struct bck *bck;
        struct str object; /* its name, which transformers are told */
        struct str user;   /* who wants the result; empty: only ETLs without an owner accept it */
        uint64_t size;
        struct stamp stamp; /* of the object's write, if this is all of it; else 0 */
        const struct encryption *encryption; /* of the object, and so of results that are stored; may be null */
        /* Exactly n bytes at this offset. One call at a time, from any thread. */
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        void *arg;
        const struct etl_pace *pace; /* null: a client waits for the result */
        char *ret_type; /* ETL_TYPE_MAX bytes for the content type that the last transformer gives, or ""; may be null */
};
/* The `read` of an input whose `arg` is a struct flow_spool. */
struct err *etl_spool_read(void *spool, uint64_t offset, void *p, size_t n);
/* The input for an open object. It borrows all arguments, and fills `encryption`. */
struct etl_input etl_input_of(const struct bucket *b, struct str name, struct flow_object *o, struct encryption *encryption);
/* FORBIDDEN if one of these ETLs has another owner than `user`. It refuses a request as a whole; each input is checked
 * again, because a name can pass to another owner meanwhile. */
MUST_CHECK struct err *etl_permit(struct etls *t, struct str names, struct str user);
/* Passes an input through ETLs, in order: names, separated by commas. args: a text for the first. *ret is the whole
 * result, ready to be read; the caller's. job: whose errors are noted, "" for a client's own read. JOB_NOT_FOUND: no
 * such ETL runs; INVALID: it failed; NOT_FOUND: it has dropped the object; OVERLOAD: no worker was free for a client. */
MUST_CHECK struct err *etl_transform(struct etls *t, struct str names, struct str args, const struct etl_input *in, const char *job,
                                     struct flow_spool **ret, uint64_t *ret_size);
/* One of several. */
struct etl_object {
        struct etl_input in;
        struct flow_spool *out; /* the caller's */
        uint64_t size;
        struct err *err;        /* the caller's; not null from the start: it is passed over */
};
#define ETL_AT_ONCE 32u
/* How many small objects are best given at once: 1 to ETL_AT_ONCE. */
unsigned etl_at_once(struct etls *t, struct str names);
/* The same as etl_transform() for up to ETL_AT_ONCE, of one client's read. */
void etl_transform_some(struct etls *t, struct str names, struct str args, struct etl_object *list, unsigned n);
/* Adds to `identity` what these ETLs compute with these arguments, and counts their workers here. JOB_NOT_FOUND;
 * INVALID: the arguments would have no effect. */
MUST_CHECK struct err *etl_describe(struct etls *t, struct str names, struct str args, const struct etl_pace *pace,
                                    struct digest *identity, unsigned *ret_workers);
/* Finishes a digest, and returns its first 64 bits. */
uint64_t etl_digest_number(struct digest *d);

/* ---- records ---- */

#define ETL_NAME_MAX 32u
/* An ETL as the cluster knows it. */
struct etl_record {
        struct str name, job; /* job: the id of the newest one that runs it */
        struct str message;   /* as the client has sent it */
        struct str owner;     /* the user who defined it; empty: an administrator did */
        struct str definition; /* random, and new whenever the ETL is defined; empty if that was below feature level 14 */
        bool stopped;         /* on purpose */
        int64_t results_id;   /* of the bucket that caches its results; 0: none, or an earlier release started it */
};
/* Whether this node would run r->message: MALFORMED, INVALID, FORBIDDEN, UNSUPPORTED. Sets r->name, which is borrowed from the
 * arena, and r->results_id. */
MUST_CHECK struct err *etl_check(struct etls *t, struct etl_record *r, struct arena *a, int64_t *ret_patience_ns);
/* Texts in the arena. JOB_NOT_FOUND: "etl job N does not exist". */
MUST_CHECK struct err *etl_record_get(struct etls *t, struct str name, struct arena *a, struct etl_record *ret);
MUST_CHECK struct err *etl_record_put(struct etls *t, const struct etl_record *r);
/* As etl_record_put(), unless an ETL has this name: EXISTS. */
MUST_CHECK struct err *etl_record_add(struct etls *t, const struct etl_record *r);
MUST_CHECK struct err *etl_record_remove(struct etls *t, struct str name);
MUST_CHECK struct err *etl_record_list(struct etls *t, struct arena *a, struct etl_record **ret, unsigned *ret_n);

/* ---- its life here ---- */

/* Runs an ETL until the thread's token is stopped (os/stop.h), and replaces a transformer that
 * exits. It fails, with the transformer's last output, if that cannot start or ends its own sandbox. */
MUST_CHECK struct err *etl_run(struct etls *t, const struct etl_record *r);
/* Writes what there is to tell of it as members of an object: "ready", "cpu", "mem", "obj_count", "in_bytes",
 * "out_bytes"; with job not null the latest "errors" of that job ("*": of all), with log "log" (base64). Nothing runs: nothing. */
void etl_tell(struct etls *t, struct str name, const char *job, bool log, struct json_w *w);

#endif

/* cli/bench/bench.h: `orlop bench`, which measures a running cluster as an ordinary client.
 *
 * A run writes three sets of objects below a random prefix, reads them back, and deletes them.
 * The main thread runs one test at a time, and the test's workers have ended when it returns.
 * Functions that return an exit code have printed their failure. */
#ifndef ORLOP_CLI_BENCH_H
#define ORLOP_CLI_BENCH_H

#include "cli/priv.h"

/* ---- data.c: object data that can be generated and checked at any offset ---- */

#define BENCH_BLOCK ((size_t)4096)
#define BENCH_POOL ((size_t)1 << 20)

/* Random bytes from which the objects are cut. Immutable once it is filled. */
struct bench_pool {
        unsigned char bytes[BENCH_POOL + BENCH_BLOCK];
};
/* A position in the data of one object. Different keys give different data. */
struct bench_cursor {
        const struct bench_pool *pool;
        uint64_t key, offset;
};
/* Writes the next n bytes, and advances. */
void bench_data_fill(struct bench_cursor *at, void *p, size_t n);
/* Advances over the bytes that are as they were written. False: it stopped at a wrong byte. */
bool bench_data_check(struct bench_cursor *at, const void *p, size_t n);

/* ---- a run ---- */

/* A run's folder is named by this word and a random ID. */
#define BENCH_FOLDER "orlop-bench-"
#define BENCH_ID_LENGTH 12

enum bench_kind { BENCH_SMALL, BENCH_LARGE, BENCH_CHECKPOINT, BENCH_KINDS };

/* An object that a read-only run has found. */
struct bench_object {
        char *name;
        uint64_t size;
};

/* Pieces of equal size: objects, or the parts of the checkpoint. */
struct bench_set {
        struct bench_object
                *existing;         /* of a read-only run: its pieces, of at most `size`; owned */
        uint64_t size;             /* of a piece */
        uint64_t planned;          /* pieces; 0: the set's tests are skipped */
        uint64_t begun;            /* the pieces below this number may exist */
        unsigned jobs, write_jobs; /* requests at a time; writes get fewer if room is short */
};

/* The space that a run may take (room.c). Amounts are bytes before redundancy. */
struct bench_room {
        bool limited;      /* the cluster has named a figure; otherwise no write is held back */
        bool complete;     /* all targets have reported */
        uint64_t at_start; /* the bytes that fitted below space.highwm and the quotas */
        uint64_t objects;  /* that the quotas allowed; UINT64_MAX: any number */
        uint64_t window;   /* may be written between two checks, and may be in flight */
        /* The main thread's: */
        uint64_t limit; /* of `taken`, by the last check */
        uint64_t finished_at_check;
        int64_t checked_ns;
        /* Atomic: the writes that were begun, are complete, and may begin without a new check. */
        _Atomic uint64_t taken, finished, allowed;
        atomic_bool used_up; /* no further write of this test begins */
};

#define BENCH_ENDPOINTS_MAX 64

struct bench {
        struct cli *cli;
        const struct cli_args *args;
        struct cli_uri at;                /* the run's own prefix */
        char uri[ORLOP_OBJECT_MAX + 256]; /* the same as text */
        size_t folder_n; /* how much of at.object is the folder that the user named */
        char redundancy[16];
        int64_t time_ns;  /* of a test */
        int64_t start_ns; /* wall time of the first test; 0: each test follows the last at once */
        uint64_t memory;  /* of all targets; 0 if the user cannot see it */
        uint64_t size;    /* of --size, or less after a cut */
        bool cut;         /* the plan was reduced to the room */
        bool read_only;
        bool uses_s3, other_store; /* another store gets no request of the native API */
        struct bench_s3 *s3;       /* s3.h; null for the native API */
        bool upload_left; /* an upload was begun, and neither its end nor its abort is confirmed */
        bool unhealthy;   /* a node or disk was down during the run */
        /* One for each endpoint; the first is the command's own. Requests take them in turn. */
        struct orlop *handles[BENCH_ENDPOINTS_MAX];
        unsigned handle_count;
        struct bench_room room;
        struct bench_set sets[BENCH_KINDS];
        struct bench_pool pool;
};

enum bench_action {
        BENCH_WRITE,  /* until the set is complete or the time is up */
        BENCH_READ,   /* each piece once */
        BENCH_REPEAT, /* each piece once, and then again until the time is up */
        BENCH_BATCH,  /* the same, in batches */
        BENCH_DELETE, /* also after an interruption */
};

struct bench_test {
        const char *name;
        enum bench_kind kind;
        enum bench_action action;
};

struct bench_result {
        uint64_t requests, objects, bytes;
        uint64_t retries; /* attempts that liborlop repeated; the figures above exclude them */
        int64_t start_ns; /* wall time */
        int64_t elapsed_ns, p50_ns, p99_ns;
        double cores;        /* that this process used */
        bool client_limited; /* it used nearly all cores that its workers could */
        bool host_busy;      /* this host had nearly no idle CPU time, whoever used it */
        bool out_of_room;    /* the test stopped writing, because half of the room was used */
        int from_disks_pct;  /* of the test's bytes; -1: not known */
        json_t *outliers;    /* of bench_outliers(); owned; null: not known */
};

/* ---- load.c ---- */

/* Runs one test. It stops at the first failure. */
int bench_load(struct bench *b, const struct bench_test *test, struct bench_result *ret);

/* ---- room.c: runs leave half of the room below space.highwm and the quotas ---- */

/* Asks the cluster for the room, and warns if it is not known. */
void bench_room_measure(struct bench *b);
/* Lets further writes of this size begin, and asks the cluster again when that is due. The main
 * thread calls it often during a test that writes. */
void bench_room_renew(struct bench *b, uint64_t size);
/* Takes the room for one write. False: try again, unless `used_up` is set. Any thread. */
bool bench_room_take(struct bench_room *r, uint64_t size);
/* Follows that write, whatever its result. Any thread. */
void bench_room_finish(struct bench_room *r, uint64_t size);

/* ---- survey.c: what a run asks the cluster besides its tests ---- */

/* Refuses a bucket in which the run could not remove all that it writes, and notes the bucket's
 * redundancy and the targets' memory. A read-only run is refused only in a cloud bucket. */
int bench_survey(struct bench *b);
/* Whether a listing shows that the run's prefix is empty. It prints nothing. */
bool bench_is_clean(const struct bench *b);

/* ---- nodes.c: the nodes' own figures, if the user may view the cluster ---- */

/* Returns the health report with the nodes' counters, or null. It warns once if the cluster is not
 * healthy. The caller json_decref()s. */
json_t *bench_nodes_read(struct bench *b);
/* Completes a test's result from the reports before and after it, which may be null. */
void bench_nodes_judge(const json_t *before, const json_t *after, const struct bench_test *test,
                       struct bench_result *r);

/* ---- outliers.c ---- */

/* Compares the members "nodes" of two such reports, and returns the nodes and disks that were much
 * slower than the others: [{node, address, disk, what, ms, median_ms}]. Pure. */
json_t *bench_outliers(const json_t *before, const json_t *after);
/* The counters of the node with this ID in such a list, or null. */
const json_t *bench_counters_of(const json_t *nodes, const char *id);

/* ---- existing.c: the objects of a read-only run ---- */

/* Lists the first objects below b->at, up to b->size bytes. The small set gets those that are read
 * in batches, and the large set those that are read one by one. */
int bench_existing_find(struct bench *b);
/* Frees the lists of objects. */
void bench_existing_free(struct bench *b);

/* ---- bystanders.c ---- */

/* Warns if the test objects could reach other people's jobs or webhooks. On a terminal, it then
 * asks whether to go on. */
int bench_check_bystanders(const struct bench *b);

/* ---- report.c ---- */

/* The names of the tests that each closing note applies to. */
struct bench_notes {
        struct buf client_limited, host_busy, fits_memory, retried, out_of_room, from_disks;
};
/* Says how much the run will write, and where. */
void bench_report_plan(const struct bench *b);
/* Prints the heads of the table's columns. */
void bench_report_heads(const struct bench *b);
/* Prints one result, and adds its test to the notes that apply. */
void bench_report_result(const struct bench *b, const struct bench_test *test,
                         const struct bench_result *r, struct bench_notes *notes);
/* Prints the notes. */
void bench_report_notes(const struct bench *b, struct bench_notes *notes);

/* ---- command.c ---- */

/* "orlop bench". */
int cli__run_bench(struct cli *c, const struct cli_args *a);

#endif

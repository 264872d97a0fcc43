/* cli/priv.h: what the files of the command share. */
#ifndef ORLOP_CLI_PRIV_H
#define ORLOP_CLI_PRIV_H

#include <stdatomic.h>
#include <stdio.h>

#include "base/json.h"
#include "cli/args.h"
#include "cli/filter.h"
#include "cli/terminal.h"
#include "client/orlop.h"

enum cli_exit {
        CLI_OK = 0,
        CLI_FAILED = 1,
        CLI_USAGE = 2,
        CLI_NOT_FOUND = 3,
        CLI_PARTIAL = 4,
        CLI_CONNECTION = 5,
        CLI_INTERRUPTED = 130,
};

/* One run of the program. Immutable once the command runs. */
struct cli {
        struct orlop *h; /* null for offline commands */
        const char *program; /* argv[0] */
        const char *command; /* the name of the running command, for error messages */
        bool json, quiet, tty_out, tty_err;
        bool dry; /* --dry-run */
        const char *etl, *etl_args; /* --etl and --etl-args of reads; may be null */
        struct cli_filter filter;
};

/* ---- out.c, fail.c: what the user reads ---- */

/* One line on stderr, "orlop: …". Any thread. */
void cli__error(const char *fmt, ...) PRINTF_LIKE(1, 2);
/* A failed call: says what was being done; adds what to do about it. Returns the exit code. */
int cli__fail(const struct orlop_error *e, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Whether the user's list of buckets has this name. A user with one folder is refused the bucket's properties. */
bool cli__sees_bucket(const struct cli *c, struct orlop_bucket b);
/* Whether a call has failed since its bucket does not exist. Any thread. */
bool cli__bucket_missing(void);
/* Says then, once, which one may have been meant. */
void cli__hint_bucket(const struct cli *c);
/* Sets whether the endpoint comes from a profile, for the hint after a failed connection. Before other threads start. */
void cli__hint_for_profile(bool in_use);
/* A local error; frees it. Returns the exit code. */
int cli__fail_err(struct err *e);
/* A mistake in the command line; frees it. Returns CLI_USAGE. */
int cli__usage(const struct cli_args *a, struct err *e);
/* Exit code of a failed call. */
int cli__exit_code(enum orlop_code code);
/* What has happened to something: "ais://b created" for people, {"name": …, "done": …} for programs. */
void cli__done(const struct cli *c, const char *name, const char *done);
/* As cli__done(), where `done` does not make a sentence: people see "NAME: TEXT". */
void cli__done_as(const struct cli *c, const char *name, const char *done, const char *text);
/* One step of a dry run: "copy A to B", or without `from`, "remove B". Any thread. */
void cli__would(const struct cli *c, const char *action, const char *from, const char *to);
/* Text for people, on stdout, unless --json or --quiet. */
void cli__say(const struct cli *c, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Starts a JSON object of one line (or indented for a terminal); ends and prints it. */
void cli__json_begin(const struct cli *c, struct json_w *w, struct buf *b);
/* See cli__json_begin. Frees b. */
void cli__json_end(struct json_w *w);
/* A value as it is, on a line of its own. */
void cli__json_line(const json_t *j);
/* Prints a JSON text: as it is with --json, else as "path.to.key  value" lines of those whose path starts with `section` (null: all). */
int cli__print_json(const struct cli *c, const char *json, const char *section);
/* Flushes stdout; CLI_FAILED with a message when it could not be written (a reader that went away is silent). */
int cli__flush(int code);
/* "1,234,567". buf of 32; returns buf. */
const char *cli__count(uint64_t n, char buf[static 32]);
/* "12.3 MiB". buf of 32; returns buf. */
const char *cli__bytes(uint64_t n, char buf[static 32]);
/* "1.23 ms", "4.5 s". buf of 32; returns buf. */
const char *cli__elapsed(int64_t ns, char buf[static 32]);
/* A text of an object; "" if there is none. */
const char *cli__field(const json_t *j, const char *key);
/* A number of an object, whether it is written as one or as a text (wire: both); 0 if there is none. */
uint64_t cli__number(const json_t *j, const char *key);
/* The one form of dates, "2026-11-23T06:00:54Z"; "-" for 0. buf of 32; returns buf. */
const char *cli__when(int64_t wall_ns, char buf[static 32]);
/* A date of that form in seconds; 0 if it is none. */
int64_t cli__when_s(const char *text);
/* Asks a yes/no question on the terminal; false when stdin is none. */
bool cli__confirm(const char *question);

/* ---- interrupt.c ---- */

/* First Ctrl-C or SIGTERM sets a flag, the second ends the process; SIGPIPE is ignored. */
void cli__signals(void);
/* For a command that has to clean up: SIGHUP also sets the flag, and a signal that is repeated at once counts as one. */
void cli__signals_with_cleanup(void);
/* cli__interrupted() as the `cancelled` of a backoff. */
bool cli__cancels_pause(void *unused);
/* Whether the flag is set. Any thread. */
bool cli__interrupted(void);

/* ---- uris ---- */

struct cli_uri {
        struct orlop_bucket bucket;
        char object[ORLOP_OBJECT_MAX + 1]; /* or prefix, or "" */
};
/* As orlop_uri_parse, but refuses an empty bucket. Prints what is wrong; returns 0 or CLI_USAGE. */
int cli__uri(const char *text, struct cli_uri *ret);
/* As above, and refuses what the flag says: an object is needed, or none is allowed. */
int cli__uri_object(const char *text, struct cli_uri *ret);
/* See cli__uri_object. */
int cli__uri_bucket(const char *text, struct cli_uri *ret);
/* Whether both name one bucket. */
bool cli__same_bucket(const struct orlop_bucket *a, const struct orlop_bucket *b);

/* ---- latency.c: durations of operations ---- */

#define CLI_LATENCY_SLOTS (64 * 16)
/* Counts per logarithmic slot, 16 to the octave: percentiles within 6 %. Atomic. */
struct cli_latency {
        atomic_uint_fast64_t slot[CLI_LATENCY_SLOTS];
};
/* Adds one. Any thread. */
void cli__latency_add(struct cli_latency *l, int64_t ns);
/* The p-th percentile (0 to 100) in ns; 0 when empty. */
int64_t cli__latency_pct(const struct cli_latency *l, double pct);

/* ---- progress.c ---- */

/* Counters of a transfer; atomic. */
struct cli_progress {
        atomic_uint_fast64_t done, total, failed, bytes, bytes_total;
        atomic_bool scanning; /* totals still grow */
        int64_t start_ns;     /* set before threads start */
        bool shown, drawn, tty;
        int64_t last_ns;      /* main thread */
        uint64_t last_bytes;
        double rate;
};
struct cli_progress_view {
        uint64_t done, total, failed, bytes, bytes_total;
        bool scanning;
        double rate; /* bytes/s */
};
/* One line of at most width-1 columns for the numbers. Pure. */
void cli__progress_text(const struct cli_progress_view *v, unsigned width, char *buf, size_t size);
/* Shown on a terminal, or when asked for. */
void cli__progress_init(const struct cli *c, const struct cli_args *a, struct cli_progress *p);
/* Draws if it is time to. Main thread. */
void cli__progress_tick(struct cli_progress *p);
/* Clears the line. Main thread. */
void cli__progress_end(struct cli_progress *p);

/* ---- work.c: many operations by N threads ---- */

struct cli_work;
struct cli_item;
/* Handles one item; returns an exit code. It has printed what went wrong. Any worker. */
typedef int cli_work_fn(struct cli_work *w, struct cli_item *item);
struct cli_item {
        struct cli_item *next;
        cli_work_fn *fn; /* null: that of the work */
        char *from, *to; /* heap; either may be null */
        uint64_t size;
        int64_t offset;
        unsigned number; /* of a part */
        void *shared;    /* what the parts of one file share */
};
struct cli_work {
        const struct cli *cli;
        cli_work_fn *fn;
        void *arg;
        struct cli_progress progress;
        struct cli_latency latency;
        atomic_int worst; /* exit code of the first failure */
        _Atomic uint64_t incomplete; /* of the failures, the objects that were copied without their tags or lock */
        struct cli_pool *pool;
        bool durable; /* downloaded files are synced, because their source is deleted next */
};
/* Starts `threads` workers. */
MUST_CHECK struct err *cli__work_start(struct cli_work *w, const struct cli *c, const struct cli_args *a, unsigned threads, cli_work_fn *fn,
                                       void *arg);
/* Hands over a copy of the item's values (from and to are duplicated); waits while the queue is full. False when interrupted or out of memory. */
bool cli__work_add(struct cli_work *w, const struct cli_item *item);
/* The same, but the item is taken next, and the call never waits. Any thread. False: out of memory. */
bool cli__work_add_first(struct cli_work *w, const struct cli_item *item);
/* Waits until no item is queued or in progress. */
void cli__work_wait(struct cli_work *w);
/* Waits for all, ends the threads, clears the progress line. Returns the exit code of the whole. */
int cli__work_finish(struct cli_work *w);
/* Counts one finished operation. Any worker. */
void cli__work_done(struct cli_work *w, bool ok, int64_t start_ns);
/* Counts an operation that was refused before it was queued. */
void cli__work_refused(struct cli_work *w);
/* Prints the closing summary ("put", …), as text or JSON. */
void cli__work_summary(struct cli_work *w, const char *verb);
/* --jobs, 1 to 256, default 16. */
MUST_CHECK struct err *cli__jobs(const struct cli_args *a, unsigned *ret);

/* ---- tree.c: local files ---- */

/* The symbolic links to directories that a walk follows. Links to files are always followed. */
enum cli_links {
        CLI_LINKS_NONE,   /* each link counts as a failure */
        CLI_LINKS_INSIDE, /* links that leave the root count as failures */
        CLI_LINKS_SKIP,   /* links that leave the root are left out */
        CLI_LINKS_ALL,
};
struct cli_walk {
        enum cli_links links;
        const struct cli_filter *filter;
        /* Gets each regular file, in order of names. `below` is its path below the root. False stops the walk. */
        bool (*file)(void *arg, const char *path, const char *below, uint64_t size);
        void (*skipped)(void *arg, const char *below); /* gets each path that was reported as skipped; may be null */
        void *arg;
};
/* The choice of --follow-links and --skip-links. */
enum cli_links cli__links_of(const struct cli_args *a);
/* Before an upload: refuses a link to a directory outside of the source, unless an option says what to do with it.
 * Returns an exit code. */
int cli__check_links(const struct cli *c, const struct cli_args *a, const char *source);
/* Walks a directory. What is left out is reported; what cannot be read is counted in *ret_skipped. */
MUST_CHECK struct err *cli__tree_walk(const char *root, const struct cli_walk *how, unsigned *ret_skipped);
/* The absolute path at which a file would be created, with the links in its directories resolved. Heap.
 * Null, with errno, if a directory is a broken link or cannot be searched. */
char *cli__real_place(const char *path);
/* Whether the path is a directory. */
bool cli__is_dir(const char *path);
/* The part after the last slash. */
const char *cli__basename(const char *path);
/* "a" + "/" + "b", heap; exactly one slash in between unless a is empty. */
char *cli__join(const char *a, const char *b);
/* Whether a name leads to something below a directory, and not out of it. */
bool cli__is_below(const char *below);
/* The relative path that a file system makes of this name: without leading or repeated slashes. Heap; null without memory. */
char *cli__file_name(const char *below);
/* Makes all directories above the file. */
MUST_CHECK struct err *cli__make_parents(const char *path);

/* ---- transfer.c: one object up or down ---- */

struct cli_put_how {
        const char *cksum;        /* type by name, or null: what the server keeps */
        const char *const *custom;
        const char *content_type; /* null: by the extension */
        uint64_t part_size, part_above;
};
/* Reads the options of put and cp. The result points into the arena. ERR_INVALID. */
MUST_CHECK struct err *cli__put_how(const struct cli_args *a, struct arena *arena, struct cli_put_how *ret);
/* Adds the metadata of --content-type and --custom, if there is any, to an existing object. Prints failures. */
int cli__put_metadata(const struct cli *c, const struct cli_put_how *how, const struct orlop_bucket *b, const char *object);
/* Sends one local file and checks what was stored. Prints failures. */
int cli__put_file(struct cli_work *w, const struct cli_put_how *how, const char *path, const struct orlop_bucket *b, const char *object);
/* Sends stdin. */
int cli__put_stdin(struct cli_work *w, const struct cli_put_how *how, const struct orlop_bucket *b, const char *object);
/* Queues a file in parts, sent by all workers. */
int cli__put_parts(struct cli_work *w, const struct cli_put_how *how, const char *path, uint64_t size, const struct orlop_bucket *b,
                   const char *object);
/* Sends one of those parts. */
int cli__put_part(struct cli_work *w, struct cli_item *item);
/* Stores an object in a file, through a temporary name. Prints failures. `o` may be null. */
int cli__get_file(struct cli_work *w, const struct orlop_get_options *o, const struct orlop_bucket *b, const char *object, const char *path);
/* Adds --etl and --etl-args to the query of a read. */
void cli__etl_query(const struct cli *c, struct buf *query);
struct cli_fetched;
/* Writes an object to stdout. `fetched` (ahead.h) is its response if it was read ahead, and otherwise null. */
int cli__get_stdout(struct cli_work *w, const struct orlop_get_options *o, const struct orlop_bucket *b, const char *object,
                    const struct cli_fetched *fetched);

/* ---- whole transfers, shared by put, get, cp, mv ---- */

/* Copies an object inside the cluster, and prints what fails. CLI_PARTIAL: the copy lacks the source's tags or lock.
 * `bytes` keeps its value unless the server reports a size. */
int cli__copy_object(struct cli_work *w, const struct orlop_bucket *from, const char *from_object, const struct orlop_bucket *to,
                     const char *to_object, uint64_t *bytes);

/* ---- local.c ---- */

/* The daemon's program: that which lies beside this one, else "orlopd" for the search path. Heap. */
char *cli__daemon_path(void);
/* The path of a program in the directory of this one, or else its name, for a search in PATH. Heap. */
char *cli__program_path(const char *program);

/* ---- generated texts ---- */

/* The everyday commands and the groups, on one screen. */
void cli__help_overview(FILE *f);
/* All commands, or those of a group. */
void cli__help_all(FILE *f, const char *group);
/* Page of one command. */
void cli__help_command(FILE *f, const struct cli_command *c);
/* Prints what may stand in place of the last word. */
int cli__complete(int argc, char **argv);
/* Completion script for "bash", "zsh" or "fish"; false for another shell. */
bool cli__completion(FILE *f, const char *shell);
/* orlop.1 in mdoc-free man macros. */
void cli__man(FILE *f);

/* ---- calls of the interface used by several commands ---- */

/* GET path?query, answer parsed. Prints failures; returns an exit code. Caller json_decref()s. */
int cli__get_json(struct cli *c, const char *path, const char *query, const char *node, const char *body, json_t **ret);
/* As cli__get_json, but says nothing when the answer is "not found". */
int cli__find_json(struct cli *c, const char *path, const char *query, const char *node, const char *body, json_t **ret);
/* Any call with an envelope {"action","name","value"}; value is JSON text or null. The answer's text is heap. */
int cli__act(struct cli *c, const char *method, const char *path, const char *query, const char *node, const char *action, const char *name,
             const char *value, char **ret_text);
/* The only target, or the one named by --node. Prints; returns an exit code. */
int cli__target(struct cli *c, const struct cli_args *a, char ret[static 64]);
/* Says that a job was started, and waits for it with --wait. */
int cli__job_started(struct cli *c, const struct cli_args *a, const char *what, const char *id);

/* A job: the parts that nodes have of it, summed up. */
struct cli_job {
        char user[256]; /* the user who started it; may be empty */
        char id[64], kind[32], bucket[200], err[256];
        unsigned parts, running, idle, counted; /* counted: parts whose total is known */
        int64_t start_s, end_s;
        uint64_t objects, bytes, total_objects;
        bool aborted, is_minimum; /* is_minimum: it may have done more than `objects` */
};
/* "running", "finished", … */
const char *cli__job_state(const struct cli_job *j);
/* "1,234 of 20,000 objects, 1.2 GiB, 410 MiB/s, about 12.0 s left". Pure. */
void cli__job_text(const struct cli_job *j, int64_t now_s, char *buf, size_t size);
/* The snapshots of a job, or, with an empty id, of those that the options ask for. Prints failures. */
int cli__job_query(struct cli *c, const struct cli_args *a, const char *id, json_t **ret);
/* Prints why no target reports a job. Returns an exit code, which is never CLI_OK. */
int cli__job_missing(struct cli *c, const char *id);
/* Waits for a job's end while it shows how far it is; 0: for ever. Prints failures: "what: …". */
int cli__job_wait(struct cli *c, const struct cli_args *a, const char *id, int64_t timeout_ns, const char *what);

/* Says until when a bucket that was just removed can be had back, if it can. */
void cli__say_kept(struct cli *c, const char *uri);
/* "ais://name" of a bucket in JSON. */
const char *cli__json_uri(const json_t *bucket, char buf[static 256]);
/* A bucket as JSON. */
void cli__write_bucket(struct json_w *w, const char *key, const struct orlop_bucket *b);
/* What a path of Orlop's own says; null when the server does not know it. Caller json_decref()s. */
json_t *cli__own_json(struct cli *c, const char *path);
/* What /v1/orlop/cluster says: members and placements; null when the server does not know it. Caller json_decref()s. */
json_t *cli__cluster_state(struct cli *c);
/* If `id` names a whole node, the ID of its target, or else of its proxy. Otherwise null. The caller frees it. */
char *cli__role_of_node(struct cli *c, const char *id);
/* Names of the targets that may still hold what is not theirs any more, each once: "a, b"; and how many. state may be null. */
void cli__cluster_pending(const json_t *state, struct buf *names, unsigned *ret_n);

/* The health report without buckets; null when the server has none. The caller json_decref()s, here and below. */
json_t *cli__health_of_nodes(struct cli *c);
/* Waits until all targets that are up have completed their rebalance. Returns an exit code. */
int cli__wait_rebalance(struct cli *c, const struct cli_args *a);
/* Prints what keeps a rebalance or a decommission from completing, and returns those texts; null when it is not known. */
json_t *cli__health_blockers(struct cli *c);
/* The part "repair" of the health report, or null if the report is unavailable. The caller owns the result. */
json_t *cli__health_repair(struct cli *c);
/* Prints which objects are unavailable without a node, and returns the report's rows of their buckets; null when it is not known. */
json_t *cli__health_loss(struct cli *c, const char *node);

/* The rules that --bucket NAME=ACCESS and --all ACCESS ask for, as a role or a token has them. INVALID. */
MUST_CHECK struct err *cli__write_rules(const struct cli_args *a, const char *cluster, struct json_w *w);
/* The UUID that --cluster names, or that of the cluster that is asked. Prints failures. */
int cli__find_cluster(struct cli *c, const struct cli_args *a, char ret[static 33]);
/* The password of --password-file, else one that is typed at the terminal; the caller wipes it. Prints failures. */
int cli__password(const struct cli_args *a, struct buf *ret);

/* ---- commands ---- */

/* Has the command line parsed by the table of command.c. */
void cli__table_use(void);

int cli__run_backup(struct cli *c, const struct cli_args *a);
int cli__run_backup_ls(struct cli *c, const struct cli_args *a);
int cli__run_backup_check(struct cli *c, const struct cli_args *a);
int cli__run_backup_forget(struct cli *c, const struct cli_args *a);
int cli__run_restore(struct cli *c, const struct cli_args *a);
int cli__run_import(struct cli *c, const struct cli_args *a);
int cli__run_ls(struct cli *c, const struct cli_args *a);
int cli__run_put(struct cli *c, const struct cli_args *a);
int cli__run_get(struct cli *c, const struct cli_args *a);
int cli__run_cat(struct cli *c, const struct cli_args *a);
int cli__run_get_batch(struct cli *c, const struct cli_args *a);
int cli__run_rm(struct cli *c, const struct cli_args *a);
int cli__run_cp(struct cli *c, const struct cli_args *a);
int cli__run_sync(struct cli *c, const struct cli_args *a);
int cli__run_uploads_ls(struct cli *c, const struct cli_args *a);
int cli__run_uploads_rm(struct cli *c, const struct cli_args *a);
int cli__run_du(struct cli *c, const struct cli_args *a);
int cli__run_find(struct cli *c, const struct cli_args *a);
int cli__run_share(struct cli *c, const struct cli_args *a);
int cli__run_shard_create(struct cli *c, const struct cli_args *a);
int cli__run_shard_ls(struct cli *c, const struct cli_args *a);
int cli__run_mv(struct cli *c, const struct cli_args *a);
int cli__run_head(struct cli *c, const struct cli_args *a);
int cli__run_append(struct cli *c, const struct cli_args *a);
int cli__run_promote(struct cli *c, const struct cli_args *a);
int cli__run_bucket_create(struct cli *c, const struct cli_args *a);
int cli__run_bucket_rm(struct cli *c, const struct cli_args *a);
int cli__run_bucket_removed(struct cli *c, const struct cli_args *a);
int cli__run_bucket_restore(struct cli *c, const struct cli_args *a);
int cli__run_bucket_purge(struct cli *c, const struct cli_args *a);
int cli__run_bucket_mv(struct cli *c, const struct cli_args *a);
int cli__run_bucket_cp(struct cli *c, const struct cli_args *a);
int cli__run_bucket_ls(struct cli *c, const struct cli_args *a);
int cli__run_bucket_head(struct cli *c, const struct cli_args *a);
int cli__run_props_show(struct cli *c, const struct cli_args *a);
int cli__run_props_set(struct cli *c, const struct cli_args *a);
int cli__run_props_reset(struct cli *c, const struct cli_args *a);
int cli__run_settings_show(struct cli *c, const struct cli_args *a);
int cli__run_settings_set(struct cli *c, const struct cli_args *a);
int cli__run_settings_rm(struct cli *c, const struct cli_args *a);
int cli__run_tags_show(struct cli *c, const struct cli_args *a);
int cli__run_tags_set(struct cli *c, const struct cli_args *a);
int cli__run_tags_rm(struct cli *c, const struct cli_args *a);
int cli__run_retention_show(struct cli *c, const struct cli_args *a);
int cli__run_retention_set(struct cli *c, const struct cli_args *a);
int cli__run_retention_rm(struct cli *c, const struct cli_args *a);
int cli__run_hold_show(struct cli *c, const struct cli_args *a);
int cli__run_hold_set(struct cli *c, const struct cli_args *a);
int cli__run_hold_rm(struct cli *c, const struct cli_args *a);
/* "orlop acl show", "set" and "rm". */
int cli__run_acl_show(struct cli *c, const struct cli_args *a);
int cli__run_acl_set(struct cli *c, const struct cli_args *a);
int cli__run_acl_rm(struct cli *c, const struct cli_args *a);
int cli__run_versions_ls(struct cli *c, const struct cli_args *a);
int cli__run_versions_cat(struct cli *c, const struct cli_args *a);
int cli__run_versions_restore(struct cli *c, const struct cli_args *a);
int cli__run_versions_rm(struct cli *c, const struct cli_args *a);
int cli__run_quota_set(struct cli *c, const struct cli_args *a);
int cli__run_quota_rm(struct cli *c, const struct cli_args *a);
int cli__run_quota_ls(struct cli *c, const struct cli_args *a);
int cli__run_status(struct cli *c, const struct cli_args *a);
int cli__run_health(struct cli *c, const struct cli_args *a);
int cli__run_top(struct cli *c, const struct cli_args *a);
/* See cli__run_top. */
int cli__run_fetch(struct cli *c, const struct cli_args *a);
int cli__run_prefetch(struct cli *c, const struct cli_args *a);
int cli__run_evict(struct cli *c, const struct cli_args *a);
int cli__run_config_show(struct cli *c, const struct cli_args *a);
int cli__run_config_set(struct cli *c, const struct cli_args *a);
int cli__run_config_reset(struct cli *c, const struct cli_args *a);
int cli__run_mountpath_ls(struct cli *c, const struct cli_args *a);
int cli__run_mountpath_change(struct cli *c, const struct cli_args *a);
int cli__run_job_ls(struct cli *c, const struct cli_args *a);
int cli__run_job_show(struct cli *c, const struct cli_args *a);
int cli__run_job_wait(struct cli *c, const struct cli_args *a);
int cli__run_job_stop(struct cli *c, const struct cli_args *a);
int cli__run_job_start(struct cli *c, const struct cli_args *a);
int cli__run_cluster_show(struct cli *c, const struct cli_args *a);
int cli__run_cluster_nodes(struct cli *c, const struct cli_args *a);
int cli__run_token(struct cli *c, const struct cli_args *a);
int cli__run_token_make(struct cli *c, const struct cli_args *a);
int cli__run_token_show(struct cli *c, const struct cli_args *a);
int cli__run_token_revoke(struct cli *c, const struct cli_args *a);
int cli__run_etl_add(struct cli *c, const struct cli_args *a);
int cli__run_etl_list(struct cli *c, const struct cli_args *a);
int cli__run_etl_show(struct cli *c, const struct cli_args *a);
int cli__run_etl_logs(struct cli *c, const struct cli_args *a);
int cli__run_etl_stop(struct cli *c, const struct cli_args *a);
int cli__run_etl_start(struct cli *c, const struct cli_args *a);
int cli__run_etl_remove(struct cli *c, const struct cli_args *a);
int cli__run_tls_show(struct cli *c, const struct cli_args *a);
int cli__run_tls_load(struct cli *c, const struct cli_args *a);
int cli__run_rotate_ca(struct cli *c, const struct cli_args *a);
/* Has a person log in at the issuer that --issuer names, and prints his token. */
int cli__login_device(struct cli *c, const struct cli_args *a);
int cli__run_login(struct cli *c, const struct cli_args *a);
int cli__run_logout(struct cli *c, const struct cli_args *a);
int cli__run_whoami(struct cli *c, const struct cli_args *a);
int cli__run_can(struct cli *c, const struct cli_args *a);
int cli__run_user_add(struct cli *c, const struct cli_args *a);
int cli__run_user_set(struct cli *c, const struct cli_args *a);
int cli__run_user_ls(struct cli *c, const struct cli_args *a);
int cli__run_user_rm(struct cli *c, const struct cli_args *a);
int cli__run_role_add(struct cli *c, const struct cli_args *a);
int cli__run_role_set(struct cli *c, const struct cli_args *a);
int cli__run_role_ls(struct cli *c, const struct cli_args *a);
int cli__run_role_rm(struct cli *c, const struct cli_args *a);
int cli__run_join_help(struct cli *c, const struct cli_args *a);
int cli__run_primary(struct cli *c, const struct cli_args *a);
int cli__run_primary_set(struct cli *c, const struct cli_args *a);
int cli__run_maintenance(struct cli *c, const struct cli_args *a);
int cli__run_decommission(struct cli *c, const struct cli_args *a);
int cli__run_cluster_remove(struct cli *c, const struct cli_args *a);
int cli__run_cluster_shutdown(struct cli *c, const struct cli_args *a);
int cli__run_rebalance_start(struct cli *c, const struct cli_args *a);
int cli__run_rebalance_stop(struct cli *c, const struct cli_args *a);
int cli__run_rebalance_status(struct cli *c, const struct cli_args *a);
int cli__run_upgrade_status(struct cli *c, const struct cli_args *a);
int cli__run_upgrade_finish(struct cli *c, const struct cli_args *a);
int cli__run_control(struct cli *c, const struct cli_args *a);
int cli__run_s3_key_add(struct cli *c, const struct cli_args *a);
int cli__run_s3_kms_add(struct cli *c, const struct cli_args *a);
int cli__run_s3_kms_ls(struct cli *c, const struct cli_args *a);
int cli__run_s3_key_ls(struct cli *c, const struct cli_args *a);
int cli__run_s3_key_rm(struct cli *c, const struct cli_args *a);
int cli__run_log(struct cli *c, const struct cli_args *a);
int cli__run_fsck(struct cli *c, const struct cli_args *a);
int cli__run_mount(struct cli *c, const struct cli_args *a);
int cli__run_adopt(struct cli *c, const struct cli_args *a);
int cli__run_recover(struct cli *c, const struct cli_args *a);
int cli__run_version(struct cli *c, const struct cli_args *a);
int cli__run_completion(struct cli *c, const struct cli_args *a);
int cli__run_help(struct cli *c, const struct cli_args *a);
int cli__run_man(struct cli *c, const struct cli_args *a);

#endif

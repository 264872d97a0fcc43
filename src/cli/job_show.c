/* cli/job_show.c: what jobs do: list, show, wait. Parts that several nodes have of a job are one row; its line says how far
 * it is, and about how long the rest will take if it goes on as it did so far. */
#include <string.h>
#include <unistd.h>

#include "cli/hosts.h"
#include "cli/priv.h"
#include "meta/job_notes.h"
#include "os/backoff.h"
#include "os/clock.h"

#define POLL_FIRST_NS (20 * NS_PER_MS)
#define POLL_MAX_NS (400 * NS_PER_MS)
#define RECHECK_MS 50

int cli__job_query(struct cli *c, const struct cli_args *a, const char *id, json_t **ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct json_w w;
        struct cli_uri u;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", id);
        jw_cstr(&w, "kind", id[0] ? "" : cli_opt(a, "kind"));
        if (cli_has(a, "running"))
                jw_bool(&w, "show_active", true);
        const char *bucket = id[0] ? NULL : cli_opt(a, "bucket");
        if (bucket) {
                int code = cli__uri_bucket(bucket, &u);
                if (code)
                        return code;
                jw_object(&w, "bck");
                jw_cstr(&w, "name", u.bucket.name);
                jw_cstr(&w, "provider", u.bucket.provider);
                jw_object_end(&w);
        }
        jw_object_end(&w);
        const char *text = buf_cstr(&body);
        return text ? cli__find_json(c, "/v1/cluster", "what=qryxstats", NULL, text, ret) : CLI_FAILED;
}

int cli__job_missing(struct cli *c, const char *id)
{
        AUTO_BUF struct buf body = BUF_INIT;
        AUTO_JSON json_t *status = NULL;
        struct json_w w;
        jw_init(&w, &body, false);
        jw_object(&w, NULL);
        jw_cstr(&w, "id", id);
        jw_object_end(&w);
        const char *text = buf_cstr(&body);
        int code = text ? cli__find_json(c, "/v1/cluster", "what=status", NULL, text, &status)
                        : CLI_FAILED;
        if (code == CLI_NOT_FOUND)
                cli__error("there is no job \"%s\"; see \"orlop job ls\"", id);
        if (code)
                return code;
        const char *kind = cli__field(status, "kind"), *error = cli__field(status, "err");
        if (strcmp(kind, "resilver") == 0)
                cli__error(
                        "resilver %s is not running, because its node is down. It blocks no "
                        "job. If it had not finished, it starts again with a new ID when the "
                        "node returns; \"orlop config set resilver.enabled=false\" prevents that",
                        id);
        else
                cli__error("no target that is up knows the %s job %s%s%s", kind, id,
                           error[0] ? ": " : "", error);
        return CLI_NOT_FOUND;
}

/* ---- rows ---- */

static void bucket_of(const json_t *snap, char *buf, size_t size)
{
        static const char *const keys[] = { "src-bck", "dst-bck", "bck" };
        size_t n = 0;
        buf[0] = '\0';
        for (size_t i = 0; i < ARRAY_LEN(keys) && n < size; i++) {
                const json_t *b = json_object_get(snap, keys[i]);
                if (cli__field(b, "name")[0] && (i < 2 || n == 0))
                        n += (size_t)snprintf(buf + n, size - n, "%s%s://%s", n ? " => " : "", cli__field(b, "provider"), cli__field(b, "name"));
        }
}

static void add_part(struct cli_job *j, const json_t *snap)
{
        const json_t *stats = json_object_get(snap, "stats");
        int64_t start = cli__when_s(cli__field(snap, "start-time")), end = cli__when_s(cli__field(snap, "end-time"));
        const char *err = cli__field(snap, "abort-err")[0] ? cli__field(snap, "abort-err") : cli__field(snap, "err");
        if (j->parts++ == 0) {
                snprintf(j->id, sizeof(j->id), "%s", cli__field(snap, "id"));
                snprintf(j->kind, sizeof(j->kind), "%s", cli__field(snap, "kind"));
                bucket_of(snap, j->bucket, sizeof(j->bucket));
                j->start_s = start;
        }
        j->start_s = MIN(j->start_s, start);
        j->end_s = MAX(j->end_s, end);
        j->aborted = j->aborted || json_is_true(json_object_get(snap, "aborted"));
        j->is_minimum |= str_starts(str_of(cli__field(snap, "ctlmsg")), STR(JOB_NOTE_MINIMUM));
        j->running += end == 0 && !json_is_true(json_object_get(snap, "is_idle"));
        j->idle += end == 0 && json_is_true(json_object_get(snap, "is_idle"));
        j->objects += MAX(cli__number(stats, "loc-objs"), cli__number(stats, "out-objs"));
        j->bytes += MAX(cli__number(stats, "loc-bytes"), cli__number(stats, "out-bytes"));
        j->counted += cli__number(snap, "total-objs") > 0 || end != 0;
        j->total_objects += end == 0 ? cli__number(snap, "total-objs") : cli__number(stats, "loc-objs");
        if (!j->user[0])
                snprintf(j->user, sizeof(j->user), "%s", cli__field(snap, "user"));
        if (!j->err[0])
                snprintf(j->err, sizeof(j->err), "%s", err);
}

const char *cli__job_state(const struct cli_job *j)
{
        if (j->running > 0)
                return "running";
        if (j->aborted)
                return "aborted";
        if (j->idle > 0)
                return "idle";
        return j->err[0] ? "failed" : "finished";
}

void cli__job_text(const struct cli_job *j, int64_t now_s, char *buf, size_t size)
{
        char a[32], b[32], c[32], d[32];
        int64_t end = j->running > 0 ? now_s : j->end_s, s = MAX(end - j->start_s, 1);
        uint64_t total = j->running > 0 && j->counted == j->parts ? MAX(j->total_objects, j->objects) : 0;
        size_t n = (size_t)snprintf(buf, size, "%s%s%s%s object%s", j->is_minimum ? "at least " : "", cli__count(j->objects, a),
                                    total ? " of " : "", total ? cli__count(total, b) : "",
                                    MAX(total, j->objects) == 1 ? "" : "s");
        if (j->bytes > 0 && n < size)
                n += (size_t)snprintf(buf + n, size - n, ", %s, %s/s", cli__bytes(j->bytes, c), cli__bytes(j->bytes / (uint64_t)s, d));
        if (total > 0 && j->objects > 0 && n < size)
                snprintf(buf + n, size - n, ", about %s left",
                         cli__elapsed((int64_t)((double)(total - j->objects) / (double)j->objects * (double)s * 1e9), a));
}

static struct cli_job *job_of(struct cli_job *jobs, size_t *n, const char *id)
{
        for (size_t i = 0; i < *n; i++)
                if (strcmp(jobs[i].id, id) == 0)
                        return &jobs[i];
        return &jobs[(*n)++];
}

static int by_start(const void *a, const void *b)
{
        const struct cli_job *x = a, *y = b;
        return x->start_s != y->start_s ? (x->start_s < y->start_s ? -1 : 1) : strcmp(x->id, y->id);
}

/* The jobs of an answer, oldest first; the caller frees. */
static struct cli_job *gather(const json_t *nodes, size_t *ret_n)
{
        const char *node;
        json_t *snaps;
        size_t n = 0, all = 0;
        json_object_foreach((json_t *)(uintptr_t)nodes, node, snaps)
                all += json_array_size(snaps);
        struct cli_job *jobs = calloc(all + 1, sizeof(*jobs));
        if (!jobs)
                return NULL;
        json_object_foreach((json_t *)(uintptr_t)nodes, node, snaps)
        {
                for (size_t i = 0; i < json_array_size(snaps); i++) {
                        const json_t *snap = json_array_get(snaps, i);
                        add_part(job_of(jobs, &n, cli__field(snap, "id")), snap);
                }
        }
        qsort(jobs, n, sizeof(*jobs), by_start);
        *ret_n = n;
        return jobs;
}

/* ---- ls, show ---- */

static void print_json(const json_t *nodes)
{
        const char *node;
        json_t *snaps;
        json_object_foreach((json_t *)(uintptr_t)nodes, node, snaps)
        {
                for (size_t i = 0; i < json_array_size(snaps); i++) {
                        AUTO_BUF struct buf b = BUF_INIT;
                        struct cli_job one = { .parts = 0 };
                        struct json_w w;
                        add_part(&one, json_array_get(snaps, i));
                        jw_init(&w, &b, false);
                        jw_object(&w, NULL);
                        jw_cstr(&w, "node", node);
                        jw_cstr(&w, "state", cli__job_state(&one));
                        jw_json(&w, "snap", json_array_get(snaps, i));
                        jw_object_end(&w);
                        buf_addc(&b, '\n');
                        cli__write_lines(b.p, b.n);
                }
        }
}

static void print_job(const struct cli_job *j)
{
        char when[32], text[256];
        cli__job_text(j, clock_wall_ns() / NS_PER_SEC, text, sizeof(text));
        printf("%-14s  %-18s  %-8s  %s  %s%s%s%s%s%s%s\n", j->id, j->kind, cli__job_state(j),
               cli__when(j->start_s * NS_PER_SEC, when), text, j->bucket[0] ? "  " : "", j->bucket,
               j->user[0] ? "  by " : "", j->user, j->err[0] ? "  " : "", j->err);
}

/* These kinds only count ordinary requests, and would keep `job ls --running` from ever being empty. */
static void drop_activity(json_t *nodes, bool keep_batches)
{
        static const char *const kinds[] = { "get-batch", "list",   "put-copies",
                                             "ec-put",    "ec-get", "ec-resp" };
        const char *node;
        json_t *snaps;
        json_object_foreach(nodes, node, snaps)
                for (size_t k = keep_batches ? 1 : 0; k < ARRAY_LEN(kinds); k++)
                        for (size_t i = json_array_size(snaps); i > 0; i--)
                                if (strcmp(cli__field(json_array_get(snaps, i - 1), "kind"), kinds[k]) == 0)
                                        json_array_remove(snaps, i - 1);
}

static int print_jobs(struct cli *c, const struct cli_args *a, const char *id)
{
        AUTO_JSON json_t *nodes = NULL;
        size_t n = 0;
        int code = cli__job_query(c, a, id, &nodes);
        if (code)
                return code == CLI_NOT_FOUND && !id[0] ? CLI_OK : code;
        if (!id[0] && !cli_has(a, "kind"))
                drop_activity(nodes, c->json);
        AUTO_FREE struct cli_job *jobs = gather(nodes, &n);
        if (!jobs)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        if (c->json)
                print_json(nodes);
        for (size_t i = 0; i < n && !c->json; i++)
                print_job(&jobs[i]);
        return n || !id[0] ? CLI_OK : CLI_NOT_FOUND;
}

int cli__run_job_ls(struct cli *c, const struct cli_args *a)
{
        return print_jobs(c, a, "");
}

int cli__run_job_show(struct cli *c, const struct cli_args *a)
{
        int code = print_jobs(c, a, a->pos[0]);
        return code == CLI_NOT_FOUND ? cli__job_missing(c, a->pos[0]) : code;
}

/* ---- wait ---- */

static void draw(struct cli_progress *p, const struct cli_job *j)
{
        int64_t now = clock_mono_ns();
        char text[200];
        if (!p->shown || now - p->last_ns < (p->tty ? NS_PER_SEC / 5 : NS_PER_SEC))
                return;
        cli__job_text(j, clock_wall_ns() / NS_PER_SEC, text, sizeof(text));
        fprintf(stderr, p->tty ? "\r%s: %s\033[K" : "%s: %s\n", j->kind, text);
        p->last_ns = now;
        p->drawn = true;
}

/* Until no part runs, or the deadline; what became of it is asked afterwards. */
static int follow(struct cli *c, const struct cli_args *a, const char *id, int64_t deadline, struct cli_progress *p)
{
        for (struct backoff poll = { .first_ns = POLL_FIRST_NS, .max_ns = POLL_MAX_NS, .deadline_ns = deadline }; clock_mono_ns() < deadline;) {
                AUTO_JSON json_t *nodes = NULL;
                size_t n = 0;
                int code = cli__job_query(c, a, id, &nodes);
                if (code)
                        return code == CLI_NOT_FOUND ? CLI_OK : code;
                AUTO_FREE struct cli_job *jobs = gather(nodes, &n);
                if (!jobs || n == 0 || jobs[0].running == 0)
                        return CLI_OK;
                draw(p, &jobs[0]);
                if (cli__interrupted())
                        return CLI_INTERRUPTED;
                (void)backoff_wait(&poll);
        }
        return CLI_OK;
}

/* "orlop etl run" lists the objects and samples that failed by itself. */
static bool is_listed_later(const struct cli *c, const char *error)
{
        return strcmp(c->command, "etl run") == 0 && (strstr(error, "\" was not transformed: ") || strstr(error, "\" was left out: "));
}

/* Each target has its own errors, and `shown` has those of one. */
static void print_other_errors(struct cli *c, const struct cli_args *a, const char *id, const char *shown)
{
        AUTO_JSON json_t *nodes = NULL;
        const char *node;
        json_t *snaps;
        if (cli__job_query(c, a, id, &nodes))
                return;
        json_object_foreach(nodes, node, snaps) {
                const char *err = cli__field(json_array_get(snaps, 0), "err");
                if (err[0] && !strstr(shown, err) && !is_listed_later(c, err))
                        cli__error("job %s on target %s: %s%s", id, node, err, cli_hosts_in(c, node));
        }
}

int cli__job_wait(struct cli *c, const struct cli_args *a, const char *id, int64_t timeout_ns, const char *what)
{
        struct cli_progress progress;
        struct orlop_error error;
        int64_t deadline = timeout_ns ? clock_mono_ns() + timeout_ns : INT64_MAX;
        cli__progress_init(c, a, &progress);
        enum orlop_code outcome = ORLOP_OK;
        int code;
        /* A job whose parts have finished runs again if the set of targets changes before its end is recorded. */
        while ((code = follow(c, a, id, deadline, &progress)) == CLI_OK &&
               (outcome = orlop_job_wait(c->h, id, RECHECK_MS, &error)) == ORLOP_TIMEOUT &&
               clock_mono_ns() < deadline)
                continue;
        cli__progress_end(&progress);
        if (code == CLI_INTERRUPTED &&
            strcmp(c->command, "job wait") == 0) /* it may be another user's */
                cli__error("job %s is still running", id);
        else if (code == CLI_INTERRUPTED)
                cli__error("job %s is still running; \"orlop job stop %s\" stops it", id, id);
        if (code)
                return code;
        if (outcome == ORLOP_OK)
                return CLI_OK;
        if (error.code == ORLOP_TIMEOUT) {
                cli__error("%s", error.message);
                return CLI_FAILED;
        }
        if (error.code == ORLOP_NOT_FOUND)
                return cli__job_missing(c, id);
        code = is_listed_later(c, error.message) ? CLI_FAILED : cli__fail(&error, "%s", what);
        if (error.code == ORLOP_FAILED)
                print_other_errors(c, a, id, error.message);
        return code;
}

int cli__run_job_wait(struct cli *c, const struct cli_args *a)
{
        int64_t timeout;
        struct err *e = cli_opt_duration(a, "timeout", 0, &timeout);
        char what[96];
        if (e)
                return cli__usage(a, e);
        snprintf(what, sizeof(what), "wait for %s", a->pos[0]);
        int code = cli__job_wait(c, a, a->pos[0], timeout, what);
        if (!code)
                cli__done(c, a->pos[0], "finished");
        return code;
}

/* cli/etl_run.c: applies an ETL to a bucket, and reports what became of its objects. */
#include "cli/data_jobs.h"
#include "cli/guard.h"
#include "cli/settings.h"

#define FAILURES_SHOWN 10u
#define REASON_SHOWN 300

/* ---- the report of a job ---- */

static int get_report(struct cli *c, const char *job, const char *after, json_t **ret)
{
        AUTO_BUF struct buf path = BUF_INIT, query = BUF_INIT;
        buf_adds(&path, STR("/v1/etl/_job/"));
        buf_add_percent(&path, str_of(job), false);
        buf_adds(&query, STR("after="));
        buf_add_percent(&query, str_of(after), false);
        int code = cli__find_json(c, buf_cstr(&path), buf_cstr(&query), NULL, NULL, ret);
        if (code == CLI_NOT_FOUND)
                cli__error("no target has a report of the ETL job \"%s\"; \"orlop job ls\" lists "
                           "the jobs, and targets "
                           "forget their reports when they restart",
                           job);
        return code;
}

static void print_one_line(FILE *f, const char *text, int most)
{
        int i = 0;
        for (; text[i] != '\0' && (i < most || (text[i] & 0xc0) == 0x80); i++)
                fputc((unsigned char)text[i] < ' ' || text[i] == 0x7f ? ' ' : text[i], f);
        if (text[i] != '\0')
                fputs("...", f);
}

static void print_failure(FILE *f, const char *before, const json_t *failure, int most)
{
        const char *name = cli__field(failure, "obj_name");
        fputs(before, f);
        print_one_line(f, name, INT32_MAX);
        fputs(name[0] != '\0' ? ": " : "", f);
        print_one_line(f, cli__field(failure, "msg"), most);
        fputc('\n', f);
}

void cli__print_etl_failure(FILE *f, const char *before, const json_t *failure)
{
        print_failure(f, before, failure, REASON_SHOWN);
}

/* Says so if the report does not cover all of the job. */
static bool is_incomplete(const json_t *summary)
{
        const json_t *missing = json_object_get(summary, "targets_without_report");
        size_t i;
        json_t *target;
        json_array_foreach ((json_t *)(uintptr_t)missing, i, target)
                cli__error("target %s has no report of this job, because it has restarted or "
                           "joined since; "
                           "running the job again lists all objects that still fail",
                           json_string_value(target));
        return json_array_size(missing) > 0;
}

int cli__run_etl_failures(struct cli *c, const struct cli_args *a)
{
        for (char after[256] = ""; !cli__interrupted();) {
                AUTO_JSON json_t *page = NULL;
                size_t i;
                json_t *one;
                int code = get_report(c, a->pos[0], after, &page);
                if (code)
                        return code;
                json_array_foreach (json_object_get(page, "obj_errors"), i, one) {
                        if (c->json)
                                cli__json_line(one);
                        else
                                print_failure(stdout, "", one, INT32_MAX);
                }
                snprintf(after, sizeof(after), "%s", cli__field(page, "next"));
                if (after[0] != '\0')
                        continue;
                const json_t *summary = json_object_get(page, "job");
                if (json_is_true(json_object_get(summary, "running")))
                        cli__error("job %s is still running, so more objects may fail", a->pos[0]);
                return is_incomplete(summary) ? CLI_PARTIAL : CLI_OK;
        }
        return CLI_INTERRUPTED;
}

/* Adds the later pages of a dry run's report to the first. */
static int read_all_pages(struct cli *c, const char *job, json_t *report)
{
        while (cli__field(report, "next")[0] != '\0') {
                AUTO_JSON json_t *page = NULL;
                int code = get_report(c, job, cli__field(report, "next"), &page);
                if (code)
                        return code;
                json_array_extend(json_object_get(report, "changes"),
                                  json_object_get(page, "changes"));
                json_array_extend(json_object_get(report, "obj_errors"),
                                  json_object_get(page, "obj_errors"));
                if (json_object_set_new(report, "next", json_string(cli__field(page, "next"))) != 0)
                        return cli__fail_err(err_static(ERR_NO_MEMORY));
        }
        return CLI_OK;
}

static void warn_of_stale(const json_t *summary)
{
        if (cli__number(summary, "stale") > 0)
                cli__error("warning: the destination has stale results, whose sources are gone or "
                           "have other results now; "
                           "--delete removes them, and --delete --dry-run lists them");
        if (cli__number(summary, "stale_other") > 0)
                cli__error("warning: the destination has stale results of another ETL; only a run "
                           "of that ETL with --delete removes them");
        if (cli__number(summary, "excluded") > 0)
                cli__error(
                        "warning: the destination has results of sources that --include or "
                        "--exclude leaves out; --delete keeps them, and \"orlop rm\" removes them");
}

static void print_summary(struct cli *c, const char *job, const json_t *summary,
                          const json_t *changes)
{
        static const struct {
                const char *key, *text;
        } counts[] = { { "transformed", "transformed" },
                       { "unchanged", "up to date" },
                       { "dropped", "dropped" },
                       { "skipped", "skipped (not shards)" },
                       { "failed", "failed" },
                       { "stale", "stale" },
                       { "deleted", "stale deleted" },
                       { "stale_other", "stale of another ETL" },
                       { "excluded", "excluded but not deleted" } };
        struct buf b = BUF_INIT;
        struct json_w w;
        char number[32];
        if (c->json) {
                cli__json_begin(c, &w, &b);
                jw_cstr(&w, "job", job);
                for (size_t i = 0; i < ARRAY_LEN(counts); i++)
                        jw_uint(&w, counts[i].key, cli__number(summary, counts[i].key));
                jw_bool(&w, "aborted", json_is_true(json_object_get(summary, "aborted")));
                if (c->dry && changes != NULL)
                        jw_json(&w, "changes", changes);
                cli__json_end(&w);
                return;
        }
        for (size_t i = 0; i < json_array_size(changes); i++) {
                const json_t *one = json_array_get(changes, i);
                cli__would(c, cli__field(one, "action"),
                           json_string_value(json_object_get(one, "from")), cli__field(one, "to"));
        }
        cli__say(c, "job %s:", job);
        for (size_t i = 0; i < ARRAY_LEN(counts); i++)
                if (i == 0 || cli__number(summary, counts[i].key) > 0)
                        cli__say(c, "%s %s %s", i > 0 ? "," : "",
                                 cli__count(cli__number(summary, counts[i].key), number),
                                 counts[i].text);
        cli__say(c, "%s\n", c->dry ? "; nothing was stored or deleted" : "");
}

/* `code` is the outcome of waiting for the job. */
static int conclude(struct cli *c, const struct cli_args *a, const char *job, int code)
{
        AUTO_JSON json_t *report = NULL;
        int asked = get_report(c, job, "", &report);
        if (!asked && c->dry)
                asked = read_all_pages(c, job, report);
        if (asked)
                return code ? code : asked;
        const json_t *summary = json_object_get(report, "job"),
                     *failures = json_object_get(report, "obj_errors");
        uint64_t failed = cli__number(summary, "failed");
        uint64_t good = cli__number(summary, "transformed") + cli__number(summary, "unchanged") +
                        cli__number(summary, "dropped");
        for (size_t i = 0; i < MIN(json_array_size(failures), (size_t)FAILURES_SHOWN); i++)
                cli__print_etl_failure(stderr, "failed: ", json_array_get(failures, i));
        if (failed > 0)
                cli__error("\"orlop etl failures %s\" lists all failures", job);
        bool incomplete = is_incomplete(summary);
        if (cli_has(a, "delete") && !c->dry && json_is_true(json_object_get(summary, "resumed"))) {
                cli__error("warning: the job was resumed because a target left or joined; the "
                           "stale results that it had deleted until then are not counted");
                incomplete = true;
        }
        warn_of_stale(summary);
        print_summary(c, job, summary, json_object_get(report, "changes"));
        *c->filter.included = true; /* the targets have applied the patterns */
        if (json_is_true(json_object_get(summary, "aborted")))
                return CLI_FAILED;
        if (failed > 0)
                return good > 0 ? CLI_PARTIAL : CLI_FAILED;
        if (code || good > 0 || incomplete || cli__number(summary, "deleted") > 0)
                return code;
        cli__error("%s has no %s%s", a->pos[1],
                   cli_has(a, "samples") || cli_has(a, "members") ? "shards" : "objects",
                   c->filter.includes + c->filter.excludes > 0 ? " that the filters select" : "");
        return CLI_NOT_FOUND;
}

/* ---- starting it ---- */

static struct err *write_extensions(const struct cli_args *a, struct json_w *w)
{
        const char *given;
        char from[256];
        jw_object(w, "ext");
        for (unsigned i = 0; (given = cli_opt_nth(a, "ext", i)) != NULL; i++)
                for (struct str rest = str_of(given); rest.n > 0;) {
                        struct str to = str_cut(&rest, ','), old = str_cut(&to, '=');
                        if (old.n == 0 || to.n == 0 ||
                            !str_copy(from, sizeof(from), str_skip(old, old.p[0] == '.')))
                                return err_new(ERR_INVALID,
                                               "--ext: expecting OLD=NEW, such as png=jpg");
                        jw_str(w, from, to);
                }
        jw_object_end(w);
        return NULL;
}

static void write_list(struct json_w *w, const char *key, struct str commas)
{
        jw_array(w, key);
        while (commas.n > 0)
                jw_str(w, NULL, str_cut(&commas, ','));
        jw_array_end(w);
}

static void write_filter(const struct cli_filter *f, struct json_w *w)
{
        jw_array(w, "include");
        for (unsigned i = 0; i < f->includes; i++)
                jw_cstr(w, NULL, f->include[i]);
        jw_array_end(w);
        jw_array(w, "exclude");
        for (unsigned i = 0; i < f->excludes; i++)
                jw_cstr(w, NULL, f->exclude[i]);
        jw_array_end(w);
}

static struct err *write_message(const struct cli *c, const struct cli_args *a,
                                 const struct cli_uri *from, const struct cli_uri *to,
                                 struct buf *out)
{
        struct str names = str_of(a->pos[0]), directory = str_of(to->object);
        struct json_w w;
        if (cli_has(a, "members") && cli_opt(a, "members")[0] == '\0')
                return err_new(ERR_INVALID, "--members: expecting extensions, such as jpg,png");
        jw_init(&w, out, false);
        jw_object(&w, NULL);
        jw_str(&w, "id", str_cut(&names, ','));
        write_list(&w, "pipeline", names);
        jw_cstr(&w, "prefix", from->object);
        jw_strf(&w, "prepend", "%s%s", to->object,
                directory.n == 0 || str_ends(directory, STR("/")) ? "" : "/");
        jw_bool(&w, "relative", true);
        TRY(write_extensions(a, &w));
        jw_cstr(&w, "args", cli_opt(a, "args"));
        write_list(&w, "members", str_of(cli_opt(a, "members")));
        jw_bool(&w, "samples", cli_has(a, "samples"));
        jw_bool(&w, "allow_missing_end", cli_has(a, "allow-missing-end"));
        if (cli_has(a, "dot"))
                jw_cstr(&w, "dot", cli_opt(a, "dot"));
        jw_bool(&w, "incremental", !cli_has(a, "all"));
        jw_bool(&w, "compare", c->dry);
        jw_bool(&w, "delete", cli_has(a, "delete"));
        write_filter(&c->filter, &w);
        jw_bool(&w, "dry_run", cli_has(a, "dry-run"));
        jw_bool(&w, "coer", true);
        jw_object_end(&w);
        return buf_err(out);
}

struct search {
        const struct cli_filter *filter;
        const char *prefix;
        bool found;
};

static bool find_source(void *search, const struct orlop_entry *e)
{
        struct search *s = search;
        s->found = !str_ends(str_of(e->name), STR("/")) &&
                   cli_filter_selects(s->filter, cli_prefix_relative(s->prefix, e->name));
        return !s->found && !cli__interrupted();
}

/* The sources may have been deleted to save space, and then the results are all that is left. */
static int check_source(struct cli *c, const struct cli_args *a, const struct cli_uri *from)
{
        struct search s = { &c->filter, from->object, false };
        struct orlop_error e;
        if (!cli_has(a, "delete") || cli_has(a, "force") || c->dry)
                return CLI_OK;
        if (orlop_list(c->h, &from->bucket, from->object, NULL, ORLOP_LIST_RECURSIVE, find_source,
                       &s, &e) &&
            !s.found)
                return cli__fail(&e, "list %s", a->pos[1]);
        if (s.found)
                return CLI_OK;
        cli__error("%s has no objects to transform: check the name; --force would delete the "
                   "results of its former objects",
                   a->pos[1]);
        return CLI_FAILED;
}

int cli__run_etl_run(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf message = BUF_INIT, destination = BUF_INIT;
        AUTO_TARGET struct cli_target t = { .path = "" };
        AUTO_FREE char *job = NULL;
        struct cli_uri from, to;
        int code = cli__uri(a->pos[1], &from);
        if (!code)
                code = cli__uri(a->pos[2], &to);
        if (code)
                return code;
        cli__enter_own_folder(c, &from);
        code = check_source(c, a, &from);
        if (code)
                return code;
        struct err *e = write_message(c, a, &from, &to, &message);
        if (e)
                return cli__usage(a, e);
        buf_printf(&destination, "%s/%s/%s/", to.bucket.provider,
                   to.bucket.namespace_[0] != '\0' ? to.bucket.namespace_ : "@#", to.bucket.name);
        cli__target_of("buckets", &from.bucket, "", NULL, &t);
        cli__target_add(&t, "bck_to", buf_cstr(&destination));
        code = cli__act(c, "POST", t.path, buf_cstr(&t.query), NULL, "etl-bck", "",
                        buf_cstr(&message), &job);
        if (code)
                return code;
        code = cli__job_wait(c, a, job, 0, c->command);
        return code == CLI_OK || code == CLI_FAILED ? conclude(c, a, job, code) : code;
}

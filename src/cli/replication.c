/* cli/replication.c: see replication.h. */
#include "cli/replication.h"

#include "cli/settings.h"
#include "os/clock.h"

#define POLL_NS (200 * NS_PER_MS)
#define PROGRESS_EVERY_NS (5 * NS_PER_SEC)

const struct cli_option cli__replication_set_options[] = {
        { 0, "all", NULL,
          "each present bucket, to a bucket of the same name, except replicas and those that go "
          "elsewhere",
          CLI_NOTHING },
        { 0, "aws-profile", "NAME",
          "the nodes' AWS profile with the destination's endpoint and keys (default: the nodes' "
          "own credentials)",
          CLI_NOTHING },
        { 0, "addressing-style", "STYLE",
          "path, or virtual if the destination requires the bucket in the host name (default: as the AWS profile says)", CLI_NOTHING },
        { 0, "encryption", "KIND", "request this encryption from an S3 destination: AES256, aws:kms or aws:kms:dsse", CLI_NOTHING },
        { 0, "kms-key-id", "KEY", "ID or ARN of the destination's KMS key for --encryption", CLI_NOTHING },
        { 0, "prefix", "TEXT", "only names with this prefix; may be repeated", CLI_NOTHING },
        { 0, "tag", "KEY=VALUE", "only versions with this tag; if repeated, with all of them",
          CLI_NOTHING },
        { 'n', "dry-run", NULL, "only count what would be lost at the destination", CLI_NOTHING },
        { 0, "no-deletes", NULL, "do not replicate deletes or delete markers", CLI_NOTHING },
        { 0, "no-existing", NULL, "only versions that are written from now on", CLI_NOTHING },
        { 0, "last", "PATTERN",
          "send commit markers with such names, for example .metadata, only after all earlier "
          "writes; requires --no-deletes; may be repeated",
          CLI_NOTHING },
        { 0, "bandwidth", "SIZE", "maximum bytes per second, for all nodes together; 0 removes the limit", CLI_NOTHING },
        { 0, "max-backlog", "N",
          "changes that a target queues before it falls back to comparing the bucket (default "
          "500000)",
          CLI_NOTHING },
        { 0, "no-settings", NULL, "do not replicate the bucket's settings to an Orlop destination",
          CLI_NOTHING },
        { 0, "users", NULL,
          "also replicate the cluster's users, roles and access keys, and the bucket's owner",
          CLI_NOTHING },
        { 0, "reset", NULL, "drop the earlier options that this command does not repeat", CLI_NOTHING },
        { 0, "allow-loss", NULL,
          "start even if that deletes or overwrites data at the destination",
          CLI_NOTHING },
        { 0 },
};
const struct cli_option cli__replication_resync_options[] = {
        { 0, "dry-run", NULL, "only list the differences, as verify does", CLI_NOTHING },
        { 0, "allow-loss", NULL,
          "also destroy the versions and locks that the source lacks and has no record of deleting; "
          "at another S3 service, this deletes no object",
          CLI_NOTHING },
        { 0 },
};
const struct cli_option cli__replication_failback_options[] = {
        { 0, "all", NULL, "each promoted bucket, to the bucket of the same name", CLI_NOTHING },
        { 0, "aws-profile", "NAME",
          "the nodes' AWS profile with the endpoint and keys of the former source", CLI_NOTHING },
        { 0, "addressing-style", "STYLE",
          "path, or virtual if the former source requires the bucket in the host name (default: as the AWS profile says)", CLI_NOTHING },
        { 0, "dry-run", NULL, "only print what would be done", CLI_NOTHING },
        { 0, "allow-loss", NULL,
          "accept a rebuilt bucket that has another name, or that would lose most of its versions; "
          "also delete what this site's own lifecycle rules may have expired",
          CLI_NOTHING },
        { 0 },
};

const struct cli_option cli__replication_promote_options[] = {
        { 0, "all", NULL, "each replica", CLI_NOTHING },
        { 0 },
};

/* A request about the bucket in the first argument. ret may be null. */
static int act(struct cli *c, const struct cli_args *a, const char *method, const char *action, const char *value, json_t **ret)
{
        AUTO_TARGET struct cli_target t = { .path = "/v1/replication" };
        AUTO_FREE char *text = NULL;
        struct cli_uri u;
        int code = a->npos > 0 ? cli__uri_bucket(a->pos[0], &u) : CLI_OK;
        if (code)
                return code;
        if (a->npos > 0)
                cli__target_of("replication", &u.bucket, "", NULL, &t);
        code = cli__act(c, method, t.path, buf_cstr(&t.query), NULL, action, "", value, &text);
        struct err *e = !code && ret != NULL ? json_parse(str_of(text), SIZE_MAX, ret) : NULL;
        return e != NULL ? cli__fail_err(e) : code;
}

/* ---- changes ---- */

static struct err *write_destination(const struct cli_args *a, struct json_w *w)
{
        struct str destination = str_of(a->pos[1]),
                   bucket = str_skip(destination, sizeof("s3://") - 1);
        bucket.n -= str_ends(bucket, STR("/"));
        if (!str_starts(destination, STR("s3://")) || bucket.n == 0 || str_find(bucket, '/') >= 0)
                return err_new(ERR_INVALID,
                               "%s: expected s3://BUCKET as the destination, also in an Orlop "
                               "cluster; --aws-profile says where it is",
                               a->pos[1]);
        jw_object(w, NULL);
        jw_str(w, "bucket", bucket);
        if (cli_has(a, "aws-profile"))
                jw_cstr(w, "profile", cli_opt(a, "aws-profile"));
        if (cli_has(a, "addressing-style"))
                jw_cstr(w, "addressing_style", cli_opt(a, "addressing-style"));
        return NULL;
}

static void write_list(const struct cli_args *a, const char *option, const char *member, struct json_w *w)
{
        const char *text;
        if (!cli_has(a, option))
                return;
        jw_array(w, member);
        for (unsigned i = 0; (text = cli_opt_nth(a, option, i)) != NULL; i++)
                jw_cstr(w, NULL, text);
        jw_array_end(w);
}

/* Writes only the options that are given. The server keeps the others. */
static struct err *write_wish(const struct cli_args *a, struct json_w *w)
{
        const char *text;
        uint64_t bandwidth, backlog;
        TRY(write_destination(a, w));
        TRY(cli_opt_size(a, "bandwidth", 0, &bandwidth));
        TRY(cli_opt_number(a, "max-backlog", 1, INT64_MAX, 0, &backlog));
        if (cli_has(a, "encryption"))
                jw_cstr(w, "encryption", cli_opt(a, "encryption"));
        if (cli_has(a, "kms-key-id"))
                jw_cstr(w, "kms_key_id", cli_opt(a, "kms-key-id"));
        if (cli_has(a, "no-settings"))
                jw_bool(w, "settings", false);
        if (cli_has(a, "users"))
                jw_bool(w, "users", true);
        write_list(a, "prefix", "prefixes", w);
        write_list(a, "last", "last", w);
        if (cli_has(a, "tag"))
                jw_object(w, "tags");
        for (unsigned i = 0; (text = cli_opt_nth(a, "tag", i)) != NULL; i++) {
                struct str value = str_of(text);
                AUTO_FREE char *key = str_dup(str_cut(&value, '='));
                if (key == NULL || key[0] == '\0' || strchr(text, '=') == NULL)
                        return err_new(ERR_INVALID, "--tag %s: expected KEY=VALUE", text);
                jw_str(w, key, value);
        }
        if (cli_has(a, "tag"))
                jw_object_end(w);
        if (cli_has(a, "no-deletes"))
                jw_bool(w, "deletes", false);
        if (cli_has(a, "no-existing"))
                jw_bool(w, "existing", false);
        if (cli_has(a, "bandwidth"))
                jw_uint(w, "bandwidth", bandwidth);
        /* This member is always sent, so that a node that would drop the other options refuses the request. */
        jw_bool(w, "reset", cli_has(a, "reset"));
        if (backlog > 0)
                jw_uint(w, "max_backlog", backlog);
        jw_object_end(w);
        return buf_err(w->b);
}

static int change(struct cli *c, const struct cli_args *a, const char *method, const char *action, const char *value, const char *done,
                  const char *text)
{
        int code = act(c, a, method, action, value, NULL);
        if (!code)
                cli__done_as(c, a->pos[0], done, text);
        return code;
}

static void print_difference(const struct cli *c, const json_t *d)
{
        if (c->json)
                cli__json_line(d);
        else
                cli__say(c, "%-10s %s%s%s\n", cli__field(d, "kind"), cli__field(d, "name"),
                         cli__field(d, "error")[0] != '\0' ? ": " : "", cli__field(d, "error"));
}

/* Sends the request for one step, and replaces its `state` with the response. */
static int take_step(struct cli *c, const struct cli_args *a, const char *action, json_t *request,
                     int64_t *shown)
{
        AUTO_FREE char *value = json_dumps(request, JSON_COMPACT);
        json_t *state = NULL, *d;
        char count[32];
        size_t i;
        int code = cli__interrupted() ? CLI_INTERRUPTED : act(c, a, "POST", action, value, &state);
        if (code)
                return code;
        json_array_foreach (json_object_get(state, "differences"), i, d)
                print_difference(c, d);
        json_object_del(state, "differences");
        const json_t *pass = json_object_get(state, "pass");
        if (!c->quiet && clock_mono_ns() - *shown > PROGRESS_EVERY_NS) {
                fprintf(stderr, "%s: %s names compared\n",
                        pass != NULL ? cli__field(state, "step") : action,
                        cli__count(cli__number(pass != NULL ? pass : state, "compared"), count));
                *shown = clock_mono_ns();
        }
        json_object_set_new(request, "state", state);
        return CLI_OK;
}

static int print_survey(const struct cli *c, const json_t *survey)
{
        json_int_t lost = (json_int_t)cli__number(survey, "destroyed");
        AUTO_JSON json_t *line = json_pack("{s:b, s:I}", "dry_run", true, "destroyed", lost);
        if (c->json)
                cli__json_line(line);
        cli__say(c, "dry run; %lld versions of other writers would be deleted or replaced\n", lost);
        return CLI_OK;
}

static int set_one(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *request = NULL;
        int64_t shown = clock_mono_ns();
        struct json_w w;
        jw_init(&w, &text, false);
        struct err *e = write_wish(a, &w);
        if (e == NULL)
                e = json_parse(buf_str(&text), SIZE_MAX, &request);
        if (e == NULL && c->dry && cli_has(a, "allow-loss"))
                e = err_new(ERR_INVALID, "omit --allow-loss from a dry run, to see the loss");
        if (e != NULL)
                return cli__usage(a, e);
        /* The server would make the survey itself, but in one long request. */
        int code = CLI_OK;
        for (bool more = !cli_has(a, "allow-loss"); !code && more;) {
                code = take_step(c, a, "survey", request, &shown);
                more = json_object_get(json_object_get(request, "state"), "next") != NULL;
        }
        if (code)
                return code;
        const json_t *survey = json_object_get(request, "state");
        if (c->dry)
                return print_survey(c, survey);
        if (cli__number(survey, "destroyed") > 0)
                cli__error("%llu of %llu versions at the destination will be deleted or replaced",
                           (unsigned long long)cli__number(survey, "destroyed"),
                           (unsigned long long)cli__number(survey, "total"));
        if (cli_has(a, "allow-loss") || cli__number(survey, "compared") > 0)
                json_object_set(request, "allow_loss", json_true());
        AUTO_FREE char *value = json_dumps(request, JSON_COMPACT);
        return change(c, a, "PUT", "set-replication", value, "set",
                      "replication is set; orlop replication show has its progress");
}

static void print_failback(struct cli *c, const struct cli_args *a, const json_t *state)
{
        static const char *const names[] = { "copied", "updated", "deleted", "kept", "conflicts" };
        bool dry = cli_has(a, "dry-run");
        AUTO_JSON json_t *summary =
                json_pack("{s:s, s:b}", "command", "replication failback", "dry_run", dry);
        char text[ARRAY_LEN(names)][32];
        const char *n[ARRAY_LEN(names)];
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
                uint64_t count = cli__number(json_object_get(state, "counts"), names[i]);
                json_object_set_new(summary, names[i], json_integer((json_int_t)count));
                n[i] = cli__count(count, text[i]);
        }
        if (c->json)
                cli__json_line(summary);
        cli__say(c,
                 "%sversions at the other site: %s copied, %s updated, %s deleted, %s of its own "
                 "kept; names in conflict: %s\n",
                 dry ? "dry run; " : "", n[0], n[1], n[2], n[3], n[4]);
        if (!dry)
                cli__say(c, "The other site takes writes, and this bucket is read-only: point the "
                            "clients there.\n");
        if (!json_is_true(json_object_get(state, "replicates")))
                cli__error("the former replication is not known: run orlop replication set at the "
                           "other site afterwards");
}

static int fail_back_one(struct cli *c, const struct cli_args *a)
{
        AUTO_BUF struct buf text = BUF_INIT;
        AUTO_JSON json_t *request = NULL;
        int64_t shown = clock_mono_ns();
        struct json_w w;
        jw_init(&w, &text, false);
        struct err *e = write_destination(a, &w);
        if (e != NULL)
                return cli__usage(a, e);
        jw_object(&w, "state");
        jw_bool(&w, "dry_run", cli_has(a, "dry-run"));
        jw_bool(&w, "allow_loss", cli_has(a, "allow-loss"));
        jw_object_end(&w);
        jw_object_end(&w);
        e = json_parse(buf_str(&text), SIZE_MAX, &request);
        int code = e != NULL ? cli__fail_err(e) : CLI_OK;
        const char *step = "";
        while (!code && strcmp(step, "done") != 0) {
                code = take_step(c, a, "failback", request, &shown);
                step = cli__field(json_object_get(request, "state"), "step");
        }
        if (!code)
                print_failback(c, a, json_object_get(request, "state"));
        else if (step[0] != '\0' && strcmp(step, "plan") != 0)
                cli__error("the failback is incomplete: run it again. If this bucket is read-only "
                           "meanwhile, orlop replication promote makes it writable");
        return code;
}

static int preview_rm(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *rows = NULL;
        char count[32];
        int code = act(c, a, "GET", NULL, NULL, &rows);
        if (code)
                return code;
        const json_t *row = json_array_get(rows, 0);
        json_t *destination = json_object_get(row, "destination");
        uint64_t backlog = cli__number(row, "backlog");
        AUTO_JSON json_t *line = json_pack("{s:b, s:O?, s:O?, s:I}", "dry_run", true, "destination", destination,
                                           "state", json_object_get(row, "state"), "backlog", (json_int_t)backlog);
        if (c->json)
                cli__json_line(line);
        else if (destination == NULL)
                cli__say(c, "dry run; %s is not replicated, so nothing would change\n", a->pos[0]);
        else
                cli__say(c, "dry run; the replication to %s (%s) would stop, and drop a backlog of %s changes\n",
                         cli__field(row, "destination"), cli__field(row, "state"), cli__count(backlog, count));
        return CLI_OK;
}

int cli__run_replication_rm(struct cli *c, const struct cli_args *a)
{
        if (c->dry)
                return preview_rm(c, a);
        return change(c, a, "DELETE", NULL, NULL, "removed", "replication is removed; the destination keeps its objects");
}

int cli__run_replication_resync(struct cli *c, const struct cli_args *a)
{
        if (cli_has(a, "dry-run"))
                return cli__run_replication_verify(c, a);
        return change(c, a, "POST", "resync", cli_has(a, "allow-loss") ? "{\"allow_loss\":true}" : NULL, "comparing",
                      "the whole bucket will be compared, and differences repaired");
}

static int promote_one(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *rows = NULL;
        const json_t *d;
        size_t i;
        int code = change(c, a, "POST", "promote", NULL, "promoted",
                          "promoted: clients can write to it, and its former source cannot");
        if (code)
                return code;
        if (act(c, a, "GET", NULL, NULL, &rows) != CLI_OK)
                cli__error("warning: check with orlop replication show whether %s has refused "
                           "settings or accounts",
                           a->pos[0]);
        json_array_foreach (json_object_get(json_array_get(rows, 0), "refused_here"), i, d)
                cli__error("warning: %s: this site has refused its source's %s: %s", a->pos[0],
                           cli__field(d, "name"), cli__field(d, "error"));
        return CLI_OK;
}

int cli__run_replication_demote(struct cli *c, const struct cli_args *a)
{
        if (!cli_has(a, "force") && !cli__confirm("The bucket becomes read-only, and its next source may delete what that source lacks. Demote it?")) {
                cli__error("%s was not demoted: confirm, or use --force", a->pos[0]);
                return CLI_FAILED;
        }
        return change(c, a, "POST", "demote", NULL, "demoted", "demoted: it is read-only, and accepts a new source");
}

/* ---- the state ---- */

static bool is_source(const json_t *row)
{
        return json_object_get(row, "destination") != NULL;
}

static const char *role_of(const json_t *row)
{
        if (json_is_true(json_object_get(row, "replica")))
                return cli__field(row, "source")[0] != '\0' ? "replica" : "demoted";
        return is_source(row) ? "source" : "promoted";
}

void cli__print_replication(const json_t *rows)
{
        int width = (int)strlen("REPLICATION");
        for (size_t i = 0; i < json_array_size(rows); i++)
                width = MAX(width, (int)strlen(cli__field(json_array_get(rows, i), "bucket")));
        printf("%-*s  %-9s %-10s %10s %10s  %s\n", width, "REPLICATION", "ROLE", "STATE", "BACKLOG", "LAG", "DESTINATION");
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_t *row = json_array_get(rows, i);
                char backlog[32], lag[32];
                printf("%-*s  %-9s ", width, cli__field(row, "bucket"), role_of(row));
                if (is_source(row))
                        printf("%-10s %10s %10s  %s (profile %s)\n", cli__field(row, "state"), cli__count(cli__number(row, "backlog"), backlog),
                               str_duration_text((int64_t)cli__number(row, "lag_seconds") * NS_PER_SEC, lag), cli__field(row, "destination"),
                               cli__field(row, "profile"));
                else
                        printf("%-10s %10s %10s  -\n", "-", "-", "-");
        }
}

static const char *yes_no(const json_t *rule, const char *key)
{
        return json_is_true(json_object_get(rule, key)) ? "yes" : "no";
}

static void print_details(const json_t *row)
{
        const json_t *rules = json_object_get(row, "rules");
        char text[32];
        if (cli__field(row, "source")[0] != '\0')
                printf("source:    %s (cluster and bucket ID)\n", cli__field(row, "source"));
        if (!is_source(row))
                return;
        printf("service:   %s\n", strcmp(cli__field(row, "service"), "orlop") == 0 ? "Orlop, which gets all versions" : "S3, which gets current versions");
        for (size_t i = 0; i < json_array_size(rules); i++) {
                const json_t *rule = json_array_get(rules, i), *tags = json_object_get(rule, "tags");
                printf("rule:      prefix \"%s\"", cli__field(rule, "prefix"));
                for (size_t k = 0; k < json_array_size(tags); k++)
                        printf(", tag %s", json_string_value(json_array_get(tags, k)));
                printf(", existing objects: %s, deletes: %s, deletes of versions: %s%s\n", yes_no(rule, "existing"), yes_no(rule, "deletes"),
                       yes_no(rule, "version_deletes"), json_is_true(json_object_get(rule, "enabled")) ? "" : " (disabled)");
        }
        const json_t *last = json_object_get(row, "last");
        for (size_t i = 0; i < json_array_size(last); i++)
                printf("last:      %s\n", json_string_value(json_array_get(last, i)));
        printf("follows:   bucket settings: %s, users: %s\n", yes_no(row, "settings"),
               yes_no(row, "users"));
        if (cli__number(row, "bandwidth") > 0)
                printf("bandwidth: %s/s\n", cli__bytes(cli__number(row, "bandwidth"), text));
        if (cli__number(row, "held_objects") > 0)
                printf("held back: %s from expiry or eviction\n",
                       cli__bytes(cli__number(row, "held_bytes"), text));
        if (json_is_true(json_object_get(row, "comparing")))
                printf("compared:  %s names so far\n", cli__count(cli__number(row, "compared"), text));
}

static void print_refusals(const struct cli *c, const json_t *row)
{
        const json_t *there = json_object_get(row, "refused_there"), *d;
        const char *bucket = cli__field(row, "bucket"), *warning = cli__field(row, "warning");
        size_t i;
        json_array_foreach (there, i, d)
                cli__say(c, "refused:   %s: %s is not replicated: %s\n", bucket,
                         cli__field(d, "name"), cli__field(d, "error"));
        json_array_foreach (json_object_get(row, "refused_here"), i, d)
                cli__say(c, "refused:   %s: the source's %s: %s\n", bucket, cli__field(d, "name"),
                         cli__field(d, "error"));
        if (warning[0] != '\0' && there == NULL) /* otherwise it repeats the first refusal */
                cli__say(c, "warning:   %s: %s\n", bucket, warning);
}

int cli__run_replication_show(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *rows = NULL;
        int code = act(c, a, "GET", NULL, NULL, &rows);
        bool text = !c->json && !c->quiet;
        if (code)
                return code;
        if (json_array_size(rows) == 0)
                cli__say(c, "%s\n", a->npos > 0 ? "The bucket is neither replicated nor a replica." : "No bucket is replicated or a replica.");
        else if (text)
                cli__print_replication(rows);
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_t *row = json_array_get(rows, i);
                if (c->json)
                        cli__json_line(row);
                else if (text && a->npos > 0)
                        print_details(row);
                print_refusals(c, row);
                if (cli__field(row, "error")[0] == '\0')
                        continue;
                cli__say(c, "error:     %s: %s\n", cli__field(row, "bucket"), cli__field(row, "error"));
                code = CLI_FAILED;
        }
        return a->npos > 0 && json_array_size(rows) == 0 ? CLI_NOT_FOUND : code;
}

static void print_waiting(const char *prefix, const json_t *row)
{
        char backlog[32], compared[32];
        fprintf(stderr, "%s%s: %s changes left", prefix, cli__field(row, "state"), cli__count(cli__number(row, "backlog"), backlog));
        if (json_is_true(json_object_get(row, "comparing")))
                fprintf(stderr, ", %s names compared", cli__count(cli__number(row, "compared"), compared));
        const char *why = cli__field(row, cli__field(row, "error")[0] != '\0' ? "error" : "warning");
        fprintf(stderr, "%s%s\n", why[0] != '\0' ? "; " : "", why);
}

/* Has the settings sent now. If the destination does not respond, the row gets the state "failing".
 * *ret_refused: how many settings and accounts it has refused. */
static int confirm(struct cli *c, const struct cli_args *a, json_t *row, size_t *ret_refused)
{
        AUTO_JSON json_t *response = NULL;
        json_t *d;
        size_t i;
        int code = act(c, a, "POST", "confirm", NULL, &response);
        json_array_foreach (json_object_get(response, "differences"), i, d) {
                cli__error("%s is not replicated: %s", cli__field(d, "name"),
                           cli__field(d, "error"));
                *ret_refused += strcmp(cli__field(d, "kind"), "note") != 0;
        }
        if (json_object_set(row, "error", json_object_get(response, "error")) == 0)
                json_object_set_new(row, "state", json_string("failing"));
        return code;
}

static int wait_for_earlier_writes(struct cli *c, const struct cli_args *a, const struct cli_uri *u,
                                   int64_t limit)
{
        int64_t began = clock_mono_ns(), shown = began;
        char until[24] = "0";
        while (!cli__interrupted()) {
                AUTO_TARGET struct cli_target t = { .path = "" };
                AUTO_JSON json_t *response = NULL;
                cli__target_of("replicated", &u->bucket, "", NULL, &t);
                cli__target_add(&t, "prefix", u->object);
                cli__target_add(&t, "until", until);
                AUTO_FREE char *text = NULL;
                int code =
                        cli__act(c, "GET", t.path, buf_cstr(&t.query), NULL, NULL, "", NULL, &text);
                if (code)
                        return code;
                struct err *e = json_parse(str_of(text), SIZE_MAX, &response);
                if (e != NULL)
                        return cli__fail_err(e);
                if (json_is_true(json_object_get(response, "arrived"))) {
                        cli__done_as(c, a->pos[0], "arrived",
                                     "all earlier writes have been replicated");
                        return CLI_OK;
                }
                (void)str_copy(until, sizeof(until), str_of(cli__field(response, "until")));
                int64_t now = clock_mono_ns();
                if (now - began > limit) {
                        cli__error("gave up waiting; %s", cli__field(response, "reason"));
                        return CLI_FAILED;
                }
                if (!c->quiet && now - shown > PROGRESS_EVERY_NS) {
                        cli__error("waiting; %s", cli__field(response, "reason"));
                        shown = now;
                }
                clock_sleep_ns(now - began < PROGRESS_EVERY_NS ? POLL_NS : NS_PER_SEC);
        }
        return CLI_INTERRUPTED;
}

int cli__run_replication_wait(struct cli *c, const struct cli_args *a)
{
        int64_t began = clock_mono_ns(), shown = began, limit;
        struct err *e = cli_opt_duration(a, "max-wait", INT64_MAX, &limit);
        if (e != NULL)
                return cli__usage(a, e);
        struct cli_uri u;
        int invalid = cli__uri(a->pos[0], &u);
        if (invalid)
                return invalid;
        if (cli_has(a, "until-now") || u.object[0] != '\0')
                return wait_for_earlier_writes(c, a, &u, limit);
        for (; !cli__interrupted(); clock_sleep_ns(POLL_NS)) {
                AUTO_JSON json_t *rows = NULL;
                int code = act(c, a, "GET", NULL, NULL, &rows);
                if (code == CLI_FAILED)
                        cli__error(
                                "note: users who are not administrators can wait with --until-now");
                json_t *row = json_array_get(rows, 0);
                size_t refused = 0;
                if (!code && strcmp(cli__field(row, "state"), "current") == 0)
                        code = confirm(c, a, row, &refused);
                if (code)
                        return code;
                if (!is_source(row))
                        return cli__fail_err(err_new(ERR_INVALID, "%s is not replicated: run this at the source of a replication", a->pos[0]));
                if (strcmp(cli__field(row, "state"), "current") == 0 && refused > 0) {
                        cli__error("%s: all objects have been replicated, but the destination has "
                                   "refused %zu of the settings and accounts",
                                   a->pos[0], refused);
                        return CLI_PARTIAL;
                }
                if (strcmp(cli__field(row, "state"), "current") == 0) {
                        cli__done_as(c, a->pos[0], "current", "all changes have been replicated");
                        return CLI_OK;
                }
                if (clock_mono_ns() - began > limit) {
                        print_waiting("orlop: gave up waiting; the replication is ", row);
                        return CLI_FAILED;
                }
                if (!c->quiet && clock_mono_ns() - shown > PROGRESS_EVERY_NS) {
                        print_waiting("", row);
                        shown = clock_mono_ns();
                }
        }
        return CLI_INTERRUPTED;
}

/* ---- one bucket, or all ---- */

typedef int bucket_command(struct cli *c, const struct cli_args *a);

/* row: the bucket's replication, or null. A failback that was interrupted leaves its bucket demoted. */
static bool applies(bucket_command *run, const struct cli_args *a, const json_t *row)
{
        bool replica = json_is_true(json_object_get(row, "replica"));
        const char *profile = cli_has(a, "aws-profile") ? cli_opt(a, "aws-profile") : "default";
        if (run == promote_one)
                return replica;
        if (run == fail_back_one)
                return json_is_true(json_object_get(row, "promoted")) ||
                       (replica && !cli__field(row, "source")[0]);
        if (!replica &&
            (!is_source(row) || (strcmp(cli__field(row, "profile"), profile) == 0 &&
                                 strcmp(cli__field(row, "destination"), a->pos[1]) == 0)))
                return true;
        cli__error("note: %s is left as it is, because it %s", a->pos[0],
                   replica ? "is a replica" : "has another destination");
        return false;
}

static const json_t *row_of(const json_t *rows, const char *uri)
{
        for (size_t i = 0; i < json_array_size(rows); i++)
                if (strcmp(cli__field(json_array_get(rows, i), "bucket"), uri) == 0)
                        return json_array_get(rows, i);
        return NULL;
}

/* One bucket carries the users. It goes first, so that no other becomes writable with outdated users. */
static void put_users_first(json_t *buckets, const json_t *rows)
{
        for (size_t i = 1; i < json_array_size(buckets); i++) {
                char uri[256];
                json_t *bucket = json_array_get(buckets, i);
                const json_t *row = row_of(rows, cli__json_uri(bucket, uri));
                if ((json_is_true(json_object_get(row, "users")) ||
                     json_is_true(json_object_get(row, "received_users"))) &&
                    json_array_insert(buckets, 0, bucket) == 0)
                        json_array_remove(buckets, i + 1);
        }
}

static void drop_option(struct cli_args *a, const char *name)
{
        unsigned kept = 0;
        for (unsigned i = 0; i < a->nset; i++)
                if (strcmp(a->set[i].option->name, name) != 0)
                        a->set[kept++] = a->set[i];
        a->nset = kept;
}

/* The other buckets are still done if one fails. */
static int run_for_all(struct cli *c, const struct cli_args *a, bucket_command *run)
{
        AUTO_JSON json_t *rows = NULL, *buckets = NULL;
        unsigned done = 0, failed = 0;
        int code = act(c, a, "GET", NULL, NULL, &rows);
        if (!code)
                code = cli__get_json(c, "/v1/buckets", "provider=ais", NULL,
                                     "{\"action\":\"list\"}", &buckets);
        if (code)
                return code;
        put_users_first(buckets, rows);
        for (size_t i = 0; i < json_array_size(buckets) && !cli__interrupted(); i++) {
                const json_t *bucket = json_array_get(buckets, i);
                char uri[256], destination[256];
                const char *words[] = { cli__json_uri(bucket, uri), destination, NULL };
                struct cli_args one = *a;
                if (done + failed > 0)
                        drop_option(&one, "users");
                one.pos = words;
                one.npos = a->command->max_args;
                snprintf(destination, sizeof(destination), "s3://%.200s",
                         cli__field(bucket, "name"));
                if (cli__field(bucket, "name")[0] == '.' ||
                    !applies(run, &one, row_of(rows, words[0])))
                        continue;
                if (run == fail_back_one || c->dry)
                        cli__say(c, "%s:\n", words[0]);
                bool ok = run(c, &one) == CLI_OK;
                if (!ok)
                        cli__error("%s failed for %s", c->command, words[0]);
                done += ok;
                failed += !ok;
        }
        if (cli__interrupted())
                return CLI_INTERRUPTED;
        if (done + failed == 0)
                cli__error("%s applies to no bucket here: see orlop replication show", c->command);
        return done == 0 ? CLI_FAILED : failed > 0 ? CLI_PARTIAL : CLI_OK;
}

static int run_for_chosen(struct cli *c, const struct cli_args *a, bucket_command *run)
{
        if (a->npos != (cli_has(a, "all") ? 0 : a->command->max_args))
                return cli__usage(a, err_new(ERR_INVALID, "%s: expected %s", c->command,
                                             a->command->synopsis));
        return cli_has(a, "all") ? run_for_all(c, a, run) : run(c, a);
}

int cli__run_replication_set(struct cli *c, const struct cli_args *a)
{
        return run_for_chosen(c, a, set_one);
}

int cli__run_replication_promote(struct cli *c, const struct cli_args *a)
{
        return run_for_chosen(c, a, promote_one);
}

int cli__run_replication_failback(struct cli *c, const struct cli_args *a)
{
        return run_for_chosen(c, a, fail_back_one);
}

/* ---- verify ---- */

int cli__run_replication_verify(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *page = NULL, *summary = NULL;
        uint64_t compared = 0, different = 0;
        int64_t shown = clock_mono_ns();
        char counts[2][32];
        do {
                AUTO_JSON json_t *from = json_pack("{s:O*}", "after", json_object_get(page, "next"));
                AUTO_FREE char *value = json_dumps(from, JSON_COMPACT);
                json_decref(page);
                page = NULL;
                int code = cli__interrupted() ? CLI_INTERRUPTED : act(c, a, "POST", "verify", value, &page);
                if (code)
                        return code;
                const json_t *differences = json_object_get(page, "differences");
                for (size_t i = 0; i < json_array_size(differences); i++)
                        print_difference(c, json_array_get(differences, i));
                const json_t *settings = json_object_get(page, "settings");
                for (size_t i = 0; i < json_array_size(settings); i++) {
                        const json_t *d = json_array_get(settings, i);
                        bool note = strcmp(cli__field(d, "kind"), "note") == 0;
                        if (!note)
                                print_difference(c, d);
                        else if (!c->quiet)
                                cli__error("%s: %s", cli__field(d, "name"), cli__field(d, "error"));
                        different += !note;
                }
                compared += cli__number(page, "compared");
                different += json_array_size(differences);
                if (!c->quiet && clock_mono_ns() - shown > PROGRESS_EVERY_NS) {
                        fprintf(stderr, "%s names compared\n", cli__count(compared, counts[0]));
                        shown = clock_mono_ns();
                }
        } while (json_object_get(page, "next") != NULL);
        summary = json_pack("{s:I, s:I}", "compared", (json_int_t)compared, "different", (json_int_t)different);
        if (c->json)
                cli__json_line(summary);
        cli__say(c, "%s names compared, %s differ%s\n", cli__count(compared, counts[0]),
                 cli__count(different, counts[1]),
                 different > 0 ? "; if that remains after orlop replication wait, orlop "
                                 "replication resync repairs objects. This site may have lost the "
                                 "extra ones"
                               : "");
        return different > 0 ? CLI_FAILED : CLI_OK;
}

/* cli/health.c: orlop health, and the parts of the health report that other commands show. */
#include <inttypes.h>

#include "cli/hosts.h"
#include "cli/priv.h"
#include "cli/replication.h"
#include "os/clock.h"

#define NAMES_SHOWN 20

static const struct {
        const char *key, *title;
} columns[] = { { "healthy", "HEALTHY" },         { "degraded", "DEGRADED" },       { "at_risk", "AT RISK" },
                { "unavailable", "UNAVAILABLE" }, { "unprotected", "UNPROTECTED" }, { "unchecked", "UNCHECKED" } };

/* The query of the request, in the arena; null when out of memory. Either argument may be null. */
static const char *query_of(struct arena *a, const char *without, const char *scan_time)
{
        struct str node = str_percent_encode(a, str_of(without != NULL ? without : ""), false);
        struct str time = str_percent_encode(a, str_of(scan_time != NULL ? scan_time : ""), false);
        return str_printf(a, "without=" STR_FMT "&scan_time=" STR_FMT, STR_ARG(node), STR_ARG(time)).p;
}

static enum orlop_code read_report(struct cli *c, const char *without, const char *scan_time, json_t **ret, struct orlop_error *error)
{
        AUTO_ARENA struct arena a;
        struct orlop_reply *reply;
        size_t n;
        arena_init(&a, 0, 0);
        const struct orlop_call call = { .method = "GET", .path = "/v1/orlop/health", .query = query_of(&a, without, scan_time) };
        enum orlop_code code = orlop_call(c->h, &call, &reply, error);
        if (code != ORLOP_OK)
                return code;
        const char *body = orlop_reply_body(reply, &n);
        err_free(json_parse((struct str){ body, n }, SIZE_MAX, ret));
        orlop_reply_free(reply);
        return ORLOP_OK;
}

static void print_lines(const struct cli *c, const char *label, const json_t *lines)
{
        for (size_t i = 0; i < json_array_size(lines) && !c->json && !c->quiet; i++) {
                const char *line = json_string_value(json_array_get(lines, i));
                printf("%s: %s%s\n", label, line, cli_hosts_in(c, line));
        }
}

static void print_names(const json_t *report, size_t most)
{
        const json_t *buckets = json_object_get(report, "buckets");
        size_t known = 0;
        for (size_t i = 0; i < json_array_size(buckets); i++) {
                const json_t *row = json_array_get(buckets, i), *names = json_object_get(row, "unavailable_names");
                for (size_t k = 0; k < json_array_size(names); k++) {
                        if (known++ >= most)
                                continue;
                        printf("unavailable: %s/", cli__field(row, "bucket"));
                        printf("%s", json_string_value(json_array_get(names, k)));
                        putchar('\n');
                }
        }
        if (known > most)
                printf("unavailable: %zu more names are in the output of --json\n", known - most);
}

static void print_buckets(const json_t *buckets)
{
        int width = (int)strlen("BUCKET");
        bool estimated = false, bounded = false;
        char count[32];
        for (size_t i = 0; i < json_array_size(buckets); i++)
                width = MAX(width, (int)strlen(cli__field(json_array_get(buckets, i), "bucket")));
        printf("\n%-*s  %-10s", width, "BUCKET", "REDUNDANCY");
        for (size_t k = 0; k < ARRAY_LEN(columns); k++)
                printf(" %12s", columns[k].title);
        for (size_t i = 0; i < json_array_size(buckets); i++) {
                const json_t *row = json_array_get(buckets, i);
                bool at_most = json_is_true(json_object_get(row, "at_most"));
                bool rough = !at_most && json_is_true(json_object_get(row, "estimated"));
                printf("\n%-*s  %-10s", width, cli__field(row, "bucket"), cli__field(row, "redundancy"));
                for (size_t k = 0; k < ARRAY_LEN(columns); k++)
                        printf(" %12s", cli__count(cli__number(row, columns[k].key), count));
                fputs(at_most ? " **" : rough ? " *" : "", stdout);
                bounded = bounded || at_most;
                estimated = estimated || rough;
        }
        printf("\n%s%s\n", estimated ? "* includes an estimate for nodes or disks that did not report\n" : "",
               bounded ? "** at most so many are unavailable: the bucket has changed since a disk went missing\n" : "");
}

static void print_repair(const json_t *repair)
{
        uint64_t left = cli__number(repair, "objects_left"), seconds = cli__number(repair, "seconds_left");
        char count[32], time[32];
        if (left == 0)
                return;
        const char *state = json_is_true(json_object_get(repair, "waiting"))   ? "waiting for space"
                            : json_is_true(json_object_get(repair, "running")) ? "running"
                                                                               : "not running";
        printf("repair: %s object%s left, %s", cli__count(left, count), left == 1 ? "" : "s",
               state);
        if (seconds > 0)
                printf(", about %s", cli__elapsed((int64_t)seconds * NS_PER_SEC, time));
        putchar('\n');
}

static void print_oldest_scrub(const json_t *nodes)
{
        const char *path, *oldest = NULL, *node = "";
        json_int_t most = 86400 - 1;
        json_t *age;
        for (size_t i = 0; i < json_array_size(nodes); i++)
                json_object_foreach(json_object_get(json_object_get(json_array_get(nodes, i), "time"), "scrub_age_seconds"), path, age)
                        if (json_integer_value(age) > most) {
                                most = json_integer_value(age);
                                oldest = path;
                                node = cli__field(json_array_get(nodes, i), "id");
                        }
        if (oldest != NULL)
                printf("oldest scrub: %.1f days ago, mountpath %s of node %s\n", (double)most / 86400, oldest, node);
}

static void print_report(const struct cli *c, const json_t *report, const char *without)
{
        const json_t *nodes = json_object_get(report, "nodes"), *repair = json_object_get(report, "repair");
        size_t up = 0;
        for (size_t i = 0; i < json_array_size(nodes); i++)
                up += strcmp(cli__field(json_array_get(nodes, i), "state"), "up") == 0;
        if (without != NULL)
                printf("Object counts are as if %s were lost now.\n", without);
        printf("%s: %zu of %zu nodes are up\n", json_is_true(json_object_get(report, "healthy")) ? "HEALTHY" : "NOT HEALTHY", up,
               json_array_size(nodes));
        print_lines(c, "problem", json_object_get(report, "problems"));
        print_lines(c, "warning", json_object_get(report, "warnings"));
        if (json_array_size(json_object_get(report, "buckets")) > 0)
                print_buckets(json_object_get(report, "buckets"));
        if (json_array_size(json_object_get(report, "replication")) > 0)
                cli__print_replication(json_object_get(report, "replication"));
        print_names(report, NAMES_SHOWN);
        print_oldest_scrub(nodes);
        if (without == NULL)
                print_repair(repair);
        print_lines(c, "blocked", json_object_get(repair, "blockers"));
        if (json_array_size(json_object_get(repair, "blockers")) > 0)
                cli__say(c, "note: those lines name what the repair waits for, not failing requests\n");
        print_lines(c, "note", json_object_get(report, "notes"));
        const json_t *may_stop = json_object_get(report, "may_stop");
        if (without != NULL && may_stop != NULL)
                printf("%s %s stop now.\n", without, json_is_true(may_stop) ? "may" : "should not");
}

int cli__run_health(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *report = NULL;
        AUTO_BUF struct buf nodes = BUF_INIT;
        for (unsigned i = 0; cli_opt_nth(a, "without", i) != NULL; i++)
                buf_printf(&nodes, "%s%s", i > 0 ? "," : "", cli_opt_nth(a, "without", i));
        if (nodes.bad)
                return cli__fail_err(buf_err(&nodes));
        const char *without = nodes.n > 0 ? buf_cstr(&nodes) : NULL;
        struct orlop_error error;
        int64_t scan_ns, timeout_ns;
        struct err *e = cli_opt_duration(a, "scan-time", 0, &scan_ns);
        if (e == NULL)
                e = cli_opt_duration(a, "timeout", 60 * NS_PER_SEC, &timeout_ns);
        if (e == NULL && scan_ns >= timeout_ns)
                e = err_new(ERR_INVALID, "--scan-time must be shorter than --timeout, which is 60s by default");
        if (e != NULL)
                return cli__usage(a, e);
        if (read_report(c, without, cli_opt(a, "scan-time"), &report, &error) != ORLOP_OK)
                return cli__fail(&error, "health report");
        if (!json_is_object(report))
                return cli__fail_err(err_new(ERR_MALFORMED, "the server's health report is not a JSON object"));
        if (c->json)
                cli__json_line(report);
        else if (!c->quiet)
                print_report(c, report, without);
        return json_is_true(json_object_get(report, "healthy")) ? CLI_OK : CLI_FAILED;
}

json_t *cli__health_of_nodes(struct cli *c)
{
        const struct orlop_call call = { .method = "GET", .path = "/v1/orlop/health", .query = "objects=false" };
        struct orlop_reply *reply;
        struct orlop_error error;
        json_t *report = NULL;
        size_t n;
        if (orlop_call(c->h, &call, &reply, &error) != ORLOP_OK)
                return NULL;
        const char *body = orlop_reply_body(reply, &n);
        err_free(json_parse((struct str){ body, n }, SIZE_MAX, &report));
        orlop_reply_free(reply);
        return report;
}

json_t *cli__health_blockers(struct cli *c)
{
        AUTO_JSON json_t *report = NULL;
        struct orlop_error error;
        if (read_report(c, NULL, "1ms", &report, &error) != ORLOP_OK)
                report = cli__health_of_nodes(c);
        json_t *blockers = json_object_get(json_object_get(report, "repair"), "blockers");
        print_lines(c, "blocked", blockers);
        return json_incref(blockers);
}

json_t *cli__health_repair(struct cli *c)
{
        AUTO_JSON json_t *report = NULL;
        struct orlop_error error;
        if (read_report(c, NULL, NULL, &report, &error) != ORLOP_OK)
                return NULL;
        return json_incref(json_object_get(report, "repair"));
}

json_t *cli__health_loss(struct cli *c, const char *node)
{
        AUTO_JSON json_t *report = NULL;
        struct orlop_error error;
        char count[32];
        if (read_report(c, node, NULL, &report, &error) != ORLOP_OK) {
                if (error.status != 404)
                        cli__error("cannot count the objects that would be lost: %s", error.message);
                return NULL;
        }
        const json_t *buckets = json_object_get(report, "buckets"), *totals = json_object_get(report, "objects");
        json_t *lost = json_array();
        bool more = cli__number(totals, "unchecked") > 0;
        for (size_t i = 0; i < json_array_size(buckets); i++)
                more = more || json_is_true(json_object_get(json_array_get(buckets, i), "incomplete"));
        uint64_t unavailable = cli__number(totals, "unavailable");
        cli__say(c, "Without node%s %s, %s %s unavailable%s.\n",
                 str_find(str_of(node), ',') >= 0 ? "s" : "", node, cli__count(unavailable, count),
                 unavailable == 1 ? "object is" : "objects are",
                 more ? ", and possibly more that could not be counted" : "");
        for (size_t i = 0; i < json_array_size(buckets); i++) {
                json_t *row = json_array_get(buckets, i);
                bool incomplete = json_is_true(json_object_get(row, "incomplete"));
                if (cli__number(row, "unavailable") == 0 && !incomplete)
                        continue;
                cli__say(c, "  %s: %s%s%s\n", cli__field(row, "bucket"), json_is_true(json_object_get(row, "estimated")) ? "about " : "",
                         cli__count(cli__number(row, "unavailable"), count), incomplete ? " or more" : "");
                json_array_append(lost, row);
        }
        if (!c->json && !c->quiet)
                print_names(report, SIZE_MAX);
        print_lines(c, "note", json_object_get(report, "notes"));
        return lost;
}

/* cli/top.c: what the targets do now: two readings of their counters, and what lies between. On a terminal the table stays in its place. */
#include <inttypes.h>
#include <string.h>

#include "cli/hosts.h"
#include "cli/priv.h"
#include "os/clock.h"

#define NAP_NS (50 * NS_PER_MS)
#define GATEWAYS_PREFIX "gateway."

/* Of one target, or of all. */
struct rates {
        double get, get_bytes, get_ms, put, put_bytes, put_ms, other, errors; /* per second; ms: each */
        double batches, batch_objects, batch_bytes; /* per second; get_bytes includes the last */
        uint64_t busy, full;                                                  /* the busiest disk, the fullest mountpath; per cent */
        bool diskless;
        const char *wrong; /* what keeps it from taking writes, or ""; borrowed from the reading */
};
struct reading {
        json_t *targets; /* id → node_stats, owned by doc */
        json_t *doc;
        int64_t at_ns;
};

static int take_reading(struct cli *c, struct reading *ret)
{
        ret->doc = NULL;
        int code = cli__get_json(c, "/v1/cluster", "what=node_stats", NULL, NULL, &ret->doc);
        ret->at_ns = clock_mono_ns();
        ret->targets = json_object_get(ret->doc, "target");
        return code;
}

static bool is_error(const char *name)
{
        struct str s = str_of(name);
        return str_starts(s, STR("err.")) && str_ends(s, STR(".n"));
}

/* What was counted since; a target that began anew counts from nothing. */
static double grown(const json_t *now, const json_t *before, const char *name)
{
        uint64_t n = cli__number(now, name), b = cli__number(before, name);
        return (double)(n >= b ? n - b : n);
}

static struct rates rates_of(const json_t *stats, const json_t *earlier, double seconds)
{
        static const char *const others[] = { "head.n", "del.n", "lst.n", "append.n", "ren.n", "getbatch.n" };
        const json_t *now = json_object_get(stats, "tracker"), *before = json_object_get(earlier, "tracker");
        const json_t *capacity = json_object_get(stats, "capacity");
        struct rates r = { .full = cli__number(capacity, "pct_max"), .wrong = cli__field(capacity, "cs_err") };
        const char *name;
        json_t *value;
        r.get = grown(now, before, "get.n");
        r.put = grown(now, before, "put.n");
        r.get_ms = r.get > 0 ? grown(now, before, "get.ns.total") / r.get / 1e6 : 0;
        r.put_ms = r.put > 0 ? grown(now, before, "put.ns.total") / r.put / 1e6 : 0;
        r.batches = grown(now, before, "getbatch.n") / seconds;
        r.batch_objects =
                (grown(now, before, "getbatch.obj.n") + grown(now, before, "getbatch.file.n")) /
                seconds;
        r.batch_bytes = (grown(now, before, "getbatch.obj.size") +
                         grown(now, before, "getbatch.file.size")) /
                        seconds;
        r.get_bytes = grown(now, before, "get.size") / seconds + r.batch_bytes;
        r.put_bytes = grown(now, before, "put.size") / seconds;
        r.get /= seconds;
        r.put /= seconds;
        for (size_t i = 0; i < ARRAY_LEN(others); i++)
                r.other += grown(now, before, others[i]) / seconds;
        json_object_foreach((json_t *)(uintptr_t)now, name, value)
        {
                struct str s = str_of(name);
                if (is_error(name))
                        r.errors += grown(now, before, name) / seconds;
                if (str_starts(s, STR("disk.")) && str_ends(s, STR(".util")))
                        r.busy = MAX(r.busy, cli__number(now, name));
        }
        return r;
}

/* The counters that trusted gateways have sent to a target, in the form of a target's own. */
static json_t *of_gateways(const json_t *stats)
{
        json_t *tracker = json_object(), *value;
        const char *name;
        json_object_foreach (json_object_get(stats, "tracker"), name, value)
                if (str_starts(str_of(name), STR(GATEWAYS_PREFIX)))
                        json_object_set(tracker, name + strlen(GATEWAYS_PREFIX), value);
        return json_pack("{s:o}", "tracker", tracker);
}

static void add(struct rates *sum, const struct rates *r)
{
        double get = sum->get + r->get, put = sum->put + r->put;
        sum->get_ms = get > 0 ? (sum->get_ms * sum->get + r->get_ms * r->get) / get : 0;
        sum->put_ms = put > 0 ? (sum->put_ms * sum->put + r->put_ms * r->put) / put : 0;
        sum->get = get;
        sum->put = put;
        sum->get_bytes += r->get_bytes;
        sum->put_bytes += r->put_bytes;
        sum->batches += r->batches;
        sum->batch_objects += r->batch_objects;
        sum->batch_bytes += r->batch_bytes;
        sum->other += r->other;
        sum->errors += r->errors;
        sum->busy = MAX(sum->busy, r->busy);
        sum->full = MAX(sum->full, r->full);
}

/* False: no trusted gateway has served a request itself. */
static bool rates_of_gateways(const struct reading *now, const struct reading *before,
                              double seconds, struct rates *ret)
{
        bool any = false;
        const char *id;
        json_t *stats;
        *ret = (struct rates){ .wrong = "", .diskless = true };
        json_object_foreach (now->targets, id, stats) {
                AUTO_JSON json_t *counted = of_gateways(stats);
                AUTO_JSON json_t *earlier = of_gateways(json_object_get(before->targets, id));
                const struct rates r = rates_of(counted, earlier, seconds);
                add(ret, &r);
                any = any || json_object_size(json_object_get(counted, "tracker")) > 0;
        }
        return any;
}

static void print_row(const char *name, const char *host, const struct rates *r)
{
        char get[32], put[32], read[32], written[32];
        printf("%-16s %9s %10s %8.2f  %9s %10s %8.2f  %7.0f %8.1f", name,
               cli__count((uint64_t)(r->get + 0.5), get), cli__bytes((uint64_t)r->get_bytes, read),
               r->get_ms, cli__count((uint64_t)(r->put + 0.5), put),
               cli__bytes((uint64_t)r->put_bytes, written), r->put_ms, r->other, r->errors);
        if (r->diskless)
                printf(" %5s %5s\n", "-", "-");
        else
                printf(" %4" PRIu64 "%% %4" PRIu64 "%%%s\n", r->busy, r->full, host);
}

static void print_batches(const struct rates *r)
{
        char objects[32], bytes[32];
        printf("batches: %.1f/s, with %s objects/s and %s/s, which the bytes of GET include\n",
               r->batches, cli__count((uint64_t)(r->batch_objects + 0.5), objects),
               cli__bytes((uint64_t)r->batch_bytes, bytes));
}

static void write_row(struct json_w *w, const char *name, const struct rates *r, double seconds)
{
        jw_object(w, name);
        jw_double(w, "seconds", seconds);
        jw_double(w, "get_per_s", r->get);
        jw_double(w, "get_bytes_per_s", r->get_bytes);
        jw_double(w, "get_ms", r->get_ms);
        jw_double(w, "put_per_s", r->put);
        jw_double(w, "put_bytes_per_s", r->put_bytes);
        jw_double(w, "put_ms", r->put_ms);
        jw_double(w, "batch_per_s", r->batches);
        jw_double(w, "batch_objects_per_s", r->batch_objects);
        jw_double(w, "batch_bytes_per_s", r->batch_bytes);
        jw_double(w, "other_per_s", r->other);
        jw_double(w, "errors_per_s", r->errors);
        jw_uint(w, "disk_busy_pct", r->busy);
        jw_uint(w, "disk_used_pct", r->full);
        if (r->wrong[0])
                jw_cstr(w, "wrong", r->wrong);
        jw_object_end(w);
}

static void show(const struct cli *c, const struct reading *now, const struct reading *before)
{
        double seconds = MAX((double)(now->at_ns - before->at_ns) / 1e9, 1e-3);
        AUTO_BUF struct buf b = BUF_INIT;
        struct rates all = { .wrong = "" }, gateways;
        struct json_w w;
        const char *id;
        json_t *stats;
        fputs(c->tty_out && !c->json ? "\033[H\033[J" : "", stdout);
        if (c->json)
                cli__json_begin(c, &w, &b);
        else
                printf("%-16s %9s %10s %8s  %9s %10s %8s  %7s %8s %5s %5s\n", "target", "GET/s", "bytes/s", "ms each", "PUT/s", "bytes/s",
                       "ms each", "other/s", "errors/s", "disk", "full");
        json_object_foreach(now->targets, id, stats)
        {
                struct rates r = rates_of(stats, json_object_get(before->targets, id), seconds);
                add(&all, &r);
                if (c->json)
                        write_row(&w, id, &r, seconds);
                else
                        print_row(id, c->tty_out ? cli_hosts_in(c, id) : "", &r);
        }
        bool has_gateways = rates_of_gateways(now, before, seconds, &gateways);
        add(&all, &gateways);
        if (has_gateways && c->json)
                write_row(&w, "gateways", &gateways, seconds);
        else if (has_gateways)
                print_row("gateways", "", &gateways);
        if (c->json)
                cli__json_end(&w);
        else if (json_object_size(now->targets) > 1 || has_gateways)
                print_row("all", "", &all);
        if (!c->json && all.batches > 0)
                print_batches(&all);
        json_object_foreach(now->targets, id, stats)
        {
                const char *wrong = cli__field(json_object_get(stats, "capacity"), "cs_err");
                if (!c->json && wrong[0])
                        printf("%s: %s\n", id, wrong);
        }
        (void)fflush(stdout);
        cli_warn_of_missing_targets(c, now->targets);
}

static void wait_until(int64_t at_ns)
{
        while (clock_mono_ns() < at_ns && !cli__interrupted())
                clock_sleep_ns(MIN(NAP_NS, MAX(at_ns - clock_mono_ns(), 1)));
}

/* ---- who does most ---- */

static void print_table(const struct cli *c, const char *by, const json_t *busiest, double seconds)
{
        char rate[32], bytes[32];
        fputs(c->tty_out ? "\033[H\033[J" : "", stdout);
        printf("%12s %12s  %s\n", "requests/s", "bytes/s", by);
        /* the busiest must not leave the screen by its upper end */
        size_t n = json_array_size(busiest);
        if (c->tty_out)
                n = MIN(n, (size_t)20);
        for (size_t i = 0; i < n; i++) {
                const json_t *one = json_array_get(busiest, i);
                const char *name = cli__field(one, "name");
                double each = (double)cli__number(one, "requests") / seconds;
                if (each < 10)
                        snprintf(rate, sizeof(rate), "%.1f", each);
                else
                        cli__count((uint64_t)(each + 0.5), rate);
                printf("%12s %12s  ", rate,
                       cli__bytes((uint64_t)((double)cli__number(one, "bytes") / seconds), bytes));
                printf("%s", name[0] ? name : "-");
                printf("\n");
        }
}

static int show_busiest(struct cli *c, const char *by)
{
        AUTO_JSON json_t *doc = NULL;
        char query[32];
        snprintf(query, sizeof(query), "by=%s", by);
        int code = cli__get_json(c, "/v1/orlop/busy", query, NULL, NULL, &doc);
        if (code)
                return code;
        if (c->json) {
                cli__json_line(doc);
        } else {
                double seconds = json_number_value(json_object_get(doc, "seconds"));
                print_table(c, by, json_object_get(doc, "busiest"), MAX(seconds, 1));
        }
        (void)fflush(stdout);
        return CLI_OK;
}

/* What the nodes have of the last seconds: nothing is waited for before the first look. */
static int top_by(struct cli *c, const struct cli_args *a, const char *by, int64_t every_ns,
                  uint64_t left)
{
        bool endless = left == 0;
        int code = CLI_OK;
        if (strcmp(by, "user") != 0 && strcmp(by, "client") != 0 && strcmp(by, "bucket") != 0)
                return cli__usage(a, err_new(ERR_INVALID,
                                             "--by %s: expecting user, client or bucket", by));
        while (!code && !cli__interrupted() && !ferror(stdout)) {
                code = show_busiest(c, by);
                if (!endless && --left == 0)
                        break;
                wait_until(clock_mono_ns() + every_ns);
        }
        return code;
}

int cli__run_top(struct cli *c, const struct cli_args *a)
{
        const char *every = cli_opt(a, "every"), *count = cli_opt(a, "count"), *by = cli_opt(a, "by");
        int64_t every_ns = 2 * NS_PER_SEC;
        uint64_t left = c->tty_out ? 0 : 1; /* 0: for ever */
        struct reading before, now;
        if (every != NULL && (!str_duration(str_of(every), &every_ns) || every_ns < 100 * NS_PER_MS))
                return cli__usage(a, err_new(ERR_INVALID, "--every %s: expecting a duration of at least 100ms", every));
        if (count != NULL && (!str_u64(str_of(count), &left) || left == 0))
                return cli__usage(a, err_new(ERR_INVALID, "--count %s: expecting a number of at least 1", count));
        bool endless = left == 0;
        if (by != NULL)
                return top_by(c, a, by, every_ns, left);
        int code = take_reading(c, &before);
        while (code == CLI_OK && (endless || left-- > 0)) {
                wait_until(before.at_ns + every_ns);
                if (cli__interrupted())
                        break;
                code = take_reading(c, &now);
                if (code == CLI_OK)
                        show(c, &now, &before);
                json_decref(before.doc);
                before = now;
                if (ferror(stdout))
                        break;
        }
        json_decref(before.doc);
        return code;
}

/* cli/bench/report.c: the plan, the results and the notes, as a table or as lines of JSON. */
#include <string.h>

#include "cli/bench/bench.h"
#include "os/clock.h"

#define ROW "%-16s  %9s  %10s  %8s  %12s  %9s  %9s  %9s  %5s\n"

static void plan_json(const struct bench *b, uint64_t bytes)
{
        struct buf text = BUF_INIT;
        struct json_w w;
        cli__json_begin(b->cli, &w, &text);
        jw_cstr(&w, "prefix", b->uri);
        jw_cstr(&w, "redundancy", b->redundancy);
        jw_uint(&w, "max_bytes", bytes);
        jw_bool(&w, "cut", b->cut);
        if (b->room.complete)
                jw_uint(&w, "room_bytes", b->room.at_start);
        if (b->memory > 0)
                jw_uint(&w, "memory_bytes", b->memory);
        cli__json_end(&w);
}

void bench_report_plan(const struct bench *b)
{
        static const char *const words[BENCH_KINDS][2] = { { "small objects", "object" },
                                                           { "large objects", "object" },
                                                           { "checkpoint", "part" } };
        char count[32], size[32], line[sizeof(b->uri) + 160];
        uint64_t bytes = 0;
        for (size_t k = 0; k < BENCH_KINDS; k++)
                bytes += b->sets[k].planned * b->sets[k].size;
        snprintf(line, sizeof(line), "%s at most %s below %s, with redundancy %s, and then %s it",
                 b->cli->dry ? "would write" : "writing", cli__bytes(bytes, size), b->uri,
                 b->redundancy, b->cli->dry ? "delete" : "deleting");
        if (b->cli->json && b->cli->dry)
                plan_json(b, bytes);
        else if (b->cli->json && !b->cli->quiet)
                cli__error("note: %s", line);
        cli__say(b->cli, "%s\n", line);
        bool fewer_jobs = false;
        for (size_t k = 0; k < BENCH_KINDS; k++) {
                const struct bench_set *set = &b->sets[k];
                if (set->planned == 0)
                        continue;
                cli__say(b->cli, "  %s: up to %s %s%s of %s, %u at a time", words[k][0],
                         cli__count(set->planned, count), words[k][1], set->planned == 1 ? "" : "s",
                         cli__bytes(set->size, size), set->jobs);
                if (set->write_jobs < set->jobs)
                        cli__say(b->cli, " (%u when writing)", set->write_jobs);
                cli__say(b->cli, "\n");
                fewer_jobs = fewer_jobs || set->write_jobs < set->jobs;
        }
        fflush(stdout);
        if (b->cut)
                cli__error("note: the plan was cut to half of what fits below space.highwm and the "
                           "quotas, which is about %s%s",
                           cli__bytes(b->room.at_start, size),
                           b->room.objects != UINT64_MAX ? " and a limited number of objects" : "");
        if (fewer_jobs)
                cli__error("note: fewer writes run at a time because the room is short, so their "
                           "rates may be too low");
}

void bench_report_heads(const struct bench *b)
{
        cli__say(b->cli, "\n" ROW, "TEST", "REQUESTS", "DATA", "TIME", "RATE", "OBJECTS/S", "P50",
                 "P99", "CORES");
        fflush(stdout);
}

static double per_second(uint64_t n, const struct bench_result *r)
{
        return (double)n * (double)NS_PER_SEC / (double)r->elapsed_ns;
}

/* Whether it is known if the test's data could have come from the targets' memory. */
static bool memory_matters(const struct bench *b, const struct bench_test *test)
{
        return b->memory > 0 && test->action != BENCH_WRITE && test->action != BENCH_DELETE;
}

static bool fits_memory(const struct bench *b, const struct bench_test *test)
{
        return b->sets[test->kind].begun * b->sets[test->kind].size <= b->memory;
}

static void result_json(const struct bench *b, const struct bench_test *test,
                        const struct bench_result *r)
{
        struct buf text = BUF_INIT;
        struct json_w w;
        cli__json_begin(b->cli, &w, &text);
        jw_cstr(&w, "test", test->name);
        jw_cstr(&w, "prefix", b->uri);
        jw_uint(&w, "requests", r->requests);
        jw_uint(&w, "objects", r->objects);
        jw_uint(&w, "bytes", r->bytes);
        jw_uint(&w, "retries", r->retries);
        jw_int(&w, "start_ms", r->start_ns / NS_PER_MS);
        jw_int(&w, "end_ms", (r->start_ns + r->elapsed_ns) / NS_PER_MS + 1);
        jw_double(&w, "seconds", (double)r->elapsed_ns / (double)NS_PER_SEC);
        jw_double(&w, "bytes_per_second", per_second(r->bytes, r));
        jw_double(&w, "objects_per_second", per_second(r->objects, r));
        jw_double(&w, "p50_ms", (double)r->p50_ns / (double)NS_PER_MS);
        jw_double(&w, "p99_ms", (double)r->p99_ns / (double)NS_PER_MS);
        jw_double(&w, "client_cores", r->cores);
        jw_bool(&w, "client_limited", r->client_limited);
        jw_bool(&w, "host_busy", r->host_busy);
        jw_bool(&w, "unhealthy", b->unhealthy);
        if (r->from_disks_pct >= 0)
                jw_int(&w, "from_disks_pct", r->from_disks_pct);
        if (r->outliers)
                jw_json(&w, "outliers", r->outliers);
        if (test->action == BENCH_WRITE)
                jw_bool(&w, "out_of_room", r->out_of_room);
        if (memory_matters(b, test))
                jw_bool(&w, "fits_memory", fits_memory(b, test));
        cli__json_end(&w);
}

static void result_text(const struct bench *b, const struct bench_test *test,
                        const struct bench_result *r)
{
        char requests[32], bytes[32], elapsed[32], speed[32], p50[32], p99[32], cores[32];
        char rate[40] = "-", objects[32] = "-";
        if (r->bytes > 0)
                snprintf(rate, sizeof(rate), "%s/s",
                         cli__bytes((uint64_t)per_second(r->bytes, r), speed));
        if (test->kind != BENCH_CHECKPOINT)
                cli__count((uint64_t)(per_second(r->objects, r) + 0.5), objects);
        snprintf(cores, sizeof(cores), "%.1f", r->cores);
        cli__say(b->cli, ROW, test->name, cli__count(r->requests, requests),
                 r->bytes > 0 ? cli__bytes(r->bytes, bytes) : "-",
                 cli__elapsed(r->elapsed_ns, elapsed), rate, objects, cli__elapsed(r->p50_ns, p50),
                 cli__elapsed(r->p99_ns, p99), cores);
}

static void outliers_text(const struct bench *b, const json_t *outliers)
{
        for (size_t i = 0; i < json_array_size(outliers); i++) {
                const json_t *one = json_array_get(outliers, i);
                const char *disk = cli__field(one, "disk");
                cli__say(b->cli,
                         "  slow: %s%s%snode %s (%s): %.1f ms per %s; the median is %.2f ms\n",
                         disk[0] ? "disk " : "", disk, disk[0] ? " of " : "",
                         cli__field(one, "node"), cli__field(one, "address"),
                         json_number_value(json_object_get(one, "ms")), cli__field(one, "what"),
                         json_number_value(json_object_get(one, "median_ms")));
        }
}

static void add_name(struct buf *names, const struct bench_test *test)
{
        buf_printf(names, "%s%s", names->n > 0 ? ", " : "", test->name);
}

void bench_report_result(const struct bench *b, const struct bench_test *test,
                         const struct bench_result *r, struct bench_notes *notes)
{
        if (b->cli->json)
                result_json(b, test, r);
        else
                result_text(b, test, r);
        outliers_text(b, r->outliers);
        fflush(stdout);
        if (r->out_of_room)
                add_name(&notes->out_of_room, test);
        if (r->retries > 0)
                add_name(&notes->retried, test);
        if (r->client_limited)
                add_name(&notes->client_limited, test);
        else if (r->host_busy)
                add_name(&notes->host_busy, test);
        if (r->from_disks_pct >= 0) {
                add_name(&notes->from_disks, test);
                buf_printf(&notes->from_disks, " %d%%", r->from_disks_pct);
        } else if (memory_matters(b, test) && fits_memory(b, test)) {
                add_name(&notes->fits_memory, test);
        }
}

void bench_report_notes(const struct bench *b, struct bench_notes *notes)
{
        char size[32];
        cli__say(b->cli, "\n%s\n",
                 b->read_only
                         ? "Nothing was written or deleted."
                         : "All bytes were read back as written, and the test data is deleted.");
        if (b->unhealthy && b->read_only)
                cli__say(b->cli, "\nThe cluster was not healthy during the run.\nRepeat the run "
                                 "when \"orlop health\" finds no problem.\n");
        else if (b->unhealthy)
                cli__say(
                        b->cli,
                        "\nThe cluster was not healthy during the run, so writes may have got less "
                        "than redundancy %s.\nRepeat the run when \"orlop health\" finds no "
                        "problem.\n",
                        b->redundancy);
        if (notes->out_of_room.n > 0)
                cli__say(b->cli,
                         "\nWriting stopped early in: %s.\nThis run and other clients had used "
                         "half of the room below space.highwm and the quotas.\n",
                         buf_cstr(&notes->out_of_room));
        if (notes->retried.n > 0)
                cli__say(b->cli,
                         "\nRequests were retried in: %s.\nA node was down or slow to respond, or "
                         "a rate limit applied. See \"orlop health\" and \"orlop quota ls\".\n",
                         buf_cstr(&notes->retried));
        if (notes->client_limited.n > 0)
                cli__say(b->cli,
                         "\nThis client's CPU was the limit in: %s.\nThe cluster may be faster. "
                         "Raise --jobs if this host has idle cores, or run on several hosts.\n",
                         buf_cstr(&notes->client_limited));
        if (notes->host_busy.n > 0)
                cli__say(b->cli,
                         "\nThis host had no idle CPU time in: %s.\nThe cluster may be faster. "
                         "Run on a host without nodes or other work.\n",
                         buf_cstr(&notes->host_busy));
        if (notes->from_disks.n > 0)
                cli__say(b->cli,
                         "\nShare of the bytes that came from the disks: %s.\nThe rest came from "
                         "memory. To measure the disks, %s.\n",
                         buf_cstr(&notes->from_disks),
                         b->read_only ? "choose a folder that was not used recently"
                                      : "raise --size and --time");
        if (notes->fits_memory.n > 0)
                cli__say(b->cli,
                         "\nThe data fitted into the nodes' %s of memory in: %s.\nThese reads may "
                         "not have reached the disks. To measure those, raise --size and --time.\n",
                         cli__bytes(b->memory, size), buf_cstr(&notes->fits_memory));
        if (!b->other_store && b->memory == 0 && notes->from_disks.n == 0)
                cli__say(b->cli, "\nThe reads may have come from the nodes' memory. Its size is "
                                 "unknown, because this login cannot view the cluster.\n");
}

/* cli/bench/nodes.c: the health of the cluster during a run, and the share of a test's reads that
 * reached the disks. */
#include "cli/bench/bench.h"

static bool is_unhealthy(const json_t *report)
{
        return json_is_false(json_object_get(report, "healthy"));
}

static void warn(const struct bench *b, const json_t *report)
{
        const char *first =
                json_string_value(json_array_get(json_object_get(report, "problems"), 0));
        char writes[80] = "";
        if (!b->read_only)
                snprintf(writes, sizeof(writes), "writes may get less than redundancy %s, and ",
                         b->redundancy);
        cli__error("warning: the cluster is not healthy (%s): %sthe rates are not those of the "
                   "whole cluster",
                   first ? first : "a target is down, or does not report", writes);
}

json_t *bench_nodes_read(struct bench *b)
{
        const struct orlop_call call = { .method = "GET",
                                         .path = "/v1/orlop/health",
                                         .query = "objects=false&load=true" };
        struct orlop_reply *reply;
        json_t *report = NULL;
        if (!b->other_store && !cli__interrupted() && !orlop_call(b->cli->h, &call, &reply, NULL)) {
                err_free(json_parse(str_of(orlop_reply_body(reply, NULL)), SIZE_MAX, &report));
                orlop_reply_free(reply);
        }
        /* The estimate of the room shows a missing target to users who cannot view the cluster. */
        bool unhealthy = report ? is_unhealthy(report) : b->room.limited && !b->room.complete;
        if (unhealthy && !b->unhealthy)
                warn(b, report);
        b->unhealthy = b->unhealthy || unhealthy;
        return report;
}

/* False if a target that is up lacks the counter in either report, or has restarted. */
static bool read_from_disks(const json_t *before, const json_t *after, uint64_t *ret)
{
        *ret = 0;
        for (size_t i = 0; i < json_array_size(after); i++) {
                const json_t *node = json_array_get(after, i), *now = json_object_get(node, "load");
                const json_t *then = bench_counters_of(before, cli__field(node, "id"));
                bool down = str_eq(str_of(cli__field(node, "state")), STR("down"));
                if (!cli__field(node, "target")[0] || (down && !then))
                        continue;
                uint64_t a = cli__number(then, "disk_read_bytes");
                uint64_t z = cli__number(now, "disk_read_bytes");
                if (!then || !now || z < a)
                        return false;
                *ret += z - a;
        }
        return true;
}

void bench_nodes_judge(const json_t *before, const json_t *after, const struct bench_test *test,
                       struct bench_result *r)
{
        const json_t *then = json_object_get(before, "nodes");
        const json_t *now = json_object_get(after, "nodes");
        uint64_t bytes;
        r->from_disks_pct = -1;
        if (!then || !now)
                return;
        r->outliers = bench_outliers(then, now);
        if (test->action != BENCH_WRITE && r->bytes > 0 && read_from_disks(then, now, &bytes))
                r->from_disks_pct = (int)MIN(100 * (double)bytes / (double)r->bytes + 0.5, 100.0);
}

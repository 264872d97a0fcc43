/* cli/gateway.c: lists the gateways that report to the cluster. */
#include "cli/gateway.h"

#include <stdlib.h>
#include <string.h>

#define LINE "%-24s  %-15s  %-7s  %-20s  %8s  %10s  %10s  %6s\n"

static int by_host(const void *a, const void *b)
{
        return strcmp(cli__field(*(const json_t *const *)a, "host"),
                      cli__field(*(const json_t *const *)b, "host"));
}

static void print_gateway(const json_t *g)
{
        double hits = (double)cli__number(g, "hit_bytes"),
               all = hits + (double)cli__number(g, "miss_bytes");
        char rate[32] = "-", used[32], limit[32], errors[32];
        if (all > 0)
                snprintf(rate, sizeof(rate), "%.0f%%", 100 * hits / all);
        printf(LINE, cli__field(g, "host"), cli__field(g, "address"),
               json_is_true(json_object_get(g, "trusted")) ? "yes" : "no", cli__field(g, "release"),
               rate, cli__bytes(cli__number(g, "cache_bytes"), used),
               cli__bytes(cli__number(g, "cache_limit_bytes"), limit),
               cli__count(cli__number(g, "cache_errors"), errors));
}

int cli__run_gateway_ls(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *list = NULL;
        int code = cli__get_json(c, "/v1/gateways", NULL, NULL, NULL, &list);
        (void)a;
        if (code)
                return code;
        size_t n = json_array_size(list);
        if (c->json)
                cli__json_line(list);
        if (c->json || n == 0) {
                cli__say(c, "no gateway has reported in the last 30 seconds\n");
                return CLI_OK;
        }
        const json_t **sorted = calloc(n, sizeof(*sorted));
        if (!sorted)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        for (size_t i = 0; i < n; i++)
                sorted[i] = json_array_get(list, i);
        qsort((void *)sorted, n, sizeof(*sorted), by_host);
        printf(LINE, "HOST", "ADDRESS", "TRUSTED", "RELEASE", "HIT RATE", "CACHED", "LIMIT",
               "ERRORS");
        for (size_t i = 0; i < n; i++)
                print_gateway(sorted[i]);
        free((void *)sorted);
        return CLI_OK;
}

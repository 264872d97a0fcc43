/* cli/handle.c: see handle.h. */
#include "cli/handle.h"

#include "os/clock.h"

int cli__open(const struct cli_args *a, const char *endpoint, struct orlop **ret)
{
        struct orlop_error error;
        int64_t timeout;
        struct err *e = cli_opt_duration(a, "timeout", 60 * NS_PER_SEC, &timeout);
        if (e)
                return cli__usage(a, e);
        const struct orlop_options o = {
                .endpoint = endpoint,
                .token_file = cli_opt(a, "token-file"),
                .ca_file = cli_opt(a, "ca-file"),
                .insecure = cli_has(a, "insecure"),
                .timeout_ms = (unsigned)MIN(MAX(timeout / NS_PER_MS, 1), (int64_t)INT32_MAX),
                .connections = 256,
        };
        if (!orlop_open(&o, ret, &error)) {
                if (getenv("ORLOP_RETRY") == NULL)
                        orlop_set_retry(*ret, 0, ORLOP_RETRY_FAILOVER);
                return CLI_OK;
        }
        int code = cli__fail(&error, "open");
        return error.code == ORLOP_INVALID ? CLI_USAGE : code;
}

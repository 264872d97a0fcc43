/* cli/upgrade.c: cluster upgrade status, cluster upgrade finish. */
#include "cli/upgrade.h"

#include <inttypes.h>

#include "cli/hosts.h"
#include "cli/priv.h"

#define LEVEL_OLDEST 14u /* that of release 0.8.0 */

struct err *cli_upgrade_check(const json_t *status)
{
        uint64_t level = cli__number(status, "feature_level");
        if (level >= LEVEL_OLDEST)
                return NULL;
        return err_new(ERR_UNSUPPORTED,
                       "the cluster is at feature level %" PRIu64 ", but this command requires %u: "
                       "upgrade the cluster to 0.8.0 or later, and run \"orlop cluster upgrade finish\"",
                       level, LEVEL_OLDEST);
}

/* A node of an earlier release compares only with its own level. */
static void correct_status(json_t *status)
{
        const json_t *members = json_object_get(status, "members");
        for (size_t i = 0; i < json_array_size(members); i++) {
                uint64_t level = cli__number(json_array_get(members, i), "feature_level");
                if (level <= cli__number(status, "supported_level"))
                        continue;
                json_object_set_new(status, "supported_level", json_integer((json_int_t)level));
                json_object_set_new(status, "finished", json_false());
        }
}

static void print_status(const struct cli *c, json_t *status)
{
        correct_status(status);
        const json_t *members = json_object_get(status, "members");
        uint64_t supported = cli__number(status, "supported_level");
        bool finished = json_is_true(json_object_get(status, "finished"));
        bool ready = !json_is_true(json_object_get(status, "rebalancing"));
        if (c->json) {
                cli__json_line(status);
                return;
        }
        cli__say(c, "cluster feature level: %" PRIu64 "\n", cli__number(status, "feature_level"));
        for (size_t i = 0; i < json_array_size(members); i++) {
                const json_t *m = json_array_get(members, i);
                bool up = json_is_true(json_object_get(m, "up")), old = cli__number(m, "feature_level") < supported;
                cli__say(c, "  %-20s supports level %" PRIu64 "%s%s%s\n", cli__field(m, "id"), cli__number(m, "feature_level"),
                         old ? ", not upgraded" : "", up ? "" : ", down",
                         cli_hosts_in(c, cli__field(m, "id")));
                ready = ready && up && !old;
        }
        if (finished)
                cli__say(c, "The upgrade is finished. Releases with a lower feature level cannot run in this cluster.\n");
        else
                cli__say(c, "The upgrade is not finished: nodes can still be rolled back.\n%s\n",
                         ready ? "\"orlop cluster upgrade finish\" enables the new features."
                               : "It can be finished when all nodes are upgraded and up, none has --feature-level, and no rebalance is in progress.");
        if (json_object_get(status, "objects_searched") != NULL)
                cli__say(c,
                         "The search for rights of removed identity providers has read %" PRIu64
                         " objects.\n"
                         "New providers are refused until it is complete. \"orlop doctor\" shows "
                         "its errors.\n",
                         cli__number(status, "objects_searched"));
}

int cli__run_upgrade_status(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *status = NULL;
        (void)a;
        int code = cli__get_json(c, CLI_UPGRADE_PATH, NULL, NULL, NULL, &status);
        if (code == CLI_OK)
                print_status(c, status);
        return code;
}

int cli__run_upgrade_finish(struct cli *c, const struct cli_args *a)
{
        AUTO_JSON json_t *status = NULL;
        AUTO_FREE char *text = NULL;
        int code = cli__act(c, "POST", "/v1/orlop", NULL, NULL, "finish-upgrade", "", NULL, &text);
        (void)a;
        if (code == CLI_FAILED)
                cli__error("\"orlop cluster upgrade status\" shows which nodes are down or not upgraded");
        if (code != CLI_OK)
                return code;
        struct err *e = json_parse(str_of(text), SIZE_MAX, &status);
        if (e != NULL)
                return cli__fail_err(err_wrap(e, "the server's response to finish-upgrade"));
        print_status(c, status);
        return json_is_true(json_object_get(status, "finished")) ? CLI_OK : CLI_FAILED;
}

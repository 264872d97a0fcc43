/* cli/cluster_options.h: the options of the commands that add and remove nodes.
 * Only command.c includes it. */
#ifndef ORLOP_CLI_CLUSTER_OPTIONS_H
#define ORLOP_CLI_CLUSTER_OPTIONS_H

#include "cli/object_options.h"

// clang-format off
static const struct cli_option token_options[] = {
        { 0, "ttl", "DURATION", "token lifetime (default 1h; for gateways: unlimited)", CLI_NOTHING },
        { 0, "uses", "N", "number of nodes that can join with the token (default 1)", CLI_NOTHING },
        { 0, "role", "gateway", "admit any number of gateways, and no nodes", CLI_NOTHING },
        { 0, "revoke", "WHICH", "shut out the gateways of a token; give the token, a gateway's ID, or all", CLI_NOTHING },
        { 0 },
};
static const struct cli_option warm_options[] = {
        { 0, "check", NULL, "only print how much is cached", CLI_NOTHING },
        OPT_JOBS,
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option join_help_options[] = {
        { 0, "ttl", "DURATION", "token lifetime (default 1h)", CLI_NOTHING },
        { 0, "uses", "N", "number of nodes that can join with the token (default 1)", CLI_NOTHING },
        { 0 },
};
static const struct cli_option moving_options[] = {
        { 'w', "wait", NULL, "wait until the rebalance is complete", CLI_NOTHING },
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option maintenance_options[] = {
        OPT_NO_REBALANCE,
        { 'w', "wait", NULL, "wait until the rebalance is complete", CLI_NOTHING },
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option decommission_options[] = {
        { 0, "cancel", NULL, "cancel a decommission in progress and return the nodes to service", CLI_NOTHING },
        OPT_NO_REBALANCE,
        { 0, "rm-data", NULL, "delete the node's data after it has been moved", CLI_NOTHING },
        { 0, "keep-config", NULL, "keep the node's configuration so that it can join again", CLI_NOTHING },
        { 0, "no-shutdown", NULL, "leave the daemon running", CLI_NOTHING },
        { 'f', "force", NULL, "do not ask for confirmation", CLI_NOTHING },
        { 'w', "wait", NULL, "wait until the rebalance is complete", CLI_NOTHING },
        OPT_PROGRESS,
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option cluster_remove_options[] = {
        { 0, "lost", NULL, "declare the node's disks lost: objects stored only there are lost permanently", CLI_NOTHING },
        { 'f', "force", NULL, "do not ask for confirmation", CLI_NOTHING },
        OPT_DRY_RUN,
        { 0 },
};
static const struct cli_option shutdown_options[] = {
        { 'f', "force", NULL, "do not ask for confirmation", CLI_NOTHING },
        { 'w', "wait", NULL, "wait until all objects of the node have moved", CLI_NOTHING },
        OPT_PROGRESS,
        { 0 },
};
static const struct cli_option inspect_options[] = { { 0, "yes", NULL, "accepted, but has no effect", CLI_NOTHING }, { 0 } };
static const struct cli_option control_options[] = {
        { 0, "yes", NULL, "confirm that the other voters are permanently lost", CLI_NOTHING },
        { 0 },
};
// clang-format on

#endif

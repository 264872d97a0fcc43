/* cli/hosts.h: the machines behind node IDs. An address is that of the cluster port, which is known for a node that is down too.
 * Addresses go to the end of a line, so that scripts find the rest where it always was.
 *
 * Main thread. A result is valid until the next call. */
#ifndef ORLOP_CLI_HOSTS_H
#define ORLOP_CLI_HOSTS_H

#include "cli/priv.h"

/* "host:port" of a member of /v1/orlop/cluster; "" for a standalone node. */
const char *cli_host_of(const json_t *member);
/* " [ID is at host:port]" for the nodes, proxies and targets that a text names; " [host:port]" if the text is only an ID.
 * "" if there are none, or the user may not see the cluster. The first call reads the members. */
const char *cli_hosts_in(const struct cli *c, const char *text);
/* Warns that the output lacks the targets that are down. */
void cli_warn_of_down_targets(const struct cli *c);
/* Warns of the targets whose IDs this object lacks. It suits a view that is repeated. */
void cli_warn_of_missing_targets(const struct cli *c, const json_t *shown);
/* The host of the target with this ID, or "" if it is not known. */
const char *cli_host_of_target(const struct cli *c, const char *id);
/* The first error of this run that may name nodes, or null (fail.c). The caller frees it. */
char *cli_take_node_error(void);

#endif

/* flow/accounts/removals.h: permanent records of removed users, roles, issuers and access keys.
 *
 * A record is a hash of the account's name and time of creation, so it does not affect a later
 * account of the same name. Records are only ever added, and sites and backups exchange them in any
 * order. Threads: workers. */
#ifndef ORLOP_FLOW_ACCOUNTS_REMOVALS_H
#define ORLOP_FLOW_ACCOUNTS_REMOVALS_H

#include "base/json.h"
#include "flow/flow.h"

/* Records the removal of an account, before its document is deleted. Other documents are ignored. */
MUST_CHECK struct err *flow_removal_record(struct cluster *c, const char *key, const json_t *doc);
/* All records, as the keys of an object. The caller json_decref()s. */
MUST_CHECK struct err *flow_removals_get(struct cluster *c, json_t **ret);
/* The same, but only the records of these accounts, given as {KEY: DOCUMENT}. */
MUST_CHECK struct err *flow_removals_among(struct cluster *c, json_t *accounts, json_t **ret);

#define REMOVAL_RANGES 256u /* by the first byte of a record */
/* The number of records in one range. */
size_t flow_removals_count(struct cluster *c, unsigned range);
/* Adds the records of one range to the keys of an object. */
MUST_CHECK struct err *flow_removals_of_range(struct cluster *c, unsigned range, json_t *into);

/* Whether the records include this account. */
bool flow_removals_have(const json_t *removals, const char *key, const json_t *doc);
/* The same, but false for a role, which cannot be told from a later role of its name. */
bool flow_removals_forbid(const json_t *removals, const char *key, const json_t *doc);
/* Adds the records of another cluster, and deletes the accounts that they forbid. */
MUST_CHECK struct err *flow_removals_apply(struct node *n, json_t *removals);

#endif

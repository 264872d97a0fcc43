/* cli/backup/state.h: fits the saved configuration, users and keys into the requests of a restore.
 *
 * Accounts refer to each other, so one request has them all. The records of removed accounts are
 * independent, and go in pages. */
#ifndef ORLOP_CLI_BACKUP_STATE_H
#define ORLOP_CLI_BACKUP_STATE_H

#include "base/json.h"

/* The server reads all accounts for each page. */
#define STATE_PAGE_SMALL 10000u /* 240 kB: the first page, beside the accounts */
#define STATE_PAGE_LARGE 100000u

/* Returns the page of `removals` at the iterator, and advances it. The caller json_decref()s. */
MUST_CHECK struct err *state_next_removals(json_t *removals, size_t max, void **at, json_t **ret);
/* TOO_LARGE if a cluster would refuse the restore of this state, which may be null. */
MUST_CHECK struct err *state_check_size(const json_t *state);

#endif

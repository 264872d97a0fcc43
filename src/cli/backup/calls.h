/* cli/backup/calls.h: what a cluster is asked for by backups and restores. Any thread. */
#ifndef ORLOP_CLI_BACKUP_CALLS_H
#define ORLOP_CLI_BACKUP_CALLS_H

#include "base/json.h"
#include "client/orlop.h"

/* Appends "provider=…" and what else names a bucket in a query. */
void call_query(const struct orlop_bucket *b, struct buf *query);
/* GET or POST of a bucket with this action; value is borrowed and may be null. *ret (may be
 * null) is the answer. */
enum orlop_code call_bucket(struct orlop *h, const char *method, const struct orlop_bucket *b,
                            const char *action, const json_t *value, json_t **ret,
                            struct orlop_error *ret_error);
/* The same of the cluster's state, which `query` ("secrets=true") may say more of; posted as
 * restore-state if there is a value. */
enum orlop_code call_state(struct orlop *h, const char *query, const json_t *value, json_t **ret,
                           struct orlop_error *ret_error);
/* Checks that the data of a listed object exists, without verifying it. An empty `version` means the current one.
 * CORRUPT: data is lost, such as the chunks on a lost disk. UNAVAILABLE: that cannot be determined. */
MUST_CHECK struct err *call_check_data(struct orlop *h, const struct orlop_bucket *b,
                                       struct str name, const char *version, uint64_t size);

#endif

/* api/backup/accounts.h: decides which of a backup's users, roles, issuers and keys are restored. Workers. */
#ifndef ORLOP_API_BACKUP_ACCOUNTS_H
#define ORLOP_API_BACKUP_ACCOUNTS_H

#include "base/json.h"
#include "flow/flow.h"

/* Takes the accounts that this cluster has removed out of `saved`, except those that the list `revive`
 * names. `have` has the present accounts. Appends names to the report's lists "removed" and "revived".
 * unrecorded: the backup is this cluster's own, from before it recorded removals.
 * NOT_FOUND: the backup has nothing of a name in `revive`. */
MUST_CHECK struct err *backup_accounts_choose(struct cluster *c, json_t *saved, json_t *have,
                                              const json_t *revive, bool unrecorded,
                                              json_t *report);
/* Appends the saved keys that should work and do not, each with the reason. */
MUST_CHECK struct err *backup_accounts_test(struct cluster *c, json_t *saved, json_t *broken);

#endif

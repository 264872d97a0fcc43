/* flow/site/followed.h: refuses changes at a replica that its source would undo. Threads: workers. */
#ifndef ORLOP_FLOW_SITE_FOLLOWED_H
#define ORLOP_FLOW_SITE_FOLLOWED_H

#include "cluster/control.h"

#define LEDGER_DOC "replica-items/"
/* Request header: another site enables versioning or Object Lock, because its objects require it. */
#define SITE_ENABLE "x-orlop-enable"

/* ACCESS if another site replicates this account document here. */
MUST_CHECK struct err *flow_check_own_account(struct cluster *c, const char *key);
/* The same for a bucket's setting (settings.h). */
MUST_CHECK struct err *flow_check_own_setting(struct cluster *c, uint64_t bid, const char *name);
/* The same for each setting that differs between two texts of a bucket's S3 configuration. */
MUST_CHECK struct err *flow_check_own_settings(struct cluster *c, const struct bucket *b,
                                               struct str before, struct str after);

#endif

/* cli/rights.h: asks the cluster whether it would permit a step, before the step is taken or in its
 * place. One thread at a time for each struct. */
#ifndef ORLOP_CLI_RIGHTS_H
#define ORLOP_CLI_RIGHTS_H

#include "cli/priv.h"

/* The last folder in which all objects were permitted. A zeroed struct has none. */
struct cli_rights {
        const char *permission;
        struct cli_uri folder;
};

/* Fails, with a message, only if the cluster would certainly refuse `permission` (a literal, such
 * as "PUT") for this object. Where it cannot tell, as in release 0.8.0, the real request decides.
 * Returns an exit code. */
int cli__check_right(const struct cli *c, struct cli_rights *known, const char *permission,
                     const struct orlop_bucket *b, const char *object);

#endif

/* cli/output.h: a local file that gets its name only when it is complete. It inherits the owner, mode and ACL of the file
 * that it replaces. Devices and pipes are written in place. */
#ifndef ORLOP_CLI_OUTPUT_H
#define ORLOP_CLI_OUTPUT_H

#include <stdbool.h>

#include "base/err.h"

struct cli_output {
        int fd;
        const char *path; /* borrowed */
        char *temporary;  /* null: written in place */
};
#define AUTO_OUTPUT __attribute__((cleanup(cli_output_fini)))
/* Whether the path exists and cannot be replaced by a rename. */
bool cli_output_is_special(const char *path);
/* Opens o->fd, which must be -1 before. */
MUST_CHECK struct err *cli_output_begin(struct cli_output *o, const char *path);
/* Gives the file its name. With `durable`, both survive a power cut. */
MUST_CHECK struct err *cli_output_commit(struct cli_output *o, bool durable);
/* Removes a file that was not committed. */
void cli_output_fini(struct cli_output *o);

#endif

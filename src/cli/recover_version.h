/* cli/recover_version.h: the requests of `orlop mountpath recover` that keep a version's ID and date. */
#ifndef ORLOP_CLI_RECOVER_VERSION_H
#define ORLOP_CLI_RECOVER_VERSION_H

#include "cli/priv.h"
#include "s3/transfer.h"

/* Replaces the bytes of *ret by the IDs of the versions that the cluster has of a name: 8 bytes each, 0 for "null". */
MUST_CHECK struct err *cli__version_ids(struct cli *c, const struct orlop_bucket *b,
                                        struct str name, struct buf *ret);
/* Whether such a list has this version's ID. */
bool cli__version_is_listed(struct str ids, const struct s3_transfer *version);
/* Writes a version or a delete marker. `data` has version->size bytes. */
MUST_CHECK struct err *cli__version_write(struct cli *c, const struct orlop_bucket *b,
                                          const struct s3_transfer *version,
                                          const struct orlop_source *data);

#endif

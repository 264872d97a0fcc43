/* flow/site/torn.h (inside flow): checkpoints that have lost a file before it was replicated. Their
 * commit markers must not be sent (docs/design/recovery.md).
 *
 * A set of folders is a JSON object with the time of the last delete in each folder
 * (docs/format/transfer.md). Threads: any that may block. */
#ifndef ORLOP_FLOW_SITE_TORN_H
#define ORLOP_FLOW_SITE_TORN_H

#include "flow/site/link.h"

/* A name up to and including its last "/"; empty if it has none. */
struct str flow__folder_of(struct str name);
/* The rest of the name. */
struct str flow__file_of(struct str name);
/* Whether a marker is a pointer by its name. One that is renamed into place looks new each time. */
bool flow__is_named_pointer(struct str name);
/* Whether a name is replicated, and is not that of a marker, a temporary file or a log. */
bool flow__is_checkpoint_file(const struct site_config *config, struct str name);

/* Adds an entry to a set of folders, if it deletes what may be a file of a checkpoint. */
MUST_CHECK struct err *flow__folders_add(json_t *folders, const struct site_config *config,
                                         const struct changed_name *c);
/* Adds another set, which may be null. */
MUST_CHECK struct err *flow__folders_merge(json_t *folders, json_t *other);
/* Whether the set has a delete that follows this commit marker and belongs to its checkpoint. */
bool flow__folders_affect(const json_t *folders, const struct site_name *marker);

/* Records in the cluster metadata that the files deleted in these folders are at neither site. */
MUST_CHECK struct err *flow__torn_add(struct node *n, uint64_t bid, json_t *folders);
/* Records that any folder may have lost such a file by now. */
MUST_CHECK struct err *flow__torn_add_all(struct node *n, uint64_t bid);
/* The last such time in a set, or 0. */
uint64_t flow__torn_all_time(const json_t *folders);
/* Reads the recorded set, which may be null. The caller json_decref()s. */
MUST_CHECK struct err *flow__torn_get(const struct site_link *l, json_t **ret);
/* Why the marker of such a checkpoint is not sent. */
MUST_CHECK struct err *flow__torn_error(void);

#endif

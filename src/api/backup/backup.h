/* api/backup/backup.h (inside api): what `orlop backup` and `orlop restore` need beyond the wire:
 * objects with all that is recorded of them, S3's facts and older versions too, buckets with their
 * rules, and the part of the cluster's state that another cluster may have.
 *
 * All of it is for administrators. Workers. */
#ifndef ORLOP_API_BACKUP_BACKUP_H
#define ORLOP_API_BACKUP_BACKUP_H

#include "api/request/request.h"

/* One version of an object, as a JSON object without line ends. name: a key of the store.
 * `with_stamp` adds when its record last changed, which backups do not store. */
void api__backup_record(struct json_w *w, struct str name, const struct obj_meta *m, bool with_stamp);
/* The packed pairs of what api__backup_record() wrote; in the arena. MALFORMED. */
MUST_CHECK struct err *api__backup_pairs(struct arena *a, const json_t *custom, struct str *ret);

/* Whether this cluster can decrypt a version with this metadata, unless the key is a customer's. INVALID. */
MUST_CHECK struct err *api__backup_check_key(struct node *n, struct str custom);
/* Whether another service decides the settings, version IDs and dates of this bucket. */
static inline bool api__backup_is_foreign(const struct bck *b)
{
        return bck_is_remote(b);
}
/* The action "backup-settings". */
api_handler_fn api__backup_settings;
/* The action "import-digests": merges its value into a document, and returns the earlier one. */
api_handler_fn api__import_digests;
/* /v1/orlop/state: both ways. */
api_handler_fn api__backup_state_get, api__backup_state_put;

#endif

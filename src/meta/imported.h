/* meta/imported.h: version IDs of other services, which imported versions keep (docs/design/recovery.md). Pure; any thread.
 *
 * Such a version has an ID of ours, which orders it, and a pair with the other ID. The pair starts with the version's own
 * birth. A copy has another birth, so the pair means nothing there, and no writer has to remove it. */
#ifndef ORLOP_META_IMPORTED_H
#define ORLOP_META_IMPORTED_H

#include "base/str.h"

#define IMPORTED_PAIR "s3:origin" /* "<birth, 16 hex digits> <ID, or null> <source>" */
#define IMPORTED_ID_MAX 128

/* Whether a version can keep this ID: it is printable ASCII without spaces, and not too long. */
bool imported_id_valid(struct str id);
/* The value of the pair, in the arena. */
struct str imported_pair(struct arena *a, uint64_t born, struct str id, struct str source);
/* The ID in the value of the pair of the version with this birth. STR_NONE: that version was not imported. */
struct str imported_id(struct str value, uint64_t born);
/* The source in the value of the pair, as "HOST:PORT/BUCKET". Empty: it is not recorded. */
struct str imported_source(struct str value);

#endif

/* store/chunk/repair.h (inside store): replaces chunks of committed records: first the new files, then the record, and
 * only then are the old files deleted. store/chunks.h has the public part. Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_REPAIR_H
#define ORLOP_STORE_CHUNK_REPAIR_H

#include "store/engine.h"

/* Moves all guests away from a disk that takes no new objects. The caller is not in a set. */
MUST_CHECK struct err *chunks_evacuate(struct mountpath *leaving);
/* Logs the objects of other disks that have chunks on this disk, which is declared lost. */
void chunks_name_given_up(struct mountpath *mp);

#endif

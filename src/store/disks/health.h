/* store/disks/health.h: disks that fail or hang. For this folder alone. */
#ifndef ORLOP_STORE_DISKS_HEALTH_H
#define ORLOP_STORE_DISKS_HEALTH_H

#include "store/engine.h"

#define STORE_MISSED_MAX 3u /* of mountpath.missed: its files have vanished */

/* Whether a mountpath takes writes: NO_SPACE or IO when it has failed, UNAVAILABLE while its disk hangs. disks/health.c */
MUST_CHECK struct err *store__writable(const struct mountpath *mp);
/* Why it refuses one now, or did a moment ago. Never null. */
MUST_CHECK struct err *store__refused(const struct mountpath *mp);
/* Finds disks that hang, or answer again. To be called every second. */
void store__hangs_tick(struct store *s);
/* The background's: a disk that somebody uses is written to, so that it can be seen to hang. */
void store__pulse(struct mountpath *mp);
/* The background's: finds damaged metadata and vanished files. To be called every second. */
void store__faults_tick(struct mountpath *mp);
/* Whether the directories of the data files are absent. */
bool store__contents_missing(const struct mountpath *mp);
/* Counts an error of a mountpath's disk. disks/health.c */
void store__io_error(struct mountpath *mp);

#endif

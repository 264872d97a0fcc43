/* store/detached.h: remembers detached mountpaths, so that a command line that still names one does not attach it.
 *
 * The note is an empty file on each remaining disk, because the detached disk may be dead. It is never removed, and
 * counts only for a path that the node's state does not list. Threads: any that may block. */
#ifndef ORLOP_STORE_DETACHED_H
#define ORLOP_STORE_DETACHED_H

#include "store/store.h"

/* Whether the disk at `dir` has a note for `path`, which is a resolved path. */
bool store_was_detached(const char *path, const char *dir);
/* Lists a disabled mountpath again that store_open() has dropped because none of the node's objects are missing. A later
 * start would take its empty mount point for a new disk. */
void store_keep_attached(struct store *s, const char *path);
struct mountpath;
/* Inside store: writes the notes. A failure is logged. */
void store__note_detached(struct store *s, const struct mountpath *detached);

#endif

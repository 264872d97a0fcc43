/* os/syncfs.h: one sync for all files of a file system. Any thread that may block. */
#ifndef ORLOP_OS_SYNCFS_H
#define ORLOP_OS_SYNCFS_H

#include "base/err.h"

/* Whether syncfs_all() is as safe as a sync of each file, with this kernel and the directory's file system. */
bool syncfs_is_safe(int dirfd);
/* Whether a kernel with this release, as uname(2) has it, reports all errors of syncfs(2). */
bool syncfs_reports_errors(const char *release);
/* Makes these files and their names durable, and all else on their file system. fds[0] was opened before any of them
 * was written. `dirfd` is a directory there. After an error, the contents of all these files are unknown. */
MUST_CHECK struct err *syncfs_all(const int *fds, unsigned n, int dirfd);

#endif

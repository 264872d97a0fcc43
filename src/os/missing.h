/* os/missing.h: features of the kernel and of file systems that Orlop uses and this machine lacks.
 *
 * A program probes once, before it starts threads. Any thread may then read the result. */
#ifndef ORLOP_OS_MISSING_H
#define ORLOP_OS_MISSING_H

#include <stdbool.h>

struct missing {
        char text[400]; /* what is missing, and the consequence */
        const char *advice;
        bool minor; /* it affects only a feature that is off by default */
};

/* Checks /proc, seccomp, Landlock, asynchronous I/O and user namespaces. */
void missing_probe_kernel(void);
/* Creates an unnamed file in the directory. A feature is reported only for the first directory
 * that lacks it. Other errors are left to the code that uses the directory. */
void missing_probe_dir(const char *path);
/* Whether a file without RWF_NOWAIT may wait for a disk, as on ZFS and unlike on tmpfs. */
bool missing_nowait(void);
/* Whether a directory is on overlayfs, where cachestat(2) sees no pages. */
bool missing_cachestat(void);
/* The i-th result, or null after the last. */
const struct missing *missing_at(unsigned i);

#endif

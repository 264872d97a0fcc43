/* mount/kernel.h: the door between the kernel and mount.h. Only the files that include it use libfuse. */
#ifndef ORLOP_MOUNT_KERNEL_H
#define ORLOP_MOUNT_KERNEL_H

#define FUSE_USE_VERSION 312
#include <fuse_lowlevel.h>

#include "mount/mount.h"

struct kernel_mount {
        struct mount *m;
        const char *at;       /* the directory */
        double cache_s;       /* how long names and attributes are believed */
        bool foreground, read_only;
        bool any_user; /* the kernel checks no permissions, and the owners are the callers */
        void (*ready)(void *arg); /* it is mounted */
        void *arg;
};
/* Mounts it, and serves it until it is unmounted or a signal comes. False: it said why it can not be mounted. */
bool kernel_serve(struct fuse_args *args, const struct kernel_mount *k);

#endif

/* mount/kernel.h: the door between the kernel and mount.h. libfuse is seen behind it, and in main.c. */
#ifndef ORLOP_MOUNT_KERNEL_H
#define ORLOP_MOUNT_KERNEL_H

#define FUSE_USE_VERSION 312
#include <fuse_lowlevel.h>

#include "mount/mount.h"

struct kernel_mount {
        struct mount *m;
        const char *at;       /* the directory */
        double cache_s;       /* how long names and attributes are believed */
        bool foreground;
        void (*ready)(void *arg); /* it is mounted */
        void *arg;
};
/* Mounts it, and serves it until it is unmounted or a signal comes. False: it said why it can not be mounted. */
bool kernel_serve(struct fuse_args *args, const struct kernel_mount *k);
/* See mount_options. */
bool kernel_is_locked(uint64_t number, bool exclusive);

#endif

/* mount/reopen.h: the kernel's second attempt at an open.
 *
 * After ESTALE, the kernel looks the name up and opens it again, but only once. A file that changes often would be stale
 * again by then. So the second lookup opens the file already, and the second open takes that handle.
 * A thread in another PID namespace has the ID 0, and is served by pins.c. Any thread. */
#ifndef ORLOP_MOUNT_REOPEN_H
#define ORLOP_MOUNT_REOPEN_H

#include "mount/mount.h"

struct reopens;
/* Null: out of memory. */
struct reopens *mount_reopens_new(struct mount *m);
/* Leaves unused handles to mount_free(). Null is allowed. */
void mount_reopens_free(struct reopens *r);
/* As mount_lookup(), for a thread of a program. */
int mount_reopens_lookup(struct reopens *r, pid_t thread, struct mount_inode *folder,
                         const char *leaf, struct mount_inode **ret);
/* As mount_open(), for a thread of a program. */
int mount_reopens_open(struct reopens *r, pid_t thread, struct mount_inode *inode, int flags,
                       struct mount_handle **ret);

#endif

/* mount/flock.h: the kernel's requests for locks, as members of fuse_lowlevel_ops. The session's data is the mount. */
#ifndef ORLOP_MOUNT_FLOCK_H
#define ORLOP_MOUNT_FLOCK_H

#include "mount/kernel.h"

/* fcntl(F_GETLK). */
void kernel_getlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock);
/* fcntl(F_SETLK), or F_SETLKW if `waits` is set. */
void kernel_setlk(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, struct flock *lock,
                  int waits);
/* flock(). */
void kernel_flock(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi, int operation);

#endif

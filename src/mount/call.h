/* mount/call.h: the kernel's request that this thread serves. It can get its reply before its operation ends. */
#ifndef ORLOP_MOUNT_CALL_H
#define ORLOP_MOUNT_CALL_H

#include "mount/kernel.h"

struct call {
        struct fuse_session *session;
        struct mount *m;
        fuse_req_t req;
        struct mount_inode *inodes[2]; /* that the operation uses; null is allowed */
        size_t written;                /* the reply to a write */
        bool closes;
};
/* Call this before a function of mount.h that can wait. */
void kernel_call_begin(const struct call *c);
/* Replies with the error, if there is one. True: the request is still valid, and requires its reply. */
bool kernel_call_end(int error);
/* See mount_options. */
enum mount_caller kernel_call_caller(void);
/* See mount_options. */
void kernel_call_dismiss(int error);

#endif

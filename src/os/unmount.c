/* os/unmount.c: see unmount.h. */
#include "os/unmount.h"

#include <errno.h>
#include <spawn.h>
#include <stdint.h>
#include <sys/mount.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

/* The kernel may have cached stat(), but never statvfs(). */
bool unmount_is_needed(const char *at)
{
        struct statvfs s;
        return statvfs(at, &s) != 0 && (errno == ENOTCONN || errno == ECONNABORTED);
}

/* Only root can unmount without fusermount3. */
bool unmount_lazily(const char *at)
{
        const char *const words[] = { "fusermount3", "-uzq", "--", at, NULL };
        pid_t child;
        int status;
        if (umount2(at, MNT_DETACH) == 0)
                return true;
        return errno == EPERM &&
               posix_spawnp(&child, words[0], NULL, NULL, (char *const *)(uintptr_t)words,
                            environ) == 0 &&
               waitpid(child, &status, 0) == child && status == 0;
}

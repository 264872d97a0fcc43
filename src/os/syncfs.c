/* os/syncfs.c: see syncfs.h. */
#include "os/syncfs.h"

#include <linux/magic.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "os/file.h"
#include "os/file_priv.h"

/* syncfs reports failed write-back since Linux 5.8, and a failed commit of the journal since 5.17 (commits
 * 5679897eb104 and 2d86293c7075). Some older kernels have these fixes, but their release does not say so. */
bool syncfs_reports_errors(const char *release)
{
        char *end;
        unsigned long major = strtoul(release, &end, 10);
        unsigned long minor = *end == '.' ? strtoul(end + 1, NULL, 10) : 0;
        return major > 5 || (major == 5 && minor >= 17);
}

/* A tmpfs has nothing to make durable. */
bool syncfs_is_safe(int dirfd)
{
        struct utsname system;
        struct statfs fs;
        if (uname(&system) != 0 || !syncfs_reports_errors(system.release) ||
            fstatfs(dirfd, &fs) != 0)
                return false;
        return fs.f_type == XFS_SUPER_MAGIC || fs.f_type == EXT4_SUPER_MAGIC ||
               fs.f_type == TMPFS_MAGIC;
}

struct err *syncfs_all(const int *fds, unsigned n, int dirfd)
{
        int r;
        ASSERT(n > 0);
        /* The kernel reports the errors that the file system has had since this descriptor was opened. */
        CALL_ONCE(r, "syncfs", true, NULL, syncfs(fds[0]));
        if (r != 0)
                return err_sys(errno, "syncfs");
        for (unsigned i = 0; i < n; i++) {
                CALL_ONCE(r, "sync_file_range", false, NULL,
                          sync_file_range(fds[i], 0, 0, SYNC_FILE_RANGE_WAIT_BEFORE));
                if (r != 0)
                        return err_sys(errno, "write back a file");
        }
        /* Without a journal, ext4's syncfs writes the last metadata after its flush of the disk's cache. */
        return file_sync(dirfd);
}

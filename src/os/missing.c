/* os/missing.c: see missing.h. The probes bypass the fault layer, which counts the store's calls. */
#include "os/missing.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/landlock.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include "os/file.h"

enum feature { PROC, SECCOMP, LANDLOCK, AIO, NAMESPACES, TMPFILE, FALLOCATE, NOWAIT, FEATURES };

#define ZFS_MAGIC 0x2fc12fc1
#define OVERLAY_MAGIC 0x794c7630
#define LOCAL_DISK "Use ext4 or XFS on a local disk."

static const struct {
        const char *name, *effect, *advice;
} features[FEATURES] = {
        [PROC] = { "/proc", "objects above 32 KiB cannot be written", "Mount /proc." },
        [SECCOMP] = { "seccomp", "the sandbox cannot forbid running programs",
                      "Use a kernel with CONFIG_SECCOMP_FILTER." },
        [LANDLOCK] = { "Landlock", "the sandbox cannot restrict writes, even with --sandbox strict",
                       "Use Linux 5.19 or later with Landlock enabled, or Orlop's systemd unit." },
        [AIO] = { "asynchronous I/O", "it cannot be a Raft voter in a cluster",
                  "Allow the system call io_setup, and keep the sysctl fs.aio-max-nr above "
                  "fs.aio-nr." },
        [NAMESPACES] = { "unprivileged user namespaces", "ETL transformers cannot be sandboxed",
                         "For ETL, check the sysctls user.max_user_namespaces and "
                         "kernel.apparmor_restrict_unprivileged_userns." },
        [TMPFILE] = { "O_TMPFILE", "checks for a full or hanging disk are incomplete", LOCAL_DISK },
        [FALLOCATE] = { "fallocate", "space cannot be reserved in advance", LOCAL_DISK },
        [NOWAIT] = { "RWF_NOWAIT", "cached files are sent more slowly", LOCAL_DISK },
};

static struct missing found[FEATURES];
static bool on_overlay;

static void note(enum feature f, const char *where)
{
        if (found[f].advice != NULL)
                return;
        (void)snprintf(found[f].text, sizeof(found[f].text), "%.200s has no %.40s, so %.100s",
                       where, features[f].name, features[f].effect);
        found[f].advice = features[f].advice;
        found[f].minor = f == NAMESPACES;
}

/* -1: it cannot be read. */
static long number_in(const char *path)
{
        AUTO_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
        char text[24] = "";
        return fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 ? strtol(text, NULL, 10) : -1;
}

void missing_probe_kernel(void)
{
        static const char here[] = "this machine";
        if (access("/proc/self", F_OK) != 0)
                note(PROC, here);
        if (prctl(PR_GET_SECCOMP) < 0)
                note(SECCOMP, here);
        /* The sandbox cannot use version 1, which forbids renames between directories. */
        if (syscall(SYS_landlock_create_ruleset, NULL, 0, LANDLOCK_CREATE_RULESET_VERSION) < 2)
                note(LANDLOCK, here);
        if (syscall(SYS_io_setup, 0, NULL) < 0 && (errno == ENOSYS || errno == EPERM))
                note(AIO, here);
        long most = number_in("/proc/sys/fs/aio-max-nr");
        if (most >= 0 && number_in("/proc/sys/fs/aio-nr") >= most)
                note(AIO, here);
        if (number_in("/proc/sys/user/max_user_namespaces") == 0 ||
            number_in("/proc/sys/kernel/apparmor_restrict_unprivileged_userns") == 1)
                note(NAMESPACES, here);
}

void missing_probe_dir(const char *path)
{
        AUTO_FD int fd = open(path, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
        if (fd < 0 && (errno == EOPNOTSUPP || errno == EISDIR))
                note(TMPFILE, path);
        if (fd >= 0 && fallocate(fd, 0, 0, 1) != 0 && (errno == EOPNOTSUPP || errno == ENOSYS))
                note(FALLOCATE, path);
        struct statfs fs;
        char byte;
        if (fd >= 0 && fstatfs(fd, &fs) == 0 && fs.f_type == ZFS_MAGIC &&
            preadv2(fd, &(struct iovec){ &byte, 1 }, 1, 0, RWF_NOWAIT) < 0 && errno == EOPNOTSUPP)
                note(NOWAIT, path);
        if (statfs(path, &fs) == 0 && fs.f_type == OVERLAY_MAGIC)
                on_overlay = true;
}

bool missing_cachestat(void)
{
        return on_overlay;
}

bool missing_nowait(void)
{
        return found[NOWAIT].advice != NULL;
}

const struct missing *missing_at(unsigned i)
{
        for (unsigned f = 0; f < FEATURES; f++)
                if (found[f].advice != NULL && i-- == 0)
                        return &found[f];
        return NULL;
}

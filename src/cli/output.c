/* cli/output.c: see output.h. */
#include "cli/output.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "cli/priv.h"
#include "os/file.h"
#include "os/random.h"

#define ACL "system.posix_acl_access"

/* These links lead to a regular file if the shell has redirected the descriptor. */
static bool is_descriptor(struct str path)
{
        return str_starts(path, STR("/dev/std")) || str_starts(path, STR("/dev/fd/")) ||
               str_starts(path, STR("/proc/self/fd/"));
}

bool cli_output_is_special(const char *path)
{
        struct stat st;
        return stat(path, &st) == 0 && (!S_ISREG(st.st_mode) || is_descriptor(str_of(path)));
}

static bool copy_acl(int fd, const char *path)
{
        char acl[4096];
        ssize_t n = getxattr(path, ACL, acl, sizeof(acl));
        if (n >= 0)
                return fsetxattr(fd, ACL, acl, (size_t)n, 0) == 0;
        bool none = errno == ENODATA || errno == ENOTSUP;
        (void)fremovexattr(fd, ACL); /* inherited from the directory */
        return none;
}

/* If the group or the ACL cannot be kept, the new group gets no more than everybody had. */
static void inherit(int fd, const char *path, const struct stat *old)
{
        mode_t mode = old->st_mode & 0777;
        bool group = fchown(fd, old->st_uid, old->st_gid) == 0 ||
                     fchown(fd, (uid_t)-1, old->st_gid) == 0;
        if (!group || !copy_acl(fd, path))
                mode &= 0707 | (mode & 07) << 3;
        (void)fchmod(fd, mode); /* some file systems have no modes */
}

struct err *cli_output_begin(struct cli_output *o, const char *path)
{
        struct stat old;
        char suffix[16];
        bool replaces = stat(path, &old) == 0;
        o->path = path;
        if (replaces && cli_output_is_special(path)) {
                o->fd = open(path, O_WRONLY | O_CLOEXEC | (S_ISREG(old.st_mode) ? O_APPEND : 0));
                return o->fd < 0 ? err_sys(errno, "%s", path) : NULL;
        }
        const char *base = cli__basename(path);
        size_t kept = (size_t)(base - path) +
                      MIN(strlen(base), (size_t)NAME_MAX - strlen(".part-12345678"));
        random_id(suffix, 8);
        char *name;
        if (asprintf(&name, "%.*s.part-%s", (int)kept, path, suffix) < 0)
                return err_static(ERR_NO_MEMORY);
        o->fd = open(name, O_WRONLY | O_CLOEXEC | O_CREAT | O_EXCL, replaces ? 0600 : 0666);
        if (o->fd < 0) {
                struct err *e = err_sys(errno, "%s", path);
                free(name);
                return e;
        }
        o->temporary = name;
        if (replaces)
                inherit(o->fd, path, &old);
        return NULL;
}

/* A directory may be writable without being readable, and not every file system can sync one. */
static struct err *sync_directory(const char *path)
{
        size_t n = (size_t)(cli__basename(path) - path);
        AUTO_FREE char *dir = n > 0 ? strndup(path, n) : strdup(".");
        if (!dir)
                return err_static(ERR_NO_MEMORY);
        AUTO_FD int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return (fd >= 0 && fsync(fd) == 0) || errno == EACCES || errno == EINVAL
                       ? NULL
                       : err_sys(errno, "sync %s", dir);
}

struct err *cli_output_commit(struct cli_output *o, bool durable)
{
        if (!o->temporary)
                return NULL;
        if (durable)
                TRY_WRAP(file_sync(o->fd), "%s", o->path);
        int closed = close(o->fd); /* NFS reports a full disk only here */
        o->fd = -1;
        if (closed != 0 || rename(o->temporary, o->path) != 0)
                return err_sys(errno, "%s", o->path);
        free(o->temporary);
        o->temporary = NULL;
        return durable ? sync_directory(o->path) : NULL;
}

void cli_output_fini(struct cli_output *o)
{
        if (o->fd >= 0)
                (void)close(o->fd);
        if (o->temporary)
                (void)unlink(o->temporary);
        free(o->temporary);
}

/* cli/run/folder.c: a keeper's folder has its cache, its mounts' scratch files, and a link "mount-N"
 * to each mount point. A folder is abandoned if no socket has its name.
 *
 * Mount points are never deleted: on a shared file system, that would detach other hosts' mounts. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/run/run.h"
#include "os/abstract.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/unmount.h"

#define PREDECESSOR_NS (3 * NS_PER_SEC) /* for the keeper of a job that was just killed */

static int reserve(const char *at)
{
        char name[RUN_NAME_MAX];
        run_name_of(str_of(at), true, name);
        return abstract_bind(name);
}

static void link_path(const char *folder, unsigned index, char ret[static PATH_MAX])
{
        snprintf(ret, PATH_MAX, "%s/mount-%u", folder, index);
}

static bool is_mount_point(const char *at)
{
        struct stat own, above;
        AUTO_FREE char *parent = cli__join(at, "..");
        return parent && stat(at, &own) == 0 && stat(parent, &above) == 0 &&
               own.st_dev != above.st_dev;
}

static bool would_hide(const char *at, const char *path)
{
        AUTO_FREE char *real = realpath(path, NULL);
        size_t n = strlen(at);
        return real && strncmp(real, at, n) == 0 && (n == 1 || real[n] == '/' || real[n] == '\0');
}

struct err *run_directory_make(const char *dir)
{
        struct err *e = file_mkdir_all(dir, 0777);
        if (e == NULL && access(dir, W_OK) != 0)
                e = err_sys(errno, "%s", dir);
        return err_wrap(e, "choose a directory that you can write or create, and not one that "
                           "another user's job has created");
}

/* Mounts must not be stacked: the job that ends first would remove the other job's mount. */
struct err *run_mount_point_take(const char *folder, unsigned index, const char *dir, char **ret)
{
        bool is_dead = unmount_is_needed(dir); /* orlop-mount replaces it */
        if (!is_dead)
                TRY(run_directory_make(dir));
        AUTO_FREE char *at = realpath(dir, NULL);
        if (!at && is_dead)
                at = cli__real_place(dir);
        if (!at)
                return err_sys(errno, "%s", dir);
        if (would_hide(at, folder) || would_hide(at, "."))
                return err_new(ERR_INVALID,
                               "%s contains the cache or the working directory: choose another "
                               "mount point",
                               at);
        struct backoff pause = { .first_ns = 100 * NS_PER_MS,
                                 .deadline_ns = clock_mono_ns() + PREDECESSOR_NS };
        bool is_reserved;
        do
                is_reserved = reserve(at) >= 0;
        while (!is_reserved && backoff_wait(&pause));
        if (!is_reserved || (!is_dead && is_mount_point(at)))
                return err_new(ERR_IN_USE,
                               "%s is already mounted: give each job and step its own directory",
                               at);
        char link[PATH_MAX];
        link_path(folder, index, link);
        if (symlink(at, link) != 0)
                return err_sys(errno, "%s", link);
        *ret = at;
        at = NULL;
        return NULL;
}

void run_folder_remove(const char *folder)
{
        struct stat st;
        if (lstat(folder, &st) != 0 || !S_ISDIR(st.st_mode) || st.st_uid != geteuid())
                return;
        for (unsigned i = 0; i < RUN_MOUNTS_MAX; i++) {
                char link[PATH_MAX], at[PATH_MAX] = "";
                link_path(folder, i, link);
                if (readlink(link, at, sizeof(at) - 1) <= 0)
                        break;
                (void)unlink(link);
                AUTO_FD int reserved = reserve(at);
                if (reserved >= 0 && unmount_is_needed(at) && !unmount_lazily(at))
                        cli__error("warning: cannot unmount %s, which a killed job has left", at);
        }
        struct err *e = file_remove_tree(AT_FDCWD, folder);
        if (e)
                (void)cli__fail_err(err_wrap(e, "warning: cannot remove %s", folder));
}

void run_folders_sweep(const char *parent)
{
        char prefix[RUN_NAME_MAX];
        run_name_prefix(prefix);
        DIR *dir = opendir(parent);
        if (!dir)
                return;
        for (const struct dirent *entry; (entry = readdir(dir)) != NULL;) {
                if (!str_starts(str_of(entry->d_name), str_of(prefix)))
                        continue;
                AUTO_FD int abandoned = abstract_bind(entry->d_name);
                AUTO_FREE char *folder = cli__join(parent, entry->d_name);
                if (abandoned >= 0 && folder)
                        run_folder_remove(folder);
        }
        closedir(dir);
}

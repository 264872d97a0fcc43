/* etl/unseen.c: see unseen.h. The kernel reports only ENOENT or EACCES, so its lookup is repeated
 * here, one name at a time. */
#include "etl/unseen.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "os/file.h"

#define LINKS_MAX 40 /* the kernel's limit */

static bool format_path(char ret[static PATH_MAX], struct str first, struct str second)
{
        char text[PATH_MAX];
        int n = snprintf(text, sizeof(text), STR_FMT STR_FMT, STR_ARG(first), STR_ARG(second));
        return n < PATH_MAX && str_copy(ret, PATH_MAX, str_of(text));
}

/* Replaces the first link in an absolute path by its target. False: the path has no visible link. */
static bool follow_link(char path[static PATH_MAX])
{
        char link[PATH_MAX], target[PATH_MAX];
        for (size_t start = 1, end; start < strlen(path); start = end + 1) {
                end = start + strcspn(path + start, "/");
                str_copy(link, sizeof(link), (struct str){ path, end });
                ssize_t n = readlink(link, target, sizeof(target));
                if (n <= 0)
                        continue;
                struct str folder = { path, target[0] == '/' ? 0 : start };
                return format_path(link, folder, (struct str){ target, (size_t)n }) &&
                       format_path(path, str_of(link), str_of(path + end));
        }
        return false;
}

/* Follows the links of `path` as far as they can be seen, and opens the file at their end. Landlock
 * hides no path, but refuses to open it. */
static int open_end(char path[static PATH_MAX])
{
        for (unsigned i = 0; i < LINKS_MAX && follow_link(path); i++)
                continue;
        return open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
}

static bool read_interpreter(int fd, char ret[static PATH_MAX])
{
        char head[256] = "";
        if (read(fd, head, sizeof(head) - 1) < 2 || !str_starts(str_of(head), STR("#!")))
                return false;
        const char *name = head + 2 + strspn(head + 2, " \t");
        return name[0] == '/' &&
               str_copy(ret, PATH_MAX, (struct str){ name, strcspn(name, " \t\n") });
}

static bool is_hidden(int fd)
{
        return fd < 0 && (errno == ENOENT || errno == EACCES);
}

static struct err *unseen(const char *program, const char *path)
{
        return err_new(ERR_INVALID,
                       "the sandbox cannot see %s, which the program %s needs: add the folder of "
                       "that installation to \"see\" in the --etl file",
                       path, program);
}

static struct err *explain(const char *program)
{
        char path[PATH_MAX];
        struct stat st;
        if (lstat(program, &st) != 0 || !str_copy(path, sizeof(path), str_of(program)))
                return NULL;
        AUTO_FD int file = open_end(path);
        if (is_hidden(file))
                return unseen(program, path);
        if (file < 0 || !read_interpreter(file, path))
                return NULL;
        AUTO_FD int interpreter = open_end(path);
        return is_hidden(interpreter) ? unseen(program, path) : NULL;
}

struct err *etl__explain_unseen(const char *program, struct str folders)
{
        char path[PATH_MAX], here[PATH_MAX];
        if (program[0] == '/')
                return explain(program);
        if (strchr(program, '/') != NULL)
                folders = str_of(getcwd(here, sizeof(here)));
        while (folders.n > 0) {
                struct str folder = str_cut(&folders, ':');
                if (format_path(path, folder, STR("/")) &&
                    format_path(path, str_of(path), str_of(program)))
                        TRY(explain(path));
        }
        return NULL;
}

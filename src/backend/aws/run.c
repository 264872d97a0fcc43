/* backend/aws/run.c: runs the command of a credential_process.
 *
 * The command is split into words as a POSIX shell would, but no shell runs it. Its standard error goes to the node's. */
#include "backend/aws/aws.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/file.h"
#include "os/stop.h"

#define RUN_NS (30 * NS_PER_SEC)
#define LOOK_MS 200
#define REAP_NS (5 * NS_PER_MS)

static bool is_blank(char c)
{
        return c == ' ' || c == '\t';
}

/* Moves one word from *rest to *out. False: a quote or an escape is not finished. */
static bool take_word(struct str *rest, char **out)
{
        char quote = '\0';
        size_t i = 0;
        for (; i < rest->n && (quote != '\0' || !is_blank(rest->p[i])); i++) {
                char c = rest->p[i];
                if (quote != '\0' ? c == quote : c == '"' || c == '\'') {
                        quote = (char)(quote != '\0' ? '\0' : c);
                        continue;
                }
                if (c == '\\' && i + 1 == rest->n)
                        return false;
                if (c == '\\' && (quote == '\0' || (quote == '"' && (rest->p[i + 1] == '"' || rest->p[i + 1] == '\\'))))
                        c = rest->p[++i];
                *(*out)++ = c;
        }
        *(*out)++ = '\0';
        *rest = str_skip(*rest, i);
        return quote == '\0';
}

struct err *aws_split_command(struct str command, struct arena *a, char ***ret)
{
        char **words = arena_alloc(a, (command.n / 2 + 2) * sizeof(*words)), *out = arena_alloc(a, command.n + 1);
        size_t n = 0;
        if (words == NULL || out == NULL)
                return err_static(ERR_NO_MEMORY);
        while (command.n > 0) {
                if (is_blank(command.p[0])) {
                        command = str_skip(command, 1);
                        continue;
                }
                words[n++] = out;
                if (!take_word(&command, &out))
                        return err_new(ERR_INVALID, "the command has an unfinished quote or escape");
        }
        words[n] = NULL;
        *ret = words;
        return n > 0 ? NULL : err_new(ERR_INVALID, "the command is empty");
}

/* In a process group of its own, without the node's descriptors and blocked signals. Returns an errno value. */
static int spawn(char **words, int output, pid_t *ret)
{
        posix_spawn_file_actions_t files;
        posix_spawnattr_t how;
        sigset_t none, all;
        sigemptyset(&none);
        sigfillset(&all);
        if (posix_spawn_file_actions_init(&files) != 0)
                return ENOMEM;
        int problem = posix_spawnattr_init(&how);
        if (problem == 0) {
                bool ready = posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO) == 0 &&
                             posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0) == 0 &&
                             posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) == 0 &&
                             posix_spawnattr_setsigmask(&how, &none) == 0 && posix_spawnattr_setsigdefault(&how, &all) == 0 &&
                             posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETPGROUP) == 0;
                problem = ready ? posix_spawnp(ret, words[0], &files, &how, words, environ) : ENOMEM;
                posix_spawnattr_destroy(&how);
        }
        posix_spawn_file_actions_destroy(&files);
        return problem;
}

static struct err *check_time(int64_t deadline)
{
        if (stop_requested())
                return err_static(ERR_CANCELLED);
        return clock_mono_ns() < deadline ? NULL : err_recode(err_static(ERR_TIMEOUT), ERR_UNAVAILABLE, "the program does not finish");
}

static struct err *read_output(int64_t deadline, int fd, char *text, size_t *ret_n)
{
        for (*ret_n = 0; *ret_n < AWS_OUTPUT_MAX;) {
                TRY(check_time(deadline));
                if (poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, LOOK_MS) <= 0)
                        continue;
                ssize_t n = read(fd, text + *ret_n, AWS_OUTPUT_MAX - *ret_n);
                if (n == 0)
                        return NULL;
                if (n < 0 && errno != EINTR)
                        return err_sys(errno, "cannot read the program's output");
                *ret_n += n > 0 ? (size_t)n : 0;
        }
        return err_new(ERR_FORBIDDEN, "the program prints more than %zu bytes", AWS_OUTPUT_MAX);
}

struct err *aws_run(struct str command, char text[static AWS_OUTPUT_MAX], size_t *ret_n)
{
        AUTO_ARENA struct arena a;
        int64_t deadline = clock_mono_ns() + RUN_NS;
        int ends[2], status = 0;
        pid_t pid = 0;
        char **words;
        arena_init(&a, 1024, 0);
        TRY(aws_split_command(command, &a, &words));
        if (pipe2(ends, O_CLOEXEC) != 0)
                return err_sys(errno, "pipe");
        AUTO_FD int output = ends[0];
        int problem = spawn(words, ends[1], &pid);
        close(ends[1]);
        if (problem != 0)
                return err_recode(err_sys(problem, "cannot start the program"), ERR_FORBIDDEN, "no keys");
        struct err *e = read_output(deadline, output, text, ret_n);
        while (e == NULL && waitpid(pid, &status, WNOHANG) == 0) {
                clock_sleep_ns(REAP_NS);
                e = check_time(deadline);
        }
        if (e != NULL) {
                (void)kill(-pid, SIGKILL);
                (void)waitpid(pid, &status, 0);
                return e;
        }
        if (WIFSIGNALED(status))
                return err_new(ERR_FORBIDDEN, "the program was killed by signal %d", WTERMSIG(status));
        return status == 0 ? NULL : err_new(ERR_FORBIDDEN, "the program exited with status %d; see the node's log", WEXITSTATUS(status));
}

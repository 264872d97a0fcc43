/* cli/run/keeper.c: both ends of the connection between a task and the keeper.
 *
 * The task that binds the name starts the keeper. The keeper greets each task once the services are
 * ready. A task leaves by closing its side, or by dying. A task that connects while the keeper is
 * stopping gets no greeting, and starts over. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/run/run.h"
#include "os/abstract.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/file.h"

#define TASKS_MAX 960 /* fits the usual limit of 1,024 descriptors */
#define JOIN_ATTEMPTS 300

struct greeting {
        int code;
        char url[RUN_URL_MAX];
};

enum { LISTENER = 1 + RUN_MOUNTS_MAX, FIRST_TASK };
struct keeper {
        struct run_services services;
        struct pollfd watched[FIRST_TASK + TASKS_MAX]; /* the services' outputs come first */
        unsigned tasks;
};

static void accept_tasks(struct keeper *k, int code)
{
        for (int fd; (fd = accept4(k->watched[LISTENER].fd, NULL, NULL, SOCK_CLOEXEC)) >= 0;) {
                struct greeting g = { .code = code };
                memcpy(g.url, k->services.url, sizeof(g.url));
                if (k->tasks == TASKS_MAX) {
                        cli__error("at most %d tasks on a host can share a gateway", TASKS_MAX);
                        g.code = CLI_FAILED;
                }
                if (abstract_peer_is_own(fd) && send(fd, &g, sizeof(g), MSG_NOSIGNAL) > 0 &&
                    !g.code)
                        k->watched[FIRST_TASK + k->tasks++] =
                                (struct pollfd){ .fd = fd, .events = POLLIN };
                else
                        close(fd);
        }
}

/* The last connection stays open until this process exits. That keeps the last task alive, because
 * Slurm kills all other processes of a step when its tasks have exited. */
static void serve(struct keeper *k)
{
        accept_tasks(k, CLI_OK);
        while (k->tasks > 0) {
                for (unsigned i = 0; i < LISTENER; i++) {
                        const struct run_service *v = &k->services.all[i];
                        k->watched[i] =
                                (struct pollfd){ .fd = v->pid ? v->output : -1, .events = POLLIN };
                }
                if (poll(k->watched, FIRST_TASK + k->tasks, -1) < 0)
                        continue;
                for (unsigned i = 0; i < LISTENER; i++)
                        if (k->watched[i].revents)
                                run_services_attend(&k->services, i);
                accept_tasks(k, CLI_OK);
                struct pollfd *tasks = k->watched + FIRST_TASK;
                for (unsigned i = k->tasks; i-- > 0;) {
                        if (!tasks[i].revents)
                                continue;
                        if (--k->tasks > 0)
                                close(tasks[i].fd);
                        tasks[i] = tasks[k->tasks];
                }
        }
}

/* The keeper outlives its task, so it keeps only that task's stderr. */
static void close_inherited(int listener)
{
        DIR *dir = opendir("/proc/self/fd");
        for (const struct dirent *entry; dir && (entry = readdir(dir)) != NULL;) {
                int fd = (int)strtol(entry->d_name, NULL, 10);
                if (fd > STDERR_FILENO && fd != listener && fd != dirfd(dir))
                        close(fd);
        }
        if (dir)
                closedir(dir);
        AUTO_FD int null = open("/dev/null", O_RDWR | O_CLOEXEC);
        if (null >= 0) {
                dup2(null, STDIN_FILENO);
                dup2(null, STDOUT_FILENO);
        }
}

static void keep(const struct run_plan *plan, int listener)
{
        struct keeper k = { .services.plan = plan,
                            .watched[LISTENER] = { .fd = listener, .events = POLLIN } };
        (void)prctl(PR_SET_NAME, "orlop-keeper");
        close_inherited(listener);
        int code = run_services_start(&k.services);
        if (!code)
                serve(&k);
        run_services_stop(&k.services);
        if (code)
                accept_tasks(&k, code);
}

/* The keeper leaves the task's process tree and group. Without cgroups, it thus survives a SIGKILL
 * of the job, and cleans up. */
static struct err *start_keeper(const struct run_plan *plan, int listener)
{
        pid_t middle = fork();
        if (middle == 0) {
                sigset_t all;
                sigfillset(&all);
                sigprocmask(SIG_BLOCK, &all, NULL);
                (void)setsid();
                pid_t keeper = fork();
                if (keeper == 0)
                        keep(plan, listener);
                _exit(keeper < 0 ? errno : 0);
        }
        int status = 0;
        if (middle < 0 || waitpid(middle, &status, 0) < 0 || status != 0)
                return err_sys(status != 0 ? WEXITSTATUS(status) : errno, "start the gateway");
        return NULL;
}

/* *fd stays -1 if the name's holder does not listen. The first task connects before the keeper
 * exists, so that a keeper without tasks can always stop. */
static struct err *connect_or_start(const struct run_plan *plan, int *fd)
{
        AUTO_FD int listener = abstract_bind(plan->name);
        if (listener < 0 ? errno != EADDRINUSE : listen(listener, TASKS_MAX) != 0)
                return err_sys(errno, "listen on the socket @%s", plan->name);
        *fd = abstract_connect(plan->name);
        if (*fd < 0)
                return errno == ECONNREFUSED
                               ? NULL
                               : err_sys(errno, "connect to the socket @%s", plan->name);
        if (!abstract_peer_is_own(*fd))
                return err_new(
                        ERR_ACCESS,
                        "the socket @%s belongs to another user: \"ss -xlp\" shows the process",
                        plan->name);
        return listener < 0 ? NULL : start_keeper(plan, listener);
}

int run_keeper_join(const struct run_plan *plan, int *ret_fd, char ret_url[static RUN_URL_MAX])
{
        struct backoff pause = { .first_ns = 10 * NS_PER_MS,
                                 .max_ns = NS_PER_SEC,
                                 .attempts = JOIN_ATTEMPTS };
        do {
                AUTO_FD int fd = -1;
                struct greeting g;
                struct err *e = connect_or_start(plan, &fd);
                if (e)
                        return cli__fail_err(e);
                if (fd < 0 || recv(fd, &g, sizeof(g), 0) != sizeof(g))
                        continue;
                if (g.code) {
                        cli__error("the program was not started, because this host's gateway or a "
                                   "mount failed");
                        return g.code;
                }
                memcpy(ret_url, g.url, RUN_URL_MAX);
                *ret_fd = fd;
                fd = -1;
                return CLI_OK;
        } while (backoff_wait(&pause));
        cli__error("the socket @%s does not respond: \"ss -xap\" shows its process", plan->name);
        return CLI_FAILED;
}

void run_keeper_leave(int fd)
{
        char unused;
        (void)shutdown(fd, SHUT_WR);
        (void)recv(fd, &unused, 1, 0);
        close(fd);
}

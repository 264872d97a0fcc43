/* cli/run/program.c: runs a task's program, and passes signals on to it.
 *
 *     task ── reaper ─┬─ program
 *                     └─ witness
 *
 * The reaper is outside the job's process group, so it survives a SIGKILL of that group. It shares the
 * task's connection to the keeper, which therefore retains the mounts while any descendant lives.
 *
 * The program must get each signal once, because a second signal can interrupt its save. Some senders
 * signal only the task, and others its whole group or tree. The task reports its signals to the reaper.
 * The idle witness tells the two cases apart: a signal that it also got has reached the program. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/run/run.h"
#include "os/clock.h"
#include "os/file.h"

#define WITNESS_NS (500 * NS_PER_MS) /* for a sender that signals one process after another */
#define ORPHANS_S 120
#define CHILDREN_MAX 1024

struct pids {
        pid_t all[CHILDREN_MAX];
        unsigned count;
};
/* The state of the task or of the reaper. A descriptor that it does not use is -1. */
struct parent {
        pid_t child; /* the reaper or the program; 0: it has exited */
        int status;
        int signals;
        int reaper;                /* in the task */
        int task, witness, keeper; /* in the reaper */
        pid_t group;               /* of the task */
        sigset_t broadcast;        /* the signals that all processes got */
        struct pids unrelated;     /* children that do not descend from the program */
};

pid_t run_fork(void)
{
        pid_t parent = getpid(), child = fork();
        if (child == 0 && (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != parent))
                _exit(CLI_FAILED);
        return child;
}

/* ---- signals ---- */

int run_witness(void)
{
        (void)prctl(PR_SET_NAME, "signal-witness");
        for (int number; recv(STDIN_FILENO, &number, sizeof(number), 0) == sizeof(number);) {
                sigset_t one;
                sigemptyset(&one);
                sigaddset(&one, number);
                bool got =
                        sigtimedwait(&one, NULL, &(struct timespec){ .tv_nsec = WITNESS_NS }) > 0;
                (void)send(STDIN_FILENO, &got, sizeof(got), MSG_NOSIGNAL);
        }
        return CLI_OK;
}

/* It gets another command line, so that a signal to all processes named "orlop run" is passed on. */
static pid_t start_witness(int *ret_fd)
{
        int ends[2];
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
                return -1;
        pid_t pid = run_fork();
        if (pid == 0) {
                dup2(ends[1], STDIN_FILENO);
                execl("/proc/self/exe", "signal-witness", RUN_WITNESS_WORD, (char *)NULL);
                _exit(CLI_FAILED);
        }
        close(ends[1]);
        *ret_fd = ends[0];
        return pid;
}

static void pass_on(struct parent *t, int number)
{
        bool witnessed = false;
        if (send(t->witness, &number, sizeof(number), MSG_NOSIGNAL) > 0)
                (void)recv(t->witness, &witnessed, sizeof(witnessed), 0);
        if (witnessed)
                sigaddset(&t->broadcast, number);
        if (t->child && (!witnessed || getpgid(t->child) != t->group))
                kill(t->child, number);
}

/* Job control stops and continues this process together with the program. */
static void signals_to_pass(sigset_t *ret)
{
        static const int others[] = { SIGTSTP, SIGTTIN, SIGTTOU, SIGCONT, SIGPIPE };
        sigfillset(ret);
        for (size_t i = 0; i < ARRAY_LEN(others); i++)
                sigdelset(ret, others[i]);
}

/* The task closes its end early only if it is killed. */
static void hear_task(struct parent *t)
{
        int number;
        if (recv(t->task, &number, sizeof(number), 0) == sizeof(number)) {
                pass_on(t, number);
                return;
        }
        t->task = -1;
        if (t->child)
                kill(t->child, SIGKILL);
}

static void handle_events(struct parent *t, int timeout_ms)
{
        struct pollfd watched[] = { { .fd = t->signals, .events = POLLIN },
                                    { .fd = t->keeper, .events = POLLIN },
                                    { .fd = t->task, .events = POLLIN } };
        (void)poll(watched, ARRAY_LEN(watched), timeout_ms);
        for (struct signalfd_siginfo info; read(t->signals, &info, sizeof(info)) == sizeof(info);) {
                int number = (int)info.ssi_signo;
                if (number != SIGCHLD)
                        (void)send(t->reaper, &number, sizeof(number), MSG_NOSIGNAL | MSG_DONTWAIT);
        }
        if (watched[2].revents)
                hear_task(t);
        if (watched[1].revents) {
                cli__error(
                        "this host's gateway and mounts were killed, so the program gets SIGTERM");
                t->keeper = -1;
                if (t->child)
                        kill(t->child, SIGTERM);
        }
        int status;
        for (pid_t pid; (pid = waitpid(-1, &status, WNOHANG)) > 0;) {
                if (pid == t->child) {
                        t->child = 0;
                        t->status = status;
                }
        }
}

/* ---- processes that outlive the program ---- */

static bool has(const struct pids *set, pid_t pid)
{
        for (unsigned i = 0; i < set->count; i++)
                if (set->all[i] == pid)
                        return true;
        return false;
}

/* Only a process's parent can wait for it. */
static struct pids children_except(const struct pids *excluded)
{
        struct pids found = { .count = 0 };
        DIR *dir = opendir("/proc");
        if (!dir)
                return found;
        for (const struct dirent *entry;
             found.count < CHILDREN_MAX && (entry = readdir(dir)) != NULL;) {
                pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
                siginfo_t unused;
                if (pid > 0 &&
                    waitid(P_PID, (id_t)pid, &unused, WEXITED | WNOHANG | WNOWAIT) == 0 &&
                    !has(excluded, pid))
                        found.all[found.count++] = pid;
        }
        closedir(dir);
        return found;
}

/* A signal often ends a shell script at once, while its child still saves. Without the mount, that
 * child would write to the local directory. */
static void end_orphans(struct parent *t)
{
        int number = WIFSIGNALED(t->status) ? WTERMSIG(t->status) : 0;
        int64_t deadline = clock_mono_ns() + ORPHANS_S * NS_PER_SEC;
        struct pids before = { .count = 0 }, now = children_except(&t->unrelated);
        if (now.count > 0 && t->task >= 0) { /* the task's report of a signal may be late */
                pass_on(t, SIGTERM);
                if (number != 0 && number != SIGTERM)
                        pass_on(t, number);
        }
        for (bool was_late = false; now.count > 0; before = now) {
                handle_events(t, 500); /* first, because their signal may still be coming */
                now = children_except(&t->unrelated);
                bool is_late = clock_mono_ns() > deadline;
                bool is_signaled = sigismember(&t->broadcast, SIGTERM) == 1 ||
                                   (number != SIGINT && sigismember(&t->broadcast, number) == 1);
                if (is_late && !was_late)
                        cli__error(
                                "warning: killing processes that have outlived the program by %d s",
                                ORPHANS_S);
                was_late = is_late;
                for (unsigned i = 0; i < now.count; i++)
                        if (is_late || (!is_signaled && !has(&before, now.all[i])))
                                kill(now.all[i], is_late ? SIGKILL : SIGTERM);
        }
}

/* ---- the program ---- */

/* The program starts when the other processes have closed the gate's writing end. */
static pid_t start_program(const char *const *argv, const sigset_t *mask, const int gate[static 2])
{
        pid_t pid = run_fork();
        if (pid != 0)
                return pid;
        char unused;
        close(gate[1]);
        (void)!read(gate[0], &unused, 1);
        signal(SIGPIPE, SIG_DFL);
        sigprocmask(SIG_SETMASK, mask, NULL);
        execvp(argv[0], (char *const *)(uintptr_t)argv);
        int cause = errno;
        cli__error("cannot run %s: %s", argv[0], strerror(cause));
        _exit(cause == ENOENT ? 127 : 126); /* as a shell does */
}

static struct err *become_parent(struct parent *t, const sigset_t *handled)
{
        t->signals = signalfd(-1, handled, SFD_CLOEXEC | SFD_NONBLOCK);
        if (t->signals < 0)
                return err_sys(errno, "signalfd");
        (void)prctl(PR_SET_CHILD_SUBREAPER, 1);
        t->group = getpgrp();
        sigemptyset(&t->broadcast);
        t->unrelated = children_except(&t->unrelated);
        return NULL;
}

static void wait_for_descendants(struct parent *t)
{
        while (t->child)
                handle_events(t, -1);
        end_orphans(t);
}

/* The main function of the reaper. Its last act is to send the program's status to the task. */
static struct err *reap(const char *const *argv, const sigset_t *mask, int task, int keeper)
{
        struct parent t = { .reaper = -1, .task = task, .witness = -1, .keeper = keeper };
        sigset_t set;
        sigfillset(&set);
        sigprocmask(SIG_BLOCK, &set, NULL);
        sigemptyset(&set);
        sigaddset(&set, SIGCHLD);
        (void)prctl(PR_SET_NAME, "orlop-reaper");
        TRY(become_parent(&t, &set));
        int gate[2];
        if (pipe2(gate, O_CLOEXEC) != 0 || (t.child = start_program(argv, mask, gate)) < 0)
                return err_sys(errno, "start %s", argv[0]);
        /* The witness starts second, so it gets no signal that the program has missed. Without a
         * witness, every signal is passed on. */
        pid_t witness = start_witness(&t.witness);
        t.unrelated.all[t.unrelated.count++] = witness;
        (void)setsid(); /* both children stay in the task's group and session */
        close(gate[0]);
        close(gate[1]);
        wait_for_descendants(&t);
        close(t.witness);
        if (witness > 0)
                (void)waitpid(witness, NULL, 0);
        (void)send(task, &t.status, sizeof(t.status), MSG_NOSIGNAL);
        return NULL;
}

/* If the reaper is killed, so is the program, and the task ends the orphans instead. */
struct err *run_program(const char *const *argv, int keeper, int *ret_status)
{
        struct parent t = { .task = -1, .witness = -1, .keeper = -1 };
        sigset_t passed, before;
        signals_to_pass(&passed);
        sigprocmask(SIG_BLOCK, &passed, &before);
        TRY(become_parent(&t, &passed));
        AUTO_FD int signals = t.signals;
        int ends[2];
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0)
                return err_sys(errno, "start %s", argv[0]);
        AUTO_FD int reaper = t.reaper = ends[0];
        t.child = fork();
        if (t.child == 0) {
                close(signals);
                close(reaper);
                struct err *e = reap(argv, &before, ends[1], keeper);
                _exit(e ? cli__fail_err(e) : CLI_OK);
        }
        struct err *e = t.child < 0 ? err_sys(errno, "start %s", argv[0]) : NULL;
        close(ends[1]);
        TRY(e);
        wait_for_descendants(&t);
        /* If the reaper has left a signal unread, the first call fails with ECONNRESET. */
        ssize_t n = recv(reaper, ret_status, sizeof(*ret_status), MSG_DONTWAIT);
        if (n < 0)
                n = recv(reaper, ret_status, sizeof(*ret_status), MSG_DONTWAIT);
        if (n != sizeof(*ret_status))
                *ret_status = t.status;
        return NULL;
}

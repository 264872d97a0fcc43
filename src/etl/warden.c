/* etl/warden.c: a transformer's first process.
 *
 * It shuts itself in, starts the transformer's program, and does what the daemon asks for: connections and files in
 * here, runs of commands. It watches what all processes together use, and ends when that is too much, when the program
 * has ended, when somebody in here ends "process 1", or when the daemon's end of the socket closes. As the first of its
 * namespace it takes everything along; without namespaces it kills the groups that it has started. */
#include "etl/warden.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "etl/caller.h"
#include "etl/channel.h"
#include "etl/jail.h"
#include "etl/unseen.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/sock.h"

#define WATCH_MS 250
#define CONNECT_NS (500 * NS_PER_MS)
#define RUNS_MAX 128u
#define WORDS_MAX 256u
#define PIPE_PIECES 16u /* of PIPE_BUF bytes fill a pipe */

struct run {
        int pid, leash;  /* pid 0: free */
        uint64_t memory; /* of its process group, when it was last measured */
        enum etl_memory heavy;
        int output;      /* of a worker: its standard error, which goes to the log; else -1 */
        char last[ETL_LAST_OUTPUT];
        size_t nlast;
};
static struct warden {
        const struct etl_start *start;
        int fd, signals, log_in, log_out, listener;
        int program; /* pid; 0: none */
        int caller;  /* the program that calls functions; -1: it was not wanted yet */
        bool confine; /* programs run without namespaces, as the daemon's own user */
        uint16_t port;
        char dir[32]; /* of files for it */
        uint64_t files;
        struct run runs[RUNS_MAX];
} w;

/* Whether PIPE_BUF bytes can be written without waiting. */
static bool log_has_room(void)
{
        struct pollfd p = { .fd = w.log_in, .events = POLLOUT };
        return poll(&p, 1, 0) == 1;
}

/* A line in the transformer's log, unless that is full. */
static void note(const char *text)
{
        char line[512];
        int n = snprintf(line, sizeof(line), "orlop: %s\n", text);
        if (log_has_room() && n > 0)
                (void)!write(w.log_in, line, MIN((size_t)n, sizeof(line) - 1));
}

static NORETURN void end(const char *why)
{
        note(why);
        if (w.program > 0)
                (void)kill(-w.program, SIGKILL);
        for (unsigned i = 0; i < RUNS_MAX; i++)
                if (w.runs[i].pid > 0)
                        (void)kill(-w.runs[i].pid, SIGKILL);
        (void)rmdir(w.dir);
        _exit(0);
}

/* ---- programs ---- */

static unsigned split(struct str texts, char **ret, unsigned max)
{
        unsigned n = 0;
        while (texts.n > 0 && n + 1 < max)
                ret[n++] = (char *)(uintptr_t)str_cut(&texts, '\0').p;
        ret[n] = NULL;
        return n;
}

/* program: a file to run, which is told the number of this tray; -1: the first word names it. */
static NORETURN void become(int program, int tray, struct str argv, int in, int out, int err)
{
        static char url[1024], number[16], tmpdir[48];
        char *words[WORDS_MAX], *env[WORDS_MAX];
        sigset_t none;
        sigemptyset(&none);
        sigprocmask(SIG_SETMASK, &none, NULL);
        signal(SIGPIPE, SIG_DFL);
        setpgid(0, 0);
        words[0] = (char *)(uintptr_t)"orlop-etl-call";
        snprintf(number, sizeof(number), "%d", tray);
        words[1] = number;
        (void)split(argv, program < 0 ? words : words + 2, WORDS_MAX - 2);
        unsigned n = split(w.start->env, env, WORDS_MAX - 1);
        for (unsigned i = 0; i < n; i++) {
                if (strncmp(env[i], "PATH=", 5) == 0)
                        (void)setenv("PATH", env[i] + 5, 1); /* execvpe() looks there */
                if (strncmp(env[i], "AIS_TARGET_URL=", 15) == 0) {
                        snprintf(url, sizeof(url), "AIS_TARGET_URL=http://127.0.0.1:%u%s", w.port, env[i] + 15);
                        env[i] = url;
                }
        }
        const char *dir = w.start->dir.n > 0 ? w.start->dir.p : w.confine ? w.dir : "/tmp";
        if (w.confine) {
                char why[256];
                struct err *e = etl__jail_confine(w.start->see, w.start->devices, w.dir);
                if (e != NULL) {
                        dprintf(err, "orlop: %s\n", err_text(e, why, sizeof(why)));
                        _exit(126);
                }
                snprintf(tmpdir, sizeof(tmpdir), "TMPDIR=%s", w.dir);
                env[n] = tmpdir;
                env[n + 1] = NULL;
        }
        if (dup2(in, 0) < 0 || dup2(out, 1) < 0 || dup2(err, 2) < 0 || chdir(dir) != 0) {
                dprintf(err, "orlop: cannot change to the directory %s: %s\n", dir, strerror(errno));
                _exit(126);
        }
        if (program < 0)
                execvpe(words[0], words, env);
        else if (fcntl(tray, F_SETFD, 0) == 0)
                fexecve(program, words, env);
        char text[ETL_LAST_OUTPUT];
        const char *cause = strerror(errno);
        struct err *unseen = program < 0 ? etl__explain_unseen(words[0], str_of(getenv("PATH"))) : NULL;
        dprintf(2, "orlop: cannot start %s: %s\n", words[0], unseen != NULL ? err_text(unseen, text, sizeof(text)) : cause);
        _exit(127);
}

static struct err *start_program(void)
{
        AUTO_FD int nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
        if (w.start->argv.n == 0)
                return NULL;
        w.program = fork();
        if (w.program == 0)
                become(-1, -1, w.start->argv, nothing, w.log_in, w.log_in);
        return w.program > 0 ? NULL : err_sys(errno, "fork");
}

/* Moves some of a worker's output to the log, and retains its end. False: there is none now. */
static bool pass_output(struct run *r)
{
        char piece[PIPE_BUF];
        ssize_t got = r->output >= 0 ? read(r->output, piece, sizeof(piece)) : -1;
        if (got == 0)
                etl__close(&r->output);
        if (got <= 0)
                return false;
        if (log_has_room())
                (void)!write(w.log_in, piece, (size_t)got);
        size_t fresh = MIN((size_t)got, sizeof(r->last)), old = MIN(r->nlast, sizeof(r->last) - fresh);
        memmove(r->last, r->last + r->nlast - old, old);
        memcpy(r->last + old, piece + (size_t)got - fresh, fresh);
        r->nlast = old + fresh;
        return true;
}

static void end_run(struct run *r, int status)
{
        char told[2 + ETL_LAST_OUTPUT] = { (char)r->heavy, (char)(WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status)) };
        (void)kill(-r->pid, SIGKILL); /* what it has left behind */
        for (unsigned i = 0; i < PIPE_PIECES && pass_output(r); i++)
                continue;
        if (r->heavy != ETL_MEMORY_FINE)
                note("a worker was killed for its memory");
        memcpy(told + 2, r->last, r->nlast);
        (void)send(r->leash, told, 2 + r->nlast, MSG_NOSIGNAL | MSG_DONTWAIT);
        etl__close(&r->output);
        (void)close(r->leash);
        r->pid = 0;
}

static void reap(void)
{
        char text[96];
        int status, pid;
        while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
                if (pid == w.program) {
                        snprintf(text, sizeof(text), "the program has exited (%s %d)", WIFEXITED(status) ? "exit status" : "signal",
                                 WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
                        end(text);
                }
                for (unsigned i = 0; i < RUNS_MAX; i++)
                        if (w.runs[i].pid == pid)
                                end_run(&w.runs[i], status);
        }
}

/* ---- what is asked ---- */

static struct err *answer_fds(struct str text, const int *fds, unsigned n)
{
        return etl__send(w.fd, text, fds, n);
}

static struct err *answer_connect(struct str port)
{
        AUTO_FD int fd = -1;
        uint64_t number;
        if (!str_u64(port, &number) || number > UINT16_MAX)
                return err_new(ERR_INVALID, "port");
        TRY(sock_connect(STR("127.0.0.1"), (uint16_t)number, clock_mono_ns() + CONNECT_NS, &fd));
        return answer_fds(STR("K"), &fd, 1);
}

static struct err *answer_file(struct str name)
{
        char path[4096];
        int n = snprintf(path, sizeof(path), "K%s/%llu", w.dir, (unsigned long long)++w.files);
        if (mkdir(path + 1, 0755) != 0)
                return err_sys(errno, "a directory for files");
        n += snprintf(path + n, sizeof(path) - (size_t)n, "/" STR_FMT, STR_ARG(name));
        AUTO_FD int fd = open(path + 1, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
        if (fd < 0)
                return err_sys(errno, "a file");
        return answer_fds((struct str){ path, (size_t)n }, &fd, 1);
}

static struct err *answer_forget(const char *path)
{
        char dir[4096];
        const char *slash = strrchr(path, '/');
        if (strncmp(path, w.dir, strlen(w.dir)) != 0 || !str_copy(dir, sizeof(dir), (struct str){ path, (size_t)(slash - path) }))
                return err_new(ERR_INVALID, "path");
        (void)unlink(path);
        (void)rmdir(dir);
        return answer_fds(STR("K"), NULL, 0);
}

static struct err *answer_find(const char *program)
{
        struct str folders = STR("");
        char path[4096];
        for (struct str env = w.start->env; env.n > 0;) {
                struct str one = str_cut(&env, '\0');
                if (str_starts(one, STR("PATH=")) && program[0] != '/')
                        folders = str_skip(one, 5);
        }
        const struct str all = folders;
        do {
                struct str folder = str_cut(&folders, ':');
                if (snprintf(path, sizeof(path), STR_FMT "/%s", STR_ARG(folder), program) >= (int)sizeof(path))
                        continue;
                if (access(path, X_OK) == 0)
                        return answer_fds(STR("K"), NULL, 0);
        } while (folders.n > 0);
        TRY(etl__explain_unseen(program, all));
        return err_new(ERR_INVALID, "the sandbox has no program %s: install it on every target, and add its folder to \"see\" in the --etl file",
                       program);
}

static struct run *free_run(void)
{
        for (unsigned i = 0; i < RUNS_MAX; i++)
                if (w.runs[i].pid == 0)
                        return &w.runs[i];
        return NULL;
}

/* ends[0..3]: what the daemon gets: input, output, errors, leash; ends[4..7]: the other ends. */
static struct err *open_ends(int *ends)
{
        int p[2];
        for (unsigned i = 0; i < 3; i++) {
                if (pipe2(p, O_CLOEXEC) != 0)
                        return err_sys(errno, "pipe");
                ends[i] = i == 0 ? p[1] : p[0];
                ends[i + 4] = i == 0 ? p[0] : p[1];
        }
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, p) != 0)
                return err_sys(errno, "socketpair");
        ends[3] = p[0];
        ends[7] = p[1];
        return NULL;
}

/* The daemon touches it, too: so it must not become shorter. */
static struct err *open_tray(int *ret)
{
        *ret = memfd_create("orlop-etl-tray", MFD_CLOEXEC | MFD_ALLOW_SEALING);
        if (*ret < 0 || ftruncate(*ret, sizeof(struct etl_tray)) != 0 || fcntl(*ret, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0)
                return err_sys(errno, "memory for a function");
        return NULL;
}

enum run_kind { RUN_COMMAND, RUN_FUNCTION, RUN_CLASS };

static struct err *answer_run(struct str argv, enum run_kind kind)
{
        bool call = kind == RUN_FUNCTION;
        int ends[8] = { -1, -1, -1, -1, -1, -1, -1, -1 }, tray = -1;
        struct run *r = free_run();
        if (r == NULL)
                return err_new(ERR_OVERLOAD, "%u runs are in progress", RUNS_MAX);
        struct err *e = open_ends(ends);
        if (e == NULL && call && w.caller < 0)
                e = etl__caller_open(&w.caller);
        if (e == NULL && call)
                e = open_tray(&tray);
        int pid = e != NULL ? -1 : fork();
        if (pid == 0)
                become(call ? w.caller : -1, tray, argv, ends[4], ends[5], ends[6]);
        if (e == NULL && pid < 0)
                e = err_sys(errno, "fork");
        if (e == NULL) {
                (void)setpgid(pid, pid);
                *r = (struct run){ .pid = pid, .leash = ends[7], .output = -1 };
                ends[7] = -1;
                e = answer_fds(STR("K"), (int[]){ ends[0], ends[1], ends[2], ends[3], tray }, call ? 5 : 4);
                if (kind != RUN_COMMAND && fcntl(ends[2], F_SETFL, O_NONBLOCK) == 0) {
                        r->output = ends[2];
                        ends[2] = -1;
                }
        }
        etl__close(&tray);
        for (unsigned i = 0; i < 8; i++)
                etl__close(&ends[i]);
        return e;
}

/* ---- what all use ---- */

struct use {
        uint64_t memory, ticks;
        unsigned processes;
};

static struct run *run_of(int group)
{
        for (unsigned i = 0; i < RUNS_MAX; i++)
                if (w.runs[i].pid > 0 && w.runs[i].pid == group)
                        return &w.runs[i];
        return NULL;
}

/* Of a process in here: without namespaces, of those in the program's group and in those of the runs. */
static bool is_ours(bool first, int group)
{
        return w.start->open ? run_of(group) != NULL || (w.program > 0 && w.program == group) : !first;
}

static uint64_t status_bytes(const char *status, const char *name)
{
        const char *at = strstr(status, name);
        return at != NULL ? strtoull(at + strlen(name), NULL, 10) * 1024 : 0;
}

static void add_use(const char *pid, struct use *u)
{
        char path[300], text[4096];
        unsigned long long user = 0, kernel = 0;
        int group = 0;
        snprintf(path, sizeof(path), "/proc/%s/stat", pid);
        AUTO_FD int stat = open(path, O_RDONLY | O_CLOEXEC);
        ssize_t n = stat < 0 ? -1 : read(stat, text, sizeof(text) - 1);
        text[MAX(n, 0)] = '\0';
        const char *rest = strrchr(text, ')'); /* its name may hold anything */
        if (rest == NULL || sscanf(rest, ") %*c %*d %d %*d %*d %*d %*u %*u %*u %*u %*u %llu %llu", &group, &user, &kernel) != 3 ||
            !is_ours(strcmp(pid, "1") == 0, group))
                return;
        snprintf(path, sizeof(path), "/proc/%s/status", pid);
        AUTO_FD int status = open(path, O_RDONLY | O_CLOEXEC);
        n = status < 0 ? -1 : read(status, text, sizeof(text) - 1);
        text[MAX(n, 0)] = '\0';
        struct run *run = run_of(group);
        uint64_t own = status_bytes(text, "\nRssAnon:") + status_bytes(text, "\nRssShmem:"); /* not the pages of files */
        u->memory += own;
        if (run != NULL)
                run->memory += own;
        u->ticks += user + kernel;
        u->processes++;
}

static struct use measure(void)
{
        struct use u = { .memory = 0 };
        for (unsigned i = 0; i < RUNS_MAX; i++)
                w.runs[i].memory = 0;
        DIR *proc = opendir("/proc");
        for (struct dirent *d; proc != NULL && (d = readdir(proc)) != NULL;)
                if (isdigit((unsigned char)d->d_name[0]))
                        add_use(d->d_name, &u);
        if (proc != NULL)
                closedir(proc);
        return u;
}

/* Of the runs, the heaviest; false: there is none. */
static bool kill_heaviest(void)
{
        struct run *heaviest = &w.runs[0];
        for (unsigned i = 1; i < RUNS_MAX; i++)
                if (w.runs[i].memory > heaviest->memory)
                        heaviest = &w.runs[i];
        if (heaviest->memory > 0)
                heaviest->heavy = heaviest->memory > w.start->memory ? ETL_MEMORY_OWN : ETL_MEMORY_SHARED;
        return heaviest->pid > 0 && heaviest->memory > 0 && kill(-heaviest->pid, SIGKILL) == 0;
}

static void watch(void)
{
        char text[128], size[32];
        struct use u = measure();
        if (u.memory > w.start->memory && !kill_heaviest()) {
                snprintf(text, sizeof(text), "killed: it uses more memory than %s", str_size_text(w.start->memory, size));
                end(text);
        }
        if (u.processes > w.start->processes) {
                snprintf(text, sizeof(text), "killed: it has more processes than %u", w.start->processes);
                end(text);
        }
}

static struct err *answer_use(void)
{
        struct use u = measure();
        struct rusage ended;
        char text[96];
        (void)getrusage(RUSAGE_CHILDREN, &ended);
        double cpu = (double)u.ticks / (double)sysconf(_SC_CLK_TCK) + (double)(ended.ru_utime.tv_sec + ended.ru_stime.tv_sec);
        int n = snprintf(text, sizeof(text), "K%.2f %llu", cpu, (unsigned long long)u.memory);
        return answer_fds((struct str){ text, (size_t)n }, NULL, 0);
}

/* ---- its life ---- */

static struct err *answer(struct str m)
{
        struct str rest = str_skip(m, 1);
        switch (m.n > 0 ? m.p[0] : '\0') {
        case 'C':
                return answer_connect(rest);
        case 'F':
                return answer_file(rest);
        case 'U':
                return answer_forget(rest.p);
        case 'X':
                return answer_find(rest.p);
        case 'R':
                return answer_run(rest, RUN_COMMAND);
        case 'L':
                return answer_run(rest, RUN_FUNCTION);
        case 'W':
                return answer_run(rest, RUN_CLASS);
        case 'S':
                return answer_use();
        default:
                return err_new(ERR_INVALID, "unknown message");
        }
}

static void take_message(void)
{
        static char message[ETL_MESSAGE_MAX + 1];
        int fds[ETL_FDS_MAX];
        size_t n;
        struct err *e = etl__receive(w.fd, INT64_MAX, message, sizeof(message), &n, fds);
        if (e != NULL)
                end("stopped");
        e = answer((struct str){ message, n });
        if (e != NULL)
                err_free(etl__send_err(w.fd, e));
}

static void take_signals(void)
{
        struct signalfd_siginfo s;
        while (read(w.signals, &s, sizeof(s)) == sizeof(s))
                if (s.ssi_signo == SIGTERM)
                        end(ETL_STOPPED_INSIDE);
        reap();
}

/* The daemon closes the leash of a run that it has given up. */
static void live(void)
{
        struct pollfd p[3 + 2 * RUNS_MAX] = { { .fd = w.fd, .events = POLLIN }, { .fd = w.signals, .events = POLLIN } };
        struct pollfd *outputs = p + 2 + RUNS_MAX;
        for (int64_t next = 0;;) {
                bool room = log_has_room(); /* else a worker that prints waits, as at any pipe */
                for (unsigned i = 0; i < RUNS_MAX; i++) {
                        p[2 + i] = (struct pollfd){ .fd = w.runs[i].pid > 0 ? w.runs[i].leash : -1, .events = POLLIN };
                        outputs[i] = (struct pollfd){ .fd = w.runs[i].pid > 0 && room ? w.runs[i].output : -1, .events = POLLIN };
                }
                outputs[RUNS_MAX] = (struct pollfd){ .fd = room ? -1 : w.log_in, .events = POLLOUT };
                int n = poll(p, ARRAY_LEN(p), WATCH_MS);
                if (clock_mono_ns() >= next) {
                        watch();
                        next = clock_mono_ns() + WATCH_MS * NS_PER_MS;
                }
                if (n <= 0)
                        continue;
                for (unsigned i = 0; i < RUNS_MAX; i++)
                        if (p[2 + i].revents != 0 && w.runs[i].pid > 0)
                                (void)kill(-w.runs[i].pid, SIGKILL);
                for (unsigned i = 0; i < RUNS_MAX; i++)
                        if (outputs[i].revents != 0 && log_has_room())
                                (void)pass_output(&w.runs[i]);
                if (p[1].revents != 0)
                        take_signals();
                if (p[0].revents != 0)
                        take_message();
        }
}

static struct err *open_listener(void)
{
        char at[64];
        struct str host;
        TRY(sock_listen(STR("127.0.0.1:0"), false, 256, &w.listener));
        return sock_split_address(str_of(sock_local_text(w.listener, at)), &host, &w.port);
}

static struct err *begin(const struct etl_start *s)
{
        struct etl_jail jail = { s->see, s->scratch, 2 * s->memory, s->processes, s->cpus, s->devices, s->network };
        int p[2];
        sigset_t set;
        w.confine = s->open && geteuid() != 0; /* root's programs run as nobody */
        if (w.confine)
                TRY(etl__jail_can_confine());
        TRY(etl__jail_forget_daemon());
        TRY(s->open ? etl__jail_without(&jail) : etl__jail_enter(&jail));
        if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) != 0 || pipe2(p, O_CLOEXEC) != 0)
                return err_sys(errno, "pipe");
        w.log_out = p[0];
        w.log_in = p[1];
        sigemptyset(&set);
        sigaddset(&set, SIGCHLD);
        sigaddset(&set, SIGTERM);
        sigprocmask(SIG_SETMASK, &set, NULL); /* blocked: the first of a namespace gets no others */
        signal(SIGCHLD, SIG_DFL);
        w.signals = signalfd(-1, &set, SFD_NONBLOCK | SFD_CLOEXEC);
        if (w.signals < 0)
                return err_sys(errno, "signals");
        memcpy(w.dir, "/tmp/orlop-XXXXXX", sizeof("/tmp/orlop-XXXXXX"));
        if (mkdtemp(w.dir) == NULL || chmod(w.dir, 0755) != 0)
                return err_sys(errno, "%s", w.dir);
        TRY(open_listener());
        return start_program();
}

void etl__warden_main(int fd, const struct etl_start *s)
{
        w.fd = fd;
        w.start = s;
        w.caller = -1;
        prctl(PR_SET_NAME, "orlop-etl-warden");
        struct err *e = begin(s);
        if (e == NULL)
                e = etl__send(fd, STR("K"), (int[]){ w.log_out, w.listener }, 2);
        if (e != NULL) {
                err_free(etl__send_err(fd, e));
                _exit(1);
        }
        (void)close(w.log_out);
        (void)close(w.listener);
        live();
        _exit(0);
}

/* os/stacks.c: see stacks.h. It uses no lock that the rest of the program could hold in a hang,
 * except the allocator's. */
#include "os/stacks.h"

#include <dirent.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "os/clock.h"
#include "os/crash.h"
#include "os/frames.h"
#include "os/priv.h"

#define WAIT_NS NS_PER_SEC

struct sample {
        long thread;
        char name[20];
        char wait[64]; /* the kernel function in which a silent thread waits */
        atomic_bool taken;
        bool has_stack, is_listed; /* the collector's */
        struct frames frames;
};

struct survey {
        size_t n;
        struct sample *v;
};

static struct {
        struct thread *thread; /* it serves `requests` until the process ends */
        atomic_bool started;
        sem_t requests, turn;
        _Atomic(struct survey *) survey;
        atomic_uint handlers; /* that may be using the survey */
} stacks;

static void take_own_sample(const void *context)
{
        long self = syscall(SYS_gettid);
        stacks.handlers++;
        struct survey *s = stacks.survey;
        for (size_t i = 0; s != NULL && i < s->n; i++)
                if (s->v[i].thread == self && !s->v[i].taken) {
                        frames_take(context, &s->v[i].frames);
                        s->v[i].taken = true;
                }
        stacks.handlers--;
}

static void on_signal(int sig, siginfo_t *info, void *context)
{
        int saved = errno;
        (void)sig;
        if (info->si_code == SI_TKILL)
                take_own_sample(context);
        else
                (void)sem_post(&stacks.requests);
        errno = saved;
}

/* The first line of a file in /proc. False: the thread has ended. */
static bool read_fact(long thread, const char *file, char *text, size_t size)
{
        char path[64];
        (void)snprintf(path, sizeof(path), "/proc/self/task/%ld/%s", thread, file);
        int fd = open(path, O_RDONLY | O_CLOEXEC);
        ssize_t n = fd >= 0 ? read(fd, text, size - 1) : -1;
        if (fd >= 0)
                close(fd);
        text[MAX(n, 0)] = '\0';
        text[strcspn(text, "\n")] = '\0';
        return n >= 0;
}

/* Fills `samples` with an array of struct sample. */
static struct err *list_threads(struct buf *samples)
{
        DIR *dir = opendir("/proc/self/task");
        if (dir == NULL)
                return err_sys(errno, "list the threads in /proc/self/task");
        for (const struct dirent *d; (d = readdir(dir)) != NULL;) {
                struct sample s = { .thread = strtol(d->d_name, NULL, 10) };
                if (s.thread > 0 && read_fact(s.thread, "comm", s.name, sizeof(s.name)))
                        buf_add(samples, &s, sizeof(s));
        }
        closedir(dir);
        return buf_err(samples);
}

static bool send_signal(const struct sample *s, int sig)
{
        return syscall(SYS_tgkill, getpid(), s->thread, sig) == 0;
}

static void take_samples(struct survey *s)
{
        stacks.survey = s;
        for (size_t i = 0; i < s->n; i++)
                (void)send_signal(&s->v[i], STACKS_SIGNAL);
        int64_t deadline_ns = clock_mono_ns() + WAIT_NS;
        for (size_t i = 0; i < s->n; i++)
                while (!s->v[i].taken && send_signal(&s->v[i], 0) && clock_mono_ns() < deadline_ns)
                        clock_sleep_ns(NS_PER_MS);
        stacks.survey = NULL;
        while (stacks.handlers > 0)
                clock_sleep_ns(NS_PER_MS);
        for (struct sample *x = s->v; x < s->v + s->n; x++) {
                x->has_stack = x->taken;
                if (x->has_stack)
                        continue;
                x->is_listed = !send_signal(x, 0); /* it has ended */
                (void)read_fact(x->thread, "wchan", x->wait, sizeof(x->wait));
        }
}

static bool are_equal(const struct sample *a, const struct sample *b)
{
        return strcmp(a->name, b->name) == 0 && strcmp(a->wait, b->wait) == 0 &&
               a->frames.n == b->frames.n &&
               memcmp(a->frames.at, b->frames.at, a->frames.n * sizeof(a->frames.at[0])) == 0;
}

static void describe(struct survey *s, struct buf *out)
{
        struct frames_text t = { .n = 0 };
        frames_add(&t, "stacks of ");
        frames_add_program(&t);
        buf_add(out, t.p, t.n);
        for (struct sample *first = s->v; first < s->v + s->n; first++) {
                unsigned count = 0;
                if (first->is_listed)
                        continue;
                for (struct sample *x = first; x < s->v + s->n; x++)
                        if (!x->is_listed && are_equal(x, first)) {
                                x->is_listed = true;
                                count++;
                        }
                buf_printf(out, "thread %s (%u)\n", first->name, count);
                t.n = 0;
                frames_add_stack(&t, &first->frames);
                buf_add(out, t.p, t.n);
                if (!first->has_stack)
                        buf_printf(out, "  no response; the kernel's wait channel is %s\n",
                                   strlen(first->wait) > 1 ? first->wait : "unknown");
        }
}

struct err *stacks_collect(struct buf *out)
{
        AUTO_BUF struct buf samples = BUF_INIT;
        if (!stacks.started)
                return err_new(ERR_UNSUPPORTED, "this process does not collect its stacks");
        TRY(list_threads(&samples));
        struct survey s = { samples.n / sizeof(struct sample), (struct sample *)(void *)samples.p };
        while (sem_wait(&stacks.turn) != 0)
                ASSERT(errno == EINTR);
        take_samples(&s);
        (void)sem_post(&stacks.turn);
        describe(&s, out);
        return buf_err(out);
}

static void serve_requests(void *arg)
{
        (void)arg;
        for (;;) {
                AUTO_BUF struct buf text = BUF_INIT;
                char why[256];
                if (sem_wait(&stacks.requests) != 0)
                        continue;
                AUTO_ERR struct err *e = stacks_collect(&text);
                if (e != NULL)
                        buf_printf(&text, "no stacks: %s\n", err_text(e, why, sizeof(why)));
                crash_print(buf_str(&text));
        }
}

struct err *stacks_start(void)
{
        const struct sigaction action = { .sa_sigaction = on_signal,
                                          .sa_flags = SA_SIGINFO | SA_RESTART };
        sigset_t one;
        ASSERT(!stacks.started);
        (void)sem_init(&stacks.requests, 0, 0);
        (void)sem_init(&stacks.turn, 0, 1);
        (void)sigaction(STACKS_SIGNAL, &action, NULL);
        sigemptyset(&one);
        sigaddset(&one, STACKS_SIGNAL);
        (void)pthread_sigmask(SIG_UNBLOCK, &one, NULL);
        os__thread_allow_signal(STACKS_SIGNAL);
        stacks.started = true;
        return thread_start(&stacks.thread, "stacks", THREAD_OTHER, serve_requests, NULL);
}

/* etl/warden_calls.c: the daemon's end of a warden. An answer that is late closes the socket: a later one would be
 * taken for that of the next question. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/buf.h"
#include "etl/channel.h"
#include "etl/warden.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/thread.h"

#define START_NS (20 * NS_PER_SEC)
#define ANSWER_NS (5 * NS_PER_SEC)
#define ANSWER_MAX 4352u

struct etl_warden {
        struct mutex lock; /* one question at a time */
        int fd, log, listener;
};

static struct err *take(struct str answer, int *fds, unsigned wanted)
{
        struct err *e = etl__answer_err(answer);
        for (unsigned i = 0; i < wanted && e == NULL; i++)
                if (fds[i] < 0)
                        e = err_new(ERR_INTERNAL, "the ETL supervisor's response lacks a file descriptor");
        for (unsigned i = e != NULL ? 0 : wanted; i < ETL_FDS_MAX; i++)
                etl__close(&fds[i]);
        return e;
}

/* text of ANSWER_MAX gets the answer without its letter. */
static struct err *ask(struct etl_warden *w, char letter, struct str what, char *text, int *fds, unsigned wanted)
{
        AUTO_BUF struct buf b = BUF_INIT;
        size_t n;
        buf_addc(&b, letter);
        buf_adds(&b, what);
        TRY(buf_err(&b));
        {
                LOCK_SCOPE(&w->lock);
                TRY(etl__send(w->fd, buf_str(&b), NULL, 0));
                struct err *e = etl__receive(w->fd, clock_mono_ns() + ANSWER_NS, text, ANSWER_MAX, &n, fds);
                if (e != NULL)
                        (void)shutdown(w->fd, SHUT_RDWR);
                TRY(e);
        }
        TRY(take((struct str){ text, n }, fds, wanted));
        memmove(text, text + 1, n);
        return NULL;
}

struct err *etl__warden_new(int fd, struct etl_warden **ret)
{
        struct etl_warden *w = calloc(1, sizeof(*w));
        int fds[ETL_FDS_MAX];
        char text[ANSWER_MAX];
        size_t n;
        if (w == NULL) {
                (void)close(fd);
                return err_static(ERR_NO_MEMORY);
        }
        *w = (struct etl_warden){ .fd = fd, .log = -1, .listener = -1 };
        mutex_init(&w->lock, "ETL supervisor", RANK_LEAF);
        struct err *e = etl__receive(fd, clock_mono_ns() + START_NS, text, sizeof(text), &n, fds);
        if (err_code(e) == ERR_CLOSED)
                e = err_recode(e, ERR_UNAVAILABLE, "it exited immediately");
        if (e == NULL)
                e = take((struct str){ text, n }, fds, 2);
        if (e != NULL) {
                etl__warden_free(w);
                return e;
        }
        w->log = fds[0];
        w->listener = fds[1];
        (void)fcntl(w->log, F_SETFL, O_NONBLOCK);
        *ret = w;
        return NULL;
}

void etl__warden_kill(struct etl_warden *w)
{
        (void)shutdown(w->fd, SHUT_RDWR);
}

void etl__warden_free(struct etl_warden *w)
{
        if (w == NULL)
                return;
        etl__close(&w->fd);
        etl__close(&w->log);
        etl__close(&w->listener);
        mutex_fini(&w->lock);
        free(w);
}

int etl__warden_log(const struct etl_warden *w)
{
        return w->log;
}

int etl__warden_listener(const struct etl_warden *w)
{
        return w->listener;
}

bool etl__warden_is_gone(struct etl_warden *w)
{
        struct pollfd p = { .fd = w->fd };
        return poll(&p, 1, 0) == 1 && (p.revents & (POLLHUP | POLLERR));
}

struct err *etl__warden_connect(struct etl_warden *w, uint16_t port, int *ret_fd)
{
        char text[ANSWER_MAX], number[8];
        int fds[ETL_FDS_MAX];
        snprintf(number, sizeof(number), "%u", port);
        TRY(ask(w, 'C', str_of(number), text, fds, 1));
        *ret_fd = fds[0];
        return NULL;
}

struct err *etl__warden_file(struct etl_warden *w, struct str name, int *ret_fd, char ret_path[static 4096])
{
        char text[ANSWER_MAX];
        int fds[ETL_FDS_MAX];
        TRY(ask(w, 'F', name, text, fds, 1));
        *ret_fd = fds[0];
        str_copy(ret_path, 4096, str_of(text));
        return NULL;
}

struct err *etl__warden_find(struct etl_warden *w, struct str program)
{
        char text[ANSWER_MAX];
        int fds[ETL_FDS_MAX];
        return ask(w, 'X', program, text, fds, 0);
}

void etl__warden_forget(struct etl_warden *w, const char *path)
{
        char text[ANSWER_MAX];
        int fds[ETL_FDS_MAX];
        err_free(ask(w, 'U', str_of(path), text, fds, 0));
}

static struct err *run(struct etl_warden *w, char letter, struct str argv, bool tray, struct etl_run *ret)
{
        char text[ANSWER_MAX];
        int fds[ETL_FDS_MAX];
        TRY(ask(w, letter, argv, text, fds, tray ? 5 : 4));
        *ret = (struct etl_run){ .in = fds[0], .out = fds[1], .err = fds[2], .leash = fds[3], .tray = fds[4] };
        for (unsigned i = 0; i < 3; i++)
                (void)fcntl(fds[i], F_SETFL, O_NONBLOCK);
        return NULL;
}

struct err *etl__warden_run(struct etl_warden *w, struct str argv, struct etl_run *ret)
{
        return run(w, 'R', argv, false, ret);
}

struct err *etl__warden_call(struct etl_warden *w, struct str words, struct etl_run *ret)
{
        return run(w, 'L', words, true, ret);
}

struct err *etl__warden_work(struct etl_warden *w, struct str argv, struct etl_run *ret)
{
        return run(w, 'W', argv, false, ret);
}

struct err *etl__warden_use(struct etl_warden *w, double *ret_cpu, uint64_t *ret_memory)
{
        char text[ANSWER_MAX];
        int fds[ETL_FDS_MAX];
        unsigned long long memory = 0;
        TRY(ask(w, 'S', STR_NONE, text, fds, 0));
        if (sscanf(text, "%lf %llu", ret_cpu, &memory) != 2)
                return err_new(ERR_INTERNAL, "a response of the ETL supervisor");
        *ret_memory = memory;
        return NULL;
}

/* etl/launcher.c: both ends of the launcher.
 *
 * A start is one message: a struct etl_start, of whose texts the lengths count, then these. The answer brings the warden's socket. */
#include "etl/launcher.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "etl/channel.h"
#include "etl/jail.h"
#include "etl/warden.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/thread.h"

#define START_NS (10 * NS_PER_SEC)

struct etl_launcher {
        struct mutex lock; /* one message at a time */
        int fd, pid;
};

/* ---- the launcher's end ---- */

static NORETURN void become_warden(int fd, int go, const struct etl_start *s)
{
        char byte;
        if (read(go, &byte, 1) != 1) /* users are there */
                _exit(1);
        (void)close(go);
        etl__warden_main(fd, s);
}

static struct err *no_namespaces(int errnum)
{
        return err_new(ERR_UNSUPPORTED,
                       "transformers cannot be sandboxed: this kernel, container or service forbids namespaces "
                       "(%s). Set \"open\": true in the --etl file to run without them",
                       strerror(errnum));
}

/* As fork(2), with the namespaces. */
static struct err *start_warden(const struct etl_start *s, int *ret_fd)
{
        AUTO_FD int ours = -1, theirs = -1, go_in = -1, go_out = -1;
        int pair[2], go[2];
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
                return err_sys(errno, "socketpair");
        ours = pair[0];
        theirs = pair[1];
        if (pipe2(go, O_CLOEXEC) != 0)
                return err_sys(errno, "pipe");
        go_in = go[0];
        go_out = go[1];
        long pid = syscall(SYS_clone, SIGCHLD | (s->open ? 0 : etl__jail_namespaces(s->network)), 0, 0, 0, 0);
        if (pid < 0)
                return s->open ? err_sys(errno, "fork") : no_namespaces(errno);
        if (pid == 0) {
                (void)close(ours);
                (void)close(go_out);
                become_warden(theirs, go_in, s);
        }
        struct err *e = s->open ? NULL : etl__jail_users((int)pid);
        if (e != NULL)
                return err_recode(e, ERR_UNSUPPORTED, "map the users of a namespace");
        if (write(go_out, "g", 1) != 1)
                return err_sys(errno, "starting the ETL supervisor");
        *ret_fd = ours;
        ours = -1;
        return NULL;
}

static struct str cut(struct str *rest, size_t n)
{
        struct str s = { rest->p, n };
        *rest = str_skip(*rest, n);
        return s;
}

static struct err *answer_start(int fd, struct str message)
{
        struct etl_start s;
        AUTO_FD int warden = -1;
        memcpy(&s, message.p, sizeof(s));
        struct str rest = str_skip(message, sizeof(s));
        s.dir = cut(&rest, s.dir.n);
        rest = str_skip(rest, 1); /* the other texts end their parts by a NUL themselves */
        s.argv = cut(&rest, s.argv.n);
        s.env = cut(&rest, s.env.n);
        s.see = cut(&rest, s.see.n);
        s.devices = cut(&rest, s.devices.n);
        TRY(start_warden(&s, &warden));
        return etl__send(fd, STR("K"), &warden, 1);
}

static NORETURN void serve(int fd)
{
        static char message[ETL_MESSAGE_MAX + 1];
        int fds[ETL_FDS_MAX];
        size_t n;
        prctl(PR_SET_NAME, "orlop-etl");
        signal(SIGCHLD, SIG_IGN); /* nobody waits for wardens */
        if (fd != 3 && dup3(fd, 3, O_CLOEXEC) != 3)
                _exit(1);
        closefrom(4);
        for (;;) {
                struct err *e = etl__receive(3, INT64_MAX, message, sizeof(message), &n, fds);
                if (e != NULL)
                        _exit(0); /* the daemon has ended */
                e = answer_start(3, (struct str){ message, n });
                if (e != NULL)
                        err_free(etl__send_err(3, e));
        }
}

/* ---- the daemon's end ---- */

struct err *etl_launcher_start(struct etl_launcher **ret)
{
        int pair[2];
        struct etl_launcher *l = calloc(1, sizeof(*l));
        if (l == NULL)
                return err_static(ERR_NO_MEMORY);
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
                free(l);
                return err_sys(errno, "socketpair");
        }
        l->pid = fork();
        if (l->pid == 0)
                serve(pair[1]);
        (void)close(pair[1]);
        l->fd = pair[0];
        mutex_init(&l->lock, "etl launcher", RANK_LEAF);
        *ret = l;
        if (l->pid > 0)
                return NULL;
        struct err *e = err_sys(errno, "fork");
        etl_launcher_stop(l);
        *ret = NULL;
        return e;
}

void etl_launcher_stop(struct etl_launcher *l)
{
        if (l == NULL)
                return;
        (void)close(l->fd);
        if (l->pid > 0)
                (void)waitpid(l->pid, NULL, 0);
        mutex_fini(&l->lock);
        free(l);
}

struct err *etl__launch(struct etl_launcher *l, const struct etl_start *s, struct etl_warden **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        char answer[2048];
        int fds[ETL_FDS_MAX];
        size_t n;
        buf_add(&b, s, sizeof(*s));
        buf_adds(&b, s->dir);
        buf_addc(&b, '\0');
        buf_adds(&b, s->argv);
        buf_adds(&b, s->env);
        buf_adds(&b, s->see);
        buf_adds(&b, s->devices);
        TRY(buf_err(&b));
        if (b.n > ETL_MESSAGE_MAX)
                return err_new(ERR_TOO_LARGE, "command and environment have %zu bytes (at most %zu)", b.n, ETL_MESSAGE_MAX);
        {
                LOCK_SCOPE(&l->lock);
                TRY(etl__send(l->fd, buf_str(&b), NULL, 0));
                struct err *e = etl__receive(l->fd, clock_mono_ns() + START_NS, answer, sizeof(answer), &n, fds);
                if (e != NULL) /* a late answer would be taken for that of the next start */
                        (void)shutdown(l->fd, SHUT_RDWR);
                TRY_WRAP(e, "the launcher of transformers");
        }
        TRY(etl__answer_err((struct str){ answer, n }));
        return etl__warden_new(fds[0], ret);
}

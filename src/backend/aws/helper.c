/* backend/aws/helper.c: both ends of backend/helper.h.
 *
 * A request is one message with a command. The response is one message: an error code in one byte, then the program's
 * output or the error's text. One program runs at a time. */
#include "backend/aws/aws.h"
#include "os/stop.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define LOOK_MS 200

struct backend_helper {
        struct profiles files; /* as they were at the start; immutable */
        pid_t pid;
        int fd;
        struct mutex lock; /* RANK_LEAF; guards busy */
        struct cond idle;
        bool busy;
};

bool aws_helper_runs(const struct backend_helper *h, struct str command)
{
        for (unsigned i = 0; h != NULL && command.n > 0 && i < h->files.n; i++)
                if (str_eq(h->files.list[i].process, command))
                        return true;
        return false;
}

/* ---- the helper's end ---- */

static bool daemon_is_gone(void *fd)
{
        return poll(&(struct pollfd){ .fd = *(int *)fd, .events = POLLRDHUP }, 1, 0) > 0;
}

/* The programs have no use for the node's own secrets. */
static void drop_own_variables(void)
{
        char **kept = environ;
        for (char **v = environ; *v != NULL; v++)
                if (!str_starts(str_of(*v), STR("ORLOP_")) && !str_starts(str_of(*v), STR("AIS_")))
                        *kept++ = *v;
        *kept = NULL;
}

static NORETURN void serve(const struct backend_helper *h, int socket)
{
        static char command[AWS_OUTPUT_MAX], response[1 + AWS_OUTPUT_MAX];
        int fd = dup2(socket, STDERR_FILENO + 1);
        sigset_t all;
        sigfillset(&all);
        (void)sigprocmask(SIG_SETMASK, &all, NULL); /* signals to the process group are meant for the daemon */
        closefrom(STDERR_FILENO + 2);
        (void)close(STDOUT_FILENO);
        (void)dup2(STDERR_FILENO, STDOUT_FILENO); /* whoever reads the daemon's output must not wait for this process */
        prctl(PR_SET_NAME, "orlop-keys");
        prctl(PR_SET_DUMPABLE, 0);
        drop_own_variables();
        STOP_CHILD(NULL, STOP_NODE, daemon_is_gone, &fd);
        for (ssize_t got; (got = recv(fd, command, sizeof(command), 0)) > 0;) {
                struct str wanted = { command, (size_t)got };
                size_t n = 0;
                struct err *e = aws_helper_runs(h, wanted) ? aws_run(wanted, response + 1, &n) : err_static(ERR_FORBIDDEN);
                response[0] = (char)err_code(e);
                if (e != NULL)
                        n = strlen(err_text(e, response + 1, AWS_OUTPUT_MAX));
                err_free(e);
                (void)send(fd, response, 1 + n, MSG_NOSIGNAL); /* if that fails, so does the next recv */
                explicit_bzero(response, sizeof(response));
        }
        _exit(0);
}

/* ---- the daemon's end ---- */

static struct err *fork_helper(struct backend_helper *h)
{
        int pair[2];
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
                return err_sys(errno, "socketpair");
        h->fd = pair[0];
        h->pid = fork();
        if (h->pid == 0)
                serve(h, pair[1]);
        struct err *e = h->pid < 0 ? err_sys(errno, "fork") : NULL;
        (void)close(pair[1]);
        return e;
}

struct err *aws_helper_start(const struct backend_options *o, struct backend_helper **ret)
{
        struct backend_helper *h = calloc(1, sizeof(*h));
        bool needed = false;
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        h->fd = -1;
        arena_init(&h->files.arena, 4096, 0);
        mutex_init(&h->lock, "helper", RANK_LEAF);
        cond_init(&h->idle);
        err_free(aws_read_files(o, &h->files)); /* aws_new() reports that */
        for (unsigned i = 0; i < h->files.n; i++)
                needed |= h->files.list[i].process.n > 0;
        struct err *e = needed ? fork_helper(h) : NULL;
        *ret = needed && e == NULL ? h : NULL;
        if (*ret == NULL)
                aws_helper_stop(h);
        return e;
}

void aws_helper_stop(struct backend_helper *h)
{
        if (h == NULL)
                return;
        if (h->fd >= 0)
                (void)close(h->fd);
        if (h->pid > 0)
                (void)waitpid(h->pid, NULL, 0);
        cond_fini(&h->idle);
        mutex_fini(&h->lock);
        arena_fini(&h->files.arena);
        free(h);
}

/* The helper bounds the wait. A response is abandoned only at shutdown, after which no request is sent. */
static struct err *exchange(int fd, struct str command, char *text, size_t *ret_n)
{
        unsigned char code = 0;
        struct iovec parts[] = { { &code, 1 }, { text, AWS_OUTPUT_MAX } };
        bool sent = !stop_node_is_due() && send(fd, command.p, command.n, MSG_NOSIGNAL) >= 0;
        while (sent && !stop_node_is_due() && poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, LOOK_MS) <= 0)
                continue;
        if (stop_node_is_due())
                return err_static(ERR_CANCELLED);
        ssize_t got = sent ? recvmsg(fd, &(struct msghdr){ .msg_iov = parts, .msg_iovlen = ARRAY_LEN(parts) }, 0) : -1;
        if (got <= 0)
                return err_new(ERR_FORBIDDEN, "the process orlop-keys has exited; restart the node");
        *ret_n = (size_t)got - 1;
        return code == ERR_NONE ? NULL : err_new((enum err_code)code, "%.*s", (int)*ret_n, text);
}

struct err *aws_helper_run(struct backends *be, struct str command, char text[static AWS_OUTPUT_MAX], size_t *ret_n)
{
        struct backend_helper *h = be->o.helper;
        mutex_lock(&h->lock);
        while (h->busy)
                cond_wait(&h->idle, &h->lock);
        h->busy = true;
        mutex_unlock(&h->lock);
        struct err *e = exchange(h->fd, command, text, ret_n);
        LOCK_SCOPE(&h->lock);
        h->busy = false;
        cond_signal(&h->idle);
        return e;
}

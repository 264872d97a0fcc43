/* cli/run/services.c: the keeper's children.
 *
 * A gateway that dies is restarted on its port. A mount that dies stays in place until the end, so
 * that writes fail instead of reaching the local directory below it. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/run/run.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/supervised.h"
#include "os/unmount.h"

#define DEFAULT_SCRATCH "/var/tmp" /* as for orlop-mount */
#define LINE_BYTES 8192
#define STOP_NS (150 * NS_PER_SEC) /* longer than a mount waits for the cluster */

/* A job's environment may have settings for clients or for a node, which a gateway would refuse. */
static bool is_withheld(struct str name)
{
        static const char *const passed[] = { "ORLOP_CA_FILE", "ORLOP_LABEL", "ORLOP_LOG_LEVEL",
                                              "ORLOP_LOOPS", "ORLOP_MEMORY" };
        static const char *const prefixes[] = { "ORLOP_", "AIS_", "MINIO_", "NOTIFY_SOCKET",
                                                "STATE_DIRECTORY" };
        for (size_t i = 0; i < ARRAY_LEN(passed); i++)
                if (str_eq(name, str_of(passed[i])))
                        return false;
        for (size_t i = 0; i < ARRAY_LEN(prefixes); i++)
                if (str_starts(name, str_of(prefixes[i])))
                        return true;
        return false;
}

static void set_gateway_environment(void)
{
        char **kept = environ;
        for (char **each = environ; *each; each++) {
                struct str entry = str_of(*each);
                if (!is_withheld(str_cut(&entry, '=')))
                        *kept++ = *each;
        }
        *kept = NULL;
        setenv("ORLOP_LOG_LEVEL", "warn", 0);
}

static struct err *spawn(struct run_service *v, const char *const *argv)
{
        int ends[2];
        AUTO_FREE char *path = cli__program_path(argv[0]);
        if (!path || pipe2(ends, O_CLOEXEC) != 0)
                return err_sys(errno, "start %s", argv[0]);
        AUTO_FD int writing = ends[1];
        pid_t pid = run_fork();
        if (pid < 0) {
                close(ends[0]);
                return err_sys(errno, "start %s", argv[0]);
        }
        if (pid == 0) {
                dup2(writing, STDOUT_FILENO);
                dup2(writing, STDERR_FILENO);
                if (!v->at)
                        set_gateway_environment();
                setenv(SUPERVISED_VARIABLE, "1", 1);
                execvp(path, (char *const *)(uintptr_t)argv);
                cli__error("cannot run %s: %s. Install it beside orlop, or in PATH", path,
                           strerror(errno));
                _exit(CLI_FAILED);
        }
        v->pid = pid;
        v->output = ends[0];
        return NULL;
}

/* Reads single bytes, so that poll() sees the next line. False: the service has exited. */
static bool read_line(const struct run_service *v, char line[static LINE_BYTES])
{
        size_t n = 0;
        char byte = 0;
        while (n < LINE_BYTES - 1 && read(v->output, &byte, 1) == 1 && byte != '\n')
                line[n++] = byte;
        line[n] = '\0';
        return n > 0 || byte == '\n';
}

/* Returns the exit code for a service that should have kept running. */
static int reap(struct run_service *v)
{
        int status = 0;
        (void)waitpid(v->pid, &status, 0);
        close(v->output);
        v->pid = 0;
        return WIFEXITED(status) && status != 0 ? WEXITSTATUS(status) : CLI_FAILED;
}

/* Waits for a line that begins with `ready`, and leaves it in `line`. */
static int start(struct run_service *v, const char *const *argv, struct str ready,
                 char line[static LINE_BYTES])
{
        struct err *e = spawn(v, argv);
        if (e)
                return cli__fail_err(e);
        while (read_line(v, line)) {
                if (str_starts(str_of(line), ready))
                        return CLI_OK;
                if (!str_starts(str_of(line), STR("S3 at ")))
                        fprintf(stderr, "%s\n", line);
        }
        return reap(v);
}

static int start_gateway(struct run_services *s)
{
        const struct run_plan *p = s->plan;
        const char *address = s->url[0] ? s->url + strlen("http://") : "127.0.0.1:0";
        const char *argv[12] = { "orlopd",    "--role",   "gateway", "--endpoint",
                                 p->endpoint, "--listen", address };
        size_t n = 7;
        if (p->cache) {
                argv[n++] = "--cache";
                argv[n++] = s->folder;
        }
        if (p->cache_size) {
                argv[n++] = "--cache-size";
                argv[n] = p->cache_size;
        }
        char line[LINE_BYTES] = "";
        int code = start(&s->all[0], argv, STR("ready http://"), line);
        if (!code)
                (void)str_copy(s->url, sizeof(s->url), str_of(line + strlen("ready ")));
        return code;
}

static int start_mount(struct run_services *s, unsigned i)
{
        struct run_service *v = &s->all[1 + i];
        struct err *e = run_mount_point_take(s->folder, i, s->plan->mounts[i].dir, &v->at);
        if (e)
                return cli__fail_err(err_wrap(e, "--mount"));
        char endpoint[RUN_URL_MAX + 16], scratch[PATH_MAX + 16], line[LINE_BYTES];
        snprintf(endpoint, sizeof(endpoint), "--endpoint=%s", s->url);
        snprintf(scratch, sizeof(scratch), "--scratch=%s", s->folder);
        const char *argv[9] = { "orlop-mount", "--foreground", "--json", endpoint, scratch };
        size_t n = 5;
        if (s->plan->mounts[i].is_read_only)
                argv[n++] = "--read-only";
        argv[n++] = s->plan->mounts[i].uri;
        argv[n] = v->at;
        return start(v, argv, STR("{"), line);
}

static struct err *make_folder(struct run_services *s)
{
        const char *parent = s->plan->cache ? s->plan->cache : DEFAULT_SCRATCH;
        run_folders_sweep(parent);
        if (!s->plan->cache && s->plan->mount_count == 0)
                return NULL;
        TRY(run_directory_make(parent));
        s->folder = cli__join(parent, s->plan->name);
        if (!s->folder)
                return err_static(ERR_NO_MEMORY);
        run_folder_remove(s->folder); /* of a killed run of the same step */
        return mkdir(s->folder, 0700) == 0 ? NULL : err_sys(errno, "create %s", s->folder);
}

int run_services_start(struct run_services *s)
{
        struct err *e = make_folder(s);
        int code = e ? cli__fail_err(err_wrap(e, "--cache")) : start_gateway(s);
        for (unsigned i = 0; !code && i < s->plan->mount_count; i++)
                code = start_mount(s, i);
        return code;
}

static void relay_or_reap(struct run_service *v)
{
        char line[LINE_BYTES];
        if (read_line(v, line))
                fprintf(stderr, "%s\n", line);
        else
                (void)reap(v);
}

void run_services_attend(struct run_services *s, unsigned index)
{
        struct run_service *v = &s->all[index];
        relay_or_reap(v);
        if (v->pid != 0)
                return;
        if (v->at)
                cli__error("the mount at %s has exited unexpectedly: restart the job", v->at);
        else if (start_gateway(s) == CLI_OK)
                cli__error("warning: the gateway exited unexpectedly, and was restarted");
        else
                cli__error(
                        "the gateway has exited unexpectedly, and does not start: restart the job");
}

static void stop(struct run_service *v)
{
        /* A mapped file is stored when the kernel releases it. This call queues behind that request. */
        if (v->at)
                (void)unmount_is_needed(v->at);
        int64_t deadline = clock_mono_ns() + STOP_NS;
        while (v->pid != 0) {
                struct pollfd output = { .fd = v->output, .events = POLLIN };
                kill(v->pid, clock_mono_ns() < deadline ? SUPERVISED_STOP : SIGKILL);
                if (poll(&output, 1, 200) > 0)
                        relay_or_reap(v);
        }
        if (v->at && unmount_is_needed(v->at) && !unmount_lazily(v->at))
                cli__error("warning: cannot unmount %s", v->at);
        free(v->at);
}

void run_services_stop(struct run_services *s)
{
        for (unsigned i = 1 + s->plan->mount_count; i-- > 0;) /* the mounts need the gateway */
                stop(&s->all[i]);
        if (s->folder)
                run_folder_remove(s->folder);
        free(s->folder);
}

/* cli/run/command.c: the options of "orlop run", and the environment of its program. */
#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/profile.h"
#include "cli/run/run.h"
#include "client/profiles.h"

/* Null if the working directory is gone. */
static const char *absolute(struct arena *arena, const char *path)
{
        if (path[0] == '/')
                return path;
        AUTO_FREE char *cwd = getcwd(NULL, 0);
        return cwd ? str_printf(arena, "%s/%s", cwd, path).p : NULL;
}

static struct err *export(const char *name, const char *value)
{
        return value && setenv(name, value, 1) == 0 ? NULL : err_sys(errno, "set %s", name);
}

static struct err *check_options(const struct cli_args *a)
{
        const char *program = cli__basename(a->pos[0]);
        for (unsigned i = 0; i < a->nset; i++)
                if (a->set[i].option->value && !a->set[i].value[0])
                        return err_new(ERR_INVALID, "--%s is empty", a->set[i].option->name);
        if (strcmp(program, "srun") == 0 || strcmp(program, "sbatch") == 0)
                return err_new(ERR_INVALID, "other hosts cannot reach this host's gateway: write "
                                            "\"srun orlop run -- PROGRAM\"");
        if (cli_has(a, "insecure"))
                return err_new(ERR_INVALID, "a gateway always verifies certificates: replace "
                                            "--insecure with --ca-file");
        if (cli_has(a, "timeout"))
                return err_new(ERR_INVALID, "--timeout has no effect on the program: remove it");
        if (cli_opt_nth(a, "cache", 1))
                return err_new(ERR_INVALID, "--cache can be given only once");
        if (cli_has(a, "cache-size") && !cli_has(a, "cache"))
                return err_new(ERR_INVALID, "--cache-size requires --cache");
        return NULL;
}

/* A saved login belongs to the cluster's URL, so clients would not use it for the gateway's. */
static struct err *export_credentials(const struct cli_args *a, struct arena *arena)
{
        TRY(cli_profile_apply(a));
        unsetenv("ORLOP_PROFILE");
        if (cli_has(a, "ca-file"))
                TRY(export("ORLOP_CA_FILE", absolute(arena, cli_opt(a, "ca-file"))));
        if (cli_has(a, "token-file")) {
                cli_profile_unset_token();
                TRY(export("AIS_AUTHN_TOKEN_FILE", absolute(arena, cli_opt(a, "token-file"))));
        }
        if (!profiles_token_variable() &&
            (profiles_variable("ORLOP_CERT") || profiles_variable("AIS_CRT")))
                return err_new(ERR_INVALID, "a gateway cannot pass on a client certificate: use "
                                            "\"orlop login\" or --token-file");
        return NULL;
}

static bool cut_mode(struct str *place, struct str mode)
{
        bool has_mode = place->n > mode.n && str_ends(*place, mode);
        place->n -= has_mode ? mode.n : 0;
        return has_mode;
}

/* A prefix may contain "=", as in ais://data/year=2026=/mnt/data. */
static struct err *add_mount(struct run_plan *p, struct arena *arena, const char *text)
{
        const char *equals = strstr(text, "=/");
        if (!equals)
                equals = strrchr(text, '=');
        if (!equals || equals == text || !equals[1])
                return err_new(
                        ERR_INVALID,
                        "--mount: expected URI=DIR, such as ais://runs=/tmp/runs, not \"%s\"",
                        text);
        if (equals[1] == '~')
                return err_new(ERR_INVALID,
                               "--mount: the shell does not expand \"~\" here: write $HOME");
        if (p->mount_count == RUN_MOUNTS_MAX)
                return err_new(ERR_INVALID, "--mount can be given at most %d times",
                               RUN_MOUNTS_MAX);
        const char *uri = str_printf(arena, "%.*s", (int)(equals - text), text).p;
        struct str place = str_of(equals + 1);
        bool is_read_only = cut_mode(&place, STR(":ro"));
        if (!is_read_only) /* As a part of the name, it would leave the job's saves on this host. */
                cut_mode(&place, STR(":rw"));
        const char *dir = str_printf(arena, STR_FMT, STR_ARG(place)).p;
        if (!uri || !dir || (dir = absolute(arena, dir)) == NULL)
                return err_sys(errno, "--mount %s", text);
        p->mounts[p->mount_count].is_read_only = is_read_only;
        p->mounts[p->mount_count].uri = uri;
        p->mounts[p->mount_count++].dir = dir;
        return NULL;
}

static void add_to_key(struct buf *key, const char *text)
{
        buf_printf(key, "%s\n", text ? text : "");
}

/* Tasks share a keeper if they have the same options and the same step. Steps cannot share one,
 * because Slurm kills it with the step that started it. Without Slurm, a launcher's children share
 * one if they have the same credentials. */
static struct err *name_plan(struct run_plan *p)
{
        AUTO_BUF struct buf key = BUF_INIT;
        const char *job = profiles_variable("SLURM_JOB_ID"), *token = profiles_token_variable();
        if (job) {
                add_to_key(&key, job);
                add_to_key(&key, getenv("SLURM_STEP_ID"));
                add_to_key(&key, getenv("SLURM_RESTART_COUNT"));
        } else {
                buf_printf(&key, "parent %d\n", getppid());
                add_to_key(&key, token ? getenv(token) : NULL);
        }
        add_to_key(&key, p->endpoint);
        add_to_key(&key, p->cache);
        add_to_key(&key, p->cache_size);
        for (unsigned i = 0; i < p->mount_count; i++) {
                add_to_key(&key, p->mounts[i].uri);
                add_to_key(&key, p->mounts[i].dir);
                add_to_key(&key, p->mounts[i].is_read_only ? "ro" : "rw");
        }
        run_name_of(buf_str(&key), p->mount_count > 0, p->name);
        return buf_err(&key);
}

static struct err *make_plan(const struct cli_args *a, struct arena *arena, struct run_plan *p)
{
        TRY(check_options(a));
        TRY(export_credentials(a, arena));
        p->endpoint =
                cli_has(a, "endpoint") ? cli_opt(a, "endpoint") : profiles_endpoint_variable();
        if (!p->endpoint)
                p->endpoint = DEFAULT_ENDPOINT;
        if (cli_has(a, "cache") && (p->cache = absolute(arena, cli_opt(a, "cache"))) == NULL)
                return err_sys(errno, "--cache");
        p->cache_size = cli_opt(a, "cache-size");
        for (const char *text; (text = cli_opt_nth(a, "mount", p->mount_count)) != NULL;)
                TRY(add_mount(p, arena, text));
        return name_plan(p);
}

/* Clients read either spelling, and understand "*" only as the whole list. */
static const char *with_loopback(struct arena *arena, const char *name, const char *other_spelling)
{
        const char *list = profiles_variable(profiles_variable(name) ? name : other_spelling);
        if (!list)
                return "127.0.0.1";
        return strcmp(list, "*") == 0 ? "*" : str_printf(arena, "%s,127.0.0.1", list).p;
}

/* AIStore's SDK reads only AIS_AUTHN_TOKEN. A value that the user has set stays. */
static struct err *export_sdk_token(const char *url)
{
        struct orlop *h = NULL;
        struct orlop_error error;
        if (profiles_ais_token())
                return NULL;
        unsetenv("AIS_AUTHN_TOKEN");
        unsetenv(PROFILES_TOKEN_COPY);
        if (orlop_open(&(struct orlop_options){ .endpoint = url }, &h, &error) != ORLOP_OK) {
                cli__error("warning: AIS_AUTHN_TOKEN is not set: %s", error.message);
                return NULL; /* the program may create the token file, or need no login */
        }
        AUTO_FREE char *token = orlop_token(h);
        orlop_close(h);
        if (!token)
                return NULL;
        TRY(export(PROFILES_TOKEN_COPY, token));
        return export("AIS_AUTHN_TOKEN", token);
}

static struct err *export_gateway(struct arena *arena, const char *url, bool with_hub)
{
        const char *s3 = str_printf(arena, "%s/s3", url).p;
        const char *lower = with_loopback(arena, "no_proxy", "NO_PROXY");
        TRY(export("NO_PROXY", with_loopback(arena, "NO_PROXY", "no_proxy")));
        TRY(export("no_proxy", lower));
        TRY(export("ORLOP_ENDPOINT", url));
        TRY(export("AIS_ENDPOINT", url));
        TRY(export_sdk_token(url));
        TRY(export("AWS_ENDPOINT_URL", s3));
        if (getenv("AWS_ENDPOINT_URL_S3")) /* it would take precedence */
                TRY(export("AWS_ENDPOINT_URL_S3", s3));
        return with_hub ? export("HF_ENDPOINT", str_printf(arena, "%s/hf", url).p) : NULL;
}

static void print_endpoint(const struct cli *c, const char *url)
{
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(c, &w, &b);
        jw_cstr(&w, "endpoint", url);
        cli__json_end(&w);
        fflush(stdout);
}

/* Shells and schedulers treat death by a signal differently from any exit code. */
static int exit_like(int status)
{
        if (WIFEXITED(status))
                return WEXITSTATUS(status);
        sigset_t one;
        sigemptyset(&one);
        sigaddset(&one, WTERMSIG(status));
        (void)prctl(PR_SET_DUMPABLE, 0); /* a second core file would replace the program's */
        signal(WTERMSIG(status), SIG_DFL);
        sigprocmask(SIG_UNBLOCK, &one, NULL);
        raise(WTERMSIG(status));
        return 128 + WTERMSIG(status);
}

static volatile sig_atomic_t early_signal;

static void defer_signal(int number)
{
        static const char text[] = "orlop: stopping when the gateway and the mounts have started; "
                                   "a second signal stops at once\n";
        early_signal = number;
        (void)!write(STDERR_FILENO, text, sizeof(text) - 1);
}

/* Slurm kills the keeper when the tasks have exited, so a task must outlive its clean-up. */
static int join_deferring_signals(const struct run_plan *plan, const char *const *argv, int *ret_fd,
                                  char ret_url[static RUN_URL_MAX], bool *ret_with_hub)
{
        static const int numbers[] = { SIGINT, SIGTERM, SIGHUP, SIGUSR1, SIGUSR2 };
        const struct sigaction defer = { .sa_handler = defer_signal,
                                         .sa_flags = (int)(SA_RESTART | SA_RESETHAND) };
        struct sigaction before[ARRAY_LEN(numbers)];
        for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
                if (sigaction(numbers[i], NULL, &before[i]) == 0 && before[i].sa_handler == SIG_DFL)
                        sigaction(numbers[i], &defer, NULL);
        int code = run_keeper_join(plan, ret_fd, ret_url);
        if (!code && !early_signal)
                *ret_with_hub = run_hub_is_redirected(ret_url, argv);
        for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
                sigaction(numbers[i], &before[i], NULL);
        return code;
}

int cli__run_run(struct cli *c, const struct cli_args *a)
{
        AUTO_ARENA struct arena arena;
        arena_init(&arena, 0, 0);
        struct run_plan plan = { .mount_count = 0 };
        struct err *e = make_plan(a, &arena, &plan);
        if (e)
                return cli__usage(a, e);
        signal(SIGINT, SIG_DFL); /* until the program starts, there is nothing to save */
        signal(SIGTERM, SIG_DFL);
        signal(SIGCHLD, SIG_DFL);
        char url[RUN_URL_MAX];
        int keeper = -1, status = 0;
        bool with_hub = true;
        int code = join_deferring_signals(&plan, a->pos, &keeper, url, &with_hub);
        if (code)
                return code;
        if (early_signal) {
                run_keeper_leave(keeper);
                return exit_like(W_EXITCODE(0, early_signal));
        }
        if (c->json)
                print_endpoint(c, url);
        e = export_gateway(&arena, url, with_hub);
        if (!e)
                e = run_program(a->pos, keeper, &status);
        run_keeper_leave(keeper);
        return e ? cli__fail_err(e) : exit_like(status);
}

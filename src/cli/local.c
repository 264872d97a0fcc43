/* cli/local.c: commands that need no server: version, completion, man; and those that are programs of their own: fsck and control
 * are the daemon's offline tools, mount is orlop-mount, so that this one does without libfuse. */
#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "cli/priv.h"

int cli__run_version(struct cli *c, const struct cli_args *a)
{
        (void)a;
        if (!c->json) {
                printf("orlop %s\n", orlop_version());
                return CLI_OK;
        }
        struct buf b = BUF_INIT;
        struct json_w w;
        cli__json_begin(c, &w, &b);
        jw_cstr(&w, "version", orlop_version());
        cli__json_end(&w);
        return CLI_OK;
}

int cli__run_completion(struct cli *c, const struct cli_args *a)
{
        (void)c;
        if (cli__completion(stdout, a->pos[0]))
                return CLI_OK;
        return cli__usage(a, err_new(ERR_INVALID, "completion: expected bash, zsh or fish, not \"%s\"", a->pos[0]));
}

int cli__run_man(struct cli *c, const struct cli_args *a)
{
        (void)c;
        (void)a;
        cli__man(stdout);
        return CLI_OK;
}

char *cli__program_path(const char *program)
{
        char self[4096];
        ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
        if (n > 0) {
                self[n] = '\0';
                const char *slash = strrchr(self, '/');
                AUTO_BUF struct buf path = BUF_INIT;
                buf_add(&path, self, slash ? (size_t)(slash - self) : 0);
                buf_printf(&path, "/%s", program);
                const char *text = buf_cstr(&path);
                if (text && access(text, X_OK) == 0)
                        return strdup(text);
        }
        return strdup(program);
}

char *cli__daemon_path(void)
{
        return cli__program_path("orlopd");
}

/* Becomes that program. Returns only when it can not. */
static int become(const char *program, const char **argv, const char *hint)
{
        AUTO_FREE char *path = cli__program_path(program);
        if (!path)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        argv[0] = program;
        fflush(NULL);
        execvp(path, (char **)(uintptr_t)argv);
        cli__error("cannot run %s: %s. %s", path, strerror(errno), hint);
        return CLI_FAILED;
}

/* Becomes `orlopd WORD...` with those flags that were given, and the arguments. */
static int run_daemon(const struct cli *c, const struct cli_args *a, const char *const *words, const char *const *flags)
{
        AUTO_FREE const char **argv = calloc(a->npos + 8, sizeof(*argv));
        size_t n = 1;
        if (!argv)
                return cli__fail_err(err_static(ERR_NO_MEMORY));
        for (unsigned i = 0; i < 2 && words[i]; i++)
                argv[n++] = words[i];
        for (unsigned i = 0; flags[i]; i++)
                if (cli_has(a, flags[i] + 2))
                        argv[n++] = flags[i];
        if (c->json)
                argv[n++] = "--json";
        for (unsigned i = 0; i < a->npos; i++)
                argv[n++] = a->pos[i];
        return become("orlopd", argv, "It must be installed in the same directory as orlop, or be in PATH");
}

int cli__run_fsck(struct cli *c, const struct cli_args *a)
{
        static const char *const words[] = { "fsck", NULL }, *const flags[] = { "--repair", "--rebuild", "--accept-loss", NULL };
        return run_daemon(c, a, words, flags);
}

int cli__run_adopt(struct cli *c, const struct cli_args *a)
{
        static const char *const words[] = { "adopt", NULL }, *const flags[] = { NULL };
        return run_daemon(c, a, words, flags);
}

int cli__run_control(struct cli *c, const struct cli_args *a)
{
        const char *const words[] = { "control", strrchr(a->command->name, ' ') + 1 };
        static const char *const flags[] = { "--yes", NULL };
        return run_daemon(c, a, words, flags);
}

/* Options have the same names there. */
int cli__run_mount(struct cli *c, const struct cli_args *a)
{
        const char *argv[CLI_OPTIONS_MAX + 4] = { NULL };
        AUTO_ARENA struct arena words;
        size_t n = 1;
        (void)c;
        arena_init(&words, 0, 0);
        for (unsigned i = 0; i < a->nset; i++) {
                const struct cli_option *o = a->set[i].option;
                if (strcmp(o->name, "profile") == 0) /* it is in the environment by now */
                        continue;
                struct str word = o->letter == 'o' ? str_printf(&words, "-o%s", a->set[i].value) :
                                  o->value         ? str_printf(&words, "--%s=%s", o->name, a->set[i].value) :
                                                     str_printf(&words, "--%s", o->name);
                if (!word.p)
                        return cli__fail_err(err_static(ERR_NO_MEMORY));
                argv[n++] = word.p;
        }
        argv[n++] = a->pos[0];
        argv[n] = a->pos[1];
        return become("orlop-mount", argv, "It is in the package of that name");
}

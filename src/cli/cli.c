/* cli/cli.c: one run: parse, open the handle, run the command, flush. */
#include "cli/cli.h"

#include <string.h>
#include <unistd.h>

#include "cli/handle.h"
#include "cli/hosts.h"
#include "cli/priv.h"
#include "cli/profile.h"
#include "cli/run/run.h"

/* "orlop health" and the log name whole nodes, whose IDs end in "m". The AIStore API knows only proxies and targets. */
static int run_with_role(struct cli *c, const struct cli_args *a)
{
        struct cli_args resolved = *a;
        AUTO_FREE char *role = NULL;
        for (unsigned i = a->nset; i-- > 0;) {
                if (strcmp(a->set[i].option->name, "node") != 0)
                        continue;
                if (c->h != NULL && str_ends(str_of(a->set[i].value), STR("m")))
                        role = cli__role_of_node(c, a->set[i].value);
                if (role != NULL)
                        resolved.set[i].value = role;
                break;
        }
        return (c->dry && a->command->preview ? a->command->preview : a->command->run)(c, &resolved);
}

static int run(struct cli *c, const struct cli_args *a)
{
        struct err *e = cli_filter_of(a, &c->filter);
        if (e)
                return cli__usage(a, e);
        static _Atomic bool included;
        c->filter.included = &included;
        if (!a->command->offline || strcmp(c->command, "mount") == 0)
                e = cli_profile_apply(a);
        if (e)
                return cli__fail_err(e);
        int code = a->command->offline ? CLI_OK : cli__open(a, cli_opt(a, "endpoint"), &c->h);
        if (!code)
                code = run_with_role(c, a);
        if (!code && c->filter.includes > 0 && !included)
                cli__error("warning: no name matches --include");
        cli__hint_bucket(c);
        AUTO_FREE char *message = cli_take_node_error();
        const char *hosts = cli__interrupted() ? "" : cli_hosts_in(c, message);
        if (hosts[0])
                cli__error("addresses:%s", hosts);
        orlop_close(c->h);
        return cli__flush(code);
}

/* The texts that need no command to run; -1 when there is one to run. */
static int help_or_version(struct cli *c, const struct cli_args *a)
{
        if (a->version && !a->command)
                return cli__run_version(c, a);
        if (a->help && a->command)
                return cli__help_command(stdout, a->command), CLI_OK;
        if (a->command)
                return -1;
        FILE *f = a->help ? stdout : stderr;
        if (a->group)
                cli__help_all(f, a->group);
        else
                cli__help_overview(f);
        return a->help ? CLI_OK : CLI_USAGE;
}

int cli_main(int argc, char **argv)
{
        struct cli_args a;
        if (argc == 2 && strcmp(argv[1], RUN_WITNESS_WORD) == 0)
                return run_witness();
        cli__signals();
        cli__table_use();
        if (argc > 1 && strcmp(argv[1], "__complete") == 0)
                return cli__complete(argc - 2, argv + 2);
        struct err *e = cli_args_parse(argc - 1, argv + 1, &a);
        if (e) {
                int code = cli__usage(&a, e);
                cli_args_fini(&a);
                return code;
        }
        struct cli c = {
                .program = argv[0],
                .command = a.command ? a.command->name : "",
                .json = cli_has(&a, "json"),
                .quiet = cli_has(&a, "quiet"),
                .dry = cli_has(&a, "dry-run"),
                .etl = cli_opt(&a, "etl"),
                .etl_args = cli_opt(&a, "etl-args"),
                .tty_out = isatty(STDOUT_FILENO),
                .tty_err = isatty(STDERR_FILENO),
        };
        int code = help_or_version(&c, &a);
        code = code < 0 ? run(&c, &a) : cli__flush(code);
        cli_filter_fini(&c.filter);
        cli_args_fini(&a);
        return code;
}

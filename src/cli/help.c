/* cli/help.c: --help, out of the table of commands. */
#define CLI_OWN_TEXT /* see terminal.h */
#include <string.h>

#include "cli/priv.h"

static void option_left(const struct cli_option *o, char *buf, size_t size)
{
        char letter[8] = "    ";
        if (o->letter)
                snprintf(letter, sizeof(letter), "-%c, ", o->letter);
        snprintf(buf, size, "  %s--%s%s%s", letter, o->name, o->value ? " " : "", o->value ? o->value : "");
}

static void print_options(FILE *f, const struct cli_option *list)
{
        for (const struct cli_option *o = list; o && o->name; o++) {
                char left[80];
                option_left(o, left, sizeof(left));
                fprintf(f, "%-30s  %s\n", left, o->help);
        }
}

void cli__help_command(FILE *f, const struct cli_command *c)
{
        fprintf(f, "orlop %s - %s\n\nusage: orlop %s %s\n", c->name, c->summary, c->name, c->synopsis);
        if (c->alias)
                fprintf(f, "       alias: orlop %s\n", c->alias);
        if (c->details)
                fprintf(f, "\n%s\n", c->details);
        if (c->options) {
                fprintf(f, "\noptions\n");
                print_options(f, c->options);
        }
        if (c->examples)
                fprintf(f, "\nexamples\n%s\n", c->examples);
        fprintf(f, "\nglobal options\n");
        print_options(f, cli_global_options);
        fprintf(f, "\nexit codes: 0 ok, 1 failed, 2 usage, 3 not found, 4 partly failed, 5 no connection, 130 interrupted\n");
}

/* The overview names every group, and fits in 80 columns and 40 lines. tests/cli/run checks both. */
static const char overview[] =
        "orlop - the command line of the Orlop object store\n"
        "\n"
        "usage: orlop COMMAND [OPTIONS] ...     Objects are named ais://BUCKET/OBJECT.\n"
        "\n"
        "Everyday commands\n"
        "  ls, find, du, head       list buckets and objects, search, show sizes\n"
        "  put, get, cat            upload, download, print\n"
        "  cp, mv, sync, rm         copy, move, copy what has changed, delete\n"
        "  share, mount             make a link; show a bucket as a directory\n"
        "  login, logout, whoami    log in, and see your permissions\n"
        "  status, health, doctor   check the cluster\n"
        "  top, log, bench          watch its load, read its logs, measure its speed\n"
        "  backup, restore, import  back buckets up; move in from MinIO or S3\n"
        "\n"
        "Groups: \"orlop GROUP --help\" lists their commands\n"
        "  bucket                   create, delete and configure buckets\n"
        "  versions                 earlier versions of objects\n"
        "  tags, acl                tags and ACLs of objects\n"
        "  retention, hold          Object Lock\n"
        "  uploads                  unfinished multipart uploads\n"
        "  shard                    archives of samples\n"
        "  etl                      transformations\n"
        "  job                      background jobs\n"
        "  profile                  saved endpoints\n"
        "  user, role, issuer       accounts, permissions and single sign-on\n"
        "  s3, token                S3 access keys, encryption keys and bearer tokens\n"
        "  quota                    limits of space and requests\n"
        "  cluster                  nodes, placement, rebalance and upgrades\n"
        "  config, tls              cluster configuration and certificates\n"
        "  mountpath                disks\n"
        "  gateway                  gateways and their caches\n"
        "  replication              replication to another site\n"
        "  control                  offline repair of a node's Raft log\n"
        "\n"
        "\"orlop COMMAND --help\" shows options, such as --endpoint URL and --json.\n"
        "\"orlop help --all\" lists every command.\n";

void cli__help_overview(FILE *f)
{
        fputs(overview, f);
}

void cli__help_all(FILE *f, const char *group)
{
        unsigned n;
        const struct cli_command *all = cli_commands(&n);
        size_t len = group ? strlen(group) : 0;
        if (group)
                fprintf(f, "usage: orlop %s COMMAND [OPTIONS]\n\n", group);
        else
                fprintf(f, "orlop - the command line of the Orlop object store\n\nusage: orlop COMMAND [OPTIONS] ...\n");
        for (unsigned i = 0; i < n; i++) {
                if (group && (strncmp(all[i].name, group, len) != 0 || all[i].name[len] != ' '))
                        continue;
                if (!group && all[i].section)
                        fprintf(f, "\n%s\n", all[i].section);
                fprintf(f, "  %-26s  %s\n", all[i].name, all[i].summary);
        }
        fprintf(f, "\nglobal options\n");
        print_options(f, cli_global_options);
        fprintf(f, "\nObjects are named ais://BUCKET/OBJECT; the scheme is optional where the argument cannot be a local file.\n"
                   "\"orlop COMMAND --help\" shows the options and examples of a command.\n");
}

int cli__run_help(struct cli *c, const struct cli_args *a)
{
        char *words[8] = { (char *)(uintptr_t) "--help" };
        struct cli_args topic;
        (void)c;
        ASSERT(a->npos < ARRAY_LEN(words));
        for (unsigned i = 0; i < a->npos; i++)
                words[i + 1] = (char *)(uintptr_t)a->pos[i];
        struct err *e = cli_args_parse((int)a->npos + 1, words, &topic);
        int code = CLI_OK;
        if (e)
                code = cli__usage(&topic, e);
        else if (topic.command)
                cli__help_command(stdout, topic.command);
        else if (topic.group || cli_has(a, "all"))
                cli__help_all(stdout, topic.group);
        else
                cli__help_overview(stdout);
        cli_args_fini(&topic);
        return code;
}

/* cli/complete.c: what may stand next in a command line. The scripts of the shells (completion.c) ask
 * `orlop __complete WORD...`, the last word being the one that is typed.
 *
 * A line is a word, a tab and what it is; ":file" and ":dir" mean names of files and directories,
 * which the shell knows better. Failures are silent: whoever types has not asked for anything. */
#include <stdio.h>
#include <string.h>

#include "cli/priv.h"
#include "cli/profile.h"

#define OBJECTS_MAX 500
#define TIMEOUT_MS 2000

struct completion {
        struct cli cli;
        struct cli_args args; /* of the words before */
        struct str typed;
        char last[64];        /* printed */
        unsigned n;
        const struct orlop_bucket *bucket;
        struct str head;      /* of the typed URI, before the object's name */
};

static void offer(struct completion *x, struct str word, const char *what)
{
        if (!str_starts(word, x->typed) || str_eq(word, str_of(x->last)))
                return;
        printf(STR_FMT "\t%s\n", STR_ARG(word), what);
        str_copy(x->last, sizeof(x->last), word);
        x->n++;
}

/* ---- commands and options ---- */

static void offer_commands(struct completion *x, const char *before)
{
        unsigned n;
        const struct cli_command *all = cli_commands(&n);
        struct str prefix = str_of(before);
        for (unsigned i = 0; i < n; i++) {
                struct str rest = str_of(all[i].name);
                if (prefix.n && (!str_starts(rest, prefix) || rest.n == prefix.n || rest.p[prefix.n] != ' '))
                        continue;
                rest = str_skip(rest, prefix.n + (prefix.n > 0));
                struct str word = str_cut(&rest, ' ');
                offer(x, word, rest.n ? "" : all[i].summary);
        }
}

static void offer_options(struct completion *x, const struct cli_option *list)
{
        char text[64];
        for (const struct cli_option *o = list; o && o->name; o++) {
                snprintf(text, sizeof(text), "--%s", o->name);
                offer(x, str_of(text), o->help);
        }
}

/* ---- what the cluster has ---- */

static bool offer_bucket(void *arg, const struct orlop_bucket *b)
{
        struct completion *x = arg;
        char uri[256], text[260];
        orlop_uri_text(b, NULL, uri, sizeof(uri));
        bool plain = !str_starts(str_of(uri), x->typed);
        snprintf(text, sizeof(text), "%s/", plain ? b->name : uri);
        offer(x, str_of(text), "bucket");
        return x->n < OBJECTS_MAX;
}

static bool offer_object(void *arg, const struct orlop_entry *e)
{
        struct completion *x = arg;
        char size[32];
        AUTO_BUF struct buf b = BUF_INIT;
        if (strpbrk(e->name, "\t\n"))
                return true;
        buf_adds(&b, x->head);
        buf_adds(&b, str_of(e->name));
        offer(x, buf_str(&b), e->dir ? "" : cli__bytes(e->size, size));
        return x->n < OBJECTS_MAX;
}

static void offer_uris(struct completion *x, bool objects)
{
        AUTO_FREE char *typed = str_dup(x->typed);
        struct orlop_bucket b;
        char object[ORLOP_OBJECT_MAX + 1];
        ptrdiff_t scheme = str_find_str(x->typed, STR("://"));
        bool inside = str_find(str_skip(x->typed, scheme < 0 ? 0 : (size_t)scheme + 3), '/') >= 0;
        if (!typed || !x->cli.h)
                return;
        if (!inside) {
                (void)!orlop_bucket_list(x->cli.h, NULL, offer_bucket, x, NULL);
        } else if (objects && !orlop_uri_parse(typed, &b, object, NULL)) {
                x->head = (struct str){ x->typed.p, x->typed.n - strlen(object) };
                /* One level of "dir" would be what lies in it, without the name itself. */
                (void)!orlop_list(x->cli.h, &b, object, NULL, 0, offer_object, x, NULL);
        }
}

static void offer_nodes(struct completion *x)
{
        AUTO_JSON json_t *smap = NULL;
        const char *id;
        json_t *node;
        if (!x->cli.h || cli__find_json(&x->cli, "/v1/daemon", "what=smap", NULL, NULL, &smap))
                return;
        json_object_foreach(json_object_get(smap, "pmap"), id, node)
                offer(x, str_of(id), "proxy");
        json_object_foreach(json_object_get(smap, "tmap"), id, node)
                offer(x, str_of(id), "target");
}

static void offer_kind(struct completion *x, enum cli_complete kind)
{
        bool path = x->typed.n && !str_starts(STR("ais://"), x->typed) && str_find_str(x->typed, STR("://")) < 0;
        if (kind == CLI_DIR)
                printf(":dir\n");
        if (kind == CLI_FILE)
                printf(":file\n");
        if (kind == CLI_URI || kind == CLI_BUCKET || (kind == CLI_FILE && !path))
                offer_uris(x, kind != CLI_BUCKET);
}

/* ---- the place of the word ---- */

/* "bash|zsh|fish" is offered as it stands there; a NODE is one of the cluster's. */
static void offer_argument(struct completion *x)
{
        const struct cli_command *c = x->args.command;
        struct str rest = str_of(c->synopsis);
        if (x->args.npos == 0)
                offer_commands(x, c->name);
        if (x->args.npos >= c->max_args)
                return;
        if (str_starts(rest, STR("NODE")) || str_starts(rest, STR("[NODE")))
                offer_nodes(x);
        else if (c->complete == CLI_NOTHING && str_find(rest, '|') >= 0 && str_find(rest, ' ') < 0)
                while (rest.n)
                        offer(x, str_cut(&rest, '|'), "");
        else
                offer_kind(x, c->complete);
}

/* The words of a command that is not complete yet: "bucket props". */
static void words_before(const struct completion *x, char *const *words, int n, char *buf, size_t size)
{
        size_t used = 0;
        buf[0] = '\0';
        for (int i = 0; i < n && used < size; i++) {
                if (words[i][0] == '-')
                        i += cli_option_waits(&x->args, words[i]) != NULL;
                else
                        used += (size_t)snprintf(buf + used, size - used, "%s%s", used ? " " : "", words[i]);
        }
}

static void complete(struct completion *x, char *const *words, int n)
{
        char before[128];
        const struct cli_option *o = n ? cli_option_waits(&x->args, words[n - 1]) : NULL;
        if (o && strcmp(o->name, "node") == 0) {
                offer_nodes(x);
        } else if (o) {
                offer_kind(x, o->complete);
        } else if (str_starts(x->typed, STR("-"))) {
                offer_options(x, x->args.command ? x->args.command->options : NULL);
                offer_options(x, cli_global_options);
        } else if (x->args.command) {
                offer_argument(x);
        } else {
                words_before(x, words, n, before, sizeof(before));
                offer_commands(x, before);
        }
}

int cli__complete(int argc, char **argv)
{
        struct completion x = { .cli = { .quiet = true } };
        int before = MAX(argc - 1, 0);
        x.typed = argc ? str_of(argv[argc - 1]) : STR_NONE;
        err_free(cli_args_parse(before, argv, &x.args)); /* it need not be complete */
        const struct orlop_options o = {
                .endpoint = cli_opt(&x.args, "endpoint"),
                .token_file = cli_opt(&x.args, "token-file"),
                .ca_file = cli_opt(&x.args, "ca-file"),
                .insecure = cli_has(&x.args, "insecure"),
                .timeout_ms = TIMEOUT_MS,
        };
        AUTO_ERR struct err *unusable = cli_profile_apply(&x.args);
        if (unusable || orlop_open(&o, &x.cli.h, NULL))
                x.cli.h = NULL;
        complete(&x, argv, before);
        orlop_close(x.cli.h);
        cli_args_fini(&x.args);
        return cli__flush(CLI_OK);
}

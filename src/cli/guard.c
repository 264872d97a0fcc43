/* cli/guard.c: see guard.h. */
#include "cli/guard.h"

#include <string.h>
#include <unistd.h>

bool cli__claim(struct cli_work *w, json_t *claims, const char *source, const char *destination)
{
        const char *first = json_string_value(json_object_get(claims, destination));
        if (first && strcmp(first, source) == 0)
                return false;
        if (first)
                cli__error("%s skipped: it would overwrite %s, which is the destination of %s",
                           source, destination, first);
        else if (json_object_set_new_nocheck(claims, destination, json_string_nocheck(source)) != 0)
                cli__error("%s skipped: out of memory", source);
        else
                return true;
        cli__work_refused(w);
        return false;
}

bool cli__is_source(const struct cli_args *a, const struct orlop_bucket *b, const char *object)
{
        bool recursive = cli_has(a, "recursive");
        for (unsigned i = 0; i + 1 < a->npos; i++) {
                struct cli_uri u;
                if (!recursive && !str_ends(str_of(a->pos[i]), str_of(object)))
                        continue;
                if (!orlop_uri_parse(a->pos[i], &u.bucket, u.object, NULL) &&
                    cli__same_bucket(&u.bucket, b) &&
                    (recursive ? str_starts(str_of(object), str_of(u.object))
                               : strcmp(object, u.object) == 0))
                        return true;
        }
        return false;
}

void cli__warn_overreach(const char *prefix, const char *name, bool *warned)
{
        if (*warned || !cli_prefix_overreaches(prefix, name))
                return;
        cli__error("warning: the prefix \"%s\" also matches names such as \"%s\"; write \"%s/\" "
                   "for the directory only",
                   prefix, name, prefix);
        *warned = true;
}

struct search {
        const struct cli *cli;
        const char *prefix;
        bool found;
};

static bool look(void *arg, const struct orlop_entry *e)
{
        struct search *s = arg;
        if (cli_filter_selects(&s->cli->filter, cli_prefix_relative(s->prefix, e->name)))
                cli__warn_overreach(s->prefix, e->name, &s->found);
        return !s->found && !cli__interrupted();
}

int cli__confirm_overreach(const struct cli *c, const struct cli_uri *u, bool *warned)
{
        struct search s = { c, u->object, false };
        struct orlop_error e;
        if (c->dry || !c->tty_err || !isatty(STDIN_FILENO) || !cli__basename(u->object)[0])
                return CLI_OK;
        if (orlop_list(c->h, &u->bucket, u->object, NULL, ORLOP_LIST_RECURSIVE, look, &s, &e) &&
            !s.found)
                return cli__fail(&e, "list %s", u->object);
        *warned = s.found;
        if (!s.found || cli__confirm("Move those objects too?"))
                return CLI_OK;
        cli__error("%s: nothing was moved", u->object);
        return CLI_FAILED;
}

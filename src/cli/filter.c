/* cli/filter.c: see filter.h. */
#include "cli/filter.h"

#include <stdlib.h>
#include <string.h>

#include "base/pattern.h"
#include "base/text.h"
#include "cli/priv.h"
#include "os/file.h"

#define LIST_MAX ((size_t)1 << 20)

/* An exclusion that silently matches nothing would delete or upload what it was meant to spare. */
static struct err *check(const char *option, const char *pattern)
{
        const char *brace = strchr(pattern, '{'), *comma = brace ? strchr(brace, ',') : NULL;
        if (!pattern[0] || strstr(pattern, "://"))
                return err_new(
                        ERR_INVALID,
                        "--%s: expected a pattern for relative names, such as '*.tmp', not \"%s\"",
                        option, pattern);
        if (pattern_is_unclosed(str_of(pattern)))
                return err_new(ERR_INVALID,
                               "--%s %s: \"[\" is not closed; write [[] for the character itself",
                               option, pattern);
        if (!brace && (strstr(pattern, ",*") || strstr(pattern, ", *")))
                return err_new(ERR_INVALID,
                               "--%s %s: repeat the option for each pattern; write [,] for a comma",
                               option, pattern);
        if (comma && strchr(comma, '}'))
                return err_new(
                        ERR_INVALID,
                        "--%s %s: {a,b} is not supported; repeat the option for each pattern",
                        option, pattern);
        return NULL;
}

/* Users of tar and rsync write "src/tmp" for "tmp" in the directory "src". */
static struct err *check_relative(const char *pattern, const char *argument)
{
        const char *scheme = strstr(argument, "://");
        const char *p = str_starts(str_of(pattern), STR("./")) ? pattern + 2 : pattern;
        AUTO_FREE char *absolute = !scheme && p[0] == '/' ? realpath(argument, NULL) : NULL;
        if (absolute && strcmp(absolute, argument) != 0)
                TRY(check_relative(pattern, absolute));
        p += p[0] == '/';
        struct str dir = str_of(scheme ? scheme + 3 : argument);
        dir.n -= str_ends(dir, STR("/"));
        for (; dir.n > 0; (void)str_cut(&dir, '/'))
                if (str_starts(str_of(p), dir) && p[dir.n] == '/' && p[dir.n + 1])
                        return err_new(ERR_INVALID,
                                       "--exclude %s: patterns are relative to %s; write '%s', or "
                                       "'**/%s' for a subdirectory of the same name",
                                       pattern, argument, p + dir.n, p);
        return NULL;
}

static bool is_everything(const char *pattern)
{
        return pattern[strspn(pattern, "*")] == '\0';
}

/* Says why an exclusion spares less here than in the tool that it seems to be written for; or null. */
static const char *foreign_exclusion(const char *p)
{
        struct str text = str_of(p);
        if (text_value(text).n != text.n || strpbrk(p, "\r\n"))
                return "it has a line end, a byte-order mark or outer blanks; --exclude-from reads "
                       "lists";
        if ((strchr("+-", p[0]) && p[1] == ' ') || p[0] == '!')
                return "rules with \"+\", \"-\" or \"!\" are not supported; give only what to "
                       "leave out";
        if (strchr("'\"", p[0]) && p[text.n - 1] == p[0])
                return "the quotes would be part of the name";
        if ((strchr(p, '\\') && !strstr(p, "[\\]")) || strstr(p, "[[:") || p[0] == '^' ||
            p[text.n - 1] == '$')
                return "escapes, classes and regular expressions are not supported; write [*] for "
                       "a special character";
        return NULL;
}

static struct err *foreign(const char *option, const char *pattern, const char *why)
{
        return err_new(ERR_INVALID, "--%s '%.*s': %s", option, (int)strcspn(pattern, "\r\n"),
                       pattern, why);
}

static struct err *add_inclusion(const char *p, struct cli_filter *f)
{
        TRY(check("include", p));
        f->include[f->includes++] = p;
        if (p[strspn(p, "*/")] != '\0' || !str_ends(str_of(p), STR("/")))
                return NULL;
        return foreign("include", p,
                       "unlike in rsync, this selects all files in all directories; omit it, "
                       "because patterns match at any depth");
}

/* Each call has a shorter pattern. NOLINTNEXTLINE(misc-no-recursion) */
static struct err *add_exclusion(const struct cli_args *a, struct str text, struct cli_filter *f)
{
        AUTO_FREE char *p = str_dup(text);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        TRY(check("exclude", p));
        if (foreign_exclusion(p))
                return foreign("exclude", p, foreign_exclusion(p));
        bool of_etl = strcmp(a->command->name, "etl run") == 0; /* its first argument is no path */
        for (unsigned k = of_etl; k < a->npos; k++)
                if (k == 0 || k + 1 < a->npos || cli_has(a, "delete"))
                        TRY(check_relative(p, a->pos[k]));
        if (is_everything(p) && f->includes > 0)
                return foreign(
                        "exclude", p,
                        "after --include, rsync and aws would select less than orlop, where "
                        "--include alone selects matches at any depth, and whole directories");
        if (is_everything(p) && cli_has(a, "include")) /* aws's form for "only what is included" */
                return NULL;
        char **more = realloc(f->exclude, (f->excludes + 1) * sizeof(*more));
        if (!more)
                return err_static(ERR_NO_MEMORY);
        f->exclude = more;
        f->exclude[f->excludes++] = p;
        p = NULL;
        /* In .gitignore, two stars between slashes also stand for no directory. */
        ptrdiff_t at = str_find_str(text, STR("/**/"));
        if (at < 0)
                return NULL;
        AUTO_BUF struct buf shorter = BUF_INIT;
        buf_add(&shorter, text.p, (size_t)at);
        buf_adds(&shorter, str_skip(text, (size_t)at + 3));
        TRY(buf_err(&shorter));
        return add_exclusion(a, buf_str(&shorter), f);
}

static struct err *add_list(const struct cli_args *a, const char *path, struct cli_filter *f)
{
        AUTO_BUF struct buf file = BUF_INIT, converted = BUF_INIT;
        struct str rest, line;
        TRY(file_read_all(AT_FDCWD, path, LIST_MAX, &file));
        TRY(text_plain(buf_str(&file), &converted, &rest));
        if (str_find(rest, '\0') >= 0 || !str_is_utf8(rest))
                return err_new(ERR_INVALID, "save the list as UTF-8, with one pattern per line");
        while (text_line(&rest, &line)) {
                line = text_value(line);
                if (line.n > 0 && line.p[0] != '#' && line.p[0] != ';')
                        TRY(add_exclusion(a, text_cell(&line, '\n'), f));
        }
        return NULL;
}

struct err *cli_filter_of(const struct cli_args *a, struct cli_filter *ret)
{
        *ret = (struct cli_filter){ 0 };
        for (unsigned i = 0; i < a->nset; i++) {
                const char *option = a->set[i].option->name, *value = a->set[i].value;
                if (strcmp(option, "include") == 0)
                        TRY(add_inclusion(value, ret));
                else if (strcmp(option, "exclude") == 0)
                        TRY(add_exclusion(a, str_of(value), ret));
                else if (strcmp(option, "exclude-from") == 0)
                        TRY_WRAP(add_list(a, value, ret), "--exclude-from %s", value);
        }
        return NULL;
}

void cli_filter_fini(struct cli_filter *f)
{
        for (unsigned i = 0; i < f->excludes; i++)
                free(f->exclude[i]);
        free(f->exclude);
}

bool cli_filter_excludes(const struct cli_filter *f, const char *name, bool directory)
{
        for (unsigned i = 0; i < f->excludes; i++)
                if (pattern_covers(f->exclude[i], name, directory))
                        return true;
        return false;
}

bool cli_filter_selects(const struct cli_filter *f, const char *name)
{
        bool included = f->includes == 0;
        for (unsigned i = 0; i < f->includes && !included; i++)
                included = pattern_covers(f->include[i], name, false);
        if (included && f->included != NULL)
                *f->included = true;
        return included && !cli_filter_excludes(f, name, false);
}

bool cli_prefix_overreaches(const char *prefix, const char *name)
{
        size_t n = strlen(prefix);
        return n > 0 && prefix[n - 1] != '/' && strlen(name) > n && name[n] != '/';
}

const char *cli_prefix_relative(const char *prefix, const char *name)
{
        size_t n = MIN(strlen(prefix), strlen(name));
        if (name[n] == '/')
                return name + n + 1;
        while (n > 0 && name[n - 1] != '/')
                n--;
        return name + n;
}

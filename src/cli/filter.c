/* cli/filter.c: see filter.h. */
#include "cli/filter.h"

#include <stdlib.h>
#include <string.h>

#include "cli/pattern.h"

/* An exclusion that silently matches nothing would delete or upload what it was meant to spare. */
static struct err *check(const char *option, const char *pattern)
{
        const char *brace = strchr(pattern, '{'), *comma = brace ? strchr(brace, ',') : NULL;
        if (!pattern[0] || strstr(pattern, "://"))
                return err_new(
                        ERR_INVALID,
                        "--%s: expected a pattern for relative names, such as '*.tmp', not \"%s\"",
                        option, pattern);
        if (cli_pattern_is_unclosed(str_of(pattern)))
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

struct err *cli_filter_of(const struct cli_args *a, struct cli_filter *ret)
{
        const char *p;
        *ret = (struct cli_filter){ 0 };
        while ((p = cli_opt_nth(a, "include", ret->includes)) != NULL) {
                TRY(check("include", p));
                ret->include[ret->includes++] = p;
        }
        for (unsigned i = 0; (p = cli_opt_nth(a, "exclude", i)) != NULL; i++) {
                TRY(check("exclude", p));
                for (unsigned k = 0; k < a->npos; k++)
                        if (k == 0 || k + 1 < a->npos || cli_has(a, "delete"))
                                TRY(check_relative(p, a->pos[k]));
                /* Users of aws and rsync write --exclude '*' for "all that is not included". */
                if (ret->includes == 0 || p[strspn(p, "*")] != '\0')
                        ret->exclude[ret->excludes++] = p;
        }
        return NULL;
}

/* Whether the pattern matches the name, or a directory at its start. */
static bool matches_start(struct str pattern, const char *name, bool whole)
{
        for (const char *end = strchr(name, '/'); end; end = strchr(end + 1, '/'))
                if (cli_pattern_match(pattern, (struct str){ name, (size_t)(end - name) }))
                        return true;
        return whole && cli_pattern_match(pattern, str_of(name));
}

static bool matches(const char *text, const char *name, bool directory)
{
        struct str pattern = str_of(text);
        bool anchored = text[0] == '/' || str_starts(pattern, STR("./"));
        if (anchored || str_starts(pattern, STR("**/")))
                (void)str_cut(&pattern, '/');
        bool only_directories = str_ends(pattern, STR("/"));
        pattern.n -= only_directories;
        while (!matches_start(pattern, name, directory || !only_directories)) {
                name = strchr(name, '/');
                if (anchored || !name)
                        return false;
                name++;
        }
        return true;
}

bool cli_filter_excludes(const struct cli_filter *f, const char *name, bool directory)
{
        for (unsigned i = 0; i < f->excludes; i++)
                if (matches(f->exclude[i], name, directory))
                        return true;
        return false;
}

bool cli_filter_selects(const struct cli_filter *f, const char *name)
{
        bool included = f->includes == 0;
        for (unsigned i = 0; i < f->includes && !included; i++)
                included = matches(f->include[i], name, false);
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

/* base/pattern.c: see pattern.h. Where a name does not fit, the last star takes one character more;
 * a "*" that has come to a "/" leaves that to the last "**". No other star need be looked at again. */
#include "base/pattern.h"

size_t pattern_plain(struct str pattern)
{
        size_t i = 0;
        while (i < pattern.n && pattern.p[i] != '*' && pattern.p[i] != '?' && pattern.p[i] != '[')
                i++;
        return i;
}

bool pattern_is(const char *text)
{
        struct str s = str_of(text);
        return pattern_plain(s) < s.n;
}

/* Bytes of the first character: names are UTF-8, as a rule. */
static size_t character(struct str s)
{
        size_t n = 1;
        while (n < s.n && n < 4 && (unsigned char)s.p[0] >= 0xc0 && ((unsigned char)s.p[n] & 0xc0) == 0x80)
                n++;
        return n;
}

/* The set at the start of p: its length, 0 when it is none; whether c is in it. */
static size_t set(struct str p, struct str c, bool *ret_in)
{
        size_t i = 1;
        bool not = i < p.n && (p.p[i] == '!' || p.p[i] == '^'), in = false;
        i += not;
        for (bool first = true; i < p.n && (first || p.p[i] != ']'); first = false) {
                struct str from = str_skip(p, i), to;
                from.n = character(from);
                i += from.n;
                to = from;
                if (i + 1 < p.n && p.p[i] == '-' && p.p[i + 1] != ']') {
                        to = str_skip(p, i + 1);
                        to.n = character(to);
                        i += 1 + to.n;
                }
                in = in || (str_cmp(from, c) <= 0 && str_cmp(c, to) <= 0);
        }
        *ret_in = in != not && !str_eq(c, STR("/"));
        return i < p.n ? i + 1 : 0;
}

bool pattern_is_unclosed(struct str pattern)
{
        while (pattern.n > 0) {
                bool in;
                size_t n = pattern.p[0] == '[' ? set(pattern, STR("/"), &in) : 1;
                if (n == 0)
                        return true;
                pattern = str_skip(pattern, n);
        }
        return false;
}

/* One character of the name by one part of the pattern that is no star. */
static bool step(struct str *p, struct str *s)
{
        struct str c = { s->p, s->n ? character(*s) : 0 };
        bool in = false;
        if (!p->n || !c.n)
                return false;
        size_t n = p->p[0] == '[' ? set(*p, c, &in) : 0;
        if (n == 0) {
                bool any = p->p[0] == '?';
                n = any ? 1 : character(*p);
                in = any ? c.p[0] != '/' : str_eq((struct str){ p->p, n }, c);
        }
        if (in) {
                *p = str_skip(*p, n);
                *s = str_skip(*s, c.n);
        }
        return in;
}

/* A star, and where its next try begins. */
struct star {
        struct str pattern, name;
        bool seen;
};

static bool retry(struct star *star, bool slashes, struct str *p, struct str *s)
{
        if (!star->seen || !star->name.n || (!slashes && star->name.p[0] == '/'))
                return false;
        star->name = str_skip(star->name, character(star->name));
        *p = star->pattern;
        *s = star->name;
        return true;
}

bool pattern_match(struct str p, struct str s)
{
        struct star one = { .seen = false }, all = { .seen = false };
        while (p.n || s.n) {
                bool deep = str_starts(p, STR("**"));
                if (deep || str_starts(p, STR("*"))) {
                        while (p.n && p.p[0] == '*')
                                p = str_skip(p, 1);
                        struct star *star = deep ? &all : &one;
                        *star = (struct star){ p, s, true };
                        if (deep)
                                one.seen = false;
                        continue;
                }
                if (step(&p, &s) || retry(&one, false, &p, &s))
                        continue;
                one.seen = false;
                if (!retry(&all, true, &p, &s))
                        return false;
        }
        return true;
}

/* Whether the pattern matches the name, or a directory at its start. */
static bool matches_start(struct str pattern, const char *name, bool whole)
{
        for (const char *end = strchr(name, '/'); end; end = strchr(end + 1, '/'))
                if (pattern_match(pattern, (struct str){ name, (size_t)(end - name) }))
                        return true;
        return whole && pattern_match(pattern, str_of(name));
}

bool pattern_covers(const char *text, const char *name, bool directory)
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

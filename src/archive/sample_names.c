/* archive/sample_names.c: finds file names that do not tell where a sample's name ends.
 *
 * `orlop shard create`, the Python package, sorts and ETL jobs share this check. */
#include "archive/sample_names.h"

#include <stdlib.h>
#include <string.h>

#define SUFFIXES_MAX 16 /* more than the kinds of file in a sample */
#define NAMES_AT_ONCE 1024
#define BYTES_AT_ONCE (1u << 20)

/* The part from the first dot of the file name on. A hidden file belongs to no sample. */
static const char *suffix_of(const char *name)
{
        const char *slash = strrchr(name, '/'), *base = slash ? slash + 1 : name;

        return base[0] == '.' ? "" : base + strcspn(base, ".");
}

/* Suffixes with one dot do not count, because both choices treat them alike. */
static struct err *check_suffixes(const char *const *names, size_t n)
{
        const char *seen[SUFFIXES_MAX];
        size_t count = 0;

        for (size_t i = 0; i < n; i++) {
                const char *suffix = suffix_of(names[i]);
                size_t k = 0;

                if (!suffix[0] || !strchr(suffix + 1, '.'))
                        continue;
                while (k < count && strcmp(suffix_of(seen[k]), suffix) != 0)
                        k++;
                if (k < count)
                        continue;
                if (count == SUFFIXES_MAX)
                        return err_new(ERR_INVALID,
                                       "names such as %.200s and %.200s have more than %d "
                                       "different endings after their first dot, so separate files "
                                       "may become one sample",
                                       seen[0], seen[1], SUFFIXES_MAX);
                seen[count++] = names[i];
        }
        return NULL;
}

/* The length of the number that is all of the text up to the next dot, or 0. */
static size_t number_at(const char *p)
{
        size_t n = strspn(p, "0123456789");

        return p[n] == '.' || p[n] == '\0' ? n : 0;
}

static bool is_numbered(const char *name)
{
        for (const char *p = suffix_of(name); *p; p++)
                if (*p == '.' && number_at(p + 1) > 0)
                        return true;
        return false;
}

/* Compares two names as if all numbers between or after the dots of a file name were equal. */
static int compare_masked(const char *a, const char *b)
{
        const char *x = suffix_of(a), *y = suffix_of(b);
        int order = str_cmp((struct str){ a, (size_t)(x - a) }, (struct str){ b, (size_t)(y - b) });

        while (order == 0 && *x && *y) {
                struct str p = { x + 1, strcspn(x + 1, ".") }, q = { y + 1, strcspn(y + 1, ".") };

                order = str_cmp(number_at(p.p) ? STR("/") : p, number_at(q.p) ? STR("/") : q);
                x = p.p + p.n;
                y = q.p + q.n;
        }
        return order ? order : *x - *y;
}

static int by_masked_name(const void *a, const void *b)
{
        const char *x = *(const char *const *)a, *y = *(const char *const *)b;
        int order = compare_masked(x, y);

        return order ? order : strcmp(x, y);
}

/* Finds cat.0.jpg beside cat.1.jpg also in a set that has few files. */
static struct err *check_numbered(const char *const *names, size_t n)
{
        AUTO_FREE const char **numbered = calloc(n + 1, sizeof(*numbered));
        size_t count = 0;

        if (!numbered)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++)
                if (is_numbered(names[i]))
                        numbered[count++] = names[i];
        qsort(numbered, count, sizeof(*numbered), by_masked_name);
        for (size_t i = 1; i < count; i++) {
                const char *a = numbered[i - 1], *b = numbered[i];

                if (compare_masked(a, b) == 0 && strcmp(a, b) != 0)
                        return err_new(ERR_INVALID,
                                       "%.200s and %.200s would become one sample, because a "
                                       "sample's name ends at the first dot",
                                       a, b);
        }
        return NULL;
}

struct err *archive_names_check(const char *const *names, size_t n)
{
        TRY(check_numbered(names, n));
        return check_suffixes(names, n);
}

/* ---- the members of a shard that is being read ---- */

struct err *archive_dot_parse(struct str text, enum archive_dot *ret)
{
        bool is_first = str_eq(text, STR("first")), is_last = str_eq(text, STR("last"));

        if (text.n > 0 && !is_first && !is_last)
                return err_new(ERR_INVALID, "dot must be first or last, not \"" STR_FMT "\"",
                               STR_ARG(text));
        *ret = is_first ? ARCHIVE_DOT_FIRST : is_last ? ARCHIVE_DOT_LAST : ARCHIVE_DOT_UNCHOSEN;
        return NULL;
}

struct str archive_sample_name(struct str member, enum archive_dot dot)
{
        if (member.n == 0)
                return member;
        const char *slash = memrchr(member.p, '/', member.n), *base = slash ? slash + 1 : member.p;
        size_t n = (size_t)(member.p + member.n - base);
        const char *end = dot == ARCHIVE_DOT_LAST ? memrchr(base, '.', n) : memchr(base, '.', n);

        return end ? (struct str){ member.p, (size_t)(end - member.p) } : member;
}

static int by_name(const void *a, const void *b)
{
        return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The last dot cannot separate 1.2.840.7 from 1.2.840.8, as DICOM files are named. */
static struct err *check_extensions(const char **names, size_t n)
{
        size_t count = 0;

        for (size_t i = 0; i < n; i++) {
                const char *last = strrchr(suffix_of(names[i]), '.');

                if (last && number_at(last + 1) > 0)
                        names[count++] = names[i];
        }
        qsort(names, count, sizeof(*names), by_name);
        for (size_t i = 1; i < count; i++) {
                const char *a = names[i - 1], *b = names[i];

                if (strcmp(a, b) != 0 && str_eq(archive_sample_name(str_of(a), ARCHIVE_DOT_LAST),
                                                archive_sample_name(str_of(b), ARCHIVE_DOT_LAST)))
                        return err_new(ERR_INVALID,
                                       "%.100s and %.100s would become one sample, because they "
                                       "end in a number instead of an extension. Add an extension, "
                                       "or pass --dot first if they are parts of one sample",
                                       a, b);
        }
        return NULL;
}

struct err *archive_names_flush(struct archive_names *names)
{
        AUTO_FREE const char **list = calloc(names->count + 1, sizeof(*list));
        const char *name = names->text.p;
        size_t n = names->count;

        if (!list)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < n; i++, name += strlen(name) + 1)
                list[i] = name;
        struct err *e = names->dot == ARCHIVE_DOT_LAST ? check_extensions(list, n)
                                                       : archive_names_check(list, n);
        buf_clear(&names->text);
        names->count = 0;
        if (err_code(e) != ERR_INVALID || names->dot == ARCHIVE_DOT_LAST)
                return e;
        /* The advice comes last, because a job's error that is too long loses its middle. */
        char cause[1024];
        struct err *advice = err_new(ERR_INVALID,
                                     "%s: pass --dot last for separate samples, or --dot first for "
                                     "parts of one sample (\"dot\" in a request)",
                                     err_text(e, cause, sizeof(cause)));
        err_free(e);
        return advice;
}

struct err *archive_names_add(struct archive_names *names, struct str member)
{
        if (names->dot == ARCHIVE_DOT_FIRST || member.n == 0)
                return NULL;
        buf_add(&names->text, member.p, strnlen(member.p, member.n));
        buf_add(&names->text, "", 1);
        TRY(buf_err(&names->text));
        if (++names->count < NAMES_AT_ONCE && names->text.n < BYTES_AT_ONCE)
                return NULL;
        return archive_names_flush(names);
}

void archive_names_fini(struct archive_names *names)
{
        buf_fini(&names->text);
}

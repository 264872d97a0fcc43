/* client/sample_names.c: finds file names that do not tell where a sample's name ends.
 *
 * WebDataset ends it at the first dot, so a.jpg and a.seg.png are one sample. That rule would also
 * merge cat.7.jpg and cat.8.jpg. Two clips of 50 frames have the same form, so the user must choose.
 * `orlop shard create` and the Python package share this check. */
#include "client/priv.h"

#define SUFFIXES_MAX 16 /* more than the kinds of file in a sample */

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

enum orlop_code orlop_shard_check_names(const char *const *names, size_t n,
                                        struct orlop_error *ret_error)
{
        struct err *e = check_numbered(names, n);

        if (!e)
                e = check_suffixes(names, n);
        return e ? client__error_of(ret_error, e) : ORLOP_OK;
}

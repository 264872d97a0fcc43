/* s3/policy_pattern.c: wildcards and variables in the values of a policy. Pure; nothing allocates.
 * Source: "IAM policy elements: Variables and tags" of the IAM user guide. */
#include "s3/policy_priv.h"

/* ---- variables ---- */

/* "${KEY}", "${KEY, 'FALLBACK'}", or one of "${*}", "${?}" and "${$}". */
struct variable {
        bool literal;
        struct s3__condition key;
        struct str fallback; /* p null: none. Of a literal: its character */
};

/* Cuts the variable off the start of *rest. */
static bool cut_variable(struct str *rest, struct variable *ret)
{
        ptrdiff_t end = str_find(*rest, '}');
        if (end < 0)
                return false;
        struct str inside = { rest->p + 2, (size_t)end - 2 }, fallback = inside, name = str_cut(&fallback, ',');
        *rest = str_skip(*rest, (size_t)end + 1);
        *ret = (struct variable){ .literal = inside.n == 1 && str_find(STR("*?$"), inside.p[0]) >= 0 };
        if (ret->literal) {
                ret->fallback = inside;
                return true;
        }
        if (name.n < inside.n) {
                fallback = str_trim(fallback);
                if (fallback.n < 2 || fallback.p[0] != '\'' || fallback.p[fallback.n - 1] != '\'')
                        return false;
                ret->fallback = (struct str){ fallback.p + 1, fallback.n - 2 };
        }
        return s3__key_parse(str_trim(name), &ret->key) &&
               (ret->key.tag.p == NULL || ret->key.key == S3_C_JWT) &&
               ret->key.key != S3_C_REQUEST_TAG_KEYS;
}

bool s3__variables_valid(struct str text, uint64_t *keys)
{
        struct variable v;
        for (ptrdiff_t at; (at = str_find_str(text, STR("${"))) >= 0;) {
                text = str_skip(text, (size_t)at);
                if (!cut_variable(&text, &v))
                        return false;
                if (!v.literal)
                        *keys |= UINT64_C(1) << v.key.key;
        }
        return true;
}

static bool add(struct s3__pattern *p, uint16_t c)
{
        if (c == PATTERN_ANY && p->n > 0 && p->c[p->n - 1] == PATTERN_ANY)
                return true;
        if (p->n == S3__PATTERN_MAX)
                return false;
        p->c[p->n++] = c;
        return true;
}

static bool add_variable(struct s3__pattern *p, struct str *rest, const struct s3_ask *q)
{
        char scratch[S3__VALUE_MAX];
        struct variable v;
        struct str value;
        if (!cut_variable(rest, &v))
                return false;
        if (v.literal || !s3__key_value(q, &v.key, 0, scratch, &value))
                value = v.fallback;
        for (size_t i = 0; i < value.n; i++)
                if (!add(p, (unsigned char)value.p[i]))
                        return false;
        return value.p != NULL;
}

bool s3__pattern_expand(struct str text, bool wildcards, const struct s3_ask *q, struct s3__pattern *ret)
{
        ret->n = 0;
        while (text.n > 0) {
                uint16_t c = (unsigned char)text.p[0];
                if (c == '$' && str_starts(text, STR("${"))) {
                        if (!add_variable(ret, &text, q))
                                return false;
                        continue;
                }
                if (wildcards && (c == '*' || c == '?'))
                        c = c == '*' ? PATTERN_ANY : PATTERN_ONE;
                if (!add(ret, c))
                        return false;
                text = str_skip(text, 1);
        }
        return true;
}

/* ---- matching ---- */

static bool same(uint16_t want, char have, bool nocase)
{
        unsigned c = (unsigned char)have, lower = c | 0x20u;
        return want == PATTERN_ONE || want == c || (nocase && lower >= 'a' && lower <= 'z' && (want | 0x20u) == lower);
}

bool s3__pattern_matches(const struct s3__pattern *p, struct str name, bool nocase)
{
        size_t k = 0, star = SIZE_MAX, resume = 0;
        for (size_t i = 0; i < name.n;) {
                if (k < p->n && p->c[k] == PATTERN_ANY) {
                        star = k++;
                        resume = i;
                } else if (k < p->n && same(p->c[k], name.p[i], nocase)) {
                        k++;
                        i++;
                } else if (star != SIZE_MAX) {
                        k = star + 1;
                        i = ++resume;
                } else {
                        return false;
                }
        }
        return k == p->n || (k + 1 == p->n && p->c[k] == PATTERN_ANY);
}

bool s3__pattern_matches_some(const struct s3__pattern *p, struct str start)
{
        for (size_t i = 0; i < start.n; i++) {
                if (i < p->n && p->c[i] == PATTERN_ANY)
                        return true;
                if (i == p->n || !same(p->c[i], start.p[i], false))
                        return false;
        }
        return p->n > start.n;
}

bool s3__pattern_matches_all(const struct s3__pattern *p, struct str start)
{
        return p->n > 0 && p->c[p->n - 1] == PATTERN_ANY && s3__pattern_matches(p, start, false);
}

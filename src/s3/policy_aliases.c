/* s3/policy_aliases.c: see policy_aliases.h. */
#include "s3/policy_aliases.h"

#include "s3/policy_priv.h"

static unsigned lowercase(unsigned c)
{
        return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c;
}

bool s3__alias_matches(const struct s3__pattern *p, struct str name, size_t key_at, bool is_prefix)
{
        struct s3__pattern lower = { .n = p->n };
        char text[S3__PATTERN_MAX];
        struct str plain = { text, 0 };
        unsigned slashes = 0;
        bool in_revision = false;
        if (name.n > sizeof(text))
                return true;
        for (size_t i = 0; i < p->n; i++)
                lower.c[i] = (uint16_t)lowercase(p->c[i]);
        for (size_t i = 0; i < name.n; i++) {
                if (i >= key_at && name.p[i] == '/')
                        slashes = in_revision ? 2 : slashes + 1;
                in_revision = slashes < 2 && (in_revision || name.p[i] == '@');
                if (!in_revision)
                        text[plain.n++] = (char)lowercase((unsigned char)name.p[i]);
        }
        return is_prefix ? s3__pattern_matches_some(&lower, plain)
                         : s3__pattern_matches(&lower, plain, false);
}

/* s3/policy_folders.c: see policy_folders.h. */
#include "s3/policy_folders.h"

#include "s3/policy_priv.h"

static bool is_about_identity(const struct s3__condition *c)
{
        return (S3_IDENTITY_KEYS >> c->key & 1) != 0;
}

static bool favors(const struct s3__statement *s, const struct s3_ask *q)
{
        if (!s->allow || s->not_resource || !s3__fits_principal(s, q))
                return false;
        for (unsigned i = 0; i < s->nconditions; i++)
                if (is_about_identity(&s->conditions[i]) &&
                    !s3__condition_holds(&s->conditions[i], q))
                        return false;
        return true;
}

/* Whether the statement gives this resource to certain users, or another one to each user. */
static bool is_personal(const struct s3__statement *s, struct str resource)
{
        uint64_t keys = 0;
        for (unsigned i = 0; i < s->nconditions; i++)
                if (is_about_identity(&s->conditions[i]) && !s->conditions[i].negated)
                        return true;
        return (!s->everybody && !s->not_principal) ||
               (s3__variables_valid(resource, &keys) && (keys & S3_IDENTITY_KEYS) != 0);
}

static void visit(struct str resource, const struct s3_ask *q, s3_folder_fn *fn, void *arg)
{
        struct s3__pattern pattern;
        char text[S3__PATTERN_MAX];
        if (!s3__pattern_expand(resource, true, q, &pattern) || pattern.n == 0 ||
            pattern.c[pattern.n - 1] != PATTERN_ANY)
                return;
        struct str name = { text, pattern.n - 1 };
        for (size_t i = 0; i < name.n; i++) {
                if (pattern.c[i] >= PATTERN_ANY)
                        return;
                text[i] = (char)pattern.c[i];
        }
        if (!str_starts(name, STR(S3__ARN)) || str_find(name, '/') < 0)
                return;
        struct str prefix = str_skip(name, strlen(S3__ARN)), bucket = str_cut(&prefix, '/');
        fn(arg, bucket, prefix);
}

static void each_folder(const struct s3_policy *p, const struct s3_ask *q, bool only_personal,
                        s3_folder_fn *fn, void *arg)
{
        for (unsigned i = 0; p != NULL && i < p->n; i++) {
                const struct s3__statement *s = &p->statements[i];
                if (!favors(s, q))
                        continue;
                for (unsigned k = 0; k < s->resources.n; k++)
                        if (!only_personal || is_personal(s, s->resources.items[k]))
                                visit(s->resources.items[k], q, fn, arg);
        }
}

void s3_policy_folders(const struct s3_policy *p, const struct s3_ask *q, s3_folder_fn *fn,
                       void *arg)
{
        each_folder(p, q, false, fn, arg);
}

void s3_policy_invitations(const struct s3_policy *p, const struct s3_ask *q, s3_folder_fn *fn,
                           void *arg)
{
        each_folder(p, q, true, fn, arg);
}

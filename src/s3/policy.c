/* s3/policy.c: evaluating a parsed policy. Nothing allocates; nothing fails. */
#include "s3/policy_aliases.h"
#include "s3/policy_priv.h"

bool s3__action_matches(struct str pattern, struct str action)
{
        char p[128], a[128];
        if (str_find(pattern, '*') < 0 && str_find(pattern, '?') < 0)
                return str_eq_nocase(pattern, action);
        if (!str_copy(p, sizeof(p), pattern) || !str_copy(a, sizeof(a), action))
                return false;
        for (char *c = p; *c != '\0'; c++)
                *c = *c >= 'A' && *c <= 'Z' ? (char)(*c | 0x20) : *c;
        for (char *c = a; *c != '\0'; c++)
                *c = *c >= 'A' && *c <= 'Z' ? (char)(*c | 0x20) : *c;
        return str_glob(str_of(p), str_of(a));
}

/* An IAM user may have a path before the name. Names of other issuers may contain slashes themselves, so only a Deny
 * skips it. */
static bool names_user(const struct s3__statement *s, struct str named, struct str user)
{
        /* "ISSUER-URL#NAME" was just NAME in earlier releases, and a Deny for that name keeps applying. */
        struct str bare = user;
        if (!s->allow && !s->not_principal && str_starts(str_cut(&bare, '#'), STR("https://")) &&
            str_eq(named, bare))
                return true;
        if (user.p == NULL || !str_ends(named, user))
                return false;
        return named.n == user.n || (!s->allow && !s->not_principal && named.p[named.n - user.n - 1] == '/');
}

bool s3__fits_principal(const struct s3__statement *s, const struct s3_ask *q)
{
        bool in = s->everybody;
        for (unsigned i = 0; i < s->users.n && !in; i++)
                in = names_user(s, s->users.items[i], q->user);
        for (unsigned i = 0; i < s->roles.n && !in; i++)
                for (unsigned k = 0; k < q->nroles && !in; k++)
                        in = str_eq(s->roles.items[i], q->roles[k]) &&
                             (q->assumed.n == 0 || (!s->allow && !s->not_principal) || str_eq(q->assumed, q->roles[k]));
        return in != s->not_principal;
}

static bool fits_action(const struct s3__statement *s, const struct s3_ask *q)
{
        bool in = false;
        for (unsigned i = 0; i < s->actions.n && !in; i++)
                in = s3__action_matches(s->actions.items[i], q->action);
        return in != s->not_action;
}

static bool denies_aliases(const struct s3__statement *s, const struct s3_ask *q)
{
        return !s->allow && (q->unknown & S3_UNKNOWN_ALIASES) != 0;
}

static bool fits_resource(const struct s3__statement *s, const struct s3_ask *q)
{
        char text[sizeof(S3__ARN) + 256 + S3_KEY_MAX];
        struct str name = { text, sizeof(S3__ARN) - 1 };
        struct s3__pattern pattern;
        bool in = false;
        ASSERT(q->bucket.n <= 255 && q->key.n <= S3_KEY_MAX);
        memcpy(text, S3__ARN, name.n);
        if (q->bucket.n != 0)
                memcpy(text + name.n, q->bucket.p, q->bucket.n);
        name.n += q->bucket.n;
        if (q->some_object || q->key.n != 0)
                text[name.n++] = '/';
        if (q->key.n != 0)
                memcpy(text + name.n, q->key.p, q->key.n);
        name.n += q->key.n;
        for (unsigned i = 0; i < s->resources.n && !in; i++) {
                if (!s3__pattern_expand(s->resources.items[i], true, q, &pattern))
                        continue;
                if (!q->some_object)
                        in = s3__pattern_matches(&pattern, name, false);
                else if (s->allow != s->not_resource)
                        in = s3__pattern_matches_all(&pattern, name);
                else
                        in = s3__pattern_matches_some(&pattern, name);
                if (!in && denies_aliases(s, q) && !s->not_resource)
                        in = s3__alias_matches(&pattern, name, name.n - q->key.n, q->some_object);
        }
        return in != s->not_resource;
}

static bool lists_alias(const struct s3__condition *c, const struct s3_ask *q)
{
        char text[S3__VALUE_MAX];
        struct s3__pattern pattern;
        struct str prefix;
        if (c->key != S3_C_PREFIX || c->negated || c->kind == KIND_NULL || !s3__key_value(q, c, 0, text, &prefix))
                return false;
        for (unsigned i = 0; i < c->values.n; i++)
                if (s3__pattern_expand(c->values.items[i], c->kind == KIND_LIKE, q, &pattern) &&
                    s3__alias_matches(&pattern, prefix, 0, false))
                        return true;
        return false;
}

/* Among many objects one may have a tag, and another may not. */
static bool is_unknown(const struct s3__condition *c, const struct s3_ask *q)
{
        return (q->unknown >> c->key & 1) != 0 || (q->some_object && c->key == S3_C_EXISTING_TAG);
}

static bool holds(const struct s3__statement *s, const struct s3__condition *c, const struct s3_ask *q)
{
        struct s3_ask with_all_roles = *q;
        if (is_unknown(c, q))
                return !s->allow;
        if (denies_aliases(s, q) && lists_alias(c, q))
                return true;
        /* Roles that were not assumed still count where they restrict. */
        with_all_roles.assumed = STR_NONE;
        return s3__condition_holds(c, s->allow == (c->negated || c->set == SET_ALL) ? &with_all_roles : q);
}

static bool fits(const struct s3__statement *s, const struct s3_ask *q)
{
        if (!s3__fits_principal(s, q) || !fits_action(s, q) || !fits_resource(s, q))
                return false;
        for (unsigned i = 0; i < s->nconditions; i++)
                if (!holds(s, &s->conditions[i], q))
                        return false;
        return true;
}

static struct s3_statement_id id_of(const struct s3__statement *s, unsigned index)
{
        struct s3_statement_id id = { .number = index + 1, .sid = s->sid };
        _Static_assert(S3_C_COUNT <= 64, "one bit for each key");
        for (unsigned i = 0; i < s->nconditions; i++)
                if (!s->conditions[i].negated && s->conditions[i].kind != KIND_NULL)
                        id.required |= UINT64_C(1) << s->conditions[i].key;
        return id;
}

enum s3_verdict s3_policy_judge(const struct s3_policy *p, const struct s3_ask *q, struct s3_statement_id *ret_by)
{
        enum s3_verdict v = S3_VERDICT_NONE;
        for (unsigned i = 0; p != NULL && i < p->n && v != S3_VERDICT_DENY; i++) {
                const struct s3__statement *s = &p->statements[i];
                if ((v == S3_VERDICT_ALLOW && s->allow) || !fits(s, q))
                        continue;
                v = s->allow ? S3_VERDICT_ALLOW : S3_VERDICT_DENY;
                if (ret_by != NULL)
                        *ret_by = id_of(s, i);
        }
        return v;
}

bool s3_policy_concerns(const struct s3_policy *p, const struct s3_ask *q)
{
        struct s3_ask objects = *q;
        objects.some_object = true;
        for (unsigned i = 0; i < p->n; i++) {
                struct s3__statement s = p->statements[i];
                if (!s.allow || (s.actions.n == 0 && !s.not_action))
                        continue;
                s.allow = false; /* like a Deny, it counts if it matches any object */
                if (fits_resource(&s, q) || fits_resource(&s, &objects))
                        return true;
        }
        return false;
}

static bool has_wildcard(struct str s)
{
        return str_find(s, '*') >= 0 || str_find(s, '?') >= 0;
}

/* Conditions on these, with values that are no wildcard, keep the world out ("The meaning of public" of the S3 user
 * guide). */
static bool narrows(const struct s3__condition *c)
{
        if (c->negated || c->if_exists || c->set == SET_ALL)
                return false;
        if (c->key == S3_C_SOURCE_IP && c->kind == KIND_IP) {
                for (unsigned i = 0; i < c->values.n; i++)
                        if (s3__network_is_broad(c->values.items[i]))
                                return false;
                return true;
        }
        if (c->key != S3_C_USERNAME && c->key != S3_C_USERID && c->key != S3_C_PRINCIPAL_ARN && c->key != S3_C_SSE_KMS_KEY)
                return false;
        for (unsigned i = 0; i < c->values.n; i++)
                if ((c->kind == KIND_LIKE && has_wildcard(c->values.items[i])) || str_find_str(c->values.items[i], STR("${")) >= 0)
                        return false;
        return c->kind == KIND_STRING || c->kind == KIND_LIKE || c->kind == KIND_NOCASE;
}

bool s3_policy_is_public(const struct s3_policy *p)
{
        for (unsigned i = 0; i < p->n; i++) {
                const struct s3__statement *s = &p->statements[i];
                bool open = s->allow && (s->not_principal ? !s->everybody : s->everybody);
                for (unsigned k = 0; k < s->nconditions && open; k++)
                        open = !narrows(&s->conditions[k]);
                if (open)
                        return true;
        }
        return false;
}

bool s3_policy_reads(const struct s3_policy *p, uint64_t keys)
{
        return p != NULL && (p->keys & keys) != 0;
}

bool s3_policy_asks(const struct s3_policy *p, enum s3_condition c)
{
        return s3_policy_reads(p, UINT64_C(1) << c);
}

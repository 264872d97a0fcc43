/* s3/policy_keys.c: condition keys: their names, and their values in a request. Pure. */
#include <stdio.h>

#include "s3/policy_priv.h"
#include "s3/when.h"

bool s3__key_parse(struct str name, struct s3__condition *ret)
{
        static const struct str keys[S3_C_COUNT] = {
#define X(name, key) [S3_C_##name] = { key, sizeof(key) - 1 },
                S3_CONDITIONS(X)
#undef X
        };
        for (unsigned i = 0; i < S3_C_COUNT; i++) {
                struct str k = keys[i];
                bool tag = k.p[k.n - 1] == '/' || i == S3_C_JWT;
                if (tag ? name.n > k.n && str_eq_nocase((struct str){ name.p, k.n }, k) : str_eq_nocase(name, k)) {
                        ret->key = (enum s3_condition)i;
                        ret->tag = tag ? str_skip(name, k.n) : STR_NONE;
                        return true;
                }
        }
        return false;
}

const json_t *s3_claim(const json_t *claims, struct str path)
{
        const json_t *found = json_object_getn(claims, path.p, path.n);
        for (size_t dot = 0; found == NULL && json_is_object(claims) && dot + 1 < path.n; dot++)
                if (path.p[dot] == '.')
                        found = s3_claim(json_object_getn(claims, path.p, dot),
                                         str_skip(path, dot + 1));
        return found;
}

/* The user's ARN, then those of the roles. */
static bool principal_arn(const struct s3_ask *q, unsigned i, char text[static S3__VALUE_MAX], struct str *ret)
{
        if (q->user.p == NULL || i > (q->assumed.n > 0 ? 1 : q->nroles))
                return false;
        struct str name = i == 0 ? q->user : q->assumed.n > 0 ? q->assumed : q->roles[i - 1];
        snprintf(text, S3__VALUE_MAX, "arn:aws:iam::" S3_ACCOUNT ":%s/" STR_FMT, i == 0 ? "user" : "role", STR_ARG(name));
        *ret = str_of(text);
        return true;
}

static bool is_secure(const struct s3_ask *q)
{
        struct str secure;
        return q->value != NULL && q->value(q->arg, S3_C_SECURE_TRANSPORT, STR_NONE, 0, &secure) && str_eq(secure, STR("true"));
}

/* A claim is a scalar or a list of scalars. An empty one has no value, so that "home/${jwt:email}*" opens nothing. */
static bool claim_value(const json_t *claim, unsigned i, char text[static S3__VALUE_MAX],
                        struct str *ret)
{
        const json_t *one = json_is_array(claim) ? json_array_get(claim, i) : i == 0 ? claim : NULL;
        *ret = json_str(one);
        if (json_is_boolean(one))
                *ret = json_is_true(one) ? STR("true") : STR("false");
        if (json_is_integer(one)) {
                snprintf(text, S3__VALUE_MAX, "%lld", json_integer_value(one));
                *ret = str_of(text);
        }
        return ret->n > 0 || (one != NULL && json_array_size(claim) > 1);
}

struct str s3_policy_kms_name(struct str id)
{
        ptrdiff_t at = str_starts(id, STR("arn:aws:kms:")) ? str_find_str(id, STR(":key/")) : -1;
        if (at >= 0)
                id = str_skip(id, (size_t)at + 5);
        return str_starts(id, STR("alias/")) ? str_skip(id, 6) : id;
}

bool s3__key_value(const struct s3_ask *q, const struct s3__condition *c, unsigned i,
                   char text[static S3__VALUE_MAX], struct str *ret)
{
        if (c->key == S3_C_JWT)
                return claim_value(s3_claim(q->claims, c->tag), i, text, ret);
        if (c->key == S3_C_PRINCIPAL_ARN)
                return principal_arn(q, i, text, ret);
        if (c->key == S3_C_PRINCIPAL_IS_SERVICE || c->key == S3_C_VIA_SERVICE) {
                *ret = STR("false");
                return i == 0 && q->user.p != NULL;
        }
        /* The oldest version that a node accepts. policy_check.c admits only comparisons that every later one passes alike. */
        if (c->key == S3_C_TLS_VERSION) {
                *ret = STR("1.2");
                return i == 0 && is_secure(q);
        }
        if (c->key == S3_C_USERNAME || c->key == S3_C_USERID) {
                *ret = q->user;
                return i == 0 && q->user.p != NULL;
        }
        if (c->key == S3_C_CURRENT_TIME || c->key == S3_C_EPOCH_TIME) {
                if (i != 0)
                        return false;
                if (c->key == S3_C_CURRENT_TIME)
                        *ret = str_of(s3_when_iso_text(q->now_ns, text));
                else
                        *ret = (struct str){ text, (size_t)snprintf(text, S3__VALUE_MAX, "%lld",
                                                                    (long long)(q->now_ns / INT64_C(1000000000))) };
                return true;
        }
        return q->value != NULL && q->value(q->arg, c->key, c->tag, i, ret);
}

/* s3/policy_parse.c: a policy's text into statements. The JSON tree is walked once and copied into the arena; whatever
 * the walk does not know is refused. */
#include "base/json.h"
#include "s3/policy_priv.h"

struct parsing {
        struct arena *a;
        struct s3_fault *f;
        bool identity;  /* statements have no Principal */
        bool variables; /* one was seen */
        bool foreign;   /* the statement may name other services */
        uint64_t keys;  /* that were seen */
};

static enum s3_code bad(struct parsing *p, const char *text)
{
        return s3_fault_set(p->f, S3_MALFORMED_POLICY, "%s", text);
}

/* The same, and the word that is wrong. */
static enum s3_code bad_word(struct parsing *p, const char *text, struct str word)
{
        return s3_fault_set(p->f, S3_MALFORMED_POLICY, "%s: \"%.*s\"", text, (int)MIN(word.n, 120u),
                            word.p != NULL ? word.p : "");
}

static enum s3_code short_of_memory(struct parsing *p)
{
        return s3_fault_set(p->f, S3_SLOW_DOWN, NULL);
}

/* A string or a list of strings; values of conditions may be booleans and numbers too. */
static enum s3_code read_list(struct parsing *p, const json_t *j, bool scalars, struct s3__list *ret)
{
        size_t n = json_is_array(j) ? json_array_size(j) : 1;
        struct s3__list l = { .items = arena_alloc(p->a, n * sizeof(*l.items)) };
        if (l.items == NULL)
                return short_of_memory(p);
        for (size_t i = 0; i < n; i++) {
                const json_t *one = json_is_array(j) ? json_array_get(j, i) : j;
                struct str s;
                if (json_is_string(one))
                        s = str_arena(p->a, json_str(one));
                else if (scalars && json_is_boolean(one))
                        s = json_is_true(one) ? STR("true") : STR("false");
                else if (scalars && json_is_integer(one))
                        s = str_printf(p->a, "%lld", (long long)json_integer_value(one));
                else if (scalars && json_is_real(one))
                        s = str_printf(p->a, "%.15g", json_real_value(one));
                else
                        return bad(p, "a value must be a string or a list of strings");
                if (s.p == NULL)
                        return short_of_memory(p);
                if (!s3__variables_valid(s, &p->keys))
                        return bad_word(p, "Policy has an invalid variable", s);
                p->variables = p->variables || str_find_str(s, STR("${")) >= 0;
                l.items[l.n++] = s;
        }
        if (l.n == 0)
                return bad(p, "a list must not be empty");
        *ret = l;
        return S3_OK;
}

/* ---- other services ---- */

/* Services that policies for S3 often name too, at AWS and at MinIO. Any other is taken for a typing error. */
static bool is_other_service(struct str name)
{
        static const char *const services[] = { "admin", "athena", "cloudwatch", "dynamodb", "glue", "iam", "kms", "lakeformation", "logs",
                                                "organizations", "s3-object-lambda", "s3-outposts", "s3express", "s3tables", "sns", "sqs", "sts" };
        for (size_t i = 0; i < ARRAY_LEN(services); i++)
                if (str_eq_nocase(name, str_of(services[i])))
                        return true;
        return false;
}

static bool is_foreign_action(struct str action)
{
        return is_other_service(str_cut(&action, ':')) && action.n > 0;
}

static bool is_foreign_resource(struct str arn)
{
        if (!str_eq(str_cut(&arn, ':'), STR("arn")))
                return false;
        (void)str_cut(&arn, ':');
        return is_other_service(str_cut(&arn, ':'));
}

static bool has_only_foreign_actions(const json_t *statement)
{
        const json_t *actions = json_object_get(statement, "Action");
        for (size_t i = 0; i < json_array_size(actions); i++)
                if (!is_foreign_action(json_str(json_array_get(actions, i))))
                        return false;
        return json_array_size(actions) > 0 || is_foreign_action(json_str(actions));
}

static void drop(struct s3__list *l, bool (*is_foreign)(struct str))
{
        unsigned kept = 0;
        for (unsigned i = 0; i < l->n; i++)
                if (!is_foreign(l->items[i]))
                        l->items[kept++] = l->items[i];
        l->n = kept;
}

/* ---- principals ---- */

/* The user or role that a principal names; p null if it is none of the forms that we know. */
static struct str name_of(struct str s, bool *ret_role)
{
        *ret_role = false;
        if (!str_starts(s, STR("arn:")))
                return s;
        struct str rest = s;
        (void)str_cut(&rest, ':');
        (void)str_cut(&rest, ':');
        struct str service = str_cut(&rest, ':');
        (void)str_cut(&rest, ':');
        struct str account = str_cut(&rest, ':');
        if (!str_eq(service, STR("iam")))
                return STR_NONE;
        *ret_role = str_starts(rest, STR("role/"));
        while (*ret_role && str_find(rest, '/') >= 0) /* its path */
                (void)str_cut(&rest, '/');
        if (*ret_role)
                return rest;
        if (str_starts(rest, STR("user/")) && rest.n > 5)
                return str_skip(rest, 5);
        return str_eq(rest, STR("root")) && account.n != 0 ? account : STR_NONE;
}

static bool names_account(struct str principal, struct str name)
{
        uint64_t unused;
        return name.n == 12 && str_u64(name, &unused) && str_find(principal, '/') < 0;
}

static enum s3_code read_principal(struct parsing *p, const json_t *j, struct s3__statement *s)
{
        const char *kind;
        json_t *value;
        if (json_is_string(j)) {
                s->everybody = str_eq(json_str(j), STR("*"));
                return s->everybody ? S3_OK
                                    : bad_word(p, "Invalid principal in policy", json_str(j));
        }
        if (!json_is_object(j) || json_object_size(j) == 0)
                return bad(p, "Invalid principal in policy");
        unsigned max = 0;
        json_object_foreach((json_t *)(uintptr_t)j, kind, value)
                max += (unsigned)(json_is_array(value) ? json_array_size(value) : 1);
        s->users.items = arena_alloc(p->a, max * sizeof(*s->users.items));
        s->roles.items = arena_alloc(p->a, max * sizeof(*s->roles.items));
        if (s->users.items == NULL || s->roles.items == NULL)
                return short_of_memory(p);
        json_object_foreach((json_t *)(uintptr_t)j, kind, value) {
                struct s3__list l;
                if (strcmp(kind, "AWS") != 0 && strcmp(kind, "CanonicalUser") != 0)
                        return bad_word(p, "Invalid principal in policy", str_of(kind));
                enum s3_code c = read_list(p, value, false, &l);
                if (c != S3_OK)
                        return c;
                for (unsigned i = 0; i < l.n; i++) {
                        bool role;
                        struct str user = name_of(l.items[i], &role);
                        if (!role && str_eq(user, STR("*")))
                                s->everybody = true;
                        else if (user.n == 0 || str_find(user, '*') >= 0 || str_find_str(user, STR("${")) >= 0)
                                return bad_word(p, "Invalid principal in policy", l.items[i]);
                        else if (role)
                                s->roles.items[s->roles.n++] = user;
                        else
                                s->users.items[s->users.n++] = user;
                        if (strcmp(kind, "AWS") == 0 && names_account(l.items[i], user))
                                s->account = l.items[i];
                }
        }
        return S3_OK;
}

/* ---- actions and resources ---- */

static enum s3_code read_actions(struct parsing *p, const json_t *j, struct s3__statement *s)
{
        enum s3_code c = read_list(p, j, false, &s->actions);
        if (p->foreign || (p->identity && s->not_action))
                drop(&s->actions, is_foreign_action);
        for (unsigned i = 0; c == S3_OK && i < s->actions.n; i++) {
                struct str a = s->actions.items[i];
                if (p->identity && is_foreign_action(a))
                        return bad_word(p, "Orlop cannot enforce a Deny for another service", a);
                if (!str_eq(a, STR("*")) && !(a.n > 3 && str_eq_nocase((struct str){ a.p, 3 }, STR("s3:"))))
                        return bad_word(p, "Policy has invalid action", a);
        }
        return c;
}

static enum s3_code read_resources(struct parsing *p, const json_t *j, struct s3__statement *s)
{
        enum s3_code c = read_list(p, j, false, &s->resources);
        if (p->foreign && !s->not_resource)
                drop(&s->resources, is_foreign_resource);
        for (unsigned i = 0; c == S3_OK && i < s->resources.n; i++)
                if (!str_eq(s->resources.items[i], STR("*")) &&
                    !str_starts(s->resources.items[i], STR(S3__ARN)))
                        return bad_word(p, "Policy has invalid resource", s->resources.items[i]);
        return c;
}

/* ---- conditions ---- */

/* As in principals, the account of an ARN does not matter. */
static struct str with_own_account(struct arena *a, struct str arn)
{
        static const char start[] = "arn:aws:iam::";
        if (!str_starts(arn, STR(start)))
                return arn;
        struct str rest = str_skip(arn, sizeof(start) - 1), account = str_cut(&rest, ':');
        if (rest.n == 0 || str_find(account, '$') >= 0)
                return arn;
        return str_printf(a, "%s" S3_ACCOUNT ":" STR_FMT, start, STR_ARG(rest));
}

static enum s3_code read_condition(struct parsing *p, struct s3__condition *c, const char *key, const json_t *values)
{
        if (!s3__key_parse(str_of(key), c))
                return bad_word(p, "Policy has an invalid condition key", str_of(key));
        if (c->tag.p != NULL && (c->tag = str_arena(p->a, c->tag)).p == NULL)
                return short_of_memory(p);
        enum s3_code code = read_list(p, values, true, &c->values);
        for (unsigned i = 0; code == S3_OK && i < c->values.n; i++)
                if (!s3__operator_takes(c, c->values.items[i]))
                        return bad_word(p, "Policy has an invalid condition value",
                                        c->values.items[i]);
        for (unsigned i = 0; code == S3_OK && c->key == S3_C_PRINCIPAL_ARN && i < c->values.n; i++) {
                c->values.items[i] = with_own_account(p->a, c->values.items[i]);
                if (c->values.items[i].p == NULL)
                        return short_of_memory(p);
        }
        p->keys |= UINT64_C(1) << c->key;
        return code;
}

static enum s3_code read_conditions(struct parsing *p, const json_t *j, struct s3__statement *s)
{
        const char *op, *key;
        json_t *keys, *values;
        unsigned max = 0;
        if (!json_is_object(j))
                return bad(p, "Condition must be an object");
        json_object_foreach((json_t *)(uintptr_t)j, op, keys)
                max += (unsigned)json_object_size(keys);
        s->conditions = arena_alloc(p->a, max * sizeof(*s->conditions));
        if (s->conditions == NULL)
                return short_of_memory(p);
        json_object_foreach((json_t *)(uintptr_t)j, op, keys) {
                struct s3__condition c = { .kind = KIND_STRING };
                if (!json_is_object(keys) || !s3__operator_parse(str_of(op), &c))
                        return bad_word(p, "Policy has an invalid condition operator", str_of(op));
                json_object_foreach(keys, key, values) {
                        enum s3_code code = read_condition(p, &c, key, values);
                        if (code != S3_OK)
                                return code;
                        s->conditions[s->nconditions++] = c;
                }
        }
        return S3_OK;
}

/* ---- statements ---- */

static enum s3_code read_element(struct parsing *p, const char *name, const json_t *j, struct s3__statement *s,
                                 unsigned *seen)
{
        static const char *const names[] = { "Sid",       "Effect",   "Principal",   "NotPrincipal", "Action",
                                             "NotAction", "Resource", "NotResource", "Condition" };
        static const unsigned parts[] = { 1, 2, 4, 4, 8, 8, 16, 16, 32 };
        unsigned i = 0;
        while (i < ARRAY_LEN(names) && strcmp(names[i], name) != 0)
                i++;
        if (i == ARRAY_LEN(names))
                return bad_word(p, "Policy has an unknown element", str_of(name));
        if ((*seen & parts[i]) != 0)
                return bad(p, "Policy has an element and its opposite");
        *seen |= parts[i];
        switch (i) {
        case 0:
                s->sid = str_arena(p->a, json_str(j));
                return json_is_string(j) ? S3_OK : bad(p, "Sid must be a string");
        case 1:
                s->allow = str_eq(json_str(j), STR("Allow"));
                return s->allow || str_eq(json_str(j), STR("Deny"))
                               ? S3_OK
                               : bad_word(p, "Invalid effect", json_str(j));
        case 2:
        case 3:
                s->not_principal = i == 3;
                return p->identity ? bad(p, "The policy of a user, role, key or session cannot have a Principal") : read_principal(p, j, s);
        case 4:
        case 5:
                s->not_action = i == 5;
                return read_actions(p, j, s);
        case 6:
        case 7:
                s->not_resource = i == 7;
                return read_resources(p, j, s);
        default:
                return read_conditions(p, j, s);
        }
}

static enum s3_code read_statement(struct parsing *p, const json_t *j, struct s3__statement *s)
{
        const char *name;
        json_t *value;
        unsigned seen = 0;
        *s = (struct s3__statement){ .allow = false };
        if (!json_is_object(j))
                return bad(p, "Statement must be an object");
        /* An Allow for another service opens nothing here. The statement keeps its number, and has no actions. */
        p->foreign = p->identity && str_eq(json_str(json_object_get(j, "Effect")), STR("Allow"));
        if (p->foreign && has_only_foreign_actions(j)) {
                s->allow = true;
                return S3_OK;
        }
        json_object_foreach((json_t *)(uintptr_t)j, name, value) {
                enum s3_code c = read_element(p, name, value, s, &seen);
                if (c != S3_OK)
                        return c;
        }
        if (s->allow && s->not_principal)
                return bad(p, "Allow with NotPrincipal is not supported");
        if (p->identity) {
                s->everybody = true;
                return (seen & 26) == 26 ? S3_OK : bad(p, "Missing required field: Effect, Action and Resource are needed");
        }
        return (seen & 30) == 30 ? S3_OK
                                 : bad(p, "Missing required field: Effect, Principal, Action and Resource are needed");
}

static enum s3_code read_policy(struct parsing *p, const json_t *j, struct s3_policy *ret)
{
        const char *name;
        json_t *value;
        if (!json_is_object(j))
                return bad(p, "Policies must be valid JSON and the first byte must be '{'");
        json_object_foreach((json_t *)(uintptr_t)j, name, value) {
                if (strcmp(name, "Version") == 0) {
                        if (!str_eq(json_str(value), STR("2012-10-17")) && !str_eq(json_str(value), STR("2008-10-17")))
                                return bad_word(p, "The policy must contain a valid version string",
                                                json_str(value));
                } else if (strcmp(name, "Id") == 0) {
                        if (!json_is_string(value))
                                return bad(p, "Id must be a string");
                } else if (strcmp(name, "Statement") != 0) {
                        return bad_word(p, "Policy has an unknown element", str_of(name));
                }
        }
        const json_t *list = json_object_get(j, "Statement");
        size_t n = json_is_array(list) ? json_array_size(list) : list != NULL;
        if (n == 0)
                return bad(p, "Missing required field Statement");
        ret->statements = arena_alloc(p->a, n * sizeof(*ret->statements));
        if (ret->statements == NULL)
                return short_of_memory(p);
        for (; ret->n < n; ret->n++) {
                enum s3_code c = read_statement(p, json_is_array(list) ? json_array_get(list, ret->n) : list,
                                                &ret->statements[ret->n]);
                if (c != S3_OK)
                        return c;
        }
        /* AWS takes them for plain text under the older version, which is hardly ever meant. */
        if (p->variables && !str_eq(json_str(json_object_get(j, "Version")), STR("2012-10-17")))
                return bad(p, "Policy variables require \"Version\": \"2012-10-17\"");
        ret->keys = p->keys;
        return S3_OK;
}

static enum s3_code parse(struct arena *a, struct str text, bool identity, const struct s3_policy **ret, struct s3_fault *f)
{
        struct parsing p = { .a = a, .f = f, .identity = identity };
        AUTO_JSON json_t *j = NULL;
        struct err *e = json_parse_file(text, S3_POLICY_MAX, &j);
        if (e != NULL) {
                char why[200];
                s3_fault_set(f, S3_MALFORMED_POLICY, "Policies must be valid JSON: %s",
                             err_text(e, why, sizeof(why)));
                err_free(e);
                return text.n > S3_POLICY_MAX ? bad(&p, "Policy exceeds the maximum allowed size")
                                              : f->code;
        }
        struct s3_policy *policy = arena_new(a, struct s3_policy);
        if (policy == NULL)
                return short_of_memory(&p);
        enum s3_code c = read_policy(&p, j, policy);
        if (c == S3_OK)
                *ret = policy;
        return c;
}

enum s3_code s3_policy_parse(struct arena *a, struct str text, const struct s3_policy **ret, struct s3_fault *f)
{
        return parse(a, text, false, ret, f);
}

enum s3_code s3_policy_parse_identity(struct arena *a, struct str text, const struct s3_policy **ret, struct s3_fault *f)
{
        return parse(a, text, true, ret, f);
}

/* ---- renamed buckets ---- */

/* The part of a resource that names buckets. *ret_rest: the '/' and what follows, or the '*' that a lone name ends with. */
static struct str bucket_part(struct str resource, struct str *ret_rest)
{
        struct str name = str_starts(resource, STR(S3__ARN)) ? str_skip(resource, sizeof(S3__ARN) - 1) : resource;
        ptrdiff_t slash = str_find(name, '/');
        *ret_rest = slash >= 0 ? str_skip(name, (size_t)slash) : str_ends(name, STR("*")) ? STR("*") : STR("");
        return (struct str){ name.p, slash >= 0 ? (size_t)slash : name.n };
}

static bool names_bucket(const struct s3_policy *p, struct str bucket)
{
        struct str unused;
        for (unsigned i = 0; i < p->n; i++)
                for (unsigned k = 0; k < p->statements[i].resources.n; k++)
                        if (str_eq(bucket_part(p->statements[i].resources.items[k], &unused), bucket))
                                return true;
        return false;
}

enum s3_code s3_policy_parse_stored(struct arena *a, struct str text, struct str bucket, const struct s3_policy **ret,
                                    struct s3_fault *f)
{
        enum s3_code c = parse(a, text, false, ret, f);
        if (c != S3_OK || names_bucket(*ret, bucket))
                return c;
        for (unsigned i = 0; i < (*ret)->n; i++) {
                const struct s3__statement *s = &(*ret)->statements[i];
                for (unsigned k = 0; !s->allow && k < s->resources.n; k++) {
                        struct str rest, *resource = &s->resources.items[k];
                        if (!str_glob(bucket_part(*resource, &rest), bucket))
                                *resource = str_printf(a, S3__ARN STR_FMT STR_FMT, STR_ARG(bucket), STR_ARG(rest));
                        if (resource->p == NULL)
                                return s3_fault_set(f, S3_SLOW_DOWN, NULL);
                }
        }
        return S3_OK;
}

static bool covers(struct str resource, struct str user, struct str bucket, struct str *ret_rest)
{
        struct s3__pattern pattern;
        return s3__pattern_expand(bucket_part(resource, ret_rest), true, &(struct s3_ask){ .user = user }, &pattern) &&
               s3__pattern_matches(&pattern, bucket, false);
}

/* Whether the statement's resources name something in bucket a, and not the same in bucket b. */
static bool names_only_in(const struct s3__statement *s, struct str user, struct str a, struct str b)
{
        struct str rest, other;
        for (unsigned i = 0; i < s->resources.n; i++) {
                bool lost = covers(s->resources.items[i], user, a, &rest);
                for (unsigned k = 0; lost && k < s->resources.n; k++)
                        lost = !covers(s->resources.items[k], user, b, &other) ||
                               !(str_eq(other, rest) || str_eq(other, STR("*")) || (str_eq(other, STR("/*")) && str_starts(rest, STR("/"))));
                if (lost)
                        return true;
        }
        return false;
}

unsigned s3_policy_deny_lost(const struct s3_policy *p, struct str user, struct str from, struct str to)
{
        for (unsigned i = 0; p != NULL && i < p->n; i++) {
                const struct s3__statement *s = &p->statements[i];
                if (!s->allow && (s->not_resource ? names_only_in(s, user, to, from) : names_only_in(s, user, from, to)))
                        return i + 1;
        }
        return 0;
}

/* ---- services ---- */

/* Whether the statement is of services alone. *changed: it was of some, beside users. */
static bool drop_service(json_t *statement, bool *changed)
{
        json_t *who = json_object_get(statement, "Principal");
        if (!json_is_object(who) || json_object_get(who, "Service") == NULL)
                return false;
        *changed = true;
        (void)json_object_del(who, "Service");
        return json_object_size(who) == 0;
}

struct err *s3_policy_of_users(struct arena *a, struct str text, struct str *ret)
{
        AUTO_JSON json_t *j = NULL;
        bool changed = false;
        *ret = text;
        struct err *e = json_parse_file(text, S3_POLICY_MAX, &j);
        json_t *list = e == NULL ? json_object_get(j, "Statement") : NULL;
        err_free(e); /* s3_policy_parse() says what is wrong */
        if (json_is_object(list) && drop_service(list, &changed)) {
                *ret = STR("");
                return NULL;
        }
        for (size_t i = json_array_size(list); i-- > 0;)
                if (drop_service(json_array_get(list, i), &changed))
                        (void)json_array_remove(list, i);
        if (!changed)
                return NULL;
        if (json_is_array(list) && json_array_size(list) == 0) {
                *ret = STR("");
                return NULL;
        }
        AUTO_FREE char *dumped = json_dumps(j, JSON_COMPACT);
        *ret = dumped != NULL ? str_arena(a, str_of(dumped)) : STR_NONE;
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

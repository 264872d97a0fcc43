/* flow/accounts/denials.c: see denials.h. */
#include "flow/accounts/denials.h"

#include <stdio.h>

#include "cluster/document.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/issuers.h"
#include "flow/accounts/member.h"
#include "flow/accounts/names.h"
#include "flow/accounts/rights.h"
#include "flow/own/teams.h"

/* ---- the names in a policy ---- */

static bool denies(const json_t *statement)
{
        return str_eq(member_text(statement, "Effect"), STR("Deny"));
}

static bool has_names(struct str key)
{
        return str_eq_nocase(key, STR("AWS")) || str_eq_nocase(key, STR("CanonicalUser")) ||
               str_eq_nocase(key, STR("aws:username")) || str_eq_nocase(key, STR("aws:userid")) ||
               str_eq_nocase(key, STR("aws:PrincipalArn"));
}

static bool has_denial(const json_t *policy)
{
        json_t *statements = json_object_get(policy, "Statement");
        for (size_t i = 0; policy_item(statements, i) != NULL; i++)
                if (denies(policy_item(statements, i)))
                        return true;
        return false;
}

static struct str role_in(struct str principal)
{
        struct str name = principal;
        if (!str_starts(principal, STR("arn:")) || !str_ends(str_cut(&name, '/'), STR(":role")))
                return STR_NONE;
        while (str_find(name, '/') >= 0)
                (void)str_cut(&name, '/');
        return name;
}

/* lists: a principal, or the keys of one operator of a condition. */
static struct err *each_in(const json_t *statement, json_t *lists, bool restricts,
                           policy_name_fn *fn, void *arg)
{
        const char *key;
        json_t *list;
        json_object_foreach (lists, key, list)
                for (size_t i = 0; has_names(str_of(key)) && policy_item(list, i) != NULL; i++) {
                        struct str text = json_str(policy_item(list, i));
                        const struct policy_name n = { flow_names_user_in(text), list, restricts,
                                                       role_in(text), statement };
                        if (n.name.n > 0 || n.role.n > 0)
                                TRY(fn(arg, &n));
                }
        return NULL;
}

struct err *flow_policy_each_name(const json_t *policy, policy_name_fn *fn, void *arg)
{
        json_t *statements = json_object_get(policy, "Statement"), *one, *keys;
        const char *test;
        for (size_t i = 0; (one = policy_item(statements, i)) != NULL; i++) {
                TRY(each_in(one, json_object_get(one, "Principal"), denies(one), fn, arg));
                TRY(each_in(one, json_object_get(one, "NotPrincipal"), !denies(one), fn, arg));
                json_object_foreach (json_object_get(one, "Condition"), test, keys)
                        if (!str_ends(str_of(test), STR("Null")))
                                TRY(each_in(one, keys, denies(one) == (strstr(test, "Not") == NULL),
                                            fn, arg));
        }
        return NULL;
}

/* ---- all policies ---- */

struct search {
        struct cluster *cluster;
        json_t *names;               /* flow_names_of() */
        struct str prefix;           /* "ISSUER:" */
        const struct issuer *issuer; /* the one that is added, changed or removed */
        policy_name_fn *fn;
        char where[224]; /* the owner of the policy that is being read */
        bool groups;     /* fn gets groups instead of users */
};

static struct err *search_bucket(void *arg, const struct bucket_rights *rights)
{
        struct search *s = arg;
        const struct bucket *b = rights->bucket;
        char text[192];
        if (bck_is_removed(&b->bck)) /* it can be restored */
                snprintf(s->where, sizeof(s->where), "the deleted bucket %s", b->bck.name);
        else
                snprintf(s->where, sizeof(s->where), "%s", bck_text(&b->bck, text));
        return flow_policy_each_name(rights->policy, s->fn, s);
}

static struct err *search_account(void *arg, struct str key, struct str body)
{
        struct search *s = arg;
        AUTO_JSON json_t *doc = NULL;
        struct str kind = str_skip(str_cut(&key, ':'), strlen("authn/"));
        TRY(json_parse(body, SIZE_MAX, &doc));
        json_t *policy = json_object_get(doc, "policy"), *groups = json_object_get(doc, "groups");
        bool restricts = has_denial(policy);
        snprintf(s->where, sizeof(s->where), STR_FMT " " STR_FMT, STR_ARG(kind), STR_ARG(key));
        s->groups = true;
        for (size_t i = 0; i < json_array_size(groups); i++)
                TRY(s->fn(s, &(struct policy_name){ .name = json_str(policy_item(groups, i)),
                                                    .list = groups,
                                                    .restricts = restricts }));
        s->groups = false;
        return flow_policy_each_name(policy, s->fn, s);
}

static struct err *search(struct cluster *c, const struct issuer *issuer, policy_name_fn *fn)
{
        AUTO_JSON json_t *names = NULL;
        char prefix[128];
        snprintf(prefix, sizeof(prefix), STR_FMT ":", STR_ARG(issuer->name));
        TRY(flow_names_of(c, false, &names));
        struct search s = {
                .cluster = c, .names = names, .prefix = str_of(prefix), .issuer = issuer, .fn = fn
        };
        TRY(flow__rights_each_policy(c, search_bucket, &s));
        TRY(cluster_doc_each(c, STR(USER_DOC), search_account, &s));
        return cluster_doc_each(c, STR(ROLE_DOC), search_account, &s);
}

struct str flow_denials_without_path(struct str name)
{
        struct str rest = name, head = str_cut(&rest, ':');
        if (str_find_str(name, STR("https://")) >= 0 && str_ends(head, STR("https")))
                return str_skip(name, head.n - strlen("https"));
        while (head.n > 0 && head.p[head.n - 1] != '/')
                head.n--;
        return str_skip(name, head.n);
}

/* ---- removing an issuer ---- */

static struct err *find_role(void *arg, const struct policy_name *n)
{
        const struct search *s = arg;
        return n->restricts && str_eq(n->role, s->prefix) ? err_static(ERR_EXISTS) : NULL;
}

/* Whether the role has a Deny, or a policy restricts its members. */
static struct err *restricts_members(struct cluster *c, const char *key, const json_t *role,
                                     bool *ret)
{
        struct search s = { .cluster = c,
                            .prefix = str_of(key + strlen(ROLE_DOC)),
                            .fn = find_role };
        struct err *e = flow__rights_each_policy(c, search_bucket, &s);
        if (e == NULL)
                e = cluster_doc_each(c, STR(ROLE_DOC), search_account, &s);
        *ret = err_code(e) == ERR_EXISTS || has_denial(json_object_get(role, "policy"));
        if (err_code(e) != ERR_EXISTS)
                return e;
        err_free(e);
        return NULL;
}

/* Collects URL#GROUP for each of the issuer's groups. */
static void qualify(const json_t *groups, const struct issuer *issuer, const json_t *names,
                    json_t *into)
{
        const json_t *group;
        size_t i;
        json_array_foreach (groups, i, group) {
                struct str text = json_str(group), rest = text;
                bool own = str_eq(str_cut(&rest, ':'), issuer->name) && rest.n > 0;
                if (own || (issuer->is_default && !str_starts(text, STR("https://")) &&
                            flow_names_provider(names, text) == NULL))
                        json_array_append_new(
                                into, json_sprintf("%s#%s", issuer->url.p, own ? rest.p : text.p));
        }
}

struct err *flow_denials_release_groups(struct cluster *c, json_t *ended, const char *key,
                                        json_t *doc, bool *ret_changed)
{
        AUTO_JSON json_t *names = NULL, *retained = json_array();
        json_t *groups = json_object_get(doc, "groups"), *one;
        const char *issuer_key;
        bool restricts = false;
        size_t i;
        *ret_changed = false;
        if (!str_starts(str_of(key), STR(ROLE_DOC)) || json_array_size(groups) == 0 ||
            json_object_size(ended) == 0)
                return NULL;
        TRY(flow_names_of(c, true, &names));
        json_object_foreach (ended, issuer_key, one) {
                if (!flow_is_issuer(issuer_key))
                        continue;
                const struct issuer issuer = flow_issuer_at(issuer_key, one);
                qualify(groups, &issuer, names, retained);
        }
        if (json_array_size(retained) > 0)
                TRY(restricts_members(c, key, doc, &restricts));
        *ret_changed = flow_issuers_remove_groups(ended, doc);
        json_array_foreach (restricts ? retained : NULL, i, one) {
                size_t k = 0;
                while (policy_item(groups, k) != NULL && !json_equal(policy_item(groups, k), one))
                        k++;
                if (policy_item(groups, k) != NULL)
                        continue;
                *ret_changed = true;
                if (json_array_append(groups, one) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

/* Whether a name or pattern in a policy restricts people of the issuer with this name. */
static bool restricts_issuer(const struct policy_name *n, struct str issuer)
{
        struct str name = flow_denials_without_path(n->name);
        return n->restricts && str_find(name, ':') >= 0 && str_glob(str_cut(&name, ':'), issuer);
}

/* The removal takes the issuer's groups out of the roles. */
static struct err *hold(void *arg, const struct policy_name *n)
{
        const struct search *s = arg;
        if (s->groups || !restricts_issuer(n, s->issuer->name))
                return NULL;
        return flow_holder_put(s->cluster, HELD_ISSUER, s->issuer->name,
                               flow_names_provider(s->names, s->prefix), STR_NONE);
}

struct err *flow_denials_hold_issuer(struct cluster *c, const struct issuer *issuer)
{
        AUTO_JSON json_t *names = NULL;
        char prefix[128];
        if (issuer->is_default)
                TRY(flow_names_hold_groups(c));
        if (issuer->reserves)
                return search(c, issuer, hold);
        snprintf(prefix, sizeof(prefix), STR_FMT ":", STR_ARG(issuer->name));
        TRY(flow_names_of(c, false, &names));
        return flow_holder_put(c, HELD_ISSUER, issuer->name,
                               flow_names_provider(names, str_of(prefix)), STR_NONE);
}

/* ---- restoring or replicating a policy ---- */

struct arrival {
        struct cluster *cluster;
        json_t *theirs;
        struct str from;
};

/* providers: {prefix and an issuer's name: provider}, among other members. */
static struct err *hold_matching(const struct arrival *a, const struct policy_name *n,
                                 json_t *providers, struct str prefix, const char *kind)
{
        const char *key;
        json_t *provider;
        json_object_foreach (providers, key, provider)
                if (str_starts(str_of(key), prefix) && restricts_issuer(n, str_of(key + prefix.n)))
                        TRY(flow_holder_put(a->cluster, kind, str_of(key + prefix.n), provider,
                                            a->from));
        return NULL;
}

static struct err *hold_arriving(void *arg, const struct policy_name *n)
{
        const struct arrival *a = arg;
        TRY(hold_matching(a, n, json_object_get(a->theirs, "issuers"), STR(ISSUER_DOC),
                          HELD_ISSUER));
        TRY(hold_matching(a, n, json_object_get(a->theirs, "held"), STR(HELD_ISSUER), HELD_ISSUER));
        return hold_matching(a, n, json_object_get(a->theirs, "held"), STR(HELD_ANY_CLAIM),
                             HELD_ANY_CLAIM);
}

struct err *flow_denials_hold(struct cluster *c, json_t *theirs, struct str from, const json_t *doc)
{
        AUTO_JSON json_t *parsed = NULL;
        const json_t *policy = json_object_get(doc, "policy"); /* a bucket's is text */
        if (json_string_length(policy) > 0)
                err_free(json_parse(json_str(policy), SIZE_MAX, &parsed));
        if (theirs != NULL && policy != NULL)
                TRY(flow_holders_note_claims(c, theirs));
        return flow_policy_each_name(parsed != NULL ? parsed : policy, hold_arriving,
                                     &(struct arrival){ c, theirs, from });
}

struct restored {
        const json_t *own, *saved;
};

static struct err *check_restored(void *arg, const struct policy_name *n)
{
        const struct restored *r = arg;
        struct str name = flow_denials_without_path(n->name);
        if (!n->restricts || !flow_holders_differ(flow_names_provider(r->own, name),
                                                  flow_names_provider(r->saved, name)))
                return NULL;
        return err_new(ERR_EXISTS,
                       "its restriction of " STR_FMT " would apply to the wrong people, because "
                       "the clusters give that name to different providers: give them the same "
                       "issuers",
                       STR_ARG(name));
}

struct err *flow_denials_check_restored(const json_t *own, const json_t *saved, struct str policy)
{
        AUTO_JSON json_t *doc = NULL;
        if (policy.n == 0)
                return NULL;
        TRY(json_parse(policy, SIZE_MAX, &doc));
        return flow_policy_each_name(doc, check_restored, &(struct restored){ own, saved });
}

/* ---- changing the claim that gives the IDs ---- */

static struct err *check_renaming(void *arg, const struct policy_name *n)
{
        const struct search *s = arg;
        struct str name = flow_denials_without_path(n->name);
        if (!n->restricts || s->groups || !str_starts(name, s->prefix) ||
            str_eq(str_skip(name, s->prefix.n), STR("*")))
                return NULL;
        return err_new(ERR_EXISTS,
                       "the policy of %s restricts " STR_FMT ", and another name claim would lift "
                       "that: disable the person and take the name out of the policy; after the "
                       "change, add their new ID and enable them",
                       s->where, STR_ARG(name));
}

struct err *flow_denials_check_renaming(struct cluster *c, const struct issuer *issuer)
{
        return search(c, issuer, check_renaming);
}

/* ---- adding an issuer ---- */

static bool is_issuer(const struct search *s, const json_t *holder)
{
        return json_is_object(holder) && !flow_holder_is_other(holder, s->issuer);
}

/* Whether somebody has signed in at the new issuer's URL with this ID. */
static struct err *has_signed_in(const struct search *s, const char *prefix, struct str name,
                                 bool *ret)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *record = NULL;
        const char *client;
        json_t *claims;
        struct str body;
        arena_init(&a, 512, 0);
        struct str key = str_printf(&a, PERSON_DOC "%s%s" STR_FMT, prefix,
                                    prefix[0] != '\0' ? "#" : "", STR_ARG(name));
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(s->cluster, key, &a, &body));
        if (body.p != NULL)
                TRY(json_parse(body, SIZE_MAX, &record));
        json_object_foreach (record, client, claims)
                *ret = *ret || str_eq(member_text(claims, "iss"), s->issuer->url);
        return NULL;
}

/* Whether a name without a prefix means a person of the new issuer, through auth.oidc.allowed_iss. */
static struct err *is_plain_person(const struct search *s, struct str name, bool *ret)
{
        const json_t *holder = flow_names_user(s->names, name);
        *ret = false;
        if (s->groups || json_is_true(holder) || str_starts(name, STR("*")) ||
            str_starts(name, STR("${")))
                return NULL;
        *ret = str_find(name, ':') < 0 && is_issuer(s, holder);
        TRY(has_signed_in(s, "", name, ret));
        return has_signed_in(s, s->issuer->url.p, name, ret);
}

static bool lists_new_name(const struct search *s, json_t *list, struct str rest)
{
        for (size_t i = 0; policy_item(list, i) != NULL; i++) {
                struct str name = flow_denials_without_path(
                        flow_names_user_in(json_str(policy_item(list, i))));
                if (str_starts(name, s->prefix) && str_eq(str_skip(name, s->prefix.n), rest))
                        return true;
                if (s->groups && s->issuer->is_default && str_eq(name, rest))
                        return true;
        }
        return false;
}

static struct err *check(void *arg, const struct policy_name *n)
{
        const struct search *s = arg;
        struct str name = flow_denials_without_path(n->name), rest = name;
        const json_t *provider = flow_names_provider(s->names, name);
        bool same;
        if (!n->restricts || name.n == 0)
                return NULL;
        if (str_starts(name, s->prefix)) {
                const struct issuer former = flow_issuer_decode(STR_NONE, provider);
                same = !former.has_name_claim ||
                       strcmp(former.name_claim, s->issuer->name_claim) == 0;
                return same ? NULL : check_renaming(arg, n);
        }
        if (provider != NULL) {
                (void)str_cut(&rest, ':');
                same = is_issuer(s, provider);
        } else if (str_starts(name, STR("https://"))) {
                same = str_eq(str_cut(&rest, '#'), s->issuer->url);
        } else {
                TRY(is_plain_person(s, name, &same));
        }
        if (!same || lists_new_name(s, n->list, rest))
                return NULL;
        return err_new(ERR_EXISTS,
                       "the policy of %s restricts " STR_FMT
                       ", and this issuer would rename it: first "
                       "add " STR_FMT STR_FMT " beside that name",
                       s->where, STR_ARG(name), STR_ARG(s->prefix), STR_ARG(rest));
}

struct err *flow_denials_check_issuer(struct cluster *c, const struct issuer *issuer)
{
        return search(c, issuer, check);
}

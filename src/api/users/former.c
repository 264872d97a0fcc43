/* api/users/former.c: see former.h. */
#include "api/users/former.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/users/external.h"
#include "api/users/index.h"
#include "api/users/people.h"
#include "cluster/document.h"
#include "cluster/encryption.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/member.h"
#include "flow/accounts/names.h"
#include "s3/policy.h"

struct person {
        struct cluster *cluster;
        const struct issuer_list *issuers;
        const struct issuer *issuer;
        json_t *token;
        struct str id;
        bool was_plain;      /* their named issuer's provider has had names without a prefix */
        json_t *name_claims; /* their provider's present and former ones, except `sub` */
        json_t *claims;
        json_t *roles;               /* keys: the roles that only a former group has */
        const struct bucket *bucket; /* has the policy that is being read; null for a role */
        const char *role;
        const json_t *denied; /* the last statement that was applied */
};

static bool is_named(const struct person *p)
{
        return p->issuer->name.n > 0;
}

static bool is_pattern(struct str name)
{
        return str_find(name, '*') >= 0 || str_find(name, '?') >= 0;
}

/* ---- who a name may mean ---- */

static bool has_value(json_t *claim, struct str name)
{
        const char *member;
        json_t *inner;
        json_object_foreach (claim, member, inner)
                if (has_value(inner, name))
                        return true;
        return json_is_string(claim) && str_eq_nocase(json_str(claim), name);
}

/* Whether many people have the same value, so that the claim is unlikely to have given an ID. */
static bool is_shared(const char *claim)
{
        static const char *const shared[] = { "iss",        "aud",         "typ",
                                              "given_name", "middle_name", "family_name" };
        for (size_t i = 0; i < ARRAY_LEN(shared); i++)
                if (strcmp(claim, shared[i]) == 0)
                        return true;
        return false;
}

static bool claim_matches(const struct person *p, struct str claim, struct str name)
{
        struct str value = json_str(s3_claim(p->token, claim));
        return value.n > 0 && (str_glob(name, value) || str_eq_nocase(name, value));
}

/* Whether a claim may have given the name. any_claim: nothing is known about the issuer that gave it. */
static bool fits(const struct person *p, struct str name, bool any_claim)
{
        static const char *const usual[] = { "sub", "preferred_username", "upn", "email" };
        for (size_t i = 0; i < ARRAY_LEN(usual); i++)
                if (claim_matches(p, str_of(usual[i]), name))
                        return true;
        for (size_t i = 0; i < json_array_size(p->name_claims); i++)
                if (claim_matches(p, json_str(json_array_get(p->name_claims, i)), name))
                        return true;
        const char *claim;
        json_t *value;
        json_object_foreach (p->token, claim, value)
                if ((name.n > 0 && !is_shared(claim) && has_value(value, name)) ||
                    (any_claim && str_ends(str_of(claim), STR("_name")) &&
                     claim_matches(p, str_of(claim), name)))
                        return true;
        return false;
}

enum seen { SEEN_NOBODY, SEEN_OTHER, SEEN_PERSON };

/* Finds out whether this person, another person or nobody has signed in with this ID. */
static struct err *who_had(const struct person *p, struct str id, enum seen *ret)
{
        AUTO_JSON json_t *record = NULL;
        const char *client;
        json_t *entry;
        *ret = SEEN_NOBODY;
        TRY(users_get(p->cluster, USERS_GROUPS, id, &record));
        json_object_foreach (record, client, entry)
                if (*ret != SEEN_PERSON && member_text(entry, "iss").n > 0)
                        *ret = str_eq(member_text(entry, "iss"), member_text(p->token, "iss")) &&
                                               str_eq(member_text(entry, "sub"),
                                                      member_text(p->token, "sub"))
                                       ? SEEN_PERSON
                                       : SEEN_OTHER;
        return NULL;
}

/* Each issuer of auth.oidc.allowed_iss may have been the first, whose people have no prefix. */
static struct err *means_plain(const struct person *p, struct str name, bool *ret)
{
        struct str subject = member_text(p->token, "sub");
        enum seen seen;
        bool user, removed;
        *ret = false;
        if (!(is_pattern(name) ? str_glob(name, subject) : str_eq(name, subject)))
                return NULL;
        TRY(who_had(p, subject, &seen));
        TRY(users_has(p->cluster, USERS_USER, subject, &user));
        TRY(users_has(p->cluster, USERS_REMOVED, subject, &removed));
        *ret = !is_named(p) || seen == SEEN_PERSON ||
               (seen == SEEN_NOBODY && !user && !removed && (!is_pattern(name) || p->was_plain));
        return NULL;
}

/* A replica's policy has the names of its source. *meant stays as it is if the source lacks that issuer. */
static struct err *follow_source(const struct person *p, struct str name, bool *meant)
{
        AUTO_JSON json_t *theirs = NULL;
        TRY(flow_names_at_source(p->cluster, p->bucket->bid, &theirs));
        const json_t *there = flow_names_provider(theirs, name);
        if (there != NULL)
                *meant = !flow_holder_is_other(there, p->issuer);
        return NULL;
}

/* `name` is "ISSUER:NAME". It may be the person's unless it is known to be somebody else's. */
static struct err *means_prefixed(const struct person *p, struct str name, bool *ret)
{
        struct str rest = name, issuer = str_cut(&rest, ':');
        enum seen seen;
        bool foreign = external_is_qualified(p->issuers, name);
        *ret = false;
        /* The value of a claim other than `sub` may have changed since they signed in. */
        if (json_array_size(p->name_claims) > 0 && str_starts(name, p->issuer->prefix)) {
                AUTO_JSON json_t *record = NULL;
                TRY(users_get(p->cluster, USERS_GROUPS, name, &record));
                *ret = people_record_has(record, p->token);
        }
        if (*ret || external_is_never_issuer(issuer) || !fits(p, rest, true))
                return NULL;
        AUTO_JSON json_t *unknown = NULL;
        TRY(flow_holder_get(p->cluster, HELD_ANY_CLAIM, issuer, &unknown));
        if (unknown == NULL && !fits(p, rest, false))
                return NULL;
        if (str_starts(name, p->issuer->prefix)) {
                TRY(who_had(p, name, &seen));
                *ret = seen != SEEN_OTHER;
                return NULL;
        }
        if (!foreign)
                TRY(flow_holder_excludes(p->cluster, HELD_ISSUER, issuer, p->issuer, &foreign));
        *ret = !foreign;
        /* Everybody fits "NAME:*", and NAME need not be an issuer: GitHub's subjects start with "repo:". */
        if (*ret && str_glob(rest, STR("")))
                TRY(flow_holder_had_issuer_name(p->cluster, issuer, p->issuer, ret));
        return p->bucket != NULL ? follow_source(p, name, ret) : NULL;
}

static struct err *means(const struct person *p, struct str name, bool *ret)
{
        struct str rest = name, url = str_cut(&rest, '#');
        if (str_starts(name, STR("https://")) && url.n < name.n) {
                *ret = str_eq(url, p->issuer->url) && fits(p, rest, false);
                return NULL;
        }
        TRY(means_plain(p, name, ret));
        return !*ret && str_find(name, ':') >= 0 ? means_prefixed(p, name, ret) : NULL;
}

/* ---- policies ---- */

/* Whether the statement matches the person as it stands (s3/policy.c). */
static bool lists_id(const struct person *p, const struct policy_name *n)
{
        bool principal =
                n->list == json_object_get(json_object_get(n->statement, "Principal"), "AWS");
        struct str bare = p->id;
        bool has_url = str_starts(str_cut(&bare, '#'), STR("https://"));
        for (size_t i = 0; policy_item(n->list, i) != NULL; i++) {
                struct str name = flow_names_user_in(json_str(policy_item(n->list, i)));
                if (str_eq(name, p->id) || (is_pattern(name) && str_glob(name, p->id)) ||
                    str_eq(json_str(policy_item(n->list, i)), STR("*")) ||
                    (principal && (str_eq(flow_denials_without_path(name), p->id) ||
                                   (has_url && str_eq(name, bare)))))
                        return true;
        }
        return false;
}

/* The owner of a bucket must not restrict anything else, nor keep an administrator from repairing the policy. */
static json_t *denial_of(const struct person *p, const json_t *statement)
{
        json_t *denial = json_deep_copy(statement);
        json_object_set_new(denial, "Effect", json_string("Deny"));
        json_object_del(denial, "Condition");
        if (p->bucket == NULL)
                return denial;
        static const char *const others[] = { "Sid", "Principal", "NotPrincipal", "NotResource" };
        for (size_t i = 0; i < ARRAY_LEN(others); i++)
                json_object_del(denial, others[i]);
        json_object_set_new(denial, "Resource",
                            json_pack("[s+, s++]", "arn:aws:s3:::", p->bucket->bck.name,
                                      "arn:aws:s3:::", p->bucket->bck.name, "/*"));
        if (json_is_true(json_object_get(p->claims, "admin"))) {
                json_object_del(denial, "Action");
                json_object_set_new(denial, "NotAction", json_string("s3:*BucketPolicy"));
        } else if (json_dumpb(denial, NULL, 0, JSON_COMPACT) > S3_POLICY_MAX / 2) {
                json_object_del(denial, "NotAction"); /* too long a policy would void the grant */
                json_object_set_new(denial, "Action", json_string("s3:*"));
        }
        return denial;
}

static struct err *deny(const struct person *p, struct str name, json_t *statement)
{
        char source[AUTH_USER_MAX];
        AUTO_JSON json_t *policy =
                json_pack("{s:s, s:o}", "Version", "2012-10-17", "Statement", statement);
        if (policy == NULL)
                return err_static(ERR_NO_MEMORY);
        /* The number keeps the sources apart. */
        snprintf(source, sizeof(source), "%zu, from %s %s for the former name " STR_FMT,
                 json_object_size(json_object_get(p->claims, AUTH_CLAIM_POLICIES)) + 1,
                 p->bucket != NULL ? "bucket" : "role",
                 p->bucket != NULL ? p->bucket->bck.name : p->role, STR_ARG(name));
        for (char *at = source; *at != '\0'; at++) /* the end may have cut a character */
                if ((unsigned char)*at >= 0x80)
                        *at = '?';
        users_add_policy(p->claims, "restriction", str_of(source), policy);
        return NULL;
}

static struct err *check_name(void *arg, const struct policy_name *n)
{
        struct person *p = arg;
        struct str name = flow_denials_without_path(n->name);
        bool meant = n->role.n > 0 && json_object_getn(p->roles, n->role.p, n->role.n) != NULL;
        if (!n->restricts || n->statement == p->denied)
                return NULL;
        if (n->name.n > 0)
                TRY(means(p, n->name, &meant));
        if (!meant && name.n < n->name.n)
                TRY(means(p, name, &meant));
        if (!meant || lists_id(p, n))
                return NULL;
        p->denied = n->statement;
        return deny(p, n->role.n > 0 ? n->role : name, denial_of(p, n->statement));
}

/* ---- roles ---- */

/* The group that the person had under another prefix, or STR_NONE. plain: their issuer may have been the default. */
static struct str former_group(const struct person *p, const json_t *own, const json_t *role,
                               bool plain)
{
        const json_t *group;
        size_t i;
        json_array_foreach (json_object_get(role, "groups"), i, group) {
                struct str name = json_str(group), rest = name;
                if (str_eq(str_cut(&rest, '#'), p->issuer->url))
                        name = rest;
                else if (!plain || external_is_qualified(p->issuers, name))
                        continue;
                if (name.n > 0 && json_object_getn(own, name.p, name.n) != NULL)
                        return json_str(group);
        }
        return STR_NONE;
}

static struct err *check_roles(struct person *p)
{
        AUTO_JSON json_t *all = NULL, *own = external_groups(p->issuer, p->token),
                         *has = json_pack("{s:O}", "roles",
                                          json_object_get(p->claims, AUTH_CLAIM_ROLES));
        json_t *role;
        enum seen seen;
        TRY(who_had(p, member_text(p->token, "sub"), &seen));
        bool plain = !is_named(p) || p->was_plain || seen == SEEN_PERSON;
        TRY(users_all(p->cluster, USERS_ROLE, &all));
        json_object_foreach (all, p->role, role) {
                struct str group = former_group(p, own, role, plain);
                if (group.n == 0 || users_has_role(has, str_of(p->role)))
                        continue;
                if (json_object_set(p->roles, p->role, json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
                json_t *list = json_object_get(json_object_get(role, "policy"), "Statement");
                for (size_t i = 0; policy_item(list, i) != NULL; i++)
                        if (str_eq(member_text(policy_item(list, i), "Effect"), STR("Deny")))
                                TRY(deny(p, group, json_incref(policy_item(list, i))));
        }
        json_object_foreach (all, p->role, role)
                if (users_has_role(has, str_of(p->role)) ||
                    json_object_get(p->roles, p->role) != NULL)
                        TRY(flow_policy_each_name(json_object_get(role, "policy"), check_name, p));
        return NULL;
}

/* ---- buckets ---- */

static struct err *note_restriction(void *any, const struct policy_name *n)
{
        *(bool *)any = *(bool *)any || n->restricts;
        return NULL;
}

/* The index has the policies that restrict a name, by the bucket's ID. */
static struct err *add_bucket(json_t *index, struct str bid, struct str body)
{
        AUTO_JSON json_t *doc = NULL, *policy = NULL;
        bool any = false;
        if (str_find_str(body, STR("\"policy\"")) < 0)
                return NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        err_free(json_parse(member_text(doc, "policy"), SIZE_MAX, &policy));
        TRY(flow_policy_each_name(policy, note_restriction, &any));
        return any && json_object_setn(index, bid.p, bid.n, policy) != 0 ? err_static(ERR_NO_MEMORY)
                                                                         : NULL;
}

/* The provider has been in auth.oidc.allowed_iss, or a restore or replication has brought its groups without a prefix. */
static struct err *find_was_plain(struct person *p)
{
        AUTO_JSON json_t *listed = NULL, *groups = NULL;
        TRY(flow_holder_get(p->cluster, HELD_LISTED, p->issuer->url, &listed));
        TRY(flow_holder_get(p->cluster, HELD_GROUPS, STR(""), &groups));
        p->was_plain =
                listed != NULL || (groups != NULL && !flow_holder_is_other(groups, p->issuer));
        return NULL;
}

struct err *former_add_denials(struct cluster *c, const json_t *description, json_t *claims)
{
        static struct users_index buckets = { .prefix = BUCKET_CONFIG_DOC, .add = add_bucket };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *policies = NULL, *roles = json_object();
        const char *bid;
        json_t *policy;
        const struct issuer *issuer;
        TRY(external_find_issuer(c, description, &issuers, &issuer));
        struct person p = { .cluster = c,
                            .issuers = &issuers,
                            .issuer = issuer,
                            .token = json_object_get(description, AUTH_CLAIM_JWT),
                            .id = member_text(description, "sub"),
                            .claims = claims,
                            .roles = roles };
        AUTO_JSON json_t *name_claims = NULL;
        TRY(flow_holders_claims(c, issuer->url, &name_claims));
        const char *claim = issuer->name_claim;
        if (strcmp(claim, "sub") != 0 &&
            json_array_append_new(name_claims, json_string(claim)) != 0)
                return err_static(ERR_NO_MEMORY);
        p.name_claims = name_claims;
        TRY(find_was_plain(&p));
        TRY(check_roles(&p));
        TRY(users_index_get(c, &buckets, &policies));
        json_object_foreach (policies, bid, policy) {
                p.bucket = snapshot_bucket_by_id(s, strtoull(bid, NULL, 16));
                if (p.bucket != NULL && !bck_is_removed(&p.bucket->bck))
                        TRY(flow_policy_each_name(policy, check_name, &p));
        }
        return NULL;
}

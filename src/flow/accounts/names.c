/* flow/accounts/names.c: see names.h. */
#include "flow/accounts/names.h"

#include <stdio.h>

#include "cluster/document.h"
#include "cluster/encryption.h"
#include "cluster/replication.h"
#include "flow/accounts/arrivals.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/issuers.h"
#include "flow/accounts/member.h"
#include "flow/accounts/rights.h"
#include "flow/own/teams.h"
#include "s3/policy.h"

#define NOBODY "https://withheld.invalid#" /* before a name; no issuer has this address */

/* The people of auth.oidc.allowed_iss do not get the names of these documents. */
static const char *const user_docs[] = { USER_DOC, "user/", "authn/removed:" };

static struct err *add_issuer(void *issuers, struct str key, struct str body)
{
        json_t *doc;
        TRY(json_parse(body, SIZE_MAX, &doc));
        return json_object_setn_new_nocheck(issuers, key.p, key.n, doc) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

static struct err *add_user(void *users, struct str key, struct str body)
{
        (void)body;
        for (size_t i = 0; i < ARRAY_LEN(user_docs); i++) {
                if (!str_starts(key, str_of(user_docs[i])))
                        continue;
                struct str name = str_skip(key, strlen(user_docs[i]));
                if (json_object_setn_new_nocheck(users, name.p, name.n, json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

void flow_names_add_users(json_t *own, json_t *accounts)
{
        const char *key;
        json_t *doc;
        json_object_foreach (accounts, key, doc)
                if (json_is_object(doc))
                        err_free(add_user(json_object_get(own, "users"), str_of(key), STR_NONE));
}

/* ---- who has a name ---- */

static const json_t *issuer_of(const json_t *names, struct str name)
{
        char key[128];
        if (str_find(name, ':') < 0)
                return NULL;
        struct str issuer = str_cut(&name, ':');
        snprintf(key, sizeof(key), ISSUER_DOC STR_FMT, STR_ARG(issuer));
        return json_object_get(json_object_get(names, "issuers"), key);
}

static bool has_url(struct str name)
{
        return str_starts(name, STR("https://")) && str_find(name, '#') >= 0;
}

/* The backups of earlier releases have only the issuers. */
static bool knows_plain(const json_t *names)
{
        return json_object_get(names, "users") != NULL;
}

static const json_t *held(const json_t *names, const char *kind, struct str name)
{
        char key[320];
        snprintf(key, sizeof(key), "%s" STR_FMT, kind, STR_ARG(name));
        return json_object_get(json_object_get(names, "held"), key);
}

static const json_t *either(const json_t *first, const json_t *second)
{
        return first != NULL ? first : second;
}

/* The provider of "ISSUER:NAME", also after the issuer's removal. */
static const json_t *provider_of(const json_t *names, struct str name)
{
        struct str rest = name, issuer = str_cut(&rest, ':');
        return issuer.n < name.n ? either(issuer_of(names, name), held(names, HELD_ISSUER, issuer))
                                 : NULL;
}

static const json_t *plain_users_of(const json_t *names)
{
        return either(held(names, HELD_USERS, STR("")), json_object_get(names, "plain"));
}

/* An issuer; JSON true for a local user; null for nobody. */
static const json_t *user_of(const json_t *names, struct str name)
{
        const json_t *local = json_object_getn(json_object_get(names, "users"), name.p, name.n);
        return either(either(provider_of(names, name), local),
                      either(held(names, HELD_USER, name), plain_users_of(names)));
}

const json_t *flow_names_provider(const json_t *names, struct str name)
{
        return provider_of(names, name);
}

const json_t *flow_names_user(const json_t *names, struct str name)
{
        return user_of(names, name);
}

/* The same for what a cluster has sent. It lists no local users if nobody else has such names. */
static const json_t *sent_user_of(const json_t *names, struct str name)
{
        return either(user_of(names, name),
                      str_find(name, ':') < 0 && knows_plain(names) ? json_true() : NULL);
}

static const json_t *group_of(const json_t *names, struct str name)
{
        const json_t *named = issuer_of(names, name);
        const char *key;
        json_t *issuer;
        if (named != NULL)
                return named;
        json_object_foreach (json_object_get(names, "issuers"), key, issuer)
                if (flow_issuer_decode(STR_NONE, issuer).is_default)
                        return issuer;
        return either(held(names, HELD_GROUPS, STR("")), json_object_get(names, "plain"));
}

/* Most holders are who the name would mean anyway. */
static void omit_obvious(json_t *names)
{
        json_t *all = json_object_get(names, "held"), *holder;
        AUTO_JSON json_t *copy = json_copy(all);
        const char *key;
        json_object_foreach (copy, key, holder) {
                if (!str_starts(str_of(key), STR(HELD_USER)))
                        continue;
                json_object_del(all, key);
                const json_t *anyway = sent_user_of(names, str_of(key + strlen(HELD_USER)));
                if (anyway == NULL || flow_holders_differ(holder, anyway) ||
                    member_flag(holder, HOLDER_UNSURE))
                        json_object_set(all, key, holder);
        }
}

struct err *flow_names_of(struct cluster *c, bool sent, json_t **ret)
{
        AUTO_JSON json_t *issuers = json_object(), *all = NULL, *users = json_object(),
                         *holders = NULL;
        *ret = NULL;
        TRY(cluster_doc_each(c, STR(ISSUER_DOC), add_issuer, issuers));
        TRY(flow_issuers_of(c, issuers, &all));
        TRY(flow_holders_get(c, STR_NONE, &holders));
        json_t *url = json_object_get(all, ISSUER_CONFIGURED);
        bool lists = !sent || url != NULL || json_is_object(json_object_get(holders, HELD_USERS));
        for (size_t i = 0; i < ARRAY_LEN(user_docs) && lists; i++)
                TRY(cluster_doc_each(c, str_of(user_docs[i]), add_user, users));
        *ret = json_pack("{s:o, s:O, s:o*, s:O}", "issuers", flow_issuers_outline(issuers), "users",
                         users, "plain", url != NULL ? json_pack("{s:O}", "url", url) : NULL,
                         "held", holders);
        AUTO_JSON json_t *homes = json_object();
        if (sent)
                TRY(flow__rights_add_role_homes(c, homes));
        if (sent && json_object_size(homes) == 0) /* see hold_reserved() */
                omit_obvious(*ret);
        return *ret != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct sites {
        json_t *own, *theirs;
};

/* Whom the other cluster means by the names of a holder's record. */
static const json_t *holder_of(const json_t *theirs, const char *key)
{
        char prefix[128];
        if (strcmp(key, HELD_USERS) == 0)
                return either(plain_users_of(theirs), knows_plain(theirs) ? json_true() : NULL);
        if (strcmp(key, HELD_GROUPS) == 0)
                return group_of(theirs, STR(""));
        if (str_starts(str_of(key), STR(HELD_USER)))
                return sent_user_of(theirs, str_of(key + strlen(HELD_USER)));
        if (!str_starts(str_of(key), STR(HELD_ISSUER)))
                return NULL;
        snprintf(prefix, sizeof(prefix), "%s:", key + strlen(HELD_ISSUER));
        return provider_of(theirs, str_of(prefix));
}

static bool is_other_user(const struct sites *s, struct str name)
{
        return name.n > 0 && !has_url(name) &&
               flow_holders_differ(user_of(s->own, name), sent_user_of(s->theirs, name));
}

/* Whether that can be so for any name. */
static bool has_other_users(const struct sites *s)
{
        const char *key;
        json_t *one;
        json_object_foreach (json_object_get(s->own, "issuers"), key, one)
                if (flow_holders_differ(
                            one, json_object_get(json_object_get(s->theirs, "issuers"), key)))
                        return true;
        json_object_foreach (json_object_get(s->own, "held"), key, one)
                if (str_starts(str_of(key), STR(HELD_ISSUER)) &&
                    flow_holders_differ(one, holder_of(s->theirs, key)))
                        return true;
        return flow_holders_differ(plain_users_of(s->own), holder_of(s->theirs, HELD_USERS));
}

static struct err *refuse(struct str name)
{
        return err_new(ERR_EXISTS,
                       "its rights for " STR_FMT " would pass to the wrong people, because the "
                       "clusters give that name to different providers or users: give them the "
                       "same issuers, or remove the name",
                       STR_ARG(name));
}

static struct err *refuse_user(const struct sites *s, struct str name)
{
        if (str_find(name, ':') >= 0 ||
            (json_is_object(user_of(s->own, name)) && json_is_object(user_of(s->theirs, name))))
                return refuse(name);
        return err_new(ERR_EXISTS,
                       "its rights for " STR_FMT " would pass to the wrong people: that is a "
                       "person in one cluster, and a present or removed local user in the other. "
                       "Take the name out of it; to name the person, run `orlop issuer add` in "
                       "both clusters and write ISSUER:" STR_FMT,
                       STR_ARG(name), STR_ARG(name));
}

/* ---- policies ---- */

/* The forms are those of s3/policy.h. Empty for a role or everybody. */
static struct str user_in(struct str principal)
{
        if (!str_starts(principal, STR("arn:aws:iam::")))
                return str_eq(principal, STR("*")) ? STR_NONE : principal;
        struct str rest = str_skip(principal, strlen("arn:aws:iam::"));
        ptrdiff_t user = str_find_str(rest, STR(":user/"));
        if (user >= 0)
                return str_skip(rest, (size_t)user + strlen(":user/"));
        return str_ends(rest, STR(":root")) ? (struct str){ rest.p, rest.n - strlen(":root") }
                                            : STR_NONE;
}

struct str flow_names_user_in(struct str principal)
{
        return user_in(principal);
}

static bool allows(const json_t *statement)
{
        return str_eq(member_text(statement, "Effect"), STR("Allow"));
}

/* The exception from a Deny is a right too. */
static json_t *favored_by(const json_t *statement)
{
        return json_object_get(statement, allows(statement) ? "Principal" : "NotPrincipal");
}

static bool reads_names(struct str policy)
{
        AUTO_ARENA struct arena a;
        const struct s3_policy *p;
        struct s3_fault fault;
        arena_init(&a, 4096, 0);
        return s3_policy_parse(&a, policy, &p, &fault) != S3_OK ||
               s3_policy_reads(p, S3_IDENTITY_KEYS);
}

static struct err *check_principals(const struct sites *s, const json_t *statement)
{
        const char *kind;
        json_t *list;
        json_object_foreach (favored_by(statement), kind, list)
                for (size_t i = 0; policy_item(list, i) != NULL; i++)
                        if (is_other_user(s, user_in(json_str(policy_item(list, i)))))
                                return refuse_user(s, user_in(json_str(policy_item(list, i))));
        return NULL;
}

static struct err *check_policy(const struct sites *s, struct str text, json_t *statements)
{
        for (size_t i = 0; policy_item(statements, i) != NULL; i++)
                TRY(check_principals(s, policy_item(statements, i)));
        if (has_other_users(s) && reads_names(text))
                return refuse(STR("a name in a variable or condition"));
        return NULL;
}

/* Without its Deny statements, the policy would open the bucket to this cluster's roles. */
static struct err *withhold_policy(const struct sites *s, json_t *value)
{
        AUTO_JSON json_t *policy = NULL, *denials = json_array();
        struct str text = member_text(value, "policy");
        bool gives = false;
        err_free(json_parse(text, SIZE_MAX, &policy)); /* flow_setting_check() refuses that */
        json_t *statements = json_object_get(policy, "Statement");
        for (size_t i = 0; policy_item(statements, i) != NULL; i++)
                if (allows(policy_item(statements, i)))
                        gives = true;
                else if (json_array_append(denials, policy_item(statements, i)) != 0)
                        return err_static(ERR_NO_MEMORY);
        struct err *e = gives ? check_policy(s, text, statements) : NULL;
        if (e == NULL)
                return NULL;
        json_object_clear(value);
        if (json_array_size(denials) > 0 && json_object_set(policy, "Statement", denials) == 0) {
                AUTO_FREE char *rest = json_dumps(policy, JSON_COMPACT);
                json_object_set_new(value, "policy", json_string(rest));
        }
        return e;
}

/* ---- reserving names ---- */

struct holding {
        struct cluster *cluster;
        json_t *theirs; /* null: this cluster gives the rights */
        struct str from;
};

static struct err *hold_name(const struct holding *h, const json_t *names, struct str name)
{
        const json_t *provider = provider_of(names, name);
        if (provider == NULL && !knows_plain(names) && str_find(name, ':') >= 0) {
                /* The issuer may have been removed before an earlier release made this backup. */
                AUTO_JSON json_t *unsure = json_pack("{s:b}", HOLDER_UNSURE, 1);
                return unsure != NULL
                               ? flow_holder_put(h->cluster, HELD_USER, name, unsure, h->from)
                               : err_static(ERR_NO_MEMORY);
        }
        return provider != NULL ? flow_holder_put(h->cluster, HELD_ISSUER, str_cut(&name, ':'),
                                                  provider, h->from)
                                : flow_holder_put(h->cluster, HELD_USER, name,
                                                  sent_user_of(names, name), h->from);
}

/* This cluster's own local users need no record, because their documents outlive them. A name that
 * nobody has yet may be meant for a later user. */
static struct err *hold_user(const struct holding *h, struct str name)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *own = NULL;
        struct str person;
        arena_init(&a, 512, 0);
        if (name.n == 0 || has_url(name))
                return NULL;
        if (h->theirs != NULL)
                return hold_name(h, h->theirs, name);
        struct str key = str_printf(&a, PERSON_DOC STR_FMT, STR_ARG(name));
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(h->cluster, key, &a, &person));
        if (person.p == NULL && str_find(name, ':') < 0)
                return NULL;
        bool fixed;
        TRY(flow_holder_is_fixed(h->cluster, name, &fixed));
        if (fixed)
                return NULL;
        TRY(flow_names_of(h->cluster, false, &own));
        return issuer_of(own, name) != NULL ||
                               (person.p != NULL && json_is_object(user_of(own, name)))
                       ? hold_name(h, own, name)
                       : NULL;
}

/* Adds the users whom a policy names in its favor, also in a condition, to a set of names. */
static struct err *add_favored(void *users, const struct policy_name *n)
{
        if (n->restricts || n->name.n == 0 || str_find(n->name, ':') >= 0 ||
            str_find(n->name, '*') >= 0)
                return NULL;
        return json_object_setn(users, n->name.p, n->name.n, json_true()) == 0
                       ? NULL
                       : err_static(ERR_NO_MEMORY);
}

/* Reserves the names of another cluster's users, unless local users have them here. */
static struct err *hold_strangers(const struct holding *h, json_t *users)
{
        AUTO_JSON json_t *own = NULL, *strangers = json_object();
        const char *name;
        json_t *unused;
        if (json_object_size(users) == 0)
                return NULL;
        TRY(flow_names_of(h->cluster, false, &own));
        json_object_foreach (users, name, unused)
                if (!json_object_get(json_object_get(own, "users"), name) &&
                    (h->theirs == NULL || json_is_true(sent_user_of(h->theirs, str_of(name)))) &&
                    json_object_set(strangers, name, json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
        return flow_holders_put_users(h->cluster, strangers, h->from);
}

/* No arriving right names the user of a home, so the other cluster's reservations are taken over. */
static struct err *hold_reserved(const struct holding *h)
{
        AUTO_JSON json_t *own = NULL;
        const char *key;
        json_t *holder;
        if (h->theirs == NULL)
                return NULL;
        TRY(flow_names_of(h->cluster, false, &own));
        json_object_foreach (json_object_get(h->theirs, "held"), key, holder) {
                struct str name = str_of(key), kind = str_cut(&name, ':');
                bool unused = str_eq(kind, STR("issuer"))
                                      ? holder_of(own, key) == NULL
                                      : str_starts(kind, STR("user")) && user_of(own, name) == NULL;
                if (unused)
                        TRY(flow_holder_put(h->cluster, key, STR(""), holder, h->from));
        }
        return NULL;
}

/* A variable or condition can give rights to any name. */
static struct err *hold_everybody(const struct holding *h)
{
        AUTO_JSON json_t *own = NULL;
        const char *key;
        json_t *issuer;
        if (h->theirs == NULL)
                TRY(flow_names_of(h->cluster, false, &own));
        TRY(hold_reserved(h));
        const json_t *names = either(own, h->theirs);
        json_object_foreach (json_object_get(names, "issuers"), key, issuer)
                if (flow_is_issuer(key))
                        TRY(flow_holder_put(h->cluster, HELD_ISSUER,
                                            str_of(key + strlen(ISSUER_DOC)), issuer, h->from));
        return flow_holder_put(h->cluster, HELD_USERS, STR(""),
                               own != NULL ? plain_users_of(own) : holder_of(names, HELD_USERS),
                               h->from);
}

/* A role's homes (rights.h) hold the data of its groups' members, whose providers keep their names. */
static struct err *hold_homes(const struct holding *h, const json_t *role)
{
        AUTO_JSON json_t *homes = json_object(), *own = NULL;
        const json_t *group;
        size_t i;
        TRY(flow__rights_add_homes(json_object_get(role, "policy"), homes));
        if (json_object_size(homes) == 0)
                return NULL;
        TRY(flow_names_of(h->cluster, false, &own));
        TRY(hold_reserved(h));
        const json_t *names = either(h->theirs, own);
        json_array_foreach (json_object_get(role, "groups"), i, group) {
                const json_t *provider = group_of(names, json_str(group));
                const char *key;
                json_t *issuer;
                json_object_foreach (json_object_get(names, "issuers"), key, issuer)
                        if (issuer == provider && flow_is_issuer(key))
                                TRY(flow_holder_put(h->cluster, HELD_ISSUER,
                                                    str_of(key + strlen(ISSUER_DOC)), issuer,
                                                    h->from));
                if (json_equal(provider, json_object_get(names, "plain")) &&
                    !flow_holders_differ(provider, plain_users_of(own)))
                        TRY(flow_holder_put(h->cluster, HELD_USERS, STR(""), provider, h->from));
        }
        return NULL;
}

static struct err *hold_policy(const struct holding *h, struct str text)
{
        AUTO_JSON json_t *policy = NULL;
        const char *kind;
        json_t *list;
        bool gives = false;
        err_free(json_parse(text, SIZE_MAX, &policy));
        json_t *statements = json_object_get(policy, "Statement");
        for (size_t i = 0; policy_item(statements, i) != NULL; i++) {
                gives = gives || allows(policy_item(statements, i));
                json_object_foreach (favored_by(policy_item(statements, i)), kind, list)
                        for (size_t k = 0; policy_item(list, k) != NULL; k++)
                                TRY(hold_user(h, user_in(json_str(policy_item(list, k)))));
        }
        if (h->theirs != NULL)
                TRY(flow_arrivals_hold_roles(h->cluster, policy, h->from));
        if (!reads_names(text))
                return NULL;
        if (h->theirs != NULL) {
                AUTO_JSON json_t *users = json_object();
                TRY(flow_policy_each_name(policy, add_favored, users));
                if (gives)
                        json_object_update(users, json_object_get(h->theirs, "users"));
                TRY(hold_strangers(h, users));
        }
        return gives ? hold_everybody(h) : NULL;
}

/* A person who has signed in keeps their name, as with a policy that is written here. */
struct err *flow_names_hold_imported(struct cluster *c, const json_t *policy)
{
        const struct holding h = { c, NULL, STR_NONE };
        AUTO_JSON json_t *users = json_object();
        const char *name;
        json_t *unused;
        TRY(flow_policy_each_name(policy, add_favored, users));
        json_object_foreach (users, name, unused)
                TRY(hold_user(&h, str_of(name)));
        TRY(flow_arrivals_hold_roles(c, policy, STR_NONE));
        return hold_strangers(&h, users);
}

/* An object's ACL cannot be found later, so it leaves a record for a local user too. */
static struct err *hold_local_user(struct cluster *c, struct str name)
{
        AUTO_ARENA struct arena a;
        struct str body;
        arena_init(&a, 512, 0);
        struct str key = str_printf(&a, USER_DOC STR_FMT, STR_ARG(name));
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_get(c, key, &a, &body));
        return body.p != NULL ? flow_holder_put(c, HELD_USER, name, json_true(), STR_NONE) : NULL;
}

struct err *flow_names_hold_acl(struct cluster *c, json_t *theirs, struct str from, struct str acl)
{
        const struct holding h = { c, theirs, from };
        struct str rest = s3_acl_of_text(acl).grants;
        for (struct s3_grant g; rest.n > 0 && s3_grants_next(&rest, &g);) {
                if (g.to != S3_TO_USER)
                        continue;
                TRY(hold_user(&h, g.user));
                if (theirs == NULL)
                        TRY(hold_local_user(c, g.user));
        }
        return NULL;
}

struct err *flow_names_hold(struct cluster *c, json_t *theirs, struct str from, const json_t *doc)
{
        const struct holding h = { c, theirs, from };
        const json_t *group;
        size_t i;
        TRY(flow_denials_hold(c, theirs, from, doc));
        TRY(hold_user(&h, member_text(doc, "owner")));
        TRY(flow_names_hold_acl(c, theirs, from, member_text(doc, "grants")));
        if (member_text(doc, "policy").n > 0)
                TRY(hold_policy(&h, member_text(doc, "policy")));
        TRY(hold_homes(&h, doc));
        /* The removal of an issuer takes the groups with its prefix out of the roles. */
        json_array_foreach (json_object_get(doc, "groups"), i, group)
                if (!has_url(json_str(group)) && issuer_of(theirs, json_str(group)) == NULL)
                        return flow_holder_put(c, HELD_GROUPS, STR(""),
                                               holder_of(theirs, HELD_GROUPS), from);
        return NULL;
}

struct newcomer {
        struct str name;  /* a name without a prefix, or "ISSUER:" for all of its people */
        bool named, read; /* a policy has the name; a policy reads names */
};

static struct err *find_newcomer(void *arg, const struct bucket_rights *b)
{
        struct newcomer *p = arg;
        const char *kind;
        json_t *list;
        if (p->named || b->replica) /* its source reserves the names */
                return NULL;
        json_t *statements = json_object_get(b->policy, "Statement");
        bool gives = false, all = str_ends(p->name, STR(":"));
        for (size_t i = 0; policy_item(statements, i) != NULL; i++) {
                gives = gives || allows(policy_item(statements, i));
                json_object_foreach (favored_by(policy_item(statements, i)), kind, list)
                        for (size_t k = 0; !p->named && policy_item(list, k) != NULL; k++) {
                                struct str user = user_in(json_str(policy_item(list, k)));
                                p->named = all ? str_starts(user, p->name) : str_eq(user, p->name);
                        }
        }
        p->read = p->read || (gives && reads_names(member_text(b->config, "policy")));
        return NULL;
}

struct err *flow_names_hold_person(struct cluster *c, struct str id)
{
        AUTO_JSON json_t *own = NULL;
        struct str rest = id, name = str_cut(&rest, ':');
        bool prefixed = name.n < id.n, fixed;
        struct newcomer p = { { id.p, name.n + prefixed }, false, false };
        TRY(flow_holder_is_fixed(c, id, &fixed));
        if (fixed || has_url(id))
                return NULL;
        AUTO_JSON json_t *homes = json_object();
        TRY(flow__rights_each_policy(c, find_newcomer, &p));
        TRY(flow__rights_add_role_homes(c, homes));
        if (!p.named && !p.read && json_object_size(homes) == 0)
                return NULL;
        TRY(flow_names_of(c, false, &own));
        const json_t *holder = issuer_of(own, id);
        const char *kind = HELD_ISSUER;
        if (holder == NULL) {
                holder = json_object_get(own, "plain");
                kind = p.named ? HELD_USER : HELD_USERS;
                name = p.named ? id : STR("");
        }
        return held(own, kind, name) == NULL ? flow_holder_put(c, kind, name, holder, STR_NONE)
                                             : NULL;
}

struct heir {
        struct str name;
        struct buf *buckets;
};

static struct err *list_rights(void *arg, const struct bucket_rights *b)
{
        const struct heir *h = arg;
        const char *kind;
        json_t *list;
        char text[192];
        bool named = str_eq(member_text(b->config, "owner"), h->name);
        struct str rest = s3_acl_of_text(member_text(b->config, "grants")).grants;
        for (struct s3_grant g; rest.n > 0 && s3_grants_next(&rest, &g);)
                named = named || (g.to == S3_TO_USER && str_eq(g.user, h->name));
        json_t *statements = json_object_get(b->policy, "Statement");
        for (size_t i = 0; policy_item(statements, i) != NULL; i++)
                json_object_foreach (favored_by(policy_item(statements, i)), kind, list)
                        for (size_t k = 0; policy_item(list, k) != NULL; k++)
                                named = named ||
                                        str_eq(user_in(json_str(policy_item(list, k))), h->name);
        for (size_t i = 0; !named && policy_item(statements, i) != NULL; i++)
                named = allows(policy_item(statements, i)) &&
                        reads_names(member_text(b->config, "policy"));
        if (named && bck_is_removed(&b->bucket->bck))
                buf_printf(h->buckets, "the deleted bucket %s, ", b->bucket->bck.name);
        else if (named)
                buf_printf(h->buckets, "%s, ", bck_text(&b->bucket->bck, text));
        return buf_err(h->buckets);
}

struct err *flow_names_rights_of(struct cluster *c, struct str user, struct buf *out)
{
        AUTO_JSON json_t *holder = NULL, *homes = json_object();
        TRY(flow__rights_each_bucket(c, list_rights, &(struct heir){ user, out }));
        TRY(flow__rights_add_role_homes(c, homes));
        TRY(flow_holder_get(c, HELD_USER, user, &holder));
        if (json_object_size(homes) > 0)
                buf_adds(out, STR("home folders, "));
        if (holder != NULL)
                buf_adds(out, STR("ACLs, "));
        return buf_err(out);
}

static struct err *find_plain_group(void *names, struct str key, struct str body)
{
        AUTO_JSON json_t *role = NULL;
        const json_t *group;
        size_t i;
        (void)key;
        TRY(json_parse(body, SIZE_MAX, &role));
        json_array_foreach (json_object_get(role, "groups"), i, group)
                if (!has_url(json_str(group)) && issuer_of(names, json_str(group)) == NULL)
                        return err_static(ERR_EXISTS);
        return NULL;
}

struct err *flow_names_hold_groups(struct cluster *c)
{
        AUTO_JSON json_t *own = NULL;
        TRY(flow_names_of(c, true, &own));
        const json_t *issuer = group_of(own, STR(""));
        struct err *e =
                issuer != NULL ? cluster_doc_each(c, STR(ROLE_DOC), find_plain_group, own) : NULL;
        if (err_code(e) != ERR_EXISTS)
                return e;
        err_free(e);
        return flow_holder_put(c, HELD_GROUPS, STR(""), issuer, STR_NONE);
}

struct err *flow__names_follow(struct cluster *c, json_t *theirs, struct str from)
{
        AUTO_JSON json_t *all = NULL;
        const char *key;
        json_t *holder;
        ASSERT(from.n > 0);
        TRY(flow_holders_get(c, from, &all));
        json_object_foreach (all, key, holder)
                if (flow_holders_differ(holder, holder_of(theirs, key)))
                        TRY(flow_holder_put(c, key, STR(""), holder_of(theirs, key), from));
        return NULL;
}

/* *ret is a member of a bucket's document, or null. The caller json_decref()s. */
static struct err *read_member(struct cluster *c, const char *prefix, uint64_t bid,
                               const char *member, json_t **ret)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *doc = NULL;
        struct str body;
        char key[64];
        arena_init(&a, 1024, 0);
        snprintf(key, sizeof(key), "%s%016llx", prefix, (unsigned long long)bid);
        TRY(cluster_doc_get(c, str_of(key), &a, &body));
        if (body.p != NULL)
                TRY(json_parse(body, SIZE_MAX, &doc));
        *ret = json_incref(json_object_get(doc, member));
        return NULL;
}

struct err *flow_names_for_bucket(struct cluster *c, uint64_t bid, json_t **ret)
{
        AUTO_JSON json_t *policy = NULL;
        *ret = NULL;
        TRY(read_member(c, BUCKET_CONFIG_DOC, bid, "policy", &policy));
        return flow_names_of(c, json_string_length(policy) == 0 || !reads_names(json_str(policy)),
                             ret);
}

struct err *flow_names_at_source(struct cluster *c, uint64_t bid, json_t **ret)
{
        return read_member(c, HISTORY_DOC, bid, "names", ret);
}

struct err *flow__names_source(struct node *n, uint64_t bid, char ret[static 64])
{
        AUTO_JSON json_t *id = NULL;
        TRY(read_member(n->cluster, REPLICA_DOC, bid, "source", &id));
        struct str source = json_str(id);
        str_copy(ret, 64, source.n > 0 ? str_cut(&source, '/') : STR(""));
        return NULL;
}

/* ---- the others ---- */

struct err *flow_names_check_acl(json_t *own, json_t *theirs, struct str acl)
{
        const struct sites s = { own, theirs };
        struct str rest = s3_acl_of_text(acl).grants;
        for (struct s3_grant g; theirs != NULL && rest.n > 0 && s3_grants_next(&rest, &g);)
                if (g.to == S3_TO_USER && is_other_user(&s, g.user))
                        return refuse_user(&s, g.user);
        return NULL;
}

struct err *flow__names_check_version(struct node *n, uint64_t bid, struct str pairs)
{
        AUTO_JSON json_t *theirs = NULL, *own = NULL;
        struct str acl = store_custom_get(pairs, STR(S3_PAIR_ACL));
        char from[64];
        if (acl.n == 0 || s3_acl_of_text(acl).grants.n == 0)
                return NULL;
        TRY(flow_names_at_source(n->cluster, bid, &theirs));
        TRY(flow_names_of(n->cluster, false, &own));
        struct err *e = flow_names_check_acl(own, theirs, acl);
        if (e != NULL)
                return err_recode(e, ERR_ACCESS, "the object's ACL");
        TRY(flow__names_source(n, bid, from));
        return theirs != NULL ? flow_names_hold_acl(n->cluster, theirs, str_of(from), acl) : NULL;
}

/* ret: a replica whose source gives the issuer's name to somebody other than `holder`; or empty. */
static struct err *find_other_source(struct node *n, struct str name, const json_t *holder,
                                     char ret[static 192])
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        char key[128], text[192];
        snprintf(key, sizeof(key), ISSUER_DOC STR_FMT, STR_ARG(name));
        ret[0] = '\0';
        for (size_t i = 0; i < s->bucket_count && ret[0] == '\0'; i++) {
                AUTO_JSON json_t *theirs = NULL;
                const struct bucket *b = snapshot_bucket_at(s, i);
                if (bck_is_removed(&b->bck) || !snapshot_is_replica(s, b->bid))
                        continue;
                TRY(flow_names_at_source(n->cluster, b->bid, &theirs));
                const json_t *there = json_object_get(theirs, "issuers");
                if (flow_holders_differ(holder, json_object_get(there, key)))
                        snprintf(ret, 192, "%s", bck_text(&b->bck, text));
        }
        return NULL;
}

struct err *flow_names_check_issuer(struct node *n, const struct issuer *issuer)
{
        char replica[192];
        TRY(find_other_source(n, issuer->name, issuer->doc, replica));
        if (replica[0] == '\0')
                return NULL;
        return err_new(ERR_EXISTS,
                       "issuer " STR_FMT " is another provider at the source of %s, so rights "
                       "would pass to the wrong people: choose another name",
                       STR_ARG(issuer->name), replica);
}

struct err *flow_names_check_release(struct node *n, struct str name)
{
        char replica[192];
        TRY(find_other_source(n, name, json_true(), replica));
        if (replica[0] == '\0')
                return NULL;
        return err_new(ERR_EXISTS,
                       "the source of %s has an issuer " STR_FMT ", so the name stays reserved: "
                       "remove the issuer there, or promote the replica",
                       replica, STR_ARG(name));
}

static struct err *withhold_groups(const struct sites *s, json_t *groups)
{
        struct err *e = NULL;
        for (size_t i = json_array_size(groups); i-- > 0;) {
                struct str name = json_str(json_array_get(groups, i));
                if (has_url(name) ||
                    !flow_holders_differ(group_of(s->own, name), group_of(s->theirs, name)))
                        continue;
                e = err_first(e, refuse(name));
                json_array_remove(groups, i);
        }
        return e;
}

struct err *flow_names_withhold(json_t *own, json_t *theirs, const char *key, json_t *value)
{
        const struct sites s = { own, theirs };
        struct str owner = member_text(value, "owner");
        struct err *e = NULL;
        if (theirs == NULL || !json_is_object(value))
                return NULL;
        if (str_starts(str_of(key), STR(ROLE_DOC)))
                return withhold_groups(&s, json_object_get(value, "groups"));
        if (strcmp(key, "policy") == 0)
                return withhold_policy(&s, value);
        if (strcmp(key, "acl") == 0) {
                e = flow_names_check_acl(own, theirs, member_text(value, "grants"));
                if (e != NULL)
                        json_object_clear(value);
        } else if (strcmp(key, "owner") == 0 && is_other_user(&s, owner)) {
                e = refuse_user(&s, owner);
                /* A bucket without an owner would be open to every key without a user. */
                json_object_set_new(value, "owner", json_sprintf(NOBODY STR_FMT, STR_ARG(owner)));
        }
        return e;
}

/* api/users/people.c: see people.h. */
#include "api/users/people.h"

#include "api/users/external.h"
#include "cluster/document.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/names.h"
#include "flow/own/teams.h"
#include "os/clock.h"
#include "os/date.h"

#define NAMES "orlop_names"     /* the login name and the email address, with the issuer's prefix */
#define REMOVED "orlop_removed" /* in place of a client: {iat} of the last token that is refused */

static struct str text(const json_t *object, const char *member)
{
        return json_str(json_object_get(object, member));
}

static double issued(const json_t *claims)
{
        return json_number_value(json_object_get(claims, "iat"));
}

static const char *client_of(const json_t *claims)
{
        const json_t *audience = json_object_get(claims, "aud");
        const char *client = json_string_value(json_object_get(claims, "azp"));
        if (client == NULL)
                client = json_string_value(json_is_array(audience) ? json_array_get(audience, 0)
                                                                   : audience);
        return client != NULL ? client : "";
}

static json_t *newest(json_t *record)
{
        json_t *best = NULL, *claims;
        const char *client;
        json_object_foreach (record, client, claims)
                if (json_object_get(claims, NAMES) != NULL && issued(claims) >= issued(best))
                        best = claims;
        return best;
}

/* Pods and CI jobs have no login name, and may share an ID or a `sub`. */
static bool is_human(const json_t *entry)
{
        return json_array_size(json_object_get(entry, NAMES)) > 0;
}

static bool is_same_human(const json_t *entry, const json_t *claims)
{
        return is_human(entry) &&
               json_equal(json_object_get(entry, "iss"), json_object_get(claims, "iss")) &&
               json_equal(json_object_get(entry, "sub"), json_object_get(claims, "sub"));
}

bool people_record_has(json_t *record, const json_t *claims)
{
        const char *client;
        json_t *entry;
        json_object_foreach (record, client, entry)
                if (is_same_human(entry, claims))
                        return true;
        return false;
}

/* Whether one person had both IDs at one issuer. */
static bool is_same_person(struct str id, json_t *record, struct str other_id, json_t *other)
{
        const char *client;
        json_t *entry;
        if (!str_eq(str_cut(&id, ':'), str_cut(&other_id, ':')))
                return false;
        json_object_foreach (other, client, entry)
                if (people_record_has(record, entry))
                        return true;
        return false;
}

/* ---- claims ---- */

static bool is_among(const char *claim, const char *words)
{
        for (struct str rest = str_of(words); rest.n > 0;)
                if (str_eq(str_cut(&rest, ' '), str_of(claim)))
                        return true;
        return false;
}

static bool identifies(const struct issuer *issuer, const char *claim)
{
        struct str path = str_of(issuer->name_claim);
        size_t n = strlen(claim);
        return is_among(claim, "iss sub aud azp iat") ||
               (str_starts(path, str_of(claim)) && (path.n == n || path.p[n] == '.'));
}

/* Whether a claim describes the person, as opposed to one sign-in. The tokens of pods and CI jobs have
 * no login name, and all their claims except groups describe one run. */
static bool follows(const struct issuer *issuer, const json_t *entry, const char *claim)
{
        if (external_holds_groups(issuer, str_of(claim)))
                return true;
        return is_human(entry) && !identifies(issuer, claim) &&
               !str_starts(str_of(claim), STR("orlop_")) &&
               !is_among(claim,
                         "exp nbf jti nonce at_hash c_hash s_hash sid session_state auth_time "
                         "amr acr typ scope scp uti rh aio ipaddr");
}

/* People may choose their names, which go to terminals and logs. */
static bool is_printable(struct str name)
{
        const unsigned char *p = (const unsigned char *)name.p;
        for (size_t i = 0; i < name.n; i++)
                if (p[i] < ' ' || p[i] == 0x7f || (i > 0 && p[i - 1] == 0xc2 && p[i] < 0xa0))
                        return false;
        return name.n > 0 && name.n <= AUTH_USER_MAX;
}

static const char *const naming[] = { "preferred_username", "upn", "email" };

static json_t *new_entry(const struct issuer_list *issuers, const struct issuer *issuer,
                         const json_t *description)
{
        json_t *claims = json_object_get(description, AUTH_CLAIM_JWT), *value;
        AUTO_JSON json_t *groups = external_groups(issuer, claims);
        json_t *entry = json_pack("{s:[], s:[]}", NAMES, PERSON_GROUPS);
        json_t *names = json_object_get(entry, NAMES),
               *list = json_object_get(entry, PERSON_GROUPS);
        const char *prefix = issuer->prefix.p, *name;
        for (size_t i = 0; i < ARRAY_LEN(naming); i++)
                if (is_printable(text(claims, naming[i])))
                        json_array_append_new(names,
                                              json_pack("s+", prefix, text(claims, naming[i]).p));
        json_object_foreach (groups, name, value) {
                json_array_append_new(list, json_pack("s+", prefix, name));
                if (issuer->is_default && !external_is_qualified(issuers, str_of(name)))
                        json_array_append_new(list, json_string(name));
        }
        json_object_foreach (claims, name, value)
                if (identifies(issuer, name) || follows(issuer, entry, name))
                        json_object_set_new(entry, name, json_deep_copy(value));
        return entry;
}

static bool differs_only_in_time(json_t *a, json_t *b)
{
        AUTO_JSON json_t *copy = json_copy(a);
        json_object_set(copy, "iat", json_object_get(b, "iat"));
        return json_equal(copy, b);
}

static struct err *swap_record(struct cluster *c, const json_t *description,
                               enum people_occasion occasion)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *old = NULL;
        const json_t *claims = json_object_get(description, AUTH_CLAIM_JWT);
        const struct issuer *issuer;
        TRY(users_get(c, USERS_GROUPS, text(description, "sub"), &old));
        TRY(external_find_issuer(c, description, &issuers, &issuer));
        json_t *known = json_object_get(old, client_of(claims));
        AUTO_JSON json_t *next = known == NULL || issued(claims) > issued(known)
                                         ? new_entry(&issuers, issuer, description)
                                         : json_copy(known);
        if (occasion == PEOPLE_KEY)
                json_object_del(next, PERSON_KEYLESS);
        else if (known == NULL || json_object_get(known, PERSON_KEYLESS) != NULL)
                json_object_set(next, PERSON_KEYLESS, json_true());
        if (occasion == PEOPLE_LOGIN ? json_equal(next, known) : differs_only_in_time(next, known))
                return NULL;
        AUTO_JSON json_t *record = old != NULL ? json_copy(old) : json_object();
        if (json_object_set(record, client_of(claims), next) != 0)
                return err_static(ERR_NO_MEMORY);
        TRY(users_swap(c, USERS_GROUPS, text(description, "sub"), old, record));
        return old == NULL ? flow_names_hold_person(c, text(description, "sub")) : NULL;
}

struct err *people_record(struct cluster *c, const json_t *description,
                          enum people_occasion occasion)
{
        struct str id = text(description, "sub");
        unsigned tries = 0;
        struct err *e;
        if (!is_printable(id))
                return NULL;
        do
                e = swap_record(c, description, occasion);
        while (cluster_doc_retry(c, &tries, &e));
        return e;
}

static struct str login_in(const json_t *claims)
{
        for (size_t i = 0; i < ARRAY_LEN(naming); i++)
                if (is_printable(text(claims, naming[i])))
                        return text(claims, naming[i]);
        return STR_NONE;
}

/* The login name counts too, because Entra ID gives a person another `sub` for each client. */
struct err *people_check_id(struct cluster *c, const json_t *description)
{
        AUTO_JSON json_t *record = NULL;
        const json_t *claims = json_object_get(description, AUTH_CLAIM_JWT);
        const char *client;
        json_t *entry;
        bool taken = false;
        TRY(users_get(c, USERS_GROUPS, text(description, "sub"), &record));
        const json_t *removed = json_object_get(record, REMOVED);
        json_object_foreach (login_in(claims).n > 0 ? record : NULL, client, entry) {
                if (!is_human(entry) || !str_eq(text(entry, "iss"), text(claims, "iss")) ||
                    (removed != NULL && issued(entry) <= issued(removed)))
                        continue;
                if (is_same_human(entry, claims) ||
                    people_claims_have_login(entry, login_in(claims)) ||
                    people_claims_have_login(claims, login_in(entry)))
                        return NULL;
                taken = true;
        }
        return taken ? err_static(ERR_EXISTS) : NULL;
}

/* A token does not gain a claim that it was issued without. */
struct err *people_update(struct cluster *c, json_t *description)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        AUTO_JSON json_t *record = NULL;
        json_t *claims = json_object_get(description, AUTH_CLAIM_JWT), *value;
        const char *name;
        TRY(users_get(c, USERS_GROUPS, text(description, "sub"), &record));
        const json_t *known = json_object_get(record, client_of(claims)),
                     *removed = json_object_get(record, REMOVED);
        if (removed != NULL && issued(claims) <= issued(removed))
                return err_new(ERR_UNAUTHORIZED, "the user was removed after this sign-in");
        if (issued(known) <= issued(claims))
                return NULL;
        if (is_human(known) && !str_eq(text(known, "sub"), text(claims, "sub")))
                return err_new(ERR_UNAUTHORIZED,
                               "another account at the issuer has the user's ID now");
        const struct issuer *issuer;
        TRY(external_find_issuer(c, description, &issuers, &issuer));
        json_object_foreach (claims, name, value) {
                json_t *now = json_object_get(known, name);
                if (follows(issuer, known, name) &&
                    json_object_set(claims, name, now != NULL ? now : json_null()) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

struct err *people_end_credentials(struct cluster *c, struct str id)
{
        AUTO_JSON json_t *old = NULL;
        int64_t now_s = date_now_ns() / NS_PER_SEC;
        TRY(users_get(c, USERS_GROUPS, id, &old));
        AUTO_JSON json_t *record = json_copy(old);
        if (json_object_set_new(
                    record, REMOVED,
                    json_pack("{s:f}", "iat", MAX((double)now_s, issued(newest(old))))) != 0)
                return err_static(ERR_NO_MEMORY);
        return users_swap(c, USERS_GROUPS, id, old, record);
}

struct err *people_subjects(struct cluster *c, struct str id, json_t **ret)
{
        AUTO_JSON json_t *record = NULL, *subjects = json_array();
        const char *client;
        json_t *entry;
        TRY(users_get(c, USERS_GROUPS, id, &record));
        json_object_foreach (record, client, entry)
                if (is_human(entry) && text(entry, "sub").n > 0 &&
                    json_array_append(subjects, json_object_get(entry, "sub")) != 0)
                        return err_static(ERR_NO_MEMORY);
        *ret = json_incref(subjects);
        return NULL;
}

struct err *people_ids(struct cluster *c, struct str id, json_t **ret)
{
        AUTO_JSON json_t *all = NULL, *ids = json_array();
        const char *other_id;
        json_t *other;
        TRY(users_all(c, USERS_GROUPS, &all));
        json_t *record = json_object_getn(all, id.p, id.n);
        json_object_foreach (all, other_id, other)
                if ((other == record || is_same_person(id, record, str_of(other_id), other)) &&
                    json_array_append_new(ids, json_string(other_id)) != 0)
                        return err_static(ERR_NO_MEMORY);
        *ret = json_incref(ids);
        return NULL;
}

/* ---- names ---- */

static bool is_called(const char *id, json_t *record, struct str name)
{
        const json_t *names = json_object_get(newest(record), NAMES);
        for (size_t i = 0; i < json_array_size(names); i++)
                if (str_eq_nocase(json_str(json_array_get(names, i)), name))
                        return true;
        return str_eq_nocase(str_of(id), name);
}

struct err *people_resolve(struct cluster *c, struct arena *a, struct str *name)
{
        AUTO_JSON json_t *all = NULL;
        const char *id, *found = NULL;
        json_t *record;
        bool exact;
        TRY(users_has(c, USERS_GROUPS, *name, &exact));
        if (exact || str_find(*name, ':') < 0)
                return NULL;
        TRY(users_all(c, USERS_GROUPS, &all));
        json_object_foreach (all, id, record) {
                if (!is_called(id, record, *name))
                        continue;
                json_t *first = json_object_get(all, found);
                if (found != NULL && !is_same_person(str_of(found), first, str_of(id), record))
                        return err_new(ERR_INVALID,
                                       "several people are called " STR_FMT
                                       ": give an ID, such as %s or %s",
                                       STR_ARG(*name), found, id);
                if (found == NULL || issued(newest(record)) >= issued(newest(first)))
                        found = id;
        }
        if (found != NULL)
                *name = str_arena(a, str_of(found));
        return name->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

bool people_claims_have_login(const json_t *claims, struct str name)
{
        for (size_t i = 0; name.n > 0 && i < ARRAY_LEN(naming); i++)
                if (str_eq_nocase(text(claims, naming[i]), name))
                        return true;
        return false;
}

static struct err *check_is_id(void *cluster, const struct policy_name *n)
{
        AUTO_ARENA struct arena a;
        struct str id = n->name;
        arena_init(&a, 0, 0);
        if (id.n == 0)
                return NULL;
        TRY(people_resolve(cluster, &a, &id));
        return str_eq(id, n->name) ? NULL
                                   : err_new(ERR_INVALID,
                                             "Policies name people by their ID: write " STR_FMT
                                             " in place of " STR_FMT,
                                             STR_ARG(id), STR_ARG(n->name));
}

struct err *people_check_policy(struct cluster *c, struct str policy)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(policy, SIZE_MAX, &doc));
        return flow_policy_each_name(doc, check_is_id, c);
}

struct err *people_check_own_policy(struct cluster *c, const json_t *policy, const json_t *stored)
{
        return json_equal(policy, stored) ? NULL : flow_policy_each_name(policy, check_is_id, c);
}

/* An ID that does not come from the claim sub is a name that the administrator has chosen. */
static struct str login_of(struct str id, json_t *record)
{
        const json_t *entry = newest(record);
        struct str login = json_str(json_array_get(json_object_get(entry, NAMES), 0));
        return login.n > 0 && str_find(id, ':') >= 0 && str_ends(id, text(entry, "sub")) ? login
                                                                                         : id;
}

const char *people_name(struct cluster *c, struct arena *a, struct str id)
{
        AUTO_JSON json_t *record = NULL;
        if (str_find(id, ':') >= 0)
                err_free(users_get(c, USERS_GROUPS, id, &record));
        const char *name = str_arena(a, login_of(id, record)).p;
        return name != NULL ? name : "";
}

json_t *people_description(struct cluster *c, struct str id, json_t *record)
{
        AUTO_ISSUERS struct issuer_list issuers = { .n = 0 };
        json_t *entry = newest(record);
        err_free(external_issuers(c, &issuers));
        json_t *description =
                json_pack("{s:s%, s:o}", "sub", id.p, id.n, AUTH_CLAIM_JWT, json_copy(entry));
        const struct issuer *issuer = external_issuer_of(&issuers, description);
        if (issuer != NULL && issuer->name.n > 0)
                json_object_set_new(description, CLAIM_ISSUER, json_integer(issuer->created_ns));
        /* It stands for the person's next sign-in, which an earlier removal does not affect. */
        json_object_set_new(json_object_get(description, AUTH_CLAIM_JWT), "iat",
                            json_integer(INT64_MAX));
        return description;
}

json_t *people_summary(struct cluster *c, struct str id, json_t *record)
{
        AUTO_JSON json_t *description = people_description(c, id, record), *roles = json_array();
        const json_t *entry = newest(record);
        struct str login = login_of(id, record), email = text(entry, "email");
        if (description != NULL) /* a person whose issuer has changed has no roles */
                err_free(external_add_roles(c, description, roles));
        return json_pack("{s:s%, s:s*, s:O*, s:O}", "login", login.p, login.n, "email",
                         is_printable(email) ? email.p : NULL, "groups",
                         json_object_get(entry, PERSON_GROUPS), "roles", roles);
}

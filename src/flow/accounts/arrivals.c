/* flow/accounts/arrivals.c: see arrivals.h. */
#include "flow/accounts/arrivals.h"

#include <stdio.h>

#include "cluster/many_docs.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/holders.h"
#include "flow/accounts/member.h"
#include "flow/own/teams.h"
#include "s3/policy.h"

#define HELD_ROLE "role:"
#define HELD_ROLE_RELEASED "released-role:"
#define KEY_BYTES 320 /* more than any account's key has */
#define SHOWN_MAX 10u

static bool has_account(struct cluster *c, const char *prefix, struct str name)
{
        char key[KEY_BYTES];
        int n = snprintf(key, sizeof(key), "%s" STR_FMT, prefix, STR_ARG(name));
        return n < KEY_BYTES && cluster_doc_exists(c, str_of(key));
}

/* ---- roles that this cluster lacks ---- */

struct holding {
        struct cluster *cluster;
        struct str from;
};

static struct err *hold_role(void *holding, const struct policy_name *n)
{
        const struct holding *h = holding;
        if (n->restricts || n->role.n == 0 || has_account(h->cluster, ROLE_DOC, n->role))
                return NULL;
        return flow_holder_put(h->cluster, HELD_ROLE, n->role, json_true(), h->from);
}

struct err *flow_arrivals_hold_roles(struct cluster *c, const json_t *policy, struct str from)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        if (s->feature_level < FEATURE_LEVEL_15)
                return NULL;
        return flow_policy_each_name(policy, hold_role, &(struct holding){ c, from });
}

/* A condition can name roles by a pattern, and ignore their case. */
static bool is_reserved(json_t *records, struct str name)
{
        const char *key;
        json_t *unused;
        json_object_foreach (records, key, unused) {
                if (!str_starts(str_of(key), STR(HELD_ROLE)))
                        continue;
                struct str held = str_of(key + strlen(HELD_ROLE));
                if (str_eq_nocase(held, name) || (!str_eq(held, STR("*")) && str_glob(held, name)))
                        return true;
        }
        return false;
}

/* A replica or a repeated restore would reserve a name again, so its record stays, and a second
 * record says that it was released. */
struct err *flow_arrivals_check_role(struct cluster *c, struct str name)
{
        AUTO_JSON json_t *records = NULL, *released = NULL;
        TRY(flow_holders_get(c, STR_NONE, &records));
        TRY(flow_holder_get(c, HELD_ROLE_RELEASED, name, &released));
        if (released != NULL || !is_reserved(records, name))
                return NULL;
        return err_new(ERR_EXISTS,
                       "the name " STR_FMT " is reserved for a role whose rights were restored, "
                       "replicated or imported: choose another name, or run "
                       "`orlop role release '" STR_FMT "'` to pass on those rights",
                       STR_ARG(name), STR_ARG(name));
}

struct err *flow_arrivals_release_role(struct cluster *c, struct str name)
{
        AUTO_JSON json_t *records = NULL;
        TRY(flow_holders_get(c, STR_NONE, &records));
        if (!is_reserved(records, name))
                return err_new(ERR_NOT_FOUND, "the role name \"" STR_FMT "\" is not reserved",
                               STR_ARG(name));
        return flow_holder_put(c, HELD_ROLE_RELEASED, name, json_true(), STR_NONE);
}

/* ---- names that this cluster has too ---- */

static struct err *add(json_t *set, const char *kind, struct str name)
{
        char key[KEY_BYTES];
        int n = snprintf(key, sizeof(key), "%s " STR_FMT, kind, STR_ARG(name));
        if (name.n == 0 || n >= KEY_BYTES)
                return NULL;
        return json_object_set_nocheck(set, key, json_true()) == 0 ? NULL
                                                                   : err_static(ERR_NO_MEMORY);
}

static struct err *add_favored(void *set, const struct policy_name *n)
{
        if (n->restricts)
                return NULL;
        return n->role.n > 0 ? add(set, "role", n->role) : add(set, "user", n->name);
}

static bool gives_homes(const json_t *policy)
{
        json_t *statements = json_object_get(policy, "Statement"), *one;
        for (size_t i = 0; (one = policy_item(statements, i)) != NULL; i++) {
                AUTO_FREE char *text = json_dumps(one, JSON_COMPACT);
                if (str_eq(member_text(one, "Effect"), STR("Allow")) &&
                    (text == NULL || strcasestr(text, "${aws:user") != NULL))
                        return true;
        }
        return false;
}

struct err *flow_arrivals_add_policy(json_t *set, const json_t *policy, json_t *users)
{
        json_t *with_homes = gives_homes(policy) ? users : NULL, *unused;
        const char *name;
        json_object_foreach (with_homes, name, unused)
                TRY(add(set, "user", str_of(name)));
        return flow_policy_each_name(policy, add_favored, set);
}

struct err *flow_arrivals_add_acl(json_t *set, struct str acl)
{
        struct str rest = s3_acl_of_text(acl).grants;
        for (struct s3_grant g; rest.n > 0 && s3_grants_next(&rest, &g);)
                if (g.to == S3_TO_USER)
                        TRY(add(set, "user", g.user));
        return NULL;
}

struct err *flow_arrivals_add_setting(json_t *set, const json_t *value, json_t *users)
{
        AUTO_JSON json_t *policy = NULL;
        struct str text = member_text(value, "policy");
        TRY(add(set, "user", member_text(value, "owner")));
        TRY(flow_arrivals_add_acl(set, member_text(value, "grants")));
        if (text.n == 0)
                return NULL;
        TRY(json_parse(text, SIZE_MAX, &policy));
        return flow_arrivals_add_policy(set, policy, users);
}

struct matching {
        struct str pattern;
        bool found;
};

static struct err *match_role(void *matching, struct str key, struct str body)
{
        struct matching *m = matching;
        (void)body;
        m->found = m->found || str_glob(m->pattern, str_skip(key, strlen(ROLE_DOC)));
        return NULL;
}

static struct err *exists_here(struct cluster *c, struct str entry, struct str requester, bool *ret)
{
        struct str name = entry, kind = str_cut(&name, ' ');
        struct matching roles = { .pattern = name };
        if (str_eq(kind, STR("role"))) {
                TRY(cluster_doc_each(c, STR(ROLE_DOC), match_role, &roles));
                *ret = roles.found;
                return NULL;
        }
        *ret = !str_eq(name, requester) &&
               (has_account(c, USER_DOC, name) || has_account(c, "user/", name));
        return NULL;
}

struct err *flow_arrivals_check(struct cluster *c, json_t *set, struct str requester)
{
        AUTO_BUF struct buf list = BUF_INIT;
        unsigned count = 0;
        const char *entry;
        json_t *unused;
        json_object_foreach (set, entry, unused) {
                bool exists;
                TRY(exists_here(c, str_of(entry), requester, &exists));
                if (exists && ++count <= SHOWN_MAX)
                        buf_printf(&list, "%s%s", count > 1 ? ", " : "", entry);
        }
        if (count == 0)
                return NULL;
        if (count > SHOWN_MAX)
                buf_printf(&list, " and %u more", count - SHOWN_MAX);
        TRY(buf_err(&list));
        return err_new(ERR_INVALID,
                       "rights from another cluster would pass to this cluster's %s: if those "
                       "names mean the same people in both, add --same-names",
                       buf_cstr(&list));
}

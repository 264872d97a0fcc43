/* api/authn/admins.c: keeps a cluster from losing its administrators, or from closing before it has one. */
#include "api/authn/authn.h"
#include "api/request/tokens.h"
#include "api/users/external.h"

struct err *authn_has_local_admin(struct cluster *c, bool *ret)
{
        AUTO_JSON json_t *users = NULL, *disabled = NULL;
        const char *name;
        json_t *user;
        TRY(users_all(c, USERS_USER, &users));
        TRY(users_all(c, USERS_DISABLED, &disabled));
        *ret = false;
        json_object_foreach (users, name, user)
                *ret = *ret || (users_is_admin(user) && json_object_get(disabled, name) == NULL);
        return NULL;
}

static bool gives_admin(const json_t *role)
{
        const json_t *rules = json_object_get(role, "clusters");
        for (size_t i = 0; i < json_array_size(rules); i++) {
                uint64_t bits;
                if (str_u64(json_str(json_object_get(json_array_get(rules, i), "perm")), &bits) &&
                    (bits & ACCESS_ADMIN) != 0)
                        return true;
        }
        return false;
}

/* Whether the issuer's people become administrators through a group. */
static struct err *has_admin_group(struct cluster *c, const struct issuer_list *all,
                                   const struct issuer *issuer, bool *ret)
{
        AUTO_JSON json_t *roles = NULL;
        const char *name;
        json_t *role, *group;
        size_t i;
        TRY(users_all(c, USERS_ROLE, &roles));
        *ret = issuer->admin_group.n > 0;
        json_object_foreach (roles, name, role)
                json_array_foreach (json_object_get(role, "groups"), i, group) {
                        struct str text = json_str(group);
                        bool own = str_starts(text, issuer->prefix) ||
                                   (issuer->is_default && !external_is_qualified(all, text));
                        *ret = *ret || (own && gives_admin(role));
                }
        return NULL;
}

struct err *authn_check_issuer_loss(struct api_req *r,
                                    bool (*leaves)(const void *arg, const struct issuer *issuer),
                                    const void *arg)
{
        AUTO_ISSUERS struct issuer_list all = { .n = 0 };
        struct cluster *c = r->node->cluster;
        bool remains, lost = false;
        if (!api__tokens_depend_on_accounts(r->api->tokens, r->snap))
                return NULL;
        TRY(authn_has_local_admin(c, &remains));
        TRY(external_issuers(c, &all));
        for (size_t i = 0; i < all.n && !remains && !lost; i++)
                if (leaves(arg, &all.items[i]))
                        TRY(has_admin_group(c, &all, &all.items[i], &lost));
        return lost ? err_new(ERR_FORBIDDEN, "this issuer may have the only administrators: first "
                                             "run `orlop user add NAME --admin`")
                    : NULL;
}

struct err *authn_check_first_user(struct api_req *r)
{
        const json_t *roles = json_get_nocase(r->env.doc, "roles");
        if (json_string_length(json_get_nocase(r->env.doc, "pass")) == 0)
                return api__check_first_account(r);
        for (size_t i = 0; i < json_array_size(roles); i++) {
                const json_t *role = json_array_get(roles, i);
                if (str_eq(json_str(json_is_object(role) ? json_get_nocase(role, "name") : role),
                           STR(USERS_ADMIN_ROLE)))
                        return NULL;
        }
        return api__check_first_account(r);
}

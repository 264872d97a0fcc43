/* api/buckets/new_name.c: see new_name.h. */
#include "api/buckets/new_name.h"

#include "api/request/access.h"
#include "api/users/credentials.h"
#include "api/users/s3_keys.h"

#define REMEDY ", or have an administrator use --force"

struct renaming {
        struct api_req *r;
        const struct bck *from, *to;
};

/* Takes the description (users/credentials.h). */
static struct err *check_bearer(const struct renaming *n, const char *kind, const char *name, json_t *description)
{
        struct auth_grant *g;
        char from[192], to[192];
        struct err *e = description != NULL ? credentials_grant(n->r->node->cluster, description, &g) : err_static(ERR_NO_MEMORY);

        json_decref(description);
        if (err_code(e) == ERR_UNAUTHORIZED) { /* it has no rights under either name */
                err_free(e);
                return NULL;
        }
        TRY(e);
        struct auth_decision d = auth_restriction_lost(g, n->r->snap->uuid, n->from, n->to);
        bck_text(n->from, from);
        bck_text(n->to, to);
        if (d.reason == AUTH_DENIED)
                e = err_new(ERR_CONFLICT, "%s %s has a Deny for %s that would not apply to %s (statement %u of %s): "
                                          "add the new name to that statement" REMEDY, kind, name, from, to, d.statement.number, d.source);
        if (d.reason == AUTH_NO_RIGHT)
                e = err_new(ERR_CONFLICT, "%s %s has fewer permissions on %s than on other buckets, and would gain them on %s: "
                                          "give the role the same rule for the new name" REMEDY, kind, name, from, to);
        auth_grant_unref(g);
        return e;
}

/* A user's roles restrict each other, and a role of a group has no user. So both are checked. */
static struct err *check_everybody(const struct renaming *n)
{
        AUTO_JSON json_t *roles = NULL, *users = NULL, *keys = NULL;
        struct cluster *c = n->r->node->cluster;
        const char *name;
        json_t *doc;

        TRY(users_all(c, USERS_ROLE, &roles));
        json_object_foreach(roles, name, doc)
                TRY(check_bearer(n, "role", name, json_pack("{s:s, s:[s]}", "sub", name, AUTH_CLAIM_ROLES, name)));
        TRY(users_all(c, USERS_USER, &users));
        json_object_foreach(users, name, doc)
                TRY(check_bearer(n, "user", name, credentials_of_key(str_of(name), NULL)));
        TRY(users_all(c, USERS_S3KEY, &keys));
        json_object_foreach(keys, name, doc) {
                const json_t *policy = json_object_get(doc, "policy");
                const char *user = json_string_value(json_object_get(doc, "user"));

                if (policy != NULL && user != NULL && !users_key_unusable(doc))
                        TRY(check_bearer(n, "a key of", user, credentials_of_key(str_of(user), policy)));
        }
        return NULL;
}

struct err *new_name_check(struct api_req *r, uint64_t bid, const struct bck *from, const struct bck *to)
{
        bool force;

        TRY(api_permit_new_name(r, bid, from, to));
        TRY(api_param_bool(r, "force", &force));
        if (force)
                return api_permit(r, NULL, ACCESS_ADMIN);
        return bck_eq(from, to) ? NULL : check_everybody(&(struct renaming){ r, from, to });
}

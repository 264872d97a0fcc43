/* api/s3/can_rule.c: see can_rule.h. */
#include "api/s3/can_rule.h"

#include "api/users/credentials.h"

/* For each kind of rule, a role that has it. */
struct roles {
        struct str admin;
        struct str of_bucket; /* any rule for the bucket */
        struct str allows_bucket, allows_others;
};

static bool has_rule(const struct auth_grant *g, const char *cluster, const struct bck *bucket)
{
        for (unsigned i = g->clusters; i < g->clusters + g->buckets; i++)
                if (strcmp(g->rules[i].cluster, cluster) == 0 && bck_eq(&g->rules[i].bck, bucket))
                        return true;
        return false;
}

static struct err *examine(struct api_req *r, struct str role, const struct bck *bucket,
                           uint64_t rights, struct roles *found)
{
        AUTO_JSON json_t *description =
                json_pack("{s:s, s:[s%]}", "sub", "-", AUTH_CLAIM_ROLES, role.p, role.n);
        const struct bck other = { .provider = bucket->provider }; /* no rule names it */
        const char *cluster = r->snap->uuid;
        struct auth_grant *g;

        if (description == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(credentials_grant(r->node->cluster, description, &g));
        if (g->admin)
                found->admin = role;
        if (auth_allows(g, cluster, &other, rights))
                found->allows_others = role;
        if (has_rule(g, cluster, bucket)) {
                found->of_bucket = role;
                if ((rights & ACCESS_CLUSTER) == 0 && auth_allows(g, cluster, bucket, rights))
                        found->allows_bucket = role;
        }
        auth_grant_unref(g);
        return NULL;
}

struct err *can_name_rule(struct api_req *r, const struct auth_grant *grant,
                          const struct bck *bucket, uint64_t rights, enum auth_reason reason,
                          struct str *ret)
{
        const struct auth_grant *g = grant != NULL && grant->whole != NULL ? grant->whole : grant;
        struct roles found = { 0 };
        char uri[192];

        *ret = STR_NONE;
        if (g == NULL || (reason != AUTH_GRANTED && reason != AUTH_NO_RIGHT))
                return NULL;
        for (unsigned i = 0; i < g->nroles; i++)
                TRY(examine(r, g->roles[i], bucket, rights, &found));
        bck_text(bucket, uri);
        if (reason == AUTH_NO_RIGHT) {
                if (found.of_bucket.n > 0 && found.allows_others.n > 0 &&
                    !auth_allows(g, r->snap->uuid, bucket, rights))
                        *ret = str_printf(r->arena,
                                          "the rule for %s in role " STR_FMT " overrides the rule "
                                          "for all other buckets in role " STR_FMT,
                                          uri, STR_ARG(found.of_bucket),
                                          STR_ARG(found.allows_others));
        } else if (found.admin.n > 0) {
                *ret = str_printf(r->arena, "role " STR_FMT " permits everything",
                                  STR_ARG(found.admin));
        } else if (found.allows_bucket.n > 0) {
                *ret = str_printf(r->arena, "the rule for %s in role " STR_FMT " permits it", uri,
                                  STR_ARG(found.allows_bucket));
        } else if (found.allows_others.n > 0) {
                *ret = str_printf(r->arena,
                                  "the rule for all other buckets in role " STR_FMT " permits it",
                                  STR_ARG(found.allows_others));
        }
        return NULL;
}

/* flow/accounts/rights.c: see rights.h. */
#include "flow/accounts/rights.h"

#include "cluster/encryption.h"
#include "cluster/replication.h"
#include "flow/accounts/denials.h"
#include "flow/accounts/member.h"
#include "flow/own/teams.h"

#define RESOURCE_ARN "arn:aws:s3:::"

struct walk {
        struct cluster *cluster;
        bool only_policies;
        bucket_rights_fn *fn;
        void *arg;
};

static struct err *visit_bucket(void *arg, struct str key, struct str body)
{
        const struct walk *w = arg;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(w->cluster);
        AUTO_JSON json_t *config = NULL, *policy = NULL;
        uint64_t bid;
        if ((w->only_policies && str_find_str(body, STR("\"policy\"")) < 0) ||
            !str_hex64(str_skip(key, strlen(BUCKET_CONFIG_DOC)), &bid))
                return NULL;
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        if (b == NULL)
                return NULL;
        TRY(json_parse(body, SIZE_MAX, &config));
        /* A bucket whose policy cannot be read admits nobody. */
        err_free(json_parse(member_text(config, "policy"), SIZE_MAX, &policy));
        return w->fn(w->arg,
                     &(struct bucket_rights){ b, config, policy, snapshot_is_replica(s, bid) });
}

struct err *flow__rights_each_bucket(struct cluster *c, bucket_rights_fn *fn, void *arg)
{
        return cluster_doc_each(c, STR(BUCKET_CONFIG_DOC), visit_bucket,
                                &(struct walk){ c, false, fn, arg });
}

struct err *flow__rights_each_policy(struct cluster *c, bucket_rights_fn *fn, void *arg)
{
        return cluster_doc_each(c, STR(BUCKET_CONFIG_DOC), visit_bucket,
                                &(struct walk){ c, true, fn, arg });
}

/* ---- homes ---- */

/* The offset of the variable for the user's name; resource.n if there is none. */
static size_t find_variable(struct str resource)
{
        size_t at = 0;
        while (at < resource.n &&
               !str_starts_nocase(str_skip(resource, at), STR("${aws:username")) &&
               !str_starts_nocase(str_skip(resource, at), STR("${aws:userid")))
                at++;
        return at;
}

static struct err *add_resources(json_t *list, json_t *homes)
{
        for (size_t i = 0; policy_item(list, i) != NULL; i++) {
                struct str home = json_str(policy_item(list, i));
                if (str_starts(home, STR(RESOURCE_ARN)))
                        home = str_skip(home, strlen(RESOURCE_ARN));
                if (find_variable(home) < home.n &&
                    json_object_setn(homes, home.p, home.n, json_true()) != 0)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

struct err *flow__rights_add_homes(const json_t *policy, json_t *homes)
{
        json_t *statements = json_object_get(policy, "Statement"), *one;
        for (size_t i = 0; (one = policy_item(statements, i)) != NULL; i++) {
                bool allows = str_eq(member_text(one, "Effect"), STR("Allow"));
                TRY(add_resources(json_object_get(one, allows ? "Resource" : "NotResource"),
                                  homes));
        }
        return NULL;
}

static struct err *visit_role(void *homes, struct str key, struct str body)
{
        AUTO_JSON json_t *role = NULL;
        (void)key;
        if (str_find_str(body, STR("${")) < 0)
                return NULL;
        TRY(json_parse(body, SIZE_MAX, &role));
        return flow__rights_add_homes(json_object_get(role, "policy"), homes);
}

struct err *flow__rights_add_role_homes(struct cluster *c, json_t *homes)
{
        return cluster_doc_each(c, STR(ROLE_DOC), visit_role, homes);
}

/* Cuts off the part of a pattern before its first wildcard or variable. */
static struct str cut_literal(struct str *pattern)
{
        struct str literal = { pattern->p, 0 };
        while (pattern->n > 0 && pattern->p[0] != '*' && pattern->p[0] != '?' &&
               !str_starts(*pattern, STR("${"))) {
                *pattern = str_skip(*pattern, 1);
                literal.n++;
        }
        return literal;
}

/* Cuts a match of the pattern off the path. A variable counts as a wildcard. */
static bool cut_match(struct str pattern, struct str *path)
{
        for (bool anywhere = false;;) {
                struct str literal = cut_literal(&pattern);
                ptrdiff_t at = str_starts(*path, literal) ? 0
                               : anywhere                 ? str_find_str(*path, literal)
                                                          : -1;
                if (at < 0)
                        return false;
                *path = str_skip(*path, (size_t)at + literal.n);
                if (pattern.n == 0)
                        return true;
                anywhere = pattern.p[0] != '?';
                if (!anywhere)
                        *path = str_skip(*path, 1);
                if (pattern.p[0] == '$')
                        (void)str_cut(&pattern, '}');
                else
                        pattern = str_skip(pattern, 1);
        }
}

bool flow__rights_next_user(struct str *home, struct str *path, struct str *ret)
{
        struct str before = { home->p, find_variable(*home) }, after = str_skip(*home, before.n);
        if (after.n == 0 || !cut_match(before, path) || path->n == 0)
                return false;
        (void)str_cut(&after, '}');
        struct str separator = cut_literal(&after);
        ptrdiff_t end = str_find_str(*path, separator.n > 0 ? separator : STR("/"));
        if (end < 0 && separator.n > 0)
                return false;
        *ret = (struct str){ path->p, end < 0 ? path->n : (size_t)end };
        *path = str_skip(*path, MAX(ret->n, (size_t)1));
        /* The last wildcard before the name can match more. */
        while (before.n > 0 && before.p[before.n - 1] != '*')
                before.n--;
        *home = str_skip(*home, before.n > 0 ? before.n - 1 : home->n);
        return true;
}

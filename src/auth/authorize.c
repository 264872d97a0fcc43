/* auth/authorize.c: see authorize.h. */
#include "auth/authorize.h"

static const struct auth_grant *whole_of(const struct auth_grant *g)
{
        return g != NULL && g->whole != NULL ? g->whole : g;
}

/* What one or several policies say. */
struct opinion {
        enum s3_verdict verdict;
        const char *source;
        struct s3_statement_id statement;
};

/* Adds what this policy says. allows: whether its Allow statements count. */
static void consult(struct opinion *o, const struct s3_policy *p, const char *source, const struct s3_ask *ask, bool allows)
{
        struct s3_statement_id by;
        if (p == NULL || ask->action.n == 0 || o->verdict == S3_VERDICT_DENY)
                return;
        enum s3_verdict v = s3_policy_judge(p, ask, &by);
        if (v == S3_VERDICT_DENY || (v == S3_VERDICT_ALLOW && allows && o->verdict == S3_VERDICT_NONE))
                *o = (struct opinion){ v, source, by };
}

static struct auth_decision because(enum auth_reason reason, const struct opinion *o)
{
        return o != NULL ? (struct auth_decision){ reason, o->source, o->statement } : (struct auth_decision){ .reason = reason };
}

/* What the principal may do without the bucket's policy and ACLs. */
static struct auth_decision own_right(const struct auth_principal *who, const struct auth_action *action,
                                      const struct auth_resource *what, const struct opinion *identity)
{
        const struct auth_grant *g = whole_of(who->grant);
        if (g != NULL && auth_allows(g, what->cluster, what->bucket, action->rights))
                return because(AUTH_GRANTED, NULL);
        if (identity->verdict == S3_VERDICT_ALLOW)
                return because(AUTH_ALLOWED, identity);
        /* The name in a redirect is no access key, and owns nothing. */
        bool key = g == NULL && who->name.p != NULL && who->vouched == 0;
        return because(key && (what->owner.n == 0 || str_eq(what->owner, who->name)) ? AUTH_OWNER : AUTH_NO_RIGHT, NULL);
}

static bool acl_allows(const struct auth_principal *who, const struct auth_action *action, const struct auth_resource *what)
{
        return action->op != S3_OP_NONE &&
               (s3_acl_allows(what->acl, action->op, who->name.p != NULL) || s3_grants_allow(what->grants, who->name, action->op));
}

static const json_t *claims_of(const struct auth_grant *g)
{
        return g != NULL && g->external != NULL ? json_object_get(g->external, AUTH_CLAIM_JWT)
                                                : NULL;
}

/* A bucket policy cannot keep the bucket's owner or an administrator from replacing it. */
static bool repairs_policy(const struct auth_principal *who, enum s3_op op,
                           const struct auth_resource *what, enum auth_reason own)
{
        const struct auth_grant *g = whole_of(who->grant);
        if (!auth_is_yes(own) ||
            (op != S3_OP_GET_POLICY && op != S3_OP_PUT_POLICY && op != S3_OP_DELETE_POLICY))
                return false;
        return g == NULL || str_eq(what->owner, who->name) ||
               auth_allows(g, what->cluster, NULL, ACCESS_ADMIN);
}

struct auth_decision authorize(const struct auth_principal *who, const struct auth_action *action,
                               const struct auth_resource *what, const struct auth_context *context)
{
        if ((action->rights & what->closed) != 0)
                return because(AUTH_CLOSED, NULL);
        if (who->vouched == ACCESS_ALL)
                return because(AUTH_VOUCHED, NULL);

        const struct auth_grant *g = whole_of(who->grant);
        const struct s3_policy *narrowing = who->grant != NULL ? who->grant->limit : NULL;
        const struct s3_ask ask = { .user = who->name,
                                    .action = str_of(action->name),
                                    .bucket = what->bucket != NULL ? str_of(what->bucket->name)
                                                                   : STR("*"),
                                    .key = what->key,
                                    .some_object = what->prefix,
                                    .now_ns = context->now_ns,
                                    .value = context->value,
                                    .arg = context->arg,
                                    .roles = g != NULL ? g->roles : NULL,
                                    .nroles = g != NULL ? g->nroles : 0,
                                    .claims = claims_of(who->grant),
                                    .unknown = context->unknown,
                                    .assumed = g != NULL ? g->assumed : STR_NONE };
        struct opinion limit = { .source = NULL }, identity = limit, bucket = limit;
        bool allows = !action->deny_only && !what->shadowed;
        consult(&limit, narrowing, "the key or session", &ask, allows);
        for (unsigned i = 0; g != NULL && i < g->npolicies; i++)
                consult(&identity, g->policies[i].policy, g->policies[i].source, &ask, allows);
        consult(&bucket, what->policy, "the bucket", &ask, !action->deny_only);
        if (limit.verdict == S3_VERDICT_DENY || identity.verdict == S3_VERDICT_DENY)
                return because(AUTH_DENIED, limit.verdict == S3_VERDICT_DENY ? &limit : &identity);

        struct auth_decision own = own_right(who, action, what, &identity);
        if (bucket.verdict == S3_VERDICT_DENY && !repairs_policy(who, action->op, what, own.reason))
                return because(AUTH_BANNED, &bucket);
        if ((action->rights & ~who->vouched) == 0)
                return because(AUTH_VOUCHED, NULL);
        /* Clients need the cluster map whatever their key is narrowed to. */
        if (narrowing != NULL && limit.verdict != S3_VERDICT_ALLOW && action->rights != ACCESS_SHOW_CLUSTER)
                return because(AUTH_NARROWED, NULL);
        if (auth_is_yes(own.reason) || what->restricted)
                return own;
        if (bucket.verdict == S3_VERDICT_ALLOW)
                return because(AUTH_INVITED, &bucket);
        return because(acl_allows(who, action, what) ? AUTH_INVITED : what->initiator ? AUTH_OWNER : AUTH_NO_RIGHT, NULL);
}

const char *auth_reason_text(enum auth_reason r)
{
        static const char *const texts[] = {
                [AUTH_VOUCHED] = "no credentials are required",
                [AUTH_GRANTED] = "a role permits it",
                [AUTH_ALLOWED] = "a policy of the user permits it",
                [AUTH_OWNER] = "the key owns the bucket",
                [AUTH_INVITED] = "the bucket's policy or access control list permits it",
                [AUTH_NO_RIGHT] = "nothing permits it",
                [AUTH_BANNED] = "the bucket's policy forbids it",
                [AUTH_DENIED] = "a policy of the user forbids it",
                [AUTH_NARROWED] = "the policy of the key or session does not permit it",
                [AUTH_CLOSED] = "the bucket permits it to nobody (its property access)",
        };
        return texts[r];
}

struct auth_decision auth_restriction_lost(const struct auth_grant *grant, const char *cluster, const struct bck *from, const struct bck *to)
{
        const struct auth_grant *g = whole_of(grant);
        struct str user = str_of(g->user), before = str_of(from->name), after = str_of(to->name);
        struct auth_decision d = { AUTH_DENIED, "the key or session", { .number = s3_policy_deny_lost(grant->limit, user, before, after) } };
        for (unsigned i = 0; d.statement.number == 0 && i < g->npolicies; i++) {
                d.source = g->policies[i].source;
                d.statement.number = s3_policy_deny_lost(g->policies[i].policy, user, before, after);
        }
        if (d.statement.number != 0)
                return d;
        const struct bck other = { .provider = from->provider }; /* no rule names it */
        for (uint64_t right = 1; right <= ACCESS_SET_ACL; right <<= 1)
                if (auth_allows(g, cluster, &other, right) && !auth_allows(g, cluster, from, right) && auth_allows(g, cluster, to, right))
                        return because(AUTH_NO_RIGHT, NULL);
        return because(AUTH_GRANTED, NULL);
}

bool auth_concerns(const struct auth_grant *grant, const char *cluster, const struct bck *bucket)
{
        const struct auth_grant *g = whole_of(grant);
        const struct s3_ask ask = { .user = str_of(g->user),
                                    .bucket = str_of(bucket->name),
                                    .claims = claims_of(grant) };
        bool some = false;
        for (uint64_t right = 1; right <= ACCESS_SET_ACL && !some; right <<= 1)
                some = auth_allows(g, cluster, bucket, right);
        for (unsigned i = 0; i < g->npolicies && !some; i++)
                some = s3_policy_concerns(g->policies[i].policy, &ask);
        return some && (grant->limit == NULL || s3_policy_concerns(grant->limit, &ask));
}

bool auth_has_policies(const struct auth_grant *g)
{
        return g != NULL && (g->limit != NULL || g->npolicies > 0);
}

bool auth_policies_read(const struct auth_grant *g, uint64_t keys)
{
        const struct auth_grant *whole = whole_of(g);
        for (unsigned i = 0; whole != NULL && i < whole->npolicies; i++)
                if (s3_policy_reads(whole->policies[i].policy, keys))
                        return true;
        return g != NULL && s3_policy_reads(g->limit, keys);
}

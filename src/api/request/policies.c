/* api/request/policies.c: see policies.h. */
#include "api/request/policies.h"

#include <stdlib.h>

#include "api/request/effects.h"
#include "api/request/loop.h"
#include "cluster/buckets.h"
#include "cluster/parsed.h"
#include "flow/cloud/tags.h"
#include "flow/object/version_id.h"
#include "meta/hub.h"
#include "os/clock.h"
#include "os/date.h"
#include "s3/policy_aliases.h"

#define RULES "s3b/" /* api/s3/rules.h: the document, by the bucket's id */

/* ---- one bucket ---- */

/* Read once for a request, which may name a bucket many times. */
struct policies_read {
        struct policies_read *next;
        uint64_t bid;
        struct bucket_guards guards;
        const struct s3_policy *policy; /* null: none */
};

static struct err *parse_guards(struct arena *a, struct str body, struct str bucket, const void **ret)
{
        AUTO_JSON json_t *doc = NULL;
        struct s3_fault unused;
        struct bucket_guards *g = arena_new(a, struct bucket_guards);
        if (g == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(json_parse(body, SIZE_MAX, &doc));
        struct str owner = json_str(json_object_get(doc, "owner")), policy = json_str(json_object_get(doc, "policy")),
                   grants = json_str(json_object_get(doc, "grants"));
        *g = (struct bucket_guards){ .owner = str_arena(a, owner), .policy = str_arena(a, policy), .acl.grants = str_arena(a, grants),
                                     .blocks = (unsigned)json_integer_value(json_object_get(doc, "blocks")), .parsed_for = bucket };
        if (g->owner.n != owner.n || g->policy.n != policy.n || g->acl.grants.n != grants.n)
                return err_static(ERR_NO_MEMORY);
        if (!s3_acl_parse(json_str(json_object_get(doc, "acl")), &g->acl.canned))
                g->acl.canned = S3_ACL_PRIVATE;
        if (s3_ownership_parse(json_str(json_object_get(doc, "ownership")), &g->ownership, &unused) != S3_OK)
                g->ownership = S3_OWNERSHIP_ENFORCED;
        if (policy.n > 0 && s3_policy_parse_stored(a, g->policy, bucket, &g->parsed, &unused) != S3_OK)
                g->parsed = NULL; /* find_guards() reports why */
        *ret = g;
        return NULL;
}

static struct err *read_guards(struct api_req *r, const struct policies_question *q, struct bucket_guards *ret)
{
        struct str key = str_printf(r->arena, RULES "%016lx", (unsigned long)q->bid);
        const void *parsed;
        if (key.p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_doc_parsed(r->node->cluster, key, parse_guards, str_of(q->bck->name), r->arena, &parsed));
        *ret = parsed != NULL ? *(const struct bucket_guards *)parsed : (struct bucket_guards){ .acl.canned = S3_ACL_PRIVATE };
        return NULL;
}

struct err *policies_of_bucket(struct api_req *r, const struct bucket *b, const struct s3_policy **ret)
{
        struct bucket_guards guards = { .parsed = NULL };
        if (snapshot_may_have_policy(r->snap, b->bid))
                TRY(read_guards(r, &(struct policies_question){ .bck = &b->bck, .bid = b->bid }, &guards));
        *ret = guards.parsed;
        return NULL;
}

/* Whether nothing that a bucket without a policy says can change the answer. */
static bool has_right(const struct api_req *r, const struct policies_question *q)
{
        return (q->action.rights & ~q->who.vouched) == 0 ||
               (q->who.grant != NULL && auth_allows(q->who.grant, r->snap->uuid, q->bck, q->action.rights));
}

static struct err *find_guards(struct api_req *r, const struct policies_question *q, const struct policies_read **ret)
{
        static const struct policies_read none = { .guards.acl.canned = S3_ACL_PRIVATE };
        struct s3_fault fault;
        char text[192];
        *ret = &none;
        if (q->bid == 0 || q->who.vouched == ACCESS_ALL)
                return NULL;
        if (q->guards == NULL && !snapshot_may_have_policy(r->snap, q->bid) && has_right(r, q))
                return NULL;
        for (*ret = r->policies; *ret != NULL; *ret = (*ret)->next)
                if ((*ret)->bid == q->bid)
                        return NULL;
        struct policies_read *p = arena_new(r->arena, struct policies_read);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (q->guards != NULL)
                p->guards = *q->guards;
        else
                TRY(read_guards(r, q, &p->guards));
        if (p->guards.policy.n > 0 && str_eq(p->guards.parsed_for, str_of(q->bck->name)))
                p->policy = p->guards.parsed;
        if (p->guards.policy.n > 0 && p->policy == NULL &&
            s3_policy_parse_stored(r->arena, p->guards.policy, str_of(q->bck->name), &p->policy, &fault) != S3_OK)
                return err_new(ERR_CORRUPT, "the policy of bucket %s cannot be read: %s", bck_text(q->bck, text), fault.text);
        p->bid = q->bid;
        p->next = r->policies;
        *ret = r->policies = p;
        return NULL;
}

struct s3_acl_list policies_acl_in_force(enum s3_ownership ownership, unsigned blocks, struct s3_acl_list l)
{
        bool ignored = ownership == S3_OWNERSHIP_ENFORCED ||
                       ((blocks & S3_IGNORE_ACLS) != 0 && (s3_acl_is_public(l.canned) || s3_grants_public(l.grants)));
        return ignored ? (struct s3_acl_list){ .canned = S3_ACL_PRIVATE } : l;
}

struct err *policies_ask_for(struct api_req *r, const struct policies_question *q, uint64_t keys,
                             bool *ret)
{
        const struct policies_read *read;
        TRY(find_guards(r, q, &read));
        *ret = s3_policy_reads(read->policy, keys) || auth_policies_read(q->who.grant, keys);
        return NULL;
}

bool policies_read_token(const struct api_req *r)
{
        for (const struct policies_read *p = r->policies; p != NULL; p = p->next)
                if (s3_policy_names_roles(p->policy) ||
                    s3_policy_reads(p->policy, S3_C_BIT(PRINCIPAL_ARN) | S3_C_BIT(JWT)))
                        return true;
        return false;
}

/* ---- one object ---- */

/* Operations for which the object's ACL counts, and not the bucket's. */
static bool goes_by_object(enum s3_op op)
{
        return op == S3_OP_GET_OBJECT || op == S3_OP_HEAD_OBJECT || op == S3_OP_GET_ATTRIBUTES || op == S3_OP_GET_OBJECT_ACL ||
               op == S3_OP_PUT_OBJECT_ACL;
}

/* The metadata of the object or version; *ret_found false: there is none. */
static struct err *find_custom(struct api_req *r, const struct policies_question *q, struct str *ret, bool *ret_found)
{
        const struct bucket *b = snapshot_bucket(r->snap, q->bck);
        struct obj_meta m;
        struct err *e = b != NULL ? object_stored_name_check(q->key) : err_static(ERR_NOT_FOUND);
        *ret = STR_NONE;
        *ret_found = false;
        if (e != NULL) { /* refused later, with a better message */
                err_free(e);
                return NULL;
        }
        e = flow_head_named(r->node, b, q->key, q->version, r->arena, &m);
        if (e != NULL && err_code(e) != ERR_NOT_FOUND)
                return e;
        *ret_found = e == NULL;
        if (e == NULL)
                *ret = m.custom;
        err_free(e);
        return NULL;
}

/* The tags of the object with this metadata, which behind backend_bck are those of the cloud's object. */
static struct err *find_tags(struct api_req *r, const struct policies_question *q, struct str custom, struct str *ret)
{
        const struct bucket *b = snapshot_bucket(r->snap, q->bck);
        AUTO_ERR struct err *invalid = object_stored_name_check(q->key);
        const struct bucket *behind = b != NULL ? snapshot_bucket(r->snap, &b->props.backend_bck) : NULL;
        if (b == NULL || invalid != NULL)
                return NULL;
        struct err *e = flow_tags_of(r->node, behind != NULL ? behind : b, q->key, custom, r->arena, ret);
        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_NOT_IMPLEMENTED)
                return e;
        err_free(e);
        return NULL;
}

/* ---- the decision ---- */

struct asking {
        const struct policies_question *q;
        const struct api_req *r;
        uint64_t described; /* keys that effects.h answers */
        struct str tags; /* of the object */
};

static bool value(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret)
{
        const struct asking *a = arg;
        if (c == S3_C_EXISTING_TAG)
                return s3_tag_value(a->r->arena, a->tags, tag, i, ret);
        if ((a->described >> c & 1) != 0)
                return effects_value(a->r, c, tag, i, ret);
        if (c == S3_C_VERSION_ID && a->q->version.p != NULL) {
                *ret = a->q->version;
                return i == 0;
        }
        return a->q->value != NULL && a->q->value(a->q->arg, c, tag, i, ret);
}

/* Completes the description of the request, as far as a policy reads it. */
static struct err *describe(struct api_req *r, struct asking *a, struct auth_context *context)
{
        const struct policies_question *q = a->q;
        struct effect_keys keys = effects_keys(r, q->action.name);
        bool needed = false;
        if (keys.unread != 0)
                TRY(policies_ask_for(r, q, keys.unread, &needed));
        if (needed) {
                TRY(effects_read_source(r));
                keys = effects_keys(r, q->action.name);
        }
        a->described = keys.known;
        context->unknown = keys.unknown;
        if (q->prefix && str_ends(str_of(q->action.name), STR("Version")))
                context->unknown |= S3_C_BIT(VERSION_ID);
        return NULL;
}

static bool is_shadowed(const struct snapshot *s, const struct bck *b)
{
        const struct bucket *meant = snapshot_bucket_s3_named(s, str_of(b->name));
        return meant != NULL ? !bck_eq(&meant->bck, b) : b->provider != PROVIDER_AIS || b->ns_name[0] != '\0' || b->ns_uuid[0] != '\0';
}

/* A hub accepts a repository's name in any case, and with any revision. Users'
 * policies mean the cluster's own bucket of the same name, if there is one. */
static bool has_aliases(const struct snapshot *s, const struct bck *b, const struct s3_policy *own)
{
        if (b == NULL || !bck_is_hub(b))
                return false;
        const struct bucket *meant = snapshot_bucket_s3_named(s, str_of(b->name));
        return own != NULL || meant == NULL || meant->bck.provider != PROVIDER_AIS;
}

static bool has_cloud_objects(const struct snapshot *s, const struct bck *bck)
{
        const struct bucket *b = snapshot_bucket(s, bck);
        return bck_is_remote(bck) || (b != NULL && b->props.backend_bck.name[0] != '\0');
}

static void set_acl(struct auth_resource *what, const struct bucket_guards *g, struct s3_acl_list l)
{
        l = policies_acl_in_force(g->ownership, g->blocks, l);
        what->acl = l.canned;
        what->grants = l.grants;
}

struct err *policies_decide(struct api_req *r, const struct policies_question *q, struct auth_decision *ret, bool *ret_absent)
{
        const struct policies_read *read;
        TRY(find_guards(r, q, &read));
        const struct bucket_guards *g = &read->guards;
        bool own_policies = auth_has_policies(q->who.grant), any_policy = own_policies || read->policy != NULL;
        struct auth_resource what = {
                .cluster = r->snap->uuid, .bucket = q->bck, .key = q->key, .prefix = q->prefix, .closed = q->closed,
                .shadowed = own_policies && q->bck != NULL && is_shadowed(r->snap, q->bck),
                .owner = g->owner, .initiator = q->initiator, .policy = read->policy, .acl = S3_ACL_PRIVATE,
                .restricted = read->policy != NULL && (g->blocks & S3_RESTRICT_POLICY) != 0 && s3_policy_is_public(read->policy),
        };
        struct asking a = { .q = q, .r = r };
        struct auth_context context = { .now_ns = any_policy ? date_now_ns() : 0,
                                        .value = value,
                                        .arg = &a };
        if (any_policy)
                TRY(describe(r, &a, &context));
        if (any_policy && has_aliases(r->snap, q->bck, read->policy))
                context.unknown |= S3_UNKNOWN_ALIASES;
        bool one = q->key.p != NULL && !q->prefix && q->who.vouched != ACCESS_ALL, by_object = goes_by_object(q->action.op), found;
        bool tags = one && any_policy &&
                    (s3_policy_asks(read->policy, S3_C_EXISTING_TAG) ||
                     auth_policies_read(q->who.grant, S3_C_BIT(EXISTING_TAG)));
        if (ret_absent != NULL)
                *ret_absent = false;
        if (!by_object)
                set_acl(&what, g, g->acl);
        *ret = authorize(&q->who, &q->action, &what, &context);
        /* Objects of clouds have no ACLs here, and a stranger's request must not reach the cloud. */
        bool acl = one && by_object && !auth_is_yes(ret->reason) && ret->reason != AUTH_CLOSED && !has_cloud_objects(r->snap, q->bck);
        if (!tags && !acl)
                return NULL;
        struct str custom;
        TRY(api__needs_worker());
        TRY(find_custom(r, q, &custom, &found));
        if (tags)
                TRY(find_tags(r, q, custom, &a.tags));
        if (by_object)
                set_acl(&what, g, s3_acl_of_text(store_custom_get(custom, STR(S3_PAIR_ACL))));
        *ret = authorize(&q->who, &q->action, &what, &context);
        if (ret_absent != NULL)
                *ret_absent = by_object && !found && !auth_is_yes(ret->reason) && !has_cloud_objects(r->snap, q->bck);
        return NULL;
}

/* ---- new policies ---- */

struct err *policies_check_identity(struct api_req *r, const json_t *policy)
{
        AUTO_FREE char *text = json_dumps(policy, JSON_COMPACT | JSON_ENCODE_ANY);
        const struct s3_policy *p;
        struct s3_fault fault = { .code = S3_OK };
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        if (s3_policy_parse_identity(r->arena, str_of(text), &p, &fault) != S3_OK || s3_policy_check(p, STR_NONE, &fault) != S3_OK)
                return err_new(ERR_INVALID, "invalid policy: %s", fault.text);
        return NULL;
}

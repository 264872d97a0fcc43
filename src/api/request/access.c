/* api/request/access.c: the native API's rights as actions of policies, and the errors for a refusal. */
#include "api/request/access.h"

#include "api/request/author.h"
#include "api/request/effects.h"
#include "api/request/relay.h"
#include "api/users/people.h"
#include "flow/crypt/data_key.h"
#include "flow/object/retention.h"
#include "flow/object/versions.h"
#include "os/clock.h"
#include "os/date.h"

/* A native right requires all of its rows. Rights without a row come from roles only. */
static const struct row {
        uint64_t rights;
        const char *action;
        enum s3_op op;
        bool of_object, deny_only;
} table[] = {
        { ACCESS_GET | ACCESS_HEAD_OBJ | ACCESS_MOVE_OBJ, "s3:GetObject", S3_OP_GET_OBJECT, true, false },
        { ACCESS_PUT | ACCESS_APPEND | ACCESS_MOVE_OBJ, "s3:PutObject", S3_OP_PUT_OBJECT, true, false },
        { ACCESS_DELETE_OBJ | ACCESS_MOVE_OBJ | ACCESS_DESTROY, "s3:DeleteObject", S3_OP_DELETE_OBJECT, true, false },
        { ACCESS_LIST | ACCESS_HEAD_BCK, "s3:ListBucket", S3_OP_LIST_OBJECTS, false, false },
        { ACCESS_DESTROY, "s3:DeleteBucket", S3_OP_NONE, false, false },
        { ACCESS_CREATE, "s3:CreateBucket", S3_OP_NONE, false, false },
        { ACCESS_LIST_BUCKETS, "s3:ListAllMyBuckets", S3_OP_NONE, false, false },
        { ACCESS_PROMOTE | ACCESS_UPDATE_OBJ, "s3:PutObject", S3_OP_NONE, true, true },
        { ACCESS_MOVE_BCK, "s3:GetObject", S3_OP_NONE, true, true },
        { ACCESS_MOVE_BCK, "s3:DeleteObject", S3_OP_NONE, true, true },
        { ACCESS_MOVE_BCK, "s3:DeleteBucket", S3_OP_NONE, false, true },
        { ACCESS_PATCH, "s3:PutBucketVersioning", S3_OP_NONE, false, true },
        { ACCESS_SET_ACL, "s3:PutBucketAcl", S3_OP_NONE, false, true },
};

/* The target of a redirect decides again. It knows the user's name and not their roles, because
 * clients send their token only to their endpoint. A request that it would deny is relayed. */
static struct err *ask(struct api_req *r, struct policies_question q, struct auth_decision *ret)
{
        struct auth_decision at_target;
        TRY(policies_decide(r, &q, ret, NULL));
        if (auth_is_denied(ret->reason) || q.who.grant == NULL || !policies_read_token(r))
                return NULL;
        q.who.grant = NULL;
        q.who.vouched = q.action.rights;
        TRY(policies_decide(r, &q, &at_target, NULL));
        if (auth_is_denied(at_target.reason))
                api__relay_with_token(r);
        return NULL;
}

static struct err *decide_row(struct api_req *r, struct policies_question q, uint64_t right, const struct row *row,
                              struct auth_decision *ret)
{
        bool of_service = right == ACCESS_LIST_BUCKETS;
        q.action = (struct auth_action){ .rights = right };
        if (row != NULL && (q.bck != NULL || of_service))
                q.action = (struct auth_action){ right, row->action, row->op, row->deny_only };
        /* A longer name is that of no object, and is refused later. */
        if (q.action.name == NULL || !row->of_object || q.key.n == 0 || q.key.n > S3_KEY_MAX) {
                q.key = STR_NONE;
                q.prefix = q.action.name != NULL && row->of_object;
        }
        return ask(r, q, ret);
}

/* Deleting a bucket deletes all versions in it. */
static struct err *decide_versions(struct api_req *r, struct policies_question q,
                                   const struct bucket *b, struct auth_decision *ret)
{
        static const struct row row = { ACCESS_DESTROY, "s3:DeleteObjectVersion", S3_OP_NONE, true,
                                        false };
        if (b == NULL || bucket_versions(&b->props) == VERSIONS_OFF)
                return NULL;
        return decide_row(r, q, ACCESS_DESTROY, &row, ret);
}

struct err *api_decide_rights(struct api_req *r, struct policies_question q, uint64_t bits, struct auth_decision *ret)
{
        *ret = (struct auth_decision){ .reason = AUTH_NO_RIGHT };
        for (; bits != 0; bits &= bits - 1) {
                uint64_t right = bits & -bits;
                bool named = false;
                for (size_t i = 0; i < ARRAY_LEN(table); i++) {
                        if ((table[i].rights & right) == 0)
                                continue;
                        named = true;
                        TRY(decide_row(r, q, right, &table[i], ret));
                        if (!auth_is_yes(ret->reason))
                                return NULL;
                }
                if (!named)
                        TRY(decide_row(r, q, right, NULL, ret));
                if (right == ACCESS_DESTROY && q.bck != NULL)
                        TRY(decide_versions(r, q, snapshot_bucket(r->snap, q.bck), ret));
                if (!auth_is_yes(ret->reason))
                        return NULL;
        }
        return NULL;
}

/* ---- the request's own questions ---- */

struct asking {
        const struct api_req *r;
        struct str prefix; /* of a listing */
        const struct bucket *bucket;
        bool writes;
        const char *denied; /* the side effect that refused the request, or null */
};

/* What else conditions ask for, a native request does not have. */
struct str api_condition_value(const struct api_req *r, enum s3_condition c)
{
        switch ((int)c) {
        case S3_C_SOURCE_IP:
                return api__asker_address(r);
        case S3_C_SECURE_TRANSPORT:
                if (r->internal || r->by_gateway) /* request/ask.c */
                        return http_req_header(r->rq, STR("Orlop-Secure"));
                return r->rq->secure ? STR("true") : STR("false");
        case S3_C_USER_AGENT:
                return http_req_header(r->rq, STR("User-Agent"));
        case S3_C_REFERER:
                return http_req_header(r->rq, STR("Referer"));
        default:
                return STR_NONE;
        }
}

struct str api_encryption_value(const struct api_req *r, const struct bucket *b,
                                enum s3_condition c)
{
        if (b == NULL || (EFFECT_SSE_KEYS >> c & 1) == 0)
                return STR_NONE;
        const struct encryption by = flow_bucket_encryption(r->node, b);
        return effects_encryption(r->arena, c, &by);
}

/* A part or a piece is no object yet. */
static bool creates_object(const struct api_req *r)
{
        if (r->of_object && r->rq->method == HTTP_PUT)
                return api_param(r, "uploadId").p == NULL &&
                       !str_eq(api_param(r, "append_type"), STR("append"));
        return r->rq->method == HTTP_PATCH || (!str_eq(r->env.action, STR("mpt-upload")) &&
                                               !str_eq(r->env.action, STR("mpt-abort")));
}

static bool value(void *arg, enum s3_condition c, struct str tag, unsigned i, struct str *ret)
{
        const struct asking *a = arg;
        (void)tag;
        if (a->writes && c == S3_C_CREATES_OBJECT)
                *ret = creates_object(a->r) ? STR("true") : STR("false");
        else if (a->writes && (EFFECT_SSE_KEYS >> c & 1) != 0)
                *ret = api_encryption_value(a->r, a->bucket, c);
        else
                *ret = c == S3_C_PREFIX ? a->prefix : api_condition_value(a->r, c);
        return i == 0 && ret->p != NULL;
}

static struct policies_question question(struct api_req *r, struct asking *a, const struct bck *b, struct str object)
{
        const struct api_front *front = api_front_of(r, b);
        if (front != NULL)
                b = &front->name;
        const struct bucket *bucket = b != NULL && r->may != ACCESS_ALL ? snapshot_bucket(r->snap, b) : NULL;
        a->bucket = bucket;
        /* The name in a redirect counts only while the redirect does. */
        struct str name = r->grant != NULL || r->may != 0 ? api__asker(r) : STR_NONE;
        return (struct policies_question){ .who = { name.n > 0 ? name : STR_NONE, r->grant, r->may }, .bck = b,
                                           .bid = bucket != NULL ? bucket->bid : 0, .key = object, .value = value, .arg = a };
}

static uint64_t with_system(const struct bck *b, uint64_t bits)
{
        return b != NULL && bck_is_system(b) ? bits | ACCESS_ADMIN : bits;
}

/* want: the rights or the action, to which the reason is added. */
static struct err *refuse(struct api_req *r, const struct policies_question *q, struct buf *want, enum auth_reason why)
{
        const struct asking *a = q->arg;
        struct str name = q->key.n > 0 ? q->key : a->prefix;
        char text[192];
        r->why_not = auth_reason_text(why);
        stat_add(&r->node->stats, STAT_ACL_DENIED_N, 1);
        if (why != AUTH_NO_RIGHT)
                buf_printf(want, " (%s)", r->why_not);
        name = q->bck != NULL && name.n > 0 && name.n <= S3_KEY_MAX ? name : STR("");
        return err_new(ERR_FORBIDDEN, "user \"%s\" has no permission for %s%s" STR_FMT "%s: %s",
                       r->grant != NULL
                               ? people_name(r->node->cluster, r->arena, str_of(r->grant->user))
                               : "",
                       q->bck != NULL ? bck_text(q->bck, text) : "the cluster",
                       name.n > 0 ? "/" : "", STR_ARG(name),
                       name.n > 0 && (q->prefix || q->key.n == 0) ? "*" : "", buf_cstr(want));
}

static struct err *note_permitted(struct api_req *r, const struct policies_question *q, uint64_t bits)
{
        const struct asking *a = q->arg;
        const struct bck none = { .name = "" }, *bck = q->bck != NULL ? q->bck : &none;
        struct api_permitted *p = r->permitted;
        if (r->grant == NULL || r->of_object || r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD)
                return NULL;
        while (p != NULL && (p->bits != bits || !bck_eq(&p->bck, bck)))
                p = p->next;
        if (p == NULL) {
                if ((p = arena_new(r->arena, struct api_permitted)) == NULL)
                        return err_static(ERR_NO_MEMORY);
                *p = (struct api_permitted){ .next = r->permitted, .bck = *bck, .bits = bits };
                r->permitted = p;
        }
        if (p->n == PERMITTED_NAMES_MAX)
                return NULL;
        p->names[p->n].key = q->key.n > 0 ? str_arena(r->arena, q->key) : STR_NONE;
        p->names[p->n].list_prefix = a->prefix.p != NULL ? str_arena(r->arena, a->prefix) : STR_NONE;
        p->names[p->n++].is_prefix = q->prefix;
        return NULL;
}

/* Records for the audit log what these rights do to objects. */
static void note_effects(struct api_req *r, const struct policies_question *q, uint64_t bits,
                         bool allowed)
{
        for (size_t i = 0; r->api->audit != NULL && i < ARRAY_LEN(table); i++)
                if ((table[i].rights & bits) != 0 && table[i].of_object &&
                    (bits != ACCESS_MOVE_OBJ || table[i].op == S3_OP_PUT_OBJECT))
                        effects_note(r, &(struct effect){ table[i].action, q->bck, q->key, STR_NONE,
                                                          q->prefix, allowed });
}

/* What the request's message does beyond these rights, or null. Only a Deny refuses it. */
static const struct row *side_effect(const struct api_req *r, uint64_t bits)
{
        static const struct {
                const char *message, *member; /* member: only if the message's value has it */
                struct row row;
        } all[] = {
                { "mpt-abort",
                  NULL,
                  { ACCESS_PUT, "s3:AbortMultipartUpload", S3_OP_NONE, true, true } },
                { "create-bck",
                  "access",
                  { ACCESS_CREATE, "s3:PutBucketAcl", S3_OP_NONE, false, true } },
                { "copy-bck", NULL, { ACCESS_GET, "s3:GetObjectTagging", S3_OP_NONE, true, true } },
                { "copy-listrange",
                  NULL,
                  { ACCESS_GET, "s3:GetObjectTagging", S3_OP_NONE, true, true } },
        };
        for (size_t i = 0; r->env.action.n > 0 && i < ARRAY_LEN(all); i++)
                if ((all[i].row.rights & bits) != 0 &&
                    str_eq(r->env.action, str_of(all[i].message)) &&
                    (all[i].member == NULL || json_get_nocase(r->env.value, all[i].member) != NULL))
                        return &all[i].row;
        return NULL;
}

static struct err *decide(struct api_req *r, struct policies_question q, uint64_t bits,
                          struct auth_decision *ret)
{
        struct asking *a = q.arg;
        a->writes = (bits & (ACCESS_PUT | ACCESS_APPEND | ACCESS_MOVE_OBJ | ACCESS_PROMOTE)) != 0;
        TRY(api_decide_rights(r, q, bits, ret));
        const struct row *more = side_effect(r, bits);
        struct auth_decision d;
        if (more == NULL || !auth_is_yes(ret->reason))
                return NULL;
        TRY(decide_row(r, q, more->rights, more, &d));
        if (auth_is_denied(d.reason)) {
                a->denied = more->action;
                *ret = d;
        }
        return NULL;
}

static struct err *permit(struct api_req *r, struct policies_question q, uint64_t bits)
{
        AUTO_BUF struct buf want = BUF_INIT;
        struct auth_decision d = { .reason = AUTH_VOUCHED };
        bits = with_system(q.bck, bits);
        stat_add(&r->node->stats, STAT_ACL_TOTAL_N, 1);
        if (r->may != ACCESS_ALL)
                TRY(decide(r, q, bits, &d));
        note_effects(r, &q, bits, auth_is_yes(d.reason));
        if (LIKELY(auth_is_yes(d.reason))) {
                /* A redirect does not sign the new name of a rename. Where that matters, the rename is relayed. */
                bool any_name = d.reason == AUTH_VOUCHED ||
                                (d.reason == AUTH_GRANTED && !auth_has_policies(r->grant) && !policies_read_token(r));
                if (!any_name && (bits & ACCESS_MOVE_OBJ) != 0)
                        api__relay_with_token(r);
                r->asked |= any_name ? bits : bits & ~(uint64_t)ACCESS_MOVE_OBJ;
                r->why = d.reason == AUTH_VOUCHED && r->may != ACCESS_ALL ? ACCESS_BY_NODE : auth_reason_text(d.reason);
                TRY(effects_use(r, q.bck, bits));
                return note_permitted(r, &q, bits);
        }
        const struct asking *a = q.arg;
        if (a->denied != NULL)
                buf_adds(&want, str_of(a->denied));
        else
                access_text(bits, &want);
        return refuse(r, &q, &want, d.reason);
}

static bool may(struct api_req *r, struct policies_question q, uint64_t bits)
{
        struct auth_decision d;
        struct err *e = decide(r, q, with_system(q.bck, bits), &d);
        bool yes = e == NULL && auth_is_yes(d.reason);
        err_free(e);
        return yes;
}

struct err *api_permit(struct api_req *r, const struct bck *b, uint64_t bits)
{
        return api_permit_object(r, b, r->of_object && b != NULL && bck_eq(b, &r->bck) ? r->object : STR_NONE, bits);
}

struct err *api_permit_object(struct api_req *r, const struct bck *b, struct str object, uint64_t bits)
{
        struct asking a = { .r = r };
        return permit(r, question(r, &a, b, object), bits);
}

struct err *api_permit_list(struct api_req *r, const struct bck *b, struct str prefix)
{
        struct asking a = { .r = r, .prefix = prefix };
        return permit(r, question(r, &a, b, STR_NONE), ACCESS_LIST);
}

struct err *api_permit_prefix(struct api_req *r, const struct bck *b, struct str prefix, uint64_t bits)
{
        struct asking a = { .r = r, .prefix = (bits & ACCESS_LIST) != 0 && prefix.n > 0 ? prefix : STR_NONE };
        struct policies_question q = question(r, &a, b, prefix);
        q.prefix = true;
        return permit(r, q, bits);
}

/* ---- what a copy carries ---- */

static const struct carried {
        const char *pair, *action;
        bool lock;
} carried[] = {
        { S3_PAIR_TAGS, "s3:PutObjectTagging", false },
        { LOCK_RETENTION, "s3:PutObjectRetention", true },
        { LOCK_HOLD, "s3:PutObjectLegalHold", true },
};

/* Tags need no right of their own, as in an S3 copy, but a Deny counts. The same goes for the locks of an object that is
 * only renamed, and for those that the node which redirected the request has judged. */
static bool is_refused(const struct api_req *r, const struct api_copy *c, const struct carried *what, enum auth_reason why)
{
        bool needs_right = what->lock && c->bits != ACCESS_MOVE_OBJ && (c->bits & ~r->may) != 0;
        return needs_right ? !auth_is_yes(why) : auth_is_denied(why);
}

/* A destination that a job creates is the requester's own. A copy to a bucket without Object Lock has no locks. */
static bool carries_locks(const struct api_req *r, const struct api_copy *c)
{
        const struct bucket *from = snapshot_bucket(r->snap, c->from),
                            *to = snapshot_bucket(r->snap, c->to);
        return from != NULL && to != NULL && from->props.object_lock[0] != '\0' &&
               to->props.object_lock[0] != '\0';
}

struct err *api_describe_copy(struct api_req *r, const struct api_copy *c)
{
        uint64_t keys = EFFECT_TAG_KEYS | (carries_locks(r, c) ? EFFECT_LOCK_KEYS : 0);
        if (c->from_name.p != NULL)
                keys |= EFFECT_SSE_KEYS;
        return effects_set_source(
                r, &(struct effect_source){ *c->from, c->from_name, STR_NONE, keys, *c->to });
}

/* Whether every new object of the bucket gets at least this retention. */
static bool is_default_retention(const struct bucket *b, struct str retention)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        int64_t until, default_until;
        if (!lock_default_pairs(&b->props, STR_NONE, date_latest_ns(), &pairs))
                return false;
        struct str usual = store_custom_get(buf_str(&pairs), STR(LOCK_RETENTION));
        struct str mode = str_cut(&retention, ' '), usual_mode = str_cut(&usual, ' ');
        return str_eq(mode, usual_mode) && str_i64(retention, &until) && str_i64(usual, &default_until) && until <= default_until;
}

static struct err *permit_carried(struct api_req *r, const struct api_copy *c, const struct bucket *from, const struct carried *what)
{
        AUTO_BUF struct buf want = BUF_INIT;
        struct asking a = { .r = r };
        struct policies_question q = question(r, &a, c->to, c->to_name);
        struct auth_decision d;
        bool one = c->from_name.p != NULL;
        a.writes = true;
        q.action = (struct auth_action){ .rights = what->lock ? ACCESS_UPDATE_OBJ : ACCESS_PUT, .name = what->action };
        q.prefix = !one;
        TRY(ask(r, q, &d));
        if (!is_refused(r, c, what, d.reason))
                return NULL;
        TRY(effects_read_source(r));
        struct str pair = effects_source_pair(r, what->pair);
        if (one && (pair.n == 0 || (what->lock && str_eq(pair, STR("OFF")))))
                return NULL;
        if (one && what->lock && bck_eq(c->from, c->to) && is_default_retention(from, pair))
                return NULL;
        buf_printf(&want, "%s%s, which the copy takes from its source", what->lock ? "UPDATE-OBJECT or " : "", what->action);
        return refuse(r, &q, &want, d.reason);
}

/* The tags of the source could be read from the copy. */
static struct err *permit_source_tags(struct api_req *r, const struct api_copy *c)
{
        AUTO_BUF struct buf want = BUF_INIT;
        struct asking a = { .r = r };
        struct policies_question q = question(r, &a, c->from, c->from_name);
        struct auth_decision d;
        q.action = (struct auth_action){ .rights = ACCESS_GET, .name = "s3:GetObjectTagging" };
        TRY(ask(r, q, &d));
        if (!auth_is_denied(d.reason))
                return NULL;
        TRY(effects_read_source(r));
        buf_adds(&want, str_of(q.action.name));
        return effects_source_pair(r, S3_PAIR_TAGS).n > 0 ? refuse(r, &q, &want, d.reason) : NULL;
}

struct err *api_permit_carried(struct api_req *r, const struct api_copy *c)
{
        const struct bucket *from = snapshot_bucket(r->snap, c->from);
        if (r->may == ACCESS_ALL || from == NULL || c->to_name.n > S3_KEY_MAX)
                return NULL;
        for (size_t i = 0; i < ARRAY_LEN(carried); i++)
                if (carries_locks(r, c) || !carried[i].lock)
                        TRY(permit_carried(r, c, from, &carried[i]));
        return c->from_name.n > 0 && c->from_name.n <= S3_KEY_MAX ? permit_source_tags(r, c) : NULL;
}

/* ---- other questions ---- */

struct err *api_permit_new_name(struct api_req *r, uint64_t bid, const struct bck *from, const struct bck *to)
{
        struct asking a = { .r = r };
        struct policies_question before = question(r, &a, from, STR_NONE), after = question(r, &a, to, STR_NONE);
        uint64_t gained = 0;
        if (bck_eq(from, to))
                return NULL;
        before.bid = bid;
        after.bid = 0;
        /* A policy may open any part of the new name. */
        for (uint64_t right = 1; right <= ACCESS_SET_ACL; right <<= 1)
                if (may(r, after, right) || (auth_has_policies(r->grant) && (right & ACCESS_RW) != 0))
                        gained |= right;
        return gained != 0 ? permit(r, before, gained) : NULL;
}

struct err *api_permit_purge(struct api_req *r, uint64_t bid, const struct bck *name)
{
        AUTO_BUF struct buf want = BUF_INIT;
        struct asking a = { .r = r };
        struct policies_question q = question(r, &a, name, STR_NONE);
        struct auth_decision d = { .reason = AUTH_VOUCHED };
        q.bid = 0; /* its policy has allowed the removal, and cannot be changed any more */
        TRY(decide_versions(r, q, snapshot_bucket_by_id(r->snap, bid), &d));
        buf_adds(&want, STR("s3:DeleteObjectVersion"));
        return auth_is_yes(d.reason) ? NULL : refuse(r, &q, &want, d.reason);
}

bool api_may(struct api_req *r, const struct bck *b, struct str object, uint64_t bits)
{
        struct asking a = { .r = r };
        return r->may == ACCESS_ALL || may(r, question(r, &a, b, object), bits);
}

bool api_is_denied(struct api_req *r, const struct bck *b, const char *action)
{
        struct asking a = { .r = r };
        struct policies_question q = question(r, &a, b, STR_NONE);
        struct auth_decision d;
        q.action = (struct auth_action){ .rights = ACCESS_HEAD_BCK, .name = action };
        AUTO_ERR struct err *e = policies_decide(r, &q, &d, NULL);
        return e != NULL || auth_is_denied(d.reason);
}

bool api_has_business(struct api_req *r, const struct bck *b)
{
        static const uint64_t rights[] = { ACCESS_LIST, ACCESS_GET, ACCESS_PUT, ACCESS_DELETE_OBJ, ACCESS_PATCH };
        for (size_t i = 0; i < ARRAY_LEN(rights); i++)
                if (api_may(r, b, STR_NONE, rights[i]))
                        return true;
        return false;
}

bool api_may_prefix(struct api_req *r, const struct bck *b, struct str prefix, uint64_t bits)
{
        struct asking a = { .r = r, .prefix = (bits & ACCESS_LIST) != 0 && prefix.n > 0 ? prefix : STR_NONE };
        struct policies_question q = question(r, &a, b, prefix);
        q.prefix = true;
        return r->may == ACCESS_ALL || may(r, q, bits);
}

/* Whether all of the user's roles have "own_buckets", and no rule covers every bucket. */
static bool roles_hide_buckets(const struct api_req *r, const struct auth_grant *g)
{
        bool hide = !g->admin && g->nroles > 0;
        for (unsigned i = 0; hide && i < g->clusters; i++)
                hide = (g->rules[i].perm & ~ACCESS_CLUSTER) == 0;
        for (unsigned i = 0; hide && i < g->nroles; i++) {
                AUTO_JSON json_t *role = NULL;
                AUTO_ERR struct err *e =
                        users_get(r->node->cluster, USERS_ROLE, g->roles[i], &role);
                hide = e != NULL || json_is_true(json_object_get(role, "own_buckets"));
        }
        return hide;
}

bool api_lists_own_buckets(const struct api_req *r, enum auth_reason why)
{
        const struct auth_grant *g = r->grant;
        if (g != NULL && why == AUTH_GRANTED)
                return roles_hide_buckets(r, g->whole != NULL ? g->whole : g);
        return g != NULL && (why == AUTH_NO_RIGHT || why == AUTH_NARROWED) &&
               (auth_has_policies(g) || g->external != NULL || (g->is_user && g->nroles == 0));
}

/* The right is no permission bit, because existing roles with "su" have all bits. A narrowed grant has no roles. */
bool api_role_defines_etls(const struct api_req *r)
{
        const struct auth_grant *g = r->grant;
        for (unsigned i = 0; g != NULL && i < g->nroles; i++) {
                AUTO_JSON json_t *role = NULL;
                if (g->assumed.n == 0 || str_eq(g->assumed, g->roles[i]))
                        err_free(users_get(r->node->cluster, USERS_ROLE, g->roles[i], &role));
                if (json_is_true(json_object_get(role, "etl")))
                        return true;
        }
        return false;
}

bool api_sees_bucket(struct api_req *r, const struct bck *b)
{
        return !bck_is_system(b) &&
               (auth_concerns(r->grant, r->snap->uuid, b) || api_has_business(r, b));
}

struct err *api_permit_bucket_list(struct api_req *r, bool *ret_all)
{
        struct asking a = { .r = r };
        struct auth_decision d;
        TRY(decide(r, question(r, &a, NULL, STR_NONE), ACCESS_LIST_BUCKETS, &d));
        *ret_all = !api_lists_own_buckets(r, d.reason);
        return *ret_all ? api_permit(r, NULL, ACCESS_LIST_BUCKETS) : NULL;
}

struct err *api_check_access(struct api_req *r, const struct bucket *b, uint64_t bits)
{
        TRY(api_permit(r, &b->bck, bits));
        return api__bucket_allows(r, b, bits);
}

static struct err *add_written(struct api_req *r, uint64_t bid, uint64_t bits)
{
        struct api_written *w = arena_new(r->arena, struct api_written);
        if (w == NULL)
                return err_static(ERR_NO_MEMORY);
        *w = (struct api_written){ r->written, bid, bits };
        r->written = w;
        return NULL;
}

/* A bucket with a backend bucket has the restrictions of both. */
static struct err *note_written(struct api_req *r, const struct bucket *b, uint64_t bits)
{
        bits &= ACCESS_PUT | ACCESS_APPEND | ACCESS_DELETE_OBJ | ACCESS_MOVE_OBJ | ACCESS_PROMOTE;
        if (bits == 0 || r->of_object)
                return NULL;
        const struct api_front *front = api_front_of(r, &b->bck);
        if (front != NULL)
                TRY(add_written(r, front->bid, bits));
        return add_written(r, b->bid, bits);
}

struct err *api__bucket_allows(struct api_req *r, const struct bucket *b, uint64_t bits)
{
        uint64_t denied = bits & ~b->props.access;
        if (bits & (ACCESS_PUT | ACCESS_APPEND)) /* before an upload or a job begins */
                TRY(backend_check_writable(&b->bck));
        if (LIKELY(denied == 0))
                return note_written(r, b, bits);
        r->why_not = auth_reason_text(AUTH_CLOSED);
        stat_add(&r->node->stats, STAT_ACL_DENIED_N, 1);
        AUTO_BUF struct buf want = BUF_INIT;
        AUTO_BUF struct buf have = BUF_INIT;
        char text[192];
        access_text(denied, &want);
        access_text(b->props.access, &have);
        const struct api_front *front = api_front_of(r, &b->bck);
        return err_new(ERR_ACCESS, "bucket %s: %s access denied (allowed: [%s])%s",
                       bck_text(front != NULL ? &front->name : &b->bck, text), buf_cstr(&want),
                       buf_cstr(&have),
                       b->props.access == ACCESS_RO ? ": the bucket is read-only" : "");
}

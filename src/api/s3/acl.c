/* api/s3/acl.c: the access control lists of buckets and objects: shown and changed. */
#include "api/s3/body.h"
#include "api/s3/find.h"
#include "api/s3/headers.h"
#include "api/s3/keys.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "s3/grants.h"

/* What a request sets, by header or document. */
static struct err *wanted_acl(struct s3_req *q, struct str owner, struct s3_acl_list *ret)
{
        struct str text;
        bool any;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_acl_of_request(q, ret, &any));
        if (any)
                return NULL;
        TRY(s3_judge(q,
                     s3_read_acl(q->r->arena, text, owner, &ret->canned, &ret->grants, &q->fault)));
        return s3_grants_check(q, ret->grants);
}

/* The node that was asked has checked the headers, if it had to judge the request. A document is first read here. */
static struct err *check_allowed(struct s3_req *q, const struct s3_rules *r, const struct s3_acl_list *l)
{
        if (r->ownership == S3_OWNERSHIP_ENFORCED && l->canned != S3_ACL_BUCKET_OWNER_FULL_CONTROL)
                return s3_refuse(q, S3_ACCESS_CONTROL_LIST_NOT_SUPPORTED, NULL);
        if ((r->blocks & S3_BLOCK_ACLS) != 0 && (s3_acl_is_public(l->canned) || s3_grants_public(l->grants)))
                return s3_refuse(q, S3_ACCESS_DENIED, "Access Denied: the bucket's public access block forbids public ACLs");
        return NULL;
}

static struct s3_owner named(void *arg, struct str user)
{
        return s3_named(arg, user);
}

static struct err *show(struct s3_req *q, struct str owner, const struct s3_acl_list *l)
{
        AUTO_BUF struct buf b = BUF_INIT;
        const struct s3_owner o = s3_named(q, owner.n > 0 ? owner : q->user);
        if (l->grants.n > 0)
                s3_write_grants(&b, &o, l->grants, named, q);
        else
                s3_write_acl(&b, &o, l->canned);
        return s3_reply_xml(q, &b);
}

struct err *s3__get_bucket_acl(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        return show(q, r.owner, &(struct s3_acl_list){ r.acl, r.grants });
}

struct err *s3__put_bucket_acl(struct s3_req *q)
{
        struct s3_rules r;
        struct s3_acl_list l;
        TRY(s3_rules_load(q, &r));
        s3_rules_claim(q, &r);
        TRY(wanted_acl(q, r.owner, &l));
        TRY(check_allowed(q, &r, &l));
        r.acl = l.canned;
        r.grants = l.grants;
        TRY(s3_rules_store(q, &r));
        s3_reply_empty(q, 200);
        return NULL;
}

struct err *s3__get_object_acl(struct s3_req *q)
{
        struct s3_rules r;
        struct obj_meta m;
        struct str key;
        TRY(s3_rules_load(q, &r));
        TRY(s3_find(q, &key, &m));
        const struct s3_acl_list l = s3_acl_of_text(store_custom_get(m.custom, STR(S3_PAIR_ACL)));
        return show(q, r.owner, &l);
}

struct err *s3__put_object_acl(struct s3_req *q)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        struct s3_rules r;
        struct s3_acl_list l;
        TRY(s3_rules_load(q, &r));
        TRY(wanted_acl(q, r.owner.n > 0 ? r.owner : q->user, &l));
        TRY(check_allowed(q, &r, &l));
        TRY(s3_acl_hold(q, &l));
        buf_add_lstr(&pairs, STR(S3_PAIR_ACL));
        buf_add_lstr(&pairs, s3_acl_text(&l));
        TRY(buf_err(&pairs));
        TRY(s3_change_pairs(q, buf_str(&pairs), NULL, NULL));
        s3_reply_empty(q, 200);
        return NULL;
}

/* api/s3/settings.c: what else a bucket's owner may lay down: encryption by default, tags, what may
 * not be public, whether there are ACLs; and what every bucket is. Changes are the leader's. */
#include "api/request/ask.h"
#include "api/s3/body.h"
#include "api/s3/headers.h"
#include "api/s3/kms.h"
#include "api/s3/ops.h"
#include "api/s3/request.h"
#include "api/s3/rules.h"
#include "flow/crypt/master_keys.h"
#include "flow/site/followed.h"
#include "s3/write.h"

#define BUCKET_TAGS_MAX 50

/* ---- encryption ---- */

struct err *s3__get_encryption(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (!r.sealed)
                return s3_refuse(q, S3_SERVER_SIDE_ENCRYPTION_NOT_FOUND, NULL);
        if (r.encryption.n > 0)
                buf_adds(&b, r.encryption);
        else
                s3_write_encryption(&b, &(struct s3_encryption){ .kms = r.kms.n > 0 ? r.kms : STR_NONE });
        return s3_reply_xml(q, &b);
}

/* to null: no default encryption. */
static struct err *set_encryption(struct s3_req *q, const struct s3_encryption *to, int status)
{
        AUTO_BUF struct buf document = BUF_INIT;
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        s3_rules_claim(q, &r);
        if (to != NULL)
                s3_write_encryption(&document, to);
        TRY(buf_err(&document));
        if (to != NULL || r.sealed) {
                r.sealed = to != NULL;
                r.kms = to != NULL && to->kms.p != NULL ? s3_kms_name(to->kms) : STR_NONE;
                r.encryption = buf_str(&document);
                TRY(s3_rules_store(q, &r));
        }
        s3_reply_empty(q, status);
        return NULL;
}

struct err *s3__put_encryption(struct s3_req *q)
{
        struct s3_encryption wanted;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_encryption(q->r->arena, text, &wanted, &q->fault)));
        if (!flow_master_keys_exist(q->r->node->master_keys))
                return s3_refuse(q, S3_NOT_IMPLEMENTED,
                                 "Server-side encryption requires master keys: start orlopd with --s3-seal-keys FILE");
        return set_encryption(q, &wanted, 200);
}

struct err *s3__delete_encryption(struct s3_req *q)
{
        return set_encryption(q, NULL, 204);
}

/* ---- tags ---- */

static struct err *set_tags(struct s3_req *q, struct str text, int status)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        r.tags = text;
        return s3_rules_lay_down(q, &r, status);
}

struct err *s3__get_bucket_tags(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_rules r;
        struct s3_tags tags;
        TRY(s3_rules_load(q, &r));
        if (r.tags.n == 0)
                return s3_refuse(q, S3_NO_SUCH_TAG_SET, NULL);
        TRY(s3_judge(q, s3_read_tagging_header(q->r->arena, r.tags, BUCKET_TAGS_MAX, &tags, &q->fault)));
        s3_write_tagging(&b, &tags);
        return s3_reply_xml(q, &b);
}

struct err *s3__put_bucket_tags(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_tags tags;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_tagging(q->r->arena, text, BUCKET_TAGS_MAX, &tags, &q->fault)));
        s3__tags_text(&tags, &b);
        TRY(buf_err(&b));
        return set_tags(q, buf_str(&b), 204);
}

struct err *s3__delete_bucket_tags(struct s3_req *q)
{
        return set_tags(q, STR_NONE, 204);
}

/* ---- public access ---- */

static struct err *set_blocks(struct s3_req *q, bool has, unsigned blocks, int status)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        r.has_blocks = has;
        r.blocks = blocks;
        return s3_rules_lay_down(q, &r, status);
}

struct err *s3__get_public_access(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (!r.has_blocks)
                return s3_refuse(q, S3_NO_SUCH_PUBLIC_ACCESS_BLOCK, NULL);
        s3_write_public_access(&b, r.blocks);
        return s3_reply_xml(q, &b);
}

struct err *s3__put_public_access(struct s3_req *q)
{
        struct str text;
        unsigned blocks;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_public_access(q->r->arena, text, &blocks, &q->fault)));
        return set_blocks(q, true, blocks, 200);
}

struct err *s3__delete_public_access(struct s3_req *q)
{
        return set_blocks(q, false, 0, 204);
}

/* ---- ownership ---- */

struct err *s3__get_ownership(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        if (r.ownership == S3_OWNERSHIP_NONE)
                return s3_refuse(q, S3_NO_SUCH_OWNERSHIP, NULL);
        s3_write_ownership(&b, r.ownership);
        return s3_reply_xml(q, &b);
}

struct err *s3__put_ownership(struct s3_req *q)
{
        enum s3_ownership o;
        struct s3_rules r;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_ownership(q->r->arena, text, &o, &q->fault)));
        TRY(s3_rules_load(q, &r));
        if (o == S3_OWNERSHIP_ENFORCED && (s3_acl_is_public(r.acl) || r.grants.n > 0))
                return s3_refuse(q, S3_INVALID_BUCKET_ACL, NULL);
        r.ownership = o;
        return s3_rules_lay_down(q, &r, 200);
}

struct err *s3__delete_ownership(struct s3_req *q)
{
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        r.ownership = S3_OWNERSHIP_NONE;
        return s3_rules_lay_down(q, &r, 204);
}

/* ---- access logs ---- */

struct err *s3__get_logging(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct s3_rules r;
        TRY(s3_rules_load(q, &r));
        s3_write_logging(&b, &r.logging);
        return s3_reply_xml(q, &b);
}

/* Logs are written without asking who may: so both buckets are the same owner's. */
struct err *s3__put_logging(struct s3_req *q)
{
        struct s3_logging l;
        struct s3_rules r;
        struct str text;
        bool own = false;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_logging(q->r->arena, text, &l, &q->fault)));
        const struct bucket *to = l.bucket.n > 0 ? snapshot_bucket_s3(q->r->snap, l.bucket) : NULL;
        if (to != NULL)
                TRY(s3_rules_owned(q, to->bid, &own));
        if (l.bucket.n > 0 && (!own || l.prefix.n + 256 > OBJECT_NAME_MAX))
                return s3_refuse(q, S3_INVALID_TARGET_BUCKET, NULL);
        TRY(s3_rules_load(q, &r));
        r.logging = l;
        r.logging.created = to != NULL ? str_printf(q->r->arena, "%ld", (long)to->created_ns) : STR_NONE;
        return s3_rules_lay_down(q, &r, 200);
}

/* ---- what every bucket is ---- */

struct err *s3__get_fixed(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        switch ((int)q->t.op) {
        case S3_OP_GET_WEBSITE:
                return s3_refuse(q, S3_NO_SUCH_WEBSITE, NULL);
        case S3_OP_GET_REQUEST_PAYMENT:
                s3_write_single(&b, "RequestPaymentConfiguration", "Payer", "BucketOwner");
                break;
        case S3_OP_GET_ACCELERATE:
                s3_write_single(&b, "AccelerateConfiguration", NULL, NULL);
                break;
        default:
                return s3_refuse(q, S3_NOT_IMPLEMENTED, NULL);
        }
        return s3_reply_xml(q, &b);
}

struct err *s3__get_versioning(struct s3_req *q)
{
        AUTO_BUF struct buf b = BUF_INIT;
        static const enum s3_versioning as[] = { [VERSIONS_OFF] = S3_VERSIONING_OFF,
                                                 [VERSIONS_ON] = S3_VERSIONING_ENABLED,
                                                 [VERSIONS_SUSPENDED] = S3_VERSIONING_SUSPENDED };
        s3_write_versioning(&b, as[bucket_versions(&q->r->bucket->props)]);
        return s3_reply_xml(q, &b);
}

static struct err *set_versions(void *arg, struct bucket_props *p)
{
        if (*(const enum s3_versioning *)arg == S3_VERSIONING_SUSPENDED && p->object_lock[0] != '\0')
                return err_static(ERR_FORBIDDEN);
        str_copy(p->versions, sizeof(p->versions),
                 str_of(*(const enum s3_versioning *)arg == S3_VERSIONING_ENABLED ? "enabled"
                                                                                  : "suspended"));
        return NULL;
}

struct err *s3__put_versioning(struct s3_req *q)
{
        enum s3_versioning v;
        struct str text;
        TRY(s3_read_all(q, S3_READ_MAX, &text));
        TRY(s3_judge(q, s3_read_versioning(q->r->arena, text, &v, &q->fault)));
        bool suspends = v == S3_VERSIONING_SUSPENDED;
        if (bucket_versions(&q->r->bucket->props) == (suspends ? VERSIONS_ON : VERSIONS_SUSPENDED) &&
            (suspends || s3_header(q, SITE_ENABLE).n == 0))
                TRY(flow_check_own_setting(q->r->node->cluster, q->r->bucket->bid, "versioning"));
        struct err *e =
                cluster_bucket_edit_props(q->r->node->cluster, &q->r->bck, set_versions, &v);
        if (e == err_static(ERR_FORBIDDEN))
                return s3_refuse(q, S3_INVALID_BUCKET_STATE,
                                 "An Object Lock configuration is present on this bucket, so the "
                                 "versioning state cannot be changed.");
        TRY(e);
        api__buckets_spread(q->r);
        s3_reply_empty(q, 200);
        return NULL;
}

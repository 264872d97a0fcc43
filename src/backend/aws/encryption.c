/* backend/aws/encryption.c: see backend/encryption.h. */
#include "backend/encryption.h"

#include "backend/aws/aws.h"

void aws_add_encryption(const struct http_reply *r, struct pairs *p)
{
        pairs_add(p, STR(BACKEND_PAIR_ENCRYPTION), http_reply_header(r, STR(AWS_SSE)));
        pairs_add(p, STR(BACKEND_PAIR_KMS_KEY), http_reply_header(r, STR(AWS_SSE_KEY)));
}

bool backend_encryption_hides_md5(struct str kind)
{
        return kind.n > 0 && !str_eq(kind, STR("AES256"));
}

unsigned backend_encryption_headers(const struct bucket *b, struct http_header *ret)
{
        unsigned n = 0;
        if (b->props.extra.aws_encryption[0] != '\0')
                ret[n++] =
                        (struct http_header){ STR(AWS_SSE), str_of(b->props.extra.aws_encryption) };
        if (b->props.extra.aws_kms_key[0] != '\0')
                ret[n++] = (struct http_header){ STR(AWS_SSE_KEY),
                                                 str_of(b->props.extra.aws_kms_key) };
        return n;
}

/* Amazon's form is "arn:aws:kms:REGION:ACCOUNT:key/ID" or "…:alias/NAME", and MinIO's is "arn:aws:kms:NAME". */
static bool is_arn_of(struct str arn, struct str id)
{
        if (id.n == 0 || !str_starts(arn, STR("arn:")) || !str_ends(arn, id))
                return false;
        arn.n -= id.n;
        return str_ends(arn, STR(":")) || str_ends(arn, STR(":key/"));
}

struct err *backend_check_encryption(const struct bucket *b, struct str kind, struct str key)
{
        struct str own_kind = str_of(b->props.extra.aws_encryption),
                   own_key = str_of(b->props.extra.aws_kms_key);
        char name[192];
        bck_text(&b->bck, name);
        if (b->bck.provider != PROVIDER_AWS)
                return err_new(
                        ERR_NOT_IMPLEMENTED,
                        "%s is a cloud's bucket, whose objects Orlop cannot encrypt: omit " AWS_SSE,
                        name);
        if (own_kind.n == 0)
                return err_new(ERR_NOT_IMPLEMENTED,
                               "%s is a cloud's bucket, whose objects Orlop cannot encrypt: to "
                               "request the cloud's encryption, set the "
                               "bucket property extra.aws.encryption",
                               name);
        if (!str_eq(kind, own_kind))
                return err_new(ERR_INVALID,
                               AWS_SSE " differs from extra.aws.encryption=%s of %s: send that "
                                       "value, or omit the header",
                               own_kind.p, name);
        if (key.n > 0 && !str_eq(key, own_key) && !is_arn_of(key, own_key) &&
            !is_arn_of(own_key, key))
                return err_new(ERR_INVALID,
                               AWS_SSE_KEY " differs from extra.aws.kms_key_id of %s: set that "
                                           "property to this key, or omit the header",
                               name);
        return NULL;
}

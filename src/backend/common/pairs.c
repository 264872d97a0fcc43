/* backend/common/pairs.c: metadata of an object elsewhere, as it is kept beside the object here. */
#include "backend/common/many_pairs.h"

#include "backend/encryption.h"
#include "s3/grants.h"

void pairs_add(struct pairs *p, struct str key, struct str value)
{
        if (key.n > 0 && value.n > 0 && p->n < ARRAY_LEN(p->list))
                p->list[p->n++] = (struct pair){ key, value };
}

/* Equal keys stay in the order in which they were added: qsort() would not promise that. */
static void sort(struct pair *list, size_t n)
{
        for (size_t i = 1; i < n; i++) {
                struct pair one = list[i];
                size_t k = i;
                for (; k > 0 && str_cmp(list[k - 1].key, one.key) > 0; k--)
                        list[k] = list[k - 1];
                list[k] = one;
        }
}

struct str pairs_get(struct str packed, struct str key)
{
        struct buf_reader r = buf_reader_of(packed);
        while (r.p < r.end && !r.bad) {
                struct str k = buf_get_lstr(&r), value = buf_get_lstr(&r);
                if (str_eq(k, key))
                        return value;
        }
        return STR("");
}

struct err *pairs_pack_list(struct pair *list, size_t n, struct arena *a, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        sort(list, n);
        for (size_t i = 0; i < n; i++)
                if (i == 0 || !str_eq(list[i].key, list[i - 1].key)) {
                        buf_add_lstr(&b, list[i].key);
                        buf_add_lstr(&b, list[i].value);
                }
        TRY(buf_err(&b));
        *ret = str_arena(a, b.n > 0 ? buf_str(&b) : STR(""));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

struct err *pairs_pack(struct pairs *p, struct arena *a, struct str *ret)
{
        if (p->n == ARRAY_LEN(p->list)) /* further ones were left out */
                return err_new(ERR_UNSUPPORTED, "the cloud's object has too many metadata keys (at most about 100)");
        return pairs_pack_list(p->list, p->n, a, ret);
}

bool backend__is_standard(struct str header)
{
        static const char *const names[] = { "cache-control",    "content-disposition", "content-encoding",
                                             "content-language", "content-type",        "expires" };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(header, str_of(names[i])))
                        return true;
        return false;
}

bool backend__fits(struct str key, struct str value)
{
        for (size_t i = 0; i < key.n; i++)
                if (!(key.p[i] >= 'a' && key.p[i] <= 'z') && !(key.p[i] >= 'A' && key.p[i] <= 'Z') && !(key.p[i] >= '0' && key.p[i] <= '9') && !strchr("-_.", key.p[i]))
                        return false;
        for (size_t i = 0; i < value.n; i++)
                if (value.p[i] < ' ' || value.p[i] > '~')
                        return false;
        return key.n > 0;
}

bool backend__is_owner_acl(struct str key, struct str value)
{
        return str_eq(key, STR(S3_PAIR_ACL)) && str_eq(value, STR("bucket-owner-full-control"));
}

/* What begins with "s3:" are facts of our own S3 front (api/s3/s3.h). Those that follow from the content may go; of others somebody would miss the effect. */
bool backend__is_theirs(struct str key)
{
        static const char *const names[] = { "source",    "version",  "ETag",     "LastModified",      "Last-Modified", "md5",      "crc32c",
                                             "orig_fntl", "s3:etag",  "s3:parts", "s3:part-checksums", "s3:checksum",   "s3:upload", "s3:by", "s3:web",
                                             "s3:web-link", "s3:sse-checksum", BACKEND_PAIR_TAG_COUNT, BACKEND_PAIR_ENCRYPTION, BACKEND_PAIR_KMS_KEY };
        for (size_t i = 0; i < ARRAY_LEN(names); i++)
                if (str_eq(key, str_of(names[i])))
                        return true;
        return false;
}

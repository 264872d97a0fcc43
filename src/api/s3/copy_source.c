/* api/s3/copy_source.c: see copy_source.h. */
#include "api/s3/copy_source.h"

#include "flow/object/version_id.h"

struct err *s3_copy_source_with_spaces(struct s3_req *q, struct str *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct str value = s3_header(q, S3_COPY_SOURCE), query = value, path = str_cut(&query, '?');
        *ret = STR_NONE;
        if (str_find(path, '+') < 0)
                return NULL;
        for (size_t i = 0; i < value.n; i++) {
                unsigned char c = i < path.n && value.p[i] == '+' ? ' ' : (unsigned char)value.p[i];
                if (c <= ' ' ||
                    c >= 0x7f) /* a presigned query can hold any byte, and this becomes a header */
                        buf_printf(&b, "%%%02X", c);
                else
                        buf_addc(&b, (char)c);
        }
        TRY(buf_err(&b));
        *ret = str_arena(q->r->arena, buf_str(&b));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* A cloud may refuse to say that a name is absent, so only a temporary failure leaves the question open. */
static struct err *exists(struct s3_req *q, const struct bucket *b, struct str value, bool *ret)
{
        struct str bucket, key, version;
        struct obj_meta m;
        *ret = false;
        if (!s3_copy_source_parse(q->r->arena, value, &bucket, &key, &version))
                return NULL;
        struct err *e = object_stored_name_check(key);
        if (e == NULL)
                e = flow_head_named(q->r->node, b, key, version, q->r->arena, &m);
        if (e != NULL && err_code_retry(e->code))
                return e;
        *ret = e == NULL;
        err_free(e);
        return NULL;
}

struct err *s3_copy_source_prefer(struct s3_req *q, const struct bucket *b, struct str value)
{
        bool found = false;
        TRY(exists(q, b, value, &found));
        if (!found)
                return NULL;
        struct http_header *h = arena_alloc(q->r->arena, q->t.nheaders * sizeof(*h));
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < q->t.nheaders; i++) {
                h[i] = q->t.headers[i];
                if (str_eq_nocase(h[i].name, STR(S3_COPY_SOURCE)))
                        h[i].value = value;
        }
        q->t.headers = h;
        q->copy_source = value;
        return NULL;
}

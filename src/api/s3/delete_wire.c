/* api/s3/delete_wire.c: see delete_wire.h. Codes travel by name, because their numbers differ between releases. */
#include "api/s3/delete_wire.h"

#include "net/rpc_bulk_wire.h"

static void add_optional(struct buf *b, struct str s)
{
        buf_add_varint(b, s.p != NULL);
        if (s.p != NULL)
                buf_add_lstr(b, s);
}

static struct str get_optional(struct buf_reader *in)
{
        return buf_get_varint(in) != 0 ? buf_get_lstr(in) : STR_NONE;
}

void s3_deletion_encode(const struct s3_deletion *d, struct buf *b)
{
        buf_add_lstr(b, d->key);
        buf_add_varint(b, d->bypass);
        add_optional(b, d->version);
        add_optional(b, d->match);
        add_optional(b, d->modified);
        add_optional(b, d->size);
}

struct err *s3_deletions_decode(struct str bytes, struct arena *a, struct s3_delete_entry **ret,
                                unsigned *ret_n)
{
        size_t most = MIN(bytes.n / 6 + 1, (size_t)S3_DELETE_KEYS_MAX); /* each has six fields */
        struct s3_delete_entry *entries = arena_zalloc(a, most * sizeof(*entries));
        struct buf_reader in = buf_reader_of(bytes);
        unsigned n = 0;
        if (entries == NULL)
                return err_static(ERR_NO_MEMORY);
        for (; in.p != in.end && !in.bad && n < most; n++) {
                struct s3_deletion *d = &entries[n].deletion;
                d->key = buf_get_lstr(&in);
                d->bypass = buf_get_varint(&in) != 0;
                d->version = get_optional(&in);
                d->match = get_optional(&in);
                d->modified = get_optional(&in);
                d->size = get_optional(&in);
                in.bad |= d->key.n > OBJECT_NAME_MAX;
                entries[n].err = err_static(ERR_NOT_OWNER);
        }
        if (in.bad || in.p != in.end)
                return err_new(ERR_MALFORMED, "a list of deletes is cut off or too long");
        *ret = entries;
        *ret_n = n;
        return NULL;
}

void s3_deleted_encode(const struct s3_delete_entry *x, struct buf *b)
{
        if (x->err != NULL)
                rpc_bulk_add_error(b, x->err);
        else
                rpc_bulk_add(b, STR(""), str_of(x->deletion.id));
        buf_add_lstr(b, str_of(s3_code_name(x->refusal)));
        buf_add_varint(b, x->deletion.marker);
}

static enum s3_code find_code(struct str name)
{
        for (enum s3_code code = S3_OK; code < S3_CODE_COUNT; code++)
                if (str_eq(name, str_of(s3_code_name(code))))
                        return code;
        return S3_OK;
}

struct err *s3_deleted_decode(struct str bytes, struct s3_delete_entry *first)
{
        struct buf_reader in = buf_reader_of(bytes);
        for (struct s3_delete_entry *x = first; x != NULL; x = x->next) {
                struct rpc_bulk_item result = { .head = buf_get_lstr(&in) };
                result.body = buf_get_lstr(&in);
                x->refusal = find_code(buf_get_lstr(&in));
                x->deletion.marker = buf_get_varint(&in) != 0;
                if (in.bad || (result.head.n == 0 &&
                               !str_copy(x->deletion.id, sizeof(x->deletion.id), result.body)))
                        return err_new(ERR_MALFORMED,
                                       "the results of deletes are cut off or malformed");
                err_free(x->err);
                x->err = rpc_bulk_error(&result, "the object's owner");
        }
        return in.p == in.end ? NULL
                              : err_new(ERR_MALFORMED, "there are more results than deletes");
}

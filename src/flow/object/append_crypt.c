/* flow/object/append_crypt.c: see append_crypt.h. */
#include "flow/object/append_crypt.h"

#include <endian.h>

#include "flow/crypt/plaintext.h"
#include "flow/object/parts_crypt.h"

#define MAGIC "OLA1"
#define MAGIC_SIZE (sizeof(MAGIC) - 1)
#define HEADER 256u
#define TRAILER 8u
_Static_assert(MAGIC_SIZE + DATA_KEY_PAIR_MAX <= HEADER, "the wrapped key fits");

static struct err *damaged(void)
{
        return err_new(ERR_INVALID, "the append handle does not name an encrypted append, or its data is damaged");
}

static struct err *open_key(struct node *n, const char header[static HEADER], struct data_key *ret)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        struct str pair = { header + MAGIC_SIZE, strnlen(header + MAGIC_SIZE, HEADER - MAGIC_SIZE) };
        if (memcmp(header, MAGIC, MAGIC_SIZE) != 0 || pair.n == 0)
                return damaged();
        TRY(flow_pair_set(STR_NONE, CUSTOM_SEALED, pair, &custom));
        TRY(flow_key_open(n, buf_str(&custom), NULL, ret));
        return flow_key_exists(ret) ? NULL : damaged();
}

struct err *flow__append_encrypt_new(struct node *n, struct flow_append *a, const struct encryption *by)
{
        AUTO_KEY struct data_key key;
        char header[HEADER] = MAGIC;
        TRY(flow_key_new(n, by, NULL, true, &key));
        memcpy(header + MAGIC_SIZE, key.pair, strlen(key.pair));
        TRY(store_put_write(a->piece.put, header, sizeof(header)));
        return flow__part_encrypt(&a->piece, &key);
}

struct err *flow__append_encrypt_next(struct node *n, struct flow_append *a)
{
        AUTO_KEY struct data_key key;
        char header[HEADER];
        if (store_put_size(a->piece.put) < HEADER)
                return damaged();
        TRY(store_put_read(a->piece.put, 0, header, sizeof(header)));
        TRY(open_key(n, header, &key));
        return flow__part_encrypt(&a->piece, &key);
}

struct err *flow__append_encrypt_end(struct flow_append *a)
{
        uint64_t size = htole64(a->size);
        TRY(s3_sealer_end(a->piece.sealer));
        return store_put_write(a->piece.put, &size, TRAILER);
}

/* ---- reading ---- */

/* Follows the trailers from the end of the file back to its header. */
static struct err *list_pieces(const struct flow_source *s, struct buf *ret_parts, uint64_t *ret_size)
{
        AUTO_BUF struct buf sizes = BUF_INIT;
        uint64_t size;
        for (uint64_t end = s->size; end > HEADER; end -= s3_sealed_size(size) + TRAILER) {
                TRY(flow__source_read(s, end - TRAILER, &size, TRAILER));
                size = le64toh(size);
                if (size > end || s3_sealed_size(size) + TRAILER > end - HEADER)
                        return damaged();
                buf_add(&sizes, &size, sizeof(size));
        }
        TRY(buf_err(&sizes));
        *ret_size = 0;
        for (size_t at = sizes.n; at > 0; at -= sizeof(size)) {
                memcpy(&size, sizes.p + at - sizeof(size), sizeof(size));
                flow_parts_text_add(ret_parts, 1, size);
                *ret_size += size;
        }
        return buf_err(ret_parts);
}

struct err *flow__append_decrypt(struct node *n, struct flow_source *source, struct parts_plaintext *ret)
{
        AUTO_KEY struct data_key key;
        struct ciphertext from = { .first = HEADER, .gap = TRAILER };
        char header[HEADER];
        if (source->size < HEADER)
                return damaged();
        TRY(flow__source_read(source, 0, header, sizeof(header)));
        TRY(open_key(n, header, &key));
        TRY(list_pieces(source, &ret->sizes, &from.size));
        return flow__source_decrypt(&key, from, source, ret);
}

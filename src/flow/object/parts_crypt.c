/* flow/object/parts_crypt.c: see parts_crypt.h. */
#include "flow/object/parts_crypt.h"

#include "flow/write/writer.h"

static struct err *to_put(void *put, const void *p, size_t n)
{
        return store_put_write(put, p, n);
}

struct err *flow__part_encrypt(struct flow_part *p, const struct data_key *key)
{
        if (!flow_key_exists(key))
                return NULL;
        return p->writer != NULL ? s3_sealer_new(key->bytes, flow__writer_write, p->writer, &p->sealer)
                                 : s3_sealer_new(key->bytes, to_put, p->put, &p->sealer);
}

struct err *flow__part_plain_size(const struct upload_part *part, uint64_t *ret)
{
        if (s3_plain_size(part->size, ret))
                return NULL;
        return err_new(ERR_CORRUPT, "part %u of an encrypted upload is not encrypted: upload it again", part->part);
}

struct err *flow__parts_text(const struct upload_part *parts, unsigned n, struct buf *text, uint64_t *ret_size)
{
        *ret_size = 0;
        for (unsigned i = 0, run; i < n; i += run) {
                uint64_t size;
                TRY(flow__part_plain_size(&parts[i], &size));
                for (run = 1; i + run < n && parts[i + run].size == parts[i].size;)
                        run++;
                flow_parts_text_add(text, run, size);
                *ret_size += run * size;
        }
        return buf_err(text);
}

static struct err *read_stored(void *source, uint64_t offset, void *p, size_t n)
{
        return flow__source_read(source, offset, p, n);
}

static struct err *read_plain(void *decryptor, uint64_t offset, void *p, size_t n)
{
        return flow_decryptor_read(decryptor, offset, p, n);
}

struct err *flow__source_decrypt(const struct data_key *key, struct ciphertext from, struct flow_source *source,
                                 struct parts_plaintext *ret)
{
        static const struct flow_reader_ops ops = { .read = read_plain };
        ret->stored = *source;
        ret->by = key->by;
        from.read = read_stored;
        from.arg = &ret->stored;
        from.parts = buf_str(&ret->sizes);
        TRY(flow_decryptor_new(key->bytes, &from, &ret->decryptor));
        *source = (struct flow_source){ .size = from.size, .reader = { &ops, ret->decryptor } };
        return NULL;
}

struct err *flow__parts_decrypt(struct node *n, struct str custom, const struct upload_part *parts, unsigned count,
                                struct flow_source *source, struct parts_plaintext *ret)
{
        AUTO_KEY struct data_key key = { .parts = false };
        struct ciphertext from = { .size = 0 };
        TRY(flow_key_open(n, custom, NULL, &key));
        TRY(flow__parts_text(parts, count, &ret->sizes, &from.size));
        return flow__source_decrypt(&key, from, source, ret);
}

void flow__parts_plaintext_close(struct parts_plaintext *p)
{
        flow_decryptor_free(p->decryptor);
        buf_fini(&p->sizes);
}

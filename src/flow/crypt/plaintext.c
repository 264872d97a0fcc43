/* flow/crypt/plaintext.c: see plaintext.h.
 *
 * A read fetches a run of segments at once, and decrypts whole segments straight into the caller's memory. A segment
 * of which only a part is wanted is retained, so that small reads do not decrypt it again. */
#include "flow/crypt/plaintext.h"

#include "os/bulk.h"
#include "os/gcm.h"

#define STORED_SEGMENT (S3_SEAL_SEGMENT + S3_SEAL_TAG)
#define RUN_SEGMENTS 2u
_Static_assert(S3_SEAL_SALT + RUN_SEGMENTS * STORED_SEGMENT <= BULK_SIZE, "a run fits a bulk buffer");
#define PLAIN_SIZE_MAX (UINT64_C(1) << 60) /* keeps all offsets from overflowing */

/* ---- metadata ---- */

/* Cuts the next "count*size" off the list. False if it is malformed. */
static bool next_run(struct str *rest, uint64_t *ret_count, uint64_t *ret_size)
{
        struct str size = str_cut(rest, ','), count = str_find(size, '*') >= 0 ? str_cut(&size, '*') : STR("1");
        return str_u64(count, ret_count) && str_u64(size, ret_size) && *ret_count > 0 && *ret_count <= UINT32_MAX &&
               *ret_size <= PLAIN_SIZE_MAX / *ret_count;
}

void flow_parts_text_add(struct buf *text, uint64_t count, uint64_t size)
{
        if (text->n > 0)
                buf_addc(text, ',');
        if (count > 1)
                buf_printf(text, "%lu*", (unsigned long)count);
        buf_addu(text, size);
}

uint64_t flow_plain_size(const struct obj_meta *m)
{
        uint64_t total = 0, count, size;
        if (m->plaintext || !flow_is_encrypted(m))
                return m->size;
        if (!str_ends(store_custom_get(m->custom, STR(CUSTOM_SEALED)), STR(" P")))
                return s3_plain_size(m->size, &size) ? size : 0;
        for (struct str rest = store_custom_get(m->custom, STR(CUSTOM_PARTS)); rest.n > 0; total += count * size)
                if (!next_run(&rest, &count, &size) || total > PLAIN_SIZE_MAX)
                        return 0;
        return total;
}

struct obj_meta flow_plain_meta(const struct obj_meta *m)
{
        struct obj_meta plain = *m;
        if (m->plaintext || !flow_is_encrypted(m))
                return plain;
        plain.plaintext = true;
        plain.size = flow_plain_size(m);
        plain.cksum = store_custom_get(m->custom, STR(CUSTOM_PLAIN_CKSUM));
        if (!cksum_type_parse(str_cut(&plain.cksum, ' '), &plain.cksum_type) || plain.cksum.n == 0) {
                plain.cksum_type = CKSUM_NONE;
                plain.cksum = STR_NONE;
        }
        return plain;
}

/* ---- data ---- */

/* A run of streams of one size, and where it begins. */
struct run {
        struct str rest; /* the runs after it */
        uint64_t count, size, plain_at, stored_at;
};
struct decryptor {
        struct ciphertext from;
        unsigned char key[S3_SEAL_KEY];
        struct run run;
        struct {
                uint64_t plain_at, stored_at, size; /* size 0: none */
                struct gcm *cipher;                 /* null: the salt has not been read */
        } stream;
        struct {
                uint64_t plain_at;
                size_t n; /* 0: none */
                char *bytes; /* a bulk buffer */
        } segment;
};

static void rewind_runs(struct decryptor *d)
{
        d->run = (struct run){ .rest = d->from.parts, .count = d->from.parts.n == 0, .size = d->from.size, .stored_at = d->from.first };
}

struct err *flow_decryptor_new(const unsigned char key[static S3_SEAL_KEY], const struct ciphertext *from, struct decryptor **ret)
{
        struct decryptor *d = calloc(1, sizeof(*d));
        if (d == NULL)
                return err_static(ERR_NO_MEMORY);
        d->from = *from;
        memcpy(d->key, key, sizeof(d->key));
        rewind_runs(d);
        *ret = d;
        return NULL;
}

void flow_decryptor_free(struct decryptor *d)
{
        if (d == NULL)
                return;
        gcm_free(d->stream.cipher);
        bulk_give(d->segment.bytes);
        explicit_bzero(d, sizeof(*d));
        free(d);
}

static struct err *find_stream(struct decryptor *d, uint64_t offset)
{
        struct run *r = &d->run;
        if (offset >= d->stream.plain_at && offset - d->stream.plain_at < d->stream.size)
                return NULL;
        if (offset < r->plain_at)
                rewind_runs(d);
        while (offset - r->plain_at >= r->count * r->size) {
                r->plain_at += r->count * r->size;
                r->stored_at += r->count * (s3_sealed_size(r->size) + d->from.gap);
                if (!next_run(&r->rest, &r->count, &r->size)) {
                        rewind_runs(d);
                        return err_new(ERR_CORRUPT, "the parts of the encrypted object end before byte %lu", (unsigned long)offset);
                }
        }
        uint64_t skipped = (offset - r->plain_at) / r->size;
        gcm_free(d->stream.cipher);
        d->stream.cipher = NULL;
        d->stream.size = r->size;
        d->stream.plain_at = r->plain_at + skipped * r->size;
        d->stream.stored_at = r->stored_at + skipped * (s3_sealed_size(r->size) + d->from.gap);
        return NULL;
}

static struct err *read_salt(struct decryptor *d)
{
        unsigned char salt[S3_SEAL_SALT];
        TRY(d->from.read(d->from.arg, d->stream.stored_at, salt, sizeof(salt)));
        return s3_seal_cipher(d->key, salt, &d->stream.cipher);
}

/* Borrows n bytes of segments from `index` on, or reads them into the buffer. It reads the stream's salt if that is still needed. */
static struct err *fetch(struct decryptor *d, uint64_t index, unsigned char *buffer, size_t n, const unsigned char **ret)
{
        if (d->stream.cipher == NULL && index > 0)
                TRY(read_salt(d));
        size_t with_salt = d->stream.cipher == NULL ? S3_SEAL_SALT : 0;
        uint64_t at = d->stream.stored_at + S3_SEAL_SALT + index * STORED_SEGMENT - with_salt;
        const unsigned char *stored = d->from.borrow != NULL ? d->from.borrow(d->from.arg, at, n + with_salt) : NULL;
        if (stored == NULL) {
                TRY(d->from.read(d->from.arg, at, buffer, n + with_salt));
                stored = buffer;
        }
        *ret = stored + with_salt;
        return with_salt > 0 ? s3_seal_cipher(d->key, stored, &d->stream.cipher) : NULL;
}

static struct err *retain(struct decryptor *d, uint64_t index, bool last, const unsigned char *stored, size_t n)
{
        d->segment.n = 0;
        if (d->segment.bytes == NULL)
                d->segment.bytes = bulk_take();
        if (d->segment.bytes == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(s3_seal_open(d->stream.cipher, index, last, stored, n + S3_SEAL_TAG, (unsigned char *)d->segment.bytes));
        d->segment.plain_at = d->stream.plain_at + index * S3_SEAL_SEGMENT;
        d->segment.n = n;
        return NULL;
}

static size_t copy_retained(const struct decryptor *d, uint64_t offset, unsigned char *to, size_t n)
{
        if (offset < d->segment.plain_at || offset - d->segment.plain_at >= d->segment.n)
                return 0;
        size_t skip = (size_t)(offset - d->segment.plain_at);
        n = MIN(n, d->segment.n - skip);
        memcpy(to, d->segment.bytes + skip, n);
        return n;
}

/* Decrypts the beginning of a range: at least one byte. */
static struct err *read_run(struct decryptor *d, unsigned char *buffer, uint64_t offset, unsigned char *to, size_t n, size_t *ret_n)
{
        TRY(find_stream(d, offset));
        uint64_t begin = offset - d->stream.plain_at, first = begin / S3_SEAL_SEGMENT;
        uint64_t end = MIN(MIN(begin + n, d->stream.size), (first + RUN_SEGMENTS) * S3_SEAL_SEGMENT);
        size_t count = (size_t)((end - 1) / S3_SEAL_SEGMENT - first + 1);
        size_t stored_n = (size_t)MIN(count * S3_SEAL_SEGMENT, d->stream.size - first * S3_SEAL_SEGMENT) + count * S3_SEAL_TAG;
        const unsigned char *stored = NULL;
        TRY(fetch(d, first, buffer, stored_n, &stored));
        uint64_t at = begin;
        for (size_t i = 0; i < count; i++) {
                uint64_t start = (first + i) * S3_SEAL_SEGMENT;
                size_t size = (size_t)MIN((uint64_t)S3_SEAL_SEGMENT, d->stream.size - start);
                const unsigned char *segment = stored + i * STORED_SEGMENT;
                bool last = start + size == d->stream.size;
                if (at == start && end - at >= size) {
                        TRY(s3_seal_open(d->stream.cipher, first + i, last, segment, size + S3_SEAL_TAG, to + (at - begin)));
                        at += size;
                } else {
                        TRY(retain(d, first + i, last, segment, size));
                        at += copy_retained(d, d->stream.plain_at + at, to + (at - begin), (size_t)(end - at));
                }
        }
        *ret_n = (size_t)(end - begin);
        return NULL;
}

struct err *flow_decryptor_select(struct decryptor *d, uint64_t offset, uint64_t length, uint64_t *ret_offset, uint64_t *ret_length)
{
        if (length == 0 || offset > d->from.size || length > d->from.size - offset)
                return err_static(ERR_RANGE);
        TRY(find_stream(d, offset + length - 1));
        uint64_t index = (offset + length - 1 - d->stream.plain_at) / S3_SEAL_SEGMENT;
        uint64_t end = d->stream.stored_at + MIN(S3_SEAL_SALT + (index + 1) * STORED_SEGMENT, s3_sealed_size(d->stream.size));
        TRY(find_stream(d, offset));
        index = (offset - d->stream.plain_at) / S3_SEAL_SEGMENT;
        if (d->stream.cipher == NULL && index > 0)
                TRY(read_salt(d));
        d->segment.n = 0;
        *ret_offset = d->stream.stored_at + (d->stream.cipher != NULL ? S3_SEAL_SALT + index * STORED_SEGMENT : 0);
        *ret_length = end - *ret_offset;
        return NULL;
}

struct err *flow_decryptor_read(struct decryptor *d, uint64_t offset, void *p, size_t n)
{
        if (offset > d->from.size || n > d->from.size - offset)
                return err_static(ERR_RANGE);
        for (unsigned char *to = p; n > 0;) {
                size_t got = copy_retained(d, offset, to, n);
                if (got == 0) {
                        char *stored = bulk_take();
                        struct err *e = stored != NULL ? read_run(d, (unsigned char *)stored, offset, to, n, &got) : err_static(ERR_NO_MEMORY);
                        bulk_give(stored);
                        TRY(e);
                }
                to += got;
                offset += got;
                n -= got;
        }
        return NULL;
}

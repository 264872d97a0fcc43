/* flow/object/decrypt.c: the reader that decrypts another reader. */
#include "flow/object/decrypt.h"

#include "flow/read/cached.h"
#include "os/guard.h"
#include "store/direct_range.h"

#define RUN_MIN ((uint64_t)512 << 10) /* of reads in order, after which the rest is read ahead */

struct plain_reader {
        struct flow_object stored;
        struct decryptor *decryptor;
        struct read_ahead ahead; /* of local data */
        struct direct_range
                direct;      /* the selected range of local data, if it bypasses the page cache */
        uint64_t size;       /* of the plaintext */
        uint64_t run, next;  /* reads in order began at `run`, and have reached `next` */
        bool has_samples;    /* see flow__cached_offer_key() */
        uint64_t sample_end; /* not 0: the selected range is read as such a sample */
        char custom[];       /* a batch keeps the reader longer than the arena of its open */
};

static struct err *read_verified(struct content *c, uint64_t offset, char *p, size_t n)
{
        AUTO_ARENA struct arena a;
        const struct content_part *parts;
        unsigned count;
        arena_init(&a, 256, 0);
        TRY(content_parts(c, offset, n, &a, &parts, &count));
        for (unsigned i = 0; i < count; p += parts[i++].length)
                TRY(guard_pread(parts[i].fd, p, (size_t)parts[i].length, parts[i].offset));
        return NULL;
}

static void begin_run(struct plain_reader *r, uint64_t offset, uint64_t length)
{
        r->run = r->next = offset;
        r->ahead = (struct read_ahead){ .end = offset + length };
}

static const void *borrow_stored(void *reader, uint64_t offset, size_t n)
{
        struct plain_reader *r = reader;
        struct str bytes = direct_range_at(&r->direct, offset);
        if (bytes.n < n)
                return NULL;
        r->next = offset + n;
        return bytes.p;
}

/* Segments straddle the store's checksum blocks, so content_read() reads and checks up to twice as much. A range in the
 * page cache is therefore verified once, as for sendfile, and then copied. */
static struct err *read_stored(void *reader, uint64_t offset, void *p, size_t n)
{
        struct plain_reader *r = reader;
        const struct flow_object *o = &r->stored;
        struct content *c = o->content;
        if (c == NULL || content_mem(c).p != NULL)
                return flow_object_read(o, offset, p, n);
        if (content_is_streamed(c))
                return content_read(c, offset, p, n);
        if (direct_range_read(&r->direct, offset, p, n)) {
                r->next = offset + n;
                return NULL;
        }
        if (offset != r->next)
                begin_run(r, offset, n);
        r->next = offset + n;
        if (r->next > r->ahead.end) /* a job reads in order without selecting a range */
                r->ahead.end =
                        offset - r->run >= RUN_MIN ? MAX(content_meta(c)->size, r->next) : r->next;
        if (!content_range_ready(c, offset, n)) {
                content_read_ahead(c, &r->ahead, offset);
                TRY(content_verify(c, offset, n));
        }
        AUTO_ERR struct err *e = content_range_ready(c, offset, n) ? read_verified(c, offset, p, n)
                                                                   : err_static(ERR_CORRUPT);
        return e != NULL ? content_read(c, offset, p, n) : NULL;
}

static struct err *read_plain(void *reader, uint64_t offset, void *p, size_t n)
{
        struct plain_reader *r = reader;
        if (n > 0 && offset + n <= r->sample_end) {
                AUTO_ERR struct err *e =
                        flow__cached_read_sample(&r->stored, offset, p, n, r->sample_end);
                if (e == NULL)
                        return NULL;
                r->sample_end = 0; /* the ciphertext has more sources */
        }
        struct err *e = flow_decryptor_read(r->decryptor, offset, p, n);
        if (r->next >= r->direct.end) /* a batch keeps its readers until they have been sent */
                direct_range_end(&r->direct);
        return e;
}

/* A short part of an object is read at once, often from the segment that the decryptor has retained. */
static struct err *select_plain(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct plain_reader *p = o->reader.arg;
        uint64_t end = offset + length, worthwhile = length + length / 16 + 64;
        p->sample_end = 0;
        direct_range_end(&p->direct);
        bool is_whole_file = p->stored.content != NULL && length > 0 && length == p->size;
        if (length <= S3_SEAL_SEGMENT && !p->has_samples && !is_whole_file)
                return NULL;
        TRY(flow_decryptor_select(p->decryptor, offset, length, &offset, &length));
        if (offset > p->stored.meta.size || length > p->stored.meta.size - offset)
                return err_new(ERR_CORRUPT, "the encrypted object is shorter than its parts");
        if (p->has_samples && length > worthwhile &&
            flow__cached_lacks(&p->stored, offset, length)) {
                p->sample_end = end;
                return NULL;
        }
        begin_run(p, offset, length);
        TRY(flow_object_select(&p->stored, offset, length));
        if (p->stored.content != NULL && !content_range_ready(p->stored.content, offset, length))
                direct_range_begin(&p->direct, p->stored.content, offset, offset + length);
        return NULL;
}

static void close_plain(void *reader)
{
        struct plain_reader *p = reader;
        flow_decryptor_free(p->decryptor);
        direct_range_end(&p->direct);
        flow_object_close(&p->stored);
        free(p);
}

static const struct flow_reader_ops ops = { .read = read_plain,
                                            .select = select_plain,
                                            .close = close_plain };

const struct flow_object *flow_object_stored(const struct flow_object *o)
{
        return o->reader.ops == &ops ? &((const struct plain_reader *)o->reader.arg)->stored : o;
}

struct err *flow_object_decrypt_with(struct flow_object *o, const struct data_key *key)
{
        if (!flow_key_exists(key))
                return NULL;
        struct plain_reader *p = malloc(sizeof(*p) + o->meta.custom.n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->stored = *o;
        p->has_samples = flow__cached_offer_key(o, key);
        p->sample_end = 0;
        p->direct = (struct direct_range){ .content = NULL };
        begin_run(p, 0, 0);
        p->stored.meta.custom.p = memcpy(p->custom, o->meta.custom.p, o->meta.custom.n);
        struct obj_meta meta = flow_plain_meta(&o->meta);
        p->size = meta.size;
        struct ciphertext from = {
                .read = read_stored, .borrow = borrow_stored, .arg = p, .size = meta.size
        };
        if (key->parts)
                from.parts = store_custom_get(p->stored.meta.custom, STR(CUSTOM_PARTS));
        struct err *e = flow_decryptor_new(key->bytes, &from, &p->decryptor);
        if (e != NULL) {
                free(p);
                return e;
        }
        if (o->content != NULL) /* readers cannot reach it any more */
                content_touch(o->content);
        *o = (struct flow_object){ .reader = { &ops, p }, .meta = meta };
        return NULL;
}

struct err *flow_object_decrypt(struct node *n, const struct bucket *b, struct str name,
                                struct flow_object *o)
{
        if (LIKELY(!flow_is_encrypted(&o->meta)))
                return NULL;
        AUTO_KEY struct data_key key;
        char text[192];
        TRY_WRAP(flow_key_open(n, o->meta.custom, NULL, &key), "%s/" STR_FMT,
                 bck_text(&b->bck, text), STR_ARG(object_name_of(name)));
        return flow_object_decrypt_with(o, &key);
}

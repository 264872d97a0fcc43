/* flow/object/put.c: the write of an object. It computes checksums, and passes the bytes to write/writer.h.
 *
 * Two checksums at most: the bucket's (stored, returned) and, when the client sent one of another algorithm, the
 * client's (only compared). A mismatch drops the write: the object stays what it was.
 *
 * An encrypted write passes through write/encrypt.h first. A write `in_memory` gets its writer only if no page has
 * committed it (put_page.h). */
#include "flow/changes/record.h"
#include "flow/crypt/data_key.h"
#include "flow/layout/layout.h"
#include "flow/object/chunks.h"
#include "flow/object/direct.h"
#include "flow/object/page_writes.h"
#include "flow/object/put_page.h"
#include "flow/object/reuse.h"
#include "flow/object/write.h"
#include "flow/own/begin.h"
#include "flow/own/cause.h"
#include "flow/write/encrypt.h"
#include "flow/write/writer.h"

#define PAGED_SIZE_MAX ((uint64_t)1 << 20) /* store_grouped_max(), which a proxy cannot ask */

struct flow_put {
        struct node *node;
        const struct bucket *bucket; /* borrowed from the caller's snapshot */
        char name[OBJECT_KEY_MAX + 1];
        size_t name_len;
        struct flow_put_options o;
        char verify_value[CKSUM_HEX_MAX];
        char *custom;
        const struct obj_meta *dated; /* null: the write is a new version */
        const struct flow_origin *origin;
        struct flow_writer writer;
        struct cksum_ctx *stored, *verify; /* verify null: not asked for, or the same as stored */
        struct write_cipher cipher;
        struct buf memory; /* the stored bytes, with o.in_memory */
        /* After the end of the data: */
        bool has_ended;
        char cksum[CKSUM_HEX_MAX];
        struct write_record record;
        struct flow_page_result result; /* no commit follows a result that is done */
};

static enum cksum_type same_algorithm(enum cksum_type t)
{
        return t == CKSUM_XXHASH ? CKSUM_XXHASH2 : t;
}

static bool encrypts(const struct flow_put *p)
{
        return p->cipher.sealer != NULL;
}

struct err *flow_put_set_custom(struct flow_put *p, struct str custom)
{
        char *copy = custom.n > 0 ? str_dup(custom) : NULL;
        if (custom.n > 0 && copy == NULL)
                return err_static(ERR_NO_MEMORY);
        free(p->custom);
        p->custom = copy;
        p->o.custom = (struct str){ copy, custom.n };
        return NULL;
}

void flow_put_set_origin(struct flow_put *p, const struct flow_origin *origin)
{
        p->origin = encrypts(p) ? NULL : origin;
}

void flow__put_date(struct flow_put *p, const struct obj_meta *as)
{
        p->dated = as;
}

static struct err *put_prepare(struct flow_put *p, const struct flow_put_options *o)
{
        if (o->has_custom)
                TRY(flow_put_set_custom(p, o->custom));
        if (o->verify && !str_copy(p->verify_value, sizeof(p->verify_value), o->verify_value))
                return err_new(ERR_INVALID, "checksum value is too long (%zu characters)", o->verify_value.n);
        enum cksum_type stored = p->bucket->props.checksum.type;
        p->stored = cksum_new(stored);
        if (p->stored == NULL)
                return err_static(ERR_NO_MEMORY);
        if (o->verify && o->verify_type != CKSUM_NONE && same_algorithm(o->verify_type) != same_algorithm(stored)) {
                p->verify = cksum_new(o->verify_type);
                if (p->verify == NULL)
                        return err_static(ERR_NO_MEMORY);
        }
        return NULL;
}

static struct err *write_stored(void *put, const void *data, size_t len)
{
        struct flow_put *p = put;
        cksum_update(p->stored, data, len);
        if (p->o.in_memory) {
                buf_add(&p->memory, data, len);
                return buf_err(&p->memory);
        }
        struct err *e = flow__writer_write(&p->writer, data, len);
        return flow__object_err(e, p->bucket, (struct str){ p->name, p->name_len });
}

/* The key for this write: the caller's, a new one by the bucket's default, or none. */
static struct err *choose_key(struct node *n, const struct bucket *b, const struct flow_put_options *o, struct data_key *ret)
{
        bool ciphertext = o->has_custom && store_custom_get(o->custom, STR(CUSTOM_SEALED)).n > 0;
        char text[192];
        if (!flow_can_encrypt(b) && (ciphertext || flow_key_exists(o->key)))
                return err_new(ERR_UNSUPPORTED, "%s is a cloud's bucket, whose objects Orlop cannot encrypt", bck_text(&b->bck, text));
        if (o->key != NULL && flow_key_exists(o->key)) {
                *ret = *o->key;
                return NULL;
        }
        struct encryption by = ciphertext ? (struct encryption){ .kind = ENCRYPTION_NONE } : flow_bucket_encryption(n, b);
        return flow_key_new(n, &by, NULL, false, ret);
}

static enum write_kind kind_of(const struct flow_put_options *o)
{
        const struct change_cause cause = flow_cause();
        if (!o->streams)
                return cause.via == VIA_COPY && !o->rewrites ? WRITE_COPY : WRITE_LOCAL;
        /* The call to another owner cannot carry other conditions. */
        bool is_portable = o->cond.kind == COND_NONE || o->cond.kind == COND_ABSENT || o->cond.kind == COND_STAMP;
        return is_portable && cause.since == 0 ? WRITE_OBJECT : WRITE_LOCAL;
}

static struct err *begin_writer(struct flow_put *p, const struct write_plan *plan)
{
        const struct obj_key key = { p->bucket->bid, { p->name, p->name_len } };
        return flow__writer_begin(&p->writer, p->node, p->bucket,
                                  &(struct write_subject){ key, key, p->o.size, p->o.moves }, plan);
}

static struct err *begin_in_memory(struct flow_put *p)
{
        ASSERT(p->o.size >= 0);
        p->memory.limit = (size_t)p->o.size + 1; /* 0 would be no limit */
        (void)buf_reserve(&p->memory, (size_t)p->o.size);
        return buf_err(&p->memory);
}

struct err *flow_put_begin(struct node *n, const struct bucket *b, struct str name,
                           const struct flow_put_options *o, struct flow_put **ret)
{
        AUTO_KEY struct data_key data_key;
        const struct write_plan plan = flow__writer_plan(n, b, kind_of(o), o->size);
        TRY(backend_check_writable(&b->bck));
        if (!plan.streams || !o->anywhere || o->in_memory)
                TRY(flow__check_owner(n, b, name));
        TRY(choose_key(n, b, o, &data_key));
        struct flow_put *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->node = n;
        p->bucket = b;
        p->o = *o;
        p->o.cond = flow__write_cond(b, o->cond);
        if (flow_key_exists(&data_key) && o->size >= 0)
                p->o.size = (int64_t)s3_sealed_size((uint64_t)o->size);
        ASSERT(str_copy(p->name, sizeof(p->name), name));
        p->name_len = name.n;
        struct err *e = put_prepare(p, o);
        if (e == NULL)
                e = o->in_memory ? begin_in_memory(p) : begin_writer(p, &plan);
        if (e == NULL && flow_key_exists(&data_key))
                e = flow__cipher_begin(&p->cipher, &data_key, b->props.checksum.type, write_stored, p);
        if (e != NULL) {
                flow_put_abort(p);
                return e;
        }
        *ret = p;
        return NULL;
}

struct err *flow_put_write(struct flow_put *p, const void *data, size_t len)
{
        if (p->verify != NULL)
                cksum_update(p->verify, data, len);
        return encrypts(p) ? flow__cipher_write(&p->cipher, data, len) : write_stored(p, data, len);
}

struct lent flow_put_lend(void *put)
{
        struct flow_put *p = put;
        return encrypts(p) || p->o.in_memory ? (struct lent){ NULL, 0 } : flow__writer_lend(&p->writer);
}

/* Compares what the client announced with what arrived. */
static struct err *put_verify(struct flow_put *p, const char *stored_hex)
{
        if (!p->o.verify || p->o.verify_type == CKSUM_NONE)
                return NULL;
        char hex[CKSUM_HEX_MAX];
        if (p->verify != NULL)
                cksum_final(p->verify, hex);
        else
                str_copy(hex, sizeof(hex), str_of(stored_hex));
        if (str_eq_nocase(str_of(hex), str_of(p->verify_value)))
                return NULL;
        stat_add_of(&p->node->stats, stat_series(&p->node->stats, p->bucket->bid, NULL), STAT_ERR_PUT_CKSUM_N, 1);
        char text[192];
        return err_new(ERR_BAD_CHECKSUM, "BAD CHECKSUM: %s/%s: expected %s(%s), got %s(%s)",
                       bck_text(&p->bucket->bck, text), p->name, cksum_type_name(p->o.verify_type), p->verify_value,
                       cksum_type_name(p->o.verify_type), hex);
}

static struct err *end_encryption(struct flow_put *p)
{
        AUTO_BUF struct buf all = BUF_INIT;
        char hex[CKSUM_HEX_MAX];
        cksum_final(p->cipher.plain, hex);
        TRY(put_verify(p, hex));
        TRY(flow__cipher_end(&p->cipher, hex, p->o.custom, &all));
        return flow_put_set_custom(p, buf_str(&all));
}

/* Verifies the data, and gives the checksum of the stored bytes. */
static struct err *end_data(struct flow_put *p, char ret_hex[static CKSUM_HEX_MAX])
{
        if (encrypts(p))
                TRY(end_encryption(p));
        cksum_final(p->stored, ret_hex);
        return encrypts(p) ? NULL : put_verify(p, ret_hex);
}

/* A failure is the write's result. */
static void make_record(struct flow_put *p)
{
        if (p->has_ended)
                return;
        p->has_ended = true;
        p->result.err = end_data(p, p->cksum);
        p->result.done = p->result.err != NULL;
        p->record = (struct write_record){ .cksum_type = p->bucket->props.checksum.type, .cksum = str_of(p->cksum), .options = p->o,
                                           .encrypted = encrypts(p), .bucket = p->bucket, .dated = p->dated, .origin = p->origin };
}

bool flow_put_suits_page(struct node *n, const struct snapshot *s, const struct bucket *b,
                         uint64_t size)
{
        return size <= PAGED_SIZE_MAX && flow__commits_in_place(b) &&
               !b->props.mirror.enabled && !flow__is_watched(n, s, b) &&
               flow_chunk_size(&b->props, size) == 0 &&
               flow__shape_for_write(s, b, size, flow__small_max(n)) == 0;
}

void flow_put_commit_page(struct flow_put *const *puts, struct arena *const *arenas, unsigned n)
{
        static const struct flow_put_options none;
        struct flow_page *page = n > 0 ? flow_page_begin(puts[0]->node, puts[0]->bucket->bid, &none) : NULL;
        if (page == NULL)
                return;
        for (unsigned i = 0; i < n; i++) {
                struct flow_put *p = puts[i];
                ASSERT(p->o.in_memory && !p->has_ended);
                make_record(p);
                if (!p->result.done)
                        flow__page_add_record(page, (struct str){ p->name, p->name_len }, buf_str(&p->memory),
                                              &p->record, arenas[i], &p->result);
        }
        flow_page_end(page);
}

bool flow_put_is_decided(const struct flow_put *p)
{
        return p->result.done;
}

static struct err *commit_singly(struct flow_put *p, struct arena *a)
{
        if (p->o.in_memory) {
                const struct str name = { p->name, p->name_len };
                const struct write_plan plan = flow__writer_plan(p->node, p->bucket, kind_of(&p->o), p->o.size);
                TRY(flow__check_owner(p->node, p->bucket, name));
                TRY(begin_writer(p, &plan));
                TRY(flow__object_err(flow__writer_write(&p->writer, p->memory.p, p->memory.n), p->bucket, name));
        }
        return flow__writer_commit(&p->writer, &p->record, a);
}

static struct err *commit_put(struct flow_put *p, struct arena *a, struct obj_meta *ret_meta, bool *ret_noop)
{
        char text[192];
        make_record(p);
        struct err *e = p->result.done ? p->result.err : commit_singly(p, a);
        p->result.err = NULL;
        if (err_code(e) == ERR_BUCKET_NOT_FOUND) /* the owner may no longer know its name */
                return err_first(err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist", bck_text(&p->bucket->bck, text)), e);
        TRY(e);
        *ret_meta = p->record.meta;
        *ret_noop = p->record.same;
        return NULL;
}

struct err *flow_put_commit(struct flow_put *p, struct arena *a, struct obj_meta *ret_meta,
                            bool *ret_noop)
{
        struct err *e = commit_put(p, a, ret_meta, ret_noop);
        flow_put_abort(p);
        return e;
}

bool flow_put_small_now(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name, struct str data,
                        const struct put_attrs *attrs, store_put_done_fn *done, void *arg)
{
        return !flow__is_watched(n, s, b) && flow_chunk_size(&b->props, data.n) == 0 &&
               store_put_small_async(n->store, &(struct obj_key){ b->bid, name }, data.p, data.n, SPACE_FOR_CLIENT, attrs, done, arg);
}

void flow_put_abort(struct flow_put *p)
{
        if (p == NULL)
                return;
        cksum_free(p->stored);
        cksum_free(p->verify);
        flow__cipher_fini(&p->cipher);
        flow__writer_fini(&p->writer);
        buf_fini(&p->memory);
        err_free(p->result.err);
        free(p->custom);
        free(p);
}

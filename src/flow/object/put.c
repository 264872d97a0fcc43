/* flow/object/put.c: one write: bytes go to the store while the checksums that are needed are computed on the way.
 *
 * Two checksums at most: the bucket's (stored, returned) and, when the client sent one of another algorithm, the
 * client's (only compared). A mismatch drops the write: the object stays what it was.
 *
 * An encrypted write passes through a sealer first. The record's size and checksum are then the ciphertext's, and the
 * plaintext's checksum becomes a pair. */
#include <stdio.h>

#include "flow/changes/record.h"
#include "flow/crypt/data_key.h"
#include "flow/crypt/master_keys.h"
#include "flow/crypt/plaintext.h"
#include "flow/object/commit.h"
#include "flow/object/direct.h"
#include "flow/object/write.h"
#include "flow/own/begin.h"
#include "flow/own/cause.h"
#include "flow/own/limits.h"

struct flow_put {
        struct node *node;
        const struct bucket *bucket; /* borrowed from the caller's snapshot */
        char name[OBJECT_KEY_MAX + 1];
        size_t name_len;
        struct flow_put_options o;
        char verify_value[CKSUM_HEX_MAX];
        char *custom;
        const struct obj_meta *dated; /* null: the write is a new version */
        struct put *put;
        struct cksum_ctx *stored, *verify; /* verify null: not asked for, or the same as stored */
        /* If this write encrypts: */
        struct s3_sealer *sealer;
        struct cksum_ctx *plain; /* takes the place of `stored` for the client */
        char key_pair[DATA_KEY_PAIR_MAX];
        bool customer_key;
};

static enum cksum_type same_algorithm(enum cksum_type t)
{
        return t == CKSUM_XXHASH ? CKSUM_XXHASH2 : t;
}

static void put_free(struct flow_put *p)
{
        cksum_free(p->stored);
        cksum_free(p->verify);
        cksum_free(p->plain);
        s3_sealer_free(p->sealer);
        free(p->custom);
        free(p);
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
        return flow__object_err(store_put_write(p->put, data, len), p->bucket, (struct str){ p->name, p->name_len });
}

/* The key for this write: the caller's, a new one by the bucket's default, or none. */
static struct err *choose_key(struct node *n, const struct bucket *b, const struct flow_put_options *o, struct data_key *ret)
{
        bool ciphertext = o->has_custom && store_custom_get(o->custom, STR(CUSTOM_SEALED)).n > 0;
        char text[192];
        if (!flow_can_encrypt(b) && (ciphertext || flow_key_exists(o->key)))
                return err_new(ERR_UNSUPPORTED, "%s is a cloud's bucket, whose objects Orlop cannot encrypt", bck_text(&b->bck, text));
        if (flow_key_exists(o->key)) {
                *ret = *o->key;
                return NULL;
        }
        struct encryption by = ciphertext ? (struct encryption){ .kind = ENCRYPTION_NONE } : flow_bucket_encryption(n, b);
        return flow_key_new(n, &by, NULL, false, ret);
}

static struct err *begin_encryption(struct flow_put *p, const struct data_key *key)
{
        p->plain = cksum_new(p->bucket->props.checksum.type);
        if (p->plain == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(p->key_pair, key->pair, sizeof(p->key_pair));
        p->customer_key = key->by.kind == ENCRYPTION_CUSTOMER;
        return s3_sealer_new(key->bytes, write_stored, p, &p->sealer);
}

struct err *flow_put_begin(struct node *n, const struct bucket *b, struct str name, const struct flow_put_options *o,
                           struct flow_put **ret)
{
        AUTO_KEY struct data_key data_key;
        if (!o->fetched)
                TRY(backend_check_writable(&b->bck));
        TRY(flow__check_owner(n, b, name));
        TRY(choose_key(n, b, o, &data_key));
        struct flow_put *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->node = n;
        p->bucket = b;
        p->o = *o;
        if (o->cond.kind != COND_STAMP && !o->fetched && !bck_is_system(&b->bck))
                p->o.cond.since = flow_cause().since;
        if (flow_key_exists(&data_key) && o->size >= 0)
                p->o.size = (int64_t)s3_sealed_size((uint64_t)o->size);
        ASSERT(str_copy(p->name, sizeof(p->name), name));
        p->name_len = name.n;
        struct obj_key key = { b->bid, { p->name, p->name_len } };
        struct err *e = put_prepare(p, o);
        if (e == NULL && o->size > 0 && flow__is_counted(b, name, o)) /* else a client sends much for nothing */
                e = flow__room_check(n, b, name, (uint64_t)p->o.size);
        if (e == NULL)
                e = flow__object_err(store_put_begin(n->store, &key, p->o.size, &p->put), b, name);
        if (e == NULL && flow_key_exists(&data_key))
                e = begin_encryption(p, &data_key);
        if (e != NULL) {
                store_put_abort(p->put);
                put_free(p);
                return e;
        }
        *ret = p;
        return NULL;
}

struct err *flow_put_write(struct flow_put *p, const void *data, size_t len)
{
        if (p->verify != NULL)
                cksum_update(p->verify, data, len);
        if (p->sealer == NULL)
                return write_stored(p, data, len);
        cksum_update(p->plain, data, len);
        return s3_sealer_write(p->sealer, data, len);
}

struct put *flow_put_content(const struct flow_put *p)
{
        return p->sealer == NULL ? p->put : NULL;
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

/* Ends the ciphertext, verifies the plaintext, and adds the key and the plaintext's checksum to the pairs. Under the
 * client's key no checksum is recorded, because it would tell something about the data. */
static struct err *end_encryption(struct flow_put *p)
{
        AUTO_BUF struct buf all = BUF_INIT;
        enum cksum_type type = p->bucket->props.checksum.type;
        char hex[CKSUM_HEX_MAX], value[CKSUM_HEX_MAX + 16] = "";
        cksum_final(p->plain, hex);
        TRY(put_verify(p, hex));
        TRY(s3_sealer_end(p->sealer));
        if (type != CKSUM_NONE && !p->customer_key)
                snprintf(value, sizeof(value), "%s %s", cksum_type_name(type), hex);
        /* The first pair of a name counts. A merge here would lose the caller's empty values, which remove old pairs. */
        buf_add_lstr(&all, STR(CUSTOM_SEALED));
        buf_add_lstr(&all, str_of(p->key_pair));
        buf_add_lstr(&all, STR(CUSTOM_PLAIN_CKSUM));
        buf_add_lstr(&all, str_of(value));
        buf_adds(&all, p->o.custom);
        TRY(buf_err(&all));
        return flow_put_set_custom(p, buf_str(&all));
}

/* The master key may have changed while the data arrived. The job rewrap-keys cannot see this write,
 * so the data key is wrapped again here. */
static struct err *refresh_key(struct flow_put *p)
{
        const struct encryption by = flow_object_encryption(p->o.custom);
        if (by.kind == ENCRYPTION_NONE || !flow_master_keys_exist(p->node->master_keys) ||
            flow_key_is_current(p->node, p->o.custom, &by))
                return NULL;
        AUTO_KEY struct data_key key;
        struct err *e = flow_key_open(p->node, p->o.custom, NULL, &key);
        if (e != NULL && p->sealer != NULL)
                return err_recode(e, ERR_UNAVAILABLE,
                                  "the master key was removed during this write: repeat it");
        if (e != NULL) { /* ciphertext can be copied and restored without its key */
                err_free(e);
                return NULL;
        }
        TRY(flow_key_rewrap(p->node, &key, &by));
        AUTO_BUF struct buf all = BUF_INIT; /* flow_pair_set() would drop the empty values */
        for (struct str rest = p->o.custom, name, value; store_custom_next(&rest, &name, &value);) {
                buf_add_lstr(&all, name);
                buf_add_lstr(&all, str_eq(name, STR(CUSTOM_SEALED)) ? str_of(key.pair) : value);
        }
        TRY(buf_err(&all));
        return flow_put_set_custom(p, buf_str(&all));
}

static struct err *commit_put(struct flow_put *p, struct arena *a, struct obj_meta *ret_meta,
                              bool *ret_noop)
{
        struct str name = { p->name, p->name_len };
        char hex[CKSUM_HEX_MAX];
        struct err *e = p->sealer != NULL ? end_encryption(p) : NULL;
        cksum_final(p->stored, hex);
        if (e == NULL && p->sealer == NULL)
                e = put_verify(p, hex);
        if (e == NULL && (p->sealer != NULL || p->dated == NULL)) /* a restored record stays as it was */
                e = refresh_key(p);
        if (e != NULL) {
                flow_put_abort(p);
                return e;
        }
        struct flow_version v = { .data = flow__put_source(p->put), .put = p->put, .options = &p->o, .dated = p->dated,
                                  .cksum_type = p->bucket->props.checksum.type, .cksum = hex };
        e = flow__commit(p->node, p->bucket, name, &v, a);
        if (e == NULL) {
                *ret_meta = p->sealer != NULL ? flow_plain_meta(&v.meta) : v.meta;
                *ret_noop = v.same;
        } else if (e->code != ERR_BUCKET_NOT_FOUND) { /* clients parse that text */
                e = flow__object_err(e, p->bucket, name);
        }
        put_free(p);
        return e;
}

static struct err *write_again(void *put, const void *data, size_t len)
{
        return flow_put_write(put, data, len);
}

/* Repeats a plaintext write under the bucket's default key. The caller ends *ret, also after an error. */
static struct err *encrypt_late(const struct flow_put *p, struct flow_put **ret)
{
        const struct flow_source data = flow__put_source(p->put);
        struct flow_put_options o = p->o;
        o.size = (int64_t)data.size;
        o.verify_value = str_of(p->verify_value);
        o.has_custom = true;
        o.key = NULL;
        TRY(flow_put_begin(p->node, p->bucket, (struct str){ p->name, p->name_len }, &o, ret));
        (*ret)->o.cond = p->o.cond;
        (*ret)->dated = p->dated;
        return flow__source_each(&data, write_again, *ret);
}

struct err *flow_put_commit(struct flow_put *p, struct arena *a, struct obj_meta *ret_meta,
                            bool *ret_noop)
{
        if (p->sealer != NULL || flow_object_encryption(p->o.custom).kind != ENCRYPTION_NONE ||
            flow_bucket_encryption(p->node, p->bucket).kind == ENCRYPTION_NONE)
                return commit_put(p, a, ret_meta, ret_noop);
        /* Encryption was enabled while the data arrived, and the job `encrypt` may have finished. */
        struct flow_put *encrypted = NULL;
        struct err *e = encrypt_late(p, &encrypted);
        flow_put_abort(p);
        if (e == NULL)
                return commit_put(encrypted, a, ret_meta, ret_noop);
        flow_put_abort(encrypted);
        return e;
}

bool flow_put_small_now(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name, struct str data,
                        const struct put_attrs *attrs, store_put_done_fn *done, void *arg)
{
        return !flow__is_watched(n, s, b) &&
               store_put_small_async(n->store, &(struct obj_key){ b->bid, name }, data.p, data.n, attrs, done, arg);
}

void flow_put_abort(struct flow_put *p)
{
        if (p == NULL)
                return;
        store_put_abort(p->put);
        put_free(p);
}

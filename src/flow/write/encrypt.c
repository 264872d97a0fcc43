/* flow/write/encrypt.c: see encrypt.h. */
#include "flow/write/encrypt.h"

#include <stdio.h>

#include "flow/crypt/master_keys.h"
#include "flow/crypt/plaintext.h"
#include "flow/own/begin.h"

struct err *flow__cipher_begin(struct write_cipher *c, const struct data_key *key,
                               enum cksum_type type, sink_fn *sink, void *arg)
{
        c->plain = cksum_new(type);
        if (c->plain == NULL)
                return err_static(ERR_NO_MEMORY);
        memcpy(c->key_pair, key->pair, sizeof(c->key_pair));
        /* Under the client's key, a checksum would reveal something about the data. */
        c->recorded = key->by.kind == ENCRYPTION_CUSTOMER ? CKSUM_NONE : type;
        return s3_sealer_new(key->bytes, sink, arg, &c->sealer);
}

struct err *flow__cipher_write(void *cipher, const void *p, size_t n)
{
        struct write_cipher *c = cipher;
        cksum_update(c->plain, p, n);
        return s3_sealer_write(c->sealer, p, n);
}

struct err *flow__cipher_end(struct write_cipher *c, const char *plain_cksum, struct str custom,
                             struct buf *ret)
{
        char value[CKSUM_HEX_MAX + 16] = "";
        TRY(s3_sealer_end(c->sealer));
        if (c->recorded != CKSUM_NONE)
                snprintf(value, sizeof(value), "%s %s", cksum_type_name(c->recorded), plain_cksum);
        /* The first entry of a name counts. A merge here would lose the caller's empty values,
         * which remove old entries. */
        buf_add_lstr(ret, STR(CUSTOM_SEALED));
        buf_add_lstr(ret, str_of(c->key_pair));
        buf_add_lstr(ret, STR(CUSTOM_PLAIN_CKSUM));
        buf_add_lstr(ret, str_of(value));
        buf_adds(ret, custom);
        return buf_err(ret);
}

void flow__cipher_fini(struct write_cipher *c)
{
        cksum_free(c->plain);
        s3_sealer_free(c->sealer);
}

/* ---- at the owner ---- */

static bool gets_encrypted(const struct encryption *by, struct str custom)
{
        return by->kind != ENCRYPTION_NONE &&
               flow_object_encryption(custom).kind == ENCRYPTION_NONE;
}

/* The job rewrap-keys cannot see this write, so an outdated data key is wrapped again here.
 * *custom then refers to `memory`. */
static struct err *refresh_key(struct node *n, bool encrypted, struct str *custom,
                               struct buf *memory)
{
        const struct encryption by = flow_object_encryption(*custom);
        if (encrypted && by.kind != ENCRYPTION_CUSTOMER && !flow_master_keys_exist(n->master_keys))
                return err_new(
                        ERR_UNSUPPORTED,
                        "the object's owner has no master keys: start it with --s3-seal-keys");
        if (by.kind == ENCRYPTION_NONE || !flow_master_keys_exist(n->master_keys) ||
            flow_key_is_current(n, *custom, &by))
                return NULL;
        AUTO_KEY struct data_key key;
        struct err *e = flow_key_open(n, *custom, NULL, &key);
        if (e != NULL && encrypted)
                return err_recode(e, ERR_UNAVAILABLE,
                                  "the master key was removed during this write: repeat it");
        if (e != NULL) { /* ciphertext can be copied and restored without its key */
                err_free(e);
                return NULL;
        }
        TRY(flow_key_rewrap(n, &key, &by));
        /* flow_pair_set() would drop the empty values. */
        for (struct str rest = *custom, name, value; store_custom_next(&rest, &name, &value);) {
                buf_add_lstr(memory, name);
                buf_add_lstr(memory, str_eq(name, STR(CUSTOM_SEALED)) ? str_of(key.pair) : value);
        }
        *custom = buf_str(memory);
        return buf_err(memory);
}

/* Encrypts a whole source under a new key. `custom` becomes `ret_custom`. */
static struct err *encrypt_source(struct node *n, const struct encryption *by,
                                  const struct flow_source *data, enum cksum_type type,
                                  struct str custom, sink_fn *sink, void *arg,
                                  struct buf *ret_custom)
{
        AUTO_KEY struct data_key key;
        __attribute__((cleanup(flow__cipher_fini))) struct write_cipher cipher = {};
        char plain[CKSUM_HEX_MAX];
        TRY(flow_key_new(n, by, NULL, false, &key));
        TRY(flow__cipher_begin(&cipher, &key, type, sink, arg));
        TRY(flow__source_each(data, flow__cipher_write, &cipher));
        cksum_final(cipher.plain, plain);
        return flow__cipher_end(&cipher, plain, custom, ret_custom);
}

/* The ciphertext of a write that has arrived as plaintext. All zero: there is none. */
struct late_encryption {
        struct put *put;
        struct cksum_ctx *stored;
        char cksum[CKSUM_HEX_MAX];
        struct buf custom;
};

static void late_fini(struct late_encryption *l)
{
        store_put_abort(l->put);
        cksum_free(l->stored);
        buf_fini(&l->custom);
}

static struct err *write_ciphertext(void *late, const void *p, size_t n)
{
        struct late_encryption *l = late;
        cksum_update(l->stored, p, n);
        return store_put_write(l->put, p, n);
}

static struct err *encrypt_late(struct node *n, const struct obj_key *key,
                                const struct encryption *by, const struct flow_version *v,
                                struct late_encryption *l)
{
        l->stored = cksum_new(v->cksum_type);
        if (l->stored == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow__store_put_begin(n, key, (int64_t)s3_sealed_size(v->data.size), &l->put));
        TRY(encrypt_source(n, by, &v->data, v->cksum_type, v->options->custom, write_ciphertext, l,
                           &l->custom));
        cksum_final(l->stored, l->cksum);
        return NULL;
}

static struct err *commit_rewrapped(struct node *n, const struct bucket *b, struct str name,
                                    bool encrypted, struct flow_version *v, struct arena *a)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        struct flow_put_options o = *v->options;
        struct flow_version rewrapped = *v;
        bool is_restored = !encrypted && v->dated != NULL; /* such a record stays as it was */
        struct err *e = is_restored ? NULL : refresh_key(n, encrypted, &o.custom, &custom);
        if (e != NULL) {
                store_put_abort(v->put);
                return e;
        }
        rewrapped.options = &o;
        e = flow__commit(n, b, name, &rewrapped, a);
        if (e != NULL) /* clients parse the text for a missing bucket */
                return e->code == ERR_BUCKET_NOT_FOUND ? e : flow__object_err(e, b, name);
        v->meta = encrypted ? flow_plain_meta(&rewrapped.meta) : rewrapped.meta;
        v->same = rewrapped.same;
        return NULL;
}

/* Commits an encrypted copy of `v`, and leaves v->put to the caller. */
static struct err *commit_encrypted(struct node *n, const struct bucket *b, struct str name,
                                    const struct encryption *by, struct flow_version *v,
                                    struct arena *a)
{
        __attribute__((cleanup(late_fini))) struct late_encryption l = { .custom = BUF_INIT };
        struct flow_put_options o = *v->options;
        TRY(flow__check_owner(n, b, name));
        TRY(flow__object_err(encrypt_late(n, &(struct obj_key){ b->bid, name }, by, v, &l), b,
                             name));
        o.custom = buf_str(&l.custom);
        struct flow_version ciphertext = { .data = flow__put_source(l.put),
                                           .put = l.put,
                                           .options = &o,
                                           .cksum_type = v->cksum_type,
                                           .cksum = l.cksum,
                                           .dated = v->dated };
        l.put = NULL;
        TRY(commit_rewrapped(n, b, name, true, &ciphertext, a));
        v->meta = ciphertext.meta;
        return NULL;
}

bool flow__has_current_key(struct node *n, const struct bucket *b, const struct write_record *r)
{
        const struct encryption by = flow_object_encryption(r->options.custom);
        if (by.kind == ENCRYPTION_NONE)
                return flow_bucket_encryption(n, b).kind == ENCRYPTION_NONE;
        return (!r->encrypted && r->dated != NULL) ||
               (flow_master_keys_exist(n->master_keys) &&
                flow_key_is_current(n, r->options.custom, &by));
}

struct err *flow__commit_with_current_key(struct node *n, const struct bucket *b, struct str name,
                                          bool encrypted, struct flow_version *v, struct arena *a)
{
        const struct encryption by = flow_bucket_encryption(n, b);
        if (encrypted || !gets_encrypted(&by, v->options->custom))
                return commit_rewrapped(n, b, name, encrypted, v, a);
        /* Encryption was enabled while the data arrived, and the job `encrypt` may have finished. */
        struct err *e = commit_encrypted(n, b, name, &by, v, a);
        store_put_abort(v->put);
        return e;
}

/* ---- in a page ---- */

uint64_t flow__stored_size(struct node *n, const struct bucket *b, struct str custom, uint64_t size)
{
        const struct encryption by = flow_bucket_encryption(n, b);
        return gets_encrypted(&by, custom) ? s3_sealed_size(size) : size;
}

static struct err *write_memory(void *cursor, const void *p, size_t n)
{
        char **at = cursor;
        *at = mempcpy(*at, p, n);
        return NULL;
}

struct err *flow__encrypt_in_memory(struct node *n, const struct bucket *b, struct str *data,
                                    struct str *custom, struct arena *a)
{
        AUTO_BUF struct buf changed = BUF_INIT;
        const struct encryption by = flow_bucket_encryption(n, b);
        if (gets_encrypted(&by, *custom)) {
                const struct flow_source plain = flow__memory_source(*data);
                size_t size = (size_t)s3_sealed_size(data->n);
                char *sealed = arena_alloc(a, size), *at = sealed;
                if (sealed == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(encrypt_source(n, &by, &plain, b->props.checksum.type, *custom, write_memory,
                                   &at, &changed));
                ASSERT(at == sealed + size);
                *data = (struct str){ sealed, size };
        } else {
                struct str unused = *custom;
                TRY(refresh_key(n, false, &unused, &changed));
        }
        if (changed.n == 0)
                return NULL;
        *custom = str_arena(a, buf_str(&changed));
        return custom->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

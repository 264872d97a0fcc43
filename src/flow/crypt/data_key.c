/* flow/crypt/data_key.c: see data_key.h. The pair's forms are "S wrapped", "K:name wrapped" and "C wrapped", followed
 * by " P" for a multipart upload. A named key is never removed, because nothing records which objects need it. */
#include "flow/crypt/data_key.h"

#include <stdio.h>

#include "base/json.h"
#include "cluster/document.h"
#include "cluster/encryption.h"
#include "flow/crypt/master_keys.h"
#include "flow/crypt/missing_key.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/pki.h"
#include "os/random.h"

/* ---- named keys ---- */

static bool is_name(struct str s)
{
        for (size_t i = 0; i < s.n; i++) {
                char c = s.p[i];
                bool alnum = (c >= '0' && c <= '9') || (c >= 'A' && c <= 'Z') || (c >= 'a' && c <= 'z');
                if (!alnum && c != '-' && c != '_' && c != '.')
                        return false;
        }
        return s.n > 0 && s.n <= ENCRYPTION_NAME_MAX;
}

static struct err *named_doc(struct node *n, struct str name, struct arena *a, struct str *ret_key, struct str *ret_body)
{
        *ret_key = str_printf(a, NAMED_KEY_DOC STR_FMT, STR_ARG(name));
        return ret_key->p != NULL ? cluster_doc_get(n->cluster, *ret_key, a, ret_body) : err_static(ERR_NO_MEMORY);
}

struct err *flow_named_key_exists(struct node *n, struct str name, bool *ret)
{
        AUTO_ARENA struct arena a;
        struct str key, body;
        arena_init(&a, 1024, 0);
        TRY(named_doc(n, name, &a, &key, &body));
        *ret = body.p != NULL || str_eq(name, STR(ENCRYPTION_DEFAULT_NAME));
        return NULL;
}

/* The wrapped secret is "name key", so that it is useless in the document of another key. */
static struct err *named_key(struct node *n, struct str name, unsigned char ret[static S3_SEAL_KEY])
{
        AUTO_ARENA struct arena a;
        AUTO_SECRET struct buf plain = BUF_INIT;
        AUTO_JSON json_t *doc = NULL;
        struct str key, body;
        arena_init(&a, 1024, 0);
        TRY(named_doc(n, name, &a, &key, &body));
        if (body.p == NULL)
                return err_new(ERR_INVALID, "encryption key \"" STR_FMT "\" does not exist: create it with orlop s3 kms add",
                               STR_ARG(name));
        TRY(json_parse(body, SIZE_MAX, &doc));
        TRY(flow_master_unwrap(n->master_keys, json_str(json_object_get(doc, "sealed")), &plain));
        if (plain.n != name.n + 1 + S3_SEAL_KEY || !str_starts(buf_str(&plain), name))
                return err_new(ERR_CORRUPT, "the document of encryption key \"" STR_FMT "\" holds another key", STR_ARG(name));
        memcpy(ret, plain.p + name.n + 1, S3_SEAL_KEY);
        return NULL;
}

static struct err *write_named(struct node *n, struct str name, struct buf *b)
{
        AUTO_SECRET struct buf plain = BUF_INIT;
        AUTO_BUF struct buf wrapped = BUF_INIT;
        struct json_w j;
        buf_adds(&plain, name);
        buf_addc(&plain, ' ');
        char *key = buf_reserve(&plain, S3_SEAL_KEY);
        if (key == NULL)
                return err_static(ERR_NO_MEMORY);
        random_bytes(key, S3_SEAL_KEY);
        plain.n += S3_SEAL_KEY;
        TRY(flow_master_wrap(n->master_keys, buf_str(&plain), &wrapped));
        jw_init(&j, b, false);
        jw_object(&j, NULL);
        jw_str(&j, "sealed", buf_str(&wrapped));
        jw_int(&j, "created", date_now_ns());
        jw_object_end(&j);
        return buf_err(b);
}

struct err *flow_named_key_add(struct node *n, struct str name)
{
        AUTO_ARENA struct arena a;
        AUTO_BUF struct buf b = BUF_INIT;
        struct str key, body;
        arena_init(&a, 1024, 0);
        if (!is_name(name))
                return err_new(ERR_INVALID, "a key's name has 1 to %d letters, digits and characters of -_.", ENCRYPTION_NAME_MAX);
        if (!flow_master_keys_exist(n->master_keys))
                return err_new(ERR_INVALID, "named keys require a master key: start the nodes with --s3-seal-keys FILE");
        TRY(named_doc(n, name, &a, &key, &body));
        if (body.p != NULL)
                return err_new(ERR_CONFLICT, "key " STR_FMT " exists", STR_ARG(name));
        TRY(write_named(n, name, &b));
        struct err *e = cluster_doc_swap(n->cluster, key, STR_NONE, buf_str(&b));
        return err_code(e) == ERR_CONFLICT ? err_wrap(e, "key " STR_FMT " exists", STR_ARG(name)) : e;
}

/* ---- data keys ---- */

bool flow_can_encrypt(const struct bucket *b)
{
        return !bck_is_remote(&b->bck);
}

struct encryption flow_bucket_encryption(struct node *n, const struct bucket *b)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct encryption *e = flow_can_encrypt(b) ? snapshot_encryption(s, b->bid) : NULL;
        return e != NULL ? *e : (struct encryption){ .kind = ENCRYPTION_NONE };
}

struct encryption flow_object_encryption(struct str custom)
{
        struct str rest = store_custom_get(custom, STR(CUSTOM_SEALED)), kind = str_cut(&rest, ' ');
        if (kind.n == 0)
                return (struct encryption){ .kind = ENCRYPTION_NONE };
        if (str_eq(kind, STR("C")))
                return (struct encryption){ .kind = ENCRYPTION_CUSTOMER };
        return encryption_by_name(str_starts(kind, STR("K:")) ? str_skip(kind, 2) : STR_NONE);
}

static bool is_by_master(const struct encryption *by)
{
        return by->kind == ENCRYPTION_MASTER || (by->kind == ENCRYPTION_NAMED && strcmp(by->name, ENCRYPTION_DEFAULT_NAME) == 0);
}

static struct str wrapped_of(struct str pair)
{
        (void)str_cut(&pair, ' ');
        return str_cut(&pair, ' ');
}

/* Writes k->pair. */
static struct err *wrap(struct node *n, struct data_key *k, const unsigned char *customer)
{
        AUTO_BUF struct buf wrapped = BUF_INIT;
        struct str plain = { (const char *)k->bytes, sizeof(k->bytes) };
        unsigned char named[S3_SEAL_KEY];
        if (k->by.kind == ENCRYPTION_CUSTOMER) {
                TRY(pki_seal(customer, plain, &wrapped));
        } else if (is_by_master(&k->by) || !flow_master_keys_exist(n->master_keys)) {
                TRY(flow_master_wrap(n->master_keys, plain, &wrapped));
        } else {
                TRY(named_key(n, str_of(k->by.name), named));
                struct err *e = pki_seal(named, plain, &wrapped);
                explicit_bzero(named, sizeof(named));
                TRY(e);
        }
        const char *kind = k->by.kind == ENCRYPTION_CUSTOMER ? "C" : k->by.kind == ENCRYPTION_MASTER ? "S" : "K:";
        int length = snprintf(k->pair, sizeof(k->pair), "%s%s %s%s", kind, k->by.name, buf_cstr(&wrapped), k->parts ? " P" : "");
        ASSERT(length < (int)sizeof(k->pair));
        return NULL;
}

struct err *flow_key_new(struct node *n, const struct encryption *by, const unsigned char *customer, bool parts,
                         struct data_key *ret)
{
        *ret = (struct data_key){ .by = *by, .parts = parts };
        if (by->kind == ENCRYPTION_NONE)
                return NULL;
        random_bytes(ret->bytes, sizeof(ret->bytes));
        return wrap(n, ret, customer);
}

static struct err *unwrap(struct node *n, const struct data_key *k, const unsigned char *customer, struct buf *ret)
{
        unsigned char named[S3_SEAL_KEY];
        if (is_by_master(&k->by))
                return flow_master_unwrap(n->master_keys, wrapped_of(str_of(k->pair)), ret);
        if (k->by.kind == ENCRYPTION_NAMED) {
                TRY(named_key(n, str_of(k->by.name), named));
                struct err *e = pki_unseal(named, wrapped_of(str_of(k->pair)), ret);
                explicit_bzero(named, sizeof(named));
                return e;
        }
        if (customer == NULL)
                return err_new(ERR_FORBIDDEN, "the object is encrypted with a customer-provided key (SSE-C), and can be read only "
                                              "through the S3 API with that key");
        struct err *e = pki_unseal(customer, wrapped_of(str_of(k->pair)), ret);
        return e != NULL ? err_recode(e, ERR_FORBIDDEN, "the object is encrypted with another customer-provided key") : NULL;
}

struct err *flow_key_open(struct node *n, struct str custom, const unsigned char *customer, struct data_key *ret)
{
        AUTO_SECRET struct buf plain = BUF_INIT;
        struct str pair = store_custom_get(custom, STR(CUSTOM_SEALED));
        *ret = (struct data_key){ .by = flow_object_encryption(custom), .parts = str_ends(pair, STR(" P")) };
        if (ret->by.kind == ENCRYPTION_NONE)
                return NULL;
        if (!str_copy(ret->pair, sizeof(ret->pair), pair))
                return err_new(ERR_CORRUPT, "the object's wrapped key is too long (%zu bytes)", pair.n);
        struct err *e = unwrap(n, ret, customer, &plain);
        if (err_code(e) == ERR_CORRUPT && n->work != NULL)
                atomic_store(&n->work->lacked_key_ns, clock_mono_ns());
        TRY(e);
        if (plain.n != S3_SEAL_KEY)
                return err_new(ERR_CORRUPT, "the object's key has %zu bytes instead of %d", plain.n, S3_SEAL_KEY);
        memcpy(ret->bytes, plain.p, S3_SEAL_KEY);
        return NULL;
}

bool flow_lacks_key(struct node *n)
{
        int64_t when = atomic_load(&n->work->lacked_key_ns);
        return when != 0 && clock_mono_ns() - when < 60 * NS_PER_SEC;
}

bool flow_key_is_current(struct node *n, struct str custom, const struct encryption *by)
{
        struct encryption now = flow_object_encryption(custom);
        return now.kind == by->kind && strcmp(now.name, by->name) == 0 &&
               (!is_by_master(by) || flow_master_is_current(n->master_keys, wrapped_of(store_custom_get(custom, STR(CUSTOM_SEALED)))));
}

struct err *flow_key_rewrap(struct node *n, struct data_key *k, const struct encryption *by)
{
        ASSERT(flow_key_exists(k) && by->kind != ENCRYPTION_NONE && by->kind != ENCRYPTION_CUSTOMER);
        k->by = *by;
        return wrap(n, k, NULL);
}

struct err *flow_pair_set(struct str custom, const char *name, struct str value, struct buf *ret)
{
        AUTO_BUF struct buf pair = BUF_INIT;
        buf_add_lstr(&pair, str_of(name));
        buf_add_lstr(&pair, value);
        TRY(buf_err(&pair));
        store_custom_merge(custom, buf_str(&pair), ret);
        return buf_err(ret);
}

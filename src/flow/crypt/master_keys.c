/* flow/crypt/master_keys.c: see master_keys.h. */
#include "flow/crypt/master_keys.h"

#include "base/hash.h"
#include "base/text.h"
#include "os/file.h"
#include "os/lane_lock.h"
#include "os/pki.h"
#include "os/secret.h"
#include "s3/seal.h"

#define FILE_MAX 65536

struct master_keys {
        const char *path;
        struct lane_lock lock; /* guards the rest */
        unsigned n;
        unsigned char key[MASTER_KEYS_MAX][S3_SEAL_KEY];
        uint64_t fingerprint[MASTER_KEYS_MAX];
};

static struct err *read_keys(struct str text, struct master_keys *k)
{
        for (struct str line; text_line(&text, &line);) {
                line = str_trim(line);
                if (line.p[0] == '#')
                        continue;
                if (k->n == MASTER_KEYS_MAX || line.n != 2 * S3_SEAL_KEY)
                        return err_new(ERR_MALFORMED,
                                       "expecting 1 to %d lines of %d hexadecimal digits",
                                       MASTER_KEYS_MAX, 2 * S3_SEAL_KEY);
                for (unsigned i = 0; i < S3_SEAL_KEY / 8; i++) {
                        uint64_t v;
                        if (!str_hex64((struct str){ line.p + (size_t)16 * i, 16 }, &v))
                                return err_new(ERR_MALFORMED, "a key has %d hexadecimal digits",
                                               2 * S3_SEAL_KEY);
                        for (unsigned b = 0; b < 8; b++)
                                k->key[k->n][8 * i + b] = (unsigned char)(v >> (56 - 8 * b));
                }
                k->fingerprint[k->n] = hash_fingerprint(k->key[k->n], S3_SEAL_KEY);
                k->n++;
        }
        return k->n > 0 ? NULL : err_new(ERR_MALFORMED, "there is no key in it");
}

static struct err *load(const char *path, struct master_keys *k)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct err *e = secret_read_private(path, FILE_MAX, &b);
        if (e == NULL)
                e = read_keys(buf_str(&b), k);
        if (b.p != NULL)
                explicit_bzero(b.p, b.n);
        return e;
}

struct err *flow_master_keys_new(const char *path, struct master_keys **ret)
{
        struct master_keys *k = calloc(1, sizeof(*k));
        if (k == NULL)
                return err_static(ERR_NO_MEMORY);
        lane_lock_init(&k->lock, "flow.master_keys");
        k->path = path;
        struct err *e = flow_master_keys_reload(k);
        if (e != NULL) {
                flow_master_keys_free(k);
                return e;
        }
        *ret = k;
        return NULL;
}

struct err *flow_master_keys_reload(struct master_keys *k)
{
        struct master_keys fresh = { .n = 0 };
        if (k == NULL)
                return NULL;
        struct err *e = load(k->path, &fresh);
        if (e == NULL) {
                WRITE_SCOPE(&k->lock);
                memcpy(k->key, fresh.key, sizeof(k->key));
                memcpy(k->fingerprint, fresh.fingerprint, sizeof(k->fingerprint));
                k->n = fresh.n;
        }
        explicit_bzero(fresh.key, sizeof(fresh.key));
        return err_wrap(e, "--s3-seal-keys %s", k->path);
}

void flow_master_keys_free(struct master_keys *k)
{
        if (k == NULL)
                return;
        lane_lock_fini(&k->lock);
        explicit_bzero(k, sizeof(*k));
        free(k);
}

/* Copies the keys, so that readers do not wait for each other's cryptography. Returns their number. */
static unsigned copy_keys(struct master_keys *k, unsigned char ret[static MASTER_KEYS_MAX][S3_SEAL_KEY])
{
        if (k == NULL)
                return 0;
        READ_SCOPE(&k->lock);
        memcpy(ret, k->key, sizeof(k->key));
        return k->n;
}

struct err *flow_master_wrap(struct master_keys *k, struct str plain, struct buf *b)
{
        unsigned char keys[MASTER_KEYS_MAX][S3_SEAL_KEY];
        if (copy_keys(k, keys) == 0)
                return err_new(ERR_UNSUPPORTED, "server-side encryption requires master keys: start every node with --s3-seal-keys");
        struct err *e = pki_seal(keys[0], plain, b);
        explicit_bzero(keys, sizeof(keys));
        return e;
}

/* Tries the first `most` keys. */
static bool unwrap(struct master_keys *k, unsigned most, struct str wrapped, struct buf *b)
{
        unsigned char keys[MASTER_KEYS_MAX][S3_SEAL_KEY];
        unsigned count = copy_keys(k, keys);
        bool opened = false;
        for (unsigned i = 0; i < MIN(count, most) && !opened; i++) {
                struct err *e = pki_unseal(keys[i], wrapped, b);
                opened = e == NULL;
                err_free(e);
        }
        explicit_bzero(keys, sizeof(keys));
        return opened;
}

struct err *flow_master_unwrap(struct master_keys *k, struct str wrapped, struct buf *b)
{
        if (unwrap(k, MASTER_KEYS_MAX, wrapped, b))
                return NULL;
        return err_new(ERR_CORRUPT, "no key of --s3-seal-keys opens it: this node lacks the master key that encrypted it");
}

bool flow_master_derive(struct master_keys *k, struct str purpose, unsigned char ret[static 32])
{
        if (k == NULL)
                return false;
        READ_SCOPE(&k->lock);
        hash_hmac_sha256(k->key[0], S3_SEAL_KEY, purpose.p, purpose.n, ret);
        return true;
}

void flow_master_fingerprints(struct master_keys *k, uint64_t ret[static MASTER_KEYS_MAX])
{
        memset(ret, 0, MASTER_KEYS_MAX * sizeof(*ret));
        if (k == NULL)
                return;
        READ_SCOPE(&k->lock);
        memcpy(ret, k->fingerprint, sizeof(k->fingerprint));
}

bool flow_master_is_current(struct master_keys *k, struct str wrapped)
{
        AUTO_SECRET struct buf plain = BUF_INIT;
        return unwrap(k, 1, wrapped, &plain);
}

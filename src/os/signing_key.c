/* os/signing_key.c: see signing_key.h. Signatures of ES256 are two numbers of 32 bytes in a token (RFC 7518 §3.4), and DER in OpenSSL. */
#include "os/signing_key.h"

#include <stdlib.h>

#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/param_build.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <openssl/x509.h>

#include "base/hash.h"

#define RSA_LEAST_BITS 2048
#define ES256_NUMBER 32
#define SIGNATURE_MAX 2048

enum kind { SECRET, RSA_KEY, EC_KEY_P256, ED25519_KEY };
struct method {
        const char *name, *alias;
        enum kind kind;
        const EVP_MD *(*digest)(void);
        bool pss;
};
/* The first of a kind is what such a key is for when nobody says. */
static const struct method methods[] = {
        { "HS256", "HMAC", SECRET, EVP_sha256, false }, { "HS384", "", SECRET, EVP_sha384, false },  { "HS512", "", SECRET, EVP_sha512, false },
        { "RS256", "RSA", RSA_KEY, EVP_sha256, false }, { "RS384", "", RSA_KEY, EVP_sha384, false }, { "RS512", "", RSA_KEY, EVP_sha512, false },
        { "PS256", "", RSA_KEY, EVP_sha256, true },     { "PS384", "", RSA_KEY, EVP_sha384, true },  { "PS512", "", RSA_KEY, EVP_sha512, true },
        { "ES256", "", EC_KEY_P256, EVP_sha256, false }, { "EdDSA", "", ED25519_KEY, NULL, false },
};

struct signing_key {
        const struct method *method;
        EVP_PKEY *pair;        /* null: a shared secret */
        bool can_sign;
        size_t secret_n;
        unsigned char secret[];
};

static const EVP_MD *digest_of(const struct signing_key *k)
{
        return k->method->digest != NULL ? k->method->digest() : NULL;
}

/* ---- reading ---- */

static int no_password(char *buf, int size, int rwflag, void *arg)
{
        (void)buf, (void)size, (void)rwflag, (void)arg;
        return -1; /* else OpenSSL asks at the terminal */
}

static bool is_pem(struct str text)
{
        return str_find_str(text, STR("-----BEGIN ")) >= 0;
}

static EVP_PKEY *read_pem(struct str text, bool private)
{
        BIO *b = BIO_new_mem_buf(text.p, (int)text.n);
        EVP_PKEY *p = NULL;
        if (b != NULL)
                p = private ? PEM_read_bio_PrivateKey(b, NULL, no_password, NULL) : PEM_read_bio_PUBKEY(b, NULL, no_password, NULL);
        BIO_free(b);
        return p;
}

static EVP_PKEY *read_der(struct str text)
{
        AUTO_ARENA struct arena a;
        struct str der;
        arena_init(&a, 0, 0);
        struct err *e = str_base64_decode(&a, text, &der);
        const unsigned char *p = e == NULL ? (const unsigned char *)der.p : NULL;
        err_free(e);
        return p != NULL ? d2i_PUBKEY(NULL, &p, (long)der.n) : NULL;
}

static bool is_strong(EVP_PKEY *p, enum kind kind)
{
        char group[32] = "";
        switch (kind) {
        case RSA_KEY:
                return EVP_PKEY_get_bits(p) >= RSA_LEAST_BITS;
        case EC_KEY_P256:
                return EVP_PKEY_get_group_name(p, group, sizeof(group), NULL) == 1 && strcmp(group, "prime256v1") == 0;
        case ED25519_KEY:
                return true;
        case SECRET:
                break;
        }
        return false;
}

static enum kind kind_of(EVP_PKEY *p)
{
        int id = EVP_PKEY_get_base_id(p);
        return id == EVP_PKEY_RSA ? RSA_KEY : id == EVP_PKEY_EC ? EC_KEY_P256 : id == EVP_PKEY_ED25519 ? ED25519_KEY : SECRET;
}

static const struct method *find_method(struct str name)
{
        for (size_t i = 0; i < ARRAY_LEN(methods); i++)
                if (str_eq(name, str_of(methods[i].name)) || str_eq(name, str_of(methods[i].alias)))
                        return &methods[i];
        return NULL;
}

static const struct method *method_for(enum kind kind)
{
        for (size_t i = 0; i < ARRAY_LEN(methods); i++)
                if (methods[i].kind == kind)
                        return &methods[i];
        return NULL;
}

static struct err *new_secret(struct str text, const struct method *m, struct signing_key **ret)
{
        if (text.n < SIGNING_SECRET_LEAST)
                return err_new(ERR_INVALID, "a shared secret for tokens has at least %d characters", SIGNING_SECRET_LEAST);
        struct signing_key *k = calloc(1, sizeof(*k) + text.n);
        if (k == NULL)
                return err_static(ERR_NO_MEMORY);
        k->method = m;
        k->can_sign = true;
        k->secret_n = text.n;
        memcpy(k->secret, text.p, text.n);
        *ret = k;
        return NULL;
}

static struct err *new_pair(EVP_PKEY *pair, bool private, const struct method *m, struct signing_key **ret)
{
        struct signing_key *k = calloc(1, sizeof(*k));
        enum kind kind = kind_of(pair);
        struct err *e = NULL;
        if (m == NULL)
                m = method_for(kind);
        if (k == NULL)
                e = err_static(ERR_NO_MEMORY);
        else if (m == NULL || kind == SECRET || kind != m->kind)
                e = err_new(ERR_INVALID, "the key is not one for %s", m == NULL || kind == SECRET ? "tokens" : m->name);
        else if (!is_strong(pair, kind))
                e = err_new(ERR_INVALID, "the key is too weak, or uses an unsupported curve: tokens require RSA of %d bits or more, or P-256", RSA_LEAST_BITS);
        if (e != NULL) {
                free(k);
                EVP_PKEY_free(pair);
                return e;
        }
        k->method = m;
        k->pair = pair;
        k->can_sign = private;
        *ret = k;
        return NULL;
}

struct err *signing_key_new(struct str text, struct str method, struct signing_key **ret)
{
        const struct method *m = method.n > 0 ? find_method(method) : NULL;
        bool pem = is_pem(text), private = str_find_str(text, STR("PRIVATE KEY-----")) >= 0;
        if (method.n > 0 && m == NULL)
                return err_new(ERR_INVALID, "unknown signature method \"" STR_FMT "\"", STR_ARG(method));
        if (text.n == 0 || text.n > SIGNING_KEY_MAX)
                return err_new(ERR_INVALID, "a key for tokens has 1 to %zu characters", SIGNING_KEY_MAX);
        bool secret = m != NULL ? m->kind == SECRET : !pem;
        EVP_PKEY *pair = pem ? read_pem(text, private) : read_der(text);
        /* everybody may know a public key: as a secret it would let everybody sign */
        if (secret && (pem || pair != NULL)) {
                EVP_PKEY_free(pair);
                return err_new(ERR_INVALID, "the key is part of a key pair, not a shared secret: set its "
                                            "method to RS256, ES256 or EdDSA");
        }
        if (secret)
                return new_secret(text, m != NULL ? m : method_for(SECRET), ret);
        if (pair == NULL)
                return err_new(ERR_INVALID, "no key can be read from the text: expecting PEM without a password, or base64 of a public key");
        return new_pair(pair, private, m, ret);
}

/* ---- making ---- */

static bool write_pair(EVP_PKEY *p, BIO *pem, unsigned char **ret_der, int *ret_n)
{
        *ret_n = i2d_PUBKEY(p, ret_der);
        return *ret_n > 0 && PEM_write_bio_PrivateKey(pem, p, NULL, NULL, 0, NULL, NULL) == 1;
}

struct err *signing_key_make(struct buf *ret_pem, struct buf *ret_public)
{
        AUTO_ARENA struct arena a;
        EVP_PKEY *p = EVP_RSA_gen(RSA_LEAST_BITS);
        BIO *pem = BIO_new(BIO_s_mem());
        unsigned char *der = NULL;
        char *text = NULL;
        int n = 0;
        arena_init(&a, 1024, 0);
        bool ok = p != NULL && pem != NULL && write_pair(p, pem, &der, &n);
        if (ok) {
                long length = BIO_get_mem_data(pem, &text);
                buf_add(ret_pem, text, (size_t)length);
                OPENSSL_cleanse(text, (size_t)length);
                buf_adds(ret_public, str_base64(&a, der, (size_t)n));
        }
        OPENSSL_free(der);
        BIO_free(pem);
        EVP_PKEY_free(p);
        if (!ok)
                return err_new(ERR_INTERNAL, "cannot generate a key");
        TRY(buf_err(ret_pem));
        return buf_err(ret_public);
}

/* ---- keys as JSON ---- */

/* The bytes of one member; p null: it is absent or malformed. */
static struct str member(struct arena *a, const json_t *jwk, const char *name)
{
        struct str text = json_str(json_object_get(jwk, name)), bytes = STR_NONE;
        if (text.n > 0)
                err_free(str_base64_decode(a, text, &bytes));
        return bytes;
}

static EVP_PKEY *from_params(const char *type, OSSL_PARAM_BLD *b)
{
        OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(b);
        EVP_PKEY_CTX *c = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
        EVP_PKEY *p = NULL;
        if (params == NULL || c == NULL || EVP_PKEY_fromdata_init(c) != 1 || EVP_PKEY_fromdata(c, &p, EVP_PKEY_PUBLIC_KEY, params) != 1)
                p = NULL;
        EVP_PKEY_CTX_free(c);
        OSSL_PARAM_free(params);
        return p;
}

static EVP_PKEY *rsa_of(struct str n, struct str e)
{
        OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
        BIGNUM *bn = BN_bin2bn((const unsigned char *)n.p, (int)n.n, NULL), *be = BN_bin2bn((const unsigned char *)e.p, (int)e.n, NULL);
        EVP_PKEY *p = NULL;
        if (b != NULL && bn != NULL && be != NULL && OSSL_PARAM_BLD_push_BN(b, "n", bn) == 1 && OSSL_PARAM_BLD_push_BN(b, "e", be) == 1)
                p = from_params("RSA", b);
        OSSL_PARAM_BLD_free(b);
        BN_free(bn);
        BN_free(be);
        return p;
}

static EVP_PKEY *p256_of(struct str x, struct str y)
{
        unsigned char point[1 + 2 * ES256_NUMBER] = { 4 }; /* not compressed */
        OSSL_PARAM_BLD *b = OSSL_PARAM_BLD_new();
        EVP_PKEY *p = NULL;
        memcpy(point + 1, x.p, ES256_NUMBER);
        memcpy(point + 1 + ES256_NUMBER, y.p, ES256_NUMBER);
        if (b != NULL && OSSL_PARAM_BLD_push_utf8_string(b, "group", "prime256v1", 0) == 1 && OSSL_PARAM_BLD_push_octet_string(b, "pub", point, sizeof(point)) == 1)
                p = from_params("EC", b);
        OSSL_PARAM_BLD_free(b);
        return p;
}

struct err *signing_key_from_jwk(const json_t *jwk, struct signing_key **ret)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 4096, 0);
        struct str type = json_str(json_object_get(jwk, "kty")), curve = json_str(json_object_get(jwk, "crv")), alg = json_str(json_object_get(jwk, "alg"));
        struct str n = member(&a, jwk, "n"), e = member(&a, jwk, "e"), x = member(&a, jwk, "x"), y = member(&a, jwk, "y");
        const struct method *m = alg.n > 0 ? find_method(alg) : NULL;
        EVP_PKEY *p = NULL;
        if (alg.n > 0 && (m == NULL || m->kind == SECRET))
                return err_new(ERR_INVALID, "the algorithm \"" STR_FMT "\" is not supported", STR_ARG(alg));
        if (str_eq(type, STR("RSA")) && n.n > 0 && e.n > 0)
                p = rsa_of(n, e);
        else if (str_eq(type, STR("EC")) && str_eq(curve, STR("P-256")) && x.n == ES256_NUMBER && y.n == ES256_NUMBER)
                p = p256_of(x, y);
        else if (str_eq(type, STR("OKP")) && str_eq(curve, STR("Ed25519")))
                p = EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, NULL, (const unsigned char *)x.p, x.n);
        return p != NULL ? new_pair(p, false, m, ret) : err_new(ERR_INVALID, "the JSON Web Key is not a valid RSA, P-256 or Ed25519 public key");
}

void signing_key_free(struct signing_key *k)
{
        if (k == NULL)
                return;
        EVP_PKEY_free(k->pair);
        explicit_bzero(k->secret, k->secret_n);
        free(k);
}

uint64_t signing_key_fingerprint(const struct signing_key *k)
{
        if (k == NULL)
                return 0;
        if (k->pair == NULL)
                return hash_fingerprint(k->secret, k->secret_n);
        unsigned char *der = NULL;
        int n = i2d_PUBKEY(k->pair, &der);
        uint64_t fingerprint = n > 0 ? hash_fingerprint(der, (size_t)n) : 0;
        OPENSSL_free(der);
        return fingerprint;
}

const char *signing_key_method(const struct signing_key *k)
{
        return k->method->name;
}

/* ---- signatures ---- */

static size_t mac(const struct signing_key *k, struct str text, unsigned char out[static EVP_MAX_MD_SIZE])
{
        unsigned n = 0;
        return HMAC(digest_of(k), k->secret, (int)k->secret_n, (const unsigned char *)text.p, text.n, out, &n) != NULL ? n : 0;
}

/* r and s of 32 bytes each → DER, which the caller frees by OPENSSL_free; 0: not of this form. */
static int es256_to_der(struct str signature, unsigned char **ret)
{
        const unsigned char *p = (const unsigned char *)signature.p;
        if (signature.n != 2 * (size_t)ES256_NUMBER)
                return 0;
        ECDSA_SIG *sig = ECDSA_SIG_new();
        BIGNUM *r = BN_bin2bn(p, ES256_NUMBER, NULL), *s = BN_bin2bn(p + ES256_NUMBER, ES256_NUMBER, NULL);
        int n = 0;
        if (sig != NULL && r != NULL && s != NULL && ECDSA_SIG_set0(sig, r, s) == 1) {
                r = s = NULL; /* sig's now */
                n = i2d_ECDSA_SIG(sig, ret);
        }
        BN_free(r);
        BN_free(s);
        ECDSA_SIG_free(sig);
        return MAX(n, 0);
}

static bool es256_from_der(const unsigned char *der, size_t n, unsigned char out[static 2 * ES256_NUMBER])
{
        ECDSA_SIG *sig = d2i_ECDSA_SIG(NULL, &der, (long)n);
        bool ok = sig != NULL && BN_bn2binpad(ECDSA_SIG_get0_r(sig), out, ES256_NUMBER) > 0 &&
                  BN_bn2binpad(ECDSA_SIG_get0_s(sig), out + ES256_NUMBER, ES256_NUMBER) > 0;
        ECDSA_SIG_free(sig);
        return ok;
}

/* RFC 7518 §3.5: MGF1 uses the signature's hash, as it does by default, and the salt is as long as that hash. */
static bool set_padding(const struct signing_key *k, EVP_PKEY_CTX *c)
{
        return !k->method->pss ||
               (EVP_PKEY_CTX_set_rsa_padding(c, RSA_PKCS1_PSS_PADDING) > 0 && EVP_PKEY_CTX_set_rsa_pss_saltlen(c, RSA_PSS_SALTLEN_DIGEST) > 0);
}

static bool verify_pair(const struct signing_key *k, struct str text, const unsigned char *sig, size_t n)
{
        EVP_MD_CTX *c = EVP_MD_CTX_new();
        EVP_PKEY_CTX *how = NULL; /* c owns it */
        bool ok = c != NULL && EVP_DigestVerifyInit(c, &how, digest_of(k), NULL, k->pair) == 1 && set_padding(k, how) &&
                  EVP_DigestVerify(c, sig, n, (const unsigned char *)text.p, text.n) == 1;
        EVP_MD_CTX_free(c);
        return ok;
}

bool signing_key_verify(const struct signing_key *k, struct str text, struct str signature)
{
        unsigned char right[EVP_MAX_MD_SIZE], *der = NULL;
        if (signature.n == 0)
                return false;
        if (k->pair == NULL) {
                size_t n = mac(k, text, right);
                return n > 0 && signature.n == n && hash_equal_ct(right, signature.p, n);
        }
        if (k->method->kind != EC_KEY_P256)
                return verify_pair(k, text, (const unsigned char *)signature.p, signature.n);
        int n = es256_to_der(signature, &der);
        bool ok = n > 0 && verify_pair(k, text, der, (size_t)n);
        OPENSSL_free(der);
        return ok;
}

static size_t sign_pair(const struct signing_key *k, struct str text, unsigned char out[static SIGNATURE_MAX])
{
        EVP_MD_CTX *c = EVP_MD_CTX_new();
        size_t n = SIGNATURE_MAX;
        EVP_PKEY_CTX *how = NULL; /* c owns it */
        bool ok = c != NULL && EVP_DigestSignInit(c, &how, digest_of(k), NULL, k->pair) == 1 && set_padding(k, how) &&
                  EVP_DigestSign(c, out, &n, (const unsigned char *)text.p, text.n) == 1;
        EVP_MD_CTX_free(c);
        return ok ? n : 0;
}

struct err *signing_key_sign(const struct signing_key *k, struct str text, struct buf *ret)
{
        unsigned char out[SIGNATURE_MAX], numbers[2 * ES256_NUMBER];
        if (!k->can_sign)
                return err_new(ERR_INVALID, "a public key cannot sign");
        size_t n = k->pair == NULL ? mac(k, text, out) : sign_pair(k, text, out);
        if (n > 0 && k->method->kind == EC_KEY_P256) {
                n = es256_from_der(out, n, numbers) ? sizeof(numbers) : 0;
                memcpy(out, numbers, n);
        }
        if (n == 0)
                return err_new(ERR_INTERNAL, "signing by %s failed", k->method->name);
        buf_add(ret, out, n);
        return buf_err(ret);
}

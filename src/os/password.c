/* os/password.c: see password.h. The parameters stand in the text: those of later texts may differ. */
#include "os/password.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <stdlib.h>

#include "base/hash.h"
#include "os/random.h"

#define LOG_N 15u
#define TEST_LOG_N 8u
#define R 8u
#define P 1u
#define SALT 16u
#define HASH 32u
#define MEMORY ((uint64_t)64 << 20) /* what a text may ask for at most */

struct scrypt {
        unsigned log_n, r, p;
        unsigned char salt[SALT], hash[HASH];
};

/* The parameters of a new text. The tests create hundreds of users, and ask for cheap ones.
 * A build without the fault layer ignores that. */
static struct scrypt parameters(void)
{
        struct scrypt s = { .log_n = LOG_N, .r = R, .p = P };
#if ORLOP_FAULTS
        if (str_eq(str_of(getenv("ORLOP_TEST_PASSWORDS")), STR("weak")))
                s.log_n = TEST_LOG_N;
#endif
        return s;
}

static bool run(struct str password, const struct scrypt *s, unsigned char out[static HASH])
{
        return EVP_PBE_scrypt(password.p != NULL ? password.p : "", password.n, s->salt, SALT,
                              UINT64_C(1) << s->log_n, s->r, s->p, MEMORY, out, HASH) == 1;
}

static void format(const struct scrypt *s, char ret[static PASSWORD_TEXT_MAX])
{
        char salt[2 * SALT + 1], hash[2 * HASH + 1];
        str_to_hex(s->salt, SALT, salt);
        str_to_hex(s->hash, HASH, hash);
        snprintf(ret, PASSWORD_TEXT_MAX, "$scrypt$ln=%u,r=%u,p=%u$%s$%s", s->log_n, s->r, s->p, salt, hash);
}

void password_unusable(char ret[static PASSWORD_TEXT_MAX])
{
        struct scrypt s = parameters();
        random_bytes(s.salt, SALT);
        random_bytes(s.hash, HASH);
        format(&s, ret);
}

struct err *password_require_support(void)
{
        EVP_KDF *scrypt = EVP_KDF_fetch(NULL, "SCRYPT", NULL);
        bool missing = scrypt == NULL && ERR_GET_REASON(ERR_peek_last_error()) == ERR_R_UNSUPPORTED;
        EVP_KDF_free(scrypt);
        ERR_clear_error();
        if (!missing)
                return NULL;
        return err_new(ERR_UNSUPPORTED, "passwords require scrypt, which this node's OpenSSL does "
                                        "not offer, as in FIPS mode; "
                                        "add users with --no-password, and give them access keys "
                                        "or use an identity provider");
}

struct err *password_hash(struct str password, char ret[static PASSWORD_TEXT_MAX])
{
        struct scrypt s = parameters();
        if (password.n == 0 || password.n > PASSWORD_MAX)
                return err_new(ERR_INVALID, "a password has 1 to %d bytes", PASSWORD_MAX);
        TRY(password_require_support());
        random_bytes(s.salt, SALT);
        if (!run(password, &s, s.hash))
                return err_static(ERR_NO_MEMORY);
        format(&s, ret);
        return NULL;
}

static bool read_number(struct str *rest, struct str name, unsigned max, unsigned *ret)
{
        uint64_t v;
        struct str part = str_cut(rest, ',');
        if (!str_starts(part, name) || !str_u64(str_skip(part, name.n), &v) || v == 0 || v > max)
                return false;
        *ret = (unsigned)v;
        return true;
}

static bool parse(struct str text, struct scrypt *ret)
{
        struct str empty = str_cut(&text, '$'), name = str_cut(&text, '$'), how = str_cut(&text, '$'),
                   salt = str_cut(&text, '$');
        return empty.n == 0 && str_eq(name, STR("scrypt")) && read_number(&how, STR("ln="), 16, &ret->log_n) &&
               read_number(&how, STR("r="), 8, &ret->r) && read_number(&how, STR("p="), 16, &ret->p) && how.n == 0 &&
               str_from_hex(salt, ret->salt, SALT) && str_from_hex(text, ret->hash, HASH);
}

bool password_check(struct str password, struct str text)
{
        struct scrypt s = parameters();
        unsigned char out[HASH];
        bool known = parse(text, &s);
        if (!known)
                s = parameters();
        bool same = password.n <= PASSWORD_MAX && run(password, &s, out) && hash_equal_ct(out, s.hash, HASH);
        return known && same;
}

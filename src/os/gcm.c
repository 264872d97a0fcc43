/* os/gcm.c: see gcm.h. */
#include "os/gcm.h"

#include <limits.h>
#include <pthread.h>
#include <string.h>

#include <openssl/evp.h>

#include "os/pki_priv.h"

struct gcm {
        EVP_CIPHER_CTX *cipher;
};

/* OpenSSL would look the algorithm up for every context. */
static EVP_CIPHER *aes_gcm;
static void fetch_gcm(void)
{
        aes_gcm = EVP_CIPHER_fetch(NULL, "AES-256-GCM", NULL);
}

const EVP_CIPHER *os__aes_gcm(void)
{
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        pthread_once(&once, fetch_gcm);
        return aes_gcm;
}

struct err *gcm_new(const unsigned char key[static GCM_KEY], struct gcm **ret)
{
        struct gcm *g = calloc(1, sizeof(*g));
        if (!g)
                return err_static(ERR_NO_MEMORY);
        g->cipher = EVP_CIPHER_CTX_new();
        if (!g->cipher || EVP_EncryptInit_ex2(g->cipher, os__aes_gcm(), key, NULL, NULL) != 1) {
                gcm_free(g);
                return err_static(ERR_NO_MEMORY);
        }
        *ret = g;
        return NULL;
}

void gcm_free(struct gcm *g)
{
        if (!g)
                return;
        EVP_CIPHER_CTX_free(g->cipher);
        free(g);
}

struct err *gcm_seal(struct gcm *g, const unsigned char nonce[static GCM_NONCE], const void *p, size_t n, unsigned char *out)
{
        EVP_CIPHER_CTX *c = g->cipher;
        int k = 0, rest = 0;
        bool ok = EVP_EncryptInit_ex2(c, NULL, NULL, nonce, NULL) == 1 && (n == 0 || EVP_EncryptUpdate(c, out, &k, p, (int)n) == 1) &&
                  EVP_EncryptFinal_ex(c, out + k, &rest) == 1 && (size_t)k + (size_t)rest == n &&
                  EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_GET_TAG, GCM_TAG, out + n) == 1;
        return ok ? NULL : err_new(ERR_INTERNAL, "cannot encrypt");
}

struct err *gcm_open(struct gcm *g, const unsigned char nonce[static GCM_NONCE], const unsigned char *p, size_t n, unsigned char *out)
{
        EVP_CIPHER_CTX *c = g->cipher;
        int k = 0, rest = 0;
        if (n < GCM_TAG)
                return err_new(ERR_CORRUPT, "an encrypted piece is cut off");
        n -= GCM_TAG;
        unsigned char tag[GCM_TAG];
        memcpy(tag, p + n, GCM_TAG);
        bool ok = EVP_DecryptInit_ex2(c, NULL, NULL, nonce, NULL) == 1 && (n == 0 || EVP_DecryptUpdate(c, out, &k, p, (int)n) == 1) &&
                  EVP_CIPHER_CTX_ctrl(c, EVP_CTRL_GCM_SET_TAG, GCM_TAG, tag) == 1 && EVP_DecryptFinal_ex(c, out + k, &rest) == 1;
        return ok ? NULL : err_new(ERR_CORRUPT, "encrypted data was modified");
}

struct err *aes_ctr(const unsigned char key[static GCM_KEY], uint64_t offset, const void *p, size_t n, void *out)
{
        unsigned char counter[16] = { 0 }, skipped[16] = { 0 };
        EVP_CIPHER_CTX *c = EVP_CIPHER_CTX_new();
        int k;
        for (unsigned i = 0; i < 8; i++)
                counter[15 - i] = (unsigned char)(offset / 16 >> 8 * i);
        bool ok = c && EVP_EncryptInit_ex2(c, EVP_aes_256_ctr(), key, counter, NULL) == 1 &&
                  EVP_EncryptUpdate(c, skipped, &k, skipped, (int)(offset % 16)) == 1;
        for (size_t at = 0, step; ok && at < n; at += step) {
                step = n - at < INT_MAX ? n - at : INT_MAX;
                ok = EVP_EncryptUpdate(c, (unsigned char *)out + at, &k, (const unsigned char *)p + at, (int)step) == 1;
        }
        EVP_CIPHER_CTX_free(c);
        return ok ? NULL : err_new(ERR_INTERNAL, "cannot encrypt");
}

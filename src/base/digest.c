/* base/digest.c: digests as values over OpenSSL's plain functions, whose state can be copied and needs no allocation;
 * the newer interface allocates for each message, which is dear for the short texts of signatures. Nothing here can
 * fail. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/md5.h>
#include <openssl/sha.h>
#include <string.h>

#include "base/digest.h"
#include "base/macros.h"
#include "base/md5_lanes.h"

#define STATE_SIZE sizeof(((struct digest *)NULL)->state)
_Static_assert(sizeof(MD5_CTX) <= STATE_SIZE && sizeof(SHA_CTX) <= STATE_SIZE &&
                       sizeof(SHA256_CTX) <= STATE_SIZE,
               "each state fits a digest");

union state {
        MD5_CTX md5;
        SHA_CTX sha1;
        SHA256_CTX sha256;
};

size_t digest_size(enum digest_kind kind)
{
        static const unsigned char sizes[DIGEST_KIND_COUNT] = { MD5_DIGEST_LENGTH,
                                                                SHA_DIGEST_LENGTH,
                                                                SHA256_DIGEST_LENGTH };
        ASSERT((unsigned)kind < DIGEST_KIND_COUNT);
        return sizes[kind];
}

void digest_init(struct digest *d, enum digest_kind kind)
{
        union state *s = (void *)d->state;
        ASSERT((unsigned)kind < DIGEST_KIND_COUNT);
        d->kind = kind;
        if (kind == DIGEST_MD5)
                (void)MD5_Init(&s->md5);
        else if (kind == DIGEST_SHA1)
                (void)SHA1_Init(&s->sha1);
        else
                (void)SHA256_Init(&s->sha256);
}

/* Sets the state after n more bytes, which are whole blocks. */
static void md5_advance(MD5_CTX *m, const uint32_t state[4], size_t n)
{
        uint64_t bits = ((uint64_t)m->Nh << 32 | m->Nl) + 8 * (uint64_t)n;
        ASSERT(m->num == 0 && n % MD5_BLOCK == 0);
        m->A = state[0];
        m->B = state[1];
        m->C = state[2];
        m->D = state[3];
        m->Nl = (MD5_LONG)bits;
        m->Nh = (MD5_LONG)(bits >> 32);
}

static void md5_update(MD5_CTX *m, const unsigned char *p, size_t n)
{
        size_t head = (MD5_BLOCK - m->num) % MD5_BLOCK;
        md5_blocks_fn *add = n >= head + MD5_BLOCK ? md5_one_lane() : NULL;
        if (add != NULL) {
                size_t whole = (n - head) / MD5_BLOCK * MD5_BLOCK;
                (void)MD5_Update(m, p, head);
                uint32_t state[4] = { m->A, m->B, m->C, m->D };
                add(state, p + head, whole / MD5_BLOCK);
                md5_advance(m, state, whole);
                p += head + whole;
                n -= head + whole;
        }
        (void)MD5_Update(m, p, n);
}

void digest_update(struct digest *d, const void *p, size_t n)
{
        union state *s = (void *)d->state;
        if (n == 0)
                return;
        if (d->kind == DIGEST_MD5)
                md5_update(&s->md5, p, n);
        else if (d->kind == DIGEST_SHA1)
                (void)SHA1_Update(&s->sha1, p, n);
        else
                (void)SHA256_Update(&s->sha256, p, n);
}

static MD5_CTX *md5_of(struct digest *d)
{
        union state *s = (void *)d->state;
        ASSERT(d->kind == DIGEST_MD5 && s->md5.num == 0);
        return &s->md5;
}

void digest_update_many(struct digest *const d[], const void *const p[], unsigned count, size_t n)
{
        struct md5_lanes l;
        ASSERT(count >= 1 && count <= MD5_LANES && n % MD5_BLOCK == 0);
        if (count == 1) {
                digest_update(d[0], p[0], n);
                return;
        }
        for (unsigned i = 0; i < MD5_LANES; i++) { /* spare lanes repeat others */
                const MD5_CTX *m = md5_of(d[i % count]);
                l.state[0][i] = m->A;
                l.state[1][i] = m->B;
                l.state[2][i] = m->C;
                l.state[3][i] = m->D;
                l.at[i] = p[i % count];
        }
        md5_lanes_add(&l, n / MD5_BLOCK, md5_vectors_best());
        for (unsigned i = 0; i < count; i++) {
                const uint32_t state[4] = { l.state[0][i], l.state[1][i], l.state[2][i],
                                            l.state[3][i] };
                md5_advance(md5_of(d[i]), state, n);
        }
}

size_t digest_final(struct digest *d, unsigned char out[static DIGEST_MAX])
{
        union state *s = (void *)d->state;
        if (d->kind == DIGEST_MD5)
                (void)MD5_Final(out, &s->md5);
        else if (d->kind == DIGEST_SHA1)
                (void)SHA1_Final(out, &s->sha1);
        else
                (void)SHA256_Final(out, &s->sha256);
        return digest_size(d->kind);
}

void digest_of(enum digest_kind kind, const void *p, size_t n, unsigned char out[static DIGEST_MAX])
{
        struct digest d;
        digest_init(&d, kind);
        digest_update(&d, p, n);
        (void)digest_final(&d, out);
}

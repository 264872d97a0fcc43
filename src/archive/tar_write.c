/* Headers of TAR members: ustar where it can say it all, else a pax header before it (POSIX.1-2017). */
#include <stdio.h>

#include "archive/priv.h"
#include "archive/tar_head.h"

#define OCTAL_11 077777777777ull /* the largest number of eleven octal digits */

static void put_octal(char *to, int digits, uint64_t v)
{
        for (; digits > 0; v >>= 3)
                to[--digits] = (char)('0' + (v & 7));
}

static void put_sum(char *h)
{
        put_octal(h + TAR_SUM, 6, tar_head_sum((const unsigned char *)h));
        h[TAR_SUM + 6] = '\0';
        h[TAR_SUM + 7] = ' ';
}

static void finish_header(struct buf *b, char *h, char type, uint64_t size, uint32_t mode, uint64_t mtime)
{
        put_octal(h + TAR_MODE, 7, mode & 07777);
        put_octal(h + TAR_UID, 7, 0);
        put_octal(h + TAR_GID, 7, 0);
        put_octal(h + TAR_SIZE, 11, MIN(size, OCTAL_11));
        put_octal(h + TAR_MTIME, 11, MIN(mtime, OCTAL_11));
        h[TAR_TYPE] = type;
        memcpy(h + TAR_MAGIC, "ustar\00000", 8);
        put_sum(h);
        buf_add(b, h, TAR_BLOCK);
}

/* Splits a name between the two fields of ustar. False: it does not fit. */
static bool split_name(char *h, struct str name)
{
        size_t cut;

        if (name.n <= TAR_NAME_N) {
                memcpy(h + TAR_NAME, name.p, name.n);
                return true;
        }
        for (cut = MIN(name.n - 1, (size_t)TAR_PREFIX_N); cut > 0 && name.p[cut] != '/'; cut--)
                ;
        if (cut == 0 || name.n - cut - 1 > TAR_NAME_N || cut + 1 == name.n)
                return false;
        memcpy(h + TAR_PREFIX, name.p, cut);
        memcpy(h + TAR_NAME, name.p + cut + 1, name.n - cut - 1);
        return true;
}

/* "LENGTH KEY=VALUE\n", where LENGTH counts its own digits. */
static void pax_record(struct buf *b, const char *key, struct str value)
{
        size_t rest = strlen(key) + value.n + 3, n = rest;

        for (int i = 0; i < 3; i++) {
                char digits[24];

                n = rest + (size_t)snprintf(digits, sizeof(digits), "%zu", n);
        }
        buf_printf(b, "%zu %s=", n, key);
        buf_adds(b, value);
        buf_addc(b, '\n');
}

void archive__tar_head(struct buf *b, char type, struct str name, uint64_t size, uint32_t mode,
                       int64_t mtime_s)
{
        AUTO_BUF struct buf pax = BUF_INIT;
        char h[TAR_BLOCK] = { 0 }, number[24];
        bool fits = split_name(h, name);

        if (!fits) {
                pax_record(&pax, "path", name);
                memcpy(h + TAR_NAME, name.p, TAR_NAME_N); /* for tools of before 2001 */
        }
        if (size > OCTAL_11) {
                (void)snprintf(number, sizeof(number), "%llu", (unsigned long long)size);
                pax_record(&pax, "size", str_of(number));
        }
        if (mtime_s < 0 || (uint64_t)mtime_s > OCTAL_11) {
                (void)snprintf(number, sizeof(number), "%lld", (long long)mtime_s);
                pax_record(&pax, "mtime", str_of(number));
        }
        if (pax.n > 0) {
                static const char zeros[TAR_BLOCK];
                char x[TAR_BLOCK] = "PaxHeaders/member";

                finish_header(b, x, 'x', pax.n, 0644, 0);
                buf_adds(b, buf_str(&pax));
                buf_add(b, zeros, (TAR_BLOCK - pax.n % TAR_BLOCK) % TAR_BLOCK);
        }
        b->bad = b->bad || pax.bad;
        finish_header(b, h, type, size, mode ? mode : 0644, mtime_s < 0 ? 0 : (uint64_t)mtime_s);
}

void archive_tar_head(struct buf *b, struct str name, uint64_t size, uint32_t mode, int64_t mtime_s)
{
        archive__tar_head(b, '0', name, size, mode, mtime_s);
}

void archive_tar_owner(struct buf *b, struct str user, struct str group)
{
        ASSERT(b->bad || b->n >= TAR_BLOCK);
        if (b->bad)
                return;
        char *h = b->p + b->n - TAR_BLOCK;
        memcpy(h + TAR_USER, user.p, MIN(user.n, (size_t)TAR_OWNER_N));
        memcpy(h + TAR_GROUP, group.p, MIN(group.n, (size_t)TAR_OWNER_N));
        put_sum(h);
}

void archive_tar_owner_of(const char *content, struct str *ret_user, struct str *ret_group)
{
        const char *h = content - TAR_BLOCK;
        *ret_user = (struct str){ h + TAR_USER, strnlen(h + TAR_USER, TAR_OWNER_N) };
        *ret_group = (struct str){ h + TAR_GROUP, strnlen(h + TAR_GROUP, TAR_OWNER_N) };
}

size_t archive_tar_head_size(struct str name, uint64_t size, int64_t mtime_s)
{
        AUTO_BUF struct buf b = BUF_INIT;

        if (name.n <= TAR_NAME_N && size <= OCTAL_11 && mtime_s >= 0 && (uint64_t)mtime_s <= OCTAL_11)
                return TAR_BLOCK;
        archive_tar_head(&b, name, size, 0, mtime_s);
        return b.n;
}

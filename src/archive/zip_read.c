/* ZIP: members by the directory at the end of the file, as all tools but the streaming ones take it (PKWARE APPNOTE 6.3, with ZIP64).
 *
 * Each member has a second header before its data. What it says must agree with the directory in name and method, and none may reach into the directory: else one tool
 * would see another archive than the next. All members together may not be longer than the file, so that bytes which many of them share do not multiply. */
#include <time.h>
#include <zlib.h>

#include "archive/priv.h"
#include "archive/zip_head.h"
#include "archive/zip_name.h"

struct archive__zip {
        struct archive_source src;
        struct archive__stream directory;
        uint64_t base;             /* bytes before the archive in the file: offsets count from there */
        uint64_t start;            /* of the directory */
        uint64_t count, seen, packed;
        unsigned char entry[ZIP_ENTRY_N];
        unsigned char *name;       /* of the current entry: name, then extra fields; ZIP_VARIABLE_MAX */
        unsigned char *local;      /* as much */
        struct buf text;           /* its name in UTF-8 */
};
enum {
        ZIP_VARIABLE_MAX = 2 * 65535,
        ZIP_BEHIND_MAX = 65535, /* bytes behind the ending: its comment, or others */
};

/* ---- the end of the file: where the directory is ---- */

struct ending {
        uint64_t at;          /* of the first record of the ending */
        uint64_t count, size, offset;
};

/* Where ZIP64's record is stands just before the plain one. */
static struct err *read_ending64(const struct archive_source *src, uint64_t end, struct ending *ret)
{
        unsigned char locator[ZIP_LOCATOR_N], p[ZIP_END64_N];
        uint64_t at;

        if (end < ZIP_LOCATOR_N + ZIP_END64_N)
                return NULL;
        TRY(src->read(src->arg, end - ZIP_LOCATOR_N, locator, sizeof(locator)));
        if (le32(locator) != ZIP_LOCATOR)
                return NULL;
        at = le64(locator + 8);
        /* With bytes before the archive the offset is off by them; then the record lies just before. */
        if (at > end - ZIP_LOCATOR_N - ZIP_END64_N)
                return err_new(ERR_CORRUPT, "zip: damaged ending");
        TRY(src->read(src->arg, at, p, sizeof(p)));
        if (le32(p) != ZIP_END64) {
                at = end - ZIP_LOCATOR_N - ZIP_END64_N;
                TRY(src->read(src->arg, at, p, sizeof(p)));
        }
        if (le32(p) != ZIP_END64)
                return err_new(ERR_CORRUPT, "zip: damaged ending");
        *ret = (struct ending){ .at = at, .count = le64(p + 32), .size = le64(p + 40), .offset = le64(p + 48) };
        return NULL;
}

/* Whether the directory lies where the ending says, so that these are no bytes which only look like
 * one. */
static struct err *check_ending(const struct archive_source *src, const struct ending *e, bool *ret)
{
        unsigned char mark[4];

        *ret = e->size <= e->at && e->offset <= e->at - e->size && (e->count == 0 || e->size >= ZIP_ENTRY_N);
        if (!*ret || e->count == 0)
                return NULL;
        TRY(src->read(src->arg, e->at - e->size, mark, sizeof(mark)));
        *ret = le32(mark) == ZIP_ENTRY;
        return NULL;
}

/* The last ending of the file counts. What follows it is its comment, or what a mail program, a
 * padding to blocks or an interrupted copy over a longer file left there. */
static struct err *read_ending(const struct archive_source *src, struct ending *ret)
{
        size_t n = (size_t)MIN(src->size, (uint64_t)(ZIP_END_N + ZIP_BEHIND_MAX));
        AUTO_FREE unsigned char *tail = malloc(MAX(n, (size_t)ZIP_END_N));

        if (!tail)
                return err_static(ERR_NO_MEMORY);
        if (n < ZIP_END_N)
                return err_new(ERR_CORRUPT, "zip: cut off");
        TRY(src->read(src->arg, src->size - n, tail, n));
        for (size_t i = n - ZIP_END_N + 1; i-- > 0;) {
                const unsigned char *p = tail + i;
                bool good;

                if (le32(p) != ZIP_END)
                        continue;
                *ret = (struct ending){ .at = src->size - n + i, .count = le16(p + 10), .size = le32(p + 12), .offset = le32(p + 16) };
                TRY(read_ending64(src, ret->at, ret));
                /* "zip -fz" into a pipe leaves the place open. */
                if (ret->offset == UINT32_MAX && ret->size <= ret->at)
                        ret->offset = ret->at - ret->size;
                TRY(check_ending(src, ret, &good));
                if (good)
                        return NULL;
        }
        return err_new(ERR_CORRUPT, "zip: no directory: no archive, or cut off");
}

static struct err *too_many(void)
{
        return err_new(ERR_TOO_LARGE, "archive has more than %d members", ARCHIVE_MEMBERS_MAX);
}

struct err *archive__zip_new(const struct archive_source *src, struct archive__zip **ret)
{
        struct ending e = { 0 };
        struct archive__zip *z;
        struct err *bad;

        TRY(read_ending(src, &e));
        if (e.count > ARCHIVE_MEMBERS_MAX)
                return too_many();
        z = calloc(1, sizeof(*z));
        if (!z)
                return err_static(ERR_NO_MEMORY);
        z->src = *src;
        z->start = e.at - e.size;
        z->base = z->start - e.offset;
        z->count = e.count;
        z->name = malloc(ZIP_VARIABLE_MAX);
        z->local = malloc(ZIP_VARIABLE_MAX);
        bad = z->name && z->local ? archive__stream_plain(&z->directory, src, z->start, e.at) : err_static(ERR_NO_MEMORY);
        if (bad) {
                archive__zip_free(z);
                return bad;
        }
        *ret = z;
        return NULL;
}

void archive__zip_free(struct archive__zip *z)
{
        if (!z)
                return;
        archive__stream_fini(&z->directory);
        free(z->name);
        free(z->local);
        buf_fini(&z->text);
        free(z);
}

/* Leaves the entries alone and counts them: the ending may say fewer, and a signature may follow
 * them. */
static uint64_t cut_to_entries(struct buf *directory)
{
        const unsigned char *p = (const unsigned char *)directory->p;
        uint64_t count = 0;
        size_t at = 0;

        while (directory->n - at >= ZIP_ENTRY_N && le32(p + at) == ZIP_ENTRY) {
                size_t n = (size_t)ZIP_ENTRY_N + le16(p + at + 28) + le16(p + at + 30) +
                           le16(p + at + 32);

                if (n > directory->n - at)
                        break;
                at += n;
                count++;
        }
        directory->n = at;
        return count;
}

struct err *archive__zip_directory(struct archive__zip *z, struct buf *ret, uint64_t *ret_start, uint64_t *ret_count)
{
        uint64_t n = z->directory.in_end - z->start;
        char *p;

        if (z->base != 0)
                return err_new(ERR_UNSUPPORTED, "zip: cannot append to an archive that has other data before it");
        if (n > ARCHIVE_DIRECTORY_MAX)
                return err_new(ERR_TOO_LARGE, "zip: the directory is longer than %d bytes", ARCHIVE_DIRECTORY_MAX);
        p = buf_reserve(ret, (size_t)n + 1);
        if (!p)
                return buf_err(ret);
        TRY(archive__stream_read_full(&z->directory, p, (size_t)n));
        ret->n = (size_t)n;
        *ret_start = z->start;
        *ret_count = cut_to_entries(ret);
        return NULL;
}

/* ---- one entry ---- */

struct sizes {
        uint64_t size, packed, offset;
};

/* ZIP64: those of the three that did not fit, in this order. */
static struct err *wide_sizes(const unsigned char *p, size_t n, struct sizes *s)
{
        uint64_t *field[] = { &s->size, &s->packed, &s->offset };

        for (size_t i = 0; i < ARRAY_LEN(field); i++) {
                if (*field[i] != UINT32_MAX)
                        continue;
                if (n < 8)
                        return err_new(ERR_CORRUPT, "zip: bad ZIP64 field");
                *field[i] = le64(p);
                p += 8;
                n -= 8;
        }
        return NULL;
}

/* Info-ZIP's field with the name in UTF-8; counts only if made for this very name. */
static void utf8_name(const unsigned char *p, size_t n, struct str *name)
{
        if (n > 5 && p[0] == 1 && le32(p + 1) == crc32(0, (const Bytef *)name->p, (uInt)name->n))
                *name = (struct str){ (const char *)p + 5, n - 5 };
}

static struct err *extra_fields(const unsigned char *p, size_t n, struct sizes *s, struct str *name)
{
        while (n >= 4) {
                uint16_t id = le16(p);
                size_t len = le16(p + 2);

                if (len > n - 4)
                        break; /* padding of some tools */
                if (id == ZIP_EXTRA_WIDE)
                        TRY(wide_sizes(p + 4, len, s));
                else if (id == ZIP_EXTRA_NAME)
                        utf8_name(p + 4, len, name);
                p += 4 + len;
                n -= 4 + len;
        }
        return NULL;
}

/* Seconds since 1970 of MS-DOS's date and time, taken as UTC. */
static int64_t dos_time(uint16_t date, uint16_t time)
{
        struct tm tm = { .tm_year = 80 + (date >> 9), .tm_mon = ((date >> 5) & 15) - 1, .tm_mday = date & 31,
                         .tm_hour = time >> 11, .tm_min = (time >> 5) & 63, .tm_sec = (time & 31) * 2 };

        return timegm(&tm);
}

/* The header before the data: tells where they begin. */
static struct err *find_data(struct archive__zip *z, const struct sizes *s, struct str raw_name, struct archive__place *p)
{
        unsigned char *h = z->local;
        uint64_t at = z->base + s->offset;
        size_t n = ZIP_LOCAL_N + raw_name.n;

        if (s->offset > z->start - z->base || z->start - at < n)
                return err_new(ERR_CORRUPT, "zip: a member extends outside the archive");
        TRY(z->src.read(z->src.arg, at, h, n));
        if (le32(h) != ZIP_LOCAL || le16(h + 26) != raw_name.n || memcmp(h + ZIP_LOCAL_N, raw_name.p, raw_name.n) != 0 || le16(h + 8) != le16(z->entry + 10))
                return err_new(ERR_CORRUPT, "zip: a member's header and the directory differ");
        p->offset = at + n + le16(h + 28);
        if (p->offset > z->start || s->packed > z->start - p->offset)
                return err_new(ERR_CORRUPT, "zip: a member extends outside the archive");
        z->packed += s->packed + n;
        return z->packed <= z->start - z->base ? NULL : err_new(ERR_CORRUPT, "zip: members overlap");
}

static enum archive__how how_packed(const unsigned char *h, const struct sizes *s)
{
        if (le16(h + 8) & (ZIP_FLAG_SECRET | ZIP_FLAG_STRONG | ZIP_FLAG_MASKED))
                return HOW_NOT;
        if (le16(h + 10) == ZIP_STORED)
                return s->packed == s->size ? HOW_PLAIN : HOW_NOT;
        return le16(h + 10) == ZIP_DEFLATED ? HOW_DEFLATE : HOW_NOT;
}

/* Reads the fixed part of the next entry. The directory's length tells where it ends, since old
 * tools count its entries modulo 65,536. */
static struct err *next_entry(struct archive__zip *z, bool *ret_end)
{
        size_t n;

        TRY(archive__stream_read(&z->directory, z->entry, sizeof(z->entry), &n));
        *ret_end = z->seen >= z->count && (n < sizeof(z->entry) || le32(z->entry) != ZIP_ENTRY);
        if (*ret_end)
                return NULL;
        if (n < sizeof(z->entry) || le32(z->entry) != ZIP_ENTRY)
                return err_new(ERR_CORRUPT, "zip: damaged directory");
        return ++z->seen <= ARCHIVE_MEMBERS_MAX ? NULL : too_many();
}

static bool has_unix_mode(const unsigned char *h)
{
        return h[5] == ZIP_MADE_BY_UNIX || h[5] == ZIP_MADE_BY_MACOS;
}

static bool is_file(const unsigned char *h, struct str name)
{
        /* Of a Unix mode: 0 says nothing, 1 is a pipe that was packed while it was read, 8 a file. */
        uint32_t type = le32(h + 38) >> 28;

        return !str_ends(name, STR("/")) && (!has_unix_mode(h) || type <= 1 || type == 8);
}

struct err *archive__zip_next(struct archive__zip *z, struct archive_member *ret, struct archive__place *ret_place, bool *ret_end)
{
        const unsigned char *h = z->entry;

        for (;;) {
                struct str name, raw;
                struct sizes s;

                TRY(next_entry(z, ret_end));
                if (*ret_end)
                        return NULL;
                raw = name = (struct str){ (char *)z->name, le16(h + 28) };
                TRY(archive__stream_read_full(&z->directory, z->name, raw.n + le16(h + 30)));
                TRY(archive__stream_skip(&z->directory, le16(h + 32)));
                s = (struct sizes){ .size = le32(h + 24), .packed = le32(h + 20), .offset = le32(h + 42) };
                TRY(extra_fields(z->name + raw.n, le16(h + 30), &s, &name));
                if (!is_file(h, name))
                        continue;
                buf_clear(&z->text);
                archive__zip_name(&z->text, name);
                TRY(buf_err(&z->text));
                name = buf_str(&z->text);
                if (name.n > ARCHIVE_NAME_MAX)
                        return err_new(ERR_TOO_LARGE, "zip: a name is longer than %d bytes", ARCHIVE_NAME_MAX);
                *ret_place = (struct archive__place){ .how = how_packed(h, &s), .packed = s.packed, .crc = le32(h + 16), .has_crc = true };
                TRY(find_data(z, &s, raw, ret_place));
                *ret = (struct archive_member){ .name = name, .size = s.size, .plain = ret_place->how == HOW_PLAIN, .offset = ret_place->offset };
                ret->mode = has_unix_mode(h) ? (le32(h + 38) >> 16) & 07777 : 0;
                ret->mtime_s = dos_time(le16(h + 14), le16(h + 12));
                return NULL;
        }
}

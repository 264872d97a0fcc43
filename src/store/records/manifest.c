/* RocksDB's MANIFEST is a log file (its wiki page "Write Ahead Log File Format"): a row of blocks of 32 KiB. A record
 * never crosses a block: it is cut into fragments {masked CRC32C of type and payload, length of the payload, type,
 * payload}. A block's last bytes, too few for a fragment's head, are zero.
 *
 * Behind a bad fragment the place of the next one is not known, so every offset is tried; a checksum that fits by chance
 * will not be met. */
#include "store/records/manifest.h"

#include <stdio.h>

#include "base/buf.h"
#include "base/hash.h"
#include "os/file.h"
#include "store/records/journal.h"

enum { BLOCK = 32768, HEAD = 7 };
enum fragment_type { FRAGMENT_FULL = 1, FRAGMENT_FIRST, FRAGMENT_MIDDLE, FRAGMENT_LAST };
#define FILE_MAX ((size_t)1 << 30)

struct fragment {
        enum fragment_type type;
        struct str payload;
};

static uint32_t u32_at(const char *p)
{
        const unsigned char *u = (const unsigned char *)p;

        return (uint32_t)u[0] | (uint32_t)u[1] << 8 | (uint32_t)u[2] << 16 | (uint32_t)u[3] << 24;
}

/* The fragment at this offset, if there is a whole one. */
static bool fragment_at(struct str file, size_t at, struct fragment *ret)
{
        size_t block_end = MIN((at / BLOCK + 1) * BLOCK, file.n), n;
        const char *p = file.p + at;
        uint32_t crc;

        if (at + HEAD > block_end)
                return false;
        n = (size_t)(unsigned char)p[4] | (size_t)(unsigned char)p[5] << 8;
        if (p[6] < FRAGMENT_FULL || p[6] > FRAGMENT_LAST || at + HEAD + n > block_end)
                return false;
        crc = hash_crc32c(0, p + 6, n + 1);
        if (((crc >> 15) | (crc << 17)) + 0xa282ead8u != u32_at(p))
                return false;
        *ret = (struct fragment){ (enum fragment_type)p[6], { p + HEAD, n } };
        return true;
}

/* Whether a whole record begins at or behind this offset. */
static bool record_behind(struct str file, size_t at)
{
        bool inside = false;

        while (at + HEAD <= file.n) {
                struct fragment f;

                if (!fragment_at(file, at, &f)) {
                        at++;
                        continue;
                }
                if (f.type == FRAGMENT_FULL || (f.type == FRAGMENT_LAST && inside))
                        return true;
                inside |= f.type == FRAGMENT_FIRST;
                at += HEAD + f.payload.n;
        }
        return false;
}

/* Where the next fragment begins: a block's last bytes hold none. */
static size_t skip_padding(size_t at)
{
        size_t left = BLOCK - at % BLOCK;

        return left < HEAD ? at + left : at;
}

bool manifest_is_cut(struct str manifest)
{
        size_t at = 0;

        while ((at = skip_padding(at)) < manifest.n) {
                struct fragment f;

                if (!fragment_at(manifest, at, &f))
                        return record_behind(manifest, at + 1);
                at += HEAD + f.payload.n;
        }
        return false;
}

struct err *manifest_check(const char *dir)
{
        AUTO_BUF struct buf current = BUF_INIT, manifest = BUF_INIT;
        AUTO_FD int fd = -1;
        char name[64];
        struct err *e;

        TRY(file_open_dir(AT_FDCWD, dir, &fd));
        e = file_read_all(fd, "CURRENT", sizeof(name), &current);
        if (!e && str_copy(name, sizeof(name), str_trim(buf_str(&current))) &&
            str_starts(str_of(name), STR("MANIFEST-")))
                e = file_read_all(fd, name, FILE_MAX, &manifest);
        if (e && e->code != ERR_NOT_FOUND && e->code != ERR_TOO_LARGE)
                return e;
        err_free(e); /* a new directory, or one that the engine will not like */
        return manifest_is_cut(buf_str(&manifest))
                       ? err_new(ERR_CORRUPT, "%s/%s is damaged: good records follow a bad one", dir, name)
                       : NULL;
}

/* Whether an entry of the directory shows that a database with content was here. */
static struct err *look_for_data(void *arg, const char *name, unsigned char type)
{
        struct str n = str_of(name);
        (void)type;
        if (str_eq(n, STR("CURRENT")))
                return err_static(ERR_EXISTS);
        *(bool *)arg |= str_ends(n, STR(".sst")) || str_ends(n, STR(".blob")) || str_starts(n, STR(JOURNAL_PREFIX));
        return NULL;
}

/* Without its file CURRENT the engine takes a directory for an empty one, and removes what it does not know. */
struct err *manifest_check_current(const char *dir)
{
        bool data = false;
        struct err *e = file_each(AT_FDCWD, dir, look_for_data, &data);
        enum err_code code = err_code(e);
        if (e && code != ERR_EXISTS && code != ERR_NOT_FOUND)
                return e;
        err_free(e);
        if (code == ERR_EXISTS)
                return NULL;
        return !e && data ? err_new(ERR_CORRUPT, "metadata database of %s: the file CURRENT is missing", dir) : NULL;
}

/* ---- the second copy ---- */

#define CURRENT_FILE "CURRENT"
#define COPY_PREFIX "again-" /* of a name that the engine does not know, and leaves alone */
#define MANIFEST_NAME 64

/* Up to where fragments are whole. */
static size_t good_length(struct str manifest)
{
        size_t at = 0;

        while ((at = skip_padding(at)) < manifest.n) {
                struct fragment f;

                if (!fragment_at(manifest, at, &f))
                        return at;
                at += HEAD + f.payload.n;
        }
        return manifest.n;
}

/* The file only grows: what was copied is its beginning still. */
bool manifest_join(struct str have, struct buf *copy)
{
        buf_adds(copy, str_skip(have, MIN(copy->n, have.n)));
        return good_length(buf_str(copy)) > good_length(have);
}

static bool is_there(int dir, const char *name, uint64_t *ret_size)
{
        struct stat st;
        struct err *e = file_stat_at(dir, name, &st);
        bool there = !e;

        *ret_size = there ? (uint64_t)st.st_size : 0;
        err_free(e);
        return there;
}

/* The name in CURRENT, if there is such a file. */
static bool current_name(int dir, char ret[static MANIFEST_NAME])
{
        AUTO_BUF struct buf b = BUF_INIT;
        uint64_t size;
        struct err *e = file_read_all(dir, CURRENT_FILE, MANIFEST_NAME, &b);
        bool fine = !e && str_copy(ret, MANIFEST_NAME, str_trim(buf_str(&b))) &&
                    str_starts(str_of(ret), STR("MANIFEST-")) && is_there(dir, ret, &size);

        err_free(e);
        return fine;
}

struct sweep {
        int dir;
        const char *keep; /* null: none */
        char last[MANIFEST_NAME + 8]; /* the copy with the largest number */
};

static struct err *visit(void *arg, const char *name, unsigned char type)
{
        struct sweep *s = arg;

        (void)type;
        if (!str_starts(str_of(name), STR(COPY_PREFIX "MANIFEST-")) || strlen(name) >= sizeof(s->last))
                return NULL;
        if (strverscmp(name, s->last) > 0)
                memcpy(s->last, name, strlen(name) + 1);
        return s->keep && strcmp(name, s->keep) != 0 ? file_unlink(s->dir, name) : NULL;
}

struct err *manifest_keep(const char *dir)
{
        AUTO_BUF struct buf manifest = BUF_INIT;
        AUTO_FD int fd = -1;
        char name[MANIFEST_NAME], copy[MANIFEST_NAME + 8];
        uint64_t size, copied;

        TRY(file_open_dir(AT_FDCWD, dir, &fd));
        if (!current_name(fd, name))
                return NULL;
        snprintf(copy, sizeof(copy), COPY_PREFIX "%s", name);
        if (!is_there(fd, name, &size) || (is_there(fd, copy, &copied) && copied == size))
                return NULL;
        TRY(file_read_all(fd, name, FILE_MAX, &manifest));
        if (good_length(buf_str(&manifest)) != manifest.n) /* being written */
                return NULL;
        TRY(file_replace(fd, copy, buf_str(&manifest), 0600));
        struct sweep s = { .dir = fd, .keep = copy };
        return file_each(fd, ".", visit, &s);
}

struct err *manifest_mend(const char *dir)
{
        AUTO_BUF struct buf have = BUF_INIT, copy = BUF_INIT;
        AUTO_FD int fd = -1;
        struct sweep s = { .dir = -1 };
        char name[MANIFEST_NAME];
        uint64_t size;
        struct err *e = file_open_dir(AT_FDCWD, dir, &fd);

        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        TRY(file_each(fd, ".", visit, &s));
        const char *copied = s.last + strlen(COPY_PREFIX);
        if (!s.last[0])
                return NULL;
        if (!current_name(fd, name)) {
                if (!is_there(fd, copied, &size))
                        return NULL;
                AUTO_BUF struct buf line = BUF_INIT;
                buf_printf(&line, "%s\n", copied);
                TRY(buf_err(&line));
                TRY(file_replace(fd, CURRENT_FILE, buf_str(&line), 0644));
                if (!str_copy(name, sizeof(name), str_of(copied)))
                        return NULL;
        }
        if (strcmp(name, copied) != 0)
                return NULL;
        TRY(file_read_all(fd, name, FILE_MAX, &have));
        if (good_length(buf_str(&have)) == have.n)
                return NULL;
        TRY(file_read_all(fd, s.last, FILE_MAX, &copy));
        bool better = manifest_join(buf_str(&have), &copy);
        TRY(buf_err(&copy));
        return better ? file_replace(fd, name, buf_str(&copy), 0644) : NULL;
}

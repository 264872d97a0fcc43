/* The end of a table file (RocksDB's wiki page "BlockBasedTable Format", format versions 2 to 5) is a footer of 53 bytes: kind of checksum, place of the block "metaindex",
 * place of the index, zeros, version, magic number. The metaindex is a sorted row of {shared, new and value length, rest of the key, value}; the value of
 * "rocksdb.properties" is that block's place. Behind each block stand its compression and a checksum of both.
 * The index has two levels. Each entry is {0, key length, key, place}. */
#include "store/records/tables.h"

#include <dirent.h>
#include <endian.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/hash.h"
#include "os/file.h"
#include "store/records/tables_priv.h"

enum { FOOTER = 53, TRAILER = 5, VERSION_LAST = 5 };
#define MAGIC UINT64_C(0x88e241b785f4cff7)
#define BLOCK_MAX ((uint64_t)64 << 20)
#define MEND_MAX ((size_t)64 << 10) /* longest block in which a flipped bit is looked for */

static uint32_t sum_of(enum checksum kind, const char *p, size_t n)
{
        if (kind == CHECKSUM_CRC32C) {
                uint32_t crc = hash_crc32c(0, p, n);
                return ((crc >> 15) | (crc << 17)) + 0xa282ead8u;
        }
        return (uint32_t)hash_xxh3(p, n - 1) ^ (uint32_t)(unsigned char)p[n - 1] * 0x6b9083d9u;
}

/* n: of the block and its compression, which the checksum follows. */
static bool is_good(enum checksum kind, const char *p, size_t n)
{
        struct buf_reader r = buf_reader_of((struct str){ p + n, TRAILER - 1 });
        return sum_of(kind, p, n) == buf_get_u32(&r);
}

static struct err *read_block(const struct table *t, struct place at, struct buf *ret)
{
        if (at.size > BLOCK_MAX || at.offset > t->size || at.size + TRAILER > t->size - at.offset)
                return err_new(ERR_CORRUPT, "a block is outside the file");
        size_t n = (size_t)at.size + TRAILER;
        buf_clear(ret);
        char *p = buf_reserve(ret, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        ret->n = n;
        return file_pread_full(t->fd, p, n, (int64_t)at.offset);
}

/* The place that the metaindex gives; false: it has none. */
static bool find_properties(struct str block, struct place *ret)
{
        static const char name[] = "rocksdb.properties";
        char key[64];
        struct buf_reader r = buf_reader_of(block);
        while (r.p < r.end && !r.bad) {
                uint64_t shared = buf_get_varint(&r), fresh = buf_get_varint(&r), length = buf_get_varint(&r);
                if (r.bad || shared > sizeof(key) || fresh > sizeof(key) - shared)
                        return false; /* the row of restarts behind the entries, or nonsense */
                struct str rest = buf_get_bytes(&r, (size_t)fresh), value = buf_get_bytes(&r, (size_t)length);
                if (r.bad)
                        return false;
                if (rest.n > 0)
                        memcpy(key + shared, rest.p, rest.n);
                if (!str_eq((struct str){ key, (size_t)(shared + fresh) }, STR(name)))
                        continue;
                struct buf_reader v = buf_reader_of(value);
                ret->offset = buf_get_varint(&v);
                ret->size = buf_get_varint(&v);
                return !v.bad;
        }
        return false;
}

/* Fills t->properties and t->block. *ret_known false: not a table that we know how to read; CORRUPT: the way there is damaged, which the engine sees by itself. */
static struct err *read_table(struct table *t, bool *ret_known)
{
        char footer[FOOTER];
        struct place metaindex;
        *ret_known = false;
        if (t->size < FOOTER)
                return NULL;
        TRY(file_pread_full(t->fd, footer, FOOTER, (int64_t)(t->size - FOOTER)));
        struct buf_reader r = buf_reader_of((struct str){ footer, FOOTER }), end = buf_reader_of((struct str){ footer + FOOTER - 12, 12 });
        t->checksum = (enum checksum)buf_get_u8(&r);
        metaindex.offset = buf_get_varint(&r);
        metaindex.size = buf_get_varint(&r);
        t->index.offset = buf_get_varint(&r);
        t->index.size = buf_get_varint(&r);
        uint32_t version = buf_get_u32(&end);
        if (buf_get_u64(&end) != MAGIC || version > VERSION_LAST || (t->checksum != CHECKSUM_CRC32C && t->checksum != CHECKSUM_XXH3))
                return NULL;
        TRY(read_block(t, metaindex, &t->block));
        if (!is_good(t->checksum, t->block.p, t->block.n - TRAILER + 1))
                return err_new(ERR_CORRUPT, "its metaindex has a wrong checksum");
        if (t->block.p[t->block.n - TRAILER] != 0 || !find_properties((struct str){ t->block.p, t->block.n - TRAILER }, &t->properties))
                return NULL;
        TRY(read_block(t, t->properties, &t->block));
        *ret_known = true;
        return NULL;
}

static struct err *check(struct table *t, bool *ret_bad)
{
        struct stat st;
        bool known;
        *ret_bad = false;
        TRY(file_stat(t->fd, &st));
        t->size = (uint64_t)st.st_size;
        struct err *e = read_table(t, &known);
        if (err_code(e) == ERR_CORRUPT) {
                err_free(e);
                *ret_bad = true;
                t->properties.size = 0;
                return NULL;
        }
        TRY(e);
        *ret_bad = known && !is_good(t->checksum, t->block.p, t->block.n - TRAILER + 1);
        return NULL;
}

struct err *tables_check_file(int fd)
{
        struct table t = { .fd = fd };
        bool bad;
        struct err *e = check(&t, &bad);
        buf_fini(&t.block);
        return e == NULL && bad ? err_new(ERR_CORRUPT, "the properties of a table") : e;
}

/* t->block has the properties. */
static bool has_two_levels(const struct table *t)
{
        static const char name_end[] = "partitions";
        return memmem(t->block.p, t->block.n, name_end, sizeof(name_end) - 1) != NULL;
}

struct err *tables__open(struct table *t)
{
        bool bad;
        TRY(check(t, &bad));
        if (bad)
                return err_new(ERR_CORRUPT, "the properties of a table are damaged");
        if (t->properties.size == 0 || !has_two_levels(t))
                return err_new(ERR_FORMAT, "a table has an unknown format");
        return NULL;
}

/* A block ends with the offsets of its restart points, and with their number. */
static struct buf_reader entries_of(struct str block)
{
        struct buf_reader end = buf_reader_of(str_skip(block, block.n - sizeof(uint32_t)));
        size_t restarts = ((size_t)buf_get_u32(&end) + 1) * sizeof(uint32_t);
        return buf_reader_of((struct str){ block.p, block.n - MIN(restarts, block.n) });
}

struct err *tables__read_entries(const struct table *t, struct place at, struct buf *b,
                                 struct buf_reader *ret)
{
        TRY(read_block(t, at, b));
        if (at.size < sizeof(uint32_t) || !is_good(t->checksum, b->p, (size_t)at.size + 1))
                return err_new(ERR_CORRUPT, "a block of a table is damaged");
        *ret = entries_of((struct str){ b->p, (size_t)at.size });
        return NULL;
}

static void table_fini(struct table *t)
{
        cleanup_fd(&t->fd);
        buf_fini(&t->block);
}

struct checking {
        int dirfd;
        bool mend;
        unsigned lost, corrected;
        struct tables_salvage *salvage; /* may be null */
};

/* Whether one other bit makes a block whole. `size` includes its trailer. */
static bool set_right(enum checksum kind, char *p, size_t size)
{
        for (size_t i = 0; size <= MEND_MAX && i < 8 * size; i++) {
                p[i / 8] = (char)(p[i / 8] ^ 1 << i % 8);
                if (is_good(kind, p, size - TRAILER + 1))
                        return true;
                p[i / 8] = (char)(p[i / 8] ^ 1 << i % 8);
        }
        return false;
}

/* The whole file with the properties of `t`. Pages that the disk cannot read are zero. */
static struct err *load(const struct table *t, struct buf *ret)
{
        char *p = buf_reserve(ret, (size_t)t->size);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        ret->n = (size_t)t->size;
        AUTO_ERR struct err *e = file_pread_full(t->fd, p, ret->n, 0);
        for (size_t at = 0; e != NULL && at < ret->n; at += FILE_ALIGN) {
                size_t n = MIN(FILE_ALIGN, ret->n - at);
                AUTO_ERR struct err *unreadable = file_pread_full(t->fd, p + at, n, (int64_t)at);
                if (unreadable != NULL)
                        memset(p + at, 0, n);
        }
        memcpy(p + t->properties.offset, t->block.p, t->block.n);
        return NULL;
}

/* In a new file: the old one may have another name. */
static struct err *replace(const struct checking *c, const char *name, struct str all)
{
        static const char fresh[] = "mended.tmp";
        AUTO_FD int fd = -1;
        TRY(file_open(c->dirfd, fresh, O_CREAT | O_TRUNC | O_WRONLY, 0600, &fd));
        TRY(file_pwrite_full(fd, all.p, all.n, 0));
        TRY(file_sync(fd));
        return file_rename(c->dirfd, fresh, c->dirfd, name);
}

static struct err *mend(struct checking *c, const char *name, struct table *t)
{
        AUTO_BUF struct buf all = BUF_INIT;
        if (t->properties.size > 0 && set_right(t->checksum, t->block.p, t->block.n)) {
                c->corrected++;
                TRY(load(t, &all));
                return replace(c, name, buf_str(&all));
        }
        c->lost++;
        t->properties.size = 0;
        return file_unlink(c->dirfd, name);
}

/* ---- damaged blocks ---- */

enum { SEARCHES_MAX = 64 };

/* After a damaged row, the next one is searched for byte by byte. It shares a prefix with the damaged row's key. */
void tables_salvage_rows(struct str block, const struct tables_salvage *s)
{
        char previous[KEY_MAX] = { 0 }, key[KEY_MAX];
        for (bool in_step = true; block.n > 0;) {
                struct buf_reader r = buf_reader_of(block);
                uint64_t shared = buf_get_varint(&r), fresh = buf_get_varint(&r), length = buf_get_varint(&r);
                struct str rest = buf_get_bytes(&r, (size_t)fresh), value = buf_get_bytes(&r, (size_t)length);
                bool good = !r.bad && shared <= KEY_MAX && fresh > 0 && fresh <= KEY_MAX - shared && shared + fresh > KEY_TAIL;
                if (good) {
                        size_t n = (size_t)(shared + fresh);
                        memcpy(key, previous, (size_t)shared);
                        memcpy(key + shared, rest.p, rest.n);
                        bool deletion = in_step && length == 0 && key[n - KEY_TAIL] == 0;
                        good = deletion || s->row(s->arg, (struct str){ key, n - KEY_TAIL }, value);
                        if (in_step && (deletion || !good) && s->changed != NULL)
                                s->changed(s->arg, (struct str){ key, n - KEY_TAIL });
                        if (good || in_step)
                                memcpy(previous, key, n);
                }
                in_step = good;
                block = str_skip(block, good ? block.n - (size_t)(r.end - r.p) : 1);
        }
}

static const char empty_block[] = { 0, 0, 0, 0, 1, 0, 0, 0, 0 }; /* one restart point, and no compression */
#define EMPTY_SIZE (sizeof(empty_block) - 1)

struct walk {
        struct tables_salvage *salvage;
        enum checksum checksum;
        struct buf *file;
        unsigned damaged, intact; /* blocks; data blocks */
};

static void put_checksum(const struct walk *w, struct place at)
{
        char *p = w->file->p + at.offset;
        uint32_t sum = htole32(sum_of(w->checksum, p, (size_t)at.size + 1));
        memcpy(p + at.size + 1, &sum, sizeof(sum));
}

/* Returns the block if it is intact or could be corrected. */
static struct str restore_block(struct walk *w, struct place at, bool has_rows)
{
        struct tables_salvage *s = w->salvage;
        char *p = w->file->p + at.offset;
        struct str block = { p, (size_t)at.size };
        if (is_good(w->checksum, p, block.n + 1))
                return block;
        bool corrected = s->blocks < SEARCHES_MAX && set_right(w->checksum, p, block.n + TRAILER);
        w->damaged++;
        if (has_rows)
                tables_salvage_rows(block, s);
        if (corrected) {
                s->corrected++;
                return block;
        }
        s->blocks++;
        return STR_NONE;
}

static bool is_inside(const struct walk *w, struct place at)
{
        return at.size >= EMPTY_SIZE && at.size <= BLOCK_MAX && at.offset <= w->file->n && at.size + TRAILER <= w->file->n - at.offset;
}

/* `size` is the block's size in its index entry, a varint that keeps its n bytes. */
static void make_empty(const struct walk *w, struct place at, char *size, size_t n)
{
        memcpy(w->file->p + at.offset, empty_block, sizeof(empty_block));
        put_checksum(w, (struct place){ at.offset, EMPTY_SIZE });
        for (size_t i = 0; i < n; i++)
                size[i] = (char)((i == 0 ? EMPTY_SIZE : 0) | (i + 1 < n ? 0x80u : 0));
}

/* Restores a block and those below it. Level 0 is a data block. False: this block is lost. */
static bool restore(struct walk *w, struct place at, unsigned level)
{
        struct str block = restore_block(w, at, level == 0);
        w->intact += level == 0 && block.n > 0;
        if (level == 0 || block.n == 0)
                return block.n > 0;
        struct buf_reader r = entries_of(block);
        while (buf_get_varint(&r) == 0 && !r.bad) {
                (void)buf_get_bytes(&r, (size_t)buf_get_varint(&r));
                struct place child = { .offset = buf_get_varint(&r) };
                char *size = w->file->p + ((const char *)r.p - w->file->p);
                child.size = buf_get_varint(&r);
                if (!r.bad && is_inside(w, child) && !restore(w, child, level - 1))
                        make_empty(w, child, size, (size_t)((const char *)r.p - size));
        }
        put_checksum(w, at);
        return true;
}

static struct err *salvage(const struct checking *c, const char *name, const struct table *t)
{
        AUTO_BUF struct buf all = BUF_INIT;
        struct walk w = { .salvage = c->salvage, .checksum = t->checksum, .file = &all };
        if (!has_two_levels(t))
                return NULL;
        TRY(load(t, &all));
        if (is_inside(&w, t->index))
                (void)restore(&w, t->index, INDEX_LEVELS);
        if (w.damaged == 0)
                return NULL;
        return w.intact > 0 ? replace(c, name, buf_str(&all)) : file_unlink(c->dirfd, name);
}

static struct err *visit(void *arg, const char *name, unsigned char type)
{
        struct checking *c = arg;
        struct table t = { .fd = -1 };
        bool bad = false;
        if (!str_ends(str_of(name), STR(".sst")) || (type != DT_REG && type != DT_UNKNOWN))
                return NULL;
        struct err *e = file_open(c->dirfd, name, O_RDONLY, 0, &t.fd);
        if (e == NULL)
                e = check(&t, &bad);
        if (e == NULL && bad)
                e = c->mend ? mend(c, name, &t) : err_new(ERR_CORRUPT, "%s is damaged", name);
        if (e == NULL && c->salvage != NULL && t.properties.size > 0)
                e = salvage(c, name, &t);
        table_fini(&t);
        return e;
}

static struct err *each(const char *dir, struct checking *c)
{
        AUTO_FD int fd = -1;
        struct err *e = file_open_dir(AT_FDCWD, dir, &fd);
        c->dirfd = fd;
        if (e == NULL)
                e = file_each(AT_FDCWD, dir, visit, c);
        if (err_code(e) != ERR_NOT_FOUND)
                return e != NULL ? err_wrap(e, "metadata database of %s", dir) : NULL;
        err_free(e);
        return NULL;
}

struct err *tables_check(const char *dir)
{
        return each(dir, &(struct checking){ .mend = false });
}

struct err *tables_mend(const char *dir, unsigned *ret_lost)
{
        struct checking c = { .mend = true };
        TRY(each(dir, &c));
        *ret_lost = c.lost;
        return NULL;
}

struct err *tables_salvage(const char *dir, struct tables_salvage *s)
{
        struct checking c = { .mend = true, .salvage = s };
        TRY(each(dir, &c));
        s->tables += c.lost;
        s->corrected += c.corrected;
        return NULL;
}

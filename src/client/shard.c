/* client/shard.c: the files of an archive that lies in memory. What is stored as it is stays where
 * it is; the rest is unpacked. */
#include "archive/ending.h"
#include "archive/sample_names.h"
#include "client/priv.h"

#define UNPACK_STEP ((size_t)1 << 20) /* memory follows the bytes, not the size that is claimed */

struct file {
        size_t name, name_size; /* in the names */
        size_t at, size;        /* in the archive, or in what is unpacked */
        bool in_place;
};
struct orlop_shard {
        const char *archive;
        struct buf files, names, unpacked;
        struct err *links; /* why the files are incomplete, or null */
        enum archive_ending ending;
};

static struct err *read_archive(void *arg, uint64_t offset, void *p, size_t n)
{
        memcpy(p, ((const struct orlop_shard *)arg)->archive + offset, n);
        return NULL;
}

static struct err *begin(const struct archive_source *source, struct str all,
                         struct archive_reader **ret)
{
        enum archive_format format = archive_format_of_magic(all.p, all.n);
        const char *foreign = format == ARCHIVE_NONE ? archive_foreign_format(all.p, all.n) : NULL;
        if (foreign)
                return err_new(ERR_UNSUPPORTED,
                               "it is compressed with %s: only TAR, TGZ, TAR.LZ4 and ZIP are supported", foreign);
        if (all.n == 0)
                return err_new(ERR_CORRUPT, "it is empty, so it is not an archive");
        if (format == ARCHIVE_NONE || format == ARCHIVE_TAR) /* the oldest TARs have no magic */
                return archive_reader_in_memory(source, ret);
        return archive_reader_new(format, source, ret);
}

static struct err *unpack(struct archive_reader *r, uint64_t size, struct buf *to)
{
        for (size_t got = 0; size > 0; size -= got) {
                size_t n = (size_t)MIN(size, (uint64_t)UNPACK_STEP);
                char *p = buf_reserve(to, n);
                TRY(p ? archive_reader_read(r, p, n, &got) : buf_err(to));
                if (got == 0)
                        return err_new(ERR_CORRUPT, "archive is cut off");
                to->n += got;
        }
        return NULL;
}

static struct err *list(struct orlop_shard *s, size_t size)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        const struct archive_source source = { read_archive, s, size };
        TRY(begin(&source, (struct str){ s->archive, size }, &r));
        for (;;) {
                struct archive_member m;
                bool end;
                TRY(archive_reader_next(r, &m, &end));
                if (end) {
                        TRY(archive_reader_ending(r, &s->ending));
                        s->links = archive_reader_check_links(r);
                        return err_first(buf_err(&s->files), buf_err(&s->names));
                }
                if (m.plain && (m.offset > size || m.size > size - m.offset))
                        return err_new(ERR_CORRUPT, "archive is cut off in " STR_FMT,
                                       STR_ARG(m.name));
                const struct file f = { .name = s->names.n,
                                        .name_size = m.name.n,
                                        .at = m.plain ? (size_t)m.offset : s->unpacked.n,
                                        .size = (size_t)m.size,
                                        .in_place = m.plain };
                buf_add(&s->files, &f, sizeof(f));
                buf_adds(&s->names, m.name);
                buf_addc(&s->names, '\0');
                TRY(m.plain ? archive_reader_verify(r) : unpack(r, m.size, &s->unpacked));
        }
}

enum orlop_code orlop_shard_open(const void *archive, size_t size, struct orlop_shard **ret,
                                 struct orlop_error *ret_error)
{
        struct orlop_shard *s = calloc(1, sizeof(*s));
        if (!s)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        s->archive = archive;
        struct err *e = list(s, size);
        if (e) {
                orlop_shard_free(s);
                if (err_code(e) != ERR_NO_MEMORY)
                        e = err_recode(e, ERR_INVALID, "not readable as a shard");
                return client__error_of(ret_error, e);
        }
        *ret = s;
        return ORLOP_OK;
}

enum orlop_code orlop_shard_check_links(const struct orlop_shard *s, struct orlop_error *ret_error)
{
        return s->links ? client__error(ret_error, ORLOP_INVALID, "%s", s->links->msg) : ORLOP_OK;
}

enum orlop_code orlop_shard_check_end(const struct orlop_shard *s, bool allow_missing,
                                      struct orlop_error *ret_error)
{
        struct err *e = archive_ending_check(s->ending, allow_missing);
        return e ? client__error_of(ret_error, e) : ORLOP_OK;
}

enum orlop_code orlop_shard_check_names(const char *const *names, size_t n,
                                        struct orlop_error *ret_error)
{
        struct err *e = archive_names_check(names, n);
        return e ? client__error_of(ret_error, e) : ORLOP_OK;
}

size_t orlop_shard_count(const struct orlop_shard *s)
{
        return s->files.n / sizeof(struct file);
}

void orlop_shard_member(const struct orlop_shard *s, size_t i, struct orlop_member *ret)
{
        struct file f;
        ASSERT(i < orlop_shard_count(s));
        memcpy(&f, s->files.p + i * sizeof(f), sizeof(f));
        const char *in = f.in_place ? s->archive : s->unpacked.p;
        *ret = (struct orlop_member){ .name = s->names.p + f.name,
                                      .name_size = f.name_size,
                                      .data = in ? in + f.at : "",
                                      .size = f.size,
                                      .in_place = f.in_place };
}

void orlop_shard_free(struct orlop_shard *s)
{
        if (!s)
                return;
        buf_fini(&s->files);
        buf_fini(&s->names);
        buf_fini(&s->unpacked);
        err_free(s->links);
        free(s);
}

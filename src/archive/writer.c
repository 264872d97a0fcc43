/* One writer for all formats.
 *
 * A packed TAR is written in pieces that unpack by themselves: gzip is flushed after the first member that fills 256 KiB, LZ4's blocks are independent. So one member
 * can be read without what is before it. All is one gzip member or frame, since some readers stop after the first (Python's tarfile, when it streams).
 *
 * Going on with an archive: of a TAR and a ZIP all is kept but the ending; a packed TAR is unpacked and packed again. */
#include "archive/priv.h"

enum { PIECE_MIN = 256 * 1024 }; /* shorter ones would pack noticeably worse */

struct archive_writer {
        enum archive_format format;
        struct archive__pack *pack;   /* of a TAR */
        struct archive__zipper *zip;
        struct buf head;
        uint64_t left;                /* bytes to come of the current member */
        unsigned padding;
        bool in_member;
        uint64_t members;             /* of a ZIP that is continued */
        unsigned short_by;            /* zeros that the last member of a continued TAR lacks */
};

static const char zeros[ARCHIVE_TAR_END];

static enum archive__packing packing_of(enum archive_format f)
{
        return f == ARCHIVE_TGZ ? PACK_GZIP : f == ARCHIVE_TLZ4 ? PACK_LZ4 : PACK_NONE;
}

struct err *archive_writer_new(enum archive_format f, sink_fn *sink, void *arg, struct archive_writer **ret)
{
        struct archive_writer *w = calloc(1, sizeof(*w));
        struct err *e;

        ASSERT(f != ARCHIVE_NONE);
        if (!w)
                return err_static(ERR_NO_MEMORY);
        w->format = f;
        e = f == ARCHIVE_ZIP ? archive__zipper_new(sink, arg, 0, STR_NONE, 0, &w->zip) : archive__pack_new(packing_of(f), sink, arg, &w->pack);
        if (e) {
                archive_writer_free(w);
                return e;
        }
        *ret = w;
        return NULL;
}

void archive_writer_free(struct archive_writer *w)
{
        if (!w)
                return;
        archive__pack_free(w->pack);
        archive__zipper_free(w->zip);
        buf_fini(&w->head);
        free(w);
}

static struct err *end_member(struct archive_writer *w)
{
        if (!w->in_member) {
                unsigned n = w->short_by;

                w->short_by = 0;
                return n > 0 ? archive__pack_write(w->pack, zeros, n) : NULL;
        }
        if (w->left > 0)
                return err_new(ERR_INVALID, "archive: a member is %llu bytes short", (unsigned long long)w->left);
        w->in_member = false;
        if (w->zip)
                return archive__zipper_member_end(w->zip);
        TRY(archive__pack_write(w->pack, zeros, w->padding));
        return archive__pack_since(w->pack) >= PIECE_MIN ? archive__pack_flush(w->pack) : NULL;
}

struct err *archive_writer_member(struct archive_writer *w, struct str name, uint64_t size, uint32_t mode, int64_t mtime_s)
{
        TRY(end_member(w));
        if (name.n == 0 || name.n > ARCHIVE_NAME_MAX || memchr(name.p, 0, name.n))
                return err_new(ERR_INVALID, "archive: a member's name has 1 to %d bytes and no NUL", ARCHIVE_NAME_MAX);
        w->in_member = true;
        w->left = size;
        w->padding = (unsigned)(TAR_BLOCK - size % TAR_BLOCK) % TAR_BLOCK;
        /* S3's clients keep folders so, and tools must be able to unpack them. */
        bool directory = size == 0 && name.p[name.n - 1] == '/';
        if (mode == 0 || directory)
                mode = directory ? 0755 : 0644;
        if (w->zip)
                return archive__zipper_member(w->zip, name, size, mode, mtime_s);
        buf_clear(&w->head);
        archive__tar_head(&w->head, directory ? '5' : '0', name, size, mode, mtime_s);
        TRY(buf_err(&w->head));
        return archive__pack_write(w->pack, w->head.p, w->head.n);
}

struct err *archive_writer_write(struct archive_writer *w, const void *p, size_t n)
{
        if (n > w->left)
                return err_new(ERR_INVALID, "archive: a member has more bytes than announced");
        w->left -= n;
        return w->zip ? archive__zipper_write(w->zip, p, n) : archive__pack_write(w->pack, p, n);
}

struct err *archive_writer_end_members(struct archive_writer *w)
{
        ASSERT(w->format == ARCHIVE_TAR);
        TRY(end_member(w));
        return archive__pack_end(w->pack);
}

struct err *archive_writer_finish(struct archive_writer *w)
{
        TRY(end_member(w));
        if (w->zip)
                return archive__zipper_finish(w->zip);
        TRY(archive__pack_write(w->pack, zeros, sizeof(zeros)));
        return archive__pack_end(w->pack);
}

/* ---- going on with an archive ---- */

static struct err *continue_zip(struct archive_writer *w, const struct archive_source *src, sink_fn *sink, void *arg, uint64_t *ret_keep)
{
        AUTO_BUF struct buf directory = { .limit = ARCHIVE_DIRECTORY_MAX };
        struct archive__zip *z;
        struct err *e;

        TRY(archive__zip_new(src, &z));
        e = archive__zip_directory(z, &directory, ret_keep, &w->members);
        archive__zip_free(z);
        TRY(e);
        return archive__zipper_new(sink, arg, *ret_keep, buf_str(&directory), w->members, &w->zip);
}

/* Where the members of a TAR end in its run of bytes. */
static struct err *find_end(enum archive_format f, const struct archive_source *src, uint64_t *ret)
{
        AUTO_ARCHIVE_READER struct archive_reader *r = NULL;
        struct archive_member m;
        bool end = false;

        TRY(archive_reader_new(f, src, &r));
        while (!end)
                TRY(archive_reader_next(r, &m, &end));
        *ret = archive__reader_end(r);
        return NULL;
}

enum { PIECE = 64 * 1024 };

static struct err *repack(struct archive_writer *w, struct archive__stream *s, uint64_t n, char *p)
{
        while (n > 0) {
                size_t piece = (size_t)MIN(n, (uint64_t)PIECE);

                TRY(archive__stream_read_full(s, p, piece));
                TRY(archive__pack_write(w->pack, p, piece));
                n -= piece;
        }
        return NULL;
}

/* What follows the end marker is dropped, as `tar -r` does. It may be garbage, but must not have further members,
 * as those of a second archive or those behind a zeroed header. */
static struct err *check_rest(struct archive__stream *s, char *p)
{
        for (size_t n = TAR_BLOCK; n == TAR_BLOCK;) {
                TRY(archive__stream_read(s, p, TAR_BLOCK, &n));
                if (archive_format_of_magic(p, n) == ARCHIVE_TAR)
                        return err_new(ERR_INVALID, "archive: an append would drop the members "
                                                    "that follow its end marker: "
                                                    "unpack it with `tar -i`, and pack it again");
        }
        return NULL;
}

/* Passes over the first n bytes of a TAR's run. Those of a packed TAR are packed again. */
static struct err *pass_members(struct archive_writer *w, const struct archive_source *src,
                                uint64_t n)
{
        AUTO_FREE char *p = malloc(PIECE);
        struct archive__stream s;

        if (!p)
                return err_static(ERR_NO_MEMORY);
        struct err *e = archive__run_open(w->format, src, NULL, &s);
        if (!e)
                e = w->format == ARCHIVE_TAR ? archive__stream_skip(&s, n) : repack(w, &s, n, p);
        if (!e)
                e = check_rest(&s, p);
        archive__stream_fini(&s);
        return e;
}

static struct err *continue_any(struct archive_writer *w, const struct archive_source *src, sink_fn *sink, void *arg, uint64_t *ret_keep)
{
        uint64_t end;

        if (w->format == ARCHIVE_ZIP)
                return continue_zip(w, src, sink, arg, ret_keep);
        TRY(find_end(w->format, src, &end));
        w->short_by = (unsigned)(TAR_BLOCK - end % TAR_BLOCK) % TAR_BLOCK;
        TRY(archive__pack_new(packing_of(w->format), sink, arg, &w->pack));
        *ret_keep = w->format == ARCHIVE_TAR ? end : 0;
        return pass_members(w, src, end);
}

struct err *archive_writer_continue(enum archive_format f, const struct archive_source *src, sink_fn *sink, void *arg, uint64_t *ret_keep,
                                    struct archive_writer **ret)
{
        struct archive_writer *w = calloc(1, sizeof(*w));
        struct err *e;

        if (!w)
                return err_static(ERR_NO_MEMORY);
        w->format = f;
        e = continue_any(w, src, sink, arg, ret_keep);
        if (e) {
                archive_writer_free(w);
                return e;
        }
        *ret = w;
        return NULL;
}

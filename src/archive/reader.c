/* One reader for all formats. A TAR, packed or not, is parsed as its run of bytes passes; a member of a ZIP, or one found by an index, is read from its
 * place, and its stream is opened by the first read only. */
#include <isa-l/crc.h>

#include "archive/index_priv.h"
#include "archive/tar_sparse.h"

enum { UNPACKED_ON = 128 * 1024 }; /* rather than begin anew, which reads some of the source again */

struct archive_reader {
        enum archive_format format;
        struct archive_source src;
        struct archive__stream stream; /* of a TAR the whole run, else the current member's bytes */
        struct archive__tar *tar;
        struct archive__zip *zip;
        /* The current member, if it is read from its place: */
        struct archive__place place;
        uint64_t left;
        uint32_t crc;
        bool opened;
        bool in_run; /* stream is the whole run of a TAR, not one member's bytes */
        struct archive_index *index;   /* that it was found by */
};

struct err *archive__run_open(enum archive_format f, const struct archive_source *src, const struct archive__point *at, struct archive__stream *ret)
{
        if (f == ARCHIVE_TGZ)
                return archive__stream_gzip(ret, src, at);
        if (f == ARCHIVE_TLZ4)
                return archive__stream_lz4(ret, src, at);
        return archive__stream_plain(ret, src, 0, src->size);
}

static struct err *start(struct archive_reader *r)
{
        if (r->format == ARCHIVE_ZIP)
                return archive__zip_new(&r->src, &r->zip);
        TRY(archive__run_open(r->format, &r->src, NULL, &r->stream));
        return archive__tar_new(&r->stream, &r->tar);
}

struct err *archive_reader_new(enum archive_format f, const struct archive_source *src, struct archive_reader **ret)
{
        struct archive_reader *r = calloc(1, sizeof(*r));
        struct err *e;

        ASSERT(f != ARCHIVE_NONE);
        if (!r)
                return err_static(ERR_NO_MEMORY);
        r->format = f;
        r->src = *src;
        e = start(r);
        if (e) {
                archive_reader_free(r);
                return e;
        }
        *ret = r;
        return NULL;
}

struct err *archive_reader_in_memory(const struct archive_source *src, struct archive_reader **ret)
{
        TRY(archive_reader_new(ARCHIVE_TAR, src, ret));
        (*ret)->stream.cap = 0; /* no window: each read is large enough to go past it */
        return NULL;
}

void archive_reader_free(struct archive_reader *r)
{
        if (!r)
                return;
        archive__tar_free(r->tar);
        archive__zip_free(r->zip);
        archive__stream_fini(&r->stream);
        archive_index_unref(r->index);
        free(r);
}

struct err *archive__reader_next(struct archive_reader *r, struct archive_member *ret, struct archive__place *ret_place, bool *ret_end)
{
        if (r->tar) {
                TRY(archive__tar_next(r->tar, ret, ret_place, ret_end));
                if (!*ret_end)
                        ret->plain = r->format == ARCHIVE_TAR && ret_place->how == HOW_PLAIN;
                return NULL;
        }
        archive__stream_fini(&r->stream);
        r->opened = false;
        TRY(archive__zip_next(r->zip, ret, &r->place, ret_end));
        if (*ret_end)
                return NULL;
        *ret_place = r->place;
        r->left = ret->size;
        r->crc = 0;
        return NULL;
}

struct err *archive_reader_next(struct archive_reader *r, struct archive_member *ret, bool *ret_end)
{
        struct archive__place place;

        *ret_end = r->index != NULL; /* opened on one member */
        return *ret_end ? NULL : archive__reader_next(r, ret, &place, ret_end);
}

struct err *archive_reader_check_links(const struct archive_reader *r)
{
        struct str name = r->tar ? archive__tar_hard_link(r->tar) : STR_NONE;

        if (!name.p)
                return NULL;
        return err_new(ERR_INVALID, "member \"%.*s\" is a hard link and would be lost; create the shard again with `tar --hard-dereference`",
                       (int)MIN(name.n, 200), name.p);
}

struct err *archive_reader_ending(struct archive_reader *r, enum archive_ending *ret)
{
        *ret = ARCHIVE_END_WHOLE;
        return r->tar ? archive__tar_ending(r->tar, ret) : NULL;
}

static struct err *unknown_packing(void)
{
        return err_new(ERR_UNSUPPORTED,
                       "zip: a member is encrypted, or compressed with a method other than deflate");
}

static struct err *open_member(struct archive_reader *r)
{
        const struct archive__place *p = &r->place;

        uint64_t n = p->how == HOW_DEFLATE ? p->packed : r->left;

        r->opened = true;
        if (p->how == HOW_NOT)
                return unknown_packing();
        if (p->offset > r->src.size || n > r->src.size - p->offset)
                return err_new(ERR_CORRUPT, "index does not fit the archive");
        if (p->how == HOW_DEFLATE)
                return archive__stream_deflate(&r->stream, &r->src, p->offset, p->offset + n);
        TRY(archive__stream_plain(&r->stream, &r->src, p->offset, p->offset + n));
        r->stream.ahead = r->stream.cap; /* all that follows is wanted */
        return NULL;
}

struct err *archive_reader_read(struct archive_reader *r, void *p, size_t n, size_t *ret_n)
{
        if (r->tar)
                return archive__tar_read(r->tar, p, n, ret_n);
        *ret_n = 0;
        if (r->place.how == HOW_NOT) /* also one without content, as by an index */
                return unknown_packing();
        n = (size_t)MIN((uint64_t)n, r->left);
        if (n == 0)
                return NULL;
        if (!r->opened)
                TRY(open_member(r));
        TRY(archive__stream_read_full(&r->stream, p, n));
        r->left -= n;
        if (r->place.has_crc) {
                r->crc = crc32_gzip_refl(r->crc, p, n);
                if (r->left == 0 && r->crc != r->place.crc)
                        return err_new(ERR_CORRUPT, "zip: checksum of a member differs");
        }
        *ret_n = n;
        return NULL;
}

struct err *archive_reader_verify(struct archive_reader *r)
{
        char piece[16384];

        for (size_t n = r->format == ARCHIVE_ZIP; n > 0;)
                TRY(archive_reader_read(r, piece, sizeof(piece), &n));
        return NULL;
}

uint64_t archive__reader_end(const struct archive_reader *r)
{
        return archive__tar_end(r->tar);
}

void archive__reader_tell_points(struct archive_reader *r, struct err *(*on_point)(void *arg, const struct archive__point *p), void *arg)
{
        r->stream.on_point = on_point;
        r->stream.point_arg = arg;
}

/* ---- one member, found by an index ---- */

/* Goes to the place in the run of bytes that a TAR is, on from where it stands unless a place to begin lies far
 * enough ahead; a sparse member is parsed from there. */
static struct err *go_to(struct archive_reader *r)
{
        struct archive__point at;
        struct archive_member m;
        struct archive__place place;
        bool has = archive__index_point(r->index, r->place.offset, &at), end;

        if (!r->in_run || r->stream.out > r->place.offset ||
            (has && at.out > r->stream.out + UNPACKED_ON)) {
                archive__stream_fini(&r->stream);
                TRY(archive__run_open(r->format, &r->src, has ? &at : NULL, &r->stream));
        }
        if (r->stream.out > r->place.offset)
                return err_new(ERR_CORRUPT, "index does not fit the archive");
        TRY(archive__stream_skip(&r->stream, r->place.offset - r->stream.out));
        r->opened = r->in_run = true;
        if (r->place.how != HOW_HEADER)
                return NULL;
        TRY(archive__tar_new(&r->stream, &r->tar));
        TRY(archive__tar_next(r->tar, &m, &place, &end));
        return end ? err_new(ERR_CORRUPT, "index does not fit the archive") : NULL;
}

struct err *archive_index_check(const struct archive_index *ix, uint32_t i)
{
        struct archive__place p;
        struct archive_member m;

        archive__index_place(ix, i, &p);
        if (p.how == HOW_NOT)
                return unknown_packing();
        if (p.how != HOW_HEADER || p.packed == 0)
                return NULL;
        archive_index_member(ix, i, &m);
        return archive__too_sparse(m.size, p.packed - 1) ? archive__sparse_refusal() : NULL;
}

struct err *archive_index_move(struct archive_reader *r, uint32_t i)
{
        struct archive_member m;

        ASSERT(r->index != NULL);
        TRY(archive_index_check(r->index, i));
        archive__index_place(r->index, i, &r->place);
        archive_index_member(r->index, i, &m);
        r->left = m.size;
        r->crc = 0;
        archive__tar_free(r->tar); /* of a sparse member before */
        r->tar = NULL;
        if (r->format != ARCHIVE_ZIP && !m.plain)
                return go_to(r);
        archive__stream_fini(&r->stream);
        r->opened = r->in_run = false;
        return NULL;
}

struct err *archive_index_open(struct archive_index *ix, uint32_t i, const struct archive_source *src, struct archive_reader **ret)
{
        struct archive_reader *r = calloc(1, sizeof(*r));

        if (!r)
                return err_static(ERR_NO_MEMORY);
        r->index = archive_index_ref(ix);
        r->format = archive_index_format(ix);
        r->src = *src;
        struct err *e = archive_index_move(r, i);
        if (e) {
                archive_reader_free(r);
                return e;
        }
        *ret = r;
        return NULL;
}

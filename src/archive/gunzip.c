/* Inflating as a stream: gzip members one behind the other, and the bare deflate of a ZIP.
 *
 * zlib stops at each deflate block when asked to (Z_BLOCK): there it can begin again later, given the 32 KiB before and the bits of the byte that two
 * blocks share. Nothing is needed from before at the start of a gzip member, nor behind a flush of our own writer, which marks its files: were a mark to lie, inflating would
 * fail, never give other bytes. Begun in the midst of a member, its CRC-32 is not known and not checked. */
#include <zlib.h>

#include "archive/priv.h"

enum { IN_CAP = 64 * 1024, OUT_CAP = 64 * 1024, WINDOW = 32 * 1024, TRAILER = 8 };

enum kind { GZIP, GZIP_REST, DEFLATE };
struct gunzip {
        z_stream z;
        enum kind kind;
        bool ended;
        gz_header head;              /* of the current member */
        char comment[sizeof(ARCHIVE_GZIP_MARK)];
        uint64_t block;              /* where the last block ended, in the run */

        unsigned char window[WINDOW];
        unsigned char in[IN_CAP];
};

static struct err *more_in(struct archive__stream *s, struct gunzip *g)
{
        size_t n;

        if (g->z.avail_in > 0)
                return NULL;
        TRY(archive__stream_take(s, g->in, sizeof(g->in), &n));
        g->z.next_in = g->in;
        g->z.avail_in = (uInt)n;
        return NULL;
}

static bool want_header(struct gunzip *g)
{
        memset(g->comment, 0, sizeof(g->comment));
        g->head = (gz_header){ .comment = (Bytef *)g->comment, .comm_max = sizeof(g->comment) };
        return inflateGetHeader(&g->z, &g->head) == Z_OK;
}

/* Behind the end of a member: another one, or the end. What follows and is no gzip is padding, as gzip itself has it. */
static struct err *next_member(struct archive__stream *s, struct gunzip *g)
{
        size_t trailer = g->kind == GZIP_REST ? TRAILER : 0;

        while (trailer > 0) {
                TRY(more_in(s, g));
                if (g->z.avail_in == 0)
                        return err_new(ERR_CORRUPT, "gzip: cut off");
                size_t n = MIN(trailer, (size_t)g->z.avail_in);
                g->z.next_in += n;
                g->z.avail_in -= (uInt)n;
                trailer -= n;
        }
        TRY(more_in(s, g));
        if (g->kind == DEFLATE || g->z.avail_in == 0 || g->z.next_in[0] != 0x1f) {
                s->has_garbage = g->z.avail_in > 0 && g->z.next_in[0] != 0;
                g->ended = true;
                return NULL;
        }
        g->kind = GZIP;
        return inflateReset2(&g->z, 15 + 16) == Z_OK && want_header(g) ? NULL : err_static(ERR_NO_MEMORY);
}

/* Whether a flush of our own writer ended here: an empty stored block. */
static bool is_own_flush(const struct gunzip *g, uint64_t out)
{
        static const unsigned char flush[4] = { 0, 0, 0xff, 0xff };

        return g->kind == GZIP && memcmp(g->comment, ARCHIVE_GZIP_MARK, sizeof(g->comment)) == 0 && out == g->block &&
               g->z.next_in - g->in >= 4 && memcmp(g->z.next_in - 4, flush, sizeof(flush)) == 0;
}

static struct err *tell_point(struct archive__stream *s, struct gunzip *g, size_t made)
{
        struct archive__point p = { .in = s->in - g->z.avail_in, .out = s->out + made, .bits = (unsigned char)(g->z.data_type & 7), .raw = true };
        bool alone = is_own_flush(g, p.out);
        uInt n = 0;

        g->block = p.out;
        if (!alone && inflateGetDictionary(&g->z, g->window, &n) != Z_OK)
                return err_static(ERR_NO_MEMORY);
        p.window = (struct str){ (char *)g->window, n };
        return s->on_point(s->point_arg, &p);
}

static struct err *gunzip_fill(struct archive__stream *s)
{
        struct gunzip *g = s->state;

        g->z.next_out = s->buf;
        g->z.avail_out = OUT_CAP;
        while (g->z.avail_out > 0 && !g->ended) {
                int r;

                TRY(more_in(s, g));
                /* zlib may hold bytes back when the buffer was full: it is asked even when no input
                 * is left. */
                r = inflate(&g->z, s->on_point ? Z_BLOCK : Z_NO_FLUSH);
                if (r == Z_STREAM_END)
                        TRY(next_member(s, g));
                else if (r == Z_MEM_ERROR)
                        return err_static(ERR_NO_MEMORY);
                else if (r == Z_BUF_ERROR && g->z.avail_in == 0)
                        return err_new(ERR_CORRUPT, "compressed data is cut off");
                else if (r != Z_OK && r != Z_BUF_ERROR)
                        return err_new(ERR_CORRUPT, "compressed data is damaged: %s", g->z.msg ? g->z.msg : "requires a dictionary");
                else if (s->on_point && (g->z.data_type & 128) && !(g->z.data_type & 64))
                        TRY(tell_point(s, g, OUT_CAP - g->z.avail_out));
        }
        s->n = OUT_CAP - g->z.avail_out;
        return NULL;
}

static void gunzip_fini(struct archive__stream *s)
{
        struct gunzip *g = s->state;

        (void)inflateEnd(&g->z);
        free(g);
}

static struct err *open_kind(struct archive__stream *s, const struct archive_source *src, uint64_t from, uint64_t to, enum kind kind)
{
        struct gunzip *g;

        *s = (struct archive__stream){ .src = *src, .in = from, .in_end = to, .cap = OUT_CAP };
        s->buf = malloc(OUT_CAP);
        g = calloc(1, sizeof(*g));
        if (!s->buf || !g || inflateInit2(&g->z, kind == GZIP ? 15 + 16 : -15) != Z_OK) {
                free(g);
                return err_static(ERR_NO_MEMORY);
        }
        g->kind = kind;
        if (kind == GZIP)
                (void)want_header(g);
        s->state = g;
        s->fill = gunzip_fill;
        s->fini = gunzip_fini;
        return NULL;
}

struct err *archive__stream_deflate(struct archive__stream *s, const struct archive_source *src, uint64_t from, uint64_t to)
{
        return open_kind(s, src, from, to, DEFLATE);
}

struct err *archive__stream_gzip(struct archive__stream *s, const struct archive_source *src, const struct archive__point *at)
{
        struct gunzip *g;
        unsigned char shared;

        if (!at)
                return open_kind(s, src, 0, src->size, GZIP);
        if (at->in > src->size || (at->bits && at->in == 0) || at->bits > 7 || at->window.n > WINDOW)
                return err_new(ERR_CORRUPT, "index does not fit the archive");
        TRY(open_kind(s, src, at->in, src->size, at->raw ? GZIP_REST : GZIP));
        g = s->state;
        s->out = at->out;
        if (!at->raw)
                return NULL;
        if (at->bits) {
                TRY(src->read(src->arg, at->in - 1, &shared, 1));
                if (inflatePrime(&g->z, at->bits, shared >> (8 - at->bits)) != Z_OK)
                        return err_new(ERR_CORRUPT, "index does not fit the archive");
        }
        if (at->window.n > 0 && inflateSetDictionary(&g->z, (const Bytef *)at->window.p, (uInt)at->window.n) != Z_OK)
                return err_new(ERR_CORRUPT, "index does not fit the archive");
        return NULL;
}

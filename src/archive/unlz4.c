/* LZ4 frames as a stream (the frame format 1.6 of the LZ4 project), block by block.
 *
 * The frames are taken apart here, and not by the library's own frame functions, since each block is a place where unpacking can begin: alone when the
 * blocks are independent, as the lz4 command makes them, else with the 64 KiB before. */
#include <lz4.h>
#include <xxhash.h>

#include "archive/priv.h"

enum {
        MAGIC = 0x184d2204,
        MAGIC_SKIP = 0x184d2a50, /* to ..5f: to be passed over */
        WINDOW = 64 * 1024,
        FLAG_DICT = 1, FLAG_CONTENT_SUM = 4, FLAG_SIZE = 8, FLAG_BLOCK_SUM = 16, FLAG_INDEPENDENT = 32,
};
#define BLOCK_PLAIN 0x80000000u

struct unlz4 {
        bool in_frame, ended, summed;    /* summed: the frame was read from its start, so that its checksum can be compared */
        unsigned char flags, block_code; /* of the frame's descriptor */
        size_t block_max;
        size_t window_n;                 /* bytes before buf + WINDOW that later blocks may refer to */
        size_t last;                     /* bytes that the last block made */
        unsigned char *packed;
        size_t packed_cap;
        XXH32_state_t *sum;
};

static struct err *take_full(struct archive__stream *s, void *p, size_t n)
{
        size_t got;

        TRY(archive__stream_take(s, p, n, &got));
        return got == n ? NULL : err_new(ERR_CORRUPT, "lz4: cut off");
}

/* Room for blocks of the frame: the window, then one block. */
static struct err *set_frame(struct archive__stream *s, struct unlz4 *u, unsigned char flags, unsigned char block_code)
{
        unsigned code = (block_code >> 4) & 7;
        size_t max;

        if (flags >> 6 != 1 || code < 4)
                return err_new(ERR_CORRUPT, "lz4: unknown frame");
        if (flags & FLAG_DICT)
                return err_new(ERR_UNSUPPORTED, "lz4: dictionaries are not supported");
        max = (size_t)1 << (8 + 2 * code);
        if (max > u->packed_cap) {
                free(u->packed);
                u->packed_cap = 0;
                u->packed = malloc(max);
                unsigned char *buf = realloc(s->buf, WINDOW + max);
                if (buf)
                        s->buf = buf;
                if (!u->packed || !buf)
                        return err_static(ERR_NO_MEMORY);
                u->packed_cap = max;
                s->cap = WINDOW + max;
        }
        u->block_max = max;
        u->flags = flags;
        u->block_code = block_code;
        u->in_frame = true;
        return NULL;
}

/* Up to the first block of the next frame; sets `ended` when there is none. */
static struct err *begin_frame(struct archive__stream *s, struct unlz4 *u)
{
        unsigned char h[15];
        size_t n = 2;

        for (;;) {
                size_t got;

                TRY(archive__stream_take(s, h, 4, &got));
                if (got < 4 || (le32(h) != MAGIC && (le32(h) & ~15u) != MAGIC_SKIP)) {
                        u->ended = true; /* padding, as the lz4 command has it */
                        s->has_garbage = got > 0 && h[0] != 0;
                        return got == 0 || s->made > 0 ? NULL : err_new(ERR_CORRUPT, "lz4: no frame");
                }
                if (le32(h) == MAGIC)
                        break;
                TRY(take_full(s, h, 4));
                if (le32(h) > s->in_end - s->in)
                        return err_new(ERR_CORRUPT, "lz4: cut off");
                s->in += le32(h);
        }
        TRY(take_full(s, h, 2));
        if (h[0] & FLAG_SIZE) {
                TRY(take_full(s, h + n, 8));
                n += 8;
        }
        if (h[0] & FLAG_DICT) {
                TRY(take_full(s, h + n, 4));
                n += 4;
        }
        TRY(take_full(s, h + n, 1));
        if (h[n] != (unsigned char)(XXH32(h, n, 0) >> 8))
                return err_new(ERR_CORRUPT, "lz4: damaged frame header");
        u->window_n = u->last = 0;
        u->summed = (h[0] & FLAG_CONTENT_SUM) != 0;
        (void)XXH32_reset(u->sum, 0);
        return set_frame(s, u, h[0], h[1]);
}

static struct err *end_frame(struct archive__stream *s, struct unlz4 *u)
{
        unsigned char sum[4];

        u->in_frame = false;
        if (!(u->flags & FLAG_CONTENT_SUM))
                return NULL;
        TRY(take_full(s, sum, 4));
        return u->summed && XXH32_digest(u->sum) != le32(sum) ? err_new(ERR_CORRUPT, "lz4: checksum differs") : NULL;
}

static struct err *tell_point(struct archive__stream *s, struct unlz4 *u)
{
        bool alone = u->flags & FLAG_INDEPENDENT;
        struct archive__point p = { .in = s->in, .out = s->out, .raw = true, .lz4_flags = u->flags, .lz4_block = u->block_code };

        p.window = alone ? STR_NONE : (struct str){ (char *)s->buf + WINDOW - u->window_n, u->window_n };
        return s->on_point(s->point_arg, &p);
}

/* The n bytes of a block become buf[WINDOW, ...). */
static struct err *unpack_block(struct archive__stream *s, struct unlz4 *u, uint32_t word)
{
        size_t n = word & ~BLOCK_PLAIN;
        unsigned char *to = s->buf + WINDOW, sum[4];
        int made = (int)n;

        if (n > u->block_max)
                return err_new(ERR_CORRUPT, "lz4: a block is too large");
        TRY(take_full(s, u->packed, n));
        if (u->flags & FLAG_BLOCK_SUM) {
                TRY(take_full(s, sum, 4));
                if (XXH32(u->packed, n, 0) != le32(sum))
                        return err_new(ERR_CORRUPT, "lz4: checksum of a block differs");
        }
        if (word & BLOCK_PLAIN)
                memcpy(to, u->packed, n);
        else
                made = LZ4_decompress_safe_usingDict((const char *)u->packed, (char *)to, (int)n, (int)u->block_max, (const char *)to - u->window_n,
                                                     (int)u->window_n);
        if (made < 0)
                return err_new(ERR_CORRUPT, "lz4: damaged block");
        if (u->summed)
                (void)XXH32_update(u->sum, to, (size_t)made);
        s->at = WINDOW;
        s->n = WINDOW + (size_t)made;
        u->last = (size_t)made;
        return NULL;
}

/* The last 64 KiB of what was made move before the place of the next block. */
static void keep_window(struct archive__stream *s, struct unlz4 *u)
{
        size_t keep = MIN(u->window_n + u->last, (size_t)WINDOW);

        if (!(u->flags & FLAG_INDEPENDENT) && u->last > 0) {
                memmove(s->buf + WINDOW - keep, s->buf + WINDOW + u->last - keep, keep);
                u->window_n = keep;
        }
        u->last = 0;
}

static struct err *unlz4_fill(struct archive__stream *s)
{
        struct unlz4 *u = s->state;
        unsigned char word[4];

        keep_window(s, u);
        for (;;) {
                if (!u->in_frame)
                        TRY(begin_frame(s, u));
                if (u->ended)
                        return NULL;
                if (s->on_point)
                        TRY(tell_point(s, u));
                TRY(take_full(s, word, 4));
                if (le32(word) == 0) {
                        TRY(end_frame(s, u));
                        continue;
                }
                TRY(unpack_block(s, u, le32(word)));
                if (s->n > s->at)
                        return NULL;
        }
}

static void unlz4_fini(struct archive__stream *s)
{
        struct unlz4 *u = s->state;

        (void)XXH32_freeState(u->sum);
        free(u->packed);
        free(u);
}

struct err *archive__stream_lz4(struct archive__stream *s, const struct archive_source *src, const struct archive__point *at)
{
        struct unlz4 *u = calloc(1, sizeof(*u));

        *s = (struct archive__stream){ .src = *src, .in_end = src->size };
        if (!u)
                return err_static(ERR_NO_MEMORY);
        s->state = u;
        s->fill = unlz4_fill;
        s->fini = unlz4_fini;
        u->sum = XXH32_createState();
        if (!u->sum)
                return err_static(ERR_NO_MEMORY);
        if (!at)
                return NULL;
        if (at->in > src->size || at->window.n > WINDOW)
                return err_new(ERR_CORRUPT, "index does not fit the archive");
        s->in = at->in;
        s->out = at->out;
        if (!at->raw)
                return NULL;
        TRY(set_frame(s, u, at->lz4_flags, at->lz4_block));
        if (at->window.n > 0)
                memcpy(s->buf + WINDOW - at->window.n, at->window.p, at->window.n);
        u->window_n = at->window.n;
        return NULL;
}

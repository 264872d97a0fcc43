/* A run of bytes read forward through a window. The plain one reads ahead little after a skip and more while it is read on, so that walking over headers
 * costs a page each, and reading all of a file large pieces. */
#include "archive/priv.h"

enum { AHEAD_MIN = 4096, AHEAD_MAX = 64 * 1024 };

struct err *archive__stream_take(struct archive__stream *s, void *p, size_t n, size_t *ret_n)
{
        n = (size_t)MIN((uint64_t)n, s->in_end - s->in);
        if (n > 0)
                TRY(s->src.read(s->src.arg, s->in, p, n));
        s->in += n;
        s->taken += n;
        *ret_n = n;
        return NULL;
}

struct err *archive__stream_plain(struct archive__stream *s, const struct archive_source *src, uint64_t from, uint64_t to)
{
        ASSERT(from <= to && to <= src->size);
        *s = (struct archive__stream){ .src = *src, .in = from, .in_end = to, .cap = AHEAD_MAX, .ahead = AHEAD_MIN };
        s->buf = malloc(s->cap);
        return s->buf ? NULL : err_static(ERR_NO_MEMORY);
}

void archive__stream_fini(struct archive__stream *s)
{
        if (s->fini)
                s->fini(s);
        free(s->buf);
        *s = (struct archive__stream){ 0 };
}

static struct err *fill(struct archive__stream *s)
{
        s->at = s->n = 0;
        if (!s->fill) {
                TRY(archive__stream_take(s, s->buf, s->ahead, &s->n));
                s->ahead = MIN(s->ahead * 2, s->cap);
                return NULL;
        }
        TRY(s->fill(s));
        s->made += s->n - s->at;
        if (s->made > ARCHIVE_RATIO_FROM && (s->made - ARCHIVE_RATIO_FROM) / ARCHIVE_RATIO_MAX > s->taken)
                return err_new(ERR_TOO_LARGE, "archive unpacks to more than %d times its size", ARCHIVE_RATIO_MAX);
        return NULL;
}

struct err *archive__stream_read(struct archive__stream *s, void *p, size_t n, size_t *ret_n)
{
        char *to = p;
        size_t done = 0;

        while (done < n) {
                size_t piece = MIN(n - done, s->n - s->at);

                if (piece == 0 && !s->fill && n - done >= s->cap) { /* large and plain: no copy */
                        TRY(archive__stream_take(s, to + done, n - done, &piece));
                        s->out += piece;
                        done += piece;
                        break;
                }
                if (piece == 0) {
                        TRY(fill(s));
                        if (s->n == s->at)
                                break;
                        continue;
                }
                memcpy(to + done, s->buf + s->at, piece);
                s->at += piece;
                s->out += piece;
                done += piece;
        }
        *ret_n = done;
        return NULL;
}

struct err *archive__stream_read_full(struct archive__stream *s, void *p, size_t n)
{
        size_t got;

        TRY(archive__stream_read(s, p, n, &got));
        return got == n ? NULL : err_new(ERR_CORRUPT, "archive is cut off");
}

struct err *archive__stream_skip(struct archive__stream *s, uint64_t n)
{
        for (;;) {
                size_t here = (size_t)MIN(n, (uint64_t)(s->n - s->at));

                s->at += here;
                s->out += here;
                n -= here;
                if (n == 0)
                        return NULL;
                if (!s->fill) {
                        if (n > s->in_end - s->in)
                                return err_new(ERR_CORRUPT, "archive is cut off");
                        s->in += n;
                        s->out += n;
                        s->ahead = AHEAD_MIN;
                        return NULL;
                }
                TRY(fill(s));
                if (s->n == s->at)
                        return err_new(ERR_CORRUPT, "archive is cut off");
        }
}

struct err *archive__stream_verify(struct archive__stream *s)
{
        if (!s->fill)
                return NULL;
        do {
                s->out += s->n - s->at;
                TRY(fill(s));
        } while (s->n > s->at);
        return NULL;
}

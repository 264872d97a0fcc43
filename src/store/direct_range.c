/* store/direct_range.c: see direct_range.h. */
#include "store/direct_range.h"

#include "store/cache.h"

void direct_range_begin(struct direct_range *r, struct content *c, uint64_t offset, uint64_t end)
{
        direct_range_end(r);
        if (offset >= end || end > content_meta(c)->size)
                return;
        size_t room = content_passing(c, offset, end - offset, true);
        struct large_read *large = room == 0 && end - offset > LARGE_IO_SIZE / 2
                                           ? large_read_new(c, offset, end, LARGE_COPIES)
                                           : NULL;
        if (room > 0 || large != NULL)
                *r = (struct direct_range){
                        .content = c, .at = offset, .end = end, .room = room, .large = large
                };
}

static bool read_once(struct direct_range *r)
{
        size_t room = r->room, length = (size_t)(r->end - r->at);
        r->room = 0;
        r->memory = large_read_bounded_memory(r->content->store, room);
        if (r->memory == NULL)
                return false;
        const struct read_buffer to = { r->memory->p, room, r->memory };
        r->piece = (struct str){ content_pass(r->content, r->at, length, to), length };
        return r->piece.p != NULL;
}

static bool read_next(struct direct_range *r)
{
        struct large_piece next;
        r->at += r->piece.n;
        if (r->large == NULL)
                return read_once(r);
        if (!large_read_next(r->large, &next))
                return false;
        ASSERT(next.mem != NULL);
        r->piece = (struct str){ next.mem, (size_t)next.file.length };
        return true;
}

struct str direct_range_at(struct direct_range *r, uint64_t offset)
{
        if (offset < r->at || offset >= r->end || offset - r->at > r->piece.n + LARGE_IO_SIZE)
                return STR_NONE;
        while (offset - r->at >= r->piece.n) {
                if (!read_next(r)) {
                        direct_range_end(r);
                        return STR_NONE;
                }
        }
        return str_skip(r->piece, (size_t)(offset - r->at));
}

bool direct_range_read(struct direct_range *r, uint64_t offset, void *p, size_t n)
{
        if (offset + n > r->end)
                return false;
        for (size_t done = 0, step; done < n; done += step) {
                struct str bytes = direct_range_at(r, offset + done);
                if (bytes.n == 0)
                        return false;
                step = MIN(n - done, bytes.n);
                memcpy((char *)p + done, bytes.p, step);
        }
        return true;
}

void direct_range_end(struct direct_range *r)
{
        large_read_free(r->large);
        shared_memory_unref(r->memory);
        *r = (struct direct_range){ .content = NULL };
}

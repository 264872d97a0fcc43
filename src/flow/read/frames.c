/* flow/read/frames.c: see frames.h.
 *
 * Only whole blocks in the page cache leave unverified. The holder reads all others as usual, so the
 * store still sees every disk that fails or hangs. */
#include "flow/read/frames.h"

#include "net/raw.h"
#include "os/bulk.h"
#include "store/large_read.h"

#include <endian.h>

#define LENGTH_MIN ((uint64_t)256 << 10) /* less is copied faster than it is framed */

struct frame_head {
        uint32_t length, has_sums;
        struct block_sum sums[BLOCK_RUN_MAX];
};

static size_t blocks_in(uint64_t length)
{
        return (size_t)((length + SUMMED_BLOCK - 1) / SUMMED_BLOCK);
}

static size_t head_size(uint64_t length)
{
        return offsetof(struct frame_head, sums) + blocks_in(length) * sizeof(struct block_sum);
}

/* ---- sending ---- */

struct sending {
        struct content *content;
        uint64_t at, frame_end;
        struct read_ahead ahead;
        struct large_maps maps;
        struct frame_head head;
        struct body_part parts[2];
        struct buf piece;
};

bool flow_frames_suit(const struct http_req *rq, struct content *c, uint64_t offset,
                      uint64_t length)
{
        return length >= LENGTH_MIN && http_req_takes_raw(rq) &&
               content_run_is_cached(c, offset, offset + length);
}

/* Adds the next frame's head, and its data if that leaves from the file. Returns the parts. */
static unsigned begin_frame(struct sending *s)
{
        uint32_t length = content_run_length(s->content, s->at, s->ahead.end);
        struct content_part file;
        s->head = (struct frame_head){ .length = htole32(length) };
        s->frame_end = s->at + length;
        s->parts[0] = (struct body_part){ .mem = (const char *)&s->head,
                                          .length = (int64_t)head_size(length) };
        if (!content_run_sums(s->content, s->at, length, s->head.sums, &file))
                return 1;
        s->head.has_sums = htole32(1);
        s->parts[1] = (struct body_part){ file.fd, file.offset, file.length, NULL };
        s->at = s->frame_end;
        return 2;
}

static struct err *next_parts(void *sending, const struct body_part **ret, unsigned *ret_n)
{
        struct sending *s = sending;
        ASSERT(s->at <= s->frame_end && s->at < s->ahead.end);
        unsigned count = s->at == s->frame_end ? begin_frame(s) : 0;
        size_t n = (size_t)MIN(s->frame_end - s->at, (uint64_t)FRAMES_STEP);
        if (n > 0) {
                char *p = buf_reserve(&s->piece, n);
                if (p == NULL)
                        return err_static(ERR_NO_MEMORY);
                large_read_ahead(s->content, &s->ahead, &s->maps, s->at);
                TRY(content_read(s->content, s->at, p, n));
                s->parts[count++] = (struct body_part){ .mem = p, .length = (int64_t)n };
                s->at += n;
        }
        *ret = s->parts;
        *ret_n = count;
        return NULL;
}

static void end_sending(void *sending)
{
        struct sending *s = sending;
        buf_fini(&s->piece);
        large_maps_fini(&s->maps);
        content_unref(s->content);
}

struct err *flow_frames_send(struct http_req *rq, struct http_resp *rs, struct content *c,
                             uint64_t offset, uint64_t length)
{
        struct sending *s = arena_new(rq->arena, struct sending);
        uint64_t end = offset + length, total = length;
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = offset, n; at < end; at += n) {
                n = content_run_length(c, at, end);
                total += head_size(n);
        }
        *s = (struct sending){ content_ref(c), offset, offset, .ahead.end = end,
                               .piece = BUF_INIT };
        http_resp_headerf(rs, FRAMES_HEADER, "%llu", (unsigned long long)length);
        http_resp_parts(rs, next_parts, (int64_t)total, end_sending, s);
        http_req_send_raw(rq);
        return NULL;
}

/* ---- receiving ---- */

static struct err *receive(struct frames_reader *f, void *p, size_t n)
{
        for (size_t done = 0, got = 0; done < n; done += got) {
                TRY(f->read(f->arg, (char *)p + done, n - done, &got));
                if (got == 0)
                        return err_new(ERR_CLOSED, "the object data is cut off");
        }
        return NULL;
}

static struct err *receive_head(struct frames_reader *f)
{
        uint32_t head[2];
        TRY(receive(f, head, sizeof(head)));
        uint32_t length = le32toh(head[0]), has_sums = le32toh(head[1]);
        if (length == 0 || blocks_in(length) > BLOCK_RUN_MAX || has_sums > 1)
                return err_new(ERR_MALFORMED, "a frame of object data has an invalid header");
        f->left = length;
        f->has_sums = has_sums;
        f->block = 0;
        return receive(f, f->sums, blocks_in(length) * sizeof(f->sums[0]));
}

/* With sums, n ends with a block. */
static struct err *receive_data(struct frames_reader *f, char *p, size_t n)
{
        ASSERT(n > 0 && n <= f->left);
        TRY(receive(f, p, n));
        f->left -= (uint32_t)n;
        for (size_t at = 0; f->has_sums && at < n; at += SUMMED_BLOCK) {
                const struct block_sum *sum = &f->sums[f->block++];
                if (hash_crc32c(le32toh(sum->seed), p + at, MIN(n - at, SUMMED_BLOCK)) !=
                    le32toh(sum->crc32c))
                        return err_new(ERR_BAD_CHECKSUM,
                                       "a block does not match its stored checksum");
        }
        return NULL;
}

struct err *flow__frames_read(struct frames_reader *f, char *p, size_t n, size_t *ret_n)
{
        if (f->verified.n == 0) {
                if (f->left == 0)
                        TRY(receive_head(f));
                size_t whole = MIN(MIN(n, FRAMES_STEP), (size_t)f->left),
                       block = MIN(SUMMED_BLOCK, (size_t)f->left);
                if (f->has_sums && whole < f->left)
                        whole -= whole % SUMMED_BLOCK;
                *ret_n = whole;
                if (whole > 0)
                        return receive_data(f, p, whole);
                if (f->buffer == NULL && (f->buffer = bulk_take()) == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(receive_data(f, f->buffer, block));
                f->verified = (struct str){ f->buffer, block };
        }
        *ret_n = MIN(n, f->verified.n);
        memcpy(p, f->verified.p, *ret_n);
        f->verified = str_skip(f->verified, *ret_n);
        return NULL;
}

void flow__frames_fini(struct frames_reader *f)
{
        bulk_give(f->buffer);
        *f = (struct frames_reader){ .read = NULL };
}

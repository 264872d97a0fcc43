/* ec/position.h: where an object's bytes are in its slices, if it consists of segments that are each encoded
 * as ec/layout.h says. Pure; clients use it too, so it does not depend on the codec. */
#ifndef ORLOP_EC_POSITION_H
#define ORLOP_EC_POSITION_H

#include "base/buf.h"
#include "ec/layout.h"

/* Consecutive segments of one size. */
struct segment_run {
        uint64_t count, size;
        uint64_t offset,
                slice_offset; /* where the first one begins in the object, and in each slice */
};
struct segments {
        unsigned data; /* D */
        uint64_t slice_size;
        size_t n;
        struct segment_run *runs;
};
/* Where one byte of the object is. */
struct position {
        uint64_t stripe; /* the offset of its stripe's pieces in the slices */
        uint32_t piece;  /* their size */
        unsigned slice;
        uint32_t within; /* the piece */
        uint32_t left;   /* bytes of the object from here to the end of the piece */
};

/* Appends the runs of a table to `s`, which must have room for one for every two bytes.
 * False: they do not add up to `size` bytes. */
static inline bool ec_read_runs(struct buf_reader *in, uint64_t size, struct segments *s)
{
        for (uint64_t offset = 0; offset < size;) {
                struct segment_run run = { .count = buf_get_varint(in),
                                           .offset = offset,
                                           .slice_offset = s->slice_size };
                run.size = buf_get_varint(in);
                if (in->bad || run.count == 0 || run.size == 0 ||
                    run.count > (size - offset) / run.size)
                        return false;
                offset += run.count * run.size;
                s->slice_size += run.count * ec_slice_size(s->data, run.size);
                s->runs[s->n++] = run;
        }
        return true;
}

/* The run that has this byte of the object. */
static inline const struct segment_run *ec_run_with(const struct segments *s, uint64_t offset)
{
        size_t low = 0, high = s->n;
        while (high - low > 1) {
                size_t middle = low + (high - low) / 2;
                if (s->runs[middle].offset <= offset)
                        low = middle;
                else
                        high = middle;
        }
        return &s->runs[low];
}

/* Finds a byte, which must be inside the object. */
static inline struct position ec_position_of(const struct segments *s, uint64_t offset)
{
        const struct segment_run *run = ec_run_with(s, offset);
        ASSERT(s->data > 0 && run->size > 0 && (offset - run->offset) / run->size < run->count);
        uint64_t segment = (offset - run->offset) / run->size,
                 inside = (offset - run->offset) % run->size;
        uint64_t full = (uint64_t)s->data * EC_UNIT, stripe = inside / full, rest = inside % full;
        uint32_t piece = ec_piece(s->data, stripe * full, run->size),
                 within = (uint32_t)(rest % piece);
        return (struct position){
                .stripe = run->slice_offset + segment * ec_slice_size(s->data, run->size) +
                          stripe * EC_UNIT,
                .piece = piece,
                .slice = (unsigned)(rest / piece),
                .within = within,
                .left = (uint32_t)MIN((uint64_t)(piece - within), run->size - inside)
        };
}

/* How many bytes of a data slice come before this byte of the object. */
static inline uint64_t ec_slice_offset(const struct position *p, unsigned slice)
{
        return p->stripe + (slice < p->slice ? p->piece : slice == p->slice ? p->within : 0);
}

#endif

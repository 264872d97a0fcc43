/* flow/layout/segments.c: see segments.h. ec/layout.h describes one segment. */
#include "flow/layout/segments.h"

#include "ec/layout.h"
#include "flow/layout/layout.h"

enum { TABLE_SHIFT = 7, TABLE_CLASS_MAX = 11 };
_Static_assert(EC_ALIGN << (TABLE_CLASS_MAX - 1) == EC_UNIT, "the largest table is one piece");

uint32_t flow__table_size(uint64_t layout)
{
        unsigned class = (unsigned)((layout & LAYOUT_TABLE_MASK) >> TABLE_SHIFT);
        return class == 0 ? 0 : EC_ALIGN << (MIN(class, (unsigned)TABLE_CLASS_MAX) - 1);
}

uint64_t flow__table_bits(size_t length)
{
        for (uint64_t class = 1; class <= TABLE_CLASS_MAX; class++)
                if (length <= flow__table_size(class << TABLE_SHIFT))
                        return class << TABLE_SHIFT;
        return 0;
}

void flow__table_add(struct buf *table, uint64_t count, uint64_t size)
{
        buf_add_varint(table, count);
        buf_add_varint(table, size);
}

static struct err *read_runs(struct str table, uint64_t size, struct segments *s)
{
        struct buf_reader in = buf_reader_of(table);
        for (uint64_t offset = 0; offset < size;) {
                struct segment_run run = { .count = buf_get_varint(&in), .offset = offset, .slice_offset = s->slice_size };
                run.size = buf_get_varint(&in);
                if (in.bad || run.count == 0 || run.size == 0 || run.count > (size - offset) / run.size)
                        return err_new(ERR_CORRUPT, "the table of parts in the slices does not match the object's size");
                offset += run.count * run.size;
                s->slice_size += run.count * ec_slice_size(s->data, run.size);
                s->runs[s->n++] = run;
        }
        return NULL;
}

struct err *flow__segments_init(uint64_t layout, uint64_t size, struct str table, struct segments *ret)
{
        struct segments s = { .data = layout_data(layout), .slice_size = flow__table_size(layout) };
        bool has_table = s.slice_size > 0;
        s.runs = malloc((has_table ? table.n / 2 + 1 : 1) * sizeof(*s.runs));
        if (s.runs == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = has_table ? read_runs(table, size, &s) : NULL;
        if (e != NULL) {
                flow__segments_fini(&s);
                return e;
        }
        if (!has_table) {
                s.runs[s.n++] = (struct segment_run){ .count = 1, .size = size };
                s.slice_size = ec_slice_size(s.data, size);
        }
        *ret = s;
        return NULL;
}

void flow__segments_fini(struct segments *s)
{
        free(s->runs);
        *s = (struct segments){ .runs = NULL };
}

static const struct segment_run *run_with(const struct segments *s, uint64_t offset)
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

struct position flow__position_of(const struct segments *s, uint64_t offset)
{
        const struct segment_run *run = run_with(s, offset);
        ASSERT(s->data > 0 && run->size > 0 && (offset - run->offset) / run->size < run->count);
        uint64_t segment = (offset - run->offset) / run->size, inside = (offset - run->offset) % run->size;
        uint64_t full = (uint64_t)s->data * EC_UNIT, stripe = inside / full, rest = inside % full;
        uint32_t piece = ec_piece(s->data, stripe * full, run->size), within = (uint32_t)(rest % piece);
        return (struct position){ .stripe = run->slice_offset + segment * ec_slice_size(s->data, run->size) + stripe * EC_UNIT,
                                  .piece = piece,
                                  .slice = (unsigned)(rest / piece),
                                  .within = within,
                                  .left = (uint32_t)MIN((uint64_t)(piece - within), run->size - inside) };
}

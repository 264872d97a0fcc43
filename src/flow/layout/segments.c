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

struct err *flow__segments_init(uint64_t layout, uint64_t size, struct str table, struct segments *ret)
{
        struct segments s = { .data = layout_data(layout), .slice_size = flow__table_size(layout) };
        bool has_table = s.slice_size > 0;
        s.runs = malloc((has_table ? table.n / 2 + 1 : 1) * sizeof(*s.runs));
        if (s.runs == NULL)
                return err_static(ERR_NO_MEMORY);
        struct buf_reader in = buf_reader_of(table);
        if (has_table && !ec_read_runs(&in, size, &s)) {
                flow__segments_fini(&s);
                return err_new(ERR_CORRUPT, "the table of parts in the slices does not match the object's size");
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

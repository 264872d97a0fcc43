/* Tables of segments: in whatever is accepted, a byte of the object lies inside a data slice, behind the table. */
#include "flow/layout/layout.h"
#include "flow/layout/segments.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct buf_reader in = buf_reader_of((struct str){ (const char *)data, size });
        struct segments s;
        uint64_t layout = layout_shape(2 + buf_get_u8(&in) % 15u, 1) | flow__table_bits(1);
        uint64_t object_size = buf_get_varint(&in) % (UINT64_C(1) << 48), offset = buf_get_varint(&in);
        if (in.bad || object_size == 0)
                return 0;
        AUTO_ERR struct err *e = flow__segments_init(layout, object_size, buf_get_bytes(&in, (size_t)(in.end - in.p)), &s);
        if (e != NULL)
                return 0;
        offset %= object_size;
        struct position at = ec_position_of(&s, offset);
        ASSERT(at.slice < s.data && at.stripe >= flow__table_size(layout) && at.stripe + at.piece <= s.slice_size);
        ASSERT(at.left > 0 && at.within + at.left <= at.piece && at.left <= object_size - offset);
        flow__segments_fini(&s);
        return 0;
}

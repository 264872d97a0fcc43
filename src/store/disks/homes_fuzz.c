/* Any bytes as the row "homes": a note that is accepted is written back unchanged, and chooses one of its disks. */
#include "meta/placement.h"
#include "store/disks/homes.h"
#include "store/engine.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO_BUF struct buf again = BUF_INIT;
        const struct str row = { (const char *)data, size };
        struct homes h;
        homes__decode(row, &h);
        if (h.n == 0)
                return 0;
        homes__encode(&h, &again);
        ASSERT(str_eq(buf_str(&again), row));
        ASSERT(placement_choose(h.digests, h.weights, h.n, size) < h.n);
        return 0;
}

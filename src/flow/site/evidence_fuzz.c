/* Packed entries of a dropped backlog survive a round trip, and account only for their own name. */
#include "flow/site/evidence.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct buf_reader in = buf_reader_of((struct str){ (const char *)data, size });
        for (struct changed_name c, again; flow__evidence_unpack(&in, &c);) {
                AUTO_BUF struct buf packed = BUF_INIT;
                flow__evidence_pack(&c, &packed);
                struct buf_reader back = buf_reader_of(buf_str(&packed));
                ASSERT(flow__evidence_unpack(&back, &again) && str_eq(c.name, again.name));
                ASSERT(c.kind == again.kind && c.version == again.version && c.time == again.time);
                const struct site_evidence e = { .changes = &c, .n = 1 };
                ASSERT(!flow__is_explained(&e, str_skip(c.name, 1), HARM_DELETE, c.version, true));
        }
        return 0;
}

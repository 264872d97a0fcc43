/* Any bytes as a list of reads. What is accepted must survive being encoded again. */
#include "store/atime.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_read(const struct store_read *read)
{
        AUTO_BUF struct buf encoded = BUF_INIT;
        struct store_read again;
        ASSERT(read->time_ns >= 0 && read->key.name.n > 0 && read->key.name.n <= OBJECT_KEY_MAX);
        store_read_add(&encoded, read);
        struct buf_reader in = buf_reader_of(buf_str(&encoded));
        ASSERT(store_read_next(&in, &again) && in.p == in.end);
        ASSERT(again.key.bid == read->key.bid && again.time_ns == read->time_ns);
        ASSERT(str_eq(again.key.name, read->key.name));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        struct buf_reader in = buf_reader_of((struct str){ (const char *)data, size });
        for (struct store_read read; store_read_next(&in, &read);)
                check_read(&read);
        ASSERT(in.bad || in.p == in.end); /* or store_apply_reads() would never end */
        return 0;
}

/* Any bytes as a data block and as a table file: nothing beyond them is read, and each address names a file. */
#include <sys/mman.h>

#include "os/file.h"
#include "store/records/blob_address.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check(void *arg, struct str key, uint64_t address)
{
        (void)arg;
        ASSERT(key.n > 0 && address >> BLOB_OFFSET_BITS != 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static const _Atomic bool stop = false;
        blob_addresses_of_block(buf_reader_of((struct str){ (const char *)data, size }), check,
                                NULL);
        AUTO_FD int fd = memfd_create("table", MFD_CLOEXEC);
        if (fd < 0 || file_pwrite_full(fd, data, size, 0) != NULL)
                return 0;
        AUTO_ERR struct err *e = blob_addresses_of_table(fd, &stop, check, NULL);
        ASSERT(e == NULL || e->code == ERR_CORRUPT || e->code == ERR_FORMAT);
        return 0;
}

/* Any bytes as the end of a table file, and as a damaged block: judged, and nothing beyond them is read. */
#include <sys/mman.h>
#include <unistd.h>

#include "os/file.h"
#include "store/records/tables.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool accept_some(void *arg, struct str key, struct str value)
{
        (void)arg;
        return value.n > 0 && (key.p[key.n - 1] ^ value.p[value.n - 1]) & 1;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        tables_salvage_rows((struct str){ (const char *)data, size }, &(struct tables_salvage){ .row = accept_some });
        AUTO_FD int fd = memfd_create("table", MFD_CLOEXEC);
        if (fd < 0 || file_pwrite_full(fd, data, size, 0) != NULL)
                return 0;
        struct err *e = tables_check_file(fd);
        ASSERT(e == NULL || e->code == ERR_CORRUPT);
        err_free(e);
        return 0;
}

/* A cached segment with arbitrary damage: a read returns the original bytes, or nothing. */
#include "host/segment.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define SIZE (2 * 65536 + 96)
#define FILE_SIZE (SIZE + 4 * 16)

/* Every four bytes of the input give a position, counted from the file's end, and a new byte. 0xff cuts the file there. */
static void damage(int fd, const uint8_t *data, size_t size)
{
        for (size_t i = 0; i + 4 <= size; i += 4) {
                off_t at = FILE_SIZE - 1 -
                           (data[i] | data[i + 1] << 8 | data[i + 2] << 16) % FILE_SIZE;
                bool done = data[i + 3] == 0xff ? ftruncate(fd, at) == 0
                                                : pwrite(fd, &data[i + 3], 1, at) == 1;
                ASSERT(done);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        static char whole[SIZE], got[SIZE];
        const struct host_span all = { .key = { 1, 2 }, .object_size = SIZE, .to = SIZE };
        const struct segment_file f = { .fd = memfd_create("segment", MFD_CLOEXEC) };
        ASSERT(f.fd >= 0);
        for (uint32_t i = 0; i < SIZE; i++)
                whole[i] = (char)(i % 251);
        struct err *written = host__segment_write(f, &all, whole);
        int reset = fcntl(f.fd, F_SETFL, 0);
        ASSERT(written == NULL && reset == 0);
        damage(f.fd, data, size);
        for (uint32_t from = 0; from < SIZE; from += 50000) {
                struct host_span s = all;
                bool hit = false;
                s.from = from;
                AUTO_ERR struct err *e = host__segment_read(f, &s, got, SIZE, &hit);
                ASSERT(s.from == from && from < s.to && s.to <= SIZE);
                ASSERT(!hit || memcmp(got, whole + from, s.to - from) == 0);
                ASSERT(size >= 4 || (e == NULL && hit && s.to == SIZE));
        }
        close(f.fd);
        return 0;
}

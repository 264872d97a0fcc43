/* A cached segment with arbitrary damage: a read returns the original bytes, or nothing. */
#include "flow/host/segment.h"

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define SIZE (2 * HOST_BLOCK + 100)
#define FILE_SIZE (SIZE + 3 * 8)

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
        const struct host_key key = { 1, 2 };
        atomic_size_t account = 0;
        int fd = memfd_create("segment", MFD_CLOEXEC);
        struct host_piece *whole = flow__piece_new(key, SIZE, 0, SIZE, &account);
        ASSERT(fd >= 0 && whole != NULL);
        for (uint32_t i = 0; i < SIZE; i++)
                whole->data[i] = (char)(i % 251);
        struct err *written = flow__segment_write(fd, whole);
        ASSERT(written == NULL);
        damage(fd, data, size);
        for (uint32_t from = 0, n, next; from < SIZE; from += HOST_BLOCK) {
                struct host_piece *p = flow__piece_new(key, SIZE, from, SIZE - from, &account);
                ASSERT(p != NULL);
                AUTO_ERR struct err *e = flow__segment_read(fd, p, &n, &next);
                ASSERT(e != NULL ||
                       (n <= p->n && next <= SIZE && memcmp(p->data, whole->data + from, n) == 0));
                ASSERT(size >= 4 || (e == NULL && n == p->n));
                flow__piece_unref(p);
        }
        flow__piece_unref(whole);
        close(fd);
        return 0;
}

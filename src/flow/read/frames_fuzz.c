/* Arbitrary bytes as frames of object data: the reader stays within its input and its buffers. */
#include "flow/read/frames.h"

static struct err *read_input(void *input, void *p, size_t n, size_t *ret_n)
{
        struct str *rest = input;
        *ret_n = MIN(n, rest->n);
        memcpy(p, rest->p, *ret_n);
        *rest = str_skip(*rest, *ret_n);
        return NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        if (size == 0)
                return 0;
        struct str rest = { (const char *)data + 1, size - 1 };
        struct frames_reader f = { .read = read_input, .arg = &rest };
        char piece[256];
        for (size_t total = 0, wanted = data[0] + 1u, got = 0;; total += got) {
                AUTO_ERR struct err *e = flow__frames_read(&f, piece, wanted, &got);
                if (e != NULL)
                        break;
                ASSERT(got > 0 && got <= wanted && total + got < size);
        }
        flow__frames_fini(&f);
        return 0;
}

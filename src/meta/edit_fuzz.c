/* Any bytes as the body of an edit: accepted ranges ascend and stay within the size. */
#include "meta/edit.h"

#define SIZE 100000u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct err *check(void *arg, uint64_t offset, struct str data)
{
        uint64_t *end = arg;
        ASSERT(offset >= *end && offset < SIZE && data.n <= SIZE - offset);
        *end = offset + data.n;
        return NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        uint64_t end = 0;
        struct edit_parser p = { .size = SIZE, .write = check, .arg = &end };
        struct err *e = NULL;
        for (size_t at = 0; e == NULL && at < size; at += 7)
                e = edit_parse(&p,
                               (struct str){ (const char *)data + at, MIN(size - at, (size_t)7) });
        err_free(e != NULL ? e : edit_parse_end(&p));
        return 0;
}

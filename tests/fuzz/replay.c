/* The main function of fuzz targets in builds without libFuzzer.
 *
 *   TARGET SEED FILE...
 *
 * It passes each file to the target, and then seeded variants of the files, or of the empty input.
 * Each input has an allocation of its exact size, so that AddressSanitizer sees reads past its end. */
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

enum { VARIANTS = 200, EDITS_MAX = 4, GROWTH_MAX = 64 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

struct input {
        uint8_t *p;
        size_t n;
};

static uint64_t state;

static size_t below(size_t limit)
{
        state = state * 6364136223846793005u + 1442695040888963407u;
        return (size_t)(state >> 33) % limit;
}

static void die(const char *what)
{
        perror(what);
        _Exit(2);
}

static struct input allocate(size_t n)
{
        struct input in = { calloc(n > 0 ? n : 1, 1), n };
        if (in.p == NULL)
                die("calloc");
        return in;
}

static struct input read_file(const char *path)
{
        struct stat s;
        FILE *f = fopen(path, "rb");
        if (f == NULL || fstat(fileno(f), &s) != 0)
                die(path);
        struct input in = allocate((size_t)s.st_size);
        if (fread(in.p, 1, in.n, f) != in.n || fclose(f) != 0)
                die(path);
        return in;
}

/* The input is cut short or extended by random bytes, and some of its bytes are changed. */
static struct input variant_of(struct input from)
{
        size_t kind = from.n == 0 ? 0 : below(3);
        struct input in = allocate(kind == 0   ? from.n + below(GROWTH_MAX)
                                   : kind == 1 ? below(from.n)
                                               : from.n);
        for (size_t i = 0; i < in.n; i++)
                in.p[i] = i < from.n ? from.p[i] : (uint8_t)below(256);
        for (size_t edits = in.n > 0 ? below(EDITS_MAX) : 0; edits > 0; edits--) {
                size_t at = below(in.n);
                in.p[at] = (uint8_t)below(256);
        }
        return in;
}

static void try_variants(struct input in, int count)
{
        (void)LLVMFuzzerTestOneInput(in.p, in.n);
        for (int i = 0; i < count; i++) {
                struct input changed = variant_of(in);
                (void)LLVMFuzzerTestOneInput(changed.p, changed.n);
                free(changed.p);
        }
        free(in.p);
}

int main(int argc, char **argv)
{
        char *end = NULL;
        if (argc >= 2)
                state = strtoull(argv[1], &end, 10);
        if (end == NULL || end == argv[1] || *end != '\0') {
                (void)fprintf(stderr, "usage: %s SEED FILE...\n", argv[0]);
                return 2;
        }
        int each = VARIANTS / (argc - 1);
        try_variants(allocate(0), each);
        for (int i = 2; i < argc; i++) {
                (void)fprintf(stderr, "%s\n", argv[i]);
                try_variants(read_file(argv[i]), each);
        }
        return 0;
}

/* tests/load/cache_lines.c: counts how often each cache line is written by another thread than the last time. On a large
 * machine, each such write moves the line to another core.
 *
 * Code that was compiled for ThreadSanitizer reports its memory accesses to that runtime. This file is linked instead of it.
 * ORLOP_TEST_LINES names a new file, which gets a row for each busy line in the format of src/os/tally.c. The row's name is
 * the offset of an instruction that has written the line. */
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

enum { LINE_SIZE = 64, LINE_BITS = 22, ROWS = 262144, BUSY = 16 };

/* Threads update these tables without a lock. A race loses a count, which does not matter here. */
static struct line {
        uintptr_t number;
        const void *writer;
        uint32_t moves, row;
} lines[1 << LINE_BITS];
static struct row {
        uint64_t key, count;
        char name[48];
} *rows;
static _Atomic uint32_t rows_used;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,bugprone-macro-parentheses,readability-non-const-parameter) */
extern const char __executable_start[];

__attribute__((constructor)) static void map_rows(void)
{
        const char *path = getenv("ORLOP_TEST_LINES");
        int fd = path != NULL ? open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600) : -1;
        if (fd < 0) /* a child process finds the file taken */
                return;
        if (ftruncate(fd, ROWS * sizeof(*rows)) != 0)
                abort();
        rows = mmap(NULL, ROWS * sizeof(*rows), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
        if (rows == MAP_FAILED)
                abort();
        (void)close(fd);
}

static void written(const volatile void *address, const char *code)
{
        static _Thread_local char self;
        uintptr_t number = (uintptr_t)address / LINE_SIZE;
        struct line *l = &lines[number * UINT64_C(0x9e3779b97f4a7c15) >> (64 - LINE_BITS)];
        if (l->number != number)
                *l = (struct line){ .number = number, .writer = &self };
        if (l->writer == &self || rows == NULL)
                return;
        l->writer = &self;
        if (++l->moves < BUSY)
                return;
        uint32_t row = l->row;
        if (row == 0) {
                row = ++rows_used;
                l->row = row = row < ROWS ? row : 0; /* row 0 counts what did not fit */
                (void)snprintf(rows[row].name, sizeof(rows[row].name), "%lx", (unsigned long)((uintptr_t)code - (uintptr_t)__executable_start - 1));
                rows[row].key = row;
        }
        rows[row].count++;
}

#define HOOK(type, name, ...) \
        type __tsan_##name(__VA_ARGS__); \
        type __tsan_##name(__VA_ARGS__)
#define WRITTEN(p) written(p, __builtin_return_address(0))

/* The hooks declare only the leading arguments that they use. */
#define ACCESSES(size) \
        HOOK(void, read##size, void) {} \
        HOOK(void, write##size, const void *p) { WRITTEN(p); }
#define UPDATE(bits, name, builtin) \
        HOOK(uint##bits##_t, atomic##bits##_##name, uint##bits##_t *p, uint##bits##_t value) \
        { \
                WRITTEN(p); \
                return builtin(p, value, __ATOMIC_SEQ_CST); \
        }
#define SWAP(bits, strength) \
        HOOK(bool, atomic##bits##_compare_exchange_##strength, uint##bits##_t *p, uint##bits##_t *expected, uint##bits##_t value) \
        { \
                WRITTEN(p); \
                return __atomic_compare_exchange_n(p, expected, value, false, __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST); \
        }
#define ATOMICS(bits) \
        HOOK(uint##bits##_t, atomic##bits##_load, const uint##bits##_t *p) { return __atomic_load_n(p, __ATOMIC_SEQ_CST); } \
        UPDATE(bits, store, __atomic_exchange_n) \
        UPDATE(bits, exchange, __atomic_exchange_n) \
        UPDATE(bits, fetch_add, __atomic_fetch_add) \
        UPDATE(bits, fetch_sub, __atomic_fetch_sub) \
        UPDATE(bits, fetch_or, __atomic_fetch_or) \
        UPDATE(bits, fetch_and, __atomic_fetch_and) \
        SWAP(bits, strong) \
        SWAP(bits, weak)

HOOK(void, init, void) {}
HOOK(void, func_entry, void) {}
HOOK(void, func_exit, void) {}
HOOK(void, acquire, void) {}
ACCESSES(1)
ACCESSES(2)
ACCESSES(4)
ACCESSES(8)
ACCESSES(16)
ACCESSES(_range)
ATOMICS(8)
ATOMICS(16)
ATOMICS(32)
ATOMICS(64)
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp,bugprone-macro-parentheses,readability-non-const-parameter) */

/* os/bulk.c: see bulk.h. The one that came back last leaves first: it is still in the processor's cache. */
#include "os/bulk.h"

#include <stdlib.h>
#include <sys/mman.h>

#include "os/thread.h"

#define KEPT_MAX 32u /* 4 MiB */
#define PAGE 4096u
#define HUGE_PAGE ((size_t)2 << 20)

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the rest; a leaf */
static char *kept[KEPT_MAX];
static unsigned nkept;

char *bulk_take(void)
{
        char *p = NULL;
        (void)pthread_mutex_lock(&lock);
        if (nkept > 0)
                p = kept[--nkept];
        (void)pthread_mutex_unlock(&lock);
        return p ? p : aligned_alloc(PAGE, BULK_SIZE);
}

void bulk_give(char *p)
{
        (void)pthread_mutex_lock(&lock);
        if (p && nkept < KEPT_MAX) {
                kept[nkept++] = p;
                p = NULL;
        }
        (void)pthread_mutex_unlock(&lock);
        free(p);
}

char *bulk_map(size_t n)
{
        void *p = mmap(NULL, n, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
        if (p == MAP_FAILED)
                return NULL;
        (void)madvise(p, n, MADV_HUGEPAGE);
        return p;
}

void bulk_unmap(char *p, size_t n)
{
        if (p)
                (void)munmap(p, n);
}

void bulk_ask_huge(char *p, size_t n)
{
        size_t before = -(uintptr_t)p % HUGE_PAGE;
        if (n >= before + HUGE_PAGE)
                (void)madvise(p + before, (n - before) / HUGE_PAGE * HUGE_PAGE, MADV_HUGEPAGE);
}

/* store/memory.h (inside store): the bounds of the caches follow the memory that is free. */
#ifndef ORLOP_STORE_MEMORY_H
#define ORLOP_STORE_MEMORY_H

#include "store/engine.h"

/* What the caches may have, of which they have `taken`, while so much more is unused. Pure. */
size_t store__memory_share(size_t least, uint64_t unused, size_t taken);
/* How many files the database of each disk keeps open, if the process may have so many descriptors. Pure. */
unsigned store__database_files(unsigned descriptors, unsigned disks);
/* Warns if the write buffers are too small for so many disks. */
void store__memory_check(const struct store *s, unsigned disks);
/* To be called every few seconds. */
void store__memory_tick(struct store *s);
/* Unmaps the spare windows. */
void store__windows_release(struct store *s);
/* Unmaps the buffers for direct I/O that were not needed lately. */
void store__buffers_trim(struct store *s);

#endif

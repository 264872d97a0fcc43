/* os/bulk.h: large buffers for bytes on their way. Any thread.
 *
 * They are kept when they come back: new pages cost as much as what is copied into them. They begin at a page, as do the kernel's own buffers: some
 * processors copy several times slower when the target lies a few bytes further within its page than the source. */
#ifndef ORLOP_OS_BULK_H
#define ORLOP_OS_BULK_H

#include <stddef.h>

#define BULK_SIZE ((size_t)132 * 1024) /* eight full records of TLS, and a little */

/* BULK_SIZE bytes, whatever is in them; null: out of memory. */
char *bulk_take(void);
/* Gives one back. Null is fine. */
void bulk_give(char *p);

/* Megabytes for a while, straight from the kernel and in huge pages if it has some; null: out of
 * memory. */
char *bulk_map(size_t n);
/* Gives them back. Null is fine. */
void bulk_unmap(char *p, size_t n);
/* Asks for huge pages where whole ones lie within this memory, of the heap for instance. */
void bulk_ask_huge(char *p, size_t n);

#endif

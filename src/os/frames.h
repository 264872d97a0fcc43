/* os/frames.h: call stacks as places in the program's files, which addr2line resolves.
 *
 * Only code addresses are read from a stack, so the text has no data of users. Threads: any. All
 * functions except frames_setup() can be called in a signal handler. */
#ifndef ORLOP_OS_FRAMES_H
#define ORLOP_OS_FRAMES_H

#include <stddef.h>
#include <stdint.h>

#define FRAMES_MAX 64

struct frames {
        unsigned n;
        uintptr_t at[FRAMES_MAX]; /* within each instruction; the innermost is first */
};

/* Text of a fixed size. What does not fit is dropped. */
struct frames_text {
        size_t n;
        char p[4096];
};

/* Loads the unwinder, and notes where the program and its libraries are. Call it before there are
 * threads. Both strings must stay valid. */
void frames_setup(const char *program, const char *version);
/* The build ID in hexadecimal. Empty before frames_setup(), or if the linker has written none. */
const char *frames_build_id(void);
/* The stack at which a signal has arrived, or the caller's stack if `context` is null. */
void frames_take(const void *context, struct frames *ret);
/* For the handler of a fault. If frames_take() has caused the fault, that call ends early with the
 * frames that it has, and this one does not return. */
void frames_recover(void);

/* Appends a string. */
void frames_add(struct frames_text *t, const char *s);
/* Appends a number in base 10 or 16. */
void frames_add_number(struct frames_text *t, uint64_t value, unsigned base);
/* Appends a line with the program, its version and its build ID. */
void frames_add_program(struct frames_text *t);
/* Appends a line such as "  #0 orlopd 0x1a2b3c" for each frame. */
void frames_add_stack(struct frames_text *t, const struct frames *f);

#endif

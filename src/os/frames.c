/* os/frames.c: see frames.h. */
#include "os/frames.h"

#include <execinfo.h>
#include <link.h>
#include <setjmp.h>
#include <string.h>
#include <ucontext.h>

#include "base/macros.h"
#include "base/str.h"

#define MODULES_MAX 64
#define BUILD_ID_MAX 32 /* bytes */

static const char digits[] = "0123456789abcdef";

/* Immutable after frames_setup(), because asking the loader takes a lock. */
static struct {
        const char *name, *version;
        char build_id[2 * BUILD_ID_MAX + 1];
        unsigned count;
        struct module {
                uintptr_t base, start, end; /* the last two bound its code */
                char name[40];
        } modules[MODULES_MAX];
} program;

static _Thread_local sigjmp_buf *volatile unwinding;

static size_t padded(size_t n)
{
        return (n + 3) / 4 * 4;
}

static void find_build_id(const unsigned char *notes, size_t size)
{
        ElfW(Nhdr) note;
        for (size_t at = 0; at + sizeof(note) <= size; at += padded(note.n_descsz)) {
                memcpy(&note, notes + at, sizeof(note));
                at += sizeof(note) + padded(note.n_namesz);
                if (note.n_type != NT_GNU_BUILD_ID || note.n_descsz > BUILD_ID_MAX ||
                    at + note.n_descsz > size)
                        continue;
                for (size_t i = 0; i < note.n_descsz; i++) {
                        program.build_id[2 * i] = digits[notes[at + i] >> 4];
                        program.build_id[2 * i + 1] = digits[notes[at + i] & 15];
                }
        }
}

/* The loader lists the program first. */
static int note_module(struct dl_phdr_info *info, size_t size, void *arg)
{
        bool is_program = program.count == 0;
        struct module *m = &program.modules[program.count++];
        const char *slash = strrchr(info->dlpi_name, '/');
        const char *file = slash != NULL ? slash + 1 : info->dlpi_name;
        (void)size;
        (void)arg;
        *m = (struct module){ .base = info->dlpi_addr, .start = UINTPTR_MAX };
        (void)str_copy(m->name, sizeof(m->name), str_of(is_program ? program.name : file));
        for (unsigned i = 0; i < info->dlpi_phnum; i++) {
                const ElfW(Phdr) *segment = &info->dlpi_phdr[i];
                uintptr_t start = m->base + segment->p_vaddr;
                if (segment->p_type == PT_NOTE && is_program)
                        find_build_id((const unsigned char *)start, segment->p_memsz);
                if (segment->p_type == PT_LOAD && segment->p_flags & PF_X) {
                        m->start = MIN(m->start, start);
                        m->end = MAX(m->end, start + segment->p_memsz);
                }
        }
        return program.count == MODULES_MAX;
}

void frames_setup(const char *name, const char *version)
{
        void *unused;
        (void)backtrace(&unused, 1); /* its first call loads libgcc, which allocates */
        program.name = name;
        program.version = version;
        program.count = 0;
        (void)dl_iterate_phdr(note_module, NULL);
}

const char *frames_build_id(void)
{
        return program.build_id;
}

static const struct module *module_of(uintptr_t at)
{
        for (const struct module *m = program.modules; m < program.modules + program.count; m++)
                if (at >= m->start && at < m->end)
                        return m;
        return NULL;
}

/* ---- unwinding ---- */

#if defined(__x86_64__)
static uintptr_t instruction_of(const ucontext_t *c)
{
        return (uintptr_t)c->uc_mcontext.gregs[REG_RIP];
}

/* Valid only before the first instruction of a function. */
static uintptr_t return_address_of(const ucontext_t *c)
{
        return *(const uintptr_t *)c->uc_mcontext.gregs[REG_RSP];
}
#elif defined(__aarch64__)
static uintptr_t instruction_of(const ucontext_t *c)
{
        return c->uc_mcontext.pc;
}

static uintptr_t return_address_of(const ucontext_t *c)
{
        return c->uc_mcontext.regs[30];
}
#else
static uintptr_t instruction_of(const ucontext_t *c)
{
        (void)c;
        return 0;
}

static uintptr_t return_address_of(const ucontext_t *c)
{
        (void)c;
        return 0;
}
#endif

/* The unwinder can fault on a damaged stack, and the caller's entries of `found` then stay null. */
static void unwind(const void *context, void *volatile *found)
{
        sigjmp_buf here, *outer = unwinding;
        if (sigsetjmp(here, 1) == 0) {
                unwinding = &here;
                if (context != NULL && module_of(instruction_of(context)) == NULL) {
                        found[0] = (void *)return_address_of(context); /* a call of a bad pointer */
                } else {
                        (void)backtrace((void **)(uintptr_t)found, FRAMES_MAX);
                }
        }
        unwinding = outer;
}

void frames_take(const void *context, struct frames *ret)
{
        void *volatile found[FRAMES_MAX] = { NULL };
        unsigned first = 0;
        unwind(context, found);
        ret->n = 0;
        if (context != NULL) {
                ret->at[ret->n++] = instruction_of(context);
                /* The frames before that instruction are the handler's. */
                for (unsigned i = 0; i < FRAMES_MAX && found[i] != NULL && first == 0; i++)
                        if ((uintptr_t)found[i] == ret->at[0])
                                first = i + 1;
        }
        /* A return address can belong to the line after the call. */
        for (unsigned i = first; i < FRAMES_MAX && found[i] != NULL && ret->n < FRAMES_MAX; i++)
                ret->at[ret->n++] = (uintptr_t)found[i] - 1;
}

void frames_recover(void)
{
        if (unwinding != NULL)
                siglongjmp(*unwinding, 1);
}

/* ---- text ---- */

void frames_add(struct frames_text *t, const char *s)
{
        size_t n = MIN(strlen(s), sizeof(t->p) - t->n);
        memcpy(t->p + t->n, s, n);
        t->n += n;
}

void frames_add_number(struct frames_text *t, uint64_t value, unsigned base)
{
        char text[24] = "", *p = text + sizeof(text) - 1;
        do
                *--p = digits[value % base];
        while ((value /= base) > 0);
        frames_add(t, p);
}

void frames_add_program(struct frames_text *t)
{
        frames_add(t, program.name);
        frames_add(t, " ");
        frames_add(t, program.version);
        frames_add(t, ", build ID ");
        frames_add(t, program.build_id[0] != '\0' ? program.build_id : "unknown");
        frames_add(t, "\n");
}

void frames_add_stack(struct frames_text *t, const struct frames *f)
{
        for (unsigned i = 0; i < f->n; i++) {
                const struct module *m = module_of(f->at[i]);
                frames_add(t, "  #");
                frames_add_number(t, i, 10);
                frames_add(t, " ");
                frames_add(t, m != NULL ? m->name : "unknown"); /* that value may be data */
                if (m != NULL) {
                        frames_add(t, " 0x");
                        frames_add_number(t, f->at[i] - m->base, 16);
                }
                frames_add(t, "\n");
        }
}

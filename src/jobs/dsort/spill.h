/* jobs/dsort/spill.h (inside jobs): the lists of a sort, which can be larger than the memory.
 *
 * A list is a spool (flow/shard/spool.h), so the store reserves its space, verifies it and encrypts it. An output
 * writes a list, a cursor reads a range of it, and a sorter is an external merge sort.
 *
 * Threads: workers. Each struct belongs to one thread at a time, but many cursors may read one spool. */
#ifndef ORLOP_JOBS_DSORT_SPILL_H
#define ORLOP_JOBS_DSORT_SPILL_H

#include "flow/shard/spool.h"
#include "jobs/core/job.h"

/* Lists are written and read in pages of this size, which is that of the store's checksums. */
#define DSORT_PAGE ((size_t)64 << 10)

/* ---- spill.c ---- */

struct dsort_cursor {
        struct flow_spool *spool;
        bool owns_spool;
        uint64_t at, end;  /* the range of the spool that is left */
        struct buf window; /* window.p[used] is the spool's byte at `at` */
        size_t used;
};
/* The next bytes: at least n, unless fewer are left. They are valid until the next peek. */
MUST_CHECK struct err *dsort_cursor_peek(struct dsort_cursor *c, size_t n, struct str *ret);
/* Moves on by n bytes, which must be left. */
void dsort_cursor_skip(struct dsort_cursor *c, uint64_t n);
/* Moves on by what a reader has taken from the bytes of the last peek. */
void dsort_cursor_skip_read(struct dsort_cursor *c, const struct buf_reader *r);
/* Frees the window, and the spool if the cursor owns it. All zero is fine. */
void dsort_cursor_fini(struct dsort_cursor *c);
#define AUTO_DSORT_CURSOR __attribute__((cleanup(dsort_cursor_fini)))

static inline uint64_t dsort_cursor_left(const struct dsort_cursor *c)
{
        return c->end - c->at;
}

/* Another cursor for n bytes of the same spool, which it borrows. */
static inline struct dsort_cursor dsort_cursor_range(const struct dsort_cursor *c, uint64_t at,
                                                     uint64_t n)
{
        return (struct dsort_cursor){ .spool = c->spool, .at = at, .end = at + n };
}

struct dsort_output {
        struct flow_spool *spool;
        struct buf page;
        uint64_t size;
};
/* Begins a list, which stays in memory only if it has at most `in_memory` bytes. */
MUST_CHECK struct err *dsort_output_init(struct dsort_output *o, struct node *n, size_t in_memory);
/* Appends bytes. NO_SPACE, IO. */
MUST_CHECK struct err *dsort_output_add(struct dsort_output *o, struct str bytes);
/* Ends the list, and passes it to a cursor. */
MUST_CHECK struct err *dsort_output_finish(struct dsort_output *o, struct dsort_cursor *ret);
/* Drops an unfinished list. All zero is fine. */
void dsort_output_fini(struct dsort_output *o);
#define AUTO_DSORT_OUTPUT __attribute__((cleanup(dsort_output_fini)))

/* ---- sorter.c ---- */

struct dsort_resources {
        struct node *node;
        struct job *job;   /* calls fail with CANCELLED after an abort; may be null */
        size_t memory;     /* a sorter spills at this size, or when the node's budget is short */
        atomic_uint *runs; /* counts the runs that were spilled */
};
/* CANCELLED if the job was aborted or starts over. */
MUST_CHECK struct err *dsort_check_job(struct job *j);

struct dsort_sorter;
/* Creates an empty sorter. */
MUST_CHECK struct err *dsort_sorter_new(const struct dsort_resources *r, struct dsort_sorter **ret);
/* Adds an entry. Entries with equal keys come back in any order. */
MUST_CHECK struct err *dsort_sorter_add(struct dsort_sorter *s, struct str key, struct str value);
/* The next entry in the bytewise order of keys, valid until the next call; ret_key->p is null at the end.
 * After the first call, no entry may be added until the sorter is cleared. */
MUST_CHECK struct err *dsort_sorter_next(struct dsort_sorter *s, struct str *ret_key,
                                         struct str *ret_value);
/* Drops all entries. */
void dsort_sorter_clear(struct dsort_sorter *s);
/* Null is fine. */
void dsort_sorter_free(struct dsort_sorter *s);

/* Appends the lowest `bytes` bytes of a number, big-endian, so that keys compare as the numbers do. */
static inline void dsort_key_add_number(struct buf *b, uint64_t v, int bytes)
{
        for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8)
                buf_addc(b, (char)(v >> shift));
}

/* Reads such a number. */
static inline uint64_t dsort_key_number(const char *p, int bytes)
{
        uint64_t v = 0;
        for (int i = 0; i < bytes; i++)
                v = v << 8 | (unsigned char)p[i];
        return v;
}

#endif

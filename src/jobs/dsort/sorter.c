/* jobs/dsort/sorter.c: an external merge sort.
 *
 * Entries gather in memory, which is charged to the node's budget. When no more is granted, they are sorted and spilled
 * as a run. FAN_IN runs of one level are merged into one of the next, so the number of open runs grows only with the
 * logarithm of the entries. An entry is the sizes of its key and its value (32 bits each), the key and the value. */
#include "jobs/core/attempt.h"
#include "flow/own/spare_memory.h"
#include "jobs/dsort/spill.h"

#define FAN_IN 16u
#define RUNS_MAX (8 * FAN_IN)          /* eight levels hold 256 TiB even with the smallest runs */
#define MEMORY_FREE DSORT_PAGE         /* is not charged, so that a sorter always gets on */
#define MEMORY_MAX ((size_t)256 << 20) /* sorting more at once would delay an abort */
#define CHECK_EVERY 4096u              /* entries between two looks at the job's state */
#define ENTRY_HEAD 8u
#define ENTRY_COST 8u /* an entry's offset, and the offset's copy in qsort_r() */

struct entry {
        struct str all, key, value;
};
struct run {
        struct dsort_cursor cursor;
        struct entry head; /* during a merge, the entry at the cursor */
        unsigned level;
};
struct merge {
        struct run *heap[RUNS_MAX]; /* the runs that have entries left, by their next keys */
        unsigned n;
        bool has_given; /* the first run's entry was returned, so its cursor must move on */
};
struct dsort_sorter {
        struct dsort_resources resources;
        struct http_charge charge;
        struct buf entries, offsets; /* offsets: a uint32_t for each entry */
        size_t count, given;
        struct run runs[RUNS_MAX]; /* by descending level */
        unsigned nruns, steps;
        struct merge merge;
        bool is_read;
};

struct err *dsort_check_job(struct job *j)
{
        return j != NULL && (job__aborted(j) || job__is_outdated(j)) ? job__cancelled() : NULL;
}

static struct err *step(struct dsort_sorter *s)
{
        return ++s->steps % CHECK_EVERY == 0 ? dsort_check_job(s->resources.job) : NULL;
}

/* Reads only the head of the entry. */
static struct entry entry_at(const char *p)
{
        uint32_t n[2];
        memcpy(n, p, ENTRY_HEAD);
        return (struct entry){ .all = { p, (size_t)ENTRY_HEAD + n[0] + n[1] },
                               .key = { p + ENTRY_HEAD, n[0] },
                               .value = { p + ENTRY_HEAD + n[0], n[1] } };
}

/* ---- merging runs ---- */

static struct err *load_head(struct run *r)
{
        struct str bytes;
        TRY(dsort_cursor_peek(&r->cursor, ENTRY_HEAD, &bytes));
        ASSERT(bytes.n >= ENTRY_HEAD);
        TRY(dsort_cursor_peek(&r->cursor, entry_at(bytes.p).all.n, &bytes));
        r->head = entry_at(bytes.p);
        ASSERT(bytes.n >= r->head.all.n);
        return NULL;
}

static void sift_down(struct merge *m, unsigned i)
{
        for (unsigned child; (child = 2 * i + 1) < m->n; i = child) {
                if (child + 1 < m->n &&
                    str_cmp(m->heap[child + 1]->head.key, m->heap[child]->head.key) < 0)
                        child++;
                if (str_cmp(m->heap[i]->head.key, m->heap[child]->head.key) <= 0)
                        return;
                struct run *parent = m->heap[i];
                m->heap[i] = m->heap[child];
                m->heap[child] = parent;
        }
}

/* Begins to merge the runs from `first` on. */
static struct err *merge_begin(struct dsort_sorter *s, unsigned first)
{
        struct merge *m = &s->merge;
        m->n = 0;
        m->has_given = false;
        for (unsigned i = first; i < s->nruns; i++) {
                TRY(load_head(&s->runs[i]));
                m->heap[m->n++] = &s->runs[i];
        }
        for (unsigned i = m->n / 2; i-- > 0;)
                sift_down(m, i);
        return NULL;
}

/* The entry is all zero at the end. A run is deleted as soon as it has been read. */
static struct err *merge_next(struct merge *m, struct entry *ret)
{
        if (m->has_given) {
                struct run *r = m->heap[0];
                dsort_cursor_skip(&r->cursor, r->head.all.n);
                if (dsort_cursor_left(&r->cursor) > 0) {
                        TRY(load_head(r));
                } else {
                        dsort_cursor_fini(&r->cursor);
                        m->heap[0] = m->heap[--m->n];
                }
                sift_down(m, 0);
        }
        m->has_given = m->n > 0;
        *ret = m->has_given ? m->heap[0]->head : (struct entry){ .all = STR_NONE };
        return NULL;
}

static struct err *add_run(struct dsort_sorter *s, struct dsort_output *out, unsigned level)
{
        ASSERT(s->nruns < RUNS_MAX && out->size > 0);
        TRY(dsort_output_finish(out, &s->runs[s->nruns].cursor));
        s->runs[s->nruns++].level = level;
        return NULL;
}

static struct err *merge_last_runs(struct dsort_sorter *s)
{
        AUTO_DSORT_OUTPUT struct dsort_output out = { .spool = NULL };
        unsigned first = s->nruns - FAN_IN, level = s->runs[first].level;
        TRY(dsort_output_init(&out, s->resources.node, 0));
        TRY(merge_begin(s, first));
        for (;;) {
                struct entry e;
                TRY(step(s));
                TRY(merge_next(&s->merge, &e));
                if (e.all.p == NULL)
                        break;
                TRY(dsort_output_add(&out, e.all));
        }
        s->nruns = first;
        return add_run(s, &out, level + 1);
}

/* ---- entries in memory ---- */

static struct entry entry_in_memory(const struct dsort_sorter *s, size_t i)
{
        uint32_t offset;
        memcpy(&offset, s->offsets.p + i * sizeof(offset), sizeof(offset));
        return entry_at(s->entries.p + offset);
}

static int by_key(const void *a, const void *b, void *entries)
{
        return str_cmp(entry_at((const char *)entries + *(const uint32_t *)a).key,
                       entry_at((const char *)entries + *(const uint32_t *)b).key);
}

static void sort_memory(struct dsort_sorter *s)
{
        if (s->count > 1)
                qsort_r(s->offsets.p, s->count, sizeof(uint32_t), by_key, s->entries.p);
}

static void drop_memory(struct dsort_sorter *s)
{
        if (s->entries.n > MEMORY_FREE) {
                buf_fini(&s->entries);
                buf_fini(&s->offsets);
        }
        buf_clear(&s->entries);
        buf_clear(&s->offsets);
        s->count = s->given = 0;
        http_budget_release(&s->charge);
}

static struct err *spill(struct dsort_sorter *s)
{
        AUTO_DSORT_OUTPUT struct dsort_output out = { .spool = NULL };
        sort_memory(s);
        TRY(dsort_output_init(&out, s->resources.node, 0));
        for (size_t i = 0; i < s->count; i++)
                TRY(dsort_output_add(&out, entry_in_memory(s, i).all));
        TRY(add_run(s, &out, 0));
        atomic_fetch_add(s->resources.runs, 1);
        drop_memory(s);
        while (s->nruns >= FAN_IN &&
               s->runs[s->nruns - FAN_IN].level == s->runs[s->nruns - 1].level)
                TRY(merge_last_runs(s));
        return NULL;
}

/* Whether the sorter may hold `size` bytes. */
static bool reserve(struct dsort_sorter *s, size_t size)
{
        if (size <= MEMORY_FREE + s->charge.used)
                return true;
        if (size > MIN(s->resources.memory, MEMORY_MAX))
                return false;
        return flow_take_spare_memory(s->resources.node, &s->charge,
                                      MAX(size - MEMORY_FREE - s->charge.used, DSORT_PAGE));
}

/* ---- the interface ---- */

struct err *dsort_sorter_new(const struct dsort_resources *r, struct dsort_sorter **ret)
{
        struct dsort_sorter *s = calloc(1, sizeof(*s));
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        s->resources = *r;
        *ret = s;
        return NULL;
}

struct err *dsort_sorter_add(struct dsort_sorter *s, struct str key, struct str value)
{
        const uint32_t head[2] = { (uint32_t)key.n, (uint32_t)value.n };
        size_t size = s->entries.n + ENTRY_HEAD + key.n + value.n + (s->count + 1) * ENTRY_COST;
        ASSERT(!s->is_read);
        TRY(step(s));
        if (!reserve(s, size) && s->count > 0)
                TRY(spill(s));
        uint32_t offset = (uint32_t)s->entries.n;
        buf_add(&s->offsets, &offset, sizeof(offset));
        buf_add(&s->entries, head, ENTRY_HEAD);
        buf_adds(&s->entries, key);
        buf_adds(&s->entries, value);
        s->count++;
        TRY(buf_err(&s->offsets));
        return buf_err(&s->entries);
}

static struct err *begin_reading(struct dsort_sorter *s)
{
        s->is_read = true;
        if (s->nruns == 0) {
                sort_memory(s);
                return NULL;
        }
        if (s->count > 0)
                TRY(spill(s));
        return merge_begin(s, 0);
}

struct err *dsort_sorter_next(struct dsort_sorter *s, struct str *ret_key, struct str *ret_value)
{
        struct entry e = { .all = STR_NONE };
        TRY(step(s));
        if (!s->is_read)
                TRY(begin_reading(s));
        if (s->nruns > 0)
                TRY(merge_next(&s->merge, &e));
        else if (s->given < s->count)
                e = entry_in_memory(s, s->given++);
        *ret_key = e.key;
        *ret_value = e.value;
        return NULL;
}

void dsort_sorter_clear(struct dsort_sorter *s)
{
        while (s->nruns > 0)
                dsort_cursor_fini(&s->runs[--s->nruns].cursor);
        drop_memory(s);
        s->is_read = false;
}

void dsort_sorter_free(struct dsort_sorter *s)
{
        if (s == NULL)
                return;
        dsort_sorter_clear(s);
        buf_fini(&s->entries);
        buf_fini(&s->offsets);
        free(s);
}

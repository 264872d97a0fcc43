/* jobs/dsort/spill.c: writing and reading a spool in pages. */
#include "jobs/dsort/spill.h"

struct err *dsort_cursor_peek(struct dsort_cursor *c, size_t n, struct str *ret)
{
        size_t has = c->window.n - c->used;
        if (has < n && has < dsort_cursor_left(c)) {
                uint64_t pages = (c->at + n + DSORT_PAGE - 1) / DSORT_PAGE;
                size_t more = (size_t)(MIN(pages * DSORT_PAGE, c->end) - c->at) - has;
                if (has > 0)
                        memmove(c->window.p, c->window.p + c->used, has);
                c->window.n = has;
                c->used = 0;
                char *to = buf_reserve(&c->window, more);
                if (to == NULL)
                        return buf_err(&c->window);
                TRY(flow_spool_read(c->spool, c->at + has, to, more));
                c->window.n += more;
        }
        *ret = c->window.p != NULL ? str_skip(buf_str(&c->window), c->used) : STR("");
        return NULL;
}

void dsort_cursor_skip(struct dsort_cursor *c, uint64_t n)
{
        ASSERT(n <= dsort_cursor_left(c));
        c->at += n;
        c->used += (size_t)MIN(n, (uint64_t)(c->window.n - c->used));
}

void dsort_cursor_skip_read(struct dsort_cursor *c, const struct buf_reader *r)
{
        dsort_cursor_skip(c, c->window.n - c->used - (size_t)(r->end - r->p));
}

void dsort_cursor_fini(struct dsort_cursor *c)
{
        if (c->owns_spool)
                flow_spool_free(c->spool);
        buf_fini(&c->window);
        *c = (struct dsort_cursor){ .spool = NULL };
}

struct err *dsort_output_init(struct dsort_output *o, struct node *n, size_t in_memory)
{
        *o = (struct dsort_output){ .spool = NULL };
        TRY(flow_spool_new(n, -1, &o->spool));
        flow_spool_hold(o->spool, in_memory);
        return NULL;
}

static struct err *flush(struct dsort_output *o)
{
        TRY(buf_err(&o->page));
        if (o->page.n > 0)
                TRY_WRAP(flow_spool_write(o->spool, o->page.p, o->page.n),
                         "write a temporary file of the sort");
        buf_clear(&o->page);
        return NULL;
}

struct err *dsort_output_add(struct dsort_output *o, struct str bytes)
{
        if (o->page.n + bytes.n > DSORT_PAGE)
                TRY(flush(o));
        buf_adds(&o->page, bytes);
        o->size += bytes.n;
        return NULL;
}

struct err *dsort_output_finish(struct dsort_output *o, struct dsort_cursor *ret)
{
        TRY(flush(o));
        TRY_WRAP(flow_spool_done(o->spool, NULL), "write a temporary file of the sort");
        *ret = (struct dsort_cursor){ .spool = o->spool, .owns_spool = true, .end = o->size };
        o->spool = NULL;
        dsort_output_fini(o);
        return NULL;
}

void dsort_output_fini(struct dsort_output *o)
{
        flow_spool_free(o->spool);
        buf_fini(&o->page);
        *o = (struct dsort_output){ .spool = NULL };
}

/* jobs/core/walk_pages.c: see walk_pages.h.
 *
 * Both rounds are ordinary runs of the workers (walk_workers.c). In the first, a page's first name stands for the page.
 * In the second, a name's first visit only returns the error from its page, so that the usual rules for repeating apply. */
#include "jobs/core/walk_pages.h"

#include "jobs/core/attempt.h"
#include "meta/placement.h"
#include "os/sysinfo.h"

#define MISSES_MAX 8u /* names in a row that fit no page; the next ones are probably large too */

struct item {
        struct str name;
        int owner;      /* of the changed name */
        unsigned order; /* in the walk */
        unsigned page;  /* the length of the page that begins here, or 0 */
        bool finished;
        struct err *err;
};

struct paging {
        const struct job_walk *walk;
        struct item *items;
        unsigned n;
};

/* Each name that is not empty has its own memory, also if a list repeats it. */
static struct item *item_of(const struct paging *p, struct str name)
{
        struct item *x = p->items;
        while (x->name.p != name.p)
                x++;
        return x;
}

static void delete_page(struct job *j, const struct bucket *b, const struct item *items,
                        struct flow_page_result *ret)
{
        struct flow_deletion list[FLOW_PAGE_MAX];
        struct obj_cond memory;
        const struct obj_cond *cond = job__delete_cond(j, b, &memory);
        for (unsigned i = 0; i < items->page; i++)
                list[i] = (struct flow_deletion){ .name = items[i].name, .cond = cond };
        flow_delete_page(job_node(j), b, list, items->page);
        for (unsigned i = 0; i < items->page; i++)
                ret[i] = (struct flow_page_result){ .done = list[i].done, .err = list[i].err };
}

static void write_page(struct job *j, const struct job_walk *w, const struct bucket *b,
                       const struct item *items, struct flow_page_result *ret)
{
        struct flow_page *page = flow_page_begin(job_node(j), w->pages->bid, &w->pages->options);
        if (page == NULL)
                return;
        for (unsigned i = 0, misses = 0; i < items->page && misses < MISSES_MAX && !job__aborted(j);
             i++)
                misses = w->pages->add(j, page, b, items[i].name, &ret[i], w->arg) ? 0 : misses + 1;
        flow_page_end(page);
}

static struct err *visit_page(struct job *j, const struct bucket *b, struct str first, void *paging)
{
        const struct job_walk *w = ((const struct paging *)paging)->walk;
        struct item *items = item_of(paging, first);
        struct flow_page_result results[FLOW_PAGE_MAX] = { { .done = false } };
        CAUSE_SCOPE(flow_cause_via(w->pages->via));
        if (w->pages->add != NULL)
                write_page(j, w, b, items, results);
        else
                delete_page(j, b, items, results);
        for (unsigned i = 0; i < items->page; i++) {
                if (results[i].done)
                        items[i].err = w->pages->conclude(j, b, items[i].name, &results[i], w->arg);
                items[i].finished = results[i].done && items[i].err == NULL;
        }
        return NULL;
}

static struct err *visit_rest(struct job *j, const struct bucket *b, struct str name, void *paging)
{
        const struct job_walk *w = ((const struct paging *)paging)->walk;
        struct item *x = item_of(paging, name);
        struct err *e = x->err;
        x->err = NULL;
        return e != NULL ? e : w->fn(j, b, name, w->arg);
}

static int by_owner(const void *a, const void *b)
{
        const struct item *x = a, *y = b;
        return x->owner != y->owner ? x->owner - y->owner : (int)x->order - (int)y->order;
}

static void sort_by_owner(struct job *j, struct paging *p)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        AUTO_ARENA struct arena a;
        const struct job_pages *how = p->walk->pages;
        const struct bucket *changed = snapshot_bucket_by_id(s, how->bid);
        arena_init(&a, 4096, 0);
        for (struct item *x = p->items; changed != NULL && x < p->items + p->n; x++) {
                struct str name = how->changed_name != NULL
                                          ? how->changed_name(x->name, &a, p->walk->arg)
                                          : x->name;
                if (name.p != NULL &&
                    name.n <= OBJECT_NAME_MAX) /* else the visit reports the error */
                        x->owner = placement_owner(&s->placement, snapshot_digest(changed, name));
                arena_reset(&a);
        }
        qsort(p->items, p->n, sizeof(*p->items), by_owner);
}

/* Divides each owner's names evenly. Returns the number of pages, and their first names. */
static unsigned cut_pages(const struct paging *p, struct str *ret)
{
        unsigned pages = 0;
        for (unsigned at = 0; at < p->n; at += p->items[at].page) {
                unsigned left = 1;
                while (at + left < p->n && p->items[at + left].owner == p->items[at].owner)
                        left++;
                unsigned parts = (left + FLOW_PAGE_MAX - 1) / FLOW_PAGE_MAX;
                p->items[at].page = (left + parts - 1) / parts;
                ret[pages++] = p->items[at].name;
        }
        return pages;
}

static struct err *run_rounds(struct job *j, const struct bucket *b, struct paging *p,
                              const struct str *names, struct str *scratch)
{
        struct job_walk round = *p->walk;
        unsigned left = 0;
        round.arg = p;
        round.fn = visit_page;
        round.slow = true;
        /* Further pages of writes would only make each other slow, and so small. */
        if (round.workers == 0 && round.pages->add != NULL && sysinfo_cpus() < JOB_WORKERS_AUTO)
                round.workers = MAX(sysinfo_cpus(), 2u);
        sort_by_owner(j, p);
        TRY(job__crew_run(j, &round, b, scratch, cut_pages(p, scratch)));
        for (const struct item *x = p->items; x < p->items + p->n; x++)
                scratch[x->order] = x->finished ? STR_NONE : x->name;
        for (unsigned i = 0; i < p->n; i++)
                if (scratch[i].p != NULL)
                        scratch[left++] = names[i];
        round.fn = visit_rest;
        round.slow = p->walk->slow;
        round.workers = p->walk->workers;
        return job__crew_run(j, &round, b, scratch, left);
}

struct err *job__crew_run_pages(struct job *j, const struct job_walk *w, const struct bucket *b,
                                const struct str *names, unsigned n)
{
        bool is_serial = w->workers < 0 || w->workers == 1;
        bool pages = w->pages != NULL && n > 1 && !is_serial &&
                     flow_takes_pages(job_node(j), w->pages->bid);
        for (unsigned i = 0; pages && i < n; i++)
                pages = names[i].n > 0; /* see item_of() */
        AUTO_FREE struct item *items = pages ? calloc(n, sizeof(*items)) : NULL;
        AUTO_FREE struct str *scratch = items != NULL ? calloc(n, sizeof(*scratch)) : NULL;
        if (scratch == NULL)
                return job__crew_run(j, w, b, names, n);
        for (unsigned i = 0; i < n; i++)
                items[i] = (struct item){ .name = names[i], .order = i };
        struct err *e = run_rounds(j, b, &(struct paging){ w, items, n }, names, scratch);
        for (unsigned i = 0; i < n; i++)
                err_free(items[i].err);
        return e;
}

/* jobs/core/walk_pages.h (inside jobs): a walk whose visits change small objects in pages (docs/design/pages.md).
 *
 * The workers first try all names in pages. Then they visit the names that were left out, or have failed. */
#ifndef ORLOP_JOBS_CORE_WALK_PAGES_H
#define ORLOP_JOBS_CORE_WALK_PAGES_H

#include "flow/object/page.h"
#include "flow/own/cause.h"
#include "jobs/core/walk.h"

/* The functions get the walk's bucket and `arg`. Several workers call them at once. */
struct job_pages {
        uint64_t bid; /* that is changed */
        enum change_via via;
        /* The name that a visit changes; p is null without memory. If the function is null, it is the visited name. */
        struct str (*changed_name)(struct str name, struct arena *a, void *arg);
        /* Adds a write with these options to a page, and returns whether it has. If it is null, a visit is job__delete(). */
        bool (*add)(struct job *j, struct flow_page *page, const struct bucket *b, struct str name,
                    struct flow_page_result *ret, void *arg);
        struct flow_put_options options;
        /* The rest of a visit whose change has this result. It takes r->err, and returns what the visit would. */
        struct err *(*conclude)(struct job *j, const struct bucket *b, struct str name,
                                const struct flow_page_result *r, void *arg);
};

/* job__crew_run() with the walk's pages, if it has any. A job that has only one worker makes its changes one by one. */
MUST_CHECK struct err *job__crew_run_pages(struct job *j, const struct job_walk *w,
                                           const struct bucket *b, const struct str *names,
                                           unsigned n);

#endif

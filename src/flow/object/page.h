/* flow/object/page.h: independent changes of small objects that one thread commits together (docs/design/pages.md).
 *
 * A page is a first attempt. A change that it leaves out has had no effect, and the caller makes it singly. A change
 * that is `done` has the result of the single operation. Threads: workers that hold no lock of a name. */
#ifndef ORLOP_FLOW_OBJECT_PAGE_H
#define ORLOP_FLOW_OBJECT_PAGE_H

#include "flow/object/copy.h"

#define FLOW_PAGE_MAX 128u

/* Whether this node can change the bucket in pages now. Only speed depends on the result. */
bool flow_takes_pages(struct node *n, uint64_t bid);
/* Inside flow: the bucket in this snapshot if so, and else null. */
const struct bucket *flow__bucket_for_page(struct node *n, const struct snapshot *s, uint64_t bid);

struct flow_deletion {
        struct str name;
        const struct obj_cond *cond; /* may be null */
        /* Out, and all zero before: */
        bool done;
        struct err *err;
        enum versions
                kept; /* unless VERSIONS_OFF, it has added a delete marker with this timestamp: */
        struct stamp marker;
};
/* flow_delete_if() for at most FLOW_PAGE_MAX names that this node owns. */
void flow_delete_page(struct node *n, const struct bucket *b, struct flow_deletion *list,
                      unsigned count);

/* The outcome of one write. All zero: it was left out. */
struct flow_page_result {
        bool done;
        struct err *err;
        uint64_t bytes;
        struct flow_copy_loss loss;  /* of a copy */
        struct flow_file_state file; /* of a promote */
};
/* Writes to one bucket, at any owner. They are committed whenever the page is full or the owner changes. */
struct flow_page;
/* Begins writes that all have these options, of which `custom_replace` and a condition COND_ABSENT count. Null: the
 * bucket takes no pages. */
struct flow_page *flow_page_begin(struct node *n, uint64_t bid, const struct flow_put_options *o);
/* The destination, as it was at the begin. */
const struct bucket *flow_page_bucket(const struct flow_page *p);
/* Adds a flow_copy_what_fits(), and reads its source now. *ret is complete after flow_page_end(). False: the copy is left out. */
bool flow_page_add_copy(struct flow_page *p, const struct bucket *from, struct str from_name,
                        struct str to_name, struct flow_page_result *ret);
/* The same for flow_promote(). */
bool flow_page_add_file(struct flow_page *p, struct str name, int dirfd, const char *path,
                        struct flow_page_result *ret);
/* Commits the rest, and frees it. */
void flow_page_end(struct flow_page *p);

#endif

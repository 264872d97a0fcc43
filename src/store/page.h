/* store/page.h: independent changes that one thread commits together (docs/design/pages.md).
 *
 * Each change has the effect and the errors of the function that its kind names. The changes of one disk share a sync.
 * Threads: workers. */
#ifndef ORLOP_STORE_PAGE_H
#define ORLOP_STORE_PAGE_H

#include "store/names.h"

#define STORE_PAGE_MAX 128u

enum store_change_kind {
        STORE_PUT,     /* store_put_commit() */
        STORE_DELETE,  /* store_delete() */
        STORE_MARKER,  /* store_put_marker() */
        STORE_REPLACE, /* store_name_replace() */
        STORE_CONFIRM, /* store_name_confirm() */
};

/* The arguments of that function, which are borrowed, and its results. */
struct store_change {
        enum store_change_kind kind;
        struct obj_key key;
        struct put *put;               /* PUT; the commit ends it */
        const struct put_attrs *attrs; /* PUT */
        const struct obj_cond *cond;   /* DELETE, MARKER; may be null */
        bool fast;                     /* DELETE, MARKER */
        enum versions keep;            /* MARKER */
        struct revision revision;      /* REPLACE, CONFIRM */
        const struct name_row *rows;   /* REPLACE */
        size_t nrows;
        uint64_t epoch;           /* CONFIRM */
        struct err *err;          /* out; the caller owns it */
        struct put_result result; /* out: PUT, MARKER */
        bool lacks_description;   /* out: PUT; store_describe_group() must follow */
};

/* Whether changes of the bucket can share a commit now. They cannot with a mirror, during a resilver, and with
 * `versions` if space is short. Only speed depends on the result. */
bool store_takes_pages(struct store *s, uint64_t bid, bool versions);

/* Gets changes that have their results. It may call the store. */
typedef void store_page_fn(void *arg, struct store_change *const *ended, unsigned n);
/* Commits at most STORE_PAGE_MAX changes in any order, and passes each to `fn` once. Usually there is one call. If a
 * disk is slow, the changes of the other disks come first. Changes that cannot share a commit follow one by one. */
void store_commit_page(struct store *s, struct store_change *const *changes, unsigned n,
                       store_page_fn *fn, void *arg);

#endif

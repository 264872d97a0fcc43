/* cli/delete_page.h: deletes many objects of one bucket with one DeleteObjects request. */
#ifndef ORLOP_CLI_DELETE_PAGE_H
#define ORLOP_CLI_DELETE_PAGE_H

#include "cli/priv.h"

#define CLI_PAGE_KEYS 1000u

struct cli_page {
        unsigned n;
        struct cli_page_key {
                char name[ORLOP_OBJECT_MAX + 1];
                uint64_t size;
                int64_t written_s; /* an object of another time stays; 0: any time */
                bool deleted;
        } keys[CLI_PAGE_KEYS];
};
/* Whether XML can carry this name unchanged. */
bool cli_page_accepts(const char *name);
/* Sets `deleted` for each key whose delete the cluster has confirmed. The other keys may be deleted
 * too. False: the request as a whole has failed. It prints nothing. */
bool cli_page_delete(const struct cli *c, const struct orlop_bucket *b, struct cli_page *page);

#endif

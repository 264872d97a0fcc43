/* cli/upload_pages.h: uploads of many files by the workers of one cli_work. Small files wait for each other, and go in
 * pages (orlop_put_paged()). The rest goes through cli__put_file(). */
#ifndef ORLOP_CLI_UPLOAD_PAGES_H
#define ORLOP_CLI_UPLOAD_PAGES_H

#include <sys/stat.h>

#include "cli/priv.h"
#include "os/thread.h"

/* Gets the exit code of each file, and returns the one that counts. `before` describes the file before it was read, or
 * is null. Any worker. */
typedef int cli_uploaded_fn(struct cli_work *w, const char *path, const struct stat *before,
                            int code);

struct cli_uploads {
        struct cli_work *work;
        const struct cli_put_how *how;
        const struct orlop_bucket *bucket;
        cli_uploaded_fn *uploaded;
        struct mutex lock; /* guards the waiting files: */
        struct waiting_file *first, **last;
        size_t count;
        uint64_t bytes;
};
/* Everything is borrowed until cli__uploads_end(). */
void cli__uploads_begin(struct cli_uploads *u, struct cli_work *w, const struct cli_put_how *how,
                        const struct orlop_bucket *b, cli_uploaded_fn *uploaded);
/* Uploads a file of about this size, now or later. Returns an exit code, which may be that of other files. Any worker. */
int cli__uploads_add(struct cli_uploads *u, const char *path, const char *object, uint64_t size);
/* Waits for all items of the work, and then for the remaining files. Main thread. */
void cli__uploads_end(struct cli_uploads *u, unsigned threads);

/* ---- upload.c ---- */

/* The checksum that small files are sent with. */
const char *cli__put_cksum(const struct cli_put_how *how);
/* The custom metadata of an object, in the arena; *ret may be null. False: out of memory. */
bool cli__put_custom(const struct cli_put_how *how, const char *object, struct arena *a,
                     const char *const **ret);

#endif

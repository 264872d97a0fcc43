/* store/content/group.h: new data files of one disk that share their syncs (docs/design/pages.md#groups-of-files).
 * Threads: any that may block. The sync waits for all dirty data of the file system, so no key's lock may be held. */
#ifndef ORLOP_STORE_CONTENT_GROUP_H
#define ORLOP_STORE_CONTENT_GROUP_H

#include "store/content/content.h"

#define CONTENT_GROUP_MAX 128u
#define CONTENT_GROUPED_BYTES_MAX ((uint64_t)1 << 20) /* a larger file repays its own syncs */

struct content_draft {
        struct buf self;
        struct content_id id; /* out */
};
/* Appends the data of the i-th file. */
typedef struct err *content_data_fn(void *arg, unsigned i, struct buf *to);
/* Whether a group costs less than its single files here. Any thread; it does not block. */
bool content_takes_groups(const struct content_dir *d);
/* Makes that false for a while. */
void content_pause_groups(struct content_dir *d);
/* Writes and finishes at most CONTENT_GROUP_MAX files, as content_writer_finish() does with each. After an error none of
 * them exists. That error says nothing about the disk, because it may be another file's. */
MUST_CHECK struct err *content_write_group(struct content_dir *d, struct content_draft *files,
                                           unsigned n, bool fast, content_data_fn *data, void *arg);
/* Gives finished files their first replaced description (content_file_set_self()). One that a file has already is newer,
 * and stays. Here `id` is an argument. After an error, some of the files may have theirs. */
MUST_CHECK struct err *content_describe_group(struct content_dir *d,
                                              const struct content_draft *files, unsigned n);

#endif

/* store/disks/groups.h (inside store): the files of bulk work, written as one group for each disk (content/group.h).
 * The caller has entered the mountpaths or their set, and holds no key's lock. Threads: workers. */
#ifndef ORLOP_STORE_DISKS_GROUPS_H
#define ORLOP_STORE_DISKS_GROUPS_H

#include "store/content/group.h"
#include "store/engine.h"

struct grouped_file {
        struct mountpath *mp; /* null: there is no file to write */
        struct str data;      /* borrowed; not empty */
        struct buf self;      /* the call frees it */
        bool is_stored;       /* out */
        struct content_id id; /* out */
};
/* Writes at most CONTENT_GROUP_MAX files, on all disks side by side. It is a first attempt: the caller writes a file
 * that is not stored on its own, and only that write judges the disk. */
void disk_write_groups(struct grouped_file *files, unsigned n, bool fast);
/* The same for content_describe_group(). Each file has its `id`, and no `data`. */
void disk_describe_groups(struct grouped_file *files, unsigned n);
/* content_pause_groups(), with a line in the log. */
void disk_pause_groups(struct mountpath *mp);

#endif

/* store/put_group.h: the files of a page's puts, which share their syncs (docs/design/pages.md#groups-of-files).
 *
 * A group is a first attempt, and counts no error against a disk. Threads: workers that hold no key's lock. */
#ifndef ORLOP_STORE_PUT_GROUP_H
#define ORLOP_STORE_PUT_GROUP_H

#include "store/page.h"

/* The largest data that gets its file in a group. */
uint64_t store_grouped_max(const struct store *s);
/* Whether all disks take groups now. Only speed depends on the result. */
bool store_takes_groups(struct store *s);
/* Whether work with a group, which began at this time of clock_mono, has reached the limit. */
bool store_group_was_slow(int64_t began_ns, int64_t limit_ns);
/* Makes store_takes_groups() false for a while, after work with a group was slow. */
void store_pause_groups(struct store *s);

/* Begins a put that has all of its data. Data above store_small_max() is borrowed until one of the following calls,
 * without which the put cannot be committed. */
MUST_CHECK struct err *store_put_begin_grouped(struct store *s, const struct obj_key *key,
                                               struct str data, enum space_purpose purpose,
                                               struct put **ret);
struct store_grouped {
        struct put *put;               /* null: there is nothing to write */
        const struct put_attrs *attrs; /* store_put_group(): those of the commit */
        const struct obj_meta *meta;   /* store_stage_group(): as for store_put_stage() */
        bool is_stored;                /* out */
        struct staged *staged;         /* out: store_stage_group() */
};
/* Makes the files of at most STORE_PAGE_MAX such puts durable. A put that is not stored can only be aborted. */
void store_put_group(struct store_grouped *list, unsigned n);
/* The same for store_put_stage(). It ends all puts. */
void store_stage_group(struct store_grouped *list, unsigned n);
/* After store_commit_page(): writes the descriptions that the files of new versions need for fsck. A failure is only
 * logged, and the next scrub tries again. */
void store_describe_group(struct store *s, struct store_change *const *changes, unsigned n);

#endif

/* store/chunk/hints.h (inside store): where this node may already have the bytes of a file that is about to be written.
 *
 * The hints are in memory, are bounded, and exist only while shared data moves. A hint can be missing or outdated, which
 * costs one more copy of a file. Threads: workers, unless a comment says otherwise. */
#ifndef ORLOP_STORE_CHUNK_HINTS_H
#define ORLOP_STORE_CHUNK_HINTS_H

#include "store/engine.h"

/* Null when out of memory. `memory` is the node's, or 0 if that is unknown. */
struct hints *hints_new(uint64_t memory);
/* Null is fine. */
void hints_free(struct hints *h);
/* Frees the tables once they have not been used for a while. */
void hints_tick(struct store *s);

/* ---- files that were linked or written recently ---- */

struct hint_key {
        uint64_t a, b;
};
struct file_hint {
        struct content_id id;
        uint64_t size;
        int64_t verified_ns; /* clock_mono */
};
#define HINT_NO_DISK STORE_MOUNTPATHS_MAX /* the key is only remembered */
/* Notes a file on the disk with this index. */
void hints_put_file(struct hints *h, struct hint_key key, unsigned disk, struct file_hint file);
/* Looks it up. */
bool hints_get_file(struct hints *h, struct hint_key key, unsigned disk, struct file_hint *ret);
/* Whether any file has been noted. */
bool hints_have_files(struct hints *h);

/* Lets one thread at a time write the file with this key. The wait ends after a minute, which can cost one more copy. */
struct hint_claim {
        struct list link;
        struct hint_key key;
};
/* Waits for the claim, whose key is set. */
void hints_claim(struct hints *h, struct hint_claim *c);
/* Ends it. */
void hints_unclaim(struct hints *h, struct hint_claim *c);

/* ---- large records that may have the same files as another one ---- */

/* Notes a record that gets new files. For the commit thread. */
void hints_note_record(struct mountpath *home, const struct obj_key *key, const struct record *r);
/* Gets a record and its disk, which are valid until it returns. */
typedef void hints_visit_fn(void *arg, struct mountpath *home, const struct obj_key *key,
                            const struct record *r);
/* Calls fn for each record that resembles `r`, the most similar first. The first calls read all records of the node, for
 * two seconds each. That starts again if the hints for `r` are full of records that are gone. */
void hints_each_similar(struct store *s, const struct obj_key *key, const struct record *r,
                        hints_visit_fn *fn, void *arg);

#endif

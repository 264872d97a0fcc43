/* store/chunk/plan.h (inside store): whether data is stored in chunks, and how large they are. Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_PLAN_H
#define ORLOP_STORE_CHUNK_PLAN_H

#include "store/engine.h"

struct chunk_plan {
        uint64_t from; /* the data has chunks once it reaches this size; 0: never */
        uint64_t chunk_size;
        int64_t size;  /* of the data, or -1 */
        unsigned turn; /* see joined_choose() */
        bool spreads;
        bool direct;    /* see store_put_set_direct() */
        bool overflows; /* the first chunk ends at `from`, because its disk is nearly full */
};
/* Asks the hook, if there is one. */
struct chunk_policy chunk_policy_of(struct store *s, const struct obj_key *key, int64_t size);
/* Whether a record of this size may link files on other disks than its own, although it is not spread yet. */
bool chunk_links_anywhere(struct store *s, const struct obj_key *key, uint64_t size);
/* The plan for data of this size, or of an unknown size (-1), whose record will be on `home`. */
struct chunk_plan chunk_plan_of(struct mountpath *home, struct chunk_policy policy, int64_t size);
/* Call it before n bytes are added to a file of `size` bytes. Data of an unknown size continues in chunks if its disk is
 * nearly full and the other disks have more room. */
void chunk_plan_grow(struct chunk_plan *plan, struct mountpath *home, uint64_t size, size_t n);
/* Whether no chunk of the record would be better placed on another disk, such as one that was attached since. */
bool chunks_are_balanced(struct mountpath *home, const struct record *r);
/* The size of the chunk that follows n chunks with `offset` bytes. */
uint64_t chunk_plan_next(const struct chunk_plan *plan, unsigned n, uint64_t offset);
/* The bytes that all usable disks can still take. */
uint64_t chunk_room(struct store *s);

#endif

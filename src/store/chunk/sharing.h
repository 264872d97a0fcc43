/* store/chunk/sharing.h (inside store): gives a record files that it may share with other records, so that their bytes are
 * written only once. docs/design/large-objects.md says why that is safe. Threads: workers. */
#ifndef ORLOP_STORE_CHUNK_SHARING_H
#define ORLOP_STORE_CHUNK_SHARING_H

#include "store/chunk/joined.h"

/* The files of a record as a list of chunks, also if it is one file. `memory` may be used for the result. */
struct str record_files(const struct record *r, struct buf *memory);
/* Whether a record shares files with another one, or did until that one moved away. The caller holds `home`. */
bool record_is_shared(struct mountpath *home, const struct obj_key *key, const struct record *r);
/* Whether two IDs are names of one file. */
bool content_id_is_link_of(struct content_id x, struct content_id y);

#define SHARING_SIMILAR_MAX 16u
/* The caller sets the members up to `distrusts`, and the rest is zero. Owned by one worker at a time. */
struct sharing {
        struct joined *into;
        struct mountpath *home;
        const struct obj_key *key;
        const struct record *record; /* at the source: its size, checksum and files */
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        void *arg;
        bool distrusts; /* an earlier verification of a file does not count */

        bool searched;
        unsigned nsimilar;
        struct similar {
                struct mountpath *home;
                struct buf files;
                struct str rest; /* of those, from `offset` on */
                uint64_t offset;
        } similar[SHARING_SIMILAR_MAX];
};
/* Whether this node probably has the bytes of the source's file that begins at `offset`: it has linked or written them
 * recently, or a similar record has the same sample. */
bool sharing_knows(struct sharing *sh, struct record_chunk file, uint64_t offset);
/* Adds the next file: a link to a file with the same bytes, or else a new one. file.id is the source's, or all zero if
 * the source has no file with these bounds. */
MUST_CHECK struct err *sharing_add(struct sharing *sh, struct record_chunk file, uint64_t offset);
/* Frees its memory. It can be used again. */
void sharing_fini(struct sharing *sh);
#define AUTO_SHARING __attribute__((cleanup(sharing_fini)))

#endif

/* store/shared.h: objects that share their files keep sharing them on the node that they move to
 * (docs/design/large-objects.md). Threads: workers. */
#ifndef ORLOP_STORE_SHARED_H
#define ORLOP_STORE_SHARED_H

#include "store/store.h"

/* Smaller objects never share files. */
#define STORE_SHARED_MIN ((uint64_t)8 << 20)
/* The longest result of store_list_files(). */
#define STORE_FILE_LIST_MAX ((size_t)512 << 10)

/* Whether the object shares files with another one, or did until that one moved away. */
bool store_is_shared(struct store *s, const struct obj_key *key);
/* Appends that flag and the list of a version's files (docs/format/replica.md). CONFLICT: another version is here. */
MUST_CHECK struct err *store_list_files(struct store *s, const struct obj_key *key,
                                        struct stamp stamp, struct buf *ret);

/* A version on another node. */
struct shared_source {
        struct str files; /* from its store_list_files() */
        /* Reads exactly n verified bytes. */
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        void *arg;
        enum space_purpose purpose;
        bool replaces; /* this node's copy is damaged, so an earlier verification of a file does not count */
};
/* Begins a put that has the data of that version, and can only be staged, committed or aborted. It links the files that
 * this node has already, and reads the others. UNSUPPORTED: the version shares nothing, and should be sent as a stream.
 * MALFORMED: the list does not fit `m`. */
MUST_CHECK struct err *store_put_shared(struct store *s, const struct obj_key *key,
                                        const struct obj_meta *m, const struct shared_source *from,
                                        struct put **ret);

#endif

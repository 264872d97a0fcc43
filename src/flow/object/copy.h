/* flow/object/copy.h: copies for bulk work, which goes on without what the destination cannot store. Workers. */
#ifndef ORLOP_FLOW_OBJECT_COPY_H
#define ORLOP_FLOW_OBJECT_COPY_H

#include <sys/stat.h>

#include "flow/flow.h"

/* What the source has, and its copy has not. */
struct flow_copy_loss {
        bool tags, lock;
        bool unreadable; /* the tags were lost because the source did not give them */
};
/* As flow_copy(). Tags and locks that a cloud cannot store are left out instead of failing the copy. A lock is also
 * lost in a bucket without object lock. */
MUST_CHECK struct err *flow_copy_what_fits(struct node *n, const struct bucket *from, struct str from_name,
                                           const struct bucket *to, struct str to_name, uint64_t *ret_bytes,
                                           struct flow_copy_loss *ret_loss);
/* As flow_copy(). PRECONDITION: the destination exists, and stays as it is. */
MUST_CHECK struct err *flow_copy_if_absent(struct node *n, const struct bucket *from,
                                           struct str from_name, const struct bucket *to,
                                           struct str to_name, uint64_t *ret_bytes);
/* Copies a version (0: "null") to a new current version, without its ACL and locks. On any node. NOT_FOUND, also for a
 * delete marker. EXISTS: versioning is suspended, and the copy would replace the version "null". */
MUST_CHECK struct err *flow_restore_version(struct node *n, const struct bucket *b, struct str name, uint64_t id);
/* A file as it was when it was opened. */
struct flow_file_state {
        uint64_t inode, size;
        struct timespec modified;
};
/* Whether the file has been neither replaced nor written since then. */
bool flow_file_is_unchanged(const struct flow_file_state *then, const struct stat *now);
/* Stores a local file below dirfd, which is no symbolic link. PRECONDITION: the object exists, and stays as it is. */
MUST_CHECK struct err *flow_promote(struct node *n, const struct bucket *b, struct str name, int dirfd, const char *path,
                                    bool overwrite, struct flow_file_state *ret);
/* Succeeds if the object has the bytes of such a file. PRECONDITION: it has others. NOT_FOUND: one of them is missing. */
MUST_CHECK struct err *flow_check_promoted(struct node *n, const struct bucket *b, struct str name, int dirfd, const char *path,
                                           struct flow_file_state *ret);
/* ACCESS if the bucket takes no new objects with SSE-C. */
MUST_CHECK struct err *flow_check_customer_keys(struct node *n, const struct bucket *b);

#endif

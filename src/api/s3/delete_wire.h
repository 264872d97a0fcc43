/* api/s3/delete_wire.h (inside api): an owner's share of a DeleteObjects request, and its results, as bytes
 * (docs/format/replica.md#deleteobjects). Pure. */
#ifndef ORLOP_API_S3_DELETE_WIRE_H
#define ORLOP_API_S3_DELETE_WIRE_H

#include "api/s3/delete.h"
#include "s3/read.h"

struct s3_delete_entry {
        struct s3_deletion deletion;
        struct err *err;
        enum s3_code refusal;                /* of `err`, if S3 has a code for it */
        struct s3_delete_entry *next;        /* in the same share */
        struct s3_delete_entry *next_of_key; /* in that share */
};
/* Whether it is authorized, and no owner has acted on it yet. */
static inline bool s3_delete_is_pending(const struct s3_delete_entry *x)
{
        return err_code(x->err) == ERR_NOT_OWNER && x->refusal == S3_OK;
}

/* Appends one delete of a share. */
void s3_deletion_encode(const struct s3_deletion *d, struct buf *b);
/* Decodes a share into pending entries, which borrow from `bytes`. MALFORMED. */
MUST_CHECK struct err *s3_deletions_decode(struct str bytes, struct arena *a,
                                           struct s3_delete_entry **ret, unsigned *ret_n);
/* Appends the result of one delete. */
void s3_deleted_encode(const struct s3_delete_entry *x, struct buf *b);
/* Sets the results of a share's entries. MALFORMED: only some may have been set. */
MUST_CHECK struct err *s3_deleted_decode(struct str bytes, struct s3_delete_entry *first);

#endif

/* store/put.h: a content that is being written. For this folder alone. */
#ifndef ORLOP_STORE_PUT_H
#define ORLOP_STORE_PUT_H

#include "store/engine.h"
#include "store/chunk/joined.h"
#include "store/chunk/writer.h"

enum put_kind { PUT_OBJECT, PUT_PART, PUT_APPEND, PUT_ADOPTION };
/* The state of a put in a group (put_group.h). */
enum put_grouped {
        PUT_NOT_GROUPED,
        PUT_GROUP_AWAITED, /* the data is in `borrowed` */
        PUT_GROUP_STORED,  /* the data is in `file`, which the put removes unless it is committed */
        PUT_GROUP_ENDED,   /* the put has no data any more */
};
/* A content being written. Owned by one worker at a time. */
struct put {
        struct store *store;
        enum put_kind kind;
        struct obj_key key; /* name owned */
        struct mountpath *mp; /* held by mountpath_enter */
        uint64_t size;
        int64_t size_hint;
        struct reservation space; /* on all disks that get the data */
        size_t small_max;   /* contents above it go to the writer; 0: always a file */
        struct buf small;   /* while size <= small_max */
        struct content_writer *writer;
        enum put_grouped grouped;
        struct str borrowed;
        struct content_id file;
        struct put_copies *copies; /* mirror/put_copies.c: what is written to further mountpaths along the way; null: nothing */
        struct joined joined; /* in place of small and writer */
        struct chunk_plan plan;
        struct chunk_writer *chunks; /* fills `joined`, once the data has reached plan.from */
        bool elsewhere;       /* it has a size, but no data */
        bool under_lock;      /* see store_put_under_lock() */
        bool direct;          /* see store_put_set_direct(); false again once `writer` was told */
        bool lost;            /* its disk has failed, or the commit has taken its files */
        atomic_int holds;     /* see put_hold.h */
        uint64_t upload;      /* store_upload_tag() of the upload or append that gets the data, or 0 */
        void *ext;          /* of parts and appends */
        void (*ext_end)(struct put *p); /* called before a put of that kind ends, whatever the outcome */
};
/* A put on this mountpath; NO_SPACE if the purpose has no room. */
MUST_CHECK struct err *store__put_new(struct store *s, enum put_kind kind, enum space_purpose purpose,
                                      const struct obj_key *key, struct mountpath *mp, int64_t size_hint, size_t small_max, struct put **ret);
struct commit_op;
/* Commits a record durably whose data is in these finished files on p->mp. `op` may bring further rows, and has the outcome.
 * CONFLICT: the key belongs on another mountpath by now. */
MUST_CHECK struct err *store__commit_files(struct put *p, const struct put_attrs *a, const struct record *files, struct commit_op *op);
/* The operation that commits a put whose data fits into its record, or is in a group's file. False: it needs store_put_commit(). */
bool store__small_put_op(struct put *p, struct mp_set *set, const struct put_attrs *a, struct commit_op *ret);
/* Ends the put after that operation. */
void store__put_committed(struct put *p, const struct commit_op *op);
/* Checks the attributes, and appends the description for the footer of the put's file. */
MUST_CHECK struct err *store__put_describe(const struct put *p, const struct put_attrs *a,
                                           struct buf *b);
/* The attributes of another target's version. They borrow from m. */
struct put_attrs store__attrs_of_replica(const struct obj_meta *m);
/* Ends a put and frees it; its writer is aborted if there still is one. */
void store__put_free(struct put *p);

#endif

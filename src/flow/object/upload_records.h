/* flow/object/upload_records.h (inside flow): replicated uploads (docs/design/redundancy.md).
 *
 * An unfinished upload or append to a replicated bucket is a record and its parts, which are objects of a system bucket
 * with the same redundancy. They have the owner, the holders and the disk of the object that they will become.
 * Threads: workers at that owner. Errors: UPLOAD_NOT_FOUND, and those of reading and writing objects. */
#ifndef ORLOP_FLOW_OBJECT_UPLOAD_RECORDS_H
#define ORLOP_FLOW_OBJECT_UPLOAD_RECORDS_H

#include "flow/own/claim.h"
#include "flow/own/parts.h"
#include "flow/own/source.h"
#include "store/upload/list.h"

#define UPLOAD_RANDOM_ID 16u /* characters at the start of every id */

/* The letter in the record's name. Its parts have the capital letter. */
enum upload_kind { UPLOAD_MULTIPART = 'u', UPLOAD_APPEND = 'a' };

/* An upload that existed when it was opened. All zero is closed. */
struct upload_record {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *uploads; /* the system bucket, in `snap` */
        char name[UPLOAD_KEY_SIZE + 1], parts[UPLOAD_KEY_SIZE + 1];
        struct str custom; /* the pairs of the future object, in the caller's arena */
        int64_t created_ns;
        struct flow_claim claim;
        bool claimed;
};
/* Closes it. */
void flow__upload_close(struct upload_record *u);
#define AUTO_UPLOAD __attribute__((cleanup(flow__upload_close)))

/* Whether this is the id of a replicated upload: the random characters, "_" and its redundancy. */
static inline bool flow__upload_is_replicated(struct str id)
{
        return id.n > UPLOAD_RANDOM_ID + 1 && id.p[UPLOAD_RANDOM_ID] == '_';
}
/* Whether a bucket without other holders can store an upload in this way too, with one copy. Unlike the store's own uploads,
 * its parts can have chunks on several disks, and can share them with an object. */
bool flow__uploads_can_link(const struct bucket *b);
/* Whether all new uploads and appends of the bucket are stored in this way. */
bool flow__uploads_have_records(const struct snapshot *s, const struct bucket *b);
/* The error for an upload that does not exist. */
MUST_CHECK struct err *flow__no_upload(struct str id);

/* Starts one, and creates the system bucket if this is the first. */
MUST_CHECK struct err *flow__upload_new(struct node *n, const struct bucket *b, struct str name, enum upload_kind kind,
                                        struct str custom, char ret_id[static FLOW_UPLOAD_ID_MAX]);
/* Opens one. With `exclusive` it waits until no other request is finishing it. *ret is closed in any case. */
MUST_CHECK struct err *flow__upload_open(struct node *n, const struct bucket *b, struct str name, enum upload_kind kind,
                                         struct str id, bool exclusive, struct arena *a, struct upload_record *ret);
/* At any target: finds where a multipart upload would be stored. *ret is closed in any case. */
MUST_CHECK struct err *flow__upload_locate(struct node *n, const struct bucket *b, struct str name, struct str id,
                                           struct upload_record *ret);
/* Then sets `custom`, which it reads at the owner. */
MUST_CHECK struct err *flow__upload_read_anywhere(struct upload_record *u, struct str id, struct arena *a);
/* The pairs that an upload was started with. */
struct str flow__upload_custom_of(const struct obj_meta *record);
/* The name of the future object. */
struct str flow__upload_name_of(const struct obj_meta *record);
/* Removes the record. Its parts are removed in the background. */
MUST_CHECK struct err *flow__upload_remove(const struct upload_record *u);

/* Commits a part, and ends its put whatever the outcome. A piece of an append replaces no other: BUSY.
 * It has no put if `data` is stored as slices. */
MUST_CHECK struct err *flow__upload_part_commit(struct node *n, const struct obj_key *key, struct put *put,
                                                const struct flow_source *data, enum cksum_type type, struct str cksum);
/* The parts after a number, ascending, with their stored sizes. Both arrays are in the arena. */
struct upload_parts {
        struct upload_part *about;
        struct flow_part_row *rows;
        unsigned n;
};
/* Lists them. */
MUST_CHECK struct err *flow__upload_list_parts(const struct upload_record *u, unsigned after, struct arena *a,
                                               struct upload_parts *ret);
/* Visits the replicated uploads or appends to a bucket: those that this target owns, or all. */
MUST_CHECK struct err *flow__upload_records_each(struct node *n, const struct bucket *b,
                                                 enum upload_kind kind, bool owned,
                                                 upload_visit_fn *visit, void *arg);

/* Adds the bytes of a bucket's parts and pieces that this target owns to *sum. */
MUST_CHECK struct err *flow__uploads_add_owned(struct node *n, uint64_t bid, uint64_t *sum);

extern const struct rpc_route flow__upload_routes[];

#endif

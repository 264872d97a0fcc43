/* flow/object/edit.h: a new version that consists of the old data and some changed ranges.
 * Workers, at the object's owner. */
#ifndef ORLOP_FLOW_OBJECT_EDIT_H
#define ORLOP_FLOW_OBJECT_EDIT_H

#include "flow/flow.h"

struct flow_edit {
        struct flow_object old; /* opened by the caller if `exists` */
        bool exists;
        uint64_t
                keep; /* unchanged bytes before this offset are the old ones; later ones are zero */
        uint64_t size;
        /* The rest starts as zero. */
        struct node *node;
        const struct bucket *bucket;
        struct str name;
        struct buf custom;
        struct flow_extension
                *write; /* null until the first range shows whether this is an append */
        uint64_t written;
};
/* Begins the write. The old metadata, tags, ACL and encryption stay, and `custom` is added. The name is borrowed. */
MUST_CHECK struct err *flow_edit_begin(struct node *n, const struct bucket *b, struct str name,
                                       struct str custom, struct flow_edit *edit);
/* Adds changed data to a struct flow_edit. The offsets ascend. */
MUST_CHECK struct err *flow_edit_write(void *edit, uint64_t offset, struct str data);
/* PRECONDITION: the object was changed or created meanwhile. */
MUST_CHECK struct err *flow_edit_commit(struct flow_edit *edit, struct arena *a,
                                        struct obj_meta *ret);
/* Closes the old object, and drops the write unless it was committed. */
void flow_edit_fini(struct flow_edit *edit);

#endif

/* flow/object/parts_reader.h (inside flow): the parts of a replicated upload as one source, at their owner. Workers. */
#ifndef ORLOP_FLOW_OBJECT_PARTS_READER_H
#define ORLOP_FLOW_OBJECT_PARTS_READER_H

#include "flow/object/upload_records.h"
#include "flow/own/source.h"

/* All zero is closed. It must stay in place while it is open. */
struct parts_reader {
        const struct upload_record *upload;
        struct part_list parts;
        unsigned at;     /* the part that `object` is, or would be */
        uint64_t offset; /* where that part starts */
        bool open;
        struct flow_object object;
        struct arena arena;
};
/* Opens it; this reads nothing yet. The upload and the rows are borrowed. A read is CONFLICT if a part has been replaced. */
struct flow_source flow__parts_source(const struct upload_record *u, const struct flow_part_row *rows, unsigned n,
                                      struct parts_reader *ret);
/* Closes it. */
void flow__parts_close(struct parts_reader *r);

#endif

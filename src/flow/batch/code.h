/* flow/batch/code.h (inside flow): what targets say to each other about a batch: docs/format/batch.md. Pure. */
#ifndef ORLOP_FLOW_BATCH_CODE_H
#define ORLOP_FLOW_BATCH_CODE_H

#include "base/buf.h"
#include "store/object.h"

/* What the asking target can read without the owner. The values are part of the format. */
enum batch_offer {
        BATCH_OFFER_NONE,
        BATCH_OFFER_COPY, /* it should have a copy */
        BATCH_OFFER_HOT,  /* it reads the object through its cache */
        BATCH_OFFER_HOST, /* the same at a gateway, also for encrypted objects and for members of sliced shards */
};
/* Where an item is, if the owner accepts the offer and sends no data. */
struct batch_place {
        uint64_t object_size; /* 0: the owner sends the data */
        uint64_t offset, layout;
        uint64_t data_id; /* see flow_data_id() */
};
/* In place of a layout: the size and the offset are those of the plaintext, and the reader must ask for the key. */
#define BATCH_PLACE_ENCRYPTED UINT64_MAX

/* An item as it is asked for; strings are borrowed. */
struct batch_question {
        uint64_t bid;
        struct str name, member;
        uint64_t start;
        int64_t length;
};
/* What became of it; the message is borrowed. */
struct batch_answer {
        enum err_code code; /* ERR_NONE: found */
        struct str why;
        uint64_t size;
        struct stamp stamp;
        struct batch_place place;
        int64_t mtime_ns; /* 0: it is not sent */
};
/* Appends one item. */
void flow__batch_ask(struct buf *b, const struct batch_question *q);
/* Reads the next one. MALFORMED. */
MUST_CHECK struct err *flow__batch_asked(struct buf_reader *r, struct batch_question *ret);
/* Appends one answer. */
void flow__batch_tell(struct buf *b, const struct batch_answer *a);
/* Reads the next one. MALFORMED. */
MUST_CHECK struct err *flow__batch_told(struct buf_reader *r, struct batch_answer *ret);

/* The bytes of a content of this size that a range means. RANGE: it does not lie within; INVALID: it means nothing. */
MUST_CHECK struct err *flow__batch_range(uint64_t start, int64_t length, uint64_t size, uint64_t *ret_offset,
                                         uint64_t *ret_length);

#endif

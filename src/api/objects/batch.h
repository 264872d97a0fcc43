/* api/objects/batch.h (inside api): one get-batch request from its message to its answer.
 * Workers. */
#ifndef ORLOP_API_OBJECTS_BATCH_H
#define ORLOP_API_OBJECTS_BATCH_H

#include "api/request/request.h"
#include "flow/batch/batch.h"

/* An item as it was asked for. Strings are borrowed from the message. */
struct batch_in {
        struct str objname, bucket, provider, uname, archpath, opaque;
        int64_t start, length;
};
/* What the response is. A gateway without secrets asks for the last two. */
enum batch_form { BATCH_ARCHIVE, BATCH_DESCRIPTION, BATCH_DATA };
struct batch_msg {
        enum batch_form form;
        json_t *doc;
        struct batch_in *in;
        struct flow_batch_item *items; /* the same, with their buckets */
        unsigned n;
        struct str mime;
        bool continue_on_error; /* what is missing becomes a placeholder */
        bool only_objname;      /* names without the bucket */
        bool sums;              /* headers of members have the objects' checksums */
        bool streaming;         /* the archive alone, else multipart with metadata before it */
        int64_t colocation;
        struct str etl, etl_args, etl_pipeline; /* what contents pass through, as in the query of a read */
        unsigned dropped;                       /* items that an ETL has dropped */
};
/* Takes the message into r->body, if there is memory for it and for what is made of it. */
MUST_CHECK struct err *api__batch_receive(struct api_req *r);
/* Understands it; items have no buckets yet. The caller json_decref()s doc, also after an error. */
MUST_CHECK struct err *api__batch_read(struct api_req *r, struct batch_msg *ret);
/* Has the contents pass through the ETLs that the message names, if it does. */
MUST_CHECK struct err *api__batch_transform(struct api_req *r, struct batch_msg *m,
                                            struct flow_batch *b);
/* Makes the answer of the items, which have been found or not. Takes b, also on error, and m->doc
 * on success. */
MUST_CHECK struct err *api__batch_reply(struct api_req *r, struct batch_msg *m, struct flow_batch *b);

/* The form that a permitted request asks for. With BATCH_DATA, it removes the unwanted items from m. */
enum batch_form api__batch_form(const struct api_req *r, struct batch_msg *m);
/* A number that differs if the item's object has changed. */
uint64_t api__batch_stamp(const struct batch_msg *m, const struct flow_batch *b, unsigned i);
/* Appends the description of an item, whose member has this name. */
void api__batch_describe(const struct api_req *r, const struct batch_msg *m, const struct flow_batch *b,
                         unsigned i, struct str name, struct buf *out);

#endif

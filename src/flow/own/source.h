/* flow/own/source.h (inside flow): bytes that become an object, here or elsewhere. */
#ifndef ORLOP_FLOW_OWN_SOURCE_H
#define ORLOP_FLOW_OWN_SOURCE_H

#include "base/stream.h"
#include "flow/flow.h"

struct flow_addition;
struct flow_origin;
struct layout_write;
struct part_list;
struct staging;
struct flow_source {
        uint64_t size;
        struct flow_reader reader;
        /* If one of these is set, the same bytes are stored already and need not be copied: */
        const struct part_list *parts; /* of a replicated upload (parts.h) */
        const struct flow_origin *origin; /* the object that is being copied (origin.h) */
        const struct flow_addition *addition; /* the object that is being appended to (addition.h) */
        struct unfinished *unfinished; /* an upload or append on this target */
        struct layout_write *slices;   /* of a streamed write; a commit that lists them closes it */
        struct staging *staged;        /* the copies of a streamed write; a transaction takes them */
};
/* Reads exactly len bytes. */
MUST_CHECK static inline struct err *flow__source_read(const struct flow_source *s, uint64_t offset, void *p, size_t len)
{
        return len > 0 ? flow_reader_read(s->reader, offset, p, len) : NULL;
}
/* The source that reads an open object. Like the following ones, it borrows its argument. */
static inline struct flow_source flow__source_of(const struct flow_object *o)
{
        return (struct flow_source){ .size = o->meta.size, .reader = flow_object_reader(o) };
}
static inline struct flow_source flow__content_source(struct content *c)
{
        return (struct flow_source){ .size = content_meta(c)->size, .reader = flow_content_reader(c) };
}
static inline struct flow_source flow__unfinished_source(struct unfinished *u)
{
        struct flow_source source = flow__content_source(store_unfinished_data(u));
        source.unfinished = u;
        return source;
}
/* The source that reads a put before its commit. */
struct flow_source flow__put_source(struct put *put);
/* The source that reads memory. */
struct flow_source flow__memory_source(struct str bytes);

/* Passes all bytes of a source to a sink. */
MUST_CHECK struct err *flow__source_each(const struct flow_source *s, sink_fn *sink, void *arg);
/* The checksum of a source. */
MUST_CHECK struct err *flow__source_cksum(const struct flow_source *s, enum cksum_type type, char ret[static CKSUM_HEX_MAX]);
/* The largest data that is stored inside its metadata record. A gateway assumes the default. */
uint64_t flow__small_max(const struct node *n);
/* Unless this thread serves a client's request, the put's writes then end if its disk hangs. Jobs,
 * conversions and repairs share few workers, so those that wait in the kernel would stop all others. */
void flow__guard_background_put(struct put *put);
/* store_put_begin() for a client's write. In a replicated bucket it waits until a failed disk is taken out. */
MUST_CHECK struct err *flow__store_put_begin(struct node *n, const struct obj_key *key, int64_t size, struct put **ret);
/* Begins a put, and copies a source into it. */
MUST_CHECK struct err *flow__source_to_put(struct node *n, const struct obj_key *key, const struct flow_source *s,
                                           enum space_purpose purpose, struct put **ret);

#endif

/* flow/own/reader.h: the one interface to object data, for reads and as the source of writes.
 *
 * Local files, other targets, slices, clouds and decryption implement it. A version that is stored in
 * the cluster stays readable until its reader is closed, also after an overwrite or a delete.
 * Threads: one worker at a time; a loop may close. */
#ifndef ORLOP_FLOW_OWN_READER_H
#define ORLOP_FLOW_OWN_READER_H

#include "store/store.h"

struct flow_object;
/* An implementation has either `read` or `next`. The other members are optional. They correspond to
 * the flow_object_*() functions below. */
struct flow_reader_ops {
        struct err *(*read)(void *arg, uint64_t offset, void *p, size_t n);
        struct err *(*next)(void *arg, uint64_t offset, void *p, size_t n, size_t *ret_n);
        /* It may replace the object's reader. */
        struct err *(*select)(struct flow_object *o, uint64_t offset, uint64_t length);
        int (*file)(void *arg, uint64_t offset, uint64_t *ret_n);
        void (*close)(void *arg);
};
struct flow_reader {
        const struct flow_reader_ops *ops;
        void *arg;
};
/* Reads exactly n bytes. */
MUST_CHECK struct err *flow_reader_read(struct flow_reader r, uint64_t offset, void *p, size_t n);
/* Closes it. All zero is fine. */
void flow_reader_close(struct flow_reader r);
/* The reader of local data. Closing it drops the caller's reference. */
struct flow_reader flow_content_reader(struct content *c);
/* Opens this node's copy of the version with this stamp. `s` may be null. CONFLICT: it has another version, or none. */
MUST_CHECK struct err *flow__open_stamp(struct store *s, const struct obj_key *key,
                                        struct stamp stamp, struct content **ret);

/* An open version. It has either `content` or `reader`. */
struct flow_object {
        struct content *content; /* local data, which callers may send with sendfile */
        struct flow_reader reader;
        struct obj_meta meta; /* its strings live as long as the object or the arena of the open */
};
static inline struct flow_reader flow_object_reader(const struct flow_object *o)
{
        return o->content != NULL ? flow_content_reader(o->content) : o->reader;
}
/* Announces a range that will be read in order, so that exactly this range is requested. */
MUST_CHECK struct err *flow_object_select(struct flow_object *o, uint64_t offset, uint64_t length);
/* Reads exactly n bytes. Consecutive reads from another node share one stream. */
MUST_CHECK struct err *flow_object_read(const struct flow_object *o, uint64_t offset, void *p,
                                        size_t n);
/* Reads as many of n bytes as have arrived, and at least one. */
MUST_CHECK struct err *flow_object_next(const struct flow_object *o, uint64_t offset, void *p,
                                        size_t n, size_t *ret_n);
/* Returns the file in which up to *ret_n bytes have arrived at this offset, and sets *ret_n. The file stays open
 * as long as the object. -1: use flow_object_next(). */
int flow_object_file(const struct flow_object *o, uint64_t offset, uint64_t *ret_n);
/* Closes it. All zero is fine. */
void flow_object_close(struct flow_object *o);

#endif

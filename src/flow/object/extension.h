/* flow/object/extension.h: a write that begins with the data of the object that it replaces. Appends through S3, the
 * mount and to shards all use it (docs/design/large-objects.md#appends). If possible, the holders link the old files and
 * receive only the new bytes. Otherwise the old data is copied. Threads: workers at the object's owner. */
#ifndef ORLOP_FLOW_OBJECT_EXTENSION_H
#define ORLOP_FLOW_OBJECT_EXTENSION_H

#include "flow/flow.h"
#include "s3/cksum.h"

/* The new data is the first `keep` bytes of `old`, then what is written, and then the end marker.
 * All zero is an ordinary write. */
struct flow_extension_base {
        const struct flow_object *old; /* borrowed during the begin */
        uint64_t keep;
        uint64_t end_marker;    /* the number of its zeros, which the next append will drop */
        enum s3_cksum s3_cksum; /* a further checksum of the new data */
        bool follows_owner;     /* a linked write is sent to the new owner, instead of NOT_OWNER */
};

/* Whether such a write would link the old files. */
bool flow_extension_links(struct node *n, const struct bucket *b,
                          const struct flow_extension_base *base);
/* Where the end marker of this version begins. False: this node does not remember writing one. */
bool flow_extension_find_marker(struct node *n, const struct obj_key *key, const struct obj_meta *m,
                                uint64_t *ret);

struct flow_extension;
/* As flow_put_begin(). The size is that of the new data, and the condition must name the old object. The name and the
 * condition are borrowed until the end. */
MUST_CHECK struct err *flow_extension_begin(struct node *n, const struct bucket *b, struct str name,
                                            const struct flow_put_options *o,
                                            const struct flow_extension_base *base,
                                            struct flow_extension **ret);
/* A sink_fn over a struct flow_extension, which adds new bytes. After an error, abort. */
MUST_CHECK struct err *flow_extension_write(void *extension, const void *p, size_t n);
/* The checksum of the kind base->s3_cksum over the data so far. */
struct s3_cksum_ctx flow_extension_s3_cksum(const struct flow_extension *x);
/* As flow_put_set_custom(). */
MUST_CHECK struct err *flow_extension_set_custom(struct flow_extension *x, struct str custom);
/* Commits it, and ends it whatever the outcome. The result's strings are in the arena. */
MUST_CHECK struct err *flow_extension_commit(struct flow_extension *x, struct arena *a,
                                             struct obj_meta *ret);
/* Drops it. Null is fine. */
void flow_extension_abort(struct flow_extension *x);

#endif

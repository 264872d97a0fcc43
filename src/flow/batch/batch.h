/* flow/batch/batch.h: many contents as one sequence: objects, members of archives, ranges of either, wherever in the cluster
 * they lie.
 *
 * flow_batch_open() finds all of them: afterwards it is known of each whether it is there and how many bytes it has. Of
 * what other targets own they are asked at once, and each sends its part as one stream, in the order of the items.
 * Then the bytes are taken in order, as parts of a body (net/http.h): what lies here by reference, what comes from
 * elsewhere through one bounded piece of memory. A reader who stops stops the streams; nothing piles up.
 *
 * Threads: a batch belongs to one worker at a time; calls wait for disks and other targets. */
#ifndef ORLOP_FLOW_BATCH_BATCH_H
#define ORLOP_FLOW_BATCH_BATCH_H

#include "flow/flow.h"
#include "flow/shard/spool.h"
#include "net/http.h"

#define FLOW_BATCH_MAX 65536u /* items */
#define FLOW_BATCH_ENTRY_COST 256u /* the most bytes that an open batch keeps for each item */

struct flow_batch_item {
        const struct bucket *bucket;
        struct str name;         /* of the object */
        struct str member;       /* a path inside it, when it is an archive; empty: the object itself */
        uint64_t start;          /* the first byte of it */
        int64_t length;          /* -1: to the end; 0, with start 0: all of it */
};
struct flow_batch_options {
        int64_t wait_ns;   /* longest silence of another target */
        unsigned again;    /* how often a target that breaks off is asked again */
        bool here;         /* what this target owns alone: items of others are NOT_OWNER */
        bool quick;        /* with here: what would have to wait for other targets is BUSY */
        bool describe;     /* no bytes will be taken, only flow_batch_place() */
        bool copies;       /* the response cannot use sendfile(), as under TLS */
        bool mtimes;       /* flow_batch_mtime_ns() will be used */
        uint64_t omit_from; /* not 0: see flow_batch_omitted() */
        const uint8_t *offers; /* with here: an enum batch_offer for each item, or null */
};
struct flow_batch;
/* Finds the items; they and their strings live as long as the batch. An item that is not there, or not as long as its
 * range, is told by flow_batch_err(); an error here is one of the whole: UNAVAILABLE, TOO_LARGE, NO_MEMORY. */
MUST_CHECK struct err *flow_batch_open(struct node *n, const struct flow_batch_item *items, unsigned count,
                                       const struct flow_batch_options *o, struct flow_batch **ret);
/* How contents become others: on several threads, each of which has up to at_once small ones at a time. An error is one of the
 * whole, but INVALID is its item's alone with go_on. */
#define FLOW_BATCH_CHANGES 8u
#define FLOW_BATCH_AT_ONCE 32u
#define FLOW_BATCH_CHANGED_MEMORY ((size_t)4 << 20) /* what is larger in all goes to the disks */
struct flow_batch_changed {
        const struct flow_batch_item *it;
        struct flow_spool *in;
        uint64_t size;
        struct flow_spool *out; /* what change() has made of it */
        uint64_t out_size;
        struct err *err;        /* or why not */
};
struct flow_batch_change {
        void (*change)(void *arg, struct flow_batch_changed *list, unsigned n);
        void *arg;
        unsigned at_once; /* 1 to FLOW_BATCH_AT_ONCE */
        bool go_on;
};
/* Changes all contents, before the first one is taken. After an error only flow_batch_close() may follow. */
MUST_CHECK struct err *flow_batch_change(struct flow_batch *b, const struct flow_batch_change *c);
/* Ends it. Null is fine. */
void flow_batch_close(struct flow_batch *b);
/* Why an item has no content: NOT_FOUND, RANGE, CORRUPT …; null: it has. The batch's. */
const struct err *flow_batch_err(const struct flow_batch *b, unsigned i);
/* Bytes of an item; 0 with an error. */
uint64_t flow_batch_size(const struct flow_batch *b, unsigned i);
/* When an item's object was last modified. */
int64_t flow_batch_mtime_ns(const struct flow_batch *b, unsigned i);
/* Not 0: the size of an item that has no bytes in the batch, because the client reads its slices. That applies to whole,
 * unencrypted objects of at least `omit_from` bytes which this target has found itself. */
uint64_t flow_batch_omitted(const struct flow_batch *b, unsigned i);
struct flow_batch_place {
        struct stamp stamp;
        uint64_t data_id; /* 0: the rest is unknown, as for a compressed member, or without `describe` */
        uint64_t object_size, offset;
        bool encrypted;
};
/* Which bytes of which version an item is. */
struct flow_batch_place flow_batch_place(const struct flow_batch *b, unsigned i);
/* Memory that the contents here take while they are held. */
size_t flow_batch_held(const struct flow_batch *b);
/* What had to be waited for and asked again so far. */
struct flow_batch_work {
        int64_t waited_ns; /* for other targets */
        unsigned again;
};
/* See struct flow_batch_work. */
struct flow_batch_work flow_batch_work(const struct flow_batch *b);

/* What leaves next: parts, and a piece of memory for bytes that lie nowhere else. All of it is bounded. */
#define FLOW_PARTS_MAX 1024u
#define FLOW_PARTS_ROOM ((size_t)512 * 1024)
struct flow_parts {
        struct body_part list[FLOW_PARTS_MAX];
        unsigned n;
        uint64_t bytes;
        char *room;     /* made when first needed */
        size_t used;
        uint64_t read;  /* bytes that had to be read for them: after some of it the rest can wait */
        bool must_leave; /* what comes next needs memory that they use */
};
/* Whether they should leave before more is added. */
bool flow_parts_full(const struct flow_parts *p);
/* Forgets the parts, keeps the memory. */
void flow_parts_clear(struct flow_parts *p);
/* Frees the memory. */
void flow_parts_fini(struct flow_parts *p);
/* Room for n more bytes of their own; null when there is none. */
char *flow_parts_reserve(struct flow_parts *p, size_t n);
/* The n bytes that were written there become a part. */
void flow_parts_commit(struct flow_parts *p, size_t n);

/* The checksum of the item that is due, before its first byte is taken: of a whole object that lies here unchanged, else empty. Until
 * its contents are let go. */
MUST_CHECK struct err *flow_batch_sum(struct flow_batch *b, enum cksum_type *ret_type, struct str *ret);
/* Adds the next bytes of the item that is due: items come in order, those with an error have none. *ret_end: that was
 * the end of it, the next one is due. Not when they are full. An error is one of the whole: the bytes can not be had any
 * more, or are not what they were. */
MUST_CHECK struct err *flow_batch_take(struct flow_batch *b, struct flow_parts *to, bool *ret_end);
/* What was taken so far has left, or was copied: its contents are let go. */
void flow_batch_sent(struct flow_batch *b);

#endif

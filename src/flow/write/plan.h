/* flow/write/plan.h (inside flow): how a write proceeds, as a pure function. Any thread. */
#ifndef ORLOP_FLOW_WRITE_PLAN_H
#define ORLOP_FLOW_WRITE_PLAN_H

#include <stdbool.h>
#include <stdint.h>

enum write_kind {
        WRITE_OBJECT, /* a client's body, with options that can be sent to any owner */
        WRITE_PART,   /* of a multipart upload */
        WRITE_PIECE,  /* of an append */
        WRITE_COPY,   /* a copy or rename, whose caller can read the source again */
        WRITE_LOCAL   /* anything else, which only this node can commit */
};

struct write_facts {
        enum write_kind kind;
        int64_t size;       /* of the plaintext; -1: unknown */
        uint64_t small_max; /* the largest data inside a metadata record */
        unsigned targets;   /* in service */
        bool is_proxy;      /* this node is neither a target nor a trusted gateway */
        /* The bucket: */
        bool is_redundant, is_sliced, is_cloud, is_fast;
};

/* What the writer does after a commit that has stored nothing. */
enum write_repeat {
        REPEAT_NEVER,  /* it returns the error */
        REPEAT_STREAM, /* it streams the body under a new ID */
        REPEAT_FORWARD /* it gives the whole write to the new owner, which sends it to the cloud */
};

struct write_plan {
        /* The bytes go to their targets as they arrive, and the owner chooses copies or slices.
         * Otherwise, or if the stream cannot begin, the owner receives them into a local put. */
        bool streams;
        enum write_repeat repeat;
        /* That local put: */
        bool is_direct;      /* bypasses the page cache */
        uint64_t memory_max; /* stays in memory up to this size, and so survives a failing disk */
};

/* Decides it. */
struct write_plan flow__write_plan(const struct write_facts *f);

#endif

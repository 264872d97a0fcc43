/* flow/read/stream.h (inside flow): a range of one version, in transit from one holder.
 *
 * Both ends of GET /data/object are here (docs/format/reads.md). Threads: workers. */
#ifndef ORLOP_FLOW_READ_STREAM_H
#define ORLOP_FLOW_READ_STREAM_H

#include "flow/own/parcel.h"
#include "flow/own/specs.h"
#include "flow/read/frames.h"
#include "flow/read/holders.h"

struct read_stream {
        /* The caller sets these, and the rest to zero: */
        struct node *node;
        struct parcel row; /* as the holder has it; only the name is a valid string */
        uint64_t data_id;  /* 0: only the row's key and stamp identify the version */
        bool plaintext;    /* the holder decrypts, and the offsets are the plaintext's */
        bool retains;      /* the next holder is to retain the version (own/pins.h) */
        /* Of the last holder: */
        struct rpc_peer peer;
        struct http_reply *reply; /* null: closed */
        struct host_peer *transfer;
        struct frames_reader frames;
        uint64_t at, end;
        bool was_damaged; /* from then on, the holders verify the data */
};

/* Requests [at, end). `call` may be null. CONFLICT: the holder lacks the version. */
MUST_CHECK struct err *flow__stream_open(struct read_stream *s, const struct rpc_peer *peer,
                                         struct holder_call *call);
/* Takes a response that has [at, end). */
void flow__stream_adopt(struct read_stream *s, const struct rpc_peer *peer,
                        struct http_reply *reply);
/* Reads between 1 and n bytes. It closes the stream at its end, and after an error. BAD_CHECKSUM:
 * the holder's copy is damaged, and the holder has been told. */
MUST_CHECK struct err *flow__stream_read(struct read_stream *s, char *p, size_t n, size_t *ret_n);
/* It can be opened again. Any thread. */
void flow__stream_close(struct read_stream *s);

/* The holder's end. */
MUST_CHECK struct err *flow__stream_serve(struct rpc_req *rq, const struct object_args *w);

#endif

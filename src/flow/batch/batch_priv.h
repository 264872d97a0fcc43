/* flow/batch/batch_priv.h (inside flow): a batch as the files that make it see it. */
#ifndef ORLOP_FLOW_BATCH_BATCH_PRIV_H
#define ORLOP_FLOW_BATCH_BATCH_PRIV_H

#include "flow/batch/batch.h"
#include "flow/batch/code.h"
#include "flow/shard/shard.h"
#include "net/rpc.h"
#include "net/rpc_fields.h"
#include "store/read_ahead.h"

/* What another target sends: the contents of some of the items, in their order. */
struct batch_stream {
        struct batch_stream *next;
        struct http_reply *reply;
        struct rpc_peer peer;
        bool unsettled;     /* these items wait for other targets there */
        unsigned n;         /* items that are asked for, or not taken yet */
        uint64_t skip;      /* bytes to come that were taken from an earlier stream */
};

enum batch_state {
        BATCH_UNKNOWN,   /* to be found, here or elsewhere */
        BATCH_UNSETTLED, /* its owner has to wait for others first */
        BATCH_FOUND,
        BATCH_FAILED,    /* err says why */
};
struct batch_entry {
        enum batch_state state;
        bool promised;               /* its size was told: it must not change any more */
        struct err *err;
        struct content *content;     /* it lies here; null: let go of, to be opened again when it is due */
        struct flow_reader reader;   /* in place of `content` */
        struct batch_stream *stream; /* it comes from there */
        bool unpacked;               /* a member that does not lie in its shard as it is: read by `member` when it is due */
        uint32_t room;               /* the bytes that it needs in a window, until it was read; 0: none */
        bool gathered;               /* a window's helper reads it by a reader of its own, from slices or ciphertext */
        bool summed;                 /* a member whose CRC32C is known: see content_request_summed() */
        uint32_t crc32c;
        uint64_t member_at;          /* then: where it begins in its shard, if it is a member */
        char *mem;                   /* its place in the window; once read, its first byte */
        uint64_t offset, size;       /* the range that was asked for */
        struct read_ahead ahead;     /* of local data; its end is 0 until the disk was asked */
        uint32_t requested;          /* bytes that were read ahead before it was due */
        struct stamp stamp;
        int64_t mtime_ns;
        uint64_t digest;             /* of the object, once its owner was asked */
        enum batch_offer offer;      /* made to the owner */
        bool omitted;                /* see flow_batch_omitted() */
        bool offer_failed;           /* none is made again */
        bool alone;                  /* this node reads it as a holder that answers alone (read/alone.h) */
        bool needs_owner;            /* a holder could not do that */
        struct content *failed_copy; /* stays open until the batch ends */
        struct batch_place place;    /* set at both targets if the owner accepted it */
};
/* The API reserves the memory of a batch before it opens it. */
_Static_assert(sizeof(struct batch_entry) <= FLOW_BATCH_ENTRY_COST, "callers reserve this much");
struct flow_batch {
        struct node *node;
        const struct flow_batch_item *items;
        struct batch_entry *entries;
        unsigned count, cur, released; /* cur: the first that is not taken whole; below `released` nothing is held */
        uint64_t at;                   /* bytes of it that were taken */
        struct flow_batch_options o;
        struct batch_stream *streams;
        unsigned held;                 /* contents that are open, and the memory of those that have it */
        size_t held_bytes;
        unsigned offers;               /* made so far */
        bool has_other_source;         /* for an item that this round has not found, so the next one need not wait */
        uint64_t requested;            /* the sum of the entries' `requested` */
        unsigned unrequested;          /* no earlier entry waits for its read-ahead */
        struct read_ahead run;         /* of members that are requested in the order of their shard */
        unsigned run_first, run_last;  /* their entries so far */
        struct arena scratch;          /* until what was taken has left */
        struct arena records;          /* of encrypted items that a gateway reads itself */
        struct batch_shard {           /* shards that stay open because members will be unpacked from them */
                struct flow_shard *open;
                const struct flow_batch_item *item;
        } kept[64];
        unsigned nkept;
        struct batch_selection *selections; /* member.c */
        struct {                       /* the shard that was used last, and the member that is being unpacked from it */
                struct flow_shard *open;
                const struct flow_batch_item *item;
                bool kept;
                struct archive_reader *reader;
                unsigned reading;      /* the item that it is for, plus one; 0: none */
        } shard;
        struct {
                struct shared_memory *mem; /* made when it is first needed */
                size_t size;
                unsigned end;          /* it holds items before this one */
                bool refused;          /* the node had no memory for it */
        } window;
        struct flow_spool *changed;    /* all contents, if they were changed: each from its offset on */
        struct flow_batch_work work;
};

/* Notes what an item turned out to be. CONFLICT: another version than was promised. */
MUST_CHECK struct err *flow__batch_note(struct batch_entry *x, uint64_t size, struct stamp stamp);
/* How an item is opened on this node. */
const struct flow_open_options *flow__batch_how(const struct batch_entry *x);
/* Notes why there is none; takes e. */
void flow__batch_fail(struct batch_entry *x, struct err *e);

/* ---- find_here.c ---- */

/* Finds all items from `from` on that lie here. */
void flow__batch_find_here(struct flow_batch *b, const struct snapshot *s, unsigned from);

/* ---- here.c ---- */

/* Finds an item on this node's disks. Its errors are those of the entry. */
void flow__batch_find(struct flow_batch *b, const struct snapshot *s, unsigned i);
/* The next bytes of the item that is due. */
MUST_CHECK struct err *flow__batch_take_here(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n);
/* Opens an item again that was let go of. CONFLICT: another version is there by now. */
MUST_CHECK struct err *flow__batch_reopen(struct flow_batch *b, unsigned i);
/* Lets go of what an entry holds. */
void flow__batch_release(struct flow_batch *b, struct batch_entry *e);

/* Keeps an opened item until it is due, whatever the batch holds already. */
void flow__batch_adopt(struct flow_batch *b, unsigned i, const struct flow_object *o);

/* ---- source.c ---- */

/* Chooses the target that is asked for an item, as an index into the placement. It may be this node. *ret_has_others:
 * another holder can be asked if that one fails. */
unsigned flow__batch_source(struct flow_batch *b, const struct snapshot *s, unsigned i, unsigned owner, bool *ret_has_others);
/* Another target has found the item, so its version is confirmed. */
void flow__batch_learn(struct flow_batch *b, const struct snapshot *s, unsigned i, struct stamp stamp);

/* ---- offer.c ---- */

/* Chooses the offer for an item that another target owns. */
enum batch_offer flow__batch_offer(struct flow_batch *b, const struct snapshot *s, unsigned i, int64_t now_mono_ns);
/* At the owner, which has opened the item as `o`. True: it has accepted the offer, and sends no data. */
bool flow__batch_accept(struct flow_batch *b, unsigned i, const struct flow_object *o);
/* Opens an item for which the owner has accepted the offer. */
bool flow__batch_open_offered(struct flow_batch *b, unsigned i, const struct batch_answer *a, struct flow_object *ret);

/* ---- window.c ---- */

/* Notes that an entry needs so many bytes in a window. */
void flow__batch_window_expect(struct flow_batch *b, struct batch_entry *x, size_t room);
/* What a gathered entry needs; 0 if it is read when it is due. */
size_t flow__batch_gather_room(const struct flow_batch *b, const struct batch_entry *x);
/* Reads the entries that wait for it, from the one that is due on, as far as there is room. */
void flow__batch_window_fill(struct flow_batch *b);
/* Frees its memory. */
void flow__batch_window_end(struct flow_batch *b);

/* ---- member.c ---- */

/* As flow_open() for a member of a shard that lies here: *ret_size bytes from *ret_at of the object on; ret->content is null when
 * they must be unpacked. */
MUST_CHECK struct err *flow__batch_member(struct flow_batch *b, const struct flow_batch_item *it, struct batch_entry *x, struct flow_object *ret, uint64_t *ret_at,
                                          uint64_t *ret_size);
/* The next bytes of an unpacked member that is due. */
MUST_CHECK struct err *flow__batch_unpack(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n);
/* Ends the use of the last shard. */
void flow__batch_shard_end(struct flow_batch *b);

/* ---- change.c ---- */

/* The next bytes of the item that is due, whose content was changed. */
MUST_CHECK struct err *flow__batch_take_changed(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n);

/* ---- cli.c ---- */

/* Asks the owners of all items from `from` on that are still to be found, each for its own, at once, and
 * meanwhile finds those that are this target's. What a target could not tell stays unknown too; *ret_failed is then the first reason why. */
MUST_CHECK struct err *flow__batch_ask_owners(struct flow_batch *b, const struct snapshot *s, unsigned from,
                                              struct err **ret_failed);
/* The next bytes of the item that is due, from its stream; on an error the stream is of no further use. */
MUST_CHECK struct err *flow__batch_take_stream(struct flow_batch *b, struct flow_parts *to, uint64_t *ret_n);
/* One item less is expected of it; without any it ends. */
void flow__batch_stream_done(struct flow_batch *b, struct batch_stream *s);

/* ---- srv.c ---- */

/* The body lists the items (docs/format/batch.md). */
struct batch_args {
        bool offers;       /* each item ends with an offer */
        bool ids;          /* the response has the items' data IDs */
        struct str client; /* own/held.h */
        bool mtimes;       /* the response has the modification times */
};
extern const struct rpc_spec flow__batch_spec, flow__batch_unsettled_spec;
extern const struct rpc_route flow__batch_routes[];

#endif

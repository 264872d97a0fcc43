/* flow/coded/coded.h (inside flow): the erasure coding of earlier releases. docs/design/erasure-coding.md has the protocol and why it
 * holds, and docs/design/erasure-coding.md says which buckets still use it.
 *
 * The owner of a key keeps the object whole, like any other. Beside it lie slices (store/slices.h) at the targets that come
 * next by HRW: as many as are needed for the object to survive the loss of any `parity_slices` targets. A write
 *   1. sends the slices of the finished body;
 *   2. under the key's claim decides what the record will be, and its stamp, and has the slices made durable with it;
 *   3. commits the record here, at the gate like any write;
 *   4. lets the older slices go, later.
 * Threads: workers. Everything here may wait for other nodes. */
#ifndef ORLOP_FLOW_CODED_CODED_H
#define ORLOP_FLOW_CODED_CODED_H

#include "base/list.h"
#include "base/stream.h"
#include "ec/codec.h"
#include "flow/flow.h"
#include "flow/coded/wire.h"
#include "flow/own/parcel.h"
#include "flow/own/protocol.h"
#include "net/rpc.h"

#define CODED_MAX (2 * EC_PIECES_MAX)

/* ---- place.c: who keeps slices ---- */

struct coded_place {
        unsigned data, total;                       /* slices that are needed, and that there are */
        uint64_t again;                             /* an epoch: what is sent takes the place of the same write's slice, bad or another one */
        const struct cluster_member *at[CODED_MAX]; /* by number of the slice */
};
/* For an object of this size (unknown: UINT64_MAX). UNAVAILABLE: there are too few targets. */
MUST_CHECK struct err *flow__coded_place(const struct snapshot *s, const struct bucket *b, uint64_t digest, uint64_t size,
                                         struct coded_place *ret);
/* The same with the targets that there are: null for slices that have no place now. */
void flow__coded_place_some(const struct snapshot *s, const struct bucket *b, uint64_t digest, uint64_t size,
                            struct coded_place *ret);
/* All others who may have slices of a key, whatever its size, and are up: while targets change, everybody. */
unsigned flow__coded_holders(const struct snapshot *s, const struct bucket *b, uint64_t digest,
                             const struct cluster_member *ret[static CODED_MAX]);

/* ---- cli.c: what targets are told and asked, many things in one call ---- */

/* Bodies that grow, one for each target. Zero at first. */
struct coded_lot {
        unsigned n, cap;
        struct coded_letter {
                const struct cluster_member *at; /* of a snapshot that lives as long */
                struct buf body;
        } *list;
};
/* The body for this target, valid until the next call; null: no memory. */
struct buf *flow__coded_lot_for(struct coded_lot *l, const struct cluster_member *m);
/* How much is gathered. */
size_t flow__coded_lot_bytes(const struct coded_lot *l);
/* Sends all bodies at once, waits for the answers, and is empty again. Any failure is that of all;
 * UNAVAILABLE: what has happened is not known, at one of them at least. */
MUST_CHECK struct err *flow__coded_lot_send(struct coded_lot *l, struct node *n, const char *method, struct str target);
/* Of two failures, either may be null, the one that says less of what has happened. Takes both. */
struct err *flow__coded_vaguer(struct err *a, struct err *b);
/* Frees what is gathered. */
void flow__coded_lot_fini(struct coded_lot *l);
/* Failures of the way there become UNAVAILABLE; what is wrong at the other end (no space) is told as it is. Takes e. */
struct err *flow__coded_way_err(struct err *e, const char *target);

/* One slice, as a target told of it. */
struct coded_row {
        struct store_slice slice; /* strings borrowed from the page */
        const struct cluster_member *at;
};
/* Targets that do not know all they had: they do not answer, or have lost a disk. */
struct coded_doubt {
        const struct cluster_member *of[CODED_MAX];
        unsigned n;
        unsigned lacking; /* how many of these answer */
        unsigned removed; /* further targets that were removed as lost, and whose repair is not finished */
        bool may_return;  /* something that is away was not given up */
};
/* Whether m is one of them. */
bool flow__coded_doubts(const struct coded_doubt *d, const struct cluster_member *m);
/* What all targets that answer have of a key. */
struct coded_answer {
        const struct coded_row *rows;
        unsigned n;
        unsigned silent; /* how many do not answer, or are down */
        const struct coded_doubt *doubt;
        uint64_t epoch;  /* under which they were asked */
};
/* Asks about some names, in bytewise order: an answer for each, with rows in the arena. Of s, which lives as long, are the targets. */
MUST_CHECK struct err *flow__coded_ask(struct node *n, const struct snapshot *s, const struct bucket *b, const struct str *names, unsigned count,
                                       struct arena *a, struct coded_answer *ret);
/* UNAVAILABLE: so many targets have lost disks that objects may be gone without a trace, and may
 * come back. */
MUST_CHECK struct err *flow__coded_check_lost(struct node *n, const struct snapshot *s, const struct bucket *b);
/* How many targets are down that may have something of one and the same key here: at most. */
unsigned flow__coded_lost(const struct snapshot *s, const struct bucket *b);

/* ---- write.c: slices on their way ---- */

struct coded_write;
/* Begins; `missing` has a bit for each slice that is to be sent, `size` is announced (UINT64_MAX: unknown), `id` is the number of the write,
 * 0: a new one. lot: where slices are gathered for a call that the caller makes, by PUT to flow__coded_slices_target(); may be null. */
MUST_CHECK struct err *flow__coded_write_begin(struct node *n, const struct bucket *b, struct str name,
                                               const struct coded_place *place, uint64_t missing, uint64_t size, uint64_t id, struct coded_lot *lot,
                                               struct coded_write **ret);
/* Adds bytes of the object. */
MUST_CHECK struct err *flow__coded_write_add(struct coded_write *w, const void *p, size_t n);
/* Ends the slices, with this record (its size and checksum are those of the bytes). They are
 * durable then, unless a lot was given. UNAVAILABLE: some may still come to be; after another
 * failure none will. */
MUST_CHECK struct err *flow__coded_write_prepare(struct coded_write *w, const struct parcel *record);
/* After a failure whose outcome is known everywhere: removes what was made of it, at the gate of
 * this epoch. */
MUST_CHECK struct err *flow__coded_write_refuse(struct coded_write *w, const struct parcel *record,
                                                uint64_t epoch);
/* Under which epoch's placement it began. */
uint64_t flow__coded_write_epoch(const struct coded_write *w);
/* The number of the write. */
uint64_t flow__coded_write_id(const struct coded_write *w);
/* Ends it. Null is fine. */
void flow__coded_write_end(struct coded_write *w);
#define CODED_TARGET_MAX 96u
/* Where slices are sent by PUT. again: they take the place of those of the same write there, while this epoch is the newest; 0: they do not. */
struct str flow__coded_slices_target(const struct bucket *b, uint64_t again, char buf[static CODED_TARGET_MAX]);

/* ---- commit.c ---- */

/* flow_protocol.commit. Errors of store_put_commit(), and of flow_own(). */
MUST_CHECK struct err *flow__coded_commit(struct node *n, const struct bucket *b, struct str name, struct flow_write *write);
/* A delete; cond may be null. Bare errors. */
MUST_CHECK struct err *flow__coded_delete(struct node *n, const struct bucket *b, struct str name,
                                          const struct obj_cond *cond);
/* Other custom pairs: the object is written anew, with its number. only: the stamp that its record must have, else
 * PRECONDITION; null: any. */
MUST_CHECK struct err *flow__coded_set_custom(struct node *n, const struct bucket *b, struct str name,
                                              const struct stamp *only, struct str custom, bool replace);

/* ---- srv.c: what this target has, for others ---- */

extern const struct rpc_route flow__coded_routes[];
struct coded_query {
        uint64_t bid;
        struct str from;   /* names from this one on */
        const char *owner; /* keys that this target owns; null: all */
};
/* A page of this target's slices. */
MUST_CHECK struct err *flow__coded_page(struct node *n, const struct coded_query *q, struct buf *ret);
/* Its rows of these names (one behind the other, as lstr). MALFORMED. */
MUST_CHECK struct err *flow__coded_rows_of(struct node *n, uint64_t bid, struct str names, struct buf *ret);

/* ---- shelf.c: what all targets keep of a bucket, side by side ---- */

#define CODED_ROWS (4 * CODED_MAX) /* of one key: more are left out */
struct coded_shelves;
/* Of all targets of s that are up (which lives longer); owner: only of keys that this target owns; null: of all. Seek first. */
MUST_CHECK struct err *flow__shelves_open(struct node *n, const struct snapshot *s, uint64_t bid, const char *owner,
                                          struct coded_shelves **ret);
/* Goes to the first name >= from. UNAVAILABLE: a target does not answer; here and below. */
MUST_CHECK struct err *flow__shelves_seek(struct coded_shelves *all, struct str from);
/* The next name, valid until the next call; STR_NONE: the end. */
struct str flow__shelves_peek(const struct coded_shelves *all);
/* All rows of this name (the caller's own text), their descriptions in the arena; then goes to the next name. */
MUST_CHECK struct err *flow__shelves_take(struct coded_shelves *all, struct str name, struct arena *a,
                                          struct coded_row rows[static CODED_ROWS], unsigned *ret_n);
/* Ends it. Null is fine. */
void flow__shelves_close(struct coded_shelves *all);

/* ---- trim.c: what is to go ---- */

/* Does it at these members now, and waits for all: durable for marks. */
MUST_CHECK struct err *flow__coded_trim_now(struct node *n, const struct cluster_member *const *at, unsigned count,
                                            const struct coded_trim *t);
/* Gathers it for a target, */
MUST_CHECK struct err *flow__coded_trim_gather(struct coded_lot *lot, const struct cluster_member *at, const struct coded_trim *t);
/* and has all that was gathered done now, as above. */
MUST_CHECK struct err *flow__coded_trims_send(struct coded_lot *lot, struct node *n);
/* Has it done soon, or not at all: what stays is harmless, and found by the next repair. */
void flow__coded_trim_later(struct node *n, const struct cluster_member *const *at, unsigned count,
                            const struct coded_trim *t);
/* Has a bad slice made anew soon (flow__coded_mend_slice), or when a scrub meets it. */
void flow__coded_mend_later(struct node *n, uint64_t bid, struct str name, uint64_t write, const char *target);
/* The thread that does both, in flow_work. */
MUST_CHECK struct err *flow__coded_trims_start(struct node *n);
/* Ends it; what waits is dropped. */
void flow__coded_trims_stop(struct node *n);

/* ---- read.c: an object out of its slices ---- */

struct ec_found;
/* Rows as ec/choose.h wants them. CORRUPT. */
MUST_CHECK struct err *flow__coded_found(const struct coded_row *rows, unsigned n, struct ec_found *list);
struct coded_object {
        struct parcel record;
        uint64_t coding; /* the id under which its slices lie */
        const struct coded_row *rows; /* all that were found */
        unsigned nrows;
        bool whole;             /* no other loss that the code allows for can change the verdict */
};
/* The truth about a key whose earlier owner is lost, out of what all targets have: record.absent, a tombstone, or a record whose content lies in slices.
 * Borrows from the answer. UNAVAILABLE: more targets do not answer, or lack disks, than the code allows for. */
MUST_CHECK struct err *flow__coded_find(const struct snapshot *s, const struct bucket *b, struct str name,
                                        const struct coded_answer *all, struct coded_object *ret);
/* Says who lacks disks, and what to do. */
MUST_CHECK struct err *flow__coded_doubtful(const struct bucket *b, const struct coded_doubt *d, bool here);
/* Consumes the object's bytes, which it gets by calling read(source, …) until that returns none. */
typedef struct err *coded_sink_fn(void *arg, source_fn *read, void *source);
/* Calls sink, and again with other slices whenever one cannot be read. CORRUPT: too few can. */
MUST_CHECK struct err *flow__coded_read(struct node *n, const struct coded_object *o, coded_sink_fn *sink, void *arg);
/* Installs it here, from any slices that are good. As flow__install(). */
MUST_CHECK struct err *flow__coded_install(struct node *n, const struct coded_object *o, uint64_t epoch, uint64_t confirmed,
                                           struct parcel_result *ret);

/* ---- repair.c ---- */

struct coded_repaired {
        uint64_t bytes; /* of slices that were sent */
        bool short_of;  /* targets are missing: not all slices have a place */
};
/* Sees to it that the slices of what lies here under this name are where they belong: missing ones are made; what is only in
 * slices, though this node owns it, is brought here. tidy: others go, too; the caller must not hold the key's claim then. */
MUST_CHECK struct err *flow__coded_repair(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                          bool tidy, struct coded_repaired *ret);
/* A slice that proved bad. */
struct coded_bad {
        const char *target;
        uint64_t write;
};
/* A tidy repair by the key's owner, which has that slice made anew. */
MUST_CHECK struct err *flow__coded_remake(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                          const struct coded_bad *bad);
#define CODED_TOGETHER ((uint64_t)512 << 10)
/* The same, tidy, for many keys in bytewise order, of objects no larger than that: in a few calls, with a few syncs. *ret: of all.
 * ret_left[i]: that key must be repaired alone, since somebody changes it, or for the reason that will be found then. */
MUST_CHECK struct err *flow__coded_repair_all(struct node *n, const struct bucket *b, const struct str *names, unsigned count,
                                              struct coded_repaired *ret, bool *ret_left);
/* How much is wrong with a key's slices, out of what was gathered: 0 nothing, 1 a slice is missing or superfluous, 2 worse. here: the
 * owner's record, or null. Pure. */
unsigned flow__coded_ills(const struct snapshot *s, const struct bucket *b, struct str name, const struct obj_meta *here,
                          const struct coded_row *rows, unsigned nrows);

/* ---- mend.c: what proves bad ---- */

/* Finds the object with this stamp in the slices; with a zero stamp, the newest one. The rows are in the arena. CORRUPT: too few are left. */
MUST_CHECK struct err *flow__coded_find_stamp(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                              struct stamp stamp, struct arena *a, struct coded_object *ret);

/* For store_set_mend(): has an object here made anew from its slices, or a slice by its owner. */
MUST_CHECK struct err *flow__coded_mend(void *node, const struct obj_key *key);
/* Has a slice made anew that a target keeps; this node owns the key. Errors of flow_own(). */
MUST_CHECK struct err *flow__coded_mend_slice(struct node *n, uint64_t bid, struct str name, uint64_t write, const char *target);

#endif

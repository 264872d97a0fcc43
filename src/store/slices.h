/* store/slices.h: slices of objects whose owners are other nodes (docs/design/erasure-coding.md).
 *
 * They lie beside the objects, under bucket ids of their own, so that no read, condition or scan of objects ever meets
 * one. Several generations of an object's slices may lie here at a time, each under {name, write}: `write` is a number
 * that the owner chose for it. A slice is an ordinary content: begin it with store_put_begin() under the key of
 * store_slice_key(), commit it with given attributes (the write's stamp) and what it says of itself in
 * store_slice_about(); read it with store_open_object(). The old erasure coding marked a delete by a tombstone under the number 0, which is
 * purged with all tombstones (store_purge).
 * Threads: workers. */
#ifndef ORLOP_STORE_SLICES_H
#define ORLOP_STORE_SLICES_H

#include "store/store.h"

#define SLICE_SEPARATOR '\001' /* ends the object's name in the key of a slice */
#define SLICE_NAME_MAX (1024u + 18u)

/* The key of a slice; its name lies in buf. write > 0. */
struct obj_key store_slice_key(uint64_t bid, struct str name, uint64_t write, char buf[static SLICE_NAME_MAX]);
/* The name and number out of such a key; false: it is none. */
bool store_slice_of(const struct obj_key *key, struct str *ret_name, uint64_t *ret_write);
/* Custom pairs that hold what a slice says of itself. */
void store_slice_about(struct str about, struct buf *custom);

/* What the slice with this record says of itself; empty if it says nothing. */
struct str store_slice_about_of(const struct obj_meta *m);

struct store_slice {
        struct str name; /* of the object */
        uint64_t write;
        struct stamp stamp;
        bool deleted;    /* the mark of a delete */
        uint64_t size;   /* bytes of the slice */
        struct str about;/* as given; empty for a mark */
};
struct slices;
/* Iterates a bucket's slices: names in bytewise order from `from` on (only: this one alone), within a name in any order. */
MUST_CHECK struct err *store_slices_open(struct store *s, uint64_t bid, struct str from, bool only, struct slices **ret);
/* The next one, valid until the next call. False at the end or on error. */
bool store_slices_next(struct slices *it, struct store_slice *ret);
/* Goes on at the slices of the first name >= this one; not after `only`. */
void store_slices_seek(struct slices *it, struct str name);
/* Ends it; returns the error that stopped it, if any. */
MUST_CHECK struct err *store_slices_close(struct slices *it);

/* Forgets all slices under an id, as store_bucket_drop(). */
MUST_CHECK struct err *store_slices_drop(struct store *s, uint64_t bid);

/* ---- disks that are gone with what they held ---- */

/* Not 0: mountpaths are gone that were not emptied before, and what they held of this node's own
 * keys was not made anew yet. Another number: others. Loops may call it. */
uint64_t store_losses(const struct store *s);
/* These losses took nothing from this node's own keys that is not here again; until a restart. */
void store_losses_whole(struct store *s, uint64_t losses);
#define STORE_PATH_MAX 512
/* Whether a mountpath could not be opened, or has failed, and was not given up; one of them. */
bool store_away(struct store *s, char ret_path[static STORE_PATH_MAX]);
/* Whether a mountpath has left service without being emptied. */
bool store_has_absent(struct store *s);
struct store_lack {
        uint64_t losses;  /* as store_losses(), until the slices that others had here are whole, too */
        bool may_return;  /* a disk that is away was not given up */
        int64_t since_ns; /* wall clock; not before the start of this process */
};
/* Kept over restarts. */
struct store_lack store_lacks(const struct store *s);
/* All that these losses took from the buckets above is here again, or does not exist. */
MUST_CHECK struct err *store_losses_mended(struct store *s, uint64_t losses);

#endif

/* store/records/record.h (inside store): how a record and a small content look as bytes. Format page: docs/format/record.md.
 * Pure; any thread.
 *
 * Each value ends in (or begins with) a CRC32C that covers its key too, so that a value that lies under a wrong key is
 * found; a small content carries the id that its record names, so that an old one is found. */
#ifndef ORLOP_STORE_RECORDS_RECORD_H
#define ORLOP_STORE_RECORDS_RECORD_H

#include "base/buf.h"
#include "store/content/content.h"
#include "store/object.h"

#define RECORD_KEY_MAX (8 + 1024 + 64) /* encoded key; names are at most 1,024 bytes, and older versions have a tail */
#define RECORD_CUSTOM_MAX (64u * 1024u) /* bytes of packed custom pairs */
#define RECORD_CHUNKS_MAX 10001u /* the parts of an upload, and in a slice their table */

enum record_where {
        RECORD_EMPTY,  /* no bytes: size 0, a tombstone, a moved marker, or data in slices */
        RECORD_SMALL,  /* the value of the same key in RECORDS_SMALL; carries id */
        RECORD_FILE,   /* content file `id` */
        RECORD_CHUNKS, /* content files `chunks`, in order */
};
/* Stands for obj_meta.deferred. No slices have this id, because its shape is 0. */
#define RECORD_DEFERRED UINT64_C(128)
struct record {
        bool tombstone; /* deleted; kept while an older copy may come back */
        bool moved;     /* handed to another node: where is EMPTY, whatever the size */
        bool copy;      /* a mirror's further copy; the object's own record lies on the mountpath that its name chooses */
        bool marker;    /* a delete marker among the versions of a name */
        bool has_id;    /* a version with an id: record_born() */
        uint64_t born;  /* hlc of the write that made the content, if the record was changed since; else 0 */
        struct stamp stamp;
        uint64_t epoch; /* of the placement under which it was last confirmed; 0: none */
        /* Replicated buckets: see struct obj_meta. */
        uint64_t revision_epoch;
        bool unconfirmed, backup;
        uint64_t layout; /* or RECORD_DEFERRED */
        uint64_t version, size;
        int64_t mtime_ns, atime_ns;
        enum cksum_type cksum_type;
        char cksum[CKSUM_HEX_MAX]; /* hex, "" for none */
        struct str custom;         /* packed pairs; borrowed */
        enum record_where where;
        struct content_id id;
        struct str chunks; /* packed, see record_chunk_next; borrowed */
        uint32_t nchunks;
        uint64_t max_chunk_size;
};

/* Whether a key's name is not empty and not too long; those of slices are a little longer. */
static inline bool record_name_fits(const struct obj_key *key)
{
        return key->name.n > 0 && object_name_of(key->name).n <= OBJECT_NAME_MAX + (key->bid & BID_SLICES ? 32u : 0u);
}
/* Key bytes {bid big-endian, name} into out (RECORD_KEY_MAX bytes); INVALID_NAME. */
MUST_CHECK struct err *record_key(const struct obj_key *key, char *out, struct str *ret);
/* The same without checks, for prefixes and bounds: any name that fits (longer ones are cut). */
struct str record_key_bound(uint64_t bid, struct str name, char *out);
/* Splits key bytes; the name is borrowed. ERR_CORRUPT. */
MUST_CHECK struct err *record_key_parse(struct str k, struct obj_key *ret);

/* Appends the encoded record. `k` is the encoded key. */
void record_encode(struct str k, const struct record *r, struct buf *b);
/* Decodes and checks; strings are borrowed from v. ERR_CORRUPT, ERR_FORMAT (written by a later version). */
MUST_CHECK struct err *record_decode(struct str k, struct str v, struct record *ret);
/* As record_decode, but only flags, born, stamp, epoch, version, size, times, where; the rest is zero. For scans. */
MUST_CHECK struct err *record_decode_brief(struct str k, struct str v, struct record *ret);

struct record_chunk {
        struct content_id id;
        uint64_t size;
};
/* Appends one packed chunk. */
void record_chunk_add(struct buf *chunks, const struct record_chunk *c);
/* Cuts the next chunk off *chunks. False at the end. */
bool record_chunk_next(struct str *chunks, struct record_chunk *ret);

/* Whether one of its chunks is a guest on another disk. Not for a brief record. */
bool record_is_spread(const struct record *r);

#define RECORD_SMALL_HEAD 21 /* bytes before the data of a small content */
/* Writes the head of a small content: format, id, checksum over key, id and data. */
void record_small_head(struct str k, struct content_id id, struct str data, char out[static RECORD_SMALL_HEAD]);
/* Checks a small content against its key; *ret_id is what it carries, *ret_data borrowed. ERR_CORRUPT. */
MUST_CHECK struct err *record_small_decode(struct str k, struct str v, struct content_id *ret_id, struct str *ret_data);

/* What a content file says of itself: {kind byte, …}. Kind 1: bid, name, encoded record. Further kinds belong to
 * uploads (store/upload/upload.c). */
enum record_self_kind { RECORD_SELF_OBJECT = 1, RECORD_SELF_CHUNK = 2, RECORD_SELF_APPEND = 3 };
#define RECORD_SELF_MAX (8u * 1024u)
/* Appends the self-description of an object's only content; custom pairs are left out when it would pass
 * RECORD_SELF_MAX. */
void record_self_encode(const struct obj_key *key, const struct record *r, struct buf *b);
/* Decodes kind 1; borrowed from self. ERR_CORRUPT; INVALID for another kind. */
MUST_CHECK struct err *record_self_decode(struct str self, struct obj_key *ret_key, struct record *ret);
/* Whether packed pairs are well-formed. */
bool record_custom_check(struct str custom);

static inline bool content_id_eq(struct content_id a, struct content_id b)
{
        return a.hi == b.hi && a.lo == b.lo;
}
/* A placeholder (store/lost.h) names a file that never exists. */
#define RECORD_PLACEHOLDER_ID ((struct content_id){ .hi = UINT64_MAX, .lo = UINT64_MAX })
static inline bool record_is_placeholder(const struct record *r)
{
        return r->where == RECORD_FILE && content_id_eq(r->id, RECORD_PLACEHOLDER_ID);
}
/* The largest timestamp below that of the version for which a placeholder stands. */
static inline struct stamp record_placeholder_stamp(struct stamp version)
{
        return (struct stamp){ version.hlc - (version.node == 0), version.node - 1 };
}
/* Whether the record has this timestamp, or is the placeholder of the version with this timestamp. */
static inline bool record_stands_for(const struct record *r, struct stamp stamp)
{
        return stamp_cmp(r->stamp, stamp) == 0 ||
               (record_is_placeholder(r) && stamp_cmp(r->stamp, record_placeholder_stamp(stamp)) == 0);
}
/* The file that a record names first, or what its small content carries. */
static inline struct content_id record_first_id(const struct record *r)
{
        struct record_chunk first = { r->id, 0 };
        struct str chunks = r->chunks;
        if (r->where == RECORD_CHUNKS)
                (void)record_chunk_next(&chunks, &first);
        return first.id;
}
/* Whether it is a version: an object or a delete marker. */
static inline bool record_kept(const struct record *r)
{
        return !r->tombstone && !r->moved;
}
/* Whether it stands for an object. */
static inline bool record_alive(const struct record *r)
{
        return record_kept(r) && !r->marker;
}
/* Has a record name the content that another one names. */
static inline void record_take_content(struct record *r, const struct record *from)
{
        r->where = from->where;
        r->layout = from->layout;
        r->id = from->id;
        r->chunks = from->chunks;
        r->nchunks = from->nchunks;
        r->max_chunk_size = from->max_chunk_size;
}
/* When its content was written. */
static inline uint64_t record_born(const struct record *r)
{
        return r->born ? r->born : r->stamp.hlc;
}
/* The revision that a head carries. */
static inline struct revision record_revision(const struct record *r)
{
        return (struct revision){ r->revision_epoch, r->stamp };
}
/* Whether a head belongs to an older state of a replicated name than `other`. Its older versions are
 * then void too. */
static inline bool record_is_outdated(const struct record *head, const struct record *other)
{
        return other->revision_epoch != 0 && stamp_cmp(head->stamp, other->stamp) != 0 &&
               revision_cmp(record_revision(head), record_revision(other)) < 0;
}
/* Order of two records of a key: the higher revision if both have one, else the larger stamp; of equal ones a moved marker counts less than what it speaks of. */
static inline int record_cmp(const struct record *a, const struct record *b)
{
        int order = a->revision_epoch && b->revision_epoch ? revision_cmp(record_revision(a), record_revision(b))
                                                           : stamp_cmp(a->stamp, b->stamp);
        return order || a->moved == b->moved ? order : a->moved ? -1 : 1;
}

#endif

/* store/object.h: plain values that describe an object on this node: its key, its metadata, its conditions. */
#ifndef ORLOP_STORE_OBJECT_H
#define ORLOP_STORE_OBJECT_H

#include "base/hash.h"
#include "base/str.h"
#include "meta/upload_key.h"
#include "meta/version.h"

struct obj_key {
        uint64_t bid;    /* bucket id */
        struct str name; /* bytes; borrowed; of an older version: object_version_key() */
};
/* Set in the bucket id under which slices of other nodes' objects lie (store/slices.h): never in that of a bucket. */
#define BID_SLICES (UINT64_C(1) << 62)
/* Also set in the bucket id of slices that belong to a layout (obj_meta.layout). */
#define BID_LAYOUTS (UINT64_C(1) << 60)
/* Digest that chooses mountpath, cache shard and lock: XXH64(name, seed bid); one for all versions of a name. */
static inline uint64_t obj_key_digest(const struct obj_key *k)
{
        struct str name = object_name_of(k->name);
        uint64_t given;
        if (upload_key_number(name, UPLOAD_KEY_DISK_AT, &given))
                return given;
        if (k->bid & BID_LAYOUTS) /* a slice is on the disk of its object, whatever the layout in its key */
                return hash_xxh64(name.p, name.n - MIN(name.n, (size_t)OBJECT_VERSION_TAIL), k->bid & ~(BID_SLICES | BID_LAYOUTS));
        return hash_xxh64(name.p, name.n, k->bid);
}

/* Total order of writes (hybrid logical clock, node). Larger wins everywhere. */
struct stamp {
        uint64_t hlc; /* ns of wall clock, never repeated nor going back on a node; low bits count */
        uint32_t node;
};
/* Which of two is older: < 0, 0, > 0. */
static inline int stamp_cmp(struct stamp a, struct stamp b)
{
        if (a.hlc != b.hlc)
                return a.hlc < b.hlc ? -1 : 1;
        return a.node == b.node ? 0 : a.node < b.node ? -1 : 1;
}

/* Orders the states of a name in a replicated bucket: first the epoch, then the stamp. */
struct revision {
        uint64_t epoch;     /* 0: written while the bucket was not replicated */
        struct stamp stamp; /* hlc 0: there is no record */
};
#define REVISION_NONE ((struct revision){ 0, { 0, 0 } })
/* Which of two is older: < 0, 0, > 0. A write without an epoch is ordered by its stamp, so that it
 * outranks what other targets kept from a time when the bucket was replicated. */
static inline int revision_cmp(struct revision a, struct revision b)
{
        if ((a.epoch == 0 || b.epoch == 0) && stamp_cmp(a.stamp, b.stamp) != 0)
                return stamp_cmp(a.stamp, b.stamp);
        return a.epoch != b.epoch ? (a.epoch < b.epoch ? -1 : 1) : stamp_cmp(a.stamp, b.stamp);
}

struct obj_meta {
        struct stamp stamp;
        uint64_t version;       /* what clients see; 0: none (versioning off) */
        uint64_t size;          /* bytes */
        int64_t mtime_ns;       /* wall clock of the commit */
        int64_t atime_ns;       /* last read or write; kept lazily */
        enum cksum_type cksum_type;
        struct str cksum;       /* hex; empty for none */
        struct str custom; /* packed pairs: repeated {LEB128-length key, LEB128-length value}; see store_custom_next */
        uint32_t chunks;        /* 0: one content; else number of chunks */
        uint64_t max_chunk_size;/* bytes, when chunked */
        unsigned mountpath;     /* index, for location texts (store_mountpath_info) */
        unsigned copies;        /* on different mountpaths, this one counted */
        uint64_t places;        /* store_head: their mountpaths, for store_copy_disks(); else 0 */
        uint64_t epoch;         /* of the placement under which this node last confirmed the record; 0: none */
        bool tombstone;         /* deleted with this stamp: only store_record_head and scans of all tell of it */
        bool moved;             /* handed to another node: no content here; may be a tombstone besides */
        bool marker;            /* a delete marker: no object, but a version of it */
        bool has_id;            /* a version with an id; else the one that is called "null" */
        bool plaintext;         /* never stored: size and checksum are those of an encrypted object's plaintext */
        uint64_t born;          /* hlc of the write that made the content, which a change of the pairs leaves; never 0 */
        /* Replicated buckets (store/names.h): */
        uint64_t revision_epoch;
        bool unconfirmed;       /* other holders may lack this revision, so no client may see it yet */
        bool backup;            /* stored for another owner, and not counted by store_held() */
        bool deferred;          /* the data has not been copied to this target yet */
        uint64_t layout;        /* not 0: the data is not here, but in the slices with this id (flow/layout) */
};
/* The revision of a name, given its head. A moved marker has none. */
static inline struct revision obj_revision(const struct obj_meta *m)
{
        return m->moved ? REVISION_NONE : (struct revision){ m->revision_epoch, m->stamp };
}
/* The id of a version as meta/version.h has it. */
static inline uint64_t obj_version_id(const struct obj_meta *m)
{
        return m->has_id ? m->born : 0;
}
/* Pairs whose key begins so describe this content alone: a write that merges pairs does not take them over from the content before, and a
 * replacement of the pairs keeps those that it does not name. The native API neither shows nor takes them. */
#define CUSTOM_CONTENT "s3:"
static inline bool store_custom_is_content(struct str key)
{
        return key.n >= sizeof(CUSTOM_CONTENT) - 1 && memcmp(key.p, CUSTOM_CONTENT, sizeof(CUSTOM_CONTENT) - 1) == 0;
}
/* Whether a key of these pairs says what the place was like that the content came from ("source": a cloud, another cluster, the web): its entity tag,
 * version and so on. A new content has none of that. */
bool store_custom_is_origin(struct str custom, struct str key);
/* Its content is encrypted, and this pair has what opens it (flow/crypt/data_key.h): nobody else may take its bytes for the object's. */
#define CUSTOM_SEALED CUSTOM_CONTENT "sse"
/* Cuts the next pair off *custom. False at the end. */
bool store_custom_next(struct str *custom, struct str *ret_key, struct str *ret_value);
/* The value of a key, or STR_NONE. */
struct str store_custom_get(struct str custom, struct str key);
/* Merges packed pairs: those of `add` win; a pair with an empty value removes the key. Sorted by key. Appended to b. */
void store_custom_merge(struct str old, struct str add, struct buf *b);

/* What must hold for a write or delete to happen; decided at the commit point, atomically. */
struct obj_cond {
        enum { COND_NONE, COND_ABSENT, COND_PRESENT, COND_STAMP, COND_CKSUM, COND_NOT_CKSUM } kind;
        struct stamp stamp; /* COND_STAMP: the current record carries exactly this */
        struct str cksum;   /* COND_CKSUM, COND_NOT_CKSUM */
        uint64_t since;     /* not 0, with any kind: the name was neither written nor deleted after this hlc */
};

/* What a write records besides the bytes. */
struct put_attrs {
        enum cksum_type cksum_type;
        struct str cksum;     /* hex of the whole content, computed by the caller */
        struct str custom;    /* packed pairs */
        enum { CUSTOM_REPLACE, CUSTOM_MERGE } custom_mode; /* MERGE: into the pairs of the object's old record */
        bool versioned;       /* number = old + 1; else 0 */
        enum versions keep;   /* what becomes of the version that is current now */
        bool marker;          /* a delete marker: no content, no pairs */
        bool fast;            /* bucket's durability class: answer before it is on stable storage */
        /* Without S3 versions, data with the old record's checksum and size is stored, but keeps that record's version
         * number and metadata, as AIStore's clients expect (result.same). */
        bool same_keeps_version;
        struct obj_cond cond; /* ERR_PRECONDITION when it does not hold */
        int64_t atime_ns;     /* 0: now */
        uint64_t layout;      /* not 0: the data is stored as these slices, and the bytes here are dropped */
        bool rewrites;        /* with COND_STAMP: that version gets these bytes and pairs, and keeps its id, number and times */
        /* A copy that another node sent, whose bytes the caller has verified. What follows is recorded as it is, custom
         * pairs are replaced, same_keeps_version is ignored. Installed only if the stamp is larger than that of the record
         * here, tombstones and moved markers too, or equal to that of a moved marker: the object came back. An equal
         * stamp of an object leaves all as it is but the epoch, which may grow (result.noop). */
        bool given;
        bool again;           /* given: in place of an object with an equal stamp, too: its content is bad */
        struct stamp stamp;
        uint64_t version, epoch;
        int64_t mtime_ns;
        bool has_id;
        uint64_t born; /* not 0 without `given`: a new write that takes this, has_id, mtime_ns and version (decide_dated) */
};
struct put_result {
        struct stamp stamp;
        uint64_t version, old_version;
        int64_t mtime_ns, atime_ns;
        bool noop, replaced;
        bool superseded; /* given: the record here is newer and stays; the members above are its */
        bool same;       /* see same_keeps_version */
};

#endif

/* flow/flow.h: whole object operations on this node, for the fronts (api) and for jobs alike.
 *
 * A `struct node` is what they all work on: identity and state (cluster), disks (store), counters. It is made by the daemon and lives as long as the process.
 * Threads: workers; calls may wait for disks. Errors are the store's, plus BAD_CHECKSUM, INVALID, PROMOTE_SOURCE; object errors carry the wire's text
 * (`ais://bucket/object does not exist`) since clients parse it. */
#ifndef ORLOP_FLOW_FLOW_H
#define ORLOP_FLOW_FLOW_H

#include "backend/backend.h"
#include "cluster/control.h"
#include "flow/own/reader.h"
#include "flow/stats.h"
#include "meta/bucket.h"
#include "net/budget.h"
#include "store/store.h"

struct flow_work;
struct flow_writer;
struct pool;
struct etls;
struct host_cache;
struct master_keys;
struct data_key;
struct s3_sealer;
struct node {
        struct cluster *cluster;
        struct store *store;    /* null: this process is no target; operations on objects are NOT_OWNER then */
        struct host_cache *host; /* host/cache.h: for data that other nodes store */
        const char *scratch_dir; /* for temporary files of a node without a store; null: none */
        struct backends *backends; /* clouds; null: none */
        struct pool *pool;      /* for objects on their way here from clouds; null: whoever asks for one does all himself */
        struct flow_stats stats;
        struct flow_received received;
        int64_t day_ns;         /* length of a day for lifecycle rules; 0: 24 h */
        const char *download_from; /* networks beyond the public internet that downloads may come from (os/egress.h); null: none */
        struct etls *etl;       /* etl/etl.h; never null in a daemon */
        struct master_keys *master_keys; /* flow/crypt/master_keys.h; null: none */
        _Atomic bool settling;  /* it has come to a cluster at work, and objects are still on their way */
        struct http_budget memory; /* of all requests; the API sets its limit */
        struct flow_work *work; /* flow/own/owner.h; null until flow_start(): fine for a cluster of one */
};

/* Where an object may be opened. At the last three, NOT_OWNER means: send the request to the owner. */
enum flow_place {
        FLOW_AT_OWNER,
        FLOW_AT_HOLDER, /* also at another holder, if that can answer alone (read/alone.h) */
        FLOW_ALONE,     /* only in that way, also at the owner */
        FLOW_NEARBY, /* at another node, if that saves a transfer: it has a copy, reads the slices, or caches it */
        FLOW_HOT, /* at another node in any case, which caches what it does not store */
};

struct flow_fetch_options;
struct flow_open_options {
        enum flow_place place;
        bool stored;   /* the bytes as they are stored, also if they are encrypted (CUSTOM_SEALED) */
        bool anywhere; /* also at a node that is not the owner */
        bool download; /* for a client: slices that are read often go through the memory cache */
        /* With FLOW_NEARBY or FLOW_HOT: the version that a holder has just named. No arena is needed then. */
        const struct obj_meta *current;
        uint64_t current_data_id; /* see flow_data_id() */
        /* In a cloud bucket: */
        bool range_only; /* a partial read caches nothing, unless checksum.validate_cold_get requires the whole object */
        bool latest;    /* the cloud's current object, even if the bucket disables cold reads */
        bool cached;    /* NOT_FOUND unless it is cached */
        bool unaliased; /* the name is a stored one (own/alias.h); FLOW_HOT then adds to `anywhere` */
        /* If set, a large object is read while it arrives, and has the cloud's checksum. Its last bytes come after the
         * copy is verified. With `partial`, flow_object_select() must precede the first read. */
        const struct flow_fetch_options *arriving;
};
#define FLOW_OPEN(...) (&(const struct flow_open_options){ __VA_ARGS__ })
/* Opens an object from the best source: a local copy, a cache, another holder, its slices or its cloud.
 * With null options, it opens the plaintext at the owner. Errors: NOT_FOUND with the AIStore API's
 * text; those of flow_object_decrypt(); NOT_OWNER and UNAVAILABLE, here and below, as in flow/own/owner.h. */
MUST_CHECK struct err *flow_open(struct node *n, const struct bucket *b, struct str name, const struct flow_open_options *o,
                                 struct arena *a, struct flow_object *ret);
/* Makes an object that was opened as it is stored yield its plaintext. After an error the object is as it was.
 * FORBIDDEN: it requires the client's key (SSE-C). CORRUPT: this node lacks the master key. */
MUST_CHECK struct err *flow_object_decrypt(struct node *n, const struct bucket *b, struct str name, struct flow_object *o);
/* The ciphertext that `o` decrypts, or `o` itself. */
const struct flow_object *flow_object_stored(const struct flow_object *o);
static inline bool flow_object_decrypts(const struct flow_object *o)
{
        return flow_object_stored(o) != o;
}
/* Metadata of what lies here; strings in the arena. */
MUST_CHECK struct err *flow_head_present(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret);
/* The same, or what the cloud says; then `copies` is 0. */
MUST_CHECK struct err *flow_head(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret);
/* The same, also at another holder if that can answer alone (read/alone.h). */
MUST_CHECK struct err *flow_head_at_holder(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret);

struct flow_put_options {
        int64_t size;                 /* announced bytes, or -1 */
        bool verify;                  /* the client sent a checksum: */
        enum cksum_type verify_type;
        struct str verify_value;      /* hex, lower or upper case */
        struct str custom;            /* packed pairs */
        bool has_custom;
        bool skip_vc;                 /* do not compare with the old content */
        bool custom_replace;          /* else merged into the old set (wire rule) */
        struct obj_cond cond;
        bool moves;                   /* the object has another name here, which goes: no quota is touched */
        bool rewrites;                /* other bytes for the version that `cond` names, which stays the same for clients */
        bool parts_suffice;           /* of an upload: its parts have checksums, and are not read to make one of the whole */
        bool streams;                 /* `size` is exact, and the bytes may go to their targets as they arrive (write/writer.h) */
        bool anywhere;                /* with `streams`: such a write may also begin at a node that is not the owner */
        bool in_memory;               /* `size` is exact, and the bytes wait in memory, which the caller has reserved (object/put_page.h) */
        /* Encrypts the bytes (flow/crypt/data_key.h). Without a key the bucket's default encryption applies, unless `custom`
         * has CUSTOM_SEALED at the begin: then the bytes are ciphertext already. Borrowed until the begin returns. */
        const struct data_key *key;
};
/* What a write has stored, on this node or another. */
struct flow_written {
        uint64_t size;
        struct stamp stamp;
};
struct flow_put;
/* Begins a write. NO_SPACE. */
MUST_CHECK struct err *flow_put_begin(struct node *n, const struct bucket *b, struct str name, const struct flow_put_options *o, struct flow_put **ret);
/* Adds bytes; on error abort. */
MUST_CHECK struct err *flow_put_write(struct flow_put *p, const void *data, size_t len);
/* Replaces the custom pairs given at the begin (packed, copied): for what is known only when all bytes have passed. */
MUST_CHECK struct err *flow_put_set_custom(struct flow_put *p, struct str custom);
/* Checks the checksum (BAD_CHECKSUM), commits. Ends the put whatever the outcome. *ret_meta (strings in the arena) is what was stored;
 * *ret_noop: the data was the same, so the version stayed. */
MUST_CHECK struct err *flow_put_commit(struct flow_put *p, struct arena *a, struct obj_meta *ret_meta, bool *ret_noop);
/* Drops it. Null is fine. */
void flow_put_abort(struct flow_put *p);
/* Fills the attributes that a bucket's properties decide (checksum type, versioning, durability). */
void flow_put_attrs(const struct bucket *b, struct put_attrs *ret);

/* Removes; where the bucket keeps versions, by a delete marker. NOT_FOUND (`ais://b/o doesn't exist`). */
MUST_CHECK struct err *flow_delete(struct node *n, const struct bucket *b, struct str name);
/* The same on a condition: PRECONDITION. */
MUST_CHECK struct err *flow_delete_if(struct node *n, const struct bucket *b, struct str name, const struct obj_cond *cond);
/* As flow_delete, for who makes room: only if the object still carries this stamp. PRECONDITION. */
MUST_CHECK struct err *flow_evict(struct node *n, const struct bucket *b, struct str name, struct stamp stamp);
/* Changes custom metadata (packed pairs; replace false: merged, an empty value removes). NOT_FOUND. */
MUST_CHECK struct err *flow_set_custom(struct node *n, const struct bucket *b, struct str name, struct str custom, bool replace);
/* Another name within the bucket; an object of that name is replaced. When another target owns the new name, the object is copied there and the old one
 * removed if it is still the same: in between both can be seen. NOT_FOUND. */
MUST_CHECK struct err *flow_rename(struct node *n, const struct bucket *b, struct str from, struct str to);
/* As flow_head wherever the object lives: asks its owner. For jobs. */
MUST_CHECK struct err *flow_head_anywhere(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret);

/* ---- appends and multipart uploads ----
 *
 * In a replicated bucket they are replicated too, and requests belong at the object's owner. Elsewhere the handle or
 * the id names the one target that stores them, whoever owns the object by now. */

/* A part or a piece that is being written. */
struct flow_part {
        struct put *put;            /* with a writer, it is the writer's and may be null */
        struct flow_writer *writer; /* null: the upload is not replicated */
        struct s3_sealer *sealer;   /* null: the upload is not encrypted, and `put` may be read back */
        struct {
                struct node *node;
                uint64_t bid;
        } counted; /* the bucket whose quotas apply; all zero: none */
        char name[112]; /* with a writer: of the object that stores the part */
};

#define FLOW_HANDLE_MAX 80
struct flow_append {
        struct flow_part piece;       /* inside */
        uint64_t size;                /* inside */
        bool fast;
        char handle[FLOW_HANDLE_MAX]; /* for the next piece, and for the flush */
};
/* The target where requests with this handle belong. Null: the handle is empty (the owner) or no node of the cluster has that id; INVALID. */
MUST_CHECK struct err *flow_append_target(const struct snapshot *s, const struct bucket *b, struct str name, struct str handle,
                                          const struct cluster_node **ret);
/* Begins one piece; an empty handle starts a new append with a copy of the object's content, if there is one. NOT_OWNER: not this target's. BUSY. */
MUST_CHECK struct err *flow_append_begin(struct node *n, const struct bucket *b, struct str name, struct str handle, struct flow_append *ret);
/* Adds bytes; on error flow_append_abort(). */
MUST_CHECK struct err *flow_append_write(struct flow_append *a, const void *data, size_t len);
/* Keeps the piece. Ends it whatever the outcome. */
MUST_CHECK struct err *flow_append_end(struct flow_append *a);
/* Drops the piece. */
void flow_append_abort(struct flow_append *a);
/* Makes what was appended the object, here or at its owner. expect: hex, empty for none; BAD_CHECKSUM.
 * PRECONDITION: the object's data has changed since the append began, and the append is discarded. */
MUST_CHECK struct err *flow_append_flush(struct node *n, const struct bucket *b, struct str name, struct str handle, enum cksum_type expect_type,
                                         struct str expect);

#define FLOW_UPLOAD_ID_MAX 32
/* The target where requests with this upload id belong. Null: no node of the cluster. */
const struct cluster_node *flow_upload_target(const struct snapshot *s, const struct bucket *b, struct str name, struct str id);
/* Why flow_upload_target() gave null. UNAVAILABLE: the target is down, so the upload may exist. Else UPLOAD_NOT_FOUND. */
MUST_CHECK struct err *flow_upload_missing(const struct snapshot *s, struct str id);
/* Starts one; custom: packed pairs for the object. Without CUSTOM_SEALED among them the bucket's default encryption applies. NOT_OWNER. */
MUST_CHECK struct err *flow_upload_create(struct node *n, const struct bucket *b, struct str name, struct str custom, char ret_id[static FLOW_UPLOAD_ID_MAX]);
/* Begins writing a part. size_hint is exact, or -1. key: the upload's, if the caller has opened it; else null. UPLOAD_NOT_FOUND, NOT_OWNER: the parts are another target's. */
MUST_CHECK struct err *flow_upload_part_begin(struct node *n, const struct bucket *b, struct str name, struct str id, unsigned part, int64_t size_hint,
                                              const struct data_key *key, struct flow_part *ret);
/* The same, also at a node that is not the owner if the part can be streamed (write/writer.h). The caller has just read
 * the upload with flow_upload_custom(), and `key` is not null. */
MUST_CHECK struct err *flow_upload_part_begin_anywhere(struct node *n, const struct bucket *b, struct str name, struct str id, unsigned part,
                                                       int64_t size, const struct data_key *key, struct flow_part *ret);
/* A sink_fn over a struct flow_part; on error abort. */
struct err *flow_part_write(void *part, const void *data, size_t len);
/* After the checksum of a part, this may introduce its CRC32C, from which that of a large object is then computed. */
#define FLOW_PART_CRC " crc "
/* Stores the part with the checksum of its plaintext, which may be empty. Ends it whatever the outcome. */
MUST_CHECK struct err *flow_part_commit(struct flow_part *p, enum cksum_type type, struct str cksum);
/* Drops it. */
void flow_part_abort(struct flow_part *p);
/* Parts so far, ascending, with the sizes of their plaintext; in the arena. */
MUST_CHECK struct err *flow_upload_parts(struct node *n, const struct bucket *b, struct str name, struct str id, struct arena *a, struct upload_part **ret,
                                         unsigned *ret_n);
/* Whether new uploads to this bucket are replicated. */
bool flow_uploads_are_replicated(const struct snapshot *s, const struct bucket *b);
/* The packed pairs that it was started with; in the arena. Any target can read those of a replicated upload. */
MUST_CHECK struct err *flow_upload_custom(struct node *n, const struct bucket *b, struct str name, struct str id, struct arena *a, struct str *ret);
/* Makes the listed parts (ascending) the object, here or at its owner. Of o (may be null) custom, merged into the pairs of the upload, cond and parts_suffice count.
 * On error the upload stays. *ret_stamp (may be null): of the object. */
MUST_CHECK struct err *flow_upload_complete(struct node *n, const struct bucket *b, struct str name, struct str id, const unsigned *parts, unsigned nparts,
                                            const struct flow_put_options *o, struct stamp *ret_stamp);
/* Drops it. UPLOAD_NOT_FOUND, NOT_OWNER. */
MUST_CHECK struct err *flow_upload_abort(struct node *n, const struct bucket *b, struct str name, struct str id);

/* Copies one object, also between buckets, to whoever owns the new name; custom metadata goes along, the checksum is computed in the destination's type. *ret_bytes may be null. */
MUST_CHECK struct err *flow_copy(struct node *n, const struct bucket *from, struct str from_name, const struct bucket *to, struct str to_name,
                                 uint64_t *ret_bytes);

#define FLOW_LISTING_TARGETS_MIN 16u /* with fewer, a call to each one costs little, and `listing` below has no effect */
/* What one listing asks for. */
struct flow_list_options {
        struct str prefix, start_after;
        size_t page_size;    /* > 0 */
        bool no_recursion;   /* one level: deeper names are folded into directory entries "dir/" */
        bool no_dirs;        /* with no_recursion: directory entries are left out */
        bool present;        /* of a bucket that lives in a cloud: only what lies here, */
        bool diff;           /* compared with what the cloud has */
        bool full;           /* all of meta, and the last read as it is known now; else size, version, times only */
        bool version_ids;    /* a cloud reports version IDs even if that takes further requests */
        bool versions;       /* delete markers too, and older versions, each behind its successor: their names are keys (meta/version.h) */
        bool local;          /* only what this process stores, whoever owns it; else the whole bucket: all targets */
        const char *target;  /* only what lies on this target; null: on any. Not with local */
        /* Not 0: a random number that all pages of one listing share. Then a page may lack changes that came after the first
         * page was requested, and a large cluster needs far fewer calls (list/cursors.h). */
        uint64_t listing;
        bool continues;      /* with listing: this is not its first page */
        bool (*stop)(void *arg); /* asked after each entry: true ends the page. May be null */
};
/* What the cloud has in place of what lies here. */
enum flow_there { FLOW_THERE_SAME, FLOW_THERE_CHANGED, FLOW_THERE_GONE };
struct flow_list_entry {
        struct str name;
        enum flow_there there; /* with diff */
        bool dir;
        const struct obj_meta *meta; /* null for directories; its mountpath is an index at its own target */
        const char *target;          /* id of the node that has it; null for directories, and for what lies in a cloud alone */
        struct str mountpath, disk;  /* there; with full */
};
/* Visits entries in bytewise order of names until the page is full or stopped; *ret_more tells that (wire: a token even
 * if nothing follows), *ret_last its last name (arena). Every object that was acknowledged before the call and not
 * deleted during it is visited exactly once, also while objects move between targets. UNAVAILABLE: a target that may
 * hold some of them is down or does not answer; CORRUPT, IO: records can not be read there. Entries may have been
 * visited before an error. */
MUST_CHECK struct err *flow_list(struct node *n, const struct bucket *b, const struct flow_list_options *o, void (*visit)(void *arg, const struct flow_list_entry *e),
                                 void *arg, struct arena *a, bool *ret_more, struct str *ret_last);

/* ---- buckets that live in a cloud: what the calls above do with them, without being asked ----
 *
 * Reads bring an object here, writes and deletes go to the cloud before they are answered, listings tell what the cloud has. */

/* How a large object is brought. All-zero is fine: chosen here. */
struct flow_fetch_options {
        uint64_t above;   /* from this size on it comes by ranges side by side, */
        uint64_t range;   /* of so many bytes, */
        unsigned workers; /* so many at a time */
        bool partial;     /* the reader wants a range: the bucket's extra.cold_range decides whether the object is cached */
        bool (*go_on)(void *arg, uint64_t bytes); /* told of bytes as they come; false: CANCELLED, unless others read them, too. May be null */
        void *arg;
};
/* INVALID: ranges of 32 KiB to 16 MiB can be had, and at most 64 side by side. */
MUST_CHECK struct err *flow_fetch_check(const struct flow_fetch_options *o);
/* Brings an object here, if it is not. o may be null. NOT_FOUND, NOT_OWNER; of the cloud: see backend/backend.h. */
MUST_CHECK struct err *flow_fetch(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *o);
/* Drops what lies here of it; the cloud keeps it. Nothing there is fine. NOT_OWNER. */
MUST_CHECK struct err *flow_drop_copy(struct node *n, const struct bucket *b, struct str name);
struct flow_cloud_change;
/* Frames a change of an object in its cloud that the caller has made there himself: what lies here is gone before, and nobody brings
 * it again meanwhile. At the key's owner; bucket and name are borrowed. NOT_OWNER, UNAVAILABLE. */
MUST_CHECK struct err *flow_cloud_change_begin(struct node *n, const struct bucket *b, struct str name, struct flow_cloud_change **ret);
/* e: how it went; taken. Returns it, or why the outcome is not certain. */
MUST_CHECK struct err *flow_cloud_change_end(struct flow_cloud_change *c, struct err *e);
/* As flow_head, by the cloud alone, whatever lies here; any target. */
MUST_CHECK struct err *flow_cloud_head(struct node *n, const struct bucket *b, struct str name, struct arena *a, struct obj_meta *ret);
/* What the cloud has in place of the object that lies here. NOT_FOUND: none does; NOT_OWNER. */
MUST_CHECK struct err *flow_compare(struct node *n, const struct bucket *b, struct str name, enum flow_there *ret);
/* Asks the cloud, if there is one, whether what lies here is still the object, and drops it if not. NOT_OWNER. */
MUST_CHECK struct err *flow_refresh(struct node *n, const struct bucket *b, struct str name);

struct flow_summary {
        uint64_t objects, bytes, min_size, max_size;
        uint64_t cloud_objects, cloud_bytes; /* what the cloud has in which the bucket lives (flow_cloud_summary) */
};
/* Counts a bucket (below a prefix). go_on may be null; false from it: CANCELLED. */
MUST_CHECK struct err *flow_summary(struct node *n, const struct bucket *b, struct str prefix, bool (*go_on)(void *arg, const struct flow_summary *so_far), void *arg,
                                    struct flow_summary *ret);
/* The same for the whole bucket, on all targets, by listing it. With `owned_in`, only the names count that this target owns
 * in that snapshot. Errors as flow_list(). */
MUST_CHECK struct err *flow_summary_by_list(struct node *n, const struct bucket *b, struct str prefix, const struct snapshot *owned_in,
                                            bool (*go_on)(void *arg, const struct flow_summary *so_far), void *arg,
                                            struct flow_summary *ret);
/* Adds to *sum what the cloud has of a bucket that lives in one. go_on as above. */
MUST_CHECK struct err *flow_cloud_summary(struct node *n, const struct bucket *b, struct str prefix, bool (*go_on)(void *arg, const struct flow_summary *so_far), void *arg,
                                          struct flow_summary *sum);

#endif

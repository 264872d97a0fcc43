/* flow/shard/shard.h: objects that are archives ("shards"), and their members.
 *
 * The index of a shard (archive/index.h) is made when it is first asked for, and belongs to exactly the content that it was made from, by its stamp. It is kept in
 * memory (least recently used go first; at most 1/16 of the memory) and in the store of the node where the shard lies, as an object of a bucket that only this
 * folder knows; it may be lost at any time.
 * Threads: workers; calls wait for disks, and for another worker that makes the same index. */
#ifndef ORLOP_FLOW_SHARD_SHARD_H
#define ORLOP_FLOW_SHARD_SHARD_H

#include "archive/index.h"
#include "flow/flow.h"
#include "store/read_ahead.h"

struct flow_shard {
        struct flow_object object;     /* may be taken (api__object_send does); then only `index` is of use */
        enum archive_format format;
        struct archive_source source;  /* reads the object; one thread at a time */
        bool unreadable;               /* of the source: a read has failed: the object's fault, not the archive's */
        struct archive_index *index;   /* a reference; null: too many members for one, read them in order */
        char *block;                   /* of the source: the last block that was read */
        uint64_t block_at;
        size_t block_n;
        uint64_t run_from, run_to;     /* of the source: what was last read in order */
        struct read_ahead ahead;
};
/* Opens an object that this node owns as an archive. mime: what the client says it is, or empty: then its name tells, or its first bytes. INVALID: no archive. Errors of
 * flow_open, and CORRUPT, TOO_LARGE, UNSUPPORTED of the archive. The strings of object.meta as there. */
MUST_CHECK struct err *flow_shard_open(struct node *n, const struct bucket *b, struct str name, struct str mime, struct arena *a, struct flow_shard **ret);
/* The same with the options of flow_open(). */
MUST_CHECK struct err *flow_shard_open_as(struct node *n, const struct bucket *b, struct str name, struct str mime, const struct flow_open_options *o,
                                          struct arena *a, struct flow_shard **ret);
/* As flow_shard_open, without an index: to read all of it in order. */
MUST_CHECK struct err *flow_shard_open_plain(struct node *n, const struct bucket *b, struct str name, struct str mime, struct arena *a, struct flow_shard **ret);
/* Ends it. Null is fine. */
void flow_shard_close(struct flow_shard *s);
/* What the last member of this name is; ret->plain: its bytes lie in the object as they are.
 * NOT_FOUND, and what archive_index_check says. Unpacks nothing where there is an index. */
MUST_CHECK struct err *flow_shard_find(struct flow_shard *s, struct str name, struct archive_member *ret);
/* Whether that member may be read past the page cache by this checksum (content_request_summed()). */
bool flow_shard_checksum(const struct flow_shard *s, struct str name, uint32_t *ret_crc32c);
/* Finds a member to read it: *io_reader becomes null when its bytes lie in the object as they are, else the caller's, and stands at it. Before it is null, or the reader of
 * the member that was read last, which is taken and goes on where that is less work. */
MUST_CHECK struct err *flow_shard_member(struct flow_shard *s, struct str name, struct archive_member *ret, struct archive_reader **io_reader);
/* The index of a shard wherever it lies; one reference is the caller's. TOO_LARGE: it has too many members for one. */
MUST_CHECK struct err *flow_shard_index_anywhere(struct node *n, const struct bucket *b, struct str name, struct archive_index **ret);

static inline void cleanup_flow_shard(struct flow_shard **s)
{
        flow_shard_close(*s);
}
#define AUTO_SHARD __attribute__((cleanup(cleanup_flow_shard)))

/* ---- writing ---- */

enum flow_shard_mode { FLOW_SHARD_CREATE, FLOW_SHARD_APPEND, FLOW_SHARD_APPEND_OR_CREATE };
struct flow_shard_write;
/* Begins a shard that this node owns, or goes on with the one that there is: members are added to flow_shard_writer(). Appends to one name take turns: this waits for
 * others, and others wait until the end, so no client is waited for in between. APPEND: NOT_FOUND if there is none. BUSY: its turn did not come in time. */
MUST_CHECK struct err *flow_shard_write_begin(struct node *n, const struct bucket *b, struct str name, enum archive_format f, enum flow_shard_mode mode,
                                              struct flow_shard_write **ret);
/* As FLOW_SHARD_APPEND_OR_CREATE, and records `token` (without spaces) in the shard. EXISTS: it is among the shard's last tokens,
 * so this append has been made before. Not for cloud buckets. */
MUST_CHECK struct err *flow_shard_append_once(struct node *n, const struct bucket *b, struct str name, enum archive_format f, struct str token,
                                              struct flow_shard_write **ret);
/* Where members go; the shard write's. */
struct archive_writer *flow_shard_writer(struct flow_shard_write *w);
/* Ends the archive and makes it the object. Ends the write whatever the outcome. PRECONDITION: the object to be continued was replaced meanwhile; nothing is changed, begin again.
 * Strings of *ret_meta in the arena. */
MUST_CHECK struct err *flow_shard_write_commit(struct flow_shard_write *w, struct arena *a, struct obj_meta *ret_meta);
/* Drops it. Null is fine. */
void flow_shard_write_abort(struct flow_shard_write *w);

/* ---- kept indexes, for jobs ---- */

enum flow_index_state { FLOW_INDEX_NONE, FLOW_INDEX_GOOD, FLOW_INDEX_STALE, FLOW_INDEX_DAMAGED };
/* What is kept on disk for this object, which this node owns: nothing, its index (*ret_members), one of an earlier content, or something that can not be read. */
MUST_CHECK struct err *flow_shard_kept(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *meta, enum flow_index_state *ret, uint32_t *ret_members);
/* Removes kept indexes whose shards are gone or have changed. go_on may be null; false from it: CANCELLED. */
MUST_CHECK struct err *flow_shard_sweep(struct node *n, bool (*go_on)(void *arg), void *arg, uint64_t *ret_removed);

#endif

/* store/cache.h (inside store): contents that readers share, found by key; bounded by memory and descriptors.
 *
 * When it is full, a content gets in only if it was asked for clearly more often than the one that would have to go. So
 * whoever reads everything once, or a set that is larger than the cache again and again, leaves the rest where it is.
 * A sixteenth of the memory is for what was read ahead and waits for its reader.
 *
 * Coherence: a commit thread calls cache_change_begin for a key before it writes the key's record and cache_change_end
 * after; between them nothing of that key is in the cache. A reader takes a ticket before it loads a record and hands
 * it over with the content: the content is cached only if no change of that key (or of one that shares its slot) began
 * or ended since. So what the cache holds is the newest committed record, and once a change was acknowledged nobody
 * gets an older one.
 *
 * Threads: any, loops too; a short lock per shard. */
#ifndef ORLOP_STORE_CACHE_H
#define ORLOP_STORE_CACHE_H

#include "os/guard.h"
#include "store/engine.h"

/* One content file of a content. */
struct content_slot {
        struct content_id id;
        uint64_t offset, size; /* within the object */
        uint64_t block;        /* the number of its first block in `verified` */
        _Atomic(struct content_file *) file; /* opened when first needed, under content.lock; closed with the content */
        struct content *content;
        struct file_guard guard; /* attached while the file is open */
};
/* One version of one object. Immutable but for what says otherwise. */
struct content {
        _Atomic unsigned refs;
        struct store *store;
        struct mountpath *mp;
        uint64_t digest;
        struct content *hash_next; /* under the shard's lock; a search reads it with the digest */
        struct obj_key key;
        struct obj_meta meta;
        struct record record;
        char *text;      /* key, custom pairs, chunks */
        char *mem;       /* the bytes, when small; else null */
        struct buf rendered;
        unsigned nslots;
        struct content_slot *slots;
        struct content_slot *current; /* content_is_streamed(): the one open slot beside the first; under lock */
        struct mutex lock; /* for opening files, and for changes of what is verified */
        struct content **spares; /* the same content of other mountpaths, by index, once one was needed; under lock */
        bool spread;             /* some of its files are on other disks than `mp` */
        bool is_spare;           /* it is one of those */
        bool may_mend;           /* read for others, with no lock held: what no copy has may be made anew */
        _Atomic bool continued;  /* other nodes have sent some of its bytes, so its readers wait for no further repair */
        bool may_pass;           /* its bucket is larger than memory: see content_passing() */
        bool unshared;           /* only its opener has it, until content_pass() has read it: see store_open_download() */
        uint64_t ticket;         /* with which an unshared content is then cached */
        bool watched_whole;      /* it counts in store.watched_bytes; under lock */
        uint64_t nblocks;
        _Atomic uint64_t *verified;       /* a bit per block */
        _Atomic uint64_t verified_blocks; /* how many are set */
        _Atomic int64_t unchanged_ns;     /* monotonic: until when content__changed() does not look again */
        _Atomic int64_t verified_ns;      /* monotonic: when the first of them was verified */
        _Atomic int64_t atime_ns;
        size_t cost;     /* bytes, for the cache */
        /* guarded by the shard's lock */
        struct list clock;
        bool cached;
        bool ahead;      /* it waits for its reader, who takes it out */
        bool was_cached; /* else nobody has noted when it was read */
        _Atomic bool hot; /* read since the hand passed */
        struct list close_link; /* background's */
        struct list reader, waiting; /* readers.c: where it is entered, and discards that wait for it */
        bool evictable, evicted; /* readers.c: it is a cached copy in files; they were discarded */
};

/* A range is passing when the page cache would only be a detour for it: it is not cached, its bucket
 * is larger than memory or it has not been read often (recent.h), and it fills more than half of its blocks.
 * Slices in a bucket larger than memory need not fill them. Returns the memory that
 * content_pass() takes, a multiple of FILE_ALIGN; 0: it is not passing, or too long for one read. */
size_t content_passing(const struct content *c, uint64_t offset, uint64_t length, bool copies);
/* Reads and verifies a passing range by one read of the disk. Returns its
 * first byte. Null: read it as any other, which tells what is wrong or finds another copy. */
char *content_pass(struct content *c, uint64_t offset, uint64_t length, struct read_buffer to);

/* bytes and files bound what it holds. */
MUST_CHECK struct err *cache_new(size_t bytes, unsigned files, struct cache **ret);
/* Another bound of its bytes; what is above it goes at once. Returns how much has gone in this way in all. One thread. */
uint64_t cache_resize(struct cache *c, size_t bytes);
/* Drops everything. Null is fine. */
void cache_free(struct cache *c);
/* A reference to the content of a key, or null. wait false: null too when the shard is busy. */
struct content *cache_get(struct cache *c, const struct obj_key *key, uint64_t digest, bool wait);
/* As cache_get for the commit thread: neither counted nor a reason to keep it. */
struct content *cache_peek(struct cache *c, const struct obj_key *key, uint64_t digest);
/* Whether the key was requested before the last cache_get(), as far as the cache remembers. */
bool cache_was_requested(struct cache *c, uint64_t digest);
/* What cache_insert wants, taken before the record is loaded. */
uint64_t cache_ticket(struct cache *c, uint64_t digest);
/* Caches a content (with a reference of its own) unless its key changed since the ticket. ahead: somebody will ask for
 * it soon; when there is no place for it, a small one waits until it was asked for once. */
void cache_insert(struct cache *c, struct content *x, uint64_t ticket, bool ahead);
/* A change of this key begins: what was cached is dropped. */
void cache_change_begin(struct cache *c, const struct obj_key *key, uint64_t digest);
/* The change ended, whatever its outcome. */
void cache_change_end(struct cache *c, uint64_t digest);
/* Drops the contents that `which` wants; none that is being loaded meanwhile gets in. */
void cache_drop(struct cache *c, bool (*which)(void *arg, const struct content *x), void *arg);
/* Drops all. */
void cache_drop_all(struct cache *c);
/* Drops one content, if it still is the cached one (found corrupt). */
void cache_drop_content(struct cache *c, struct content *x);
/* Numbers. */
void cache_stats(struct cache *c, struct store_stats *ret);

/* content_handle.c: makes a content of a record; strings are copied. It takes `small`, the allocated
 * data of a RECORD_SMALL, also on failure. */
MUST_CHECK struct err *content__new(struct store *s, struct mountpath *mp, const struct obj_key *key, uint64_t digest,
                                    const struct record *r, char *small, struct content **ret);
/* Frees it, closing descriptors: not on a loop. */
void content__free(struct content *c);
/* Opens a slot's file, within the bound of all: BUSY. The content's mountpath is held. */
MUST_CHECK struct err *content__open_slot(struct content *c, struct content_slot *s, struct content_file **ret);
/* Whether one of its files was modified, which voids its verification. Any thread. */
bool content__changed(struct content *c);
/* Whether all of it is in memory, or verified and not expired. */
bool content__ready(const struct content *c);
/* content_verify of this very copy: no other one is asked. CORRUPT, IO. */
MUST_CHECK struct err *content__verify(struct content *c, uint64_t offset, uint64_t length);
/* The same for a range that is about to be sent: it is read ahead, and watched (os/guard.h). */
MUST_CHECK struct err *content__verify_for_reader(struct content *c, uint64_t offset, uint64_t length);
/* The slot that has this byte. */
struct content_slot *content__slot_at(const struct content *c, uint64_t offset);
/* The file of a slot, which stays open. Not for a content that content_is_streamed(). */
MUST_CHECK struct err *content__slot_file(struct content_slot *s, struct content_file **ret);
/* Writes the time of the last read to the record if it is much newer than what is stored. Never blocks. */
void content__save_atime(struct content *c);

#endif

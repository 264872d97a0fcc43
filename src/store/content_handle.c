/* store/content_handle.c: one version of one object, as readers hold it: its metadata, its bytes or its files, and what
 * of them has been verified.
 *
 * Files are opened when they are first needed (an object of 10,000 chunks costs one descriptor at first) and verified
 * block by block; a block counts as verified until the expiry, counted from the first, and only while it stays in
 * the page cache (os/guard.h). Bytes in memory were
 * verified when they were read and do not expire. A content that proves corrupt leaves the cache.
 *
 * A content with very many files is streamed: it closes each one when it opens another, and reads only under its lock.
 * The first file stays open, because a delete does not wait for its readers (readers.h). */
#include "base/hash.h"
#include "os/date.h"
#include "store/atime.h"
#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/disks/health.h"
#include "store/disks/trash.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/mirror/mirror.h"
#include "store/read_ahead.h"
#include "store/read_ahead_priv.h"
#include "store/readers.h"
#include "store/recent.h"
#include "store/upload/upload.h"
#include "store/unstored.h"

#include <stdio.h>

#define VERIFY_RUN 16u /* blocks that are read and then published together */
#define FILES_SHARE 8u /* one content keeps at most this part of all data files open */
#define SPREAD_FILES_SHARE 64u /* the same if it is spread, as all large objects may be */
#define FETCH_STEP ((uint64_t)1 << 20)

static int64_t expiry_ns(const struct content *c)
{
        return c->store->o.verify_expiry_ns;
}

static struct err *make_slots(struct content *c, const struct record *r)
{
        if (r->where != RECORD_FILE && r->where != RECORD_CHUNKS)
                return NULL;
        c->nslots = r->where == RECORD_FILE ? 1 : r->nchunks;
        c->slots = calloc(c->nslots, sizeof *c->slots);
        if (!c->slots)
                return err_static(ERR_NO_MEMORY);
        struct str rest = r->chunks;
        uint64_t offset = 0;
        for (unsigned i = 0; i < c->nslots; i++) {
                struct record_chunk chunk = { r->id, r->size };
                if (r->where == RECORD_CHUNKS && !record_chunk_next(&rest, &chunk))
                        return err_new(ERR_CORRUPT, "metadata record: chunks");
                c->slots[i].content = c;
                c->slots[i].id = chunk.id;
                c->spread |= chunk.id.disk != 0;
                c->slots[i].offset = offset;
                c->slots[i].size = chunk.size;
                c->slots[i].block = c->nblocks;
                offset += chunk.size;
                c->nblocks += (chunk.size + CONTENT_BLOCK - 1) / CONTENT_BLOCK;
        }
        c->verified = calloc((c->nblocks + 63) / 64 + 1, sizeof *c->verified);
        return c->verified ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *copy_texts(struct content *c, const struct obj_key *key, const struct record *r)
{
        size_t n = key->name.n + r->custom.n + r->chunks.n;
        char *p = c->text = malloc(n + 1);
        if (!p)
                return err_static(ERR_NO_MEMORY);
        c->key = (struct obj_key){ key->bid, { p, key->name.n } };
        memcpy(p, key->name.p, key->name.n);
        p += key->name.n;
        if (r->custom.n)
                memcpy(p, r->custom.p, r->custom.n);
        c->record.custom = (struct str){ p, r->custom.n };
        p += r->custom.n;
        if (r->chunks.n)
                memcpy(p, r->chunks.p, r->chunks.n);
        c->record.chunks = (struct str){ p, r->chunks.n };
        return NULL;
}

struct err *content__new(struct store *s, struct mountpath *mp, const struct obj_key *key, uint64_t digest,
                         const struct record *r, char *small, struct content **ret)
{
        struct content *c = calloc(1, sizeof *c);
        if (!c) {
                free(small);
                return err_static(ERR_NO_MEMORY);
        }
        ASSERT((small != NULL) == (r->where == RECORD_SMALL));
        c->mem = small;
        mutex_init(&c->lock, "content", RANK_OS - 1); /* its holder submits reads to a pool */
        list_init(&c->clock);
        list_init(&c->reader);
        list_init(&c->waiting);
        c->refs = 1;
        c->store = s;
        c->mp = mp;
        c->digest = digest;
        c->record = *r;
        c->atime_ns = r->atime_ns;
        struct err *e = copy_texts(c, key, r);
        if (!e)
                e = make_slots(c, r);
        if (!e && r->where == RECORD_EMPTY && !r->layout) {
                c->mem = malloc(1);
                e = c->mem ? NULL : err_static(ERR_NO_MEMORY);
        }
        if (e) {
                content__free(c);
                return e;
        }
        store__meta_of(&c->record, mp, &c->meta);
        if (s->o.render)
                s->o.render(&c->key, &c->meta, &c->rendered);
        c->cost = sizeof *c + key->name.n + r->custom.n + r->chunks.n + c->rendered.cap + (small ? r->size : 0) +
                  c->nslots * sizeof *c->slots + c->nblocks / 8 + r->size / CONTENT_BLOCK * 4 * (c->nslots > 0);
        readers_enter(&s->readers, c);
        *ret = c;
        return NULL;
}

static void close_slot(struct content_slot *s)
{
        struct content_file *f = atomic_exchange(&s->file, NULL);
        if (!f)
                return;
        guard_detach(&s->guard);
        unsigned descriptors = 1u + content_file_has_direct(f);
        content_file_close(f);
        atomic_fetch_sub(&s->content->store->content_files, descriptors);
}

void content__free(struct content *c)
{
        struct list waited;
        readers_leave(&c->store->readers, c, &waited);
        if (!list_empty(&waited))
                store__discard_waited(c->store, &waited);
        for (unsigned i = 0; i < c->nslots && c->slots; i++)
                close_slot(&c->slots[i]);
        for (unsigned i = 0; c->spares && i < STORE_MOUNTPATHS_MAX; i++)
                if (c->spares[i])
                        content_unref(c->spares[i]);
        free(c->spares);
        if (c->watched_whole)
                atomic_fetch_sub(&c->store->watched_bytes, c->record.size);
        mutex_fini(&c->lock);
        buf_fini(&c->rendered);
        free(c->slots);
        free((void *)c->verified);
        free(c->mem);
        free(c->text);
        free(c);
}

struct content *content_ref(struct content *c)
{
        atomic_fetch_add_explicit(&c->refs, 1, memory_order_relaxed);
        return c;
}

void content_unref(struct content *c)
{
        if (atomic_fetch_sub_explicit(&c->refs, 1, memory_order_acq_rel) != 1)
                return;
        if (!c->nslots) {
                content__free(c);
                return;
        }
        if (!c->was_cached)
                content__save_atime(c); /* or LRU would take what is read for unused */
        store__close_later(c);
}

void content_release(void *content)
{
        content_unref(content);
}

const struct obj_meta *content_meta(const struct content *c)
{
        return &c->meta;
}

struct str content_rendered(const struct content *c)
{
        return buf_str(&c->rendered);
}

struct str content_mem(const struct content *c)
{
        return c->mem ? (struct str){ c->mem, c->record.size } : STR_NONE;
}

void content_touch(struct content *c)
{
        int64_t now = date_latest_ns(), before = atomic_load_explicit(&c->atime_ns, memory_order_relaxed);
        atomic_store_explicit(&c->atime_ns, now, memory_order_relaxed);
        if (UNLIKELY(now - c->record.atime_ns >= ATIME_REPORT_NS))
                content__queue_read(c, before, now);
}

static bool expired(const struct content *c)
{
        return clock_mono_coarse_ns() - atomic_load_explicit(&c->verified_ns, memory_order_relaxed) > expiry_ns(c);
}

static bool block_verified(const struct content *c, uint64_t g)
{
        return atomic_load_explicit(&c->verified[g / 64], memory_order_acquire) >> g % 64 & 1;
}

static bool slot_is_verified(struct file_guard *guard, uint64_t offset, uint64_t n)
{
        const struct content_slot *s = CONTAINER_OF(guard, struct content_slot, guard);
        for (uint64_t g = offset / CONTENT_BLOCK; g * CONTENT_BLOCK < offset + n; g++)
                if (!block_verified(s->content, s->block + g))
                        return false;
        return true;
}

static bool slot_is_trusted(struct file_guard *guard, uint64_t offset, uint64_t n)
{
        const struct content *c = CONTAINER_OF(guard, struct content_slot, guard)->content;
        return !store__verifies(c->store, c->key.bid) && slot_is_verified(guard, offset, n);
}

static void forget_blocks(struct content *c, uint64_t word, uint64_t bits)
{
        bits &= atomic_fetch_and(&c->verified[word], ~bits);
        atomic_fetch_sub(&c->verified_blocks, (uint64_t)__builtin_popcountll(bits));
}

static uint64_t blocks_until(uint64_t offset)
{
        return (offset + CONTENT_BLOCK - 1) / CONTENT_BLOCK;
}

/* The bytes of the slot's blocks from `first` to before `end`. */
static uint64_t bytes_of(const struct content_slot *s, uint64_t first, uint64_t end)
{
        return MIN(end * CONTENT_BLOCK, s->size) - first * CONTENT_BLOCK;
}

/* Passes over the slot's blocks that are verified, or that are not, and returns the next, or `end`. */
static uint64_t skip_blocks(const struct content_slot *s, bool verified, uint64_t block, uint64_t end)
{
        while (block < end && block_verified(s->content, s->block + block) == verified)
                block++;
        return block;
}

/* Revokes the verification of the blocks in this range that have left the page cache since. */
static void forget_evicted(struct content_slot *s, uint64_t offset, uint64_t n)
{
        uint64_t end = blocks_until(MIN(offset + n, s->size));
        for (uint64_t b = offset / CONTENT_BLOCK; (b = skip_blocks(s, false, b, end)) < end;) {
                uint64_t run_end = skip_blocks(s, true, b + 1, end);
                if (!guard_was_evicted(&s->guard, b * CONTENT_BLOCK, bytes_of(s, b, run_end)))
                        b = run_end;
                for (; b < run_end; b++)
                        if (guard_was_evicted(&s->guard, b * CONTENT_BLOCK, bytes_of(s, b, b + 1)))
                                forget_blocks(s->content, (s->block + b) / 64, UINT64_C(1) << (s->block + b) % 64);
        }
}

static struct err *slot_read(struct file_guard *guard, uint64_t offset, void *p, size_t n)
{
        struct content_slot *s = CONTAINER_OF(guard, struct content_slot, guard);
        forget_evicted(s, offset, n); /* so that the next reader verifies and watches it again */
        return content_read(s->content, s->offset + offset, p, n);
}

static void watch_locked(struct content_slot *s, uint64_t offset, uint64_t n)
{
        uint64_t before = MIN(offset, GUARD_REACH);
        if (content_is_streamed(s->content) || !guard_can_watch(&s->guard))
                return;
        forget_evicted(s, offset - before, before + n + GUARD_REACH);
        guard_watch(&s->guard, offset, n);
}

bool content_is_streamed(const struct content *c)
{
        return c->nslots > 1 && c->nslots > c->store->content_files_max / (c->spread ? SPREAD_FILES_SHARE : FILES_SHARE);
}

/* This costs a hot object at most 100 system calls a second. */
bool content__changed(struct content *c)
{
        if (c->nslots == 0 || content_is_streamed(c))
                return false;
        int64_t now = clock_mono_coarse_ns();
        if (now < atomic_load_explicit(&c->unchanged_ns, memory_order_relaxed))
                return false;
        for (unsigned i = 0; i < c->nslots; i++) {
                const struct content_file *f = atomic_load(&c->slots[i].file);
                if (f && content_file_changed(f))
                        return true;
        }
        atomic_store_explicit(&c->unchanged_ns, now + (int64_t)c->nslots * 10 * NS_PER_MS, memory_order_relaxed);
        return false;
}

bool content__ready(const struct content *c)
{
        return c->mem || (atomic_load_explicit(&c->verified_blocks, memory_order_acquire) == c->nblocks && !expired(c) &&
                          !c->record.layout && !content_is_streamed(c));
}

/* The first slot that reaches beyond offset. */
static unsigned slot_at(const struct content *c, uint64_t offset)
{
        unsigned lo = 0, hi = c->nslots;
        while (lo < hi) {
                unsigned mid = lo + (hi - lo) / 2;
                if (c->slots[mid].offset + c->slots[mid].size <= offset)
                        lo = mid + 1;
                else
                        hi = mid;
        }
        return lo;
}

struct content_slot *content__slot_at(const struct content *c, uint64_t offset)
{
        ASSERT(c->nslots > 0 && offset < c->record.size);
        return &c->slots[slot_at(c, offset)];
}

bool content_range_ready(const struct content *c, uint64_t offset, uint64_t length)
{
        if (c->mem)
                return true;
        if (expired(c) || c->record.layout || content_is_streamed(c))
                return false;
        if (atomic_load_explicit(&c->verified_blocks, memory_order_acquire) == c->nblocks)
                return true;
        for (unsigned i = slot_at(c, offset); i < c->nslots && c->slots[i].offset < offset + length; i++) {
                struct content_slot *s = &c->slots[i];
                uint64_t from = MAX(offset, s->offset) - s->offset,
                         to = MIN(offset + length, s->offset + s->size) - s->offset;
                if (!slot_is_verified(&s->guard, from, to - from))
                        return false;
        }
        return true;
}

/* A hard disk reads a chunk and its footer in one run. */
static enum content_opening later_opening(const struct content *c, const struct content_slot *s)
{
        return s->size > RUN_ABOVE && s->size < RUN_MAX && disk_may_seek(c->mp) ? CONTENT_LAZY : CONTENT_DEFERRED;
}

/* The first footer is awaited, so that a failed disk shows while the reader can still choose another holder. */
static enum content_opening opening_of(const struct content *c, const struct content_slot *s)
{
        if (s != c->slots)
                return later_opening(c, s);
        if (c->unshared)
                return CONTENT_WHOLE;
        return c->may_pass && c->nslots == 1 ? CONTENT_PASSING : CONTENT_CHECKED;
}

struct err *content__open_slot(struct content *c, struct content_slot *s, struct content_file **ret)
{
        struct store *st = c->store;
        struct err *e = NULL;
        AUTO_MOUNTPATH struct mountpath *guest_on = s->id.disk ? chunk_disk_enter(c->mp, s->id) : NULL;
        if (s->id.disk && !guest_on)
                return chunk_disk_absent(s->id);
        if (atomic_fetch_add(&st->content_files, 1) >= st->content_files_max)
                e = err_new(ERR_BUSY, "%u data files are already open", st->content_files_max);
        const struct mountpath *disk = guest_on ? guest_on : c->mp;
        if (!e)
                e = content_file_open_as(disk->contents, s->id, s->size, opening_of(c, s), ret);
        if (err_code(e) == ERR_NOT_FOUND && store__contents_missing(disk))
                e = store_vanished(err_wrap(e, "the files of mountpath %s have vanished", disk->path));
        if (!e) {
                s->guard = (struct file_guard){ .fd = content_file_fd(*ret), .size = s->size,
                                                .is_verified = slot_is_trusted, .read = slot_read };
                e = guard_attach(&s->guard);
                if (e)
                        content_file_close(*ret);
        }
        if (e)
                atomic_fetch_sub(&st->content_files, 1);
        else
                atomic_store(&s->file, *ret);
        return e;
}

static struct err *open_slot_locked(struct content *c, struct content_slot *s, struct content_file **ret)
{
        struct content_file *f = atomic_load(&s->file);
        if (!f) {
                if (c->current) {
                        close_slot(c->current);
                        c->current = NULL;
                }
                if (!mountpath_enter(c->mp))
                        return store_vanished(err_new(ERR_IO, "mountpath %s has left service", c->mp->path));
                struct err *e = content__open_slot(c, s, &f);
                mountpath_leave(c->mp);
                TRY(e);
                if (content_is_streamed(c) && s != c->slots)
                        c->current = s;
        }
        *ret = f;
        return NULL;
}

struct err *content__slot_file(struct content_slot *s, struct content_file **ret)
{
        *ret = atomic_load(&s->file);
        if (*ret)
                return NULL;
        LOCK_SCOPE(&s->content->lock);
        return open_slot_locked(s->content, s, ret);
}

/* The disk goes on reading after the file is closed. */
static void will_need_unopened(struct content_slot *s, uint64_t offset, uint64_t n)
{
        AUTO_MOUNTPATH struct mountpath *disk = chunk_disk_enter(s->content->mp, s->id);
        struct content_file *f = NULL;
        if (disk)
                err_free(content_file_open_as(disk->contents, s->id, s->size, later_opening(s->content, s), &f)); /* the read reports it */
        if (f)
                content_file_will_need(f, offset, n);
        content_file_close(f);
}

void content_will_need(struct content *c, uint64_t offset, uint64_t length)
{
        if (content_is_streamed(c) && !c->spread)
                return;
        for (unsigned i = slot_at(c, offset); i < c->nslots && c->slots[i].offset < offset + length; i++) {
                struct content_slot *s = &c->slots[i];
                struct content_file *f;
                uint64_t from = MAX(offset, s->offset), to = MIN(offset + length, s->offset + s->size);
                if (content_is_streamed(c)) {
                        will_need_unopened(s, from - s->offset, to - from);
                        continue;
                }
                AUTO_ERR struct err *e = content__slot_file(s, &f);
                if (e) /* the read reports it */
                        return;
                forget_evicted(s, from - s->offset, to - from);
                content_file_will_need(f, from - s->offset, to - from);
        }
}

static void request_ahead(struct content *c, struct read_ahead *a, uint64_t offset, uint64_t limit)
{
        uint64_t from = MAX(a->requested, offset), end = MIN(a->end, c->record.size);
        if (from >= end || c->nslots == 0)
                return;
        uint64_t to = MIN(read_ahead_next_end(content__slot_at(c, from), offset, from, end), end);
        to = MIN(to, limit);
        if (from >= to)
                return;
        content_will_need(c, from, to - from);
        a->requested = to;
}

void content_read_ahead(struct content *c, struct read_ahead *a, uint64_t offset)
{
        bool begins = a->requested == 0 && a->end - offset > RUN_ABOVE && content_reads_in_runs(c);
        request_ahead(c, a, offset, begins ? offset + READ_AHEAD_STEP : UINT64_MAX);
}

void content_read_ahead_at_once(struct content *c, struct read_ahead *a, uint64_t offset)
{
        request_ahead(c, a, offset, UINT64_MAX);
}

void content_read_ahead_for_repair(struct content *c, struct read_ahead *a, uint64_t offset)
{
        read_queue_set_repairing(true);
        request_ahead(c, a, offset, UINT64_MAX);
        read_queue_set_repairing(false);
}

/* An I/O error of a guest counts against its own disk. For the record's disk it is a damaged copy. */
static struct err *blame_guest(const struct content_slot *s, struct err *e)
{
        AUTO_MOUNTPATH struct mountpath *disk = chunk_disk_enter(s->content->mp, s->id);
        if (disk && !atomic_load(&s->content->mp->closing))
                store__io_error(disk);
        return err_recode(e, ERR_CORRUPT, "a chunk on %s", disk ? disk->path : "an absent disk");
}

/* Reads and verifies bytes of one file. With p null, it only verifies them. */
static struct err *read_slot(struct content *c, struct content_slot *s, uint64_t offset, char *p, size_t n)
{
        struct content_file *f;
        bool streamed = content_is_streamed(c);
        if (streamed)
                mutex_lock(&c->lock);
        struct err *e = streamed ? open_slot_locked(c, s, &f) : content__slot_file(s, &f);
        if (!e)
                e = p ? content_file_read(f, offset, p, n) : content_file_verify(f, offset, n);
        if (streamed)
                mutex_unlock(&c->lock);
        return s->id.disk && err_code(e) == ERR_IO ? blame_guest(s, e) : e;
}

/* Forgets what was verified too long ago. */
static void expire(struct content *c)
{
        LOCK_SCOPE(&c->lock);
        if (!expired(c))
                return;
        for (uint64_t i = 0; i * 64 < c->nblocks; i++)
                forget_blocks(c, i, UINT64_MAX);
        atomic_store(&c->verified_ns, clock_mono_coarse_ns());
}

/* Another reader may have verified the same blocks meanwhile. */
static void publish_verified(struct content_slot *s, uint64_t first, uint64_t end, bool for_reader)
{
        struct content *c = s->content;
        LOCK_SCOPE(&c->lock);
        if (for_reader)
                watch_locked(s, first * CONTENT_BLOCK, bytes_of(s, first, end));
        for (uint64_t b = s->block + first; b < s->block + end; b++)
                if (!(atomic_fetch_or(&c->verified[b / 64], UINT64_C(1) << b % 64) >> b % 64 & 1))
                        atomic_fetch_add(&c->verified_blocks, 1);
}

/* Verifies the slot's part of the range from `offset` to the end of `ahead`. */
static struct err *verify_slot(struct content_slot *s, uint64_t offset, struct read_ahead *ahead, bool for_reader)
{
        struct content *c = s->content;
        uint64_t from = MAX(offset, s->offset) - s->offset, to = MIN(ahead->end - s->offset, s->size), end = blocks_until(to);
        TRY(read_slot(c, s, 0, NULL, 0)); /* opens the file */
        /* Otherwise watch_locked() would revoke blocks that this loop has skipped. */
        if (for_reader && !content_is_streamed(c))
                forget_evicted(s, from, to - from);
        for (uint64_t b = from / CONTENT_BLOCK; (b = skip_blocks(s, true, b, end)) < end;) {
                uint64_t run_end = skip_blocks(s, false, b + 1, MIN(end, b + VERIFY_RUN)), n = bytes_of(s, b, run_end);
                (for_reader ? content_read_ahead_at_once : content_read_ahead_for_repair)(c, ahead, s->offset + b * CONTENT_BLOCK);
                TRY(read_slot(c, s, b * CONTENT_BLOCK, NULL, (size_t)n));
                atomic_fetch_add(&c->store->stat_verify_bytes, n);
                publish_verified(s, b, run_end, for_reader);
                b = run_end;
        }
        return NULL;
}

/* What a failed read of a content means for the store. */
static struct err *judge(struct content *c, struct err *e)
{
        if (!e)
                return NULL;
        enum err_code code = err_code(e);
        if (code == ERR_NOT_FOUND)
                code = ERR_CORRUPT; /* the record says that it is there */
        if (code == ERR_CORRUPT) {
                atomic_fetch_add(&c->store->stat_corrupt, 1);
                cache_drop_content(c->store->cache, c);
        } else if (code == ERR_IO)
                store__io_error(c->mp);
        return err_recode(e, code, "object " STR_FMT " on %s", STR_ARG(c->key.name), c->mp->path);
}

static struct err *check_range(const struct content *c, uint64_t offset, uint64_t length)
{
        if (c->record.layout)
                return err_new(ERR_UNSUPPORTED, "the data of " STR_FMT " is stored as slices on several targets",
                               STR_ARG(object_name_of(c->key.name)));
        if (offset > c->record.size || length > c->record.size - offset)
                return err_new(ERR_RANGE, "bytes %llu+%llu of %llu", (unsigned long long)offset,
                               (unsigned long long)length, (unsigned long long)c->record.size);
        return NULL;
}

static struct err *verify(struct content *c, uint64_t offset, uint64_t length, bool for_reader)
{
        if (content_range_ready(c, offset, length))
                return NULL;
        struct read_ahead ahead = { .end = offset + length };
        expire(c);
        for (unsigned i = slot_at(c, offset); i < c->nslots && c->slots[i].offset < ahead.end; i++)
                TRY(judge(c, verify_slot(&c->slots[i], offset, &ahead, for_reader)));
        return NULL;
}

struct err *content__verify(struct content *c, uint64_t offset, uint64_t length)
{
        return verify(c, offset, length, false);
}

struct err *content__verify_for_reader(struct content *c, uint64_t offset, uint64_t length)
{
        return verify(c, offset, length, true);
}

/* What a reader asks for, so that any copy of the content can give it. */
struct request {
        uint64_t offset, length;
        void *p; /* content_read */
        struct arena *arena; /* content_parts */
        const struct content_part *parts;
        unsigned nparts;
};

static struct err *parts_of(struct content *c, uint64_t offset, uint64_t length, struct arena *a,
                            const struct content_part **ret, unsigned *ret_n)
{
        if (content_is_streamed(c))
                return err_new(ERR_UNSUPPORTED, "the object has too many parts to be sent from descriptors");
        if (thread_role() != THREAD_LOOP) /* a loop has found the range ready, and the guards cover later changes */
                TRY(verify(c, offset, length, true));
        unsigned first = slot_at(c, offset), end = first, n = 0;
        while (end < c->nslots && c->slots[end].offset < offset + length)
                end++;
        struct content_part *parts = arena_alloc(a, (end - first) * sizeof *parts);
        if (!parts)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = first; i < end; i++) {
                struct content_slot *s = &c->slots[i];
                struct content_file *f = atomic_load(&s->file);
                uint64_t from = MAX(offset, s->offset), to = MIN(offset + length, s->offset + s->size);
                if (from == to)
                        continue; /* an empty chunk: nothing was verified, so it may not be open */
                ASSERT(f); /* verified, hence open */
                parts[n++] =
                        (struct content_part){ content_file_fd(f), (int64_t)(from - s->offset), (int64_t)(to - from) };
        }
        *ret = parts;
        *ret_n = n;
        return NULL;
}

static struct err *parts_any(void *arg, struct content *c)
{
        struct request *q = arg;
        return parts_of(c, q->offset, q->length, q->arena, &q->parts, &q->nparts);
}

struct err *content_parts(struct content *c, uint64_t offset, uint64_t length, struct arena *a,
                          const struct content_part **ret, unsigned *ret_n)
{
        struct request q = { .offset = offset, .length = length, .arena = a };
        if (c->mem)
                return err_new(ERR_INTERNAL, "inline data has no parts");
        TRY(check_range(c, offset, length));
        struct err *e = parts_any(&q, c);
        TRY(e ? mirror__elsewhere(c, e, parts_any, &q) : NULL);
        *ret = q.parts;
        *ret_n = q.nparts;
        return NULL;
}

static struct err *read_slots(struct content *c, uint64_t offset, char *p, size_t n)
{
        for (unsigned i = slot_at(c, offset); n; i++) {
                struct content_slot *s = &c->slots[i];
                size_t part = (size_t)MIN((uint64_t)n, s->offset + s->size - offset);
                TRY(read_slot(c, s, offset - s->offset, p, part));
                offset += part;
                p += part;
                n -= part;
        }
        return NULL;
}

static struct err *read_any(void *arg, struct content *c)
{
        const struct request *q = arg;
        return judge(c, read_slots(c, q->offset, q->p, (size_t)q->length));
}

/* Reading it all from one copy ended with e (taken): block by block, from whichever has it. */
static struct err *read_blocks(struct content *c, struct err *e, uint64_t offset, char *p, size_t n)
{
        if (c->is_spare)
                return e;
        for (size_t done = 0; done < n;) {
                struct request q = { .offset = offset + done, .p = p ? p + done : NULL };
                q.length = MIN(n - done, CONTENT_BLOCK - (size_t)(q.offset % CONTENT_BLOCK));
                struct err *e2 = read_any(&q, c);
                e2 = e2 ? mirror__elsewhere(c, e2, read_any, &q) : NULL;
                if (e2)
                        return err_first(e, e2);
                done += (size_t)q.length;
        }
        err_free(e);
        return NULL;
}

/* Returns ERR_NONE, or the code of the failure. */
static enum err_code read_elsewhere(struct content *c, uint64_t offset, char *p, size_t n)
{
        const struct chunk_hooks *hooks = &c->store->chunk_hooks;
        if (!c->may_mend || !hooks->fetch)
                return ERR_UNSUPPORTED;
        AUTO_ERR struct err *e = hooks->fetch(hooks->arg, &c->key, &c->meta, offset, p, n);
        if (!e && !atomic_exchange(&c->continued, true))
                atomic_fetch_add(&c->store->stat_continued, 1);
        return err_code(e);
}

/* A reader does not wait for the repair of a disk that is absent or hangs: other nodes have the same bytes. */
static bool skips_repair(const struct content *c, const struct err *e)
{
        return c->spread && c->may_mend && c->store->chunk_hooks.fetch &&
               (e->code == ERR_UNAVAILABLE || chunks_are_lacking(c->mp, c->record.chunks));
}

/* Other nodes drop a version that was replaced or deleted, so its absence there is no loss. */
static bool was_replaced(const struct content *c)
{
        AUTO_MOUNTPATH struct mountpath *home = mountpath_enter(c->mp) ? c->mp : NULL;
        if (!home)
                return false;
        AUTO_BUF struct buf b = BUF_INIT;
        struct record now;
        AUTO_ERR struct err *e = store__record_here(home, &c->key, &b, &now);
        return e ? e->code == ERR_NOT_FOUND : stamp_cmp(now.stamp, c->record.stamp) != 0;
}

/* Takes e, the error of reading it here. */
static struct err *fetch(struct content *c, struct err *e, uint64_t offset, char *p, size_t n)
{
        for (size_t done = 0, part; done < n; done += part) {
                struct content_slot *s = &c->slots[slot_at(c, offset + done)];
                uint64_t inside = offset + done - s->offset;
                part = (size_t)MIN((uint64_t)(n - done), s->size - inside);
                AUTO_ERR struct err *local = read_slot(c, s, inside, p + done, part);
                enum err_code remote = local ? read_elsewhere(c, offset + done, p + done, part) : ERR_NONE;
                if (remote == ERR_NONE)
                        continue;
                e = read_blocks(c, e, offset + done, p + done, n - done);
                if (err_code(e) != ERR_CORRUPT)
                        return e;
                if (atomic_load(&c->store->may_return))
                        return store_vanished(e);
                if (remote == ERR_TIMEOUT)
                        return err_recode(e, ERR_UNAVAILABLE, "a node that may have another copy is unreachable");
                return was_replaced(c)
                               ? err_recode(e, ERR_UNAVAILABLE,
                                            "the object was replaced while it was being read")
                               : e;
        }
        err_free(e);
        return NULL;
}

/* Takes e, the error of reading it here. Other nodes are the last resort, if the copy cannot be repaired. */
static struct err *read_repaired(struct content *c, struct err *e, uint64_t offset, char *p, size_t n)
{
        e = read_blocks(c, e, offset, p, n);
        if (!mirror__is_bad(e) || !store__is_replicated(c->store, c->key.bid) || read_elsewhere(c, offset, p, n) != ERR_NONE)
                return e;
        err_free(e);
        return NULL;
}

struct err *content_read(struct content *c, uint64_t offset, void *p, size_t n)
{
        struct request q = { .offset = offset, .length = n, .p = p };
        TRY(check_range(c, offset, n));
        if (!c->mem) {
                struct err *e = read_any(&q, c);
                return e ? (skips_repair(c, e) ? fetch : read_repaired)(c, e, offset, p, n) : NULL;
        }
        if (n)
                memcpy(p, c->mem + offset, n);
        return NULL;
}

/* What this copy lacks is read from others, to be sure that whoever reads will find it. */
static struct err *verify_blocks(struct content *c, struct err *e, uint64_t offset, uint64_t length)
{
        AUTO_FREE char *block = malloc(FETCH_STEP);
        if (!block || c->is_spare || err_code(e) == ERR_RANGE)
                return e;
        for (uint64_t done = 0; done < length;) {
                size_t n = (size_t)MIN(length - done, FETCH_STEP);
                struct err *e2 = content_read(c, offset + done, block, n);
                if (e2)
                        return e2->code == ERR_UNAVAILABLE ? err_first(e2, e) : err_first(e, e2);
                done += n;
        }
        err_free(e);
        return NULL;
}

struct err *content_verify(struct content *c, uint64_t offset, uint64_t length)
{
        TRY(check_range(c, offset, length));
        struct err *e = verify(c, offset, length, true);
        return e ? verify_blocks(c, e, offset, length) : NULL;
}

struct err *content_check_chunks(struct content *c)
{
        for (unsigned i = 0; i < c->nslots; i++) {
                struct content_slot *s = &c->slots[i];
                struct err *e = read_slot(c, s, 0, NULL, 0);
                TRY(e ? verify_blocks(c, judge(c, e), s->offset, s->size) : NULL);
        }
        return NULL;
}

/* ---- past the page cache ---- */

static bool is_rarely_read(const struct content *c, uint64_t offset, uint64_t length, bool copies)
{
        return length >= RECENT_UNIT &&
               recent_bypasses(recent_reads(c->store->recent, c->slots[0].id.lo, offset), copies);
}

/* A direct read takes whole blocks, so a short range is normally left to the page cache, where its neighbors find
 * them. But most members of a shard in slices begin or end with a short range, and their neighbors are read much later. */
static bool repays_blocks(const struct content *c, uint64_t length, size_t room)
{
        return length > room / 2 || (c->may_pass && (c->key.bid & BID_SLICES) != 0);
}

static size_t room_to_pass(const struct content *c, uint64_t offset, uint64_t length)
{
        if (c->nslots == 0 || c->record.layout)
                return 0;
        if (length == 0 || length > READ_LARGE_MAX || offset >= c->record.size ||
            content_is_streamed(c))
                return 0;
        const struct content_slot *s = &c->slots[slot_at(c, offset)];
        const struct content_file *f = atomic_load(&s->file);
        size_t room = f && offset + length <= s->offset + s->size ? content_file_passing(f, offset - s->offset, length) : 0;
        return repays_blocks(c, length, room) && room <= READ_LARGE_MAX ? room : 0;
}

size_t content_passing(const struct content *c, uint64_t offset, uint64_t length, bool copies)
{
        bool wanted = c->nslots > 0 && (c->may_pass || is_rarely_read(c, offset, length, copies));
        return wanted ? room_to_pass(c, offset, length) : 0;
}

/* Opening the file again takes a fifth of a short read, so spare descriptors are used to keep it open. */
static void keep_direct(struct content *c, struct content_file *f)
{
        if (!content_file_has_direct(f) &&
            atomic_load(&c->store->content_files) < c->store->o.cache_files / 2 &&
            content_file_open_direct(f))
                atomic_fetch_add(&c->store->content_files, 1);
}

char *content_pass(struct content *c, uint64_t offset, uint64_t length, struct read_buffer to)
{
        const struct content_slot *s = &c->slots[slot_at(c, offset)];
        bool keep = c->may_pass ? recent_keeps(c->digest)
                                : !recent_bypasses(recent_note(c->store->recent, c->slots[0].id.lo,
                                                               offset, length),
                                                   true);
        struct content_file *f = atomic_load(&s->file);
        bool is_private = c->unshared ||
                          atomic_load(&c->refs) == 1; /* the cache would have a reference too */
        bool alone = is_private && !keep && c->nslots == 1 && length == c->record.size &&
                     content_file_passes_whole(f);
        if (!alone && !keep)
                keep_direct(c, f);
        AUTO_ERR struct err *e = alone ? content_file_pass_alone(f, to)
                                       : content_file_pass(f, offset - s->offset, length, keep, to);
        if (e)
                return NULL;
        if (alone && c->unshared) {
                c->unshared = false;
                cache_insert(c->store->cache, c, c->ticket, false);
        }
        atomic_fetch_add(&c->store->stat_verify_bytes, length);
        atomic_fetch_add(&c->store->stat_passed, 1);
        return to.p + (offset - s->offset) % CONTENT_BLOCK;
}

size_t content_request(struct content *c, struct read_ahead *a, uint64_t offset)
{
        size_t room = content_passing(c, offset, a->end - offset, a->copies);
        if (room == 0)
                content_read_ahead(c, a, offset);
        return room;
}

struct err *content_collect(struct content *c, uint64_t offset, uint64_t length, struct read_buffer buffer, char **ret_data)
{
        size_t room = buffer.p ? room_to_pass(c, offset, length) : 0;
        char *data =
                room > 0 && room <= buffer.size ? content_pass(c, offset, length, buffer) : NULL;
        if (!data)
                TRY(content_verify(c, offset, length));
        *ret_data = data;
        return NULL;
}

bool content_bypasses_cache(const struct content *c)
{
        return c->may_pass && !content_is_streamed(c);
}

size_t content_request_summed(struct content *c, uint64_t offset, uint64_t length)
{
        if (!content_bypasses_cache(c) || length == 0)
                return 0;
        const struct content_slot *s = content__slot_at(c, offset);
        const struct content_file *f = atomic_load(&s->file);
        uint64_t inside = offset - s->offset;
        if (!f || inside + length > s->size || recent_keeps(c->digest) ||
            file_is_cached(content_file_fd(f), (int64_t)inside, (int64_t)length))
                return 0;
        return file_direct_room((size_t)(inside % FILE_ALIGN + length));
}

char *content_collect_summed(struct content *c, uint64_t offset, uint64_t length, uint32_t crc32c, struct read_buffer buffer)
{
        if (!content_bypasses_cache(c)) /* it may be another copy by now */
                return NULL;
        const struct content_slot *s = content__slot_at(c, offset);
        struct content_file *f = atomic_load(&s->file);
        uint64_t inside = offset - s->offset;
        size_t skip = (size_t)(inside % FILE_ALIGN), n = skip + (size_t)length;
        if (!f || inside + length > s->size || file_direct_room(n) > buffer.size)
                return NULL;
        keep_direct(c, f);
        AUTO_ERR struct err *e = content_file_read_unchecked(f, inside - skip, buffer, n);
        if (e || hash_crc32c(0, buffer.p + skip, (size_t)length) != crc32c)
                return NULL;
        atomic_fetch_add(&c->store->stat_verify_bytes, length);
        atomic_fetch_add(&c->store->stat_passed, 1);
        return buffer.p + skip;
}

/* ---- the time of the last read ---- */

struct atime_op {
        struct commit_op op;
        struct obj_cond cond;
        char name[];
};

static void atime_done(struct commit_op *op)
{
        err_free(op->err); /* the next read tries again */
        free(CONTAINER_OF(op, struct atime_op, op));
}

/* The disk with the main record, because a mirror copy may have been read. Null: the disks are changing. */
static struct mountpath *home_of(const struct content *c)
{
        if (!c->record.copy)
                return c->mp;
        struct mp_set *set = store__set_try_enter(c->store);
        struct mountpath *mp = set ? store__set_choose(set, c->digest) : NULL;
        if (set)
                store__set_leave(set);
        return mp;
}

void content__save_atime(struct content *c)
{
        int64_t atime = atomic_load_explicit(&c->atime_ns, memory_order_relaxed);
        if (!content__atime_is_due(c, atime))
                return;
        struct mountpath *mp = home_of(c);
        if (!mp || atomic_load(&mp->state) != MOUNTPATH_ACTIVE)
                return;
        struct atime_op *a = calloc(1, sizeof *a + c->key.name.n);
        if (!a)
                return;
        memcpy(a->name, c->key.name.p, c->key.name.n);
        a->cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = c->record.stamp };
        a->op = (struct commit_op){ .kind = COMMIT_ATIME,
                                    .fast = true,
                                    .key = { c->key.bid, { a->name, c->key.name.n } },
                                    .cond = &a->cond,
                                    .atime_ns = atime,
                                    .done = atime_done };
        bool taken = mountpath_enter(mp);
        if (taken) {
                taken = store__commit_async(mp, &a->op);
                mountpath_leave(mp);
        }
        if (!taken)
                free(a);
}

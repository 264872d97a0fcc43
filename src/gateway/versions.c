/* gateway/versions.c: see versions.h.
 *
 * The table is open-addressed, and divided into shards by name. A task appends its changes to a file, and rewrites that when most of
 * its entries are outdated. Nothing is synced or verified, because any entry is safe. */
#define LOG_FOLDER "gateway"
#include "gateway/versions.h"

#include "base/hash.h"
#include "base/log.h"
#include "os/background.h"
#include "os/clock.h"
#include "os/file.h"
#include "os/lane.h"

#include <stdlib.h>

#define FILE_NAME "versions"
#define ENTRY_BYTES 32u
#define SHARDS 32u
#define FIRST_SLOTS ((size_t)64) /* of a shard */
#define SPARE_ENTRIES 1024u      /* outdated ones that never cause a rewrite */
#define PROBES 32u
#define STEP_ENTRIES ((size_t)2048)     /* are read or written at once */
#define CHANGES_MAX ((size_t)256 << 10) /* bytes of a shard that wait for a slow disk */
#define LOAD_WAIT_NS (5 * NS_PER_SEC)

struct shard {
        struct mutex lock; /* guards the rest */
        struct buf changes;
        size_t slot_count, slots_max, used;
        struct known_version *slots;
        char gap[LANE_GAP];
};

struct gateway_versions {
        const char *dir; /* null: nothing is saved */
        struct task task;
        uint64_t file_size; /* the task's */

        struct mutex lock; /* guards is_loaded */
        struct cond changed;
        bool is_loaded;
        struct shard shards[SHARDS];
};

/* ---- the table ---- */

static struct shard *shard_of(struct gateway_versions *v, uint64_t name)
{
        return &v->shards[hash_mix(name) % SHARDS];
}

/* The name's slot, a free one, or one that is to be replaced. */
static struct known_version *slot_locked(struct shard *shard, uint64_t name)
{
        for (unsigned i = 0; i < PROBES; i++) {
                struct known_version *slot = &shard->slots[(name + i) % shard->slot_count];
                if (slot->name == name || slot->name == 0)
                        return slot;
        }
        return &shard->slots[(name + (uint64_t)clock_mono_ns() % (PROBES - 1)) % shard->slot_count];
}

static bool store_locked(struct shard *shard, const struct known_version *x)
{
        if (x->name == 0)
                return false;
        struct known_version *slot = slot_locked(shard, x->name);
        bool differs =
                slot->name != x->name || !host_key_eq(slot->key, x->key) || slot->size != x->size;
        shard->used += slot->name == 0;
        *slot = *x;
        return differs;
}

static void make_room_locked(struct shard *shard)
{
        size_t count = shard->slot_count;
        if (shard->used < count / 2 || 2 * count > shard->slots_max)
                return;
        struct known_version *old = shard->slots, *larger = calloc(2 * count, sizeof(*larger));
        if (larger == NULL)
                return;
        shard->slots = larger;
        shard->slot_count = 2 * count;
        shard->used = 0;
        for (size_t i = 0; i < count; i++)
                (void)store_locked(shard, &old[i]);
        free(old);
}

static void add_entry(struct buf *b, const struct known_version *x)
{
        buf_add_u64(b, x->name);
        buf_add_u64(b, x->key.high);
        buf_add_u64(b, x->key.low);
        buf_add_u64(b, x->size);
}

bool gateway__version_find(struct gateway_versions *v, uint64_t name, struct known_version *ret)
{
        struct shard *shard = shard_of(v, name);
        LOCK_SCOPE(&shard->lock);
        *ret = *slot_locked(shard, name);
        return name != 0 && ret->name == name && ret->size > 0;
}

void gateway__version_note(struct gateway_versions *v, const struct known_version *x)
{
        struct shard *shard = shard_of(v, x->name);
        LOCK_SCOPE(&shard->lock);
        make_room_locked(shard);
        if (store_locked(shard, x) && v->dir != NULL && shard->changes.n < CHANGES_MAX)
                add_entry(&shard->changes, x);
}

/* ---- the file ---- */

static struct err *open_file(const struct gateway_versions *v, int *ret_fd)
{
        AUTO_FD int dir = -1;
        TRY(file_mkdir_all(v->dir, 0700));
        TRY(file_open_dir(AT_FDCWD, v->dir, &dir));
        return file_open(dir, FILE_NAME, O_RDWR | O_CREAT, 0600, ret_fd);
}

static void load_entries(struct gateway_versions *v, struct str entries)
{
        for (struct buf_reader r = buf_reader_of(entries); r.p < r.end;) {
                struct known_version x = { .name = buf_get_u64(&r) };
                x.key.high = buf_get_u64(&r);
                x.key.low = buf_get_u64(&r);
                x.size = buf_get_u64(&r) & INT64_MAX;
                struct shard *shard = shard_of(v, x.name);
                LOCK_SCOPE(&shard->lock);
                make_room_locked(shard);
                (void)store_locked(shard, &x);
        }
}

static struct err *load(struct gateway_versions *v)
{
        AUTO_FD int fd = -1;
        AUTO_FREE char *entries = malloc(STEP_ENTRIES * ENTRY_BYTES);
        if (entries == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(open_file(v, &fd));
        for (size_t n = 1; n > 0; v->file_size += n) {
                TRY(file_pread(fd, entries, STEP_ENTRIES * ENTRY_BYTES, (int64_t)v->file_size, &n));
                n -= n % ENTRY_BYTES;
                load_entries(v, (struct str){ entries, n });
        }
        return NULL;
}

static struct err *append(struct gateway_versions *v, int fd, const struct buf *entries)
{
        TRY(buf_err(entries));
        TRY(file_pwrite_full(fd, entries->p, entries->n, (int64_t)v->file_size));
        v->file_size += entries->n;
        return NULL;
}

/* False: `first` is past the end. */
static bool copy_slots(struct shard *shard, size_t first, struct buf *ret)
{
        LOCK_SCOPE(&shard->lock);
        buf_clear(ret);
        for (size_t i = first; i < MIN(first + STEP_ENTRIES, shard->slot_count); i++)
                if (shard->slots[i].name != 0)
                        add_entry(ret, &shard->slots[i]);
        return first < shard->slot_count;
}

/* Moves the shard's changes to `ret`, and returns the number of its names. */
static size_t take_changes(struct shard *shard, struct buf *ret)
{
        LOCK_SCOPE(&shard->lock);
        if (!shard->changes.bad)
                buf_adds(ret, buf_str(&shard->changes));
        buf_fini(&shard->changes);
        shard->changes = (struct buf)BUF_INIT;
        return shard->used;
}

static struct err *save(struct gateway_versions *v)
{
        AUTO_FD int fd = -1;
        AUTO_BUF struct buf entries = BUF_INIT;
        size_t used = 0;
        for (unsigned i = 0; i < SHARDS; i++)
                used += take_changes(&v->shards[i], &entries);
        bool is_bloated = v->file_size / ENTRY_BYTES > 2 * used + SPARE_ENTRIES;
        if (entries.n == 0)
                return NULL;
        TRY(open_file(v, &fd));
        if (!is_bloated)
                return append(v, fd, &entries);
        v->file_size = 0;
        for (unsigned i = 0; i < SHARDS; i++)
                for (size_t first = 0; copy_slots(&v->shards[i], first, &entries);
                     first += STEP_ENTRIES)
                        TRY(append(v, fd, &entries));
        return file_truncate(fd, (int64_t)v->file_size);
}

static struct err *step(void *versions)
{
        struct gateway_versions *v = versions;
        if (v->is_loaded)
                return save(v);
        struct err *e = load(v);
        LOCK_SCOPE(&v->lock);
        v->is_loaded = true;
        cond_broadcast(&v->changed);
        return e;
}

/* ---- life ---- */

struct gateway_versions *gateway__versions_new(size_t memory)
{
        struct gateway_versions *v = calloc(1, sizeof(*v));
        bool complete = true;
        if (v == NULL)
                return NULL;
        mutex_init(&v->lock, "gateway.versions.load", RANK_LEAF);
        cond_init(&v->changed);
        for (struct shard *shard = v->shards; shard < v->shards + SHARDS; shard++) {
                mutex_init(&shard->lock, "gateway.versions", RANK_LEAF);
                shard->slot_count = FIRST_SLOTS;
                shard->slots_max = memory / sizeof(*shard->slots) / SHARDS;
                shard->slots = calloc(FIRST_SLOTS, sizeof(*shard->slots));
                complete &= shard->slots != NULL;
        }
        if (complete)
                return v;
        gateway__versions_free(v);
        return NULL;
}

struct err *gateway__versions_start(struct gateway_versions *v, const char *dir)
{
        int64_t deadline = clock_mono_ns() + LOAD_WAIT_NS;
        v->dir = dir;
        task_wake(&v->task);
        TRY(task_start(&v->task, "gateway-versions", NS_PER_SEC, step, v));
        LOCK_SCOPE(&v->lock);
        while (!v->is_loaded && cond_wait_until(&v->changed, &v->lock, deadline))
                continue;
        return NULL;
}

void gateway__versions_free(struct gateway_versions *v)
{
        if (v == NULL)
                return;
        task_stop(&v->task);
        log_err(LOG_WARN, LOG_FOLDER, save(v), "save the index of cached versions");
        cond_fini(&v->changed);
        mutex_fini(&v->lock);
        for (struct shard *shard = v->shards; shard < v->shards + SHARDS; shard++) {
                mutex_fini(&shard->lock);
                free(shard->slots);
        }
        free(v);
}

/* store/chunk/hints.c: see hints.h. Both tables are caches of sets, in which a new entry replaces the oldest.
 *
 * Records that share files are copies, which have the same size and checksum, or results of appends, which begin with
 * the same files. A record is therefore found by its checksum, by its name, and by the first places where the size of its
 * files changes. */
#include "store/chunk/hints.h"
#include "store/disks/reads.h"
#include "store/shared.h"
#include "store/upload/upload.h"

#define MEMORY_PART 512u /* for each of the two tables, and for the keys of the records */
#define TABLE_MIN ((uint64_t)1 << 20)
#define TABLE_MAX ((uint64_t)256 << 20)
#define WAYS 8u
#define TRAITS_MAX 4u
#define IDLE_NS (1800 * NS_PER_SEC)
#define CLAIM_WAIT_NS (60 * NS_PER_SEC)
#define WALK_NS (2 * NS_PER_SEC) /* the caller may hold the lock of a name */

struct file_entry {
        struct hint_key key;
        struct file_hint file; /* size 0: the entry is empty */
        unsigned disk;
};
struct record_entry {
        uint32_t tag; /* of the trait; 0: the entry is empty */
        uint32_t at;  /* in `keys` */
};

struct hints {
        size_t table_bytes;
        atomic_bool notes_records; /* `records` exists */
        atomic_uint restarts;      /* of the walk; changed under the lock */
        struct mutex lock;         /* RANK_LEAF; guards the members up to `walking` */
        struct cond unclaimed;
        struct list claims;
        int64_t used_ns;
        struct file_entry *files;
        struct record_entry *records;
        struct buf keys; /* for each record, the index of its disk and its encoded key */
        bool walking;    /* that thread owns the rest */
        unsigned next_disk;
        struct buf next_key;
};

struct hints *hints_new(uint64_t memory)
{
        struct hints *h = calloc(1, sizeof(*h));
        if (!h)
                return NULL;
        h->table_bytes = (size_t)MIN(MAX(memory / MEMORY_PART, TABLE_MIN), TABLE_MAX);
        mutex_init(&h->lock, "store.hints", RANK_LEAF);
        cond_init(&h->unclaimed);
        list_init(&h->claims);
        return h;
}

static void forget_records(struct hints *h)
{
        atomic_store(&h->notes_records, false);
        free(h->records);
        h->records = NULL;
        buf_fini(&h->keys);
        buf_fini(&h->next_key);
        h->keys = h->next_key = (struct buf)BUF_INIT;
        h->next_disk = 0;
}

static void forget_all(struct hints *h)
{
        forget_records(h);
        free(h->files);
        h->files = NULL;
}

void hints_free(struct hints *h)
{
        if (!h)
                return;
        forget_all(h);
        cond_fini(&h->unclaimed);
        mutex_fini(&h->lock);
        free(h);
}

void hints_tick(struct store *s)
{
        struct hints *h = s->hints;
        LOCK_SCOPE(&h->lock);
        if (!h->walking && clock_mono_ns() - h->used_ns > IDLE_NS)
                forget_all(h);
}

/* ---- files ---- */

static bool is_same_key(struct hint_key x, struct hint_key y)
{
        return x.a == y.a && x.b == y.b;
}

static struct file_entry *file_set_locked(const struct hints *h, struct hint_key key, unsigned disk)
{
        size_t sets = h->table_bytes / (WAYS * sizeof(*h->files));
        return h->files + hash_mix(key.a ^ hash_mix(key.b + disk)) % sets * WAYS;
}

/* WAYS if the set does not have it. */
static unsigned find_file(const struct file_entry *set, struct hint_key key, unsigned disk)
{
        unsigned i = 0;
        while (i < WAYS &&
               !(set[i].file.size > 0 && set[i].disk == disk && is_same_key(set[i].key, key)))
                i++;
        return i;
}

void hints_put_file(struct hints *h, struct hint_key key, unsigned disk, struct file_hint file)
{
        ASSERT(file.size > 0 && disk <= HINT_NO_DISK);
        LOCK_SCOPE(&h->lock);
        h->used_ns = clock_mono_ns();
        if (!h->files && !(h->files = calloc(1, h->table_bytes)))
                return;
        struct file_entry *set = file_set_locked(h, key, disk);
        unsigned replaced = find_file(set, key, disk);
        memmove(set + 1, set, MIN(replaced, WAYS - 1) * sizeof(*set));
        set[0] = (struct file_entry){ key, file, disk };
}

bool hints_get_file(struct hints *h, struct hint_key key, unsigned disk, struct file_hint *ret)
{
        LOCK_SCOPE(&h->lock);
        if (!h->files)
                return false;
        h->used_ns = clock_mono_ns();
        const struct file_entry *set = file_set_locked(h, key, disk);
        unsigned i = find_file(set, key, disk);
        if (i < WAYS)
                *ret = set[i].file;
        return i < WAYS;
}

bool hints_have_files(struct hints *h)
{
        LOCK_SCOPE(&h->lock);
        return h->files != NULL;
}

static bool is_claimed_locked(const struct hints *h, struct hint_key key)
{
        LIST_FOREACH (at, &h->claims) {
                if (is_same_key(LIST_ENTRY(at, struct hint_claim, link)->key, key))
                        return true;
        }
        return false;
}

void hints_claim(struct hints *h, struct hint_claim *c)
{
        int64_t deadline = clock_mono_ns() + CLAIM_WAIT_NS;
        LOCK_SCOPE(&h->lock);
        for (bool in_time = true; in_time && is_claimed_locked(h, c->key);)
                in_time = cond_wait_until(&h->unclaimed, &h->lock, deadline);
        list_append(&h->claims, &c->link);
}

void hints_unclaim(struct hints *h, struct hint_claim *c)
{
        LOCK_SCOPE(&h->lock);
        list_remove(&c->link);
        cond_broadcast(&h->unclaimed);
}

/* ---- records ---- */

static unsigned traits_of(const struct obj_key *key, const struct record *r,
                          uint64_t ret[static TRAITS_MAX])
{
        struct str name = object_name_of(key->name), rest = r->chunks;
        struct record_chunk file = { .size = r->where == RECORD_FILE ? r->size : 0 };
        unsigned n = 0;
        ret[n++] = hash_xxh64(r->cksum, strlen(r->cksum), r->size);
        ret[n++] = hash_xxh64(name.p, name.n, key->bid);
        for (uint64_t end = file.size; n < TRAITS_MAX; end += file.size) {
                struct record_chunk next = { .size = 0 };
                bool more = record_chunk_next(&rest, &next);
                if (file.size > 0 && next.size != file.size)
                        ret[n++] = hash_mix(end ^ hash_mix(file.size));
                if (!more)
                        break;
                file = next;
        }
        return n;
}

static struct record_entry *record_set_locked(const struct hints *h, uint64_t trait)
{
        return h->records + trait % (h->table_bytes / (WAYS * sizeof(*h->records))) * WAYS;
}

static uint32_t tag_of(uint64_t trait)
{
        return (uint32_t)(trait >> 32) | 1;
}

static bool may_share(const struct obj_key *key, const struct record *r)
{
        return r->size >= STORE_SHARED_MIN &&
               (r->where == RECORD_FILE || r->where == RECORD_CHUNKS) && !(key->bid & BID_SLICES);
}

void hints_note_record(struct mountpath *home, const struct obj_key *key, const struct record *r)
{
        struct hints *h = home->store->hints;
        char memory[RECORD_KEY_MAX];
        uint64_t traits[TRAITS_MAX];
        if (!may_share(key, r) || !h || !atomic_load(&h->notes_records))
                return;
        unsigned n = traits_of(key, r, traits);
        LOCK_SCOPE(&h->lock);
        uint32_t at = (uint32_t)h->keys.n;
        if (!h->records || at >= h->table_bytes)
                return;
        buf_addc(&h->keys, (char)home->index);
        buf_add_lstr(&h->keys, record_key_bound(key->bid, key->name, memory));
        for (unsigned i = 0; i < n && !h->keys.bad; i++) {
                struct record_entry *set = record_set_locked(h, traits[i]);
                memmove(set + 1, set, (WAYS - 1) * sizeof(*set));
                set[0] = (struct record_entry){ tag_of(traits[i]), at };
        }
}

static void note_row(struct mountpath *home, struct str k, struct str v)
{
        struct obj_key key;
        struct record r;
        AUTO_ERR struct err *e = record_decode_brief(k, v, &r);
        if (e || r.size < STORE_SHARED_MIN)
                return;
        if (!(e = record_decode(k, v, &r)) && !(e = record_key_parse(k, &key)))
                hints_note_record(home, &key, &r);
}

/* Notes the records from `next` on, and sets it to the first one that is left. A disk that fails gives no hints. */
static void walk_disk(struct mountpath *mp, struct buf *next, int64_t deadline)
{
        AUTO_MOUNTPATH struct mountpath *home = mountpath_enter(mp) ? mp : NULL;
        struct disk_iter *it = NULL;
        if (home)
                err_free(disk_iter_new(home, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        if (!it) {
                buf_clear(next);
                return;
        }
        disk_iter_seek(it, next->n > 0 ? buf_str(next) : STR_NONE);
        for (; disk_iter_valid(it) && clock_mono_coarse_ns() < deadline; disk_iter_next(it))
                note_row(home, disk_iter_key(it), disk_iter_value(it));
        buf_clear(next);
        if (disk_iter_valid(it))
                buf_adds(next, disk_iter_key(it));
        disk_iter_free(it);
}

/* Whether this thread is to continue the walk. It waits for another thread's part. */
static bool begin_walk(struct store *s)
{
        struct hints *h = s->hints;
        int64_t deadline = clock_mono_ns() + WALK_NS;
        LOCK_SCOPE(&h->lock);
        h->used_ns = clock_mono_ns();
        if (h->walking) {
                for (bool in_time = true; in_time && h->walking;)
                        in_time = cond_wait_until(&h->unclaimed, &h->lock, deadline);
                return false;
        }
        if (!h->records)
                h->records = calloc(1, h->table_bytes);
        atomic_store(&h->notes_records, h->records != NULL);
        h->walking = h->records && h->next_disk < atomic_load(&s->nmp);
        return h->walking;
}

/* Commits are noted from before the first row is read, so no record is missed. */
static void walk_on(struct store *s)
{
        struct hints *h = s->hints;
        int64_t deadline = clock_mono_ns() + WALK_NS;
        if (!begin_walk(s))
                return;
        while (h->next_disk < atomic_load(&s->nmp) && clock_mono_ns() < deadline) {
                walk_disk(s->mp[h->next_disk], &h->next_key, deadline);
                h->next_disk += h->next_key.n == 0;
        }
        LOCK_SCOPE(&h->lock);
        h->walking = false;
        cond_broadcast(&h->unclaimed);
}

/* The hinted records that may have one of some traits. */
struct lookup {
        uint64_t traits[TRAITS_MAX];
        unsigned n;
        struct buf keys; /* as in struct hints */
        bool crowded
                [TRAITS_MAX]; /* the trait fills its set, so older records may have been displaced */
};

static void copy_keys(struct hints *h, struct lookup *l)
{
        uint32_t seen[TRAITS_MAX * WAYS];
        unsigned nseen = 0, matches[TRAITS_MAX] = { 0 };
        buf_clear(&l->keys);
        LOCK_SCOPE(&h->lock);
        for (unsigned i = 0; h->records && i < l->n * WAYS; i++) {
                unsigned t = i / WAYS;
                struct record_entry x = record_set_locked(h, l->traits[t])[i % WAYS];
                bool skips = x.tag != tag_of(l->traits[t]);
                matches[t] += !skips;
                l->crowded[t] = matches[t] == WAYS;
                for (unsigned k = 0; k < nseen; k++)
                        skips |= seen[k] == x.at;
                if (skips)
                        continue;
                seen[nseen++] = x.at;
                struct buf_reader in =
                        buf_reader_of((struct str){ h->keys.p + x.at, h->keys.n - x.at });
                buf_addc(&l->keys, (char)buf_get_u8(&in));
                buf_add_lstr(&l->keys, buf_get_lstr(&in));
        }
}

/* Skips the records that are gone, or no longer have large files. */
static void each_record(struct store *s, const struct buf *keys, hints_visit_fn *fn, void *arg)
{
        for (struct buf_reader in = buf_reader_of(buf_str(keys)); !keys->bad && in.p != in.end;) {
                struct mountpath *mp = s->mp[buf_get_u8(&in)];
                struct str k = buf_get_lstr(&in);
                AUTO_MOUNTPATH struct mountpath *home = mountpath_enter(mp) ? mp : NULL;
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                struct obj_key key;
                struct record r;
                if (!home)
                        continue;
                AUTO_ERR struct err *e = disk_get(home, RECORDS_OBJECTS, k, &v);
                if (!e && !(e = record_decode(k, v.data, &r)) && !(e = record_key_parse(k, &key)) &&
                    may_share(&key, &r))
                        fn(arg, home, &key, &r);
        }
}

static void clear_crowded(void *lookup, struct mountpath *home, const struct obj_key *key,
                          const struct record *r)
{
        struct lookup *l = lookup;
        uint64_t traits[TRAITS_MAX];
        (void)home;
        for (unsigned i = 0, n = traits_of(key, r, traits); i < n; i++)
                for (unsigned t = 0; t < l->n; t++)
                        l->crowded[t] &= l->traits[t] != traits[i];
}

static bool is_crowded(const struct lookup *l)
{
        for (unsigned t = 0; t < l->n; t++)
                if (l->crowded[t])
                        return true;
        return false;
}

/* Records that were deleted, or lost with their disk, may have displaced all that are left. Only a new walk finds those. */
static void restart_if_outdated(struct store *s, struct lookup *l, unsigned restarts)
{
        struct hints *h = s->hints;
        if (is_crowded(l))
                each_record(s, &l->keys, clear_crowded, l);
        LOCK_SCOPE(&h->lock);
        if (is_crowded(l) && restarts == atomic_load(&h->restarts) && !h->walking &&
            h->next_disk == atomic_load(&s->nmp)) {
                forget_records(h);
                atomic_fetch_add(&h->restarts, 1);
        }
}

void hints_each_similar(struct store *s, const struct obj_key *key, const struct record *r,
                        hints_visit_fn *fn, void *arg)
{
        struct lookup l = { .keys = BUF_INIT };
        unsigned restarts = atomic_load(&s->hints->restarts);
        l.n = traits_of(key, r, l.traits);
        walk_on(s);
        copy_keys(s->hints, &l);
        restart_if_outdated(s, &l, restarts);
        if (restarts != atomic_load(&s->hints->restarts)) { /* by this thread or another one */
                walk_on(s);
                copy_keys(s->hints, &l);
        }
        each_record(s, &l.keys, fn, arg);
        buf_fini(&l.keys);
}

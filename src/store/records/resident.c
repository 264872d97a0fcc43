/* store/records/resident.c: see resident.h.
 *
 * Entries lie one after the other, as the scan brings them. A slot has the upper bits of a key's
 * hash and where its entry begins; who finds a slot taken tries the next one. What does not fit is
 * left to the database. */
#include "store/records/resident.h"

#include "base/hash.h"
#include "os/bulk.h"
#include "os/clock.h"

#define BYTES_A_LOOKUP 1024u /* a scan of so much of the database costs what one look-up does */
#define BYTES_A_BIT 8u       /* of the database: some nine bits for a record */
#define VALUE_MAX 4096u
#define AT_BITS 40u
#define AT_MASK ((UINT64_C(1) << AT_BITS) - 1)
#define SLOTS_A_KEY 2u

struct __attribute__((packed)) entry_head {
        uint64_t blob_address;
        uint16_t key_n, value_n;
};
struct resident_table {
        struct resident *of;
        struct thread *builder;
        _Atomic uint64_t *changed; /* a bit for each remainder of a hash */
        uint64_t bits;
        uint64_t changes;          /* the tending thread's */
        _Atomic size_t bytes;
        _Atomic bool ended;        /* it answers nothing any more */
        _Atomic bool ready;        /* what follows is complete; the builder's before */
        char *entries;
        size_t room, used;
        uint64_t *slots;           /* behind the entries; 0: empty */
        uint64_t count;
};

static uint64_t hash_of(struct str key)
{
        return hash_xxh64(key.p, key.n, 0);
}

/* Null: there is none. Else it stays until leave(). */
static struct resident_table *enter(struct resident *r)
{
        if (!atomic_load(&r->table))
                return NULL;
        atomic_fetch_add(&r->users, 1);
        struct resident_table *t = atomic_load(&r->table);
        if (!t)
                atomic_fetch_sub(&r->users, 1);
        return t;
}

static void leave(struct resident *r)
{
        atomic_fetch_sub(&r->users, 1);
}

/* ---- changes ---- */

void resident_changes_add(struct resident_changes *c, struct str key)
{
        buf_add_u64(&c->hashes, hash_of(key));
}

void resident_changes_clear(struct resident_changes *c)
{
        buf_clear(&c->hashes);
        c->range = false;
}

void resident_change(struct resident *r, const struct resident_changes *c)
{
        atomic_fetch_add(&r->changes, c->hashes.n / sizeof(uint64_t));
        struct resident_table *t = enter(r);
        if (!t)
                return;
        if (c->range || c->hashes.bad)
                atomic_store(&t->ended, true);
        for (struct buf_reader b = buf_reader_of(buf_str(&c->hashes)); b.p < b.end && !b.bad;) {
                uint64_t bit = buf_get_u64(&b) % t->bits;
                atomic_fetch_or(&t->changed[bit / 64], UINT64_C(1) << bit % 64);
        }
        leave(r);
}

/* ---- reading ---- */

static struct entry_head *entry_at(const struct resident_table *t, size_t at)
{
        return (struct entry_head *)(t->entries + at);
}

static struct str key_of(const struct entry_head *h)
{
        return (struct str){ (const char *)(h + 1), h->key_n };
}

static struct str value_of(const struct entry_head *h)
{
        return (struct str){ key_of(h).p + h->key_n, h->value_n };
}

static uint64_t slot_count(const struct resident_table *t)
{
        return SLOTS_A_KEY * t->count + 1;
}

/* The key's entry, or null. */
static struct entry_head *find(const struct resident_table *t, struct str key)
{
        uint64_t hash = hash_of(key), bit = hash % t->bits, n = slot_count(t);
        __builtin_prefetch(&t->slots[hash % n]);
        if (atomic_load(&t->changed[bit / 64]) >> bit % 64 & 1 || atomic_load(&t->ended))
                return NULL;
        for (uint64_t i = hash % n; t->slots[i] != 0; i = (i + 1) % n) {
                if ((t->slots[i] ^ hash) >> AT_BITS != 0)
                        continue;
                struct entry_head *h = entry_at(t, (t->slots[i] & AT_MASK) - 1);
                if (str_eq(key_of(h), key))
                        return h;
        }
        return NULL;
}

struct str resident_get(struct resident *r, struct str key)
{
        struct resident_table *t = enter(r);
        if (!t)
                return STR_NONE;
        const struct entry_head *h = atomic_load(&t->ready) ? find(t, key) : NULL;
        struct str value = h ? (struct str){ str_dup(value_of(h)), h->value_n } : STR_NONE;
        leave(r);
        return value;
}

uint64_t resident_blob_address(struct resident *r, struct str key)
{
        struct resident_table *t = enter(r);
        if (!t)
                return 0;
        const struct entry_head *h = atomic_load(&t->ready) ? find(t, key) : NULL;
        uint64_t address = h ? h->blob_address : 0;
        if (h && address == 0)
                resident_note_bad_address(r);
        leave(r);
        return address;
}

void resident_note_bad_address(struct resident *r)
{
        atomic_fetch_add_explicit(&r->bad_addresses, 1, memory_order_relaxed);
}

void resident_note_lookup(struct resident *r)
{
        atomic_fetch_add_explicit(&r->lookups, 1, memory_order_relaxed);
}

/* ---- making it ---- */

static size_t size_with(size_t entry_bytes, uint64_t count)
{
        size_t slots = SLOTS_A_KEY * count + 2; /* one is lost to alignment */
        return entry_bytes + slots * sizeof(uint64_t);
}

/* False: it is full. */
static bool append(struct resident_table *t, struct str key, struct str value)
{
        struct entry_head h = { .key_n = (uint16_t)key.n, .value_n = (uint16_t)value.n };
        if (key.n > UINT16_MAX || value.n > VALUE_MAX)
                return true;
        size_t end = t->used + sizeof h + key.n + value.n;
        if (size_with(end, t->count + 1) > t->room)
                return false;
        char *p = mempcpy(t->entries + t->used, &h, sizeof h);
        p = mempcpy(p, key.p, key.n);
        memcpy(p, value.p, value.n);
        t->used = end;
        t->count++;
        return true;
}

static struct err *scan(struct resident_table *t)
{
        struct records_iter *it;
        mutex_lock(t->of->writers); /* a batch that has not seen this table is in the snapshot */
        mutex_unlock(t->of->writers);
        TRY(records_iter_new(t->of->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        records_iter_seek(it, STR_NONE);
        while (records_iter_valid(it) && !atomic_load(&t->ended) &&
               append(t, records_iter_key(it), records_iter_value(it)))
                records_iter_next(it);
        struct err *e = records_iter_error(it);
        records_iter_free(it);
        return e;
}

static void fill_slots(struct resident_table *t)
{
        uint64_t n = slot_count(t);
        t->slots = (uint64_t *)(void *)t->entries + (t->used + 7) / 8;
        for (size_t at = 0; at < t->used && !atomic_load(&t->ended);) {
                const struct entry_head *h = entry_at(t, at);
                uint64_t hash = hash_of(key_of(h)), i = hash % n;
                while (t->slots[i] != 0)
                        i = (i + 1) % n;
                t->slots[i] = (hash & ~AT_MASK) | (at + 1);
                at += sizeof *h + h->key_n + h->value_n;
        }
}

/* The first address of a key is the newest. */
static void set_address(void *table, struct str key, uint64_t address)
{
        struct entry_head *h = find(table, key);
        if (h && h->blob_address == 0)
                h->blob_address = address;
}

static void build(void *arg)
{
        struct resident_table *t = arg;
        AUTO_ERR struct err *e = scan(t); /* who reads what is damaged is told by the database */
        if (e)
                atomic_store(&t->ended, true);
        atomic_store(&t->bytes, size_with(t->used, t->count));
        fill_slots(t);
        records_blob_addresses(t->of->records, &t->ended, set_address, t);
        atomic_store(&t->ready, true);
}

static void begin(struct resident *r, uint64_t stored, size_t room)
{
        struct resident_table *t = calloc(1, sizeof *t);
        if (!t)
                return;
        t->of = r;
        t->bits = MAX(stored / BYTES_A_BIT, UINT64_C(1) << 16) | 1;
        t->changed = calloc(t->bits / 64 + 1, sizeof *t->changed);
        t->room = (size_t)MIN((uint64_t)room, AT_MASK);
        t->bytes = (size_t)MIN((uint64_t)t->room, 2 * stored); /* so that the caches make room meanwhile */
        t->entries = bulk_map(t->room);
        if (!t->changed || !t->entries) {
                free((void *)t->changed);
                bulk_unmap(t->entries, t->room);
                free(t);
                return;
        }
        atomic_store(&r->table, t);
        AUTO_ERR struct err *e = thread_start(&t->builder, "resident", THREAD_WORKER, build, t);
        if (e)
                resident_drop(r);
}

void resident_tend(struct resident *r, uint64_t stored, size_t room)
{
        struct resident_table *t = atomic_load(&r->table);
        uint64_t lookups = atomic_exchange(&r->lookups, 0);
        uint64_t changes = atomic_exchange(&r->changes, 0);
        uint64_t bad_addresses = atomic_exchange(&r->bad_addresses, 0);
        bool ready = t && atomic_load(&t->ready);
        /* A change looks up what it replaces. */
        r->unserved = lookups >= 2 * changes && (!t || ready) ? r->unserved + lookups : 0;
        bool pays = r->unserved >= MAX(stored / BYTES_A_LOOKUP, (uint64_t)RESIDENT_LOOKUPS_MIN);
        if (t) {
                t->changes += changes + bad_addresses;
                bool outdated = ready && t->changes > (pays ? t->count / 16 : t->count);
                if (!outdated && !atomic_load(&t->ended) && resident_bytes(r) <= room)
                        return;
                resident_drop(r);
        }
        if (pays && stored < room) { /* usually, more than half of the records then fit */
                r->unserved = 0;
                begin(r, stored, room);
        }
}

size_t resident_bytes(const struct resident *r)
{
        const struct resident_table *t = atomic_load(&r->table);
        return t ? atomic_load(&t->bytes) : 0;
}

void resident_drop(struct resident *r)
{
        struct resident_table *t = atomic_load(&r->table);
        if (!t)
                return;
        atomic_store(&t->ended, true); /* first: from the next line on writers do not see it */
        atomic_store(&r->table, NULL);
        if (t->builder)
                thread_join(t->builder);
        while (atomic_load(&r->users) > 0)
                clock_sleep_ns(NS_PER_MS);
        bulk_unmap(t->entries, t->room);
        free((void *)t->changed);
        free(t);
}

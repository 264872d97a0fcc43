/* store/cache.c: a hash table in shards, each with its lock, its clock hand and its part of the bounds. See cache.h for
 * what makes it coherent. */
#include "store/cache.h"

#define SHARD_BITS_MIN 4u
#define SHARD_BITS_MAX 8u
#define SHARD_BYTES ((size_t)4 << 20) /* a cache has more shards only if each gets this much */
#define SHARD_FILES 512u
#define TRIES 64u /* of a loop at a busy lock, which is held for less than a microsecond */
#define SLOTS 512u /* change counters per shard */
#define BUCKETS_MIN 64u
#define COUNTS 32768u /* counters of requests per shard; two for each key, of which the smaller counts */
#define COUNT_MAX 15u
#define LOOKUPS_MIN 4096u
#define RESIZE_STEP 1024u
#define AHEAD_PART 16u /* of the bytes of a shard: for what is read ahead */
#define AHEAD_BYTES                                                                                \
        ((size_t)1                                                                                 \
         << 20) /* a small shard lends so much to it, but at most half, so that a few batches fit */

struct slot {
        uint32_t generation; /* grows when a change begins and when it ends */
        uint32_t changing;   /* changes in progress */
};
struct shard {
        struct mutex lock;
        struct content **buckets;
        size_t nbuckets; /* power of two */
        struct list clock; /* the hand is its head: the next to be looked at comes first */
        struct list ahead; /* contents that wait for their reader; the oldest first */
        size_t bytes, ahead_bytes, entries; /* bytes: of the clock */
        unsigned files;
        uint64_t hits, misses;
        struct slot slots[SLOTS];
        size_t lookups; /* since the counts were halved */
        uint8_t counts[COUNTS];
};
struct cache {
        _Atomic size_t max_bytes; /* per shard */
        unsigned max_files;
        uint64_t let_go; /* bytes, by cache_resize */
        unsigned bits, n; /* n is 2 to the power of bits */
        struct shard shards[];
};

static struct shard *shard_of(struct cache *c, uint64_t digest)
{
        return &c->shards[digest >> (64 - c->bits)];
}

/* Chooses one of n chains. All versions of a name have one digest, and so do their slices, but they must not
 * share a chain: reading 100,000 of them would take quadratic time. */
static size_t chain_of(const struct obj_key *key, uint64_t digest, size_t n)
{
        bool shares_digest = key->bid & BID_LAYOUTS || object_is_older(key->name);
        return (shares_digest ? digest ^ hash_xxh3(key->name.p, key->name.n) : digest) & (n - 1);
}

static struct slot *slot_of(struct shard *sh, uint64_t digest)
{
        return &sh->slots[(digest >> 40) % SLOTS];
}

struct err *cache_new(size_t bytes, unsigned files, struct cache **ret)
{
        unsigned bits = SHARD_BITS_MIN;
        while (bits < SHARD_BITS_MAX && bytes >> (bits + 1) >= SHARD_BYTES && files >> (bits + 1) >= SHARD_FILES)
                bits++;
        struct cache *c = calloc(1, sizeof *c + (sizeof c->shards[0] << bits));
        if (!c)
                return err_static(ERR_NO_MEMORY);
        c->bits = bits;
        c->n = 1u << bits;
        c->max_bytes = MAX(bytes / c->n, 1);
        c->max_files = MAX(files / c->n, 1);
        bool ok = true;
        for (unsigned i = 0; i < c->n; i++) {
                struct shard *sh = &c->shards[i];
                mutex_init(&sh->lock, "cache", RANK_STORE_CACHE);
                list_init(&sh->clock);
                list_init(&sh->ahead);
                sh->buckets = calloc(BUCKETS_MIN, sizeof *sh->buckets);
                sh->nbuckets = sh->buckets ? BUCKETS_MIN : 0;
                ok = ok && sh->buckets;
        }
        if (!ok) {
                cache_free(c);
                return err_static(ERR_NO_MEMORY);
        }
        *ret = c;
        return NULL;
}

void cache_free(struct cache *c)
{
        if (!c)
                return;
        cache_drop_all(c);
        for (unsigned i = 0; i < c->n; i++) {
                free(c->shards[i].buckets);
                mutex_fini(&c->shards[i].lock);
        }
        free(c);
}

static struct content **find_locked(struct shard *sh, const struct obj_key *key, uint64_t digest)
{
        struct content **pp = &sh->buckets[chain_of(key, digest, sh->nbuckets)];
        while (*pp && ((*pp)->digest != digest || (*pp)->key.bid != key->bid || !str_eq((*pp)->key.name, key->name)))
                pp = &(*pp)->hash_next;
        return pp;
}

/* Takes x out; the cache's reference passes to the caller's list. */
static void remove_locked(struct shard *sh, struct content **pp, struct content **dropped)
{
        struct content *x = *pp;
        ASSERT(x);
        *pp = x->hash_next;
        list_remove(&x->clock);
        x->cached = false;
        *(x->ahead ? &sh->ahead_bytes : &sh->bytes) -= x->cost;
        sh->files -= x->nslots;
        sh->entries--;
        x->hash_next = *dropped;
        *dropped = x;
}

/* Gives the references of removed contents back, outside of the lock. */
static void release(struct content *dropped)
{
        while (dropped) {
                struct content *x = dropped;
                dropped = x->hash_next;
                content__save_atime(x);
                content_unref(x);
        }
}

/* ---- how often is it asked for ---- */

static uint8_t *count_at(struct shard *sh, uint64_t digest, unsigned row)
{
        return &sh->counts[(row ? digest >> 20 : digest) % COUNTS];
}

static void count_locked(struct shard *sh, uint64_t digest)
{
        for (unsigned row = 0; row < 2; row++) {
                uint8_t *n = count_at(sh, digest, row);
                if (*n < COUNT_MAX)
                        ++*n;
        }
        if (++sh->lookups < MAX(10 * sh->entries, (size_t)LOOKUPS_MIN))
                return;
        sh->lookups = 0;
        for (unsigned i = 0; i < COUNTS; i++)
                sh->counts[i] /= 2; /* what was long ago counts less */
}

static unsigned asked(struct shard *sh, uint64_t digest)
{
        return MIN(*count_at(sh, digest, 0), *count_at(sh, digest, 1));
}

/* Bytes of a shard for contents that stay. */
static size_t room(const struct cache *c)
{
        size_t all = c->max_bytes;
        return all - all / AHEAD_PART;
}

static bool has_room(const struct cache *c, const struct shard *sh, size_t bytes, unsigned files)
{
        return sh->bytes + bytes <= room(c) &&
               sh->bytes + sh->ahead_bytes + bytes <= c->max_bytes &&
               sh->files + files <= c->max_files;
}

/* The cache remembers what was verified, so a miss costs a large object far more than a small one. */
static bool is_dearer_to_verify(const struct content *x, const struct content *other)
{
        return x->nslots > 0 && !x->may_pass && x->record.size / COUNT_MAX > MAX(other->record.size, (uint64_t)1 << 20);
}

/* Whether it may take the place of the one that is next to go. A difference of one says nothing: of a set that is read
 * again and again it only means which was read first this time. */
static bool is_welcome_locked(const struct cache *c, struct shard *sh, const struct content *x)
{
        if (has_room(c, sh, x->cost, x->nslots) || list_empty(&sh->clock))
                return true;
        struct content *next = LIST_ENTRY(sh->clock.next, struct content, clock);
        for (size_t looks = sh->entries; looks && atomic_exchange(&next->hot, false); looks--) {
                list_remove(&next->clock);
                list_append(&sh->clock, &next->clock);
                next = LIST_ENTRY(sh->clock.next, struct content, clock);
        }
        if (asked(sh, x->digest) > MIN(asked(sh, next->digest), COUNT_MAX - 2) + 1 || is_dearer_to_verify(x, next))
                return true;
        list_remove(&next->clock); /* the next comer is compared with another one */
        list_append(&sh->clock, &next->clock);
        return false;
}

/* At most so many are looked at. */
static void evict_locked(struct cache *c, struct shard *sh, size_t looks, struct content **dropped)
{
        /* Each content is looked at no more than twice: the first look takes its mark. */
        for (; looks && !list_empty(&sh->clock) && !has_room(c, sh, 0, 0); looks--) {
                struct content *x = LIST_ENTRY(sh->clock.next, struct content, clock);
                if (atomic_exchange_explicit(&x->hot, false, memory_order_relaxed)) {
                        list_remove(&x->clock);
                        list_append(&sh->clock, &x->clock);
                } else
                        remove_locked(sh, find_locked(sh, &x->key, x->digest), dropped);
        }
}

/* They are many only if their readers do not come. */
static void bound_ahead_locked(const struct cache *c, struct shard *sh, struct content **dropped)
{
        size_t all = c->max_bytes, least = MIN(all / 2, AHEAD_BYTES);
        while (sh->ahead_bytes > MAX(all / AHEAD_PART, least)) {
                struct content *x = LIST_ENTRY(sh->ahead.next, struct content, clock);
                remove_locked(sh, find_locked(sh, &x->key, x->digest), dropped);
        }
}

static void grow_locked(struct shard *sh)
{
        size_t n = sh->nbuckets * 2;
        struct content **buckets = calloc(n, sizeof *buckets);
        if (!buckets)
                return; /* Longer chains are slow, not wrong. */
        for (size_t i = 0; i < sh->nbuckets; i++)
                for (struct content *x = sh->buckets[i], *next; x; x = next) {
                        next = x->hash_next;
                        size_t chain = chain_of(&x->key, x->digest, n);
                        x->hash_next = buckets[chain];
                        buckets[chain] = x;
                }
        free(sh->buckets);
        sh->buckets = buckets;
        sh->nbuckets = n;
}

static bool lock_soon(struct shard *sh)
{
        for (unsigned i = 0; i < TRIES; i++)
                if (mutex_trylock(&sh->lock))
                        return true;
        return false;
}

struct content *cache_get(struct cache *c, const struct obj_key *key, uint64_t digest, bool wait)
{
        struct shard *sh = shard_of(c, digest);
        if (wait)
                mutex_lock(&sh->lock);
        else if (!lock_soon(sh))
                return NULL;
        struct content **pp = find_locked(sh, key, digest), *x = *pp, *taken = NULL;
        if (x || wait) /* else it is asked for again */
                count_locked(sh, digest);
        if (x) {
                if (x->ahead)
                        remove_locked(sh, pp, &taken); /* with the cache's reference */
                else
                        atomic_fetch_add_explicit(&x->refs, 1, memory_order_relaxed);
                atomic_store_explicit(&x->hot, true, memory_order_relaxed);
                sh->hits++;
        } else
                sh->misses++;
        mutex_unlock(&sh->lock);
        return x;
}

struct content *cache_peek(struct cache *c, const struct obj_key *key, uint64_t digest)
{
        struct shard *sh = shard_of(c, digest);
        LOCK_SCOPE(&sh->lock);
        struct content *x = *find_locked(sh, key, digest);
        return x ? content_ref(x) : NULL;
}

bool cache_was_requested(struct cache *c, uint64_t digest)
{
        struct shard *sh = shard_of(c, digest);
        LOCK_SCOPE(&sh->lock);
        return asked(sh, digest) > 1;
}

uint64_t cache_ticket(struct cache *c, uint64_t digest)
{
        struct shard *sh = shard_of(c, digest);
        LOCK_SCOPE(&sh->lock);
        struct slot *slot = slot_of(sh, digest);
        return slot->changing ? 0 : (uint64_t)slot->generation + 1;
}

static void insert_locked(struct cache *c, struct shard *sh, struct content *x, struct content **dropped)
{
        if (sh->entries >= sh->nbuckets)
                grow_locked(sh);
        struct content **head = &sh->buckets[chain_of(&x->key, x->digest, sh->nbuckets)];
        x->hash_next = *head;
        *head = x;
        x->cached = x->was_cached = true;
        atomic_fetch_add_explicit(&x->refs, 1, memory_order_relaxed);
        sh->files += x->nslots;
        sh->entries++;
        bound_ahead_locked(c, sh, dropped);
        evict_locked(c, sh, 2 * sh->entries, dropped);
}

/* Its place among those that stay, or among those that wait for their reader. False: neither. */
static bool choose_place_locked(const struct cache *c, struct shard *sh, struct content *x, bool stays, bool ahead)
{
        stays = stays || is_welcome_locked(c, sh, x);
        if (!stays && (!ahead || x->nslots || x->cost > c->max_bytes / AHEAD_PART))
                return false;
        x->ahead = !stays;
        list_append(stays ? &sh->clock : &sh->ahead, &x->clock);
        *(stays ? &sh->bytes : &sh->ahead_bytes) += x->cost;
        return true;
}

void cache_insert(struct cache *c, struct content *x, uint64_t ticket, bool ahead)
{
        struct shard *sh = shard_of(c, x->digest);
        struct content *dropped = NULL;
        mutex_lock(&sh->lock);
        struct slot *slot = slot_of(sh, x->digest);
        struct content **pp = find_locked(sh, &x->key, x->digest);
        if (!slot->changing && ticket == (uint64_t)slot->generation + 1 && x->cost <= room(c) &&
            x->nslots <= c->max_files) {
                bool stays = (*pp && !(*pp)->ahead) || !x->mp; /* a block (blocks.h) is known to be in demand */
                if (*pp) /* Another reader loaded the same. */
                        remove_locked(sh, pp, &dropped);
                if (choose_place_locked(c, sh, x, stays, ahead))
                        insert_locked(c, sh, x, &dropped);
        }
        mutex_unlock(&sh->lock);
        release(dropped);
}

uint64_t cache_resize(struct cache *c, size_t bytes)
{
        atomic_store(&c->max_bytes, MAX(bytes / c->n, 1));
        for (unsigned i = 0; i < c->n; i++) {
                struct shard *sh = &c->shards[i];
                for (bool fits = false; !fits;) { /* readers get in between */
                        struct content *dropped = NULL;
                        mutex_lock(&sh->lock);
                        size_t before = sh->bytes;
                        evict_locked(c, sh, RESIZE_STEP, &dropped);
                        bound_ahead_locked(c, sh, &dropped);
                        c->let_go += before - sh->bytes;
                        fits = has_room(c, sh, 0, 0);
                        mutex_unlock(&sh->lock);
                        release(dropped);
                }
        }
        return c->let_go;
}

void cache_change_begin(struct cache *c, const struct obj_key *key, uint64_t digest)
{
        struct shard *sh = shard_of(c, digest);
        struct content *dropped = NULL;
        mutex_lock(&sh->lock);
        struct slot *slot = slot_of(sh, digest);
        slot->generation++;
        slot->changing++;
        struct content **pp = find_locked(sh, key, digest);
        if (*pp)
                remove_locked(sh, pp, &dropped);
        mutex_unlock(&sh->lock);
        if (dropped)
                content_unref(dropped); /* Its time of access goes with the record. */
}

void cache_change_end(struct cache *c, uint64_t digest)
{
        struct shard *sh = shard_of(c, digest);
        LOCK_SCOPE(&sh->lock);
        struct slot *slot = slot_of(sh, digest);
        ASSERT(slot->changing);
        slot->generation++;
        slot->changing--;
}

void cache_drop(struct cache *c, bool (*which)(void *arg, const struct content *x), void *arg)
{
        for (unsigned i = 0; i < c->n; i++) {
                struct shard *sh = &c->shards[i];
                struct content *dropped = NULL;
                mutex_lock(&sh->lock);
                for (unsigned j = 0; j < SLOTS; j++)
                        sh->slots[j].generation++;
                for (size_t j = 0; j < sh->nbuckets; j++)
                        for (struct content **pp = &sh->buckets[j]; *pp;)
                                if (which(arg, *pp))
                                        remove_locked(sh, pp, &dropped);
                                else
                                        pp = &(*pp)->hash_next;
                mutex_unlock(&sh->lock);
                release(dropped);
        }
}

static bool any(void *arg, const struct content *x)
{
        (void)arg;
        (void)x;
        return true;
}

void cache_drop_all(struct cache *c)
{
        cache_drop(c, any, NULL);
}

void cache_drop_content(struct cache *c, struct content *x)
{
        struct shard *sh = shard_of(c, x->digest);
        struct content *dropped = NULL;
        mutex_lock(&sh->lock);
        if (x->cached)
                remove_locked(sh, find_locked(sh, &x->key, x->digest), &dropped);
        mutex_unlock(&sh->lock);
        if (dropped)
                content_unref(dropped);
}

void cache_stats(struct cache *c, struct store_stats *ret)
{
        for (unsigned i = 0; i < c->n; i++) {
                struct shard *sh = &c->shards[i];
                LOCK_SCOPE(&sh->lock);
                ret->cache_bytes += sh->bytes + sh->ahead_bytes;
                ret->cache_entries += sh->entries;
                ret->cache_files += sh->files;
                ret->cache_hits += sh->hits;
                ret->cache_misses += sh->misses;
        }
}

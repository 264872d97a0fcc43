/* store/blocks.c: see blocks.h. A block is a content in memory that has no mountpath. */
#include "store/blocks.h"

#include "store/cache.h"
#include "store/engine.h"

static uint64_t digest_of_block(const struct obj_key *key)
{
        ASSERT(key->name.n > 0 && key->name.p[0] == '\0');
        return hash_xxh64(key->name.p, key->name.n, key->bid);
}

bool store_block_read(struct store *s, const struct obj_key *key, size_t offset, void *p, size_t n)
{
        struct content *c = cache_peek(s->cache, key, digest_of_block(key));
        if (c == NULL)
                return false;
        bool inside = offset + n <= c->record.size;
        if (inside && n > 0)
                memcpy(p, c->mem + offset, n);
        atomic_store_explicit(&c->hot, true, memory_order_relaxed);
        content_unref(c);
        return inside;
}

void store_block_take(struct store *s, const struct obj_key *key, char *data, size_t size)
{
        struct content *c = calloc(1, sizeof(*c) + key->name.n);
        if (c == NULL) {
                free(data);
                return;
        }
        mutex_init(&c->lock, "block", RANK_LEAF);
        c->refs = 1;
        c->hot = true;
        c->store = s;
        c->digest = digest_of_block(key);
        c->key = (struct obj_key){ key->bid,
                                   { memcpy(c + 1, key->name.p, key->name.n), key->name.n } };
        c->mem = data;
        c->record.size = size;
        c->cost = sizeof(*c) + key->name.n + size;
        cache_insert(s->cache, c, cache_ticket(s->cache, c->digest), false);
        content_unref(c);
}

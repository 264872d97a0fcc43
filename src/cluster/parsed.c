/* cluster/parsed.c: see parsed.h.
 *
 * Documents are immutable, and an entry holds a reference to its own. The same address therefore means the same text. */
#include "cluster/parsed.h"

#include <stdlib.h>

#include "base/arena_hold.h"
#include "base/hash.h"
#include "base/list.h"
#include "cluster/state/docs.h"
#include "cluster/state/publish.h"
#include "os/memory_shares.h"
#include "os/thread.h"

#define UNSHARED_MAX 128u          /* parsing this little costs less than sharing it */
#define LOOP_MAX ((size_t)4 << 10) /* parsing more would delay the other clients of a loop */
#define CHAINS 4096u

struct entry {
        atomic_uint refs;
        struct entry *next; /* in its chain; under the lock */
        struct list use;    /* under the lock */
        /* Immutable: */
        struct doc_ref *doc;
        doc_parse_fn *parse;
        struct str context;
        const void *value;
        struct arena arena;
};

static struct {
        struct mutex lock; /* guards the rest */
        struct entry *chains[CHAINS];
        struct list uses; /* the most recent first */
        size_t bytes;
} cache = { .lock = { .m = PTHREAD_MUTEX_INITIALIZER, .name = "parsed", .rank = RANK_LEAF },
            .uses = { &cache.uses, &cache.uses } };

static void unref(void *entry)
{
        struct entry *en = entry;
        if (atomic_fetch_sub(&en->refs, 1) != 1)
                return;
        arena_fini(&en->arena);
        cluster__doc_unref(en->doc);
        free(en);
}

static size_t size_of(const struct entry *en)
{
        return sizeof(*en) + en->arena.used + en->doc->body.n;
}

/* The link to the entry for any text of this document, or the empty link at the end of its chain. */
static struct entry **find_locked(struct str key, doc_parse_fn *parse)
{
        struct entry **at = &cache.chains[hash_xxh64(key.p, key.n, 0) % CHAINS];
        while (*at != NULL && ((*at)->parse != parse || !str_eq((*at)->doc->key, key)))
                at = &(*at)->next;
        return at;
}

static void drop_locked(struct entry *en)
{
        struct entry **at = find_locked(en->doc->key, en->parse);
        ASSERT(*at == en && cache.bytes >= size_of(en));
        *at = en->next;
        list_remove(&en->use);
        cache.bytes -= size_of(en);
        unref(en);
}

static struct entry *take(const struct doc_ref *doc, doc_parse_fn *parse, struct str context)
{
        LOCK_SCOPE(&cache.lock);
        struct entry *en = *find_locked(doc->key, parse);
        if (en == NULL || en->doc != doc || !str_eq(en->context, context))
                return NULL;
        list_remove(&en->use);
        list_prepend(&cache.uses, &en->use);
        atomic_fetch_add(&en->refs, 1);
        return en;
}

static void keep(struct entry *en)
{
        uint64_t most = memory_share(MEMORY_PARSED_DOCUMENTS);
        LOCK_SCOPE(&cache.lock);
        struct entry *old = *find_locked(en->doc->key, en->parse);
        if (old != NULL)
                drop_locked(old);
        while (cache.bytes > 0 && cache.bytes + size_of(en) > most)
                drop_locked(LIST_ENTRY(cache.uses.prev, struct entry, use));
        *find_locked(en->doc->key, en->parse) = en;
        list_prepend(&cache.uses, &en->use);
        cache.bytes += size_of(en);
        atomic_fetch_add(&en->refs, 1);
}

static struct err *parse_entry(const struct doc_ref *doc, doc_parse_fn *parse, struct str context,
                               struct entry **ret)
{
        struct entry *en = calloc(1, sizeof(*en));
        if (en == NULL)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&en->refs, 1);
        arena_init(&en->arena, 1024, 0);
        en->doc = cluster__doc_ref((struct doc_ref *)(uintptr_t)doc);
        en->parse = parse;
        en->context = str_arena(&en->arena, context);
        struct err *e = en->context.n == context.n
                                ? parse(&en->arena, doc->body, en->context, &en->value)
                                : err_static(ERR_NO_MEMORY);
        if (e != NULL) {
                unref(en);
                return e;
        }
        keep(en);
        *ret = en;
        return NULL;
}

struct err *cluster_doc_parsed(struct cluster *c, struct str key, doc_parse_fn *parse,
                               struct str context, struct arena *a, const void **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct doc_ref *doc = cluster__docs_get(cluster__snapshot_docs(s), key);
        *ret = NULL;
        if (doc == NULL)
                return NULL;
        if (doc->body.n <= UNSHARED_MAX) {
                struct str body = str_arena(a, doc->body), own = str_arena(a, context);
                return body.p != NULL && own.n == context.n ? parse(a, body, own, ret)
                                                            : err_static(ERR_NO_MEMORY);
        }
        struct entry *en = take(doc, parse, context);
        if (en == NULL && doc->body.n > LOOP_MAX && thread_role() == THREAD_LOOP)
                return err_static(ERR_BUSY);
        if (en == NULL)
                TRY(parse_entry(doc, parse, context, &en));
        if (!arena_hold(a, unref, en)) {
                unref(en);
                return err_static(ERR_NO_MEMORY);
        }
        *ret = en->value;
        return NULL;
}

/* flow/hub/parsed.c: the hub's documents in parsed form, and the ones that a node has used last.
 *
 * Every download needs three documents, and a tree can be megabytes long. Each is read from the store again after a few
 * minutes, which tells the job lru that it is in use. */
#include "flow/hub/priv.h"

#define SLOTS 512u
#define BYTES_MAX ((size_t)96 << 20)
#define LIFE_NS (300 * NS_PER_SEC)

struct slot {
        struct hub_document *document; /* null: free */
        unsigned char key[HASH_SHA256_BYTES];
        int64_t made_ns, used_ns;
};
struct flow_hub {
        struct mutex lock; /* RANK_LEAF; guards all */
        size_t bytes;
        struct slot slots[SLOTS];
};

struct err *hub__document_new(enum hub_kind kind, int64_t checked_ns, struct buf *body, struct hub_document **ret)
{
        TRY(buf_err(body));
        AUTO_DOCUMENT struct hub_document *d = calloc(1, sizeof(*d));
        if (d == NULL)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&d->refs, 1);
        d->checked_ns = checked_ns;
        d->body = *body;
        *body = (struct buf)BUF_INIT;
        if (kind == HUB_KIND_REVISION)
                TRY(hub_info_read(buf_str(&d->body), &d->info));
        if (kind == HUB_KIND_TREE || kind == HUB_KIND_FILE)
                TRY(hub_tree_read(buf_str(&d->body), &d->entries, &d->n));
        *ret = d;
        d = NULL;
        return NULL;
}

void hub__document_unref(struct hub_document *d)
{
        if (d == NULL || atomic_fetch_sub(&d->refs, 1) > 1)
                return;
        buf_fini(&d->body);
        free(d->entries);
        free(d);
}

struct err *flow__hub_new(struct flow_hub **ret)
{
        struct flow_hub *h = calloc(1, sizeof(*h));
        if (h == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&h->lock, "hub documents", RANK_LEAF);
        *ret = h;
        return NULL;
}

void flow__hub_free(struct flow_hub *h)
{
        if (h == NULL)
                return;
        for (unsigned i = 0; i < SLOTS; i++)
                hub__document_unref(h->slots[i].document);
        mutex_fini(&h->lock);
        free(h);
}

static size_t bytes_of(const struct hub_document *d)
{
        return d->body.cap + d->n * sizeof(*d->entries);
}

static void clear_locked(struct flow_hub *h, struct slot *s)
{
        if (s == NULL || s->document == NULL)
                return;
        h->bytes -= bytes_of(s->document);
        hub__document_unref(s->document);
        *s = (struct slot){ .document = NULL };
}

static struct slot *find_locked(struct flow_hub *h, const unsigned char *key)
{
        for (struct slot *s = h->slots; s < h->slots + SLOTS; s++)
                if (s->document != NULL && memcmp(s->key, key, sizeof(s->key)) == 0)
                        return s;
        return NULL;
}

/* The least recently used slot. A free one counts as the oldest, unless only occupied ones are wanted. */
static struct slot *oldest_locked(struct flow_hub *h, bool occupied)
{
        struct slot *oldest = NULL;
        for (struct slot *s = h->slots; s < h->slots + SLOTS; s++)
                if ((!occupied || s->document != NULL) && (oldest == NULL || s->used_ns < oldest->used_ns))
                        oldest = s;
        return oldest;
}

void hub__remember(struct node *n, const struct bucket *b, struct str name, struct hub_document *d)
{
        struct flow_hub *h = n->work->hub;
        struct slot new = { .document = d, .made_ns = clock_mono_ns(), .used_ns = clock_mono_ns() };
        hash_hmac_sha256(&b->bid, sizeof(b->bid), name.p, name.n, new.key);
        LOCK_SCOPE(&h->lock);
        clear_locked(h, find_locked(h, new.key));
        if (d == NULL)
                return;
        while (h->bytes > 0 && h->bytes + bytes_of(d) > BYTES_MAX)
                clear_locked(h, oldest_locked(h, true));
        struct slot *s = oldest_locked(h, false);
        clear_locked(h, s);
        atomic_fetch_add(&d->refs, 1);
        h->bytes += bytes_of(d);
        *s = new;
}

struct hub_document *hub__recall(struct node *n, const struct bucket *b, struct str name, int64_t since_ns)
{
        struct flow_hub *h = n->work->hub;
        unsigned char key[HASH_SHA256_BYTES];
        int64_t now = clock_mono_ns();
        hash_hmac_sha256(&b->bid, sizeof(b->bid), name.p, name.n, key);
        LOCK_SCOPE(&h->lock);
        struct slot *s = find_locked(h, key);
        if (s == NULL || now - s->made_ns > LIFE_NS)
                return NULL;
        struct hub_document *d = s->document;
        if (now >= d->until_ns && (d->code != ERR_NONE || d->checked_ns < since_ns))
                return NULL;
        s->used_ns = now;
        atomic_fetch_add(&d->refs, 1);
        return d;
}

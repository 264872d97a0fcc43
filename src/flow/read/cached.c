/* flow/read/cached.c: see cached.h. Encrypted data stays encrypted on the cache's disks. */
#include "flow/read/cached.h"

#include "flow/crypt/plaintext.h"
#include "flow/read/reader.h"
#include "flow/read/version.h"
#include "flow/work.h"
#include "host/cache.h"
#include "store/memory_share.h"

struct cached {
        struct flow_object source; /* its metadata has no strings */
        struct host_reader stored;
        struct host_reader plain; /* all zero, unless holders can decrypt samples */
        unsigned char secret[HOST_SECRET_SIZE];
        uint64_t from, until; /* the selected range */
};

static struct err *fetch_stored(void *source, uint64_t offset, char *p, size_t n)
{
        TRY(flow_object_select(source, offset, n));
        return flow_object_read(source, offset, p, n);
}

/* How far a read may fetch. */
static uint64_t horizon(const struct cached *c, uint64_t offset, uint64_t until)
{
        if (!flow_is_arriving(&c->source.meta) || offset < c->from)
                return until;
        return host_arriving_until(c->from, offset, until);
}

static struct err *read_cached(void *cached, uint64_t offset, void *p, size_t n)
{
        struct cached *c = cached;
        uint64_t until = offset >= c->from ? horizon(c, offset, c->until) : 0;
        return host_reader_copy(&c->stored, offset, p, n, MAX(offset + n, until));
}

/* Fetches the beginning now, while a failed request can still go to the owner. */
static struct err *select_cached(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct cached *c = o->reader.arg;
        c->from = offset;
        c->until = offset + length;
        return host_reader_seek(&c->stored, offset, horizon(c, offset, c->until));
}

static void close_cached(void *cached)
{
        struct cached *c = cached;
        host_reader_fini(&c->stored);
        host_reader_fini(&c->plain);
        flow_object_close(&c->source);
        explicit_bzero(c->secret, sizeof(c->secret));
        free(c);
}

static const struct flow_reader_ops ops = { .read = read_cached,
                                            .select = select_cached,
                                            .close = close_cached };

bool flow_object_lends(const struct flow_object *o)
{
        return o->reader.ops == &ops;
}

struct err *flow_object_lend(const struct flow_object *o, uint64_t offset, uint64_t end,
                             bool splices, struct host_part *ret)
{
        ASSERT(flow_object_lends(o));
        struct cached *c = o->reader.arg;
        return host_reader_lend(&c->stored, offset, horizon(c, offset, end), splices, ret);
}

void flow_object_readers(const struct flow_object *o, const struct host_reader **ret_stored,
                         const struct host_reader **ret_plain)
{
        ASSERT(flow_object_lends(o));
        const struct cached *c = o->reader.arg;
        *ret_stored = &c->stored;
        *ret_plain = &c->plain;
}

/* ---- samples of encrypted objects ---- */

static struct err *fetch_plain(void *source, uint64_t offset, char *p, size_t n)
{
        return flow__read_plaintext(source, offset, p, n);
}

bool flow__cached_offer_key(const struct flow_object *stored, const struct data_key *key)
{
        struct cached *c = flow_object_lends(stored) ? stored->reader.arg : NULL;
        if (c == NULL || c->plain.cache == NULL || key->by.kind == ENCRYPTION_CUSTOMER)
                return false;
        hash_hmac_sha256(key->bytes, sizeof(key->bytes), &c->plain.key, sizeof(c->plain.key),
                         c->secret);
        c->plain.secret = c->secret;
        return true;
}

bool flow__cached_lacks(const struct flow_object *stored, uint64_t offset, uint64_t length)
{
        const struct host_reader *r = &((struct cached *)stored->reader.arg)->stored;
        uint64_t from, to;
        return host_cache_missing(r->cache, r->key, r->size, offset, offset + length, &from, &to);
}

struct err *flow__cached_read_sample(const struct flow_object *stored, uint64_t offset, char *p,
                                     size_t n, uint64_t until)
{
        struct cached *c = stored->reader.arg;
        ASSERT(c->plain.secret != NULL);
        return host_reader_copy(&c->plain, offset, p, n, until);
}

/* ---- opening ---- */

bool flow_is_no_store(const struct obj_meta *meta)
{
        return host_is_no_store(store_custom_get(meta->custom, STR("cache-control")));
}

struct err *flow__read_cached(struct node *n, const struct bucket *b, struct str name,
                              uint64_t data_id, struct flow_object *o)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        ASSERT(o->content == NULL);
        if (flow_object_lends(o))
                return NULL;
        if (n->host == NULL || data_id == 0)
                return err_new(ERR_UNSUPPORTED, "this node cannot cache the object");
        struct cached *c = calloc(1, sizeof(*c));
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        c->source = *o;
        struct err *e =
                o->reader.ops == NULL ? flow__read_at_holders(n, b, name, &c->source) : NULL;
        if (e != NULL) {
                free(c);
                return e;
        }
        c->source.meta.custom = c->source.meta.cksum = STR_NONE;
        c->stored = (struct host_reader){
                .cache = n->host, .size = o->meta.size, .fetch = fetch_stored, .arg = &c->source
        };
        c->stored.no_store = n->store == NULL && flow_is_no_store(&o->meta);
        c->stored.key = host_key_of(s->uuid, b->bid, object_name_of(name), data_id, o->meta.size);
        if (flow_is_encrypted(&o->meta) && o->meta.layout == 0) {
                c->plain = c->stored;
                c->plain.size = flow_plain_meta(&o->meta).size;
                c->plain.key =
                        host_key_of(s->uuid, b->bid, object_name_of(name), ~data_id, c->plain.size);
                c->plain.fetch = fetch_plain;
        }
        o->reader = (struct flow_reader){ &ops, c };
        return NULL;
}

/* ---- the cache of a target ---- */

static size_t resize(void *cache, size_t limit)
{
        host_cache_set_memory(cache, limit);
        return (size_t)host_cache_stats(cache).memory_bytes;
}

struct err *flow__target_cache_start(struct node *n)
{
        if (n->store == NULL)
                return NULL;
        TRY(host_cache_new(&(struct host_cache_options){ .memory = 0 }, &n->work->target_cache));
        n->host = n->work->target_cache;
        n->work->shares_memory = true;
        store_share_memory(n->store, resize, n->host);
        return NULL;
}

void flow__target_cache_stop(struct node *n)
{
        if (n->work->shares_memory)
                store_share_memory(n->store, NULL, NULL);
        n->work->shares_memory = false;
}

void flow__target_cache_free(struct node *n)
{
        flow__target_cache_stop(n);
        if (n->work->target_cache != NULL)
                n->host = NULL;
        host_cache_free(n->work->target_cache);
}

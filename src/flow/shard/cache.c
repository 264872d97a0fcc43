/* flow/shard/cache.c: indexes of shards: one is made once, however many ask for it at a time.
 *
 * An entry belongs to a stamp, and a stamp to one content for ever: nothing here gets old. An archive that is damaged stays so: that is remembered too, so that a
 * hostile one costs its time once, not with each request. */
#define LOG_FOLDER "flow"
#include "flow/shard/cache.h"

#include <stdatomic.h>
#include <stdio.h>

#include "base/log_limit.h"
#include "flow/object/decrypt.h"
#include "flow/work.h"
#include "os/memory_shares.h"
#include "store/faults.h"


struct entry {
        struct list link, used;
        struct stamp stamp;
        enum archive_format format;
        bool making;
        atomic_bool hit; /* since the eviction last looked at it */
        struct archive_index *index; /* a reference; null when made: `failed` says why */
        enum err_code failed;
        char why[120];
};

void flow__shard_cache_init(struct shard_cache *c)
{
        mutex_init(&c->lock, "shard indexes", RANK_FLOW);
        lane_lock_init(&c->lookups, "shard lookups");
        cond_init(&c->made);
        list_init(&c->used);
        list_init(&c->appends);
        for (unsigned i = 0; i < SHARD_CACHE_LISTS; i++)
                list_init(&c->by_stamp[i]);
        c->bytes = c->making = 0;
        c->max = memory_share(MEMORY_SHARD_INDEXES);
}

static size_t cost_of(const struct entry *e)
{
        return sizeof(*e) + (e->index != NULL ? archive_index_bytes(e->index).n : 0);
}

static void drop_locked(struct shard_cache *c, struct entry *e)
{
        c->bytes -= cost_of(e);
        list_remove(&e->link);
        list_remove(&e->used);
        archive_index_unref(e->index);
        free(e);
}

void flow__shard_cache_fini(struct shard_cache *c)
{
        mutex_lock(&c->lock);
        LIST_FOREACH_SAFE(l, next, &c->used)
                drop_locked(c, LIST_ENTRY(l, struct entry, used));
        mutex_unlock(&c->lock);
        lane_lock_fini(&c->lookups);
        cond_fini(&c->made);
        mutex_fini(&c->lock);
}

static struct list *list_of(struct shard_cache *c, struct stamp s)
{
        return &c->by_stamp[hash_mix(s.hlc ^ s.node) % SHARD_CACHE_LISTS];
}

static struct entry *find_locked(struct shard_cache *c, struct stamp stamp, enum archive_format f)
{
        LIST_FOREACH(l, list_of(c, stamp)) {
                struct entry *e = LIST_ENTRY(l, struct entry, link);
                if (stamp_cmp(e->stamp, stamp) == 0 && e->format == f)
                        return e;
        }
        return NULL;
}

/* Oldest first, except for entries that are being made. An entry that had a hit gets a second chance. */
static void shrink_locked(struct shard_cache *c)
{
        for (struct list *l = c->used.prev; l != &c->used && c->bytes > c->max;) {
                struct entry *e = LIST_ENTRY(l, struct entry, used);
                l = l->prev;
                if (atomic_exchange(&e->hit, false) && l != &c->used) {
                        list_remove(&e->used);
                        list_prepend(&c->used, &e->used);
                } else if (!e->making) {
                        drop_locked(c, e);
                }
        }
}

/* ---- on disk ---- */

static void add_pair(struct buf *b, struct str key, struct str value)
{
        buf_add_lstr(b, key);
        buf_add_lstr(b, value);
}

struct str flow__stamp_text(struct stamp s, char text[static 32])
{
        return (struct str){ text, (size_t)snprintf(text, 32, "%016lx-%08x", (unsigned long)s.hlc, s.node) };
}

static struct err *to_put(void *put, const void *p, size_t n)
{
        return store_put_write(put, p, n);
}

static struct err *write_index(struct put *put, const struct data_key *key, struct str bytes)
{
        struct s3_sealer *sealer;
        if (!flow_key_exists(key))
                return store_put_write(put, bytes.p, bytes.n);
        TRY(s3_sealer_new(key->bytes, to_put, put, &sealer));
        struct err *e = s3_sealer_write(sealer, bytes.p, bytes.n);
        if (e == NULL)
                e = s3_sealer_end(sealer);
        s3_sealer_free(sealer);
        return e;
}

/* The index of an encrypted shard is encrypted in the same way: it holds the names of the members, and windows of their data. */
static struct err *keep(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *shard, struct archive_index *ix)
{
        AUTO_BUF struct buf custom = BUF_INIT;
        AUTO_KEY struct data_key data_key;
        struct encryption by = flow_object_encryption(shard->custom);
        char key_text[33], of[32];
        struct obj_key key = flow__index_key(b, name, key_text);
        struct str bytes = archive_index_bytes(ix);
        struct put_attrs attrs = { .cksum_type = CKSUM_NONE, .custom_mode = CUSTOM_REPLACE, .fast = true };
        struct put_result result;
        struct put *put;
        TRY(flow_key_new(n, &by, NULL, false, &data_key));
        add_pair(&custom, STR("name"), name);
        add_pair(&custom, STR("stamp"), flow__stamp_text(shard->stamp, of));
        add_pair(&custom, STR(CUSTOM_SEALED), str_of(data_key.pair));
        TRY(buf_err(&custom));
        attrs.custom = buf_str(&custom);
        TRY(store_put_begin(n->store, &key, (int64_t)(flow_key_exists(&data_key) ? s3_sealed_size(bytes.n) : bytes.n), SPACE_FOR_CLIENT, &put));
        store_put_under_lock(put); /* other readers of the shard wait for its index */
        struct err *e = write_index(put, &data_key, bytes);
        if (e != NULL) {
                store_put_abort(put);
                return e;
        }
        return store_put_commit(put, &attrs, &result);
}

static struct err *read_kept(const struct flow_object *o, struct archive_index **ret)
{
        size_t n = (size_t)o->meta.size;
        char *p = malloc(n + 1);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = flow_object_read(o, 0, p, n);
        if (e != NULL) {
                free(p);
                return e;
        }
        return archive_index_load(p, n, ret);
}

/* Its first bytes will do. */
static struct err *count_kept(const struct flow_object *o, uint32_t *ret, bool *ret_unverified)
{
        char head[ARCHIVE_INDEX_HEAD];
        if (o->meta.size < sizeof(head))
                return err_new(ERR_CORRUPT, "archive index: too short");
        TRY(flow_object_read(o, 0, head, sizeof(head)));
        *ret_unverified = archive_index_is_unverified(head);
        return archive_index_peek(head, ret) ? NULL : err_new(ERR_CORRUPT, "archive index: unknown format");
}

struct err *flow__shard_load(struct node *n, const struct bucket *b, struct str name, struct stamp stamp, enum flow_index_state *ret_state, uint32_t *ret_members,
                             struct archive_index **ret)
{
        char key_text[33], of[32];
        struct obj_key key = flow__index_key(b, name, key_text);
        struct archive_index *ix = NULL;
        struct content *c;
        struct err *e = store_open_object(n->store, &key, &c);
        *ret_state = FLOW_INDEX_NONE;
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        struct flow_object o = { .content = c, .meta = *content_meta(c) };
        struct str custom = o.meta.custom;
        *ret_state = str_eq(store_custom_get(custom, STR("name")), name) ? FLOW_INDEX_STALE : FLOW_INDEX_NONE;
        if (*ret_state == FLOW_INDEX_STALE && str_eq(store_custom_get(custom, STR("stamp")), flow__stamp_text(stamp, of))) {
                bool unverified = false;
                e = flow_object_decrypt(n, b, name, &o);
                if (e == NULL)
                        e = ret != NULL ? read_kept(&o, &ix) : count_kept(&o, ret_members, &unverified);
                *ret_state = e != NULL ? FLOW_INDEX_DAMAGED : unverified ? FLOW_INDEX_STALE : FLOW_INDEX_GOOD;
                if (e != NULL)
                        log_err(LOG_WARN, LOG_FOLDER, e, "index of shard " STR_FMT ": rebuilding it", STR_ARG(name));
        }
        flow_object_close(&o);
        if (ret != NULL)
                *ret = ix;
        return NULL;
}

/* ---- making ---- */

/* From disk, or from the archive itself; then it is kept. Of a shard that lies elsewhere for the moment nothing is kept. */
static struct err *make(struct node *n, const struct bucket *b, struct str name, struct flow_shard *s, struct archive_index **ret)
{
        const struct flow_object *stored = flow_object_stored(&s->object);
        bool here = stored->content != NULL || stored->meta.layout != 0;
        enum flow_index_state state;
        *ret = NULL;
        if (here)
                TRY(flow__shard_load(n, b, name, s->object.meta.stamp, &state, NULL, ret));
        if (*ret != NULL && archive_index_format(*ret) == s->format &&
            archive_index_is_current(*ret))
                return NULL;
        archive_index_unref(*ret);
        *ret = NULL;
        /* Only a plain local copy can read a member by its checksum. */
        TRY((s->object.content != NULL ? archive_index_build_local : archive_index_build)(s->format, &s->source, ret));
        if (here)
                log_err(LOG_WARN, LOG_FOLDER, keep(n, b, name, &s->object.meta, *ret), "index of shard " STR_FMT " is not cached", STR_ARG(name));
        return NULL;
}

/* What can only come out the same again. */
static bool is_final(enum err_code code)
{
        return code == ERR_CORRUPT || code == ERR_TOO_LARGE || code == ERR_UNSUPPORTED;
}

static struct err *answer_locked(struct entry *e, struct archive_index **ret)
{
        *ret = e->index != NULL ? archive_index_ref(e->index) : NULL;
        if (e->index != NULL || e->failed == ERR_TOO_LARGE)
                return NULL;
        return err_new(e->failed, "%s", e->why);
}

/* Ends the making of an entry: others may go on. */
static struct err *made(struct shard_cache *c, struct entry *entry, struct archive_index *ix, struct err *e, bool final, struct archive_index **ret)
{
        struct err *answer = NULL;
        LOCK_SCOPE(&c->lock);
        cond_broadcast(&c->made);
        WRITE_SCOPE(&c->lookups);
        entry->making = false;
        c->making--;
        if (e != NULL && !final) {
                drop_locked(c, entry);
                return e;
        }
        c->bytes -= cost_of(entry);
        entry->index = ix;
        entry->failed = err_code(e);
        if (e != NULL)
                err_text(e, entry->why, sizeof(entry->why));
        err_free(e);
        c->bytes += cost_of(entry);
        answer = answer_locked(entry, ret);
        shrink_locked(c);
        return answer;
}

/* A reference to an index that is in memory, or null. */
static struct archive_index *look_up(struct shard_cache *c, struct stamp stamp, enum archive_format f)
{
        READ_SCOPE(&c->lookups);
        struct entry *e = find_locked(c, stamp, f);
        if (e == NULL || e->index == NULL)
                return NULL;
        if (!atomic_load(&e->hit))
                atomic_store(&e->hit, true);
        return archive_index_ref(e->index);
}

struct err *flow__shard_index(struct node *n, const struct bucket *b, struct str name, struct flow_shard *s, struct archive_index **ret)
{
        struct shard_cache *c = &n->work->shards;
        struct stamp stamp = s->object.meta.stamp;
        struct archive_index *ix = NULL;
        struct entry *e;
        *ret = look_up(c, stamp, s->format);
        if (*ret != NULL)
                return NULL;
        mutex_lock(&c->lock);
        while ((e = find_locked(c, stamp, s->format)) != NULL ? e->making : c->making >= SHARD_MAKING_MAX)
                cond_wait(&c->made, &c->lock);
        if (e != NULL) {
                atomic_store(&e->hit, true);
                struct err *answer = answer_locked(e, ret);
                mutex_unlock(&c->lock);
                return answer;
        }
        e = calloc(1, sizeof(*e));
        if (e != NULL) {
                *e = (struct entry){ .stamp = stamp, .format = s->format, .making = true };
                WRITE_SCOPE(&c->lookups);
                list_append(list_of(c, stamp), &e->link);
                list_prepend(&c->used, &e->used);
                c->bytes += cost_of(e);
                c->making++;
        }
        mutex_unlock(&c->lock);
        if (e == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *failed = make(n, b, name, s, &ix);
        char text[192];
        if (err_code(failed) == ERR_TOO_LARGE)
                log_limited(LOG_WARN, 0, "shard %s/" STR_FMT " has no index, so each request for its members reads all of it; split it into smaller shards: %s",
                            bck_text(&b->bck, text), STR_ARG(name), failed->msg);
        return made(c, e, ix, failed, is_final(err_code(failed)) && !s->unreadable, ret);
}

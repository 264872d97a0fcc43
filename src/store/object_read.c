/* store/object_read.c: opening a content, through the cache.
 *
 * Record and content are read one after the other, while changes go on: a small content that carries another id than
 * its record, or a content file that is gone, means that the record was replaced meanwhile, if the record now is
 * another one: try again. If it is the same, the content is lost: CORRUPT. Each new try means that a change happened in
 * between, so they end; the bound only guards against a fault of ours. */
#include "store/commit/counts.h"
#include "store/chunk/disks.h"
#include "store/content_load.h"
#include "store/copies.h"
#include "store/disks/background.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/large_read.h"
#include "store/lost.h"
#include "store/mirror/mirror.h"
#include "store/mirror/read.h"
#include "store/recent.h"

#define TRIES_MAX 1000
#define WHOLE_MAX (READ_LARGE_MAX - CONTENT_BLOCK) /* one read has room for the footer too */

enum purpose { FOR_READER, FOR_DOWNLOAD, FOR_LATER };

/* Reads of files are spread over the copies, so that their disks share them. */
static void spread(struct mp_set *set, const struct obj_key *key, struct buf *b, struct record *r,
                   struct mountpath **mp)
{
        static _Atomic unsigned turn;
        struct mountpath *at[MIRROR_MAX];
        AUTO_BUF struct buf other = BUF_INIT;
        struct record copy;
        unsigned n = set->mixed || (r->where != RECORD_FILE && r->where != RECORD_CHUNKS)
                             ? 1
                             : mirror__number(set, key->bid).want;
        unsigned i = n > 1 ? atomic_fetch_add_explicit(&turn, 1, memory_order_relaxed) % n : 0;
        if (!i || mirror__places(set, obj_key_digest(key), n, at) <= i)
                return;
        struct err *e = store__record_here(at[i], key, &other, &copy);
        if (!e && record_alive(&copy) && stamp_cmp(copy.stamp, r->stamp) == 0) {
                struct buf t = *b;
                *b = other;
                other = t;
                *r = copy;
                *mp = at[i];
        }
        err_free(e);
}

/* Judged by this disk's share of the bucket, so that a read takes no lock of the other disks. Slices are not
 * counted, but a disk's data slices are on average as large as the objects that it owns. */
static bool exceeds_memory(const struct mp_set *set, struct mountpath *mp, uint64_t bid)
{
        struct store_held held = { .known = true };
        counts_get(&mp->counts, bid & ~(BID_SLICES | BID_LAYOUTS), &held);
        return mp->store->o.page_cache > 0 && held.bytes > mp->store->o.page_cache / set->n;
}

/* Whether a download will probably be one direct read. A repeated request may want no data, as a HEAD
 * does, and then gains from the cache. With a mirror, the open has to show which copy is readable. */
static bool reads_whole(struct mp_set *set, const struct obj_key *key, uint64_t digest, const struct record *r)
{
        struct store *s = set->mp[0]->store;
        return r->where == RECORD_FILE && !r->layout && r->size > RECENT_UNIT &&
               r->size <= WHOLE_MAX && recent_reads(s->recent, r->id.lo, 0) == 0 &&
               !cache_was_requested(s->cache, digest) && mirror__number(set, key->bid).most <= 1;
}

/* Such a content has nothing that is worth a place in the cache. */
static bool is_unread(const struct content *c)
{
        const struct content_file *f = (c->may_pass || c->unshared) && c->nslots == 1 ? atomic_load(&c->slots[0].file) : NULL;
        return f && content_file_is_unread(f);
}

static struct err *load(struct store *s, struct mp_set *set, const struct obj_key *key, uint64_t digest,
                        enum purpose purpose, struct content **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct stamp last = { 0, 0 };
        struct content_id last_id = { 0 };
        struct mountpath *last_mp = NULL;
        for (int i = 0; i < TRIES_MAX; i++) {
                struct record r;
                struct mountpath *mp;
                bool stale;
                uint64_t ticket = cache_ticket(s->cache, digest);
                TRY(mirror__record_get(set, key, false, &b, &r, &mp));
                spread(set, key, &b, &r, &mp);
                if (r.layout == RECORD_DEFERRED)
                        return err_new(ERR_CONFLICT, "the object's data has not been copied to this target yet");
                if (record_is_spread(&r) && !(key->bid & BID_SLICES) && !store__is_replicated(s, key->bid) &&
                    mirror__number(set, key->bid).most <= 1 && chunks_are_lacking(mp, r.chunks))
                        return err_new(set->unopened ? ERR_UNAVAILABLE : ERR_CORRUPT,
                                       "some chunks of " STR_FMT " are on a disk that is not in service", STR_ARG(object_name_of(key->name)));
                const struct load_options o = {
                        .may_pass = r.where != RECORD_EMPTY && !r.layout && exceeds_memory(set, mp, key->bid),
                        .by_address = true,
                        .unshared = purpose == FOR_DOWNLOAD && reads_whole(set, key, digest, &r),
                };
                struct err *e = content__load(mp, key, &r, o, ret, &stale);
                if (!e && stale && last_mp && last_mp == mp && stamp_cmp(r.stamp, last) == 0 &&
                    content_id_eq(record_first_id(&r), last_id))
                        e = content__lost(mp, key);
                TRY(e ? mirror__open_other(set, mp, key, r.stamp, e, ret) : NULL);
                if (e || !stale) {
                        (*ret)->may_mend = !(key->bid & BID_SLICES);
                        (*ret)->ticket = ticket;
                        if (!is_unread(*ret)) {
                                (*ret)->unshared = false;
                                cache_insert(s->cache, *ret, ticket, purpose == FOR_LATER);
                        }
                        return NULL;
                }
                last = r.stamp;
                last_id = record_first_id(&r);
                last_mp = mp;
        }
        return err_new(ERR_BUSY, "the object changes faster than it can be read");
}

static struct err *load_in_set(struct store *s, const struct obj_key *key, uint64_t digest, enum purpose purpose,
                               struct content **ret)
{
        struct mp_set *set = store__set_enter(s);
        struct err *e = load(s, set, key, digest, purpose, ret);
        store__set_leave(set);
        return e;
}

static struct err *open_object(struct store *s, const struct obj_key *key, enum purpose purpose, struct content **ret)
{
        ASSERT_MAY_BLOCK();
        uint64_t digest = obj_key_digest(key);
        struct content *c = cache_get(s->cache, key, digest, true);
        if (c && content__changed(c)) {
                cache_drop_content(s->cache, c);
                content_unref(c);
                c = NULL;
        }
        if (!c) {
                struct err *e = load_in_set(s, key, digest, purpose, &c);
                if (mirror__is_bad(e) && !(key->bid & BID_SLICES)) {
                        enum err_code failure = mirror__make_anew(s, key);
                        if (e->code == ERR_CORRUPT && failure != ERR_NONE)
                                store__note_if_corrupt(s, key, failure);
                        if (failure != ERR_NONE)
                                return e;
                        err_free(e);
                        e = load_in_set(s, key, digest, FOR_READER, &c);
                }
                if (e)
                        return e;
        }
        *ret = c;
        return NULL;
}

struct err *store_open_object(struct store *s, const struct obj_key *key, struct content **ret)
{
        return open_object(s, key, FOR_READER, ret);
}

struct err *store_open_download(struct store *s, const struct obj_key *key, struct content **ret)
{
        return open_object(s, key, FOR_DOWNLOAD, ret);
}

void store_read_ahead(struct store *s, const struct obj_key *key)
{
        ASSERT_MAY_BLOCK();
        uint64_t digest = obj_key_digest(key);
        struct content *c = cache_peek(s->cache, key, digest); /* it is not asked for yet, so it is not counted */
        struct err *e = c ? NULL : load_in_set(s, key, digest, FOR_LATER, &c);
        err_free(e); /* whoever reads it is told */
        if (!e)
                content_unref(c);
}

struct content *store_cached(struct store *s, const struct obj_key *key)
{
        struct content *c = cache_get(s->cache, key, obj_key_digest(key), false);
        if (c && (!content__ready(c) || content__changed(c))) {
                content_unref(c);
                return NULL;
        }
        return c;
}

static struct err *arena_texts(struct arena *a, struct obj_meta *m)
{
        m->cksum = str_arena(a, m->cksum);
        m->custom = m->custom.n ? str_arena(a, m->custom) : STR_NONE;
        return m->cksum.p ? NULL : err_static(ERR_NO_MEMORY);
}

/* Finds the other disks that have this version. Bit i of m->places stands for the key's i-th disk. */
static void count_copies(struct mp_set *set, const struct obj_key *key, struct obj_meta *m)
{
        struct mountpath *at[MIRROR_MAX];
        unsigned n = mirror__number(set, key->bid).most;
        n = n > 1 ? mirror__places(set, obj_key_digest(key), n, at) : 0;
        m->places = 0;
        for (unsigned i = 0; i < n; i++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct record r;
                struct err *e = store__record_here(at[i], key, &b, &r);
                if (!e && stamp_cmp(r.stamp, m->stamp) == 0 && at[i]->index != m->mountpath)
                        m->places |= UINT64_C(1) << i;
                err_free(e);
        }
        m->copies = 1 + (unsigned)__builtin_popcountll(m->places);
}

unsigned store_copy_disks(struct store *s, const struct obj_key *key, const struct obj_meta *m,
                          unsigned ret[static STORE_COPY_DISKS_MAX])
{
        _Static_assert(STORE_COPY_DISKS_MAX > MIRROR_MAX, "the record may be on another disk");
        struct mountpath *at[MIRROR_MAX];
        bool has[STORE_MOUNTPATHS_MAX] = { false };
        unsigned n = 0, count = 0;
        if (m->places != 0) {
                struct mp_set *set = store__set_enter(s);
                n = mirror__places(set, obj_key_digest(key), 64 - (unsigned)__builtin_clzll(m->places), at);
                store__set_leave(set);
        }
        for (unsigned i = 0; i < n; i++)
                has[at[i]->index] = m->places >> i & 1;
        for (unsigned i = 0; i < STORE_MOUNTPATHS_MAX; i++)
                if (has[i] || i == m->mountpath)
                        ret[count++] = i;
        return count;
}

static struct err *head(struct store *s, const struct obj_key *key, bool want_dead, struct arena *a,
                        struct obj_meta *ret)
{
        ASSERT_MAY_BLOCK();
        struct obj_meta m;
        struct content *c = cache_get(s->cache, key, obj_key_digest(key), true);
        if (c && c->record.copy) { /* only the record at home has the current epochs and confirmation */
                content_unref(c);
                c = NULL;
        }
        if (c) {
                m = c->meta;
                m.atime_ns = atomic_load_explicit(&c->atime_ns, memory_order_relaxed);
                struct err *e = arena_texts(a, &m);
                content_unref(c);
                TRY(e);
                struct mp_set *now = store__set_enter(s);
                count_copies(now, key, &m);
                store__set_leave(now);
                *ret = m;
                return NULL;
        }
        AUTO_BUF struct buf b = BUF_INIT;
        struct record r;
        struct mountpath *mp;
        struct mp_set *set = store__set_enter(s);
        struct err *e = mirror__record_get(set, key, want_dead, &b, &r, &mp);
        if (!e) {
                store__meta_of(&r, mp, &m);
                count_copies(set, key, &m);
        }
        store__set_leave(set);
        TRY(e);
        TRY(arena_texts(a, &m));
        *ret = m;
        return NULL;
}

struct err *store_head(struct store *s, const struct obj_key *key, struct arena *a, struct obj_meta *ret)
{
        return head(s, key, false, a, ret);
}

struct err *store_record_head(struct store *s, const struct obj_key *key, struct arena *a, struct obj_meta *ret)
{
        return head(s, key, true, a, ret);
}

/* ---- copies of content files ---- */

#define COPY_PIECE (1u << 20)

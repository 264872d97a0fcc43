/* store/chunk/repair.c: see repair.h. */
#include "store/chunk/repair.h"
#include "os/fault.h"
#include "store/bucket_names.h"
#include "store/cache.h"
#include "store/chunk/disks.h"
#include "store/chunk/relink.h"
#include "store/commit/commit.h"
#include "store/content_load.h"
#include "store/describe.h"
#include "store/disks/reads.h"
#include "store/find.h"
#include "store/mirror/mirror.h"
#include "store/slices.h"
#include "store/upload/upload.h"

#define ROUNDS_MAX 16

static struct err *commit_list(struct mountpath *home, const struct obj_key *key,
                               const struct record *r)
{
        FAULT_POINT("store.chunks.relinked");
        AUTO_SET struct mp_set *set = store__set_enter(home->store);
        struct obj_cond same = { .kind = COND_STAMP, .stamp = r->stamp };
        struct commit_op op = { .kind = COMMIT_REPACK, .key = *key, .cond = &same, .record = r };
        if (atomic_load(&home->closing) || !mirror__allows_chunks(set, key->bid, r->chunks))
                return err_new(ERR_CONFLICT, "the mountpaths changed while chunks were replaced");
        return store__commit(home, &op);
}

/* Commits `r` in place of a record with the `old` chunks, also if only its metadata has changed since. */
static struct err *replace_list(struct mountpath *home, const struct obj_key *key, struct str old,
                                struct record r)
{
        for (unsigned round = 1;; round++) {
                AUTO_BUF struct buf b = BUF_INIT;
                struct record now;
                struct err *e = commit_list(home, key, &r);
                if (err_code(e) != ERR_PRECONDITION || round == ROUNDS_MAX)
                        return e;
                AUTO_ERR struct err *gone = store__record_here(home, key, &b, &now);
                if (gone || !str_eq(now.chunks, old))
                        return e;
                err_free(e);
                r.stamp = now.stamp;
        }
}

static bool is_mirrored(struct store *s, uint64_t bid)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        return mirror__number(set, bid).want > 1;
}

/* PRECONDITION: the record has changed. */
static struct err *replace_chunks(struct mountpath *home, const struct obj_key *key,
                                  struct record r, bool verify, enum space_purpose purpose)
{
        AUTO_RESERVATION struct reservation space = { .purpose = purpose };
        struct joined j = { .space = &space, .spreads = !is_mirrored(home->store, key->bid) };
        struct err *e = chunks_relink(
                &(struct relink){
                        .from = home, .to = home, .key = key, .record = &r, .verify = verify },
                &j);
        bool used = false;
        if (!e) {
                struct str old = r.chunks;
                joined_name(&j, &r);
                e = replace_list(home, key, old, r);
                used = !e || store__may_have_happened(e);
        }
        if (!e)
                store__refresh_description(home, key);
        joined_end(&j, home, used);
        return e;
}

/* Reads a record, and enters its disk. */
static struct err *find(struct store *s, const struct obj_key *key, struct buf *b,
                        struct record *ret, struct mountpath **ret_home)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        struct mountpath *home;
        TRY(store__record_get(set, key, false, b, ret, &home));
        if (!mountpath_enter(home))
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled", home->path);
        *ret_home = home;
        return NULL;
}

bool store_lacks_chunks(struct store *s, const struct obj_key *key)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_MOUNTPATH struct mountpath *home = NULL;
        struct record r;
        AUTO_ERR struct err *e = find(s, key, &b, &r, &home);
        return e ? e->code != ERR_NOT_FOUND
                 : record_is_spread(&r) && chunks_are_lacking(home, r.chunks);
}

void store_chunk_offsets(struct store *s, const struct obj_key *key, struct buf *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_MOUNTPATH struct mountpath *home = NULL;
        struct record r;
        struct record_chunk c;
        AUTO_ERR struct err *e = find(s, key, &b, &r, &home);
        for (uint64_t at = 0; !e && record_chunk_next(&r.chunks, &c); at += c.size)
                if (c.size > 0)
                        buf_add_u64(ret, at);
}

struct err *store_repair_chunks(struct store *s, const struct obj_key *key, bool verify)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_MOUNTPATH struct mountpath *home = NULL;
        struct record r;
        TRY(find(s, key, &b, &r, &home));
        if (!record_is_spread(&r))
                return err_static(ERR_UNSUPPORTED);
        /* Chunks of a lost disk leave no file behind whose space would be freed. */
        bool replaces = verify && !chunks_are_lacking(home, r.chunks);
        return replace_chunks(home, key, r, verify,
                              replaces ? SPACE_FOR_REPLACEMENT : SPACE_FOR_REPAIR);
}

struct err *store_read_own(struct store *s, const struct obj_key *key, struct stamp stamp,
                           uint64_t offset, void *p, size_t n)
{
        AUTO_BUF struct buf b = BUF_INIT;
        AUTO_MOUNTPATH struct mountpath *home = NULL;
        struct record r;
        struct content *c;
        TRY(find(s, key, &b, &r, &home));
        if (stamp_cmp(r.stamp, stamp) != 0)
                return err_new(ERR_CONFLICT, "this target has another version");
        /* The first chunk may be the damaged one, so it is not opened. */
        TRY(r.where == RECORD_CHUNKS ? content__new(s, home, key, obj_key_digest(key), &r, NULL, &c)
                                     : store__content_open(home, key, &r, &c));
        struct err *e = content_read(c, offset, p, n);
        content_unref(c);
        return e;
}

/* ---- all spread records ---- */

struct walk {
        struct err *(*visit)(struct walk *w, struct mountpath *home, const struct obj_key *key,
                             const struct record *r);
        struct str from, to; /* keys; empty: all */
        const struct mountpath *leaving;
        uint64_t found;
};

static struct err *visit_row(struct walk *w, struct mountpath *home, struct str k, struct str v)
{
        struct obj_key key;
        struct record r;
        AUTO_ERR struct err *damage =
                record_decode(k, v, &r); /* such a record is for scrub and fsck */
        if (damage || !record_is_spread(&r))
                return NULL;
        TRY(record_key_parse(k, &key));
        return store__dropped(home->store, key.bid) ? NULL : w->visit(w, home, &key, &r);
}

static struct err *walk(struct store *s, struct walk *w)
{
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                AUTO_MOUNTPATH struct mountpath *home = mountpath_enter(s->mp[i]) ? s->mp[i] : NULL;
                struct records_iter *it;
                struct err *e = NULL;
                if (!home)
                        continue;
                TRY(records_iter_new(home->records, RECORDS_OBJECTS, w->from, w->to, true, &it));
                for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it);
                     records_iter_next(it))
                        e = visit_row(w, home, records_iter_key(it), records_iter_value(it));
                e = err_first(e, records_iter_error(it));
                records_iter_free(it);
                TRY(e);
        }
        return NULL;
}

static struct err *count_lacking(struct walk *w, struct mountpath *home, const struct obj_key *key,
                                 const struct record *r)
{
        (void)key;
        w->found += chunks_are_lacking(home, r->chunks);
        return NULL;
}

struct err *store_count_lacking(struct store *s, uint64_t bid, uint64_t *ret)
{
        char from[RECORD_KEY_MAX], to[RECORD_KEY_MAX];
        struct walk w = { .visit = count_lacking,
                          .from = record_key_bound(bid, STR_NONE, from),
                          .to = record_key_bound(bid + 1, STR_NONE, to) };
        TRY(walk(s, &w));
        *ret = w.found;
        return NULL;
}

static bool has_chunk_on(const struct record *r, const struct mountpath *mp)
{
        struct record_chunk c;
        for (struct str rest = r->chunks; record_chunk_next(&rest, &c);)
                if (c.id.disk && c.id.disk == mp->digest)
                        return true;
        return false;
}

#define NAMED_MAX 1000u /* the rest is counted */

static struct err *name_one(struct walk *w, struct mountpath *home, const struct obj_key *key,
                            const struct record *r)
{
        AUTO_BUF struct buf text = BUF_INIT;
        /* A disk that was never opened has no digest. */
        bool affected = w->leaving->digest ? has_chunk_on(r, w->leaving)
                                           : chunks_are_lacking(home, r->chunks);
        if (affected && ++w->found <= NAMED_MAX)
                log_warn("%s: %s is declared lost: this node's copy lacks some chunks",
                         w->leaving->path, store__object_text(home->store, key, &text));
        return NULL;
}

void chunks_name_given_up(struct mountpath *mp)
{
        struct walk w = { .visit = name_one, .leaving = mp };
        log_err(LOG_WARN, LOG_FOLDER, walk(mp->store, &w),
                "%s: some of the objects that lose chunks cannot be listed", mp->path);
        if (w.found > 0)
                log_warn("%s: %llu objects of other disks lose chunks with it", mp->path,
                         (unsigned long long)w.found);
}

static struct err *evacuate_one(struct walk *w, struct mountpath *home, const struct obj_key *key,
                                const struct record *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct record now;
        if (!has_chunk_on(r, w->leaving))
                return NULL;
        w->found++;
        struct err *e = replace_chunks(home, key, *r, false, SPACE_FOR_CLIENT);
        if (!e)
                return NULL;
        AUTO_ERR struct err *gone = store__record_here(home, key, &b, &now);
        if (!gone && str_eq(now.chunks, r->chunks) && stamp_cmp(now.stamp, r->stamp) == 0)
                return err_wrap(e, "move the chunks of " STR_FMT,
                                STR_ARG(object_name_of(key->name)));
        err_free(e); /* the next round sees the change */
        return NULL;
}

/* The records of an absent disk cannot be changed, so their chunks cannot move. */
static struct err *refuse_absent_home(void *leaving, uint64_t digest)
{
        struct mountpath *mp = leaving;
        AUTO_MOUNTPATH struct mountpath *home =
                chunk_disk_enter(mp, (struct content_id){ .disk = digest });
        bool any = false;
        if (!home)
                TRY(content_has_guests(mp->contents, digest, &any));
        return any ? err_new(ERR_CONFLICT, "it has chunks whose records are on an absent disk: "
                                           "bring that disk back, or detach it and "
                                           "run orlop job start cleanup-store --lost-disks")
                   : NULL;
}

static struct err *note_guests(void *any, uint64_t home)
{
        (void)home;
        *(bool *)any = true;
        return NULL;
}

/* No new list of chunks can name the disk, so a round that finds nothing proves that it is empty. */
struct err *chunks_evacuate(struct mountpath *leaving)
{
        AUTO_MOUNTPATH struct mountpath *held = mountpath_enter(leaving) ? leaving : NULL;
        bool any = false;
        if (!held)
                return err_new(ERR_BUSY, "mountpath %s is being detached or disabled",
                               leaving->path);
        TRY(content_each_home(leaving->contents, note_guests, &any));
        for (unsigned round = 0; any; round++) {
                struct walk w = { .visit = evacuate_one, .leaving = leaving };
                uint64_t joined = atomic_load(&leaving->store->joined);
                if (round == ROUNDS_MAX)
                        return err_new(ERR_BUSY,
                                       "objects change faster than their chunks can be moved");
                TRY(walk(leaving->store, &w));
                if (w.found == 0 && store_has_absent(leaving->store))
                        TRY(content_each_home(leaving->contents, refuse_absent_home, leaving));
                any = w.found > 0 || joined != atomic_load(&leaving->store->joined);
        }
        return NULL;
}

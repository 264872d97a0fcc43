/* store/mirror/copy.c: the bytes of a copy, from wherever they are whole, and what a reader does when the content that it
 * holds proves bad: it reads the same bytes from another copy, and the bad one is put right in the background.
 *
 * Copies of one write carry its stamp: an equal stamp is an equal content. */
#include "store/bucket_names.h"
#include "store/describe.h"
#include "store/disks/reservation.h"
#include "store/disks/calls.h"
#include "store/disks/reads.h"
#include "store/engine.h"
#include "store/find.h"
#include "store/lost.h"
#include "store/mirror/grouped.h"
#include "store/mirror/mirror.h"
#include "store/read_ahead.h"

#include "store/cache.h"
#include "store/disks/background.h"
#include "store/mirror/move.h"
#include "store/unstored.h"

#define PIECE ((size_t)1 << 20) /* each write may be handed to another thread */

/* ---- a copy of all ---- */

static struct err *self_of(struct content *c, unsigned slot, const struct record *r, struct buf *b)
{
        buf_clear(b);
        if (r->where == RECORD_FILE)
                record_self_encode(&c->key, r, b);
        else /* a chunk's is taken over as it is; without it a rebuild knows less */
                err_free(disk_read_self(c->mp, c->slots[slot].id, content_file_self_for_copy, b));
        return buf_err(b);
}

static struct err *copy_slot(struct content *c, const struct content_slot *s, char *piece, struct mountpath *to,
                             struct reservation *space, struct content_writer **w)
{
        struct read_ahead ahead = { .end = s->offset + s->size };
        for (uint64_t at = 0; at < s->size;) {
                size_t n = (size_t)MIN(s->size - at, (uint64_t)PIECE);
                content_read_ahead_for_repair(c, &ahead, s->offset + at);
                TRY(content_read(c, s->offset + at, piece, n));
                TRY(disk_writer_write(to, w, (struct str){ piece, n }));
                reservation_spend(space, to, n, *w);
                at += n;
        }
        return NULL;
}

static struct err *copy_file(struct content *c, unsigned slot, struct mountpath *to, const struct record *r, char *piece,
                             struct placing how, struct content_id *ret)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct content_writer *w;
        TRY(disk_writer_new(to, (int64_t)c->slots[slot].size, &w));
        if (!how.fast)
                disk_writer_go_direct(to, w, (int64_t)c->slots[slot].size);
        struct err *e = copy_slot(c, &c->slots[slot], piece, to, how.space, &w);
        if (!e)
                e = self_of(c, slot, r, &self);
        if (e) {
                disk_writer_abort(to, w);
                return e;
        }
        *ret = content_writer_id(w);
        return disk_writer_finish(to, w, buf_str(&self), how.fast && r->where == RECORD_FILE); /* chunks are always synced */
}

/* Copies the files of c to `to`; r names the copies afterwards. */
static struct err *copy_files(struct content *c, struct mountpath *to, struct record *r, struct placing how, struct buf *chunks)
{
        AUTO_FREE char *piece = malloc((size_t)MIN(r->size, (uint64_t)PIECE) + 1);
        struct content_id id = { 0 };
        if (!piece)
                return err_static(ERR_NO_MEMORY);
        struct err *e = NULL;
        for (unsigned i = 0; !e && i < c->nslots; i++) {
                e = copy_file(c, i, to, r, piece, how, &id);
                if (!e)
                        record_chunk_add(chunks, &(struct record_chunk){ id, c->slots[i].size });
        }
        e = e ? e : buf_err(chunks);
        if (e) {
                struct record_chunk done;
                for (struct str rest = buf_str(chunks); record_chunk_next(&rest, &done);)
                        err_free(disk_remove(to, done.id)); /* else cleanup's */
                return e;
        }
        if (r->where == RECORD_CHUNKS)
                r->chunks = buf_str(chunks);
        else
                r->id = id;
        return NULL;
}

/* Small data is in the database, which has a reserve of its own. Only a repair can add so much of it that it counts,
 * and a resilver has admitted the records of its page already. */
static uint64_t bytes_to_admit(const struct content *c, const struct record *r, struct placing how)
{
        uint64_t bytes = r->where == RECORD_SMALL && how.space->purpose == SPACE_FOR_REPAIR && !how.lazy ? r->size : 0;
        for (unsigned i = 0; i < c->nslots; i++)
                bytes += c->slots[i].size;
        return bytes;
}

struct err *mirror__copy(struct mountpath *from, struct mountpath *to, const struct obj_key *key,
                         const struct record *source, bool copy, struct placing how)
{
        AUTO_BUF struct buf chunks = BUF_INIT;
        struct record r = *source;
        struct content *c;
        ASSERT(how.space);
        r.copy = copy;
        if (!record_alive(&r) || mirror__take_grouped(how.grouped, to, source, &r.id))
                return store__place(to, key, &r, STR_NONE, how);
        TRY(store__content_open(from, key, source, &c));
        uint64_t bytes = bytes_to_admit(c, &r, how);
        /* Each replacement is admitted by itself, because only the first file of a reservation may pass the limit. */
        AUTO_RESERVATION struct reservation own = { .purpose = SPACE_FOR_REPLACEMENT };
        if (how.space->purpose == SPACE_FOR_REPLACEMENT && !reservation_has(how.space, to, bytes))
                how.space = &own;
        struct err *e = reservation_cover(how.space, to, bytes);
        if (!e && c->nslots)
                e = copy_files(c, to, &r, how, &chunks);
        if (!e)
                e = store__place(to, key, &r, r.where == RECORD_SMALL ? content_mem(c) : STR_NONE, how);
        content_unref(c);
        if (!e && r.where == RECORD_CHUNKS)
                store__refresh_description(to, key);
        return e;
}

/* ---- readers ---- */

/* The same content on another mountpath, or on this one if it was made anew; null: there is none. */
static struct content *open_spare(struct content *c, struct mountpath *mp)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct content *spare = NULL;
        struct record r;
        if (!mountpath_enter(mp))
                return NULL;
        struct err *e = store__record_here(mp, &c->key, &b, &r);
        bool same = !e && mp == c->mp && content_id_eq(record_first_id(&r), record_first_id(&c->record));
        if (!e && !same && record_alive(&r) && r.layout == c->record.layout && stamp_cmp(r.stamp, c->record.stamp) == 0)
                e = store__content_open(mp, &c->key, &r, &spare);
        err_free(e);
        mountpath_leave(mp);
        if (spare)
                spare->is_spare = true;
        return spare;
}

static struct content *spare_at(struct content *c, unsigned i)
{
        mutex_lock(&c->lock);
        struct content *spare = c->spares ? c->spares[i] : NULL, *unused = NULL;
        mutex_unlock(&c->lock);
        if (spare)
                return spare;
        spare = open_spare(c, c->store->mp[i]);
        if (!spare)
                return NULL;
        mutex_lock(&c->lock);
        if (!c->spares)
                c->spares = calloc(STORE_MOUNTPATHS_MAX, sizeof(struct content *));
        if (!c->spares || c->spares[i]) { /* or another reader was faster */
                unused = spare;
                spare = c->spares ? c->spares[i] : NULL;
        } else
                c->spares[i] = spare;
        mutex_unlock(&c->lock);
        if (unused)
                content_unref(unused);
        return spare;
}

static bool read_spare(struct content *c, struct err *(*read)(void *arg, struct content *spare), void *arg)
{
        for (unsigned i = 0; i < atomic_load(&c->store->nmp); i++) {
                struct content *spare = spare_at(c, i);
                struct err *e = spare ? read(arg, spare) : NULL;
                if (spare && !e) {
                        if (spare->mp != c->mp)
                                background_mend(c->mp, &c->key);
                        return true;
                }
                err_free(e);
        }
        return false;
}

static bool repair_for_reader(struct content *c, const struct err *damage)
{
        enum err_code failure = mirror__make_anew(c->store, &c->key);
        if (damage->code == ERR_CORRUPT && failure != ERR_NONE && mountpath_enter(c->mp)) {
                store__note_corrupt(c->mp, &c->key, &c->record, failure);
                mountpath_leave(c->mp);
        }
        return failure == ERR_NONE;
}

struct err *mirror__elsewhere(struct content *c, struct err *e, struct err *(*read)(void *arg, struct content *spare),
                              void *arg)
{
        if (c->is_spare || !mirror__is_bad(e))
                return e;
        if (read_spare(c, read, arg) || (c->may_mend && !atomic_load(&c->continued) &&
                                         repair_for_reader(c, e) && read_spare(c, read, arg))) {
                err_free(e);
                return NULL;
        }
        return e;
}

bool mirror__is_bad(const struct err *e)
{
        return err_code(e) == ERR_CORRUPT || err_code(e) == ERR_IO || store_is_vanished(e);
}

enum err_code mirror__make_anew(struct store *s, const struct obj_key *key)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct err *e = s->mend ? s->mend(s->mend_arg, key) : err_static(ERR_UNSUPPORTED);
        enum err_code code = err_code(e);
        if (e && err_code(e) != ERR_UNSUPPORTED)
                log_err(LOG_WARN, LOG_FOLDER, e, "%s is corrupt and cannot be rebuilt", store__object_text(s, key, &text));
        else
                err_free(e);
        if (code == ERR_NONE)
                log_info("%s was corrupt and has been repaired", store__object_text(s, key, &text));
        return code;
}

struct err *mirror__open_other(struct mp_set *set, struct mountpath *bad, const struct obj_key *key, struct stamp stamp, struct err *e,
                               struct content **ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        if (mirror__number(set, key->bid).most <= 1 || !mirror__is_bad(e))
                return e;
        for (unsigned i = 0; i < set->nall; i++) {
                struct record r;
                if (set->mp[i] == bad)
                        continue;
                buf_clear(&b);
                struct err *e2 = store__record_here(set->mp[i], key, &b, &r);
                if (!e2 && record_alive(&r) && stamp_cmp(r.stamp, stamp) == 0) {
                        e2 = store__content_open(set->mp[i], key, &r, ret);
                        if (!e2) {
                                err_free(e);
                                background_mend(bad, key);
                                return NULL;
                        }
                }
                err_free(e2);
        }
        return e;
}

/* store/put.c: writing one object's content.
 *
 * Small contents gather in memory and travel with their record; what outgrows store_small_max goes to a content file as
 * it comes. Commit first finishes the file (synced, named), then hands the record to the commit thread; only then the
 * caller gets his answer. When the commit did not happen the file is removed; when nobody knows (an I/O error), it
 * stays and cleanup judges it by the records that the next start finds.
 *
 * The set of mountpaths may change while bytes arrive. The mountpath is chosen again at commit, since all writes of a
 * key must pass one commit thread at a time; if it is another one, the file is copied. */
#include "meta/upload_key.h"
#include "base/hash.h"
#include "os/date.h"
#include "store/chunk/relink.h"
#include "store/commit/commit.h"
#include "store/commit/staged.h"
#include "store/content/direct_writer.h"
#include "store/describe.h"
#include "store/disks/calls.h"
#include "store/disks/health.h"
#include "store/disks/reserve.h"
#include "store/disks/room.h"
#include "store/engine.h"
#include "store/faults.h"
#include "store/headroom.h"
#include "store/mirror/mirror.h"
#include "store/put.h"
#include "store/put_direct.h"
#include "store/put_hold.h"

#include "store/space.h"
#include "store/unstored.h"
#include "store/upload/activity.h"
#include "store/upload/upload.h"

/* Reserves the space of a repair at home, and on the disks of its mirror copies. */
static struct err *reserve_copies(struct reservation *space, const struct mp_set *set, const struct obj_key *key,
                                  struct mountpath *home, uint64_t size)
{
        struct mountpath *at[MIRROR_MAX];
        if (size <= home->store->o.small_max) /* small data is written to the journal, and again to the database */
                size *= 2;
        struct space_need needs[MIRROR_MAX] = { { home, size } };
        unsigned n = 1, copies = mirror__number(set, key->bid).want;
        copies = copies > 1 ? mirror__places(set, obj_key_digest(key), copies, at) : 0;
        for (unsigned i = 0; i < copies; i++)
                if (at[i] != home && n < MIRROR_MAX)
                        needs[n++] = (struct space_need){ at[i], size };
        return reservation_take_all(space, needs, n);
}

/* A repair reserves all of its data at once. Otherwise large repairs that begin together could fill the disks, and all
 * of them would fail. */
static struct err *admit_repair(struct put *p, const struct mp_set *set, uint64_t size)
{
        if (p->plan.from > 0 && p->plan.spreads && mirror__number(set, p->key.bid).want <= 1)
                return joined_reserve(&p->space, p->mp, &p->plan);
        return reserve_copies(&p->space, set, &p->key, p->mp, size);
}

/* Chunks take their space while they are written. A replacement may exceed the limit, but only as one file. */
static struct err *admit(struct put *p, uint64_t size)
{
        if (p->plan.from == 0)
                return reservation_cover(&p->space, p->mp, size);
        uint64_t room = p->plan.spreads ? chunk_room(p->store) : store__space_room(p->mp);
        if (size <= room)
                return NULL;
        p->plan.from = 0;
        struct err *e = reservation_cover(&p->space, p->mp, size);
        return e && p->plan.spreads ? err_wrap(e, "all disks together have room for %llu bytes", (unsigned long long)room) : e;
}

struct spread {
        struct store *store;
        uint64_t size;
};

static struct err *check_spread(void *arg)
{
        const struct spread *x = arg;
        return x->size <= chunk_room(x->store) ? NULL : err_static(ERR_NO_SPACE);
}

/* The room decides whether an object is spread over the disks, so the eviction comes before that. A refusal is left to
 * admit(). */
static struct err *await_room_for_chunks(struct store *s, const struct obj_key *key, int64_t size)
{
        struct spread x = { s, (uint64_t)size };
        if (s->nmp == 1 || s->nrefetching == 0 || !chunk_policy_of(s, key, size).may_spread)
                return NULL;
        struct err *e = store__wait_for_room(s, x.size, check_spread(&x), check_spread, &x);
        if (err_code(e) != ERR_NO_SPACE)
                return e;
        err_free(e);
        return NULL;
}

struct err *store_admit(struct store *s, const struct obj_key *key, uint64_t size, enum space_purpose purpose)
{
        if (purpose == SPACE_FOR_REPAIR) { /* the data may be spread or mirrored */
                struct put *p;
                TRY(store_put_begin(s, key, (int64_t)size, purpose, &p));
                store__put_free(p);
                return NULL;
        }
        TRY(store__space_await(s));
        AUTO_SET struct mp_set *set = store__set_enter(s);
        AUTO_RESERVATION struct reservation space = { .purpose = purpose };
        return reservation_cover(&space, store__set_choose(set, obj_key_digest(key)), size);
}

/* Takes e. The failing disk of a replicated bucket or a cache is about to be taken out, and the write can then be repeated.
 * A disk that hangs stays for too long to wait for that. */
static struct err *before_commit(const struct mountpath *mp, const struct obj_key *key, struct err *e)
{
        bool disk_fails = err_code(e) == ERR_IO || (err_code(e) == ERR_UNAVAILABLE && !atomic_load(&mp->hangs_ns));
        return disk_fails && (store__is_replicated(mp->store, key->bid) || store__refetches(mp->store, key->bid)) ? store_unstored(e) : e;
}

struct err *store__put_new(struct store *s, enum put_kind kind, enum space_purpose purpose, const struct obj_key *key,
                           struct mountpath *mp, int64_t size_hint, size_t small_max, struct put **ret)
{
        ASSERT_MAY_BLOCK();
        char kb[RECORD_KEY_MAX];
        struct str k;
        TRY(record_key(key, kb, &k)); /* the name's length */
        if (purpose != SPACE_FOR_REPLACEMENT && kind != PUT_ADOPTION)
                TRY(purpose == SPACE_FOR_CLIENT ? store__space_await(s) : store__space_check(s));
        if (purpose == SPACE_FOR_CLIENT && size_hint >= (int64_t)STORE_SPREAD_MIN)
                TRY(await_room_for_chunks(s, key, size_hint));
        TRY(before_commit(mp, key, store__writable(mp)));
        struct put *p = calloc(1, sizeof *p);
        char *name = str_dup(key->name);
        if (!p || !name || !mountpath_enter(mp)) {
                free(p);
                free(name);
                return p && name ? err_new(ERR_BUSY, "mountpath %s is being detached or disabled", mp->path)
                                 : err_static(ERR_NO_MEMORY);
        }
        *p = (struct put){ .store = s,
                           .kind = kind,
                           .key = { key->bid, { name, key->name.n } },
                           .mp = mp,
                           .size_hint = size_hint,
                           .space.purpose = purpose,
                           .joined.space = &p->space,
                           .small_max = small_max };
        if (size_hint != 0 && kind == PUT_OBJECT)
                p->plan = chunk_plan_of(mp, chunk_policy_of(s, key, size_hint), size_hint);
        struct err *e = size_hint > 0 && purpose != SPACE_FOR_REPAIR ? admit(p, (uint64_t)size_hint) : NULL;
        if (e) {
                store__put_free(p);
                return e;
        }
        if (size_hint > 0 && (uint64_t)size_hint <= small_max)
                buf_reserve(&p->small, (size_t)size_hint);
        *ret = p;
        return NULL;
}

struct put *store_put_hold(struct put *p)
{
        atomic_fetch_add(&p->holds, 1);
        return p;
}

void store_put_buffer(struct put *p, uint64_t limit)
{
        ASSERT(p->kind == PUT_OBJECT && p->size == 0);
        if (p->size_hint > 0 && (uint64_t)p->size_hint <= limit)
                p->small_max = MAX(p->small_max, (size_t)p->size_hint);
}

void store_put_set_direct(struct put *p, bool direct)
{
        ASSERT(!p->writer && !p->chunks);
        p->direct = p->plan.direct = direct;
}

bool store_put_is_complete(const struct put *p)
{
        return !p->lost;
}

void store__put_free(struct put *p)
{
        if (atomic_fetch_sub(&p->holds, 1) > 0)
                return;
        if (p->ext_end)
                p->ext_end(p);
        disk_writer_abort(p->mp, p->writer);
        if (p->grouped == PUT_GROUP_STORED)
                err_free(disk_remove(p->mp, p->file)); /* else the next cleanup does */
        chunk_writer_free(p->chunks);
        joined_end(&p->joined, p->mp, false);
        put_copies_free(p->copies);
        reservation_end(&p->space);
        mountpath_leave(p->mp);
        buf_fini(&p->small);
        free((char *)p->key.name.p);
        free(p);
}

struct err *store_put_begin(struct store *s, const struct obj_key *key, int64_t size_hint, enum space_purpose purpose,
                            struct put **ret)
{
        AUTO_SET struct mp_set *set = store__set_enter(s);
        struct put *p;
        TRY(store__put_new(s, PUT_OBJECT, purpose, key, store__set_choose(set, obj_key_digest(key)), size_hint,
                           s->o.small_max, &p));
        if (key->name.n >= UPLOAD_KEY_SIZE && str_starts(key->name, STR(UPLOAD_KEY_MAGIC)))
                p->upload = store_upload_tag(str_skip(key->name, UPLOAD_KEY_ID_AT));
        struct err *e = purpose == SPACE_FOR_REPAIR && size_hint > 0 ? admit_repair(p, set, (uint64_t)size_hint) : NULL;
        if (e)
                store__put_free(p);
        else
                *ret = p;
        return e;
}

void store_put_under_lock(struct put *p)
{
        p->under_lock = true;
}

bool store_put_disk_has_left(const struct put *p)
{
        for (unsigned i = 0, n = atomic_load(&p->store->nmp); i < n; i++) {
                const struct mountpath *mp = p->store->mp[i];
                if ((mp == p->mp || joined_holds(&p->joined, i)) && atomic_load(&mp->closing) && atomic_load(&mp->abandoned))
                        return true;
        }
        return false;
}

bool store_put_disk_is_gone(const struct put *p)
{
        return (p->size_hint < 0 || (uint64_t)p->size_hint > p->small_max) && store__contents_missing(p->mp);
}

static struct err *create_file(struct put *p, int64_t size_hint)
{
        TRY(reservation_begin_file(&p->space, p->mp));
        struct err *e = p->under_lock ? disk_writer_new(p->mp, size_hint, &p->writer)
                                      : content_writer_new(p->mp->contents, size_hint, &p->writer);
        reservation_end_file(&p->space, p->mp);
        return e;
}

static struct err *write_all(struct put *p, const void *data, size_t n)
{
        if (p->direct && p->writer && (p->size_hint >= 0 || p->size >= STORE_DIRECT_MIN)) {
                disk_writer_go_direct(p->mp, p->writer, p->size_hint);
                p->direct = false;
        }
        TRY(put_copies_write(p, data, n));
        struct err *e = p->under_lock ? disk_writer_write(p->mp, &p->writer, (struct str){ data, n })
                                      : content_writer_write(p->writer, data, n);
        reservation_spend(&p->space, p->mp, n, p->writer);
        if (err_code(e) == ERR_IO)
                store__io_error(p->mp);
        return e;
}

static struct err *begin_file(struct put *p, int64_t size_hint)
{
        TRY(create_file(p, size_hint));
        TRY(put_copies_new(p, size_hint, &p->copies));
        return p->small.n ? write_all(p, p->small.p, p->small.n) : NULL;
}

/* Whether store_put_buffer() has kept data in memory that is too large for a record. */
static bool is_buffered(const struct put *p)
{
        return !p->writer && p->small.n > p->store->o.small_max;
}

static struct err *write_chunks(struct put *p, const void *data, size_t n)
{
        if (!p->chunks) {
                TRY(chunk_writer_new(&p->joined, p->mp, &p->key, p->plan, p->writer, &p->chunks));
                p->writer = NULL;
                if (p->space.purpose == SPACE_FOR_CLIENT) /* each chunk is admitted on its own disk */
                        reservation_end(&p->space);
                TRY(chunk_writer_write(p->chunks, p->small.p, p->small.n, p->under_lock));
                buf_fini(&p->small);
        }
        TRY(chunk_writer_write(p->chunks, data, n, p->under_lock));
        p->size += n;
        return NULL;
}

static struct err *write_data(struct put *p, const void *data, size_t n)
{
        if (!p->chunks)
                chunk_plan_grow(&p->plan, p->mp, p->size, n);
        if (p->plan.from > 0 && p->size + n >= p->plan.from)
                return write_chunks(p, data, n);
        TRY(reservation_cover(&p->space, p->mp, p->small.n + n));
        if (!p->writer && p->size + n > p->small_max) {
                TRY(begin_file(p, p->size_hint >= 0 ? MAX(p->size_hint, (int64_t)(p->size + n)) : -1));
                buf_fini(&p->small);
        }
        if (p->writer)
                TRY(write_all(p, data, n));
        else {
                buf_add(&p->small, data, n);
                TRY(buf_err(&p->small));
        }
        p->size += n;
        return NULL;
}

struct err *store_put_write(struct put *p, const void *data, size_t n)
{
        if (p->upload != 0)
                store__upload_sends(p->store, p->upload);
        struct err *e = before_commit(p->mp, &p->key, write_data(p, data, n));
        p->lost |= store_is_unstored(e) || (p->under_lock && err_code(e) == ERR_UNAVAILABLE);
        return e;
}

struct err *store_put_flush(struct put *p)
{
        struct err *e = p->chunks ? chunk_writer_flush(p->chunks) : p->writer ? disk_writer_flush(p->mp, &p->writer) : NULL;
        if (err_code(e) == ERR_IO && !p->chunks)
                store__io_error(p->mp);
        p->lost |= e != NULL;
        return before_commit(p->mp, &p->key, e);
}

/* A write of lent bytes must not be split between two files, as can happen where chunks begin. */
struct lent store_put_lend(struct put *p)
{
        struct lent lent = { NULL, 0 };
        if (p->size_hint <= (int64_t)p->size || p->under_lock)
                return lent;
        if (p->chunks)
                lent = chunk_writer_lend(p->chunks);
        else if (p->writer && p->plan.from == 0)
                lent = content_writer_lend(p->writer);
        lent.n = (size_t)MIN((uint64_t)lent.n, (uint64_t)p->size_hint - p->size);
        return lent;
}

uint32_t store_put_crc32c(const struct put *p)
{
        if (p->chunks)
                return chunk_writer_crc32c(p->chunks);
        return p->writer ? content_writer_crc32c(p->writer, 0)
                         : hash_crc32c(0, p->small.p, p->small.n);
}

static struct err *read_content(void *content, uint64_t offset, void *p, size_t n)
{
        return content_read(content, offset, p, n);
}

static struct err *join_files(struct put *p, struct content *from, bool may_copy)
{
        for (const struct content_slot *s = from->slots; s < from->slots + from->nslots; s++) {
                AUTO_MOUNTPATH struct mountpath *disk = chunk_disk_enter(from->mp, s->id);
                const struct chunk_source source = { read_content, from, s->offset };
                TRY(joined_add(&p->joined, p->mp, &p->key, disk, (struct record_chunk){ s->id, s->size }, may_copy ? &source : NULL));
        }
        return NULL;
}

struct err *store_put_join(struct put *p, struct content *from)
{
        ASSERT(p->kind == PUT_OBJECT && !p->elsewhere && !p->chunks && (p->size == 0 || p->joined.n > 0));
        const struct record_chunk all = { .size = from->record.size };
        if (from->record.layout)
                return err_new(ERR_PRECONDITION, "the data of a part is stored as slices");
        p->joined.spreads = from->spread && p->plan.spreads;
        TRY(from->nslots > 0 ? join_files(p, from, true)
                             : joined_add(&p->joined, p->mp, &p->key, NULL, all, &(struct chunk_source){ read_content, from, 0 }));
        p->size += all.size;
        return NULL;
}

struct err *store_put_link(struct store *s, const struct obj_key *key, struct content *from, struct put **ret)
{
        uint64_t size = from->record.size;
        struct chunk_policy policy = chunk_policy_of(s, key, (int64_t)size);
        bool asked = policy.limit > 0 && size >= policy.limit, same_bucket = key->bid == from->key.bid || policy.appended;
        struct put *p;
        if (from->nslots == 0 || size == 0 || (asked && !same_bucket && from->record.max_chunk_size != MIN(policy.chunk_size, size)))
                return err_static(ERR_UNSUPPORTED);
        TRY(store_put_begin(s, key, 0, SPACE_FOR_CLIENT, &p));
        p->joined.spreads = chunk_links_anywhere(s, key, size) || (policy.may_spread && from->spread && same_bucket);
        p->joined.syncs = !from->spread; /* its bucket may be `fast` */
        p->size = size;
        struct err *e = join_files(p, from, false);
        if (e)
                store__put_free(p);
        else
                *ret = p;
        return e;
}

void store_put_elsewhere(struct put *p, uint64_t size)
{
        ASSERT(p->size == 0);
        p->elsewhere = true;
        p->size = size;
}

uint64_t store_put_size(const struct put *p)
{
        return p->size;
}

struct err *store_put_read(struct put *p, uint64_t offset, void *buf, size_t n)
{
        ASSERT(n <= p->size && offset <= p->size - n);
        bool in_files = p->small.n < p->size;
        if (in_files && p->lost)
                return store_unstored(err_new(ERR_IO, "mountpath %s has lost the data of a write", p->mp->path));
        if (in_files && p->chunks)
                return chunk_writer_read(p->chunks, offset, buf, n);
        if (in_files && p->writer)
                return content_writer_read(p->writer, offset, buf, n);
        if (n)
                memcpy(buf, p->small.p + offset, n);
        return NULL;
}

void store_put_write_back(struct put *p)
{
        if (p->chunks)
                chunk_writer_write_back(p->chunks);
        if (p->writer)
                content_writer_write_back(p->writer);
}

int store_put_file(const struct put *p, uint64_t *ret_size)
{
        *ret_size = 0;
        bool stays_one_file = p->plan.from == 0 && !(p->plan.spreads && p->size_hint < 0);
        return p->writer && stays_one_file ? content_writer_file(p->writer, ret_size) : -1;
}

void store_put_abort(struct put *p)
{
        if (p)
                store__put_free(p);
}

static struct err *check_attrs(const struct put_attrs *a)
{
        if (a->cksum.n >= CKSUM_HEX_MAX)
                return err_new(ERR_INVALID, "checksum of %zu characters", a->cksum.n);
        if (!record_custom_check(a->custom))
                return a->custom.n > RECORD_CUSTOM_MAX
                               ? err_new(ERR_TOO_LARGE, "custom metadata of %zu bytes", a->custom.n)
                               : err_new(ERR_INVALID, "malformed custom metadata");
        return a->given ? store__stamp_check(a->stamp) : NULL;
}

/* What the content file says of itself: what the record will say, but for the stamp and number that only the commit
 * knows. */
static void describe(const struct put *p, const struct put_attrs *a, struct content_id id, bool copy, struct buf *b)
{
        int64_t now = date_latest_ns();
        struct record r = { .copy = copy,
                            .stamp = a->given ? a->stamp : store__stamp_next(p->store),
                            .version = a->given ? a->version : a->versioned ? 1 : 0,
                            .has_id = a->given || a->born ? a->has_id : a->keep == VERSIONS_ON,
                            .born = a->born,
                            .size = p->size,
                            .mtime_ns = a->given || a->born ? a->mtime_ns : now,
                            .atime_ns = a->atime_ns ? a->atime_ns : now,
                            .cksum_type = a->cksum_type,
                            .custom = a->custom,
                            .where = RECORD_FILE,
                            .id = id };
        str_copy(r.cksum, sizeof r.cksum, a->cksum);
        record_self_encode(&p->key, &r, b);
}

struct err *store__put_describe(const struct put *p, const struct put_attrs *a, struct buf *b)
{
        TRY(check_attrs(a));
        describe(p, a, (struct content_id){ 0 }, false, b);
        return buf_err(b);
}

/* Copies whose files can not be finished are made from the object's own. */
static void finish_copies(struct put *p, const struct put_attrs *a)
{
        AUTO_BUF struct buf self = BUF_INIT;
        if (!p->copies)
                return;
        describe(p, a, (struct content_id){ 0 }, true, &self);
        if (!self.bad)
                put_copies_finish(p->copies, buf_str(&self), a->fast);
}

/* Finishes the file, or makes it if the data is in memory; its content is in `*ret_id` on p->mp afterwards. */
static struct err *finish_file(struct put *p, const struct put_attrs *a, struct buf *self, struct content_id *ret_id)
{
        struct content_writer *w = p->writer;
        *ret_id = w ? content_writer_id(w) : (struct content_id){ 0 };
        describe(p, a, *ret_id, false, self);
        TRY(buf_err(self));
        if (!w)
                TRY(reservation_begin_file(&p->space, p->mp));
        p->writer = NULL; /* ended by finish, whatever the outcome */
        struct err *e =
                w ? disk_writer_finish(p->mp, w, buf_str(self), a->fast)
                  : disk_write_file(p->mp, buf_str(&p->small), buf_str(self), a->fast, ret_id);
        if (!w)
                reservation_end_file(&p->space, p->mp);
        reservation_spend(&p->space, p->mp, w ? 0 : p->small.n, NULL);
        if (err_code(e) == ERR_IO)
                store__io_error(p->mp);
        else if (err_code(e) == ERR_NO_SPACE)
                store__storage_ends(p->mp);
        TRY(e);
        finish_copies(p, a);
        return NULL;
}

/* The disk may have vanished and left the set since the put began, so that no disk counts as failing. */
static struct err *store_file(struct put *p, const struct put_attrs *a, struct buf *self,
                              struct content_id *ret_id)
{
        if (p->grouped == PUT_GROUP_STORED) {
                TRY(store__put_describe(p, a, self));
                *ret_id = p->file;
                p->grouped = PUT_GROUP_ENDED;
                return NULL;
        }
        struct err *e = finish_file(p, a, self, ret_id);
        return err_code(e) == ERR_UNAVAILABLE ? before_commit(p->mp, &p->key, e) : e;
}

/* The content must lie where the record will: copies it if the set changed meanwhile. */
static struct err *follow(struct put *p, struct mountpath *mp, struct str self, bool fast, struct content_id *id)
{
        struct content_id copy;
        TRY(disk_copy(p->mp, *id, p->size, mp, self, fast, &copy));
        struct err *e = disk_remove(p->mp, *id);
        if (e)
                log_err(LOG_WARN, LOG_FOLDER, e, "%s: the moved data file stays until the next cleanup", p->mp->path);
        *id = copy;
        return NULL;
}

/* The operation for data that is not in a file. */
static struct commit_op op_of(struct put *p, struct mp_set *set, const struct put_attrs *a)
{
        return (struct commit_op){ .kind = COMMIT_PUT, .fast = a->fast, .key = p->key, .attrs = a, .size = p->size, .set = set,
                                   .space = &p->space, .where = p->size && !a->layout ? RECORD_SMALL : RECORD_EMPTY,
                                   .small = is_buffered(p) ? STR_NONE : buf_str(&p->small) };
}

bool store__small_put_op(struct put *p, struct mp_set *set, const struct put_attrs *a, struct commit_op *ret)
{
        AUTO_ERR struct err *invalid = check_attrs(a);
        bool in_memory = !p->writer && !p->chunks && p->joined.n == 0 && !p->elsewhere && !is_buffered(p);
        if (invalid || p->kind != PUT_OBJECT || !in_memory || a->layout || store_put_disk_has_left(p))
                return false;
        ASSERT(p->grouped == PUT_NOT_GROUPED || p->grouped == PUT_GROUP_STORED);
        *ret = op_of(p, set, a);
        if (p->grouped == PUT_NOT_GROUPED)
                return true;
        ret->where = RECORD_FILE;
        ret->id = p->file;
        return store__set_choose(set, obj_key_digest(&p->key)) == p->mp;
}

/* Commits within the set; *ret_mp is where the content lies now. */
static struct err *commit_in(struct put *p, struct mp_set *set, const struct put_attrs *a, struct str self, bool file,
                             struct content_id *id, struct mountpath **ret_mp, struct put_result *ret)
{
        struct mountpath *mp = store__set_choose(set, obj_key_digest(&p->key));
        if (file && mp != p->mp)
                TRY(follow(p, mp, self, a->fast, id));
        *ret_mp = mp;
        struct commit_op op = op_of(p, set, a);
        if (file) {
                op.where = RECORD_FILE;
                op.id = *id;
                op.small = STR_NONE;
        }
        TRY(put_copies_commit(p->copies, set, &op));
        *ret = op.result;
        return NULL;
}

/* After the commit: what becomes of the content file. */
static void settle(struct mountpath *mp, struct content_id id, const struct err *e, bool unused)
{
        bool unknown = store__may_have_happened(e);
        if ((e && !unknown) || unused) {
                struct err *e2 = disk_remove(mp, id);
                if (e2)
                        log_err(LOG_WARN, LOG_FOLDER, e2, "%s: an unused data file stays until the next cleanup", mp->path);
        } else
                content_settled(mp->contents, id);
}

void store__put_committed(struct put *p, const struct commit_op *op)
{
        if (p->grouped == PUT_GROUP_STORED) {
                settle(p->mp, p->file, op->err, op->result.noop || op->result.superseded);
                p->grouped = PUT_GROUP_ENDED;
        }
        store__put_free(p);
}

struct err *store__commit_files(struct put *p, const struct put_attrs *a, const struct record *files, struct commit_op *op)
{
        struct mp_set *set = store__set_enter(p->store);
        *op = (struct commit_op){ .kind = COMMIT_PUT, .key = p->key, .attrs = a, .size = p->size, .set = set,
                                  .where = files->where, .id = files->id, .chunks = files->chunks, .nchunks = files->nchunks,
                                  .max_chunk_size = files->max_chunk_size, .rows = op->rows, .nrows = op->nrows,
                                  .space = &p->space };
        struct err *e = store__set_choose(set, obj_key_digest(&p->key)) == p->mp && mirror__allows_chunks(set, p->key.bid, files->chunks)
                                ? store__commit_versions(set, op, NULL, 0)
                                : err_new(ERR_CONFLICT, "the mountpaths changed while the parts were joined");
        store__set_leave(set);
        if (!e && op->happened)
                upload_describe(p->store, &p->key, op->result.stamp, record_first_id(files), false);
        return e;
}

/* Adapts the chunks to disks that have joined or left, or to a mirror that was enabled, while the data arrived. */
static struct err *follow_chunks(struct put *p)
{
        struct mp_set *set = store__set_enter(p->store);
        struct mountpath *home = store__set_choose(set, obj_key_digest(&p->key));
        struct joined moved = { .space = &p->space, .spreads = p->plan.spreads && mirror__number(set, p->key.bid).want <= 1 };
        bool moves = (home != p->mp || !mirror__allows_chunks(set, p->key.bid, buf_str(&p->joined.chunks))) && mountpath_enter(home);
        store__set_leave(set);
        if (!moves)
                return NULL;
        struct record r = { .size = p->size };
        joined_name(&p->joined, &r);
        struct err *e = chunks_relink(&(struct relink){ .from = p->mp, .to = home, .key = &p->key, .record = &r, .uncommitted = &p->joined }, &moved);
        joined_end(&p->joined, p->mp, false);
        mountpath_leave(p->mp);
        p->joined = moved;
        p->mp = home;
        return e;
}

/* Makes all files of p->joined durable. */
static struct err *finish_joined(struct put *p)
{
        if (!p->chunks)
                return joined_sync(&p->joined, p->mp);
        TRY(chunk_writer_finish(p->chunks));
        FAULT_POINT("store.chunks.written");
        return follow_chunks(p);
}

static struct err *commit_joined(struct put *p, const struct put_attrs *a, struct put_result *ret)
{
        TRY(finish_joined(p));
        struct record files = { .size = p->size };
        joined_name(&p->joined, &files);
        struct commit_op op = { .nrows = 0 };
        struct err *e = store__commit_files(p, a, &files, &op);
        joined_end(&p->joined, p->mp, e ? store__may_have_happened(e) : !op.result.noop && !op.result.superseded);
        TRY(e);
        *ret = op.result;
        return NULL;
}

static struct err *commit_put(struct put *p, const struct put_attrs *a, struct put_result *ret)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct content_id id = { 0 };
        struct mountpath *mp = p->mp;
        struct put_result result = { .noop = false };
        bool file = (p->writer || is_buffered(p) || p->grouped == PUT_GROUP_STORED) && !a->layout;
        ASSERT(p->grouped == PUT_NOT_GROUPED || p->grouped == PUT_GROUP_STORED);
        TRY(check_attrs(a));
        if (store_put_disk_has_left(p)) /* its client has probably timed out, and may have written the key since */
                return err_new(ERR_UNAVAILABLE, "disk %s hung during the upload", mp->path);
        if (p->elsewhere && !a->layout)
                return err_new(ERR_CONFLICT, "the data was to be stored as slices, but is not");
        if ((p->chunks || p->joined.n > 0) && !a->layout)
                return commit_joined(p, a, ret);
        if (p->kind == PUT_ADOPTION && !a->layout)
                return upload_commit_adoption(p, a, ret);
        p->under_lock = true;
        if (file)
                TRY(store_file(p, a, &self, &id));
        struct mp_set *set = store__set_enter(p->store);
        struct err *e = commit_in(p, set, a, buf_str(&self), file, &id, &mp, &result);
        if (file)
                settle(mp, id, e, result.noop || result.superseded);
        store__set_leave(set);
        /* For rebuilds. A version's ID is known only now. */
        if (!e && file && (a->keep != VERSIONS_OFF || a->rewrites || store__footer_may_lack(a->custom)) && !result.noop)
                upload_describe(p->store, &p->key, result.stamp, id, true);
        if (!e)
                *ret = result;
        return e;
}

struct err *store_put_commit(struct put *p, const struct put_attrs *a, struct put_result *ret)
{
        ASSERT_MAY_BLOCK();
        ASSERT(p->kind == PUT_OBJECT || p->kind == PUT_ADOPTION);
        struct err *e = commit_put(p, a, ret);
        p->lost |= p->small.n < p->size;
        store__put_free(p);
        return store__for_caller(e);
}

/* ---- data for a replica ---- */

static struct err *stage_joined(struct put *p, struct staged *d)
{
        TRY(finish_joined(p));
        if (!mountpath_enter(p->mp))
                return err_new(ERR_CONFLICT, "mountpath %s is being removed", p->mp->path);
        d->mp = p->mp;
        d->joined = p->joined;
        d->joined.space = NULL;
        p->joined = (struct joined){ .n = 0 };
        return NULL;
}

struct put_attrs store__attrs_of_replica(const struct obj_meta *m)
{
        return (struct put_attrs){ .given = true,
                                   .stamp = m->stamp,
                                   .version = m->version,
                                   .has_id = m->has_id,
                                   .born = m->born != m->stamp.hlc ? m->born : 0,
                                   .mtime_ns = m->mtime_ns,
                                   .cksum_type = m->cksum_type,
                                   .cksum = m->cksum,
                                   .custom = m->custom };
}

static struct err *stage(struct put *p, const struct obj_meta *m, bool to_file, struct staged *d)
{
        AUTO_BUF struct buf self = BUF_INIT;
        struct put_attrs a = store__attrs_of_replica(m);
        ASSERT(p->grouped == PUT_NOT_GROUPED);
        TRY(check_attrs(&a));
        if (p->chunks || p->joined.n > 0)
                return stage_joined(p, d);
        if (!p->writer && !to_file && !is_buffered(p)) {
                d->small = p->small;
                p->small = (struct buf)BUF_INIT;
                return NULL;
        }
        put_copies_free(p->copies); /* mirror copies are made from the file when its record is written */
        p->copies = NULL;
        if (!mountpath_enter(p->mp))
                return err_new(ERR_CONFLICT, "mountpath %s is being removed", p->mp->path);
        struct err *e = finish_file(p, &a, &self, &d->id);
        if (e)
                mountpath_leave(p->mp);
        else
                d->mp = p->mp;
        return e;
}

struct err *store_put_stage(struct put *p, const struct obj_meta *meta, bool to_file, struct staged **ret)
{
        ASSERT(p->kind == PUT_OBJECT);
        struct staged *d = calloc(1, sizeof *d);
        struct err *e = d ? stage(p, meta, to_file, d) : err_static(ERR_NO_MEMORY);
        if (!e && p->space.purpose == SPACE_FOR_REPAIR) {
                d->space = p->space;
                p->space = (struct reservation){ .purpose = SPACE_FOR_REPAIR };
        }
        store__put_free(p);
        if (e)
                free(d);
        else
                *ret = d;
        return e;
}

/* ---- small contents without waiting ---- */

struct async_put {
        struct commit_op op;
        struct put_attrs attrs;
        struct reservation space;
        store_put_done_fn *done;
        void *arg;
        char bytes[];
};

static void async_done(struct commit_op *op)
{
        struct async_put *p = CONTAINER_OF(op, struct async_put, op);
        reservation_end(&p->space);
        store__set_leave(op->set);
        p->done(p->arg, op->err, op->err ? NULL : &op->result);
        free(p);
}

static struct str keep(char **at, struct str s)
{
        char *p = *at;
        if (s.n)
                memcpy(p, s.p, s.n);
        *at += s.n;
        return (struct str){ p, s.n };
}

static struct async_put *async_new(const struct obj_key *key, struct str data, const struct put_attrs *a)
{
        struct async_put *p = malloc(sizeof *p + key->name.n + a->cksum.n + a->custom.n + a->cond.cksum.n);
        if (!p)
                return NULL;
        char *at = p->bytes;
        p->attrs = *a;
        p->attrs.cksum = keep(&at, a->cksum);
        p->attrs.custom = keep(&at, a->custom);
        p->attrs.cond.cksum = keep(&at, a->cond.cksum);
        p->op = (struct commit_op){ .kind = COMMIT_PUT,
                                    .fast = a->fast,
                                    .key = { key->bid, keep(&at, key->name) },
                                    .attrs = &p->attrs,
                                    .size = data.n,
                                    .where = data.n ? RECORD_SMALL : RECORD_EMPTY,
                                    .done = async_done };
        p->op.small = data;
        return p;
}

bool store_put_small_async(struct store *s, const struct obj_key *key, const void *data, size_t n, enum space_purpose purpose,
                           const struct put_attrs *a, store_put_done_fn *done, void *arg)
{
        AUTO_ERR struct err *e =
                n <= s->o.small_max && object_name_of(key->name).n <= OBJECT_NAME_MAX ? store__space_check(s) : err_static(ERR_INVALID);
        if (!e)
                e = check_attrs(a);
        struct mp_set *set = e ? NULL : store__set_try_enter(s);
        if (!set) /* What is refused here gets its reason from store_put_begin and commit. */
                return false;
        if (set->mixed && store__put_keeps(a)) { /* versions may have to be moved first */
                store__set_leave(set);
                return false;
        }
        struct mountpath *mp = store__set_choose(set, obj_key_digest(key));
        struct async_put *p = async_new(key, (struct str){ data, n }, a);
        if (p) {
                p->done = done;
                p->arg = arg;
                p->op.set = set;
                p->space = (struct reservation){ .purpose = purpose };
                e = purpose == SPACE_FOR_REPAIR && n > 0 ? reserve_copies(&p->space, set, key, mp, n)
                                                         : reservation_cover(&p->space, mp, n);
                if (!e && mirror__commit_async(set, mp, &p->op))
                        return true;
                reservation_end(&p->space);
                free(p);
        }
        store__set_leave(set);
        return false;
}

size_t store_small_max(const struct store *s)
{
        return s->o.small_max;
}

void store_set_batch_hook(struct store *s, void (*fn)(void *arg), void *arg)
{
        atomic_store(&s->batch_hook, NULL);
        while (atomic_load(&s->batch_hook_users)) /* what the old one needs may be freed when we return */
                clock_sleep_ns(NS_PER_MS / 10);
        atomic_store(&s->batch_hook_arg, arg);
        atomic_store(&s->batch_hook, fn);
}

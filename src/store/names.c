/* store/names.c: see names.h. The commit thread makes the decisions (commit/decide_names.c). */
#include "store/names.h"

#include "store/change.h"
#include "store/commit/commit.h"
#include "store/commit/staged.h"
#include "store/describe.h"
#include "store/disks/calls.h"
#include "store/disks/room.h"
#include "store/lost.h"
#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/upload/upload.h"

uint64_t store_name_tombstones(struct store *s)
{
        return atomic_load(&s->name_tombstones);
}

/* Moves all rows of a name to the mountpath that decides its changes. */
static struct err *gather(struct mp_set *set, const struct obj_key *key)
{
        if (!set->mixed)
                return NULL;
        AUTO_RESERVATION struct reservation space = { .purpose = SPACE_FOR_REPLACEMENT };
        if (mirror__number(set, key->bid).most > 1)
                return mirror__arrange(set, key, &space, (struct arrangement){ .missing = COPIES_LEAVE_IF_IN_ORDER, .versions = true });
        TRY(store__gather_older(set, key));
        struct err *e = store__bring(set, key);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

struct err *store_name_begin(struct store *s, struct name_change *c)
{
        struct mp_set *set = store__set_enter(s);
        struct err *e = gather(set, &c->key);
        store__set_leave(set);
        TRY(e);
        c->revised = false;
        c->nreleased = 0;
        struct name_changes *changes = store__name_changes(s, &c->key);
        LOCK_SCOPE(&changes->lock);
        list_append(&changes->list, &c->link);
        atomic_fetch_add(&s->nname_changes, 1);
        return NULL;
}

void store_name_end(struct store *s, struct name_change *c)
{
        LOCK_SCOPE(&store__name_changes(s, &c->key)->lock);
        list_remove(&c->link);
        atomic_fetch_sub(&s->nname_changes, 1);
}

struct commit_op store__confirm_op(struct mp_set *set, const struct obj_key *key, const struct revision *revision, uint64_t epoch,
                                   struct obj_cond *memory)
{
        *memory = (struct obj_cond){ .kind = COND_STAMP, .stamp = revision->stamp };
        return (struct commit_op){ .kind = COMMIT_CONFIRM, .fast = true, .key = *key, .cond = memory,
                                   .epoch = epoch, .expect = revision, .set = set };
}

struct err *store_name_confirm(struct store *s, const struct obj_key *key, struct revision revision,
                               uint64_t epoch)
{
        struct obj_cond cond;
        struct mp_set *set = store__set_enter(s);
        struct commit_op op = store__confirm_op(set, key, &revision, epoch, &cond);
        struct err *e = store__commit_here(set, &op);
        store__set_leave(set);
        return e;
}

struct err *store_stage_small(struct str data, struct staged **ret)
{
        struct staged *d = calloc(1, sizeof *d);
        if (!d)
                return err_static(ERR_NO_MEMORY);
        buf_adds(&d->small, data);
        if (d->small.bad) {
                store_staged_free(d);
                return err_static(ERR_NO_MEMORY);
        }
        *ret = d;
        return NULL;
}

struct err *store_stage_lost(struct store *s, const struct obj_key *key, const struct obj_meta *meta, struct staged **ret)
{
        struct put *put;
        struct staged *d;
        TRY(store_put_begin(s, key, 0, SPACE_FOR_REPAIR, &put));
        TRY(store_put_stage(put, meta, true, &d));
        d->lost = true;
        struct err *e = disk_remove(d->mp, d->id);
        if (e)
                store_staged_free(d);
        else
                *ret = d;
        return e;
}

void store_staged_free(struct staged *d)
{
        if (!d)
                return;
        if (d->joined.n > 0)
                joined_end(&d->joined, d->mp, d->used);
        else if (d->mp && d->used)
                content_settled(d->mp->contents, d->id);
        else if (d->mp)
                log_err(LOG_WARN, LOG_FOLDER, disk_remove(d->mp, d->id),
                        "%s: an unused file stays until the next cleanup", d->mp->path);
        if (d->mp)
                mountpath_leave(d->mp);
        reservation_end(&d->space);
        buf_fini(&d->small);
        free(d);
}

static struct err *check_rows(const struct name_row *rows, size_t n, const struct mountpath *home)
{
        for (size_t i = 0; i < n; i++) {
                if (rows[i].data && rows[i].data->mp && rows[i].data->mp != home)
                        return err_new(ERR_CONFLICT, "the mountpaths changed during the copy");
                if (rows[i].remove)
                        continue;
                TRY(store__stamp_check(rows[i].meta.stamp));
                if (!record_custom_check(rows[i].meta.custom) || rows[i].meta.cksum.n >= CKSUM_HEX_MAX)
                        return err_new(ERR_INVALID, "malformed metadata in a replica");
        }
        return NULL;
}

/* A disk that has returned may have the same head, which would outrank a moved marker. */
static struct err *merge_duplicates(struct mp_set *set, struct mountpath *home, const struct obj_key *key)
{
        for (unsigned i = 0; set->mixed && mirror__number(set, key->bid).most <= 1 && i < set->nall; i++) {
                struct err *e = set->mp[i] != home ? store__move(set->mp[i], home, key) : NULL;
                if (e && e->code != ERR_NOT_FOUND)
                        return e;
                err_free(e);
        }
        return NULL;
}

void store__rows_committed(const struct name_row *rows, size_t n, const struct err *e)
{
        for (size_t i = 0; i < n; i++)
                if (rows[i].data)
                        rows[i].data->used = !e || store__may_have_happened(e);
}

static struct err *replace_in(struct mp_set *set, struct commit_op *op)
{
        struct mountpath *home = store__set_choose(set, obj_key_digest(&op->key));
        TRY(check_rows(op->name_rows, op->nname_rows, home));
        for (size_t i = 0; i < op->nname_rows; i++)
                if (op->name_rows[i].data && !mirror__allows_chunks(set, op->key.bid, buf_str(&op->name_rows[i].data->joined.chunks)))
                        return err_new(ERR_CONFLICT, "the mountpaths changed during the copy");
        if (mirror__number(set, op->key.bid).most <= 1 || !mirror__changes_only_role(op))
                TRY(gather(set, &op->key));
        if (op->name_rows[0].meta.moved)
                TRY(merge_duplicates(set, home, &op->key));
        struct err *e = mirror__commit(set, home, op, NULL, 0);
        store__rows_committed(op->name_rows, op->nname_rows, e);
        return store__for_caller(e);
}

bool store__rows_fit_page(const struct mountpath *home, const struct name_row *rows, size_t n)
{
        AUTO_ERR struct err *e = check_rows(rows, n, home);
        for (size_t i = 0; i < n; i++)
                if (rows[i].data && (rows[i].data->joined.n > 0 || rows[i].data->lost))
                        return false;
        return !e;
}

struct commit_op store__replace_op(struct mp_set *set, uint64_t bid, const struct revision *expect, const struct name_row *rows, size_t n)
{
        ASSERT(n > 0 && !rows[0].remove && !object_is_older(rows[0].key));
        return (struct commit_op){ .kind = COMMIT_REPLACE, .key = { bid, rows[0].key }, .expect = expect,
                                   .name_rows = rows, .nname_rows = n, .set = set };
}

void store__describe_rows(struct mp_set *set, uint64_t bid, const struct name_row *rows, size_t n)
{
        for (size_t i = 0; i < n; i++)
                if (!rows[i].remove && (rows[i].data ? store__footer_may_lack(rows[i].meta.custom) : rows[i].meta.born != rows[i].meta.stamp.hlc))
                        store__refresh_descriptions(set, &(struct obj_key){ bid, rows[i].key });
}

struct err *store_name_replace(struct store *s, uint64_t bid, struct revision expect,
                               const struct name_row *rows, size_t n)
{
        if (n > 1)
                store__space_throttle(s, &(struct obj_key){ bid, rows[0].key });
        struct mp_set *set = store__set_enter(s);
        struct commit_op op = store__replace_op(set, bid, &expect, rows, n);
        struct err *e = replace_in(set, &op);
        if (!e)
                store__describe_rows(set, bid, rows, n);
        store__set_leave(set);
        for (size_t i = 0; !e && i < n; i++)
                if (rows[i].data && rows[i].data->joined.n > 0)
                        upload_describe(s, &(struct obj_key){ bid, rows[i].key }, rows[i].meta.stamp,
                                        joined_first(&rows[i].data->joined), false);
        for (size_t i = 0; !e && i < n; i++)
                if (rows[i].data && rows[i].data->lost)
                        store__note_if_corrupt(s, &(struct obj_key){ bid, rows[i].key }, ERR_CORRUPT);
        return e;
}

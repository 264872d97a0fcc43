/* store/mirror/numbers.c: loads, saves and changes the number of copies of each bucket.
 *
 * The numbers are rows of RECORDS_META on every active mountpath, "copies/<16 hex digits>" = {want, most, least}, so
 * that a store knows them before anybody tells it about its buckets. `most` is raised before the first change makes so
 * many, and lowered only when a pass has removed the rest: whoever deletes an object removes all copies that there may
 * be. `least` is what every object of the bucket has, on the disks that were not declared lost. It is lowered before a
 * change of the disks takes effect, and raised after a complete pass of a mirror job or a resilver. A start takes the
 * smallest value that any disk has, so a crash between two disks errs on the safe side. */
#include "store/commit/commit.h"
#include "store/disks/openings.h"
#include "store/engine.h"
#include "store/mirror/due.h"
#include "store/mirror/table.h"
#include "store/resilver.h"

#include <stdio.h>

struct err *mirror__load(struct store *s, struct mountpath *mp)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_META, STR("copies/"), STR("copies0"), false, &it));
        struct err *e = NULL;
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                struct mirror_row row = {};
                struct str v = records_iter_value(it);
                const struct mirror_row *old;
                if (!str_hex64(str_skip(records_iter_key(it), 7), &row.bid) || v.n != 3) {
                        e = err_new(ERR_CORRUPT, "copies of a bucket on %s", mp->path);
                        break;
                }
                row.want = (uint8_t)v.p[0];
                row.most = (uint8_t)v.p[1];
                row.least = (uint8_t)v.p[2];
                if (store__dropped(s, row.bid))
                        continue;
                old = mirror__row(s->mirror, row.bid);
                if (old) { /* one that was away may remember other numbers */
                        row.want = old->want;
                        row.changed = old->changed;
                        row.most = MAX(row.most, old->most);
                        row.least = MIN(row.least, old->least);
                }
                e = mirror__set_row(s->mirror, row);
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct saved_row {
        char key[32], value[3];
};

static struct str row_key(uint64_t bid, char ret[static 32])
{
        return (struct str){ ret, (size_t)snprintf(ret, 32, "copies/%016llx", (unsigned long long)bid) };
}

/* Rows on all active mountpaths, one sync for each of them. */
static struct err *save_rows(struct store *s, const struct mirror_row *rows, unsigned n)
{
        AUTO_FREE struct saved_row *text = calloc(n + 1, sizeof *text);
        AUTO_FREE struct commit_row *changes = calloc(n + 1, sizeof *changes);
        if (!text || !changes)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                struct saved_row *t = &text[i];
                t->value[0] = (char)rows[i].want;
                t->value[1] = (char)rows[i].most;
                t->value[2] = (char)rows[i].least;
                changes[i] = (struct commit_row){
                        RECORDS_META, row_key(rows[i].bid, t->key), { t->value, sizeof t->value }, rows[i].most <= 1
                };
        }
        for (unsigned i = 0; i < atomic_load(&s->nmp) && n; i++)
                if (atomic_load(&s->mp[i]->open) && atomic_load(&s->mp[i]->state) == MOUNTPATH_ACTIVE)
                        TRY(store__commit_rows(s->mp[i], changes, n, false));
        return NULL;
}

struct err *mirror__save(struct store *s)
{
        return save_rows(s, s->mirror->rows, s->mirror->nrows);
}

static struct err *has_records(struct mountpath *mp, uint64_t bid, bool *ret)
{
        char from[RECORD_KEY_MAX];
        struct records_iter *it;
        struct obj_key key = { .bid = 0 };
        TRY(records_iter_new(mp->records, RECORDS_OBJECTS, record_key_bound(bid, STR_NONE, from), STR_NONE, false, &it));
        records_iter_seek(it, STR_NONE);
        bool any = records_iter_valid(it);
        struct err *e = any ? record_key_parse(records_iter_key(it), &key) : NULL;
        *ret = any && key.bid == bid;
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

/* Whether a bucket has no records here. */
static struct err *is_empty(struct store *s, uint64_t bid, bool *ret)
{
        bool any = false;
        for (unsigned i = 0; i < atomic_load(&s->nmp) && !any; i++) {
                if (!mountpath_enter(s->mp[i]))
                        continue;
                struct err *e = has_records(s->mp[i], bid, &any);
                mountpath_leave(s->mp[i]);
                TRY(e);
        }
        *ret = !any;
        return NULL;
}

/* Remembered first, then in force for all who enter the set from now on. store.lock is held, the set withdrawn. */
static struct err *change_row(struct store *s, struct mirror_row row)
{
        TRY(save_rows(s, &row, 1));
        return mirror__set_row(s->mirror, row);
}

/* Whether no mountpath is missing, with objects that nobody can count now. A disk that was declared lost does not
 * count, because mirror__returns() precedes its return. */
static bool is_complete(const struct mp_set *set)
{
        return !set->unopened;
}

bool mirror__any(const struct store *s)
{
        for (unsigned i = 0; i < s->mirror->nrows; i++)
                if (s->mirror->rows[i].want > 1)
                        return true;
        return false;
}

bool store_mirror_is_due(struct store *s, uint64_t bid)
{
        struct mp_set *set = store__set_enter(s);
        const struct mirror_row *row = mirror__row(s->mirror, bid);
        bool due = row && row->least < MIN(row->want, set->n) && is_complete(set);
        store__set_leave(set);
        return due;
}

unsigned store_mirror_copies(struct store *s, uint64_t bid)
{
        struct mp_set *set = store__set_enter(s);
        const struct mirror_row *row = mirror__row(s->mirror, bid);
        unsigned least = row ? row->least : 1;
        unsigned copies = least <= set->nunopened ? 0 : MIN(least - (set->mixed ? set->nunopened : 0), set->n);
        store__set_leave(set);
        return copies;
}

static struct err *want(struct store *s, uint64_t bid, uint8_t copies)
{
        const struct mirror_row *old = mirror__row(s->mirror, bid);
        struct mirror_row row = { bid, copies, copies, 1, ++s->mirror->changes };
        bool empty = false;
        if (old) {
                row.most = MAX(old->most, copies);
                row.least = MIN(old->least, copies);
        } else if (is_complete(s->sets))
                TRY(is_empty(s, bid, &empty)); /* what will be written has so many from the start */
        if (empty)
                row.least = copies;
        return change_row(s, row);
}

static bool wants(struct store *s, uint64_t bid, unsigned copies)
{
        LOCK_SCOPE(&s->lock);
        const struct mirror_row *row = mirror__row(s->mirror, bid);
        return copies == (row ? row->want : 1u);
}

/* A hang takes 20 s to be noticed. Waiting for it here, with a write that changes nothing, delays no request. */
static struct err *await_disks(struct store *s)
{
        struct commit_row nothing = { RECORDS_META, STR("probe"), STR_NONE, true };
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                struct mountpath *mp = s->mp[i];
                if (!mountpath_enter(mp))
                        continue;
                struct err *e = atomic_load(&mp->state) == MOUNTPATH_ACTIVE ? store__commit_rows(mp, &nothing, 1, false) : NULL;
                mountpath_leave(mp);
                TRY(e);
        }
        return NULL;
}

struct err *store_bucket_copies(struct store *s, uint64_t bid, unsigned copies)
{
        ASSERT_MAY_BLOCK();
        copies = MIN(MAX(copies, 1u), MIRROR_MAX);
        if (wants(s, bid, copies))
                return NULL;
        TRY(await_disks(s));
        LOCK_SCOPE(&s->lock);
        TRY(store__set_withdraw(s));
        struct err *e = want(s, bid, (uint8_t)copies);
        atomic_store(&s->set, s->sets);
        return e;
}

/* ---- passes ---- */

struct mirror_pass mirror__pass_begin(struct store *s)
{
        struct mp_set *set = store__set_enter(s);
        const struct mirror_pass pass = { set, s->mirror->changes };
        store__set_leave(set);
        return pass;
}

/* The row's `least` after a complete pass. */
static uint8_t least_after(const struct mirror_row *row, struct mirror_pass pass)
{
        if (row->changed > pass.changes || !is_complete(pass.set))
                return row->least;
        return (uint8_t)MAX(row->least, MIN(row->want, pass.set->n));
}

struct err *mirror__all_have(struct store *s, uint64_t bid, struct mirror_pass pass)
{
        LOCK_SCOPE(&s->lock);
        const struct mirror_row *old = mirror__row(s->mirror, bid);
        if (!old || s->sets != pass.set || old->changed > pass.changes)
                return NULL; /* changed meanwhile: the next pass will */
        struct mirror_row row = { bid, old->want, old->want, least_after(old, pass), old->changed };
        if (row.most == old->most && row.least == old->least)
                return NULL;
        TRY(store__set_withdraw(s));
        struct err *e = change_row(s, row);
        atomic_store(&s->set, s->sets);
        return e;
}

struct err *mirror__resilvered(struct store *s, struct mirror_pass pass)
{
        bool raised = false;
        for (unsigned i = 0; i < s->mirror->nrows; i++) {
                struct mirror_row *row = &s->mirror->rows[i];
                uint8_t least = least_after(row, pass);
                raised |= least != row->least;
                row->least = least;
        }
        return raised ? mirror__save(s) : NULL;
}

/* ---- changes of the disks ---- */

/* False if the bucket's mirror was turned off while this disk was away, so that only its own row is left. */
static bool others_have_row(struct store *s, const struct mountpath *mp, uint64_t bid)
{
        char key[32];
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++) {
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                if (s->mp[i] == mp || !atomic_load(&s->mp[i]->open) || atomic_load(&s->mp[i]->state) != MOUNTPATH_ACTIVE)
                        continue;
                AUTO_ERR struct err *e = records_get(s->mp[i]->records, RECORDS_META, row_key(bid, key), &v);
                if (e)
                        return false;
        }
        return true;
}

/* `least` is never raised while a disk is awaited, so it still includes the copies on such a disk. */
struct err *mirror__returns(struct store *s, struct mountpath *mp)
{
        bool awaited;
        TRY(openings__was_awaited(s, mp, &awaited));
        for (unsigned i = 0; i < s->mirror->nrows; i++) {
                struct mirror_row *row = &s->mirror->rows[i];
                bool any = false;
                if (row->least > 1)
                        TRY(has_records(mp, row->bid, &any));
                if (!any)
                        continue;
                if (!awaited || !others_have_row(s, mp, row->bid))
                        row->least = 1;
                resilver__mark(s);
        }
        return mirror__save(s);
}

/* A start opens a disabled disk and takes it out again. That must cost the mirror nothing if the disk is empty. */
static bool may_have_records(struct mountpath *readable, uint64_t bid)
{
        bool any = true;
        AUTO_ERR struct err *e = readable ? has_records(readable, bid, &any) : NULL;
        return e || any;
}

struct err *mirror__leaves(struct store *s, struct mountpath *readable, unsigned remaining, bool takes_copies)
{
        if (!mirror__any(s))
                return NULL;
        for (unsigned i = 0; i < s->mirror->nrows; i++) {
                struct mirror_row *row = &s->mirror->rows[i];
                /* A resilver could not copy the objects that only missing disks have. */
                bool takes = takes_copies || (!readable && row->least <= s->sets->nunopened);
                if (takes && row->least > 1 && may_have_records(readable, row->bid))
                        row->least--;
                row->least = (uint8_t)MIN(row->least, MAX(remaining, 1u));
        }
        if (takes_copies)
                resilver__mark(s);
        return mirror__save(s);
}

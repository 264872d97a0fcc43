/* store/versions.c: changes in buckets that keep versions (commit/decide_versions.c decides them).
 *
 * All versions of a name belong on one mountpath, their copies on the next ones. In a mixed set some may still lie on
 * others: they are brought together first, since the commit thread looks at its own records alone. */
#include "store/change.h"
#include "store/commit/commit.h"
#include "store/disks/reads.h"
#include "store/disks/room.h"
#include "store/engine.h"

#include "store/mirror/mirror.h"
#include "store/mirror/move.h"
#include "store/mirror/rescue.h"

#define FAMILY_STEP 64u /* keys that are noted before something is done with them */

struct noted {
        struct arena arena;
        struct str keys[FAMILY_STEP];
        unsigned n;
};

static struct err *note_versions(struct mountpath *mp, struct str from, struct str to, struct noted *ret)
{
        struct disk_iter *it;
        struct err *e = NULL;
        arena_reset(&ret->arena);
        ret->n = 0;
        TRY(disk_iter_new(mp, RECORDS_OBJECTS, from, to, true, &it));
        for (disk_iter_seek(it, STR_NONE); !e && ret->n < FAMILY_STEP && disk_iter_valid(it); disk_iter_next(it)) {
                ret->keys[ret->n] = str_arena(&ret->arena, disk_iter_key(it));
                e = ret->keys[ret->n++].p ? NULL : err_static(ERR_NO_MEMORY);
        }
        e = err_first(e, disk_iter_error(it));
        disk_iter_free(it);
        return e;
}

struct err *store__each_older(struct mp_set *set, struct mountpath *mp, const struct obj_key *name, store_older_fn *fn, void *arg)
{
        char from_buf[RECORD_KEY_MAX], to_buf[RECORD_KEY_MAX];
        struct noted noted;
        struct err *e = NULL;
        struct str from = record_key_bound(name->bid, name->name, from_buf), to = record_key_bound(name->bid, name->name, to_buf);
        from_buf[from.n++] = '\0';
        to_buf[to.n++] = '\1';
        arena_init(&noted.arena, 4096, 0);
        do {
                e = note_versions(mp, from, to, &noted);
                for (unsigned i = 0; !e && i < noted.n; i++) {
                        const struct obj_key older = { name->bid, str_skip(noted.keys[i], 8) };
                        e = fn(arg, set, mp, &older);
                }
                if (noted.n == FAMILY_STEP) { /* on behind the last */
                        from.n = noted.keys[noted.n - 1].n;
                        memcpy(from_buf, noted.keys[noted.n - 1].p, from.n);
                        from_buf[from.n++] = '\0';
                }
        } while (!e && noted.n == FAMILY_STEP);
        arena_fini(&noted.arena);
        return e;
}

static struct err *bring(void *arg, struct mp_set *set, struct mountpath *mp, const struct obj_key *key)
{
        (void)arg;
        struct err *e = store__move(mp, store__set_choose(set, obj_key_digest(key)), key);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e); /* somebody else moved it */
        return NULL;
}

struct err *store__gather_older(struct mp_set *set, const struct obj_key *name)
{
        struct mountpath *chosen = store__set_choose(set, obj_key_digest(name));
        TRY(store__rescue(set, name, false));
        for (unsigned i = 0; set->mixed && i < set->nall; i++)
                if (set->mp[i] != chosen)
                        TRY(store__each_older(set, set->mp[i], name, bring, NULL));
        return NULL;
}

struct err *store__commit_versions(struct mp_set *set, struct commit_op *op, struct mirror_file *files,
                                   unsigned nfiles)
{
        struct mountpath *chosen = store__set_choose(set, obj_key_digest(&op->key));
        if ((op->kind == COMMIT_PUT && !store__put_keeps(op->attrs)) || mirror__number(set, op->key.bid).most > 1)
                return mirror__commit(set, chosen, op, files, nfiles);
        TRY(store__gather_older(set, &op->key));
        return store__commit_here(set, op);
}

struct commit_op store__marker_op(struct mp_set *set, const struct obj_key *key, enum versions keep, const struct obj_cond *cond,
                                  bool fast, struct put_attrs *memory)
{
        *memory = (struct put_attrs){ .keep = keep, .marker = true, .fast = fast };
        if (cond)
                memory->cond = *cond;
        return (struct commit_op){
                .kind = COMMIT_PUT, .fast = fast, .key = *key, .attrs = memory, .where = RECORD_EMPTY, .set = set
        };
}

struct err *store_put_marker(struct store *s, const struct obj_key *key, enum versions keep, const struct obj_cond *cond,
                             bool fast, struct put_result *ret)
{
        struct put_attrs a;
        store__space_throttle(s, key);
        struct mp_set *set = store__set_enter(s);
        struct commit_op op = store__marker_op(set, key, keep, cond, fast, &a);
        struct err *e = store__commit_versions(set, &op, NULL, 0);
        store__set_leave(set);
        e = store__await_copies(s, &op, store__for_caller(e));
        if (!e)
                *ret = op.result;
        return e;
}

struct err *store_drop_version(struct store *s, const struct obj_key *key, uint64_t id, const struct stamp *only, bool fast)
{
        struct obj_cond cond = { .kind = COND_STAMP };
        if (only)
                cond.stamp = *only;
        store__space_throttle(s, key);
        struct mp_set *set = store__set_enter(s);
        struct commit_op op = {
                .kind = COMMIT_DROP, .fast = fast, .key = *key, .version = id, .cond = only ? &cond : NULL, .set = set
        };
        struct err *e = store__commit_versions(set, &op, NULL, 0);
        store__set_leave(set);
        return store__await_copies(s, &op, store__for_caller(e));
}

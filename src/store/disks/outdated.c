/* store/disks/outdated.c: see outdated.h. */
#include "store/disks/outdated.h"

#include <stdio.h>
#include <unistd.h>

#include "store/bucket_names.h"
#include "store/content/identity.h"
#include "store/disks/openings.h"
#include "store/names.h"

struct err *outdated__mark(struct store *s)
{
        struct peers p;
        if (!atomic_load(&s->set)->unmarked)
                return NULL;
        TRY(peers__load(s, &p));
        memcpy(p.outdated, p.absent, sizeof(p.outdated));
        p.noutdated = p.nabsent;
        TRY(store__set_withdraw(s));
        return peers__publish(s, &p);
}

bool store_tracks_deletes(struct store *s)
{
        return atomic_load(&s->relies_on_tombstones);
}

struct err *store_deletes_untracked(struct store *s)
{
        struct peers p;
        if (!store_tracks_deletes(s))
                return NULL;
        LOCK_SCOPE(&s->lock);
        TRY(peers__load(s, &p));
        memcpy(p.unsure, p.absent, sizeof(p.unsure));
        p.nunsure = p.nabsent;
        TRY(store__set_withdraw(s));
        return peers__publish(s, &p);
}

void outdated__joined(struct store *s)
{
        atomic_fetch_add(&s->joined, 1);
        if (s->accepted > 0) {
                s->accepted--;
                atomic_fetch_add(&s->returns, 1);
        }
}

uint64_t store_outdated_returns(struct store *s)
{
        return atomic_load(&s->returns);
}

void store_returns_announced(struct store *s, uint64_t count)
{
        atomic_fetch_sub(&s->returns, count);
}

uint64_t store_disks_joined(struct store *s)
{
        return atomic_load(&s->joined);
}

struct err *store_rebalanced(struct store *s, uint64_t joined)
{
        LOCK_SCOPE(&s->lock);
        if (joined != store_disks_joined(s) || s->returning > 0)
                return err_new(ERR_BUSY, "a disk was added during the rebalance");
        return outdated__mark(s);
}

enum { MARK_OUTDATED = 1, MARK_UNSURE = 2 };

static unsigned marks_of(const struct peers *p, const char *id)
{
        unsigned marks = 0;
        for (unsigned i = 0; i < p->noutdated; i++)
                if (strcmp(p->outdated[i], id) == 0)
                        marks |= MARK_OUTDATED;
        for (unsigned i = 0; i < p->nunsure; i++)
                if (strcmp(p->unsure[i], id) == 0)
                        marks |= MARK_UNSURE;
        return marks;
}

static void unmark(char (*ids)[32], unsigned *n, const char *id)
{
        for (unsigned i = 0; i < *n; i++)
                if (strcmp(ids[i], id) == 0)
                        memmove(ids[i], ids[--*n], sizeof(ids[0]));
}

struct err *outdated__refuse(const struct peers *p, const struct mountpath *mp)
{
        if (marks_of(p, mp->id) == 0)
                return NULL;
        return err_new(ERR_BUSY, "%s is outdated, and its check was disturbed: try again", mp->path);
}

/* A disk that is not open, and that an operator wants to use. */
struct candidate {
        struct mountpath_identity identity;
        int lock;
        unsigned marks;
};

/* Until end_return(), no tombstone is purged and no rebalance completes, so a check stays true. A disk
 * that cannot be identified counts as unmarked: opening it reports the cause. */
static struct err *begin_return(struct store *s, const char *path, struct candidate *ret)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        ret->marks = 0;
        TRY(peers__load(s, &p));
        if (p.noutdated == 0 && p.nunsure == 0)
                return NULL;
        AUTO_ERR struct err *e = mountpath_lock(path, false, s->cluster_uuid, s->target_id, &ret->lock, &ret->identity);
        if (e != NULL)
                return NULL;
        ret->marks = marks_of(&p, ret->identity.id);
        if (ret->marks != 0)
                s->returning++;
        else
                close(ret->lock);
        return NULL;
}

/* For a marked disk. Removes the mark, unless there is a refusal, which it returns. */
static struct err *end_return(struct store *s, const struct candidate *c, struct err *refusal)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        s->returning--;
        close(c->lock);
        TRY(refusal);
        TRY(peers__load(s, &p));
        if (marks_of(&p, c->identity.id) != c->marks)
                return NULL; /* outdated__refuse() reports a new mark */
        s->accepted += (c->marks & MARK_OUTDATED) != 0;
        unmark(p.outdated, &p.noutdated, c->identity.id);
        unmark(p.unsure, &p.nunsure, c->identity.id);
        TRY(store__set_withdraw(s));
        return peers__publish(s, &p);
}

/* Whether a disk in use has a version or a tombstone under this key. A `born` other than 0 asks for that version. */
static bool is_known(struct store *s, uint64_t bid, struct str name, uint64_t born)
{
        char memory[RECORD_KEY_MAX];
        struct str key = record_key_bound(bid, name, memory);
        struct mp_set *set = store__set_enter(s);
        bool known = false;
        for (unsigned i = 0; i < 2 * set->nall && !known; i++) { /* twice, because a resilver may be moving it */
                AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
                struct record r;
                AUTO_ERR struct err *e = records_get(set->mp[i % set->nall]->records, RECORDS_OBJECTS, key, &v);
                if (e == NULL)
                        e = record_decode_brief(key, v.data, &r);
                known = e == NULL && !r.moved && (born == 0 || record_born(&r) == born);
        }
        store__set_leave(set);
        return known;
}

/* Whether a record without a version ID would return as a noncurrent version (mirror/rescue.c). */
static bool is_hidden_null(struct store *s, const struct obj_key *key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *e = store_record_head(s, &(struct obj_key){ key->bid, object_name_of(key->name) }, &a, &head);
        return e == NULL && head.has_id && head.revision_epoch == 0;
}

/* An unknown name would come back. An unknown version would be destroyed, because the newer name replaces it. */
static bool is_accounted_for(struct store *s, const struct obj_key *key, const struct record *r)
{
        char older[OBJECT_KEY_MAX];
        struct str name = object_name_of(key->name);
        if (!is_known(s, key->bid, name, 0))
                return false;
        return !(r->has_id || is_hidden_null(s, key)) || is_known(s, key->bid, name, record_born(r)) ||
               is_known(s, key->bid, object_version_key(name, record_born(r), older), 0);
}

static struct err *check_record(struct store *s, const char *path, unsigned marks, struct str k, struct str v)
{
        AUTO_BUF struct buf text = BUF_INIT;
        struct obj_key key;
        struct record r;
        TRY(record_key_parse(k, &key));
        TRY(record_decode_brief(k, v, &r));
        if (!record_kept(&r) || key.bid & BID_SLICES || store__dropped(s, key.bid))
                return NULL;
        /* The bucket may have been reduced to one copy since. */
        bool replicated = r.revision_epoch != 0 || r.backup || store__is_replicated(s, key.bid);
        if (!(marks & (replicated ? MARK_OUTDATED : MARK_UNSURE)) || is_accounted_for(s, &key, &r))
                return NULL;
        return err_new(ERR_CONFLICT,
                       "%s is outdated: it has objects or versions that were deleted, moved or lost since, such as %s. "
                       "Set its data aside with `orlop mountpath attach --anew`. If it has last copies, read about --force in "
                       "docs/operate/disks.md first", path, store__object_text(s, &key, &text));
}

static struct err *check_records(struct store *s, const char *path, unsigned marks, struct records *records)
{
        struct records_iter *it;
        struct err *e = NULL;
        TRY(records_iter_new(records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); e == NULL && records_iter_valid(it); records_iter_next(it))
                e = check_record(s, path, marks, records_iter_key(it), records_iter_value(it));
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct err *outdated__check(struct store *s, const char *path)
{
        struct candidate c;
        struct records *records;
        char dir[600];
        TRY(begin_return(s, path, &c));
        if (c.marks == 0)
                return NULL;
        log_info("%s is outdated: comparing its objects with those on the other disks", path);
        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", path);
        struct err *e = records_open(s->env, dir, true, &records);
        if (e == NULL) {
                e = check_records(s, path, c.marks, records);
                records_close(records);
        }
        return end_return(s, &c, e);
}

struct err *store_mountpath_trust(struct store *s, const char *path)
{
        struct candidate c;
        TRY(begin_return(s, path, &c));
        if (c.marks == 0)
                return NULL;
        log_warn("%s is used although it is outdated: deleted objects can come back", path);
        return end_return(s, &c, NULL);
}

struct err *outdated__disable(struct store *s)
{
        struct peers p = { .noutdated = 0 };
        struct mountpath *newest; /* the marks on a disk that was absent are themselves outdated */
        TRY(openings__newest(s, &newest));
        if (newest != NULL)
                TRY(peers__load_outdated(newest, &p));
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *mp = s->mp[i];
                if (!atomic_load(&mp->open) || marks_of(&p, mp->id) == 0)
                        continue;
                log_warn("%s was declared lost and is outdated, so it stays disabled. To check it and use it again, "
                         "run `orlop mountpath enable %s`", mp->path, mp->path);
                atomic_store(&mp->state, MOUNTPATH_DISABLED);
                mountpath__close(mp);
        }
        return NULL;
}

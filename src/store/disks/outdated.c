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
        store__set_withdraw(s);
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

/* The place of a disk in p->outdated, or -1. */
static int find_mark(const struct peers *p, const char *id)
{
        for (unsigned i = 0; i < p->noutdated; i++)
                if (strcmp(p->outdated[i], id) == 0)
                        return (int)i;
        return -1;
}

struct err *outdated__refuse(const struct peers *p, const struct mountpath *mp)
{
        if (find_mark(p, mp->id) < 0)
                return NULL;
        return err_new(ERR_BUSY, "%s is outdated, and its check was disturbed: try again", mp->path);
}

/* A disk that is not open, and that an operator wants to use. */
struct candidate {
        struct mountpath_identity identity;
        int lock;
        bool marked;
};

/* Until end_return(), no tombstone is purged and no rebalance completes, so a check stays true. A disk
 * that cannot be identified counts as unmarked: opening it reports the cause. */
static struct err *begin_return(struct store *s, const char *path, struct candidate *ret)
{
        struct peers p;
        LOCK_SCOPE(&s->lock);
        ret->marked = false;
        TRY(peers__load(s, &p));
        if (p.noutdated == 0)
                return NULL;
        AUTO_ERR struct err *e = mountpath_lock(path, false, s->cluster_uuid, s->target_id, &ret->lock, &ret->identity);
        if (e != NULL)
                return NULL;
        ret->marked = find_mark(&p, ret->identity.id) >= 0;
        if (ret->marked)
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
        int mark = find_mark(&p, c->identity.id);
        if (mark < 0)
                return NULL;
        s->accepted++;
        memmove(p.outdated[mark], p.outdated[--p.noutdated], sizeof(p.outdated[0]));
        store__set_withdraw(s);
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

/* An unknown name would come back. An unknown version would be destroyed, because the newer name replaces it. */
static bool is_accounted_for(struct store *s, const struct obj_key *key, const struct record *r)
{
        char older[OBJECT_KEY_MAX];
        struct str name = object_name_of(key->name);
        if (!is_known(s, key->bid, name, 0))
                return false;
        return !r->has_id || is_known(s, key->bid, name, record_born(r)) ||
               is_known(s, key->bid, object_version_key(name, record_born(r), older), 0);
}

static struct err *check_record(struct store *s, const char *path, struct str k, struct str v)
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
        if (!replicated || is_accounted_for(s, &key, &r))
                return NULL;
        return err_new(ERR_CONFLICT,
                       "%s is outdated: it has objects or versions that were deleted, moved or lost since, such as %s. "
                       "Set its data aside with `orlop mountpath attach --anew`. If it has last copies, read about --force in "
                       "docs/operate/disks.md first", path, store__object_text(s, &key, &text));
}

static struct err *check_records(struct store *s, const char *path, struct records *records)
{
        struct records_iter *it;
        struct err *e = NULL;
        TRY(records_iter_new(records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &it));
        for (records_iter_seek(it, STR_NONE); e == NULL && records_iter_valid(it); records_iter_next(it))
                e = check_record(s, path, records_iter_key(it), records_iter_value(it));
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
        if (!c.marked)
                return NULL;
        log_info("%s is outdated: comparing its objects with those on the other disks", path);
        (void)snprintf(dir, sizeof(dir), "%s/orlop/records", path);
        struct err *e = records_open(s->env, dir, true, &records);
        if (e == NULL) {
                e = check_records(s, path, records);
                records_close(records);
        }
        return end_return(s, &c, e);
}

struct err *store_mountpath_trust(struct store *s, const char *path)
{
        struct candidate c;
        TRY(begin_return(s, path, &c));
        if (!c.marked)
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
                if (!atomic_load(&mp->open) || find_mark(&p, mp->id) < 0)
                        continue;
                log_warn("%s was declared lost and is outdated, so it stays disabled. To check it and use it again, "
                         "run `orlop mountpath enable %s`", mp->path, mp->path);
                atomic_store(&mp->state, MOUNTPATH_DISABLED);
                mountpath__close(mp);
        }
        return NULL;
}

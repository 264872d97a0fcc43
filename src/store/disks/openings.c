/* store/disks/openings.c: which opening of its set each disk has seen, so that an older copy of a disk is recognised.
 *
 * Each opening of a set, and each change of it, has a number, larger than all before. Every disk notes its own ("opened")
 * first; when all have done so, each notes what all have, with their paths ("openings"). So no disk ever knows a larger
 * number of another one than that one itself has, unless the other is a copy from before. What such a copy holds may have
 * been replaced or deleted since without a trace: it is not used. Of two copies with one id the one that was opened last
 * counts.
 *
 * The paths tell that a directory which is gone was only mounted elsewhere. */
#include "os/random.h"
#include "store/commit/commit.h"
#include "store/commit/counts.h"
#include "store/disks/openings.h"
#include "store/disks/pulses.h"
#include "store/engine.h"
#include "store/only_copy.h"

#define OPENED STR("opened")
#define OPENINGS STR("openings")
#define COMPLETE STR("complete")

struct opening {
        char id[32], path[512];
        uint64_t number;
};
struct openings {
        struct opening list[2 * STORE_MOUNTPATHS_MAX];
        unsigned n;
};

static struct opening *find(struct openings *o, const char *id)
{
        for (unsigned i = 0; i < o->n; i++)
                if (!strcmp(o->list[i].id, id))
                        return &o->list[i];
        return NULL;
}

/* The larger number is the newer knowledge. path null: as before. */
static void learn(void *arg, struct str id, uint64_t number, struct str path)
{
        struct openings *o = arg;
        char text[32];
        if (!str_copy(text, sizeof text, id))
                return;
        struct opening *x = find(o, text);
        if (!x && o->n == ARRAY_LEN(o->list))
                return;
        if (!x) {
                x = &o->list[o->n++];
                memset(x, 0, sizeof *x);
                memcpy(x->id, text, sizeof text);
        }
        if (number <= x->number)
                return;
        x->number = number;
        if (path.p)
                str_copy(x->path, sizeof x->path, path);
}

/* Whether a row is there; its value in b. */
static struct err *get_row(struct mountpath *mp, struct str row, struct buf *b, bool *ret_found)
{
        AUTO_RECORDS_VALUE struct records_value v = { STR_NONE, NULL };
        struct err *e = records_get(mp->records, RECORDS_META, row, &v);
        *ret_found = !e;
        if (err_code(e) == ERR_NOT_FOUND) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        buf_clear(b);
        buf_adds(b, v.data);
        return buf_err(b);
}

bool openings__read(struct str row, openings_fn *fn, void *arg)
{
        struct buf_reader r = buf_reader_of(row);
        while (r.p != r.end && !r.bad) {
                struct str id = buf_get_lstr(&r);
                uint64_t number = buf_get_u64(&r);
                struct str path = buf_get_lstr(&r);
                if (!r.bad)
                        fn(arg, id, number, path);
        }
        return !r.bad;
}

/* Adds what a disk knows of all. */
static struct err *load(struct mountpath *mp, struct openings *o)
{
        AUTO_BUF struct buf b = BUF_INIT;
        bool found;
        TRY(get_row(mp, OPENINGS, &b, &found));
        if (!openings__read(found ? buf_str(&b) : STR(""), learn, o))
                return err_new(ERR_CORRUPT, "start counts of the disks on %s", mp->path);
        return NULL;
}

/* The number that a disk has noted for itself; 0: none yet. *ret_blank: it remembers nothing at all, as a new one, or one
 * whose records fsck has made anew. */
static struct err *own_number(struct mountpath *mp, uint64_t *ret, bool *ret_blank)
{
        AUTO_BUF struct buf b = BUF_INIT;
        bool found, peers;
        *ret = 0;
        TRY(get_row(mp, STR("peers"), &b, &peers));
        TRY(get_row(mp, OPENED, &b, &found));
        *ret_blank = !found && !peers;
        if (!found)
                return NULL;
        struct buf_reader r = buf_reader_of(buf_str(&b));
        *ret = buf_get_u64(&r);
        return r.bad ? err_new(ERR_CORRUPT, "start count on %s", mp->path) : NULL;
}

static bool is_open(const struct mountpath *mp)
{
        return atomic_load(&mp->open) && !atomic_load(&mp->closing);
}

/* What all open disks but `aside` know. Heap memory: the caller's. */
static struct err *load_all(struct store *s, const struct mountpath *aside, struct openings **ret)
{
        struct openings *o = calloc(1, sizeof *o);
        if (!o)
                return err_static(ERR_NO_MEMORY);
        struct err *e = NULL;
        for (unsigned i = 0; i < s->nmp && !e; i++) {
                struct mountpath *mp = s->mp[i];
                uint64_t number;
                bool blank;
                if (!is_open(mp) || mp == aside)
                        continue;
                e = load(mp, o);
                if (!e)
                        e = own_number(mp, &number, &blank);
                if (!e && number)
                        learn(o, str_of(mp->id), number, STR_NONE);
        }
        if (e)
                free(o);
        else
                *ret = o;
        return e;
}

struct err *openings__check(struct store *s, struct mountpath *mp)
{
        AUTO_FREE struct openings *o = NULL;
        uint64_t number;
        bool blank;
        for (unsigned i = 0; i < s->nmp; i++)
                if (s->mp[i] != mp && is_open(s->mp[i]) && !strcmp(s->mp[i]->id, mp->id))
                        return err_new(ERR_CONFLICT, "%s is a copy of the disk at %s, which is in use", mp->path, s->mp[i]->path);
        TRY(load_all(s, mp, &o));
        TRY(own_number(mp, &number, &blank));
        const struct opening *known = find(o, mp->id);
        if (!known || blank || number >= known->number)
                return pulses__check(s, mp);
        return err_new(ERR_CONFLICT,
                       "%s is an older copy of its disk (start number %llu, the last was %llu): deleted "
                       "objects would come back. The current disk " MAY_HAVE_ONLY_COPY ": mount it, or declare it "
                       "lost with `orlop mountpath attach --anew %s`",
                       mp->path, (unsigned long long)number, (unsigned long long)known->number, mp->path);
}

/* The disk that was opened last at a path, or null. */
static const struct opening *last_at(const struct openings *o, const char *path)
{
        const struct opening *last = NULL;
        for (unsigned i = 0; i < o->n; i++)
                if (!strcmp(o->list[i].path, path) && (!last || o->list[i].number > last->number))
                        last = &o->list[i];
        return last;
}

static struct mountpath *find_open(struct store *s, const struct opening *disk)
{
        for (unsigned i = 0; disk && i < s->nmp; i++)
                if (is_open(s->mp[i]) && !strcmp(s->mp[i]->id, disk->id))
                        return s->mp[i];
        return NULL;
}

static bool hides_missing_disk(struct store *s, const struct openings *o, const struct mountpath *mp)
{
        const struct opening *last = last_at(o, mp->path);
        return is_open(mp) && last && !find_open(s, last);
}

/* The node would stop waiting for the missing disk, and respond with 404 for its objects. */
static struct err *check_place(struct store *s, struct openings *o, const struct mountpath *mp)
{
        /* An attach that a crash interrupted has left a disk that no other disk knows. */
        if (!hides_missing_disk(s, o, mp) || !find(o, mp->id))
                return NULL;
        for (unsigned i = 0; i < s->nmp; i++) /* the disks have changed places, and another path stays empty */
                if (!atomic_load(&s->mp[i]->detached) && find_open(s, last_at(o, s->mp[i]->path)) == mp)
                        return NULL;
        return err_new(ERR_CONFLICT,
                       "%s has another disk of this node than the one that was last there: mount the right disk, and restart "
                       "the node", mp->path);
}

struct err *openings__check_place(struct store *s, struct mountpath *mp)
{
        AUTO_FREE struct openings *o = NULL;
        TRY(load_all(s, mp, &o));
        if (!hides_missing_disk(s, o, mp))
                return NULL;
        return err_new(ERR_CONFLICT, "%s has another disk than the one that was last there: mount the right disk, and restart "
                       "the node", mp->path);
}

struct err *openings__newest(struct store *s, struct mountpath **ret)
{
        uint64_t highest = 0;
        *ret = NULL;
        for (unsigned i = 0; i < s->nmp; i++) {
                uint64_t number = 0;
                bool blank;
                if (is_open(s->mp[i]))
                        TRY(own_number(s->mp[i], &number, &blank));
                if (number > highest) {
                        highest = number;
                        *ret = s->mp[i];
                }
        }
        return NULL;
}

/* The same disk in two places: the copy that was opened last stays, or the one that was named first. */
static struct err *drop_copies(struct store *s)
{
        for (unsigned i = 0; i < s->nmp; i++)
                for (unsigned j = i + 1; j < s->nmp && is_open(s->mp[i]); j++) {
                        uint64_t a, b;
                        bool blank;
                        if (!is_open(s->mp[j]) || strcmp(s->mp[i]->id, s->mp[j]->id) != 0)
                                continue;
                        TRY(own_number(s->mp[i], &a, &blank));
                        TRY(own_number(s->mp[j], &b, &blank));
                        struct mountpath *stays = a >= b ? s->mp[i] : s->mp[j], *goes = a >= b ? s->mp[j] : s->mp[i];
                        log_warn("%s is a copy of the disk at %s, which is in use: detach the copy (orlop mountpath detach)",
                                 goes->path, stays->path);
                        atomic_store(&goes->state, MOUNTPATH_DISABLED);
                        mountpath__close(goes);
                }
        return NULL;
}

static void forget(struct mountpath *gone)
{
        atomic_store(&gone->unopened, false);
        atomic_store(&gone->detached, true);
}

/* Whether every disk of which these know is here: for disks that an older program has used, which did not note paths. */
static struct err *all_are_here(struct store *s, bool *ret)
{
        struct peers p;
        bool old = false;
        for (unsigned i = 0; i < s->nmp; i++) {
                uint64_t number;
                bool blank = true;
                if (is_open(s->mp[i]))
                        TRY(own_number(s->mp[i], &number, &blank));
                old |= !blank;
        }
        TRY(peers__load(s, &p));
        *ret = old && p.nabsent == 0;
        return NULL;
}

/* Whether a disk that was at this path is not here. Another one may have been there since. */
static bool lacks_disk_of(struct store *s, const struct openings *o, const char *path)
{
        for (unsigned i = 0; i < o->n; i++)
                if (!strcmp(o->list[i].path, path) && !find_open(s, &o->list[i]))
                        return true;
        return false;
}

/* A directory that could not be opened, and whose disk is here under another path, holds nothing. */
static struct err *forget_moved(struct store *s, const struct openings *o)
{
        bool all;
        TRY(all_are_here(s, &all));
        for (unsigned i = 0; i < s->nmp; i++) /* the empty directory stands for the disk that is missing */
                if (is_open(s->mp[i]) && lacks_disk_of(s, o, s->mp[i]->path))
                        return NULL;
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *gone = s->mp[i];
                if (!atomic_load(&gone->unopened) || lacks_disk_of(s, o, gone->path))
                        continue;
                const struct opening *last = last_at(o, gone->path);
                for (unsigned k = 0; last && k < s->nmp; k++) {
                        struct mountpath *mp = s->mp[k];
                        if (!is_open(mp) || strcmp(mp->id, last->id) != 0)
                                continue;
                        log_info("the disk that was at %s is at %s now", gone->path, mp->path);
                        if (!*mp->label)
                                str_copy(mp->label, sizeof mp->label, str_of(gone->label));
                        forget(gone);
                }
                if (!last && all)
                        forget(gone);
        }
        return NULL;
}

struct err *openings__forget_moved(struct store *s, const struct mountpath *attached)
{
        AUTO_FREE struct openings *o = NULL;
        TRY(load_all(s, NULL, &o));
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *gone = s->mp[i];
                if (atomic_load(&gone->unopened) && find_open(s, last_at(o, gone->path)) == attached &&
                    !lacks_disk_of(s, o, gone->path)) {
                        log_info("the disk that was at %s is at %s now", gone->path, attached->path);
                        forget(gone);
                }
        }
        return forget_moved(s, o); /* the other disks may have shifted, so that another path was waiting for this disk */
}

struct err *openings__begin(struct store *s)
{
        AUTO_FREE struct openings *o = NULL;
        TRY(drop_copies(s));
        TRY(load_all(s, NULL, &o));
        TRY(forget_moved(s, o));
        for (unsigned i = 0; i < s->nmp; i++) {
                struct mountpath *mp = s->mp[i];
                struct err *e = is_open(mp) ? openings__check(s, mp) : NULL;
                if (!e && (e = check_place(s, o, mp)) != NULL)
                        *mp->id = 0; /* an enable must accept the right disk */
                if (err_code(e) != ERR_CONFLICT) {
                        TRY(e);
                        continue;
                }
                log_err(LOG_ERROR, LOG_FOLDER, e, "a disk is not used");
                atomic_store(&mp->state, MOUNTPATH_DISABLED);
                atomic_store(&mp->unopened, true);
                mountpath__close(mp);
        }
        return NULL;
}

static bool is_written(const struct mountpath *mp)
{
        return is_open(mp) && atomic_load(&mp->state) == MOUNTPATH_ACTIVE;
}

static bool lacks_disk(const struct store *s)
{
        for (unsigned i = 0; i < s->nmp; i++)
                if (atomic_load(&s->mp[i]->unopened))
                        return true;
        return false;
}

/* The random number that a disk has for the last set in which no disk was missing; 0 if it has none. */
static struct err *last_complete(struct mountpath *mp, uint64_t *ret)
{
        AUTO_BUF struct buf b = BUF_INIT;
        bool found;
        TRY(get_row(mp, COMPLETE, &b, &found));
        struct buf_reader r = buf_reader_of(buf_str(&b));
        *ret = found ? buf_get_u64(&r) : 0;
        return NULL;
}

/* The number that the open disks share; 0 if they differ. A new disk has none, and does not count. */
static struct err *shared_complete(struct store *s, const struct mountpath *aside, uint64_t *ret)
{
        uint64_t shared = 0, one;
        bool differ = false;
        for (unsigned i = 0; i < s->nmp; i++) {
                if (s->mp[i] == aside || !is_open(s->mp[i]))
                        continue;
                TRY(last_complete(s->mp[i], &one));
                differ |= one != 0 && shared != 0 && one != shared;
                shared = MAX(shared, one);
        }
        *ret = differ ? 0 : shared;
        return NULL;
}

struct err *openings__was_awaited(struct store *s, struct mountpath *mp, bool *ret)
{
        uint64_t own, others;
        TRY(last_complete(mp, &own));
        TRY(shared_complete(s, mp, &others));
        *ret = own != 0 && own == others;
        return NULL;
}

/* A new number ends the wait for every disk that does not get it. */
static struct err *next_complete(struct store *s, struct buf *row)
{
        uint64_t number = 0;
        if (lacks_disk(s))
                TRY(shared_complete(s, NULL, &number));
        buf_add_u64(row, number != 0 ? number : random_u64() | 1);
        return buf_err(row);
}

/* While no disk is missing, one whose path has another disk was replaced. It must not count as missing there later. */
static void forget_replaced(struct store *s, struct openings *o)
{
        if (lacks_disk(s))
                return;
        for (unsigned i = 0; i < s->nmp; i++)
                for (struct opening *x = o->list; x < o->list + o->n && is_written(s->mp[i]); x++)
                        if (!strcmp(x->path, s->mp[i]->path) && !find_open(s, x))
                                *x->path = 0;
}

struct err *openings__save(struct store *s, const struct peers *p)
{
        AUTO_FREE struct openings *o = NULL;
        AUTO_BUF struct buf own = BUF_INIT, all = BUF_INIT, complete = BUF_INIT;
        uint64_t next = 0;
        TRY(load_all(s, NULL, &o));
        for (unsigned i = 0; i < o->n; i++)
                next = MAX(next, o->list[i].number);
        buf_add_u64(&own, ++next);
        TRY(buf_err(&own));
        TRY(next_complete(s, &complete));
        const struct commit_row own_rows[] = { { RECORDS_META, OPENED, buf_str(&own), false },
                                               { RECORDS_META, COMPLETE, buf_str(&complete), false },
                                               { RECORDS_META, COUNTS_MARK, buf_str(&own), false } };
        for (unsigned i = 0; i < s->nmp; i++)
                if (is_written(s->mp[i])) {
                        TRY(store__commit_rows(s->mp[i], own_rows, atomic_load(&s->mp[i]->counts.known) ? 3 : 2, false));
                        learn(o, str_of(s->mp[i]->id), next, str_of(s->mp[i]->path));
                }
        forget_replaced(s, o);
        for (unsigned i = 0; i < o->n; i++) {
                const struct opening *x = &o->list[i];
                if (!peers__knows(p, x->id)) /* emptied: it may come back as a new one */
                        continue;
                buf_add_lstr(&all, str_of(x->id));
                buf_add_u64(&all, x->number);
                buf_add_lstr(&all, str_of(x->path));
        }
        TRY(buf_err(&all));
        const struct commit_row all_row = { RECORDS_META, OPENINGS, buf_str(&all), false };
        for (unsigned i = 0; i < s->nmp; i++)
                if (is_written(s->mp[i])) {
                        TRY(store__commit_rows(s->mp[i], &all_row, 1, false));
                        TRY(pulses__begin(s->mp[i]));
                }
        return NULL;
}

/* flow/list/local.c: this process's own part of a listing: a scan of its store.
 *
 * The scan sees one state of the records. That state counts only if, once it is fixed, this process still held its
 * lease and knew of no newer epoch: a target without a lease may have been replaced, and one that has seen a newer
 * epoch may have given keys away to somebody who is not asked. */
#include "flow/list/by_owner.h"
#include "flow/list/turns.h"
#include "flow/own/begin.h"
#include "flow/replica/placeholder.h"
#include "flow/work.h"
#include "store/slices.h"
#include "store/upkeep.h"

#include "os/clock.h"

/* Among deleted names, one in so many becomes a row. A page of rows is then a bounded amount of work, and no call
 * times out, however many there are. */
#define PROGRESS_EVERY 32u
#define FOREIGN_EVERY 256u /* the same among the names of other owners */

struct local {
        struct list_source src;
        struct node *n;
        struct list_part part;
        struct scan *scan;    /* null: ended */
        const struct snapshot *snap; /* of the scan's moment, a reference; only with part.owned or part.owner */
        const struct bucket *bucket; /* in it */
        struct list_row row;
        uint64_t listed; /* rows so far */
        unsigned foreign; /* names of other owners so far */
        struct owner_run *run; /* with part.since_ns: a reference, or null */
        size_t dir;           /* > 0: the row is a directory of this length, and the scan stands inside it */
        char name[OBJECT_KEY_MAX]; /* of a directory */
        char target[NODE_ID_MAX + 1];
        unsigned place_index;     /* of the place below */
        struct list_place place;
};

unsigned flow__list_places(struct node *n, struct list_place ret[static LIST_PLACES_MAX])
{
        unsigned count = 0;
        for (unsigned i = 0; i < LIST_PLACES_MAX; i++) {
                ret[i].path = str_of(store_mountpath_path(n->store, i));
                ret[i].disk = str_of(store_mountpath_disk(n->store, i));
                if (ret[i].path.n)
                        count = i + 1;
        }
        return count;
}

static struct err *check_moment(struct local *l)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(l->n->cluster);
        if (s->placement.epoch != l->part.epoch)
                return err_new(ERR_CONFLICT, "the current epoch is %lu, not %lu", (unsigned long)s->placement.epoch,
                               (unsigned long)l->part.epoch);
        if (!cluster_has_lease(l->n->cluster, clock_mono_ns()))
                return err_new(ERR_UNAVAILABLE, "this node has no lease from the primary");
        const struct bucket *b = snapshot_bucket_by_id(s, l->part.bid);
        if (b != NULL)
                TRY(flow__check_usable(b));
        if (l->part.strict && flow__is_doubtful(l->n))
                return err_new(ERR_CONFLICT, "this target has lost a disk");
        bool filters = l->part.owned || l->part.owner != 0;
        if (filters && b == NULL)
                return err_new(ERR_CONFLICT, "this target does not know the bucket");
        if (filters) {
                cluster_unpin(l->snap);
                l->snap = snapshot_ref(s);
                l->bucket = b;
        }
        const char *id = s->target ? s->target->id : "";
        str_copy(l->target, sizeof(l->target), str_of(id));
        return NULL;
}

void flow__list_count(struct node *n, uint64_t bid, const struct err *e, int64_t since_ns)
{
        struct stat_series *of = stat_series(&n->stats, bid, NULL);
        if (err_code(e) == ERR_CONFLICT)
                return; /* it begins anew */
        stat_add_of(&n->stats, of, e != NULL ? STAT_ERR_LST_N : STAT_LST_N, 1);
        stat_add_of(&n->stats, of, STAT_LST_NS_TOTAL, clock_mono_ns() - since_ns);
}

static struct err *end_scan(struct local *l)
{
        struct err *e = l->scan ? store_scan_close(l->scan) : NULL;
        flow__owner_run_unref(l->run);
        l->run = NULL;
        l->scan = NULL;
        l->src.row = NULL;
        return e;
}

static struct err *begin_scan(struct local *l, struct str from)
{
        const struct list_part *p = &l->part;
        if (p->versions)
                TRY(store_scan_open_versions(l->n->store, p->bid, p->prefix, STR_NONE, p->all, &l->scan));
        else
                TRY((p->all ? store_scan_open_all : store_scan_open)(l->n->store, p->bid, p->prefix, STR_NONE, &l->scan));
        store_scan_show_progress(l->scan, PROGRESS_EVERY);
        if (str_cmp(from, p->prefix) > 0)
                store_scan_seek(l->scan, from);
        l->dir = 0;
        struct err *e = check_moment(l);
        return e ? err_first(e, end_scan(l)) : NULL;
}

static void set_dir(struct local *l, size_t dir)
{
        memcpy(l->name, l->row.name.p, dir);
        l->row = (struct list_row){ .name = { l->name, dir }, .kind = LIST_DIR };
        l->dir = dir;
}

/* The row is a directory: what lies in it is not read. */
static void leave_dir(struct local *l)
{
        char behind[LIST_FROM_MAX];
        store_scan_seek(l->scan, (struct str){ behind, flow__list_behind(l->row.name, true, behind) });
        l->dir = 0;
}

static struct list_place place_at(struct local *l, unsigned index)
{
        if (l->place_index != index || !l->place.path.p)
                l->place = (struct list_place){ str_of(store_mountpath_path(l->n->store, index)),
                                                str_of(store_mountpath_disk(l->n->store, index)) };
        l->place_index = index;
        return l->place;
}

static bool is_gone(const struct local *l)
{
        return l->row.meta.tombstone || (l->row.meta.marker && !l->part.versions);
}

static bool is_foreign(const struct local *l)
{
        const struct placement *p = l->part.owner != 0 ? &l->snap->placement : NULL;
        return p != NULL && p->n > 0 && p->digests[placement_owner(p, snapshot_digest(l->bucket, l->row.name))] != l->part.owner;
}

static bool is_wanted(struct local *l)
{
        if (is_foreign(l) && (object_is_older(l->row.name) || ++l->foreign % FOREIGN_EVERY != 0))
                return false;
        /* The row of its directory may still follow, and would be out of order. */
        if (!l->part.all && l->part.dirs && is_gone(l) &&
            flow__list_dir_length(l->row.name, l->part.prefix.n) > 0)
                return false;
        return !l->part.owned || snapshot_owns(l->snap, snapshot_digest(l->bucket, l->row.name));
}

/* Goes from another owner's name to the next one that may be wanted. The first name of a further run stays, because it
 * shows progress. */
static struct err *skip_foreign(struct local *l, bool *ret_stays)
{
        bool covered = l->run != NULL && flow__owner_run_covers(l->run, l->row.name),
             scanned = false;
        *ret_stays = l->run != NULL && !covered;
        if (!covered) {
                flow__owner_run_unref(l->run);
                l->run = NULL;
                TRY(flow__owner_run_get(l->n, l->snap, &l->part, l->row.name, &l->run, &scanned));
        }
        l->src.ends_page = *ret_stays && scanned;
        if (*ret_stays)
                return NULL;
        struct str to = flow__owner_run_next(l->run, l->part.owner, l->row.name);
        if (to.n == 0)
                return end_scan(l);
        store_scan_seek(l->scan, to);
        return NULL;
}

/* Reads the next row that is wanted, or ends the scan. */
static struct err *find_row(struct local *l)
{
        for (bool found = false; !found && l->scan;) {
                flow__list_turn_step();
                if (!store_scan_next(l->scan, l->part.full, &l->row.name, &l->row.meta))
                        return end_scan(l);
                if (l->part.since_ns != 0 && !object_is_older(l->row.name) && is_foreign(l))
                        TRY(skip_foreign(l, &found));
                else
                        found = is_wanted(l);
        }
        return NULL;
}

static struct err *next(struct list_source *s)
{
        struct local *l = CONTAINER_OF(s, struct local, src);
        if (!l->scan)
                return NULL;
        if (l->dir)
                leave_dir(l);
        struct obj_meta *m = &l->row.meta;
        TRY(find_row(l));
        if (!l->scan)
                return NULL;
        if (is_foreign(l)) /* it only shows progress */
                *m = (struct obj_meta){ .stamp = { .hlc = 1 }, .tombstone = true, .mountpath = m->mountpath };
        if (flow__is_placeholder(m))
                TRY(flow__placeholder_check_list(l->n, l->part.bid, l->row.name, !l->part.strict));
        if (!l->part.revisions)
                m->revision_epoch = 0;
        bool gone = is_gone(l);
        if (gone &&
            !l->part.all) /* it only shows progress, so it must hide no row of another target */
                m->stamp = (struct stamp){ .hlc = 1 };
        l->row.kind = gone ? LIST_TOMBSTONE : m->moved ? LIST_MOVED : LIST_LIVE;
        size_t dir = l->part.dirs ? flow__list_dir_length(l->row.name, l->part.prefix.n) : 0;
        if (dir)
                set_dir(l, dir);
        else if (l->part.full)
                l->row.place = place_at(l, m->mountpath);
        s->row = &l->row;
        l->listed += !gone;
        return NULL;
}

static struct err *seek(struct list_source *s, struct str from, size_t want)
{
        struct local *l = CONTAINER_OF(s, struct local, src);
        (void)want;
        if (l->scan)
                store_scan_seek(l->scan, from);
        l->dir = 0;
        return NULL;
}

static struct err *restart(struct list_source *s, struct str from, size_t want)
{
        struct local *l = CONTAINER_OF(s, struct local, src);
        (void)want;
        TRY(end_scan(l));
        return begin_scan(l, from);
}

static const struct list_source_ops ops = { next, seek, restart };

struct err *flow__list_local_open(struct node *n, const struct list_part *part, struct str from,
                                  struct list_source **ret)
{
        struct local *l = calloc(1, sizeof(*l));
        if (!l)
                return err_static(ERR_NO_MEMORY);
        l->src.ops = &ops;
        l->src.target = l->target;
        l->src.doubtful = part->revisions && flow__is_doubtful(n);
        l->n = n;
        l->part = *part;
        struct err *e = begin_scan(l, from);
        if (e) {
                cluster_unpin(l->snap);
                free(l);
                return e;
        }
        *ret = &l->src;
        return NULL;
}

void flow__list_local_close(struct list_source *s)
{
        if (!s)
                return;
        flow_list_turn_end();
        struct local *l = CONTAINER_OF(s, struct local, src);
        stat_activity(&l->n->stats, l->part.bid, ACTIVITY_LIST, l->listed, 0);
        err_free(end_scan(l)); /* an error of the scan has come out of next() */
        cluster_unpin(l->snap);
        free(l);
}

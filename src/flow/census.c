/* flow/census.c: see census.h.
 *
 * A bucket with one copy needs no scan: the store keeps its count. Of an erasure-coded bucket, a target reads the records
 * of the keys that it owns side by side with the slices that all targets have of these keys. */
#include "flow/census.h"

#include "ec/slice.h"
#include "flow/coded/coded.h"
#include "flow/own/begin.h"
#include "flow/replica/health.h"
#include "flow/replica/holders.h"
#include "os/clock.h"

struct walk {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        const struct census_options *options;
        struct census *sum;
};

static bool is_excluded(const struct walk *w, const char *target)
{
        return flow_is_listed(w->options->without, target);
}

static bool has_cloud(const struct bucket *b)
{
        return bck_is_remote(&b->bck) || b->props.backend_bck.name[0] != '\0';
}

static void add_object(struct census *sum, struct str name, enum census_class class)
{
        sum->objects[class]++;
        if (class != CENSUS_UNAVAILABLE || sum->name_count == CENSUS_NAMES_MAX)
                return;
        buf_adds(&sum->names, name);
        buf_addc(&sum->names, '\0');
        sum->name_count++;
}

/* ---- one copy ---- */

/* The objects on disks that are down cannot be counted. Keys are spread evenly, so the other disks tell how many they are. */
static struct err *estimate_missing_disks(const struct walk *w, uint64_t held)
{
        AUTO_FREE struct mountpath_info *disks = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*disks));
        const struct bucket_props *props = &w->bucket->props;
        unsigned n, active = 0, down = 0;
        if (disks == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(w->node->store, disks, CLUSTER_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++) {
                active += disks[i].state == MOUNTPATH_ACTIVE;
                down += disks[i].unopened;
        }
        if (active > 0 && (int64_t)down >= (props->mirror.enabled ? props->mirror.copies : 1)) {
                w->sum->objects[CENSUS_UNAVAILABLE] += held * down / active;
                w->sum->estimated = true;
        }
        return NULL;
}

static struct err *count_single(const struct walk *w, uint64_t held)
{
        char path[STORE_PATH_MAX];
        w->sum->objects[is_excluded(w, w->snap->target->id) ? CENSUS_UNAVAILABLE : CENSUS_UNPROTECTED] += held;
        return held > 0 && store_away(w->node->store, path) ? estimate_missing_disks(w, held) : NULL;
}

/* ---- copies ---- */

static void add_replicated(void *arg, struct str name, unsigned copies)
{
        const struct walk *w = arg;
        unsigned wanted = flow_replicas_wanted(w->snap, w->bucket);
        enum census_class class = copies == 0        ? CENSUS_UNAVAILABLE
                                  : wanted <= 1      ? CENSUS_UNPROTECTED
                                  : copies >= wanted ? CENSUS_HEALTHY
                                  : copies == 1      ? CENSUS_AT_RISK
                                                     : CENSUS_DEGRADED;
        add_object(w->sum, name, class);
}

/* ---- erasure coding ---- */

/* The target that has yet to hand this key over, with its whole object; null if none that is up does. */
static const char *previous_owner(const struct walk *w, struct str name)
{
        uint64_t digest = snapshot_digest(w->bucket, name);
        for (unsigned i = 0; i < w->snap->earlier_count; i++) {
                const struct placement *p = &w->snap->earlier[i];
                int owner = placement_concerns(p, w->bucket->bid) ? placement_owner(p, digest) : -1;
                if (owner < 0 || !p->pending[owner] || strcmp(p->ids[owner], w->snap->target->id) == 0)
                        continue;
                const struct cluster_member *m = snapshot_member(w->snap, str_of(p->ids[owner]));
                if (m != NULL && m->up)
                        return m->target;
        }
        return NULL;
}

/* `whole`: the target with the whole object, or null. Each target counts once, whatever it stores. */
static enum census_class classify(const struct walk *w, const char *whole, struct stamp stamp, const struct coded_row *rows, unsigned n)
{
        const struct cluster_member *last = NULL;
        uint64_t seen = 0;
        int slices = 0, needed = 1;
        if (whole != NULL && is_excluded(w, whole))
                whole = NULL;
        for (unsigned i = 0; i < n; i++) {
                const struct cluster_member *at = rows[i].at;
                struct ec_slice slice;
                if (rows[i].slice.deleted || stamp_cmp(rows[i].slice.stamp, stamp) != 0 || at == last || is_excluded(w, at->target) ||
                    (whole != NULL && strcmp(whole, at->target) == 0))
                        continue;
                struct err *e = ec_slice_decode(rows[i].slice.about, &slice);
                bool useful = e == NULL && (slice.data == 1 || (seen >> slice.index & 1) == 0);
                err_free(e);
                if (!useful)
                        continue;
                seen |= UINT64_C(1) << slice.index;
                needed = (int)slice.data;
                last = at;
                slices++;
        }
        int survives = whole != NULL ? MAX(slices - needed + 1, 0) : slices - needed; /* further losses of targets */
        if (survives <= 0)
                return survives < 0 ? CENSUS_UNAVAILABLE : CENSUS_AT_RISK;
        return survives < w->bucket->coding.parity ? CENSUS_DEGRADED : CENSUS_HEALTHY;
}

/* Whether a client has replaced or deleted the object since the scan began: its old slices are gone for that reason. */
static bool has_changed(const struct walk *w, struct str name, struct stamp stamp, struct arena *a)
{
        const struct obj_key key = { w->bucket->bid, name };
        struct obj_meta now;
        struct err *e = store_head(w->node->store, &key, a, &now);
        bool changed = e != NULL ? err_code(e) == ERR_NOT_FOUND : stamp_cmp(now.stamp, stamp) != 0;
        err_free(e);
        return changed;
}

/* `record`: this target's, or null. */
static void count_name(const struct walk *w, struct str name, const struct obj_meta *record, const struct coded_row *rows, unsigned n,
                       struct arena *a)
{
        if (record != NULL && !record->moved) {
                if (record->tombstone)
                        return;
                enum census_class class = classify(w, w->snap->target->id, record->stamp, rows, n);
                if (class == CENSUS_HEALTHY || !has_changed(w, name, record->stamp, a))
                        add_object(w->sum, name, class);
                return;
        }
        /* With nothing lost or in transit, slices without a record belong to a write in progress or to a deleted object. */
        if (n == 0 || (snapshot_bucket_is_settled(w->snap, w->bucket->bid) && store_losses(w->node->store) == 0))
                return;
        const struct store_slice *newest = &rows[0].slice;
        for (unsigned i = 1; i < n; i++)
                if (stamp_cmp(rows[i].slice.stamp, newest->stamp) > 0)
                        newest = &rows[i].slice;
        if (!newest->deleted)
                add_object(w->sum, name, classify(w, previous_owner(w, name), newest->stamp, rows, n));
}

/* TIMEOUT at the deadline. */
static struct err *merge(const struct walk *w, struct scan *records, struct coded_shelves *shelves)
{
        AUTO_ARENA struct arena a;
        struct coded_row rows[CODED_ROWS];
        struct obj_meta record;
        struct str own = STR_NONE;
        arena_init(&a, 8192, 0);
        bool more = store_scan_next(records, false, &own, &record);
        TRY(flow__shelves_seek(shelves, STR_NONE));
        for (struct str sliced = flow__shelves_peek(shelves); more || sliced.p != NULL; sliced = flow__shelves_peek(shelves)) {
                if (clock_mono_ns() > w->options->deadline_ns)
                        return err_static(ERR_TIMEOUT);
                bool here = more && (sliced.p == NULL || str_cmp(own, sliced) <= 0);
                unsigned n;
                arena_reset(&a);
                struct str name = str_arena(&a, here ? own : sliced);
                if (name.p == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(flow__shelves_take(shelves, name, &a, rows, &n));
                if (snapshot_owns(w->snap, snapshot_digest(w->bucket, name)))
                        count_name(w, name, here ? &record : NULL, rows, n, &a);
                if (here)
                        more = store_scan_next(records, false, &own, &record);
        }
        return NULL;
}

static struct err *count_coded(const struct walk *w)
{
        struct coded_shelves *shelves = NULL;
        struct scan *records;
        /* The records first: slices are written before their record, so none that the scan needs can be missed. */
        TRY(store_scan_open_all(w->node->store, w->bucket->bid, STR_NONE, STR_NONE, &records));
        struct err *e = flow__shelves_open(w->node, w->snap, w->bucket->coding.id, w->snap->target->id, &shelves);
        if (e == NULL)
                e = merge(w, records, shelves);
        flow__shelves_close(shelves);
        return err_first(store_scan_close(records), e);
}

/* ---- any bucket ---- */

bool flow_census_is_unprotected(const struct bucket *b)
{
        return !has_cloud(b) && !b->props.ec.enabled && b->props.redundancy <= 1;
}

struct err *flow_census(struct node *n, const struct snapshot *s, const struct bucket *b, const struct census_options *o,
                        struct census *ret)
{
        struct walk w = { n, s, b, o, ret };
        struct store_held held;
        store_held(n->store, b->bid, &held);
        if (has_cloud(b) && b->props.redundancy <= 1) {
                ret->objects[CENSUS_HEALTHY] = held.objects;
                return NULL;
        }
        bool replicated = flow__is_replicated(s, b) || b->props.data_slices > 0; /* the last target has records without data */
        struct err *e = replicated            ? flow_replica_count(n, s, b, o->without, o->deadline_ns, add_replicated, &w)
                        : b->props.ec.enabled && flow__is_coded(b) ? count_coded(&w)
                                              : count_single(&w, held.objects);
        if (e == NULL)
                return buf_err(&ret->names);
        uint64_t examined = 0;
        for (unsigned i = 0; i < CENSUS_CLASSES; i++)
                examined += ret->objects[i];
        ret->objects[CENSUS_UNCHECKED] = held.objects - MIN(held.objects, examined);
        return e == err_static(ERR_TIMEOUT) ? NULL : e;
}

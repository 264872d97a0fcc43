/* flow/coded/count.c: the health of a bucket. A target reads the records of the keys that it owns side by side with the
 * slices that all targets have of these keys. */
#include "ec/slice.h"
#include "flow/coded/protocol.h"
#include "flow/single/count.h"
#include "os/clock.h"

/* The target that has yet to hand this key over, with its whole object; null if none that is up does. */
static const char *previous_owner(const struct census_walk *w, struct str name)
{
        uint64_t digest = snapshot_digest(w->bucket, name);
        for (unsigned i = 0; i < w->snap->earlier_count; i++) {
                const struct placement *p = &w->snap->earlier[i];
                int owner = placement_concerns(p, w->bucket->bid) ? placement_owner(p, digest) : -1;
                if (owner < 0 || !p->pending[owner] ||
                    strcmp(p->ids[owner], w->snap->target->id) == 0)
                        continue;
                const struct cluster_member *m = snapshot_member(w->snap, str_of(p->ids[owner]));
                if (m != NULL && m->up)
                        return m->target;
        }
        return NULL;
}

/* `whole`: the target with the whole object, or null. Each target counts once, whatever it stores. */
static enum census_class classify(const struct census_walk *w, const char *whole,
                                  struct stamp stamp, const struct coded_row *rows, unsigned n)
{
        const struct cluster_member *last = NULL;
        uint64_t seen = 0;
        int slices = 0, needed = 1;
        if (whole != NULL && flow__census_excludes(w, whole))
                whole = NULL;
        for (unsigned i = 0; i < n; i++) {
                const struct cluster_member *at = rows[i].at;
                struct ec_slice slice;
                if (rows[i].slice.deleted || stamp_cmp(rows[i].slice.stamp, stamp) != 0 ||
                    at == last || flow__census_excludes(w, at->target) ||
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
        int survives = whole != NULL ? MAX(slices - needed + 1, 0)
                                     : slices - needed; /* further losses of targets */
        if (survives <= 0)
                return survives < 0 ? CENSUS_UNAVAILABLE : CENSUS_AT_RISK;
        return survives < w->bucket->coding.parity ? CENSUS_DEGRADED : CENSUS_HEALTHY;
}

/* Whether a client has replaced or deleted the object since the scan began: its old slices are gone for that reason. */
static bool has_changed(const struct census_walk *w, struct str name, struct stamp stamp,
                        struct arena *a)
{
        const struct obj_key key = { w->bucket->bid, name };
        struct obj_meta now;
        struct err *e = store_head(w->node->store, &key, a, &now);
        bool changed = e != NULL ? err_code(e) == ERR_NOT_FOUND : stamp_cmp(now.stamp, stamp) != 0;
        err_free(e);
        return changed;
}

/* `record`: this target's, or null. */
static void count_name(const struct census_walk *w, struct str name, const struct obj_meta *record,
                       const struct coded_row *rows, unsigned n, struct arena *a)
{
        if (record != NULL && !record->moved) {
                if (record->tombstone)
                        return;
                enum census_class class = classify(w, w->snap->target->id, record->stamp, rows, n);
                if (class == CENSUS_HEALTHY || !has_changed(w, name, record->stamp, a))
                        flow__census_add(w->sum, name, class);
                return;
        }
        /* With nothing lost or in transit, slices without a record belong to a write in progress or to a deleted object. */
        if (n == 0 || (snapshot_bucket_is_settled(w->snap, w->bucket->bid) &&
                       store_losses(w->node->store) == 0))
                return;
        const struct store_slice *newest = &rows[0].slice;
        for (unsigned i = 1; i < n; i++)
                if (stamp_cmp(rows[i].slice.stamp, newest->stamp) > 0)
                        newest = &rows[i].slice;
        if (!newest->deleted)
                flow__census_add(w->sum, name,
                                 classify(w, previous_owner(w, name), newest->stamp, rows, n));
}

/* TIMEOUT at the deadline. */
static struct err *merge(const struct census_walk *w, struct scan *records,
                         struct coded_shelves *shelves)
{
        AUTO_ARENA struct arena a;
        struct coded_row rows[CODED_ROWS];
        struct obj_meta record;
        struct str own = STR_NONE;
        arena_init(&a, 8192, 0);
        bool more = store_scan_next(records, false, &own, &record);
        TRY(flow__shelves_seek(shelves, STR_NONE));
        for (struct str sliced = flow__shelves_peek(shelves); more || sliced.p != NULL;
             sliced = flow__shelves_peek(shelves)) {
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

struct err *flow__coded_count(const struct census_walk *w)
{
        struct coded_shelves *shelves = NULL;
        struct scan *records;
        if (!w->bucket->props.ec.enabled)
                return flow__single_count(w);
        /* The records first: slices are written before their record, so none that the scan needs can be missed. */
        TRY(store_scan_open_all(w->node->store, w->bucket->bid, STR_NONE, STR_NONE, &records));
        struct err *e = flow__shelves_open(w->node, w->snap, w->bucket->coding.id,
                                           w->snap->target->id, &shelves);
        if (e == NULL)
                e = merge(w, records, shelves);
        flow__shelves_close(shelves);
        return err_first(store_scan_close(records), e);
}

/* flow/single/count.c: see count.h. */
#include "flow/single/count.h"
#include "os/clock.h"
#include "store/chunks.h"
#include "store/lost.h"
#include "store/resilver.h"
#include "store/slices.h"
#include "store/unmirrored.h"

#define CLOCK_EVERY 1024u /* records */

/* The objects on the disks in service. */
struct present {
        uint64_t objects;
        bool has_note; /* of the objects before a disk went missing; the next members require it */
        struct store_noted note;
        uint64_t noted;   /* objects that existed then */
        uint64_t changed; /* records that may have replaced such an object */
};

/* store_held() leaves out mirror copies, even if no resilver has replaced their lost originals yet. TIMEOUT. */
static struct err *scan_present(const struct census_walk *w, const struct store_noted *note,
                                struct present *ret)
{
        struct present p = { .has_note = note != NULL,
                             .note = note != NULL ? *note : (struct store_noted){ 0 } };
        struct scan *scan;
        struct str name;
        struct obj_meta m;
        TRY(store_scan_open_node(w->node->store, w->bucket->bid, STR(""), &scan));
        for (uint64_t n = 1;
             store_scan_next(scan, false, &name, &m) && store_scan_bid(scan) == w->bucket->bid;
             n++) {
                bool counts = !m.tombstone && !m.moved && !m.marker && !m.backup;
                p.objects += counts;
                p.noted += counts && m.born <= p.note.hlc;
                p.changed +=
                        m.moved || (m.stamp.hlc > p.note.hlc && !(counts && m.born <= p.note.hlc));
                if (n % CLOCK_EVERY == 0 && clock_mono_ns() >= w->options->deadline_ns)
                        return err_first(store_scan_close(scan), err_static(ERR_TIMEOUT));
        }
        TRY(store_scan_close(scan));
        *ret = p;
        return NULL;
}

/* Without time for a scan, the count is an estimate. */
static struct err *count_present(const struct census_walk *w, struct present *ret)
{
        struct store *store = w->node->store;
        struct store_held held;
        struct store_noted note;
        bool lacks = store_mirror_copies(store, w->bucket->bid) == 0;
        bool has_note = lacks && store_noted_objects(store, w->bucket->bid,
                                                     &note); /* also if the mirror is off by now */
        bool scans =
                has_note || (w->bucket->props.mirror.enabled && (lacks || store_is_mixed(store)));
        store_held(store, w->bucket->bid,
                   &held); /* a resilver may have finished since w->held was read */
        *ret = (struct present){ .objects = held.objects };
        if (!scans)
                return NULL;
        struct err *e = scan_present(w, has_note ? &note : NULL, ret);
        if (err_code(e) != ERR_TIMEOUT)
                return e;
        err_free(e);
        w->sum->estimated = true;
        return NULL;
}

/* Adds the objects that only the disks that are down have. Without a note of their number, the other disks tell about how
 * many they are, because keys are spread evenly. */
static struct err *count_missing_disks(const struct census_walk *w, const struct present *p)
{
        AUTO_FREE struct mountpath_info *disks = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*disks));
        unsigned n, active = 0, down = 0;
        if (disks == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(w->node->store, disks, CLUSTER_MOUNTPATHS_MAX, &n));
        for (unsigned i = 0; i < n; i++) {
                active += disks[i].state == MOUNTPATH_ACTIVE;
                down += disks[i].unopened;
        }
        if (active == 0 || down == 0 || store_mirror_copies(w->node->store, w->bucket->bid) > 0)
                return NULL;
        if (p->has_note && p->noted <= p->note.objects) {
                uint64_t most = p->note.objects - p->noted;
                w->sum->objects[CENSUS_UNAVAILABLE] += most;
                w->sum->at_most = most > 0 && p->changed > 0;
        } else if (w->held > 0) {
                w->sum->objects[CENSUS_UNAVAILABLE] += w->held * down / active;
                w->sum->estimated = true;
        }
        return NULL;
}

static bool add_lost(void *sum, struct str name)
{
        flow__census_add(sum, name, CENSUS_UNAVAILABLE);
        return true;
}

/* A mirror does not protect against the loss of a target, so it is enough only where there is no other one. */
static enum census_class class_of_readable(const struct census_walk *w)
{
        const struct bucket_props *props = &w->bucket->props;
        if (flow__census_excludes(w, w->snap->target->id))
                return CENSUS_UNAVAILABLE;
        bool mirrored = props->mirror.enabled && props->mirror.copies > 1 &&
                        store_mirror_copies(w->node->store, w->bucket->bid) >= props->mirror.copies;
        return mirrored && w->snap->placement.n <= 1 ? CENSUS_HEALTHY : CENSUS_UNPROTECTED;
}

struct err *flow__single_count(const struct census_walk *w)
{
        char path[STORE_PATH_MAX];
        struct present present;
        uint64_t lacking = 0;
        TRY(count_present(w, &present));
        if (w->held > 0 && store_has_absent(w->node->store))
                TRY(store_count_lacking(w->node->store, w->bucket->bid, &lacking));
        if (w->options->without == NULL) /* stopping a node does them no further harm */
                TRY(store_each_lost(w->node->store, w->bucket->bid, add_lost, w->sum));
        lacking = MAX(lacking, w->sum->objects[CENSUS_UNAVAILABLE]); /* the two sets can overlap */
        lacking = MIN(lacking, present.objects);
        w->sum->objects[CENSUS_UNAVAILABLE] = lacking;
        w->sum->objects[class_of_readable(w)] += present.objects - lacking;
        return store_away(w->node->store, path) ? count_missing_disks(w, &present) : NULL;
}

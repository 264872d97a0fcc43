/* flow/single/count.c: see count.h. */
#include "flow/single/count.h"
#include "store/chunks.h"
#include "store/lost.h"
#include "store/resilver.h"
#include "store/slices.h"

/* The objects on disks that are down cannot be counted. Keys are spread evenly, so the other disks tell how many they are. */
static struct err *estimate_missing_disks(const struct census_walk *w)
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
        if (active > 0 && down > 0 && store_mirror_copies(w->node->store, w->bucket->bid) == 0) {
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
        uint64_t lacking = 0;
        if (w->held > 0 && store_has_absent(w->node->store))
                TRY(store_count_lacking(w->node->store, w->bucket->bid, &lacking));
        if (w->options->without == NULL) /* stopping a node does them no further harm */
                TRY(store_each_lost(w->node->store, w->bucket->bid, add_lost, w->sum));
        lacking = MAX(lacking, w->sum->objects[CENSUS_UNAVAILABLE]); /* the two sets can overlap */
        lacking = MIN(lacking, w->held);
        w->sum->objects[CENSUS_UNAVAILABLE] = lacking;
        w->sum->objects[class_of_readable(w)] += w->held - lacking;
        return w->held > 0 && store_away(w->node->store, path) ? estimate_missing_disks(w) : NULL;
}

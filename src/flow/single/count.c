/* flow/single/count.c: see count.h. */
#include "flow/single/count.h"
#include "store/chunks.h"
#include "store/lost.h"
#include "store/slices.h"

/* The objects on disks that are down cannot be counted. Keys are spread evenly, so the other disks tell how many they are. */
static struct err *estimate_missing_disks(const struct census_walk *w)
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
        w->sum->objects[flow__census_excludes(w, w->snap->target->id) ? CENSUS_UNAVAILABLE
                                                                      : CENSUS_UNPROTECTED] +=
                w->held - lacking;
        return w->held > 0 && store_away(w->node->store, path) ? estimate_missing_disks(w) : NULL;
}

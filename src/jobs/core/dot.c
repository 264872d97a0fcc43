/* jobs/core/dot.c: see dot.h. */
#include "jobs/core/dot.h"

#include "jobs/core/launch.h"

struct err *jobs__check_dot(struct jobs *js, enum archive_dot dot)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(jobs__node(js)->cluster);

        if (dot == ARCHIVE_DOT_LAST && snap->feature_level < FEATURE_LEVEL_15)
                return err_new(ERR_INVALID, "the last dot requires feature level 15: upgrade all "
                                            "nodes, and run `orlop cluster upgrade finish`");
        return NULL;
}

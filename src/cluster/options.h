/* cluster/options.h: checks the options of cluster_open() without opening anything. Threads: any. */
#ifndef ORLOP_CLUSTER_OPTIONS_H
#define ORLOP_CLUSTER_OPTIONS_H

#include "cluster/control.h"

/* Returns the error that the first start of a cluster would give for config_base or peers. */
MUST_CHECK struct err *cluster_options_check(const struct cluster_opts *o);

#endif

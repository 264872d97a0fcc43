/* cluster/options.c: see options.h. It calls the functions of a real start, on structures that are otherwise empty. */
#include "cluster/options.h"

#include <stdlib.h>

#include "cluster/member/member.h"
#include "cluster/state/change_frame.h"

struct err *cluster_options_check(const struct cluster_opts *o)
{
        AUTO_FREE struct cluster *c = calloc(1, sizeof(*c));
        AUTO_FREE struct many *m = calloc(1, sizeof(*m));
        struct config *config;
        if (c == NULL || m == NULL)
                return err_static(ERR_NO_MEMORY);
        c->config_base = o->config_base;
        c->config_arg = o->config_arg;
        TRY(cluster__config_base(c, &config));
        config_free(config);
        return cluster__moved_begin(m, str_of(o->peers != NULL ? o->peers : ""));
}

/* flow/read/holders.c: see holders.h. */
#include "flow/read/holders.h"

struct err *flow_call_holders(struct host_choice *c, const struct cluster_member *owner,
                              flow_holder_fn *fn, void *arg)
{
        for (const struct cluster_member *m; (m = host_choice_next(c)) != NULL;) {
                struct holder_call call = { .member = m, .choice = c, .is_owner = m == owner };
                struct err *e = fn(arg, &call);
                host_choice_done(c, e == NULL || call.responded);
                if (e == NULL || call.is_final)
                        return e;
                err_free(e);
        }
        return fn(arg, &(struct holder_call){ .member = owner, .is_owner = true });
}

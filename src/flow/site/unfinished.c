/* flow/site/unfinished.c: see unfinished.h. */
#include "flow/site/unfinished.h"

#include "flow/site/pending.h"
#include "flow/site/same.h"

bool flow__is_unfinished_flag(const struct site_config *c, struct str name)
{
        return c->nlast > 0 && str_ends(name, STR("-unfinished")) &&
               flow__site_rank(c, name) == 0 && s3_replication_rule(&c->rules, name, NULL) != NULL;
}

/* Targets report a fixed number of ranks. If patterns use them all, flags share the last. */
unsigned flow__site_order(const struct site_config *c, struct str name)
{
        return flow__is_unfinished_flag(c, name) ? MIN(c->nlast + 1, SITE_LAST_MAX)
                                                 : flow__site_rank(c, name);
}

static bool is_deleted_and_empty(const struct site_versions *in)
{
        for (size_t i = 0; i < in->n; i++)
                if (in->list[i].size > 0)
                        return false;
        return in->n == 0 || in->list[0].marker;
}

/* It is 0 without a logged delete: a flag that was lost with a disk stays at the destination. */
static uint64_t deleted_at(const struct site_evidence *e, const struct site_name *name)
{
        uint64_t time = name->here.n > 0 ? name->here.list[0].born : 0;
        for (unsigned i = 0; e != NULL && i < e->n; i++)
                if (change_kind_deletes(e->changes[i].kind) &&
                    str_eq(e->changes[i].name, name->name))
                        time = MAX(time, e->changes[i].made);
        return time;
}

bool flow__flag_waits(const struct site_link *l, struct site_name *name)
{
        if (l->merge != NULL || !flow__is_unfinished_flag(l->config, name->name) ||
            !is_deleted_and_empty(&name->here))
                return false;
        uint64_t time = deleted_at(l->evidence, name);
        name->here.n = 0;
        if (time == 0 || l->clearance == NULL)
                return false;
        name->clears = time < l->clearance->before[flow__site_order(l->config, name->name)];
        name->awaits = name->clears ? 0 : time;
        return !name->clears;
}

struct err *flow__flag_clear(const struct site_link *l, struct site_name *name)
{
        bool empty;
        ASSERT(name->clears && name->here.n == 0 && !l->dry);
        TRY(flow__site_same_data(l, name->name, &(struct s3_transfer){ .size = 0 }, &empty));
        if (!empty)
                return NULL;
        flow__name_differs(name, SITE_EXTRA);
        return flow__site_kind(l)->withdraw(l, name);
}

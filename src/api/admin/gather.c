/* api/admin/gather.c: reads what is asked about a node: the numbers of its store, its metrics,
 * /proc. */
#include <stdio.h>

#include "api/admin/backend_stats.h"
#include "api/admin/gateway_list.h"
#include "api/admin/wire_json.h"
#include "api/request/request.h"

static void add_metric(struct view_node *v, const char *name, int64_t value)
{
        if (v->nmetrics == VIEW_METRICS_MAX)
                return;
        str_copy(v->metrics[v->nmetrics].name, VIEW_NAME_MAX, str_of(name));
        v->metrics[v->nmetrics++].value = value;
}

struct metric_arg {
        struct api_req *r;
        struct view_node *v;
};

static void gather_metric(void *arg, const char *name, const char *kind)
{
        struct metric_arg *a = arg;
        int64_t value = api__metric_value(a->r, a->v->self->target, name);

        if (value != 0 || strcmp(kind, "histogram") == 0) /* wire: zero counters are left out */
                add_metric(a->v, name, value);
}

static void gather_backend_stat(void *v, const char *name, const char *kind, int64_t value)
{
        (void)kind;
        if (value != 0)
                add_metric(v, name, value);
}

static void gather_disks(struct api_req *r, struct view_node *v)
{
        v->ndisks = api__disks(r, v->mountpaths, v->nmountpaths, v->disks);
        for (unsigned i = 0; i < v->ndisks; i++) {
                const struct view_disk *d = &v->disks[i];
                const struct {
                        const char *what;
                        int64_t value;
                } rows[] = { { "avg.rsize", d->ravg },
                             { "avg.wsize", d->wavg },
                             { "read.bps", d->rbps },
                             { "util", d->util },
                             { "write.bps", d->wbps } };
                char name[VIEW_NAME_MAX];

                for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
                        snprintf(name, sizeof(name), "disk.%s.%s", d->name, rows[k].what);
                        add_metric(v, name, rows[k].value);
                }
        }
}

static struct err *gather_rebalance(struct api_req *r, struct view_node *v)
{
        struct job_query q = { .kind = STR("rebalance") };
        struct job_snap *list;
        unsigned n;

        TRY(jobs_query(r->api->jobs, &q, r->arena, &list, &n));
        v->rebalance = n > 0 ? list : NULL;
        return NULL;
}

struct err *api__view_gather(struct api_req *r, struct view_node *ret)
{
        struct view_node v = { .snap = r->snap, .self = api_self(r) };
        struct metric_arg a = { r, &v };

        v.metrics = arena_alloc(r->arena, VIEW_METRICS_MAX * sizeof(*v.metrics));
        if (!v.metrics)
                return err_static(ERR_NO_MEMORY);
        v.state_flags = api__view_state_flags(r);
        TRY(sysinfo_read(&v.sys));
        if (v.self->target) {
                v.mountpaths =
                        arena_alloc(r->arena, CLUSTER_MOUNTPATHS_MAX * sizeof(*v.mountpaths));
                if (!v.mountpaths)
                        return err_static(ERR_NO_MEMORY);
                TRY(store_mountpaths(r->node->store, v.mountpaths, CLUSTER_MOUNTPATHS_MAX,
                                     &v.nmountpaths));
                store_usage(r->node->store, &v.usage);
                gather_disks(r, &v);
                TRY(gather_rebalance(r, &v));
        }
        api__metric_names(v.self->target, gather_metric, &a);
        if (v.self->target) {
                gateway_load_each(gateway_list_load(r->api->gateways), gather_backend_stat, &v);
                api__backend_stats(r, gather_backend_stat, &v);
        }
        *ret = v;
        return NULL;
}

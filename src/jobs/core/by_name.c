/* jobs/core/by_name.c: starts a job by the name of its kind, after checking the arguments against
 * those that the kind takes. */
#define LOG_FOLDER "jobs"
#include "base/log_limit.h"
#include "jobs/core/launch.h"

struct err *jobs__start_plain(struct jobs *js, const struct job_start_args *a,
                              char ret_id[static 40])
{
        struct job_plan *p;

        TRY(job__plan_new(a->kind, &p));
        if (a->bucket) {
                p->bck = a->bucket->bck;
                p->bid = a->bucket->bid;
        }
        if (a->kind->work->takes.node)
                str_copy(p->node, sizeof(p->node), a->node);
        return jobs__launch(js, p, ret_id);
}

/* A job that harms nothing may cover more than was asked for. */
static struct err *lacks_limit(const struct job_start_args *a, const char *limit, const char *scope)
{
        const struct job_work *w = a->kind->work;

        if (w->destroys || (a->flags & w->takes.flags & JOB_FLAG_ZERO_SIZE))
                return err_new(ERR_INVALID,
                               "%s was not started: it covers all %s, and %s cannot limit it",
                               a->kind->name, scope, limit);
        log_limited(LOG_WARN, 0, "%s covers all %s; %s has no effect", a->kind->name, scope, limit);
        return NULL;
}

static struct err *check_target(struct jobs *js, struct str id)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(jobs__node(js)->cluster);
        const struct cluster_node *node = snapshot_node(s, id);

        if (node && node->target)
                return NULL;
        return err_new(ERR_NODE_NOT_FOUND, "node " STR_FMT " not present in Smap v%llu",
                       STR_ARG(id), (unsigned long long)s->smap_version);
}

struct err *job_start_kind(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        const struct job_kind *k = a->kind;
        const struct job_takes *takes = &k->work->takes;

        if (k->scope == JOB_BUCKET && !a->bucket)
                return err_new(ERR_INVALID, "xaction \"%s\" requires a bucket to start", k->name);
        if (!k->work->start)
                return err_new(ERR_INVALID, "xaction \"%s\" cannot be started by name", k->name);
        for (unsigned i = 1; i < a->nbuckets && !takes->buckets; i++)
                if (a->buckets[i]->bid != a->buckets[0]->bid)
                        return err_new(ERR_INVALID, "xaction \"%s\" takes one bucket, not %u",
                                       k->name, a->nbuckets);
        if (a->name.n > 0 && !takes->prefix)
                TRY(lacks_limit(a, "a prefix", "names"));
        if (a->node.n > 0)
                TRY(takes->node ? check_target(js, a->node) : lacks_limit(a, "a node", "targets"));
        if (a->flags & ~takes->flags)
                log_limited(LOG_WARN, 0, "%s: the flags %llu have no effect", k->name,
                            (unsigned long long)(a->flags & ~takes->flags));
        return k->work->start(js, a, ret_id);
}

/* api/admin/upgrade.c: the state of an upgrade, and the request that finishes it.
 *
 *   GET  /v1/orlop/upgrade            {feature_level, supported_level, finished, rebalancing, members: [{id, up, feature_level}]}
 *                                     and objects_searched during the search of flow/accounts/orphans.h
 *   POST /v1/orlop "finish-upgrade"   raises the cluster's feature level; the response is that of the GET */
#include "cluster/upgrade.h"

#include "api/admin/admin.h"
#include "api/request/ask.h"
#include "api/request/reply.h"
#include "flow/accounts/holders.h"

struct err *api__upgrade_get(struct api_req *r)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct cluster *c = r->node->cluster;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        unsigned supported = cluster_newest_level();
        struct json_w w;
        int64_t searched;
        TRY(flow_holders_searched(c, &searched));
        api__json(r, &w, &b);
        jw_object(&w, NULL);
        jw_uint(&w, "feature_level", s->feature_level);
        jw_uint(&w, "supported_level", supported);
        jw_bool(&w, "finished", s->feature_level >= supported);
        jw_bool(&w, "rebalancing", s->earlier_count > 0);
        if (searched >= 0)
                jw_int(&w, "objects_searched", searched);
        jw_array(&w, "members");
        for (unsigned i = 0; i < s->member_count; i++) {
                jw_object(&w, NULL);
                jw_cstr(&w, "id", s->members[i].id);
                jw_bool(&w, "up", s->members[i].up);
                jw_uint(&w, "feature_level", cluster_member_level(c, &s->members[i]));
                jw_object_end(&w);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        return api_reply_json(r, &b);
}

struct err *api__upgrade_finish(struct api_req *r)
{
        struct cluster *c = r->node->cluster;
        const struct cluster_member *primary = cluster_leader(r->snap);
        bool relayed = false;
        /* A primary of an earlier release would report that the upgrade to its own level is finished. */
        if (primary != NULL && cluster_member_level(c, primary) < cluster_newest_level())
                return err_new(ERR_CONFLICT,
                               "cannot finish the upgrade: node %s supports feature level %u, not %u; upgrade that node first, or restart it without --feature-level",
                               primary->id, cluster_member_level(c, primary), cluster_newest_level());
        TRY(api__relay_primary(r, &relayed));
        if (relayed)
                return NULL;
        struct err *e = cluster_upgrade_finish(c);
        if (e != NULL)
                return e->code == ERR_NOT_PRIMARY ? api__relay_again(r, e) : e;
        api__buckets_spread(r);
        return api__upgrade_get(r);
}

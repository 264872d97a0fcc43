/* api/admin/weights.c: see weights.h. */
#define LOG_FOLDER "api"
#include "api/admin/weights.h"

#include "api/request/ask.h"
#include "api/request/capacity.h"
#include "api/request/reply.h"
#include "base/log.h"
#include "cluster/weights.h"
#include "jobs/kinds/kinds.h"
#include "store/weights.h"

/* The estimate assumes that the data is in its place. During a rebalance it could refuse the weights that end it. */
static struct err *check_room(struct api_req *r, const struct cluster_weights *w)
{
        const struct placement *p = &r->snap->placement;
        if (snapshot_is_moving(r->snap) || p->n < 2)
                return NULL;
        uint32_t *fitted = arena_alloc(r->arena, p->n * sizeof(*fitted));
        if (fitted == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(cluster_preview_weights(r->node->cluster, w, p, fitted));
        return capacity_check_weights(r->node, r->snap, fitted);
}

static struct err *apply(struct api_req *r, const struct cluster_weights *w)
{
        char id[40] = "";
        TRY(check_room(r, w));
        TRY(cluster_set_weights(r->node->cluster, w));
        AUTO_SNAPSHOT const struct snapshot *after = cluster_pin(r->node->cluster);
        if (after->placement.epoch != r->snap->placement.epoch)
                log_err(LOG_WARN, LOG_FOLDER, jobs_rebalance_of_change(r->api->jobs, id),
                        "rebalance after a change of weights");
        api__buckets_spread(r);
        api_reply_text(r, 200, str_of(id));
        return NULL;
}

static struct err *check_cluster(const struct snapshot *s)
{
        if (s->placement.n > 1 && !config_bool(s->config, "rebalance.enabled"))
                return err_new(ERR_CONFLICT,
                               "a change of weights moves data: set rebalance.enabled=true first");
        return NULL;
}

struct message {
        json_t *weights;
        struct str uuid;
        uint64_t version;
};

struct err *api__weights_set(struct api_req *r)
{
        static const struct json_field fields[] = {
                JSON_FIELD(struct message, "weights", JSON_F_OBJECT, weights),
                JSON_FIELD(struct message, "uuid", JSON_F_STR, uuid),
                JSON_FIELD(struct message, "version", JSON_F_U64S, version),
        };
        struct message m = { .weights = NULL };
        size_t n = 0;
        TRY(api_value(r, fields, ARRAY_LEN(fields), "set-placement-weights", &m));
        TRY(check_cluster(r->snap));
        if (json_object_size(m.weights) == 0)
                return err_new(ERR_INVALID, "set-placement-weights: no weights are given");
        if (m.uuid.n > 0 && !str_eq(m.uuid, str_of(r->snap->uuid)))
                return err_new(ERR_CONFLICT,
                               "these weights are for cluster " STR_FMT ", and this is %s",
                               STR_ARG(m.uuid), r->snap->uuid);
        struct cluster_weight *list =
                arena_alloc(r->arena, json_object_size(m.weights) * sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        for (void *it = json_object_iter(m.weights); it != NULL;
             it = json_object_iter_next(m.weights, it), n++) {
                list[n].node = str_of(json_object_iter_key(it));
                if (!str_u64(json_str(json_object_iter_value(it)), &list[n].weight) ||
                    list[n].weight > INT64_MAX)
                        return err_new(ERR_INVALID,
                                       "the weight of " STR_FMT
                                       " must be a quoted integer from 0 to 2^63 - 1",
                                       STR_ARG(list[n].node));
        }
        return apply(r,
                     &(struct cluster_weights){ .list = list, .n = n, .smap_version = m.version });
}

static struct err *weigh_own_disks(struct api_req *r, uint64_t *ret_size)
{
        bool moves;
        TRY(store_weigh_disks(r->node->store, ret_size, &moves));
        return moves ? jobs_resilver_of_change(r->api->jobs, "weigh-disks") : NULL;
}

struct err *api__weigh_disks(struct api_req *r)
{
        AUTO_BUF struct buf text = BUF_INIT;
        uint64_t size;
        if (r->node->store == NULL)
                return err_new(ERR_INVALID, "this node is not a target, and has no disks");
        TRY(weigh_own_disks(r, &size));
        buf_printf(&text, "%llu", (unsigned long long)size);
        return api_reply_json(r, &text);
}

static struct err *size_of(struct api_req *r, const struct cluster_node *target, uint64_t *ret)
{
        struct api_ask ask = { .node = target };
        if (api__is_own(r, target))
                return weigh_own_disks(r, ret);
        TRY(api__ask(r, "POST", STR("/v1/orlop"), STR("{\"action\":\"weigh-disks\"}"), &ask, 1));
        if (!str_u64(str_cut(&ask.answer, '\n'), ret))
                return err_new(ERR_MALFORMED, "target %s did not report its size", target->id);
        return NULL;
}

struct err *api__weigh_by_size(struct api_req *r)
{
        const struct snapshot *s = r->snap;
        struct cluster_weight *list = arena_alloc(r->arena, s->node_count * sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(check_cluster(s));
        for (unsigned i = 0; i < s->member_count; i++)
                if (!s->members[i].up && s->members[i].target[0] != '\0')
                        return err_new(
                                ERR_CONFLICT,
                                "node %s is down, so its size is unknown: start or remove it first",
                                s->members[i].id);
        for (unsigned i = 0; i < s->target_count; i++) {
                const struct cluster_node *target = &s->nodes[s->proxy_count + i];
                list[i].node = str_of(target->id);
                TRY(size_of(r, target, &list[i].weight));
        }
        return apply(r, &(struct cluster_weights){
                                .list = list, .n = s->target_count, .by_size = true });
}

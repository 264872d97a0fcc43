/* flow/object/upload_quota.c: see upload_quota.h. Every target measures what it owns:
 *
 *   POST /data/unfinished {"buckets": [ID…]} → {"bytes": N}
 *
 * A target that does not respond counts as empty, so that its failure stops no upload. */
#include "flow/object/upload_quota.h"

#include <stdlib.h>

#include "flow/object/upload_records.h"
#include "flow/own/limits.h"
#include "os/clock.h"

#define ASK_NS (5 * NS_PER_SEC)

static struct err *add_local(struct node *n, const json_t *question, uint64_t *sum)
{
        const json_t *bids = json_object_get(question, "buckets");
        for (size_t i = 0; n->store != NULL && i < json_array_size(bids); i++) {
                uint64_t bid = (uint64_t)json_integer_value(json_array_get(bids, i));
                TRY(store_add_unfinished(n->store, bid, sum));
                TRY(flow__uploads_add_owned(n, bid, sum));
        }
        return NULL;
}

static struct err *add_others(struct node *n, const json_t *question, uint64_t *sum)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_FREE struct rpc_fan *calls = calloc(s->member_count + 1, sizeof(*calls));
        AUTO_FREE char *body = json_dumps(question, JSON_COMPACT);
        unsigned count = 0;
        if (calls == NULL || body == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (m->target[0] == '\0' || !m->up || strcmp(m->id, s->member_id) == 0)
                        continue;
                calls[count].peer = cluster_peer_of(m);
                calls[count++].rq = (struct rpc_request){ .method = "POST",
                                                          .target = STR("/data/unfinished"),
                                                          .body = str_of(body),
                                                          .replay_any = true };
        }
        if (count > 0)
                rpc_fanout(cluster_rpc(n->cluster), calls, count, clock_mono_ns() + ASK_NS);
        for (unsigned i = 0; i < count; i++) {
                AUTO_JSON json_t *answer = NULL;
                err_free(calls[i].err != NULL
                                 ? calls[i].err
                                 : json_parse(buf_str(&calls[i].body), SIZE_MAX, &answer));
                *sum += (uint64_t)json_integer_value(json_object_get(answer, "bytes"));
                buf_fini(&calls[i].body);
        }
        return NULL;
}

static struct err *measure(struct node *n, const uint64_t *bids, size_t count, uint64_t *ret)
{
        AUTO_JSON json_t *question = json_pack("{s:[]}", "buckets");
        for (size_t i = 0; i < count; i++)
                json_array_append_new(json_object_get(question, "buckets"),
                                      json_integer((json_int_t)bids[i]));
        *ret = 0;
        TRY(add_local(n, question, ret));
        return add_others(n, question, ret);
}

struct err *flow__upload_count(struct node *n, uint64_t bid, uint64_t size)
{
        return flow__room_unfinished(n, bid, size, measure);
}

static struct err *answer_unfinished(struct rpc_req *rq)
{
        AUTO_JSON json_t *question = NULL;
        uint64_t sum = 0;
        TRY(rpc_read_json(rq, &question));
        TRY(add_local(rq->ctx, question, &sum));
        return rpc_reply_json(rq, json_pack("{s:I}", "bytes", (json_int_t)sum));
}

const struct rpc_route flow__upload_quota_routes[] = {
        { .method = "POST",
          .path = "/data/unfinished",
          .cls = POOL_PEER,
          .handle = answer_unfinished },
        { .method = NULL },
};

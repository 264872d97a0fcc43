/* api/hot_transform.c: see hot_transform.h. What a function can not do at once is done by a worker, from the start. */
#include "api/hot_transform.h"

#include "api/dispatch.h"
#include "api/request/count.h"
#include "etl/quick.h"
#include "os/clock.h"

struct asked {
        struct etl_quick_object object;
        struct api *api;
        struct http_req *rq;
        struct http_resp *rs;
        struct hot_transform what;
        struct pool_task task;
        int64_t begun_ns;
};

static void by_worker(struct pool_task *t)
{
        struct asked *k = CONTAINER_OF(t, struct asked, task);
        api__core_handle(k->api, k->rq, k->rs);
        http_server_complete(k->rq);
}

static bool answer(struct asked *k, const struct str *result)
{
        char *p = arena_dup(k->rq->arena, result->p, result->n);
        if (p == NULL)
                return false;
        http_resp_status(k->rs, 200);
        http_resp_head_raw(k->rs, STR("Content-Type: application/octet-stream\r\n"));
        http_resp_mem(k->rs, (struct str){ p, result->n }, NULL, NULL);
        content_touch(k->what.content);
        struct flow_stats *stats = &k->api->node->stats;
        stat_transfer(stats, stat_series(stats, k->what.bucket->bid, NULL), STAT_ETL_INLINE_N, result->n, clock_mono_ns() - k->begun_ns);
        api__count_hot_done(k->api, k->rq, k->what.bucket, API_OP_GET, result->n);
        return true;
}

static void let_go(const struct asked *k)
{
        content_unref(k->what.content);
        cluster_unpin(k->what.snap);
}

static void done(struct etl_quick_object *o, const struct str *result)
{
        struct asked *k = CONTAINER_OF(o, struct asked, object);
        bool answered = result != NULL && answer(k, result);
        let_go(k);
        if (!answered && pool_submit(k->api->pool, POOL_DATA, &k->task))
                return;
        if (!answered)
                api__core_refuse(k->api, k->rq, k->rs, ERR_OVERLOAD, "too many requests");
        http_server_complete(k->rq);
}

enum http_next api__hot_transform(struct api *a, struct http_req *rq, struct http_resp *rs, const struct hot_transform *t)
{
        struct api_loop *l = rq->loop_ctx;
        struct str data = content_mem(t->content);
        struct asked *k = data.p != NULL && l->etl != NULL ? arena_new(rq->arena, struct asked) : NULL;
        if (k == NULL) {
                content_unref(t->content);
                return HTTP_WORKER;
        }
        *k = (struct asked){
                .object = { .etl = t->etl,
                            .args = t->args,
                            .user = rq->about.user,
                            .bck = &t->bucket->bck,
                            .object = t->object,
                            .data = data,
                            .done = done },
                .api = a,
                .rq = rq,
                .rs = rs,
                .what = *t,
                .task = { .run = by_worker },
                .begun_ns = clock_mono_ns(),
        };
        k->what.snap = snapshot_ref(t->snap);
        if (etl_quick_ask(l->etl, http_server_loop(rq), &k->object))
                return HTTP_PENDING;
        let_go(k);
        return HTTP_WORKER;
}

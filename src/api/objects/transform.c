/* api/objects/transform.c: objects read, copied, and batched through transformations (etl/etl.h). The result is whole
 * before anything of it is sent, so that a transformer that fails midway gives an error and no half object. */
#include "api/buckets/jobs.h"
#include "api/objects/batch.h"
#include "api/objects/objects.h"
#include "api/request/author.h"
#include "api/request/count.h"
#include "api/request/reply.h"
#include "api/state.h"
#include "etl/quick.h"
#include "etl/result.h"
#include "etl/samples.h"
#include "flow/crypt/data_key.h"
#include "flow/object/input.h"
#include "flow/shard/select.h"
#include "flow/shard/shard.h"
#include "os/clock.h"

struct sending {
        struct flow_spool *spool;
        uint64_t at, size;
};

static void sending_end(void *arg)
{
        flow_spool_free(((struct sending *)arg)->spool);
}

static struct err *sending_next(void *arg, struct buf *out, bool *ret_end)
{
        struct sending *s = arg;
        size_t n = (size_t)MIN((uint64_t)OBJECT_STEP, s->size - s->at);
        char *p = buf_reserve(out, n);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(flow_spool_read(s->spool, s->at, p, n));
        out->n += n;
        s->at += n;
        *ret_end = s->at == s->size;
        return NULL;
}

/* All that are named, in order. */
static struct err *join_names(struct api_req *r, struct str first, struct str more, struct str *ret)
{
        TRY(api__etl_is_on(r));
        if (first.n == 0)
                return err_new(ERR_INVALID, "etl_pipeline and etl_args require etl_name, the first ETL");
        *ret = more.n > 0 ? str_printf(r->arena, STR_FMT "," STR_FMT, STR_ARG(first), STR_ARG(more)) : first;
        return etl_permit(r->node->etl, *ret, api__asker(r));
}

static struct err *transform_object(struct api_req *r, struct str names, struct etl_result *ret)
{
        struct flow_object o;
        struct encryption encryption;
        if (r->rq->method == HTTP_PUT)
                TRY(flow_open_input(r->node, r->bucket, r->object,
                                    (struct flow_input){ .at_once = true }, r->arena, &o));
        else
                TRY(flow_open(r->node, r->bucket, r->object, FLOW_OPEN(.anywhere = true), r->arena,
                              &o));
        struct etl_input in = etl_input_of(r->bucket, r->object, &o, &encryption);
        in.user = api__asker(r);
        in.ret_type = ret->type;
        ret->source_pairs = str_arena(r->arena, o.meta.custom);
        struct err *e = ret->source_pairs.n != o.meta.custom.n ? err_static(ERR_NO_MEMORY) : NULL;
        if (e == NULL && r->rq->method == HTTP_PUT)
                ret->origin = etl_origin_of(r->bucket, r->object, &o.meta, 0);
        if (e == NULL)
                e = etl_transform(r->node->etl, names, api_param(r, "etl_args"), &in, "", &ret->data, &ret->size);
        flow_object_close(&o);
        return e;
}

/* A member that is not packed is a range of its shard. */
struct range {
        const struct archive_source *source;
        uint64_t offset;
};

static struct err *range_read(void *arg, uint64_t offset, void *p, size_t n)
{
        const struct range *r = arg;
        return r->source->read(r->source->arg, r->offset + offset, p, n);
}

static struct err *transform_member(struct api_req *r, struct str names, const struct api_archive_query *q, struct etl_result *ret)
{
        AUTO_SHARD struct flow_shard *shard = NULL;
        AUTO_ARCHIVE_READER struct archive_reader *reader = NULL;
        struct flow_spool *unpacked = NULL;
        struct archive_member m;
        if (q->path.n == 0)
                return err_new(ERR_INVALID, "an ETL applies to one member (archpath), and cannot be combined with archregx");
        TRY(flow_shard_open(r->node, r->bucket, r->object, q->mime, r->arena, &shard));
        TRY(flow_shard_select(shard, &q->path, 1));
        TRY_WRAP(flow_shard_member(shard, q->path, &m, &reader), "member \"" STR_FMT "\"", STR_ARG(q->path));
        struct encryption encryption = flow_object_encryption(shard->object.meta.custom);
        struct range range = { &shard->source, m.offset };
        struct etl_input in = { .bck = &r->bucket->bck, .size = m.size, .encryption = &encryption, .read = range_read, .arg = &range };
        in.user = api__asker(r);
        in.object = str_printf(r->arena, STR_FMT "/" STR_FMT, STR_ARG(r->object), STR_ARG(q->path));
        if (in.object.p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (reader != NULL) {
                TRY(etl_spool_member(r->node, reader, &unpacked));
                in.read = etl_spool_read;
                in.arg = unpacked;
        }
        struct err *e = etl_transform(r->node->etl, names, api_param(r, "etl_args"), &in, "", &ret->data, &ret->size);
        flow_spool_free(unpacked);
        return e;
}

static struct err *transform(struct api_req *r, struct str first, struct etl_result *ret)
{
        struct api_archive_query query;
        struct str names;
        bool of_member;
        TRY(join_names(r, first, api_param(r, "etl_pipeline"), &names));
        TRY(api__archive_query(r, &query, &of_member));
        int64_t begun = clock_mono_ns();
        TRY(of_member ? transform_member(r, names, &query, ret) : transform_object(r, names, ret));
        stat_transfer(&r->node->stats, stat_series(&r->node->stats, r->bucket->bid, NULL), STAT_ETL_INLINE_N, ret->size, clock_mono_ns() - begun);
        const struct api_loop *l = r->internal ? NULL : r->rq->loop_ctx;
        if (l != NULL && l->etl != NULL)
                etl_quick_offer(l->etl, r->node->etl, names);
        return NULL;
}

bool api__object_is_transformed(const struct api_req *r)
{
        return api_param(r, "etl_name").n > 0 || api_param(r, "etl_pipeline").n > 0 || api_param(r, "etl_args").n > 0;
}

struct err *api__object_get_transformed(struct api_req *r, struct str etl)
{
        struct sending *s = arena_new(r->arena, struct sending);
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        if (http_req_header(r->rq, STR("Range")).n > 0)
                return err_new(ERR_INVALID, "range of a transformed object - operation not supported");
        if (http_req_header(r->rq, STR("If-Match")).p != NULL)
                return err_new(ERR_INVALID, "If-Match cannot be combined with an ETL, whose result has no ETag");
        TRY(api__reserve_held(r, OBJECT_STEP));
        struct etl_result result = { .data = NULL };
        TRY(transform(r, etl, &result));
        *s = (struct sending){ .spool = result.data, .size = result.size };
        http_resp_status(r->rs, 200);
        http_resp_head_raw(r->rs, STR("Content-Type: application/octet-stream\r\n"));
        http_resp_gen(r->rs, sending_next, (int64_t)s->size, sending_end, s);
        api__count_done(r, API_OP_GET, s->size);
        return NULL;
}

struct err *api__object_copy_transformed(struct api_req *r, const struct bucket *to, struct str name, uint64_t *ret_bytes)
{
        struct etl_result result = { .data = NULL };
        TRY(transform(r, api_param(r, "etl_name"), &result));
        struct err *e = etl_result_store(r->node, &result, to, name, ret_bytes);
        flow_spool_free(result.data);
        return e;
}

/* ---- batches ---- */

struct changing {
        struct etls *etls;
        struct flow_stats *stats;
        struct str names, args, user;
        struct node *node;
        struct encryption unknown; /* for objects of buckets without default encryption */
        atomic_uint dropped;
};

/* Of a member the transformer is told OBJECT/MEMBER. */
static struct err *name_of(const struct flow_batch_item *it, struct arena *a, struct str *ret)
{
        *ret = it->name;
        if (it->member.n > 0)
                *ret = str_printf(a, STR_FMT "/" STR_FMT, STR_ARG(it->name), STR_ARG(it->member));
        return ret->p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static void change(void *arg, struct flow_batch_changed *list, unsigned n)
{
        struct changing *c = arg;
        struct etl_object objects[FLOW_BATCH_AT_ONCE];
        AUTO_ARENA struct arena a;
        struct encryption by[FLOW_BATCH_AT_ONCE];
        arena_init(&a, 1024, 0);
        for (unsigned i = 0; i < n; i++) {
                const struct flow_batch_changed *x = &list[i];
                objects[i] = (struct etl_object){ .in = { .bck = &x->it->bucket->bck, .size = x->size, .read = etl_spool_read, .arg = x->in } };
                objects[i].in.user = c->user;
                by[i] = flow_bucket_encryption(c->node, x->it->bucket);
                objects[i].in.encryption = by[i].kind != ENCRYPTION_NONE ? &by[i] : &c->unknown;
                objects[i].err = name_of(x->it, &a, &objects[i].in.object);
        }
        int64_t begun = clock_mono_ns();
        etl_transform_some(c->etls, c->names, c->args, objects, n);
        int64_t each_ns = (clock_mono_ns() - begun) / MAX(n, 1u);
        for (unsigned i = 0; i < n; i++) {
                if (objects[i].err == NULL)
                        stat_transfer(c->stats, stat_series(c->stats, list[i].it->bucket->bid, NULL), STAT_ETL_INLINE_N, objects[i].size, each_ns);
                atomic_fetch_add(&c->dropped, err_code(objects[i].err) == ERR_NOT_FOUND);
                list[i].out = objects[i].out;
                list[i].out_size = objects[i].size;
                list[i].err = err_wrap(objects[i].err, "transform \"" STR_FMT "\"", STR_ARG(objects[i].in.object));
        }
}

struct err *api__batch_transform(struct api_req *r, struct batch_msg *m, struct flow_batch *b)
{
        struct changing c = { .etls = r->node->etl, .stats = &r->node->stats, .args = m->etl_args, .node = r->node };
        /* A batch does not tell which of its objects were encrypted, so all results that are cached are. */
        if (r->node->master_keys != NULL)
                c.unknown.kind = ENCRYPTION_MASTER;
        if (m->etl.n == 0 && m->etl_pipeline.n == 0 && m->etl_args.n == 0)
                return NULL;
        c.user = api__asker(r);
        TRY(join_names(r, m->etl, m->etl_pipeline, &c.names));
        for (unsigned i = 0; i < m->n; i++)
                if (flow_batch_err(b, i) && !m->continue_on_error)
                        return NULL; /* the answer will be this error */
        TRY(api__reserve_held(r, FLOW_BATCH_CHANGES * 4 * FLOW_SPOOL_MEMORY + FLOW_BATCH_CHANGED_MEMORY));
        TRY(flow_batch_change(b,
                              &(struct flow_batch_change){ change, &c, etl_at_once(c.etls, c.names),
                                                           m->continue_on_error }));
        m->dropped = c.dropped;
        return NULL;
}

/* api/request/count.c: see count.h. */
#include "api/request/count.h"
#include "api/request/redirect_sign.h"
#include "meta/features.h"
#include "os/clock.h"

/* STAT_COUNT: there is none. */
static const struct {
        enum flow_stat asked, refused, done, failed, ns, size;
} ops[] = {
#define OP(name, ns, size)                                                                                             \
        {                                                                                                              \
                STAT_ASKED_##name##_N, STAT_ASKED_ERR_##name##_N, STAT_##name##_N, STAT_ERR_##name##_N, ns, size       \
        }
        [API_OP_GET] = OP(GET, STAT_GET_NS_TOTAL, STAT_GET_SIZE),
        [API_OP_PUT] = OP(PUT, STAT_PUT_NS_TOTAL, STAT_PUT_SIZE),
        [API_OP_HEAD] = OP(HEAD, STAT_HEAD_NS_TOTAL, STAT_COUNT),
        [API_OP_DELETE] = OP(DEL, STAT_COUNT, STAT_COUNT),
        [API_OP_APPEND] = OP(APPEND, STAT_APPEND_NS_TOTAL, STAT_PUT_SIZE),
        [API_OP_RENAME] = OP(REN, STAT_COUNT, STAT_COUNT),
#undef OP
};

enum api_op api__op_of_method(enum http_method m)
{
        switch (m) {
        case HTTP_GET:
                return API_OP_GET;
        case HTTP_HEAD:
                return API_OP_HEAD;
        case HTTP_PUT:
                return API_OP_PUT;
        case HTTP_DELETE:
                return API_OP_DELETE;
        default:
                return API_OP_NONE;
        }
}

static void count(struct node *n, const struct bucket *b, enum flow_stat id)
{
        stat_add_of(&n->stats, stat_series(&n->stats, b->bid, NULL), id, 1);
}

/* Sent here by a proxy, which has counted it. */
static bool is_sent_on(const struct http_req *rq)
{
        return rq->query.n > sizeof("provider=ais") && api__query_has(rq->query, "pid");
}

void api__count_hot_asked(struct api *a, const struct http_req *rq, const struct bucket *b, enum api_op op)
{
        if (op != API_OP_NONE && !is_sent_on(rq))
                count(a->node, b, ops[op].asked);
}

void api__count_asked(struct api_req *r)
{
        if (!r->internal && r->bucket != NULL)
                api__count_hot_asked(r->api, r->rq, r->bucket, r->op);
}

#define CONTINUED_MIN ((uint64_t)1 << 20) /* smaller reads do not pay for the lookup of a header */

static void add_sums(struct flow_stats *s, struct stat_series *of, enum api_op op, uint64_t bytes, int64_t since_ns)
{
        if (ops[op].size != STAT_COUNT)
                stat_add_of(s, of, ops[op].size, (int64_t)bytes);
        if (ops[op].ns != STAT_COUNT)
                stat_add_of(s, of, ops[op].ns, clock_mono_ns() - since_ns);
}

/* The first response of a parallel download has counted all of its bytes (client/get.c). */
static uint64_t new_bytes(const struct http_req *rq, enum api_op op, uint64_t bytes)
{
        return bytes >= CONTINUED_MIN && op == API_OP_GET && http_req_header(rq, STR("Orlop-Continues")).p != NULL ? 0 : bytes;
}

void api__count_hot_done(struct api *a, const struct http_req *rq, const struct bucket *b, enum api_op op, uint64_t bytes)
{
        struct flow_stats *s = &a->node->stats;
        struct stat_series *of = stat_series(s, b->bid, NULL);
        if (!is_sent_on(rq))
                stat_add_of(s, of, ops[op].asked, 1);
        stat_add_of(s, of, ops[op].done, 1);
        add_sums(s, of, op, new_bytes(rq, op, bytes), rq->start_ns);
        if (op == API_OP_PUT && b->props.mirror.enabled) /* other writes are counted by their commit */
                stat_activity(s, b->bid, ACTIVITY_PUT_COPIES, 1, bytes);
}

void api__count_done(struct api_req *r, enum api_op op, uint64_t bytes)
{
        struct flow_stats *s = &r->node->stats;
        struct stat_series *of = stat_series(s, r->bucket->bid, NULL);
        stat_add_of(s, of, ops[op].done, 1);
        add_sums(s, of, op, new_bytes(r->rq, op, bytes), r->rq->start_ns);
}

void api__count_part(struct api_req *r, uint64_t bytes)
{
        struct flow_stats *s = &r->node->stats;
        add_sums(s, stat_series(s, r->bucket->bid, NULL), API_OP_PUT, bytes, r->rq->start_ns);
}

void api__count_completed(struct api_req *r)
{
        count(r->node, r->bucket, STAT_PUT_N);
}

void api__count_bad_checksum(struct api_req *r)
{
        count(r->node, r->bucket, STAT_ERR_PUT_CKSUM_N);
}

void api__count_listed(struct api_req *r, const struct err *e, int64_t since_ns)
{
        struct flow_stats *s = &r->node->stats;
        struct stat_series *of = stat_series(s, r->bucket->bid, NULL);
        stat_add_of(s, of, e != NULL ? STAT_ASKED_ERR_LST_N : STAT_ASKED_LST_N, 1);
        stat_add_of(s, of, STAT_ASKED_LST_NS_TOTAL, clock_mono_ns() - since_ns);
}

void api__count_failed(struct api_req *r, enum err_code code)
{
        bool reads = r->op == API_OP_GET || r->op == API_OP_HEAD;
        if (r->op == API_OP_NONE || r->bucket == NULL)
                return;
        if (code == ERR_NOT_FOUND && reads &&
            (r->op == API_OP_HEAD || !(r->bucket->props.features & FEATURE_COUNT_NOT_FOUND)))
                return;
        count(r->node, r->bucket, r->role_target ? ops[r->op].failed : ops[r->op].refused);
        if ((code == ERR_IO || code == ERR_CORRUPT) && r->op != API_OP_RENAME)
                count(r->node, r->bucket, reads ? STAT_ERR_IO_GET_N : r->op == API_OP_DELETE ? STAT_ERR_IO_DEL_N : STAT_ERR_IO_PUT_N);
}

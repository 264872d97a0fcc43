/* api/admin/gateway_load.c: see gateway_load.h, and docs/format/gateway.md for the call. */
#include "api/admin/gateway_load.h"

#include "cluster/gateway.h"
#include "flow/flow.h"
#include "gateway/report.h"
#include "meta/placement.h"
#include "net/rpc.h"

#define EVERY_NS (200 * NS_PER_MS) /* a tenth of the interval of `orlop top` */
#define CALL_NS NS_PER_SEC

enum direction { NO_BYTES, BYTES_READ, BYTES_WRITTEN };

static const struct {
        const char *name;
        enum flow_stat stat;
        enum direction direction;
} counters[] = {
        { "gateway.get.n", STAT_GET_N, NO_BYTES },
        { "gateway.get.size", STAT_GET_SIZE, BYTES_READ },
        { "gateway.get.ns.total", STAT_GET_NS_TOTAL, NO_BYTES },
        { "gateway.put.n", STAT_PUT_N, NO_BYTES },
        { "gateway.put.size", STAT_PUT_SIZE, BYTES_WRITTEN },
        { "gateway.put.ns.total", STAT_PUT_NS_TOTAL, NO_BYTES },
        { "gateway.getbatch.n", STAT_GETBATCH_N, NO_BYTES },
        { "gateway.getbatch.obj.n", STAT_GETBATCH_OBJ_N, NO_BYTES },
        { "gateway.getbatch.obj.size", STAT_GETBATCH_OBJ_SIZE, BYTES_READ },
        { "gateway.getbatch.file.n", STAT_GETBATCH_FILE_N, NO_BYTES },
        { "gateway.getbatch.file.size", STAT_GETBATCH_FILE_SIZE, BYTES_READ },
};
_Static_assert(ARRAY_LEN(counters) == GATEWAY_LOAD_COUNTERS, "a counter lacks its row");

/* Gateways are spread over the targets that are in service. Null: there is none. */
static const struct cluster_member *receiver(const struct snapshot *s)
{
        uint64_t first = placement_digest(str_of(s->member_id)) % MAX(s->member_count, 1u);
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[(first + i) % s->member_count];
                if (m->up && m->target[0] != '\0' && !(m->target_flags & NODE_MAINTENANCE))
                        return m;
        }
        return NULL;
}

/* Growth is sent at most once. After an outage, it would otherwise show as a burst of load. */
static struct err *send_growth(void *load)
{
        struct gateway_load *l = load;
        AUTO_JSON json_t *growth = json_object();
        for (size_t i = 0; i < ARRAY_LEN(counters); i++) {
                int64_t now = stat_get(&l->node->stats, counters[i].stat);
                if (now > l->sent[i])
                        json_object_set_new(growth, counters[i].name,
                                            json_integer(now - l->sent[i]));
                l->sent[i] = now;
        }
        if (json_object_size(growth) == 0)
                return TASK_SKIPPED;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(l->node->cluster);
        const struct cluster_member *m = receiver(s);
        if (m == NULL)
                return TASK_SKIPPED;
        const struct rpc_peer peer = cluster_peer_of(m);
        return rpc_call_json(cluster_rpc(l->node->cluster), &peer, "POST", GATEWAY_LOAD_CALL,
                             growth, clock_mono_ns() + CALL_NS, NULL);
}

struct err *gateway_load_start(struct gateway_load *l, struct node *n)
{
        l->node = n;
        l->task.quiet = true; /* the polls log an outage */
        return task_start(&l->task, "gateway-load", EVERY_NS, send_growth, l);
}

void gateway_load_add(struct gateway_load *l, const json_t *growth)
{
        for (size_t i = 0; i < ARRAY_LEN(counters); i++) {
                json_int_t n = json_integer_value(json_object_get(growth, counters[i].name));
                if (n > 0)
                        l->received[i] += (uint64_t)n;
        }
}

void gateway_load_each(struct gateway_load *l,
                       void (*fn)(void *arg, const char *name, const char *kind, int64_t value),
                       void *arg)
{
        for (size_t i = 0; i < ARRAY_LEN(counters); i++)
                fn(arg, counters[i].name, "counter", (int64_t)(l->received[i] & INT64_MAX));
}

static uint64_t bytes_of(struct gateway_load *l, enum direction direction)
{
        uint64_t sum = 0;
        for (size_t i = 0; i < ARRAY_LEN(counters); i++)
                sum += counters[i].direction == direction ? l->received[i] : 0;
        return sum;
}

void gateway_load_metrics(struct gateway_load *l, struct buf *b)
{
        gateway_metric(b, "trusted_gateway_read_bytes_total", "counter",
                       "Bytes of batches and objects that trusted gateways have served themselves, "
                       "and reported to this node",
                       bytes_of(l, BYTES_READ));
        gateway_metric(b, "trusted_gateway_written_bytes_total", "counter",
                       "Bytes of parts and objects that trusted gateways have stored themselves, "
                       "and reported to this node",
                       bytes_of(l, BYTES_WRITTEN));
}

/* flow/own/parts.c: see parts.h. */
#include "flow/own/parts.h"

#include <stdio.h>

#include "flow/own/call.h"
#include "os/clock.h"

#define HEAD_SIZE (8u + UPLOAD_KEY_SIZE)
#define ROW_SIZE 32u
#define ROWS_MAX (JOINED_PARTS_MAX + 1) /* with the table of a layout */
#define JOIN_WAIT_NS (25 * NS_PER_SEC)

struct str flow__part_name(struct str prefix, uint64_t number, char memory[static UPLOAD_PART_KEY_SIZE + 1])
{
        ASSERT(prefix.n == UPLOAD_KEY_SIZE);
        memcpy(memory, prefix.p, UPLOAD_KEY_SIZE);
        snprintf(memory + UPLOAD_KEY_SIZE, UPLOAD_PART_KEY_SIZE + 1 - UPLOAD_KEY_SIZE, "/%010u", (unsigned)number);
        return (struct str){ memory, UPLOAD_PART_KEY_SIZE };
}

void flow__parts_encode(const struct part_list *parts, struct buf *b)
{
        buf_add_u64(b, parts->bid);
        buf_adds(b, parts->prefix);
        for (const struct flow_part_row *row = parts->rows; row < parts->rows + parts->n; row++) {
                buf_add_u32(b, (uint32_t)row->number);
                buf_add_u64(b, row->size);
                buf_add_u64(b, row->layout);
                buf_add_u64(b, row->stamp.hlc);
                buf_add_u32(b, row->stamp.node);
        }
}

struct err *flow__parts_decode(struct str body, struct arena *a, struct part_list *ret)
{
        struct buf_reader in = buf_reader_of(body);
        if (body.n <= HEAD_SIZE || (body.n - HEAD_SIZE) % ROW_SIZE != 0 || (body.n - HEAD_SIZE) / ROW_SIZE > ROWS_MAX)
                return err_new(ERR_MALFORMED, "a list of parts has the wrong length");
        struct part_list parts = { .bid = buf_get_u64(&in), .n = (unsigned)((body.n - HEAD_SIZE) / ROW_SIZE) };
        struct flow_part_row *rows = arena_alloc(a, parts.n * sizeof(*rows));
        if (rows == NULL)
                return err_static(ERR_NO_MEMORY);
        parts.prefix = buf_get_bytes(&in, UPLOAD_KEY_SIZE);
        parts.rows = rows;
        for (struct flow_part_row *row = rows; row < rows + parts.n; row++) {
                row->number = buf_get_u32(&in);
                row->size = buf_get_u64(&in);
                row->layout = buf_get_u64(&in);
                row->stamp.hlc = buf_get_u64(&in);
                row->stamp.node = buf_get_u32(&in);
        }
        *ret = parts;
        return NULL;
}

struct err *flow__parts_receive(struct rpc_req *rq, struct arena *a, struct part_list *ret)
{
        struct str body;
        TRY(http_req_read_all(rq->http, HEAD_SIZE + (size_t)ROWS_MAX * ROW_SIZE, &body));
        return flow__parts_decode(body, a, ret);
}

struct err *flow__parts_send(struct node *n, const struct cluster_member *to, struct rpc_args args,
                             const struct part_list *parts)
{
        AUTO_BUF struct buf body = BUF_INIT;
        flow__parts_encode(parts, &body);
        TRY(buf_err(&body));
        const struct rpc_request rq = { .body = buf_str(&body), .deadline_ns = clock_mono_ns() + JOIN_WAIT_NS, .max = 64 };
        return flow__call(n, to, args, rq, NULL);
}

static struct err *join_copy(struct node *n, const struct part_list *parts, const struct flow_part_row *row, bool verify,
                             struct put *put)
{
        char memory[UPLOAD_PART_KEY_SIZE + 1];
        struct content *c;
        const struct obj_key key = { parts->bid, flow__part_name(parts->prefix, row->number, memory) };
        if (verify)
                TRY(store_check(n->store, &key));
        TRY(store_open_object(n->store, &key, &c));
        const struct obj_meta *m = content_meta(c);
        struct err *e = stamp_cmp(m->stamp, row->stamp) == 0 && m->size == row->size
                                ? store_put_join(put, c)
                                : err_new(ERR_PRECONDITION, "this target has another version of part %lu", (unsigned long)row->number);
        content_unref(c);
        return e;
}

struct err *flow__parts_join(struct node *n, const struct part_list *parts, const struct obj_key *key, struct put **ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        /* A mirror copy is made after the commit, which is too late to find that a part is damaged. */
        bool verify = b != NULL && b->props.mirror.enabled;
        struct put *put;
        struct err *e = NULL;
        TRY(store_put_begin(n->store, key, -1, SPACE_FOR_CLIENT, &put));
        for (unsigned i = 0; i < parts->n && e == NULL; i++)
                e = join_copy(n, parts, &parts->rows[i], verify, put);
        if (e != NULL)
                store_put_abort(put);
        else
                *ret = put;
        return e;
}

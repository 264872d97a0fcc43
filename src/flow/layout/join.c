/* flow/layout/join.c: see join.h. */
#define LOG_FOLDER "flow"
#include "flow/layout/join.h"

#include <stdatomic.h>

#include "base/log.h"
#include "ec/layout.h"
#include "flow/layout/calls.h"
#include "flow/layout/segments.h"
#include "flow/layout/specs.h"
#include "flow/own/parts.h"
#include "os/crew.h"

static void make_table(const struct part_list *parts, struct buf *table)
{
        for (unsigned i = 0, count = 1; i < parts->n; i++, count++) {
                if (i + 1 < parts->n && parts->rows[i + 1].size == parts->rows[i].size)
                        continue;
                if (parts->rows[i].size > 0) /* the last part may be empty */
                        flow__table_add(table, count, parts->rows[i].size);
                count = 0;
        }
}

bool flow__slices_can_join(const struct flow_source *source, uint64_t shape, struct buf *ret_table)
{
        const struct part_list *parts = source->parts;
        bool whole_stripes = true;
        if (parts == NULL || parts->n < 2)
                return parts != NULL && (parts->rows[0].layout & LAYOUT_SHAPE_MASK) == shape;
        for (const struct flow_part_row *row = parts->rows; row < parts->rows + parts->n - 1; row++) {
                if ((row->layout & LAYOUT_SHAPE_MASK) != shape)
                        return false;
                whole_stripes &= row->size % ((uint64_t)layout_data(shape) * EC_UNIT) == 0;
        }
        if (!whole_stripes)
                make_table(parts, ret_table);
        if (flow__table_bits(ret_table->n) != 0)
                return true;
        buf_clear(ret_table);
        return false;
}

/* ---- at each target ---- */

static struct err *join_part(struct node *n, const struct part_list *parts, const struct flow_part_row *row, unsigned index,
                             struct put *put)
{
        char memory[UPLOAD_PART_KEY_SIZE + 1];
        const struct layout_ref ref = { flow__part_name(parts->prefix, row->number, memory), row->layout };
        struct content *c;
        if (row->size == 0)
                return NULL;
        TRY(flow__layout_ref_check(&ref));
        TRY(flow__slice_open(n, parts->bid, &ref, index, &c));
        struct err *e = content_meta(c)->size == ec_slice_size(layout_data(row->layout), row->size)
                                ? store_put_join(put, c)
                                : err_new(ERR_CORRUPT, "a slice of part %lu has the wrong size", (unsigned long)row->number);
        content_unref(c);
        return e;
}

static struct err *join_here(struct node *n, uint64_t bid, const struct layout_ref *ref, unsigned index,
                             const struct part_list *parts)
{
        struct put *put;
        struct err *e = NULL;
        char memory[SLICE_NAME_MAX];
        const struct obj_key key = flow__slice_key(bid, ref, memory);
        TRY(store_put_begin(n->store, &key, -1, SPACE_FOR_CLIENT, &put));
        for (unsigned i = 0; i < parts->n && e == NULL; i++)
                e = join_part(n, parts, &parts->rows[i], index, put);
        if (e == NULL)
                return flow__slice_commit(n, put, index, 0);
        store_put_abort(put);
        return e;
}

static struct err *do_join(struct rpc_req *rq)
{
        AUTO_ARENA struct arena a;
        struct node *n = rq->ctx;
        struct part_list parts;
        struct slice_join_args q;
        arena_init(&a, 1024, 0);
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        TRY(RPC_READ(rq, &flow__slice_join_spec, &q));
        TRY(flow__layout_ref_check(&q.of.ref));
        if (q.index >= layout_width(q.of.ref.layout))
                return err_new(ERR_MALFORMED, "the layout has no slice with this index");
        TRY(flow__parts_receive(rq, &a, &parts));
        TRY(join_here(n, q.of.bid, &q.of.ref, q.index, &parts));
        return rpc_reply_bytes(rq, STR(""));
}

const struct rpc_route flow__join_routes[] = {
        { RPC_ROUTE(flow__slice_join_spec), .cls = POOL_PEER, .handle = do_join },
        { .method = NULL },
};

/* ---- at the owner ---- */

struct joining {
        struct node *node;
        const struct snapshot *snap;
        uint64_t bid;
        const struct layout_ref *ref;
        const struct part_list *parts;
        struct slice_targets targets;
        unsigned char *found;
        atomic_uint next;
};

static struct err *join_at(const struct joining *j, unsigned index)
{
        const struct cluster_member *at = j->targets.at[index];
        if (flow__is_self(j->snap, at->target))
                return join_here(j->node, j->bid, j->ref, index, j->parts);
        const struct slice_join_args q = { { j->bid, *j->ref }, index };
        return flow__parts_send(j->node, at, RPC_ARGS(&flow__slice_join_spec, &q), j->parts);
}

static void join_some(void *arg)
{
        struct joining *j = arg;
        for (unsigned i; (i = atomic_fetch_add(&j->next, 1)) < j->targets.n;) {
                struct err *e = join_at(j, i);
                if (e == NULL)
                        j->found[j->targets.at[i] - j->snap->members] = (unsigned char)(i + 1);
                log_err(LOG_DEBUG, LOG_FOLDER, e, "target %s cannot join the parts of an upload", j->targets.at[i]->target);
        }
}

void flow__slices_join(struct node *n, const struct snapshot *s, const struct bucket *b, const struct layout_ref *ref,
                       const struct part_list *parts, unsigned char *found)
{
        struct joining j = { .node = n, .snap = s, .bid = b->bid, .ref = ref, .parts = parts, .found = found,
                             .targets = flow__slice_targets(s, &s->placement, snapshot_digest(b, ref->name), ref->layout) };
        crew_run("join", j.targets.n, join_some, &j);
}

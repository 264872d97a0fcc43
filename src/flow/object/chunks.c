/* flow/object/chunks.c: see chunks.h. */
#define LOG_FOLDER "flow"
#include "flow/object/chunks.h"

#include "base/log.h"
#include "flow/object/direct.h"
#include "flow/work.h"
#include "os/pool.h"

#define AT_ONCE_MAX ((uint64_t)64 << 20)
#define BACKGROUND_MAX 16u /* objects; further writers split their own */

struct splitting {
        struct pool_task task;
        struct node *node;
        uint64_t bid;
        char name[OBJECT_KEY_MAX + 1];
};

struct err *flow_repack(struct node *n, const struct bucket *b, struct str name,
                        uint64_t chunk_size)
{
        bool changed;
        return store_repack(n->store, &(struct obj_key){ b->bid, name }, chunk_size, b->props.fast,
                            &changed);
}

/* The object and the properties may have changed since the write. */
static void split(struct node *n, uint64_t bid, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        AUTO_ARENA struct arena a;
        struct obj_meta m;
        arena_init(&a, 1024, 0);
        if (b == NULL)
                return;
        struct err *e = store_head(n->store, &(struct obj_key){ bid, name }, &a, &m);
        if (e == NULL && m.layout == 0 && flow_chunk_size(&b->props, m.size) > 0)
                e = flow_repack(n, b, name, b->props.chunks.chunk_size);
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_PRECONDITION)
                err_free(e);
        else
                log_err(LOG_WARN, LOG_FOLDER, e, "%s/" STR_FMT " is stored, but not in chunks",
                        b->bck.name, STR_ARG(name));
}

static void run(struct pool_task *t)
{
        AUTO_FREE struct splitting *x = CONTAINER_OF(t, struct splitting, task);
        split(x->node, x->bid, str_of(x->name));
        atomic_fetch_sub(&x->node->work->splitting, 1);
}

static bool split_later(struct node *n, uint64_t bid, struct str name)
{
        struct splitting *x = malloc(sizeof(*x));
        if (x == NULL)
                return false;
        *x = (struct splitting){ .task.run = run, .node = n, .bid = bid };
        if (atomic_fetch_add(&n->work->splitting, 1) < BACKGROUND_MAX &&
            str_copy(x->name, sizeof(x->name), name) && pool_submit(n->pool, POOL_JOBS, &x->task))
                return true;
        atomic_fetch_sub(&n->work->splitting, 1);
        free(x);
        return false;
}

void flow__chunk_written(struct node *n, const struct bucket *b, struct str name, uint64_t size)
{
        if (flow_chunk_size(&b->props, size) == 0 || bck_is_system(&b->bck) ||
            object_is_older(name))
                return;
        if (size <= AT_ONCE_MAX || !split_later(n, b->bid, name))
                split(n, b->bid, name);
}

/* flow/replica/mend.c: see mend.h. */
#include "flow/replica/mend.h"

#include "flow/own/ask.h"
#include "flow/own/claim.h"
#include "flow/own/damage.h"
#include "flow/own/install.h"
#include "flow/replica/calls.h"
#include "flow/replica/install.h"
#include "flow/replica/predecessor.h"
#include "flow/replica/sources.h"
#include "flow/replica/sync.h"
#include "store/chunks.h"

#define MEND_WAIT_NS (60 * NS_PER_SEC) /* for another thread's repair of the same row */
#define SWAP_TRIES 64u

/* Gives a version the data, or with null defers it, wherever the version's row is now. CONFLICT: a write came in between. */
static struct err *swap_data(struct node *n, const struct snapshot *s, const struct parcel *version, struct staged *data)
{
        AUTO_ARENA struct arena a;
        char memory[OBJECT_KEY_MAX];
        struct str name = object_name_of(version->name);
        struct name_row rows[] = { { .key = name }, { .key = object_version_key(name, version->meta.born, memory) } };
        arena_init(&a, 4096, NAME_ARENA_MAX);
        TRY(flow__local_row(n, version->bid, name, &a, &rows[0].meta));
        struct name_row *row = &rows[!flow__is_same_data(&rows[0].meta, &version->meta)];
        if (row != rows)
                TRY(flow__local_row(n, version->bid, row->key, &a, &row->meta));
        if (!flow__is_same_data(&row->meta, &version->meta))
                return NULL; /* it was deleted or replaced */
        row->data = data;
        row->meta.deferred = data == NULL;
        return flow__replica_replace(n, s, version->bid, obj_revision(&rows[0].meta), rows, (size_t)(row - rows) + 1);
}

/* Reads the row's data again from another target. Writes of the name continue meanwhile, so only the short swap is repeated.
 * CORRUPT: no target has intact data. */
static struct err *refetch(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key,
                           struct arena *a)
{
        struct parcel row = { .bid = b->bid, .name = key };
        struct staged *data = NULL;
        TRY(flow__local_row(n, b->bid, key, a, &row.meta));
        if (!flow__row_has_data(&row.meta))
                return NULL;
        struct err *e = flow__replica_refetch(n, s, b, &row, &data);
        bool defers = err_code(e) == ERR_NO_SPACE; /* reads then go to an intact copy */
        if (e != NULL && !defers)
                return flow__data_is_lost(n, &row) ? err_first(err_new(ERR_CORRUPT, "no other target has a good copy"), e) : e;
        unsigned tries = 0;
        do {
                err_free(e);
                e = swap_data(n, s, &row, data);
        } while (err_code(e) == ERR_CONFLICT && ++tries < SWAP_TRIES);
        store_staged_free(data);
        if (e == NULL && defers)
                flow__repair_soon(n, s, b);
        return e;
}

static struct err *mend(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key)
{
        AUTO_ARENA struct arena a;
        struct obj_meta head;
        struct revision unused;
        arena_init(&a, 4096, NAME_ARENA_MAX);
        AUTO_ERR struct err *unreadable = flow__local_row(n, b->bid, object_name_of(key), &a, &head);
        if (unreadable != NULL)
                return flow__replica_sync(n, s, b, key, &unused, NULL);
        struct err *e = refetch(n, s, b, key, &a);
        if (e == NULL || b->coding.id == 0 || object_is_older(key))
                return e;
        err_free(e);
        return n->work->predecessor->restore_data(n, s, b, key, &head);
}

struct damaged_copy {
        struct node *node;
        uint64_t epoch;
        struct parcel row;
        struct http_reply *reply;
};

/* Stops when the rebalance is complete. Tombstones are then removed, so a deleted object could come back. */
static struct err *read_surplus(void *arg, void *p, size_t n, size_t *ret_n)
{
        const struct damaged_copy *d = arg;
        TRY(http_reply_read(d->reply, p, n, ret_n));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(d->node->cluster);
        return s->earlier_count > 0 ? NULL : err_new(ERR_CONFLICT, "the rebalance is complete");
}

static struct err *fetch_surplus(void *arg, const struct cluster_member *at, const struct parcel *there)
{
        struct damaged_copy *d = arg;
        struct rpc_peer peer = cluster_peer_of(at);
        AUTO_REPLY struct http_reply *reply = NULL;
        struct parcel_result result;
        TRY(flow__peer_open(d->node, &peer, there->bid, there->name, there->meta.stamp, &reply));
        d->reply = reply;
        return flow__install(d->node, &d->row, d->epoch, d->row.meta.epoch, SPACE_FOR_REPLACEMENT, read_surplus, d, &result);
}

static struct err *repair_single(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key)
{
        AUTO_ARENA struct arena a;
        struct damaged_copy d = { n, s->placement.epoch, { .bid = b->bid, .name = key, .again = true }, NULL };
        arena_init(&a, 4096, 0);
        TRY(flow__local_row(n, b->bid, key, &a, &d.row.meta));
        return flow__try_sources(n, &d.row, fetch_surplus, &d);
}

typedef struct err *repair_fn(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key);

static struct err *repair_once(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key, repair_fn *fn)
{
        struct flow_claim claim;
        TRY(flow__claim(n, b->bid | BID_MENDS, key, clock_mono_ns() + MEND_WAIT_NS, &claim));
        struct err *e = store_check(n->store, &(struct obj_key){ b->bid, key });
        if (flow__is_damage(e)) {
                err_free(e);
                AUTO_ERR struct err *by_chunks = store_repair_chunks(n->store, &(struct obj_key){ b->bid, key }, true);
                e = by_chunks != NULL ? fn(n, s, b, key) : NULL;
        }
        flow__unclaim(n, &claim);
        return e;
}

struct err *flow__replica_mend(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key)
{
        return repair_once(n, s, b, key, mend);
}

struct err *flow__repair_from_surplus(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key)
{
        /* Only the owner repairs, so that two damaged copies never wait for each other. */
        const struct cluster_node *owner = snapshot_owner_of(s, snapshot_digest(b, key));
        if (!flow__is_losing_copies(s, b) || owner == NULL || !flow__is_self(s, owner->id))
                return err_static(ERR_UNSUPPORTED);
        return repair_once(n, s, b, key, repair_single);
}

void flow__repair_soon(struct node *n, const struct snapshot *s, const struct bucket *b)
{
        uint64_t due = 0;
        if (snapshot_bucket_is_settled(s, b->bid) && !atomic_compare_exchange_strong(&n->work->repair_bid, &due, b->bid) &&
            due != b->bid)
                atomic_store(&n->work->repair_bid, SEVERAL_BUCKETS);
}

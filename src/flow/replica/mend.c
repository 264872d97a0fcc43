/* flow/replica/mend.c: see mend.h. */
#include "flow/replica/mend.h"

#include "flow/own/ask.h"
#include "flow/own/claim.h"
#include "flow/own/damage.h"
#include "flow/own/install.h"
#include "flow/replica/calls.h"
#include "flow/replica/install.h"
#include "flow/replica/pass.h"
#include "flow/replica/predecessor.h"
#include "flow/replica/sources.h"
#include "flow/replica/sync.h"
#include "store/chunks.h"

#define MEND_WAIT_NS (60 * NS_PER_SEC) /* for another thread's repair of the same row */

/* Reads the row's data again from a target that has the same revision. */
static struct err *refetch(struct node *n, const struct snapshot *s, const struct bucket *b, struct str key,
                           struct arena *a)
{
        struct str name = object_name_of(key);
        struct survey survey;
        struct name_state state;
        TRY(flow__survey(n, s, b, &name, 1, NULL, false, a, &survey));
        TRY(flow__local_rows(n, b->bid, name, !object_is_older(key), a, &state));
        state.whole = object_is_older(key); /* for the head alone, the older versions stay as they are */
        state.flat = false;
        const struct obj_meta *head = &state.rows[0].meta;
        struct install_options o = { .unconfirmed = head->unconfirmed, .checked = head->epoch, .damaged = key,
                                     .data = { .complete = true, .may_defer = s->feature_level >= FEATURE_LEVEL_7 } };
        struct err *e = err_new(ERR_CORRUPT, "no other target has a good copy");
        for (unsigned i = 1; i < survey.targets && e != NULL && head->stamp.hlc != 0; i++) {
                if (stamp_cmp(survey.reports[i].revision.stamp, head->stamp) != 0)
                        continue;
                err_free(e);
                o.from = snapshot_member(s, str_of(survey.reports[i].target));
                /* Reading a damaged copy would start its repair, which may wait for this one. */
                e = flow__check_row(n, o.from, b->bid, key, a);
                if (e == NULL)
                        e = flow__replica_install(n, s, b, &state, &o);
                if (err_code(e) == ERR_NO_SPACE && o.data.may_defer) { /* reads now go to the intact copy */
                        flow__repair_soon(n, s, b);
                        err_free(e);
                        return NULL;
                }
        }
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
                return flow__replica_sync(n, s, b, key, NULL, &unused);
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
        TRY(flow__peer_open(d->node, &peer, there->bid, there->name, there->meta.stamp, 0, false, &reply));
        d->reply = reply;
        return flow__install(d->node, &d->row, d->epoch, d->row.meta.epoch, read_surplus, d, &result);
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

/* flow/object/peer_reader.c: see peer_reader.h.
 *
 * Consecutive reads share one stream. If the target fails or has handed the version over, the read
 * continues from this node's disk or from any other target that has the same data. */
#include "flow/object/peer_reader.h"

#include "flow/cloud/fallback.h"
#include "flow/cloud/range.h"
#include "flow/own/ask.h"
#include "flow/own/pins.h"
#include "flow/replica/sources.h"
#include "meta/evictable.h"

struct peer_reader {
        struct node *node;
        struct rpc_peer peer;
        struct parcel row;        /* as the peer has it, without strings except the name */
        struct http_reply *reply; /* open at `at`, or null */
        uint64_t at;
        struct content *local;
        struct flow_pin pin;
        char failed[RPC_ID_MAX + 1]; /* a peer that accepts requests, but cannot send the data */
        char key[OBJECT_KEY_MAX];
};

static void disconnect(struct peer_reader *r)
{
        http_reply_close(r->reply);
        r->reply = NULL;
}

static struct err *request(struct peer_reader *r, bool first)
{
        if (r->failed[0] != '\0' && strcmp(r->peer.id, r->failed) == 0)
                return err_static(ERR_UNAVAILABLE);
        return flow__peer_open(r->node, &r->peer, r->row.bid, r->row.name, r->row.meta.stamp, r->at,
                               first, &r->reply);
}

static struct err *use_target(void *reader, const struct cluster_member *at,
                              const struct parcel *there)
{
        struct peer_reader *r = reader;
        ASSERT(there->name.n <= sizeof(r->key));
        r->peer = cluster_peer_of(at);
        r->row = *there;
        r->row.name.p = memcpy(r->key, there->name.p, there->name.n);
        r->row.meta.custom = r->row.meta.cksum = STR_NONE;
        flow__pin(r->node, &r->pin, flow__pin_id(there->meta.stamp), at);
        return request(r, true);
}

static bool use_local(struct peer_reader *r, const struct parcel *row)
{
        AUTO_ERR struct err *e =
                flow__open_stamp(r->node->store, &(struct obj_key){ row->bid, row->name },
                                 row->meta.stamp, &r->local);
        return e == NULL;
}

static struct err *change_source(struct peer_reader *r)
{
        const struct parcel wanted = r->row;
        if (!use_local(r, &wanted))
                TRY(flow__try_sources(r->node, &wanted, use_target, r));
        stat_add(&r->node->stats, STAT_READ_CONTINUED, 1);
        return NULL;
}

static struct err *seek(struct peer_reader *r, uint64_t offset)
{
        if (r->local != NULL || (r->reply != NULL && r->at == offset))
                return NULL;
        disconnect(r);
        r->at = offset;
        AUTO_ERR struct err *e = flow__peer_is_down(r->node, &r->peer) ? err_static(ERR_UNAVAILABLE)
                                                                       : request(r, false);
        return e == NULL ? NULL : change_source(r);
}

static struct err *receive(struct peer_reader *r, uint64_t offset, char *p, size_t n)
{
        if (r->local != NULL)
                return content_read(r->local, offset, p, n);
        for (size_t done = 0, got; done < n; done += got, r->at += got) {
                TRY(http_reply_read(r->reply, p + done, n - done, &got));
                if (got == 0)
                        return err_new(ERR_CLOSED, "%s sent too little", r->peer.id);
        }
        return NULL;
}

static struct err *read_peer(void *reader, uint64_t offset, void *p, size_t n)
{
        struct peer_reader *r = reader;
        ASSERT(offset <= r->row.meta.size && n <= r->row.meta.size - offset);
        if (n == 0)
                return NULL;
        for (unsigned failures = 0;; failures++) { /* the same target gets a second connection */
                TRY(seek(r, offset));
                struct err *e = receive(r, offset, p, n);
                if (e == NULL)
                        return NULL;
                disconnect(r);
                if (r->local != NULL || failures == 2)
                        return e;
                err_free(e);
                if (failures == 1)
                        memcpy(r->failed, r->peer.id, sizeof(r->failed));
        }
}

static void close_peer(void *reader)
{
        struct peer_reader *r = reader;
        disconnect(r);
        if (r->local != NULL)
                content_unref(r->local);
        flow__unpin(r->node, &r->pin);
        free(r);
}

struct err *flow__read_from(struct node *n, const struct cluster_member *from,
                            const struct bucket *b, struct str key, struct flow_object *o)
{
        static const struct flow_reader_ops ops = { .read = read_peer, .close = close_peer };
        const struct parcel row = { .bid = b->bid, .name = key, .meta = o->meta };
        if (o->meta.layout != 0)
                return flow__sliced_version_open(n, b, object_name_of(key), o);
        struct peer_reader *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        r->node = n;
        r->row.meta.size = o->meta.size;
        struct err *e = from != NULL ? use_target(r, from, &row)
                                     : flow__try_sources(n, &row, use_target, r);
        if (e != NULL && from == NULL && use_local(r, &row)) { /* it has just moved here */
                err_free(e);
                e = NULL;
        }
        if (e != NULL)
                close_peer(r);
        else
                o->reader = (struct flow_reader){ &ops, r };
        return e;
}

struct err *flow_reopen(struct node *n, uint64_t bid, struct str name, struct flow_object *o)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        ASSERT(o->content == NULL && o->reader.ops == NULL);
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
        struct err *e = flow__read_from(n, NULL, b, name, o);
        if (e != NULL && bucket_refetches(b)) {
                err_free(e);
                e = flow__cold_range_open(n, b, name, &o->meta, o);
        }
        TRY(e);
        stat_add(&n->stats, STAT_READ_CONTINUED, 1);
        return NULL;
}

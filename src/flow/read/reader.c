/* flow/read/reader.c: see reader.h.
 *
 * Consecutive reads share one stream. If its holder fails or has handed the version over, the read
 * continues from this node's disk or from any other target that has the same data. */
#include "flow/read/reader.h"

#include "flow/cloud/fallback.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/pins.h"
#include "flow/read/alone.h"
#include "flow/read/version.h"
#include "flow/replica/sources.h"
#include "host/cache.h"

#define FAILURES_MAX 2u /* of one read; a lone holder gets a second connection */

struct reader {
        struct read_stream stream;
        enum {
                AT_HOLDERS, /* the best one for each range, and then `peer` */
                AT_PEER,
                AT_NOBODY, /* the next source has to be found */
                AT_LOCAL,
        } source;
        struct rpc_peer peer;
        struct content *local;
        uint64_t until; /* the end of the selected range */
        struct flow_pin pin;
        char failed[RPC_ID_MAX + 1]; /* a peer that accepts requests, but cannot send the data */
        char key[OBJECT_KEY_MAX];
};

/* ---- finding a source ---- */

static void set_row(struct reader *r, const struct parcel *row)
{
        struct parcel *own = &r->stream.row;
        ASSERT(row->name.n <= sizeof(r->key));
        *own = *row;
        own->name.p = memmove(r->key, row->name.p, row->name.n);
        own->meta.custom = own->meta.cksum = STR_NONE;
}

static void pin(struct reader *r, const struct cluster_member *at)
{
        const struct obj_meta *m = &r->stream.row.meta;
        if (r->pin.targets == 0) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->stream.node->cluster);
                const struct obj_key key = { r->stream.row.bid, r->stream.row.name };
                r->pin.home = flow__pin_home(s, &key, 0);
        }
        flow__pin(r->stream.node, &r->pin, flow_is_arriving(m) ? m->born : flow__pin_id(m->stamp),
                  at);
}

static struct err *call_holder(void *reader, struct holder_call *call)
{
        struct reader *r = reader;
        struct rpc_peer peer = call->member != NULL ? cluster_peer_of(call->member) : r->peer;
        if ((r->failed[0] != '\0' && strcmp(peer.id, r->failed) == 0) ||
            (call->member == NULL && flow__peer_is_down(r->stream.node, &peer)))
                return err_static(ERR_UNAVAILABLE);
        return flow__stream_open(&r->stream, &peer, call);
}

/* Among equally busy holders the segment decides, so that one holder reads it from its disk for all nodes. */
static struct err *call_holders(struct reader *r)
{
        struct read_stream *s = &r->stream;
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(s->node->cluster);
        const struct bucket *b = snapshot_bucket_by_id(snap, s->row.bid);
        struct host_choice c = { .n = 0 };
        if (r->source == AT_HOLDERS && b != NULL)
                flow__choice_of_block(s->node, snap, b, snapshot_digest(b, s->row.name),
                                      s->at / HOST_SEGMENT, &c);
        return flow_call_holders(&c, NULL, call_holder, r);
}

static struct err *use_target(void *reader, const struct cluster_member *at,
                              const struct parcel *there)
{
        struct reader *r = reader;
        r->source = AT_PEER;
        r->peer = cluster_peer_of(at);
        r->stream.retains = true;
        set_row(r, there);
        pin(r, at);
        return call_holder(r, &(struct holder_call){ .member = at });
}

static bool use_local(struct reader *r, const struct parcel *row)
{
        AUTO_ERR struct err *e =
                flow__open_stamp(r->stream.node->store, &(struct obj_key){ row->bid, row->name },
                                 row->meta.stamp, &r->local);
        if (e == NULL)
                r->source = AT_LOCAL;
        return e == NULL;
}

static struct err *change_source(struct reader *r)
{
        const struct parcel wanted = r->stream.row;
        if (!use_local(r, &wanted))
                TRY(flow__try_sources(r->stream.node, &wanted, use_target, r));
        stat_add(&r->stream.node->stats, STAT_READ_CONTINUED, 1);
        return NULL;
}

/* Makes a source ready for [offset, end). */
static struct err *seek(struct reader *r, uint64_t offset, uint64_t end)
{
        struct read_stream *s = &r->stream;
        ASSERT(offset < end && end <= s->row.meta.size);
        if (r->source == AT_LOCAL || (s->reply != NULL && s->at == offset && end <= s->end))
                return NULL;
        flow__stream_close(s);
        s->at = offset;
        s->end = r->until >= end ? r->until : s->row.meta.size;
        AUTO_ERR struct err *e =
                r->source != AT_NOBODY ? call_holders(r) : err_static(ERR_UNAVAILABLE);
        return e == NULL ? NULL : change_source(r);
}

/* ---- reading ---- */

static struct err *read_range(void *reader, uint64_t offset, void *p, size_t n)
{
        struct reader *r = reader;
        unsigned failures = 0;
        for (size_t done = 0, got = 0; done < n;) {
                TRY(seek(r, offset + done, offset + n));
                if (r->source == AT_LOCAL)
                        return content_read(r->local, offset + done, (char *)p + done, n - done);
                struct err *e = flow__stream_read(&r->stream, (char *)p + done, n - done, &got);
                if (e == NULL) {
                        done += got;
                        continue;
                }
                if (++failures > FAILURES_MAX)
                        return e;
                if (failures == FAILURES_MAX)
                        memcpy(r->failed, r->stream.peer.id, sizeof(r->failed));
                if (e->code == ERR_BAD_CHECKSUM)
                        r->source = AT_NOBODY;
                err_free(e);
        }
        return NULL;
}

static struct err *select_range(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct reader *r = o->reader.arg;
        r->until = offset + length;
        return r->source == AT_NOBODY ? seek(r, offset, r->until) : NULL;
}

static void close_reader(void *reader)
{
        struct reader *r = reader;
        flow__stream_close(&r->stream);
        if (r->local != NULL)
                content_unref(r->local);
        flow__unpin(r->stream.node, &r->pin);
        free(r);
}

static const struct flow_reader_ops ops = { .read = read_range,
                                            .select = select_range,
                                            .close = close_reader };

struct err *flow__read_plaintext(const struct flow_object *o, uint64_t offset, char *p, size_t n)
{
        ASSERT(o->reader.ops == &ops);
        struct reader *r = o->reader.arg;
        struct read_stream *s = &r->stream;
        flow__stream_close(s);
        s->at = offset;
        s->end = offset + n;
        s->plaintext = true;
        struct err *e = call_holders(r);
        for (size_t done = 0, got = 0; e == NULL && done < n; done += got)
                e = flow__stream_read(s, p + done, n - done, &got);
        ASSERT(s->reply == NULL);
        s->plaintext = false;
        return e;
}

/* ---- opening ---- */

/* *ret is null if the version is sliced. */
static struct err *attach(struct node *n, const struct bucket *b, struct str key,
                          struct flow_object *o, struct reader **ret)
{
        *ret = NULL;
        if (o->meta.layout != 0)
                return flow__sliced_version_open(n, b, object_name_of(key), o);
        struct reader *r = malloc(sizeof(*r));
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        *r = (struct reader){
                .stream = { .node = n, .data_id = flow_data_id(&o->meta), .end = o->meta.size },
                .source = AT_NOBODY
        };
        set_row(r, &(struct parcel){ .bid = b->bid, .name = key, .meta = o->meta });
        o->reader = (struct flow_reader){ &ops, r };
        *ret = r;
        return NULL;
}

struct err *flow__read_from(struct node *n, const struct cluster_member *from,
                            const struct bucket *b, struct str key, struct flow_object *o)
{
        const struct parcel row = { .bid = b->bid, .name = key, .meta = o->meta };
        struct reader *r;
        TRY(attach(n, b, key, o, &r));
        if (r == NULL)
                return NULL;
        struct err *e = from != NULL ? use_target(r, from, &row)
                                     : flow__try_sources(n, &row, use_target, r);
        if (e == NULL || (from == NULL && use_local(r, &row))) { /* it may have just moved here */
                err_free(e);
                return NULL;
        }
        close_reader(r);
        o->reader = (struct flow_reader){ .ops = NULL };
        return e;
}

struct err *flow__read_at_holders(struct node *n, const struct bucket *b, struct str key,
                                  struct flow_object *o)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *holders[BUCKET_COPIES_MAX];
        struct reader *r;
        TRY(flow__owner_of(s, b, key, &holders[0]));
        TRY(attach(n, b, key, o, &r));
        if (r == NULL)
                return NULL;
        r->source = flow_is_arriving(&o->meta) ? AT_PEER : AT_HOLDERS;
        r->peer = cluster_peer_of(holders[0]);
        /* Whichever holder has named the version retains it. */
        unsigned count = flow_holders_answer(s, b)
                                 ? flow__other_holders(s, b, snapshot_digest(b, key), holders)
                                 : 1;
        for (unsigned i = 0; i < count; i++)
                pin(r, holders[i]);
        return NULL;
}

struct err *flow__read_elsewhere(const struct read_stream *broken, const struct bucket *b,
                                 struct flow_object *o)
{
        struct reader *r;
        TRY(attach(broken->node, b, broken->row.name, o, &r));
        if (r != NULL)
                r->stream.was_damaged = broken->was_damaged;
        else
                stat_add(&broken->node->stats, STAT_READ_CONTINUED, 1);
        return NULL;
}

/* flow/own/ask.c: calls to other members about keys; specs.c declares them, and answer.c answers them.
 *
 * An error on the way there is UNAVAILABLE: whether something was done is not known, and asking again does no harm. */
#include "flow/own/ask.h"
#include "flow/crypt/data_key.h"
#include "flow/own/begin.h"
#include "flow/own/cause.h"
#include "flow/own/install.h"
#include "flow/own/origin.h"
#include "flow/own/pace.h"
#include "flow/own/source.h"
#include "flow/replica/holders.h"
#include "net/rpc.h"
#include "meta/evictable.h"
#include "net/processing.h"
#include "os/backoff.h"
#include "os/clock.h"
#include "os/stop.h"
#include "store/read_ahead.h"
#include "store/unstored.h"

#define NEWS_WAIT_NS (5 * NS_PER_SEC)
#define RECORD_WAIT_NS (5 * NS_PER_SEC)
#define FETCH_WAIT_NS (600 * NS_PER_SEC) /* a large object out of a cloud */
#define ASK_AGAIN_NS (20 * NS_PER_MS)
#define STAT_WAIT_NS (15 * NS_PER_SEC) /* the other may have to settle first */
#define SLOWEST_BYTES_PER_S (UINT64_C(8) << 20)
#define CLOUD_WRITE_NS (NS_PER_SEC * 6 * 3600) /* a call to a member that is declared down ends at once */
#define WRITE_RESULT_MAX 1024u /* an error code and its message */
#define SILENCE_NS (30 * NS_PER_SEC)   /* of a peer that sends or takes content */

struct err *flow__peer_err(struct err *e, const char *id)
{
        switch (err_code(e)) {
        case ERR_NONE:
        case ERR_NOT_FOUND:
        case ERR_BUCKET_NOT_FOUND:
        case ERR_CONFLICT:
        case ERR_NOT_OWNER:
        case ERR_PRECONDITION:
        case ERR_BAD_CHECKSUM:
        case ERR_NO_SPACE:
        case ERR_BEING_WRITTEN:
        case ERR_ARCHIVED:
        case ERR_QUOTA:
        case ERR_NO_MEMORY:
        case ERR_CORRUPT:
        case ERR_TOO_LARGE:
        case ERR_INVALID:
        case ERR_UNSUPPORTED:
        case ERR_PROMOTE_SOURCE: /* of our own source */
                return e;
        default:
                return err_recode(e, ERR_UNAVAILABLE, "target %s cannot be reached", id);
        }
}

bool flow__peer_is_down(struct node *n, const struct rpc_peer *peer)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct cluster_member *m = snapshot_member(s, str_of(peer->id));
        return m != NULL && !m->up;
}

struct err *flow__peer_decode(struct str body, struct arena *a, struct parcel *ret)
{
        if (body.n < 4)
                return err_new(ERR_MALFORMED, "response of %zu bytes", body.n);
        const char *mine = arena_dup(a, body.p + 4, body.n - 4);
        return mine != NULL ? parcel_decode((struct str){ mine, body.n - 4 }, ret) : err_static(ERR_NO_MEMORY);
}

struct err *flow__peer_record(struct node *n, const struct cluster_member *m, uint64_t bid, struct str name,
                              uint64_t epoch, int64_t deadline, struct arena *a, struct parcel *ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        const struct epoch_key q = { { bid, name }, epoch };
        const struct rpc_request rq = { .deadline_ns = MIN(deadline, clock_mono_ns() + RECORD_WAIT_NS), .max = PARCEL_RECORD_MAX + 4 };
        TRY(flow__peer_err(flow__call(n, m, RPC_ARGS(&flow__record_spec, &q), rq, &body), m->id));
        TRY(flow__peer_err(flow__peer_decode(buf_str(&body), a, ret), m->id));
        if (ret->bid != bid || !str_eq(ret->name, name))
                return err_new(ERR_UNAVAILABLE, "target %s responded with another object", m->id);
        return NULL;
}

struct err *flow__peer_head(struct node *n, const struct cluster_member *m, const struct bucket *b, struct str name,
                            struct arena *a, struct obj_meta *ret)
{
        struct parcel p = { .bid = 0 };
        TRY(flow__peer_record(n, m, b->bid, name, 0, INT64_MAX, a, &p));
        if (p.absent || p.meta.moved || p.meta.tombstone)
                return err_static(ERR_CONFLICT);
        *ret = p.meta;
        ret->copies = 1;
        return NULL;
}

/* Takes the result of a call that the owner did not respond to, and that can be repeated. */
static struct err *expect_failover(struct node *n, const struct bucket *b, struct err *e)
{
        if (err_code(e) != ERR_UNAVAILABLE)
                return e;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        return flow__is_replicated(s, b) || bucket_is_cache(b) || bck_is_hub(&b->bck) ? err_recode(e, ERR_NOT_OWNER, "no other target has taken over yet") : e;
}

struct err *flow__again_if_unstored(struct err *e)
{
        return store_is_unstored(e) ? err_recode(e, ERR_NOT_OWNER, "the owner needs the data again") : e;
}

bool flow__ask_again(int64_t *deadline, struct err **e)
{
        if (err_code(*e) != ERR_NOT_OWNER)
                return false;
        if (*deadline == 0)
                *deadline = clock_mono_ns() + FLOW_WAIT_NS;
        if (backoff_retry(&(struct backoff){ .first_ns = ASK_AGAIN_NS, .deadline_ns = *deadline }, e))
                return true;
        *e = err_recode(*e, ERR_UNAVAILABLE, "the cluster's targets are changing");
        return false;
}

static bool owner_calls_cloud(const struct bucket *b)
{
        return b != NULL && bck_is_remote(&b->bck);
}

/* One message about an object, and its answer as it is. */
static struct err *ask_about(struct node *n, const struct cluster_member *m, const struct rpc_spec *spec, const struct bucket *b, struct str name, int64_t deadline,
                             size_t max, struct buf *answer)
{
        const struct obj_key key = { b->bid, name };
        bool answered = false;
        struct rpc_request rq = { .deadline_ns = deadline, .max = max, .ret_answered = &answered };
        if (owner_calls_cloud(b))
                rq.gives_up = stop_ends_silence;
        struct err *e = flow__peer_err(flow__call(n, m, RPC_ARGS(spec, &key), rq, answer), m->id);
        return answered || stop_requested() ? e : expect_failover(n, b, e);
}

static struct err *ask_meta(struct node *n, const struct cluster_member *m, const struct rpc_spec *spec, const struct bucket *b, struct str name,
                            struct arena *a, struct obj_meta *ret)
{
        AUTO_BUF struct buf body = BUF_INIT;
        struct parcel p = { .bid = 0 };
        TRY(ask_about(n, m, spec, b, name, clock_mono_ns() + STAT_WAIT_NS, PARCEL_RECORD_MAX + 4, &body));
        TRY(flow__peer_err(flow__peer_decode(buf_str(&body), a, &p), m->id));
        *ret = p.meta;
        ret->copies = 1;
        return NULL;
}

struct err *flow__peer_stat(struct node *n, const struct cluster_member *m, const struct bucket *b, struct str name,
                            struct arena *a, struct obj_meta *ret)
{
        return ask_meta(n, m, &flow__head_spec, b, name, a, ret);
}

struct err *flow__peer_current(struct node *n, const struct cluster_member *m, const struct bucket *b, struct str name,
                               struct arena *a, struct obj_meta *ret)
{
        return ask_meta(n, m, &flow__current_spec, b, name, a, ret);
}

struct err *flow__peer_fetch(struct node *n, const struct cluster_member *m, const struct bucket *b, struct str name)
{
        AUTO_BUF struct buf answer = BUF_INIT;
        return ask_about(n, m, &flow__fetch_spec, b, name, clock_mono_ns() + FETCH_WAIT_NS, 64, &answer);
}

struct err *flow__peer_open(struct node *n, const struct rpc_peer *peer, uint64_t bid,
                            struct str name, struct stamp stamp, struct http_reply **ret)
{
        AUTO_BUF struct buf target = BUF_INIT;
        const struct object_args q = { .key = { bid, name }, .stamp = stamp, .bytes = { .repair = true, .client = flow_cause().address } };
        struct rpc_request rq = { .contents = true, .idle_timeout_ns = SILENCE_NS };
        TRY(flow__prepare(n, RPC_ARGS(&flow__whole_object_spec, &q), &target, &rq));
        TRY(flow__peer_err(rpc_send(cluster_rpc(n->cluster), peer, &rq, ret), peer->id));
        stat_came(&n->stats, (uint64_t)MAX(http_reply_length(*ret), (int64_t)0));
        return NULL;
}

struct err *flow__peer_bucket(struct node *n, uint64_t bid, const struct snapshot **ret_snapshot,
                              const struct bucket **ret)
{
        *ret_snapshot = cluster_pin(n->cluster);
        *ret = snapshot_bucket_by_id(*ret_snapshot, bid);
        if (*ret != NULL)
                return NULL;
        TRY(cluster_sync(n->cluster, clock_mono_ns() + NEWS_WAIT_NS));
        cluster_unpin(*ret_snapshot);
        *ret_snapshot = cluster_pin(n->cluster);
        *ret = snapshot_bucket_by_id(*ret_snapshot, bid);
        if (*ret == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "bucket %lu does not exist", (unsigned long)bid);
        return NULL;
}

/* ---- sending ---- */

/* A body made of parcels, as it is read by the client. */
struct outgoing {
        bool begun; /* some of it may have reached the other node */
        struct node *node;
        const struct flow_sending *list;
        unsigned count, at;   /* at: the current one */
        struct buf head;      /* its length and record; then its content; then the checksum */
        uint64_t pos;         /* within the current one */
        uint32_t crc;
        struct read_ahead ahead;
};

static uint64_t outgoing_length(struct outgoing *o)
{
        uint64_t sum = 0;
        for (unsigned i = 0; i < o->count; i++) {
                buf_clear(&o->head);
                parcel_encode(&o->list[i].parcel, &o->head);
                sum += o->head.n + parcel_content_size(&o->list[i].parcel) + 4;
        }
        return sum;
}

static struct err *outgoing_begin(struct outgoing *o)
{
        buf_clear(&o->head);
        o->pos = 0;
        o->crc = 0;
        o->ahead.requested = 0;
        if (o->at < o->count)
                parcel_encode(&o->list[o->at].parcel, &o->head);
        return buf_err(&o->head);
}

static struct err *outgoing_rewind(void *arg)
{
        struct outgoing *o = arg;
        o->at = 0;
        return outgoing_begin(o);
}

/* The next piece of the current parcel, at most n bytes; never empty. */
static struct err *outgoing_piece(struct outgoing *o, char *p, size_t n, size_t *ret_n)
{
        const struct flow_sending *s = &o->list[o->at];
        uint64_t size = parcel_content_size(&s->parcel), head = o->head.n;
        if (o->pos < head) {
                n = (size_t)MIN((uint64_t)n, head - o->pos);
                memcpy(p, o->head.p + o->pos, n);
        } else if (o->pos < head + size) {
                n = (size_t)MIN((uint64_t)n, head + size - o->pos);
                int64_t began = clock_mono_ns();
                o->ahead.end = size;
                if (s->local != NULL)
                        content_read_ahead_for_repair(s->local, &o->ahead, o->pos - head);
                TRY(flow__source_read(&s->source, o->pos - head, p, n));
                if (size > FLOW_FETCH_MAX) /* no client waits for one like this */
                        flow__rest(o->node, clock_mono_ns() - began);
                o->crc = hash_crc32c(o->crc, p, n);
        } else {
                *p = (char)(o->crc >> 8 * (o->pos - head - size));
                n = 1;
        }
        o->pos += n;
        *ret_n = n;
        if (o->pos < head + size + 4)
                return NULL;
        o->at++;
        return outgoing_begin(o);
}

static struct err *outgoing_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct outgoing *o = arg;
        size_t done = 0, piece;
        o->begun = true;
        while (done < n && o->at < o->count) {
                TRY(outgoing_piece(o, (char *)p + done, n - done, &piece));
                done += piece;
        }
        *ret_n = done;
        return NULL;
}

/* `b` is the bucket of a write, and null for a transfer between targets. */
static struct err *send_parcels(struct node *n, const struct cluster_member *m, const struct bucket *b, struct rpc_args args,
                                const struct flow_sending *list, unsigned count, size_t max, struct buf *answer, bool *ret_begun)
{
        struct outgoing o = { .node = n, .list = list, .count = count };
        struct rpc_request rq = { .body_read = outgoing_read,
                                  .body_rewind = outgoing_rewind,
                                  .body_arg = &o,
                                  .body_length = (int64_t)outgoing_length(&o),
                                  .idle_timeout_ns = SILENCE_NS,
                                  .max = max };
        if (count == 1 && list->source.origin != NULL) /* the owner is silent while it verifies or forwards the data */
                rq.idle_timeout_ns += (int64_t)(list->source.origin->size / SLOWEST_BYTES_PER_S) * NS_PER_SEC;
        else if (count == 1 && list->parcel.no_content) /* or while it fetches the data, slowly beside its clients */
                rq.idle_timeout_ns += (int64_t)(list->parcel.meta.size / SLOWEST_BYTES_PER_S) * 8 * NS_PER_SEC;
        if (owner_calls_cloud(b)) {
                rq.idle_timeout_ns = CLOUD_WRITE_NS;
                rq.gives_up = stop_ends_silence;
                http_note_processing();
        }
        struct err *e = outgoing_rewind(&o);
        if (e == NULL)
                e = flow__call(n, m, args, rq, answer);
        buf_fini(&o.head);
        if (ret_begun != NULL)
                *ret_begun = o.begun;
        for (unsigned i = 0; e == NULL && i < count; i++)
                if (!list[i].parcel.no_content)
                        stat_sent(&n->stats, parcel_content_size(&list[i].parcel));
        return e;
}

struct err *flow__peer_send(struct node *n, const struct cluster_member *m, uint64_t epoch, struct flow_sending *list,
                            unsigned count)
{
        AUTO_BUF struct buf answer = BUF_INIT;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct objects_args q = { epoch, str_of(s->target != NULL ? s->target->id : "") };
        TRY(flow__peer_err(send_parcels(n, m, NULL, RPC_ARGS(&flow__objects_spec, &q), list, count, (size_t)count * PARCEL_RESULT, &answer, NULL), m->id));
        for (unsigned i = 0; i < count; i++)
                TRY(flow__peer_err(parcel_result_decode(buf_str(&answer), i, &list[i].result), m->id));
        return NULL;
}

struct err *flow__peer_write(struct node *n, const struct cluster_member *m, const struct bucket *b, struct str name,
                             const struct flow_put_options *o, const struct flow_source *s, struct flow_written *ret)
{
        AUTO_BUF struct buf answer = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct flow_sending one = { .parcel = { .bid = b->bid, .name = name }, .source = *s };
        struct parcel done;
        bool begun = false;
        arena_init(&a, 1024, 0);
        one.parcel.meta.size = s->size;
        one.parcel.meta.custom = o->has_custom ? o->custom : STR_NONE;
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(n->cluster);
        struct write_args q = { .key = { b->bid, name },
                                .merge = !o->custom_replace,
                                .moves = o->moves,
                                .cond = flow__cond_args(&o->cond),
                                .cause = flow_cause(),
                                .has_origin = s->origin != NULL,
                                .encrypt = flow_key_exists(o->key) };
        q.cause.sent = now->placement.epoch;
        if (q.has_origin)
                q.origin = *s->origin;
        if (q.encrypt) { /* the owner creates a key of the same kind */
                ASSERT(o->key->by.kind != ENCRYPTION_CUSTOMER);
                q.master_key = str_of(o->key->by.name);
        }
        struct err *e = send_parcels(n, m, b, RPC_ARGS(&flow__write_spec, &q), &one, 1, PARCEL_RECORD_MAX + 4, &answer, &begun);
        enum err_code code = err_code(e);
        if (owner_calls_cloud(b) && (code == ERR_FORBIDDEN || code == ERR_NOT_IMPLEMENTED || code == ERR_REMOTE_BUCKET_NOT_FOUND))
                return e; /* the cloud's refusal, which a retry does not change */
        if (code == ERR_EXISTS) /* the owner cannot decide obj_cond.since */
                return e;
        e = flow__peer_err(e, m->id);
        TRY(begun ? e : expect_failover(n, b, e));
        TRY(flow__peer_err(flow__peer_decode(buf_str(&answer), &a, &done), m->id));
        if (ret != NULL)
                *ret = (struct flow_written){ s->origin != NULL ? s->origin->size : s->size, done.meta.stamp };
        return NULL;
}

struct err *flow__peer_write_many(struct node *n, const struct snapshot *s, const struct cluster_member *m, const struct bucket *b,
                                  const struct flow_put_options *o, const struct flow_sending *list, unsigned count, struct buf *answer)
{
        struct write_args q = { .key.bid = b->bid, .merge = !o->custom_replace, .cond = flow__cond_args(&o->cond), .cause = flow_cause() };
        bool begun = false;
        q.cause.sent = s->placement.epoch;
        struct err *e = send_parcels(n, m, b, RPC_ARGS(&flow__write_many_spec, &q), list, count, (size_t)count * WRITE_RESULT_MAX, answer, &begun);
        return e != NULL && !begun ? err_recode(e, ERR_NOT_OWNER, "target %s has not taken the writes", m->id) : e;
}

struct err *flow__peer_shard_index(struct node *n, const struct cluster_member *m, const struct bucket *b, struct str name, size_t max, struct buf *answer)
{
        return ask_about(n, m, &flow__shard_index_spec, b, name, 0, max, answer);
}

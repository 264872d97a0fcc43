/* flow/layout/write.c: see write.h. The body of a call is a slice followed by its CRC32C. */
#include "flow/layout/write.h"

#include "ec/cutter.h"
#include "ec/layout.h"
#include "flow/layout/calls.h"
#include "flow/layout/join.h"
#include "flow/layout/later.h"
#include "flow/layout/segments.h"
#include "flow/layout/specs.h"
#include "flow/own/parts.h"
#include "flow/replica/failing.h"
#include "flow/replica/receive.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/random.h"
#include "store/unstored.h"

#define OPEN_WAIT_NS (10 * NS_PER_SEC)

struct output {
        unsigned index;
        const struct cluster_member *to;
        struct put *put; /* if that is this target; else: */
        struct rpc_peer peer;
        struct http_reply *call;
        uint32_t crc;
        bool failed;
};
struct filling {
        struct node *node;
        uint64_t bid;
        struct str table;
        struct segments segments;
        uint64_t epoch; /* of a plan that replaces slices, or 0 */
        const struct layout_ref *ref;
        enum space_purpose purpose;
        bool streamed;
        unsigned n, failed;
        struct output out[LAYOUT_SLICES_MAX];
};

/* A target keeps its slice unless an earlier target has the same one. The others get the missing ones. */
static void plan(struct filling *f, const struct snapshot *s, const struct slice_targets *t, const unsigned char *found)
{
        uint32_t kept = 0;
        for (unsigned i = 0; i < t->n; i++) {
                unsigned has = found != NULL ? found[t->at[i] - s->members] : 0;
                if (has != 0 && !(kept >> (has - 1) & 1))
                        kept |= UINT32_C(1) << (has - 1);
                else
                        f->out[f->n++].to = t->at[i];
        }
        for (unsigned i = 0, index = 0; i < f->n; i++, index++) {
                while (kept >> index & 1)
                        index++;
                f->out[i].index = index;
        }
}

/* Takes e. A new write is repeated until its failing disk has been taken out, as with copies. */
static struct err *disk_error(const struct filling *f, struct err *e)
{
        return err_code(e) == ERR_IO && f->purpose == SPACE_FOR_CLIENT ? store_unstored(e) : e;
}

static struct err *begin_here(const struct filling *f, struct output *o)
{
        TRY(flow__slice_begin(f->node, f->bid, f->ref, f->segments.slice_size, f->purpose, &o->put));
        flow__guard_background_put(o->put);
        return NULL;
}

static struct err *begin(struct filling *f, const struct snapshot *s, struct output *o)
{
        AUTO_BUF struct buf target = BUF_INIT;
        if (flow__is_self(s, o->to->target))
                return disk_error(f, begin_here(f, o));
        const struct slice_store_args q = { .of = { f->bid, *f->ref }, .index = o->index, .size = f->segments.slice_size,
                                            .epoch = f->epoch, .moves = f->purpose == SPACE_FOR_REPAIR,
                                            .streamed = f->streamed };
        struct rpc_request rq = flow__data_request(q.size);
        TRY(flow__prepare(f->node, RPC_ARGS(&flow__slice_store_spec, &q), &target, &rq));
        o->peer = cluster_peer_of(o->to);
        return flow__write_step(f->node, rpc_begin(cluster_rpc(f->node->cluster), &o->peer, &rq, &o->call), o->to->target);
}

static void drop(struct output *o)
{
        store_put_abort(o->put);
        http_reply_close(o->call);
        o->put = NULL;
        o->call = NULL;
}

/* Takes the result of a step of one output. A stream continues while D outputs are left. */
static struct err *tolerate(struct filling *f, struct output *o, struct err *e)
{
        if (e == NULL)
                return NULL;
        drop(o);
        o->failed = e->code != ERR_NO_SPACE; /* a full owner is not replaced, and refuses the write itself */
        f->failed++;
        if (!f->streamed || f->n - f->failed < f->segments.data)
                return disk_error(f, e);
        err_free(e);
        return NULL;
}

static struct err *push(struct filling *f, struct output *o, const void *p, size_t n)
{
        if (o->call == NULL)
                return o->put != NULL ? store_put_write(o->put, p, n) : NULL;
        o->crc = hash_crc32c(o->crc, p, n);
        return flow__write_step(f->node, http_client_push(o->call, p, n), o->to->target);
}

static struct err *push_stripe(struct filling *f, unsigned char *const *pieces, size_t piece)
{
        for (struct output *o = f->out; o < f->out + f->n; o++)
                TRY(tolerate(f, o, push(f, o, pieces[o->index], piece)));
        return NULL;
}

/* The table as a segment: its first piece is the table, and all else is zero. */
static struct err *read_table(void *table, uint64_t offset, void *p, size_t n)
{
        struct str rest = *(const struct str *)table;
        memset(p, 0, n);
        if (offset < rest.n)
                memcpy(p, rest.p + offset, MIN(n, rest.n - (size_t)offset));
        return NULL;
}

static struct flow_source table_source(uint64_t layout, struct str *table)
{
        static const struct flow_reader_ops ops = { .read = read_table };
        return (struct flow_source){ .size = (uint64_t)layout_data(layout) * flow__table_size(layout), .reader = { &ops, table } };
}

/* Encodes one segment. `stripe` has room for a whole stripe. */
static struct err *encode(struct filling *f, const struct flow_source *source, uint64_t offset, uint64_t size,
                          struct ec_cutter *cutter, char *stripe)
{
        uint64_t stripe_size = (uint64_t)f->segments.data * EC_UNIT;
        for (uint64_t at = 0; at < size; at += stripe_size) {
                size_t n = (size_t)MIN(size - at, stripe_size), piece = EC_UNIT;
                unsigned char *const *pieces;
                TRY(flow__source_read(source, offset + at, stripe, n));
                (void)ec_cutter_add(cutter, stripe, n, &pieces);
                if (pieces == NULL)
                        piece = ec_cutter_end(cutter, &pieces);
                TRY(push_stripe(f, pieces, piece));
        }
        return NULL;
}

static struct err *encode_all(struct filling *f, const struct flow_source *source, struct ec_cutter *cutter, char *stripe)
{
        struct flow_source table = table_source(f->ref->layout, &f->table);
        TRY(encode(f, &table, 0, table.size, cutter, stripe));
        for (const struct segment_run *run = f->segments.runs; run < f->segments.runs + f->segments.n; run++)
                for (uint64_t i = 0; i < run->count; i++)
                        TRY(encode(f, source, run->offset + i * run->size, run->size, cutter, stripe));
        return NULL;
}

static struct err *send_slices(struct filling *f, const struct flow_source *source)
{
        struct ec_cutter *cutter;
        AUTO_FREE char *stripe = aligned_alloc(EC_ALIGN, (size_t)f->segments.data * EC_UNIT);
        if (stripe == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(ec_cutter_new(f->segments.data, layout_width(f->ref->layout), &cutter));
        struct err *e = encode_all(f, source, cutter, stripe);
        ec_cutter_free(cutter);
        return e;
}

/* A target that has closed the connection may have sent a refusal, which commit_one() reads. */
static struct err *end_body(struct filling *f, struct output *o)
{
        struct err *e = http_client_push(o->call, &o->crc, sizeof(o->crc));
        if (e == NULL)
                e = http_client_end(o->call);
        if (err_code(e) != ERR_CLOSED)
                return flow__write_step(f->node, e, o->to->target);
        err_free(e);
        return NULL;
}

static struct err *commit_one(struct filling *f, struct output *o)
{
        AUTO_BUF struct buf response = BUF_INIT;
        struct put *put = o->put;
        struct http_reply *call = o->call;
        o->put = NULL;
        o->call = NULL;
        if (put != NULL)
                return flow__slice_commit(f->node, put, o->index, f->epoch);
        TRY(flow__write_result(f->node, rpc_finish(&o->peer, call, 64, &response), o->to->target));
        stat_sent(&f->node->stats, f->segments.slice_size);
        return NULL;
}

/* Each target syncs when its body ends, so all of them do that at the same time. Every response is awaited even after
 * an error, or a slice could replace that of a later attempt. */
static struct err *commit(struct filling *f)
{
        struct err *e = NULL;
        for (struct output *o = f->out; o < f->out + f->n; o++)
                if (o->call != NULL)
                        e = err_first(e, tolerate(f, o, end_body(f, o)));
        for (struct output *o = f->out; o < f->out + f->n; o++)
                if (o->put != NULL)
                        e = err_first(e, tolerate(f, o, commit_one(f, o)));
        for (struct output *o = f->out; o < f->out + f->n; o++)
                if (o->call != NULL)
                        e = err_first(e, tolerate(f, o, commit_one(f, o)));
        return e;
}

static void filling_fini(struct filling *f)
{
        for (unsigned i = 0; i < f->n; i++)
                drop(&f->out[i]);
        flow__segments_fini(&f->segments);
}

static struct err *fill(struct filling *f, const struct snapshot *s, const struct flow_source *source)
{
        for (unsigned i = 0; i < f->n; i++)
                TRY(begin(f, s, &f->out[i]));
        TRY(send_slices(f, source));
        return commit(f);
}

struct err *flow__slices_fill(struct node *n, const struct snapshot *s, const struct bucket *b,
                              const struct layout_ref *ref, const struct flow_source *source, struct str table,
                              const unsigned char *found, enum space_purpose purpose)
{
        struct slice_targets t = flow__slice_targets(s, &s->placement, snapshot_digest(b, ref->name), ref->layout);
        struct filling f = { .node = n, .bid = b->bid, .ref = ref, .epoch = found != NULL ? s->placement.epoch : 0,
                             .table = table, .purpose = purpose };
        TRY(flow__segments_init(ref->layout, source->size, table, &f.segments));
        plan(&f, s, &t, found);
        struct err *e = f.n > 0 ? fill(&f, s, source) : NULL;
        filling_fini(&f);
        return e;
}

/* ---- bytes that are still arriving ---- */

struct slice_stream {
        struct filling filling;
        struct ec_cutter *cutter;
        uint64_t size;
};

static struct err *begin_stream(struct slice_stream *x, const struct snapshot *s, const struct bucket *b, uint64_t size)
{
        struct filling *f = &x->filling;
        TRY(flow__layout_ref_check(f->ref));
        struct slice_targets t = flow__slice_targets(s, &s->placement, snapshot_digest(b, f->ref->name), f->ref->layout);
        if (t.n < layout_width(f->ref->layout))
                return err_new(ERR_UNAVAILABLE, "a target has left the cluster");
        TRY(flow__segments_init(f->ref->layout, size, STR_NONE, &f->segments));
        plan(f, s, &t, NULL);
        for (unsigned i = 0; i < f->n; i++)
                TRY(begin(f, s, &f->out[i]));
        return ec_cutter_new(f->segments.data, f->n, &x->cutter);
}

struct err *flow__slice_stream_begin(struct node *n, const struct snapshot *s, const struct bucket *b,
                                     const struct layout_ref *ref, uint64_t size, struct slice_stream **ret)
{
        struct slice_stream *x = calloc(1, sizeof(*x));
        if (x == NULL)
                return err_static(ERR_NO_MEMORY);
        x->filling = (struct filling){ .node = n, .bid = b->bid, .ref = ref, .streamed = true };
        x->size = size;
        struct err *e = begin_stream(x, s, b, size);
        if (e != NULL)
                flow__slice_stream_free(x);
        else
                *ret = x;
        return e;
}

struct err *flow__slice_stream_write(struct slice_stream *x, const void *p, size_t n)
{
        for (size_t at = 0; at < n;) {
                unsigned char *const *pieces;
                at += ec_cutter_add(x->cutter, (const char *)p + at, n - at, &pieces);
                if (pieces != NULL)
                        TRY(push_stripe(&x->filling, pieces, EC_UNIT));
        }
        return NULL;
}

struct err *flow__slice_stream_end(struct slice_stream *x, unsigned *ret_stored)
{
        unsigned char *const *pieces;
        size_t piece = ec_cutter_end(x->cutter, &pieces);
        if (piece > 0)
                TRY(push_stripe(&x->filling, pieces, piece));
        TRY(commit(&x->filling));
        stat_activity(&x->filling.node->stats, x->filling.bid, ACTIVITY_EC_PUT, 1, x->size);
        *ret_stored = x->filling.n - x->filling.failed;
        return NULL;
}

bool flow__slice_stream_missed(const struct slice_stream *x, const struct cluster_member *m)
{
        for (unsigned i = 0; i < x->filling.n; i++)
                if (x->filling.out[i].to == m)
                        return x->filling.out[i].failed;
        return false;
}

void flow__slice_stream_free(struct slice_stream *x)
{
        if (x == NULL)
                return;
        filling_fini(&x->filling);
        ec_cutter_free(x->cutter);
        free(x);
}

/* ---- writes in progress ---- */

static struct layout_write *find_locked(struct node *n, uint64_t layout)
{
        LIST_FOREACH(at, &flow__stripe(n->work, layout)->layout_writes)
                if (LIST_ENTRY(at, struct layout_write, link)->ref.layout == layout)
                        return LIST_ENTRY(at, struct layout_write, link);
        return NULL;
}

bool flow__layout_is_open(struct node *n, uint64_t layout)
{
        LOCK_SCOPE(&flow__stripe(n->work, layout)->lock);
        return find_locked(n, layout) != NULL;
}

bool flow__layout_leave_to_write(struct node *n, uint64_t layout)
{
        LOCK_SCOPE(&flow__stripe(n->work, layout)->lock);
        struct layout_write *w = find_locked(n, layout);
        if (w != NULL)
                atomic_store(&w->lacking, true);
        return w != NULL;
}

void flow__layout_open(struct node *n, uint64_t bid, struct str name, uint64_t bits, struct layout_write *w)
{
        uint64_t layout = (random_u64() & ~(LAYOUT_SHAPE_MASK | LAYOUT_TABLE_MASK)) | bits;
        *w = (struct layout_write){ .bid = bid, .ref = { name, layout } };
        struct flow_stripe *stripe = flow__stripe(n->work, w->ref.layout);
        LOCK_SCOPE(&stripe->lock);
        list_append(&stripe->layout_writes, &w->link);
}

void flow__layout_keep(struct node *n, struct layout_write *w)
{
        if (w->ref.layout == 0)
                return;
        LOCK_SCOPE(&flow__stripe(n->work, w->ref.layout)->lock);
        list_remove(&w->link);
        *w = (struct layout_write){ .bid = 0 };
}

void flow__layout_abandon(struct node *n, struct layout_write *w)
{
        if (w->ref.layout != 0)
                flow__release_later(n, w->bid, &w->ref);
        flow__layout_keep(n, w);
}

/* ---- the parts of an upload ---- */

struct tail {
        const struct flow_source *of;
        uint64_t offset;
};

static struct err *read_tail(void *arg, uint64_t offset, void *p, size_t n)
{
        const struct tail *t = arg;
        return flow__source_read(t->of, t->offset + offset, p, n);
}

static const struct flow_reader_ops tail_ops = { .read = read_tail };

/* Slices that exist only for the time of a join. */
struct extra_part {
        char name[UPLOAD_PART_KEY_SIZE + 1];
        struct layout_write write;
};

static struct err *slice_extra(struct node *n, const struct snapshot *s, const struct part_list *parts, uint64_t shape,
                               const struct flow_source *data, struct flow_part_row *row, struct extra_part *ret)
{
        const struct bucket *uploads = snapshot_bucket_by_id(s, parts->bid);
        if (data->size == 0 || (row->layout & LAYOUT_SHAPE_MASK) == shape)
                return NULL;
        if (uploads == NULL)
                return err_new(ERR_UPLOAD_NOT_FOUND, "the bucket that stores uploads was removed");
        flow__layout_open(n, uploads->bid, flow__part_name(parts->prefix, row->number, ret->name), shape, &ret->write);
        row->layout = ret->write.ref.layout;
        return flow__slices_fill(n, s, uploads, &ret->write.ref, data, STR_NONE, NULL, SPACE_FOR_CLIENT);
}

/* The table becomes part 0. It has to be encoded first, like a small last part, which is stored as copies. */
static struct err *join(struct node *n, const struct snapshot *s, const struct bucket *b, const struct layout_ref *ref,
                        const struct flow_source *source, struct str table, unsigned char *found)
{
        struct part_list parts = *source->parts;
        struct flow_source first = table_source(ref->layout, &table);
        struct extra_part extra[2] = { { .name = "" }, { .name = "" } };
        uint64_t shape = ref->layout & LAYOUT_SHAPE_MASK;
        AUTO_FREE struct flow_part_row *rows = malloc((parts.n + 1) * sizeof(*rows));
        if (rows == NULL)
                return err_static(ERR_NO_MEMORY);
        rows[0] = (struct flow_part_row){ .size = first.size };
        memcpy(rows + 1, parts.rows, parts.n * sizeof(*rows));
        struct flow_part_row *last = &rows[parts.n];
        struct tail tail = { source, source->size - last->size };
        parts.rows = rows;
        parts.n++;
        struct err *e = slice_extra(n, s, &parts, shape, &first, rows, &extra[0]);
        if (e == NULL)
                e = slice_extra(n, s, &parts, shape, &(struct flow_source){ .size = last->size, .reader = { &tail_ops, &tail } },
                                last, &extra[1]);
        if (e == NULL)
                flow__slices_join(n, s, b, ref, &parts, found);
        for (size_t i = 0; i < ARRAY_LEN(extra); i++)
                flow__layout_abandon(n, &extra[i].write);
        return e;
}

static struct err *join_and_fill(struct node *n, const struct snapshot *s, const struct bucket *b,
                                 const struct layout_ref *ref, const struct flow_source *source, struct str table)
{
        AUTO_FREE unsigned char *found = calloc(s->member_count, 1);
        if (found == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(join(n, s, b, ref, source, table, found));
        return flow__slices_fill(n, s, b, ref, source, table, found, SPACE_FOR_CLIENT);
}

/* ---- a whole write ---- */

/* Under another epoch, another owner may have had the slices removed as garbage. A target removes
 * garbage only inside the gate of that owner's epoch, so what it reports under this one stays. */
static struct err *renew(struct node *n, const struct snapshot *s, const struct bucket *b,
                         const struct flow_source *source, struct str table, const struct layout_write *w,
                         enum space_purpose purpose)
{
        AUTO_ARENA struct arena a;
        struct slice_survey survey;
        arena_init(&a, 4096, 0);
        TRY(cluster_wait_open(n->cluster, s->placement.epoch, clock_mono_ns() + OPEN_WAIT_NS));
        TRY(flow__slice_survey(n, s, b, &w->ref, 1, SURVEY_PLACED, &a, &survey));
        return flow__slices_fill(n, s, b, &w->ref, source, table, survey.has, purpose);
}

struct err *flow__layout_write(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                               uint64_t shape, const struct flow_source *source, enum space_purpose purpose,
                               struct layout_write *w)
{
        /* After a failure a slice may still be in transit, and would replace what is sent now. */
        if (w->epoch == 0 || (w->ref.layout & LAYOUT_SHAPE_MASK) != shape)
                flow__layout_abandon(n, w);
        if (w->epoch == s->placement.epoch)
                return NULL;
        AUTO_BUF struct buf table = BUF_INIT;
        bool fresh = w->ref.layout == 0, joins = flow__slices_can_join(source, shape, &table);
        TRY(buf_err(&table));
        if (fresh)
                flow__layout_open(n, b->bid, name, shape | (table.n > 0 ? flow__table_bits(table.n) : 0), w);
        w->epoch = 0;
        TRY(!fresh  ? renew(n, s, b, source, buf_str(&table), w, purpose)
            : joins ? join_and_fill(n, s, b, &w->ref, source, buf_str(&table))
                    : flow__slices_fill(n, s, b, &w->ref, source, STR_NONE, NULL, purpose));
        w->epoch = s->placement.epoch;
        stat_activity(&n->stats, b->bid, ACTIVITY_EC_PUT, fresh, source->size);
        return NULL;
}

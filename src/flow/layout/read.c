/* flow/layout/read.c: see read.h; segments.h says where an object's bytes are in its slices.
 *
 * The reader first assumes that slice i is on the i-th target, which costs no call. Only when that is
 * wrong does it ask the targets what they have. If a slice's target is down, it usually decodes without asking. */
#include "flow/layout/read.h"

#include "ec/codec.h"
#include "ec/layout.h"
#include "flow/layout/calls.h"
#include "flow/layout/segments.h"
#include "flow/layout/send.h"
#include "flow/layout/specs.h"
#include "flow/own/ask.h"
#include "flow/own/pins.h"
#include "net/http_many.h"
#include "os/clock.h"
#include "store/direct_range.h"

#define AHEAD_AFTER ((uint64_t)256 << 10) /* of sequential reads; a stream that is not read to its end costs its connection */
#define AHEAD_MAX ((uint64_t)64 << 20)
#define DECODE_UNASKED_MAX ((uint64_t)256 << 10) /* a range that is decoded without a survey */
#define SILENCE_NS (10 * NS_PER_SEC)
#define PADDING_MAX ((size_t)BUCKET_DATA_SLICES_MAX * EC_ALIGN) /* at the end of a segment */

struct input {
        enum { NOWHERE, HERE, AT_PEER } where;
        bool is_down; /* the slice's likely target was down when the reader was opened */
        bool failed; /* at the place that a survey gave, so it is not tried again */
        /* A slice that lacks chunks is not given up. After a failed read, it is used only if the others do not suffice. */
        enum { COMPLETE, PARTIAL, IN_GAP } state;
        struct rpc_peer peer;
        struct content *content;
        struct read_ahead ahead;   /* of `content` */
        struct direct_range direct; /* the same */
        struct http_reply *stream; /* has the slice's bytes from `at` to `end` */
        uint64_t at, end;
};

/* A short part of a slice that was computed from the same bytes of the others. */
struct column {
        unsigned slice;
        uint64_t from, end;
        char bytes[];
};

struct slice_reader {
        struct node *node;
        uint64_t bid, size;
        struct layout_ref ref;
        struct flow_pin pin;
        unsigned data, width;
        struct segments segments;  /* all zero until the first read */
        char *table;               /* null: the layout has none */
        bool has_spare_targets;    /* a repair can rebuild a slice whose target is down */
        unsigned surveys;          /* 1: the likely targets were asked; 2: all were */
        uint64_t run, next, until; /* of the object: sequential reads began at `run`, and will reach `until` */
        uint64_t computes_until;   /* not 0: it computes a slice of this target up to this offset */
        struct column *column;     /* the last one, or null */
        bool exact;                /* a column is being read */
        bool lean; /* a target is overloaded, so nothing stays open between two reads */
        /* While decoding: */
        struct ec_codec *codec;
        unsigned char *pieces; /* `width` of them, EC_UNIT apart */
        uint64_t stripe;       /* the offset of the one whose data pieces are there, or UINT64_MAX */
        struct input in[];
};

/* How far a slice will be read. Decoding needs whole pieces. */
static uint64_t slice_end(const struct slice_reader *r, unsigned slice)
{
        /* In a gap, a longer request could fail on a later one. */
        if (r->exact || r->lean || r->in[slice].state == IN_GAP)
                return 0;
        if (r->computes_until > 0)
                return r->computes_until;
        if (r->segments.runs == NULL)
                return flow__table_size(r->ref.layout);
        struct position last = ec_position_of(&r->segments, r->until - 1);
        return r->pieces != NULL ? last.stripe + last.piece : ec_slice_offset(&last, slice) + (slice == last.slice);
}

/* ---- finding slices ---- */

static void disconnect(struct input *in)
{
        http_reply_close(in->stream);
        in->stream = NULL;
}

static void close_input(struct input *in)
{
        disconnect(in);
        direct_range_end(&in->direct);
        if (in->content != NULL)
                content_unref(in->content);
        in->content = NULL;
        in->ahead = (struct read_ahead){ .end = 0 };
}

static void close_inputs(struct slice_reader *r)
{
        for (unsigned i = 0; i < r->width; i++)
                close_input(&r->in[i]);
}

static void assign(struct slice_reader *r, struct input *in, const struct snapshot *s, const struct cluster_member *m)
{
        in->where = flow__is_self(s, m->target) ? HERE : AT_PEER;
        in->peer = cluster_peer_of(m);
        flow__pin(r->node, &r->pin, r->ref.layout, m);
}

/* Uses either the complete or the partial slices of a survey. */
static void assign_found(struct slice_reader *r, const struct snapshot *s, const struct slice_survey *found, bool partial)
{
        for (unsigned i = 0; i < s->member_count; i++) {
                const struct cluster_member *m = &s->members[i];
                if (found->has_some[i] == 0 || (found->has[i] == 0) != partial)
                        continue;
                struct input *in = &r->in[found->has_some[i] - 1];
                bool same = in->peer.port == m->port && strcmp(in->peer.host, m->host) == 0;
                if (in->where != NOWHERE ? !same : same && in->failed && !partial)
                        continue;
                if (in->where == NOWHERE)
                        assign(r, in, s, m);
                in->state = partial ? PARTIAL : COMPLETE;
        }
}

static struct err *survey(struct slice_reader *r)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        AUTO_ARENA struct arena a;
        const struct bucket *b = snapshot_bucket_by_id(s, r->bid);
        struct slice_survey found;
        arena_init(&a, 4096, 0);
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
        enum survey_reach reach = r->surveys++ == 0 ? SURVEY_PLACED : SURVEY_ALL;
        TRY(flow__slice_survey(r->node, s, b, &r->ref, 1, r->computes_until > 0 ? SURVEY_PEERS : reach, &a, &found));
        for (unsigned i = 0; i < r->width; i++)
                if (r->in[i].stream == NULL && r->in[i].content == NULL)
                        r->in[i].where = NOWHERE;
        assign_found(r, s, &found, false);
        assign_found(r, s, &found, true);
        return NULL;
}

/* ---- one slice ---- */

static bool is_streaming(const struct input *in, uint64_t from, size_t length)
{
        return in->stream != NULL && from >= in->at && from - in->at <= PADDING_MAX && from + length <= in->end;
}

/* Ends the slice's stream, and describes the request for the next one. *ret borrows `target`. */
static struct err *describe_request(struct slice_reader *r, unsigned slice, uint64_t from, size_t length, struct buf *target,
                                    struct rpc_request *ret)
{
        struct input *in = &r->in[slice];
        disconnect(in);
        in->at = from;
        in->end = MAX(slice_end(r, slice), from + length);
        const struct slice_read_args q = { .of = { r->bid, r->ref }, .index = slice, .offset = from, .length = in->end - from,
                                           .repair = r->computes_until > 0 };
        *ret = (struct rpc_request){ .contents = true, .idle_timeout_ns = SILENCE_NS };
        return rpc_prepare(RPC_ARGS(&flow__slice_read_spec, &q), target, ret);
}

static struct err *request(struct slice_reader *r, unsigned slice, uint64_t from, size_t length)
{
        AUTO_BUF struct buf target = BUF_INIT;
        struct rpc_request rq;
        TRY(describe_request(r, slice, from, length, &target, &rq));
        return rpc_send(cluster_rpc(r->node->cluster), &r->in[slice].peer, &rq, &r->in[slice].stream);
}

static struct err *receive(struct input *in, char *p, size_t length)
{
        for (size_t done = 0, got; done < length; done += got) {
                TRY(http_reply_read(in->stream, p + done, length - done, &got));
                if (got == 0)
                        return err_new(ERR_CLOSED, "the transfer of a slice was cut off");
        }
        in->at += length;
        if (in->at == in->end)
                disconnect(in);
        return NULL;
}

/* Makes the slice readable from `from` on, for at least `length` bytes. */
static struct err *attach(struct slice_reader *r, unsigned slice, uint64_t from, size_t length)
{
        struct input *in = &r->in[slice];
        if (in->where == NOWHERE)
                return err_static(ERR_NOT_FOUND);
        if (in->where == HERE)
                return in->content != NULL ? NULL : flow__slice_open(r->node, r->bid, &r->ref, slice, &in->content);
        if (!is_streaming(in, from, length))
                return request(r, slice, from, length);
        char padding[PADDING_MAX];
        return receive(in, padding, (size_t)(from - in->at));
}

/* With p null, it only has the disk read. */
static struct err *read_here(struct slice_reader *r, unsigned slice, uint64_t from, void *p, size_t length)
{
        struct input *in = &r->in[slice];
        uint64_t end = MAX(slice_end(r, slice), from + length);
        bool repairs = r->computes_until > 0;
        if (end != in->ahead.end) {
                in->ahead = (struct read_ahead){ .end = end };
                if (!repairs)
                        direct_range_begin(&in->direct, in->content, from, end);
        }
        if (p == NULL ? direct_range_at(&in->direct, from).n > 0 : direct_range_read(&in->direct, from, p, length)) {
                if (p != NULL && from + length == end) /* a batch keeps its readers until they have been sent */
                        direct_range_end(&in->direct);
                return NULL;
        }
        (repairs ? content_read_ahead_for_repair : content_read_ahead)(in->content, &in->ahead, from);
        return p != NULL ? content_read(in->content, from, p, length) : NULL;
}

static struct err *try_slice(struct slice_reader *r, unsigned slice, uint64_t from, void *p, size_t length)
{
        struct input *in = &r->in[slice];
        TRY(attach(r, slice, from, length));
        if (in->where == HERE)
                return read_here(r, slice, from, p, length);
        return p != NULL ? receive(in, p, length) : NULL;
}

/* Takes e. */
static void give_up(struct slice_reader *r, struct input *in, struct err *e)
{
        if (in->where == HERE)
                e = flow__slice_damage(r->node, r->bid, &r->ref, e);
        if (in->state == COMPLETE) {
                in->failed |= r->surveys > 0 && in->where != NOWHERE;
                in->where = NOWHERE;
        }
        close_input(in);
        err_free(e);
}

/* Reads from a slice, or with p null only prepares that. A slice that fails is given up. */
static bool read_slice(struct slice_reader *r, unsigned slice, uint64_t from, void *p, size_t length)
{
        struct input *in = &r->in[slice];
        bool streaming = in->stream != NULL;
        struct err *e = try_slice(r, slice, from, p, length);
        if (e != NULL && streaming && !flow__peer_is_down(r->node, &in->peer)) { /* a slow client may have let the stream time out */
                err_free(e);
                disconnect(in);
                e = try_slice(r, slice, from, p, length);
        }
        if (err_code(e) == ERR_OVERLOAD &&
            !r->lean) { /* a target admits short ranges when it refuses long ones */
                err_free(e);
                r->lean = true;
                close_input(in);
                e = try_slice(r, slice, from, p, length);
        }
        if (in->state != COMPLETE)
                in->state = e == NULL ? PARTIAL : IN_GAP;
        if (e == NULL)
                return true;
        give_up(r, in, e);
        return false;
}

/* ---- several slices at once ---- */

struct wanted {
        unsigned slice;
        uint64_t from;
        size_t length;
};

/* Sends the requests for at most D different slices before it waits for any, and reads this target's slice meanwhile.
 * A slice that fails is given up, as in read_slice(). */
static void request_all(struct slice_reader *r, const struct wanted *list, unsigned n)
{
        struct call {
                struct input *in;
                struct buf target;
                struct rpc_request rq;
                struct http_reply *started;
                struct err *err;
        } calls[BUCKET_DATA_SLICES_MAX];
        struct rpc_client *rpc = cluster_rpc(r->node->cluster);
        unsigned ncalls = 0;
        ASSERT(n <= ARRAY_LEN(calls));
        for (const struct wanted *x = list; x < list + n; x++) {
                struct input *in = &r->in[x->slice];
                if (in->where != AT_PEER || in->state != COMPLETE || is_streaming(in, x->from, x->length))
                        continue;
                struct call *c = &calls[ncalls++];
                *c = (struct call){ .in = in, .target = BUF_INIT };
                c->err = describe_request(r, x->slice, x->from, x->length, &c->target, &c->rq);
                if (c->err == NULL)
                        c->err = rpc_start(rpc, &in->peer, &c->rq, &c->started);
        }
        for (const struct wanted *x = list; x < list + n && ncalls > 0; x++)
                if (r->in[x->slice].where == HERE && r->in[x->slice].state == COMPLETE)
                        (void)read_slice(r, x->slice, x->from, NULL, x->length);
        for (struct call *c = calls; c < calls + ncalls; c++) {
                ASSERT(c->in->stream == NULL);
                if (c->err == NULL)
                        c->err = rpc_await(rpc, &c->in->peer, &c->rq, c->started, &c->in->stream);
                if (err_code(c->err) == ERR_OVERLOAD) { /* read_slice() asks again, for less */
                        r->lean = true;
                        err_free(c->err);
                } else if (c->err != NULL) {
                        give_up(r, c->in, c->err);
                }
                buf_fini(&c->target);
        }
}

/* The data slices with the first pieces of a range of the object. */
static void request_range(struct slice_reader *r, uint64_t offset, uint64_t end)
{
        struct wanted list[BUCKET_DATA_SLICES_MAX];
        uint32_t seen = 0;
        unsigned n = 0;
        while (offset < end && r->pieces == NULL) {
                struct position at = ec_position_of(&r->segments, offset);
                if (seen >> at.slice & 1)
                        break;
                seen |= UINT32_C(1) << at.slice;
                list[n++] = (struct wanted){ at.slice, ec_slice_offset(&at, at.slice), (size_t)MIN(end - offset, (uint64_t)at.left) };
                offset += at.left;
        }
        request_all(r, list, n);
}

/* The slices that gather() will try first, if it has the set `have` already. */
static void request_stripe(struct slice_reader *r, const struct position *at, uint32_t have)
{
        struct wanted list[BUCKET_DATA_SLICES_MAX];
        unsigned n = 0, lacking = r->data - (unsigned)__builtin_popcount(have);
        for (unsigned i = 0; i < r->width && n < lacking; i++)
                if (!(have >> i & 1) && r->in[i].where != NOWHERE && r->in[i].state != IN_GAP)
                        list[n++] = (struct wanted){ i, at->stripe, at->piece };
        request_all(r, list, n);
}

/* ---- decoding ---- */

static struct err *start_decoding(struct slice_reader *r)
{
        TRY(ec_codec_new(r->data, r->width - r->data, &r->codec));
        r->pieces = aligned_alloc(EC_ALIGN, (size_t)r->width * EC_UNIT);
        return r->pieces != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* Reads the stripe's pieces from D slices, data slices first. Returns the set of those, by index. */
static struct err *gather(struct slice_reader *r, const struct position *at, uint32_t *ret)
{
        uint32_t have = 0;
        for (;;) {
                request_stripe(r, at, have);
                for (int gaps = 0; gaps <= 1; gaps++)
                        for (unsigned i = 0; i < r->width && (unsigned)__builtin_popcount(have) < r->data; i++)
                                if (!(have >> i & 1) && (r->in[i].state == IN_GAP) == gaps &&
                                    read_slice(r, i, at->stripe, r->pieces + (size_t)i * EC_UNIT, at->piece))
                                        have |= UINT32_C(1) << i;
                if ((unsigned)__builtin_popcount(have) == r->data)
                        break;
                if (r->surveys >= 2)
                        return err_new(ERR_UNAVAILABLE,
                                       "only %d of the %u slices that are required can be read: "
                                       "targets are "
                                       "%s, or the object was replaced meanwhile",
                                       __builtin_popcount(have), r->data,
                                       r->lean ? "overloaded" : "down or damaged");
                TRY(survey(r));
        }
        *ret = have;
        return NULL;
}

/* Reads or computes the pieces of a set of at most D slices. */
static struct err *load_pieces(struct slice_reader *r, const struct position *at, uint32_t wanted)
{
        unsigned have[BUCKET_DATA_SLICES_MAX], want[BUCKET_DATA_SLICES_MAX], nhave = 0, nwant = 0;
        unsigned char *from[BUCKET_DATA_SLICES_MAX], *to[BUCKET_DATA_SLICES_MAX];
        struct ec_decoder *decoder;
        uint32_t read;
        TRY(gather(r, at, &read));
        for (unsigned i = 0; i < r->width; i++) {
                if (read >> i & 1) {
                        from[nhave] = r->pieces + (size_t)i * EC_UNIT;
                        have[nhave++] = i;
                } else if (wanted >> i & 1) {
                        to[nwant] = r->pieces + (size_t)i * EC_UNIT;
                        want[nwant++] = i;
                }
        }
        if (nwant > 0) {
                TRY(ec_decoder_new(r->codec, have, want, nwant, &decoder));
                ec_decode(decoder, at->piece, from, to);
                ec_decoder_free(decoder);
        }
        return NULL;
}

static struct err *load_stripe(struct slice_reader *r, const struct position *at)
{
        if (r->stripe == at->stripe)
                return NULL;
        r->stripe = UINT64_MAX;
        TRY(load_pieces(r, at, (UINT32_C(1) << r->data) - 1));
        r->stripe = at->stripe;
        return NULL;
}

static void stop_decoding(struct slice_reader *r)
{
        ec_codec_free(r->codec);
        free(r->pieces);
        r->codec = NULL;
        r->pieces = NULL;
}

static struct err *load_column(struct slice_reader *r, unsigned slice, uint64_t from, size_t length)
{
        ASSERT(r->pieces == NULL && length <= EC_UNIT);
        AUTO_FREE struct column *c = malloc(sizeof(*c) + length);
        if (c == NULL)
                return err_static(ERR_NO_MEMORY);
        r->exact = true;
        struct err *e = start_decoding(r);
        if (e == NULL)
                e = load_pieces(r, &(struct position){ .stripe = from, .piece = (uint32_t)length },
                                UINT32_C(1) << slice);
        if (e == NULL) {
                *c = (struct column){ slice, from, from + length };
                memcpy(c->bytes, r->pieces + (size_t)slice * EC_UNIT, length);
                free(r->column);
                r->column = c;
                c = NULL;
        }
        r->exact = false;
        stop_decoding(r);
        return e;
}

/* A short range of a missing slice costs D times its size, instead of a whole stripe. */
static struct err *read_column(struct slice_reader *r, const struct position *at, char *p,
                               size_t length)
{
        uint64_t from = ec_slice_offset(at, at->slice);
        const struct column *c = r->column;
        if (c == NULL || c->slice != at->slice || from < c->from || from + length > c->end) {
                uint64_t end = MIN(MAX(slice_end(r, at->slice), from + length), from + at->left);
                TRY(load_column(r, at->slice, from, (size_t)(end - from)));
        }
        if (p != NULL)
                memcpy(p, r->column->bytes + (from - r->column->from), length);
        return NULL;
}

/* ---- the object ---- */

/* Whether a survey should look for a slice that cannot be read. For a short range, it costs more than decoding. */
static bool repays_survey(const struct slice_reader *r, unsigned slice)
{
        bool is_short = r->segments.runs != NULL && r->until - r->run <= DECODE_UNASKED_MAX;
        return r->surveys == 0 && (!r->in[slice].is_down || (r->has_spare_targets && !is_short));
}

/* Reads within one piece, or with p null only prepares that. */
static struct err *read_piece(struct slice_reader *r, const struct position *at, char *p, size_t length)
{
        while (r->pieces == NULL) {
                if (read_slice(r, at->slice, ec_slice_offset(at, at->slice), p, length))
                        return NULL;
                bool searches = repays_survey(r, at->slice);
                if (!searches && r->segments.runs != NULL && r->until - r->run <= EC_UNIT)
                        return read_column(r, at, p, length);
                TRY(searches ? survey(r) : start_decoding(r));
        }
        TRY(load_stripe(r, at));
        if (p != NULL)
                memcpy(p, r->pieces + (size_t)at->slice * EC_UNIT + at->within, length);
        return NULL;
}

static struct err *load_segments(struct slice_reader *r)
{
        uint32_t size = flow__table_size(r->ref.layout);
        if (r->segments.runs != NULL)
                return NULL;
        if (size > 0) {
                if (r->table == NULL && (r->table = malloc(size)) == NULL)
                        return err_static(ERR_NO_MEMORY);
                TRY(read_piece(r, &(struct position){ .piece = size }, r->table, size));
        }
        return flow__segments_init(r->ref.layout, r->size, flow__slices_table(r), &r->segments);
}

struct str flow__slices_table(const struct slice_reader *r)
{
        return (struct str){ r->table, r->table != NULL ? flow__table_size(r->ref.layout) : 0 };
}

struct err *flow__slices_size(struct slice_reader *r, uint64_t *ret)
{
        TRY(load_segments(r));
        *ret = r->segments.slice_size;
        return NULL;
}

struct err *flow__slices_probe(struct slice_reader *r, uint64_t offset)
{
        uint32_t unused;
        ASSERT(r->segments.runs != NULL);
        r->until = 1; /* no request reaches beyond the first stripe or the byte */
        r->stripe = UINT64_MAX;
        if (r->pieces == NULL)
                TRY(start_decoding(r));
        return gather(r, &(struct position){ .stripe = offset, .piece = 1 }, &unused);
}

static struct err *select_range(struct slice_reader *r, uint64_t offset, uint64_t length)
{
        ASSERT(offset <= r->size && length <= r->size - offset);
        TRY(load_segments(r));
        r->run = r->next = offset;
        r->until = offset + length;
        request_range(r, offset, r->until);
        for (unsigned i = 0; i < r->data && offset < r->until && (i == 0 || r->pieces == NULL); i++) {
                struct position at = ec_position_of(&r->segments, offset);
                TRY(read_piece(r, &at, NULL, 1));
                offset += at.left;
        }
        if (r->pieces == NULL || length == 0)
                return NULL;
        struct position first = ec_position_of(&r->segments, r->next);
        return load_stripe(r, &first);
}

static struct err *read_slices(void *reader, uint64_t offset, void *p, size_t length)
{
        struct slice_reader *r = reader;
        ASSERT(offset <= r->size && length <= r->size - offset);
        TRY(load_segments(r));
        if (offset != r->next)
                r->run = r->until = offset;
        uint64_t ahead = offset - r->run >= AHEAD_AFTER ? MIN(3 * (offset - r->run), AHEAD_MAX) : 0;
        if (ahead > 0 && r->run == 0) /* a copy, a backup or a job */
                ahead = r->size;
        if (offset + length > r->until)
                r->until = MIN(r->size, offset + length + ahead);
        r->next = offset + length;
        request_range(r, offset, r->next);
        for (size_t done = 0, step; done < length; done += step) {
                struct position at = ec_position_of(&r->segments, offset + done);
                step = MIN(length - done, (size_t)at.left);
                TRY(read_piece(r, &at, (char *)p + done, step));
        }
        if (r->lean)
                close_inputs(r);
        return NULL;
}

static struct err *select_slices(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct slice_reader *r = o->reader.arg;
        TRY(select_range(r, offset, length));
        if (r->lean)
                close_inputs(r);
        return NULL;
}

static void close_slices(void *reader)
{
        struct slice_reader *r = reader;
        close_inputs(r);
        flow__unpin(r->node, &r->pin);
        stop_decoding(r);
        flow__segments_fini(&r->segments);
        free(r->table);
        free(r->column);
        free(r);
}

static struct err *open_slices(struct node *n, uint64_t bid, const struct layout_ref *ref,
                               uint64_t size, uint64_t epoch, struct flow_reader *ret)
{
        static const struct flow_reader_ops ops = { .read = read_slices, .select = select_slices, .close = close_slices };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        unsigned width = layout_width(ref->layout);
        TRY(flow__layout_ref_check(ref));
        stat_activity(&n->stats, bid, ACTIVITY_EC_GET, 1, size);
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "the bucket was removed");
        struct slice_reader *r = calloc(1, sizeof(*r) + width * sizeof(struct input) + ref->name.n);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        char *name = memcpy(&r->in[width], ref->name.p, ref->name.n);
        *r = (struct slice_reader){ .node = n, .bid = bid, .size = size, .ref = { { name, ref->name.n }, ref->layout },
                                    .data = layout_data(ref->layout), .width = width, .stripe = UINT64_MAX };
        r->pin.home = flow__pin_home(s, &(struct obj_key){ bid, ref->name }, width);
        r->has_spare_targets = s->placement.n >= width;
        struct slice_targets t = flow__likely_targets(s, b, r->pin.home.digest, ref->layout, epoch);
        for (unsigned i = 0; i < t.n; i++) {
                r->in[i].is_down = !t.at[i]->up && !flow__is_self(s, t.at[i]->target);
                if (!r->in[i].is_down)
                        assign(r, &r->in[i], s, t.at[i]);
        }
        *ret = (struct flow_reader){ &ops, r };
        return NULL;
}

struct err *flow__slices_open(struct node *n, uint64_t bid, const struct layout_ref *ref,
                              uint64_t size, struct flow_reader *ret)
{
        return open_slices(n, bid, ref, size, UINT64_MAX, ret);
}

struct err *flow__slices_open_version(struct node *n, uint64_t bid, struct str name,
                                      const struct obj_meta *m, struct flow_reader *ret)
{
        return open_slices(n, bid, &(struct layout_ref){ name, m->layout }, m->size,
                           m->revision_epoch, ret);
}

struct err *flow__slices_source(struct node *n, uint64_t bid, const struct layout_ref *ref, uint64_t size,
                                struct flow_source *ret)
{
        *ret = (struct flow_source){ .size = size };
        TRY(flow__slices_open(n, bid, ref, size, &ret->reader));
        return select_range(ret->reader.arg, 0, size);
}

/* Each byte of a slice depends only on the bytes at the same offset in the other slices, so stripes do not matter. */
static struct err *compute(struct slice_reader *r, unsigned index, uint64_t offset, char *p, size_t length)
{
        ASSERT(index < r->width && length > 0);
        r->computes_until = offset + length;
        for (unsigned i = 0; i < r->width; i++)
                if (r->in[i].where == HERE)
                        r->in[i].where = NOWHERE;
        TRY(start_decoding(r));
        for (size_t done = 0; done < length; done += EC_UNIT) {
                const struct position at = { .stripe = offset + done, .piece = (uint32_t)MIN(length - done, (size_t)EC_UNIT) };
                TRY(load_pieces(r, &at, UINT32_C(1) << index));
                memcpy(p + done, r->pieces + (size_t)index * EC_UNIT, at.piece);
        }
        return NULL;
}

struct err *flow__slices_compute(struct node *n, uint64_t bid, const struct layout_ref *ref, unsigned index,
                                 uint64_t offset, void *p, size_t length)
{
        struct flow_reader reader = { .ops = NULL };
        TRY(flow__slices_open(n, bid, ref, length, &reader));
        struct err *e = compute(reader.arg, index, offset, p, length);
        flow_reader_close(reader);
        return e;
}

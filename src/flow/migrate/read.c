/* flow/migrate/read.c: an object whose owner is lost, out of its slices.
 *
 * All targets are asked; ec/choose.h decides which generation is the truth. Its bytes are read from `data` slices at the same
 * time, a piece of each per stripe; whole data slices are preferred, since they need no arithmetic. The object's own checksum is
 * compared when it is installed. A slice that can not be read or is damaged is left out, and the next one takes its place. */
#define LOG_FOLDER "flow"
#include <stdio.h>

#include "base/log.h"
#include "ec/choose.h"
#include "ec/layout.h"
#include "ec/slice.h"
#include "flow/migrate/slices.h"
#include "flow/own/call.h"
#include "os/clock.h"

#define SILENCE_NS (30 * NS_PER_SEC)

/* ---- the verdict ---- */

static struct err *describe(const struct coded_row *rows, unsigned n, struct ec_found *list)
{
        for (unsigned i = 0; i < n; i++) {
                const struct store_slice *x = &rows[i].slice;
                struct ec_slice s = { .data = 0 };
                if (!x->deleted)
                        TRY(ec_slice_decode(x->about, &s));
                list[i] = (struct ec_found){ x->stamp.hlc, x->stamp.node, x->deleted, s.data, s.total, s.index };
        }
        return NULL;
}

static struct err *judge(struct coded_object *o, uint64_t bid, struct str name, struct ec_found *list)
{
        const struct ec_found *newest;
        struct ec_slice s;
        TRY(describe(o->rows, o->nrows, list));
        o->record = (struct parcel){ .bid = bid, .name = name };
        switch (ec_choose(list, o->nrows, &newest)) {
        case EC_ABSENT:
                o->record.absent = true;
                return NULL;
        case EC_DELETED:
                o->record.meta = (struct obj_meta){ .stamp = { newest->hlc, newest->node }, .tombstone = true };
                return NULL;
        case EC_OBJECT:
                break;
        }
        TRY(ec_slice_decode(o->rows[newest - list].slice.about, &s));
        TRY(parcel_decode(s.record, &o->record));
        o->record.no_content = false;
        return NULL;
}

static struct err *too_many_missing(const struct bucket *b, const struct coded_doubt *d)
{
        AUTO_BUF struct buf names = BUF_INIT;
        if (d->lacking == 0)
                return err_new(ERR_UNAVAILABLE, "more targets are down or were removed as lost than erasure coding with "
                                                "%ld parity slices tolerates", (long)b->coding.parity);
        for (unsigned i = 0; i < d->n; i++)
                buf_printf(&names, "%s%s", i > 0 ? ", " : "", d->of[i]->target);
        return err_new(ERR_UNAVAILABLE,
                       "disks are missing on more targets than %ld parity slices tolerate (%s), so objects "
                       "may be unavailable. Bring the disks back, or declare them lost (orlop mountpath detach)",
                       (long)b->coding.parity, buf_cstr(&names));
}

struct err *flow__coded_find(const struct bucket *b, struct str name, const struct coded_answer *all, struct coded_object *ret)
{
        struct coded_object o = { .coding = b->coding.id, .rows = all->rows, .nrows = all->n };
        if (all->doubt.may_return && all->silent + all->doubt.lacking + all->doubt.removed > (unsigned)b->coding.parity)
                return too_many_missing(b, &all->doubt);
        AUTO_FREE struct ec_found *list = calloc(o.nrows + 1, sizeof(*list));
        if (list == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(judge(&o, b->bid, name, list));
        *ret = o;
        return NULL;
}

/* ---- its bytes ---- */

struct inlet {
        const struct coded_row *row;
        struct http_reply *reply; /* of another target; or */
        struct content *content;  /* it lies here */
};
struct joining {
        struct node *node;
        unsigned data, total;
        uint64_t size, at, pos;    /* of the object: bytes made; of the slices: bytes read */
        struct inlet in[EC_PIECES_MAX];
        struct ec_decoder *decoder; /* null: all are data slices, in order */
        unsigned char *pieces;      /* as read */
        unsigned char *stripe;      /* the object's bytes: from `used` up to `ready` not yet handed out */
        size_t used, ready;
        const struct coded_row *bad; /* whose bytes could not be had */
};

static struct err *open_inlet(struct joining *j, struct inlet *in, const struct coded_row *row, const struct coded_object *o)
{
        AUTO_BUF struct buf target = BUF_INIT;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(j->node->cluster);
        char name[SLICE_NAME_MAX];
        in->row = row;
        if (row->at == NULL || (s->target != NULL && strcmp(row->at->target, s->target->id) == 0)) {
                struct obj_key key = store_slice_key(o->coding, o->record.name, row->slice.write, name);
                return store_open_object(j->node->store, &key, &in->content);
        }
        const struct coded_slice_args q = { .key = { o->coding, o->record.name }, .write = row->slice.write };
        struct rpc_peer peer = cluster_peer_of(row->at);
        struct rpc_request rq = { .contents = true, .idle_timeout_ns = SILENCE_NS };
        TRY(flow__prepare(j->node, RPC_ARGS(&flow__coded_slice_spec, &q), &target, &rq));
        return rpc_send(cluster_rpc(j->node->cluster), &peer, &rq, &in->reply);
}

static struct err *read_piece(struct joining *j, const struct inlet *in, unsigned char *p, size_t n)
{
        if (in->content != NULL) {
                struct str mem = content_mem(in->content);
                if (j->pos + n > content_meta(in->content)->size)
                        return err_new(ERR_CORRUPT, "a slice is too short");
                if (mem.p == NULL)
                        return content_read(in->content, j->pos, p, n);
                memcpy(p, mem.p + j->pos, n);
                return NULL;
        }
        for (size_t at = 0, got; at < n; at += got) {
                TRY(http_reply_read(in->reply, p + at, n - at, &got));
                if (got == 0)
                        return err_new(ERR_CORRUPT, "a slice is too short");
        }
        return NULL;
}

static struct err *next_stripe(struct joining *j)
{
        size_t piece = ec_piece(j->data, j->at, j->size);
        unsigned char *have[EC_PIECES_MAX], *want[EC_PIECES_MAX];
        for (unsigned i = 0; i < j->data; i++) {
                want[i] = j->stripe + i * piece;
                have[i] = j->decoder != NULL ? j->pieces + i * piece : want[i];
                struct err *e = read_piece(j, &j->in[i], have[i], piece);
                if (e != NULL) {
                        j->bad = j->in[i].row;
                        return e;
                }
        }
        if (j->decoder != NULL)
                ec_decode(j->decoder, piece, have, want);
        j->used = 0;
        j->ready = (size_t)MIN((uint64_t)piece * j->data, j->size - j->at);
        j->at += j->ready;
        j->pos += piece;
        return NULL;
}

static struct err *read_joined(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct joining *j = arg;
        if (j->used == j->ready && j->at < j->size)
                TRY(next_stripe(j));
        n = MIN(n, j->ready - j->used);
        memcpy(p, j->stripe + j->used, n);
        j->used += n;
        *ret_n = n;
        return NULL;
}

/* Takes the good slices with the smallest numbers: `data` of them. */
static struct err *open_inlets(struct joining *j, const struct coded_object *o, const bool *bad)
{
        unsigned have[EC_PIECES_MAX], want[EC_PIECES_MAX], n = 0;
        struct ec_slice s;
        for (unsigned index = 0; index < CODED_MAX && (j->data == 0 || n < j->data); index++)
                for (unsigned i = 0; i < o->nrows; i++) {
                        const struct coded_row *row = &o->rows[i];
                        if (bad[i] || row->slice.deleted ||
                            stamp_cmp(row->slice.stamp, o->record.meta.stamp) != 0)
                                continue;
                        TRY(ec_slice_decode(row->slice.about, &s));
                        if (s.index != index)
                                continue;
                        j->data = s.data;
                        j->total = MAX(j->total, s.total);
                        have[n] = index;
                        struct err *e = open_inlet(j, &j->in[n], row, o);
                        if (e != NULL) {
                                j->bad = row;
                                return e;
                        }
                        n++;
                        break;
                }
        if (n == 0 || n < j->data)
                return err_new(ERR_CORRUPT, "too few of the object's slices can be read");
        bool plain = true;
        for (unsigned i = 0; i < n; i++) {
                want[i] = i;
                plain = plain && (have[i] == i || j->data == 1);
        }
        j->stripe = malloc((size_t)j->data * EC_UNIT * (plain ? 1 : 2));
        if (j->stripe == NULL)
                return err_static(ERR_NO_MEMORY);
        j->pieces = j->stripe + (size_t)j->data * EC_UNIT;
        if (plain)
                return NULL;
        struct ec_codec *codec;
        TRY(ec_codec_new(j->data, j->total - j->data, &codec));
        struct err *e = ec_decoder_new(codec, have, want, n, &j->decoder);
        ec_codec_free(codec);
        return e;
}

static void close_inlets(struct joining *j)
{
        for (unsigned i = 0; i < ARRAY_LEN(j->in); i++) {
                http_reply_close(j->in[i].reply);
                if (j->in[i].content != NULL)
                        content_unref(j->in[i].content);
        }
        ec_decoder_free(j->decoder);
        free(j->stripe);
}

struct err *flow__coded_read(struct node *n, const struct coded_object *o, coded_sink_fn *sink, void *arg)
{
        AUTO_FREE bool *bad = calloc(o->nrows + 1, sizeof(*bad));
        if (bad == NULL)
                return err_static(ERR_NO_MEMORY);
        for (bool unreachable = false;;) {
                struct joining j = { .node = n, .size = o->record.meta.size };
                struct err *e = open_inlets(&j, o, bad);
                if (e == NULL)
                        e = sink(arg, read_joined, &j);
                close_inlets(&j);
                if (j.bad == NULL && unreachable && err_code(e) == ERR_CORRUPT)
                        return err_recode(e, ERR_UNAVAILABLE, "a target with a slice does not respond");
                if (e == NULL || j.bad == NULL)
                        return e;
                unreachable |= e->code == ERR_UNAVAILABLE || e->code == ERR_TIMEOUT;
                bad[j.bad - o->rows] = true;
                log_err(LOG_WARN, LOG_FOLDER, e, "a slice of " STR_FMT " cannot be read on %s", STR_ARG(o->record.name),
                        j.bad->at != NULL ? j.bad->at->target : "this target");
        }
}

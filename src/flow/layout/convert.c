/* flow/layout/convert.c: see convert.h. The name's write lock is held only for the switch, so a
 * client's write never waits for the data of a conversion to slices. */
#include "flow/layout/convert.h"

#include "base/log.h"
#include "flow/layout/later.h"
#include "flow/layout/read.h"
#include "flow/layout/repair.h"
#include "flow/layout/write.h"
#include "flow/own/claim.h"
#include "flow/own/gate.h"
#include "flow/replica/admit.h"
#include "flow/replica/sync.h"
#include "os/clock.h"

/* A switch sends all rows of the name, so a name with many versions converts more of them for each switch. */
#define ROWS_MIN 32u
#define SWITCHES_MAX 64u
#define LOCK_WAIT_NS (10 * NS_PER_SEC)
#define OTHER_WAIT_NS (3600 * NS_PER_SEC) /* for another thread's conversion of the same name */

struct converting {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct str name;
        struct revision before;
        unsigned n; /* rows; the first is the head, which need not be converted itself */
        struct name_row *rows;
        struct layout_write *writes;
        uint64_t *old_layouts;
        unsigned converted, most;
        bool switched; /* the new records may have been written */
};

/* ---- data ---- */

static struct err *open_source(struct converting *c, const struct name_row *row, struct flow_source *ret)
{
        struct content *content;
        if (row->meta.layout != 0)
                return flow__slices_source(c->node, c->bucket->bid, &(struct layout_ref){ c->name, row->meta.layout }, row->meta.size, ret);
        TRY(flow__open_stamp(c->node->store, &(struct obj_key){ c->bucket->bid, row->key }, row->meta.stamp, &content));
        *ret = flow__content_source(content);
        return NULL;
}

/* The other holders copy it from here after the switch. The name stays unconfirmed until they have, so they
 * must have room. */
static struct err *stage_copy(struct converting *c, const struct flow_source *source, struct name_row *row)
{
        struct put *put;
        TRY(flow__admit_repair(c->node, c->snap, c->bucket, row->key, source->size));
        TRY(flow__source_to_put(c->node, &(struct obj_key){ c->bucket->bid, row->key }, source, SPACE_FOR_REPAIR, &put));
        return store_put_stage(put, &row->meta, true, &row->data);
}

static struct err *convert_row(struct converting *c, unsigned i)
{
        struct name_row *row = &c->rows[i];
        struct flow_source source = { .size = 0 };
        const struct layout_ref old = { c->name, row->meta.layout };
        bool complete;
        uint64_t shape = flow__shape_for_version(c->snap, c->bucket, &row->meta, store_small_max(c->node->store));
        struct err *e = open_source(c, row, &source);
        if (e == NULL)
                e = shape != 0 ? flow__layout_write(c->node, c->snap, c->bucket, c->name, shape, &source, SPACE_FOR_REPAIR, &c->writes[i])
                               : stage_copy(c, &source, row);
        flow_reader_close(source.reader);
        if (err_code(e) == ERR_UNAVAILABLE && old.layout != 0) { /* these tell whether it is lost for good */
                struct err *lost = flow__layout_repair(c->node, c->snap, c->bucket, &old, NULL, &complete);
                e = lost != NULL ? err_first(lost, e) : flow__layout_diagnose(c->node, c->snap, c->bucket, &old, e);
        }
        TRY(e);
        c->old_layouts[i] = row->meta.layout;
        row->meta.layout = c->writes[i].ref.layout;
        c->converted++;
        return NULL;
}

/* A version that is lost for good must not keep the rebalance from ending. Takes e, the last row's result. */
static struct err *skip_if_lost(struct converting *c, struct err *e)
{
        if (err_code(e) != ERR_CORRUPT)
                return e;
        log_err(LOG_ERROR, "flow", e, "a version of %s/" STR_FMT " cannot be converted", c->bucket->bck.name, STR_ARG(c->name));
        flow__layout_abandon(c->node, &c->writes[c->n - 1]);
        c->n -= c->n > 1;
        return NULL;
}

/* ---- records ---- */

static struct err *switch_locked(struct converting *c)
{
        struct node *n = c->node;
        struct obj_meta *head = &c->rows[0].meta;
        struct gate_pass pass;
        struct revision confirmed;
        store_clock_observe(n->store, head->stamp.hlc);
        for (unsigned i = c->n; i-- > 0;) {
                c->rows[i].meta.stamp = store_clock_next(n->store);
                c->rows[i].meta.revision_epoch = c->snap->placement.epoch;
                c->rows[i].meta.backup = false;
        }
        head->epoch = c->snap->placement.epoch;
        head->unconfirmed = true;
        TRY(flow__enter_epoch(n, c->snap->placement.epoch, &pass));
        struct err *e = store_name_replace(n->store, c->bucket->bid, c->before, c->rows, c->n);
        c->switched = err_code(e) != ERR_PRECONDITION;
        TRY(flow__end(n, pass, c->switched ? e : err_recode(e, ERR_CONFLICT, "the object changed during its conversion")));
        TRY(flow__replica_sync_locked(n, c->snap, c->bucket, c->name, &(struct sync_request){ .also = NULL }, &confirmed));
        for (unsigned i = 0; i < c->n && stamp_cmp(confirmed.stamp, head->stamp) == 0; i++)
                if (c->old_layouts[i] != 0)
                        flow__release_later(n, c->bucket->bid, &(struct layout_ref){ c->name, c->old_layouts[i] });
        return NULL;
}

static struct err *convert_some(struct converting *c, struct arena *a)
{
        struct name_state state;
        struct flow_claim claim;
        TRY(flow__local_rows(c->node, c->bucket->bid, c->name, bucket_versions(&c->bucket->props) == VERSIONS_OFF, a, &state));
        c->before = obj_revision(&state.rows[0].meta);
        c->most = MAX(ROWS_MIN, (unsigned)(state.n / SWITCHES_MAX));
        c->rows = arena_zalloc(a, (c->most + 1) * sizeof(*c->rows));
        c->writes = arena_zalloc(a, (c->most + 1) * sizeof(*c->writes));
        c->old_layouts = arena_zalloc(a, (c->most + 1) * sizeof(*c->old_layouts));
        if (c->rows == NULL || c->writes == NULL || c->old_layouts == NULL)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < state.n && c->converted < c->most; i++) {
                bool misshapen = flow__is_misshapen(c->snap, c->bucket, &state.rows[i].meta, store_small_max(c->node->store));
                if (i == 0 || misshapen)
                        c->rows[c->n++] = (struct name_row){ .key = state.rows[i].name, .meta = state.rows[i].meta };
                if (misshapen && state.rows[0].meta.unconfirmed)
                        return err_new(ERR_CONFLICT, "the object is being written");
                if (misshapen)
                        TRY(skip_if_lost(c, convert_row(c, c->n - 1)));
        }
        if (c->converted == 0)
                return NULL;
        TRY(flow__claim(c->node, c->bucket->bid, c->name, clock_mono_ns() + LOCK_WAIT_NS, &claim));
        struct err *e = switch_locked(c);
        flow__unclaim(c->node, &claim);
        return e;
}

/* *ret_more: further versions may be left. */
static struct err *convert_round(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                 bool *ret_more)
{
        AUTO_ARENA struct arena a;
        struct converting c = { .node = n, .snap = s, .bucket = b, .name = name };
        arena_init(&a, 4096, NAME_ARENA_MAX);
        struct err *e = convert_some(&c, &a);
        for (unsigned i = 0; i < c.n; i++) {
                store_staged_free(c.rows[i].data);
                (c.switched ? flow__layout_keep : flow__layout_abandon)(n, &c.writes[i]);
        }
        *ret_more = c.converted == c.most;
        return e;
}

struct err *flow__layout_convert(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name)
{
        struct flow_claim claim;
        struct err *e = NULL;
        TRY(flow__claim(n, b->bid | BID_LAYOUTS, name, clock_mono_ns() + OTHER_WAIT_NS, &claim));
        for (bool more = true; more && e == NULL;)
                e = convert_round(n, s, b, name, &more);
        flow__unclaim(n, &claim);
        return e;
}

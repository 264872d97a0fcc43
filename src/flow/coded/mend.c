/* flow/coded/mend.c: what proves bad on a disk is made anew from what other targets have: an object at its owner from its slices, a slice
 * from the object. The store asks for it (store_set_mend) when somebody reads an object, who waits and gets the right bytes, and when a
 * scrub meets either. Nothing else changes: stamp and number stay, so that it does not matter what is written meanwhile.
 *
 * Readers of a slice are other targets, which take another slice instead; that target is the owner by then, and has the bad one made
 * anew itself (read.c). So no call of this kind waits for another one but for plain reads. */
#include <stdatomic.h>

#include "flow/coded/coded.h"
#include "flow/coded/convert.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/damage.h"
#include "flow/own/gate.h"
#include "flow/replica/local.h"
#include "os/clock.h"
#include "store/names.h"

#define MEND_WAIT_NS (60 * NS_PER_SEC)
#define STEP ((size_t)256 * 1024)

/* ---- an object ---- */

/* The stamp that a whole generation of slices must carry; left as it is: the record can not be read either; as if the owner were lost. */
static struct err *wanted_stamp(struct node *n, const struct obj_key *key, struct arena *a, struct stamp *ret)
{
        struct obj_meta m;
        struct err *e = store_record_head(n->store, key, a, &m);
        if (e == NULL && (m.tombstone || m.moved))
                return err_static(ERR_NOT_FOUND);
        if (e == NULL)
                *ret = m.stamp;
        if (!flow__is_damage(e))
                return e;
        err_free(e);
        return NULL;
}

/* Leaves the rows of one generation. */
static void keep_generation(struct coded_answer *all, struct coded_row *rows, struct stamp stamp)
{
        unsigned n = 0;
        for (unsigned i = 0; i < all->n; i++)
                if (stamp_cmp(all->rows[i].slice.stamp, stamp) == 0)
                        rows[n++] = all->rows[i];
        all->rows = rows;
        all->n = n;
        all->silent = 0; /* they need not be the newest */
        all->doubt = NULL;
}

struct err *flow__coded_find_stamp(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                   struct stamp stamp, struct arena *a, struct coded_object *ret)
{
        struct coded_answer all;
        TRY(flow__coded_ask(n, s, b, &name, 1, a, &all));
        struct coded_row *rows = arena_alloc(a, (all.n + 1) * sizeof(*rows));
        if (rows == NULL)
                return err_static(ERR_NO_MEMORY);
        if (stamp.hlc != 0)
                keep_generation(&all, rows, stamp);
        else
                all.silent++;
        TRY(flow__coded_find(s, b, name, &all, ret));
        return ret->record.absent || ret->record.meta.tombstone ? err_new(ERR_CORRUPT, "too few slices are left") : NULL;
}

static struct err *mend_object(struct node *n, const struct obj_key *key)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, key->bid);
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct coded_object o;
        struct parcel_result result;
        struct stamp stamp = { 0, 0 };
        if (b == NULL || !bucket_is_coded(b))
                return err_static(ERR_UNSUPPORTED);
        arena_init(&a, 4096, 0);
        TRY(wanted_stamp(n, key, &a, &stamp));
        TRY(flow__coded_find_stamp(n, s, b, key->name, stamp, &a, &o));
        o.record.again = true;
        return flow__coded_install(n, &o, s->placement.epoch, 0, &result);
}

/* One at a time for each object; the others find it whole. */
static struct err *mend_object_once(struct node *n, const struct obj_key *key)
{
        struct flow_claim claim;
        TRY(flow__claim(n, key->bid | BID_MENDS, key->name, clock_mono_ns() + MEND_WAIT_NS, &claim));
        struct err *e = store_check(n->store, key);
        if (flow__is_damage(e)) {
                err_free(e);
                e = mend_object(n, key);
        }
        flow__unclaim(n, &claim);
        return e;
}

/* ---- a slice ---- */

struct err *flow__coded_mend_slice(struct node *n, uint64_t bid, struct str name, uint64_t write, const char *target)
{
        AUTO_OWN struct flow_ownership o = { NULL, 0, false };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        struct coded_bad bad = { target, write };
        if (b == NULL || !bucket_is_coded(b))
                return err_static(ERR_BUCKET_NOT_FOUND);
        TRY(flow_own(n, b, name, false, clock_mono_ns() + FLOW_WAIT_NS, &o, NULL));
        return flow__coded_remake(n, o.snap, b, name, &bad);
}

/* The key's owner sees to it. */
static struct err *ask_owner(struct node *n, const struct obj_key *key)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a = { .chunks = NULL };
        AUTO_BUF struct buf target = BUF_INIT;
        const struct cluster_member *m;
        struct str name;
        uint64_t write, bid = key->bid & ~BID_SLICES;
        const struct bucket *b = snapshot_bucket_by_id(s, bid);
        if (b == NULL || s->target == NULL || !store_slice_of(key, &name, &write))
                return err_static(ERR_UNSUPPORTED);
        TRY(flow__owner_of(s, b, name, &m));
        if (strcmp(m->target, s->target->id) == 0)
                return flow__coded_mend_slice(n, bid, name, write, s->target->id);
        arena_init(&a, 1024, 0);
        struct str coded = str_percent_encode(&a, name, false);
        buf_printf(&target, "/data/slices/mend?bid=%lu&name=" STR_FMT "&write=%lu&target=%s", (unsigned long)bid, STR_ARG(coded),
                   (unsigned long)write, s->target->id);
        TRY(buf_err(&target));
        struct rpc_peer peer = cluster_peer_of(m);
        return rpc_call(cluster_rpc(n->cluster), &peer, "POST", buf_cstr(&target), STR_NONE, clock_mono_ns() + MEND_WAIT_NS, 64, NULL);
}

struct err *flow__coded_mend(void *node, const struct obj_key *key)
{
        struct node *n = node;
        if (n->work == NULL)
                return err_static(ERR_UNSUPPORTED);
        return key->bid & BID_SLICES ? ask_owner(n, key) : mend_object_once(n, key);
}

/* ---- during a conversion (convert.h) ---- */

struct restoring {
        struct node *node;
        const struct parcel *record;
        struct name_row row;
};

static struct err *copy_bytes(const struct parcel *record, struct put *put, struct cksum_ctx *sum, source_fn *read, void *source)
{
        AUTO_FREE char *step = malloc(STEP);
        if (step == NULL || sum == NULL)
                return err_static(ERR_NO_MEMORY);
        for (;;) {
                size_t got;
                TRY(read(source, step, STEP, &got));
                if (got == 0)
                        return parcel_check_sum(record, sum);
                cksum_update(sum, step, got);
                TRY(store_put_write(put, step, got));
        }
}

static struct err *stage(void *arg, source_fn *read, void *source)
{
        struct restoring *r = arg;
        struct put *put;
        TRY(store_put_begin(r->node->store, &(struct obj_key){ r->record->bid, r->row.key }, (int64_t)r->row.meta.size, &put));
        struct cksum_ctx *sum = cksum_new(r->record->meta.cksum_type);
        struct err *e = copy_bytes(r->record, put, sum, read, source);
        cksum_free(sum);
        if (e == NULL)
                return store_put_stage(put, &r->row.meta, false, &r->row.data);
        store_put_abort(put);
        return e;
}

/* Writes the head `m` with the data of `o`. */
static struct err *replace(struct node *n, const struct snapshot *s, const struct coded_object *o, struct str name,
                           const struct obj_meta *m, struct revision expect)
{
        struct restoring r = { .node = n, .record = &o->record, .row = { .key = name, .meta = *m } };
        struct gate_pass pass;
        if (flow__row_has_data(m))
                TRY(flow__coded_read(n, o, stage, &r));
        struct err *e = flow__enter_epoch(n, s->placement.epoch, &pass);
        if (e == NULL)
                e = flow__end(n, pass, store_name_replace(n->store, o->record.bid, expect, &r.row, 1));
        store_staged_free(r.row.data);
        return err_code(e) == ERR_PRECONDITION ? err_recode(e, ERR_CONFLICT, "the object changed while it was rebuilt") : e;
}

struct err *flow__coded_restore(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                const char *unheard, struct revision here, struct stamp newest, bool *ret_restored)
{
        AUTO_ARENA struct arena a;
        struct coded_answer all;
        struct coded_object o;
        arena_init(&a, 4096, 0);
        TRY(flow__coded_ask(n, s, b, &name, 1, &a, &all));
        all.silent += flow__is_doubtful(n); /* the lost disk may have had a slice, or the object */
        struct coded_doubt doubt = *all.doubt;
        const struct cluster_member *owner = unheard != NULL ? snapshot_member(s, str_of(unheard)) : NULL;
        if (owner != NULL && owner->up && !flow__coded_doubts(&doubt, owner)) { /* it responded only about slices */
                all.silent++;
                doubt.may_return = true;
                all.doubt = &doubt;
        }
        TRY(flow__coded_find(s, b, name, &all, &o));
        *ret_restored = !o.record.absent && stamp_cmp(o.record.meta.stamp, newest) > 0;
        if (!*ret_restored)
                return NULL;
        struct obj_meta head = o.record.meta;
        head.epoch = head.revision_epoch = s->placement.epoch;
        head.unconfirmed = true;
        head.backup = false;
        return replace(n, s, &o, name, &head, here);
}

struct err *flow__coded_restore_data(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                                     const struct obj_meta *head)
{
        AUTO_ARENA struct arena a;
        struct coded_object o;
        arena_init(&a, 4096, 0);
        if (!flow__row_has_data(head))
                return err_new(ERR_CONFLICT, "the object has changed");
        TRY(flow__coded_find_stamp(n, s, b, name, head->stamp, &a, &o));
        return replace(n, s, &o, name, head, obj_revision(head));
}

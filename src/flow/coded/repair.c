/* flow/coded/repair.c: the slices of one object, as they should be.
 *
 * Its owner compares what all targets have with where slices belong now. A slice that is where one belongs stays, whatever its
 * number; the numbers that nobody has are made from the object here and sent to those who have none. Only then the others go, so
 * that at no moment there are fewer than before; and none goes while targets are missing, so that some slices have no place.
 *
 * Two who let slices go could each keep what the other removes. So only a tidy repair does: under the key's claim, by what the targets
 * have at that moment, and waiting until it has happened. Others add what is missing, which never does harm.
 *
 * A target that comes back may have the same slice as the one that took its part. If both are to keep one, one of them gets another in its
 * place: by a tidy repair too, and at the gate of the epoch.
 *
 * An object that its owner does not have, though enough slices of it are there and no mark of a delete: a disk of the owner's was
 * lost, or a write was prepared whole and never answered. It is brought back.
 *
 * After the loss of a target most of what is to be done is small and alike: many keys are asked about in one call to each target, and the same for their
 * slices and for what is to go, so that calls and syncs are shared. What one key's own fault is, or is under change, is left to a repair of that key
 * alone. */
#include "ec/slice.h"
#include "flow/coded/coded.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/source.h"
#include "os/clock.h"

#define STEP ((size_t)CODED_TOGETHER) /* bytes per read: a small object is read whole, or not at all */
#define LOT_BYTES ((size_t)2 << 20)   /* slices that are gathered before they are sent */

struct repair {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct str name;
        struct arena *arena;
        struct coded_answer all;  /* what targets have */
        struct coded_lot *slices; /* null: this key is repaired alone; else what is sent, */
        struct coded_lot *marks;  /* of deletes, which come next, */
        struct coded_lot *trims;  /* and what is to go last */
        struct obj_meta now;      /* what lies here; a tombstone without a stamp: nothing */
        struct coded_place place;
        uint64_t missing, write;
        uint64_t bytes;           /* sent */
        bool short_of;            /* some slices have no place */
        bool again;               /* one that proved bad is made anew */
        bool swap;                /* who is to get one has another of this write, which somebody else has too */
        bool tidy;                /* the key is claimed, and what is superfluous goes: */
        struct stamp newest;      /* what is older than this, or more than is wanted of it; zero: nothing goes */
};

static struct err *look(struct repair *r)
{
        struct obj_key key = { r->bucket->bid, r->name };
        struct err *e = store_record_head(r->node->store, &key, r->arena, &r->now);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        r->now = (struct obj_meta){ .tombstone = true };
        return NULL;
}

/* Whether this row is one of the slices that the object should have; *ret_index its number. */
static bool fits(const struct repair *r, const struct coded_row *row, unsigned *ret_index)
{
        struct ec_slice s;
        if (row->slice.deleted || stamp_cmp(row->slice.stamp, r->now.stamp) != 0)
                return false;
        struct err *e = ec_slice_decode(row->slice.about, &s);
        bool good = e == NULL && s.data == r->place.data && s.total == r->place.total;
        err_free(e);
        *ret_index = good ? s.index : 0;
        return good && (r->write == 0 || r->write == row->slice.write);
}

static unsigned first_free(const struct coded_place *p)
{
        unsigned i = 0;
        while (p->at[i] != NULL)
                i++;
        return i;
}

/* Gives each holder the slice that it has, if nobody else was given that (copies are all the same), and the others what is left. */
static void assign(struct repair *r)
{
        struct coded_place wanted = r->place;
        uint64_t served = 0;
        memset(r->place.at, 0, sizeof(r->place.at));
        for (unsigned i = 0; i < r->all.n; i++) {
                unsigned index;
                if (!fits(r, &r->all.rows[i], &index) || (r->place.at[index] != NULL && r->place.data > 1))
                        continue;
                for (unsigned h = 0; h < wanted.total; h++)
                        if (wanted.at[h] != NULL && wanted.at[h] == r->all.rows[i].at && !(served >> h & 1)) {
                                index = r->place.at[index] != NULL ? first_free(&r->place) : index;
                                r->place.at[index] = wanted.at[h];
                                r->write = r->all.rows[i].slice.write;
                                served |= UINT64_C(1) << h;
                                break;
                        }
        }
        r->missing = 0;
        r->swap = false;
        for (unsigned h = 0; h < wanted.total; h++) {
                r->short_of = r->short_of || wanted.at[h] == NULL;
                if (served >> h & 1 || wanted.at[h] == NULL)
                        continue;
                unsigned index = first_free(&r->place);
                r->place.at[index] = wanted.at[h];
                r->missing |= UINT64_C(1) << index;
                for (unsigned i = 0, other; i < r->all.n; i++)
                        r->swap = r->swap || (r->all.rows[i].at == wanted.at[h] && fits(r, &r->all.rows[i], &other));
        }
}

/* The bytes from `at` on. */
static struct err *send_bytes(struct coded_write *w, const struct flow_source *source, uint64_t at, char *p)
{
        while (at < source->size) {
                size_t n = (size_t)MIN((uint64_t)STEP, source->size - at);
                TRY(flow__source_read(source, at, p, n));
                TRY(flow__coded_write_add(w, p, n));
                at += n;
        }
        return NULL;
}

static struct err *send_slices(struct repair *r, const struct parcel *record, const struct flow_source *source)
{
        struct coded_write *w;
        size_t first = (size_t)MIN(source->size, (uint64_t)STEP);
        AUTO_FREE char *p = malloc(first + 1);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        if (stamp_cmp(record->meta.stamp, r->now.stamp) != 0)
                return err_static(ERR_CONFLICT);
        TRY(flow__source_read(source, 0, p, first)); /* before anything is gathered with slices of others */
        TRY(flow__coded_write_begin(r->node, r->bucket, r->name, &r->place, r->missing, source->size, r->write, r->slices, &w));
        r->write = flow__coded_write_id(w);
        struct err *e = flow__coded_write_add(w, p, first);
        if (e == NULL)
                e = send_bytes(w, source, first, p);
        if (e == NULL)
                e = flow__coded_write_prepare(w, record);
        flow__coded_write_end(w);
        return e;
}

static struct err *send_missing(struct repair *r)
{
        struct obj_key key = { r->bucket->bid, r->name };
        struct content *c;
        TRY(store_open_object(r->node->store, &key, &c));
        struct parcel record = { .bid = key.bid, .name = key.name, .no_content = true, .meta = *content_meta(c) };
        struct flow_source source = flow__content_source(c);
        struct err *e = send_slices(r, &record, &source);
        r->bytes += source.size / r->place.data * (unsigned)__builtin_popcountll(r->missing);
        content_unref(c);
        return e;
}

/* All who have a row that should not be there. */
static struct err *let_go(struct repair *r)
{
        for (unsigned i = 0; i < r->all.n && r->tidy && r->newest.hlc != 0; i++) {
                const struct coded_row *row = &r->all.rows[i];
                bool holder = false;
                for (unsigned k = 0; k < r->place.total; k++)
                        holder = holder || (row->at != NULL && r->place.at[k] == row->at);
                bool same = stamp_cmp(row->slice.stamp, r->newest) == 0;
                if (row->at == NULL || (same && (r->short_of || (holder && row->slice.write == r->write))))
                        continue;
                struct coded_trim t = { .bid = r->bucket->coding.id, .name = r->name, .stamp = r->newest,
                                        .write = holder ? r->write : 0, .forget = !r->snap->tombstones, .epoch = r->snap->placement.epoch };
                TRY(flow__coded_trim_gather(r->trims, row->at, &t));
        }
        return NULL;
}

unsigned flow__coded_ills(const struct snapshot *s, const struct bucket *b, struct str name, const struct obj_meta *here,
                          const struct coded_row *rows, unsigned nrows)
{
        struct repair r = { .snap = s, .bucket = b, .name = name, .all = { .rows = rows, .n = nrows } };
        if (here == NULL || here->tombstone || here->moved)
                return nrows > 0 ? 2 : 0;
        r.now = *here;
        flow__coded_place_some(s, b, snapshot_digest(b, name), here->size, &r.place);
        assign(&r);
        int missing = __builtin_popcountll(r.missing);
        return missing > 1 ? 2 : missing > 0 || (!r.short_of && nrows > r.place.total) ? 1 : 0;
}

/* Nothing here: what slices say. */
static struct err *bring_back(struct repair *r)
{
        struct coded_object o;
        struct parcel_result result;
        r->all.silent += store_losses(r->node->store) != 0; /* this node may have had it */
        TRY(flow__coded_find(r->snap, r->bucket, r->name, &r->all, &o));
        if (!o.record.absent && !o.record.meta.tombstone) {
                TRY(flow__coded_install(r->node, &o, r->snap->placement.epoch, r->snap->placement.epoch, &result));
                return look(r);
        }
        for (unsigned i = 0; i < r->all.n; i++)
                if (stamp_cmp(r->all.rows[i].slice.stamp, r->newest) > 0)
                        r->newest = r->all.rows[i].slice.stamp;
        return NULL;
}

/* A delete: everybody who has something older hears of it, before anything is forgotten. */
static struct err *spread_mark(struct repair *r)
{
        struct coded_trim t = { .bid = r->bucket->coding.id, .name = r->name, .stamp = r->now.stamp, .mark = true };
        r->newest = r->now.stamp;
        for (unsigned i = 0; i < r->all.n; i++)
                if (r->all.rows[i].at != NULL &&
                    stamp_cmp(r->all.rows[i].slice.stamp, r->now.stamp) < 0)
                        TRY(flow__coded_trim_gather(r->marks, r->all.rows[i].at, &t));
        return NULL;
}

/* Has all slices made that should be there, and decides what may go when they are. */
static struct err *mend(struct repair *r)
{
        TRY(look(r));
        if (r->now.tombstone && r->now.stamp.hlc == 0 && r->all.n > 0)
                TRY(bring_back(r));
        if (r->now.moved || (r->now.tombstone && r->now.stamp.hlc == 0))
                return NULL;
        if (r->now.tombstone)
                return spread_mark(r);
        flow__coded_place_some(r->snap, r->bucket, snapshot_digest(r->bucket, r->name), r->now.size, &r->place);
        assign(r);
        r->newest = r->now.stamp;
        if (r->swap && r->slices != NULL)
                return err_new(ERR_BUSY, "a slice takes the place of another one: alone");
        r->place.again = r->again || (r->swap && r->tidy) ? r->snap->placement.epoch : 0;
        return r->missing != 0 ? send_missing(r) : NULL;
}

/* As if that slice were of no generation: it does not count, and goes if it has no place. */
static struct err *leave_out(struct repair *r, const struct coded_bad *bad)
{
        struct coded_row *rows = arena_alloc(r->arena, (r->all.n + 1) * sizeof(*rows));
        if (rows == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < r->all.n; i++) {
                rows[i] = r->all.rows[i];
                if (rows[i].at != NULL && strcmp(rows[i].at->target, bad->target) == 0 && rows[i].slice.write == bad->write)
                        rows[i].slice.stamp = (struct stamp){ 0, 0 };
        }
        r->all.rows = rows;
        return NULL;
}

/* During a conversion the old slices must stay as they are. */
static struct err *check_coded(const struct snapshot *s, const struct bucket *b)
{
        return flow__bucket_now(s, b)->props.redundancy > 1 ? err_new(ERR_CONFLICT, "the bucket's redundancy has changed") : NULL;
}

static struct err *repair_alone(struct repair *r, const struct coded_bad *bad)
{
        TRY(check_coded(r->snap, r->bucket));
        TRY(flow__coded_ask(r->node, r->snap, r->bucket, &r->name, 1, r->arena, &r->all));
        if (bad != NULL)
                TRY(leave_out(r, bad));
        TRY(mend(r));
        TRY(flow__coded_trims_send(r->marks, r->node));
        TRY(let_go(r));
        return flow__coded_trims_send(r->trims, r->node);
}

static struct err *repair(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name, bool tidy,
                          const struct coded_bad *bad, struct coded_repaired *ret)
{
        struct coded_lot marks = { .n = 0 }, trims = { .n = 0 };
        AUTO_ARENA struct arena a;
        struct repair r = { .node = n, .snap = s, .bucket = b, .name = name, .arena = &a, .marks = &marks, .trims = &trims, .tidy = tidy,
                            .again = bad != NULL };
        struct flow_claim claim;
        arena_init(&a, 4096, 0);
        if (tidy)
                TRY(flow__claim(n, b->bid, name, clock_mono_ns() + FLOW_WAIT_NS, &claim));
        struct err *e = repair_alone(&r, bad);
        flow__coded_lot_fini(&marks);
        flow__coded_lot_fini(&trims);
        if (tidy)
                flow__unclaim(n, &claim);
        *ret = (struct coded_repaired){ r.bytes, r.short_of };
        return e;
}

struct err *flow__coded_repair(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name, bool tidy,
                               struct coded_repaired *ret)
{
        return repair(n, s, b, name, tidy, NULL, ret);
}

struct err *flow__coded_remake(struct node *n, const struct snapshot *s, const struct bucket *b, struct str name,
                               const struct coded_bad *bad)
{
        struct coded_repaired repaired;
        return repair(n, s, b, name, true, bad, &repaired);
}

/* ---- many keys together ---- */

struct together {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct arena arena;
        struct coded_lot slices, marks, trims;
        char target[CODED_TARGET_MAX];
        unsigned n;
        struct str *names; /* those that nobody else changes; below, one for each: */
        unsigned *number;  /* among those that were asked for */
        struct flow_claim *claims;
        struct coded_answer *all;
        struct repair *repairs;
};

/* Claims what is free. */
static struct err *begin(struct together *t, const struct str *names, unsigned count)
{
        t->names = arena_alloc(&t->arena, count * sizeof(*t->names));
        t->number = arena_alloc(&t->arena, count * sizeof(*t->number));
        t->claims = arena_alloc(&t->arena, count * sizeof(*t->claims));
        t->all = arena_alloc(&t->arena, count * sizeof(*t->all));
        t->repairs = arena_alloc(&t->arena, count * sizeof(*t->repairs));
        if (!t->names || !t->number || !t->claims || !t->all || !t->repairs)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < count; i++)
                if (flow__try_claim(t->node, t->bucket->bid, names[i], &t->claims[t->n])) {
                        t->number[t->n] = i;
                        t->names[t->n++] = names[i];
                }
        return NULL;
}

/* CONFLICT: another epoch has begun. */
static struct err *mend_one(struct together *t, unsigned i)
{
        AUTO_OWN struct flow_ownership o = { NULL, 0, false };
        struct repair *r = &t->repairs[i];
        *r = (struct repair){ .node = t->node,
                              .snap = t->snap,
                              .bucket = t->bucket,
                              .name = t->names[i],
                              .arena = &t->arena,
                              .all = t->all[i],
                              .slices = &t->slices,
                              .marks = &t->marks,
                              .trims = &t->trims,
                              .tidy = true };
        struct flow_takeover takeover = { .key = r->name, .use = FLOW_CHANGES, .deadline = clock_mono_ns() + FLOW_WAIT_NS, .hint = &r->all };
        TRY(flow__own(t->node, t->bucket, &takeover, &o));
        if (o.snap->placement.epoch != t->snap->placement.epoch)
                return err_new(ERR_CONFLICT, "the set of targets has changed");
        return mend(r);
}

static struct err *send_gathered(struct together *t, size_t above)
{
        return flow__coded_lot_bytes(&t->slices) <= above
                       ? NULL
                       : flow__coded_lot_send(&t->slices, t->node, "PUT", flow__coded_slices_target(t->bucket, 0, t->target));
}

static struct err *mend_all(struct together *t, bool *left)
{
        TRY(check_coded(t->snap, t->bucket));
        TRY(flow__coded_ask(t->node, t->snap, t->bucket, t->names, t->n, &t->arena, t->all));
        for (unsigned i = 0; i < t->n; i++) {
                struct err *e = mend_one(t, i);
                left[t->number[i]] = e != NULL;
                if (err_code(e) == ERR_CONFLICT)
                        return e;
                err_free(e); /* it will be met again, and said, when the key is repaired alone */
                TRY(send_gathered(t, LOT_BYTES));
        }
        TRY(send_gathered(t, 0));
        TRY(flow__coded_trims_send(&t->marks, t->node));
        for (unsigned i = 0; i < t->n; i++)
                if (!left[t->number[i]])
                        TRY(let_go(&t->repairs[i]));
        return flow__coded_trims_send(&t->trims, t->node);
}

struct err *flow__coded_repair_all(struct node *n, const struct bucket *b, const struct str *names, unsigned count,
                                   struct coded_repaired *ret, bool *ret_left)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct together t = { .node = n, .snap = s, .bucket = b };
        arena_init(&t.arena, 65536, 0);
        for (unsigned i = 0; i < count; i++)
                ret_left[i] = true;
        struct err *e = begin(&t, names, count);
        if (e == NULL && t.n > 0)
                e = mend_all(&t, ret_left);
        *ret = (struct coded_repaired){ 0, false };
        for (unsigned i = 0; i < t.n; i++) {
                if (e != NULL)
                        ret_left[t.number[i]] = true;
                else if (!ret_left[t.number[i]])
                        ret->bytes += t.repairs[i].bytes;
                flow__unclaim(n, &t.claims[i]);
        }
        flow__coded_lot_fini(&t.slices);
        flow__coded_lot_fini(&t.marks);
        flow__coded_lot_fini(&t.trims);
        arena_fini(&t.arena);
        return e;
}

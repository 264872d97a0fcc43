/* flow/migrate/convert.c: see convert.h and replica/predecessor.h. */
#include "flow/migrate/convert.h"

#include "ec/slice.h"
#include "flow/migrate/slices.h"
#include "flow/own/begin.h"
#include "flow/own/install.h"
#include "flow/repair/walk.h"
#include "flow/replica/local.h"

struct restoring {
        struct node *node;
        const struct parcel *record;
        enum space_purpose purpose;
        struct name_row row;
};

static struct err *stage(void *arg, source_fn *read, void *source)
{
        struct restoring *r = arg;
        struct parcel copy = *r->record;
        struct put *put;
        copy.name = r->row.key;
        TRY(flow__receive_copy(r->node, &copy, r->purpose, read, source, &put));
        return store_put_stage(put, &r->row.meta, false, &r->row.data);
}

/* Writes the head `m` with the data of `o`. */
static struct err *replace(struct node *n, const struct snapshot *s, const struct coded_object *o,
                           struct str name, const struct obj_meta *m, struct revision expect,
                           enum space_purpose purpose)
{
        struct restoring r = { .node = n,
                               .record = &o->record,
                               .purpose = purpose,
                               .row = { .key = name, .meta = *m } };
        struct gate_pass pass;
        if (flow__row_has_data(m))
                TRY(flow__coded_read(n, o, stage, &r));
        struct err *e = flow__enter_epoch(n, s->placement.epoch, &pass);
        if (e == NULL)
                e = flow__end(n, pass,
                              store_name_replace(n->store, o->record.bid, expect, &r.row, 1));
        store_staged_free(r.row.data);
        return err_code(e) == ERR_PRECONDITION
                       ? err_recode(e, ERR_CONFLICT, "the object changed while it was rebuilt")
                       : e;
}

static bool is_doubted(const struct coded_doubt *d, const struct cluster_member *m)
{
        for (unsigned i = 0; i < d->n; i++)
                if (d->of[i] == m)
                        return true;
        return d->n == ARRAY_LEN(d->of);
}

static struct err *restore(struct node *n, const struct snapshot *s, const struct bucket *b,
                           struct str name, const char *unheard, struct revision here,
                           struct stamp newest, enum space_purpose purpose, bool *ret_restored)
{
        AUTO_ARENA struct arena a;
        struct coded_answer all;
        struct coded_object o;
        arena_init(&a, 4096, 0);
        TRY(flow__coded_ask(n, s, b, name, &a, &all));
        all.silent += flow__is_doubtful(n); /* the lost disk may have had a slice, or the object */
        const struct cluster_member *owner =
                unheard != NULL ? snapshot_member(s, str_of(unheard)) : NULL;
        if (owner != NULL && owner->up &&
            !is_doubted(&all.doubt, owner)) { /* it responded only about slices */
                all.silent++;
                all.doubt.may_return = true;
        }
        TRY(flow__coded_find(b, name, &all, &o));
        if (o.record.absent && newest.hlc == 0 && all.doubt.may_return &&
            !flow__old_slices_are_complete(s, b))
                return err_new(
                        ERR_UNAVAILABLE,
                        "a target or disk is unavailable, and may have old slices of the object");
        *ret_restored = !o.record.absent && stamp_cmp(o.record.meta.stamp, newest) > 0;
        if (!*ret_restored)
                return NULL;
        struct obj_meta head = o.record.meta;
        head.epoch = head.revision_epoch = s->placement.epoch;
        head.unconfirmed = true;
        head.backup = false;
        return replace(n, s, &o, name, &head, here, purpose);
}

/* Releases up to 0.1.1 changed tags and ACLs without the slices, which then have an older timestamp. */
static bool has_data_of(const struct store_slice *slice, const struct obj_meta *head)
{
        struct ec_slice about;
        struct parcel record;
        if (slice->deleted || stamp_cmp(slice->stamp, head->stamp) == 0)
                return !slice->deleted;
        AUTO_ERR struct err *e = ec_slice_decode(slice->about, &about);
        if (e == NULL)
                e = parcel_decode(about.record, &record);
        return e == NULL && head->cksum.n > 0 && record.meta.size == head->size &&
               record.meta.cksum_type == head->cksum_type && str_eq(record.meta.cksum, head->cksum);
}

static struct err *restore_data(struct node *n, const struct snapshot *s, const struct bucket *b,
                                struct str name, const struct obj_meta *head)
{
        AUTO_ARENA struct arena a;
        struct coded_answer all;
        struct coded_object o;
        arena_init(&a, 4096, 0);
        if (!flow__row_has_data(head))
                return err_new(ERR_CONFLICT, "the object has changed");
        TRY(flow__coded_ask(n, s, b, name, &a, &all));
        struct coded_answer same = {
                .rows = all.rows
        }; /* missing targets do not matter, because it need not be the newest */
        for (unsigned i = 0; i < all.n; i++)
                if (has_data_of(&all.rows[i].slice, head))
                        same.rows[same.n++] = all.rows[i];
        TRY(flow__coded_find(b, name, &same, &o));
        if (o.record.absent)
                return err_new(ERR_CORRUPT, "too few slices are left");
        return replace(n, s, &o, name, head, obj_revision(head), SPACE_FOR_REPLACEMENT);
}

/* Reads the names from `from` on. Afterwards `from` is the first name of the next batch, or empty. */
static struct err *read_names(struct node *n, const struct bucket *b, struct buf *from,
                              struct arena *a, struct str *names, unsigned *count)
{
        struct slices *it;
        struct store_slice slice;
        struct err *e = NULL;
        TRY(store_slices_open(n->store, b->coding.id, buf_str(from), false, &it));
        buf_clear(from);
        *count = 0;
        while (e == NULL && store_slices_next(it, &slice)) {
                if (*count > 0 && str_eq(slice.name, names[*count - 1]))
                        continue;
                if (*count == SURVEY_NAMES_MAX) {
                        buf_adds(from, slice.name);
                        e = buf_err(from);
                        break;
                }
                names[*count] = str_arena(a, slice.name);
                e = names[(*count)++].p != NULL ? NULL : err_static(ERR_NO_MEMORY);
        }
        return err_first(e, store_slices_close(it));
}

static struct err *walk(struct node *n, const struct snapshot *s, const struct bucket *b,
                        walk_batch_fn *fn, void *arg)
{
        AUTO_BUF struct buf from = BUF_INIT;
        struct str names[SURVEY_NAMES_MAX];
        unsigned count;
        do {
                AUTO_ARENA struct arena a;
                arena_init(&a, (size_t)64 * 1024, NAME_ARENA_MAX);
                TRY(read_names(n, b, &from, &a, names, &count));
                if (count == 0)
                        break;
                TRY(flow__replica_compare(n, s, b, names, count, fn, arg));
        } while (from.n > 0);
        return NULL;
}

const struct flow_predecessor flow__coded_predecessor = { restore, restore_data, walk };

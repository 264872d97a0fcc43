/* flow/replica/walk.c: see walk.h. Each batch has a scan of its own, because an open scan keeps old
 * states of the records alive. */
#include "flow/replica/walk.h"

#include "flow/layout/layout.h"
#include "flow/replica/placeholder.h"

#define SCAN_NAMES_MAX 4096u /* of one batch, including the unchanged ones */

struct walk {
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        uint64_t baseline;
        walk_batch_fn *fn;
        void *arg;
        struct walk_batch *batch;
        /* Of the batch's last name: */
        bool open, changed; /* more rows may follow; a row shows that the holders may differ */
        size_t sliced_from;
};

static struct err *begin_name(struct walk *w, struct str name, const struct obj_meta *head,
                              struct arena *a)
{
        struct walk_batch *batch = w->batch;
        unsigned i = batch->n++;
        batch->backup[i] = batch->counted[i] = batch->misshapen[i] = false;
        batch->names[i] = str_arena(a, name);
        w->open = batch->names[i].p != NULL;
        w->changed =
                head->revision_epoch > w->baseline || head->unconfirmed; /* as a placeholder is */
        w->sliced_from = batch->sliced.n;
        return w->open ? NULL : err_static(ERR_NO_MEMORY);
}

/* Notes a row of the batch's last name. */
static void note_row(struct walk *w, const struct obj_meta *m)
{
        struct walk_batch *batch = w->batch;
        unsigned i = batch->n - 1;
        (m->backup ? batch->backup : batch->counted)[i] = true;
        batch->held += !m->backup && !m->marker;
        batch->misshapen[i] |=
                flow__is_misshapen(w->snap, w->bucket, m, store_small_max(w->node->store));
        w->changed |= m->deferred;
        if (m->layout != 0)
                buf_add(&batch->sliced, &(struct walk_layout){ i, m->layout }, sizeof(struct walk_layout));
}

/* Whether this target holds the name, and counts it for quotas only if it is the owner. */
static bool is_in_place(const struct walk *w, unsigned i)
{
        const struct placement *now = &w->snap->placement;
        struct holders h =
                flow__holders(now, w->bucket, snapshot_digest(w->bucket, w->batch->names[i]));
        for (unsigned k = 0; k < h.n; k++)
                if (flow__is_self(w->snap, now->ids[h.at[k]]))
                        return !(k == 0 ? w->batch->backup : w->batch->counted)[i];
        return false;
}

/* Takes the last name out of the batch again if it needs no comparison. */
static void end_name(struct walk *w)
{
        struct walk_batch *batch = w->batch;
        if (w->open && w->baseline != 0 && !w->changed && !batch->misshapen[batch->n - 1] &&
            is_in_place(w, batch->n - 1)) {
                batch->n--;
                batch->sliced.n = w->sliced_from;
        }
        w->open = false;
}

/* Reads the names from `from` on, and below `to` unless that is empty. Afterwards `from` is the first name of the next
 * batch, or empty. */
static struct err *read_batch(struct walk *w, struct buf *from, struct str to, struct arena *a)
{
        struct walk_batch *batch = w->batch;
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        struct err *e = NULL;
        unsigned names = 0;
        TRY(store_scan_open_versions(w->node->store, w->bucket->bid, STR_NONE, STR_NONE, true,
                                     &scan));
        store_scan_seek(scan, buf_str(from));
        buf_clear(from);
        buf_clear(&batch->sliced);
        batch->held = batch->n = 0;
        while (e == NULL && store_scan_next(scan, false, &key, &m) &&
               (to.n == 0 || str_cmp(key, to) < 0)) {
                if (m.moved && !flow__is_placeholder(&m))
                        continue;
                if (!object_is_older(key)) {
                        end_name(w);
                        if (batch->n == SURVEY_NAMES_MAX || ++names > SCAN_NAMES_MAX) {
                                buf_adds(from, key);
                                e = buf_err(from);
                                break;
                        }
                        e = begin_name(w, key, &m, a);
                }
                if (w->open && !m.tombstone && !m.moved &&
                    str_eq(object_name_of(key), batch->names[batch->n - 1]))
                        note_row(w, &m);
        }
        end_name(w);
        return err_first(err_first(e, buf_err(&batch->sliced)), store_scan_close(scan));
}

static struct err *walk_range(struct walk *w, struct buf *from, struct str to)
{
        const struct bucket *b = w->bucket;
        struct walk_batch *batch = w->batch;
        bool deep = bucket_versions(&b->props) != VERSIONS_OFF;
        do {
                AUTO_ARENA struct arena a;
                arena_init(&a, (size_t)64 * 1024, NAME_ARENA_MAX);
                TRY(read_batch(w, from, to, &a));
                if (batch->n > 0)
                        TRY(flow__survey(w->node, w->snap, b, batch->names, batch->n, NULL, deep,
                                         &a, &batch->survey));
                if (batch->n > 0 || from->n > 0)
                        TRY(w->fn(w->arg, batch));
        } while (from->n > 0);
        return NULL;
}

static struct err *walk(struct walk w, struct buf *position)
{
        AUTO_BUF struct buf start = BUF_INIT;
        AUTO_FREE struct walk_batch *batch = calloc(1, sizeof(*batch));
        buf_adds(&start, buf_str(position));
        if (batch == NULL || start.bad)
                return err_static(ERR_NO_MEMORY);
        w.batch = batch;
        struct err *e = walk_range(&w, position, STR_NONE);
        if (e == NULL && start.n > 0)
                e = walk_range(&w, position, buf_str(&start));
        buf_fini(&batch->sliced);
        return e;
}

struct err *flow__replica_walk(struct node *n, const struct snapshot *s, const struct bucket *b,
                               uint64_t baseline, walk_batch_fn *fn, void *arg)
{
        AUTO_BUF struct buf position = BUF_INIT;
        struct walk w = {
                .node = n, .snap = s, .bucket = b, .baseline = baseline, .fn = fn, .arg = arg
        };
        return walk(w, &position);
}

struct err *flow__replica_walk_from(struct node *n, const struct snapshot *s,
                                    const struct bucket *b, struct buf *position, walk_batch_fn *fn,
                                    void *arg)
{
        return walk((struct walk){ .node = n, .snap = s, .bucket = b, .fn = fn, .arg = arg },
                    position);
}

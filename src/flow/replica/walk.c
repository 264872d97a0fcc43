/* flow/replica/walk.c: see walk.h. Each batch has a scan of its own, because an open scan keeps old
 * states of the records alive. */
#include "flow/replica/walk.h"

#include "flow/layout/layout.h"
#include "flow/replica/placeholder.h"

/* Notes a row of the batch's last name. */
static void note_row(struct node *n, const struct snapshot *s, const struct bucket *b, const struct obj_meta *m,
                     struct walk_batch *batch)
{
        unsigned i = batch->n - 1;
        (m->backup ? batch->backup : batch->counted)[i] = true;
        batch->misshapen[i] |= flow__is_misshapen(s, b, m, store_small_max(n->store));
        if (m->layout != 0)
                buf_add(&batch->sliced, &(struct walk_layout){ i, m->layout }, sizeof(struct walk_layout));
}

/* Reads the names from `from` on. Afterwards `from` is the first name of the next batch, or empty. */
static struct err *read_batch(struct node *n, const struct snapshot *s, const struct bucket *b, struct buf *from,
                              struct arena *a, struct walk_batch *batch)
{
        struct scan *scan;
        struct str key;
        struct obj_meta m;
        struct err *e = NULL;
        TRY(store_scan_open_versions(n->store, b->bid, STR_NONE, STR_NONE, true, &scan));
        store_scan_seek(scan, buf_str(from));
        buf_clear(from);
        buf_clear(&batch->sliced);
        batch->n = 0;
        while (e == NULL && store_scan_next(scan, false, &key, &m)) {
                if (m.moved && !flow__is_placeholder(&m))
                        continue;
                if (!object_is_older(key) && batch->n == SURVEY_NAMES_MAX) {
                        buf_adds(from, key);
                        e = buf_err(from);
                        break;
                }
                if (!object_is_older(key)) {
                        batch->backup[batch->n] = batch->counted[batch->n] = batch->misshapen[batch->n] = false;
                        batch->names[batch->n] = str_arena(a, key);
                        e = batch->names[batch->n++].p != NULL ? NULL : err_static(ERR_NO_MEMORY);
                }
                if (e == NULL && batch->n > 0 && !m.tombstone && !m.moved && str_eq(object_name_of(key), batch->names[batch->n - 1]))
                        note_row(n, s, b, &m, batch);
        }
        return err_first(err_first(e, buf_err(&batch->sliced)), store_scan_close(scan));
}

static struct err *walk(struct node *n, const struct snapshot *s, const struct bucket *b, walk_batch_fn *fn,
                        void *arg, struct walk_batch *batch)
{
        AUTO_BUF struct buf from = BUF_INIT;
        do {
                AUTO_ARENA struct arena a;
                arena_init(&a, (size_t)64 * 1024, NAME_ARENA_MAX);
                TRY(read_batch(n, s, b, &from, &a, batch));
                if (batch->n == 0)
                        break;
                TRY(flow__survey(n, s, b, batch->names, batch->n, NULL, bucket_versions(&b->props) != VERSIONS_OFF, &a, &batch->survey));
                TRY(fn(arg, batch));
        } while (from.n > 0);
        return NULL;
}

struct err *flow__replica_walk(struct node *n, const struct snapshot *s, const struct bucket *b,
                               walk_batch_fn *fn, void *arg)
{
        AUTO_FREE struct walk_batch *batch = malloc(sizeof(*batch));
        if (batch == NULL)
                return err_static(ERR_NO_MEMORY);
        batch->sliced = (struct buf)BUF_INIT;
        struct err *e = walk(n, s, b, fn, arg, batch);
        buf_fini(&batch->sliced);
        return e;
}

/* flow/coded/list.c: names of an erasure-coded bucket whose owner is lost, for a listing: what their slices say.
 *
 * One more source of the merge (merge.h). It speaks only of keys that a lost target owned, and has a row for each whose newest
 * generation is whole enough, or deleted; should the next owner know better by now, its stamp is the larger one. */
#include "ec/choose.h"
#include "ec/slice.h"
#include "flow/coded/protocol.h"
#include "flow/list/merge.h"

struct source {
        struct list_source src;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct str prefix;
        struct coded_shelves *shelves;
        struct arena arena;
        struct buf name;
        struct list_row row;
};

static bool was_lost(const struct source *s, struct str name)
{
        uint64_t digest = snapshot_digest(s->bucket, name);
        for (unsigned i = 0; i < s->snap->earlier_count; i++) {
                const struct placement *p = &s->snap->earlier[i];
                int owner = placement_owner(p, digest);
                const struct cluster_member *m = owner >= 0 ? snapshot_member(s->snap, str_of(p->ids[owner])) : NULL;
                if (owner >= 0 && (m == NULL || !m->up))
                        return true;
        }
        return false;
}

/* The row of the newest generation; *ret_any false: there is no object. */
static struct err *make_row(struct source *s, const struct coded_row *rows, unsigned n, bool *ret_any)
{
        struct ec_found list[CODED_ROWS];
        const struct ec_found *newest;
        struct ec_slice about;
        struct parcel p;
        TRY(flow__coded_found(rows, n, list));
        enum ec_verdict v = ec_choose(list, n, &newest);
        *ret_any = v != EC_ABSENT;
        s->row = (struct list_row){ .name = buf_str(&s->name), .kind = LIST_TOMBSTONE };
        if (v == EC_DELETED)
                s->row.meta.stamp = (struct stamp){ newest->hlc, newest->node };
        if (v != EC_OBJECT)
                return NULL;
        TRY(ec_slice_decode(rows[newest - list].slice.about, &about));
        TRY(parcel_decode(about.record, &p));
        s->row.kind = LIST_LIVE;
        s->row.meta = p.meta;
        s->row.meta.copies = 1;
        return NULL;
}

static struct err *next(struct list_source *src)
{
        struct source *s = CONTAINER_OF(src, struct source, src);
        struct coded_row rows[CODED_ROWS];
        unsigned n;
        src->row = NULL;
        for (bool any = false; !any;) {
                struct str name = flow__shelves_peek(s->shelves);
                if (name.p == NULL || !str_starts(name, s->prefix))
                        return NULL;
                arena_reset(&s->arena);
                buf_clear(&s->name);
                buf_adds(&s->name, name);
                TRY(buf_err(&s->name));
                TRY(flow__shelves_take(s->shelves, buf_str(&s->name), &s->arena, rows, &n));
                if (was_lost(s, buf_str(&s->name)))
                        TRY(make_row(s, rows, n, &any));
        }
        src->row = &s->row;
        return NULL;
}

static struct err *seek(struct list_source *src, struct str from, size_t want)
{
        struct source *s = CONTAINER_OF(src, struct source, src);
        char behind[LIST_FROM_MAX];
        (void)want;
        if (str_cmp(from, s->prefix) < 0)
                from = s->prefix;
        if (from.n > 0 && from.p[from.n - 1] == '\0') { /* behind this name: behind its slices, too */
                memcpy(behind, from.p, from.n);
                behind[from.n - 1] = '\002';
                from.p = behind;
        }
        return flow__shelves_seek(s->shelves, from);
}

static const struct list_source_ops ops = { next, seek, seek };

struct err *flow__list_slices_open(struct node *n, const struct snapshot *snap, const struct bucket *b, struct str prefix,
                                   struct str from, struct list_source **ret)
{
        struct source *s = calloc(1, sizeof(*s));
        if (s == NULL)
                return err_static(ERR_NO_MEMORY);
        s->src = (struct list_source){ .ops = &ops, .target = "" };
        s->snap = snap;
        s->bucket = b;
        s->prefix = prefix;
        arena_init(&s->arena, 4096, 0);
        struct err *e = flow__shelves_open(n, snap, b->coding.id, NULL, &s->shelves);
        if (e == NULL)
                e = seek(&s->src, from, 0);
        if (e != NULL) {
                flow__list_slices_close(&s->src);
                return e;
        }
        *ret = &s->src;
        return NULL;
}

void flow__list_slices_close(struct list_source *src)
{
        if (src == NULL)
                return;
        struct source *s = CONTAINER_OF(src, struct source, src);
        flow__shelves_close(s->shelves);
        arena_fini(&s->arena);
        buf_fini(&s->name);
        free(s);
}

/* store/commit/counts.c: see counts.h. */
#include "store/commit/counts.h"
#include "store/commit/commit_priv.h"

#include <stdio.h>

struct str counts_row_key(uint64_t bid, char out[static 32])
{
        int n = snprintf(out, 32, "held/%016llx", (unsigned long long)bid);
        return (struct str){ out, (size_t)n };
}

/* ---- the table ---- */

static struct bucket_held *place(const struct counts *k, uint64_t bid)
{
        unsigned at = (unsigned)hash_mix(bid) & (k->size - 1);
        while (k->table[at].bid != 0 && k->table[at].bid != bid)
                at = (at + 1) & (k->size - 1);
        return &k->table[at];
}

/* Null: out of memory. */
static struct bucket_held *place_new(struct counts *k, uint64_t bid)
{
        if (2 * (k->n + 1) > k->size) {
                struct counts larger = { .size = MAX(2 * k->size, 16u) };
                larger.table = calloc(larger.size, sizeof *larger.table);
                if (!larger.table)
                        return NULL;
                for (unsigned i = 0; i < k->size; i++)
                        if (k->table[i].bid != 0)
                                *place(&larger, k->table[i].bid) = k->table[i];
                free(k->table);
                k->table = larger.table;
                k->size = larger.size;
        }
        struct bucket_held *h = place(k, bid);
        k->n += h->bid == 0;
        h->bid = bid;
        return h;
}

void counts_get(struct counts *k, uint64_t bid, struct store_held *ret)
{
        LOCK_SCOPE(&k->lock);
        const struct bucket_held *h = k->size ? place(k, bid) : NULL;
        ret->known = ret->known && atomic_load(&k->known);
        if (!h || h->bid == 0)
                return;
        ret->bytes += (uint64_t)MAX(h->bytes, 0); /* less than nothing: they are being counted */
        ret->objects += (uint64_t)MAX(h->objects, 0);
}

void store_held(struct store *s, uint64_t bid, struct store_held *ret)
{
        *ret = (struct store_held){ .known = true };
        for (unsigned i = 0; i < atomic_load(&s->nmp); i++)
                if (atomic_load(&s->mp[i]->open))
                        counts_get(&s->mp[i]->counts, bid, ret);
}

void counts_fini(struct counts *k)
{
        free(k->table);
        k->table = NULL;
        k->size = k->n = 0;
}

/* ---- opening ---- */

static struct err *is_empty(struct mountpath *mp, bool *ret)
{
        struct records_iter *it;
        TRY(records_iter_new(mp->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, false, &it));
        records_iter_seek(it, STR_NONE);
        *ret = !records_iter_valid(it);
        struct err *e = records_iter_error(it);
        records_iter_free(it);
        return e;
}

/* Whether the last one who opened this mountpath kept the rows. */
static struct err *were_kept(struct mountpath *mp, bool *ret)
{
        AUTO_RECORDS_VALUE struct records_value opened = { STR_NONE, NULL }, counted = { STR_NONE, NULL };
        struct err *e = records_get(mp->records, RECORDS_META, STR("opened"), &opened);
        if (!e)
                e = records_get(mp->records, RECORDS_META, COUNTS_MARK, &counted);
        *ret = !e && str_eq(opened.data, counted.data);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return is_empty(mp, ret);
}

static struct err *load_rows(struct mountpath *mp, bool *ret_whole)
{
        struct counts *k = &mp->counts;
        struct records_iter *it;
        struct err *e = NULL;
        TRY(records_iter_new(mp->records, RECORDS_META, STR("held/"), STR("held0"), false, &it));
        for (records_iter_seek(it, STR_NONE); !e && records_iter_valid(it); records_iter_next(it)) {
                struct str value = records_iter_value(it);
                uint64_t bid = 0;
                bool good = str_hex64(str_skip(records_iter_key(it), 5), &bid) && bid != 0 && value.n == 2 * sizeof(int64_t);
                struct bucket_held *h = good ? place_new(k, bid) : NULL;
                *ret_whole = *ret_whole && good;
                if (good && !h)
                        e = err_static(ERR_NO_MEMORY);
                if (h) {
                        memcpy(&h->bytes, value.p, sizeof h->bytes);
                        memcpy(&h->objects, value.p + sizeof h->bytes, sizeof h->objects);
                }
        }
        e = err_first(e, records_iter_error(it));
        records_iter_free(it);
        return e;
}

struct err *counts_load(struct mountpath *mp)
{
        struct counts *k = &mp->counts;
        bool kept;
        LOCK_SCOPE(&k->lock);
        counts_fini(k);
        TRY(were_kept(mp, &kept));
        TRY(load_rows(mp, &kept));
        atomic_store(&k->known, kept);
        atomic_store(&k->due, !kept);
        return NULL;
}

/* ---- a batch ---- */

void counts_note(struct committer *c, uint64_t bid, int64_t bytes, int64_t objects)
{
        unsigned i = c->nheld;
        if (bid == 0 || bid & BID_SLICES)
                return;
        while (i > 0 && c->held[i - 1].bid != bid) /* mostly the last one */
                i--;
        if (i == 0 && c->nheld == c->held_cap) {
                unsigned cap = c->held_cap ? 2 * c->held_cap : 16;
                struct bucket_held *more = realloc(c->held, cap * sizeof *more);
                if (!more) {
                        c->spoiled = true;
                        return;
                }
                c->held = more;
                c->held_cap = cap;
        }
        if (i == 0) {
                i = ++c->nheld;
                c->held[i - 1] = (struct bucket_held){ .bid = bid };
        }
        c->held[i - 1].bytes += bytes;
        c->held[i - 1].objects += objects;
}

void counts_add_rows(struct committer *c)
{
        struct counts *k = &c->mp->counts;
        if (c->miscounted) /* by a record that nobody can read: the next start counts */
                records_batch_delete(c->batch, c->mp->records, RECORDS_META, COUNTS_MARK);
        for (unsigned i = 0; i < c->nheld && !c->spoiled; i++) {
                char key[32];
                int64_t value[2];
                LOCK_SCOPE(&k->lock);
                const struct bucket_held *h = place_new(k, c->held[i].bid);
                if (!h) {
                        c->spoiled = true;
                        return;
                }
                value[0] = h->bytes + c->held[i].bytes;
                value[1] = h->objects + c->held[i].objects;
                if (atomic_load(&k->known) || c->recounted)
                        records_batch_put(c->batch, c->mp->records, RECORDS_META, counts_row_key(h->bid, key),
                                          (struct str){ (const char *)value, sizeof value });
        }
}

void counts_written(struct committer *c)
{
        struct counts *k = &c->mp->counts;
        if (c->nheld) {
                LOCK_SCOPE(&k->lock);
                for (unsigned i = 0; i < c->nheld; i++) {
                        struct bucket_held *h = place(k, c->held[i].bid);
                        h->bytes += c->held[i].bytes;
                        h->objects += c->held[i].objects;
                }
        }
        if (c->recounted)
                atomic_store(&k->known, true);
}

/* ---- counting anew ---- */

static struct err *recount_begin(struct committer *c, struct recount *r)
{
        struct counts *k = &c->mp->counts;
        TRY(records_iter_new(c->mp->records, RECORDS_OBJECTS, STR_NONE, STR_NONE, true, &r->it));
        LOCK_SCOPE(&k->lock);
        for (unsigned i = 0; i < k->size; i++)
                k->table[i].bytes = k->table[i].objects = 0;
        return NULL;
}

struct err *recount_step(struct committer *c, struct recount *r)
{
        const struct counts *k = &c->mp->counts;
        if (!r->it)
                return recount_begin(c, r);
        for (unsigned i = 0; i < r->n; i++)
                if (!store__dropped(c->mp->store, r->sums[i].bid))
                        counts_note(c, r->sums[i].bid, r->sums[i].bytes, r->sums[i].objects);
        for (unsigned i = 0; i < k->size; i++) /* each gets its row */
                if (k->table[i].bid != 0 && !store__dropped(c->mp->store, k->table[i].bid))
                        counts_note(c, k->table[i].bid, 0, 0);
        c->recounted = true;
        return NULL;
}

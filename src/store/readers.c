/* store/readers.c: see readers.h. Contents are found by their first file, which a new name, or a longer version of an appended object, leaves as it is. */
#include "store/engine.h"
#include "store/readers.h"
#include "store/waits.h"

void readers_init(struct readers *r)
{
        mutex_init(&r->lock, "readers", RANK_LEAF);
        for (unsigned i = 0; i < ARRAY_LEN(r->of); i++)
                list_init(&r->of[i]);
}

void readers_fini(struct readers *r)
{
        mutex_fini(&r->lock);
}

static struct list *list_of(struct readers *r, struct content_id first)
{
        return &r->of[first.lo % ARRAY_LEN(r->of)];
}

static bool needs_care(const struct content *c)
{
        return c->nslots > 1 || c->evictable;
}

void readers_enter(struct readers *r, struct content *c)
{
        c->evictable = c->nslots > 0 &&
                       store__refetches(c->store, c->key.bid & ~BID_LAYOUTS & ~BID_SLICES);
        if (!needs_care(c))
                return;
        LOCK_SCOPE(&r->lock);
        list_append(list_of(r, c->slots[0].id), &c->reader);
}

static uint64_t released_locked(const struct readers *r)
{
        return clock_mono_ns() - r->released_ns < STORE_FREEING_NS ? r->released : 0;
}

void readers_leave(struct readers *r, struct content *c, struct list *ret)
{
        list_init(ret);
        if (!needs_care(c))
                return;
        LOCK_SCOPE(&r->lock);
        list_remove(&c->reader);
        list_take(&c->waiting, ret);
        if (!c->evicted)
                return;
        r->held -= c->record.size;
        r->released = released_locked(r) + c->record.size;
        r->released_ns = clock_mono_ns();
}

static bool has_file(const struct content *c, const struct discard *d)
{
        if (c->mp != d->mp || !content_id_eq(c->slots[0].id, d->first))
                return false;
        for (unsigned i = 1; i < c->nslots; i++)
                if (content_id_eq(c->slots[i].id, d->id))
                        return true;
        return false;
}

static void note_eviction(struct readers *r, const struct discard *d)
{
        LOCK_SCOPE(&r->lock);
        LIST_FOREACH (l, list_of(r, d->first)) {
                struct content *c = LIST_ENTRY(l, struct content, reader);
                if (c->evictable && !c->evicted && c->mp == d->mp &&
                    content_id_eq(c->slots[0].id, d->first)) {
                        c->evicted = true;
                        r->held += c->record.size;
                }
        }
}

uint64_t store_held_by_readers(struct store *s)
{
        LOCK_SCOPE(&s->readers.lock);
        return s->readers.held + released_locked(&s->readers);
}

bool readers_keep(struct readers *r, struct discard *d)
{
        if (content_id_eq(d->id, d->first)) {
                note_eviction(r, d);
                return false;
        }
        LOCK_SCOPE(&r->lock);
        LIST_FOREACH(l, list_of(r, d->first)) {
                struct content *c = LIST_ENTRY(l, struct content, reader);
                if (!has_file(c, d))
                        continue;
                list_append(&c->waiting, &d->link);
                return true;
        }
        return false;
}

void readers_each(struct readers *r, void (*fn)(void *arg, struct str chunks), void *arg)
{
        for (unsigned i = 0; i < ARRAY_LEN(r->of); i++) {
                LOCK_SCOPE(&r->lock);
                LIST_FOREACH(l, &r->of[i]) {
                        const struct content *c = LIST_ENTRY(l, struct content, reader);
                        if (c->spread)
                                fn(arg, c->record.chunks);
                }
        }
}

/* flow/changes/entry.c: see entry.h. */
#include "flow/changes/entry.h"

#define FORMAT 1u
enum { FLAG_PENDING = 1, FLAG_VERSIONED = 2, FLAG_EVICTED = 4 };

void flow__entry_encode(const struct change_entry *e, struct buf *ret)
{
        const struct object_change *c = &e->change;
        bool evicted = c->cause.via == VIA_EVICTION;
        const uint64_t numbers[] = {
                FORMAT,     (e->pending ? FLAG_PENDING : 0u) | (c->versioned ? FLAG_VERSIONED : 0u) | (evicted ? FLAG_EVICTED : 0u),
                c->kind,    evicted ? VIA_PLAIN : c->cause.via,
                e->made.hlc, e->made.node,
                c->bid,     (uint64_t)c->when_ns,
                c->version, c->sequence,
                c->size,    c->cause.request,
        };
        const struct str texts[] = { c->bucket, c->name, c->etag, c->cause.user, c->cause.address, e->detail };
        for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
                buf_add_varint(ret, numbers[i]);
        for (size_t i = 0; i < ARRAY_LEN(texts); i++)
                buf_add_lstr(ret, texts[i]);
}

struct err *flow__entry_decode(struct str bytes, struct change_entry *ret)
{
        struct buf_reader r = buf_reader_of(bytes);
        struct change_entry e = { .pending = false };
        struct object_change *c = &e.change;
        uint64_t format, flags, kind, via, node, when;
        uint64_t *const numbers[] = { &format, &flags, &kind,       &via,         &e.made.hlc, &node,
                                      &c->bid, &when,  &c->version, &c->sequence, &c->size,    &c->cause.request };
        struct str *const texts[] = { &c->bucket, &c->name, &c->etag, &c->cause.user, &c->cause.address, &e.detail };
        for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
                *numbers[i] = buf_get_varint(&r);
        for (size_t i = 0; i < ARRAY_LEN(texts); i++)
                *texts[i] = buf_get_lstr(&r);
        if (r.bad || format != FORMAT || kind >= CHANGE_KINDS || via >= VIA_MAINTENANCE || node > UINT32_MAX ||
            when > INT64_MAX || c->name.n > OBJECT_NAME_MAX)
                return err_new(ERR_CORRUPT, "malformed entry in the change log");
        e.pending = (flags & FLAG_PENDING) != 0;
        e.made.node = (uint32_t)node;
        c->versioned = (flags & FLAG_VERSIONED) != 0;
        c->kind = (enum change_kind)kind;
        c->cause.via = (flags & FLAG_EVICTED) != 0 ? VIA_EVICTION : (enum change_via)via;
        c->when_ns = (int64_t)when;
        *ret = e;
        return NULL;
}

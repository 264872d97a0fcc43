/* store/chunk/relink.c: see relink.h. */
#include "store/chunk/relink.h"
#include "store/chunk/disks.h"
#include "store/find.h"
#include "store/upload/upload.h"

struct old_chunk {
        const struct relink *of;
        struct mountpath *disk; /* null: it is not in service */
        struct record_chunk chunk;
        uint64_t offset;
};

static struct err *read_old(void *arg, uint64_t offset, void *p, size_t n)
{
        const struct old_chunk *c = arg;
        const struct chunk_hooks *hooks = &c->of->from->store->chunk_hooks;
        struct obj_meta m;
        struct err *e = c->disk ? content_read_once(c->disk->contents, c->chunk.id, c->chunk.size,
                                                    offset, p, n)
                                : chunk_disk_absent(c->chunk.id);
        if (!e || !hooks->fetch || c->of->uncommitted)
                return e;
        store__meta_of(c->of->record, c->of->from, &m);
        AUTO_ERR struct err *remote =
                hooks->fetch(hooks->arg, c->of->key, &m, c->offset + offset, p, n);
        if (remote)
                return e;
        err_free(e);
        return NULL;
}

static bool may_link(const struct old_chunk *c)
{
        AUTO_ERR struct err *damage =
                c->disk && c->of->verify
                        ? content_read_once(c->disk->contents, c->chunk.id, c->chunk.size, 0, NULL,
                                            (size_t)c->chunk.size)
                        : NULL;
        return damage == NULL;
}

struct err *chunks_relink(const struct relink *r, struct joined *into)
{
        struct old_chunk c = { .of = r };
        const struct chunk_source source = { read_old, &c, 0 };
        for (struct str rest = r->record->chunks; record_chunk_next(&rest, &c.chunk);
             c.offset += c.chunk.size) {
                AUTO_MOUNTPATH struct mountpath *entered =
                        r->uncommitted ? NULL : chunk_disk_enter(r->from, c.chunk.id);
                c.disk =
                        r->uncommitted ? joined_disk(r->uncommitted, r->from, c.chunk.id) : entered;
                if (atomic_load(&r->to->store->stopping))
                        return err_static(ERR_CANCELLED);
                TRY(joined_add(into, r->to, r->key, may_link(&c) ? c.disk : NULL, c.chunk,
                               &source));
        }
        ASSERT(c.offset == r->record->size);
        return joined_sync(into, r->to);
}

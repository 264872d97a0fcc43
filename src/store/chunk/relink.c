/* store/chunk/relink.c: see relink.h. */
#include "store/chunk/relink.h"
#include "store/chunk/disks.h"
#include "store/chunk/sharing.h"
#include "store/find.h"
#include "store/shared.h"
#include "store/upload/upload.h"

/* The record's files, which are read in any order. */
struct old_data {
        const struct relink *of;
        struct str files;
        struct record_chunk file; /* the one that was read last */
        uint64_t offset;          /* where that begins */
        struct str rest;          /* the files after it */
};

/* Null: it is not in service. *ret_entered is what the caller must leave. */
static struct mountpath *disk_of(const struct relink *r, struct content_id id,
                                 struct mountpath **ret_entered)
{
        *ret_entered = r->uncommitted ? NULL : chunk_disk_enter(r->from, id);
        return r->uncommitted ? joined_disk(r->uncommitted, r->from, id) : *ret_entered;
}

static void seek(struct old_data *d, uint64_t offset)
{
        if (offset < d->offset || !d->rest.p)
                *d = (struct old_data){ .of = d->of, .files = d->files, .rest = d->files };
        while (offset >= d->offset + d->file.size) {
                d->offset += d->file.size;
                ASSERT(record_chunk_next(&d->rest, &d->file));
        }
}

/* The range is within d->file. */
static struct err *read_file(const struct old_data *d, uint64_t offset, void *p, size_t n)
{
        const struct relink *r = d->of;
        const struct chunk_hooks *hooks = &r->from->store->chunk_hooks;
        AUTO_MOUNTPATH struct mountpath *entered = NULL;
        struct mountpath *disk = disk_of(r, d->file.id, &entered);
        struct obj_meta m;
        struct err *e = disk ? content_read_once(disk->contents, d->file.id, d->file.size,
                                                 offset - d->offset, p, n)
                             : chunk_disk_absent(d->file.id);
        if (!e || !hooks->fetch || r->uncommitted)
                return e;
        store__meta_of(r->record, r->from, &m);
        AUTO_ERR struct err *remote = hooks->fetch(hooks->arg, r->key, &m, offset, p, n);
        if (remote)
                return e;
        err_free(e);
        return NULL;
}

static struct err *read_old(void *old_data, uint64_t offset, void *p, size_t n)
{
        struct old_data *d = old_data;
        for (size_t done = 0, step; done < n; done += step) {
                seek(d, offset + done);
                step = (size_t)MIN((uint64_t)(n - done), d->offset + d->file.size - offset - done);
                TRY(read_file(d, offset + done, (char *)p + done, step));
        }
        return NULL;
}

static struct sharing sharing_of(const struct relink *r, struct joined *into, struct old_data *d)
{
        return (struct sharing){ .into = into,
                                 .home = r->to,
                                 .key = r->key,
                                 .record = r->record,
                                 .read = read_old,
                                 .arg = d,
                                 .distrusts = r->verify };
}

/* UNSUPPORTED: it cannot stay where it is. */
static struct err *link_file(const struct relink *r, struct joined *into, struct record_chunk file)
{
        AUTO_MOUNTPATH struct mountpath *entered = NULL;
        struct mountpath *disk = disk_of(r, file.id, &entered);
        AUTO_ERR struct err *damage =
                disk && r->verify ? content_read_once(disk->contents, file.id, file.size, 0, NULL,
                                                      (size_t)file.size)
                                  : NULL;
        return joined_add(into, r->to, r->key, damage ? NULL : disk, file, NULL);
}

/* Nothing tells whether the files of an absent disk were shared, or a damaged file whose other names
 * have been repaired. */
static bool may_be_shared(const struct relink *r)
{
        if (r->uncommitted || r->record->size < STORE_SHARED_MIN || r->key->bid & BID_SLICES)
                return false;
        return r->verify || chunks_are_lacking(r->from, r->record->chunks) ||
               record_is_shared(r->from, r->key, r->record);
}

static struct err *check_running(const struct relink *r)
{
        return atomic_load(&r->to->store->stopping) ? err_static(ERR_CANCELLED) : NULL;
}

struct err *chunks_relink(const struct relink *r, struct joined *into)
{
        AUTO_BUF struct buf memory = BUF_INIT;
        struct old_data d = { .of = r, .files = record_files(r->record, &memory) };
        AUTO_SHARING struct sharing sh = sharing_of(r, into, &d);
        struct record_chunk file;
        uint64_t offset = 0;
        bool shared = may_be_shared(r);
        TRY(buf_err(&memory));
        for (struct str rest = d.files; record_chunk_next(&rest, &file); offset += file.size) {
                TRY(check_running(r));
                struct err *e = link_file(r, into, file);
                if (err_code(e) == ERR_UNSUPPORTED)
                        e = shared ? sharing_add(&sh, file, offset)
                                   : joined_add(into, r->to, r->key, NULL, file,
                                                &(struct chunk_source){ read_old, &d, offset });
                TRY(e);
        }
        ASSERT(offset == r->record->size);
        return joined_sync(into, r->to);
}

struct err *chunks_recut(const struct relink *r, const struct chunk_plan *plan, struct joined *into)
{
        AUTO_BUF struct buf memory = BUF_INIT;
        struct old_data d = { .of = r, .files = record_files(r->record, &memory) };
        AUTO_SHARING struct sharing sh = sharing_of(r, into, &d);
        TRY(buf_err(&memory));
        for (uint64_t offset = 0, size; offset < r->record->size; offset += size) {
                size = chunk_plan_next(plan, into->n, offset);
                TRY(check_running(r));
                TRY(sharing_add(&sh, (struct record_chunk){ .size = size }, offset));
        }
        return joined_sync(into, r->to);
}

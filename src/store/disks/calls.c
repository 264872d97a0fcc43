/* store/disks/calls.c: see calls.h. */
#include "store/disks/calls.h"

#include "store/content/direct_writer.h"
#include "store/disks/handover.h"
#include "store/disks/runs.h"
#include "store/put_direct.h"

#define COPY_PIECE ((uint64_t)1 << 20)

/* The arguments and results of a call. */
struct call {
        struct disk_call base;
        enum {
                CREATE,
                RESUME,
                WRITE,
                FLUSH,
                SUSPEND,
                FINISH,
                FINISH_APPEND,
                WRITE_FILE,
                ABORT,
                SET_SELF,
                LINK,
                COUNT_LINKS,
                MARK_RELEASED,
                SYNC_NAME,
                REMOVE,
                REMOVE_WORK
        } kind;
        struct content_writer *writer; /* owned by the call */
        char *data;                    /* likewise; `size` bytes for WRITE_FILE */
        struct content_id id, place;
        int64_t size;
        unsigned links;
        bool fast;
        _Atomic unsigned *open_files; /* null, or is decremented when FINISH has closed the file */
};

static struct err *finish(const struct call *c, struct content_writer *w)
{
        struct err *e = content_writer_finish(w, c->base.bytes, c->fast);
        if (c->open_files != NULL)
                atomic_fetch_sub(c->open_files, 1);
        return e;
}

static struct err *write_file(struct call *c)
{
        AUTO_FREE char *data = c->data;
        struct content_writer *w;
        c->data = NULL;
        TRY(content_writer_new(c->base.mp->contents, c->size, &w));
        c->id = content_writer_id(w);
        struct err *e = content_writer_write(w, data, (size_t)c->size);
        if (e == NULL)
                return finish(c, w);
        content_writer_abort(w);
        return e;
}

static struct err *perform(void *call)
{
        struct call *c = call;
        struct content_dir *dir = c->base.mp->contents;
        struct content_writer *w = c->writer;
        switch (c->kind) {
        case CREATE:
                return content_writer_new_at(dir, c->place, c->size, &c->writer);
        case RESUME:
                return content_writer_resume(dir, c->id, (uint64_t)c->size, &c->writer);
        case WRITE:
                return content_writer_write(w, c->base.bytes.p, c->base.bytes.n);
        case FLUSH:
                return content_writer_read(w, 0, NULL, 0);
        case SUSPEND:
                c->writer = NULL;
                c->id = content_writer_id(w);
                return content_writer_suspend(w, c->fast);
        case FINISH_APPEND:
                TRY(content_writer_resume(dir, c->id, (uint64_t)c->size, &w));
                return content_writer_finish(w, c->base.bytes, false);
        case FINISH:
                c->writer = NULL;
                c->id = content_writer_id(w);
                return finish(c, w);
        case WRITE_FILE:
                return write_file(c);
        case ABORT:
                c->writer = NULL;
                content_writer_abort(w);
                break;
        case SET_SELF:
                return content_file_set_self(dir, c->id, c->base.bytes, c->fast);
        case LINK:
                return content_link(dir, c->id, c->place, !c->fast, &c->id);
        case COUNT_LINKS:
                return content_links(dir, c->id, &c->links);
        case MARK_RELEASED:
                return content_mark_released(dir, c->id.home);
        case SYNC_NAME:
                return content_sync_name(dir, c->id);
        case REMOVE:
                return content_remove(dir, c->id);
        case REMOVE_WORK:
                return content_work_remove(dir, c->id);
        }
        return NULL;
}

/* An append keeps its file, which has acknowledged data. The next cleanup removes what is left. */
static void discard(void *call, bool succeeded)
{
        struct call *c = call;
        content_writer_abort(c->writer);
        if (succeeded && (c->kind == FINISH || c->kind == WRITE_FILE || c->kind == LINK))
                err_free(content_remove(c->base.mp->contents, c->id));
        else if (succeeded && (c->kind == SUSPEND || c->kind == FINISH_APPEND))
                content_settled(c->base.mp->contents, c->id);
}

static void prepare(struct call *c)
{
        c->base.perform = perform;
        c->base.discard = discard;
        c->base.step = c->kind == FINISH || c->kind == WRITE_FILE ? "disk sync" : "disk write";
        c->base.must_run = c->writer != NULL;
}

static struct err *run(struct call *c)
{
        prepare(c);
        struct err *e = disk_run(&c->base, sizeof(*c));
        if (c->base.abandoned)
                c->writer = NULL;
        return e;
}

struct err *disk_writer_new(struct mountpath *mp, int64_t size_hint, struct content_writer **ret)
{
        return disk_writer_new_at(mp, (struct content_id){ 0 }, size_hint, ret);
}

struct err *disk_writer_new_at(struct mountpath *mp, struct content_id place, int64_t size_hint,
                               struct content_writer **ret)
{
        struct call c = { .kind = CREATE, .base.mp = mp, .place = place, .size = size_hint };
        TRY(run(&c));
        *ret = c.writer;
        return NULL;
}

static void *take_turn(void *queue)
{
        return read_queue_take_write(queue);
}

static void give_turn(void *slot)
{
        read_queue_give(slot);
}

/* What a direct writer allocates ahead of its data is taken from the disk's credit. */
void disk_writer_go_direct(struct mountpath *mp, struct content_writer *w, int64_t size)
{
        struct write_turns turns = { .take = NULL };
        if (disk_may_seek(mp) && atomic_load(&mp->credit) >= 2 * (int64_t)DIRECT_ALLOCATE_MAX)
                turns = (struct write_turns){ take_turn, give_turn, &mp->read_queue };
        uint64_t step = turns.take != NULL ? DIRECT_ALLOCATE_MAX : DIRECT_ALLOCATE_STEP;
        uint64_t ahead = size < 0 ? step : MIN((uint64_t)size, step);
        if (ahead < STORE_DIRECT_MIN ||
            atomic_load(&mp->credit) < 2 * (int64_t)DIRECT_ALLOCATE_STEP)
                return;
        atomic_fetch_sub(&mp->credit, (int64_t)ahead);
        content_writer_go_direct(w, mp->store->buffers, mp->store->helpers, turns, size);
}

struct err *disk_writer_write(struct mountpath *mp, struct content_writer **w, struct str data)
{
        struct call c = { .kind = WRITE, .base.mp = mp, .writer = *w, .base.bytes = data };
        struct err *e = run(&c);
        *w = c.writer;
        return e;
}

struct err *disk_writer_flush(struct mountpath *mp, struct content_writer **w)
{
        if (content_writer_is_flushed(*w))
                return NULL;
        struct call c = { .kind = FLUSH, .base.mp = mp, .writer = *w };
        struct err *e = run(&c);
        *w = c.writer;
        return e;
}

struct err *disk_writer_finish(struct mountpath *mp, struct content_writer *w, struct str self,
                               bool fast)
{
        struct call c = {
                .kind = FINISH, .base.mp = mp, .writer = w, .base.bytes = self, .fast = fast
        };
        return run(&c);
}

struct err *disk_write_file(struct mountpath *mp, struct str data, struct str self, bool fast,
                            struct content_id *ret)
{
        struct call c = { .kind = WRITE_FILE,
                          .base.mp = mp,
                          .base.bytes = self,
                          .data = str_dup(data),
                          .size = (int64_t)data.n,
                          .fast = fast };
        if (c.data == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = run(&c);
        if (!c.base.abandoned)
                free(c.data); /* if the call was refused */
        *ret = c.id;
        return e;
}

struct handover *disk_writer_finish_start(struct mountpath *mp, struct content_writer *w,
                                          struct str self, _Atomic unsigned *open_files)
{
        struct call c = { .kind = FINISH,
                          .base.mp = mp,
                          .writer = w,
                          .base.bytes = self,
                          .open_files = open_files };
        prepare(&c);
        return disk_start(&c.base, sizeof(c));
}

struct err *disk_writer_finish_wait(struct handover *h)
{
        struct call c;
        return disk_finish(h, &c.base, sizeof(c));
}

void disk_writer_abort(struct mountpath *mp, struct content_writer *w)
{
        if (w != NULL)
                err_free(run(&(struct call){ .kind = ABORT, .base.mp = mp, .writer = w }));
}

struct err *disk_set_self(struct mountpath *mp, struct content_id id, struct str self, bool fast)
{
        struct call c = {
                .kind = SET_SELF, .base.mp = mp, .id = id, .base.bytes = self, .fast = fast
        };
        return run(&c);
}

struct err *disk_link(struct mountpath *mp, struct content_id id, struct content_id place,
                      bool sync, struct content_id *ret)
{
        struct call c = { .kind = LINK, .base.mp = mp, .id = id, .place = place, .fast = !sync };
        TRY(run(&c));
        *ret = c.id;
        return NULL;
}

struct err *disk_links(struct mountpath *mp, struct content_id id, unsigned *ret)
{
        struct call c = { .kind = COUNT_LINKS, .base.mp = mp, .id = id };
        TRY(run(&c));
        *ret = c.links;
        return NULL;
}

struct err *disk_mark_released(struct mountpath *mp, uint64_t home)
{
        return run(&(struct call){ .kind = MARK_RELEASED, .base.mp = mp, .id.home = home });
}

struct err *disk_sync_name(struct mountpath *mp, struct content_id id)
{
        return run(&(struct call){ .kind = SYNC_NAME, .base.mp = mp, .id = id });
}

struct err *disk_remove(struct mountpath *mp, struct content_id id)
{
        return run(&(struct call){ .kind = REMOVE, .base.mp = mp, .id = id });
}

struct err *disk_writer_resume(struct mountpath *mp, struct content_id id, uint64_t size,
                               struct content_writer **ret)
{
        struct call c = { .kind = RESUME, .base.mp = mp, .id = id, .size = (int64_t)size };
        TRY(run(&c));
        *ret = c.writer;
        return NULL;
}

struct err *disk_writer_suspend(struct mountpath *mp, struct content_writer *w, bool fast)
{
        return run(&(struct call){ .kind = SUSPEND, .base.mp = mp, .writer = w, .fast = fast });
}

struct err *disk_finish_append(struct mountpath *mp, struct content_id id, uint64_t size,
                               struct str self)
{
        struct call c = { .kind = FINISH_APPEND,
                          .base.mp = mp,
                          .id = id,
                          .size = (int64_t)size,
                          .base.bytes = self };
        return run(&c);
}

struct err *disk_work_remove(struct mountpath *mp, struct content_id id)
{
        return run(&(struct call){ .kind = REMOVE_WORK, .base.mp = mp, .id = id });
}

static struct err *copy_bytes(struct content_file *f, struct mountpath *to,
                              struct content_writer **w)
{
        uint64_t size = content_file_size(f);
        AUTO_FREE char *p = malloc((size_t)MIN(size, COPY_PIECE) + 1);
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        for (uint64_t at = 0; at < size; at += COPY_PIECE) {
                size_t n = (size_t)MIN(size - at, COPY_PIECE);
                TRY(content_file_read(f, at, p, n));
                TRY(disk_writer_write(to, w, (struct str){ p, n }));
        }
        return NULL;
}

struct err *disk_copy(struct mountpath *from, struct content_id id, uint64_t size,
                      struct mountpath *to, struct str self, bool fast, struct content_id *ret)
{
        struct content_file *f;
        struct content_writer *w = NULL;
        TRY(content_file_open(from->contents, id, size, &f));
        struct err *e = disk_writer_new(to, (int64_t)size, &w);
        if (e == NULL)
                e = copy_bytes(f, to, &w);
        content_file_close(f);
        if (e != NULL) {
                disk_writer_abort(to, w);
                return e;
        }
        *ret = content_writer_id(w);
        return disk_writer_finish(to, w, self, fast);
}

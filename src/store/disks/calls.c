/* store/disks/calls.c: see calls.h. */
#include "store/disks/calls.h"

#include "os/pool.h"
#include "os/trace.h"

#define HELPERS_MAX 4096u /* so many that a hung disk leaves enough for the others */
#define GROUPS 8u         /* so that large writes do not share one lock */
#define LOOK_NS (NS_PER_SEC / 4)

/* The arguments and results of a call. */
struct call {
        enum { CREATE, WRITE, FINISH, ABORT, SET_SELF, LINK, SYNC_NAME, REMOVE } kind;
        struct mountpath *mp;
        struct content_writer *writer; /* owned by the call */
        struct content_id id;
        struct str bytes;
        int64_t size_hint;
        bool fast;
};

struct handover {
        struct pool_task task;
        struct call call;
        struct err *err;
        struct mutex lock; /* guards done and abandoned */
        struct cond ended;
        bool done;
        bool abandoned; /* the helper frees the handover */
        char bytes[];
};

struct err *disk_helpers_new(struct pool **ret)
{
        struct pool_limits limits = { .max_running[POOL_UPLOAD] = HELPERS_MAX,
                                      .max_queued[POOL_UPLOAD] = HELPERS_MAX };
        return pool_new_groups(&limits, GROUPS, ret);
}

static struct err *perform(struct call *c)
{
        struct content_dir *dir = c->mp->contents;
        struct content_writer *w = c->writer;
        switch (c->kind) {
        case CREATE:
                return content_writer_new(dir, c->size_hint, &c->writer);
        case WRITE:
                return content_writer_write(w, c->bytes.p, c->bytes.n);
        case FINISH:
                c->writer = NULL;
                c->id = content_writer_id(w);
                return content_writer_finish(w, c->bytes, c->fast);
        case ABORT:
                c->writer = NULL;
                content_writer_abort(w);
                break;
        case SET_SELF:
                return content_file_set_self(dir, c->id, c->bytes, c->fast);
        case LINK:
                return content_link(dir, c->id, &c->id);
        case SYNC_NAME:
                return content_sync_name(dir, c->id);
        case REMOVE:
                return content_remove(dir, c->id);
        }
        return NULL;
}

static void handover_free(struct handover *h)
{
        atomic_fetch_sub(&h->call.mp->users, 1);
        cond_fini(&h->ended);
        mutex_fini(&h->lock);
        free(h);
}

static void help(struct pool_task *task)
{
        struct handover *h = CONTAINER_OF(task, struct handover, task);
        struct call *c = &h->call;
        h->err = perform(c);
        mutex_lock(&h->lock);
        bool abandoned = h->abandoned;
        h->done = true;
        cond_signal(&h->ended);
        mutex_unlock(&h->lock);
        if (!abandoned)
                return;
        content_writer_abort(c->writer);
        if (h->err == NULL && (c->kind == FINISH || c->kind == LINK))
                h->err = content_remove(c->mp->contents, c->id);
        err_free(h->err); /* the next cleanup removes what is left */
        handover_free(h);
}

/* Null: the caller performs the call itself. */
static struct handover *hand_over(const struct call *c)
{
        struct handover *h = malloc(sizeof(*h) + c->bytes.n);
        if (h == NULL)
                return NULL;
        *h = (struct handover){ .task.run = help, .call = *c };
        if (c->bytes.n > 0)
                h->call.bytes.p = memcpy(h->bytes, c->bytes.p, c->bytes.n);
        mutex_init(&h->lock, "disk call", RANK_LEAF);
        cond_init(&h->ended);
        atomic_fetch_add(&c->mp->users, 1); /* also if it is closing: the caller keeps it open */
        if (pool_submit(c->mp->store->helpers, POOL_UPLOAD, &h->task))
                return h;
        handover_free(h);
        return NULL;
}

/* False: the call was abandoned. */
static bool await(struct handover *h, const struct mountpath *mp)
{
        LOCK_SCOPE(&h->lock);
        while (!h->done && atomic_load(&mp->hangs_ns) == 0)
                (void)cond_wait_until(&h->ended, &h->lock, clock_mono_ns() + LOOK_NS);
        h->abandoned = !h->done;
        return h->done;
}

static struct err *hung(const struct mountpath *mp)
{
        return err_new(ERR_UNAVAILABLE, "disk %s of node %s does not respond", mp->path,
                       mp->store->target_id);
}

static struct err *run(struct call *c)
{
        const struct store *s = c->mp->store;
        if (atomic_load(&s->nmp) < 2 || atomic_load(&s->nreplicated) == 0)
                return perform(c);
        if (c->writer == NULL && atomic_load(&c->mp->hangs_ns) != 0)
                return hung(c->mp);
        struct handover *h = hand_over(c);
        if (h == NULL)
                return perform(c);
        c->writer = NULL;
        struct trace_span span = trace_begin();
        bool done = await(h, c->mp);
        struct err *e = done ? h->err : hung(c->mp);
        trace_end_step(&span, c->kind == FINISH ? "disk sync" : "disk write", e);
        if (done) {
                c->writer = h->call.writer;
                c->id = h->call.id;
                handover_free(h);
        }
        return e;
}

struct err *disk_writer_new(struct mountpath *mp, int64_t size_hint, struct content_writer **ret)
{
        struct call c = { .kind = CREATE, .mp = mp, .size_hint = size_hint };
        TRY(run(&c));
        *ret = c.writer;
        return NULL;
}

struct err *disk_writer_write(struct mountpath *mp, struct content_writer **w, struct str data)
{
        struct call c = { .kind = WRITE, .mp = mp, .writer = *w, .bytes = data };
        struct err *e = run(&c);
        *w = c.writer;
        return e;
}

struct err *disk_writer_finish(struct mountpath *mp, struct content_writer *w, struct str self,
                               bool fast)
{
        struct call c = { .kind = FINISH, .mp = mp, .writer = w, .bytes = self, .fast = fast };
        return run(&c);
}

void disk_writer_abort(struct mountpath *mp, struct content_writer *w)
{
        if (w != NULL)
                err_free(run(&(struct call){ .kind = ABORT, .mp = mp, .writer = w }));
}

struct err *disk_set_self(struct mountpath *mp, struct content_id id, struct str self, bool fast)
{
        struct call c = { .kind = SET_SELF, .mp = mp, .id = id, .bytes = self, .fast = fast };
        return run(&c);
}

struct err *disk_link(struct mountpath *mp, struct content_id id, struct content_id *ret)
{
        struct call c = { .kind = LINK, .mp = mp, .id = id };
        TRY(run(&c));
        *ret = c.id;
        return NULL;
}

struct err *disk_sync_name(struct mountpath *mp, struct content_id id)
{
        return run(&(struct call){ .kind = SYNC_NAME, .mp = mp, .id = id });
}

struct err *disk_remove(struct mountpath *mp, struct content_id id)
{
        return run(&(struct call){ .kind = REMOVE, .mp = mp, .id = id });
}

/* store/commit/commit.c: the commit thread of a mountpath (docs/design/store.md).
 *
 * Changes wait in a bounded queue. The thread takes all that wait, up to records_batch_max(), decides each in order
 * (decide.c), writes them as one batch, synced when one of them is durable, and then completes
 * them. While it syncs, the next batch gathers by itself: the slower the disk, the larger the
 * batches; there is no timer.
 *
 * Contents that a batch made garbage are discarded only once the batch is on stable storage: until
 * then a power cut would bring the old records back. A batch that was not synced is followed by a
 * sync within a second (disks/background.c calls committer_sync_soon).
 *
 * Failure: when the write or the sync fails, nobody knows what is on the disk. Every change of
 * the batch gets the error, the mountpath becomes FAILED, and nothing is written to it any more:
 * a later success would acknowledge what an earlier failure may have lost. A batch for which
 * there was no room at all is refused, and others may follow. */
#include "store/commit/commit.h"
#include "os/sem.h"
#include "os/trace.h"
#include "store/commit/commit_priv.h"
#include "store/disks/health.h"
#include "store/disks/reserve.h"
#include "store/disks/trash.h"
#include "store/engine.h"

#include <stdio.h>

#define QUEUE_MAX 4096u
#define QUEUE_BYTES_MAX ((size_t)32 << 20)
#define KEEP_ENCODED (64u * 1024u)

static size_t op_bytes(const struct commit_op *op)
{
        size_t n = op->key.name.n + op->to.name.n + op->small.n + op->chunks.n + 256;
        for (unsigned i = 0; i < op->nrows; i++)
                n += op->rows[i].key.n + op->rows[i].value.n;
        return n;
}

static bool has_room_locked(const struct committer *c)
{
        return c->queued < QUEUE_MAX && c->queued_bytes < QUEUE_BYTES_MAX;
}

static void enqueue_locked(struct committer *c, struct commit_op *op)
{
        op->bytes = op_bytes(op);
        list_append(&c->queue, &op->link);
        c->queued_bytes += op->bytes;
        if (c->queued++ == 0)
                cond_signal(&c->work);
}

static bool has_failed(const struct committer *c)
{
        return atomic_load(&c->failed) || atomic_load(&c->mp->missed) >= STORE_MISSED_MAX;
}

static bool submit(struct mountpath *mp, struct commit_op *op, bool beyond_room)
{
        struct committer *c = mp->committer;
        if (!c || has_failed(c) || atomic_load(&mp->hangs_ns))
                return false;
        LOCK_SCOPE(&c->lock);
        if (c->stop || (!beyond_room && !has_room_locked(c)))
                return false;
        enqueue_locked(c, op);
        return true;
}

bool store__commit_async(struct mountpath *mp, struct commit_op *op)
{
        return submit(mp, op, false);
}

bool store__commit_after(struct mountpath *mp, struct commit_op *op)
{
        return submit(mp, op, true);
}

/* ---- pages ---- */

/* A caller waits on a semaphore rather than a condition: the one who wakes it holds no lock then, so that the caller
 * runs on at once; measured, a fifth of the time of a commit thread with 64 callers. */
static void count_down(struct commit_page *page)
{
        if (atomic_fetch_sub(&page->pending, 1) > 1)
                return;
        if (page->set)
                store__set_leave(page->set);
        sem_post(&page->ended);
}

static void wake(struct commit_op *op)
{
        struct commit_page *page = op->done_arg;
        atomic_store(&op->ended, true);
        count_down(page);
}

static void page_init(struct commit_page *page, struct mp_set *set)
{
        ASSERT_MAY_BLOCK();
        sem_init(&page->ended, 0, 0);
        atomic_init(&page->pending, 1); /* the caller's, until all changes are queued */
        page->set = set;
}

/* Queues the changes that belong to the disk of the first one. False: the disk takes none. */
static bool queue_on_disk(struct commit_page *page, struct commit_op *ops, unsigned n)
{
        struct committer *c = ops->disk->committer;
        LOCK_SCOPE(&c->lock);
        while (!has_room_locked(c) && !c->stop)
                cond_wait(&c->room, &c->lock);
        if (c->stop || has_failed(c) || atomic_load(&c->mp->hangs_ns))
                return false;
        for (struct commit_op *op = ops; op < ops + n; op++) {
                if (op->disk != c->mp)
                        continue;
                op->done = wake;
                op->done_arg = page;
                atomic_fetch_add(&page->pending, 1);
                enqueue_locked(c, op);
        }
        return true;
}

void store__page_queue(struct commit_page *page, struct mp_set *set, struct commit_op *ops, unsigned n)
{
        page_init(page, set);
        for (unsigned i = 0; i < n; i++) {
                ops[i].done = NULL;
                atomic_store(&ops[i].ended, false);
        }
        for (unsigned i = 0; i < n; i++) {
                if (!ops[i].disk || ops[i].done || queue_on_disk(page, ops + i, n - i))
                        continue;
                ops[i].err = store__refused(ops[i].disk);
                atomic_store(&ops[i].ended, true);
        }
        count_down(page);
}

bool store__page_wait(struct commit_page *page, int64_t patience_ns)
{
        if (!sem_wait_for(&page->ended, patience_ns))
                return false;
        ASSERT(atomic_load(&page->pending) == 0);
        sem_destroy(&page->ended);
        return true;
}

struct err *store__commit_all(struct mountpath *mp, struct commit_op *ops, unsigned n)
{
        struct commit_page page;
        page_init(&page, NULL);
        for (unsigned i = 0; i < n; i++)
                ops[i].disk = mp;
        bool taken = n == 0 || queue_on_disk(&page, ops, n);
        count_down(&page);
        (void)store__page_wait(&page, 0);
        for (unsigned i = 0; i < n; i++)
                ops[i].done_arg = NULL;
        return taken ? NULL : store__refused(mp);
}

struct err *store__commit(struct mountpath *mp, struct commit_op *op)
{
        struct trace_span span = trace_begin();
        struct err *e = store__commit_all(mp, op, 1);
        if (!e)
                e = op->err;
        op->err = NULL;
        trace_end_step(&span, "disk commit", e);
        return e;
}

struct err *store__commit_rows(struct mountpath *mp, const struct commit_row *rows, unsigned n, bool fast)
{
        struct commit_op op = { .kind = COMMIT_ROWS, .fast = fast, .rows = rows, .nrows = n };
        return store__commit(mp, &op);
}

static void sync_done(struct commit_op *op)
{
        err_free(op->err); /* the mountpath is FAILED then; said where it happened */
        free(op);
}

void committer_sync_soon(struct committer *c)
{
        if (!atomic_load(&c->unsynced) || atomic_load(&c->failed))
                return;
        struct commit_op *op = calloc(1, sizeof *op);
        if (!op)
                return;
        *op = (struct commit_op){ .kind = COMMIT_ROWS, .done = sync_done };
        if (!store__commit_async(c->mp, op))
                free(op);
}

void store__sync_fast(struct mountpath *mp)
{
        committer_sync_soon(mp->committer);
}

/* ---- the thread ---- */

/* Removes the copies that newer records on this mountpath made superfluous. Not needed for truth: their stamps are
 * older. */
struct forget_op {
        struct commit_op op;
        struct obj_cond cond;
        char name[];
};

static void forget_done(struct commit_op *op)
{
        err_free(op->err);
        free(CONTAINER_OF(op, struct forget_op, op));
}

static void forget_copies(struct committer *c)
{
        for (unsigned i = 0; i < c->entries; i++) {
                const struct entry *en = c->list[i];
                struct forget_op *f = en->forget ? calloc(1, sizeof *f + en->key.name.n) : NULL;
                if (!f)
                        continue;
                memcpy(f->name, en->key.name.p, en->key.name.n);
                f->cond = (struct obj_cond){ .kind = COND_STAMP, .stamp = en->forget_stamp };
                f->op = (struct commit_op){ .kind = COMMIT_FORGET,
                                            .fast = true,
                                            .key = { en->key.bid, { f->name, en->key.name.n } },
                                            .cond = &f->cond,
                                            .done = forget_done };
                if (!store__commit_async(en->forget, &f->op))
                        free(f);
        }
}

static void discard_garbage(struct committer *c)
{
        for (size_t i = 0; i < c->ngarbage; i++)
                store__discard_part(c->mp, c->garbage[i].id, c->garbage[i].first);
        c->ngarbage = 0;
}

/* The batch with what belongs to each; false: memory was too short for it. */
static bool finish_batch(struct committer *c)
{
        if (c->stamped) {
                uint64_t hlc = atomic_load(&c->mp->store->hlc);
                records_batch_put(c->batch, c->mp->records, RECORDS_META, STR("hlc"),
                                  (struct str){ (char *)&hlc, sizeof hlc });
        }
        counts_add_rows(c);
        return !c->spoiled && records_batch_whole(c->batch);
}

/* Gives the batch to the engine. `durable`: what was written before and without sync becomes durable with it. */
static struct err *write_batch(struct committer *c, bool durable)
{
        unsigned n = records_batch_count(c->batch);
        if (!n && !(durable && atomic_load(&c->unsynced)))
                return NULL;
        FAULT_POINT("store.commit.before");
        TRY(n ? records_write(c->mp->records, c->batch, durable) : records_sync(c->mp->records));
        FAULT_POINT("store.commit.after");
        atomic_store(&c->unsynced, !durable);
        if (durable)
                discard_garbage(c);
        atomic_fetch_add_explicit(&c->mp->store->stat_batches, 1, memory_order_relaxed);
        return NULL;
}

static bool is_refused(const struct committer *c, const struct err *e)
{
        return err_code(e) == ERR_NO_SPACE && records_go_on(c->mp->records);
}

/* On a full disk the reserve makes room for the changes that come now, mostly deletes. */
static struct err *write_or_spend(struct committer *c, bool durable)
{
        struct err *e = write_batch(c, durable);
        if (!is_refused(c, e) || !store__reserve_spend(c->mp))
                return e;
        err_free(e);
        return write_batch(c, durable);
}

/* Gives every change that has no error yet this one. */
static void fail_all(struct list *ops, enum err_code code, const char *text)
{
        LIST_FOREACH(l, ops) {
                struct commit_op *op = LIST_ENTRY(l, struct commit_op, link);
                if (op->err)
                        continue;
                op->happened = false;
                op->err = err_new(code, "%s", text);
        }
}

/* The batch was written halfway, or not durably: see the opening comment. What old records name stays, since garbage is
 * discarded after a write only. */
static void fail_mountpath(struct committer *c, struct err *e, struct list *ops)
{
        char text[512];
        atomic_store(&c->failed, true);
        atomic_store(&c->mp->full, e->code == ERR_NO_SPACE);
        if (!atomic_load(&c->mp->closing)) /* a write that hung may fail after the disk was taken out */
                atomic_store(&c->mp->state, MOUNTPATH_FAILED);
        store__io_error(c->mp);
        enum err_code code = e->code != ERR_NO_SPACE ? ERR_IO :
                             records_left_nothing(c->mp->records) ? ERR_NO_SPACE : ERR_UNAVAILABLE;
        fail_all(ops, code, err_text(e, text, sizeof text));
        log_err(LOG_ERROR, LOG_FOLDER, e, "mountpath %s no longer accepts writes", c->mp->path);
}

static void complete(struct committer *c, struct list *ops)
{
        struct store *s = c->mp->store;
        unsigned n = 0;
        LIST_FOREACH(l, ops) {
                const struct commit_op *op = LIST_ENTRY(l, struct commit_op, link);
                n += op->happened && op->kind != COMMIT_ROWS;
        }
        atomic_fetch_add_explicit(&s->stat_commits, n, memory_order_relaxed); /* before anyone is told */
        LIST_FOREACH_SAFE(l, next, ops) {
                struct commit_op *op = LIST_ENTRY(l, struct commit_op, link);
                op->done(op); /* op is gone */
        }
        atomic_fetch_add(&s->batch_hook_users, 1);
        void (*hook)(void *) = atomic_load(&s->batch_hook);
        if (hook)
                hook(atomic_load(&s->batch_hook_arg));
        atomic_fetch_sub(&s->batch_hook_users, 1);
}

void committer_abandon(struct committer *c)
{
        struct list queued, written;
        char text[640];
        list_init(&written);
        mutex_lock(&c->lock);
        atomic_store(&c->failed, true);
        atomic_store(&c->mp->state, MOUNTPATH_FAILED);
        if (c->writing)
                list_take(c->writing, &written);
        list_take(&c->queue, &queued);
        c->queued = 0;
        c->queued_bytes = 0;
        cond_broadcast(&c->room);
        mutex_unlock(&c->lock);
        LIST_FOREACH_SAFE(l, next, &queued) {
                LIST_ENTRY(l, struct commit_op, link)->err = NULL;
                list_remove(l);
                list_append(&written, l);
        }
        snprintf(text, sizeof text, "disk %s of node %s does not respond", c->mp->path, c->mp->store->target_id);
        fail_all(&written, ERR_UNAVAILABLE, text);
        complete(c, &written);
}

/* The write does not use the changes, so committer_abandon() may take them meanwhile. */
static void set_writing(struct committer *c, struct list *ops)
{
        LOCK_SCOPE(&c->lock);
        c->writing = ops;
}

/* Whether every change has been decided; false: all got an error and nothing may be written. */
static bool decide_all(struct committer *c, struct list *ops, unsigned n, bool *ret_durable)
{
        LIST_FOREACH(l, ops)
                n += (unsigned)(LIST_ENTRY(l, struct commit_op, link)->nname_rows / 4);
        struct err *e = atomic_load(&c->failed) ? store__refused(c->mp) : decide_begin(c, n);
        LIST_FOREACH(l, ops) {
                struct commit_op *op = LIST_ENTRY(l, struct commit_op, link);
                op->happened = false;
                op->err = NULL;
                if (e)
                        continue;
                decide(c, op);
                progress_note();
                *ret_durable |= !op->fast && !op->err; /* a no-op too: what it relies on must be durable */
        }
        if (!e)
                return true;
        char text[256];
        fail_all(ops, e->code, err_text(e, text, sizeof text));
        err_free(e);
        return false;
}

static void note_duration(struct committer *c, int64_t ns)
{
        unsigned slot = 63 - (unsigned)__builtin_clzll((uint64_t)(ns / 1000) | 1);
        c->timings[MIN(slot, STORE_TIMING_SLOTS - 1u)]++;
}

bool store_commit_timings(struct store *s, unsigned index, uint64_t ret[static STORE_TIMING_SLOTS])
{
        struct mountpath *mp = index < atomic_load(&s->nmp) ? s->mp[index] : NULL;
        if (!mp || !mountpath_enter(mp))
                return false;
        for (unsigned i = 0; i < STORE_TIMING_SLOTS; i++)
                ret[i] = mp->committer ? mp->committer->timings[i] : 0;
        mountpath_leave(mp);
        return true;
}

static void run_batch(struct committer *c, struct list *ops, unsigned n)
{
        bool durable = false;
        size_t garbage = c->ngarbage;
        int64_t began = clock_mono_ns();
        atomic_store(&c->mp->batch_ns, began);
        atomic_store(&c->mp->commit_ns, began);
        progress_track(&c->mp->commit_ns);
        if (decide_all(c, ops, n, &durable)) {
                bool whole = finish_batch(c);
                set_writing(c, ops);
                struct err *e = whole ? write_or_spend(c, durable) : err_static(ERR_NO_MEMORY);
                set_writing(c, NULL);
                if (!e && !list_empty(ops)) {
                        counts_written(c);
                        forget_copies(c);
                }
                decide_end(c);
                if (!whole || is_refused(c, e)) {
                        char text[512];
                        c->ngarbage = garbage;
                        fail_all(ops, e->code, err_text(e, text, sizeof text));
                        err_free(e);
                } else if (e) {
                        fail_mountpath(c, e, ops);
                }
        }
        progress_track(NULL);
        if (durable)
                note_duration(c, clock_mono_ns() - began);
        if (clock_mono_ns() - began >= PROGRESS_SLOW_NS) /* the background may have waited for this batch */
                atomic_store(&c->mp->backlog.write_ns, clock_mono_ns());
        atomic_store(&c->mp->commit_ns, 0);
        complete(c, ops);
        records_batch_clear(c->batch);
        arena_reset(&c->arena);
        if (c->encoded.cap > KEEP_ENCODED)
                buf_fini(&c->encoded);
}

/* Moves the next batch from the queue to `ops`, and returns its length. The changes of one page stay together. */
static unsigned take_batch_locked(struct committer *c, struct list *ops)
{
        size_t most = records_batch_max(c->mp->records), bytes = 0;
        unsigned n = 0;
        if (c->queued_bytes <= most) {
                list_take(&c->queue, ops);
                n = c->queued;
                bytes = c->queued_bytes;
        }
        const void *caller = NULL;
        LIST_FOREACH_SAFE(l, next, &c->queue) {
                const struct commit_op *op = LIST_ENTRY(l, struct commit_op, link);
                if (bytes >= most && (op->done != wake || op->done_arg != caller))
                        break;
                caller = op->done_arg;
                bytes += op->bytes;
                n++;
                list_remove(l);
                list_append(ops, l);
        }
        c->queued -= n;
        c->queued_bytes -= bytes;
        return n;
}

static void commit_thread(void *arg)
{
        struct committer *c = arg;
        for (;;) {
                struct list ops;
                list_init(&ops);
                mutex_lock(&c->lock);
                while (!c->queued && !c->stop)
                        cond_wait(&c->work, &c->lock);
                bool full = !has_room_locked(c);
                unsigned n = take_batch_locked(c, &ops);
                if (full)
                        cond_broadcast(&c->room);
                mutex_unlock(&c->lock);
                if (!n)
                        return;
                run_batch(c, &ops, n);
        }
}

static void free_committer(struct committer *c)
{
        records_batch_free(c->batch);
        arena_fini(&c->arena);
        buf_fini(&c->encoded);
        free(c->table);
        free(c->list);
        free(c->garbage);
        free(c->held);
        cond_fini(&c->room);
        cond_fini(&c->work);
        mutex_fini(&c->lock);
        free(c);
}

struct err *committer_start(struct mountpath *mp, struct committer **ret)
{
        struct committer *c = calloc(1, sizeof *c);
        if (!c)
                return err_static(ERR_NO_MEMORY);
        c->mp = mp;
        mutex_init(&c->lock, "commit queue", RANK_STORE_QUEUE);
        cond_init(&c->work);
        cond_init(&c->room);
        list_init(&c->queue);
        arena_init(&c->arena, 64 * 1024, (size_t)1 << 30); /* the queue's bound is the batch's */
        c->batch = records_batch_new();
        char name[16];
        snprintf(name, sizeof name, "commit-%u", mp->index);
        struct err *e =
                c->batch ? thread_start(&c->thread, name, THREAD_COMMIT, commit_thread, c) : err_static(ERR_NO_MEMORY);
        if (e) {
                free_committer(c);
                return e;
        }
        *ret = c;
        return NULL;
}

void committer_stop(struct committer *c)
{
        if (!c)
                return;
        committer_sync_soon(c); /* what fast buckets wrote, and the discards that wait for it */
        mutex_lock(&c->lock);
        c->stop = true;
        cond_broadcast(&c->work);
        cond_broadcast(&c->room);
        mutex_unlock(&c->lock);
        thread_join(c->thread);
        free_committer(c);
}

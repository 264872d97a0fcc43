/* flow/cloud/read.c: see read.h.
 *
 * Worker i of n fetches the ranges i, i + n, i + 2n …, each into its one buffer, and waits until the reader has taken
 * that. So memory is bounded by n ranges, and a range is handed out while it still comes. */
#include "flow/cloud/read.h"

#include "flow/work.h"
#include "net/http_client.h"
#include "os/clock.h"
#include "os/memory_shares.h"
#include "os/pool.h"
#include "os/stop.h"
#include "os/thread.h"
#include "os/trace.h"

#define PIECE ((size_t)256 * 1024)
#define SOON_NS (10 * NS_PER_MS)        /* a piece that is not full by then goes as it is */
#define BREAKS_MAX 4u                   /* in succession, */
#define BREAK_STEP ((uint64_t)1 << 20)  /* with less than this in between */
#define ABOVE ((uint64_t)32 << 20)
#define RANGE ((uint64_t)4 << 20)
#define RANGE_MIN ((uint64_t)32 << 10)
#define RANGE_MAX ((uint64_t)16 << 20)
#define WORKERS 16u
#define WORKERS_MAX 64u

/* Some of the object's bytes, as they come. */
struct stretch {
        struct http_reply *reply; /* null: to be asked for */
        uint64_t at, end, broke_at;
        unsigned breaks;
};
struct worker {
        struct pool_task task;
        struct trace_context trace;
        struct cloud_read *of;
        char *buffer;
        uint64_t from; /* of the range in the buffer, */
        size_t have;   /* so many bytes; the lock guards both */
        struct err *err;
};
struct cloud_read {
        struct node *node;
        const struct bucket *bucket;
        struct str name;
        struct arena arena;
        struct backend_object object;
        struct stretch all; /* from the first byte on; the first range takes it over */
        char *piece;
        uint64_t given;     /* to the reader; the lock guards it */

        struct mutex lock; /* RANK_FLOW */
        struct cond moved;
        uint64_t range;
        unsigned n, working;
        bool begun;
        atomic_bool ending;
        struct worker *workers; /* null: one stream */
};

struct err *flow_fetch_check(const struct flow_fetch_options *o)
{
        if (o->range != 0 && (o->range < RANGE_MIN || o->range > RANGE_MAX))
                return err_new(ERR_INVALID, "invalid chunk size %llu (expecting 32KiB to 16MiB)", (unsigned long long)o->range);
        if (o->workers > WORKERS_MAX)
                return err_new(ERR_INVALID, "invalid number of chunk workers %u (at most %u)", o->workers, WORKERS_MAX);
        return NULL;
}

/* ---- bytes of one request, and of its successors ---- */

static bool may_go_on(struct stretch *s)
{
        if (s->at - s->broke_at >= BREAK_STEP)
                s->breaks = 0;
        s->broke_at = s->at;
        return ++s->breaks < BREAKS_MAX;
}

static struct err *read_some(const struct cloud_read *r, struct stretch *s, char *p, size_t n, size_t *ret_n)
{
        n = (size_t)MIN((uint64_t)n, s->end - s->at);
        for (;;) {
                AUTO_ARENA struct arena a;
                arena_init(&a, 2048, 0);
                if (s->reply == NULL)
                        TRY(backend_get_range(r->node->backends, r->bucket, r->name, &r->object, s->at, s->end - s->at, &a, &s->reply));
                struct err *e = stop_node_is_due() ? err_static(ERR_CANCELLED) : http_reply_read(s->reply, p, n, ret_n);
                if (e == NULL && *ret_n > 0) {
                        s->at += *ret_n;
                        return NULL;
                }
                http_reply_close(s->reply);
                s->reply = NULL;
                if (e == NULL)
                        e = err_new(ERR_CLOSED, "the data is cut off");
                if (err_code(e) == ERR_CANCELLED)
                        return e;
                if (!may_go_on(s) || stop_requested())
                        return err_recode(e, ERR_UNAVAILABLE, "the cloud's response was cut off");
                err_free(e);
        }
}

/* ---- ranges side by side ---- */

/* Waits until the reader needs this worker's buffer no more. */
static bool next_range(struct worker *w, uint64_t from)
{
        struct cloud_read *r = w->of;
        LOCK_SCOPE(&r->lock);
        while (!r->ending && (!r->begun || (w->have > 0 && r->given < w->from + w->have)))
                cond_wait(&r->moved, &r->lock);
        w->from = from;
        w->have = 0;
        return !r->ending;
}

/* False: the reader has gone. */
static bool show(struct worker *w, size_t more)
{
        LOCK_SCOPE(&w->of->lock);
        w->have += more;
        cond_broadcast(&w->of->moved);
        return !w->of->ending;
}

static struct err *fetch_range(struct worker *w, struct stretch *s)
{
        size_t got, have = 0;
        while (s->at < s->end) {
                TRY(read_some(w->of, s, w->buffer + have, PIECE, &got));
                have += got;
                if (!show(w, got))
                        return err_static(ERR_CANCELLED);
        }
        return NULL;
}

static struct err *fetch_ranges(struct worker *w)
{
        struct cloud_read *r = w->of;
        struct err *e = NULL;
        uint64_t size = r->object.size, at = (uint64_t)(w - r->workers) * r->range;
        for (; e == NULL && at < size && next_range(w, at); at += r->n * r->range) {
                struct stretch s = { .at = at, .end = MIN(at + r->range, size), .broke_at = at };
                if (at == 0) {
                        s.reply = r->all.reply;
                        r->all.reply = NULL;
                }
                e = fetch_range(w, &s);
                http_reply_close(s.reply);
        }
        return e;
}

static bool is_closing(void *read)
{
        return ((struct cloud_read *)read)->ending;
}

static void work(struct pool_task *t)
{
        struct worker *w = CONTAINER_OF(t, struct worker, task);
        struct cloud_read *r = w->of;
        TRACE_SCOPE(w->trace);
        STOP_CHILD(&stop_node, STOP_UNNEEDED, is_closing, r);
        struct err *e = fetch_ranges(w);
        LOCK_SCOPE(&r->lock);
        w->err = e;
        r->working--;
        cond_broadcast(&r->moved);
}

/* So many would be good; 0: one stream is. Where the cloud's requests are counted, nobody spends more than he was told to. */
static unsigned count_workers(struct cloud_read *r, const struct flow_fetch_options *o)
{
        bool told = o->workers > 0;
        if (r->node->pool == NULL || r->object.size < (o->above > 0 ? o->above : ABOVE) ||
            (!told && r->bucket->props.rate_limit.backend.enabled))
                return 0;
        return (unsigned)MIN(told ? o->workers : WORKERS, (r->object.size + r->range - 1) / r->range);
}

/* The buffers of all objects on their way are bounded together. */
static bool take_memory(struct cloud_read *r, uint64_t most)
{
        struct flow_work *w = r->node->work;
        if (atomic_fetch_add(&w->range_bytes, r->range) + r->range <= most)
                return true;
        atomic_fetch_sub(&w->range_bytes, r->range);
        return false;
}

static bool start_worker(struct cloud_read *r, struct worker *w, uint64_t most)
{
        if (!take_memory(r, most))
                return false;
        *w = (struct worker){ .task.run = work, .trace = trace_current(), .of = r, .buffer = malloc(r->range) };
        if (w->buffer != NULL && pool_submit(r->node->pool, POOL_CLOUD, &w->task))
                return true;
        free(w->buffer);
        atomic_fetch_sub(&r->node->work->range_bytes, r->range);
        return false;
}

/* As many as there is room for; without any it stays one stream. */
static void start_workers(struct cloud_read *r, const struct flow_fetch_options *o)
{
        r->range = o->range > 0 ? o->range : RANGE;
        unsigned wanted = count_workers(r, o);
        if (wanted < 2)
                return;
        uint64_t most = memory_share(MEMORY_CLOUD_RANGES);
        r->workers = calloc(wanted, sizeof(*r->workers));
        while (r->workers != NULL && r->n < wanted && start_worker(r, &r->workers[r->n], most))
                r->n++;
        LOCK_SCOPE(&r->lock);
        r->working += r->n;
        r->begun = true;
        cond_broadcast(&r->moved);
}

static struct err *next_of_ranges(struct cloud_read *r, struct str *ret)
{
        LOCK_SCOPE(&r->lock);
        r->given = r->all.at;
        cond_broadcast(&r->moved);
        if (r->given == r->object.size) {
                *ret = STR("");
                return NULL;
        }
        const struct worker *w = &r->workers[r->given / r->range % r->n];
        uint64_t from = r->given - r->given % r->range;
        size_t skip = (size_t)(r->given - from), whole = (size_t)MIN(r->range, r->object.size - from), wanted = MIN(skip + PIECE, whole);
        while (w->err == NULL && (w->from != from || w->have < wanted))
                if (!stop_cond_wait_until(&r->moved, &r->lock, INT64_MAX))
                        return err_static(ERR_CANCELLED);
        if (w->from != from || w->have < wanted)
                return err_new(w->err->code, "%s", w->err->msg);
        size_t n = w->have - skip;
        *ret = (struct str){ w->buffer + skip, w->have == whole ? n : n - n % PIECE };
        r->all.at += ret->n;
        return NULL;
}

/* ---- life ---- */

static struct cloud_read *new_read(struct node *n, const struct bucket *b, struct str name)
{
        struct cloud_read *r = calloc(1, sizeof(*r));
        if (r == NULL)
                return NULL;
        r->node = n;
        r->bucket = b;
        r->name = name;
        arena_init(&r->arena, 4096, 0);
        mutex_init(&r->lock, "cloud-read", RANK_FLOW);
        cond_init(&r->moved);
        return r;
}

struct err *cloud_read_open_range(struct node *n, const struct bucket *b, struct str name, const struct backend_object *of, uint64_t offset,
                                  uint64_t length, struct cloud_read **ret)
{
        struct cloud_read *r = new_read(n, b, name);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        r->object = *of;
        r->all = (struct stretch){ .at = offset, .end = offset + length, .broke_at = offset };
        struct err *e = backend_get_range(n->backends, b, name, of, offset, length, &r->arena, &r->all.reply);
        if (e == NULL)
                *ret = r;
        else
                cloud_read_close(r);
        return e;
}

struct err *cloud_read_open(struct node *n, const struct bucket *b, struct str name, const struct flow_fetch_options *o, struct cloud_read **ret)
{
        struct cloud_read *r = new_read(n, b, name);
        if (r == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = backend_get(n->backends, b, name, &r->arena, &r->object, &r->all.reply);
        if (e != NULL) {
                cloud_read_close(r);
                return e;
        }
        r->all.end = r->object.size;
        start_workers(r, o != NULL ? o : &(struct flow_fetch_options){ .above = 0 });
        *ret = r;
        return NULL;
}

const struct backend_object *cloud_read_object(const struct cloud_read *r)
{
        return &r->object;
}

struct err *cloud_read_next(struct cloud_read *r, struct str *ret)
{
        size_t n;
        if (r->n > 0)
                return next_of_ranges(r, ret);
        if (r->all.at == r->all.end) {
                *ret = STR("");
                return NULL;
        }
        if (r->piece == NULL)
                r->piece = malloc((size_t)MIN((uint64_t)PIECE, r->object.size));
        if (r->piece == NULL)
                return err_static(ERR_NO_MEMORY);
        int64_t soon = clock_mono_ns() + SOON_NS;
        size_t have = 0;
        do {
                TRY(read_some(r, &r->all, r->piece + have, PIECE - have, &n));
                have += n;
        } while (have < PIECE && r->all.at < r->all.end && clock_mono_ns() < soon);
        *ret = (struct str){ r->piece, have };
        return NULL;
}

void cloud_read_close(struct cloud_read *r)
{
        if (r == NULL)
                return;
        mutex_lock(&r->lock);
        r->ending = true;
        cond_broadcast(&r->moved);
        while (r->working > 0)
                cond_wait(&r->moved, &r->lock);
        mutex_unlock(&r->lock);
        for (unsigned i = 0; i < r->n; i++) {
                free(r->workers[i].buffer);
                err_free(r->workers[i].err);
        }
        free(r->workers);
        atomic_fetch_sub(&r->node->work->range_bytes, r->n * r->range);
        http_reply_close(r->all.reply);
        free(r->piece);
        cond_fini(&r->moved);
        mutex_fini(&r->lock);
        arena_fini(&r->arena);
        free(r);
}

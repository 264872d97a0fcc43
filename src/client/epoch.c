/* client/epoch.c: all samples of a data set once, in an order that a seed decides, read ahead in batches.
 *
 * The order is a shuffle (Fisher and Yates) by numbers that follow from seed and epoch alone (splitmix64), so that any run and any process has the
 * same; a share of it is every world-th sample or block of samples. Some threads fetch batches; the reader takes them in order, and lets go of each when the next begins.
 * A batch is fetched only when it is at most `ahead` before the reader: that bounds the memory. While the server is away or
 * busy a batch is asked for again and again, until the caller's patience ends.
 *
 * With a limit in bytes, the number of samples in a request follows from the sizes seen so far. The first requests are small. */
#include "client/priv.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/pool.h"

#define BATCH_DEFAULT 256u
#define AHEAD_DEFAULT 2u
#define AHEAD_MAX 64u
#define GROWTH 16u /* a request has at most so many times the samples of the largest one that was answered */
#define PATIENCE_DEFAULT_MS 120000u
#define PAUSE_MIN_NS (50 * NS_PER_MS)
#define PAUSE_MAX_NS (2 * NS_PER_SEC)

struct slot {
        size_t from, n; /* its samples, as places in the order */
        struct orlop_batch *batch;
        enum orlop_code code;
        struct orlop_error error;
        bool ready;
};
struct orlop_epoch {
        struct orlop *h;
        struct orlop_bucket bucket;
        struct orlop_epoch_options o;
        struct client_batch_options each;
        uint32_t *order;       /* of this share: indexes into o.items */
        size_t n, at;          /* samples of the share, and how many were given out */
        size_t due;            /* the batch that the next sample is in */
        size_t ahead_bytes;    /* 0: no limit */
        unsigned process;      /* client__process() of the one that began */
        struct crew fetchers;
        struct mutex lock;
        struct cond room, came; /* for fetchers, for the reader */
        size_t next, reading;  /* lock: batches: the next to be fetched, the one that is being read */
        size_t next_at;        /* lock: the first sample of batch `next` */
        size_t sample_bytes, largest; /* lock: estimated size of a sample; most samples in an answered request */
        atomic_bool quit;      /* changed under the lock; ends requests that are under way, too */
        struct slot slots[AHEAD_MAX + 1]; /* lock, but for a batch that is being fetched or read */
};

static uint64_t mix(uint64_t *state)
{
        uint64_t z = *state += UINT64_C(0x9e3779b97f4a7c15);
        z = (z ^ z >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
        z = (z ^ z >> 27) * UINT64_C(0x94d049bb133111eb);
        return z ^ z >> 31;
}

void orlop_epoch_order(uint64_t seed, uint64_t epoch, uint32_t n, uint32_t *ret_order)
{
        uint64_t state = seed ^ (epoch + 1) * UINT64_C(0xd1342543de82ef95);
        for (uint32_t i = 0; i < n; i++)
                ret_order[i] = i;
        for (size_t i = n; i > 1; i--) {
                size_t k = (size_t)(mix(&state) % i);
                uint32_t x = ret_order[i - 1];
                ret_order[i - 1] = ret_order[k];
                ret_order[k] = x;
        }
}

/* The share's part of the order. */
static bool make_order(struct orlop_epoch *e, bool shuffle)
{
        size_t n = e->o.n, kept = 0;
        e->order = malloc((n + 1) * sizeof(*e->order));
        if (!e->order)
                return false;
        if (shuffle)
                orlop_epoch_order(e->o.seed, e->o.epoch, (uint32_t)n, e->order);
        else
                for (size_t i = 0; i < n; i++)
                        e->order[i] = (uint32_t)i;
        for (size_t i = 0; i + e->o.skip < n; i++)
                if (i / e->o.block % e->o.world == e->o.rank)
                        e->order[kept++] = e->order[e->o.skip + i];
        e->n = kept;
        return true;
}

/* The limit covers the requests ahead, the batch that is being read, and one that the reader may still hold. */
static size_t request_size_locked(const struct orlop_epoch *e)
{
        size_t n = MIN((size_t)e->o.batch, e->n - e->next_at);
        if (e->ahead_bytes == 0)
                return n;
        size_t fit = e->ahead_bytes / (e->o.ahead + 2) / MAX(e->sample_bytes, (size_t)1);
        n = MIN(n, fit);
        n = MIN(n, GROWTH * e->largest);
        return MAX(n, (size_t)1);
}

/* The estimate rises at once and falls slowly. */
static void note_sizes_locked(struct orlop_epoch *e, const struct slot *s)
{
        size_t bytes = 0, size;
        if (e->ahead_bytes == 0 || s->code)
                return;
        for (size_t i = 0; i < s->n; i++)
                bytes += orlop_batch_item(s->batch, i, &size) ? size : 0;
        e->sample_bytes = MAX(bytes / s->n, e->sample_bytes - e->sample_bytes / 4);
        e->largest = MAX(e->largest, s->n);
}

static bool has_quit(void *arg)
{
        const struct orlop_epoch *e = arg;
        return atomic_load(&e->quit);
}

/* Shuffled, each name is far from the last. A batch looks at them several times, and on several
 * threads: side by side, they miss the processor's caches once. */
static void gather(struct orlop_item *items, size_t n, struct buf *names)
{
        for (size_t i = 0; i < n; i++) {
                buf_adds(names, str_of(items[i].object));
                buf_addc(names, '\0');
        }
        for (size_t i = 0, at = 0; i < n && !names->bad; i++) {
                items[i].object = names->p + at;
                at += strlen(items[i].object) + 1;
        }
}

static void fetch(struct orlop_epoch *e, struct slot *s)
{
        struct backoff retry = { .first_ns = PAUSE_MIN_NS, .max_ns = PAUSE_MAX_NS, .cancelled = has_quit, .arg = e,
                                 .deadline_ns = clock_mono_ns() + (int64_t)e->o.patience_ms * NS_PER_MS };
        size_t from = s->from, n = s->n;
        AUTO_BUF struct buf names = BUF_INIT;
        AUTO_FREE struct orlop_item *items = malloc(n * sizeof(*items));
        if (!items) {
                s->code = client__error(&s->error, ORLOP_NO_MEMORY, "out of memory");
                return;
        }
        for (size_t i = 0; i < n; i++) {
                items[i] = e->o.items[e->order[from + i]];
                __builtin_prefetch(items[i].object);
        }
        gather(items, n, &names);
        do
                s->code = client__batch_get(e->h, &e->bucket, items, n, &e->each, &s->batch, &s->error);
        while (client__is_transient(s->code) && backoff_wait(&retry));
}

static void fetch_ahead(void *arg)
{
        struct orlop_epoch *e = arg;
        client__stop = &e->quit;
        LOCK_SCOPE(&e->lock);
        while (!e->quit && e->next_at < e->n) {
                if (e->next > e->reading + e->o.ahead) {
                        cond_wait(&e->room, &e->lock);
                        continue;
                }
                size_t number = e->next++;
                struct slot *s = &e->slots[number % (e->o.ahead + 1)];
                s->from = e->next_at;
                s->n = request_size_locked(e);
                e->next_at += s->n;
                mutex_unlock(&e->lock);
                fetch(e, s);
                mutex_lock(&e->lock);
                note_sizes_locked(e, s);
                s->ready = true;
                cond_broadcast(&e->came);
        }
}

enum orlop_code orlop_epoch_open(struct orlop *h, const struct orlop_bucket *b, const struct orlop_epoch_options *o, struct orlop_epoch **ret,
                                 struct orlop_error *ret_error)
{
        return orlop_epoch_open_through(h, b, o, NULL, NULL, ret, ret_error);
}

enum orlop_code orlop_epoch_open_through(struct orlop *h, const struct orlop_bucket *b, const struct orlop_epoch_options *o, const char *etl,
                                         const char *args, struct orlop_epoch **ret, struct orlop_error *ret_error)
{
        const struct orlop_epoch_extras extras = { .etl = etl, .etl_args = args };
        return orlop_epoch_open_with(h, b, o, &extras, ret, ret_error);
}

enum orlop_code orlop_epoch_open_with(struct orlop *h, const struct orlop_bucket *b, const struct orlop_epoch_options *o,
                                      const struct orlop_epoch_extras *extras, struct orlop_epoch **ret, struct orlop_error *ret_error)
{
        struct orlop_epoch *e = calloc(1, sizeof(*e));
        if (!e)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        e->h = h;
        e->bucket = *b;
        e->o = *o;
        e->each = (struct client_batch_options){ .missing_ok = o->missing_ok, .etl = extras->etl, .etl_args = extras->etl_args,
                                                 .helpers = client__helpers_new(), .plans = true };
        e->ahead_bytes = extras->ahead_bytes;
        e->o.world = MAX(o->world, 1u);
        e->o.block = MAX(o->block, 1u);
        e->o.batch = o->batch ? o->batch : BATCH_DEFAULT;
        e->o.ahead = MIN(o->ahead ? o->ahead : AHEAD_DEFAULT, AHEAD_MAX);
        e->o.patience_ms = o->patience_ms ? o->patience_ms : PATIENCE_DEFAULT_MS;
        e->process = client__process();
        mutex_init(&e->lock, "epoch", RANK_OS); /* batches are let go of under it */
        cond_init(&e->room);
        cond_init(&e->came);
        enum orlop_code code = ORLOP_OK;
        if (o->n > UINT32_MAX || e->o.rank >= e->o.world)
                code = client__error(ret_error, ORLOP_INVALID, "expecting at most 2^32 - 1 samples, and a rank below the world size");
        else if (!make_order(e, !extras->in_order))
                code = client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        else if (o->start > e->n)
                code = client__error(ret_error, ORLOP_INVALID, "the epoch has %zu samples, so it cannot start at %zu", e->n, o->start);
        e->next_at = e->at = code ? 0 : o->start;
        struct err *x = code ? NULL : crew_start(&e->fetchers, "epoch", e->o.ahead, fetch_ahead, e);
        if (x)
                code = client__error_of(ret_error, x);
        if (code)
                orlop_epoch_close(e);
        else
                *ret = e;
        return code;
}

/* Waits for the batch that is due; the one before it is let go of. */
static struct slot *due(struct orlop_epoch *e)
{
        size_t number = e->due;
        struct slot *s = &e->slots[number % (e->o.ahead + 1)];
        LOCK_SCOPE(&e->lock);
        if (number > e->reading) {
                struct slot *old = &e->slots[e->reading % (e->o.ahead + 1)];
                orlop_batch_free(old->batch);
                *old = (struct slot){ .ready = false };
                e->reading = number;
                cond_broadcast(&e->room);
        }
        while (!s->ready)
                cond_wait(&e->came, &e->lock);
        return s;
}

/* Threads do not follow a process into its child: waiting for them there would never end. */
static enum orlop_code check_process(const struct orlop_epoch *e, struct orlop_error *ret_error)
{
        if (e->process == client__process())
                return ORLOP_OK;
        return client__error(ret_error, ORLOP_INVALID,
                             "the epoch was opened before fork(): open one in the child, with start = %zu", e->at);
}

/* The batch that is due and all right, or why not. */
static enum orlop_code next_slot(struct orlop_epoch *e, struct slot **ret, struct orlop_error *ret_error)
{
        enum orlop_code code = check_process(e, ret_error);
        if (code)
                return code;
        *ret = due(e);
        if ((*ret)->code && ret_error)
                *ret_error = (*ret)->error;
        return (*ret)->code;
}

enum orlop_code orlop_epoch_next(struct orlop_epoch *e, struct orlop_sample *ret, struct orlop_error *ret_error)
{
        struct slot *s;
        if (e->at == e->n) {
                *ret = (struct orlop_sample){ .end = true };
                return ORLOP_OK;
        }
        enum orlop_code code = next_slot(e, &s, ret_error);
        if (code)
                return code;
        *ret = (struct orlop_sample){ .index = e->order[e->at] };
        ret->data = orlop_batch_item(s->batch, e->at - s->from, &ret->size);
        if (++e->at == s->from + s->n)
                e->due++;
        return ORLOP_OK;
}

enum orlop_code orlop_epoch_next_batch(struct orlop_epoch *e, struct orlop_batch **ret_batch, const uint32_t **ret_index,
                                       size_t *ret_n, struct orlop_error *ret_error)
{
        struct slot *s;
        if (e->at == e->n) {
                *ret_batch = NULL;
                *ret_n = 0;
                return ORLOP_OK;
        }
        enum orlop_code code = next_slot(e, &s, ret_error);
        if (code)
                return code;
        if (e->at != s->from)
                return client__error(ret_error, ORLOP_INVALID, "a part of this batch was read sample by sample");
        *ret_batch = s->batch;
        s->batch = NULL;
        *ret_index = e->order + e->at;
        *ret_n = s->n;
        e->at += s->n;
        e->due++;
        return ORLOP_OK;
}

bool orlop_epoch_ready(struct orlop_epoch *e, unsigned timeout_ms)
{
        if (e->at == e->n || e->process != client__process())
                return true;
        int64_t until = clock_mono_ns() + (int64_t)timeout_ms * NS_PER_MS;
        size_t number = e->due;
        LOCK_SCOPE(&e->lock);
        while (!e->slots[number % (e->o.ahead + 1)].ready)
                if (!cond_wait_until(&e->came, &e->lock, until))
                        return false;
        return true;
}

size_t orlop_epoch_position(const struct orlop_epoch *e)
{
        return e->at;
}

void orlop_epoch_close(struct orlop_epoch *e)
{
        if (!e)
                return;
        if (e->process == client__process()) {
                mutex_lock(&e->lock);
                e->quit = true;
                cond_broadcast(&e->room);
                mutex_unlock(&e->lock);
                crew_join(&e->fetchers);
                pool_free(e->each.helpers);
                for (unsigned i = 0; i <= AHEAD_MAX; i++)
                        orlop_batch_free(e->slots[i].batch);
                cond_fini(&e->room);
                cond_fini(&e->came);
                mutex_fini(&e->lock);
        } /* else the threads are the parent's, and what they held at the fork stays as it was */
        free(e->order);
        free(e);
}

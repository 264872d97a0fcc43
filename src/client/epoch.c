/* client/epoch.c: all samples of a data set once, in an order that a seed decides, read ahead in batches.
 *
 * The order is a shuffle (Fisher and Yates) by numbers that follow from seed and epoch alone (splitmix64), so that any run and any process has the
 * same; a share of it is every world-th sample or block of samples. Some threads fetch batches; the reader takes them in order, and lets go of each when the next begins.
 * A batch is fetched only when it is at most `ahead` before the reader: that bounds the memory. While the server is away or
 * busy a batch is asked for again and again, until the caller's patience ends.
 *
 * With a limit in bytes, the number of samples in a request follows from the sizes seen so far. The first requests are small.
 * A response that exceeds its share is abandoned, and a request that a traffic limit refuses is shortened. Both leave a gap in
 * the order, and the fetchers always fill the first gap. */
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
#define TAR_BYTES 4096u /* a response may have this much for each sample, besides the data */
#define REPORT_MS 1000u /* a reader that waits learns of a rate limit within this time */
#define SHRINK_MAX 16u  /* one refusal divides a request by at most this */

/* One request. A fetcher owns the slot until it is ready, except that `from`, `n` and `bytes` change only under the lock. */
struct slot {
        size_t from, n; /* the samples, as places in the order; n = 0: the slot is free */
        size_t bytes;   /* the allowance of the response, and then its size */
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
        size_t ahead_bytes;    /* 0: no limit */
        bool outwaits_limits;  /* a rate limit does not use up the patience */
        unsigned process;      /* client__process() of the one that began */
        struct crew fetchers;
        struct mutex lock;
        struct cond room, came; /* for fetchers, for the reader */
        struct slot *reading;  /* the reader changes it under the lock; null before the first batch */
        size_t due;            /* lock: the first sample after that batch */
        bool is_awaited;       /* lock: the reader has asked for that sample */
        size_t sample_bytes, largest; /* lock: estimated size of a sample; most samples in an answered request */
        size_t limited;        /* lock: the most samples in a request, lowered by refused and abandoned ones */
        struct orlop_error refusal; /* lock: by a rate limit; its code is OK once the reader has reported it */
        atomic_bool quit;      /* changed under the lock; ends requests that are under way, too */
        struct slot slots[AHEAD_MAX + 2]; /* the first `ahead` + 2 are used, in any order */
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

/* ---- planning ---- */

static size_t with_tolerance(size_t bytes)
{
        return bytes + MIN(bytes / 2, SIZE_MAX - bytes);
}

/* The limit covers the requests ahead, the batch that is being read, and one that the reader may still hold. */
static size_t share_bytes(const struct orlop_epoch *e)
{
        return MIN(e->ahead_bytes / (e->o.ahead + 2), CLIENT_BATCH_MAX / 2);
}

static size_t request_size_locked(const struct orlop_epoch *e, size_t gap)
{
        size_t n = MIN((size_t)e->o.batch, gap);
        if (e->ahead_bytes == 0)
                return n;
        n = MIN(n, share_bytes(e) / MAX(e->sample_bytes, (size_t)1));
        n = MIN(n, GROWTH * e->largest);
        n = MIN(n, e->limited);
        return MAX(n, (size_t)1);
}

/* The first samples that no slot has. *ret_n = 0: there are none. */
static size_t first_gap_locked(const struct orlop_epoch *e, size_t *ret_n)
{
        for (size_t from = e->due;;) {
                const struct slot *next = NULL;
                for (const struct slot *s = e->slots; s < e->slots + e->o.ahead + 2; s++)
                        if (s->n > 0 && s->from >= from && (!next || s->from < next->from))
                                next = s;
                if (!next || next->from > from) {
                        *ret_n = (next ? next->from : e->n) - from;
                        return from;
                }
                from += next->n;
        }
}

/* A slot for the next request, or null if none may begin now. The samples that are due always get a slot, and once the reader
 * waits for them, they get the memory too. So later requests cannot block the reader. */
static struct slot *plan_locked(struct orlop_epoch *e)
{
        size_t gap, from = first_gap_locked(e, &gap), used = 0, bytes = 0;
        struct slot *unused = NULL;
        for (struct slot *s = e->slots; s < e->slots + e->o.ahead + 2; s++) {
                used += s->n > 0;
                bytes += s->bytes;
                unused = s->n > 0 ? unused : s;
        }
        if (gap == 0 || (used > e->o.ahead && from != e->due))
                return NULL;
        ASSERT(unused);
        size_t n = request_size_locked(e, gap), allowance = with_tolerance(share_bytes(e));
        if (n == 1)
                allowance = MAX(allowance, e->sample_bytes + e->sample_bytes / 8);
        if (from == e->due && e->is_awaited)
                allowance = n == 1 ? CLIENT_SAMPLE_MAX : allowance;
        else if (e->ahead_bytes > 0 && bytes + allowance > with_tolerance(e->ahead_bytes))
                return NULL;
        *unused = (struct slot){ .from = from, .n = n, .bytes = allowance };
        return unused;
}

/* The estimate rises at once and falls slowly. */
static void note_sizes_locked(struct orlop_epoch *e, struct slot *s)
{
        size_t bytes = 0, size;
        ASSERT(s->n > 0);
        if (e->ahead_bytes == 0 || s->code)
                return;
        for (size_t i = 0; i < s->n; i++)
                bytes += orlop_batch_item(s->batch, i, &size) ? size : 0;
        s->bytes = bytes;
        e->sample_bytes = MAX(bytes / s->n, e->sample_bytes - e->sample_bytes / 4);
        e->largest = MAX(e->largest, s->n);
}

/* ---- fetching ---- */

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

/* The attempts for one slot. */
struct attempts {
        struct orlop_epoch *e;
        struct backoff outage;
        unsigned refusals; /* by a rate limit */
};

static void begin_patience(struct attempts *a)
{
        a->outage = (struct backoff){ .first_ns = PAUSE_MIN_NS, .max_ns = PAUSE_MAX_NS, .cancelled = has_quit, .arg = a->e,
                                      .deadline_ns = clock_mono_ns() + (int64_t)a->e->o.patience_ms * NS_PER_MS };
}

/* False: the patience has expired, or the epoch is being closed. */
static bool wait_for_limit(void *arg, enum orlop_code *code, struct orlop_error *error)
{
        struct attempts *a = arg;
        struct orlop_epoch *e = a->e;
        struct backoff pause = { .first_ns = client__limit_pause_ns(a->refusals++), .cancelled = has_quit, .arg = e,
                                 .deadline_ns = e->outwaits_limits ? 0 : a->outage.deadline_ns };
        ASSERT(*code == ORLOP_BUSY);
        mutex_lock(&e->lock);
        e->refusal = *error;
        mutex_unlock(&e->lock);
        bool goes_on = backoff_wait(&pause);
        if (e->outwaits_limits)
                begin_patience(a);
        return goes_on;
}

/* Only a traffic limit asks for more than a second. Under a limit of requests, smaller requests would be slower. */
static void shorten(struct orlop_epoch *e, struct slot *s)
{
        if (e->ahead_bytes == 0 || client__retry_after_s < 2)
                return;
        LOCK_SCOPE(&e->lock);
        e->limited = s->n = MAX(s->n / MIN(client__retry_after_s, SHRINK_MAX), (size_t)1);
        cond_broadcast(&e->room);
}

/* Returns 0, or at least how many bytes a response had that was abandoned. */
static size_t fetch(struct attempts *a, struct slot *s)
{
        struct orlop_epoch *e = a->e;
        size_t from = s->from, n = s->n;
        AUTO_BUF struct buf names = BUF_INIT;
        AUTO_FREE struct orlop_item *items = malloc(n * sizeof(*items));
        if (!items) {
                s->code = client__error(&s->error, ORLOP_NO_MEMORY, "out of memory");
                return 0;
        }
        for (size_t i = 0; i < n; i++) {
                items[i] = e->o.items[e->order[from + i]];
                __builtin_prefetch(items[i].object);
        }
        gather(items, n, &names);
        for (begin_patience(a);;) {
                struct client_allowance allowance = { .most = MIN(s->bytes + s->n * TAR_BYTES, s->n > 1 ? CLIENT_BATCH_MAX : SIZE_MAX) };
                struct client_batch_options o = e->each;
                o.allowance = e->ahead_bytes > 0 ? &allowance : NULL;
                o.wait_for_limit = wait_for_limit;
                o.wait_arg = a;
                s->code = client__batch_get(e->h, &e->bucket, items, s->n, &o, &s->batch, &s->error);
                if (s->code && allowance.exceeded > 0 && s->bytes < CLIENT_SAMPLE_MAX)
                        return allowance.exceeded;
                bool is_refused = s->code && s->error.status == 429;
                if (is_refused)
                        shorten(e, s);
                if (is_refused ? !wait_for_limit(a, &s->code, &s->error) : !client__is_transient(s->code) || !backoff_wait(&a->outage))
                        return 0;
        }
}

/* A request in flight can still leave a gap. */
static bool is_fetched_locked(const struct orlop_epoch *e)
{
        size_t gap;
        for (const struct slot *s = e->slots; s < e->slots + e->o.ahead + 2; s++)
                if (s->n > 0 && !s->ready)
                        return false;
        (void)first_gap_locked(e, &gap);
        return gap == 0;
}

static void fetch_ahead(void *arg)
{
        struct orlop_epoch *e = arg;
        client__stop = &e->quit;
        LOCK_SCOPE(&e->lock);
        while (!e->quit && !is_fetched_locked(e)) {
                struct slot *s = plan_locked(e);
                if (!s) {
                        cond_wait(&e->room, &e->lock);
                        continue;
                }
                struct attempts a = { .e = e };
                mutex_unlock(&e->lock);
                size_t abandoned = fetch(&a, s);
                mutex_lock(&e->lock);
                if (abandoned > 0) { /* The next request for these samples is smaller, or has one sample and room for it. */
                        e->sample_bytes = MAX(e->sample_bytes, abandoned / s->n + 1);
                        e->limited = MIN(e->limited, (s->n + 1) / 2);
                        *s = (struct slot){ .n = 0 };
                } else {
                        note_sizes_locked(e, s);
                        if (a.refusals == 0)
                                e->limited = MIN(2 * e->limited, (size_t)e->o.batch);
                        s->ready = true;
                        cond_broadcast(&e->came);
                }
                cond_broadcast(&e->room);
        }
}

/* ---- reading ---- */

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
        e->limited = e->o.batch;
        e->outwaits_limits = o->patience_ms == 0;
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
        e->due = e->at = code ? 0 : o->start;
        struct err *x = code ? NULL : crew_start(&e->fetchers, "epoch", e->o.ahead, fetch_ahead, e);
        if (x)
                code = client__error_of(ret_error, x);
        if (code)
                orlop_epoch_close(e);
        else
                *ret = e;
        return code;
}

/* The slot of the next sample, or null if that is not ready before the deadline. */
static struct slot *await_locked(struct orlop_epoch *e, int64_t until_ns)
{
        for (;;) {
                for (struct slot *s = e->slots; s < e->slots + e->o.ahead + 2; s++)
                        if (s->ready && s->from == e->due)
                                return s;
                if (!e->is_awaited)
                        cond_broadcast(&e->room);
                e->is_awaited = true;
                if (!cond_wait_until(&e->came, &e->lock, until_ns))
                        return NULL;
        }
}

/* As await_locked(). This is also where the reader learns of a rate limit. */
static struct slot *await(struct orlop_epoch *e, unsigned timeout_ms)
{
        struct orlop_error refusal;
        if (e->reading && e->at < e->due)
                return e->reading;
        mutex_lock(&e->lock);
        struct slot *s = await_locked(e, clock_mono_ns() + (int64_t)timeout_ms * NS_PER_MS);
        bool reports = e->refusal.code && e->h->on_limit;
        if (reports)
                refusal = e->refusal;
        e->refusal.code = ORLOP_OK;
        mutex_unlock(&e->lock);
        if (reports)
                (void)e->h->on_limit(e->h->on_limit_arg, refusal.message);
        return s;
}

/* Waits for the batch that is due. The batch before it is freed first, which makes room. */
static struct slot *due(struct orlop_epoch *e)
{
        struct slot *s = e->reading;
        if (s && e->at < e->due)
                return s;
        mutex_lock(&e->lock);
        if (s) {
                orlop_batch_free(s->batch);
                *s = (struct slot){ .n = 0 };
                e->reading = NULL;
                cond_broadcast(&e->room);
        }
        mutex_unlock(&e->lock);
        do
                s = await(e, REPORT_MS);
        while (!s);
        LOCK_SCOPE(&e->lock);
        e->reading = s;
        e->due = s->from + s->n;
        e->is_awaited = false;
        cond_broadcast(&e->room);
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
        e->at++;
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
        return ORLOP_OK;
}

bool orlop_epoch_ready(struct orlop_epoch *e, unsigned timeout_ms)
{
        if (e->at == e->n || e->process != client__process())
                return true;
        return await(e, timeout_ms) != NULL;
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
                for (unsigned i = 0; i < ARRAY_LEN(e->slots); i++)
                        orlop_batch_free(e->slots[i].batch);
                cond_fini(&e->room);
                cond_fini(&e->came);
                mutex_fini(&e->lock);
        } /* else the threads are the parent's, and what they held at the fork stays as it was */
        free(e->order);
        free(e);
}

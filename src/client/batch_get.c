/* client/batch_get.c: many contents in memory: the archives that the server makes of them, taken apart.
 *
 * Where several targets have them, each is asked for its own at the same time, so that none passes contents through
 * another one. The answers stay as they came; a batch is a list of places in them. When a target can not give its part,
 * the same is asked for without naming one, and the cluster finds a way. Under a limit of requests, a batch is one request.
 *
 * With `plans`, the targets omit large erasure-coded objects, which are then read from their slices by GETs of their own.
 * What fails there is requested in another batch, without plans. */
#include <limits.h>

#include "client/priv.h"
#include "os/clock.h"
#include "os/pool.h"

#define REUSED_SAMPLE_MAX ((size_t)128 << 20) /* the memory of a larger sample is freed, since it would stay resident */
#define AT_ONCE 32u
#define PLANS_AT_ONCE 8u /* each has a connection for each data slice */
#define PIECES 8u /* of a batch that lacks too much: 256 items, of which a tenth is missing, then need one more round */
#define UNSPLIT_NS (60 * NS_PER_SEC) /* after a rate limit has refused a part */
#define LOOK_NS (100 * NS_PER_MS) /* for an interruption */

struct orlop_batch {
        struct buf *archives;
        unsigned narchives;
        size_t n;
        struct str items[]; /* p null: missing */
};

/* ---- parts ---- */

/* An item that its target has left out. */
struct omitted {
        const struct orlop_item *item;
        struct str *content; /* p stays null until it has been read */
        char *memory;
};

struct work {
        struct orlop *h;
        const struct orlop_bucket *b;
        struct client_batch_options o;
        void (*run)(struct work *w, unsigned task);
        unsigned ntasks;
        struct client_part *parts; /* the tasks are either these */
        struct omitted *omitted;   /* or these */
        size_t wanted_before;      /* of the allowance, when this batch began */
        atomic_bool plan_failed;
        _Atomic unsigned next;
        atomic_bool quit;
        struct mutex lock; /* all below */
        struct cond changed;
        unsigned helping; /* helpers that have not ended */
        enum orlop_code code;
        struct orlop_error error; /* the first */
};

/* With `latest`, each GET would ask the cloud. Under a rate limit, a batch that takes several requests would seldom get through. */
static bool wants_plans(const struct work *w)
{
        return w->o.plans && !w->h->latest && clock_mono_ns() >= MAX(w->h->no_plans_until_ns, w->h->unsplit_until_ns);
}

/* From its target, or from any. */
static enum orlop_code get_part(const struct work *w, const struct client_part *x, bool any, bool *ret_cut_off,
                                struct orlop_error *ret_error)
{
        AUTO_REPLY struct http_reply *r = NULL;
        const struct client_question q = { .items = x->items,
                                           .n = x->n,
                                           .format = ".tar",
                                           .target = any ? NULL : x->target,
                                           .place = any ? NULL : x->place,
                                           .missing_ok = w->o.missing_ok,
                                           .no_wait = true,
                                           .no_limit_wait = w->o.wait_for_limit != NULL,
                                           .etl = w->o.etl,
                                           .etl_args = w->o.etl_args,
                                           .plans = wants_plans(w),
                                           .sums = !w->o.etl };
        enum orlop_code code = client__batch_ask(w->h, w->b, &q, &r, ret_error);
        struct err *e = code ? NULL : client__batch_answer(r, w->b, x, q.plans);
        *ret_cut_off = err_code(e) == ERR_CLOSED;
        return e ? client__error_of(ret_error, e) : code;
}

/* Whether the cluster may have what this target could not give. */
static bool is_final(enum orlop_code code)
{
        return code == ORLOP_OK || code == ORLOP_NOT_FOUND || code == ORLOP_CANCELLED || code == ORLOP_NO_MEMORY;
}

static bool is_abandoned(const struct work *w)
{
        return w->o.allowance && w->o.allowance->exceeded > 0;
}

static void fail(struct work *w, enum orlop_code code, const struct orlop_error *error)
{
        LOCK_SCOPE(&w->lock);
        if (!w->code) {
                w->code = code;
                w->error = *error;
        }
        w->quit = true;
}

static void do_part(struct work *w, unsigned i)
{
        const struct client_part *x = &w->parts[i];
        struct orlop_error error;
        bool cut_off;
        enum orlop_code code = get_part(w, x, false, &cut_off, &error);
        if (code && error.status == 429)
                w->h->unsplit_until_ns = clock_mono_ns() + UNSPLIT_NS;
        if ((x->target ? !is_final(code) : cut_off) && !w->quit && !is_abandoned(w)) {
                client__owners_forget(w->h);
                code = get_part(w, x, true, &cut_off, &error);
        }
        if (code)
                fail(w, code, &error);
}

static void do_tasks(struct work *w)
{
        for (unsigned i; !w->quit && (i = atomic_fetch_add(&w->next, 1)) < w->ntasks;)
                w->run(w, i);
}

struct helper {
        struct pool_task task;
        struct work *w;
};

static void help(struct pool_task *t)
{
        struct work *w = CONTAINER_OF(t, struct helper, task)->w;
        client__stop = &w->quit;
        do_tasks(w);
        client__stop = NULL;
        LOCK_SCOPE(&w->lock);
        if (--w->helping == 0)
                cond_broadcast(&w->changed);
}

/* The caller may lose patience while others still work. */
static void wait_for(struct work *w, unsigned not_started)
{
        LOCK_SCOPE(&w->lock);
        for (w->helping -= not_started; w->helping > 0;) {
                (void)cond_wait_until(&w->changed, &w->lock, clock_mono_ns() + LOOK_NS);
                mutex_unlock(&w->lock);
                struct orlop_error error;
                if (client__interrupted(w->h))
                        fail(w, client__error(&error, ORLOP_CANCELLED, "cancelled"), &error);
                mutex_lock(&w->lock);
        }
}

struct pool *client__helpers_new(void)
{
        const struct pool_limits limits = { .max_running[POOL_BACKEND] = UINT_MAX };
        struct pool *p = NULL;
        err_free(pool_new(&limits, &p));
        return p;
}

static enum orlop_code run_tasks(struct work *w, unsigned at_once, struct orlop_error *ret_error)
{
        struct helper helpers[AT_ONCE - 1];
        ASSERT(w->ntasks > 0 && at_once <= AT_ONCE);
        unsigned wanted = MIN(w->ntasks, at_once) - 1, n = 0;
        struct pool *own = wanted > 0 && !w->o.helpers ? client__helpers_new() : NULL;
        struct pool *pool = own ? own : w->o.helpers;
        mutex_init(&w->lock, "batch", RANK_OS);
        cond_init(&w->changed);
        for (w->helping = wanted; pool && n < wanted; n++) { /* with fewer it takes longer */
                helpers[n] = (struct helper){ .task.run = help, .w = w };
                if (!pool_submit(pool, POOL_BACKEND, &helpers[n].task))
                        break;
        }
        do_tasks(w);
        wait_for(w, wanted - n);
        pool_free(own);
        cond_fini(&w->changed);
        mutex_fini(&w->lock);
        if (w->code && ret_error)
                *ret_error = w->error;
        return w->code;
}

/* ---- whose is what ---- */

/* The items in order of their owners, and where they stand in the batch. */
struct sorted {
        unsigned nparts;
        struct client_part *parts;
        struct orlop_item *items;
        struct str *contents;
        uint32_t *places;
};

static void sorted_fini(struct sorted *s)
{
        free(s->parts);
        free(s->items);
        free(s->contents);
        free(s->places);
}

/* False: memory is short; then one request does. */
static bool sort(struct sorted *s, const struct owners *o, const struct orlop_bucket *b,
                 const struct orlop_item *items, size_t n)
{
        struct bck bck;
        struct err *e = bck_make(str_of(b->name), str_of(b->provider), str_of(b->namespace_), &bck);
        AUTO_FREE uint16_t *owner = malloc(n * sizeof(*owner));
        AUTO_FREE size_t *at = calloc(o->n + 1, sizeof(*at)); /* where the next one of each owner goes */
        s->parts = calloc(o->n, sizeof(*s->parts));
        s->items = malloc(n * sizeof(*s->items));
        s->contents = malloc(n * sizeof(*s->contents));
        s->places = malloc(n * sizeof(*s->places));
        err_free(e);
        if (e || !owner || !at || !s->parts || !s->items || !s->contents || !s->places)
                return false;
        client__owners_of(o, bck, items, n, owner);
        for (size_t i = 0; i < n; i++)
                at[owner[i] + 1]++;
        for (unsigned i = 0; i < o->n; i++) {
                if (at[i + 1] > 0)
                        s->parts[s->nparts++] = (struct client_part){
                                .target = o->ids[i],
                                .place = &o->places[i],
                                .items = s->items + at[i],
                                .contents = s->contents + at[i],
                                .n = at[i + 1],
                        };
                at[i + 1] += at[i];
        }
        for (size_t i = 0; i < n; i++) {
                size_t to = at[owner[i]]++;
                s->items[to] = items[i];
                s->places[to] = (uint32_t)i;
        }
        return true;
}

static enum orlop_code get(struct work *w, struct orlop_batch *x, const struct orlop_item *items,
                           struct orlop_error *ret_error)
{
        struct client_part all = { .items = items, .contents = x->items, .n = x->n };
        struct sorted s = { .nparts = 0 };
        bool cancelled = false;
        bool splits = x->n > 0 && x->n <= UINT32_MAX && clock_mono_ns() >= w->h->unsplit_until_ns;
        struct owners *o = splits ? client__owners(w->h, &cancelled) : NULL;
        if (cancelled)
                return client__error(ret_error, ORLOP_CANCELLED, "cancelled");
        bool sorted = o && sort(&s, o, w->b, items, x->n);
        w->parts = sorted ? s.parts : &all;
        w->ntasks = sorted ? s.nparts : 1;
        w->run = do_part;
        ASSERT(w->ntasks > 0);
        x->archives = calloc(w->ntasks, sizeof(*x->archives));
        enum orlop_code code = x->archives ? ORLOP_OK : client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        for (; x->archives && x->narchives < w->ntasks; x->narchives++) {
                x->archives[x->narchives].limit = x->n == 1 ? CLIENT_SAMPLE_MAX : CLIENT_BATCH_MAX;
                w->parts[x->narchives].allowance = w->o.allowance;
                w->parts[x->narchives].archive = &x->archives[x->narchives];
        }
        if (!code)
                code = run_tasks(w, AT_ONCE, ret_error);
        for (size_t i = 0; sorted && !code && i < x->n; i++)
                x->items[s.places[i]] = s.contents[i];
        w->parts = NULL;
        sorted_fini(&s);
        client__owners_unref(o);
        return code;
}

enum orlop_code orlop_batch_get(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n, bool missing_ok,
                                struct orlop_batch **ret, struct orlop_error *ret_error)
{
        return orlop_batch_get_through(h, b, items, n, missing_ok, NULL, NULL, ret, ret_error);
}

struct piece_wait {
        struct orlop *h;
        struct client_retry *retry;
};

static bool wait_for_piece(void *arg, enum orlop_code *code, struct orlop_error *error)
{
        const struct piece_wait *w = arg;
        return client__retry(w->h, w->retry, code, error);
}

enum orlop_code orlop_batch_get_through(struct orlop *h, const struct orlop_bucket *b, const struct orlop_item *items, size_t n, bool missing_ok,
                                        const char *etl, const char *args, struct orlop_batch **ret, struct orlop_error *ret_error)
{
        struct client_retry retry = { .refusals = 0 };
        struct piece_wait wait = { h, &retry };
        const struct client_batch_options o = { .missing_ok = missing_ok, .etl = etl, .etl_args = args,
                                                .wait_for_limit = h->wait_for_limits ? wait_for_piece : NULL, .wait_arg = &wait };
        struct orlop_error own;
        ret_error = ret_error ? ret_error : &own; /* the status identifies a rate limit */
        for (bool awaited = false;;) {
                int64_t began = clock_mono_ns();
                enum orlop_code code = client__batch_get(h, b, items, n, &o, ret, ret_error);
                if (!code && awaited)
                        client__failover_done(h);
                awaited = client__is_transient(code) && h->target_lost_ns >= began && client__await_failover(h);
                if (!awaited && !client__retry(h, &retry, &code, ret_error))
                        return code;
        }
}

static bool add_archives(struct orlop_batch *x, const struct buf *archives, unsigned n)
{
        struct buf *all = realloc(x->archives, ((size_t)x->narchives + n) * sizeof(*all));
        if (!all)
                return false;
        memcpy(all + x->narchives, archives, n * sizeof(*all));
        x->archives = all;
        x->narchives += n;
        return true;
}

/* Moves the archives of `piece` into x. */
static enum orlop_code adopt(struct orlop_batch *x, struct orlop_batch *piece, struct orlop_error *ret_error)
{
        ASSERT(piece && piece->narchives > 0);
        if (!add_archives(x, piece->archives, piece->narchives))
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        piece->narchives = 0;
        return ORLOP_OK;
}

/* ---- omitted items ---- */

static bool is_omitted(struct str content)
{
        return !content.p && content.n > 0;
}

static void do_omitted(struct work *w, unsigned i)
{
        const struct omitted *x = &w->omitted[i];
        struct orlop_error error;
        if (w->plan_failed)
                return;
        enum orlop_code code = client__get_sized(w->h, w->b, x->item->object, x->memory, x->content->n);
        if (code == ORLOP_CANCELLED)
                fail(w, client__error(&error, code, "cancelled"), &error);
        else if (code)
                w->plan_failed = true;
        else
                x->content->p = x->memory;
}

/* They share one more archive. False: memory is short, or they are larger than their parts may be. */
static bool place_omitted(struct orlop_batch *x, struct omitted *list, unsigned n)
{
        size_t limit = x->n == 1 ? CLIENT_SAMPLE_MAX : x->narchives * CLIENT_BATCH_MAX, total = 0;
        for (unsigned i = 0; i < n && total <= limit; i++)
                total += list[i].content->n;
        if (total > limit || !add_archives(x, &(struct buf){ .limit = limit }, 1))
                return false;
        struct buf *memory = &x->archives[x->narchives - 1];
        client__memory_take(memory, total);
        for (unsigned i = 0; i < n && !memory->bad; memory->n += list[i++].content->n)
                list[i].memory = memory->p + memory->n;
        return !memory->bad;
}

/* Gets those that are still omitted by an ordinary batch. */
static enum orlop_code get_without_plans(const struct work *w, struct orlop_batch *x, struct orlop_error *ret_error)
{
        struct client_batch_options o = w->o;
        struct orlop_batch *rest = NULL;
        AUTO_FREE struct orlop_item *items = malloc(w->ntasks * sizeof(*items));
        unsigned n = 0;
        if (!items)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        for (unsigned i = 0; i < w->ntasks; i++) {
                if (is_omitted(*w->omitted[i].content)) {
                        items[n] = *w->omitted[i].item;
                        if (o.allowance) /* the response takes these bytes again */
                                o.allowance->wanted -= MIN(w->omitted[i].content->n, CLIENT_SAMPLE_MAX);
                        w->omitted[n++] = w->omitted[i];
                }
        }
        o.plans = false;
        enum orlop_code code = client__batch_get(w->h, w->b, items, n, &o, &rest, ret_error);
        if (!code)
                code = adopt(x, rest, ret_error);
        for (unsigned i = 0; !code && i < n; i++)
                *w->omitted[i].content = rest->items[i];
        orlop_batch_free(rest);
        return code;
}

static enum orlop_code get_omitted(const struct work *parts, struct orlop_batch *x, const struct orlop_item *items,
                                   struct orlop_error *ret_error)
{
        struct work w = { .h = parts->h, .b = parts->b, .o = parts->o, .run = do_omitted };
        for (size_t i = 0; i < x->n; i++)
                w.ntasks += is_omitted(x->items[i]);
        if (w.ntasks == 0)
                return ORLOP_OK;
        AUTO_FREE struct omitted *list = w.omitted = calloc(w.ntasks, sizeof(*list));
        if (!list)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        for (size_t i = 0, n = 0; i < x->n; i++) {
                if (is_omitted(x->items[i])) {
                        list[n++] = (struct omitted){ .item = &items[i], .content = &x->items[i] };
                        (void)client__allowance_take(w.o.allowance, MIN(x->items[i].n, CLIENT_SAMPLE_MAX));
                }
        }
        if (is_abandoned(&w))
                return client__error(ret_error, ORLOP_FAILED, "the batch exceeds its share of the memory");
        w.plan_failed = !place_omitted(x, list, w.ntasks);
        enum orlop_code code = w.plan_failed ? ORLOP_OK : run_tasks(&w, PLANS_AT_ONCE, ret_error);
        return !code && w.plan_failed ? get_without_plans(&w, x, ret_error) : code;
}

/* ---- a whole batch ---- */

/* A node refuses a request with more than get_batch.max_soft_errs missing items. That setting is at least 1, so
 * smaller requests succeed in the end. */
static enum orlop_code get_in_pieces(const struct work *w, struct orlop_batch *x, const struct orlop_item *items,
                                     struct orlop_error *ret_error)
{
        size_t step = (x->n + PIECES - 1) / PIECES;
        while (x->narchives > 0)
                client__memory_give(&x->archives[--x->narchives]);
        if (w->o.allowance)
                w->o.allowance->wanted = w->wanted_before;
        for (size_t at = 0; at < x->n; at += step) {
                struct orlop_batch *piece = NULL;
                enum orlop_code code;
                do
                        code = client__batch_get(w->h, w->b, items + at, MIN(step, x->n - at), &w->o, &piece, ret_error);
                while (code && ret_error->status == 429 && w->o.wait_for_limit && w->o.wait_for_limit(w->o.wait_arg, &code, ret_error));
                if (!code)
                        code = adopt(x, piece, ret_error);
                if (!code)
                        memcpy(x->items + at, piece->items, piece->n * sizeof(x->items[0]));
                orlop_batch_free(piece);
                if (code)
                        return code;
        }
        return ORLOP_OK;
}

enum orlop_code client__batch_get(struct orlop *h, const struct orlop_bucket *b,
                                  const struct orlop_item *items, size_t n,
                                  const struct client_batch_options *o, struct orlop_batch **ret,
                                  struct orlop_error *ret_error)
{
        struct work w = { .h = h, .b = b, .o = *o, .wanted_before = o->allowance ? o->allowance->wanted : 0 };
        struct orlop_batch *x = calloc(1, sizeof(*x) + n * sizeof(x->items[0]));
        if (!x)
                return client__error(ret_error, ORLOP_NO_MEMORY, "out of memory");
        x->n = n;
        enum orlop_code code = get(&w, x, items, ret_error);
        if (!code && o->plans)
                code = get_omitted(&w, x, items, ret_error);
        else if (code == ORLOP_NOT_FOUND && o->missing_ok && n > 1 && strstr(w.error.message, "max_soft_errs"))
                code = get_in_pieces(&w, x, items, ret_error);
        if (code)
                orlop_batch_free(x);
        else
                *ret = x;
        return code;
}

const void *orlop_batch_item(const struct orlop_batch *x, size_t i, size_t *ret_n)
{
        ASSERT(i < x->n);
        *ret_n = x->items[i].n;
        return x->items[i].p;
}

void orlop_batch_free(struct orlop_batch *x)
{
        if (!x)
                return;
        for (unsigned i = 0; i < x->narchives; i++) {
                if (x->n == 1 && x->archives[i].cap > REUSED_SAMPLE_MAX)
                        buf_fini(&x->archives[i]);
                else
                        client__memory_give(&x->archives[i]);
        }
        free(x->archives);
        free(x);
}

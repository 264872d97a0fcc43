/* cli/bench/load.c: one test. Each worker takes the next number and sends one request for it.
 *
 * A worker sends every request whose number it has taken, so the pieces of a set have no gaps
 * unless a request fails. The first failure stops all workers. */
#include <inttypes.h>
#include <string.h>

#include "cli/bench/bench.h"
#include "cli/bench/s3.h"
#include "client/attempts.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/random.h"
#include "os/sysinfo.h"

#define NAME_SIZE (ORLOP_OBJECT_MAX + 32)
#define BATCH_OBJECTS ((uint64_t)256)
#define BATCH_BYTES ((uint64_t)16 << 20)
#define POLL_NS (20 * NS_PER_MS)
#define ROOM_POLL_NS (2 * NS_PER_MS)
#define DELETE_ATTEMPTS 50
#define DELETE_PAUSE_NS (200 * NS_PER_MS)
#define JUDGED_FROM_NS (200 * NS_PER_MS) /* CPU time is too coarse for shorter tests */
#define BUSY_PCT 90

/* The members above `next` are immutable while the workers run. The others are atomic. */
struct load {
        struct bench *bench; /* workers change only the atomic members of its room */
        const struct bench_test *test;
        const struct bench_set *set;
        struct orlop_upload *upload; /* of the checkpoint */
        uint32_t *order;             /* in which objects are read; null: ascending */
        uint64_t pieces;             /* of one pass over the set */
        uint64_t step;               /* pieces of one request */
        int64_t deadline_ns;

        _Atomic uint64_t next, requests;
        _Atomic int64_t end_ns;     /* of the last worker */
        atomic_uint started, ended; /* workers */
        atomic_int code;            /* of the first failure */
        struct cli_progress progress;
        struct cli_latency latency;
};

/* The body of one request or response. */
struct body {
        struct bench_cursor at;
        uint64_t begin, end;
        bool wrong; /* at.offset is the first byte that differs from what was written */
};

/* ---- names and data ---- */

static bool is_checkpoint(const struct load *l)
{
        return l->test->kind == BENCH_CHECKPOINT;
}

static const char *name_of(const struct load *l, uint64_t piece, char buf[static NAME_SIZE])
{
        const char *prefix = l->bench->at.object;
        if (is_checkpoint(l))
                snprintf(buf, NAME_SIZE, "%scheckpoint", prefix);
        else
                snprintf(buf, NAME_SIZE, "%s%s/%07" PRIu64, prefix,
                         l->test->kind == BENCH_SMALL ? "small" : "large", piece);
        return buf;
}

static struct body body_of(const struct load *l, uint64_t piece)
{
        uint64_t object = is_checkpoint(l) ? 0 : piece;
        uint64_t begin = is_checkpoint(l) ? piece * l->set->size : 0;
        return (struct body){ { &l->bench->pool, object * BENCH_KINDS + l->test->kind, begin },
                              begin,
                              begin + l->set->size,
                              false };
}

static bool body_read(void *arg, void *p, size_t n, size_t *ret_n)
{
        struct body *body = arg;
        *ret_n = (size_t)MIN((uint64_t)n, body->end - body->at.offset);
        bench_data_fill(&body->at, p, *ret_n);
        /* A write whose body is complete is awaited, or it could commit after the cleanup. */
        return *ret_n == 0 || !cli__interrupted();
}

static bool body_rewind(void *arg)
{
        struct body *body = arg;
        body->at.offset = body->begin;
        return true;
}

static bool body_check(void *arg, const void *p, size_t n)
{
        struct body *body = arg;
        size_t expected = (size_t)MIN((uint64_t)n, body->end - body->at.offset);
        body->wrong = !bench_data_check(&body->at, p, expected) || n > expected;
        return !body->wrong && !cli__interrupted();
}

/* ---- requests ---- */

static enum orlop_code judge(const struct body *body, const char *name, struct orlop_error *e)
{
        if (!body->wrong && body->at.offset == body->end)
                return ORLOP_OK;
        *e = (struct orlop_error){ .code = ORLOP_CHECKSUM };
        snprintf(e->message, sizeof(e->message),
                 "%.900s differs from what was written, at byte %" PRIu64, name, body->at.offset);
        return e->code;
}

static enum orlop_code write_piece(const struct load *l, struct orlop *h, uint64_t piece,
                                   struct orlop_error *e)
{
        char name[NAME_SIZE];
        struct body body = body_of(l, piece);
        const struct orlop_source source = { (int64_t)l->set->size, body_read, body_rewind, &body };
        if (is_checkpoint(l))
                return orlop_upload_part(l->upload, (unsigned)piece + 1, &source, e);
        return orlop_put(h, &l->bench->at.bucket, name_of(l, piece, name), &source, NULL, NULL, e);
}

static uint64_t piece_to_read(const struct load *l, uint64_t number)
{
        return l->order ? l->order[number % l->pieces] : number % l->pieces;
}

static bool discard(void *arg, const void *p, size_t n)
{
        (void)p;
        *(uint64_t *)arg += n;
        return !cli__interrupted();
}

/* liborlop verifies the objects' checksums. *bytes grows by the data that has arrived. */
static enum orlop_code read_existing(const struct load *l, struct orlop *h, uint64_t first,
                                     uint64_t *bytes, struct orlop_error *e)
{
        const struct orlop_bucket *bucket = &l->bench->at.bucket;
        struct orlop_item items[BATCH_OBJECTS];
        struct orlop_batch *batch = NULL;
        if (l->test->action != BENCH_BATCH)
                return orlop_get(h, bucket, l->set->existing[piece_to_read(l, first)].name, NULL,
                                 discard, bytes, NULL, e);
        for (size_t i = 0; i < l->step; i++)
                items[i] = (struct orlop_item){
                        .object = l->set->existing[piece_to_read(l, first + i)].name
                };
        enum orlop_code code = orlop_batch_get(h, bucket, items, l->step, false, &batch, e);
        for (size_t i = 0, n = 0; !code && i < l->step; i++)
                *bytes += orlop_batch_item(batch, i, &n) ? n : 0;
        orlop_batch_free(batch);
        return code;
}

static enum orlop_code read_piece(const struct load *l, struct orlop *h, uint64_t number,
                                  struct orlop_error *e)
{
        char name[NAME_SIZE];
        uint64_t piece = piece_to_read(l, number);
        struct body body = body_of(l, piece);
        const struct orlop_get_options range = { .offset = (int64_t)body.begin,
                                                 .length = (int64_t)l->set->size };
        enum orlop_code code =
                orlop_get(h, &l->bench->at.bucket, name_of(l, piece, name),
                          is_checkpoint(l) ? &range : NULL, body_check, &body, NULL, e);
        return code && !body.wrong ? code : judge(&body, name, e);
}

static enum orlop_code read_batch(const struct load *l, struct orlop *h, uint64_t first,
                                  struct orlop_error *e)
{
        struct orlop_item items[BATCH_OBJECTS];
        struct orlop_batch *batch = NULL;
        AUTO_FREE char *names = malloc(BATCH_OBJECTS * NAME_SIZE);
        if (!names) {
                *e = (struct orlop_error){ .code = ORLOP_NO_MEMORY };
                return e->code;
        }
        for (size_t i = 0; i < l->step; i++)
                items[i] = (struct orlop_item){ .object = name_of(l, piece_to_read(l, first + i),
                                                                  names + i * NAME_SIZE) };
        enum orlop_code code =
                orlop_batch_get(h, &l->bench->at.bucket, items, l->step, false, &batch, e);
        for (size_t i = 0; !code && i < l->step; i++) {
                struct body body = body_of(l, piece_to_read(l, first + i));
                size_t n = 0;
                const void *data = orlop_batch_item(batch, i, &n);
                if (data)
                        body_check(&body, data, n);
                code = judge(&body, names + i * NAME_SIZE, e);
        }
        orlop_batch_free(batch);
        return code;
}

/* After Ctrl-C, liborlop returns CANCELLED instead of waiting for a busy node. */
static enum orlop_code delete_piece(const struct load *l, struct orlop *h, uint64_t piece,
                                    struct orlop_error *e)
{
        char name[NAME_SIZE];
        for (unsigned attempt = 1;; attempt++) {
                enum orlop_code code =
                        orlop_remove(h, &l->bench->at.bucket, name_of(l, piece, name), e);
                if (code == ORLOP_NOT_FOUND) /* its write has failed */
                        return ORLOP_OK;
                if ((code != ORLOP_BUSY && code != ORLOP_CANCELLED) || attempt == DELETE_ATTEMPTS)
                        return code;
                clock_sleep_ns(DELETE_PAUSE_NS);
        }
}

/* Frees the error. */
static enum orlop_code convert(struct err *from, struct orlop_error *e)
{
        if (from == NULL)
                return ORLOP_OK;
        char text[sizeof(e->message)];
        *e = (struct orlop_error){ .code = ORLOP_FAILED };
        snprintf(e->message, sizeof(e->message), "%s", err_text(from, text, sizeof(text)));
        err_free(from);
        return e->code;
}

static enum orlop_code send_s3(const struct load *l, unsigned turn, uint64_t number,
                               struct orlop_error *e)
{
        struct bench_s3 *s3 = l->bench->s3;
        uint64_t piece = piece_to_read(l, number);
        struct body body = body_of(l, piece);
        char name[NAME_SIZE];
        name_of(l, piece, name);
        if (l->test->action == BENCH_DELETE)
                return convert(bench_s3_delete(s3, turn, name), e);
        if (l->test->action == BENCH_WRITE) {
                unsigned part = is_checkpoint(l) ? (unsigned)piece + 1 : 0;
                return convert(bench_s3_put(s3, turn, name, part, body.at, l->set->size), e);
        }
        if (convert(bench_s3_get(s3, turn, name, body.begin, is_checkpoint(l) ? l->set->size : 0,
                                 body_check, &body),
                    e))
                return e->code;
        return cli__interrupted() ? ORLOP_OK : judge(&body, name, e);
}

static enum orlop_code send_request(const struct load *l, struct orlop *h, uint64_t number,
                                    struct orlop_error *e)
{
        switch (l->test->action) {
        case BENCH_WRITE:
                return write_piece(l, h, number, e);
        case BENCH_BATCH:
                return read_batch(l, h, number, e);
        case BENCH_DELETE:
                return delete_piece(l, h, number, e);
        default:
                return read_piece(l, h, number, e);
        }
}

/* ---- workers ---- */

static void fail(struct load *l, const struct orlop_error *e)
{
        int none = CLI_OK;
        if (atomic_compare_exchange_strong(&l->code, &none, cli__exit_code(e->code)))
                cli__fail(e, "%s", l->test->name);
}

static bool repeats(const struct load *l)
{
        return !l->set->existing &&
               (l->test->action == BENCH_REPEAT || l->test->action == BENCH_BATCH);
}

static unsigned jobs_of(const struct load *l)
{
        return l->test->action == BENCH_WRITE ? l->set->write_jobs : l->set->jobs;
}

static bool is_late(const struct load *l)
{
        return clock_mono_ns() >= l->deadline_ns;
}

/* Waits for the room for one piece. */
static bool take_write(struct load *l, uint64_t *ret)
{
        struct bench_room *room = &l->bench->room;
        for (;;) {
                if (l->code || cli__interrupted() || room->used_up || l->next >= l->pieces ||
                    (is_late(l) && l->next > 0))
                        return false;
                if (bench_room_take(room, l->set->size))
                        break;
                clock_sleep_ns(ROOM_POLL_NS);
        }
        *ret = atomic_fetch_add(&l->next, 1);
        if (*ret >= l->pieces)
                bench_room_finish(room, l->set->size);
        return *ret < l->pieces;
}

/* Takes the number of the next piece. False: the test is over. */
static bool take(struct load *l, uint64_t *ret)
{
        if (l->test->action == BENCH_WRITE)
                return take_write(l, ret);
        if (l->code || (cli__interrupted() && l->test->action != BENCH_DELETE))
                return false;
        *ret = atomic_fetch_add(&l->next, l->step);
        if (l->set->existing)
                return *ret + l->step <= l->pieces && (*ret == 0 || !is_late(l));
        return *ret < l->pieces || (repeats(l) && !is_late(l));
}

static void work(void *arg)
{
        struct load *l = arg;
        const struct bench *b = l->bench;
        unsigned turn = l->started++;
        for (uint64_t number; take(l, &number);) {
                struct orlop_error e;
                int64_t start = clock_mono_ns();
                struct orlop *h = b->handles[turn++ % b->handle_count];
                uint64_t bytes = l->set->existing ? 0 : l->step * l->set->size;
                enum orlop_code code = l->set->existing ? read_existing(l, h, number, &bytes, &e)
                                       : b->s3          ? send_s3(l, turn, number, &e)
                                                        : send_request(l, h, number, &e);
                if (l->test->action == BENCH_WRITE)
                        bench_room_finish(&l->bench->room, l->set->size);
                if (code) {
                        fail(l, &e);
                        break;
                }
                cli__latency_add(&l->latency, clock_mono_ns() - start);
                l->requests++;
                l->progress.done += l->step;
                l->progress.bytes += bytes;
        }
        l->end_ns = clock_mono_ns();
        l->ended++;
}

static void run_workers(struct load *l)
{
        struct crew workers = { 0 };
        struct err *e = crew_start(&workers, "orlop-bench", jobs_of(l), work, l);
        if (e) {
                l->code = cli__fail_err(e);
                return;
        }
        while (l->ended < workers.n) {
                l->progress.total = MAX(l->pieces, atomic_load(&l->progress.done));
                l->progress.bytes_total = l->progress.total * l->set->size;
                cli__progress_tick(&l->progress);
                bool writes = l->test->action == BENCH_WRITE && l->next < l->pieces;
                if (writes)
                        bench_room_renew(l->bench, l->set->size);
                clock_sleep_ns(writes ? ROOM_POLL_NS : POLL_NS);
        }
        crew_join(&workers);
        cli__progress_end(&l->progress);
}

static void write_checkpoint(struct load *l)
{
        char name[NAME_SIZE];
        struct orlop_error e;
        if (orlop_upload_begin(l->bench->cli->h, &l->bench->at.bucket, name_of(l, 0, name),
                               &l->upload, &e)) {
                l->bench->upload_left = e.status == 0 || e.status >= 500;
                fail(l, &e);
                return;
        }
        run_workers(l);
        if (l->code || cli__interrupted() || l->requests == 0) {
                l->bench->upload_left = !client_upload_abort(l->upload);
        } else if (orlop_upload_complete(l->upload, (unsigned)l->requests, &e)) {
                fail(l, &e);
                l->bench->upload_left = !client_upload_abort(l->upload);
        }
        l->end_ns = clock_mono_ns();
}

static void write_s3_checkpoint(struct load *l)
{
        struct bench_s3 *s3 = l->bench->s3;
        char name[NAME_SIZE];
        struct orlop_error e;
        if (convert(bench_s3_begin(s3, name_of(l, 0, name), (unsigned)l->pieces), &e)) {
                fail(l, &e);
                return;
        }
        run_workers(l);
        bool whole = !l->code && !cli__interrupted() && l->requests > 0;
        if (whole && convert(bench_s3_end(s3, name, (unsigned)l->requests), &e))
                fail(l, &e);
        if (!whole || l->code)
                l->bench->upload_left = convert(bench_s3_end(s3, name, 0), &e) != ORLOP_OK;
        l->end_ns = clock_mono_ns();
}

/* ---- a test ---- */

static struct err *prepare(struct load *l)
{
        enum bench_action action = l->test->action;
        l->pieces = action == BENCH_WRITE ? l->set->planned : l->set->begun;
        if (action == BENCH_DELETE && is_checkpoint(l))
                l->pieces = 1;
        ASSERT(l->pieces > 0 && l->pieces <= UINT32_MAX);
        l->step = 1;
        if (action == BENCH_BATCH)
                l->step = MAX(MIN(MIN(BATCH_OBJECTS, l->pieces), BATCH_BYTES / l->set->size), 1u);
        if (action == BENCH_WRITE || action == BENCH_DELETE || is_checkpoint(l))
                return NULL;
        l->order = calloc(l->pieces, sizeof(*l->order));
        if (!l->order)
                return err_static(ERR_NO_MEMORY);
        orlop_epoch_order(random_u64(), 0, (uint32_t)l->pieces, l->order);
        return NULL;
}

static void judge_cpu(const struct load *l, const struct sysinfo_cpu_mem *before,
                      const struct sysinfo_cpu_mem *after, struct bench_result *r)
{
        uint64_t used_ms = after->cpu_user_ms + after->cpu_system_ms - before->cpu_user_ms -
                           before->cpu_system_ms;
        r->cores = (double)used_ms * (double)NS_PER_MS / (double)r->elapsed_ns;
        if (r->elapsed_ns < JUDGED_FROM_NS)
                return;
        r->client_limited = 100 * r->cores >= BUSY_PCT * MIN(sysinfo_cpus(), jobs_of(l));
        r->host_busy = after->cpu_util_pct >= BUSY_PCT;
}

static uint64_t failed_attempts(const struct load *l)
{
        return client_failed_attempts() + bench_s3_retries(l->bench->s3);
}

static struct err *measure(struct load *l, struct bench_result *ret)
{
        struct sysinfo_cpu_mem before, after;
        TRY(sysinfo_read(&before));
        int64_t start = clock_mono_ns(), wall = clock_wall_ns();
        uint64_t failed_before = failed_attempts(l);
        l->deadline_ns = start + l->bench->time_ns;
        if (l->test->action == BENCH_WRITE && is_checkpoint(l))
                (l->bench->s3 ? write_s3_checkpoint : write_checkpoint)(l);
        else
                run_workers(l);
        *ret = (struct bench_result){
                .requests = l->requests,
                .objects = is_checkpoint(l) ? l->requests > 0 : l->requests * l->step,
                .bytes = l->test->action == BENCH_DELETE ? 0 : atomic_load(&l->progress.bytes),
                .retries = failed_attempts(l) - failed_before,
                .start_ns = wall,
                .elapsed_ns = MAX(atomic_load(&l->end_ns) - start, 1),
                .p50_ns = cli__latency_pct(&l->latency, 50),
                .p99_ns = cli__latency_pct(&l->latency, 99)
        };
        TRY(sysinfo_read(&after));
        judge_cpu(l, &before, &after, ret);
        return NULL;
}

int bench_load(struct bench *b, const struct bench_test *test, struct bench_result *ret)
{
        struct bench_set *set = &b->sets[test->kind];
        struct load l = { .bench = b, .test = test, .set = set };
        struct err *e = prepare(&l);
        cli__progress_init(b->cli, b->args, &l.progress);
        /* The end of these tests is not known. */
        l.progress.scanning = repeats(&l) || test->action == BENCH_WRITE || b->read_only;
        if (test->action == BENCH_WRITE) {
                b->room.used_up = false;
                b->room.checked_ns = 0;
                bench_room_renew(b, set->size);
        }
        if (!e)
                e = measure(&l, ret);
        free(l.order);
        if (test->action == BENCH_WRITE) {
                set->begun = MIN(atomic_load(&l.next), l.pieces);
                ret->out_of_room = b->room.used_up && set->begun < l.pieces;
        }
        if (e)
                return cli__fail_err(e);
        return cli__interrupted() && test->action != BENCH_DELETE ? CLI_INTERRUPTED : l.code;
}

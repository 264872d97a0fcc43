/* etl/function.c: an object through a function of a shared library or a Python class, in one of several workers that
 * each handle one object at a time (caller.h). Workers start on demand and stay while the ETL runs. One that exits, hangs or
 * outgrows its memory is ended and replaced. */
#define LOG_FOLDER "etl"
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "etl/channel.h"
#include "etl/function.h"
#include "etl/orlop_etl.h"
#include "os/clock.h"
#include "os/sock.h"

#define PIECE ((size_t)64 * 1024)
#define CALLERS_MAX 48u          /* a warden has room for 64 runs */
#define CALLERS_EASY 8u          /* as many as threads that change a batch */
#define BUSY_NS (20 * NS_PER_MS) /* who has waited so long has slow functions before him: they may be more */
#define LAST_NS (2 * NS_PER_SEC) /* for the warden to say how one has ended */
#define WHY_MAX ((size_t)2000)
#define APART_MAX 64u
#define APART_NS NS_PER_SEC
#define QUICK_NS (20 * NS_PER_MS) /* with all that a busy machine adds */
#define REST_NS (10 * NS_PER_SEC)
#define QUICK_ROW 8u
#define STOP_NS (2 * NS_PER_SEC)
#define LOOK_NS (20 * NS_PER_MS)

/* ---- the processes ---- */

static void free_caller(struct caller *c)
{
        int *ends[] = { &c->run.in, &c->run.out, &c->run.err, &c->run.tray, &c->run.leash }; /* the last kills it, if it lives */
        for (size_t i = 0; i < ARRAY_LEN(ends); i++)
                etl__close(ends[i]);
        if (c->tray != NULL)
                (void)munmap(c->tray, sizeof(*c->tray));
        buf_fini(&c->room);
        free(c);
}

void etl__caller_end(struct transformer *t, struct caller *c)
{
        bool apart = c != NULL && c->apart;
        if (c != NULL)
                free_caller(c);
        LOCK_SCOPE(&t->lock);
        t->ncallers -= !apart;
        t->napart -= apart;
        cond_signal(&t->free_caller);
}

/* What runs there has it, too, but can not make it shorter. */
static struct err *map_tray(struct caller *c)
{
        struct stat st;
        if (!(fcntl(c->run.tray, F_GET_SEALS) & F_SEAL_SHRINK) || fstat(c->run.tray, &st) != 0 || st.st_size < (off_t)sizeof(*c->tray))
                return err_new(ERR_INTERNAL, "a function's memory");
        void *p = mmap(NULL, sizeof(*c->tray), PROT_READ | PROT_WRITE, MAP_SHARED, c->run.tray, 0);
        if (p == MAP_FAILED)
                return err_sys(errno, "a function's memory");
        c->tray = p;
        c->tray->cpu = -1;
        etl__close(&c->run.tray);
        return NULL;
}

/* Why a worker has exited, with its last output. *ret_memory may be null. */
static struct err *how_it_ended(struct transformer *t, const struct caller *c, enum etl_memory *ret_memory)
{
        char told[2 + ETL_LAST_OUTPUT], most[32];
        struct err *e = sock_wait(c->run.leash, POLLIN, clock_mono_ns() + LAST_NS);
        err_free(e);
        ssize_t n = e == NULL ? read(c->run.leash, told, sizeof(told)) : 0;
        if (n < 2)
                return err_new(ERR_INVALID, "the worker has exited");
        struct str output = str_trim((struct str){ told + 2, (size_t)n - 2 });
        const char *intro = output.n > 0 ? "; last output: " : "";
        int status = (unsigned char)told[1];
        if (ret_memory != NULL)
                *ret_memory = (enum etl_memory)told[0];
        if (told[0] != ETL_MEMORY_FINE)
                return err_new(ERR_INVALID, "the worker was killed: it uses more memory than %s%s" STR_FMT,
                               str_size_text(t->spec.start.memory, most), intro, STR_ARG(output));
        if (status > 128)
                return err_new(ERR_INVALID, "the worker has crashed (signal %d)%s" STR_FMT, status - 128, intro, STR_ARG(output));
        return err_new(ERR_INVALID, "the worker has exited (exit status %d)%s" STR_FMT, status, intro, STR_ARG(output));
}

static struct err *await_input(struct transformer *t, int fd, int64_t deadline_ns)
{
        for (;;) {
                struct err *e = sock_wait(fd, POLLIN, MIN(deadline_ns, clock_mono_ns() + LOOK_NS));
                if (err_code(e) != ERR_TIMEOUT || clock_mono_ns() >= deadline_ns)
                        return e;
                err_free(e);
                if (stop_requested())
                        return err_static(ERR_CANCELLED);
                (void)etl__log_read(t); /* nobody else does during the first start */
        }
}

static struct err *await_greeting(struct transformer *t, struct caller *c, int64_t deadline_ns)
{
        char greeting[1 + sizeof(c->port)];
        TRY(await_input(t, c->run.out, deadline_ns));
        ssize_t n = read(c->run.out, greeting, sizeof(greeting));
        if (n == sizeof(greeting) && greeting[0] == 'h' && t->spec.is_class)
                memcpy(&c->port, greeting + 1, sizeof(c->port));
        if (n > 0)
                return NULL;
        /* The reason comes with the worker's exit, which can be long after it has closed its output. */
        TRY(await_input(t, c->run.leash, deadline_ns));
        return how_it_ended(t, c, NULL);
}

static struct err *load(struct transformer *t, struct caller *c, int64_t deadline_ns)
{
        if (buf_reserve(&c->room, PIECE + 4096) == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY((t->spec.is_class ? etl__warden_work : etl__warden_call)(t->warden, t->spec.command, &c->run));
        if (!t->spec.is_class)
                TRY(map_tray(c));
        return await_greeting(t, c, deadline_ns);
}

/* One more, which counts already. */
static struct err *begin(struct transformer *t, int64_t deadline_ns, struct caller **ret)
{
        struct caller *c = calloc(1, sizeof(*c));
        if (c != NULL)
                c->run = (struct etl_run){ -1, -1, -1, -1, -1 };
        struct err *e = c != NULL ? load(t, c, deadline_ns) : err_static(ERR_NO_MEMORY);
        if (e != NULL)
                etl__caller_end(t, c);
        else
                *ret = c;
        return e;
}

/* Null: the caller begins one, which counts already. TIMEOUT. */
static struct err *find(struct transformer *t, int64_t deadline_ns, struct caller **ret)
{
        unsigned most = MIN(CALLERS_MAX, MAX(t->spec.start.processes / 2, 1u)), easy = MIN(CALLERS_EASY, most);
        bool slow = false;
        if (t->spec.is_class)
                most = easy = atomic_load(&t->workers);
        LOCK_SCOPE(&t->lock);
        *ret = NULL;
        while (list_empty(&t->callers)) {
                if (t->ncallers < (slow ? most : easy) && !atomic_load(&t->over)) {
                        t->ncallers++;
                        return NULL;
                }
                if (clock_mono_ns() > deadline_ns || atomic_load(&t->over))
                        return err_static(ERR_TIMEOUT);
                slow = !cond_wait_until(&t->free_caller, &t->lock, MIN(deadline_ns, clock_mono_ns() + BUSY_NS)) || slow;
        }
        *ret = LIST_ENTRY(t->callers.next, struct caller, link);
        list_remove(&(*ret)->link);
        return NULL;
}

struct err *etl__caller_get(struct transformer *t, int64_t deadline_ns, struct caller **ret)
{
        TRY(find(t, deadline_ns, ret));
        return *ret != NULL ? NULL : begin(t, deadline_ns, ret);
}

void etl__caller_put(struct transformer *t, struct caller *c)
{
        mutex_lock(&t->lock);
        bool over = atomic_load(&t->over);
        if (!over) {
                list_prepend(&t->callers, &c->link);
                cond_signal(&t->free_caller);
        }
        mutex_unlock(&t->lock);
        if (over)
                etl__caller_end(t, c);
}

/* ---- one object ---- */

/* CLOSED: the process has ended before it had the whole question. */
static struct err *give(struct caller *c, int64_t deadline_ns)
{
        for (size_t at = 0; at < c->room.n;) {
                ssize_t sent = write(c->run.in, c->room.p + at, c->room.n - at);
                if (sent > 0)
                        at += (size_t)sent;
                else if (errno == EAGAIN)
                        TRY(sock_wait(c->run.in, POLLOUT, deadline_ns));
                else if (errno != EINTR)
                        return err_static(ERR_CLOSED);
        }
        buf_clear(&c->room);
        return NULL;
}

static struct err *ask(struct caller *c, struct str args, const struct etl_input *in, int64_t deadline_ns)
{
        struct buf *b = &c->room;
        struct etl_question q = { .size = in->size, .name = (uint32_t)(strlen(in->bck->name) + 1 + in->object.n + 1), .args = (uint32_t)args.n + 1 };
        buf_clear(b);
        buf_add(b, &q, sizeof(q));
        for (uint64_t at = 0; at < in->size;) {
                size_t n = (size_t)MIN((uint64_t)PIECE, in->size - at);
                char *p = buf_reserve(b, n);
                TRY(p == NULL ? err_static(ERR_NO_MEMORY) : in->read(in->arg, at, p, n));
                b->n += n;
                at += n;
                if (at < in->size)
                        TRY(give(c, deadline_ns));
        }
        buf_adds(b, str_of(in->bck->name));
        buf_addc(b, '/');
        buf_adds(b, in->object);
        buf_addc(b, '\0');
        buf_adds(b, args);
        buf_addc(b, '\0');
        TRY(buf_err(b));
        return give(c, deadline_ns);
}

/* Fills the room with what there is of the answer. */
static struct err *take(struct caller *c, int64_t deadline_ns)
{
        for (;;) {
                TRY(sock_wait(c->run.out, POLLIN, deadline_ns));
                ssize_t n = read(c->run.out, c->room.p, PIECE);
                c->room.n = (size_t)MAX(n, 0);
                if (n > 0)
                        return NULL;
                if (n == 0 || (errno != EAGAIN && errno != EINTR))
                        return err_static(ERR_CLOSED);
        }
}

/* *ret_refused: the function itself has said no, which is the error. */
static struct err *take_answer(struct transformer *t, struct caller *c, struct etl_attempt *attempt, int64_t deadline_ns, uint64_t *ret_size, bool *ret_refused)
{
        char why[WHY_MAX];
        struct etl_answer a;
        uint64_t size = 0;
        size_t said = 0;
        TRY(take(c, deadline_ns));
        if (c->room.n < sizeof(a)) /* it writes that at once */
                return err_new(ERR_INVALID, "the function's response is malformed");
        memcpy(&a, c->room.p, sizeof(a));
        if (c->room.n - sizeof(a) < a.type)
                return err_new(ERR_INVALID, "the function's response is malformed");
        etl__set_type(attempt->in, (struct str){ c->room.p + sizeof(a), a.type });
        struct str piece = str_skip(buf_str(&c->room), sizeof(a) + a.type);
        for (uint64_t left = a.size;; piece = buf_str(&c->room)) {
                if (piece.n > left)
                        return err_new(ERR_INVALID, "the function returned more bytes than it announced");
                size_t n = MIN(piece.n, sizeof(why) - said);
                if (!a.failed)
                        TRY(etl__take(t, attempt->out, &size, piece.p, piece.n));
                else if (n > 0) {
                        memcpy(why + said, piece.p, n);
                        said += n;
                }
                left -= piece.n;
                if (left == 0)
                        break;
                TRY(take(c, deadline_ns));
        }
        *ret_size = size;
        *ret_refused = a.failed != 0;
        if (a.failed && str_eq((struct str){ why, said }, STR(ORLOP_ETL_DROP)))
                return err_static(ETL_DROPPED);
        return a.failed ? err_new(ERR_INVALID, STR_FMT, STR_ARG(str_trim((struct str){ why, said }))) : NULL;
}

/* Several small and quick answers in a row: then trays are worth it. Large objects do not count. */
static void judge(struct transformer *t, const struct etl_input *in, int64_t since_ns, uint64_t result)
{
        if (in->size > ETL_TRAY_EACH)
                return;
        if (result <= ETL_TRAY_EACH && clock_mono_ns() - since_ns < QUICK_NS)
                atomic_fetch_add(&t->quick, 1);
        else
                atomic_store(&t->quick, 0);
}

bool etl__function_is_quick(const struct transformer *t)
{
        return t->spec.way == ETL_FUNCTION && t->spec.results.n == 0 && atomic_load(&t->quick) >= QUICK_ROW &&
               clock_mono_ns() >= atomic_load(&t->quick_from_ns);
}

void etl__function_rest(struct transformer *t)
{
        atomic_store(&t->quick_from_ns, clock_mono_ns() + REST_NS);
}

struct caller *etl__caller_apart(struct transformer *t)
{
        struct caller *c;
        if (!etl__function_is_quick(t))
                return NULL;
        struct err *e = etl__caller_get(t, clock_mono_ns() + APART_NS, &c);
        err_free(e);
        if (e != NULL)
                return NULL;
        mutex_lock(&t->lock);
        c->apart = t->napart < MIN(APART_MAX, t->spec.start.processes / 4);
        t->napart += c->apart;
        t->ncallers -= c->apart;
        mutex_unlock(&t->lock);
        if (c->apart)
                return c;
        etl__caller_put(t, c);
        return NULL;
}

/* A job that is stopped does not wait for a slow object. It waits a moment, because a new worker may be slow to start. */
static struct err *await_answer(const struct caller *c, const struct etl_input *in,
                                int64_t deadline_ns)
{
        for (;;) {
                struct err *e =
                        sock_wait(c->run.out, POLLIN, MIN(deadline_ns, clock_mono_ns() + STOP_NS));
                if (err_code(e) != ERR_TIMEOUT || clock_mono_ns() >= deadline_ns)
                        return e;
                err_free(e);
                if (etl__is_cancelled(in))
                        return err_static(ERR_CANCELLED);
        }
}

/* CLOSED: the worker has exited. *ret_well: it can take another object. */
static struct err *by_pipes(struct transformer *t, struct caller *c, struct etl_attempt *a, bool *ret_well)
{
        int64_t since = clock_mono_ns(), deadline = since + t->spec.object_ns;
        uint64_t size = 0;
        bool refused = false;
        struct err *e = ask(c, a->args, a->in, deadline);
        if (e == NULL && a->in->pace != NULL)
                e = await_answer(c, a->in, deadline);
        if (e == NULL)
                e = take_answer(t, c, a, deadline, &size, &refused);
        if (!refused)
                judge(t, a->in, since, e == NULL ? size : UINT64_MAX);
        *ret_well = e == NULL || refused;
        return e;
}

/* The same for a class that runs its web server. */
static struct err *by_http(struct transformer *t, struct caller *c, struct etl_attempt *a, bool *ret_well)
{
        struct http_endpoint at = { .host = STR("127.0.0.1"), .port = c->port };
        char dropped[16];
        struct err *e = etl__call_http(t, a, at, clock_mono_ns() + t->spec.object_ns);
        enum err_code code = err_code(e);
        *ret_well = e == NULL || code == ERR_INVALID || code == ETL_DROPPED;
        if (read(c->run.out, dropped, sizeof(dropped)) > 0 && e == NULL)
                return err_static(ETL_DROPPED);
        return *ret_well || code == ERR_TIMEOUT || code == ERR_NO_SPACE || code == ERR_NO_MEMORY ? e : err_first(err_static(ERR_CLOSED), e);
}

/* A worker that cannot start is not the object's fault. While others run, the ETL continues with those. */
static struct err *start_failed(struct transformer *t, struct etl_attempt *a, struct err *e)
{
        if (e->code == ERR_CANCELLED || etl__is_lost(t)) {
                a->suspect = true;
                return e;
        }
        mutex_lock(&t->lock);
        unsigned others = t->ncallers;
        mutex_unlock(&t->lock);
        if (others == 0 || !t->spec.is_class)
                return err_recode(e, ERR_JOB_NOT_FOUND, "etl job \"" STR_FMT "\" cannot start a worker", STR_ARG(t->spec.name));
        atomic_store(&t->workers, others);
        log_err(LOG_WARN, "etl", e, "ETL \"" STR_FMT "\" continues with %u workers, because another one cannot start", STR_ARG(t->spec.name), others);
        return NULL;
}

/* Finds a worker. If *c is not null, a new one takes its place. */
static struct err *next_worker(struct transformer *t, struct etl_attempt *a, struct caller **c)
{
        STOP_SCOPE(a->in->pace != NULL ? stop_current()
                                       : &stop_shield); /* as etl__is_cancelled() */
        for (bool counted = *c != NULL;; counted = false) {
                if (counted)
                        free_caller(*c);
                *c = NULL;
                if (!counted)
                        TRY(find(t, clock_mono_ns() + t->spec.init_ns + t->spec.object_ns, c));
                struct err *e = *c != NULL ? NULL : begin(t, clock_mono_ns() + t->spec.init_ns, c);
                if (e == NULL)
                        return NULL;
                TRY(start_failed(t, a, e));
        }
}

/* A worker that exits may have been harmed or filled by earlier objects, so only the exit of a new worker counts. */
struct err *etl__function(struct transformer *t, struct etl_attempt *a)
{
        struct caller *c = NULL;
        if (!t->spec.is_class && str_find(a->args, '\0') >= 0)
                return err_new(ERR_INVALID, "etl_args: a NUL");
        if (a->alone) /* it gets all of the memory */
                etl__function_end(t);
        for (;;) {
                enum etl_memory memory = ETL_MEMORY_FINE;
                bool well;
                TRY(next_worker(t, a, &c));
                bool used = c->used;
                c->used = true;
                struct err *e = c->port != 0 ? by_http(t, c, a, &well) : by_pipes(t, c, a, &well);
                if (well) {
                        etl__caller_put(t, c);
                        return e;
                }
                bool exited = err_code(e) == ERR_CLOSED;
                if (exited)
                        e = err_first(how_it_ended(t, c, &memory), e);
                a->suspect = memory == ETL_MEMORY_SHARED;
                if (!exited || !used || a->suspect || etl__is_lost(t)) {
                        etl__caller_end(t, c);
                        return e;
                }
                err_free(e);
                e = etl__attempt_restart(t, a);
                if (e != NULL) {
                        etl__caller_end(t, c);
                        return e;
                }
        }
}

/* ---- from start to end ---- */

/* Unless the client gave their number, there are only as many workers as fit into three quarters of the memory. */
static void fit_workers(struct transformer *t)
{
        double cpu;
        uint64_t each = 0;
        err_free(etl__warden_use(t->warden, &cpu, &each));
        if (each > 0 && !t->spec.workers_given)
                atomic_store(&t->workers, (unsigned)MAX(MIN(t->spec.start.memory / 4 * 3 / each, (uint64_t)t->spec.workers), (uint64_t)1));
}

struct err *etl__function_ready(struct transformer *t)
{
        int64_t deadline = clock_mono_ns() + t->spec.init_ns;
        struct caller *c;
        TRY(find(t, deadline, &c));
        ASSERT(c == NULL);
        TRY(begin(t, deadline, &c));
        fit_workers(t);
        etl__caller_put(t, c);
        return NULL;
}

void etl__function_end(struct transformer *t)
{
        struct list idle;
        mutex_lock(&t->lock);
        list_take(&t->callers, &idle);
        mutex_unlock(&t->lock);
        LIST_FOREACH_SAFE (p, next, &idle)
                etl__caller_end(t, LIST_ENTRY(p, struct caller, link));
}

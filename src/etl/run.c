/* etl/run.c: the life of a transformer on this node: started, asked until it is ready, then watched to its end.
 *
 * Its log is read as it comes, and the last of it kept: who prints more than is read waits, as at any pipe. */
#define LOG_FOLDER "etl"
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/log.h"
#include "cluster/control.h"
#include "etl/transformer.h"
#include "os/clock.h"
#include "os/random.h"

#define LOG_KEPT ((size_t)64 * 1024)
#define LOOK_MS 100
#define LOG_EACH_MS 10 /* servers print a line for each request: several are read at a time */
#define PROBE_NS (250 * NS_PER_MS)
#define POD_NS (2 * NS_PER_SEC)
#define PROBE_PATIENCE_NS (2 * NS_PER_SEC)
#define LAST_WORDS 1500u

static struct err *dial(void *arg, const struct http_endpoint *at, int *ret_fd)
{
        struct transformer *t = arg;
        return etl__warden_connect(t->warden, at->port, ret_fd);
}

static bool is_over(void *arg)
{
        struct transformer *t = arg;
        return atomic_load(&t->over);
}

/* ---- its log ---- */

static void read_log(struct transformer *t)
{
        char piece[8192];
        ssize_t n = read(etl__warden_log(t->warden), piece, sizeof(piece));
        if (n <= 0)
                return;
        LOCK_SCOPE(&t->lock);
        if (t->log.n + (size_t)n > 2 * LOG_KEPT) {
                memmove(t->log.p, t->log.p + t->log.n - LOG_KEPT, LOG_KEPT);
                t->log.n = LOG_KEPT;
        }
        buf_add(&t->log, piece, (size_t)n);
}

/* With the last that it has printed. */
static struct err *has_failed(struct transformer *t, const char *what)
{
        for (unsigned i = 0; t->warden != NULL && i < 2 * LOG_KEPT / 8192; i++)
                read_log(t);
        if (t->pod != NULL)
                etl__transformer_read_pod(t);
        return err_new(ERR_INVALID, "ETL \"" STR_FMT "\" %s: " STR_FMT, STR_ARG(t->spec.name), what,
                       STR_ARG(str_trim(etl__transformer_words(t, &t->arena, LAST_WORDS))));
}

/* ---- from start to end ---- */

/* Its own port is one of the network, so nothing of the node is in front of it. */
static struct err *begin_pod(struct transformer *t)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(t->all->node->cluster);
        struct etl_pod_options o = { .account = t->all->rules->pods, .name = t->spec.name, .node = s->target->id,
                                     .url = s->target->addr[CLUSTER_NET_PUBLIC].url, .pod = t->spec.pod, .port = t->spec.port };
        struct http_client_options client = { .max_idle = 64, .interrupted = is_over, .interrupted_arg = t };
        TRY(http_client_new(&client, &t->client));
        return etl__pod_new(&o, &t->pod);
}

static struct err *begin(struct transformer *t, const struct etl_record *r)
{
        random_id(t->secret, sizeof(t->secret) - 1);
        struct str url = str_printf(&t->arena, "/v1/etl/_object/" STR_FMT "/%s", STR_ARG(r->name), t->secret);
        struct http_client_options o = { .max_idle = 64, .dial = dial, .dial_arg = t, .interrupted = is_over, .interrupted_arg = t };
        if (t->all->rules == NULL)
                return err_new(ERR_UNSUPPORTED, "ETL is disabled on this node: start orlopd with --etl FILE");
        TRY(etl__spec_read(t->all->rules, r->message, url, &t->arena, &t->spec));
        if (t->spec.ready != NULL)
                TRY(etl__ready_check(t->spec.ready));
        etl__kept_begin(t, (uint64_t)r->results_id);
        if (t->spec.pod.n > 0)
                return begin_pod(t);
        TRY(http_client_new(&o, &t->client));
        return etl__launch(t->all->launcher, &t->spec.start, &t->warden);
}

static bool probe(struct transformer *t)
{
        struct http_client_request rq = { .method = "GET", .endpoint = etl__transformer_at(t), .target = t->spec.probe,
                                          .total_timeout_ns = PROBE_PATIENCE_NS };
        AUTO_REPLY struct http_reply *reply = NULL;
        struct err *e = http_client_send(t->client, &rq, &reply);
        err_free(e);
        return e == NULL && http_reply_status(reply) == 200;
}

static struct err *load(struct transformer *t)
{
        struct err *e = etl__function_ready(t);
        bool late = err_code(e) == ERR_TIMEOUT;
        err_free(e);
        return e == NULL ? NULL : has_failed(t, late ? "was not ready in time (timeout)" : "cannot load its library");
}

/* A relative path, and one with the client's argument, is resolved only when the command runs. */
static struct err *find_command(struct transformer *t)
{
        struct str program = str_of(t->spec.command.p);
        return str_find(program, '/') > 0 || str_find(program, '{') >= 0 ? NULL : etl__warden_find(t->warden, program);
}

static struct err *watch(struct transformer *t, bool (*go_on)(void *arg), void *arg)
{
        int64_t late = clock_mono_ns() + t->spec.init_ns, next = 0;
        bool pause = false;
        while (go_on(arg)) {
                struct pollfd p[] = { { .fd = pause ? -1 : etl__warden_log(t->warden), .events = POLLIN },
                                      { .fd = etl__warden_listener(t->warden), .events = POLLIN } };
                if (etl__warden_is_gone(t->warden))
                        return has_failed(t, "has exited");
                if (!atomic_load(&t->ready) && clock_mono_ns() >= next) {
                        if (t->spec.way == ETL_FUNCTION)
                                TRY(load(t));
                        if (t->spec.way == ETL_COMMAND)
                                TRY(find_command(t));
                        if (t->spec.way == ETL_FUNCTION || t->spec.way == ETL_COMMAND || probe(t)) {
                                atomic_store(&t->ready, true);
                                log_info("ETL \"" STR_FMT "\" is ready", STR_ARG(t->spec.name));
                        } else if (clock_mono_ns() > late) {
                                return has_failed(t, "was not ready in time (timeout)");
                        }
                        next = clock_mono_ns() + PROBE_NS;
                }
                int n = poll(p, ARRAY_LEN(p), pause ? LOG_EACH_MS : LOOK_MS);
                pause = n > 0 && p[0].revents != 0;
                if (pause)
                        read_log(t);
                if (n > 0 && p[1].revents != 0)
                        etl__pull_accept(t);
        }
        return NULL;
}

/* *ret_again: a pod that was well has been deleted, as when its machine is drained. */
static struct err *watch_pod(struct transformer *t, bool (*go_on)(void *arg), void *arg,
                             bool *ret_again)
{
        int64_t late = clock_mono_ns() + t->spec.init_ns, next = 0;
        while (go_on(arg)) {
                const char *why = "";
                bool ready = false, known = atomic_load(&t->ready);
                clock_sleep_ns(LOOK_MS * NS_PER_MS);
                if (clock_mono_ns() < next)
                        continue;
                next = clock_mono_ns() + (known ? POD_NS : PROBE_NS);
                struct err *e = etl__pod_look(t->pod, &ready, &why);
                if (e == NULL && ready && !known) {
                        atomic_store(&t->ready, true);
                        log_info("ETL \"" STR_FMT "\" is ready", STR_ARG(t->spec.name));
                }
                enum err_code code = err_code(e);
                err_free(e); /* where the API server does not answer, the pod may be well */
                if (code == ERR_INVALID) {
                        char how[320];
                        snprintf(how, sizeof(how), "has exited (%s)", why);
                        return has_failed(t, how);
                }
                if (code == ERR_NOT_FOUND && !known)
                        return has_failed(t, "was deleted before it was ready");
                if (code == ERR_NOT_FOUND) {
                        *ret_again = true;
                        break;
                }
                if (!atomic_load(&t->ready) && clock_mono_ns() > late)
                        return has_failed(t, why[0] != '\0' ? why : "was not ready in time (timeout)");
        }
        return NULL;
}

static struct err *add(struct transformer *t)
{
        struct etls *all = t->all;
        LOCK_SCOPE(&all->lock);
        LIST_FOREACH (p, &all->running)
                if (str_eq(LIST_ENTRY(p, struct transformer, link)->spec.name, t->spec.name))
                        return err_new(ERR_BUSY, "ETL \"" STR_FMT "\" is still stopping on this target", STR_ARG(t->spec.name));
        list_append(&all->running, &t->link);
        return NULL;
}

static void take_away(struct transformer *t)
{
        LOCK_SCOPE(&t->all->lock);
        list_remove(&t->link);
}

static struct err *run_once(struct etls *all, const struct etl_record *r, bool (*go_on)(void *arg),
                            void *arg, bool *ret_again)
{
        struct transformer *t = calloc(1, sizeof(*t));
        if (t == NULL)
                return err_static(ERR_NO_MEMORY);
        t->all = all;
        t->begun_ns = clock_mono_ns();
        atomic_store(&t->refs, 1);
        arena_init(&t->arena, 4096, 0);
        mutex_init(&t->lock, "etl transformer", RANK_LEAF);
        cond_init(&t->free_caller);
        list_init(&t->flights);
        list_init(&t->callers);
        str_copy(t->job, sizeof(t->job), r->job);
        struct err *e = begin(t, r);
        if (e == NULL)
                e = add(t);
        if (e == NULL) {
                e = t->pod != NULL ? watch_pod(t, go_on, arg, ret_again) : watch(t, go_on, arg);
                atomic_store(&t->over, true);
                take_away(t);
                etl__function_end(t);
                if (t->warden != NULL)
                        etl__warden_kill(t->warden);
        }
        etl__pod_end(t->pod);
        if (e != NULL)
                etl__error_add(all, r->name, t->job, STR(""), e); /* for who waits for its start */
        log_info("ETL \"" STR_FMT "\" %s", STR_ARG(r->name), e != NULL ? "has failed" : "has exited");
        etl__transformer_unref(t);
        return e;
}

struct err *etl_run(struct etls *all, const struct etl_record *r, bool (*go_on)(void *arg),
                    void *arg)
{
        bool again;
        do {
                again = false;
                TRY(run_once(all, r, go_on, arg, &again));
        } while (again && go_on(arg));
        return NULL;
}

/* etl/run.c: the life of a transformer on this node: started, asked until it is ready, then watched to its end.
 * One that exits or hangs after it was ready is replaced.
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
#include "net/http_duplex.h"
#include "os/clock.h"
#include "os/random.h"
#include "os/sock.h"
#include "os/stop.h"

#define LOOK_MS 100
#define LOG_EACH_MS 10 /* servers print a line for each request: several are read at a time */
#define PROBE_NS (250 * NS_PER_MS)
#define POD_NS (2 * NS_PER_SEC)
#define LAST_WORDS 1500u
#define IDLE_EXITS_MAX 3u /* in a row, without an object that could have caused them */
#define PORT_NS (2 * NS_PER_SEC) /* until the server that was replaced has released its port */

/* What one etl_run() retains from one transformer to its replacement. */
struct life {
        struct etls *all;
        const struct etl_record *record;
        struct etl_rules *rules;
        bool again; /* the transformer is to be replaced */
        unsigned idle_exits;
        struct buf log;
        uint64_t objects, in_bytes, out_bytes;
};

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

/* With the last that it has printed. */
static struct err *has_failed(struct transformer *t, const char *what)
{
        (void)etl__log_since(t, 0, &t->arena, 0); /* reads the rest */
        if (t->pod != NULL)
                etl__transformer_read_pod(t);
        return err_new(ERR_INVALID, "ETL \"" STR_FMT "\" %s: " STR_FMT, STR_ARG(t->spec.name), what,
                       STR_ARG(str_trim(etl__transformer_words(t, &t->arena, LAST_WORDS))));
}

/* ---- from start to end ---- */

/* Its own port is one of the network, so nothing of the node is in front of it. */
static struct err *begin_pod(struct transformer *t, const struct etl_rules *rules)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(t->all->node->cluster);
        struct etl_pod_options o = { .account = str_arena(&t->arena, str_of(rules->pods)).p, .name = t->spec.name, .node = s->target->id,
                                     .url = s->target->addr[CLUSTER_NET_PUBLIC].url, .pod = t->spec.pod, .port = t->spec.port };
        struct http_client_options client = { .max_idle = 64, .interrupted = is_over, .interrupted_arg = t };
        TRY(http_client_new(&client, &t->client));
        http_client_set_duplex(t->client);
        return etl__pod_new(&o, &t->pod);
}

/* A server that shares the node's network shares its ports: another program must not respond in its place. */
static struct err *check_port(const struct transformer *t)
{
        for (int64_t deadline = clock_mono_ns() + PORT_NS; clock_mono_ns() < deadline; clock_sleep_ns(LOOK_MS * NS_PER_MS)) {
                AUTO_FD int fd = -1;
                struct err *e = sock_connect(STR("127.0.0.1"), t->spec.port, deadline, &fd);
                err_free(e);
                if (e != NULL)
                        return NULL;
        }
        return err_new(ERR_INVALID, "port %u of the node is in use: an image with \"network\" needs a port of its own", t->spec.port);
}

static struct err *begin(struct transformer *t, struct life *l)
{
        const struct etl_record *r = l->record;
        random_id(t->secret, sizeof(t->secret) - 1);
        struct str url = str_printf(&t->arena, "/v1/etl/_object/" STR_FMT "/%s", STR_ARG(r->name), t->secret);
        struct http_client_options o = { .max_idle = 64, .dial = dial, .dial_arg = t, .interrupted = is_over, .interrupted_arg = t };
        if (l->rules == NULL)
                TRY(etl__rules_now(t->all, &l->rules));
        TRY(etl__spec_read(l->rules, r->message, url, &t->arena, &t->spec));
        TRY(etl__spec_check_owner(&t->spec, r->owner));
        t->owner = str_arena(&t->arena, r->owner);
        if (t->owner.n != r->owner.n)
                return err_static(ERR_NO_MEMORY);
        t->largest = l->rules->largest;
        t->identity = etl__identity_of(&t->spec);
        atomic_store(&t->workers, t->spec.workers);
        if (t->spec.ready != NULL)
                TRY(etl__ready_check(t->spec.ready));
        etl__kept_begin(t, (uint64_t)r->results_id);
        if (t->spec.pod.n > 0)
                return begin_pod(t, l->rules);
        if (t->spec.start.network && etl__is_server(t))
                TRY(check_port(t));
        TRY(http_client_new(&o, &t->client));
        http_client_set_duplex(t->client);
        return etl__launch(t->all->launcher, &t->spec.start, &t->warden);
}

static struct err *load(struct transformer *t)
{
        struct err *e = etl__function_ready(t);
        if (e == NULL || e->code == ERR_CANCELLED)
                return e;
        if (e->code != ERR_TIMEOUT)
                return err_recode(e, ERR_INVALID, "ETL \"" STR_FMT "\" cannot load its %s", STR_ARG(t->spec.name), t->spec.is_class ? "class" : "library");
        err_free(e);
        return has_failed(t, "was not ready in time (timeout)");
}

/* Returns null if the transformer is to be replaced. */
static struct err *has_exited(struct transformer *t, struct life *l, const char *how)
{
        struct err *e = has_failed(t, how);
        mutex_lock(&t->lock);
        l->idle_exits = t->admitted > 0 ? 0 : l->idle_exits + 1;
        mutex_unlock(&t->lock);
        l->again = atomic_load(&t->ready) && l->idle_exits <= IDLE_EXITS_MAX &&
                   str_find_str(etl__transformer_words(t, &t->arena, LAST_WORDS), STR(ETL_STOPPED_INSIDE)) < 0;
        if (!l->again)
                return e;
        etl__error_add(t->all, t->spec.name, t->owner, "", STR(""), e);
        log_info("ETL \"" STR_FMT "\" %s, and is started again", STR_ARG(t->spec.name), how);
        err_free(e);
        return NULL;
}

/* A relative path, and one with the client's argument, is resolved only when the command runs. */
static struct err *find_command(struct transformer *t)
{
        struct str program = str_of(t->spec.command.p);
        return str_find(program, '/') > 0 || str_find(program, '{') >= 0 ? NULL : etl__warden_find(t->warden, program);
}

static struct err *watch(struct transformer *t, struct life *l)
{
        int64_t late = clock_mono_ns() + t->spec.init_ns, next = 0;
        bool pause = false;
        while (!stop_requested()) {
                struct pollfd p[] = { { .fd = pause ? -1 : etl__warden_log(t->warden), .events = POLLIN },
                                      { .fd = etl__warden_listener(t->warden), .events = POLLIN } };
                if (etl__warden_is_gone(t->warden))
                        return has_exited(t, l, "has exited");
                if (atomic_load(&t->replace))
                        return has_exited(t, l, "did not respond in time");
                if (!atomic_load(&t->ready) && clock_mono_ns() >= next) {
                        if (!etl__is_server(t))
                                TRY(t->spec.way == ETL_COMMAND ? find_command(t) : load(t));
                        if (!etl__is_server(t) || etl__probe(t)) {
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
                        (void)etl__log_read(t);
                if (n > 0 && p[1].revents != 0)
                        etl__pull_accept(t);
        }
        return NULL;
}

/* A pod that was well may also be deleted, as when its machine is drained. */
static struct err *watch_pod(struct transformer *t, struct life *l)
{
        int64_t late = clock_mono_ns() + t->spec.init_ns, next = 0;
        while (!stop_requested()) {
                const char *why = "";
                bool ready = false, known = atomic_load(&t->ready);
                clock_sleep_ns(LOOK_MS * NS_PER_MS);
                if (atomic_load(&t->replace))
                        return has_exited(t, l, "did not respond in time");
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
                        return has_exited(t, l, how);
                }
                if (code == ERR_NOT_FOUND && !known)
                        return has_failed(t, "was deleted before it was ready");
                if (code == ERR_NOT_FOUND) {
                        l->again = true;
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

static void pass_on(struct transformer *t, struct life *l)
{
        l->objects = atomic_load(&t->objects);
        l->in_bytes = atomic_load(&t->in_bytes);
        l->out_bytes = atomic_load(&t->out_bytes);
        LOCK_SCOPE(&t->lock);
        buf_clear(&l->log);
        buf_adds(&l->log, buf_str(&t->log));
}

static struct err *run_once(struct life *l)
{
        struct etls *all = l->all;
        const struct etl_record *r = l->record;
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
        list_init(&t->waiters);
        buf_adds(&t->log, buf_str(&l->log));
        atomic_store(&t->objects, l->objects);
        atomic_store(&t->in_bytes, l->in_bytes);
        atomic_store(&t->out_bytes, l->out_bytes);
        str_copy(t->job, sizeof(t->job), r->job);
        str_copy(t->definition, sizeof(t->definition), r->definition);
        struct err *e = begin(t, l);
        if (e == NULL)
                e = add(t);
        if (e == NULL) {
                e = t->pod != NULL ? watch_pod(t, l) : watch(t, l);
                atomic_store(&t->over, true);
                take_away(t);
                etl__function_end(t);
                if (t->warden != NULL)
                        etl__warden_kill(t->warden);
        }
        etl__pod_end(t->pod);
        pass_on(t, l);
        if (err_code(e) == ERR_CANCELLED) { /* it was stopped while it loaded */
                err_free(e);
                e = NULL;
        }
        if (e != NULL)
                etl__error_add(all, r->name, r->owner, t->job, STR(""),
                               e); /* for who waits for its start */
        log_info("ETL \"" STR_FMT "\" %s", STR_ARG(r->name), e != NULL ? "has failed" : "has exited");
        etl__transformer_unref(t);
        return e;
}

struct err *etl_run(struct etls *all, const struct etl_record *r)
{
        struct life l = { .all = all, .record = r, .log = BUF_INIT };
        struct err *e;
        do {
                l.again = false;
                e = run_once(&l);
        } while (e == NULL && l.again && !stop_requested());
        etl__rules_free(l.rules);
        buf_fini(&l.log);
        return e;
}

/* api/request/waiting.c: see waiting.h. */
#include "api/request/waiting.h"

#include "api/state.h"
#include "os/background.h"
#include "os/clock.h"

#define FIRST_NS                                                                                   \
        (20 *                                                                                      \
         NS_PER_SEC) /* longer than a failover, and shorter than the 30 s that some SDKs wait */
#define EVERY_NS (5 * NS_PER_SEC)
#define TRANSFER_FIRST_NS                                                                          \
        NS_PER_SEC /* Amazon's SDK for C++ gives up after 3 s with less than a byte per second */
#define TRANSFER_EVERY_NS (200 * NS_PER_MS)

struct api_waiters {
        struct task task;
        struct mutex lock; /* guards the list, and all waiters in it */
        struct list list;
};

static struct err *send_spaces(void *arg)
{
        struct api_waiters *all = arg;
        LOCK_SCOPE(&all->lock);
        int64_t now = clock_mono_ns();
        LIST_FOREACH (at, &all->list) {
                struct api_waiter *w = LIST_ENTRY(at, struct api_waiter, link);
                if (now >= w->due_ns) {
                        if (w->first.p != NULL)
                                w->begun = http_req_keep_alive(w->rq, w->lines, w->first, STR(" "));
                        else
                                http_req_extend_interim(w->rq, &w->interim);
                        w->due_ns = now + w->every_ns;
                }
                task_wake_at(&all->task, w->due_ns);
        }
        return NULL;
}

struct err *api__waiters_new(struct api_waiters **ret)
{
        struct api_waiters *all = calloc(1, sizeof(*all));
        if (all == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&all->lock, "api.keep-alive", RANK_LEAF);
        list_init(&all->list);
        struct err *e = task_start(&all->task, "s3-keep-alive", NS_PER_SEC, send_spaces, all);
        if (e != NULL) {
                api__waiters_free(all);
                return e;
        }
        *ret = all;
        return NULL;
}

void api__waiters_free(struct api_waiters *all)
{
        if (all == NULL)
                return;
        task_stop(&all->task);
        mutex_fini(&all->lock);
        free(all);
}

/* The thread looks at least once a second, so only an earlier start wakes it. */
static void schedule(struct api_waiter *w, int64_t first_ns, int64_t every_ns)
{
        LOCK_SCOPE(&w->all->lock);
        w->due_ns = MIN(w->listed ? w->due_ns : INT64_MAX, clock_mono_ns() + first_ns);
        w->every_ns = every_ns;
        if (!w->listed)
                list_append(&w->all->list, &w->link);
        w->listed = true;
        if (first_ns <= NS_PER_SEC)
                task_wake_at(&w->all->task, w->due_ns);
}

/* Another proxy behind the gateway would add a mark, and might not pass 102 on. */
static bool gateway_watches(const struct http_req *rq)
{
        uint64_t marks;
        return str_u64(http_req_header(rq, STR(HTTP_PROCESSING_HEADER)), &marks) &&
               marks == http_req_proxy_marks(rq) && rq->head->minor > 0;
}

static void on_slow_phase(void *waiter)
{
        struct api_waiter *w = waiter;
        if (w->noted || (w->first.p == NULL && !http_req_is_received(w->rq)))
                return;
        w->noted = true;
        if (w->first.p != NULL)
                schedule(w, TRANSFER_FIRST_NS, TRANSFER_EVERY_NS);
        else if (w->from_node || gateway_watches(w->rq))
                err_free(http_req_send_processing(
                        w->rq)); /* a lost caller is noticed with the response */
        else if (http_req_accepts_interim(w->rq))
                schedule(w, http_req_interim_due_ns(w->rq) - clock_mono_ns(),
                         HTTP_INTERIM_EVERY_NS);
}

void api__waiter_begin(struct api_waiter *w, struct api_req *r)
{
        bool reads = r->rq->method == HTTP_GET || r->rq->method == HTTP_HEAD;
        *w = (struct api_waiter){ .all = r->api->waiters,
                                  .rq = r->rq,
                                  .from_node = r->internal || r->by_gateway };
        w->previous =
                http_watch_processing((struct http_watcher){ reads ? NULL : on_slow_phase, w });
}

void api__waiter_use_spaces(struct api_waiter *w, struct str lines, struct str first)
{
        ASSERT(!w->listed && !w->noted && first.p != NULL);
        w->lines = lines;
        w->first = first;
        schedule(w, FIRST_NS, EVERY_NS);
}

bool api__waiter_end(struct api_waiter *w)
{
        (void)http_watch_processing(w->previous);
        if (!w->listed)
                return false;
        mutex_lock(&w->all->lock);
        list_remove(&w->link);
        mutex_unlock(&w->all->lock);
        http_req_end_interim(w->rq, &w->interim);
        return w->begun;
}

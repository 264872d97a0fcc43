/* os/background.c: see background.h. A task's lock and condition are never destroyed, because it may
 * be woken until its memory is freed. On Linux they hold no resources. */
#define LOG_FOLDER "tasks"
#include "os/background.h"

#include "base/log.h"
#include "os/clock.h"

#define LOG_PERIOD_NS (60 * NS_PER_SEC)
#define WARNINGS_MAX 5u /* of one task in a period */
/* Tasks are started and woken under leaf locks. */
#define RANK_TASKS (RANK_LEAF + 1)
#define RANK_TASK (RANK_LEAF + 2)

static struct mutex all_lock = { .m = PTHREAD_MUTEX_INITIALIZER,
                                 .name = "tasks",
                                 .rank = RANK_TASKS };
static struct list all = { &all, &all };

struct log_limit {
        int64_t period_end_ns;
        unsigned warnings;
        bool warned; /* since the last success */
};

/* An error that repeats is logged once in a period. `error` is null after a success. */
static void log_result(const struct task *t, struct log_limit *l, const char *error, int64_t now)
{
        const struct task_status *s = &t->status;
        if (error == NULL && !l->warned)
                return;
        if (now >= l->period_end_ns)
                *l = (struct log_limit){ now + LOG_PERIOD_NS, 0, l->warned };
        bool warns = error != NULL && !t->quiet && l->warnings < WARNINGS_MAX &&
                     (l->warnings == 0 || strcmp(error, s->error) != 0);
        enum log_level level = warns ? LOG_WARN : LOG_DEBUG;
        log_at(error != NULL ? level : LOG_INFO, "%s%s%s: %s", s->name, s->subject ? " " : "",
               s->subject ? s->subject : "", error != NULL ? error : "working again");
        l->warnings += warns;
        l->warned = error != NULL && (l->warned || warns);
}

static void record(struct task *t, struct log_limit *l, const struct err *e)
{
        struct task_status *s = &t->status;
        char text[sizeof(s->error)];
        int64_t now = clock_mono_ns();
        log_result(t, l, e != NULL ? err_text(e, text, sizeof(text)) : NULL, now);
        LOCK_SCOPE(&t->lock);
        s->runs++;
        s->ran_ns = now;
        if (e == NULL || s->failing_since_ns == 0)
                s->failing_since_ns = e != NULL ? now : 0;
        if (e != NULL) {
                s->failed_ns = now;
                str_copy(s->error, sizeof(s->error), str_of(text));
        }
}

/* Waits until `latest` or a wakeup, but at least until `earliest`. False: it was cancelled. */
static bool wait_locked(struct task *t, int64_t earliest, int64_t latest)
{
        while (!task_is_stopping(t)) {
                int64_t wake = atomic_load(&t->wake_ns);
                int64_t due = MAX(earliest, wake != 0 && wake < latest ? wake : latest);
                if (clock_mono_ns() >= due)
                        return true;
                (void)cond_wait_until(&t->changed, &t->lock, due);
        }
        return false;
}

static bool wait_for_step(struct task *t, int64_t pause)
{
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&t->lock);
        t->status.running_since_ns = 0;
        if (!wait_locked(t, now + pause, t->every_ns != 0 ? now + t->every_ns : INT64_MAX))
                return false;
        atomic_store(&t->wake_ns, 0);
        t->status.running_since_ns = clock_mono_ns();
        return true;
}

static void run(void *arg)
{
        struct task *t = arg;
        struct log_limit limit = { .warnings = 0 };
        mutex_lock(&all_lock);
        list_append(&all, &t->link);
        mutex_unlock(&all_lock);
        for (int64_t pause = 0; wait_for_step(t, pause);) {
                AUTO_ERR struct err *e = t->step(t->arg);
                if (err_code(e) == ERR_CANCELLED)
                        continue;
                record(t, &limit, e);
                pause = e != NULL ? backoff_next(&t->retry) : 0;
                if (e == NULL)
                        t->retry.failures = 0;
        }
        LOCK_SCOPE(&all_lock);
        list_remove(&t->link);
        atomic_store(&t->ended, true);
}

struct err *task_start(struct task *t, const char *name, int64_t every_ns, task_step_fn *step,
                       void *arg)
{
        if (t->thread != NULL)
                return NULL;
        t->status.name = name;
        t->every_ns = every_ns;
        t->step = step;
        t->arg = arg;
        if (t->retry.first_ns == 0)
                t->retry = (struct backoff){ .first_ns = NS_PER_SEC / 10, .max_ns = NS_PER_SEC };
        if (!atomic_load(&t->started)) {
                mutex_init(&t->lock, "task", RANK_TASK);
                cond_init(&t->changed);
                atomic_store(&t->started, true);
        }
        return thread_start(&t->thread, name, THREAD_OTHER, run, t);
}

static void notify(struct task *t)
{
        if (!atomic_load(&t->started))
                return;
        LOCK_SCOPE(&t->lock);
        cond_signal(&t->changed);
}

void task_wake_at(struct task *t, int64_t when_ns)
{
        int64_t old = atomic_load(&t->wake_ns), when = MAX(when_ns, 1);
        do {
                if (old != 0 && old <= when)
                        return;
        } while (!atomic_compare_exchange_weak(&t->wake_ns, &old, when));
        notify(t);
}

void task_wake(struct task *t)
{
        task_wake_at(t, 0);
}

bool task_sleep(struct task *t, int64_t ns)
{
        int64_t until = clock_mono_ns() + ns;
        LOCK_SCOPE(&t->lock);
        return wait_locked(t, 0, until) && clock_mono_ns() >= until;
}

void task_cancel(struct task *t)
{
        atomic_store(&t->stopping, true);
        notify(t);
}

bool task_is_stopping(const struct task *t)
{
        return atomic_load(&t->stopping);
}

bool task_has_ended(const struct task *t)
{
        return atomic_load(&t->ended);
}

void task_stop(struct task *t)
{
        task_cancel(t);
        thread_join(t->thread);
        t->thread = NULL;
}

void task_each(void (*fn)(void *arg, const struct task_status *s), void *arg)
{
        LOCK_SCOPE(&all_lock);
        LIST_FOREACH (at, &all) {
                struct task *t = LIST_ENTRY(at, struct task, link);
                LOCK_SCOPE(&t->lock);
                fn(arg, &t->status);
        }
}

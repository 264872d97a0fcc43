/* etl/blame.c: passes one object through a transformer, and decides whether a failure is that object's fault.
 *
 * A refusal is. If a process that several objects share exits, hangs or outgrows its memory, each of them is only a
 * suspect. Each suspect is repeated alone, and fails only if it fails then too. Workers that handle one object at a
 * time need this only for the memory limit, which they share (function.c). */
#include "etl/transformer.h"
#include "os/clock.h"

#define LOOK_NS (20 * NS_PER_MS)
#define OUTPUT_MAX 1000u

/* Tells the failures of the source from those of the transformer. */
struct source {
        const struct etl_input *in;
        struct err *failure;
};

static struct err *source_read(void *arg, uint64_t offset, void *p, size_t n)
{
        struct source *s = arg;
        struct err *e = s->in->read(s->in->arg, offset, p, n);
        if (e == NULL)
                return NULL;
        s->failure = err_first(s->failure, e);
        return err_new(ERR_INVALID, "the object cannot be read");
}

/* Waits until the transformer works again or is being replaced, so that the next object finds it in order. */
static void await_recovery(struct transformer *t, const struct etl_attempt *a)
{
        int64_t deadline = clock_mono_ns() + t->spec.object_ns;
        while (!atomic_load(&t->over)) {
                if (a->hung || clock_mono_ns() > deadline)
                        atomic_store(&t->replace, true);
                else if (!etl__is_lost(t) && (!etl__is_server(t) || etl__probe(t)))
                        return;
                clock_sleep_ns(LOOK_NS);
        }
}

/* Whether an error is not about the transformer's work on this object. */
static bool is_passed_on(const struct err *e)
{
        return e->code == ERR_NO_SPACE || e->code == ERR_NO_MEMORY || e->code == ETL_DROPPED ||
               e->code == ERR_JOB_NOT_FOUND;
}

/* An error becomes INVALID: a client reads why, and does not ask again. */
static struct err *call(struct transformer *t, struct etl_attempt *a)
{
        char patience[32];
        struct err *e = etl__is_server(t)            ? etl__call_http(t, a, etl__transformer_at(t),
                                                                      clock_mono_ns() + t->spec.object_ns)
                        : t->spec.way == ETL_COMMAND ? etl__command(t, a)
                                                     : etl__function(t, a);
        if (e == NULL || is_passed_on(e))
                return e;
        if (e->code == ERR_CANCELLED && etl__is_cancelled(a->in))
                return e;
        bool lost = etl__is_lost(t), server = etl__is_server(t);
        a->suspect = a->suspect || lost || (server && e->code != ERR_INVALID);
        a->hung = server && e->code == ERR_TIMEOUT;
        if (e->code == ERR_TIMEOUT)
                return err_recode(e, ERR_INVALID, "ETL error: timeout after %s",
                                  str_duration_text(t->spec.object_ns, patience));
        return err_recode(e, ERR_INVALID,
                          lost ? "ETL error: the transformer has exited" : "ETL error");
}

static struct err *attempt(struct transformer *t, struct etl_attempt *a, struct flow_spool **ret,
                           uint64_t *ret_size)
{
        TRY(etl__attempt_restart(t, a));
        struct err *e = call(t, a);
        if (e == NULL)
                e = flow_spool_done(a->out, ret_size);
        if (e != NULL)
                flow_spool_free(a->out);
        else
                *ret = a->out;
        return e;
}

/* No other object was in the transformer, so its output since then is about this one. */
static struct err *with_output(struct transformer *t, const struct etl_attempt *a, struct err *e)
{
        AUTO_ARENA struct arena arena;
        char text[1024];
        arena_init(&arena, 2048, 0);
        struct str output = str_trim(etl__log_since(t, a->log_from, &arena, OUTPUT_MAX));
        if (output.n == 0 || t->spec.is_class ||
            t->spec.way == ETL_FUNCTION) /* a worker's error has its own output */
                return e;
        err_text(e, text, sizeof(text));
        err_free(e);
        return err_new(ERR_INVALID, "%s; last output: " STR_FMT, text, STR_ARG(output));
}

/* `repeats`: how often the object has failed alone before. */
static bool is_guilty(const struct transformer *t, const struct etl_attempt *a, unsigned repeats)
{
        if (a->hung)
                return a->solitary;
        /* A process that has served other objects may have exited because of what they left behind. */
        return a->alone && (a->number == 1 || !atomic_load(&t->over) || repeats > 0);
}

struct err *etl__transform_supervised(struct transformer **t, struct str args,
                                      const struct etl_input *in, struct flow_spool **ret,
                                      uint64_t *ret_size)
{
        struct source source = { .in = in };
        struct etl_input watched = *in;
        watched.read = source_read;
        watched.arg = &source;
        unsigned repeats = 0;
        for (bool alone = false;;) {
                struct etl_attempt a = { .args = args, .in = &watched, .alone = alone };
                if (atomic_load(&(*t)->over)) {
                        struct transformer *next;
                        TRY(etl__transformer_get((*t)->all, (*t)->spec.name, in->pace, &next));
                        etl__transformer_unref(*t);
                        *t = next;
                }
                TRY(etl__permit_one((*t)->spec.name, (*t)->owner, in->user));
                TRY(etl__turn_begin(*t, &a));
                bool missed = atomic_load(&(*t)->over);
                struct err *e = missed ? NULL : attempt(*t, &a, ret, ret_size);
                if (a.suspect && source.failure == NULL)
                        await_recovery(*t, &a);
                etl__turn_end(*t, &a);
                if (missed)
                        continue;
                if (e == NULL) {
                        err_free(source.failure);
                        return NULL;
                }
                if (source.failure != NULL) {
                        err_free(e);
                        return source.failure->code == ERR_NOT_FOUND /* that would mean "dropped" */
                                       ? err_recode(source.failure, ERR_UNAVAILABLE,
                                                    "the object has changed")
                                       : source.failure;
                }
                if (!a.suspect)
                        return e;
                if (etl__is_cancelled(in))
                        return err_first(err_static(ERR_CANCELLED), e);
                if (is_guilty(*t, &a, repeats))
                        return with_output(*t, &a, e);
                err_free(e);
                repeats += alone;
                alone = true;
        }
}

/* etl/running.c: finds the transformers that run on this node, and waits for those that are starting. */
#include "etl/transformer.h"
#include "os/clock.h"

#define START_NS (10 * NS_PER_SEC) /* until an ETL that the cluster runs has begun to start here */
#define JOB_START_NS (120 * NS_PER_SEC) /* the same for a job, which would fail as a whole */

struct transformer *etl__transformer_find(struct etls *t, struct str name)
{
        LOCK_SCOPE(&t->lock);
        LIST_FOREACH (p, &t->running) {
                struct transformer *one = LIST_ENTRY(p, struct transformer, link);
                if (str_eq(one->spec.name, name) && !atomic_load(&one->over)) {
                        atomic_fetch_add(&one->refs, 1);
                        return one;
                }
        }
        return NULL;
}

/* One that the cluster runs may just begin here: after a restart, or since this target has joined. One that is starting
 * becomes ready or fails within its init_timeout. */
struct err *etl__transformer_get(struct etls *t, struct str name, const struct etl_pace *pace,
                                 struct transformer **ret)
{
        int64_t absence_ns = pace != NULL ? JOB_START_NS : START_NS;
        for (int64_t until = clock_mono_ns() + absence_ns;;) {
                AUTO_ARENA struct arena a;
                struct etl_record r;
                arena_init(&a, 1024, 0);
                struct transformer *one = etl__transformer_find(t, name);
                if (one != NULL && atomic_load(&one->ready)) {
                        *ret = one;
                        return NULL;
                }
                if (one != NULL) {
                        until = clock_mono_ns() + absence_ns;
                        etl__transformer_unref(one);
                } else {
                        TRY(etl_record_get(t, name, &a, &r));
                        if (r.stopped)
                                return err_new(ERR_JOB_NOT_FOUND,
                                               "etl job \"" STR_FMT "\" is not running",
                                               STR_ARG(name));
                }
                if (clock_mono_ns() > until)
                        return err_new(ERR_JOB_NOT_FOUND,
                                       "etl job \"" STR_FMT "\" is not running on this target",
                                       STR_ARG(name));
                if (!stop_sleep_ns(50 * NS_PER_MS))
                        return err_static(ERR_CANCELLED);
        }
}

struct err *etl__permit_one(struct str name, struct str owner, struct str user)
{
        if (etl__serves(owner, user))
                return NULL;
        return err_new(ERR_FORBIDDEN,
                       "ETL \"" STR_FMT
                       "\" belongs to another user, and only its owner can apply it",
                       STR_ARG(name));
}

/* The transformer spares each read the parsing of the record. */
static struct err *permit(struct etls *t, struct str name, struct str user)
{
        AUTO_ARENA struct arena a;
        struct etl_record r;
        arena_init(&a, 1024, 0);
        struct transformer *one = etl__transformer_find(t, name);
        bool serves = one != NULL && etl__serves(one->owner, user);
        etl__transformer_unref(one);
        if (serves)
                return NULL;
        AUTO_ERR struct err *e = etl_record_get(t, name, &a, &r); /* its first use reports this */
        return e == NULL ? etl__permit_one(name, r.owner, user) : NULL;
}

struct err *etl_permit(struct etls *t, struct str names, struct str user)
{
        while (names.n > 0) {
                struct str name = str_cut(&names, ',');
                if (name.n > 0)
                        TRY(permit(t, name, user));
        }
        return NULL;
}

/* backend/condition.c: deletes, and what becomes of a condition at a store that wants another form of it, or cannot enforce it. */
#include "backend/common/traits.h"

/* The caller's own check is atomic only if all writes go through this cluster. */
static struct err *check_dispensable(const struct bucket *b)
{
        char text[192];
        if (!b->props.extra.direct_writes)
                return NULL;
        return err_new(ERR_NOT_IMPLEMENTED,
                       "the store of %s cannot enforce the condition of this change, so it could "
                       "erase a direct write: write whole objects without conditions, or, if all "
                       "writes go through this cluster, set extra.direct_writes=false",
                       bck_text(&b->bck, text));
}

static void drop_guard(struct cloud_condition *x)
{
        x->dropped = x->wanted;
        x->wanted = (struct backend_condition){ .kind = BACKEND_IF_ANY };
}

struct err *backend__admit_condition(struct backends *be, const struct bucket *b, struct str name,
                                     struct cloud_condition *x)
{
        backend_ignores_fn *ignores = backend__ops_of(&b->bck)->ignores;
        if (x->wanted.kind == BACKEND_IF_ANY || ignores == NULL)
                return NULL;
        (void)cloud_recall(be, b, x, CLOUD_UNQUOTED, &x->unquoted);
        TRY(ignores(be, b, name, x));
        if (x->ignored && x->wanted.guard)
                drop_guard(x);
        return x->ignored && !x->dropped.guard ? check_dispensable(b) : NULL;
}

struct err *backend_check_delete_if(struct backends *be, const struct bucket *b, struct str name)
{
        struct cloud_condition x = { .wanted.kind = BACKEND_IF_SAME, .step = CLOUD_DELETE };
        if (!b->props.extra.direct_writes)
                return NULL;
        return backend__admit_condition(be, b, name, &x);
}

struct err *backend__check_condition(struct backends *be, const struct bucket *b, struct str name,
                                     const struct cloud_condition *x)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct backend_object now;
        if (x->wanted.kind == BACKEND_IF_ANY)
                return NULL;
        arena_init(&a, 4096, 0);
        struct err *e = backend_head(be, b, name, &a, &now);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        bool holds = x->wanted.kind == BACKEND_IF_ABSENT
                             ? e != NULL
                             : e == NULL && str_eq(now.etag, x->wanted.object.etag);
        err_free(e);
        return holds ? NULL : err_static(ERR_PRECONDITION);
}

struct err *backend__read_guard(struct backends *be, const struct bucket *b, struct str name,
                                struct arena *a, struct backend_condition *ret)
{
        struct backend_object now = { .size = 0 };
        struct err *e = backend_head(be, b, name, a, &now);
        if (err_code(e) == ERR_UNAVAILABLE && !cloud_failed_internally(e))
                return e;
        *ret = (struct backend_condition){ .kind = BACKEND_IF_ANY };
        if (e == NULL || e->code == ERR_NOT_FOUND)
                *ret = (struct backend_condition){ e == NULL ? BACKEND_IF_SAME : BACKEND_IF_ABSENT,
                                                   now, .guard = true };
        err_free(e);
        return NULL;
}

/* Whether the guard can be the cause of this error. At Amazon, If-Match requires the permission to read. */
static bool rejects_guard(const struct bucket *b, const struct cloud_condition *x,
                          const struct err *e)
{
        if (!x->wanted.guard || backend__ops_of(&b->bck)->ignores == NULL)
                return false;
        return x->unsupported || e->code == ERR_NOT_IMPLEMENTED || e->code == ERR_INVALID ||
               (e->code == ERR_FORBIDDEN && x->wanted.kind == BACKEND_IF_SAME);
}

/* After a change has succeeded: the next ones skip the attempts that have failed. */
static void learn(struct backends *be, const struct bucket *b, const struct cloud_condition *x)
{
        const struct cloud_condition rejected = { .wanted = x->dropped, .step = x->step };
        if (x->dropped.guard)
                cloud_remember(be, b, &rejected, CLOUD_NO_GUARD, true);
        else if (x->requoted && x->wanted.kind == BACKEND_IF_SAME)
                cloud_remember(be, b, x, CLOUD_UNQUOTED, x->unquoted);
}

bool backend__adapt_condition(struct backends *be, const struct bucket *b, struct str name,
                              struct cloud_condition *x, struct err **e)
{
        if (*e == NULL) {
                learn(be, b, x);
                return false;
        }
        if (rejects_guard(b, x, *e)) {
                drop_guard(x);
                err_free(*e);
                *e = NULL;
                return true;
        }
        /* Ceph and DigitalOcean compare the quotes too. Other stores require them. */
        bool requote = (*e)->code == ERR_PRECONDITION && b->bck.provider == PROVIDER_AWS &&
                       x->wanted.kind == BACKEND_IF_SAME && !x->requoted;
        if (x->wanted.kind == BACKEND_IF_ANY || !(requote || x->unsupported))
                return false;
        err_free(*e);
        *e = x->unsupported ? check_dispensable(b) : NULL;
        if (*e == NULL)
                *e = backend__check_condition(be, b, name, x);
        if (x->wanted.guard && *e != NULL && (*e)->code != ERR_UNAVAILABLE)
                *e = err_recode(*e, ERR_PRECONDITION,
                                "the object has changed"); /* or cannot be read */
        x->unquoted = !x->unquoted;
        x->requoted = true;
        if (*e == NULL && x->unsupported)
                x->wanted.kind = BACKEND_IF_ANY;
        return *e == NULL;
}

/* A delete of an absent object is not sent, because it could only hit a later write. The HEAD that has found nothing
 * does not say whether the bucket exists. */
static struct err *check_bucket(struct backends *be, const struct bucket *b)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct str region;
        arena_init(&a, 1024, 0);
        struct err *e = backend_bucket_head(be, b, &a, &region);
        if (err_code(e) == ERR_REMOTE_BUCKET_NOT_FOUND || err_code(e) == ERR_UNAVAILABLE)
                return e;
        err_free(e);
        return NULL;
}

struct err *backend_delete(struct backends *be, const struct bucket *b, struct str name)
{
        return backend_delete_if(be, b, name,
                                 &(struct backend_condition){ .kind = BACKEND_IF_ANY });
}

struct err *backend_delete_if(struct backends *be, const struct bucket *b, struct str name,
                              const struct backend_condition *condition)
{
        struct cloud_condition x = { .wanted = *condition, .step = CLOUD_DELETE };
        struct err *e;
        TRY(backend_check_writable(&b->bck));
        if (condition->guard && condition->kind == BACKEND_IF_ABSENT)
                return check_bucket(be, b);
        TRY(backend__admit_condition(be, b, name, &x));
        do
                e = backend__remove(be, b, name, &x);
        while (backend__adapt_condition(be, b, name, &x, &e));
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

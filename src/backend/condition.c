/* backend/condition.c: deletes, and what becomes of a condition at a store that wants another form of it, or cannot enforce it. */
#include "backend/common/common.h"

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

struct err *backend__admit_condition(struct backends *be, const struct bucket *b, struct str name,
                                     enum cloud_step step, struct cloud_condition *x)
{
        backend_ignores_fn *ignores = backend__ops_of(&b->bck)->ignores;
        if (x->wanted.kind == BACKEND_IF_ANY || ignores == NULL)
                return NULL;
        TRY(ignores(be, b, name, step, x));
        return x->ignored ? check_dispensable(b) : NULL;
}

struct err *backend_check_delete_if(struct backends *be, const struct bucket *b, struct str name)
{
        struct cloud_condition x = { .wanted.kind = BACKEND_IF_SAME };
        if (!b->props.extra.direct_writes)
                return NULL;
        return backend__admit_condition(be, b, name, CLOUD_DELETE, &x);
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

bool backend__adapt_condition(struct backends *be, const struct bucket *b, struct str name,
                              struct cloud_condition *x, struct err **e)
{
        /* Ceph and DigitalOcean compare the quotes too. Other stores require them. */
        bool unquote = err_code(*e) == ERR_PRECONDITION && b->bck.provider == PROVIDER_AWS &&
                       x->wanted.kind == BACKEND_IF_SAME && !x->unquoted;
        if (*e == NULL || x->wanted.kind == BACKEND_IF_ANY || !(unquote || x->unsupported))
                return false;
        err_free(*e);
        *e = x->unsupported ? check_dispensable(b) : NULL;
        if (*e == NULL)
                *e = backend__check_condition(be, b, name, x);
        x->unquoted = true;
        if (*e == NULL && x->unsupported)
                x->wanted.kind = BACKEND_IF_ANY;
        return *e == NULL;
}

struct err *backend_delete(struct backends *be, const struct bucket *b, struct str name)
{
        return backend_delete_if(be, b, name,
                                 &(struct backend_condition){ .kind = BACKEND_IF_ANY });
}

struct err *backend_delete_if(struct backends *be, const struct bucket *b, struct str name,
                              const struct backend_condition *condition)
{
        struct cloud_condition x = { .wanted = *condition };
        struct err *e;
        TRY(backend_check_writable(&b->bck));
        TRY(backend__admit_condition(be, b, name, CLOUD_DELETE, &x));
        do
                e = backend__remove(be, b, name, &x);
        while (backend__adapt_condition(be, b, name, &x, &e));
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

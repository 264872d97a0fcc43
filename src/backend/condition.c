/* backend/condition.c: deletes, and what becomes of a condition at a store that wants another form of it, or cannot enforce it. */
#include "backend/aws/aws.h"
#include "backend/common/traits.h"
#include "base/hash.h"

/* So many refusals of a true condition show that the store is at fault. If-Match is tried with and without quotes.
 * An object that others create and delete between two HEADs leaves no trace, so If-None-Match is tried once more. */
#define REFUSALS_IF_SAME 2u
#define REFUSALS_IF_ABSENT 3u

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
        if (x->wanted.guard || !b->props.extra.direct_writes)
                (void)cloud_recall(be, b, x, CLOUD_REFUSES, &x->withheld);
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

/* *ret_seen differs between two objects with the same ETag, as far as the store tells them apart. */
static struct err *compare(struct backends *be, const struct bucket *b, struct str name,
                           const struct cloud_condition *x, uint64_t *ret_seen)
{
        AUTO_ARENA struct arena a = { .chunks = NULL };
        struct backend_object now;
        arena_init(&a, 4096, 0);
        struct err *e = backend_head(be, b, name, &a, &now);
        if (err_code(e) != ERR_NOT_FOUND)
                TRY(e);
        bool holds = x->wanted.kind == BACKEND_IF_ABSENT
                             ? e != NULL
                             : e == NULL && str_eq(now.etag, x->wanted.object.etag);
        struct str version = e == NULL ? pairs_get(now.custom, STR("version")) : STR("");
        *ret_seen = e == NULL ? hash_xxh64(version.p, version.n, (uint64_t)now.mtime_ns) : 0;
        err_free(e);
        return holds ? NULL : err_static(ERR_PRECONDITION);
}

struct err *backend__check_condition(struct backends *be, const struct bucket *b, struct str name,
                                     const struct cloud_condition *x)
{
        uint64_t unused;
        return x->wanted.kind == BACKEND_IF_ANY ? NULL : compare(be, b, name, x, &unused);
}

struct err *backend__read_guard(struct backends *be, const struct bucket *b, struct str name,
                                struct arena *a, struct backend_condition *ret)
{
        struct backend_object now = { .size = 0 };
        struct err *e = backend_head(be, b, name, a, &now);
        if (err_code(e) == ERR_CANCELLED ||
            (err_code(e) == ERR_UNAVAILABLE && !cloud_failed_internally(e)))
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
        else if (x->refusals > 0 && x->wanted.kind == BACKEND_IF_SAME)
                cloud_remember(be, b, x, x->withheld ? CLOUD_REFUSES : CLOUD_UNQUOTED,
                               x->withheld || x->unquoted);
}

/* Whether this 412 may be the store's fault. A guard that guessed an absent object is usually just wrong. */
static bool is_doubtful(const struct bucket *b, const struct cloud_condition *x,
                        const struct err *e)
{
        if (e->code != ERR_PRECONDITION || b->bck.provider != PROVIDER_AWS || x->withheld ||
            x->conflict)
                return false;
        return x->wanted.kind == BACKEND_IF_SAME ||
               (x->wanted.kind == BACKEND_IF_ABSENT && !x->wanted.guard && !x->unanswered);
}

/* Prepares the attempt that follows a doubtful 412. PRECONDITION: the store was right. */
static struct err *after_refusal(struct backends *be, const struct bucket *b, struct str name,
                                 struct cloud_condition *x)
{
        bool amazon, same = x->wanted.kind == BACKEND_IF_SAME;
        uint64_t before = x->seen;
        TRY(aws_is_amazon(be, b, &amazon));
        if (amazon)
                return err_static(ERR_PRECONDITION);
        TRY(compare(be, b, name, x, &x->seen));
        if (x->refusals++ > 0 && x->seen != before)
                return err_static(ERR_PRECONDITION);
        if (x->refusals < (same ? REFUSALS_IF_SAME : REFUSALS_IF_ABSENT)) {
                /* Ceph and DigitalOcean compare the quotes too. Other stores require them. */
                x->unquoted = !x->unquoted;
                return NULL;
        }
        x->withheld = true;
        return x->wanted.guard ? NULL : check_dispensable(b);
}

/* Prepares the attempt that follows the response NotImplemented. */
static struct err *after_unsupported(struct backends *be, const struct bucket *b, struct str name,
                                     struct cloud_condition *x)
{
        TRY(check_dispensable(b));
        TRY(backend__check_condition(be, b, name, x));
        x->wanted.kind = BACKEND_IF_ANY;
        return NULL;
}

bool backend__adapt_condition(struct backends *be, const struct bucket *b, struct str name,
                              struct cloud_condition *x, struct err **e)
{
        if (*e == NULL) {
                learn(be, b, x);
                return false;
        }
        if (rejects_guard(b, x, *e)) {
                /* A 400 has many passing causes. Only a second one counts against the guard. */
                if ((*e)->code == ERR_INVALID && !x->unsupported && !x->was_invalid)
                        x->was_invalid = true;
                else
                        drop_guard(x);
                err_free(*e);
                *e = NULL;
                return true;
        }
        if (x->wanted.kind == BACKEND_IF_ANY || !(x->unsupported || is_doubtful(b, x, *e)))
                return false;
        err_free(*e);
        *e = (x->unsupported ? after_unsupported : after_refusal)(be, b, name, x);
        if (x->wanted.guard && *e != NULL && (*e)->code != ERR_UNAVAILABLE)
                *e = err_recode(*e, ERR_PRECONDITION,
                                "the object has changed"); /* or cannot be read */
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

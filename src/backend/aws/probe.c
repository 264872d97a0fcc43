/* backend/aws/probe.c: finds the S3-compatible stores that accept a condition and ignore it.
 *
 * No request both shows that and is harmless to an existing object. So the probe stores an object of its own, changes it
 * on a condition that does not hold, and deletes it. Each step and kind of condition has its own result. */
#include "backend/aws/aws.h"

#include "backend/common/traits.h"
#include "os/random.h"

#define PROBE_NAME ".orlop-condition-check-"
#define WRONG_ETAG "00000000000000000000000000000000"

static struct err *read_zeros(void *arg, uint64_t offset, void *p, size_t n)
{
        (void)arg;
        (void)offset;
        memset(p, 0, n);
        return NULL;
}

static struct err *complete_one_part(struct backend_put *p)
{
        struct backend_object unused;
        struct str etag = STR_NONE;
        TRY(aws_start(p));
        p->etags = &etag;
        p->nparts = 1;
        struct err *e = aws_part(p, 1, 0, p->source->size, &etag);
        if (e == NULL)
                e = aws_complete(p, &p->arena, &unused);
        if (e != NULL)
                log_err(LOG_WARN, LOG_FOLDER, aws_abort(p), "%s: an upload remains in the cloud",
                        p->bucket->bck.name);
        free((char *)etag.p);
        p->etags = NULL;
        return e;
}

/* The probe's object exists, so the condition does not hold. */
static struct err *try_change(struct backend_put *p, enum cloud_step step, bool *ret_ignored)
{
        struct backend_object unused;
        struct err *e = step == CLOUD_DELETE ? aws_delete(p->be, p->bucket, p->name, &p->condition)
                        : step == CLOUD_PUT  ? aws_whole(p, &p->arena, &unused)
                                             : complete_one_part(p);
        *ret_ignored = err_code(e) != ERR_PRECONDITION;
        if (*ret_ignored && !p->condition.unsupported && err_code(e) != ERR_INVALID)
                return e;
        err_free(e);
        return NULL;
}

static struct err *probe(struct backends *be, const struct bucket *b, struct str folder,
                         enum cloud_step step, struct cloud_condition *x)
{
        const struct backend_source source = { 1, read_zeros, NULL };
        const struct backend_about about = { .custom = STR("") };
        struct backend_put p = { .be = be, .bucket = b, .source = &source, .about = &about };
        struct backend_object unused;
        arena_init(&p.arena, 4096, 0);
        p.name = str_printf(&p.arena, STR_FMT PROBE_NAME "%016llx", STR_ARG(folder),
                            (unsigned long long)random_u64());
        struct err *e = p.name.p != NULL ? aws_describe(&p) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = aws_whole(&p, &p.arena, &unused);
        if (e == NULL) {
                p.condition.wanted.kind = x->wanted.kind;
                p.condition.wanted.object.etag = STR(WRONG_ETAG);
                e = try_change(&p, step, &x->ignored);
                p.condition.wanted.kind = BACKEND_IF_ANY;
                struct err *stays = aws_delete(be, b, p.name, &p.condition);
                log_err(err_code(stays) == ERR_NOT_FOUND ? LOG_DEBUG : LOG_WARN, LOG_FOLDER, stays,
                        "%s/" STR_FMT " remains in the cloud: delete it", b->bck.name,
                        STR_ARG(p.name));
        }
        arena_fini(&p.arena);
        return e;
}

struct err *aws_ignores(struct backends *be, const struct bucket *b, struct str name,
                        struct cloud_condition *x)
{
        bool amazon;
        if (x->wanted.guard || !b->props.extra.direct_writes ||
            cloud_recall(be, b, x, CLOUD_IGNORES, &x->ignored))
                return NULL;
        TRY(aws_is_amazon(be, b, &amazon));
        if (amazon)
                return NULL;
        struct err *e = probe(be, b, STR(""), x->step, x);
        const char *slash = memrchr(name.p, '/', name.n);
        if (err_code(e) == ERR_FORBIDDEN &&
            slash != NULL) { /* the keys may be limited to a prefix */
                err_free(e);
                e = probe(be, b, (struct str){ name.p, (size_t)(slash - name.p) + 1 }, x->step, x);
        }
        TRY_WRAP(e, "check whether the store enforces conditions, with the object " PROBE_NAME "*");
        cloud_remember(be, b, x, CLOUD_IGNORES, x->ignored);
        return NULL;
}

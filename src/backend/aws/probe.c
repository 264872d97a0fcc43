/* backend/aws/probe.c: finds the S3-compatible stores that accept a condition and ignore it.
 *
 * No request both shows that and is harmless to an existing object. So the probe stores an object of its own, changes it
 * on a condition that does not hold, and deletes it. Each step and kind of condition has its own result. */
#include "backend/aws/aws.h"

#include "base/hash.h"
#include "os/clock.h"
#include "os/random.h"

#define PROBE_NAME ".orlop-condition-check-"
#define WRONG_ETAG "00000000000000000000000000000000"
#define IGNORED_NS (3600 * NS_PER_SEC) /* the store may be upgraded */

static uint64_t key_of(const struct bucket *b, enum cloud_step step,
                       const struct cloud_condition *x)
{
        const char *endpoint = b->props.extra.aws_endpoint, *profile = b->props.extra.aws_profile;
        const uint64_t parts[] = { b->bid, step, x->wanted.kind,
                                   hash_xxh64(endpoint, strlen(endpoint), 0),
                                   hash_xxh64(profile, strlen(profile), 0) };
        return hash_xxh64(parts, sizeof(parts), 0);
}

static bool recall(struct backends *be, uint64_t key, bool *ret_ignored)
{
        int64_t now = clock_mono_ns();
        LOCK_SCOPE(&be->probes_lock);
        for (size_t i = 0; i < ARRAY_LEN(be->probes); i++)
                if (be->probes[i].key == key && now < be->probes[i].until_ns) {
                        *ret_ignored = be->probes[i].ignored;
                        return true;
                }
        return false;
}

static void remember(struct backends *be, uint64_t key, bool ignored)
{
        int64_t until = ignored ? clock_mono_ns() + IGNORED_NS : INT64_MAX;
        LOCK_SCOPE(&be->probes_lock);
        be->probes[be->probes_made++ % ARRAY_LEN(be->probes)] =
                (struct cloud_probe){ key, until, ignored };
}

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
                        enum cloud_step step, struct cloud_condition *x)
{
        uint64_t key = key_of(b, step, x);
        bool amazon;
        if (!b->props.extra.direct_writes || recall(be, key, &x->ignored))
                return NULL;
        TRY(aws_is_amazon(be, b, &amazon));
        if (amazon)
                return NULL;
        struct err *e = probe(be, b, STR(""), step, x);
        const char *slash = memrchr(name.p, '/', name.n);
        if (err_code(e) == ERR_FORBIDDEN &&
            slash != NULL) { /* the keys may be limited to a prefix */
                err_free(e);
                e = probe(be, b, (struct str){ name.p, (size_t)(slash - name.p) + 1 }, step, x);
        }
        TRY_WRAP(e, "check whether the store enforces conditions, with the object " PROBE_NAME "*");
        remember(be, key, x->ignored);
        return NULL;
}

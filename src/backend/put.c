/* backend/put.c: writing an object to whatever it lives in.
 *
 * A small content is one request, which is the commit. A larger one is uploaded in parts before, which nobody sees; the commit completes the upload. So a commit is
 * short, whatever the size. An upload that is not completed is aborted; if that fails too, or this node dies, the other side's own rules for unfinished uploads end it. */
#include "backend/checksum_note.h"
#include "backend/common/common.h"
#include "backend/patience.h"
#include "base/log_limit.h"
#include "os/crew.h"
#include "os/stop.h"

#define ONE_REQUEST BACKEND_SMALL_WRITE
#define PART_DEFAULT ((uint64_t)16 << 20)
#define PARTS_MAX 9999u
#define MIB ((uint64_t)1 << 20)
#define UPLOAD_THREADS 4u

enum cloud_step backend__put_step(uint64_t size)
{
        return size > ONE_REQUEST ? CLOUD_COMPLETE : CLOUD_PUT;
}

static uint64_t part_size(const struct backend_put *p)
{
        uint64_t wanted = p->bucket->props.extra.aws_multipart_size, least = (p->source->size / PARTS_MAX / MIB + 1) * MIB;
        if (wanted == 0 ||
            p->bucket->bck.provider != PROVIDER_AWS) /* not all clouds accept S3's smallest parts */
                wanted = MAX(wanted, PART_DEFAULT);
        return MAX(wanted, least);
}

/* A program without a pool, such as the command that makes backups, has its own retries. */
static bool retry(const struct backend_put *p, struct backend_patience *patience, struct err **e)
{
        return p->be->o.pool != NULL && backend_retry(patience, e);
}

static bool has_failed(void *put)
{
        return atomic_load(&((struct backend_put *)put)->failed);
}

static struct err *send_part(struct backend_put *p, unsigned i)
{
        struct backend_patience patience = { p->be, .is_part = true };
        uint64_t offset = i * p->step;
        struct err *e;
        if (stop_requested())
                return err_new(ERR_CANCELLED, "the upload was stopped, or its client has left");
        do
                e = p->ops->part(p, i + 1, offset, MIN(p->step, p->source->size - offset), &p->etags[i]);
        while (retry(p, &patience, &e));
        return e;
}

/* One of several threads: one connection to a cloud is slow, whatever the network. */
static void send_parts(void *arg)
{
        struct backend_put *p = arg;
        unsigned i;
        STOP_CHILD(stop_current(), STOP_UNNEEDED, has_failed, p);
        while (!atomic_load(&p->failed) && (i = atomic_fetch_add(&p->next, 1)) < p->nparts) {
                struct err *e = send_part(p, i);
                if (e != NULL && !atomic_exchange(&p->failed, true))
                        p->err = e;
                else
                        err_free(e);
        }
}

/* A start that has an upload already has sent data, and has had its retries. */
static struct err *start(struct backend_put *p)
{
        struct backend_patience patience = { p->be, .size = p->source->size };
        struct err *e;
        do
                e = p->ops->start(p);
        while (p->upload.p == NULL && retry(p, &patience, &e));
        return e;
}

static struct err *upload(struct backend_put *p)
{
        p->step = part_size(p);
        p->nparts = (unsigned)((p->source->size + p->step - 1) / p->step);
        if (p->ops->part == NULL)
                return start(p);
        p->etags = calloc(p->nparts, sizeof(*p->etags));
        if (p->etags == NULL)
                return err_static(ERR_NO_MEMORY);
        TRY(start(p));
        crew_run("upload", MIN(UPLOAD_THREADS, p->nparts), send_parts, p);
        struct err *e = p->err;
        p->err = NULL;
        return e;
}

/* The parts took long, and some stores ignore the commit's condition. A guard is renewed, so that they are not sent twice. */
static struct err *check_again(struct backend_put *p)
{
        struct backend_condition *wanted = &p->condition.wanted;
        struct backend_patience patience = { p->be, .size = p->source->size };
        struct err *e;
        do
                e = wanted->guard && !p->ops->condition_at_start ? backend__read_guard(p->be, p->bucket, p->name, &p->arena, wanted)
                                                                 : backend__check_condition(p->be, p->bucket, p->name, &p->condition);
        while (retry(p, &patience, &e));
        return e;
}

/* Google and attached clusters have a checksum of every object. */
static bool needs_note(const struct backend_put *p)
{
        enum provider provider = p->bucket->bck.provider;
        return p->about->notes_cksum && p->source->size > ONE_REQUEST && provider != PROVIDER_GCP &&
               provider != PROVIDER_AIS;
}

struct err *backend_put_begin(struct backends *be, const struct bucket *b, struct str name, const struct backend_source *source, const struct backend_about *about,
                              struct backend_put **ret)
{
        return backend_put_begin_if(be, b, name, source, about, &(struct backend_condition){ .kind = BACKEND_IF_ANY }, ret);
}

struct err *backend_put_begin_if(struct backends *be, const struct bucket *b, struct str name, const struct backend_source *source,
                                 const struct backend_about *about, const struct backend_condition *condition, struct backend_put **ret)
{
        TRY(backend_check_writable(&b->bck));
        struct backend_put *p = calloc(1, sizeof(*p));
        if (p == NULL)
                return err_static(ERR_NO_MEMORY);
        p->be = be;
        p->ops = backend__ops_of(&b->bck);
        p->bucket = b;
        p->name = name;
        p->source = source;
        p->about = about;
        p->condition.wanted = *condition;
        arena_init(&p->arena, 4096, 0);
        p->condition.step = backend__put_step(source->size);
        struct err *e = backend__admit_condition(be, b, name, &p->condition);
        if (e == NULL && needs_note(p))
                e = backend__add_note(&p->about, source->size, &p->arena);
        if (e == NULL)
                e = p->ops->describe(p);
        if (e == NULL && source->size > ONE_REQUEST)
                e = upload(p);
        if (e == NULL && source->size > ONE_REQUEST)
                e = check_again(p);
        if (e != NULL) {
                backend_put_end(p);
                return e;
        }
        *ret = p;
        return NULL;
}

/* The condition has failed after an attempt without a response, which may itself have changed the object.
 * PRECONDITION would make the caller repeat an append that is stored. */
static struct err *find_outcome(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        char hex[CKSUM_HEX_MAX];
        AUTO_ERR struct err *e = backend_head(p->be, p->bucket, p->name, a, ret);
        if (e == NULL && ret->size == p->source->size && ret->cksum.n > 0) {
                TRY(cloud_digest(&(struct cloud_call){ .source = p->source, .length = p->source->size }, ret->cksum_type, hex));
                if (str_eq_nocase(str_of(hex), ret->cksum))
                        return NULL;
        }
        return err_new(ERR_UNAVAILABLE, "the cloud's response to a conditional write was lost: read the object to see whether it was written");
}

struct err *backend_put_commit(struct backend_put *p, struct arena *a, struct backend_object *ret)
{
        struct backend_object o = { .size = p->source->size };
        struct err *e;
        do
                e = (p->upload.p != NULL ? p->ops->complete : p->ops->whole)(p, a, &o);
        while (backend__adapt_condition(p->be, p->bucket, p->name, &p->condition, &e));
        if (err_code(e) == ERR_NOT_FOUND && p->condition.wanted.kind != BACKEND_IF_ANY)
                e = err_recode(e, ERR_PRECONDITION, "the object was deleted in the cloud");
        if (err_code(e) == ERR_PRECONDITION && p->condition.unanswered && !p->condition.wanted.guard) {
                err_free(e);
                e = find_outcome(p, a, &o);
        }
        TRY(e);
        p->upload = STR_NONE;
        *ret = o;
        return backend__take_note(ret, a);
}

void backend_put_end(struct backend_put *p)
{
        if (p == NULL)
                return;
        STOP_SHIELD();
        if (p->upload.p != NULL)
                log_err_limited(LOG_WARN, LOG_FOLDER, p->ops->abort(p), "%s: a failed multipart upload could not be aborted, and remains in the cloud", p->bucket->bck.name);
        for (unsigned i = 0; p->etags != NULL && i < p->nparts; i++)
                free((char *)p->etags[i].p);
        free(p->etags);
        arena_fini(&p->arena);
        free(p);
}

/* jobs/kinds/read_batch.c: see read_batch.h.
 *
 * An object is passed on only when all of its bytes are here. So a batch that breaks, for example because an object
 * was replaced, leaves nothing half done, and a single read then finds the object's own error, if it has one. */
#define LOG_FOLDER "jobs"
#include "jobs/kinds/read_batch.h"

#include "base/log_limit.h"
#include "flow/batch/batch.h"
#include "flow/own/spare_memory.h"
#include "os/clock.h"
#include "os/guard.h"

#define NAMES 256u
#define OBJECT_MAX ((uint64_t)4 << 20) /* a call of its own adds about 1 % to a larger one */
#define WAIT_NS (2 * NS_PER_SEC) /* single reads wait longer, and notice when the job is stopped */

struct reading {
        struct node *node;
        job_read_fn *fn;
        void *arg;
        struct flow_batch_item items[NAMES];
        struct flow_parts parts;
        struct buf joined; /* an object that comes in several parts, or from a file */
        unsigned done;
        bool ended; /* the other names are left to the caller */
};

static struct err *join_part(struct buf *b, const struct body_part *part)
{
        size_t n = (size_t)part->length;
        char *p = buf_reserve(b, n);

        if (!p)
                return buf_err(b);
        if (part->mem)
                memcpy(p, part->mem, n);
        else
                TRY(guard_pread(part->fd, p, n, part->offset));
        b->n += n;
        return NULL;
}

/* The bytes of the item that is due. They are valid until the next call. */
static struct err *take_whole(struct reading *r, struct flow_batch *batch, const char **ret)
{
        const struct body_part *parts = r->parts.list;

        buf_clear(&r->joined);
        for (bool end = false; !end;) {
                flow_parts_clear(&r->parts);
                flow_batch_sent(batch);
                TRY(flow_batch_take(batch, &r->parts, &end));
                if (end && r->joined.n == 0 && r->parts.n == 1 && parts[0].mem) {
                        *ret = parts[0].mem;
                        return NULL;
                }
                for (unsigned i = 0; i < r->parts.n; i++)
                        TRY(join_part(&r->joined, &parts[i]));
        }
        *ret = r->joined.n > 0 ? r->joined.p : "";
        return NULL;
}

/* Takes e. */
static void give_up(struct reading *r, struct err *e)
{
        log_err_limited(LOG_INFO, LOG_FOLDER, e,
                        "a batch has failed, so its objects are read singly");
        r->ended = true;
}

static struct err *pass_on(struct reading *r, struct flow_batch *batch, unsigned i)
{
        const struct err *failed = flow_batch_err(batch, i);
        struct job_ahead_object o = { .object.meta = { .size = flow_batch_size(batch, i),
                                                       .mtime_ns =
                                                               flow_batch_mtime_ns(batch, i) } };
        struct err *e =
                failed ? err_new(failed->code, "%s", failed->msg) : take_whole(r, batch, &o.bytes);

        if (e && err_code(failed) != ERR_NOT_FOUND) {
                give_up(r, e);
                return NULL;
        }
        o.err = e;
        arena_init(&o.arena, 1024, 0);
        e = r->fn(r->arg, r->items[i].name, &o);
        arena_fini(&o.arena);
        err_free(o.err);
        r->done++;
        return e;
}

static struct err *read_batch(struct reading *r, unsigned count)
{
        const struct flow_batch_options how = { .wait_ns = WAIT_NS,
                                                .copies = true,
                                                .mtimes = true };
        struct http_charge charge = { .budget = NULL };
        struct flow_batch *batch;
        uint64_t largest = 0;
        struct err *e = flow_batch_open(r->node, r->items, count, &how, &batch);

        if (e) {
                give_up(r, e);
                return NULL;
        }
        for (unsigned i = 0; i < count; i++)
                largest = MAX(largest, flow_batch_size(batch, i));
        r->ended =
                largest > OBJECT_MAX ||
                !flow_take_spare_memory(r->node, &charge,
                                        flow_batch_held(batch) + FLOW_PARTS_ROOM + (size_t)largest);
        for (unsigned i = 0; i < count && !e && !r->ended; i++)
                e = pass_on(r, batch, i);
        flow_batch_close(batch);
        http_budget_release(&charge);
        return e;
}

struct err *job__read_batches(struct node *n, const struct bucket *b, const struct str *names,
                              unsigned count, job_read_fn *fn, void *arg, unsigned *ret_done)
{
        AUTO_FREE struct reading *r = calloc(1, sizeof(*r));
        struct err *e = NULL;

        if (!r)
                return err_static(ERR_NO_MEMORY);
        r->node = n;
        r->fn = fn;
        r->arg = arg;
        while (!e && !r->ended && r->done < count) {
                unsigned some = MIN(count - r->done, NAMES);

                for (unsigned i = 0; i < some; i++)
                        r->items[i] =
                                (struct flow_batch_item){ .bucket = b, .name = names[r->done + i] };
                e = read_batch(r, some);
        }
        flow_parts_fini(&r->parts);
        buf_fini(&r->joined);
        *ret_done = r->done;
        return e;
}

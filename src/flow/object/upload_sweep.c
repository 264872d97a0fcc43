/* flow/object/upload_sweep.c: see upload_sweep.h.
 *
 * A record is written before its parts, and its name is never used again. So once the owner finds no record, the parts are
 * garbage for good. The periodic sweep finds those that the queue has lost in a restart or a failover. */
#define LOG_FOLDER "flow"
#include "flow/object/upload_sweep.h"

#include <ctype.h>

#include "base/log.h"
#include "cluster/buckets.h"
#include "flow/list/scoped.h"
#include "flow/object/upload_records.h"
#include "flow/own/claim.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/crew.h"
#include "os/date.h"
#include "store/space.h"

#define SWEEP_EVERY_NS (60 * NS_PER_SEC)
#define APPEND_IDLE_DAYS 7
#define QUEUE_MAX 10000u
#define PAGE 256u
#define DELETERS 8u

struct ended {
        uint64_t bid;
        char prefix[UPLOAD_KEY_SIZE];
};
struct upload_sweep {
        struct mutex lock; /* guards the queue */
        struct buf queue; /* struct ended */
        struct task remover, sweeper;
};

const struct bucket *flow_next_uploads_bucket(const struct snapshot *s, size_t *at)
{
        const struct bck first = { .name = UPLOADS_BUCKET_PREFIX, .provider = PROVIDER_AIS };
        size_t i = snapshot_bucket_position(s, &first) + (*at)++;
        const struct bucket *b = i < s->bucket_count ? snapshot_bucket_at(s, i) : NULL;
        bool is = b != NULL && b->bck.provider == PROVIDER_AIS && b->bck.ns_name[0] == '\0' && b->bck.ns_uuid[0] == '\0' &&
                  str_starts(str_of(b->bck.name), STR(UPLOADS_BUCKET_PREFIX));
        return is ? b : NULL;
}

void flow__sweep_parts_soon(struct node *n, uint64_t bid, const char prefix[static UPLOAD_KEY_SIZE])
{
        struct upload_sweep *q = n->work->uploads;
        struct ended ended = { .bid = bid };
        memcpy(ended.prefix, prefix, UPLOAD_KEY_SIZE);
        LOCK_SCOPE(&q->lock);
        if (q->queue.n < QUEUE_MAX * sizeof(ended))
                buf_add(&q->queue, &ended, sizeof(ended));
        task_wake(&q->remover);
}

void flow_sweep_uploads_soon(struct node *n)
{
        if (n->work != NULL && n->work->uploads != NULL)
                task_wake(&n->work->uploads->sweeper);
}

/* ---- removing ---- */

struct page {
        struct node *node;
        const struct bucket *uploads;
        char names[PAGE][UPLOAD_PART_KEY_SIZE + 1];
        unsigned n;
        atomic_uint next;
        atomic_bool failed;
};

static bool is_stopping(struct node *n)
{
        return task_is_stopping(&n->work->uploads->sweeper);
}

/* Reads up to `max` names of this disk, whoever owns them. */
static struct err *read_page(struct page *p, struct str prefix, struct str after, unsigned max)
{
        struct scan *scan;
        struct obj_meta m;
        struct str name;
        p->n = 0;
        TRY(store_scan_open(p->node->store, p->uploads->bid, prefix, after, &scan));
        while (p->n < max && store_scan_next(scan, false, &name, &m))
                if (name.n >= UPLOAD_KEY_SIZE && str_copy(p->names[p->n], sizeof(p->names[0]), name))
                        p->n++;
        return store_scan_close(scan);
}

static void delete_some(void *arg)
{
        struct page *p = arg;
        for (unsigned i; (i = atomic_fetch_add(&p->next, 1)) < p->n && !atomic_load(&p->failed);) {
                AUTO_ERR struct err *e = flow_delete(p->node, p->uploads, str_of(p->names[i]));
                if ((e != NULL && e->code != ERR_NOT_FOUND) || is_stopping(p->node))
                        atomic_store(&p->failed, true);
        }
}

static struct err *delete_parts(struct page *p, struct str prefix)
{
        char after[UPLOAD_PART_KEY_SIZE + 1] = "";
        do {
                TRY(read_page(p, prefix, str_of(after), PAGE));
                atomic_store(&p->next, 0);
                atomic_store(&p->failed, false);
                crew_run("uploads", MIN(DELETERS, p->n / DELETERS + 1), delete_some, p);
                if (atomic_load(&p->failed))
                        return err_new(ERR_UNAVAILABLE, "a part could not be deleted");
                if (p->n > 0)
                        memcpy(after, p->names[p->n - 1], sizeof(after));
        } while (p->n == PAGE);
        return NULL;
}

static int64_t day_ns(const struct node *n)
{
        return n->day_ns > 0 ? n->day_ns : 86400 * NS_PER_SEC;
}

/* An append without a piece since this time is abandoned. Clients get an hour after a start, which may follow a long outage. */
static int64_t abandoned_before(const struct node *n)
{
        bool just_started = clock_mono_ns() - n->work->started_ns < day_ns(n) / 24;
        return just_started ? 0 : date_earliest_ns() - APPEND_IDLE_DAYS * day_ns(n);
}

static void note_newest(void *arg, const struct flow_list_entry *e)
{
        int64_t *newest_ns = arg;
        *newest_ns = MAX(*newest_ns, e->meta->mtime_ns);
}

/* The pieces are listed on all holders, because this one may not have them yet. */
static struct err *delete_if_idle(struct page *p, struct str record, struct str pieces, struct arena *a)
{
        struct flow_list_options o = { .prefix = pieces, .page_size = 10000, .full = true };
        int64_t newest_ns = 0;
        for (bool more = true; more;) {
                struct str last;
                TRY(flow_list_name(p->node, p->uploads, pieces, &o, note_newest, &newest_ns, a, &more, &last));
                o.start_after = last;
        }
        if (newest_ns >= abandoned_before(p->node))
                return NULL;
        TRY(flow_delete(p->node, p->uploads, record));
        flow__sweep_parts_soon(p->node, p->uploads->bid, pieces.p);
        log_info("the abandoned append " STR_FMT " has expired", STR_ARG(str_skip(record, UPLOAD_KEY_ID_AT)));
        return NULL;
}

static struct err *expire_append(struct page *p, struct str record, struct arena *a)
{
        char memory[UPLOAD_KEY_SIZE];
        struct str pieces = { memory, sizeof(memory) };
        struct flow_claim claim;
        struct obj_meta m;
        TRY(flow_head_present(p->node, p->uploads, record, a, &m));
        memcpy(memory, record.p, sizeof(memory));
        memory[UPLOAD_KEY_KIND_AT] = (char)toupper(UPLOAD_APPEND);
        if (m.mtime_ns >= abandoned_before(p->node))
                return NULL;
        TRY(flow__claim(p->node, p->uploads->bid, pieces, clock_mono_ns(), &claim)); /* excludes new pieces and a flush */
        struct err *e = delete_if_idle(p, record, pieces, a);
        flow__unclaim(p->node, &claim);
        return e;
}

/* `prefix` is the name of a record, or the start of the names of its parts. */
static struct err *tend(struct page *p, struct str prefix)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p->node->cluster); /* newer than the name, so it knows the bucket */
        AUTO_ARENA struct arena a;
        char record[UPLOAD_KEY_SIZE];
        struct obj_meta m;
        uint64_t bid;
        arena_init(&a, 1024, 0);
        if (!upload_key_number(prefix, UPLOAD_KEY_BID_AT, &bid) || !snapshot_owns(s, snapshot_digest(p->uploads, prefix)))
                return NULL;
        if (prefix.p[UPLOAD_KEY_KIND_AT] == UPLOAD_APPEND && snapshot_bucket_by_id(s, bid) != NULL)
                return expire_append(p, prefix, &a);
        if (islower((unsigned char)prefix.p[UPLOAD_KEY_KIND_AT]))
                return snapshot_bucket_by_id(s, bid) == NULL ? flow_delete(p->node, p->uploads, prefix) : NULL;
        memcpy(record, prefix.p, sizeof(record));
        record[UPLOAD_KEY_KIND_AT] = (char)tolower((unsigned char)record[UPLOAD_KEY_KIND_AT]);
        struct err *e = snapshot_bucket_by_id(s, bid) != NULL
                                ? flow_head_present(p->node, p->uploads, (struct str){ record, sizeof(record) }, &a, &m)
                                : err_static(ERR_NOT_FOUND);
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return delete_parts(p, prefix);
}

/* Visits each record and each upload's parts once. */
static struct err *sweep_bucket(struct page *p)
{
        char after[UPLOAD_KEY_SIZE + 2] = "";
        while (!is_stopping(p->node)) {
                TRY(read_page(p, STR(UPLOAD_KEY_MAGIC), str_of(after), 1));
                if (p->n == 0)
                        break;
                memcpy(after, p->names[0], UPLOAD_KEY_SIZE);
                after[UPLOAD_KEY_SIZE] = '~'; /* after all parts */
                log_err(LOG_DEBUG, LOG_FOLDER, tend(p, (struct str){ after, UPLOAD_KEY_SIZE }), "an upload is left for the next sweep");
        }
        return NULL;
}

/* ---- the tasks ---- */

static struct err *remove_ended(void *node)
{
        struct page p = { .node = node };
        struct upload_sweep *q = p.node->work->uploads;
        struct err *e = NULL;
        mutex_lock(&q->lock);
        AUTO_BUF struct buf queue = q->queue;
        q->queue = (struct buf)BUF_INIT;
        mutex_unlock(&q->lock);
        for (size_t at = 0; at + sizeof(struct ended) <= queue.n && !is_stopping(node); at += sizeof(struct ended)) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p.node->cluster);
                struct ended ended;
                memcpy(&ended, queue.p + at, sizeof(ended));
                p.uploads = snapshot_bucket_by_id(s, ended.bid);
                if (p.uploads != NULL)
                        e = err_first(e, delete_parts(&p, (struct str){ ended.prefix, UPLOAD_KEY_SIZE }));
        }
        return e;
}

static struct err *sweep(void *node)
{
        struct page p = { .node = node };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(p.node->cluster);
        struct err *e = NULL;
        if (s->target == NULL || p.node->store == NULL)
                return NULL;
        for (size_t at = 0; (p.uploads = flow_next_uploads_bucket(s, &at)) != NULL;)
                e = err_first(e, sweep_bucket(&p));
        return abandoned_before(node) > 0 ? err_first(e, store_expire_appends(p.node->store, abandoned_before(node))) : e;
}

struct err *flow__upload_sweep_start(struct node *n)
{
        struct upload_sweep *q = calloc(1, sizeof(*q));
        if (q == NULL)
                return err_static(ERR_NO_MEMORY);
        mutex_init(&q->lock, "uploads", RANK_LEAF);
        n->work->uploads = q;
        q->remover.quiet = true; /* the sweep finds what it leaves */
        TRY(task_start(&q->remover, "upload-parts", 0, remove_ended, n));
        return task_start(&q->sweeper, "upload-sweep", MIN(SWEEP_EVERY_NS, day_ns(n)), sweep, n);
}

void flow__upload_sweep_stop(struct node *n)
{
        struct upload_sweep *q = n->work->uploads;
        if (q == NULL)
                return;
        task_stop(&q->sweeper);
        task_stop(&q->remover);
}

void flow__upload_sweep_free(struct node *n)
{
        struct upload_sweep *q = n->work->uploads;
        if (q == NULL)
                return;
        buf_fini(&q->queue);
        mutex_fini(&q->lock);
        free(q);
}

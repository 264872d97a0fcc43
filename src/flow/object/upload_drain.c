/* flow/object/upload_drain.c: see upload_drain.h.
 *
 * The first look at the disks notes which uploads have data. Later looks heed only those, so no clock decides
 * which upload began first. Every holder of a replicated upload looks at its own copies. */
#include "flow/object/upload_drain.h"

#include <ctype.h>

#include "flow/object/upload_records.h"
#include "flow/object/upload_sweep.h"
#include "os/clock.h"
#include "os/stop.h"
#include "store/upload/activity.h"

#define POLL_NS (NS_PER_SEC / 2)
#define IDLE_NS (10 * NS_PER_SEC)
#define SWEEP_NS (120 * NS_PER_SEC) /* for the parts of a finished upload */

struct awaited {
        uint64_t tag;
        int64_t active_ns;
        uint64_t newest_part; /* a timestamp; only for an upload with a record */
};

struct drain {
        struct node *node;
        const struct bucket *bucket; /* whose local uploads are being visited */
        struct buf awaited;          /* struct awaited; sorted after the first look */
        bool is_first;
        bool found; /* in this look */
};

static int by_tag(const void *a, const void *b)
{
        const struct awaited *x = a, *y = b;
        return (x->tag > y->tag) - (x->tag < y->tag);
}

/* Notes that an upload has data here. Null: it began after the first look. */
static struct awaited *meet(struct drain *d, struct str id)
{
        struct awaited now = { .tag = store_upload_tag(id), .active_ns = clock_mono_ns() }, *known;
        if (d->is_first) {
                buf_add(&d->awaited, &now, sizeof(now));
                known = d->awaited.bad ? NULL : (struct awaited *)(d->awaited.p + d->awaited.n) - 1;
        } else {
                known = bsearch(&now, d->awaited.p, d->awaited.n / sizeof(now), sizeof(now),
                                by_tag);
        }
        d->found |= known != NULL;
        if (known != NULL && store_upload_has_sent(d->node->store, now.tag))
                known->active_ns = now.active_ns;
        return known;
}

static bool is_idle(const struct awaited *upload, int64_t for_ns)
{
        return upload != NULL && clock_mono_ns() - upload->active_ns > for_ns;
}

/* The name comes last, because a job's error is cut after 255 bytes. */
static struct err *refuse(const struct bucket *b, struct str name, bool is_append)
{
        char uri[192];
        return err_new(ERR_CONFLICT,
                       "an unfinished %s may have deleted data: complete it, or lose what it has "
                       "sent with "
                       "\"orlop uploads rm %s%s/" STR_FMT "\"",
                       is_append ? "append" : "upload", is_append ? "--appends " : "",
                       bck_text(&b->bck, uri), STR_ARG(name));
}

/* ---- the store's own uploads ---- */

static struct err *visit_upload(void *drain, const struct upload_info *u)
{
        struct drain *d = drain;
        AUTO_ARENA struct arena a;
        struct upload_part *parts;
        unsigned n = 0;
        arena_init(&a, 0, 0);
        struct err *e =
                store_upload_parts(d->node->store, &(struct obj_key){ d->bucket->bid, u->name },
                                   u->id, &a, &parts, &n);
        if (e != NULL && e->code != ERR_UPLOAD_NOT_FOUND)
                return e;
        err_free(e);
        return n > 0 && is_idle(meet(d, u->id), IDLE_NS) ? refuse(d->bucket, u->name, false) : NULL;
}

static struct err *visit_append(void *drain, const struct upload_info *u)
{
        struct drain *d = drain;
        return is_idle(meet(d, u->id), IDLE_NS) ? refuse(d->bucket, u->name, true) : NULL;
}

/* ---- uploads with records ---- */

/* Small parts are committed without a put, so the store does not notice them as they arrive. */
static struct err *note_new_parts(struct drain *d, uint64_t uploads, struct str parts,
                                  struct awaited *upload)
{
        struct scan *scan;
        struct obj_meta m;
        struct str name;
        TRY(store_scan_open(d->node->store, uploads, parts, STR_NONE, &scan));
        while (store_scan_next(scan, true, &name, &m))
                if (m.stamp.hlc > upload->newest_part) {
                        upload->newest_part = m.stamp.hlc;
                        upload->active_ns = clock_mono_ns();
                }
        return store_scan_close(scan);
}

/* `parts` is the start of the names of an upload's parts. */
static struct err *visit_parts(struct drain *d, const struct snapshot *s, uint64_t uploads,
                               struct str parts)
{
        AUTO_ARENA struct arena a;
        char record[UPLOAD_KEY_SIZE];
        struct obj_meta m;
        uint64_t bid = 0;
        arena_init(&a, 1024, 0);
        struct awaited *upload = meet(d, str_skip(parts, UPLOAD_KEY_ID_AT));
        if (upload != NULL && (d->is_first || is_idle(upload, IDLE_NS)))
                TRY(note_new_parts(d, uploads, parts, upload));
        if (!is_idle(upload, IDLE_NS))
                return NULL;
        memcpy(record, parts.p, sizeof(record));
        record[UPLOAD_KEY_KIND_AT] = (char)tolower((unsigned char)record[UPLOAD_KEY_KIND_AT]);
        const struct bucket *b = upload_key_number(parts, UPLOAD_KEY_BID_AT, &bid)
                                         ? snapshot_bucket_by_id(s, bid)
                                         : NULL;
        struct err *e = store_head(
                d->node->store, &(struct obj_key){ uploads, { record, sizeof(record) } }, &a, &m);
        if (e == NULL && b != NULL)
                return refuse(b, flow__upload_name_of(&m),
                              record[UPLOAD_KEY_KIND_AT] == UPLOAD_APPEND);
        if (e != NULL && e->code != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return !is_idle(upload, SWEEP_NS)
                       ? NULL
                       : err_new(ERR_BUSY, "the parts of a finished upload are still "
                                           "being deleted: run the job again");
}

static struct err *visit_system_bucket(struct drain *d, const struct snapshot *s, uint64_t uploads)
{
        char next[UPLOAD_KEY_SIZE + 1];
        struct scan *scan;
        struct obj_meta m;
        struct str name;
        struct err *e = NULL;
        TRY(store_scan_open(d->node->store, uploads, STR(UPLOAD_KEY_MAGIC), STR_NONE, &scan));
        while (e == NULL && store_scan_next(scan, false, &name, &m)) {
                if (name.n <= UPLOAD_KEY_SIZE) /* a record has no data */
                        continue;
                memcpy(next, name.p, UPLOAD_KEY_SIZE);
                next[UPLOAD_KEY_SIZE] = '~'; /* after all parts */
                e = visit_parts(d, s, uploads, (struct str){ next, UPLOAD_KEY_SIZE });
                store_scan_seek(scan, (struct str){ next, sizeof(next) });
        }
        return err_first(e, store_scan_close(scan));
}

/* ---- the wait ---- */

static struct err *look(struct drain *d)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(d->node->cluster);
        const struct bucket *uploads;
        d->found = false;
        for (size_t i = 0; i < s->bucket_count; i++) {
                d->bucket = snapshot_bucket_at(s, i);
                TRY(store_uploads_each(d->node->store, d->bucket->bid, visit_upload, d));
                TRY(store_appends_each(d->node->store, d->bucket->bid, visit_append, d));
        }
        for (size_t at = 0; (uploads = flow_next_uploads_bucket(s, &at)) != NULL;)
                TRY(visit_system_bucket(d, s, uploads->bid));
        return buf_err(&d->awaited);
}

static struct err *drain(struct drain *d)
{
        TRY(look(d));
        if (!d->found)
                return NULL;
        d->is_first = false;
        qsort(d->awaited.p, d->awaited.n / sizeof(struct awaited), sizeof(struct awaited), by_tag);
        while (d->found) {
                flow_sweep_uploads_soon(d->node);
                if (!stop_sleep_ns(POLL_NS))
                        return err_static(ERR_CANCELLED);
                TRY(look(d));
        }
        return NULL;
}

struct err *flow_uploads_drain(struct node *n)
{
        struct drain d = { .node = n, .awaited = BUF_INIT, .is_first = true };
        struct err *e = drain(&d);
        buf_fini(&d.awaited);
        return e;
}

/* flow/cloud/fill.c: see fill.h. */
#include "flow/cloud/fill.h"

#include "flow/cloud/copy.h"
#include "flow/own/limits.h"
#include "meta/hub.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/stop.h"
#include "s3/when.h"
#include "store/faults.h"

static int64_t cloud_mtime(struct str custom)
{
        struct str date = store_custom_get(custom, STR("Last-Modified"));
        int64_t seconds = 0, ns = 0;
        if (date.n == 0)
                date = store_custom_get(custom, STR("LastModified"));
        if (s3_when_iso(date, &ns)) /* from another cluster */
                return ns;
        return s3_when_http(date, &seconds) ? seconds * NS_PER_SEC : 0;
}

/* Nobody writes to a hub's bucket, so there quotas limit the files that are cached. */
static bool is_counted(const struct cache_fill *f)
{
        return bck_is_hub(&f->bucket->bck) && str_starts(f->name, STR(HUB_FILES));
}

struct err *flow__fill_begin(struct cache_fill *f)
{
        const struct obj_key key = { f->bucket->bid, f->name };
        enum cksum_type type = f->bucket->props.checksum.type;
        TRY(flow__check_owner(f->node, f->bucket, f->name));
        bool needs_two = f->of.cksum.n > 0 && f->of.cksum_type != type;
        f->stored = cksum_new(type);
        f->verified = cksum_new(needs_two ? f->of.cksum_type : CKSUM_NONE);
        if (f->stored == NULL || f->verified == NULL)
                return err_static(ERR_NO_MEMORY);
        if (f->of.size > 0 && is_counted(f))
                TRY(flow__room_check(f->node, f->bucket, f->name, f->of.size));
        TRY(flow__store_put_begin(f->node, &key, (int64_t)f->of.size, &f->put));
        store_put_under_lock(f->put); /* other readers and writers of the key wait for this one */
        return NULL;
}

struct err *flow__fill_write(void *fill, const void *p, size_t n)
{
        struct cache_fill *f = fill;
        if (stop_node_is_due())
                return err_new(ERR_UNAVAILABLE, "this node is stopping");
        cksum_update(f->stored, p, n);
        cksum_update(f->verified, p, n);
        return store_put_write(f->put, p, n);
}

static struct err *verify(struct cache_fill *f, const char *stored)
{
        char other[CKSUM_HEX_MAX];
        cksum_final(f->verified, other);
        const char *got = f->of.cksum_type == f->bucket->props.checksum.type ? stored : other;
        const char *type = cksum_type_name(f->of.cksum_type);
        if (f->of.cksum.n == 0 || f->of.cksum_type == CKSUM_NONE ||
            str_eq_nocase(str_of(got), f->of.cksum))
                return NULL;
        struct flow_stats *stats = &f->node->stats;
        stat_add_of(stats, stat_series(stats, f->bucket->bid, NULL), STAT_ERR_PUT_CKSUM_N, 1);
        return err_new(ERR_BAD_CHECKSUM, "BAD CHECKSUM: expected %s(" STR_FMT "), got %s(%s)", type,
                       STR_ARG(f->of.cksum), type, got);
}

struct err *flow__fill_commit(struct cache_fill *f)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(f->node->cluster);
        const struct bucket *b = flow__bucket_now(s, f->bucket);
        struct flow_write w = { .put = f->put, .data = flow__put_source(f->put) };
        struct flow_room room = { .of = { 0 } };
        char hex[CKSUM_HEX_MAX];
        cksum_final(f->stored, hex);
        TRY(verify(f, hex));
        if (is_counted(f))
                TRY(flow__room_take(f->node, b, f->name, w.data.size, &room));
        w.attrs = (struct put_attrs){ .cksum_type = f->bucket->props.checksum.type,
                                      .cksum = str_of(hex),
                                      .custom = f->of.custom,
                                      .custom_mode = CUSTOM_REPLACE,
                                      .mtime_ns = cloud_mtime(f->of.custom),
                                      .cond.kind = f->replaces ? COND_NONE : COND_ABSENT };
        w.attrs.born = f->born;
        if (f->born != 0 && w.attrs.mtime_ns == 0)
                w.attrs.mtime_ns = date_latest_ns();
        f->put = NULL;
        struct err *e = flow__cache_commit(f->node, b, f->name, f->seen_in, &w);
        flow_room_give(f->node, &room);
        if (e == NULL && b->props.mirror.enabled)
                stat_activity(&f->node->stats, b->bid, ACTIVITY_PUT_COPIES, 1, w.data.size);
        return e;
}

void flow__fill_end(struct cache_fill *f)
{
        store_put_abort(f->put);
        cksum_free(f->stored);
        cksum_free(f->verified);
        *f = (struct cache_fill){ .put = NULL };
}

struct err *flow__fill_from(struct cache_fill f, struct flow_source data)
{
        __attribute__((cleanup(flow__fill_end))) struct cache_fill fill = f;
        fill.of.size = data.size;
        TRY(flow__fill_begin(&fill));
        TRY(flow__source_each(&data, flow__fill_write, &fill));
        return flow__fill_commit(&fill);
}

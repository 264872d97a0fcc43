/* daemon/unused_settings.c: see unused_settings.h. */
#define LOG_FOLDER "daemon"
#include "daemon/unused_settings.h"

#include "base/log.h"
#include "cluster/buckets.h"
#include "meta/unused.h"

static void warn(const char *of, const struct buf *names)
{
        if (names->n > 0)
                log_warn("these settings of %s have no effect: " STR_FMT, of,
                         STR_ARG(buf_str(names)));
}

static bool multiplies_copies(const struct bucket *b)
{
        return b != NULL && b->props.mirror.enabled && b->props.redundancy > 1;
}

static void warn_of_mirror(const struct snapshot *s, const struct bucket *old,
                           const struct bucket *now)
{
        const struct bucket_props *p = &now->props;
        char text[192];
        if (!multiplies_copies(now) || s->target_count < 2)
                return;
        if (multiplies_copies(old) && old->props.mirror.copies == p->mirror.copies &&
            old->props.redundancy == p->redundancy)
                return;
        long nodes = MIN((long)p->redundancy, (long)s->target_count),
             disks = (long)p->mirror.copies;
        log_warn("%s stores %ld copies of each object that is not erasure-coded: a mirror of %ld "
                 "on each of %ld nodes. "
                 "With mirror.enabled=false it still survives the loss of a disk or node",
                 bck_text(&now->bck, text), nodes * disks, disks, nodes);
}

static struct err *check_bucket(void *arg, const struct bucket *old, const struct bucket *now)
{
        AUTO_BUF struct buf names = BUF_INIT;
        char text[192];
        if (now == NULL || bck_is_system(&now->bck) || bck_is_removed(&now->bck))
                return NULL;
        unused_props(old != NULL ? &old->props : NULL, &now->props, &names);
        warn(bck_text(&now->bck, text), &names);
        warn_of_mirror(arg, old, now);
        return NULL;
}

void unused_settings_log(const struct snapshot *before, const struct snapshot *after)
{
        AUTO_BUF struct buf names = BUF_INIT;
        if (before == NULL || before->config != after->config)
                unused_config(before != NULL ? before->config : NULL, after->config, &names);
        warn("the configuration", &names);
        if (before != NULL)
                err_free(snapshot_buckets_diff(before, after, check_bucket,
                                               (void *)(uintptr_t)after)); /* it cannot fail */
}

void unused_settings_log_file(const char *path, const json_t *initial, const struct snapshot *s)
{
        AUTO_BUF struct buf names = BUF_INIT;
        if (initial == NULL)
                return;
        log_err(LOG_WARN, LOG_FOLDER, unused_initial(s->config, initial, &names),
                "%s is not a valid cluster configuration", path);
        if (names.n > 0)
                log_warn("%s configures only a new cluster, and this cluster has other values "
                         "for " STR_FMT ": change them with \"orlop config set\"",
                         path, STR_ARG(buf_str(&names)));
}

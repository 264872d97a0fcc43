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

static struct err *check_bucket(void *arg, const struct bucket *old, const struct bucket *now)
{
        AUTO_BUF struct buf names = BUF_INIT;
        char text[192];
        (void)arg;
        if (now == NULL || bck_is_system(&now->bck) || bck_is_removed(&now->bck))
                return NULL;
        unused_props(old != NULL ? &old->props : NULL, &now->props, &names);
        warn(bck_text(&now->bck, text), &names);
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
                                               NULL)); /* it cannot fail */
}

/* api/expired.c: see expired.h. Each item stays for a while after its end, so that its user is told
 * that it has expired, and so that a clock that is set back revives no revoked token. */
#include "api/expired.h"

#include <stdlib.h>

#include "api/s3/keys.h"
#include "api/users/docs.h"
#include "cluster/date.h"
#include "os/clock.h"
#include "os/date.h"

#define LOOK_NS (5 * NS_PER_SEC)
#define SWEEP_NS (3600 * NS_PER_SEC)
#define TOKEN_GRACE_NS (86400 * NS_PER_SEC)
#define KEY_GRACE_NS (30 * TOKEN_GRACE_NS)

static struct err *delete_unchanged(struct expired_sweep *s, struct str key, struct str body)
{
        if (task_is_stopping(&s->task))
                return TASK_SKIPPED;
        return cluster_doc_replace(s->cluster, key, body, STR_NONE);
}

static struct err *sweep_revocation(void *sweep, struct str key, struct str body)
{
        int64_t until_s;
        bool over = str_i64(body, &until_s) &&
                    until_s < (date_earliest_ns() - TOKEN_GRACE_NS) / NS_PER_SEC;
        return over ? delete_unchanged(sweep, key, body) : NULL;
}

static struct err *sweep_key(void *sweep, struct str key, struct str body)
{
        AUTO_JSON json_t *doc = NULL;
        TRY(json_parse(body, SIZE_MAX, &doc));
        int64_t expires = json_integer_value(json_object_get(doc, "expires"));
        bool over = expires > 0 && expires < date_earliest_ns() - KEY_GRACE_NS;
        return over ? delete_unchanged(sweep, key, body) : NULL;
}

static struct err *step(void *arg)
{
        struct expired_sweep *s = arg;
        int64_t now = date_earliest_ns();
        if (!cluster_is_leader(s->cluster) || llabs(now - s->swept_ns) < SWEEP_NS)
                return TASK_SKIPPED;
        TRY(cluster_join_tokens_sweep(s->cluster, now - TOKEN_GRACE_NS));
        TRY(cluster_doc_each(s->cluster, STR(REVOKED_DOC), sweep_revocation, s));
        TRY(cluster_doc_each(s->cluster, STR(USERS_S3KEY_DOC), sweep_key, s));
        TRY(cluster_doc_each(s->cluster, STR(S3_KEY_DOC), sweep_key, s));
        s->swept_ns = now;
        return NULL;
}

struct err *expired_sweep_start(struct expired_sweep *s, struct cluster *c)
{
        s->cluster = c;
        s->task.quiet = true; /* the primary can change during a sweep */
        return task_start(&s->task, "expired", LOOK_NS, step, s);
}

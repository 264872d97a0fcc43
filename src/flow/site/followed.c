/* flow/site/followed.c: see followed.h. */
#include "flow/site/followed.h"

#include <stdio.h>

#include "cluster/document.h"
#include "cluster/replication.h"
#include "flow/accounts/accounts.h"
#include "flow/site/config.h"
#include "flow/site/settings.h"

static struct err *read_doc(struct cluster *c, const char *prefix, uint64_t bid, json_t **ret)
{
        AUTO_ARENA struct arena a;
        struct str body;
        char key[64];
        arena_init(&a, 0, 0);
        snprintf(key, sizeof(key), "%s%016lx", prefix, (unsigned long)bid);
        TRY(cluster_doc_get(c, str_of(key), &a, &body));
        return body.p != NULL ? json_parse(body, SIZE_MAX, ret) : NULL;
}

/* option: the member of the source's configuration that makes it send the item. */
static struct err *check(struct cluster *c, uint64_t bid, const char *option, const char *item)
{
        AUTO_JSON json_t *state = NULL, *history = NULL, *ledger = NULL;
        char text[256];
        TRY(read_doc(c, REPLICA_DOC, bid, &state));
        TRY(read_doc(c, HISTORY_DOC, bid, &history));
        if (site_text(state, "source").n == 0 ||
            !site_flag(json_object_get(history, "config"), option))
                return NULL;
        TRY(read_doc(c, LEDGER_DOC, bid, &ledger));
        if (site_number(json_object_get(ledger, "received"), item) == 0)
                return NULL;
        return err_new(ERR_ACCESS,
                       "%s is replicated from another site, which would undo this change: "
                       "make it there, or run orlop replication promote here first",
                       flow_account_text(item, text));
}

struct account {
        struct cluster *cluster;
        const char *key;
};

static struct err *check_replica(void *arg, struct str key, struct str body)
{
        const struct account *a = arg;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(a->cluster);
        uint64_t bid;
        (void)body;
        const struct bucket *b = str_hex64(str_skip(key, sizeof(REPLICA_DOC) - 1), &bid)
                                         ? snapshot_bucket_by_id(s, bid)
                                         : NULL;
        return b != NULL && !bck_is_removed(&b->bck) ? check(a->cluster, bid, "users", a->key)
                                                     : NULL;
}

struct err *flow_check_own_account(struct cluster *c, const char *key)
{
        struct account a = { c, key };
        return flow_account_is_person(key)
                       ? NULL
                       : cluster_doc_each(c, STR(REPLICA_DOC), check_replica, &a);
}

struct err *flow_check_own_setting(struct cluster *c, uint64_t bid, const char *name)
{
        return check(c, bid, "settings", name);
}

static struct err *settings_in(const struct bucket *b, struct str text, json_t **ret)
{
        AUTO_JSON json_t *s3 = NULL;
        TRY(json_parse(text.n > 0 ? text : STR("{}"), SIZE_MAX, &s3));
        return flow_settings_of(&b->props, s3, NULL, ret);
}

struct err *flow_check_own_settings(struct cluster *c, const struct bucket *b, struct str before,
                                    struct str after)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        AUTO_JSON json_t *old = NULL, *next = NULL;
        const char *name;
        json_t *value;
        if (!snapshot_is_replica(s, b->bid))
                return NULL;
        TRY(settings_in(b, before, &old));
        TRY(settings_in(b, after, &next));
        json_object_foreach (old, name, value)
                if (!json_equal(value, json_object_get(next, name)))
                        TRY(flow_check_own_setting(c, b->bid, name));
        return NULL;
}

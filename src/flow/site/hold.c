/* flow/site/hold.c: see hold.h. After any error the version stays. */
#define LOG_FOLDER "flow"
#include "flow/site/hold.h"

#include "base/log.h"
#include "cluster/replication.h"
#include "flow/changes/gap.h"
#include "flow/site/sites.h"
#include "flow/site/sync.h"

static void count(struct site_hold *hold, const struct obj_meta *m)
{
        atomic_fetch_add(&hold->objects, 1);
        atomic_fetch_add(&hold->bytes, m->size);
}

bool flow_site_holds(struct node *n, const struct bucket *b, struct str name,
                     const struct obj_meta *m, struct site_hold *hold)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const char *status = flow_site_status(n, s, b->bid, name, m);
        bool waits =
                status != NULL && (strcmp(status, "PENDING") == 0 || strcmp(status, "FAILED") == 0);
        if (waits)
                count(hold, m);
        return waits;
}

/* Only its own lifecycle rules delete from an Orlop replica, and they would delete a second copy
 * too. So it only has to accept this source. */
static struct err *confirm_copy(const struct site_link *l, struct str name, struct site_hold *hold,
                                bool *ret)
{
        AUTO_PAGE struct site_page page = { .n = 0 };
        ASSERT(l->dry);
        TRY(flow__site_page_of(&page, &name, 1));
        AUTO_ERR struct err *outage = flow__site_sync(l, &page);
        if (outage != NULL)
                atomic_store(&hold->unreachable, true);
        *ret = outage == NULL && page.names->err == NULL &&
               (page.names->found == SITE_SAME || l->config->to_orlop);
        /* The files of a missing commit marker may be missing too, and have to go first. */
        if (!*ret && page.names->found != SITE_SAME && flow__site_rank(l->config, name) > 0)
                return flow__gap_mark(l->node, l->bucket->bid, 0, 0);
        /* The sender repairs the copy, or reports why it cannot. */
        return *ret ? NULL : flow__site_log(l, &(struct changed_name){ .name = name });
}

/* The status can be a second old, so it may be about the previous rules or destination. */
static struct err *check_delivery(struct node *n, const struct snapshot *s, const struct bucket *b,
                                  struct str name, const struct obj_meta *m, struct site_hold *hold,
                                  bool *ret)
{
        AUTO_ARENA struct arena a;
        struct site_config config;
        struct site_flow flow = { .rate = 0 };
        struct site_link link;
        struct flow_gap gap;
        arena_init(&a, 4096, 0);
        TRY(flow_site_config(n, b->bid, &a, &config));
        TRY(flow__gap_get(n, b->bid, &gap));
        *ret = config.xml.p == NULL ||
               !flow__site_selects(&config, name, m->born, m->marker, m->custom);
        if (*ret || flow__gap_is_open(&gap))
                return NULL;
        const struct s3_replication_rule *rule = s3_replication_rule(&config.rules, name, NULL);
        *ret = config.to_orlop && rule != NULL && rule->markers &&
               (rule->deletes || bucket_versions(&b->props) == VERSIONS_OFF);
        if (*ret || atomic_load(&hold->unreachable))
                return NULL;
        TRY(flow__link_init(&link, n, s, b, &config, &flow));
        link.dry = true;
        return confirm_copy(&link, name, hold, ret);
}

bool flow_site_releases(struct node *n, const struct bucket *b, struct str name,
                        const struct obj_meta *m, struct site_hold *hold)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        bool delivered = false;
        if (snapshot_replicated_prefix(s, b->bid) == NULL)
                return true;
        if (flow_site_holds(n, b, name, m, hold))
                return false;
        struct err *e = check_delivery(n, s, b, name, m, hold, &delivered);
        ASSERT(e == NULL || !delivered);
        if (e != NULL)
                atomic_store(&hold->unreachable, true);
        log_err(LOG_WARN, LOG_FOLDER, e,
                "an object of %s is retained, because its replication cannot be checked",
                b->bck.name);
        if (!delivered)
                count(hold, m);
        return delivered;
}

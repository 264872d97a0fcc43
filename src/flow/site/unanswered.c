/* flow/site/unanswered.c: see unanswered.h. */
#include "flow/site/unanswered.h"

#include <stdio.h>

#include "cluster/document.h"
#include "flow/changes/gap.h"
#include "flow/site/transfer.h"

#define UNANSWERED_DOC "replication-unanswered/"
#define ALL_NAMES "*"
#define NAMES_MAX 2048u /* further names are recorded as ALL_NAMES */
#define FAILOVER_MIN_NS NS_PER_SEC
/* S3 accepts a signature for 15 minutes, and this site's clock may be ahead by as much. */
#define EXPIRY_NS (1800 * NS_PER_SEC)

static const char *key_of(struct str name, char buf[static 17])
{
        if (name.n == 0)
                return ALL_NAMES;
        snprintf(buf, 17, "%016lx", (unsigned long)hash_xxh64(name.p, name.n, 0));
        return buf;
}

/* A sender that began before a request expired may not have read the record yet. */
static void prune(json_t *record, int64_t now)
{
        const char *key;
        json_t *request;
        void *next;
        json_object_foreach_safe(record, next, key,
                                 request) if (site_number(request, "until") < now - EXPIRY_NS)
                json_object_del(record, key);
}

static struct err *add_entry(json_t *record, const struct changed_name *c, int64_t sent_ns)
{
        char buf[17];
        const char *key = json_object_size(record) < NAMES_MAX ? key_of(c->name, buf) : ALL_NAMES;
        const json_t *old = json_object_get(record, key);
        int64_t until = site_number(old, "until");
        bool alone = until <= sent_ns || (uint64_t)site_number(old, "entry") == c->made;
        json_t *request =
                json_pack("{s:I, s:I}", "until", (json_int_t)MAX(until, sent_ns + EXPIRY_NS),
                          "entry", (json_int_t)(alone ? c->made : 0));
        return json_object_set_new(record, key, request) == 0 ? NULL : err_static(ERR_NO_MEMORY);
}

static struct err *swap(const struct site_link *l, const struct changed_name *entries, unsigned n,
                        int64_t sent_ns)
{
        AUTO_ARENA struct arena a;
        AUTO_JSON json_t *record = NULL;
        struct str old;
        char key[64];
        arena_init(&a, 1024, 0);
        snprintf(key, sizeof(key), UNANSWERED_DOC "%016lx", (unsigned long)l->bucket->bid);
        TRY(cluster_doc_get(l->node->cluster, str_of(key), &a, &old));
        TRY(json_parse(old.p != NULL ? old : STR("{}"), SIZE_MAX, &record));
        prune(record, sent_ns);
        for (unsigned i = 0; i < n; i++)
                TRY(add_entry(record, &entries[i], sent_ns));
        AUTO_FREE char *text = json_dumps(record, JSON_COMPACT);
        if (text == NULL)
                return err_static(ERR_NO_MEMORY);
        return str_eq(old, str_of(text))
                       ? NULL
                       : cluster_doc_swap(l->node->cluster, str_of(key), old, str_of(text));
}

struct err *flow__unanswered_add(const struct site_link *l, const struct changed_name *entries,
                                 unsigned n, int64_t sent_ns)
{
        unsigned tries = 0;
        struct err *e;
        do
                e = swap(l, entries, n, sent_ns);
        while (cluster_doc_retry(l->node->cluster, &tries, &e));
        return e;
}

static struct err *is_superseded(const struct site_link *l, const struct changed_name *c, bool *ret)
{
        AUTO_BUF struct buf listed = BUF_INIT;
        AUTO_ARENA struct arena a;
        struct site_versions now;
        arena_init(&a, 1024, 0);
        TRY(flow__versions_of(l->node, l->bucket, c->name, &listed));
        TRY(flow__versions_parse(buf_str(&listed), &a, &now));
        uint64_t last = 0;
        for (size_t i = 0; i < now.n; i++)
                last = MAX(last, flow__version_written(&now.list[i]));
        *ret = last > c->made + FAILOVER_MIN_NS ||
               (last < c->made && !change_kind_deletes(c->kind));
        return NULL;
}

struct err *flow__unanswered_hold_superseded(const struct site_link *l,
                                             const struct changed_name *entries, unsigned n,
                                             int64_t sent_ns)
{
        AUTO_FREE struct changed_name *held = calloc(n + 1, sizeof(*held));
        AUTO_ERR struct err *unreadable =
                NULL; /* the next name may wait as long, so all are held */
        unsigned count = 0;
        if (held == NULL)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                bool superseded = true;
                if (unreadable == NULL)
                        unreadable = is_superseded(l, &entries[i], &superseded);
                if (superseded)
                        held[count++].name = entries[i].name;
        }
        return flow__unanswered_add(l, held, count, sent_ns);
}

struct err *flow__unanswered_get(const struct site_link *l, json_t **ret)
{
        *ret = NULL;
        return l->config->to_orlop
                       ? NULL
                       : flow__bucket_doc_get(l->node, UNANSWERED_DOC, l->bucket->bid, ret);
}

int64_t flow__unanswered_until(const json_t *record, const struct changed_name *entry)
{
        char buf[17];
        const json_t *request = json_object_get(record, key_of(entry->name, buf));
        int64_t all = site_number(json_object_get(record, ALL_NAMES), "until");
        bool own = (uint64_t)site_number(request, "entry") == entry->made;
        return own ? all : MAX(all, site_number(request, "until"));
}

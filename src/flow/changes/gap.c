/* flow/changes/gap.c: see gap.h. Any target marks a gap, and one target compares. Each has a document of its own. */
#include "flow/changes/gap.h"

#include <stdio.h>

#include "cluster/document.h"

#define GAP_DOC "replication-gap/"
#define COMPARISON_DOC "replication-comparison/"
#define SPREAD_NS (2 * NS_PER_SEC) /* for an approval to reach the target that compares */

struct str flow__replication_queue(uint64_t bid, char buf[static CHANGE_QUEUE_MAX + 1])
{
        snprintf(buf, CHANGE_QUEUE_MAX + 1, REPLICATION_QUEUE "%016lx", (unsigned long)bid);
        return str_of(buf);
}

struct err *flow__bucket_doc_get(struct node *n, const char *prefix, uint64_t bid, json_t **ret)
{
        AUTO_ARENA struct arena a;
        struct str body;
        char key[64];
        arena_init(&a, 1024, 0);
        snprintf(key, sizeof(key), "%s%016lx", prefix, (unsigned long)bid);
        TRY(cluster_doc_get(n->cluster, str_of(key), &a, &body));
        *ret = NULL;
        return body.p != NULL ? json_parse(body, SIZE_MAX, ret) : NULL;
}

struct err *flow__bucket_doc_put(struct node *n, const char *prefix, uint64_t bid, struct str body)
{
        char key[64];
        snprintf(key, sizeof(key), "%s%016lx", prefix, (unsigned long)bid);
        return cluster_doc_put(n->cluster, str_of(key), body);
}

bool flow__log_is_degraded(struct node *n)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_JSON json_t *record = NULL;
        AUTO_ARENA struct arena a;
        struct str text;
        arena_init(&a, 256, 0);
        AUTO_ERR struct err *e = cluster_doc_get(n->cluster, STR(LOSSES_DOC), &a, &text);
        if (e == NULL && text.p != NULL)
                e = json_parse(text, SIZE_MAX, &record);
        const json_t *targets = json_object_get(record, "targets");
        for (unsigned i = 0; s->placement.n > 1 && i < s->placement.n; i++)
                if (json_integer_value(json_object_get(json_object_get(targets, s->placement.ids[i]), "losses")) != 0)
                        return true;
        return e != NULL;
}

struct err *flow__gap_get(struct node *n, uint64_t bid, struct flow_gap *ret)
{
        AUTO_JSON json_t *gap = NULL, *comparison = NULL;
        AUTO_ARENA struct arena a;
        struct str after;
        arena_init(&a, 256, 0);
        TRY(flow__bucket_doc_get(n, GAP_DOC, bid, &gap));
        TRY(flow__bucket_doc_get(n, COMPARISON_DOC, bid, &comparison));
        TRY(str_from_text(&a, json_str(json_object_get(comparison, "after")), &after));
        *ret = (struct flow_gap){
                .since_ns = json_integer_value(json_object_get(gap, "since")),
                .until_ns = json_integer_value(json_object_get(gap, "until")),
                .approved_ns = json_integer_value(json_object_get(gap, "approved")),
                .clean_ns = json_integer_value(json_object_get(comparison, "clean")),
                .ended_ns = json_integer_value(json_object_get(comparison, "ended")),
                .started_ns = json_integer_value(json_object_get(comparison, "started")),
                .names = (uint64_t)json_integer_value(json_object_get(comparison, "names"))
        };
        (void)str_copy(ret->after, sizeof(ret->after), after.n > 0 ? after : STR(""));
        return NULL;
}

static struct err *swap_gap(struct node *n, uint64_t bid, int64_t ahead_ns, int64_t since_ns, bool approve)
{
        int64_t now = cluster_time_ns(n->cluster);
        struct flow_gap g;
        AUTO_ARENA struct arena a;
        struct str old;
        char key[64], body[112];
        arena_init(&a, 256, 0);
        if (now == 0) /* the gap would have ended before the last comparison */
                return err_new(ERR_UNAVAILABLE, "this node has not heard from a primary yet");
        snprintf(key, sizeof(key), GAP_DOC "%016lx", (unsigned long)bid);
        TRY(cluster_doc_get(n->cluster, str_of(key), &a, &old));
        TRY(flow__gap_get(n, bid, &g));
        since_ns = since_ns != 0 ? since_ns : now;
        if (!approve && g.until_ns > now + ahead_ns / 2 && g.since_ns <= since_ns)
                return NULL;
        if (flow__gap_is_open(&g) && g.since_ns != 0)
                since_ns = MIN(since_ns, g.since_ns);
        int64_t until_ns = MAX(g.until_ns, now + ahead_ns);
        snprintf(body, sizeof(body), "{\"since\":%ld,\"until\":%ld,\"approved\":%ld}", (long)since_ns, (long)until_ns,
                 (long)(approve ? until_ns : g.approved_ns));
        return cluster_doc_swap(n->cluster, str_of(key), old, str_of(body));
}

/* A concurrent mark must not erase an approval or an earlier start of the gap. */
static struct err *mark(struct node *n, uint64_t bid, int64_t ahead_ns, int64_t since_ns, bool approve)
{
        unsigned tries = 0;
        struct err *e;
        do
                e = swap_gap(n, bid, ahead_ns, since_ns, approve);
        while (cluster_doc_retry(n->cluster, &tries, &e));
        return e;
}

struct err *flow__gap_mark(struct node *n, uint64_t bid, int64_t ahead_ns, int64_t since_ns)
{
        return mark(n, bid, ahead_ns, since_ns, false);
}

struct err *flow__gap_approve(struct node *n, uint64_t bid, int64_t since_ns)
{
        return mark(n, bid, SPREAD_NS, since_ns, true);
}

struct err *flow__gap_save(struct node *n, uint64_t bid, const struct flow_gap *g)
{
        AUTO_BUF struct buf b = BUF_INIT;
        struct json_w w;
        jw_init(&w, &b, false);
        jw_object(&w, NULL);
        jw_int(&w, "clean", g->clean_ns);
        jw_int(&w, "ended", g->ended_ns);
        jw_int(&w, "started", g->started_ns);
        jw_uint(&w, "names", g->names);
        jw_cstr(&w, "after", g->after);
        jw_object_end(&w);
        TRY(buf_err(&b));
        return flow__bucket_doc_put(n, COMPARISON_DOC, bid, buf_str(&b));
}

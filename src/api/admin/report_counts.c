/* api/admin/report_counts.c: the last known number of objects of each target.
 *
 * A target that is down cannot say how many objects it stores, so proxies remember what each target last reported. When a
 * target goes down, the primary saves its counts in the document "health/<target id>", where they survive restarts. */
#define LOG_FOLDER "api"
#include <stdio.h>

#include "api/admin/report.h"
#include "base/log.h"
#include "cluster/document.h"
#include "os/thread.h"

#define KEY_PREFIX "health/"

struct report_counts {
        struct cluster *cluster;
        struct mutex lock;
        json_t *held; /* {TARGET: {BUCKET-ID: N}}; guarded by lock */
        json_t *positions; /* guarded by lock */
};

struct err *report_counts_new(struct cluster *c, struct report_counts **ret)
{
        struct report_counts *m = calloc(1, sizeof(*m));
        if (m == NULL)
                return err_static(ERR_NO_MEMORY);
        m->cluster = c;
        mutex_init(&m->lock, "api.counts", RANK_LEAF);
        *ret = m;
        return NULL;
}

void report_counts_free(struct report_counts *m)
{
        if (m == NULL)
                return;
        json_decref(m->held);
        json_decref(m->positions);
        mutex_fini(&m->lock);
        free(m);
}

void report_remember(struct report_counts *m, const struct snapshot *s, const json_t *shares)
{
        json_t *next = json_object();
        LOCK_SCOPE(&m->lock);
        for (unsigned i = 0; i < s->member_count; i++) {
                const char *target = s->members[i].target;
                const json_t *held = json_object_get(json_array_get(shares, i), "held");
                json_object_set_new(next, target, json_deep_copy(held != NULL ? held : json_object_get(m->held, target)));
        }
        json_decref(m->held);
        m->held = next;
}

json_t *report_positions(struct report_counts *m)
{
        LOCK_SCOPE(&m->lock);
        return json_deep_copy(m->positions);
}

void report_set_positions(struct report_counts *m, const json_t *positions)
{
        LOCK_SCOPE(&m->lock);
        json_decref(m->positions);
        m->positions = json_deep_copy(positions);
}

static json_t *remembered(struct report_counts *m, const char *target)
{
        LOCK_SCOPE(&m->lock);
        return json_deep_copy(json_object_get(m->held, target));
}

static struct str key_of(const char *target, char buf[static NODE_ID_MAX + 16])
{
        snprintf(buf, NODE_ID_MAX + 16, KEY_PREFIX "%s", target);
        return str_of(buf);
}

static json_t *saved(struct report_counts *m, const char *target)
{
        AUTO_ARENA struct arena a;
        struct str body = STR_NONE;
        json_t *held = NULL;
        char key[NODE_ID_MAX + 16];
        arena_init(&a, 0, 0);
        struct err *e = cluster_doc_get(m->cluster, key_of(target, key), &a, &body);
        if (e == NULL && body.p != NULL)
                e = json_parse(body, SIZE_MAX, &held);
        log_err(LOG_WARN, LOG_FOLDER, e, "saved object counts of target %s", target);
        return held;
}

json_t *report_recall(struct report_counts *m, const char *target)
{
        json_t *held = saved(m, target);
        return held != NULL ? held : remembered(m, target);
}

static struct err *drop_if_obsolete(void *arg, struct str key, struct str body)
{
        struct cluster *c = arg;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(c);
        const struct cluster_member *member = snapshot_member(s, str_skip(key, sizeof(KEY_PREFIX) - 1));
        return member == NULL || member->up ? cluster_doc_replace(c, key, body, STR_NONE) : NULL;
}

struct err *report_counts_save(struct report_counts *m, const struct snapshot *s)
{
        struct cluster *c = m->cluster;
        for (unsigned i = 0; i < s->member_count; i++) {
                const char *target = s->members[i].target;
                char key[NODE_ID_MAX + 16];
                if (s->members[i].up || target[0] == '\0')
                        continue;
                AUTO_JSON json_t *before = saved(m, target), *held = remembered(m, target);
                AUTO_FREE char *text = before == NULL && json_object_size(held) > 0 ? json_dumps(held, JSON_COMPACT) : NULL;
                if (text != NULL)
                        TRY(cluster_doc_replace(c, key_of(target, key), STR_NONE, str_of(text)));
        }
        return cluster_doc_each(c, STR(KEY_PREFIX), drop_if_obsolete, c);
}

/* jobs/kinds/empty_objects.c: see empty_objects.h. */
#include "jobs/kinds/empty_objects.h"

#include "cluster/replication.h"
#include "flow/crypt/plaintext.h"
#include "flow/site/hold.h"
#include "jobs/core/disks.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk.h"
#include "meta/hub.h"
#include "os/clock.h"
#include "os/date.h"

struct cleaning {
        int64_t before_ns;
        struct site_hold hold;
};

static struct err *remove_if_empty(struct job *j, const struct bucket *b, struct str name,
                                   struct cleaning *c)
{
        AUTO_ARENA struct arena arena;
        struct obj_meta m;
        char text[192];

        arena_init(&arena, 4096, 0);
        TRY(flow_head_present(job_node(j), b, name, &arena, &m));
        if (flow_plain_size(&m) > 0 || MAX(m.mtime_ns, m.atime_ns) >= c->before_ns)
                return NULL;
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        if (!(b->props.access & ACCESS_DELETE_OBJ) || snapshot_is_replica(s, b->bid))
                return err_new(ERR_ACCESS, "%s allows no deletes, so its empty objects stay",
                               bck_text(&b->bck, text));
        if (!flow_site_releases(job_node(j), b, name, &m, &c->hold))
                return NULL;
        TRY(flow_evict(job_node(j), b, name, m.stamp));
        job_progress(j, 1, 0);
        stat_add(&job_node(j)->stats, STAT_CLEANUP_N, 1);
        return NULL;
}

static struct err *visit(struct job *j, const struct bucket *b, struct str name, void *cleaning)
{
        struct err *e = remove_if_empty(j, b, name, cleaning);

        if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_PRECONDITION)
                return e;
        err_free(e); /* a client has deleted or replaced it */
        return NULL;
}

static struct err *clean_bucket(struct job *j, uint64_t bid)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        const struct bucket *b;

        TRY(job__bucket(j, bid, &s, &b));
        if (bck_is_system(&b->bck) || bck_is_hub(&b->bck)) /* a model needs its empty files */
                return NULL;
        struct cleaning c = { .before_ns = date_earliest_ns() -
                                           config_int(s->config, "space.dont_cleanup_time") };
        TRY(job__each(j,
                      &(struct job_walk){
                              .bid = bid, .fn = visit, .arg = &c, .here = true, .unmoved = true }));
        if (c.hold.objects > 0)
                return err_new(ERR_CONFLICT,
                               "%lu empty objects of %s have not been replicated yet: run the job "
                               "again later",
                               (unsigned long)c.hold.objects, b->bck.name);
        return job__has_one_copy(s, b) ? job__check_disks(job_node(j)) : NULL;
}

struct err *job__remove_empty(struct job *j, const struct job_plan *p)
{
        struct args {
                json_t *bids;
        } a = { NULL };
        static const struct json_field fields[] = { JSON_FIELD(struct args, "empty_in",
                                                               JSON_F_ARRAY, bids) };
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        AUTO_JSON json_t *doc = NULL;

        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &a, &doc));
        if (!a.bids)
                return NULL;
        size_t named = json_array_size(a.bids);
        for (size_t i = 0; i < (named > 0 ? named : s->bucket_count); i++) {
                uint64_t bid;
                if (named == 0)
                        bid = snapshot_bucket_at(s, i)->bid;
                else if (!str_u64(json_str(json_array_get(a.bids, i)), &bid))
                        return err_new(ERR_MALFORMED, "cleanup-store: invalid bucket ID");
                struct err *e = clean_bucket(j, bid);
                if (err_code(e) == ERR_CANCELLED)
                        return e;
                if (e && err_code(e) != ERR_BUCKET_NOT_FOUND)
                        job_note_error(j, e);
                else
                        err_free(e);
        }
        if (!job__same_targets(j, p->epoch))
                job_note_error(j, err_new(ERR_CONFLICT, "the targets have changed, so empty "
                                                        "objects may be left: run the job again"));
        return NULL;
}

struct err *job__start_removing_empty(struct jobs *js, const struct job_start_args *a,
                                      char ret_id[static 40])
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(jobs__node(js)->cluster);
        AUTO_BUF struct buf args = BUF_INIT;
        struct job_plan *p;
        struct json_w w;

        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        jw_array(&w, "empty_in");
        for (unsigned i = 0; i < a->nbuckets; i++) {
                const struct bck *backend = &a->buckets[i]->props.backend_bck;
                const struct bucket *cache = backend->name[0] ? snapshot_bucket(s, backend) : NULL;
                jw_u64s(&w, NULL, (cache ? cache : a->buckets[i])->bid);
        }
        jw_array_end(&w);
        jw_object_end(&w);
        TRY(buf_err(&args));
        TRY(job__plan_new(a->kind, &p));
        if (a->nbuckets == 1)
                p->bck = a->bucket->bck;
        str_copy(p->node, sizeof(p->node), a->node);
        str_copy(p->ctlmsg, sizeof(p->ctlmsg), STR("rm-zero-size"));
        struct err *e = job__plan_text(p, buf_str(&args), &p->args);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

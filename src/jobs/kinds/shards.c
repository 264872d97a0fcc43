/* jobs/kinds/shards.c: index-shard makes the indexes of a bucket's archives before anybody asks for
 * them, and, without skip-verify, removes those whose archives are gone; summary-shard counts what there is.
 *
 * An archive that can not be read is noted, and the job goes on. The summary's numbers travel in the snapshot's message, target by target. */
#include "jobs/core/launch.h"
#include "jobs/core/walk.h"

#include <stdio.h>

#include "flow/shard/shard.h"
#include "jobs/core/refresh.h"
#include "jobs/kinds/kinds.h"

struct index_args {
        int64_t workers;
        bool skip_verify, cache;
};
static const struct json_field index_fields[] = {
        JSON_FIELD(struct index_args, "workers", JSON_F_INT, workers),
        JSON_FIELD(struct index_args, "skip_verify", JSON_F_BOOL, skip_verify),
        JSON_FIELD(struct index_args, "cache", JSON_F_BOOL, cache),
};

static struct err *index_one(struct job *j, const struct bucket *b, struct str name, const struct index_args *g)
{
        AUTO_ARENA struct arena a;
        AUTO_SHARD struct flow_shard *s = NULL;
        enum flow_index_state state;
        struct obj_meta meta;
        uint32_t members;

        arena_init(&a, 1024, 0);
        TRY(flow_head(job_node(j), b, name, &a, &meta));
        TRY(flow_shard_kept(job_node(j), b, name, &meta, &state, &members));
        if (state == FLOW_INDEX_GOOD ? !g->cache : g->skip_verify && state != FLOW_INDEX_NONE)
                return NULL;
        TRY(flow_shard_open(job_node(j), b, name, STR_NONE, &a, &s));
        job_progress(j, 1, meta.size);
        return NULL;
}

static struct err *index_visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct err *e = archive_format_of_name(name) == ARCHIVE_NONE ? NULL : index_one(j, b, name, arg);

        if (err_code(e) == ERR_ARCHIVED) {
                job_note_error(j, err_wrap(e, "\"" STR_FMT "\" was not indexed", STR_ARG(name)));
                return NULL;
        }
        switch (err_code(e)) {
        case ERR_NOT_FOUND: /* deleted meanwhile */
                err_free(e);
                return NULL;
        case ERR_INVALID:
        case ERR_CORRUPT:
        case ERR_TOO_LARGE:
        case ERR_UNSUPPORTED:
                job_note_error(j, e);
                return NULL;
        default:
                return e;
        }
}

static struct err *index_shards(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        AUTO_JSON json_t *doc = NULL;
        struct index_args g = { .workers = 0 };
        uint64_t removed;

        TRY(job__plan_args(p, index_fields, ARRAY_LEN(index_fields), &g, &doc));
        TRY(job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = index_visit, .arg = &g, .workers = g.workers }));
        return g.skip_verify ? NULL : flow_shard_sweep(job_node(j), job__go_on, j, &removed);
}

struct err *job_start_index_shards(struct jobs *js, const struct bucket *b, struct str prefix, int64_t workers, bool skip_verify,
                                   bool cache, char ret_id[static 40])
{
        struct job_plan *p;
        char args[96];
        struct err *e;

        if (workers < -1)
                return err_new(ERR_INVALID, "invalid num-workers=%lld (expecting -1, 0, or a positive number)", (long long)workers);
        TRY(object_prefix_check(&prefix));
        TRY(job__plan_new(jobs__kind(js, "index-shard"), &p));
        p->bck = b->bck;
        p->bid = b->bid;
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "%s%.*s", prefix.n ? "prefix:" : "", (int)MIN(prefix.n, 200), prefix.p);
        snprintf(args, sizeof(args), "{\"workers\":%lld,\"skip_verify\":%s%s}", (long long)workers, skip_verify ? "true" : "false",
                 cache ? ",\"cache\":true" : "");
        e = job__plan_text(p, str_of(args), &p->args);
        if (!e && prefix.n)
                e = job_names_prefix(prefix, &p->names);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

/* ---- summary-shard ---- */

/* In the order of struct job_shard_summary. */
#define SUMMARY_TEXT "archives:%llu/%lluB, indexed:%llu/%lluB, members:%llu, stale:%llu, damaged:%llu"

static void write_numbers(struct job *j, const struct job_shard_summary *s)
{
        char text[256];

        snprintf(text, sizeof(text), SUMMARY_TEXT, (unsigned long long)s->archives, (unsigned long long)s->bytes, (unsigned long long)s->indexed,
                 (unsigned long long)s->indexed_bytes, (unsigned long long)s->members, (unsigned long long)s->stale, (unsigned long long)s->damaged);
        job__set_message(j, text);
}

static void add_numbers(const char *text, struct job_shard_summary *sum)
{
        unsigned long long v[7];

        if (sscanf(text, SUMMARY_TEXT, &v[0], &v[1], &v[2], &v[3], &v[4], &v[5], &v[6]) != 7)
                return;
        sum->archives += v[0];
        sum->bytes += v[1];
        sum->indexed += v[2];
        sum->indexed_bytes += v[3];
        sum->members += v[4];
        sum->stale += v[5];
        sum->damaged += v[6];
}

static struct err *count_one(struct job *j, const struct bucket *b, struct str name, struct job_shard_summary *s)
{
        AUTO_ARENA struct arena a;
        enum flow_index_state state;
        struct obj_meta meta;
        uint32_t members;

        arena_init(&a, 1024, 0);
        TRY(flow_head(job_node(j), b, name, &a, &meta));
        TRY(flow_shard_kept(job_node(j), b, name, &meta, &state, &members));
        s->archives++;
        s->bytes += meta.size;
        s->members += members;
        s->stale += state == FLOW_INDEX_STALE;
        s->damaged += state == FLOW_INDEX_DAMAGED;
        if (state == FLOW_INDEX_GOOD) {
                s->indexed++;
                s->indexed_bytes += meta.size;
        }
        job_progress(j, 1, meta.size);
        return NULL;
}

/* One worker: the counters are plain. */
static struct err *count_visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct err *e = archive_format_of_name(name) == ARCHIVE_NONE ? NULL : count_one(j, b, name, arg);

        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static struct err *summary_shards(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        struct job_shard_summary s = { 0 };

        TRY(job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = count_visit, .arg = &s, .workers = -1 }));
        write_numbers(j, &s);
        return NULL;
}

struct err *job_start_shard_summary(struct jobs *js, const struct bucket *b, struct str prefix, char ret_id[static 40])
{
        struct job_plan *p;
        struct err *e = NULL;

        TRY(object_prefix_check(&prefix));
        TRY(job__plan_new(jobs__kind(js, "summary-shard"), &p));
        p->bck = b->bck;
        p->bid = b->bid;
        if (prefix.n)
                e = job_names_prefix(prefix, &p->names);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

struct err *job_shard_summary_get(struct jobs *js, struct str id, struct arena *a, struct job_shard_summary *ret, bool *ret_done)
{
        struct job_query q = { .id = id, .kind = STR("summary-shard") };
        struct job_shard_summary sum = { 0 };
        struct job_target_snaps *targets;
        unsigned n, found = 0;
        bool done = true;
        uint64_t epoch;

        TRY(jobs__refresh(js, id, &epoch));
        TRY(jobs_query_all(js, &q, a, &targets, &n));
        for (unsigned i = 0; i < n; i++)
                for (unsigned k = 0; k < targets[i].n; k++) {
                        const struct job_snap *s = &targets[i].snaps[k];

                        found++;
                        done = done && s->end_ns != 0;
                        if (s->abort_err[0])
                                return err_new(ERR_CANCELLED, "%s", s->abort_err);
                        add_numbers(s->ctlmsg, &sum);
                }
        if (found == 0)
                return err_new(ERR_NOT_FOUND, "summary " STR_FMT " does not exist", STR_ARG(id));
        *ret = sum;
        *ret_done = done && jobs__is_fresh(js, epoch) && (epoch == 0 || found == n);
        return NULL;
}

const struct job_work job_work_index = { .part = index_shards };
const struct job_work job_work_shard_summary = { .part = summary_shards, .recounts = true };

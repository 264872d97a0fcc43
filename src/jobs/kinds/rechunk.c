/* jobs/kinds/rechunk.c: rechunk: has the contents of a bucket's objects lie in chunks, or as one, as their sizes ask for.
 *
 * Only files change: stamps, versions and what readers see stay. An object that is written meanwhile lies as its writer
 * left it. What can not be done for one object is noted, and the job goes on; a full disk ends it.
 *
 * The job that a change of chunks.* starts reads the properties for each object, so it excludes no other. */
#include "flow/object/chunks.h"
#include "flow/object/direct.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk.h"

#include <stdio.h>

#include "jobs/kinds/kinds.h"

#define TRIES_MAX 3 /* while somebody else changes the object */

struct rechunk {
        uint64_t limit, chunk;
        bool follows; /* the current properties replace both */
};
static const struct json_field fields[] = {
        JSON_FIELD(struct rechunk, "limit", JSON_F_U64S, limit),
        JSON_FIELD(struct rechunk, "chunk", JSON_F_U64S, chunk),
        JSON_FIELD(struct rechunk, "follows", JSON_F_BOOL, follows),
};

static uint64_t chunk_size_for(struct job *j, uint64_t bid, const struct rechunk *r, uint64_t size)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        const struct bucket *now = r->follows ? snapshot_bucket_by_id(s, bid) : NULL;

        if (now)
                return flow_chunk_size(&now->props, size);
        return r->limit > 0 && size >= r->limit ? r->chunk : 0;
}

static struct err *repack(struct job *j, const struct bucket *b, struct str name, const struct rechunk *r)
{
        AUTO_ARENA struct arena arena;
        struct obj_meta meta;

        arena_init(&arena, 4096, 0);
        TRY(flow_head_present(job_node(j), b, name, &arena, &meta));
        TRY(flow_repack(job_node(j), b, name, chunk_size_for(j, b->bid, r, meta.size)));
        job_progress(j, 1, meta.size);
        return NULL;
}

static struct err *visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct err *e = repack(j, b, name, arg);

        for (unsigned i = 1; i < TRIES_MAX && err_code(e) == ERR_PRECONDITION; i++) {
                err_free(e);
                e = repack(j, b, name, arg);
        }
        switch (err_code(e)) {
        case ERR_NOT_FOUND: /* deleted, or replaced, meanwhile */
        case ERR_PRECONDITION:
                err_free(e);
                return NULL;
        case ERR_TOO_LARGE:
        case ERR_UNSUPPORTED:
        case ERR_CORRUPT:
                job_note_error(j, e);
                return NULL;
        default:
                return e;
        }
}

static struct err *rechunk(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        AUTO_JSON json_t *doc = NULL;
        struct rechunk r = { .limit = 0 };

        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &r, &doc));
        return job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = visit, .arg = &r, .total = true, .here = true });
}

static struct err *fill(struct job_plan *p, const struct bucket *b, struct str prefix, const struct rechunk *r)
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct json_w w;

        p->bck = p->src = b->bck;
        if (!r->follows)
                p->dst = b->bck; /* by this it excludes another one */
        p->bid = b->bid;
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "objsize-limit:%llu, chunk-size:%llu%s%.*s", (unsigned long long)r->limit,
                 (unsigned long long)r->chunk, prefix.n ? ", prefix:" : "", (int)MIN(prefix.n, 150), prefix.p);
        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        jw_u64s(&w, "limit", r->limit);
        jw_u64s(&w, "chunk", r->chunk);
        if (r->follows)
                jw_bool(&w, "follows", true);
        jw_object_end(&w);
        TRY(buf_err(&args));
        TRY(job__plan_text(p, buf_str(&args), &p->args));
        return prefix.n ? job_names_prefix(prefix, &p->names) : NULL;
}

static struct err *launch(struct jobs *js, const struct bucket *b, struct str prefix, struct rechunk r, char ret_id[static 40])
{
        struct job_plan *p;
        struct err *e;

        if (r.chunk == 0)
                return err_new(ERR_INVALID, "rechunk: chunk size is not set");
        TRY(job__plan_new(jobs__kind(js, "rechunk"), &p));
        e = fill(p, b, prefix, &r);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

struct err *job_start_rechunk(struct jobs *js, const struct bucket *b, struct str prefix, uint64_t limit,
                              uint64_t chunk_size, char ret_id[static 40])
{
        if (limit > 0 && b->props.mirror.enabled)
                return err_new(ERR_INVALID, "rechunk: the bucket is mirrored, and its copies cannot be stored in chunks");
        return launch(js, b, prefix, (struct rechunk){ .limit = limit, .chunk = chunk_size }, ret_id);
}

struct err *job_rechunk_of_change(struct jobs *js, const struct bucket *b, const struct bucket_props *after,
                                  char ret_id[static 40])
{
        const struct bucket_props *before = &b->props;
        bool same = after->chunks.objsize_limit > 0 ? before->chunks.chunk_size == after->chunks.chunk_size
                                                    : before->chunks.max_monolithic_size == after->chunks.max_monolithic_size;

        if (same && before->chunks.objsize_limit == after->chunks.objsize_limit)
                return NULL;
        return launch(js, b, STR(""), (struct rechunk){ flow_chunk_limit(after), after->chunks.chunk_size, true }, ret_id);
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        return job_start_rechunk(js, a->bucket, a->name.n > 0 ? a->name : STR(""), flow_chunk_limit(&a->bucket->props),
                                 a->bucket->props.chunks.chunk_size, ret_id);
}

const struct job_work job_work_rechunk = { .part = rechunk,
                                           .recounts = true,
                                           .start = start,
                                           .takes.prefix = true,
                                           .once = "objsize_limit or chunk_size" };

/* jobs/kinds/rechunk.c: rechunk: has the contents of a bucket's objects lie in chunks, or as one, as their sizes ask for.
 *
 * Only files change: stamps, versions and what readers see stay. An object that is written meanwhile lies as its writer
 * left it. What can not be done for one object is noted, and the job goes on; a full disk ends it. */
#include "flow/object/direct.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk.h"

#include <stdio.h>

#include "jobs/kinds/kinds.h"

#define TRIES_MAX 3 /* while somebody else changes the object */

struct rechunk {
        uint64_t limit, chunk;
};
static const struct json_field fields[] = {
        JSON_FIELD(struct rechunk, "limit", JSON_F_U64S, limit),
        JSON_FIELD(struct rechunk, "chunk", JSON_F_U64S, chunk),
};

static struct err *repack(struct job *j, const struct bucket *b, struct str name, const struct rechunk *r)
{
        AUTO_ARENA struct arena arena;
        struct obj_meta meta;

        arena_init(&arena, 4096, 0);
        TRY(flow_head_present(job_node(j), b, name, &arena, &meta));
        TRY(flow_repack(job_node(j), b, name, r->limit > 0 && meta.size >= r->limit ? r->chunk : 0));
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
        struct rechunk r = { 0, 0 };

        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &r, &doc));
        return job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = visit, .arg = &r, .total = true, .here = true });
}

static struct err *fill(struct job_plan *p, const struct bucket *b, struct str prefix, const struct rechunk *r)
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct json_w w;

        p->bck = p->src = p->dst = b->bck; /* by these it excludes another one */
        p->bid = b->bid;
        snprintf(p->ctlmsg, sizeof(p->ctlmsg), "objsize-limit:%llu, chunk-size:%llu%s%.*s", (unsigned long long)r->limit,
                 (unsigned long long)r->chunk, prefix.n ? ", prefix:" : "", (int)MIN(prefix.n, 150), prefix.p);
        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        jw_u64s(&w, "limit", r->limit);
        jw_u64s(&w, "chunk", r->chunk);
        jw_object_end(&w);
        TRY(buf_err(&args));
        TRY(job__plan_text(p, buf_str(&args), &p->args));
        return prefix.n ? job_names_prefix(prefix, &p->names) : NULL;
}

struct err *job_start_rechunk(struct jobs *js, const struct bucket *b, struct str prefix, uint64_t limit,
                              uint64_t chunk_size, char ret_id[static 40])
{
        struct rechunk r = { limit, chunk_size };
        struct job_plan *p;
        struct err *e;

        if (chunk_size == 0)
                return err_new(ERR_INVALID, "rechunk: chunk size is not set");
        if (limit > 0 && b->props.mirror.enabled)
                return err_new(ERR_INVALID, "rechunk: the bucket is mirrored, and its copies cannot be stored in chunks");
        TRY(job__plan_new(jobs__kind(js, "rechunk"), &p));
        e = fill(p, b, prefix, &r);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        return job_start_rechunk(js, a->bucket, STR(""), a->bucket->props.chunks.objsize_limit,
                                 a->bucket->props.chunks.chunk_size, ret_id);
}

const struct job_work job_work_rechunk = { .part = rechunk,
                                           .recounts = true,
                                           .start = start,
                                           .once = "objsize_limit or chunk_size" };

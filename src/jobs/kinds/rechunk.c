/* jobs/kinds/rechunk.c: rechunk: has the contents of a bucket's objects lie in chunks, or as one, as their sizes ask for.
 *
 * Each target changes its own copies and slices.
 * Only files change: stamps, versions and what readers see stay. An object that is written meanwhile lies as its writer
 * left it. What can not be done for one object is noted, and the job goes on; a full disk ends it.
 *
 * The job that a change of chunks.* starts reads the properties for each object, so it excludes no other. */
#include "flow/object/chunks.h"
#include "jobs/core/attempt.h"
#include "jobs/core/launch.h"
#include "jobs/core/names.h"
#include "jobs/core/walk.h"
#include "store/slices.h"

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

static struct err *repack(struct job *j, const struct obj_key *key, bool fast, const struct rechunk *r)
{
        AUTO_ARENA struct arena arena;
        struct store *store = job_node(j)->store;
        struct obj_meta meta;

        arena_init(&arena, 4096, 0);
        TRY(store_head(store, key, &arena, &meta));
        if (meta.deferred)
                return err_new(ERR_UNSUPPORTED, STR_FMT " has not been copied to all of its targets yet", STR_ARG(key->name));
        return flow_repack(job_node(j), key, chunk_size_for(j, key->bid & ~(BID_SLICES | BID_LAYOUTS), r, meta.size), fast);
}

static struct err *rechunk_key(struct job *j, const struct obj_key *key, bool fast, const struct rechunk *r)
{
        struct err *e = repack(j, key, fast, r);

        for (unsigned i = 1; i < TRIES_MAX && err_code(e) == ERR_PRECONDITION; i++) {
                err_free(e);
                e = repack(j, key, fast, r);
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

/* An object counts once, at its owner. */
static struct err *visit(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        AUTO_ARENA struct arena arena;
        struct obj_meta meta;

        arena_init(&arena, 4096, 0);
        if (!object_is_older(name) && job__is_ours(s, b, name)) {
                struct err *e = flow_head_present(job_node(j), b, name, &arena, &meta);

                if (err_code(e) != ERR_NOT_FOUND && err_code(e) != ERR_CORRUPT) /* those are met again below */
                        TRY(e);
                if (!e)
                        job_progress(j, 1, meta.size);
                err_free(e);
        }
        return rechunk_key(j, &(struct obj_key){ b->bid, name }, b->props.fast, arg);
}

/* Sets `key` to the first slice from it on whose object has the prefix, or empties it. No scan stays open during the work. */
static struct err *find_slice(struct store *store, uint64_t bid, struct str prefix, struct buf *key)
{
        char memory[SLICE_NAME_MAX];
        struct slices *it;
        struct store_slice x;

        TRY(store_slices_open(store, bid | BID_LAYOUTS, buf_str(key), false, &it));
        buf_clear(key);
        if (store_slices_next(it, &x) && str_starts(x.name, prefix))
                buf_adds(key, store_slice_key(bid | BID_LAYOUTS, x.name, x.write, memory).name);
        return err_first(store_slices_close(it), buf_err(key));
}

static struct err *rechunk_slices(struct job *j, uint64_t bid, struct str prefix, const struct rechunk *r)
{
        AUTO_BUF struct buf key = BUF_INIT;

        for (buf_adds(&key, prefix); job_go_on(j); buf_addc(&key, SLICE_SEPARATOR)) {
                TRY(buf_err(&key));
                TRY(find_slice(job_node(j)->store, bid, prefix, &key));
                if (key.n == 0)
                        return NULL;
                TRY(rechunk_key(j, &(struct obj_key){ bid | BID_SLICES | BID_LAYOUTS, buf_str(&key) }, false, r));
        }
        return job__cancelled();
}

static bool has_data(void *arg, const struct obj_meta *m)
{
        (void)arg;
        return !m->marker && !m->tombstone && !m->moved;
}

static struct err *rechunk(struct job *j, void *plan)
{
        const struct job_plan *p = plan;
        AUTO_JSON json_t *doc = NULL;
        struct rechunk r = { .limit = 0 };

        TRY(job__plan_args(p, fields, ARRAY_LEN(fields), &r, &doc));
        TRY(job__each(j, &(struct job_walk){ .bid = p->bid, .sel = p->names, .fn = visit, .arg = &r, .total = true, .here = true,
                                             .held = true, .versions = has_data }));
        TRY(rechunk_slices(j, p->bid, p->names && p->names->sel.kind == SELECT_PREFIX ? p->names->sel.prefix : STR(""), &r));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(job_node(j)->cluster);
        if (snapshot_misses_target(s))
                job_note_error(j, err_new(ERR_UNAVAILABLE, "a target is down, so its data was left as it is: "
                                                           "run the job again when it is back"));
        return NULL;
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
        TRY(job__plan_text(p, prefix, &p->under));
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

        if (same && before->chunks.objsize_limit == after->chunks.objsize_limit && before->chunks.single_disk == after->chunks.single_disk)
                return NULL;
        return launch(js, b, STR(""), (struct rechunk){ flow_chunk_limit(after), after->chunks.chunk_size, true }, ret_id);
}

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        return job_start_rechunk(js, a->bucket, a->name.n > 0 ? a->name : STR(""), flow_chunk_limit(&a->bucket->props),
                                 a->bucket->props.chunks.chunk_size, ret_id);
}

const struct job_work job_work_rechunk = {
        .part = rechunk, .recounts = true, .start = start, .takes.prefix = true, .once = true
};

/* flow/hub/files.c: the files of a hub as cached objects, and their copies on further targets.
 *
 * The owner of a file's stored name fetches it like any cloud's object. With hub.copies above 1, further holders are
 * chosen by rendezvous hashing. Such a holder copies the file from the owner when it is first chosen for a reader, and
 * stores it under the same name with a suffix ".N" for which it is the owner. Copies are therefore ordinary cached
 * objects, too. They cannot become stale, because their name is the hash of their data. For the same reason, the
 * replicas of a bucket with redundancy can serve as the first of these copies.
 *
 *   POST /data/hub/file?bid&name&op&at&size → for FIND and COPY the stored name that the target has, or nothing */
#include "flow/hub/priv.h"

#include <stdio.h>

#include "base/log_limit.h"
#include "flow/cloud/copy.h"
#include "flow/cloud/fill.h"
#include "flow/cloud/open.h"
#include "flow/read/heat.h"
#include "flow/own/claim.h"
#include "flow/replica/holders.h"
#include "os/random.h"

#define HOLDERS_MAX 64u
#define SUFFIXES_MAX 65536u /* a target among N owns one of N names, on average */

enum op {
        OP_FIND,  /* at: where to fetch it, if it is read later; may be empty */
        OP_COPY,  /* as FIND, and starts a copy if there is none */
        OP_FETCH,
        OP_DROP,
        OP_COUNT
};

struct str hub__file_name(const struct hub_repo *r, const struct hub_entry *file, struct arena *a)
{
        return str_printf(a, HUB_FILES STR_FMT "/" STR_FMT, STR_ARG(r->id), STR_ARG(hub_entry_hash(file)));
}

struct err *hub__file_meta(const struct hub_repo *r, const struct hub_entry *file, struct arena *a, struct obj_meta *ret)
{
        AUTO_BUF struct buf pairs = BUF_INIT;
        buf_add_lstr(&pairs, STR("ETag"));
        buf_add_lstr(&pairs, hub_entry_hash(file));
        buf_add_lstr(&pairs, STR("source"));
        buf_add_lstr(&pairs, STR("hf"));
        buf_add_lstr(&pairs, STR("version")); /* by which readers of ranges notice that a branch has moved */
        buf_add_lstr(&pairs, hub_entry_hash(file));
        TRY(buf_err(&pairs));
        bool lfs = file->sha256.n > 0;
        *ret = (struct obj_meta){ .size = file->size, .mtime_ns = r->mtime_ns, .custom = str_arena(a, buf_str(&pairs)),
                                  .cksum_type = lfs ? CKSUM_SHA256 : CKSUM_NONE, .cksum = lfs ? str_arena(a, file->sha256) : STR("") };
        return ret->custom.p != NULL && ret->cksum.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

/* ---- making a copy ---- */

struct copying {
        struct pool_task task;
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket;
        struct flow_claim claim; /* of the copy's name */
        struct str original;
        char name[OBJECT_NAME_MAX + 1];
};

static struct err *copy(const struct copying *c)
{
        AUTO_ARENA struct arena a;
        struct flow_object from = { .content = NULL };
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *absent = flow_head_present(c->node, c->bucket, str_of(c->name), &a, &from.meta);
        if (absent == NULL) /* an earlier task has just finished */
                return NULL;
        TRY(flow_open(c->node, c->bucket, c->original, FLOW_OPEN(.stored = true, .unaliased = true, .cached = true, .anywhere = true), &a, &from));
        struct err *e = flow__fill_from((struct cache_fill){ c->node, c->bucket, str_of(c->name), from.meta, .replaces = true }, flow__source_of(&from));
        flow_object_close(&from);
        return e;
}

static void copying_free(struct copying *c)
{
        cluster_unpin(c->snap);
        free(c);
}

static void run_copy(struct pool_task *t)
{
        struct copying *c = CONTAINER_OF(t, struct copying, task);
        log_err_limited(LOG_INFO, LOG_FOLDER, copy(c), "hf://%s/%s was not copied to this target", c->bucket->bck.name, c->name);
        flow__unclaim(c->node, &c->claim);
        copying_free(c);
}

static bool name_copy(struct copying *c, struct str name)
{
        c->original = (struct str){ c->name, name.n };
        for (unsigned i = 1; i < SUFFIXES_MAX; i++) {
                int n = snprintf(c->name, sizeof(c->name), STR_FMT ".%u", STR_ARG(name), i);
                if ((size_t)n >= sizeof(c->name))
                        return false;
                if (snapshot_owns(c->snap, snapshot_digest(c->bucket, str_of(c->name))))
                        return true;
        }
        return false;
}

/* If it cannot start now, the next reader tries again. */
static void start_copy(struct node *n, const struct bucket *b, struct str name)
{
        struct copying *c = n->pool != NULL ? calloc(1, sizeof(*c)) : NULL;
        if (c == NULL)
                return;
        c->task.run = run_copy;
        c->node = n;
        c->snap = cluster_pin(n->cluster);
        c->bucket = snapshot_bucket_by_id(c->snap, b->bid);
        if (c->bucket != NULL && name_copy(c, name) && flow__try_claim(n, b->bid | BID_CLOUD, str_of(c->name), &c->claim)) {
                if (pool_submit(n->pool, POOL_CLOUD, &c->task))
                        return;
                flow__unclaim(n, &c->claim);
        }
        copying_free(c);
}

/* ---- at a holder ---- */

static bool has_whole_replicas(const struct snapshot *s, const struct bucket *b)
{
        return flow__is_replicated(s, b) && b->props.data_slices == 0;
}

/* Whether this target is to hold a replica of the file for another owner. */
static bool holds_replica(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        uint64_t digest = snapshot_digest(b, name);
        return s->target != NULL && has_whole_replicas(s, b) && !snapshot_owns(s, digest) && flow__holds(&s->placement, b, digest, s->target->id);
}

/* Appends the name under which this target has the file, if it does. */
static struct err *find_here(struct node *n, const struct bucket *b, struct str name, struct buf *ret)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_ARENA struct arena a;
        struct obj_meta meta;
        struct scan *scan;
        struct str stored;
        arena_init(&a, 1024, 0);
        AUTO_ERR struct err *absent = store_head(n->store, &(struct obj_key){ b->bid, name }, &a, &meta);
        bool has_replica = absent == NULL && meta.layout == 0 && !meta.deferred && holds_replica(n, b, name);
        struct err *e = has_replica ? NULL : flow_head_present(n, b, name, &a, &meta);
        if (e == NULL) {
                buf_adds(ret, name);
                return buf_err(ret);
        }
        if (e->code != ERR_NOT_FOUND && e->code != ERR_NOT_OWNER)
                return e;
        err_free(e);
        TRY(store_scan_open(n->store, b->bid, name, name, &scan));
        while (ret->n == 0 && store_scan_next(scan, false, &stored, &meta))
                if (snapshot_owns(s, snapshot_digest(b, stored)))
                        buf_adds(ret, stored);
        return err_first(store_scan_close(scan), buf_err(ret));
}

static struct err *perform(struct node *n, const struct bucket *b, enum op op, struct str name, const struct hub_source *source,
                           const struct flow_fetch_options *o, struct buf *ret)
{
        struct flow_fetch_options how = o != NULL ? *o : (struct flow_fetch_options){ .above = 0 };
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        if (op == OP_DROP)
                return flow__drop_unaliased(n, b, name);
        if (source->at.n > 0)
                TRY(backend_hub_expect(n->backends, b, name, source));
        if (op == OP_FETCH)
                return flow_fetch(n, b, name, &how);
        TRY(find_here(n, b, name, ret));
        if (op == OP_COPY && ret->n == 0 && !holds_replica(n, b, name))
                start_copy(n, b, name);
        return NULL;
}

struct file_args {
        struct obj_key key;
        enum op op;
        struct hub_source source;
};
static const struct rpc_field fields[] = {
        { RPC_FIELDS(struct file_args, flow__key_fields, key) },
        { RPC_FIELD(struct file_args, "op", op) },
        { RPC_FIELD(struct file_args, "size", source.size) },
        { RPC_FIELD(struct file_args, "at", source.at) },
        { .key = NULL },
};
const struct rpc_spec hub__file_spec = {
        RPC_SPEC("POST", "/data/hub/file", struct file_args, fields),
        .repeat = RPC_REPEATABLE,
};

struct err *hub__serve_file(struct rpc_req *rq)
{
        AUTO_SNAPSHOT const struct snapshot *s = NULL;
        AUTO_BUF struct buf found = BUF_INIT;
        const struct bucket *b;
        struct file_args q;
        TRY(RPC_READ(rq, &hub__file_spec, &q));
        q.source.token = hub__token_of(rq);
        TRY(object_name_check(q.key.name));
        TRY(flow__peer_bucket(rq->ctx, q.key.bid, &s, &b));
        if (!bck_is_hub(&b->bck) || q.op >= OP_COUNT || !str_starts(q.key.name, STR(HUB_FILES)))
                return err_new(ERR_MALFORMED, "invalid request for a file of the hub");
        TRY(perform(rq->ctx, b, q.op, q.key.name, &q.source, NULL, &found));
        return rpc_reply_bytes(rq, found.n > 0 ? buf_str(&found) : STR(""));
}

/* ---- on any node ---- */

/* A file, for the duration of an operation. */
struct file {
        struct node *node;
        const struct bucket *bucket;
        const struct snapshot *snap;
        struct arena *arena;
        struct str name;
        struct hub_source source;
        const struct cluster_member *holders[HOLDERS_MAX]; /* the owner first */
        unsigned n;
};

static struct err *ask(const struct file *f, unsigned holder, enum op op, const struct flow_fetch_options *o, struct hub_place *ret)
{
        AUTO_BUF struct buf found = BUF_INIT;
        const struct cluster_member *m = f->holders[holder];
        struct hub_source source = holder == 0 ? f->source : (struct hub_source){ .size = 0 };
        bool here = hub__is_self(f->snap, m);
        if (here) {
                TRY(perform(f->node, f->bucket, op, f->name, &source, o, &found));
        } else {
                const struct file_args q = { { f->bucket->bid, f->name }, op, source };
                TRY(hub__call(f->node, m, RPC_ARGS(&hub__file_spec, &q), source.token, STR_NONE, &found));
        }
        *ret = (struct hub_place){ str_arena(f->arena, str_of(m->target)), found.n > 0 ? str_arena(f->arena, buf_str(&found)) : f->name, here,
                                   found.n > 0 };
        return ret->target.p != NULL && ret->name.p != NULL ? NULL : err_static(ERR_NO_MEMORY);
}

static bool is_chosen(const struct file *f, const struct cluster_member *m)
{
        for (unsigned i = 0; i < f->n; i++)
                if (f->holders[i] == m)
                        return true;
        return false;
}

static struct err *choose_holders(struct file *f, unsigned wanted)
{
        const struct placement *p = &f->snap->placement;
        uint64_t digest = snapshot_digest(f->bucket, f->name), below = UINT64_MAX;
        TRY(flow__owner_of(f->snap, f->bucket, f->name, &f->holders[0]));
        struct holders replicas = flow__holders(p, f->bucket, digest);
        for (f->n = 1; has_whole_replicas(f->snap, f->bucket) && f->n < MIN(wanted, replicas.n); f->n++)
                f->holders[f->n] = snapshot_member(f->snap, str_of(p->ids[replicas.at[f->n]]));
        for (; f->n < MIN(wanted, HOLDERS_MAX); f->n++) {
                const struct cluster_member *best = NULL;
                uint64_t most = 0;
                for (unsigned i = 0; i < p->n; i++) {
                        uint64_t weight = hash_mix(digest ^ p->digests[i]);
                        const struct cluster_member *m = weight < below && weight >= most ? snapshot_member(f->snap, str_of(p->ids[i])) : NULL;
                        if (m != NULL && m->up && !is_chosen(f, m)) {
                                best = m;
                                most = weight;
                        }
                }
                if (best == NULL)
                        break;
                f->holders[f->n] = best;
                below = most;
        }
        return NULL;
}

static struct err *file_init(struct file *f, const struct hub_repo *r, const struct snapshot *s, const struct hub_entry *entry, struct arena *a)
{
        *f = (struct file){ .node = r->node, .bucket = r->bucket, .snap = s, .arena = a, .name = hub__file_name(r, entry, a) };
        f->source = (struct hub_source){ str_printf(a, STR_FMT "/" STR_FMT, STR_ARG(r->commit), STR_ARG(entry->path)), r->token, entry->size };
        if (f->name.p == NULL || f->source.at.p == NULL)
                return err_static(ERR_NO_MEMORY);
        return choose_holders(f, entry->size >= HUB_LARGE ? (unsigned)config_int_at(s->config, CONFIG_O_HUB_COPIES) : 1);
}

/* A further holder that fails is left out. */
static bool has_copy(const struct file *f, unsigned holder, enum op op, struct hub_place *ret)
{
        struct hub_place place = { .here = false };
        AUTO_ERR struct err *e = ask(f, holder, op, NULL, &place);
        if (e != NULL || !place.cached)
                return false;
        *ret = place;
        return true;
}

static unsigned choose(const struct file *f, enum hub_choice choice)
{
        if (choice == HUB_ANY)
                return (unsigned)(random_u64() % f->n);
        for (unsigned i = 1; choice == HUB_NEAREST && i < f->n; i++)
                if (hub__is_self(f->snap, f->holders[i]))
                        return i;
        return 0;
}

static struct err *locate(const struct file *f, enum hub_choice choice, struct hub_place *ret)
{
        struct err *e = ask(f, 0, OP_FIND, NULL, ret);
        if (e == NULL && ret->cached) {
                unsigned i = choose(f, choice);
                if (i > 0)
                        has_copy(f, i, str_eq(ret->name, f->name) ? OP_COPY : OP_FIND, ret);
                return NULL;
        }
        for (unsigned i = 1; i < f->n; i++)
                if (has_copy(f, i, OP_FIND, ret)) {
                        err_free(e);
                        return NULL;
                }
        return e;
}

struct err *flow_hub_locate(const struct hub_repo *r, const struct hub_entry *file, enum hub_choice choice, struct arena *a,
                            struct hub_place *ret)
{
        for (int64_t deadline = 0;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
                struct file f;
                TRY(file_init(&f, r, s, file, a));
                struct err *e = locate(&f, choice, ret);
                if (!hub__again(&deadline, &e))
                        return e;
        }
}

struct err *hub__file_is_cached(const struct hub_repo *r, const struct hub_entry *file, bool *ret)
{
        AUTO_ARENA struct arena a;
        struct hub_place place = { .here = false };
        arena_init(&a, 1024, 0);
        TRY(flow_hub_locate(r, file, HUB_OWNER, &a, &place));
        *ret = place.cached;
        return NULL;
}

static struct err *open_once(const struct hub_repo *r, const struct hub_entry *file, const struct flow_fetch_options *how, struct arena *a,
                             struct flow_object *ret, bool *ret_suspect)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        struct hub_place place = { .here = false };
        struct file f;
        TRY(file_init(&f, r, s, file, a));
        TRY(locate(&f, HUB_NEAREST, &place));
        struct err *e = place.here || place.cached ? NULL : ask(&f, 0, OP_FETCH, NULL, &place);
        if (ret_suspect != NULL)
                *ret_suspect = backend_hub_is_suspect(r->node->backends, r->bucket, place.name);
        if (err_code(e) == ERR_NO_SPACE)
                e = err_first(backend_hub_expect(r->node->backends, r->bucket, f.name, &f.source), e);
        if (e != NULL)
                return flow__bypass_full_cache(r->node, r->bucket, f.name, e, a, ret);
        if (!place.here && flow_can_spread(s)) {
                struct heat_read read = { .digest = snapshot_digest(r->bucket, place.name),
                                          .length = how != NULL && how->partial ? MIN(file->size, HUB_LARGE) : file->size };
                flow_heat_count(r->node, &read, clock_mono_ns());
        }
        e = flow_open(r->node, r->bucket, place.name,
                      FLOW_OPEN(.stored = true, .unaliased = true, .anywhere = true, .download = how != NULL, .arriving = how), a, ret);
        return err_code(e) == ERR_NOT_FOUND ? err_recode(e, ERR_CONFLICT, "the file has just been evicted") : e;
}

struct err *flow_hub_open_file(const struct hub_repo *r, const struct hub_entry *file, const struct flow_fetch_options *how, struct arena *a,
                               struct flow_object *ret, bool *ret_suspect)
{
        int64_t deadline = 0;
        struct obj_meta shown;
        struct err *e;
        TRY(hub__file_meta(r, file, a, &shown));
        do
                e = open_once(r, file, how, a, ret, ret_suspect);
        while (hub__again(&deadline, &e));
        TRY(e);
        /* It looks the same whether it is cached or not. */
        ret->meta.mtime_ns = shown.mtime_ns;
        ret->meta.custom = shown.custom;
        ret->meta.cksum_type = shown.cksum_type;
        ret->meta.cksum = shown.cksum;
        return NULL;
}

static struct err *fetch_once(const struct hub_repo *r, const struct hub_entry *file, const struct flow_fetch_options *o)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(r->node->cluster);
        AUTO_ARENA struct arena a;
        struct hub_place place = { .here = false };
        struct file f;
        arena_init(&a, 1024, 0);
        TRY(file_init(&f, r, s, file, &a));
        TRY(locate(&f, HUB_OWNER, &place));
        if (!place.cached) {
                TRY(ask(&f, 0, OP_FETCH, o, &place));
                if (!place.here && o != NULL && o->go_on != NULL && !o->go_on(o->arg, file->size))
                        return err_static(ERR_CANCELLED);
        }
        for (unsigned i = 1; i < f.n && str_eq(place.name, f.name); i++)
                has_copy(&f, i, OP_COPY, &(struct hub_place){ .here = false });
        return NULL;
}

struct err *hub__file_fetch(const struct hub_repo *r, const struct hub_entry *file, const struct flow_fetch_options *o)
{
        int64_t deadline = 0;
        struct err *e;
        do
                e = fetch_once(r, file, o);
        while (flow_hub_job_waits(&e) || hub__again(&deadline, &e));
        return e;
}

struct err *hub__file_drop(struct node *n, const struct bucket *b, struct str name)
{
        AUTO_ARENA struct arena a;
        arena_init(&a, 1024, 0);
        for (int64_t deadline = 0;;) {
                AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
                struct file f = { .node = n, .bucket = b, .snap = s, .arena = &a, .name = name };
                struct hub_place unused;
                TRY(choose_holders(&f, 1));
                struct err *e = ask(&f, 0, OP_DROP, NULL, &unused);
                if (!hub__again(&deadline, &e))
                        return e;
        }
}

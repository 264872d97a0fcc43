/* flow/cloud/arrival.c: see arrival.h.
 *
 * ASKING ──► COMING ──► STORING ──► ENDED
 *
 * Who finds no flight begins one: he claims the key, asks the cloud, and begins a write, whose bytes the others read back
 * while they come (COMING). A small object is not followed: it is here soon. For readers of a large one the rest is done
 * by a worker of its own, so that nobody waits for a slow client. What was shown to a reader can not become another
 * object: then the flight fails, and with it all who follow. The flight has landed before the claim ends: nobody joins
 * an old one after a write.
 *
 * An upload can hold the claim for minutes. A flight that a reader has begun then fails with BUSY, and one that another
 * caller has begun is `blocked`. In both cases the readers go to the cloud, and the others wait on. */
#define LOG_FOLDER "flow"
#include "flow/cloud/arrival.h"

#include "base/log.h"
#include <fcntl.h>

#include "backend/hub.h"
#include "base/err_wait.h"
#include "flow/cloud/blob.h"
#include "flow/cloud/cache.h"
#include "flow/cloud/copy.h"
#include "flow/cloud/fallback.h"
#include "flow/cloud/read.h"
#include "flow/cloud/range.h"
#include "flow/cloud/pieces.h"
#include "flow/cloud/fill.h"
#include "flow/own/begin.h"
#include "flow/own/claim.h"
#include "flow/own/pins.h"
#include "flow/work.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/file.h"
#include "os/memory_shares.h"
#include "os/pool.h"
#include "os/stop.h"
#include "os/trace.h"
#include "store/faults.h"

#define CLAIM_WAIT_NS (300 * NS_PER_SEC) /* others may be moving a large content */
#define LOOK_NS (200 * NS_PER_MS)        /* how often a blob download reports its progress */
#define FOLLOWED ((uint64_t)256 * 1024)  /* objects from this size on */
#define READER_WAIT_NS                                                                             \
        (500 * NS_PER_MS) /* for the claim; after a short write, the object is cached */
#define TRIES 3u
#define RETAINED_MAX 256u /* each may have open files; half of them are for large objects */
#define RETAINED_LARGE ((uint64_t)16 << 20)
#define AHEAD                                                                                      \
        ((uint64_t)2 << 20) /* waiting for more bytes than this takes longer than another request */
#define NEAR ((uint64_t)64 << 20) /* what came so few bytes ago, or within */
#define NEAR_PART                                                                                  \
        16u /* this part of the machine's memory, is still there as it came: its checksums need no look */

enum state { ASKING, COMING, STORING, ENDED };
struct flow_arrival {
        struct list link; /* of flow_work.arrivals; its lock guards the next three, too */
        unsigned refs;
        bool landed;
        uint64_t retained; /* its `born`, once other nodes may ask for that */
        struct node *node;
        const struct snapshot *snap;
        const struct bucket *bucket; /* of snap */
        struct flow_claim claim;
        struct flow_fetch_options how;
        const struct stop *leader; /* the token of the caller of lead() */
        bool optional;             /* a full cache may refuse the copy */
        bool by_reader;            /* the leader can read from the cloud instead */
        uint64_t reserved;         /* in the cache */
        struct cloud_read *in;
        int64_t begun_ns;
        struct pool_task task;
        struct trace_context trace;

        struct mutex lock; /* RANK_FLOW; guards all below */
        struct cond moved;
        enum state state;
        bool shown;              /* somebody has been told what it is */
        bool blocked;            /* the wait for the claim is longer than readers accept */
        bool watched, cancelled; /* see blob.h */
        struct arena arena;
        struct obj_meta meta;
        struct cache_fill fill;
        bool writing;     /* the put has its turn, and nobody reads it back; */
        unsigned reading; /* so many want to */
        int source,
                file; /* the put's file, or -1, and our own descriptor of it for who follows; -1: nobody has asked */
        uint64_t arrived, in_file;
        struct content *content;   /* for who was following when it ended */
        struct flow_object pinned; /* keeps the slices of `content` */
        bool uncached;             /* all data has arrived intact, but the copy was not stored */
        enum err_code code;
        unsigned wait_s;
        char text[256];

        struct str name;
        char name_bytes[];
};

/* One reader of an arrival. */
struct follower {
        struct flow_arrival *arrival;
        uint64_t until;          /* the end of the selected range */
        struct flow_object rest; /* read after the end, unless this target has a whole copy */
};

/* ---- who takes part ---- */

static void free_arrival(struct flow_arrival *v)
{
        cleanup_fd(&v->file);
        flow_object_close(&v->pinned);
        if (v->content != NULL)
                content_unref(v->content);
        cluster_unpin(v->snap);
        arena_fini(&v->arena);
        cond_fini(&v->moved);
        mutex_fini(&v->lock);
        free(v);
}

static void close_arrival(struct flow_arrival *v)
{
        if (v == NULL)
                return;
        struct flow_work *w = v->node->work;
        mutex_lock(&w->lock);
        bool last = --v->refs == 0;
        if (last)
                list_remove(&v->link);
        mutex_unlock(&w->lock);
        if (last)
                free_arrival(v);
}

static void close_follower(void *follower)
{
        struct follower *f = follower;
        flow_object_close(&f->rest);
        close_arrival(f->arrival);
        free(f);
}

static struct err *new_arrival(struct node *n, const struct bucket *b, struct str name,
                               struct flow_arrival **ret)
{
        struct flow_arrival *v = calloc(1, sizeof(*v) + name.n);
        if (v == NULL)
                return err_static(ERR_NO_MEMORY);
        v->refs = 1;
        v->source = v->file = -1;
        v->node = n;
        memcpy(v->name_bytes, name.p, name.n);
        v->name = (struct str){ v->name_bytes, name.n };
        mutex_init(&v->lock, "arrival", RANK_FLOW);
        cond_init(&v->moved);
        arena_init(&v->arena, 2048, 0);
        v->snap = cluster_pin(n->cluster);
        v->bucket = snapshot_bucket_by_id(v->snap, b->bid);
        if (v->bucket != NULL) {
                *ret = v;
                return NULL;
        }
        free_arrival(v);
        return err_new(ERR_BUCKET_NOT_FOUND, "bucket \"%s\" does not exist", b->bck.name);
}

static struct list *list_of(struct node *n, const struct obj_key *key)
{
        return &n->work->arrivals[obj_key_digest(key) % FLOW_KEY_LISTS];
}

/* With `born` 0, it finds the fetch in progress. */
static struct flow_arrival *find_locked(const struct list *list, uint64_t bid, struct str name,
                                        uint64_t born)
{
        LIST_FOREACH (at, list) {
                struct flow_arrival *v = LIST_ENTRY(at, struct flow_arrival, link);
                if (v->bucket->bid == bid && str_eq(v->name, name) &&
                    (born != 0 ? v->retained == born : !v->landed))
                        return v;
        }
        return NULL;
}

/* *ret_mine: there was none, and the caller does the work. */
static struct err *join(struct node *n, const struct bucket *b, struct str name,
                        struct flow_arrival **ret, bool *ret_mine)
{
        struct obj_key key = { b->bid, name };
        struct list *list = list_of(n, &key);
        struct flow_arrival *mine;
        TRY(flow__check_owner(n, b, name));
        TRY(new_arrival(n, b, name, &mine));
        mutex_lock(&n->work->lock);
        struct flow_arrival *v = find_locked(list, b->bid, name, 0);
        *ret_mine = v == NULL;
        if (v == NULL)
                list_append(list, &mine->link);
        else
                v->refs++;
        mutex_unlock(&n->work->lock);
        if (v != NULL)
                free_arrival(mine);
        *ret = v != NULL ? v : mine;
        return NULL;
}

static bool is_alone(struct flow_arrival *v)
{
        LOCK_SCOPE(&v->node->work->lock);
        return v->refs == 1;
}

/* The fetch outlives a client, which may come back for the object. It ends with a job unless others wait for it. */
static bool is_unwanted(void *arrival)
{
        struct flow_arrival *v = arrival;
        enum stop_reason why = stop_reason_of(v->leader);
        return why != STOP_NONE && why != STOP_CLIENT && is_alone(v);
}

/* ---- the work ---- */

static struct err *is_here(struct flow_arrival *v, bool *ret)
{
        struct obj_meta m;
        struct err *e = flow_head_present(v->node, v->bucket, v->name, &v->arena, &m);
        *ret = e == NULL;
        if (err_code(e) != ERR_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

/* Its strings outlive the request to the cloud. */
static struct err *describe(struct flow_arrival *v, const struct backend_object *o)
{
        bool told = o->cksum.n > 0;
        v->meta = (struct obj_meta){ .size = o->size,
                                     .mtime_ns = o->mtime_ns,
                                     .atime_ns = date_latest_ns(),
                                     .custom = str_arena(&v->arena, o->custom),
                                     .cksum_type = told ? o->cksum_type : o->noted_type,
                                     .cksum = str_arena(&v->arena, told ? o->cksum : o->noted) };
        return v->meta.custom.p != NULL && v->meta.cksum.p != NULL ? NULL
                                                                   : err_static(ERR_NO_MEMORY);
}

static struct err *reserve(struct flow_arrival *v, uint64_t size)
{
        if (!v->optional || !flow_is_cache(v->bucket) || size <= v->reserved)
                return NULL;
        flow__cache_release(v->node, v->bucket, v->reserved);
        v->reserved = 0;
        TRY(flow__cache_reserve(v->node, v->bucket, v->name, size));
        v->reserved = size;
        return NULL;
}

/* Saves the download of an object that will be refused. */
static struct err *reserve_early(struct flow_arrival *v)
{
        struct backend_object o;
        if (!v->optional || !flow__cache_is_tight(v->node, v->bucket))
                return NULL;
        TRY(backend_head(v->node->backends, v->bucket, v->name, &v->arena, &o));
        return reserve(v, o.size);
}

static struct err *begin(struct flow_arrival *v)
{
        const struct bucket *b = v->bucket;
        v->begun_ns = clock_mono_ns();
        if (bck_is_hub(&b->bck) && v->how.workers == 0 && v->how.above == 0)
                v->how.workers = 1; /* a hub counts each stream as a transfer */
        TRY(reserve_early(v));
        TRY(cloud_read_open(v->node, v->bucket, v->name, &v->how, &v->in));
        const struct backend_object *o = cloud_read_object(v->in);
        TRY(reserve(v, o->size));
        TRY(describe(v, o)); /* others read neither this nor the fill while the state is ASKING */
        /* Hosts cache the data under this ID. If it proves to be wrong, the next fetch has another. */
        v->meta.born = o->size >= FOLLOWED ? store_clock_next(v->node->store).hlc : 0;
        v->fill = (struct cache_fill){ v->node,
                                       b,
                                       v->name,
                                       v->meta,
                                       .born = v->meta.born,
                                       .seen_in = snapshot_owners_epoch(v->snap) };
        /* Another type would take a second checksum, and a noted one can be outdated. */
        if (!b->props.checksum.validate_cold_get &&
            (o->cksum_type != b->props.checksum.type || o->cksum.n == 0))
                v->fill.of.cksum = STR_NONE;
        TRY(flow__fill_begin(&v->fill));
        LOCK_SCOPE(&v->lock);
        if (o->size >= FOLLOWED)
                v->state = COMING;
        cond_broadcast(&v->moved);
        return NULL;
}

static struct err *take(struct flow_arrival *v, struct str piece)
{
        uint64_t there = 0;
        mutex_lock(&v->lock);
        while (v->reading > 0)
                cond_wait(&v->moved, &v->lock);
        v->writing = true;
        mutex_unlock(&v->lock);
        struct err *e = flow__fill_write(&v->fill, piece.p, piece.n);
        if (e == NULL && v->meta.size >= FOLLOWED) /* followers read with the lock held */
                e = store_put_flush(v->fill.put);
        int fd = e == NULL ? store_put_file(v->fill.put, &there) : -1;
        LOCK_SCOPE(&v->lock);
        v->writing = false;
        v->source = fd;
        v->in_file = there;
        v->arrived += e == NULL ? piece.n : 0;
        cond_broadcast(&v->moved);
        return e == NULL && v->cancelled ? err_new(ERR_CANCELLED, "the blob download was stopped")
                                         : e;
}

/* sum may be null. */
static struct err *copy_all(struct flow_arrival *v, struct cksum_ctx *sum)
{
        for (struct str piece;;) {
                TRY(cloud_read_next(v->in, &piece));
                if (piece.n == 0)
                        return NULL;
                TRY(take(v, piece));
                if (sum != NULL)
                        cksum_update(sum, piece.p, piece.n);
                if (v->how.go_on != NULL && !v->how.go_on(v->how.arg, piece.n) && is_alone(v))
                        return err_static(ERR_CANCELLED);
        }
}

/* A hub's file is always compared with the hash in its name. */
static struct err *copy(struct flow_arrival *v)
{
        if (!bck_is_hub(&v->bucket->bck))
                return copy_all(v, NULL);
        struct cksum_ctx *sum = backend_hub_hash_new(v->name, v->meta.size);
        struct err *e = sum != NULL ? copy_all(v, sum) : err_static(ERR_NO_MEMORY);
        if (e == NULL)
                e = backend_hub_verify(v->node->backends, v->bucket, v->name, sum);
        cksum_free(sum);
        return e;
}

static struct err *open_slices(const struct flow_arrival *v, struct flow_object *ret)
{
        ret->meta = *content_meta(v->content);
        return flow__sliced_version_open(v->node, v->bucket, v->name, ret);
}

/* For who follows: what was stored, if it is still what he was told. */
static void open_copy(struct flow_arrival *v)
{
        struct obj_key key = { v->bucket->bid, v->name };
        struct str tag = STR("ETag");
        struct content *c;
        struct err *e =
                v->shown ? store_open_object(v->node->store, &key, &c) : err_static(ERR_NOT_FOUND);
        if (e != NULL) {
                err_free(e);
                return;
        }
        const struct obj_meta *m = content_meta(c);
        if (m->size == v->meta.size &&
            str_eq(store_custom_get(m->custom, tag), store_custom_get(v->meta.custom, tag)))
                v->content = c;
        else
                content_unref(c);
        if (v->content != NULL && content_meta(v->content)->layout != 0)
                err_free(open_slices(v, &v->pinned));
}

static struct err *finish(struct flow_arrival *v)
{
        mutex_lock(&v->lock);
        v->state = v->state == COMING ? STORING : v->state;
        mutex_unlock(&v->lock);
        stat_remote(&v->node->stats, v->bucket->bid, STAT_REMOTE_GET_N, v->meta.size,
                    clock_mono_ns() - v->begun_ns);
        struct err *e = flow__fill_commit(&v->fill);
        v->uncached = err_code(e) == ERR_NO_SPACE || flow__cache_is_bypassed(v->bucket, e);
        if (e != NULL && e->code != ERR_PRECONDITION)
                return e;
        err_free(e); /* another owner's copy has arrived here meanwhile */
        open_copy(v);
        flow__pieces_forget(v->node, v->bucket, v->name);
        return NULL;
}

/* True: nobody was told anything yet, and all may begin again. */
static bool undo(struct flow_arrival *v)
{
        cloud_read_close(v->in);
        v->in = NULL;
        LOCK_SCOPE(&v->lock);
        flow__fill_end(&v->fill);
        v->source = -1;
        v->arrived = v->in_file = 0;
        if (v->shown)
                return false;
        v->state = ASKING;
        arena_reset(&v->arena);
        return true;
}

/* What has begun. */
static struct err *bring(struct flow_arrival *v)
{
        for (unsigned i = 1;; i++) {
                struct err *e = copy(v);
                if (e == NULL)
                        e = finish(v);
                bool passes = err_code(e) == ERR_UNAVAILABLE || err_code(e) == ERR_PRECONDITION;
                if (!undo(v) || !passes || v->uncached || i == TRIES || stop_requested())
                        return err_code(e) == ERR_PRECONDITION
                                       ? err_recode(e, ERR_UNAVAILABLE,
                                                    "the object changed in the cloud while it was "
                                                    "being read")
                                       : e;
                err_free(e);
                TRY(begin(v));
        }
}

static void set_blocked(struct flow_arrival *v, bool blocked)
{
        LOCK_SCOPE(&v->lock);
        v->blocked = blocked;
        cond_broadcast(&v->moved);
}

static struct err *claim(struct flow_arrival *v)
{
        uint64_t bid = v->bucket->bid | BID_CLOUD;
        AUTO_ERR struct err *slow =
                flow__claim(v->node, bid, v->name, clock_mono_ns() + READER_WAIT_NS, &v->claim);
        if (slow == NULL)
                return NULL;
        set_blocked(v, true);
        if (v->by_reader)
                return err_static(ERR_BUSY);
        TRY(flow__claim(v->node, bid, v->name, clock_mono_ns() + CLAIM_WAIT_NS, &v->claim));
        set_blocked(v, false);
        return NULL;
}

/* Who had the claim before may have brought it. */
static struct err *claim_and_begin(struct flow_arrival *v, bool *ret_here)
{
        TRY(claim(v));
        TRY(is_here(v, ret_here));
        return *ret_here ? NULL : begin(v);
}

/* Ends the flight; e stays the caller's. */
static void land(struct flow_arrival *v, const struct err *e)
{
        struct flow_work *w = v->node->work;
        undo(v);
        flow__cache_release(v->node, v->bucket, v->reserved);
        mutex_lock(&w->lock);
        v->landed = true;
        if (v->retained == 0)
                list_remove(&v->link);
        mutex_unlock(&w->lock);
        if (v->claim.name.p != NULL)
                flow__unclaim(v->node, &v->claim);
        LOCK_SCOPE(&v->lock);
        v->state = ENDED;
        v->code = err_code(e);
        v->wait_s = err_wait_s(e);
        if (e != NULL)
                err_text(e, v->text, sizeof(v->text));
        cond_broadcast(&v->moved);
}

/* ---- who wants it here ---- */

static struct err *outcome(const struct flow_arrival *v)
{
        return v->code != ERR_NONE ? err_with_wait(err_new(v->code, "%s", v->text), v->wait_s)
                                   : NULL;
}

/* Takes e, the result of a reader's wait. */
static struct err *for_reader(struct err *e)
{
        return err_code(e) == ERR_BUSY
                       ? err_recode(e, ERR_BEING_WRITTEN,
                                    "the object is not cached while it is being changed")
                       : e;
}

static bool caller_gives_up(void *options)
{
        const struct flow_fetch_options *o = options;
        return o != NULL && o->go_on != NULL && !o->go_on(o->arg, 0);
}

static struct err *wait_end(struct flow_arrival *v, const struct flow_fetch_options *o,
                            bool is_reader)
{
        STOP_CHILD(stop_current(), STOP_UNNEEDED, caller_gives_up, (void *)(uintptr_t)o);
        log_debug("a caller waits for the end of a fetch");
        LOCK_SCOPE(&v->lock);
        while (v->state != ENDED) {
                if (is_reader && v->blocked)
                        return err_static(ERR_BUSY);
                if (!stop_cond_wait_until(&v->moved, &v->lock, INT64_MAX))
                        return err_static(ERR_CANCELLED);
        }
        return outcome(v);
}

static void work(struct pool_task *t)
{
        struct flow_arrival *v = CONTAINER_OF(t, struct flow_arrival, task);
        TRACE_SCOPE(v->trace);
        struct err *e = bring(v);
        land(v, e);
        err_free(e); /* those who follow are told */
        close_arrival(v);
}

static bool is_blob(const struct flow_arrival *v)
{
        return v->how.above > 0 && v->meta.size >= v->how.above;
}

/* Has a worker do the rest. */
static bool hand_over(struct flow_arrival *v)
{
        struct flow_work *w = v->node->work;
        if (v->node->pool == NULL || (v->meta.size < FOLLOWED && !is_blob(v)))
                return false;
        mutex_lock(&w->lock);
        v->refs++;
        mutex_unlock(&w->lock);
        mutex_lock(&v->lock);
        v->shown = true;
        mutex_unlock(&v->lock);
        v->trace = trace_current();
        v->task.run = work;
        if (pool_submit(v->node->pool, POOL_CLOUD, &v->task))
                return true;
        close_arrival(v);
        return false;
}

/* Does the fetch. With ret_coming, a worker may take over once the data is coming. */
static struct err *lead(struct flow_arrival *v, bool *ret_coming)
{
        v->leader = stop_current();
        STOP_CHILD(&stop_node, STOP_UNNEEDED, is_unwanted, v);
        bool here = false;
        struct err *e = claim_and_begin(v, &here);
        if (e == NULL && !here && ret_coming != NULL && hand_over(v)) {
                *ret_coming = true;
                return NULL;
        }
        if (e == NULL && !here)
                e = bring(v);
        land(v, e);
        return e;
}

static struct err *await(struct node *n, const struct bucket *b, struct str name,
                         const struct flow_fetch_options *o, bool is_reader)
{
        for (;;) {
                struct flow_arrival *v;
                bool mine;
                TRY(join(n, b, name, &v, &mine));
                if (mine && o != NULL) {
                        v->how = *o;
                        v->optional = true;
                        v->by_reader = is_reader;
                }
                struct err *e = mine ? lead(v, NULL) : wait_end(v, o, is_reader);
                bool reader_gave_up = err_code(e) == ERR_BUSY && !is_reader && v->by_reader;
                close_arrival(v);
                if (!reader_gave_up)
                        return e;
                err_free(e);
        }
}

struct err *flow__arrival_wait(struct node *n, const struct bucket *b, struct str name,
                               const struct flow_fetch_options *o)
{
        return await(n, b, name, o, false);
}

struct err *flow__arrival_wait_for_read(struct node *n, const struct bucket *b, struct str name)
{
        return for_reader(await(n, b, name, &(struct flow_fetch_options){ .above = 0 }, true));
}

/* ---- blob downloads as jobs ---- */

struct flow_arrival *flow_blob_take(const struct flow_object *o)
{
        const struct follower *f = o->reader.ops != NULL && o->reader.ops->close == close_follower
                                           ? o->reader.arg
                                           : NULL;
        struct flow_arrival *v = f != NULL ? f->arrival : NULL;
        if (v == NULL || !is_blob(v))
                return NULL;
        mutex_lock(&v->lock);
        bool taken = v->watched;
        v->watched = true;
        mutex_unlock(&v->lock);
        if (taken)
                return NULL;
        LOCK_SCOPE(&v->node->work->lock);
        v->refs++;
        return v;
}

struct err *flow_blob_watch(struct flow_arrival *v, bool (*go_on)(void *arg, uint64_t bytes),
                            void *arg)
{
        for (uint64_t told = 0;;) {
                mutex_lock(&v->lock);
                if (v->state != ENDED)
                        (void)cond_wait_until(&v->moved, &v->lock, clock_mono_ns() + LOOK_NS);
                bool ended = v->state == ENDED;
                uint64_t arrived =
                        MAX(told, ended && v->code == ERR_NONE ? v->meta.size : v->arrived);
                mutex_unlock(&v->lock);
                bool wanted = go_on(arg, arrived - told);
                told = arrived;
                if (ended)
                        return outcome(v);
                if (!wanted) {
                        LOCK_SCOPE(&v->lock);
                        v->cancelled = true;
                        return err_static(ERR_CANCELLED);
                }
        }
}

void flow_blob_release(struct flow_arrival *v)
{
        close_arrival(v);
}

/* ---- who reads it ---- */

/* Waits until there is something to follow, or the end. */
static struct err *catch_up(struct flow_arrival *v, bool can_bypass, bool *ret_coming)
{
        log_debug("a caller waits for the start of a fetch");
        LOCK_SCOPE(&v->lock);
        while (v->state != COMING && v->state != ENDED) {
                if (can_bypass && v->blocked)
                        return err_static(ERR_BUSY);
                if (!stop_cond_wait_until(&v->moved, &v->lock, INT64_MAX))
                        return err_static(ERR_CANCELLED);
        }
        *ret_coming = v->state == COMING;
        v->shown |= *ret_coming;
        return *ret_coming ? NULL : outcome(v);
}

static struct err *follow(struct node *n, const struct bucket *b, struct str name,
                          const struct flow_fetch_options *o, struct flow_arrival **ret)
{
        struct flow_arrival *v;
        bool mine, coming = false;
        /* A range from the cloud cannot be validated. */
        bool can_bypass = flow_is_cache(b) && o != NULL &&
                          !(o->partial && b->props.checksum.validate_cold_get);
        TRY(join(n, b, name, &v, &mine));
        if (mine && o != NULL) {
                v->how = *o;
                v->optional = true;
                v->by_reader = can_bypass;
        }
        struct err *e = mine ? lead(v, &coming) : catch_up(v, can_bypass, &coming);
        if (err_code(e) == ERR_BUSY && !can_bypass) { /* another reader went to the cloud */
                err_free(e);
                e = flow__arrival_wait(n, b, name, o);
        }
        if (!coming) {
                close_arrival(v);
                v = NULL;
        }
        *ret = v;
        return for_reader(e);
}

/* A range cannot be compared with the cloud's checksum, and a rate limit is not spent on bytes that will arrive anyway. */
static struct err *select_arriving(struct flow_object *o, uint64_t offset, uint64_t length)
{
        struct follower *f = o->reader.arg;
        struct flow_arrival *v = f->arrival;
        struct flow_object range;
        const struct bucket_props *props = &v->bucket->props;
        f->until = offset + length;
        mutex_lock(&v->lock);
        bool far = v->state == COMING && offset > v->arrived + AHEAD;
        mutex_unlock(&v->lock);
        if (!far || props->checksum.validate_cold_get || props->rate_limit.backend.enabled)
                return NULL;
        TRY(flow__cold_range_open(v->node, v->bucket, v->name, &v->meta, &range));
        AUTO_ERR struct err *refused = flow_object_select(&range, offset, length);
        flow_object_close(refused != NULL
                                  ? &range
                                  : o); /* after a refusal, the fetch still brings these bytes */
        if (refused == NULL)
                *o = range;
        return NULL;
}

/* What may be read now. */
static uint64_t readable(const struct flow_arrival *v)
{
        return v->state == COMING ? MIN(v->arrived, v->meta.size - 1) : 0;
}

/* False: this thread's token is stopped. */
static bool wait_for(struct flow_arrival *v, uint64_t offset)
{
        while (v->state != ENDED && readable(v) <= offset)
                if (!stop_cond_wait_until(&v->moved, &v->lock, INT64_MAX))
                        return false;
        return true;
}

static bool is_near(uint64_t bytes)
{
        return bytes <= NEAR || bytes <= memory_shares()->page_cache / NEAR_PART;
}

static int arriving_file(void *follower, uint64_t offset, uint64_t *ret_n)
{
        struct flow_arrival *v = ((struct follower *)follower)->arrival;
        LOCK_SCOPE(&v->lock);
        if (!wait_for(v, offset))
                return -1;
        uint64_t there = MIN(v->in_file, readable(v));
        if (v->state == ENDED || v->source < 0 || there <= offset || !is_near(v->arrived - offset))
                return -1;
        if (v->file < 0) /* the put closes its own */
                v->file = fcntl(v->source, F_DUPFD_CLOEXEC, 0);
        *ret_n = MIN(*ret_n, MIN(there - offset, NEAR));
        return v->file;
}

/* After the end, the rest comes from the copy or, if there is none, from the cloud. */
static struct err *read_rest(struct follower *f, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        const struct flow_arrival *v = f->arrival;
        if (!v->uncached)
                TRY(outcome(v));
        if (v->content != NULL && content_meta(v->content)->layout == 0)
                return content_read(v->content, offset, p, n);
        if (f->rest.reader.ops == NULL) {
                TRY(v->content != NULL ? open_slices(v, &f->rest)
                                       : flow__cold_range_open(v->node, v->bucket, v->name,
                                                               &v->meta, &f->rest));
                TRY(flow_object_select(&f->rest, offset,
                                       f->until > offset ? f->until - offset : 0));
        }
        return flow_object_next(&f->rest, offset, p, n, ret_n);
}

static struct err *read_arriving(void *follower, uint64_t offset, void *p, size_t n, size_t *ret_n)
{
        struct flow_arrival *v = ((struct follower *)follower)->arrival;
        *ret_n = n;
        mutex_lock(&v->lock);
        bool wanted = wait_for(v, offset);
        v->reading++;
        while (wanted && v->state == COMING && v->writing)
                cond_wait(&v->moved, &v->lock);
        v->reading--;
        cond_broadcast(&v->moved);
        if (!wanted || !wait_for(v, offset)) { /* it may be on its way into the store by now */
                mutex_unlock(&v->lock);
                return err_static(ERR_CANCELLED);
        }
        if (v->state != ENDED) {
                *ret_n = (size_t)MIN((uint64_t)n, readable(v) - offset);
                struct err *e = store_put_read(v->fill.put, offset, p, *ret_n);
                mutex_unlock(&v->lock);
                return e;
        }
        mutex_unlock(&v->lock);
        return read_rest(follower, offset, p, n, ret_n);
}

static const struct flow_reader_ops ops = { .next = read_arriving,
                                            .select = select_arriving,
                                            .file = arriving_file,
                                            .close = close_follower };

struct err *flow__arrival_open(struct node *n, const struct bucket *b, struct str name,
                               const struct flow_fetch_options *o, struct flow_object *ret)
{
        struct follower *f = calloc(1, sizeof(*f));
        if (f == NULL)
                return err_static(ERR_NO_MEMORY);
        struct err *e = follow(n, b, name, o, &f->arrival);
        if (f->arrival != NULL)
                *ret = (struct flow_object){ .reader = { &ops, f }, .meta = f->arrival->meta };
        else
                free(f);
        return e;
}

/* ---- readers on other nodes, which request one range after the other ---- */

static atomic_uint retained_count;

static void release_retained(void *arrival)
{
        retained_count--;
        close_arrival(arrival);
}

bool flow__arrival_retain(const struct flow_object *o)
{
        if (o->reader.ops != &ops || o->meta.born == 0)
                return false;
        struct flow_arrival *v = ((struct follower *)o->reader.arg)->arrival;
        mutex_lock(&v->node->work->lock);
        if (list_empty(&v->link))
                list_append(list_of(v->node, &(struct obj_key){ v->bucket->bid, v->name }),
                            &v->link);
        v->retained = o->meta.born;
        v->refs++;
        mutex_unlock(&v->node->work->lock);
        if (++retained_count <=
                    (o->meta.size >= RETAINED_LARGE ? RETAINED_MAX : RETAINED_MAX / 2) &&
            flow__after_grace(v->node, o->meta.born, release_retained, v))
                return true;
        release_retained(v);
        return false;
}

bool flow__arrival_rejoin(struct node *n, const struct obj_key *key, uint64_t born, uint64_t until,
                          struct flow_object *ret)
{
        ASSERT(born != 0);
        LOCK_SCOPE(&n->work->lock);
        struct flow_arrival *v = find_locked(list_of(n, key), key->bid, key->name, born);
        struct follower *f = v != NULL ? malloc(sizeof(*f)) : NULL;
        if (f == NULL)
                return false;
        v->refs++;
        *f = (struct follower){ .arrival = v, .until = MIN(until, v->meta.size) };
        *ret = (struct flow_object){ .reader = { &ops, f }, .meta = v->meta };
        return true;
}

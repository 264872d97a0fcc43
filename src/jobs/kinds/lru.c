/* jobs/kinds/lru.c: lru: makes room on disks that are fuller than the high watermark, down to the low one, by removing what
 * was not read for the longest time.
 *
 * Only of buckets that ask for it (`lru.enabled`, which an ais bucket gets only by an explicit change, since its objects
 * are nowhere else) and that allow deletions; or of those that an administrator names, with force. Never what was used
 * within the bucket's dont_evict_time, nor what has changed since it was looked at.
 *
 * Two walks: the first counts sizes by age for each disk, and finds from which age on enough would go; the second
 * removes what is as old, until enough is gone. Starts by itself when a disk is that full.
 *
 * Cached copies of cloud objects are also evicted below that mark, by the same walks (flow/cloud/cache.h): unused
 * ones for copies that were refused, and any when writes are about to run out of space or a quota is exceeded.
 * The same holds for inodes, but then only objects with files of their own are evicted.
 *
 * Writes that wait for space (store/waits.h) start a run at once, which only evicts cached copies. It does not wait for
 * another run, whose walks can be long and whose deletes can themselves wait for space. */
#include "jobs/kinds/lru_plan.h"

#include "flow/cloud/cache.h"
#include "flow/cloud/holders.h"
#include "flow/cloud/pieces.h"
#include "flow/hub/hub.h"
#include "flow/repair/count.h"
#include "flow/replica/last_read.h"
#include "flow/site/hold.h"
#include "flow/site/sites.h"
#include "jobs/core/launch.h"
#include "jobs/core/walk.h"
#include "meta/evictable.h"
#include "os/clock.h"
#include "os/date.h"
#include "os/thread.h"
#include "store/atime.h"
#include "store/waits.h"

#define YIELD_EVERY_NS (5 * NS_PER_SEC)
#define FOR_WRITES "writes wait for space" /* the message of such a run */
#define IDLE_HITS_SHARE 32u /* fewer idle hits than this part of the refusals are strays */

struct wishes {
        json_t *bids; /* of strings; null: all buckets */
        bool force;
};
static const struct json_field fields[] = {
        JSON_FIELD(struct wishes, "bids", JSON_F_ARRAY, bids),
        JSON_FIELD(struct wishes, "force", JSON_F_BOOL, force),
};

struct lru {
        struct wishes wishes;
        int64_t earliest_ns, latest_ns; /* os/date.h */
        const int64_t *min_idle_ns; /* replaces the bucket's dont_evict_time; may be null */
        bool by_size;               /* objects count as for a quota */
        bool by_inodes;             /* objects count by their files */
        bool yielding;              /* pieces are evicted whatever their age */
        atomic_bool evicted;        /* anything */
        unsigned disk_of[CLUSTER_MOUNTPATHS_MAX]; /* by index of the mountpath */
        unsigned n;
        struct lru_disk *disks;
        struct site_hold hold; /* of the bucket that is being walked */
        struct mutex lock; /* rank LEAF: the disks */
};

static bool is_named(const struct lru *l, uint64_t bid)
{
        for (size_t i = 0; i < json_array_size(l->wishes.bids); i++) {
                uint64_t one;

                if (str_u64(json_str(json_array_get(l->wishes.bids, i)), &one) && one == bid)
                        return true;
        }
        return false;
}

/* A delete frees nothing there. */
static bool keeps_versions(const struct bucket *b)
{
        return bucket_versions(&b->props) != VERSIONS_OFF;
}

static bool may_evict(const struct bucket *b)
{
        if (b->props.backend_bck.name[0] != '\0') /* its own objects are hidden, and are no cached copies */
                return false;
        return b->props.lru.enabled && !bck_is_removed(&b->bck) && (b->props.access & ACCESS_DELETE_OBJ) && !keeps_versions(b);
}

static bool is_wanted(const struct lru *l, const struct bucket *b)
{
        if (l->wishes.bids)
                return is_named(l, b->bid) && (may_evict(b) || (l->wishes.force && !keeps_versions(b)));
        return may_evict(b);
}

/* ---- disks ---- */

/* *ret_any: something is to be freed. */
static struct err *look_at_disks(struct lru *l, struct node *node, bool *ret_any)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(node->cluster);
        const struct config *c = snap->config;
        AUTO_FREE struct mountpath_info *mp = calloc(CLUSTER_MOUNTPATHS_MAX, sizeof(*mp));
        int low = (int)config_int(c, "space.lowwm"), high = (int)config_int(c, "space.highwm");
        unsigned n;

        if (!mp)
                return err_static(ERR_NO_MEMORY);
        TRY(store_mountpaths(node->store, mp, CLUSTER_MOUNTPATHS_MAX, &n));
        l->disks = calloc(n + 1, sizeof(*l->disks));
        if (!l->disks)
                return err_static(ERR_NO_MEMORY);
        for (unsigned i = 0; i < n; i++) {
                unsigned k = 0;

                while (!fs_same(&mp[k].fs, &mp[i].fs))
                        k++;
                if (mp[i].index < CLUSTER_MOUNTPATHS_MAX)
                        l->disk_of[mp[i].index] = k;
                if (k == i && mp[i].state == MOUNTPATH_ACTIVE)
                        l->disks[i].want = lru_excess(&mp[i].fs, low, high);
                *ret_any = *ret_any || l->disks[i].want > 0;
        }
        l->n = n;
        return NULL;
}

/* ---- the two walks ---- */

/* The disk that has an object that may go; null: it may not. */
static struct err *look_at(struct job *j, const struct bucket *b, struct str name, struct lru *l,
                           struct arena *arena, struct obj_meta *ret, int64_t *ret_age,
                           struct lru_disk **ret_disk)
{
        struct err *e;

        *ret_disk = NULL;
        e = flow_head_present(job_node(j), b, name, arena, ret);
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_NOT_OWNER || err_code(e) == ERR_CORRUPT) {
                err_free(e);
                return NULL;
        }
        TRY(e);
        /* A cached object can be fetched again, so doubts about the date do not let a cache fill the disk. */
        bool cache = flow_is_cache(b);
        int64_t now_ns = cache ? l->latest_ns : l->earliest_ns;
        int64_t min_idle_ns = l->min_idle_ns ? *l->min_idle_ns : b->props.lru.dont_evict_time_ns;
        int64_t read_ns = store_latest_read_ns(job_node(j)->store, b->bid, ret->atime_ns);
        if (now_ns - read_ns < min_idle_ns)
                return NULL;
        e = cache ? NULL : flow_last_read_at_holders(job_node(j), b, name, &read_ns); /* only owners serve a cache */
        if (e != NULL) {
                job_note_error(j, err_wrap(e, "an object of %s is not evicted, because a holder did not report its last read", b->bck.name));
                return NULL;
        }
        *ret_age = now_ns - read_ns;
        if (*ret_age >= min_idle_ns && ret->mountpath < CLUSTER_MOUNTPATHS_MAX &&
            !flow_hub_retains(job_node(j), b, name, *ret_age) &&
            !flow_site_holds(job_node(j), b, name, ret, &l->hold))
                *ret_disk = &l->disks[l->disk_of[ret->mountpath]];
        return NULL;
}

/* Each target evicts only what it owns, and the other owners' evictions free copies and slices here. So an object counts
 * with the space that it takes on all disks. */
static uint64_t stored_size(struct job *j, const struct bucket *b, const struct obj_meta *m)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);
        const struct bucket_props *p = &b->props;
        uint64_t whole = m->size * (p->mirror.enabled ? (uint64_t)p->mirror.copies : 1);

        if (m->layout != 0 && p->data_slices > 0)
                return m->size / p->data_slices * bucket_width(p);
        return whole * MAX(flow_replicas_wanted(snap, b), 1u);
}

/* The same in files. Small copies and slices are stored in the database. */
static uint64_t stored_files(struct job *j, const struct bucket *b, const struct obj_meta *m)
{
        uint64_t each = m->layout != 0 && b->props.data_slices > 0 ? m->size / b->props.data_slices
                                                                   : m->size;

        return each > store_small_max(job_node(j)->store) ? stored_size(j, b, m) / each : 0;
}

/* How much an eviction frees, in the unit of lru_disk.want. */
static uint64_t gain(struct job *j, const struct lru *l, const struct bucket *b,
                     const struct obj_meta *m)
{
        if (l->by_inodes)
                return stored_files(j, b, m);
        return l->by_size ? m->size : stored_size(j, b, m);
}

static struct err *count(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct lru *l = arg;
        struct lru_disk *disk;
        struct obj_meta meta;
        int64_t age;
        AUTO_ARENA struct arena arena;

        arena_init(&arena, 4096, 0);
        TRY(look_at(j, b, name, l, &arena, &meta, &age, &disk));
        if (disk) {
                uint64_t size = gain(j, l, b, &meta);
                LOCK_SCOPE(&l->lock);
                lru_count(disk, age, size);
        }
        return NULL;
}

/* Takes an object's size off what is to go from its disk; false: enough is gone, or it is not old enough. */
static bool claim(struct lru *l, struct lru_disk *disk, int64_t age, uint64_t size)
{
        LOCK_SCOPE(&l->lock);
        if (disk->want == 0 || age < disk->min_age_ns)
                return false;
        disk->want -= MIN(disk->want, size);
        return true;
}

static void count_eviction(struct job *j, uint64_t size)
{
        job_progress(j, 1, size);
        stat_add(&job_node(j)->stats, STAT_LRU_EVICT_N, 1);
        stat_add(&job_node(j)->stats, STAT_LRU_EVICT_SIZE, (int64_t)size);
}

static struct err *evict(struct job *j, const struct bucket *b, struct str name, void *arg)
{
        struct lru *l = arg;
        struct lru_disk *disk;
        struct obj_meta meta;
        int64_t age;
        struct err *e;
        AUTO_ARENA struct arena arena;

        arena_init(&arena, 4096, 0);
        TRY(look_at(j, b, name, l, &arena, &meta, &age, &disk));
        uint64_t size = disk ? gain(j, l, b, &meta) : 0;
        if (!disk || (l->by_inodes && size == 0) || !claim(l, disk, age, size))
                return NULL;
        if (!flow_site_releases(job_node(j), b, name, &meta, &l->hold)) {
                LOCK_SCOPE(&l->lock);
                disk->want += size; /* another object can go instead */
                return NULL;
        }
        e = flow_evict(job_node(j), b, name, meta.stamp);
        if (err_code(e) == ERR_NOT_FOUND || err_code(e) == ERR_PRECONDITION || err_code(e) == ERR_NOT_OWNER) {
                err_free(e); /* changed meanwhile */
                return NULL;
        }
        TRY(e);
        count_eviction(j, meta.size);
        l->evicted = true;
        return NULL;
}

static bool awaits_cloud(struct job *j, const struct bucket *b)
{
        struct err *e = flow_cache_check_cloud(job_node(j), b, STR_NONE);

        if (!e)
                return false;
        job_note_error(j, err_wrap(e, "the cached copies of %s are not evicted while its cloud is unavailable", b->bck.name));
        return true;
}

static struct err *walk_bucket(struct job *j, struct lru *l, const struct bucket *b, job_visit_fn *fn)
{
        l->hold = (struct site_hold){ .objects = 0 };
        struct err *e = job__each(j, &(struct job_walk){ .bid = b->bid, .fn = fn, .arg = l, .here = true });

        flow_sites_note_held(job_node(j), b->bid, REMOVER_LRU, l->hold.objects, l->hold.bytes);
        if (err_code(e) != ERR_BUCKET_NOT_FOUND)
                return e;
        err_free(e);
        return NULL;
}

static struct err *walk(struct job *j, struct lru *l, job_visit_fn *fn)
{
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(job_node(j)->cluster);

        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);

                if (is_wanted(l, b) && !awaits_cloud(j, b))
                        TRY(walk_bucket(j, l, b, fn));
        }
        return NULL;
}

struct piece_walk {
        struct job *job;
        struct lru *lru;
};

static bool piece_may_go(const struct lru *l, const struct bucket *b, const struct obj_meta *piece)
{
        if (l->yielding)
                return bucket_is_evictable_cache(b) && (!l->wishes.bids || is_named(l, b->bid));
        return is_wanted(l, b) && l->latest_ns - piece->atime_ns >= b->props.lru.dont_evict_time_ns;
}

static bool piece_goes(void *arg, const struct bucket *b, struct str name, const struct obj_meta *piece)
{
        struct lru *l = ((struct piece_walk *)arg)->lru;

        (void)name;
        if (piece->mountpath >= CLUSTER_MOUNTPATHS_MAX)
                return false;
        struct lru_disk *d = &l->disks[l->disk_of[piece->mountpath]];
        bool orphan = !b || !flow_keeps_pieces(b);

        if (!orphan && (d->want == 0 || !piece_may_go(l, b, piece)))
                return false;
        bool has_file =
                piece->size > store_small_max(job_node(((struct piece_walk *)arg)->job)->store);
        if (l->by_inodes && !has_file && !orphan)
                return false;
        d->want -= MIN(d->want, l->by_inodes ? (uint64_t)has_file : piece->size);
        return true;
}

/* Idle pieces of cloud objects go before any whole object. */
static struct err *evict_pieces(struct job *j, struct lru *l)
{
        struct flow_pieces_sweep s = { .goes = piece_goes,
                                       .arg = &(struct piece_walk){ j, l },
                                       .go_on = job__go_on,
                                       .go_on_arg = j };
        struct err *e = flow_pieces_sweep(job_node(j), &s);

        job_progress(j, 0, s.bytes);
        l->evicted = l->evicted || s.bytes > 0;
        stat_add(&job_node(j)->stats, STAT_LRU_EVICT_SIZE, (int64_t)s.bytes);
        return e;
}

static struct err *make_room(struct job *j, struct lru *l)
{
        TRY(evict_pieces(j, l));
        TRY(walk(j, l, count));
        for (unsigned i = 0; i < l->n; i++)
                lru_choose(&l->disks[i]);
        return walk(j, l, evict);
}

/* ---- caches of cloud buckets ---- */

struct cache {
        const struct bucket *bucket;
        struct flow_cache_demand demand;
        int64_t min_idle_ns; /* INT64_MAX: nothing is evicted */
};

/* Copies are spread evenly over the disks, so all disks count as one here. */
static struct err *shrink(struct job *j, struct lru *l, const struct cache *caches, size_t n, uint64_t bytes)
{
        memset(l->disk_of, 0, sizeof(l->disk_of));
        memset(l->disks, 0, sizeof(*l->disks));
        l->disks->want = bytes;
        for (unsigned round = 0; round < 2 && bytes > 0; round++) {
                for (size_t i = 0; i < n; i++) {
                        l->min_idle_ns = &caches[i].min_idle_ns;
                        if (*l->min_idle_ns != INT64_MAX)
                                TRY(walk_bucket(j, l, caches[i].bucket, round == 0 ? count : evict));
                }
                lru_choose(l->disks);
        }
        return NULL;
}

static bool evicted_by_owner(void *job, uint64_t size)
{
        count_eviction(job, size);
        return job_go_on(job);
}

/* Pieces go first, and then this target's own objects, because only an owner knows when an object was read. */
static struct err *yield(struct job *j, struct lru *l, const struct cache *caches, size_t n,
                         uint64_t excess)
{
        memset(l->disk_of, 0, sizeof(l->disk_of));
        l->disks->want = excess;
        TRY(evict_pieces(j, l));
        TRY(shrink(j, l, caches, n, l->disks->want));
        uint64_t left = l->disks->want;
        struct err *e = NULL;
        for (size_t i = 0; i < n && !e; i++)
                if (caches[i].min_idle_ns != INT64_MAX)
                        e = flow_cache_evict_for_others(job_node(j), caches[i].bucket,
                                                        &l->disks->want, l->by_inodes,
                                                        evicted_by_owner, j);
        l->evicted = l->evicted || l->disks->want < left;
        return e;
}

static struct err *yield_what_is_short(struct job *j, struct lru *l, const struct cache *caches,
                                       size_t n)
{
        struct node *node = job_node(j);

        if (!flow_cache_must_yield_inodes(node))
                return yield(j, l, caches, n, flow_cache_excess(node));
        int64_t room = flow_cache_inode_room(node);
        l->by_inodes = true;
        struct err *e = yield(j, l, caches, n, (uint64_t)-MIN(room, (int64_t)0));
        l->by_inodes = false;
        if (e || !flow_cache_must_yield(node))
                return e;
        return yield(j, l, caches, n, flow_cache_excess(node));
}

static struct err *yield_to_writes(struct job *j, struct lru *l, const struct cache *caches,
                                   size_t n)
{
        if (!flow_cache_begin_yield(job_node(j)))
                return NULL;
        l->yielding = true;
        l->evicted = false;
        struct err *e = yield_what_is_short(j, l, caches, n);
        l->yielding = false;
        flow_cache_end_yield(job_node(j), l->evicted, l->wishes.bids == NULL);
        return e;
}

/* When an epoch takes longer than dont_evict_time, idle copies are still going to be read. */
static int64_t unused_after(const struct cache *c, uint64_t refusals)
{
        bool reread = c->demand.idle_hits * IDLE_HITS_SHARE >= refusals;

        return MAX(c->bucket->props.lru.dont_evict_time_ns,
                   reread ? 2 * c->demand.longest_idle_ns : 0);
}

/* Evicts unused copies for those that were refused while the cache had no inodes. */
static struct err *reuse_inodes(struct job *j, struct lru *l, const struct cache *caches, size_t n,
                                uint64_t refusals)
{
        int64_t room = refusals > 0 ? flow_cache_inode_room(job_node(j)) : 1;

        if (room > 0)
                return NULL;
        l->by_inodes = true;
        l->disks->want = refusals + (uint64_t)-room;
        struct err *e = evict_pieces(j, l);
        if (!e)
                e = shrink(j, l, caches, n, l->disks->want);
        l->by_inodes = false;
        return e;
}

static struct err *shrink_caches(struct job *j, struct lru *l, bool for_writes)
{
        struct node *node = job_node(j);
        AUTO_SNAPSHOT const struct snapshot *snap = cluster_pin(node->cluster);
        AUTO_FREE struct cache *caches = calloc(snap->bucket_count + 1, sizeof(*caches));
        uint64_t wanted = 0, refusals = 0;
        size_t n = 0;

        if (!caches)
                return err_static(ERR_NO_MEMORY);
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);

                if (!flow_is_cache(b) || (l->wishes.bids && !is_named(l, b->bid)) || awaits_cloud(j, b))
                        continue;
                caches[n] =
                        (struct cache){ .bucket = b,
                                        .min_idle_ns = flow_cache_can_yield(node, b) ? INT64_MIN
                                                                                     : INT64_MAX };
                if (!for_writes)
                        caches[n].demand = flow_cache_take_demand(node, b);
                wanted += caches[n].demand.for_disks;
                refusals += caches[n++].demand.refusals;
        }
        bool lacks_bytes = flow_cache_must_yield(node);
        TRY(yield_to_writes(j, l, caches, n));
        if (for_writes || lacks_bytes)
                return NULL;
        l->by_size = true;
        for (struct cache *c = caches; c < caches + n; c++) {
                TRY(shrink(j, l, c, 1, flow_cache_beyond_quota(node, c->bucket)));
                c->min_idle_ns = is_wanted(l, c->bucket) ? unused_after(c, refusals) : INT64_MAX;
                TRY(shrink(j, l, c, 1, c->demand.for_quota));
        }
        l->by_size = false;
        TRY(reuse_inodes(j, l, caches, n, refusals));
        if (wanted == 0)
                return NULL;
        l->disks->want = wanted + flow_cache_excess(node);
        TRY(evict_pieces(j, l));
        return shrink(j, l, caches, n, l->disks->want);
}

static struct err *lru(struct job *j, void *plan)
{
        AUTO_JSON json_t *doc = NULL;
        struct lru l = { .earliest_ns = date_earliest_ns(), .latest_ns = date_latest_ns() };
        struct err *e;

        TRY(job__plan_args(plan, fields, ARRAY_LEN(fields), &l.wishes, &doc));
        mutex_init(&l.lock, "lru", RANK_LEAF);
        bool any = false, for_writes = strcmp(((struct job_plan *)plan)->ctlmsg, FOR_WRITES) == 0;
        e = look_at_disks(&l, job_node(j), &any);
        if (!e && any && !for_writes)
                e = make_room(j, &l);
        if (!e)
                e = shrink_caches(j, &l, for_writes);
        mutex_fini(&l.lock);
        free(l.disks);
        return e;
}

/* ---- starts ---- */

static struct err *start(struct jobs *js, const struct job_start_args *a, char ret_id[static 40])
{
        AUTO_BUF struct buf args = BUF_INIT;
        struct job_plan *p;
        struct json_w w;
        struct err *e;

        jw_init(&w, &args, false);
        jw_object(&w, NULL);
        if (a->nbuckets > 0) {
                jw_array(&w, "bids");
                for (unsigned i = 0; i < a->nbuckets; i++)
                        jw_u64s(&w, NULL, a->buckets[i]->bid);
                jw_array_end(&w);
        }
        jw_bool(&w, "force", a->force);
        jw_object_end(&w);
        TRY(buf_err(&args));
        TRY(job__plan_new(jobs__kind(js, "lru"), &p));
        if (a->nbuckets == 1)
                p->bck = a->buckets[0]->bck;
        str_copy(p->node, sizeof(p->node), a->node);
        e = job__plan_text(p, buf_str(&args), &p->args);
        if (e) {
                job__plan_free(p);
                return e;
        }
        return jobs__launch(js, p, ret_id);
}

static bool any_beyond_quota(struct node *n, const struct snapshot *snap)
{
        for (size_t i = 0; i < snap->bucket_count; i++)
                if (flow_cache_beyond_quota(n, snapshot_bucket_at(snap, i)) > 0)
                        return true;
        return false;
}

/* As jobs__ran_within(), either for the runs for waiting writes or for the others. */
static struct err *ran_within(struct jobs *js, bool for_writes, int64_t within_ns, bool *ret)
{
        const struct job_query q = { .kind = STR("lru") };
        AUTO_ARENA struct arena a;
        struct job_snap *runs;
        unsigned n;

        arena_init(&a, 16 * 1024, 0);
        TRY(jobs_query(js, &q, &a, &runs, &n));
        *ret = false;
        for (const struct job_snap *r = runs; r < runs + n && !*ret; r++)
                *ret = r->bck.name[0] == '\0' &&
                       (strcmp(r->ctlmsg, FOR_WRITES) == 0) == for_writes &&
                       (r->end_ns == 0 || (within_ns > 0 && date_is_within(r->end_ns, within_ns)));
        return NULL;
}

static struct err *look_at_waits(struct jobs *js, const struct snapshot *snap)
{
        bool running;

        if (!store_has_waits(jobs__node(js)->store))
                return NULL;
        TRY(ran_within(js, true, 0, &running));
        if (running || !flow_cache_judge_waits(jobs__node(js)))
                return NULL;
        return jobs__start_here(js, snap, "lru", FOR_WRITES);
}

static struct err *look_at_marks(struct jobs *js, const struct snapshot *snap)
{
        struct node *n = jobs__node(js);
        struct store_usage u;
        char why[40];
        bool any = false, urgent = any_beyond_quota(n, snap), recent,
             short_of_space = flow_cache_is_short(n);

        store_usage(n->store, &u);
        if (u.state < SPACE_HIGH && !urgent && !short_of_space && !flow_cache_has_refused(n))
                return NULL;
        for (size_t i = 0; i < snap->bucket_count; i++) {
                const struct bucket *b = snapshot_bucket_at(snap, i);

                any = any || (may_evict(b) && (u.state >= SPACE_HIGH || flow_is_cache(b)));
                urgent = urgent || (short_of_space && flow_cache_can_yield(n, b));
        }
        if (!any && !urgent)
                return NULL;
        TRY(ran_within(js, false,
                       urgent ? YIELD_EVERY_NS : config_int(snap->config, "lru.capacity_upd_time"),
                       &recent));
        if (recent)
                return NULL;
        if (u.state < SPACE_HIGH)
                return jobs__start_here(js, snap, "lru", "the cache is full");
        snprintf(why, sizeof(why), "a disk is %d%% full", u.pct_max);
        return jobs__start_here(js, snap, "lru", why);
}

static struct err *look(struct jobs *js, const struct snapshot *snap)
{
        TRY(look_at_waits(js, snap));
        return look_at_marks(js, snap);
}

const struct job_work job_work_lru = { .part = lru,
                                       .start = start,
                                       .takes = { .node = true, .buckets = true },
                                       .destroys = true,
                                       .look = look,
                                       .look_every_ns = 5 * NS_PER_SEC,
                                       .evicts = true };

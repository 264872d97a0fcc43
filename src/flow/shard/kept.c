/* flow/shard/kept.c: indexes of shards as others see them: members that ask for one, jobs that count them and clean up. */
#include "flow/cloud/pieces.h"
#include "flow/own/ask.h"
#include "flow/own/begin.h"
#include "flow/own/specs.h"
#include "flow/shard/cache.h"
#include "os/clock.h"
#include "os/date.h"

static struct err *index_here(struct node *n, const struct bucket *b, struct str name, struct archive_index **ret)
{
        AUTO_ARENA struct arena a;
        AUTO_SHARD struct flow_shard *s = NULL;
        arena_init(&a, 1024, 0);
        TRY(flow_shard_open(n, b, name, STR_NONE, &a, &s));
        if (s->index == NULL)
                return err_new(ERR_TOO_LARGE, STR_FMT " has too many members for an index", STR_ARG(name));
        *ret = archive_index_ref(s->index);
        return NULL;
}

static struct err *index_at_owner(struct node *n, const struct bucket *b, struct str name, struct archive_index **ret)
{
        struct err *e = index_here(n, b, name, ret);
        if (err_code(e) != ERR_NOT_OWNER)
                return e;
        err_free(e);
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        AUTO_BUF struct buf answer = BUF_INIT;
        const struct cluster_member *owner;
        TRY(flow__owner_of(s, b, name, &owner));
        TRY(flow__peer_shard_index(n, owner, b, name, 2 * (size_t)ARCHIVE_INDEX_MAX, &answer));
        size_t size;
        char *p = buf_take(&answer, &size);
        return archive_index_load(p, size, ret);
}

struct err *flow_shard_index_anywhere(struct node *n, const struct bucket *b, struct str name, struct archive_index **ret)
{
        for (int64_t deadline = 0;;) {
                struct err *e = index_at_owner(n, b, name, ret);
                if (!flow__ask_again(&deadline, &e))
                        return e;
        }
}

static void release_index(void *arg)
{
        archive_index_unref(arg);
}

static struct err *do_shard_index(struct rpc_req *rq)
{
        struct node *n = rq->ctx;
        struct archive_index *ix;
        struct obj_key key;
        TRY(RPC_READ(rq, &flow__shard_index_spec, &key));
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        const struct bucket *b = snapshot_bucket_by_id(s, key.bid);
        if (b == NULL)
                return err_new(ERR_BUCKET_NOT_FOUND, "bucket %lu does not exist", (unsigned long)key.bid);
        TRY(index_here(n, b, key.name, &ix));
        http_resp_mem(rq->resp, archive_index_bytes(ix), release_index, ix);
        return NULL;
}

/* Making an index can take long: not of class PEER. */
const struct rpc_route flow__shard_routes[] = {
        { RPC_ROUTE(flow__shard_index_spec), .cls = POOL_BACKEND, .handle = do_shard_index },
        { .method = NULL },
};

struct err *flow_shard_kept(struct node *n, const struct bucket *b, struct str name, const struct obj_meta *meta, enum flow_index_state *ret, uint32_t *ret_members)
{
        *ret_members = 0;
        return flow__shard_load(n, b, name, meta->stamp, ret, ret_members, NULL);
}

/* ---- cleaning up ---- */

enum { SWEEP_STEP = 1000 };
#define SPOOL_AGE_NS (24 * 3600 * NS_PER_SEC)

/* Whether the shard of a kept index still is what it was. Errors keep it. */
static bool is_wanted(struct node *n, const struct snapshot *s, struct str key_name, const struct obj_meta *m, struct arena *a)
{
        struct obj_key shard = { 0, store_custom_get(m->custom, STR("name")) };
        struct obj_meta now;
        char of[32];
        if (str_starts(key_name, STR(FLOW_SPOOL))) /* one that is in use is younger */
                return date_is_within(m->mtime_ns, SPOOL_AGE_NS);
        if (str_starts(key_name, STR(FLOW_PIECE_PREFIX))) /* only flow_pieces_sweep() removes cached pieces */
                return true;
        if (!str_hex64((struct str){ key_name.p, MIN(key_name.n, (size_t)16) }, &shard.bid) || snapshot_bucket_by_id(s, shard.bid) == NULL)
                return false;
        struct err *e = store_head(n->store, &shard, a, &now);
        bool gone = err_code(e) == ERR_NOT_FOUND, fine = e == NULL;
        err_free(e);
        return !gone && (!fine || str_eq(store_custom_get(m->custom, STR("stamp")), flow__stamp_text(now.stamp, of)));
}

/* Gathers some names that are not wanted; *after moves on. */
static struct err *find_some(struct node *n, struct arena *a, struct buf *after, struct str *names, unsigned *ret_n, bool *ret_ended)
{
        AUTO_SNAPSHOT const struct snapshot *s = cluster_pin(n->cluster);
        struct scan *sc;
        struct str name;
        struct obj_meta m;
        unsigned seen = 0;
        TRY(store_scan_open(n->store, FLOW_SHARD_BID, STR_NONE, buf_str(after), &sc));
        *ret_n = 0;
        while (seen < SWEEP_STEP && store_scan_next(sc, true, &name, &m)) {
                seen++;
                buf_clear(after);
                buf_adds(after, name);
                if (!is_wanted(n, s, name, &m, a))
                        names[(*ret_n)++] = str_arena(a, name);
        }
        *ret_ended = seen < SWEEP_STEP;
        return err_first(store_scan_close(sc), buf_err(after));
}

struct err *flow_shard_sweep(struct node *n, bool (*go_on)(void *arg), void *arg, uint64_t *ret_removed)
{
        AUTO_BUF struct buf after = BUF_INIT;
        AUTO_FREE struct str *names = malloc(SWEEP_STEP * sizeof(*names));
        if (names == NULL)
                return err_static(ERR_NO_MEMORY);
        *ret_removed = 0;
        for (bool ended = false; !ended;) {
                AUTO_ARENA struct arena a;
                unsigned count;
                arena_init(&a, 16 * 1024, 0);
                if (go_on != NULL && !go_on(arg))
                        return err_static(ERR_CANCELLED);
                TRY(find_some(n, &a, &after, names, &count, &ended));
                for (unsigned i = 0; i < count && names[i].p != NULL; i++) {
                        struct obj_key key = { FLOW_SHARD_BID, names[i] };
                        struct err *e = store_delete(n->store, &key, NULL, true);
                        if (e != NULL && err_code(e) != ERR_NOT_FOUND)
                                return e;
                        err_free(e);
                        ++*ret_removed;
                }
        }
        return NULL;
}

/* flow/object/upload_index.c: see upload_index.h.
 *
 * A bucket is registered before its uploads are scanned, and each new upload of a registered bucket is added after its
 * commit. So the index misses none. It also has finished uploads: a search reads the record of each candidate, and removes
 * those that are gone. Uploads reach a target in other ways only with a new epoch or a disk, and both empty the index. */
#include "flow/object/upload_index.h"

#include "base/tree.h"
#include "flow/object/upload.h"
#include "flow/object/upload_list.h"
#include "flow/object/upload_sweep.h"
#include "flow/replica/local.h"
#include "flow/work.h"
#include "os/clock.h"
#include "store/names.h"
#include "store/slices.h"

#define ITEM_OVERHEAD 48u /* of the allocator and the tree */

/* An item of the tree, whose rank is the bucket ID. One without a name registers its bucket. */
struct item {
        atomic_uint refs;
        bool is_complete; /* of a registration: the scan has ended */
        uint64_t bid;
        struct str name;
        char id[FLOW_UPLOAD_ID_MAX];
        char text[];
};

struct upload_index {
        atomic_bool is_used;
        struct mutex lock; /* RANK_FLOW; guards all below */
        struct tree *items;
        size_t bytes, bytes_max;
        uint64_t epoch, disks_joined;
        uint64_t generation; /* counts how often it was emptied */
};

struct upload_index *flow__upload_index_new(size_t bytes_max)
{
        struct upload_index *x = calloc(1, sizeof(*x));
        if (x == NULL)
                return NULL;
        mutex_init(&x->lock, "upload index", RANK_FLOW);
        x->bytes_max = bytes_max;
        return x;
}

void flow__upload_index_free(struct upload_index *x)
{
        if (x == NULL)
                return;
        tree_unref(x->items);
        mutex_fini(&x->lock);
        free(x);
}

/* ---- the tree ---- */

struct place {
        uint64_t bid;
        struct str name, id;
};

static int compare(const void *place, const void *item)
{
        const struct place *p = place;
        const struct item *it = item;
        int order = str_cmp(p->name, it->name);
        return order != 0 ? order : str_cmp(p->id, str_of(it->id));
}

static struct tree_key key_of(const struct place *p)
{
        return (struct tree_key){ p->bid, compare, p };
}

static size_t cost_of(const struct place *p)
{
        return sizeof(struct item) + p->name.n + ITEM_OVERHEAD;
}

static void empty_locked(struct upload_index *x)
{
        tree_unref(x->items);
        x->items = NULL;
        x->bytes = 0;
        x->generation++;
}

static const struct item *registration_locked(const struct upload_index *x, uint64_t bid)
{
        const struct place p = { bid, STR(""), STR("") };
        const struct tree_key key = key_of(&p);
        return tree_get(x->items, &key);
}

/* An index that cannot take an item is useless, so it is emptied. */
static void put_locked(struct upload_index *x, const struct place *p, bool is_complete)
{
        const struct tree_key key = key_of(p);
        struct item *it = malloc(sizeof(*it) + p->name.n);
        if (it == NULL) {
                empty_locked(x);
                return;
        }
        *it = (struct item){ .refs = 1,
                             .is_complete = is_complete,
                             .bid = p->bid,
                             .name = { it->text, p->name.n } };
        memcpy(it->text, p->name.p, p->name.n);
        ASSERT(str_copy(it->id, sizeof(it->id), p->id));
        size_t before = tree_count(x->items);
        AUTO_ERR struct err *e = tree_put(&x->items, &key, it, 0);
        tree_item_unref(it);
        x->bytes += (tree_count(x->items) - before) * cost_of(p);
        if (e != NULL || x->bytes > x->bytes_max)
                empty_locked(x);
}

static void forget(struct upload_index *x, const struct place *p)
{
        const struct tree_key key = key_of(p);
        LOCK_SCOPE(&x->lock);
        size_t before = tree_count(x->items);
        err_free(tree_put(&x->items, &key, NULL, 0)); /* otherwise the next search tries again */
        x->bytes -= (before - tree_count(x->items)) * cost_of(p);
}

void flow__upload_index_add(struct node *n, const struct obj_key *object, struct str id)
{
        struct upload_index *x = n->work != NULL ? n->work->upload_index : NULL;
        if (x == NULL || !atomic_load(&x->is_used))
                return;
        LOCK_SCOPE(&x->lock);
        if (registration_locked(x, object->bid) != NULL)
                put_locked(x, &(struct place){ object->bid, object->name, id }, false);
}

/* ---- a search ---- */

struct search {
        struct node *node;
        const struct bucket *bucket;
        uint64_t epoch, disks_joined;
        struct str prefix;
        upload_visit_fn *visit;
        void *arg;
        uint64_t generation; /* of the index that a scan fills */
};

bool flow_uploads_can_be_found(const struct snapshot *s)
{
        const struct bucket *uploads;
        for (size_t at = 0; (uploads = flow_next_uploads_bucket(s, &at)) != NULL;)
                if (!snapshot_bucket_is_settled(s, uploads->bid))
                        return false;
        return true;
}

static struct err *check_unchanged(const struct search *s)
{
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(s->node->cluster);
        char away[STORE_PATH_MAX];
        if (now->placement.epoch != s->epoch || !flow_uploads_can_be_found(now) ||
            !cluster_has_lease(s->node->cluster, clock_mono_ns()) || flow__is_doubtful(s->node) ||
            store_away(s->node->store, away) ||
            store_disks_joined(s->node->store) != s->disks_joined)
                return err_new(ERR_CONFLICT, "the targets or disks are changing");
        return NULL;
}

/* Copies the tree if it is complete for the bucket. Otherwise it registers the bucket, and returns null. */
static struct tree *open_index(struct search *s)
{
        struct upload_index *x = s->node->work->upload_index;
        LOCK_SCOPE(&x->lock);
        if (x->epoch != s->epoch || x->disks_joined != s->disks_joined)
                empty_locked(x);
        x->epoch = s->epoch;
        x->disks_joined = s->disks_joined;
        atomic_store(&x->is_used, true);
        const struct item *registration = registration_locked(x, s->bucket->bid);
        if (registration != NULL && registration->is_complete)
                return tree_ref(x->items);
        s->generation = x->generation;
        put_locked(x, &(struct place){ s->bucket->bid, STR(""), STR("") }, false);
        return NULL;
}

static void add_scanned(const struct search *s, struct str name, struct str id, bool is_complete)
{
        struct upload_index *x = s->node->work->upload_index;
        LOCK_SCOPE(&x->lock);
        if (x->generation == s->generation)
                put_locked(x, &(struct place){ s->bucket->bid, name, id }, is_complete);
}

static struct err *visit_scanned(void *search, const struct upload_info *u)
{
        const struct search *s = search;
        if (u->name.n == 0)
                return err_new(ERR_CORRUPT, "upload \"" STR_FMT "\" has no name", STR_ARG(u->id));
        add_scanned(s, u->name, u->id, false);
        return str_starts(u->name, s->prefix) ? s->visit(s->arg, u) : NULL;
}

static struct err *scan(struct search *s)
{
        TRY(flow_uploads_each(s->node, s->bucket, UPLOADS_OWNED, visit_scanned, s));
        TRY(check_unchanged(s));
        add_scanned(s, STR(""), STR(""), true);
        return NULL;
}

static struct err *visit_candidate(const struct search *s, const struct item *it)
{
        AUTO_ARENA struct arena a;
        struct upload_info u;
        arena_init(&a, 1024, 0);
        struct err *e = flow__upload_info(s->node, s->bucket, it->name, str_of(it->id), &a, &u);
        if (e == NULL)
                return s->visit(s->arg, &u);
        if (e->code != ERR_UPLOAD_NOT_FOUND)
                return e;
        err_free(e);
        TRY(check_unchanged(s));
        forget(s->node->work->upload_index, &(struct place){ it->bid, it->name, str_of(it->id) });
        return NULL;
}

static struct err *look_up(const struct search *s, const struct tree *items)
{
        const struct place first = { s->bucket->bid, s->prefix, STR("") };
        const struct tree_key key = key_of(&first);
        bool unused;
        for (size_t i = tree_find(items, &key, &unused); i < tree_count(items); i++) {
                const struct item *it = tree_at(items, i);
                if (it->bid != first.bid || !str_starts(it->name, s->prefix))
                        break;
                if (it->name.n > 0)
                        TRY(visit_candidate(s, it));
        }
        return check_unchanged(s);
}

struct err *flow_uploads_find(struct node *n, const struct bucket *b, uint64_t epoch,
                              struct str prefix, upload_visit_fn *visit, void *arg)
{
        if (n->store == NULL)
                return err_static(ERR_NOT_OWNER);
        struct search s = { n, b, epoch, store_disks_joined(n->store), prefix, visit, arg, 0 };
        TRY(check_unchanged(&s));
        struct tree *items = open_index(&s);
        struct err *e = items != NULL ? look_up(&s, items) : scan(&s);
        tree_unref(items);
        return e;
}

/* cluster/state/bucket_set.c: see bucket_set.h. The four trees share their items.
 *
 * In every tree the name orders buckets of one rank. Even an ID can occur twice, while the two documents of a rename are applied. */
#include "cluster/state/bucket_set.h"

#include "base/hash.h"
#include "base/tree.h"

struct item {
        atomic_uint refs;
        struct bucket b;
};

static const struct bucket *bucket_of(const void *item)
{
        return item ? &((const struct item *)item)->b : NULL;
}

static int compare_name(const void *bck, const void *item)
{
        return bck_cmp(bck, &((const struct item *)item)->b.bck);
}

static int compare_items(const void *a, const void *b)
{
        return compare_name(&((const struct item *)a)->b.bck, b);
}

static uint64_t name_hash(const struct bck *bck)
{
        return hash_xxh64(bck->name, strlen(bck->name), 0);
}

struct bucket_set cluster__buckets_clone(const struct bucket_set *s)
{
        (void)tree_ref(s->sorted);
        (void)tree_ref(s->by_name);
        (void)tree_ref(s->by_id);
        (void)tree_ref(s->coded);
        return *s;
}

void cluster__buckets_fini(struct bucket_set *s)
{
        tree_unref(s->sorted);
        tree_unref(s->by_name);
        tree_unref(s->by_id);
        tree_unref(s->coded);
        *s = (struct bucket_set){ .n = 0 };
}

const struct bucket *cluster__buckets_at(const struct bucket_set *s, size_t i)
{
        return &((const struct item *)tree_at(s->sorted, i))->b;
}

size_t cluster__buckets_position(const struct bucket_set *s, const struct bck *bck)
{
        bool found;
        return tree_find(s->sorted, &(struct tree_key){ 0, compare_name, bck }, &found);
}

const struct bucket *cluster__buckets_get(const struct bucket_set *s, const struct bck *bck)
{
        return bucket_of(tree_get(s->by_name, &(struct tree_key){ name_hash(bck), compare_name, bck }));
}

const struct bucket *cluster__buckets_by_id(const struct bucket_set *s, uint64_t bid)
{
        return bucket_of(tree_get(s->by_id, &(struct tree_key){ .rank = bid }));
}

const struct bucket *cluster__buckets_by_coding(const struct bucket_set *s, uint64_t id)
{
        return bucket_of(tree_get(s->coded, &(struct tree_key){ .rank = id }));
}

const struct bucket *cluster__buckets_coded(const struct bucket_set *s, size_t i)
{
        return i < tree_count(s->coded) ? bucket_of(tree_at(s->coded, i)) : NULL;
}

/* Adds the item under the keys of b, or removes what has these keys if the item is null. b is in no tree. */
static struct err *put(struct bucket_set *s, const struct bucket *b, struct item *item)
{
        TRY(tree_put(&s->sorted, &(struct tree_key){ 0, compare_name, &b->bck }, item, 0));
        TRY(tree_put(&s->by_name, &(struct tree_key){ name_hash(&b->bck), compare_name, &b->bck }, item, 0));
        TRY(tree_put(&s->by_id, &(struct tree_key){ b->bid, compare_name, &b->bck }, item, 0));
        uint64_t coding = b->coding.id;
        if (coding != 0 || bucket_awaits_conversion(b))
                TRY(tree_put(&s->coded, &(struct tree_key){ coding != 0 ? coding : b->bid, compare_name, &b->bck }, item, 0));
        size_t *count = b->props.redundancy > 1 ? &s->replicated : !bck_is_remote(&b->bck) ? &s->single_copy : NULL;
        if (count)
                *count = item ? *count + 1 : *count - 1;
        if (b->props.lifecycle)
                s->expiring = item ? s->expiring + 1 : s->expiring - 1;
        s->n = tree_count(s->sorted);
        return NULL;
}

struct err *cluster__buckets_remove(struct bucket_set *s, const struct bck *bck)
{
        const struct bucket *b = cluster__buckets_get(s, bck);
        if (!b)
                return NULL;
        const struct bucket old = *b;
        return put(s, &old, NULL);
}

struct err *cluster__buckets_put(struct bucket_set *s, const struct bucket *b)
{
        struct item *item = malloc(sizeof(*item));
        if (!item)
                return err_static(ERR_NO_MEMORY);
        atomic_init(&item->refs, 1);
        memcpy(&item->b, b, sizeof(*b));
        struct err *e = cluster__buckets_remove(s, &item->b.bck);
        if (!e)
                e = put(s, &item->b, item);
        tree_item_unref(item);
        return e;
}

struct changes {
        bucket_change_fn *fn;
        void *arg;
};

static struct err *tell_change(void *arg, const void *old, const void *now)
{
        const struct changes *c = arg;
        return c->fn(c->arg, bucket_of(old), bucket_of(now));
}

struct err *cluster__buckets_diff(const struct bucket_set *from, const struct bucket_set *to, bucket_change_fn *fn, void *arg)
{
        return tree_diff(from->sorted, to->sorted, compare_items, tell_change, &(struct changes){ fn, arg });
}

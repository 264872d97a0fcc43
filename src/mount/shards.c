/* mount/shards.c: see shards.h. */
#include "mount/shards.h"

#include "mount/priv.h"

static void event_init(struct event *e)
{
        mutex_init(&e->lock, "mount.event", RANK_LEAF);
        cond_init(&e->cond);
}

static void event_fini(struct event *e)
{
        cond_fini(&e->cond);
        mutex_fini(&e->lock);
}

void mount__shards_init(struct mount *m)
{
        for (unsigned i = 0; i < SHARDS; i++) {
                struct shard *s = &m->shards[i];
                mutex_init(&s->lock, "mount", (enum lock_rank)(RANK_STORE + i));
                mutex_init(&s->inodes_lock, "mount.inodes", RANK_LEAF);
                cond_init(&s->loaded);
                list_init(&s->inodes);
        }
        event_init(&m->changed);
        event_init(&m->ended);
}

void mount__shards_fini(struct mount *m)
{
        for (struct shard *s = m->shards; s < m->shards + SHARDS; s++) {
                ASSERT(!s->names && !s->deferred.call && list_empty(&s->inodes));
                cond_fini(&s->loaded);
                mutex_fini(&s->inodes_lock);
                mutex_fini(&s->lock);
        }
        event_fini(&m->changed);
        event_fini(&m->ended);
}

struct shard *mount__shard_of(struct mount *m, uint64_t leaf_hash)
{
        return &m->shards[leaf_hash % SHARDS];
}

/* ---- taking and releasing ---- */

struct held mount__lock(struct mount *m)
{
        for (unsigned i = 0; i < SHARDS; i++)
                mutex_lock(&m->shards[i].lock);
        m->is_held_whole = true;
        return (struct held){ m, NULL };
}

void mount__unlock(struct mount *m)
{
        ASSERT(m->is_held_whole);
        m->is_held_whole = false;
        for (unsigned i = SHARDS; i-- > 0;)
                mutex_unlock(&m->shards[i].lock);
}

struct held mount__hold_leaf(struct mount *m, uint64_t leaf_hash)
{
        struct shard *s = mount__shard_of(m, leaf_hash);
        mutex_lock(&s->lock);
        return (struct held){ m, s };
}

/* A rename changes the shard, and the name may be read only under some shard. */
struct held mount__hold_inode(struct mount *m, struct mount_inode *inode)
{
        for (;;) {
                struct held h = mount__hold_leaf(m, inode->last_leaf_hash);
                if (h.shard == mount__shard_of(m, inode->name->leaf_hash))
                        return h;
                inode->last_leaf_hash = inode->name->leaf_hash;
                mount__let_go(&h);
        }
}

struct held mount__hold_any(struct mount *m)
{
        return mount__hold_leaf(m, lane_self());
}

void mount__let_go(struct held *h)
{
        if (!h->shard) {
                mount__unlock(h->m);
                return;
        }
        const struct deferred deferred = h->shard->deferred;
        h->shard->deferred.call = NULL;
        mutex_unlock(&h->shard->lock);
        if (!deferred.call)
                return;
        mount__lock(h->m);
        deferred.call(h->m, deferred.name);
        mount__unlock(h->m);
}

void mount__hold_all(struct held *h)
{
        if (!h->shard)
                return;
        mount__let_go(h);
        *h = mount__lock(h->m);
}

/* ---- events ---- */

void mount__await(struct mount *m, struct event *e, int64_t deadline_ns)
{
        mutex_lock(&e->lock);
        e->waiters++;
        mount__unlock(m);
        (void)cond_wait_until(&e->cond, &e->lock, deadline_ns);
        e->waiters--;
        mutex_unlock(&e->lock);
        mount__lock(m);
}

void mount__signal(struct event *e)
{
        if (e->waiters == 0)
                return;
        LOCK_SCOPE(&e->lock);
        cond_broadcast(&e->cond);
}

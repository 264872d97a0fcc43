/* cluster/member/publisher.c: the publisher: what engine and watch bring, in order, each index once, becomes the next snapshot.
 *
 * Both sources may run at the same time: documents up to an index that is here already are dropped, and those of a
 * command are final values, so that a state that has some of them loses nothing by taking them again. The state is on
 * disk before it is published: a restart needs nobody, and never goes back behind what was confirmed. */
#define LOG_FOLDER "cluster"

#include "base/log.h"
#include "cluster/member/member.h"
#include "cluster/state/files.h"
#include "cluster/state/instance.h"
#include "cluster/state/publish.h"
#include "cluster/state/state.h"
#include "os/clock.h"
#include "os/fault.h"

struct feed_item {
        struct feed_item *next;
        uint64_t index;
        bool whole;
        bool replaces; /* of cluster__feed_anew() */
        size_t n;
        struct doc_ref **refs;
        bool *removed;
};

static void item_free(struct feed_item *i)
{
        for (size_t k = 0; i && k < i->n; k++)
                cluster__doc_unref(i->refs[k]);
        if (i) {
                free(i->refs);
                free(i->removed);
        }
        free(i);
}

static struct feed_item *item_new(uint64_t index, bool whole, const struct doc *docs, size_t n)
{
        struct feed_item *i = calloc(1, sizeof(*i));
        if (!i)
                return NULL;
        i->index = index;
        i->whole = whole;
        i->refs = calloc(n + 1, sizeof(*i->refs));
        i->removed = calloc(n + 1, sizeof(*i->removed));
        for (; i->refs && i->removed && i->n < n; i->n++) {
                const struct doc *d = &docs[i->n];
                i->refs[i->n] = cluster__doc_new(d->key, d->body.p ? d->body : STR(""), d->modified);
                i->removed[i->n] = !d->body.p;
                if (!i->refs[i->n])
                        break;
        }
        if (!i->refs || !i->removed || i->n < n) {
                item_free(i);
                return NULL;
        }
        return i;
}

static void enqueue_locked(struct many *m, uint64_t generation, struct feed_item *i)
{
        m->fed_index = i->index;
        m->fed_generation = generation;
        if (m->last)
                m->last->next = i;
        else
                m->first = i;
        m->last = i;
        cond_signal(&m->fed);
}

void cluster__feed(struct many *m, uint64_t generation, uint64_t index, bool whole, const struct doc *docs, size_t n)
{
        LOCK_SCOPE(&m->feed);
        bool newer = generation > m->fed_generation;
        if (m->fed_last || generation < m->fed_generation || (!newer && index <= m->fed_index) || (newer && !whole))
                return;
        struct feed_item *i = item_new(index, whole, docs, n);
        if (!i) {
                /* Without this command nothing that follows is right. */
                log_error("out of memory for Raft command %llu: this node stops taking part in Raft", (unsigned long long)index);
                m->broken = true;
                return;
        }
        enqueue_locked(m, generation, i);
}

struct err *cluster__feed_anew(struct many *m, uint64_t generation, uint64_t index, const struct doc *docs, size_t n)
{
        LOCK_SCOPE(&m->feed);
        if (m->fed_last || generation < m->fed_generation || (generation == m->fed_generation && index < m->fed_index))
                return err_new(ERR_UNAVAILABLE, "the cluster metadata has changed meanwhile");
        struct feed_item *i = item_new(index, true, docs, n);
        if (!i)
                return err_static(ERR_NO_MEMORY);
        i->replaces = true;
        enqueue_locked(m, generation, i);
        return NULL;
}

uint64_t cluster__fed_index(struct many *m)
{
        LOCK_SCOPE(&m->feed);
        return m->fed_index;
}

/* Who waits for one that is down now would wait for long: a machine that lost its power, or its network, closes no connection. */
void cluster__cut_dead(struct many *m, const struct snapshot *before)
{
        AUTO_SNAPSHOT const struct snapshot *now = cluster_pin(m->c);
        for (unsigned i = 0; now->smap_version != before->smap_version && i < now->member_count; i++) {
                const struct cluster_member *x = &now->members[i];
                const struct cluster_member *old = x->up ? NULL : snapshot_member(before, str_of(x->id));
                if (old && old->up && strcmp(x->id, now->member_id) != 0) {
                        rpc_client_cut(m->client, x->id);
                        rpc_client_cut(m->beat_client, x->id);
                }
        }
}

static struct err *publish_item(struct many *m, const struct feed_item *i)
{
        struct cluster *c = m->c;
        struct doc *docs = calloc(i->n + 1, sizeof(*docs));
        if (!docs)
                return err_static(ERR_NO_MEMORY);
        for (size_t k = 0; k < i->n; k++)
                docs[k] = (struct doc){ i->refs[k]->key, i->removed[k] ? STR_NONE : i->refs[k]->body,
                                        i->refs[k]->modified };
        LOCK_SCOPE(&c->publish);
        struct prepared p;
        struct err *e = cluster__prepare(c, i->index, i->whole, docs, i->n, &p);
        free(docs);
        TRY(e);
        if (strcmp(p.state.uuid, c->id.uuid) != 0) {
                e = err_new(ERR_FOREIGN, "the cluster metadata belongs to cluster %s", p.state.uuid);
                cluster__prepared_fini(&p);
                return e;
        }
        if (fault_on && p.snapshot->bucket_count < c->current->bucket_count)
                err_free(fault_point("cluster.publish.fewer_buckets"));
        e = cluster__state_store(c, &p.table, p.index, STATE_FOLLOWED);
        if (e) {
                cluster__prepared_fini(&p);
                return err_recode(e, ERR_IO, "%s", m->state_dir); /* whatever the cause, it is tried again */
        }
        for (size_t k = 0; k < i->n; k++)
                if (i->removed[k])
                        cluster__watch_removed(m, i->index, i->refs[k]->key);
        if (i->whole) { /* it does not say what was removed */
                LOCK_SCOPE(&m->watch);
                m->removed_floor = i->index;
                m->removed_count = 0;
        }
        uint64_t generation = p.state.generation;
        AUTO_SNAPSHOT const struct snapshot *before = cluster_pin(c);
        cluster__publish(c, &p);
        cluster__cut_dead(m, before);
        rpc_client_expect(m->client, c->state.member_count);
        LOCK_SCOPE(&m->feed);
        m->fed_generation = MAX(m->fed_generation, generation);
        return NULL;
}

void cluster__gate_follow(struct many *m)
{
        struct cluster *c = m->c;
        uint64_t epoch = atomic_load(&c->published_epoch);
        mutex_lock(&c->publish);
        uint64_t confirmed = c->local.confirmed;
        mutex_unlock(&c->publish);
        LOCK_SCOPE(&m->beat); /* only one thread may move the gate */
        if (epoch >= confirmed && cluster__gate_drained(&c->gate))
                cluster__gate_move(&c->gate, epoch);
}

static void take(struct many *m, const struct feed_item *i)
{
        bool told = false;
        if (i->replaces)
                m->broken = false;
        while (!m->broken) {
                struct err *e = publish_item(m, i);
                atomic_store(&m->unstored_index, e ? i->index : 0);
                if (!e)
                        break;
                enum err_code code = err_code(e);
                bool again = code == ERR_NO_MEMORY || code == ERR_OVERLOAD || code == ERR_IO;
                if (!again) {
                        m->broken = true;
                        cluster__gate_revoke(&m->c->gate);
                }
                if (!told)
                        log_err(LOG_ERROR, LOG_FOLDER, e,
                                again ? "cannot store the new cluster metadata: trying again" :
                                        "cannot parse the new cluster metadata: this node stops taking part in Raft");
                else
                        err_free(e);
                told = true;
                if (atomic_load(&m->c->ending))
                        m->broken = true; /* no later command may be stored without this one */
                else if (again)
                        clock_sleep_ns(NS_PER_SEC / 2);
        }
        if (m->broken)
                return;
        if (i->replaces && atomic_exchange(&m->outvoted, false))
                log_warn("this node has fetched the cluster metadata again, and serves requests: restart it, so that it votes");
        cluster__gate_follow(m);
        cluster__watch_wake(m, NULL);
        cluster__duty_kick(m);
        task_wake(&m->local_state);
        cluster__beat_kick(m);
}

static void publisher_main(void *arg)
{
        struct many *m = arg;
        for (;;) {
                mutex_lock(&m->feed);
                while (!m->first && !atomic_load(&m->c->ending))
                        (void)cond_wait_until(&m->fed, &m->feed, clock_mono_ns() + NS_PER_SEC / 5);
                struct feed_item *i = m->first;
                if (i) {
                        m->first = i->next;
                        if (!m->first)
                                m->last = NULL;
                }
                mutex_unlock(&m->feed);
                if (!i)
                        return;
                take(m, i);
                item_free(i);
        }
}

struct err *cluster__feed_drain(struct many *m, struct docs *table, uint64_t *ret_index)
{
        struct err *e = NULL;
        LOCK_SCOPE(&m->feed);
        while (m->first) {
                struct feed_item *i = m->first;
                m->first = i->next;
                if (i->whole)
                        cluster__docs_fini(table);
                for (size_t k = 0; !e && k < i->n; k++)
                        e = cluster__docs_put(table, i->refs[k]->key, i->removed[k] ? STR_NONE : i->refs[k]->body,
                                              i->refs[k]->modified);
                *ret_index = i->index;
                item_free(i);
        }
        m->last = NULL;
        return e;
}

struct err *cluster__feed_start(struct many *m)
{
        return thread_start(&m->publisher, "cl-publish", THREAD_WORKER, publisher_main, m);
}

void cluster__feed_stop(struct many *m)
{
        thread_join(m->publisher);
        m->publisher = NULL;
        LOCK_SCOPE(&m->feed);
        m->fed_last = true;
        while (m->first) {
                struct feed_item *i = m->first;
                m->first = i->next;
                item_free(i);
        }
        m->last = NULL;
}
